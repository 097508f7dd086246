"""Elastic IP addresses."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

from driftwarden.model import Record
from driftwarden.resources.convert import tag_list
from driftwarden.resources.ec2.by_id import by_id
from driftwarden.resources.ec2.tags import TAGS
from driftwarden.resources.siblings import Stack
from driftwarden.resources.spec import Call, Prop, ResourceType, Write


def _instances(record: Record, stack: Stack) -> Iterator[Any]:
    """Yield the instances that the stack's EIPAssociations attach the address to."""
    names = {record.physical_id, *record.physical_id.split("|"), record.attributes.get("AllocationId")}
    for other in stack.of_type("AWS::EC2::EIPAssociation"):
        if names & {other.properties.get("EIP"), other.properties.get("AllocationId")} - {None}:
            yield other.properties.get("InstanceId")


_TAGS: Final = replace(TAGS, params={"Resources": ["{id.1}"]})
_BIND: Final = Write("AssociateAddress", {"AllocationId": "{id.1}"})
_FREE: Final = Write("DisassociateAddress", {"AssociationId": "{main.AssociationId}"})

ADDRESS = ResourceType(
    name="AWS::EC2::EIP",
    service="ec2",
    # `{public ip}|{allocation id}`, as cdkd records it.
    id_parts=2,
    gone=("InvalidAllocationID.NotFound",),
    calls=(Call("DescribeAddresses", {"AllocationIds": ["{id.1}"]}, at="Addresses.0"),),
    batches=(by_id("DescribeAddresses", "Addresses", "AllocationId", "allocation-id", "{id.1}"),),
    properties={
        "Domain": Prop(),
        "InstanceId": Prop(
            write=_BIND,
            remove=_FREE,
            owned_by=_instances,
            warn="traffic to the address is redirected or dropped",
        ),
        "NetworkBorderGroup": Prop(),
        "PublicIpv4Pool": Prop(),
        "Tags": Prop(tag_list, write=_TAGS),
    },
    writes=(_FREE, _BIND, _TAGS),
)

TYPES = (ADDRESS,)
