"""DynamoDB global tables."""

from typing import Any

from driftwarden.resources.services.dynamodb import changes, replicas, settings
from driftwarden.resources.services.dynamodb.children import GLOBAL_TABLE_CHILDREN
from driftwarden.resources.services.dynamodb.declared_replica import (
    read_undeclared_recovery_periods,
    watch_local_setting,
)
from driftwarden.resources.services.dynamodb.global_capacity import list_suspended_scaling
from driftwarden.resources.services.dynamodb.global_reader import read_global_table
from driftwarden.resources.services.dynamodb.warm_throughput import (
    resolve_index_warm_throughput,
    resolve_warm_throughput,
)
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import BUG_REPORT, NOT_IN_RESPONSE, RECORDED, TERRAFORM
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import API_ONLY_FIELD, Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import CustomWrite


def _to_captured_replicas(declared: list[dict[str, Any]], captured: list[dict[str, Any]]) -> list[Any]:
    """Drop what cdkd may not capture: the local replica, and indexes that override no setting."""
    by_region = {replica.get("Region"): replica for replica in captured}
    kept = [dict(replica) for replica in declared if replica.get("Region") in by_region]
    key = "GlobalSecondaryIndexes"
    for replica in kept:
        names = {index.get("IndexName") for index in by_region[replica["Region"]].get(key, ())}
        if names and key in replica:
            replica[key] = [index for index in replica[key] if index.get("IndexName") in names]
    # One missing replica can be the local one. If more are missing, the difference is real and must show.
    if len(declared) - len(kept) <= 1:
        return kept
    return declared


_REPLICAS = CustomWrite(
    replicas.update_replicas,
    (
        "TagResource",
        "UntagResource",
        "UpdateContinuousBackups",
        *changes.KINESIS_OPERATIONS,
        "UpdateContributorInsights",
    ),
    check=replicas.check_replicas,
    can_unset=False,
)

_IF_DECLARED = Prop(if_declared=True)

