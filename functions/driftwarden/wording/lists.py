"""Order-insensitive list comparison for display."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any


def one_sided(state: Iterable[Any], aws: Iterable[Any]) -> tuple[list[Any], list[Any]]:
    """Compare a recorded list with a live list, counting duplicates and ignoring order.

    Returns:
        The `(removed, added)` elements, in their original order.
    """
    state, aws = list(state), list(aws)
    return _without(state, aws), _without(aws, state)


def _without(elements: list[Any], others: list[Any]) -> list[Any]:
    left = list(others)
    only = []
    for element in elements:
        if element in left:
            left.remove(element)
        else:
            only.append(element)
    return only
