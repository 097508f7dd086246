"""Read a local copy of a cdkd state file to derive IAM permissions."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

ROLE: Final = r"^arn:aws[a-z-]*:iam::\d{12}:role/[\w+=,.@/-]+$"


@dataclass(frozen=True, slots=True, kw_only=True)
class Recorded:
    """Resource types, SSM parameters and IAM roles found in a state file."""

    types: tuple[str, ...]
    parameters: tuple[str, ...]
    """Names of the SSM parameters that the stack owns."""
    roles: tuple[str, ...]
    """Names or ARNs of the roles that the stack owns or references."""


def recorded(path: Path) -> Recorded:
    """Summarize a state file. Raise ValueError if it is unreadable or malformed."""
    try:
        rows = json.loads(path.read_text(encoding="utf-8"))["resources"].values()
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise ValueError(f"{path} is not a state record ({type(error).__name__})") from error
    known = [row for row in rows if isinstance(row, dict) and isinstance(row.get("resourceType"), str)]
    parameters = {
        str(row["physicalId"])
        for row in known
        if row["resourceType"] == "AWS::SSM::Parameter" and row.get("physicalId")
    }
    roles = {_role(row) for row in known if row["resourceType"] == "AWS::IAM::Role"} - {""}
    given = {text for row in known for text in _texts(row.get("properties")) if re.match(ROLE, text)}
    return Recorded(
        types=tuple(sorted({row["resourceType"] for row in known})),
        parameters=tuple(sorted(parameters)),
        roles=tuple(sorted(roles | given)),
    )


def _role(row: dict[str, Any]) -> str:
    """Return the role's ARN, which includes its path, or its name if no ARN was recorded."""
    arns = [text for text in _texts(row.get("attributes")) if re.match(ROLE, text)]
    return arns[0] if arns else str(row.get("physicalId") or "")


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _texts(item)
