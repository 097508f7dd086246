"""Splits declared properties into the parts that a deploy can change independently.

A part is a map entry, a keyed list element, or the plain fields of one object. Those fields form one part
because services derive defaults from neighbouring fields, such as a log level from the log format.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.compare.rules import PropertyContext
from driftwarden.core.keyed_lists import index_entries
from driftwarden.core.model import Path


def iter_parts(prop: PropertyContext, declared: Any) -> Iterator[tuple[Path, Any]]:
    """Yield the path and content of each part. The path of a list element ends with its key."""
    entries = index_entries(declared)
    if not entries:
        return
    if isinstance(declared, Mapping) and prop.shape.properties:
        yield prop.path, {name: None if index_entries(value) else value for name, value in entries.items()}
        for name, value in entries.items():
            yield from iter_parts(prop.get_child(name), value)
    else:
        yield prop.path, None
        yield from (((*prop.path, key), value) for key, value in entries.items())
