"""Remember what a function returns for the elements of a list.

Some checks of an edited security group rule read all of the group's rules, such as whether its revert revokes
one. Without a cache, 500 edited rules would parse the same 1,000 rules 500 times.
"""

from collections.abc import Callable
from functools import lru_cache
from typing import Any, Final

_MAX_ELEMENTS: Final = 4096
"""Both versions of a list of 1,000 elements must fit, or each pass would evict what the next one needs."""
_PLAIN_TYPES: Final = frozenset({str, int})
"""Not their subclasses: `True` equals 1, and a resolved secret equals its plain text."""


def is_flat(element: Any) -> bool:
    """Return whether a value is a map of only plain texts and integers."""
    return type(element) is dict and _PLAIN_TYPES.issuperset(map(type, element.values()))


def apply_cached[T](function: Callable[[Any], T], element: Any) -> T:
    """Return `function(element)`, from a cache if the element `is_flat`.

    The function must depend on nothing else, and its result must be immutable. The cache outlives a scan,
    so do not use it for elements that are meant to hold secrets, such as environment variables.
    """
    if is_flat(element):
        result: T = _apply(function, tuple(element.items()))
        return result
    return function(element)


@lru_cache(maxsize=_MAX_ELEMENTS)
def _apply(function: Callable[[Any], Any], fields: tuple[tuple[str, Any], ...]) -> Any:
    return function(dict(fields))
