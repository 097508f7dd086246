"""Groups items that are not sorted, which `itertools.groupby` cannot."""

from collections.abc import Callable, Hashable, Iterable


def group_by[T, K: Hashable](items: Iterable[T], get_key: Callable[[T], K]) -> dict[K, list[T]]:
    """Group items by a key, keeping their order."""
    groups: dict[K, list[T]] = {}
    for item in items:
        groups.setdefault(get_key(item), []).append(item)
    return groups


def interleave[T](items: Iterable[T], get_key: Callable[[T], Hashable]) -> list[T]:
    """Return the first item of each key, then the second of each, and so on."""
    numbered = (pair for group in group_by(items, get_key).values() for pair in enumerate(group))
    return [item for _, item in sorted(numbered, key=lambda pair: pair[0])]
