"""Final check that a state write does not add a secret to the state."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, Path, Record
from driftwarden.secrets import Redactor
from driftwarden.secrets.hidden import kept_out

_BAGS: Final = ("properties", "observedProperties")
_NO_RECORD: Final = Record(logical_id="", resource_type="", physical_id="", properties={})


def faults(
    before: Mapping[str, Any], after: Mapping[str, Any], records: Mapping[str, Record], redactor: Redactor
) -> list[str]:
    """Return a `path: reason` message for each change that must not be written. Values are omitted."""
    return [
        f"{redactor.safe_text('.'.join(map(str, path)))}: {reason}"
        for path, held, value in _differences(before, after, ())
        if (reason := _fault(path, held, value, records, redactor))
    ]


def _fault(path: Path, held: Any, value: Any, records: Mapping[str, Record], redactor: Redactor) -> str:
    if len(path) > 3 and path[0] == "resources" and path[2] in _BAGS:  # noqa: PLR2004
        record = records.get(str(path[1]), _NO_RECORD)
        return kept_out(record, path[3:], held, value, redactor)
    return kept_out(_NO_RECORD, path, held, value, redactor)


def _differences(before: Any, after: Any, path: Path) -> Iterator[tuple[Path, Any, Any]]:
    """Yield `(path, old, new)` for each differing leaf. Lists are compared as a whole."""
    if before == after:
        return
    if isinstance(before, Mapping) and isinstance(after, Mapping):
        for key in {**before, **after}:
            yield from _differences(before.get(key, ABSENT), after.get(key, ABSENT), (*path, key))
    else:
        yield path, before, after
