"""Works out which declared paths of a resource a scan compared, and encodes them for the finding history.

For each resource, the history has a hash per declared path, marked as compared or not. For example,
`+1a2b3c-4d5e6f` has one path of each kind. Hashes omit list indexes, because a deployment can reorder a
list. A path was lost if its hash is now compared less often and uncompared more often, so neither a new
declaration nor a removed one is a loss.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.compare.coverage import is_editable
from driftwarden.compare.rules import to_wildcard_path
from driftwarden.core.findings import ResourceResult
from driftwarden.core.model import Outcome, Path, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.resources.registry import find_parent_type, select_reader

_COMPARED: Final = "+"
_UNCOMPARED: Final = "-"


def find_uncompared_paths(resource: ResourceResult, record: ResourceState) -> dict[Path, str]:
    """Return why paths were not compared, except for those that cannot be edited.

    The empty path stands for the whole resource. If a path has several reasons, that of an unknown value
    comes first, then that of a gap, and then that of the resource.
    """
    if resource.outcome is Outcome.NOT_SUPPORTED or record.id_error:
        return {(): resource.reason}
    reasons = {gap.path: gap.reason or "its value is secret" for gap in resource.gaps}
    reasons = dict.fromkeys(resource.unknown_paths, resource.reason) | reasons
    for value in record.unknown_values:
        # A value that the state lacks was still compared if current outputs supplied it and left no gap.
        was_compared = record.current_outputs and not overlaps(value.path, reasons)
        if not was_compared:
            reasons[value.path] = value.reason

    gaps = {}
    for path, reason in reasons.items():
        if not is_editable(record.resource_type, path):
            continue
        declared = _find_declared(record.properties, path)
        if declared is not None:
            gaps[declared] = reason
    return gaps


def _find_declared(value: Any, path: Path) -> Path | None:
    """Return the path up to a text such as a JSON document, or None if it leads to an undeclared field."""
    for length, step in enumerate(path):
        if isinstance(value, str):
            return path[:length]
        value = dict(_iter_children(value)).get(step)
        if value is None and len(path) > 1:
            return None
    return path


def _iter_children(value: Any) -> Iterator[tuple[str | int, Any]]:
    if isinstance(value, Mapping):
        return iter(value.items())
    if isinstance(value, list):
        return enumerate(value)
    return iter(())


def encode_coverage(record: ResourceState, gaps: Mapping[Path, str]) -> str:
    """Return the marked hashes of a resource's declared paths, optional reads and child collections."""
    undeclared = dict.fromkeys(select_reader(record).optional_properties)
    if parent := find_parent_type(record.resource_type):
        undeclared |= {collection.name: None for collection in parent.children}

    marks = [_UNCOMPARED + _hash(path) for path in gaps]
    pending: list[tuple[Path, Any]] = [((), {**undeclared, **record.properties})]
    while pending:
        path, value = pending.pop()
        if path not in gaps:
            marks.append(_COMPARED + _hash(path))
            pending += (((*path, step), item) for step, item in _iter_children(value))
    return "".join(sorted(marks))


def _hash(path: Path) -> str:
    """Return six hexadecimal digits for a path, in which all list indexes count as the same."""
    text = ".".join(to_wildcard_path(path))
    return f"{zlib.crc32(text.encode(errors='replace')) >> 8:06x}"


def is_no_longer_compared(path: Path, before: str, after: str) -> bool:
    """Return whether a path was lost between two results of `encode_coverage`."""
    compared = _COMPARED + _hash(path)
    uncompared = _UNCOMPARED + _hash(path)
    has_fewer_compared = after.count(compared) < before.count(compared)
    has_more_uncompared = after.count(uncompared) > before.count(uncompared)
    return has_fewer_compared and has_more_uncompared
