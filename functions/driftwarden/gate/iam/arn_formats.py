"""Read and fill the ARN formats that `iam_arns.json` lists for each IAM action.

In `arn:{p}:lambda:{r}:{a}:function:{}`, the placeholders are the partition, the region, the account and a
name. The kind of that ARN is `function`.
"""

import json
import re
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Final

import driftwarden.resources

WILDCARD: Final = "*"
IAM_SPECIAL_CHARS: Final = re.compile(r"[*?$]")


def fill_format(arn_format: str, names: Sequence[str]) -> str:
    """Fill the last placeholders with `names` and the earlier ones with `*`."""
    pieces = arn_format.split("{}")
    placeholder_count = len(pieces) - 1
    values = [WILDCARD] * (placeholder_count - len(names)) + [
        escape_name(name) for name in names[-placeholder_count:]
    ]
    return "".join(piece + name for piece, name in zip(pieces, [*values, ""], strict=True))


def escape_name(name: str) -> str:
    """Escape characters that IAM treats as wildcards or policy variables."""
    return IAM_SPECIAL_CHARS.sub(lambda match: f"${{{match[0]}}}", name)


def get_arn_kind(arn: str) -> str:
    """Return `role` for `arn:aws:iam::1:role/x`, or an empty string if the ARN has only a name."""
    resource = arn.split(":", 5)[-1].lstrip("/")
    kind = re.split(r"[/:]", resource, maxsplit=1)
    if len(kind) > 1:
        return kind[0]
    return ""


@cache
def compile_format(arn_format: str) -> re.Pattern[str]:
    """Return a pattern that matches the ARNs of a format, with any names."""
    return re.compile(".+".join(re.escape(piece) for piece in arn_format.split("{}")))


@cache
def load_formats() -> dict[str, tuple[str, ...]]:
    """Return the ARN formats by IAM action."""
    path = Path(driftwarden.resources.__file__).with_name("iam_arns.json")
    loaded: dict[str, list[str]] = json.loads(path.read_text(encoding="utf-8"))
    return {action: tuple(formats) for action, formats in loaded.items()}
