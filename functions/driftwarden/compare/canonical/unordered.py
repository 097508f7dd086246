"""Compare unordered lists by pairing their elements."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from driftwarden.core.list_diff import diff_lists

EqualityCheck = Callable[[Any, Any], bool]


def find_unmatched(
    expected: Sequence[Any], actual: Sequence[Any], is_equal: EqualityCheck
) -> tuple[list[Any], list[Any]]:
    """Pair equivalent elements of two lists and return the unpaired ones.

    Identical elements are paired first. The rest use maximum bipartite matching, because an element such as
    UNKNOWN can match several others.

    Args:
        expected: Baseline elements.
        actual: Live elements.
        is_equal: Called with a baseline element and a live element.

    Returns:
        The unpaired baseline elements and the unpaired live elements.
    """
    expected_rest, live_rest = diff_lists(expected, actual)
    matches: dict[int, int] = {}  # From an index of `live_rest` to an index of `expected_rest`.

    def try_match(index: int, visited: set[int]) -> bool:
        """Pair one expected element. It can take another's partner if that one finds a new partner."""
        for candidate, value in enumerate(live_rest):
            if candidate in visited or not is_equal(expected_rest[index], value):
                continue
            visited.add(candidate)
            if candidate not in matches or try_match(matches[candidate], visited):
                matches[candidate] = index
                return True
        return False

    unpaired = [expected_rest[index] for index in range(len(expected_rest)) if not try_match(index, set())]
    return unpaired, [value for index, value in enumerate(live_rest) if index not in matches]
