"""Entry points for reading one resource, with its native reader or Cloud Control.

A read includes what AWS is still applying to the resource: its pending values, and its status.
"""

import logging
import re
from collections.abc import Mapping
from functools import cache
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.failures import log_failure
from driftwarden.core.advice import RESTORE_STATE
from driftwarden.core.errors import ReadError, log_internal_error
from driftwarden.core.model import (
    ABSENT,
    UNKNOWN,
    DeletedResource,
    LiveResource,
    Properties,
    ReadFailure,
    ReadResult,
    ResourceState,
    UnsupportedResource,
)
from driftwarden.core.property_paths import prune
from driftwarden.read.access import ReadAccess
from driftwarden.read.children import ChildReadContext
from driftwarden.read.cloud_control import read_with_cloud_control
from driftwarden.read.context import ReadContext
from driftwarden.read.engine import build_read_failure, read_declared_type, refresh_main_response
from driftwarden.read.ownership import read_if_own
from driftwarden.read.quotas import RateLimiter
from driftwarden.resources.cloud_control import SERVICE as CLOUD_CONTROL_SERVICE
from driftwarden.resources.registry import find_parent_type, get_declaration, select_reader
from driftwarden.resources.spec.deletion import list_status_paths
from driftwarden.resources.spec.pending import is_changing_status
from driftwarden.resources.spec.responses import NotAddressableError, ResourceDeletedError, get_path
from driftwarden.resources.spec.types import ResourceType

log = logging.getLogger(__name__)

_INVALID_ID: Final = re.compile("Malformed|Validation|InvalidParameter|InvalidRequest|InvalidArn")


def read_resource(
    record: ResourceState, access: ReadAccess, siblings: Mapping[str, ResourceState]
) -> ReadResult:
    """Read a resource from AWS. Shorthand for `run_read(create_read_context(...))`.

    Args:
        record: The resource's state entry.
        access: Region, clients and rate limiter for the requests.
        siblings: The stack's resources by logical id.

    Returns:
        The live properties, or a result that marks the resource as deleted, unsupported or unreadable.
    """
    return run_read(create_read_context(record, access, siblings))


def create_read_context(
    record: ResourceState,
    access: ReadAccess,
    siblings: Mapping[str, ResourceState],
    resolved_properties: Properties | None = None,
) -> ReadContext:
    """Prepare to read a resource, without calling AWS.

    Args:
        record: The resource's state.
        access: Clients and rate limiter for the stack's region.
        siblings: The stack's resources by logical id.
        resolved_properties: Template properties with dynamic references resolved, used to build requests.
            Defaults to the recorded properties.
    """
    return ReadContext(select_reader(record), record, access, siblings, resolved_properties)


def run_read(context: ReadContext) -> ReadResult:
    """Read the resource and store the responses in `context`.

    Returns:
        The live properties, or why there are none. AWS errors are returned as ReadFailure, not raised.
    """
    record = context.record
    if record.id_error:
        return ReadFailure(reason=record.id_error.reason)

    result: ReadResult
    if record.is_missing:
        result = DeletedResource()
    else:
        result = _run_reader(context)
    if isinstance(result, ReadFailure) and result.operation:
        log_failure(result.operation, result.code)  # It can also come from a successful response.

    # If we are unsure of the form of the id, "not found" does not prove a deletion.
    if not record.id_verified and _may_be_wrong_id(result, context):
        return UnsupportedResource(
            f"AWS found no {record.resource_type} with this id. Either the resource was deleted, or its API "
            "uses another id"
        )
    return result


def _may_be_wrong_id(result: ReadResult, context: ReadContext) -> bool:
    """Return whether AWS found nothing under the id, or rejected the first request as invalid."""
    if isinstance(result, ReadFailure):
        return bool(_INVALID_ID.search(result.code)) and not context.responses
    return result == DeletedResource()


def _run_reader(context: ReadContext) -> ReadResult:
    record = context.record
    if not record.physical_id:
        return ReadFailure(
            reason=f"the state records no physical id for {record.logical_id}. To fix that, {RESTORE_STATE}"
        )
    try:
        if context.spec.service == CLOUD_CONTROL_SERVICE:
            result = read_if_own(context, read_with_cloud_control)
        else:
            result = read_if_own(context, read_declared_type)
        if isinstance(result, LiveResource):
            _read_pending_changes(context, result.properties)
            context.inherited_tags = _read_inherited_tags(context)
        return _add_defined_children(result, context)
    except ReadError as error:
        return build_read_failure(error)
    except (AttributeError, LookupError, TypeError, ValueError) as error:
        return _describe_reader_error(context, error)


def _describe_reader_error(context: ReadContext, error: Exception) -> ReadFailure:
    record = context.record
    detail = log_internal_error(log, f"reading {record.logical_id} ({record.resource_type}) failed", error)

    called = "nothing"
    last_operation = ""
    if context.called_operations:
        called = ", ".join(dict.fromkeys(context.called_operations))
        last_operation = context.called_operations[-1]
    return ReadFailure(
        reason=(
            f"Driftwarden could not process a response for {record.resource_type} ({detail}; it called "
            f"{called}). Run the scan again, and report a bug if this persists."
        ),
        operation=last_operation,
        code="UnexpectedAnswer",
    )


