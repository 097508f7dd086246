"""Read resources with the Cloud Control API."""

from typing import Final

from driftwarden.aws.denials import find_denied_action
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES
from driftwarden.core.model import (
    ABSENT,
    DeletedResource,
    LiveResource,
    Properties,
    ReadFailure,
    ReadResult,
    ResourceState,
    UnsupportedResource,
)
from driftwarden.read.context import ReadContext
from driftwarden.read.engine import read_declared_type
from driftwarden.resources.incomplete_answers import explain_incomplete_answer
from driftwarden.resources.registry import (
    can_recreate,
    find_parent_type,
    get_declaration,
    get_declared_properties,
    get_new_id_warning,
)
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.resources.spec.deletion import is_deleted_status, is_scheduled_status, list_status_paths
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType

_NO_READ_HANDLER_CODES: Final = frozenset(
    {"TypeNotFoundException", "UnsupportedActionException", "UnsupportedOperation"}
)

_INVALID_IDENTIFIER_CODE: Final = "ValidationException"


def read_with_cloud_control(context: ReadContext) -> ReadResult:
    """Read a resource with Cloud Control, and with its service's own API where the type declares that.

    - If the resource is found, the type's `supplement` reads the properties that Cloud Control omits.
    - If it is not found, but may have been put back under a new id, the type's own reader decides.
    - If it is unsupported, or its deletion is unconfirmed, the type's `fallback_reader` decides.
    """
    result = _get_resource(context)
    record = context.record
    declaration = get_declaration(record.resource_type)
    if isinstance(result, LiveResource) and declaration and declaration.supplement:
        return _add_supplement(result, declaration.supplement, context)
    may_have_new_id = get_new_id_warning(record.resource_type) and can_recreate(record)
    if result == DeletedResource() and declaration and may_have_new_id:
        return _read_with(declaration, context)

    # With a `source_id`, we derived the identifier from CloudFormation's id, so it may be wrong.
    is_unconfirmed_deletion = result == DeletedResource() and bool(record.source_id)
    if not (isinstance(result, UnsupportedResource) or is_unconfirmed_deletion):
        return result
    # Only types that have children declare a fallback reader. This is the resource's own type.
    parent_type = find_parent_type(record.resource_type)
    if parent_type is None or parent_type.fallback_reader is None:
        return result
    return _read_with(parent_type.fallback_reader, context)


def _add_supplement(result: LiveResource, supplement: ResourceType, context: ReadContext) -> ReadResult:
    extra = _read_with(supplement, context)
    if isinstance(extra, LiveResource):
        return LiveResource({**result.properties, **extra.properties})
    if extra == DeletedResource():
        # Cloud Control has just found the resource, so only the extra properties stay unread.
        return result
    return extra


def _read_with(spec: ResourceType, context: ReadContext) -> ReadResult:
    service_read = ReadContext(spec, context.record, context.access, context.siblings, context.properties)
    if "model" in context.responses:
        service_read.responses["model"] = context.responses["model"]
    return read_declared_type(service_read)


def _get_resource(context: ReadContext) -> ReadResult:
    """Call GetResource.

    "Not found" means deleted only if the physical id is known to be a Cloud Control identifier.
    """
    resource_type = context.record.resource_type
    has_known_identifier = context.record.provisioned_by == "cc-api" and context.record.id_verified
    if resource_type == NESTED_STACK_TYPE:
        return UnsupportedResource(
            f"Cloud Control returns {resource_type} in a different shape than the template"
        )

    result = read_declared_type(context)
    spec = get_declaration(resource_type)
    if spec and spec.has_changing_id and result == DeletedResource():
        return _read_with(spec, context)
    if spec and spec.optional_read and _is_denied(result):
        # A denial is expected for this type. `optional_read` is the text that says why.
        return UnsupportedResource(spec.optional_read)
    if not has_known_identifier and (
        result == DeletedResource() or _failed_with(result, _INVALID_IDENTIFIER_CODE)
    ):
        return UnsupportedResource(
            f"Cloud Control found no {resource_type}, but the recorded id may not be a Cloud Control "
            "identifier"
        )
    if _failed_with(result, *_NO_READ_HANDLER_CODES):
        return UnsupportedResource(f"Cloud Control has no read handler for {resource_type}")

    if isinstance(result, LiveResource) and (
        status := _find_deleted_status(context.record, result.properties)
    ):
        return DeletedResource(is_scheduled=is_scheduled_status(status))
    if isinstance(result, LiveResource):
        if reason := _explain_incomplete(context.record, result.properties):
            return ReadFailure(reason=reason, operation="cloudcontrol:GetResource", code="UnexpectedAnswer")
        # The paths in a type's `non_schema_fields` start with this key.
        context.responses["model"] = result.properties
    return result


def _explain_incomplete(record: ResourceState, live: Properties) -> str:
    unreadable = {
        name for name, prop in get_declared_properties(record.resource_type).items() if prop.unreadable_reason
    }
    known = {name: value for name, value in record.baseline.items() if name not in unreadable}
    return explain_incomplete_answer(
        record.resource_type, live, known, was_read=record.cdkd_capture is not None
    )


def _find_deleted_status(record: ResourceState, live: Properties) -> object:
    """Return the resource's own status if it means deleted and the template does not set it, or else None.

    The handler contract requires NotFound after a deletion, but schemas also list statuses such as DELETED.
    """
    paths = list_status_paths(record.resource_type)
    statuses = (get_path(live, path) for path in paths if get_path(record.properties, path) is ABSENT)
    return next(filter(is_deleted_status, statuses), None)


def _is_denied(result: ReadResult) -> bool:
    """A handler can report the denial of its own request as a general error."""
    return isinstance(result, ReadFailure) and (
        result.code in ACCESS_DENIED_CODES or bool(find_denied_action(result.reason))
    )


def _failed_with(result: ReadResult, *codes: str) -> bool:
    return isinstance(result, ReadFailure) and result.code in codes
