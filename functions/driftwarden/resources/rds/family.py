"""Declarations shared by Amazon RDS, Amazon DocumentDB and Amazon Neptune."""

from __future__ import annotations

from typing import Final

from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution, emptied
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.convert import each, every, if_any, pick, tag_list
from driftwarden.resources.sources import TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write, as_is
from driftwarden.resources.tagged import arn_of, tags_by
from driftwarden.resources.together import NAMES, Batch

INSTANCE_GONE = ("DBInstanceNotFound",)
CLUSTER_GONE = ("DBClusterNotFoundFault",)
_SUBNET_GROUP_GONE = ("DBSubnetGroupNotFoundFault",)

CLUSTER_ZONES: Final = Prop(
    kind=Kind.AT_LEAST, evidence="Terraform's aws_rds_cluster: RDS adds zones up to three"
)
"""A cluster always spans three zones, even if fewer are declared."""

ROLES: Final = Prop(
    if_any(each(pick("RoleArn", "FeatureName"))),
    at="AssociatedRoles",
    kind=Keyed(("FeatureName", "RoleArn")),
    evidence=TERRAFORM,
)
"""Associated IAM roles, without their association status."""

MANAGED_PASSWORD: Final = Prop(lambda secret: True if secret else ABSENT, at="MasterUserSecret")
"""True if the response includes a Secrets Manager secret for the master password."""

FROM_BACKUP: Final = Prop(unread="used only when restoring or cloning the database")
ORDER: Final = Prop(unread="a deploy-time option that AWS does not store")


def tags_of(arn: str, gone: tuple[str, ...], held: str = "") -> Call:
    """Build the ListTagsForResource call for the ARN at `arn_path` in the main response."""
    return Call(
        "ListTagsForResource",
        {"ResourceName": f"{{{arn}}}"},
        at="TagList",
        into="tags",
        lacking=[],
        absent=gone,
        held=held,
    )


def instance_calls(tags: str = "") -> tuple[Call, ...]:
    """Build the calls that read a DB instance. `tags_path` locates tags in the main response."""
    return (
        Call("DescribeDBInstances", {"DBInstanceIdentifier": "{id}"}, at="DBInstances.0"),
        tags_of("DBInstanceArn", INSTANCE_GONE, tags),
    )


def cluster_calls(tags: str = "") -> tuple[Call, ...]:
    """Build the calls that read a DB cluster. `tags_path` locates tags in the main response."""
    return (
        Call("DescribeDBClusters", {"DBClusterIdentifier": "{id}"}, at="DBClusters.0"),
        tags_of("DBClusterArn", CLUSTER_GONE, tags),
    )


def _by_id(kind: str) -> Batch:
    """Build a batch that filters by id, so that deleted resources are omitted without an error."""
    asked = {"Filters": [{"Name": f"db-{kind.lower()}-id", "Values": NAMES}]}
    return Batch(f"DescribeDB{kind}s", asked, f"DB{kind}s", f"DB{kind}Identifier", most=100)


MANY_INSTANCES: Final = _by_id("Instance")
MANY_CLUSTERS: Final = _by_id("Cluster")


def tag_writes(arn: str) -> Tags:
    """Build the tag writes for the ARN at `arn_path` in the main response."""
    return Tags("AddTagsToResource", "RemoveTagsFromResource", {"ResourceName": f"{{{arn}}}"})


_SUBNETS: Final = Write("ModifyDBSubnetGroup", {"DBSubnetGroupName": "{id}"}, style="whole")
_SUBNET_GROUP_TAGS: Final = tag_writes("DBSubnetGroupArn")


def subnet_group(name: str, service: str) -> ResourceType:
    """Build the DB subnet group type for RDS, DocumentDB or Neptune."""
    return ResourceType(
        name=name,
        service=service,
        gone=_SUBNET_GROUP_GONE,
        calls=(
            Call("DescribeDBSubnetGroups", {"DBSubnetGroupName": "{id}"}, at="DBSubnetGroups.0"),
            tags_of("DBSubnetGroupArn", _SUBNET_GROUP_GONE),
        ),
        batches=(
            Batch("DescribeDBSubnetGroups", {}, "DBSubnetGroups", "DBSubnetGroupName", pages=True),
            tags_by("ListTagsForResource", arn_of("rds", "subgrp:{id}"), "TagList"),
        ),
        properties={
            "DBSubnetGroupDescription": Prop(
                write=_SUBNETS, refuse=Caution("a subnet group requires a description", emptied)
            ),
            "DBSubnetGroupName": Prop(),
            "SubnetIds": Prop(
                every("SubnetIdentifier"),
                at="Subnets",
                empty=[],
                write=_SUBNETS,
                send=as_is,
                unset=ABSENT,
                refuse=Caution("it would be left without any subnet", emptied),
            ),
            "Tags": Prop(tag_list, at="tags", write=_SUBNET_GROUP_TAGS),
        },
        writes=(_SUBNETS, _SUBNET_GROUP_TAGS),
    )
