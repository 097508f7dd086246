"""Network ACLs, their entries, and the subnets that use them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.services.ec2.common import TAGS, build_association_finder, build_id_batch
from driftwarden.resources.services.ec2.network_acl_children import NETWORK_ACL_CHILDREN
from driftwarden.resources.spec.attached_values import attached_by
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.converters import number, tag_list
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.watched import watch_additions

_NOT_FOUND_CODES = ("InvalidNetworkAclID.NotFound",)

_NETWORK_ACLS = build_id_batch("NetworkAcls", "NetworkAclId", "network-acl-id", "{id.0}")

NETWORK_ACL = ParentType(
    name="AWS::EC2::NetworkAcl",
    not_found_codes=_NOT_FOUND_CODES,
    calls=(Call("DescribeNetworkAcls", {"NetworkAclIds": ["{id}"]}, result_path="NetworkAcls.0"),),
    batches=(_NETWORK_ACLS,),
    children=NETWORK_ACL_CHILDREN,
    uncaptured=("Tags",),
    non_schema_fields={
        "Associations": watch_additions(
            "Associations",
            "SubnetId",
            owned_by=attached_by("AWS::EC2::SubnetNetworkAclAssociation", "NetworkAclId", "SubnetId"),
        ),
    },
    properties={"Tags": Prop(tag_list, write=TAGS), "VpcId": Prop()},
)


def _is_entry(entry: Mapping[str, Any], context: ResourceRead) -> bool:
    """Match an entry against the physical id `acl|number|egress`."""
    _, rule_number, egress = context.id_parts
    is_egress = bool(entry.get("Egress"))
    return str(entry.get("RuleNumber")) == rule_number and str(is_egress).lower() == egress.lower()


NETWORK_ACL_ENTRY = ResourceType(
    name="AWS::EC2::NetworkAclEntry",
    reader_id="{props.NetworkAclId}|{props.RuleNumber}|{props.Egress=false}",
    id_part_count=3,
    not_found_codes=_NOT_FOUND_CODES,
    calls=(
        Call(
            "DescribeNetworkAcls",
            {"NetworkAclIds": ["{id.0}"]},
            result_path="NetworkAcls.0.Entries",
            match=_is_entry,
        ),
    ),
    batches=(_NETWORK_ACLS,),
    properties={
        "CidrBlock": Prop(),
        "Egress": Prop(),
        "Icmp": Prop(response_path="IcmpTypeCode"),
        "IcmpTypeCode": Prop(),
        "Ipv6CidrBlock": Prop(),
        "NetworkAclId": Prop(response_path="id.0"),
        "PortRange": Prop(),
        "Protocol": Prop(number),
        "RuleAction": Prop(),
        "RuleNumber": Prop(),
    },
)

SUBNET_NETWORK_ACL_ASSOCIATION = ResourceType(
    name="AWS::EC2::SubnetNetworkAclAssociation",
    not_found_codes=("InvalidAssociationID.NotFound",),
    calls=(
        Call(
            "DescribeNetworkAcls",
            {"Filters": [{"Name": "association.association-id", "Values": ["{id}"]}]},
            result_path=build_association_finder(
                "DescribeNetworkAcls", "NetworkAcls", "NetworkAclAssociationId"
            ),
        ),
    ),
    properties={"NetworkAclId": Prop(), "SubnetId": Prop()},
)
