"""Declarations shared by Amazon RDS, Amazon DocumentDB and Amazon Neptune."""

from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec import tagging_api
from driftwarden.resources.spec.batch import RESOURCE_NAMES, BatchRead
from driftwarden.resources.spec.citations import TERRAFORM
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.converters import drop_empty_result, map_items, pick, pluck, tag_list
from driftwarden.resources.spec.pending import build_list_change
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tag_batch
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write, as_is

INSTANCE_NOT_FOUND = ("DBInstanceNotFound",)
CLUSTER_NOT_FOUND = ("DBClusterNotFoundFault",)
_SUBNET_GROUP_NOT_FOUND = ("DBSubnetGroupNotFoundFault",)

CLUSTER_ZONES: Final = Prop(
    kind=ComparisonKind.AT_LEAST, evidence="Terraform's aws_rds_cluster: RDS adds zones up to three"
)
"""A cluster always spans three zones, even if fewer are declared."""

ROLES: Final = Prop(
    drop_empty_result(map_items(pick("RoleArn", "FeatureName"))),
    response_path="AssociatedRoles",
    kind=KeyedList(("FeatureName", "RoleArn")),
    evidence=TERRAFORM,
)
"""Associated IAM roles, without their association status."""


def _convert_managed_secret(secret: Any) -> Any:
    if secret:
        return True
    return ABSENT


MANAGED_PASSWORD: Final = Prop(_convert_managed_secret, response_path="MasterUserSecret")
"""True if the response includes a Secrets Manager secret for the master password."""

PENDING_LOG_EXPORTS: Final = {
    "EnableCloudwatchLogsExports": build_list_change(
        "EnabledCloudwatchLogsExports",
        "PendingModifiedValues.PendingCloudwatchLogsExports.LogTypesToEnable",
        "PendingModifiedValues.PendingCloudwatchLogsExports.LogTypesToDisable",
    )
}

RESTORE_INPUTS: Final = (
    "RestoreToTime",
    "RestoreType",
    "SnapshotIdentifier",
    "SourceDBClusterIdentifier",
    "UseLatestRestorableTime",
)
"""The properties that restore or clone a cluster."""

CLUSTER_SOURCES: Final = (
    "ReplicationSourceIdentifier",
    "SnapshotIdentifier",
    "SourceDBClusterIdentifier",
    "SourceDbClusterResourceId",
)
"""The properties that name the database from which a new cluster takes its settings."""


def build_tags_call(arn_path: str, not_found_codes: tuple[str, ...], cached_path: str = "") -> Call:
    """Build the ListTagsForResource call.

    Args:
        arn_path: Path of the resource's ARN in the main response.
        not_found_codes: Error codes to treat as an empty tag list.
        cached_path: See `Call.cached_path`.
    """
    return tagging_api.build_tags_call(
        "ListTagsForResource",
        {"ResourceName": f"{{{arn_path}}}"},
        "TagList",
        not_found_codes,
        default=[],
        cached_path=cached_path,
    )


def build_instance_calls(tags_path: str = "") -> tuple[Call, ...]:
    """Build the calls that read a DB instance. `tags_path` locates tags in the main response."""
    return (
        Call(
            "DescribeDBInstances",
            {"DBInstanceIdentifier": "{id}"},
            result_path="DBInstances.0",
            status_path="DBInstanceStatus",
        ),
        build_tags_call("DBInstanceArn", INSTANCE_NOT_FOUND, tags_path),
    )


def build_cluster_calls(tags_path: str = "") -> tuple[Call, ...]:
    """Build the calls that read a DB cluster. `tags_path` locates tags in the main response."""
    return (
        Call(
            "DescribeDBClusters",
            {"DBClusterIdentifier": "{id}"},
            result_path="DBClusters.0",
            status_path="Status",
        ),
        build_tags_call("DBClusterArn", CLUSTER_NOT_FOUND, tags_path),
    )


def _build_describe_batch(kind: str) -> BatchRead:
    """Build a batch that filters by id, so that deleted resources are omitted without an error."""
    params = {"Filters": [{"Name": f"db-{kind.lower()}-id", "Values": RESOURCE_NAMES}]}
    return BatchRead(
        f"DescribeDB{kind}s", params, items_path=f"DB{kind}s", item_name=f"DB{kind}Identifier", max_names=100
    )


INSTANCES_BATCH: Final = _build_describe_batch("Instance")
CLUSTERS_BATCH: Final = _build_describe_batch("Cluster")


def build_tag_writes(arn_path: str) -> TagWrite:
    """Build the tag writes for the ARN at `arn_path` in the main response."""
    return TagWrite("AddTagsToResource", "RemoveTagsFromResource", {"ResourceName": f"{{{arn_path}}}"})


_SUBNETS: Final = Write("ModifyDBSubnetGroup", {"DBSubnetGroupName": "{id}"}, body=RequestBody.ALL_PROPERTIES)
_SUBNET_GROUP_TAGS: Final = build_tag_writes("DBSubnetGroupArn")


def build_subnet_group_type(name: str, service: str) -> ResourceType:
    """Build the DB subnet group type for RDS, DocumentDB or Neptune.

    Args:
        name: CloudFormation type name.
        service: boto3 service name.
    """
    return ResourceType(
        name=name,
        service=service,
        not_found_codes=_SUBNET_GROUP_NOT_FOUND,
        calls=(
            Call("DescribeDBSubnetGroups", {"DBSubnetGroupName": "{id}"}, result_path="DBSubnetGroups.0"),
            build_tags_call("DBSubnetGroupArn", _SUBNET_GROUP_NOT_FOUND),
        ),
        batches=(
            BatchRead(
                "DescribeDBSubnetGroups",
                {},
                items_path="DBSubnetGroups",
                item_name="DBSubnetGroupName",
                paginate=True,
            ),
            build_tag_batch("ListTagsForResource", build_arn_template("rds", "subgrp:{id}"), "TagList"),
        ),
        properties={
            "DBSubnetGroupDescription": Prop(
                write=_SUBNETS,
                refuse=RevertWarning(
                    "the revert would unset the value, but a subnet group requires a description",
                    becomes_empty,
                ),
            ),
            "DBSubnetGroupName": Prop(),
            "SubnetIds": Prop(
                pluck("SubnetIdentifier"),
                response_path="Subnets",
                empty=[],
                write=_SUBNETS,
                serialize=as_is,
                unset=ABSENT,
                refuse=RevertWarning("the resource would be left without any subnet", becomes_empty),
            ),
            "Tags": Prop(tag_list, response_path="tags", write=_SUBNET_GROUP_TAGS),
        },
    )
