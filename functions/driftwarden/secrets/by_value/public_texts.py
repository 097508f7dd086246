"""Masks every text that is not known to be public, for when nothing says yet which values are secret."""

import json
import re
from collections.abc import Container, Iterator, Mapping
from typing import Any, Final

from driftwarden.core.keyed_lists import make_unique
from driftwarden.core.property_paths import iter_nodes
from driftwarden.secrets.text.embedded import parse_embedded_json
from driftwarden.secrets.text.entropy import MIN_NO_ECHO_LENGTH, is_opaque
from driftwarden.secrets.text.references import MASK

_IDENTIFIER: Final = re.compile(
    r"arn:aws[a-z-]*:iam::aws:policy/(?:(?:aws-)?service-role/|job-function/)?[\w-]+"  # AWS manages it.
    r"|arn:aws[a-z-]*:iam::\d{12}:root"
    r"|\b\d{12}\b"  # 111122223333
    r"|\b(?:sg|pl|vpc|vpce|subnet|igw)-(?:[0-9a-f]{17}|[0-9a-f]{8})\b"  # sg-0a1b2c3d
    r"|\d{1,3}(?:\.\d{1,3}){3}/\d{1,2}\b"  # 10.0.0.0/8
    r"|(?:[0-9a-f]{0,4}:){2,7}[0-9a-f]{0,4}/\d{1,3}\b"  # ::/0
)
"""The identifiers that say who gains access. An alert is of little use without them."""
_KEYWORD: Final = re.compile(r"(?i:true|false)|Allow|Deny|2012-10-17|\*\*\* \(#[0-9a-f]+\)")
_NAME: Final = re.compile(r"(?!.*[a-z]{3}\d)[\w .:/*~|,-]*")
"""Words, numbers and separators. No digit follows a word, as it does in `hunter2`."""


def is_plain_name(text: str) -> bool:
    """Return whether a key reads as a name, such as `NODE_ENV` or `tcp:22:0.0.0.0/0`."""
    text = _IDENTIFIER.sub("", text)
    return bool(_NAME.fullmatch(text)) and not is_opaque(text)


def iter_texts(value: Any) -> Iterator[str]:
    """Yield the keys and texts of a value. A JSON text is replaced by those that it contains."""
    for node in iter_nodes(value, include_keys=True):
        if not isinstance(node, str):
            continue
        content = parse_embedded_json(node)
        if content is None:
            yield node
        else:
            yield from iter_texts(content)


def mask_other_texts(value: Any, public: Container[str]) -> Any:
    """Return a value with a mask in place of each key and text that is not public, also in a JSON text."""
    if isinstance(value, list):
        return [mask_other_texts(item, public) for item in value]
    if isinstance(value, Mapping):
        entries: dict[str, Any] = {}
        for key, item in value.items():
            entries[make_unique(mask_other_texts(key, public), entries)] = mask_other_texts(item, public)
        return entries
    if not isinstance(value, str) or value in public or _is_always_public(value):
        return value

    content = parse_embedded_json(value)
    if content is None:
        return MASK
    masked = mask_other_texts(content, public)
    if masked == content:
        return value
    return json.dumps(masked)


def _is_always_public(text: str) -> bool:
    return len(text) < MIN_NO_ECHO_LENGTH or bool(_KEYWORD.fullmatch(text) or _IDENTIFIER.fullmatch(text))
