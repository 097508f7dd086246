"""Order-insensitive list comparison."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any


def diff_lists(state: Iterable[Any], aws: Iterable[Any]) -> tuple[list[Any], list[Any]]:
    """Compare a recorded list with a live list, counting duplicates and ignoring order.

    Returns:
        The `(removed, added)` elements, in their original order.
    """
    removed = []
    added = list(aws)
    for element in state:
        try:
            added.remove(element)
        except ValueError:
            removed.append(element)
    return removed, added
