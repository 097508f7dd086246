"""Split a nested change into leaf changes that can be classified individually."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import zip_longest
from operator import eq
from typing import Any, Final

from driftwarden.compare.canonical.bag import leftovers
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, Change, Path

_DEEPEST: Final = 40


@dataclass(frozen=True, slots=True)
class Leaf:
    """The recorded and live value at one leaf path. List indexes are written as `*`."""

    path: Path
    before: Any
    after: Any


def leaves(change: Change) -> list[Leaf]:
    """Return the differing leaves, or the whole change if none differ (reordered or masked values)."""
    before, after = _flat(change.state, change.path), _flat(change.aws, change.path)
    found = [
        Leaf(path, ours, theirs)
        for path in {**before, **after}
        for ours, theirs in zip_longest(
            *leftovers(before.get(path, []), after.get(path, []), eq), fillvalue=ABSENT
        )
    ]
    return found or [Leaf(change.path, change.state, change.aws)]


def _flat(value: Any, path: Path) -> dict[Path, list[Any]]:
    flat: dict[Path, list[Any]] = {}
    for place, leaf in _walk(value, path, 0):
        flat.setdefault(place, []).append(leaf)
    return flat


def _walk(value: Any, path: Path, depth: int) -> Iterator[tuple[Path, Any]]:
    if value is ABSENT:
        return
    if isinstance(value, Mapping) and value and depth < _DEEPEST:
        for key, item in value.items():
            yield from _walk(item, (*path, str(key)), depth + 1)
    elif isinstance(value, list | tuple) and value and depth < _DEEPEST:
        for item in value:
            yield from _walk(item, (*path, "*"), depth + 1)
    else:
        yield path, value