def _add_defined_children(result: ReadResult, context: ReadContext) -> ReadResult:
    """Add the children that a property defines, such as the routes in an API's OpenAPI document."""
    parent_type = find_parent_type(context.record.resource_type)
    if not (parent_type and parent_type.expansions and isinstance(result, LiveResource)):
        return result
    children = ChildReadContext(parent_type, context, result.properties).read_defined_children()
    return LiveResource({**result.properties, **children}, result.policy_copies)


def read_back(
    resource_type: str,
    physical_id: str,
    properties: Mapping[str, Any],
    *,
    logical_id: str,
    region: str,
    siblings: Mapping[str, Mapping[str, Any]],
) -> dict[str, Any] | None:
    """Read the live CloudFormation properties of one resource.

    Unlike `read_resource`, this takes and returns plain values, and uses the default credentials. It does
    not know the stack's account, so it does not check who owns a bucket.

    Args:
        resource_type: CloudFormation type, such as `AWS::SQS::Queue`.
        physical_id: Physical id recorded by cdkd.
        properties: Template properties.
        logical_id: Logical id in the stack.
        region: Region of the resource.
        siblings: The stack's other resources by logical id, each with `resourceType`, `physicalId`,
            `properties` and `attributes`.

    Returns:
        Properties in the shape of `observedProperties`, or None if AWS returns no such resource or it is
        unsupported.

    Raises:
        ReadError: The read failed.
    """
    record = ResourceState(
        logical_id=logical_id,
        resource_type=resource_type,
        physical_id=physical_id,
        properties=properties,
        cdkd_capture={},
    )
    sibling_records = {name: _parse_sibling(name, row) for name, row in siblings.items()}
    result = read_resource(record, _get_default_access(region), sibling_records)
    match result:
        case LiveResource(live):
            return dict(prune(live, lambda value: value is not UNKNOWN))
        case DeletedResource() | UnsupportedResource() | ReadFailure(empty_response=True):
            return None
        case ReadFailure():
            raise ReadError(result.reason, operation=result.operation, code=result.code, action=result.action)


def _parse_sibling(logical_id: str, row: Mapping[str, Any]) -> ResourceState:
    return ResourceState(
        logical_id=logical_id,
        resource_type=row.get("resourceType", ""),
        physical_id=row.get("physicalId", ""),
        properties=row.get("properties") or {},
        attributes=row.get("attributes") or {},
    )


@cache
def _get_default_access(region: str) -> ReadAccess:
    return ReadAccess(
        region=region, clients=Clients(region=region), rate_limiter=RateLimiter(), expects_owner=False
    )


def _read_inherited_tags(context: ReadContext) -> Mapping[str, str] | None:
    """Return the tags that AWS copied to the resource, or None if their source is deleted or may not be read.

    A denial does not fail the read, because a role may predate the call. The tags are then reported as added,
    unless the snapshot knows them.
    """
    declaration = get_declaration(context.record.resource_type)
    if not (declaration and declaration.read_inherited_tags):
        return {}
    # The resource itself may have been read through Cloud Control.
    service_read = ReadContext(declaration, context.record, context.access, context.siblings)
    service_read.responses = context.responses
    try:
        return declaration.read_inherited_tags(service_read)
    except ReadError as error:
        if error.is_permanent:
            return None
        raise


def _read_pending_changes(context: ReadContext, live: Properties) -> None:
    """Set `pending_values` and `is_changing` in the context of a finished read."""
    resource_type = context.record.resource_type
    declaration = get_declaration(resource_type)
    reader = context.spec
    result = context.get("main")
    context.pending_values = {}
    if declaration and declaration.pending:
        if reader is not declaration:
            reader = declaration.pending_reader
            result = _send_call(reader, context)
        context.pending_values = declaration.pending.extract(result)

    statuses = [get_path(live, path) for path in list_status_paths(resource_type)]
    if reader.calls and reader.calls[0].status_path:
        statuses.append(get_path(result, reader.calls[0].status_path))
    context.is_changing = any(map(is_changing_status, statuses))


def _send_call(reader: ResourceType, context: ReadContext) -> Any:
    """Ask the service itself, because Cloud Control returns no pending values.

    Returns:
        The call's result, or ABSENT if it failed. The live values are then compared as they are.
    """
    service_read = ReadContext(reader, context.record, context.access, context.siblings, context.properties)
    try:
        refresh_main_response(service_read)
    except (ReadError, ResourceDeletedError, NotAddressableError) as error:
        log.info(
            "The pending values of %s were not read (%s)", context.record.logical_id, type(error).__name__
        )
        return ABSENT
    return service_read.get("main")
