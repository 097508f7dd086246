"""Final check that a state write does not add a secret to the state."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, iter_differing_paths
from driftwarden.core.public_ids import to_public_id
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.state_policy import check_state_write

_PROPERTY_FIELDS: Final = ("properties", "observedProperties")
_EMPTY_RECORD: Final = ResourceState(logical_id="", resource_type="", physical_id="", properties={})


def find_secret_leaks(
    before: Mapping[str, Any],
    after: Mapping[str, Any],
    records: Mapping[str, ResourceState],
    redactor: Redactor,
) -> list[str]:
    """Return a `path: reason` message for each change that must not be written. Values are omitted."""
    leaks = []
    for path in iter_differing_paths(before, after, ()):
        public = tuple(_to_public_step(step, records) for step in path)
        reason = _check_change(public, get_value(before, path), get_value(after, path), records, redactor)
        if reason:
            location = redactor.sanitize_text(".".join(map(str, public)))
            leaks.append(f"{location}: {reason}")
    return leaks


def _to_public_step(step: str | int, records: Mapping[str, ResourceState]) -> str | int:
    if step not in records and to_public_id(str(step)) in records:
        return to_public_id(str(step))
    return step


def _check_change(
    path: PropertyPath,
    old_value: Any,
    new_value: Any,
    records: Mapping[str, ResourceState],
    redactor: Redactor,
) -> str:
    match path:
        case ("resources", logical_id, field, *property_path) if field in _PROPERTY_FIELDS and property_path:
            record = records.get(str(logical_id), _EMPTY_RECORD)
            return check_state_write(record, tuple(property_path), old_value, new_value, redactor)
    return check_state_write(_EMPTY_RECORD, path, old_value, new_value, redactor)
