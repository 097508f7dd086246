"""Elastic IP addresses."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.errors import ReadError, UpdateFailed
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.resources.services.ec2.common import TAGS, build_id_batch
from driftwarden.resources.spec.converters import tag_list
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_list
from driftwarden.resources.spec.siblings import ALL_ELEMENTS, SiblingLookup
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import by_direction
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import Write


def _find_associated_instances(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Yield the instances that the stack's EIPAssociations attach the address to."""
    names = {record.physical_id, *record.physical_id.split("|"), record.attributes.get("AllocationId")}
    for other in stack.find_by_type("AWS::EC2::EIPAssociation"):
        references = {other.properties.get("EIP"), other.properties.get("AllocationId")} - {None}
        if names & references:
            yield other.properties.get("InstanceId")


_DESCRIBE_INSTANCE: Final = Call("DescribeInstances", detects_deletion=False)


def _check_one_interface(update: CheckedUpdate) -> None:
    if update.is_unset("InstanceId"):
        return
    try:
        response = update.call_read(
            _DESCRIBE_INSTANCE.operation, {"InstanceIds": [update.desired["InstanceId"]]}
        )
    except ReadError:
        return  # The association does not need this permission.
    if len(get_list(response, "Reservations.0.Instances.0.NetworkInterfaces")) > 1:
        raise UpdateFailed(
            "EC2 does not associate an address with an instance that has several network interfaces. "
            "Associate it with the right interface manually"
        )


_TAGS: Final = replace(TAGS, params={"Resources": ["{id.1}"]})
_ASSOCIATE: Final = Write("AssociateAddress", {"AllocationId": "{id.1}"}, check=_check_one_interface)
_DISASSOCIATE: Final = Write("DisassociateAddress", {"AssociationId": "{main.AssociationId}"})


def _read_interface(context: ResourceRead) -> Any:
    """Return the interface with the address, unless its instance is compared or an AWS service manages it."""
    is_instance_compared = context.get("InstanceId", "") and stack_expects("InstanceId")(context)
    if is_instance_compared or context.get("ServiceManaged", ""):
        return ABSENT
    return context.get("NetworkInterfaceId")


def _find_address_users(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Match any interface if a resource refers to the address. Most create an interface of their own."""
    users = stack.find_by_type(
        "AWS::EC2::EIPAssociation",
        "AWS::EC2::NatGateway",
        "AWS::ElasticLoadBalancingV2::LoadBalancer",
        "AWS::Transfer::Server",
    )
    names = set(record.physical_id.split("|"))
    for other in users:
        if names.intersection(iter_strings(other.properties)):
            yield ALL_ELEMENTS


ADDRESS = ResourceType(
    name="AWS::EC2::EIP",
    reader_id="{id}|{attrs.AllocationId}",
    attributes={
        "AllocationId": LiveAttribute(
            "AllocationId",
            Call(
                "DescribeAddresses",
                {"Filters": [{"Name": "public-ip", "Values": ["{id}"]}]},
                result_path="Addresses.0",
            ),
        ),
        "PublicIp": "{id}",
    },
    # `{public ip}|{allocation id}`, as cdkd records it.
    id_part_count=2,
    not_found_codes=("InvalidAllocationID.NotFound",),
    calls=(Call("DescribeAddresses", {"AllocationIds": ["{id.1}"]}, result_path="Addresses.0"),),
    batches=(build_id_batch("Addresses", "AllocationId", "allocation-id", "{id.1}"),),
    uncaptured=("Tags",),
    read_formats={"NetworkInterfaceId": 1},
    non_schema_fields={
        "NetworkInterfaceId": WatchedField(
            _read_interface, empty="", derived_from=("InstanceId",), owned_by=_find_address_users
        ),
    },
    properties={
        "Domain": Prop(),
        "InstanceId": Prop(
            write=_ASSOCIATE,
            remove=_DISASSOCIATE,
            owned_by=_find_associated_instances,
            warn=by_direction(
                added="traffic to the address goes to the instance",
                changed="traffic to the address goes to another instance",
                removed="traffic to the address is dropped",
            ),
        ),
        "NetworkBorderGroup": Prop(),
        "PublicIpv4Pool": Prop(),
        "Tags": Prop(tag_list, write=_TAGS),
    },
    update_read_calls=(_DESCRIBE_INSTANCE,),
    writes=(_DISASSOCIATE, _ASSOCIATE, _TAGS),
)
