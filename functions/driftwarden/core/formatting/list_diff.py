"""Order-insensitive list comparison for display."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any


def diff_lists(state: Iterable[Any], aws: Iterable[Any]) -> tuple[list[Any], list[Any]]:
    """Compare a recorded list with a live list, counting duplicates and ignoring order.

    Returns:
        The `(removed, added)` elements, in their original order.
    """
    state, aws = list(state), list(aws)
    return _subtract(state, aws), _subtract(aws, state)


def _subtract(elements: list[Any], others: list[Any]) -> list[Any]:
    unmatched = list(others)
    remaining = []
    for element in elements:
        if element in unmatched:
            unmatched.remove(element)
        else:
            remaining.append(element)
    return remaining
