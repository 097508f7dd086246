"""Maps a `TrackedFinding` to its stored form, which is one flat JSON object.

For example, `finding.timeline.first_seen` is stored as `firstSeen`, beside `key`. Other releases read and
write the same objects, so the stored form must not depend on how the fields are grouped in memory.
"""

from copy import copy
from dataclasses import fields, make_dataclass
from typing import Annotated, Any, Final

from pydantic import GetCoreSchemaHandler, GetPydanticSchema
from pydantic_core import core_schema

from driftwarden.findings.legacy_authors import upgrade_authors
from driftwarden.findings.model import TrackedFinding
from driftwarden.findings.parts import (
    Assessment,
    Attribution,
    Closure,
    ResourceNames,
    Timeline,
    TrackedEvidence,
    ValueDetails,
)
from driftwarden.reports.records import Record, dump_record

_PARTS: Final[dict[str, Any]] = {
    "resource": ResourceNames,
    "value": ValueDetails,
    "assessment": Assessment,
    "timeline": Timeline,
    "attribution": Attribution,
    "evidence": TrackedEvidence,
    "closure": Closure,
}


def _define_flat_finding() -> type:
    """Return a dataclass that has the fields of the parts in place of the parts."""
    flat = [field for field in fields(TrackedFinding) if field.name not in _PARTS]
    for part in _PARTS.values():
        flat.extend(fields(part))
    return make_dataclass("FlatFinding", [(field.name, field.type, copy(field)) for field in flat])


_FlatFinding: Final = _define_flat_finding()


def _load(content: Any, validate: core_schema.ValidatorFunctionWrapHandler) -> TrackedFinding:
    if isinstance(content, TrackedFinding):
        return content
    values = vars(validate(upgrade_authors(content)))
    for part_name, part_class in _PARTS.items():
        part_values = {name: values.pop(name) for name in part_class.__slots__}
        values[part_name] = part_class(**part_values)
    return TrackedFinding(**values)


def dump_finding(finding: TrackedFinding) -> dict[str, Any]:
    """Return the JSON object of a finding, with the unknown fields of later releases."""
    values = _get_values(finding)
    for part_name in _PARTS:
        values |= _get_values(values.pop(part_name))
    return dump_record(_FlatFinding(**values))


def _get_values(record: Any) -> dict[str, Any]:
    return {name: getattr(record, name) for name in record.__slots__}


def _build_schema(_source: Any, handler: GetCoreSchemaHandler) -> core_schema.CoreSchema:
    flat_schema = handler.generate_schema(Annotated[_FlatFinding, Record()])
    serializer = core_schema.plain_serializer_function_ser_schema(dump_finding)
    return core_schema.no_info_wrap_validator_function(_load, flat_schema, serialization=serializer)


StoredTrackedFinding = Annotated[TrackedFinding, GetPydanticSchema(_build_schema)]
"""The type of a finding in a Pydantic model."""


def has_outdated_findings(content: Any) -> bool:
    """Return whether unvalidated JSON has findings from before 0.5.0, which had no `revisions` or `sent`."""
    if not isinstance(content, dict) or "sent" in content:
        return False
    findings = content.get("findings") or content.get("suppressed")
    if not isinstance(findings, list):
        return False
    return any(isinstance(finding, dict) and "revisions" not in finding for finding in findings)
