"""Compare property paths, and read or replace the value at one."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from driftwarden.core.model import ABSENT, Path


def is_within(path: Path, parents: Iterable[Path]) -> bool:
    """Return whether `path` equals or is nested in one of `parents`."""
    return any(path[: len(parent)] == parent for parent in parents)


def overlaps(path: Path, others: Iterable[Path]) -> bool:
    """Return whether `path` equals, contains or is nested in one of `others`."""
    return any(path[: len(other)] == other[: len(path)] for other in others)


def get_value(root: Any, path: Path) -> Any:
    """Return the value at a path of map keys, or ABSENT."""
    for step in path:
        root = root.get(step, ABSENT) if isinstance(root, Mapping) else ABSENT
    return root


def replace_value(root: Any, path: Path, value: Any) -> Any:
    """Return a copy of `root` with `value` at a path of map keys. ABSENT removes the key."""
    if not path:
        return value
    if not isinstance(root, Mapping):
        return root if value is ABSENT else replace_value({}, path, value)
    members = {**root, path[0]: replace_value(root.get(path[0], ABSENT), path[1:], value)}
    return {name: member for name, member in members.items() if member is not ABSENT}
