"""Limit the size of the values that a template evaluates to.

Anyone who can create a stack supplies a template, and nested functions or aliases grow exponentially.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from driftwarden.core.limits import MAX_TEMPLATE_DEPTH
from driftwarden.state.template.parser import list_child_nodes

_BASE_BYTES: Final = 512_000
_GROWTH_FACTOR: Final = 16
"""Leaves room for long parameter values, and for a value being counted by each function around it."""
_MAX_BYTES: Final = 8_000_000
_BYTES_PER_NODE: Final = 8


class BudgetExceededError(Exception):
    """A value is too large to evaluate."""


class SizeBudget:
    """The bytes that all evaluations of one template may produce, in proportion to the template's size."""

    def __init__(self, template_size: int) -> None:
        self._remaining = min(_BASE_BYTES + _GROWTH_FACTOR * template_size, _MAX_BYTES)
        self._value_limit = self._remaining // 2
        self._remaining_for_value = self._value_limit

    @contextmanager
    def limit_value(self) -> Iterator[None]:
        """Allow the block half of the whole budget, so that one large value does not affect the others."""
        outer = self._remaining_for_value
        self._remaining_for_value = self._value_limit
        try:
            yield
        finally:
            self._remaining_for_value = outer

    def spend(self, size: int = 0) -> None:
        """Count one node with `size` characters. Raises BudgetExceededError, and then counts nothing."""
        size += _BYTES_PER_NODE
        if size > min(self._remaining, self._remaining_for_value):
            raise BudgetExceededError
        self._remaining -= size
        self._remaining_for_value -= size

    def count(self, value: Any, depth: int = 0) -> Any:
        """Spend the size of a JSON value, and return the value."""
        if depth > MAX_TEMPLATE_DEPTH:
            raise BudgetExceededError
        if isinstance(value, str):
            self.spend(len(value))
            return value

        self.spend()
        for child in list_child_nodes(value):
            self.count(child, depth + 1)
        return value
