"""Generate `editable.json`: the create-only properties that a person may be able to change.

"Create-only" means that CloudFormation replaces the resource. The service's own API can often change the
value in place, as `ModifySecurityGroupRules` does for the `CidrIp` of an `AWS::EC2::SecurityGroupIngress`.
Such a value is a gap if it cannot be compared. A wrong entry only adds a gap, so doubtful cases are listed.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple

from botocore.loaders import Loader

from driftwarden.resources.schema import store
from driftwarden.resources.schema.store import get_schema, list_known_types
from driftwarden.resources.schema.types import SchemaPath, TypeSchema

TARGET: Final = Path(store.__file__).with_name("editable.json")

_EDIT: Final = re.compile(
    r"(?:Admin|Batch)?(?:Add|Assign|Associate|Attach|Change|Disable|Enable|Grant|Modify|Move|Put|Rename"
    r"|Replace|Set|Update|Upgrade)([A-Z].*)"
)
_LINK_TYPE: Final = re.compile(
    r"(Assignment|Association|Attachment|Entry|Grant|Permissions?|Policy|Route|Rule)$"
)
"""Without an update handler, these are edited by deleting and creating them, often under the same id."""
_DOUBTFUL: Final = re.compile(r"EngineVersion|Password|Policy$|Publicly|SecurityGroup|Tags|TagSpecifications")
"""Often edited through another resource, as security groups are through a network interface."""
_AFFIXES: Final = re.compile(
    r"^(add|new)|(arn|id|identifier|name|list|configuration|config|option|setting)?s?$"
)
_MAX_DEPTH: Final = 3
_RENAMED: Final = {
    "Budgets::Budget": "NotificationsWithSubscribers",  # UpdateSubscriber
    "DirectoryService::MicrosoftAD": "Edition",  # UpdateDirectorySetup
    "EC2::Instance": (
        "ImageId "  # CreateReplaceRootVolumeTask
        "Ipv6AddressCount Ipv6Addresses "  # AssignIpv6Addresses
        "LaunchTemplate "  # It stands for the settings that it supplies.
        "LicenseSpecifications "  # UpdateLicenseSpecificationsForResource
        "PlacementGroupName"  # ModifyInstancePlacement
    ),
    "EC2::SecurityGroupEgress": "*",  # ModifySecurityGroupRules
    "EC2::SecurityGroupIngress": "*",
    "ElastiCache::ReplicationGroup": (
        "GlobalReplicationGroupId "  # DisassociateGlobalReplicationGroup
        "PreferredCacheClusterAZs"  # IncreaseReplicaCount
    ),
    "EMR::Cluster": "Steps",  # AddJobFlowSteps
    "EMR::InstanceGroupConfig": "Configurations",  # ModifyInstanceGroups
    "Lambda::Version": "ProvisionedConcurrencyConfig",  # PutProvisionedConcurrencyConfig
    "Neptune::DBCluster": "GlobalClusterIdentifier",  # RemoveFromGlobalCluster
}
"""Edits that the search by name misses, with their operations."""


class _Operation(NamedTuple):
    """An API operation that edits something. All names are in lower case.

    Attributes:
        subject: Its name without the verb, such as `subnetattribute` for `ModifySubnetAttribute`.
        required: The required fields of its request.
        fields: The stems of all fields of its request, including nested ones.
    """

    subject: str
    required: frozenset[str]
    fields: frozenset[str]


def _to_stem(name: str) -> str:
    """Give `SubnetIds`, `subnetId` and `NewSubnet` the same form."""
    return _AFFIXES.sub("", name.lower()).removesuffix("s") or name.lower()


def _iter_fields(shapes: Mapping[str, Any], name: str, depth: int) -> Iterator[str]:
    shape = shapes[name]
    if "member" in shape:
        yield from _iter_fields(shapes, shape["member"]["shape"], depth)
    if depth == 0:
        return
    for field, member in shape.get("members", {}).items():
        yield _to_stem(field)
        yield from _iter_fields(shapes, member["shape"], depth - 1)


def _load_edits() -> dict[str, list[_Operation]]:
    """Return the operations that edit a resource, by each name of their service."""
    edits: dict[str, list[_Operation]] = defaultdict(list)
    for service in Loader().list_available_services("service-2"):
        model = Loader().load_service_model(service, "service-2")  # A shared loader keeps every model.
        metadata = model["metadata"]
        operations = list(_iter_edit_operations(model))
        for name in {service, metadata["serviceId"], metadata.get("signingName", metadata["endpointPrefix"])}:
            edits[_to_key(name)] += operations
    return edits


def _iter_edit_operations(model: Mapping[str, Any]) -> Iterator[_Operation]:
    shapes = model["shapes"]
    for name, operation in model["operations"].items():
        match = _EDIT.match(name)
        if not match or "input" not in operation:
            continue
        request = operation["input"]["shape"]
        yield _Operation(
            subject=match[1].lower(),
            required=frozenset(field.lower() for field in shapes[request].get("required", ())),
            fields=frozenset(_iter_fields(shapes, request, _MAX_DEPTH)),
        )


def _to_key(service: str) -> str:
    return re.sub(r"\W", "", service.lower())


def _find_editable(schema: TypeSchema, edits: Mapping[str, list[_Operation]]) -> Iterator[SchemaPath]:
    """Yield the create-only paths that an operation may be able to change."""
    noun = schema.name.split("::")[2]
    subject = noun.lower().removesuffix("v2")
    own_names = {subject + suffix for suffix in ("arn", "id", "identifier", "name")}

    operations = _find_service_edits(schema, edits)
    fields: set[str] = set()
    for operation in operations or ():
        if operation.subject.startswith(subject) or own_names & operation.required:
            fields.update(operation.fields)
            fields.add(_to_stem(operation.subject.removeprefix(subject)))

    renamed = _RENAMED.get(schema.name.removeprefix("AWS::"), "").split()
    is_link = not schema.updatable and _LINK_TYPE.search(noun)
    # API Gateway's requests name no fields.
    has_unknown_fields = operations is None or "patchoperation" in fields
    is_fully_editable = has_unknown_fields or is_link or "*" in renamed

    for path in schema.create_only:
        name = next(step for step in reversed(path) if step != "*")
        if len(path) == 1 and (name in schema.identifier or name.lower() in own_names):
            continue
        is_named = _to_stem(name) in fields or _DOUBTFUL.search(name) or path[0] in renamed
        if is_fully_editable or is_named:
            yield path


def _find_service_edits(schema: TypeSchema, edits: Mapping[str, list[_Operation]]) -> list[_Operation] | None:
    """Return the operations of the type's service, or None if botocore has no such service."""
    service = schema.name.split("::")[1]
    iam_prefixes = [action.partition(":")[0] for action in schema.read_actions]
    for name in (service, *iam_prefixes):
        if _to_key(name) in edits:
            return edits[_to_key(name)]
    return None


def render_document() -> str:
    """Return the JSON text, with one line per resource type."""
    edits = _load_edits()
    lines = []
    for schema in filter(None, map(get_schema, sorted(list_known_types()))):
        if paths := sorted(".".join(path) for path in _find_editable(schema, edits)):
            lines.append(f'  "{schema.name}": {json.dumps(paths)}')
    return "{\n" + ",\n".join(lines) + "\n}\n"


def generate() -> dict[Path, bytes]:
    return {TARGET: render_document().encode()}
