"""Compare two values that are already in canonical form."""

from collections.abc import Mapping
from typing import Any

from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.core.pairing import match_in_any_order
from driftwarden.properties.canonical.policy import UnorderedList


def is_canonically_equal(expected: Any, actual: Any) -> bool:
    """Compare canonical values recursively.

    UNKNOWN matches any present value, and the order of an `UnorderedList` is ignored.
    """
    if expected is UNKNOWN or actual is UNKNOWN:
        return ABSENT not in (expected, actual)
    if isinstance(expected, UnorderedList) and isinstance(actual, UnorderedList):
        return match_in_any_order(expected, actual, is_canonically_equal)
    if isinstance(expected, Mapping) and isinstance(actual, Mapping):
        keys = {**expected, **actual}
        return all(is_canonically_equal(expected.get(key, ABSENT), actual.get(key, ABSENT)) for key in keys)
    if isinstance(expected, list | tuple) and isinstance(actual, list | tuple):
        return len(expected) == len(actual) and all(map(is_canonically_equal, expected, actual))
    return bool(expected == actual)
