"""Decide which values must not be written to the state file.

A value is rejected if the state has a mask or reference at, above or below its path, or if it contains a
mask, a reference, a known secret or a likely credential. Path matching ignores case and list indexes and
follows aliases and substitutions. One secret therefore blocks a whole list: continuing to report drift is
safer than storing a secret.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.model import ABSENT, Path, Record
from driftwarden.secrets.aliases import made_of, twins
from driftwarden.secrets.credentials import veil_credentials
from driftwarden.secrets.placeholders import OPENING, withheld
from driftwarden.secrets.redact import Redactor
from driftwarden.secrets.references import MASK
from driftwarden.secrets.stencil import json_document

Folded = tuple[str, ...]


def kept_out(record: Record, path: Path, held: Any, value: Any, redactor: Redactor) -> str:
    """Check whether a live value may be written to a resource's baseline.

    Args:
        record: The resource's entry in the state file.
        path: The property path to write.
        current: The value now recorded at that path.
        value: The new value, or ABSENT to remove the property.
        redactor: Contains the stack's known secrets.

    Returns:
        A user-facing reason if the write is rejected, otherwise an empty string.
    """
    place = _folded(path)
    if any(_related(place, hidden) for hidden in hidden_places(record)):
        return "the state has a secret reference or a mask at this path; use --revert, or deploy"
    if redactor.redact_path(path) != path:
        return "a key in the path contains a secret; put a reference into the template and deploy"
    if value is ABSENT:
        return ""
    if withheld({path[-1]: value} if path else value, {path[-1]: held} if path else held):
        return "the value in AWS looks like a mask or a reference; deploy the stack"
    shown = veil_credentials(value, path, record.resource_type, lambda _: MASK)
    if shown != value or redactor.redact(value) != value:
        return "the value in AWS may be a secret; put a reference into the template and deploy"
    return ""


def hidden_places(record: Record) -> frozenset[Folded]:
    """Return the paths of masks and references in template and observed properties, with their aliases."""
    places = {_folded(leaf) for leaf in record.no_echo_leaves}
    for bag in (record.properties, record.observed or {}):
        places.update(_folded(path) for path in _hiding(bag, ()))
    others = [
        other for place in places if place for other in _elsewhere(record.resource_type, place[0], place[1:])
    ]
    return frozenset((*places, *others))


def _elsewhere(resource_type: str, name: str, below: Folded) -> Iterator[Folded]:
    for other in twins(resource_type, name):
        yield (other.casefold(), *below)
    for document in made_of(resource_type, name):
        yield (document.casefold(),)


def _hiding(value: Any, path: Path) -> Iterator[Path]:
    if isinstance(value, str):
        document = json_document(value)
        inside = [] if document is ABSENT else list(_hiding(document, path))
        yield from inside
        if not inside and (value == MASK or OPENING in value):
            yield path
    elif isinstance(value, Mapping):
        for key, item in value.items():
            if MASK in key or OPENING in key:
                yield path
            yield from _hiding(item, (*path, key))
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _hiding(item, (*path, 0))


def _folded(path: Path) -> Folded:
    """Case-fold a path and cut it at the first list index, because lists may be reordered."""
    names: list[str] = []
    for part in path:
        if not isinstance(part, str):
            break
        names.append(part.casefold())
    return tuple(names)


def _related(one: Folded, other: Folded) -> bool:
    """Return whether one path is a prefix of the other."""
    shorter = min(len(one), len(other))
    return one[:shorter] == other[:shorter]
