"""Compare property paths, and read, replace or traverse nested property values."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import takewhile
from typing import Any

from driftwarden.core.model import ABSENT, PropertyPath


def is_within(path: PropertyPath, parents: Iterable[PropertyPath]) -> bool:
    """Return whether `path` equals or is nested in one of `parents`."""
    return any(path[: len(parent)] == parent for parent in parents)


def overlaps(path: PropertyPath, others: Iterable[PropertyPath]) -> bool:
    """Return whether `path` equals, contains or is nested in one of `others`."""
    return any(path[: len(other)] == other[: len(path)] for other in others)


def truncate_at_list(path: PropertyPath) -> PropertyPath:
    """Return the part of `path` before its first list index."""
    return tuple(takewhile(lambda step: isinstance(step, str), path))


def get_value(root: Any, path: PropertyPath) -> Any:
    """Return the value at a path of map keys, or ABSENT."""
    for step in path:
        if not isinstance(root, Mapping):
            return ABSENT
        root = root.get(step, ABSENT)
    return root


def replace_value(root: Any, path: PropertyPath, value: Any) -> Any:
    """Return a copy of `root` with one nested value replaced.

    Args:
        root: Nested maps. Branches outside `path` are shared with the result.
        path: Map keys, without list indexes. Missing maps are created.
        value: The new value. ABSENT removes the key.
    """
    if not path:
        return value
    if not isinstance(root, Mapping):
        if value is ABSENT:
            return root
        return replace_value({}, path, value)
    members = {**root, path[0]: replace_value(root.get(path[0], ABSENT), path[1:], value)}
    return {name: member for name, member in members.items() if member is not ABSENT}


def iter_nodes(value: Any, *, include_keys: bool = False) -> Iterator[Any]:
    """Yield a JSON value and everything nested in it, parents first. An included key precedes its value."""
    pending = [value]
    while pending:
        node = pending.pop()
        yield node
        if isinstance(node, str):  # The most common case, and faster to test than a Mapping.
            continue
        if isinstance(node, list | tuple):
            pending += reversed(node)
        elif isinstance(node, Mapping):
            for key, item in reversed(list(node.items())):
                pending.append(item)
                if include_keys:
                    pending.append(key)


def iter_strings(value: Any) -> Iterator[str]:
    """Yield every string in a JSON value, except for keys."""
    return (node for node in iter_nodes(value) if isinstance(node, str))


def iter_fields(value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the key and value of every map entry in a JSON value, at any depth."""
    for node in iter_nodes(value):
        if isinstance(node, Mapping):
            yield from node.items()


def iter_leaves(value: Any, path: PropertyPath = ()) -> Iterator[tuple[PropertyPath, Any]]:
    """Yield everything but maps, lists and keys with its path, which includes list indexes."""
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from iter_leaves(item, (*path, key))
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from iter_leaves(item, (*path, index))
    else:
        yield path, value


def map_leaves(value: Any, convert: Callable[[Any], Any]) -> Any:
    """Return a copy of a JSON value with `convert` applied to everything but maps, lists and keys."""
    if isinstance(value, Mapping):
        return {key: map_leaves(item, convert) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [map_leaves(item, convert) for item in value]
    return convert(value)


def map_keys(value: Any, convert: Callable[[str], str]) -> Any:
    """Return a copy of a JSON value with `convert` applied to the keys of its maps, at any depth."""
    if isinstance(value, Mapping):
        return {convert(key): map_keys(item, convert) for key, item in value.items()}
    if not isinstance(value, list | tuple):
        return value
    return [map_keys(item, convert) for item in value]


def iter_differing_paths(before: Any, after: Any, path: PropertyPath) -> Iterator[PropertyPath]:
    """Yield the paths, prefixed with `path`, at which two values are unequal. A list counts as one value."""
    if isinstance(before, Mapping) and isinstance(after, Mapping):
        for key in {**before, **after}:
            yield from iter_differing_paths(before.get(key, ABSENT), after.get(key, ABSENT), (*path, key))
    elif before != after:
        yield path


def escape_pointer_token(name: str) -> str:
    """Escape one segment of a JSON pointer (RFC 6901, section 3)."""
    return name.replace("~", "~0").replace("/", "~1")


def prune(value: Any, keep: Callable[[Any], bool]) -> Any:
    """Return a copy of a JSON value without the map entries and list elements that `keep` rejects."""
    if isinstance(value, Mapping):
        return {key: prune(item, keep) for key, item in value.items() if keep(item)}
    if not isinstance(value, list | tuple):
        return value
    return [prune(item, keep) for item in value if keep(item)]
