"""Reads parsed JSON for a step, which runs before any model has validated it.

These functions raise `DamagedError` for content that no release wrote. Any other exception is a fault of the
step. It is not caught, because a "corrupt" object would be replaced.
"""

from typing import Any, TypeAlias

from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.stacks import SourceKind, StackId

Json: TypeAlias = dict[str, Any]


class DamagedError(Exception):
    """An object lacks the structure that its version had."""


def read[T](node: Json, name: str, kind: type[T]) -> T:
    """Return a field. A missing or null one gives the empty value of its type, such as "" or {}."""
    value = node.get(name)
    if value is None:
        return kind()
    if not isinstance(value, kind):
        raise DamagedError(name)
    return value


def read_list[T](node: Json, name: str, kind: type[T]) -> list[T]:
    """Return a list whose items all have one type."""
    items = read(node, name, list)
    if not all(isinstance(item, kind) for item in items):
        raise DamagedError(name)
    return items


def read_objects(node: Json, name: str) -> list[Json]:
    """Return the objects in a list. A change to one of them changes `node`."""
    return read_list(node, name, dict)


def rename(node: Json, **new_names: str) -> None:
    """Rename those of an object's fields that it has."""
    for old, new in new_names.items():
        if old in node:
            node[new] = node.pop(old)


def read_object_map(node: Json, name: str) -> dict[str, Json]:
    """Return a map whose values are all objects."""
    items = read(node, name, dict)
    if not all(isinstance(item, dict) for item in items.values()):
        raise DamagedError(name)
    return items


def read_path(node: Json) -> str:
    """Return the `path` of a finding or an event in today's notation."""
    text = read(node, "path", str)
    try:
        return format_path(parse_path(text))
    except ValueError:  # The first releases quoted no key, as cdkd does.
        return format_path(tuple(text.split(".")))


def read_stack(node: Json) -> StackId:
    """Return the stack that an object is about. Without a `source`, it is cdkd's."""
    source = read(node, "source", str) or SourceKind.CDKD
    if source not in tuple(SourceKind):
        raise DamagedError("source")
    account, region, name = (read(node, field, str) for field in ("account", "region", "stack"))
    return StackId(account, region, name, SourceKind(source))
