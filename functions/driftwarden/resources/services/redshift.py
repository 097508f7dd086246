"""Amazon Redshift."""

from collections.abc import Iterator
from typing import Any

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.spec.citations import RECORDED, SCHEMA_DESCRIPTION, TEMPLATE_REFERENCE
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import ControlledValue, Controller, accept_if, get_setting
from driftwarden.resources.spec.follow_ups import FollowUp, find_referrers
from driftwarden.resources.spec.pending import PendingValues, list_modified_fields
from driftwarden.resources.spec.prop import Prop, build_default_group
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import SiblingLookup, refers_to
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler


def _accept_scheduled_resize(name: str) -> Controller:
    """Build a rule that accepts the values to which enabled scheduled actions resize the cluster."""

    def is_scheduled(value: ControlledValue) -> bool:
        if str(value.actual) == str(value.expected):
            return False  # Looking up other stacks reads the state bucket.

        for action in value.all_stacks.find_by_type("AWS::Redshift::ScheduledAction"):
            if str(action.properties.get("Enable")).lower() == "false":
                continue
            resize = get_path(action.properties, "TargetAction.ResizeCluster")
            is_this_cluster = refers_to(get_path(resize, "ClusterIdentifier"), value.record)
            if is_this_cluster and str(get_path(resize, name)) == str(value.actual):
                return True
        return False

    return accept_if(is_scheduled)


def _list_reboots(record: ResourceState, stack: SiblingLookup) -> Iterator[tuple[str, ...]]:
    clusters = find_referrers(stack, CLUSTER.name, "ClusterParameterGroupName", record.physical_id)
    if record.resource_type == CLUSTER.name:
        clusters = [record]
    for name in [cluster.physical_id for cluster in clusters] or ["CLUSTER"]:
        yield "redshift", "reboot-cluster", "--cluster-identifier", name


def _can_change_zone(value: ControlledValue) -> bool:
    if value.is_enabled("AvailabilityZoneRelocation") or value.is_enabled("MultiAZ"):
        return True
    return bool(get_setting(value.record, "AvailabilityZoneRelocationStatus") == "enabled")


def _get_pending_encryption(cluster: Any) -> Any:
    """The type is `KMS` or `None` (PendingModifiedValues reference)."""
    kind = get_path(cluster, "PendingModifiedValues.EncryptionType")
    if kind is ABSENT:
        return ABSENT
    return kind.lower() != "none"


# Source: ModifyCluster reference.
_REBOOT = FollowUp(
    "static parameters keep their old values until a reboot, which is an outage",
    _list_reboots,
    needed_for=("ClusterParameterGroupName", "Parameters"),
)

CLUSTER = ResourceType(
    name="AWS::Redshift::Cluster",
    pending=PendingValues(
        call=Call(
            "DescribeClusters",
            {"ClusterIdentifier": "{id}"},
            result_path="Clusters.0",
            status_path="ClusterStatus",
            service="redshift",
        ),
        fields={
            **list_modified_fields(
                "AutomatedSnapshotRetentionPeriod",
                "ClusterVersion",
                "EnhancedVpcRouting",
                "MaintenanceTrackName",
                "NodeType",
                "NumberOfNodes",
                "PubliclyAccessible",
            ),
            "Encrypted": _get_pending_encryption,
        },
    ),
    deploy_inputs=("ResourceAction", "RevisionTarget", "RotateEncryptionKey", "SnapshotCopyManual"),
    restore="redshift:RestoreFromClusterSnapshot, if a snapshot exists",
    properties={
        "AllowVersionUpgrade": Prop(
            default=True, inherited_from=("SnapshotIdentifier",), evidence="CreateCluster reference"
        ),
        "AutomatedSnapshotRetentionPeriod": Prop(
            default=1, inherited_from=("SnapshotIdentifier",), evidence="CreateCluster reference"
        ),
        "AvailabilityZone": Prop(
            controlled_by=accept_if(_can_change_zone),
            survives_deploy=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "ClusterParameterGroupName": Prop(
            initial_value=build_default_group("ClusterParameterGroupName"),
            never_defaulted=True,
            inherited_from=("SnapshotIdentifier",),
            evidence=TEMPLATE_REFERENCE,
        ),
        "ClusterType": Prop(
            unreadable_reason="it is derived from the number of nodes",
            evidence="Cluster reference: the response has no such field",
        ),
        "DestinationRegion": Prop(never_defaulted=True, evidence="EnableSnapshotCopy reference"),
        "EnhancedVpcRouting": Prop(
            initial_value=False, inherited_from=("SnapshotIdentifier",), evidence=TEMPLATE_REFERENCE
        ),
        "MaintenanceTrackName": Prop(
            initial_value="current", inherited_from=("SnapshotIdentifier",), evidence=RECORDED
        ),
        "ManualSnapshotRetentionPeriod": Prop(
            initial_value=-1, unlimited=-1, inherited_from=("SnapshotIdentifier",), evidence=RECORDED
        ),
        "MultiAZ": Prop(
            initial_value=False, inherited_from=("SnapshotIdentifier",), evidence=TEMPLATE_REFERENCE
        ),
        "NodeType": Prop(
            controlled_by=_accept_scheduled_resize("NodeType"), evidence="ScheduledActionType reference"
        ),
        "NumberOfNodes": Prop(
            controlled_by=_accept_scheduled_resize("NumberOfNodes"), evidence="ScheduledActionType reference"
        ),
        "Port": Prop(unreadable_reason="it is returned only as part of the endpoint", evidence=RECORDED),
        "PubliclyAccessible": Prop(
            earlier_defaults=(True,),
            evidence="terraform-provider-aws issue 41041: new clusters were public until January 2025",
        ),
        "SnapshotCopyRetentionPeriod": Prop(default=7, evidence="EnableSnapshotCopy reference"),
    },
    follow_up=_REBOOT,
    update_handler=UpdateHandler(
        not_resent=("DeferMaintenance", "DeferMaintenanceDuration", "ManageMasterPassword"),
        evidence="the Redshift resource provider sends them to ModifyClusterMaintenance and ModifyCluster",
    ),
)


CLUSTER_PARAMETER_GROUP = ResourceType(
    name="AWS::Redshift::ClusterParameterGroup",
    properties={
        "Parameters": Prop(kind=ComparisonKind.AT_LEAST, evidence="DescribeClusterParameters reference")
    },
    follow_up=_REBOOT,
)
