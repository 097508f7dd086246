"""Compare unordered lists by pairing their elements."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

Same = Callable[[Any, Any], bool]


def leftovers(state: Sequence[Any], aws: Sequence[Any], same: Same) -> tuple[list[Any], list[Any]]:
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
    left, right = _drop_equal(list(state), list(aws))
    owner: dict[int, int] = {}

    def place(index: int, tried: set[int]) -> bool:
        for candidate, value in enumerate(right):
            if candidate in tried or not same(left[index], value):
                continue
            tried.add(candidate)
            if candidate not in owner or place(owner[candidate], tried):
                owner[candidate] = index
                return True
        return False

    unpaired = [left[index] for index in range(len(left)) if not place(index, set())]
    return unpaired, [value for index, value in enumerate(right) if index not in owner]


def _drop_equal(left: list[Any], right: list[Any]) -> tuple[list[Any], list[Any]]:
    rest: list[Any] = []
    for value in left:
        try:
            right.remove(value)
        except ValueError:
            rest.append(value)
    return rest, right
