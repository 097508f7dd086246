"""Compare the definition of a live child resource with a known one that may contain masks.

For example, the endpoint `https://example.com/***` of a subscription matches `https://example.com/hook`.
"""

import glob
import re
from collections.abc import Mapping
from fnmatch import fnmatchcase
from typing import Any, Final

from driftwarden.core.pairing import match_in_any_order

MASK: Final = re.compile(r"\*\*\*(?: \(#[0-9a-f]+\))?")
"""A mask with or without a fingerprint: `***` or `*** (#1f3a)`."""
ORDERED_FIELD: Final = "functions"
"""The only list in a definition whose order matters."""


def matches_definition(known: Any, live: Any) -> bool:
    """Compare a live definition with a declared or accepted one, in which a mask stands for any text.

    Lists are unordered, except for the functions of a pipeline resolver.
    """
    if isinstance(known, Mapping) and isinstance(live, Mapping):
        return known.keys() == live.keys() and all(
            _matches_field(key, value, live[key]) for key, value in known.items()
        )
    if isinstance(known, list) and isinstance(live, list):
        return match_in_any_order(known, live, matches_definition)
    if isinstance(known, str) and isinstance(live, str) and known != live:
        visible_parts = map(glob.escape, MASK.split(known))
        return fnmatchcase(live, "*".join(visible_parts))
    return bool(known == live)


def _matches_field(name: str, known: Any, live: Any) -> bool:
    if name == ORDERED_FIELD:
        return bool(known == live)
    return matches_definition(known, live)
