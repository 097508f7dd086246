"""Build the `patchOperations` of API Gateway update requests."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.resources.convert import number

Operation = dict[str, str]


def operations(pointer: str, wanted: Any, found: Any) -> Iterator[Operation]:
    """Yield the operations that change `live` into `desired`.

    None removes a value. Scalars are sent as strings. Lists are treated as sets, with additions first. Extra
    map entries are removed, except nested objects that the baseline does not have.
    """
    if wanted == found:
        return
    if wanted is None:
        yield {"op": "remove", "path": pointer}
    elif isinstance(wanted, Mapping):
        there = found or {}
        for name, value in wanted.items():
            yield from operations(f"{pointer}/{_escaped(name)}", value, there.get(name))
        extra = sorted(name for name in there.keys() - wanted.keys() if not isinstance(there[name], Mapping))
        yield from ({"op": "remove", "path": f"{pointer}/{_escaped(name)}"} for name in extra)
    elif isinstance(wanted, list):
        ours, theirs = set(wanted), set(found or ())
        yield from ({"op": "add", "path": pointer, "value": one} for one in sorted(ours - theirs))
        yield from ({"op": "remove", "path": pointer, "value": one} for one in sorted(theirs - ours))
    else:
        yield {"op": "replace", "path": pointer, "value": number.write(wanted)}


def _escaped(name: str) -> str:
    """Escape a JSON pointer token (RFC 6901, section 3)."""
    return name.replace("~", "~0").replace("/", "~1")
