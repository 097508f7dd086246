"""Detect properties that the installed botocore cannot read.

botocore silently drops response fields that its service model lacks. Such a property would look removed.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from botocore.model import ListShape, Shape, StructureShape

from driftwarden.core.model import ABSENT, UNKNOWN, Path
from driftwarden.resources.schema import get_schema
from driftwarden.resources.spec.types import as_is
from driftwarden.scan.read.context import ReadContext


def mark_unmodeled_fields(context: ReadContext, live: Mapping[str, Any]) -> dict[str, Any]:
    """Return `live` with UNKNOWN for each expected field that the service model lacks.

    The paths are added to `context.unmodeled_paths`. Nested fields are checked only in properties that are
    read without conversion, because only then do they have the API's names.
    """
    marked = dict(live)
    baseline = {**context.record.properties, **context.record.baseline}
    for name, prop in context.spec.readable_properties.items():
        expected, value = baseline.get(name), live.get(name, ABSENT)
        if expected is None or expected == value or prop.read:
            continue
        shape = _find_response_shape(context, name)
        if shape is ABSENT and value in (ABSENT, prop.empty):
            marked[name] = UNKNOWN
            context.unmodeled_paths.add((name,))
        elif prop.convert is as_is and value is not ABSENT:
            marked[name] = _mark_nested(context, shape, expected, value, (name,))
    return marked


def _find_response_shape(context: ReadContext, name: str) -> Any:
    """Return a property's response shape, ABSENT if the model lacks it, or None if that is unknown."""
    calls = {call.result_key or "main": call for call in context.spec.calls}
    path = context.spec.get_response_path(name)
    head, _, rest = path.partition(".")
    if head in ("id", "props", "region", "account", "partition"):
        return None
    call, rest = (calls[head], rest) if head in calls else (calls["main"], path)
    client = context.access.clients.retrying_client(call.service or context.spec.service, context.region)
    model = client.meta.service_model
    if call.operation not in model.operation_names:
        return ABSENT
    output = model.operation_model(call.operation).output_shape
    if callable(call.result_path):
        # The function selects some part of the response, so the field may be at any depth. Such functions
        # also build the identifying (create-only) properties themselves.
        schema = get_schema(context.spec.name)
        if schema and (name,) in schema.create_only:
            return None
        field = rest.partition(".")[0]
        return ABSENT if field and not _may_contain(output, field, set()) else None
    return _descend(output, f"{call.result_path}.{rest}")


def _descend(shape: Any, path: str) -> Any:
    for name in (segment for segment in path.split(".") if segment and not segment.isdigit()):
        while isinstance(shape, ListShape):
            shape = shape.member
        if not isinstance(shape, StructureShape) or shape.is_document_type:
            return None
        if name not in shape.members:
            return ABSENT
        shape = shape.members[name]
    return shape


def _may_contain(shape: Shape, field: str, visited: set[str]) -> bool:
    if isinstance(shape, ListShape):
        return _may_contain(shape.member, field, visited)
    if not isinstance(shape, StructureShape) or shape.name in visited:
        return False
    visited.add(shape.name)
    return field in shape.members or any(
        _may_contain(member, field, visited) for member in shape.members.values()
    )


def _mark_nested(context: ReadContext, shape: Any, expected: Any, live: Any, path: Path) -> Any:
    is_structure = isinstance(shape, StructureShape) and not shape.is_document_type
    if not (is_structure and isinstance(expected, Mapping) and isinstance(live, Mapping)):
        return live
    marked = dict(live)
    for name, value in expected.items():
        if name in live:
            marked[name] = _mark_nested(context, shape.members.get(name), value, live[name], (*path, name))
        elif name not in shape.members and path[0] in (context.record.observed or {}):
            # cdkd captured the field, so AWS returns it. A template's field could be write-only instead.
            marked[name] = UNKNOWN
            context.unmodeled_paths.add((*path, name))
    return marked