GLOBAL_TABLE = ParentType(
    name="AWS::DynamoDB::GlobalTable",
    read_formats={"Replicas": 1},
    attributes={
        "Arn": build_arn_template("dynamodb", "table/{id}"),
        "StreamArn": LiveAttribute(
            "Table.LatestStreamArn", Call("DescribeTable", {"TableName": "{id}"}), prefer_event=True
        ),
    },
    console_page="dynamodbv2/home#table?name={id}",
    restore="dynamodb:RestoreTableFromBackup, if a backup exists (dynamodb:ListBackups with BackupType ALL)",
    not_found_codes=settings.NOT_FOUND_CODES,
    extra_read_calls=(
        Call("DescribeTable"),
        Call("DescribeTimeToLive"),
        Call("DescribeContributorInsights"),
        Call("DescribeContinuousBackups"),
        Call("DescribeKinesisStreamingDestination"),
        Call("GetResourcePolicy"),
        Call("ListTagsOfResource", paginate=True),
        Call("DescribeScalableTargets", service="application-autoscaling"),
        Call("DescribeScalingPolicies", service="application-autoscaling"),
    ),
    non_schema_fields={
        "LocalDeletionProtection": watch_local_setting(
            "DeletionProtectionEnabled", "DeletionProtectionEnabled", safe=(True,)
        ),
        "LocalDisassociationProtection": watch_local_setting(
            "DisassociationProtectionEnabled", "DisassociationProtectionEnabled", safe=(True,)
        ),
        "LocalKmsKeyId": watch_local_setting(
            "SSESpecification", "SSEDescription.KMSMasterKeyArn", empty="", safe=("",)
        ),
        "LocalReplicationMode": watch_local_setting(
            "GlobalTableSettingsReplicationMode", "GlobalTableSettingsReplicationMode"
        ),
        "RecoveryPeriodInDays": WatchedField(read_undeclared_recovery_periods, derived_from=("Replicas",)),
        "SuspendedScaling": WatchedField(list_suspended_scaling, safe=([],)),
    },
    creation_marker="TableId",
    custom_reader=read_global_table,
    retryable_codes=("LimitExceededException",),
    children=GLOBAL_TABLE_CHILDREN,
    to_capture_format={"Replicas": _to_captured_replicas},
    derived_from={"DeletionProtectionEnabled": ("Replicas",), "TableClass": ("Replicas",)},
    properties={
        "AttributeDefinitions": Prop(
            kind=KeyedList(("AttributeName",)), titles=settings.KEY_TITLES, evidence=TERRAFORM
        ),
        "BillingMode": Prop(
            write=changes.SETTINGS,
            effect=changes.BILLING_MODE_EFFECT,
            refuse=RevertWarning(
                "a switch to provisioned billing would need capacity settings for every replica",
                becomes("PROVISIONED"),
            ),
        ),
        "DeletionProtectionEnabled": changes.DELETION_PROTECTION,
        "GlobalSecondaryIndexes": Prop(
            kind=KeyedList(("IndexName",)),
            evidence=TERRAFORM,
            titles=settings.INDEX_TITLES,
            controlled_by=resolve_index_warm_throughput,
            survives_deploy=True,
        ),
        "GlobalTableWitnesses": _IF_DECLARED,
        "LocalSecondaryIndexes": Prop(kind=KeyedList(("IndexName",)), evidence=TERRAFORM),
        "Replicas": Prop(
            kind=KeyedList(("Region",)),
            write=_REPLICAS,
            refuse=RevertWarning(
                "the revert would add or delete a replica, and a deleted replica loses its data. Add a "
                "missing replica manually. Delete an extra replica only after you have checked that nothing "
                "uses it",
                replicas.changes_regions,
            ),
            evidence=TERRAFORM,
        ),
        "Replicas.*.ContributorInsightsSpecification.Enabled": Prop(initial_value=False, evidence=RECORDED),
        "Replicas.*.ContributorInsightsSpecification.Mode": _IF_DECLARED,
        "Replicas.*.DeletionProtectionEnabled": _IF_DECLARED,
        "Replicas.*.DisassociationProtectionEnabled": _IF_DECLARED,
        "Replicas.*.GlobalSecondaryIndexes": Prop(kind=KeyedList(("IndexName",)), evidence=TERRAFORM),
        "Replicas.*.GlobalTableSettingsReplicationMode": _IF_DECLARED,
        "Replicas.*.KMSMasterKeyId": API_ONLY_FIELD,
        "Replicas.*.KinesisStreamSpecification": Prop(dependent_actions=("kinesis:PutRecords",)),
        "Replicas.*.PointInTimeRecoverySpecification.PointInTimeRecoveryEnabled": Prop(
            initial_value=False, evidence=RECORDED
        ),
        "Replicas.*.ReadOnDemandThroughputSettings": _IF_DECLARED,
        "Replicas.*.ReadProvisionedThroughputSettings.ReadCapacityUnits": _IF_DECLARED,
        "Replicas.*.ReplicaStreamSpecification": _IF_DECLARED,
        "Replicas.*.ResourcePolicy": _IF_DECLARED,
        "Replicas.*.TableClass": _IF_DECLARED,
        "StreamSpecification": Prop(
            write=changes.STREAM,
            warn=changes.STREAM_WARNING,
        ),
        "TableClass": Prop(write=changes.SETTINGS, unset="STANDARD"),
        "TableType": Prop(unreadable_reason="no API returns it", evidence=NOT_IN_RESPONSE),
        "TimeToLiveSpecification": Prop(
            write=changes.TTL,
            warn=changes.TTL_WARNING,
            initial_value={"Enabled": False},
            inherited_from=("GlobalTableSourceArn",),
            evidence=RECORDED,
        ),
        "TimeToLiveSpecification.AttributeName": changes.TTL_ATTRIBUTE,
        "VectorIndexes": _IF_DECLARED,
        "WarmThroughput": Prop(
            controlled_by=resolve_warm_throughput, survives_deploy=True, evidence=BUG_REPORT
        ),
        "WriteOnDemandThroughputSettings": Prop(
            write=changes.SETTINGS,
            request_path="OnDemandThroughput",
            serialize=changes.build_limits_serializer("MaxWriteRequestUnits"),
            unset={},
        ),
    },
    writes=(changes.PROTECTION, changes.SETTINGS, changes.STREAM, changes.TTL, _REPLICAS),
)
