"""Detect properties that the installed botocore cannot read.

botocore silently drops response fields that its service model lacks. Such a property would look removed.

A shape is botocore's description of a part of a response. Looking one up has three results:

- A Shape: botocore can read the field.
- ABSENT: the model lacks the field, so it is "unmodeled".
- None: we cannot tell, so the property is compared as usual.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from botocore.model import ListShape, Shape, StructureShape

from driftwarden.compare.coverage import UNSUPPORTED_REASON
from driftwarden.core.findings import Gap
from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.core.property_paths import iter_fields
from driftwarden.read.context import ReadContext
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.reads import Call
from driftwarden.secrets.by_path.aliases import get_property_context


def mark_unmodeled_fields(context: ReadContext, live: Mapping[str, Any]) -> dict[str, Any]:
    """Return `live` with UNKNOWN for each expected property that the service model lacks.

    The paths are added to `context.unmodeled_paths`. See `unmodeled_nested` for nested fields.
    """
    marked = dict(live)
    baseline = {**context.record.properties, **context.record.baseline}
    for name, prop in context.spec.readable_properties.items():
        expected = baseline.get(name)
        value = live.get(name, ABSENT)
        has_custom_reader = bool(prop.read)  # It has no response path to look up.
        if expected is None or expected == value or has_custom_reader:
            continue
        looks_removed = value in (ABSENT, prop.empty)
        if looks_removed and _find_response_shape(context, name) is ABSENT:
            marked[name] = UNKNOWN
            context.unmodeled_paths.add((name,))
    return marked


def list_unmodeled_gaps(context: ReadContext) -> Iterator[Gap]:
    """Yield a gap for each of `context.unmodeled_paths`.

    The botocore version in our lock file can read every field of our CloudFormation schemas. We therefore
    advise an upgrade only for a field that those schemas have.
    """
    for path in sorted(context.unmodeled_paths, key=str):
        if get_property_context(context.spec.name, path).is_unknown_field:
            yield Gap(path=path, reason=UNSUPPORTED_REASON, fixable=False)
        else:
            reason = "the installed botocore cannot read this value. Upgrade boto3 and botocore"
            yield Gap(path=path, reason=reason, fixable=True)


def _find_response_shape(context: ReadContext, name: str) -> Any:
    """Return a property's response shape, ABSENT if the model lacks it, or None if that is unknown."""
    return _find_path_shape(context, context.spec.get_response_path(name), name)


def is_unmodeled_path(context: ReadContext, path: str) -> bool:
    """Return whether the service model lacks the field at a response path."""
    return bool(context.spec.calls) and _find_path_shape(context, path, "") is ABSENT


def _find_path_shape(context: ReadContext, path: str, name: str) -> Any:
    calls = {call.result_key or "main": call for call in context.spec.calls}
    head, _, rest = path.partition(".")
    if head in ("id", "props", "region", "account", "partition"):
        return None  # The value does not come from a response.
    if head in calls:
        call = calls[head]
    else:
        call = calls["main"]
        rest = path

    output = _get_output_shape(context, call)
    if output is ABSENT:
        return ABSENT
    if callable(call.result_path):
        # The function selects some part of the response, so the field may be at any depth. Such functions
        # also build the identifying (create-only) properties themselves.
        schema = get_schema(context.spec.name)
        if schema and (name,) in schema.create_only:
            return None
        field = rest.partition(".")[0]
        is_modeled = any(field in shape.members for shape in _iter_structures(output, set()))
        if field and not is_modeled:
            return ABSENT
        return None
    return _descend(output, f"{call.result_path}.{rest}")


def find_result_shape(context: ReadContext, call: Call, result: Any) -> Any:
    """Return the shape of a call's stored result, or of its elements. Anything but a Shape means unknown."""
    output = _get_output_shape(context, call)
    if not callable(call.result_path):
        return _descend(output, call.result_path)
    if not isinstance(result, Mapping):
        return None
    # A function selected the result, so take the structure that has the most of its field names.
    structures = _iter_structures(output, set())
    return max(structures, key=lambda shape: len(shape.members.keys() & result.keys()), default=None)


def is_omitted_by_aws(context: ReadContext, name: str) -> bool:
    """Return whether the service model has a response field of this name, but no stored response does."""
    field = context.spec.to_api_name(name)
    for call in (*context.spec.calls, *context.spec.extra_read_calls):
        structures = _iter_structures(_get_output_shape(context, call), set())
        if any(field in structure.members for structure in structures):
            return field not in dict(iter_fields(context.responses))
    return False


def _get_output_shape(context: ReadContext, call: Call) -> Any:
    client = context.access.clients.retrying_client(call.service or context.spec.service, context.region)
    model = client.meta.service_model
    if call.operation not in model.operation_names:
        return ABSENT
    return model.operation_model(call.operation).output_shape


def _descend(shape: Any, path: str) -> Any:
    """Return the shape at a dotted path, ABSENT if the model lacks it, or None if that is unknown."""
    names = [segment for segment in path.split(".") if segment and not segment.isdigit()]
    for name in names:
        while isinstance(shape, ListShape):
            shape = shape.member
        if not isinstance(shape, StructureShape) or shape.is_document_type:
            return None
        if name not in shape.members:
            return ABSENT
        shape = shape.members[name]
    return shape


def _iter_structures(shape: Shape, visited: set[str]) -> Iterator[StructureShape]:
    if isinstance(shape, ListShape):
        yield from _iter_structures(shape.member, visited)
    elif isinstance(shape, StructureShape) and shape.name not in visited:
        visited.add(shape.name)
        yield shape
        for member in shape.members.values():
            yield from _iter_structures(member, visited)
