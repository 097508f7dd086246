"""Compare unordered lists by pairing their elements."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from driftwarden.core.list_diff import diff_lists

EqualityCheck = Callable[[Any, Any], bool]


def find_unmatched(
    state: Sequence[Any], aws: Sequence[Any], is_equal: EqualityCheck
) -> tuple[list[Any], list[Any]]:
    """Pair equivalent elements of two lists and return the unpaired ones.

    Identical elements are paired first. The rest use maximum bipartite matching, because an element such as
    UNKNOWN can match several others.

    Args:
        state: Baseline elements.
        aws: Live elements.
        is_equal: Called with a baseline element and a live element.

    Returns:
        The unpaired baseline elements and the unpaired live elements.
    """
    left, right = diff_lists(state, aws)
    matches: dict[int, int] = {}

    def try_match(index: int, visited: set[int]) -> bool:
        for candidate, value in enumerate(right):
            if candidate in visited or not is_equal(left[index], value):
                continue
            visited.add(candidate)
            if candidate not in matches or try_match(matches[candidate], visited):
                matches[candidate] = index
                return True
        return False

    unpaired = [left[index] for index in range(len(left)) if not try_match(index, set())]
    return unpaired, [value for index, value in enumerate(right) if index not in matches]
