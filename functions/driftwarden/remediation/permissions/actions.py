"""List the IAM actions for the API calls that resource types declare, to build least-privilege policies.

For example, `list_read_actions(["AWS::SQS::Queue"])` includes `sqs:GetQueueAttributes`, and
`list_write_actions` for the same type includes `sqs:SetQueueAttributes`. A type without declared reads is
read through the Cloud Control API, and also needs the actions that its registry schema lists.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from driftwarden.remediation.write.update import list_write_operations
from driftwarden.resources.cloud_control import CLOUD_CONTROL_TYPE
from driftwarden.resources.registry import find_parent_type, find_service_reader, get_declaration, list_types
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.skipped import should_read
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import Write

MULTI_REGION_TYPES: Final = frozenset({"AWS::DynamoDB::GlobalTable"})
"""Types that are also read and updated in the regions of their replicas."""

ASSET_READS: Final = ("s3:GetObject", "s3:GetObjectVersion")
"""Actions for comparing function code and definitions in S3. Grant them only on asset buckets."""


def list_default_types() -> tuple[str, ...]:
    """Return the resource types that Driftwarden's IAM policies cover unless other types are configured.

    These are the types for which Driftwarden declares calls to the service's own API: to read the resource,
    to write it, or to list its child resources.
    """
    names = []
    for spec in list_types():
        if spec.has_reader or spec.writes or find_parent_type(spec.name):
            names.append(spec.name)
    return tuple(names)


def list_s3_properties(resource_type: str) -> list[str]:
    """Return the properties of a type that point to a definition stored in S3, such as a state machine's.

    To compare such a definition, a scan needs the S3 permissions in `ASSET_READS`.
    """
    spec = get_declaration(resource_type)
    if spec is None:
        return []
    return [name for item in spec.expansions for name in item.s3_properties]


def list_read_actions(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted IAM actions needed to read these CloudFormation types.

    An undeclared type needs `cloudformation:GetResource` plus the actions of its Cloud Control handler, which
    uses the caller's credentials.
    """
    types = tuple(resource_types)
    actions = {
        action for name in list_cloud_control_read_types(types) for action in list_handler_read_actions(name)
    }
    for spec in (*_iter_specs(types), *_iter_child_specs(types)):
        actions |= _get_read_actions(spec)
    return tuple(sorted(actions))


def list_handler_read_actions(resource_type: str) -> tuple[str, ...]:
    """Return the read handler's permissions from the type's registry schema, or () if unknown."""
    schema = get_schema(resource_type)
    if not schema:
        return ()
    return schema.read_actions


def list_batch_actions(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted additional IAM actions for batch reads of these types.

    They are optional: if one is denied, resources are read individually with the same results.
    """
    actions: set[str] = set()
    for spec in _iter_specs(resource_types):
        actions |= _get_actions(spec, spec.batches) - _get_read_actions(spec)
    return tuple(sorted(actions))


def list_write_actions(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted IAM actions that a revert needs in addition to `list_read_actions`.

    Excludes `iam:PassRole` and the actions that Cloud Control handlers call with the caller's credentials.
    """
    actions: set[str] = set()
    for spec in _iter_specs(resource_types):
        actions |= _get_write_actions(spec)
    return tuple(sorted(actions))


def list_removal_actions(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted IAM actions that remove policies and child resources added to these types."""
    return tuple(
        sorted({action for spec in _iter_child_specs(resource_types) for action in _get_write_actions(spec)})
    )


def list_update_read_actions(resource_types: Iterable[str]) -> set[str]:
    """Return the IAM actions for the reads that a revert makes but a scan does not.

    These reads are sent with the credentials of the scan, not with those that write.
    """
    specs = (*_iter_specs(resource_types), CLOUD_CONTROL_TYPE)
    return {action for spec in specs for action in _get_actions(spec, spec.update_read_calls)}


def list_cloud_control_read_types(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted types that only Cloud Control can read."""
    return tuple(
        sorted({name for name in resource_types if find_service_reader(name) is None and should_read(name)})
    )


def list_called_services() -> frozenset[str]:
    """Return the boto3 names of all services that declared types may call."""
    supplements = (spec.supplement for spec in list_types() if spec.supplement)
    pending_readers = (spec.pending_reader for spec in list_types() if spec.pending)
    services: set[str] = set()
    for spec in (*list_types(), *supplements, *pending_readers, *_iter_child_specs(list_default_types())):
        if spec.service:
            services.update(request.service or spec.service for request in _list_requests(spec))
    return frozenset(services)


def _list_requests(spec: ResourceType) -> tuple[Call | BatchRead | Write, ...]:
    return (*spec.calls, *spec.extra_read_calls, *spec.update_read_calls, *spec.batches, *_list_writes(spec))


def _list_writes(spec: ResourceType) -> list[Write]:
    return [request for write in spec.all_writes for request in list_write_operations(write)]


def _iter_specs(resource_types: Iterable[str]) -> Iterator[ResourceType]:
    """Yield each `ResourceType` declaration that lists API calls for reading or writing these types.

    For a type that is read through Cloud Control, that includes the generic `CLOUD_CONTROL_TYPE`.
    """
    for name in resource_types:
        if spec := find_service_reader(name):
            yield spec
            continue

        if should_read(name):
            yield CLOUD_CONTROL_TYPE
        if declaration := get_declaration(name):
            if declaration.all_writes or declaration.update_read_calls:
                yield declaration
            if declaration.supplement:
                yield declaration.supplement


def _iter_child_specs(resource_types: Iterable[str]) -> Iterator[ResourceType]:
    for name in resource_types:
        if parent := find_parent_type(name):
            yield parent.child_spec


def _get_read_actions(spec: ResourceType) -> set[str]:
    calls = (*spec.calls, *spec.extra_read_calls)
    return _get_actions(spec, calls) | {action for call in calls for action in call.dependent_actions}


def _get_write_actions(spec: ResourceType) -> set[str]:
    return _get_actions(spec, (*spec.update_read_calls, *_list_writes(spec)))


def _get_actions(spec: ResourceType, requests: Iterable[Call | BatchRead | Write]) -> set[str]:
    return {
        request.action or get_iam_action(request.service or spec.service, request.operation)
        for request in requests
    }


(CLOUD_CONTROL_READ,) = _get_read_actions(CLOUD_CONTROL_TYPE)
CLOUD_CONTROL_WRITES = tuple(sorted(_get_write_actions(CLOUD_CONTROL_TYPE)))
