"""An index of the items that belong to property paths."""

from collections import defaultdict
from collections.abc import Iterable, Iterator

from driftwarden.core.model import PropertyPath
from driftwarden.resources.registry import find_parent_type


class PathIndex[T]:
    """Finds the items of a resource that are at, above or below a path, without searching all of them.

    A search for `Environment.Variables` finds the items at `Environment` and at each variable too.

    Args:
        items: The logical id, the path and the item, for each item.
    """

    def __init__(self, items: Iterable[tuple[str, PropertyPath, T]]) -> None:
        self._at: dict[PropertyPath, list[T]] = defaultdict(list)
        self._inside: dict[PropertyPath, list[T]] = defaultdict(list)
        for logical_id, path, item in items:
            self._at[logical_id, *path].append(item)
            for length in range(1, len(path)):
                self._inside[logical_id, *path[:length]].append(item)

    def find(self, logical_id: str, resource_type: str, path: PropertyPath) -> Iterator[T]:
        """Yield the items that overlap a path, or a child collection with the same content."""
        for candidate in (path, *_iter_aliases(resource_type, path)):
            for length in range(len(candidate) + 1):
                yield from self._at.get((logical_id, *candidate[:length]), ())
            yield from self._inside.get((logical_id, *candidate), ())


def _iter_aliases(resource_type: str, path: PropertyPath) -> Iterator[PropertyPath]:
    """Yield the property or child collection that has the same content as the one that `path` is in."""
    parent = find_parent_type(resource_type)
    if not parent or not path:
        return
    for collection in parent.children:
        if not collection.unless_reported:
            continue
        names = (collection.name, collection.unless_reported)
        if path[0] in names:
            yield from ((name,) for name in names if name != path[0])
