"""AWS Database Migration Service."""

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.spec.citations import BUG_REPORT, RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import ControlledValue, accept_if
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.pending import PendingValues, list_modified_fields
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.versions import is_automatic_upgrade

_ENUMS = {
    "DocDbSettings": "NestingLevel",
    "KafkaSettings": "MessageFormat SecurityProtocol",
    "KinesisSettings": "MessageFormat",
    "MicrosoftSqlServerSettings": "SafeguardPolicy TlogAccessMode",
    "MongoDbSettings": "AuthMechanism AuthType NestingLevel",
    "MySqlSettings": "TargetDbType",
    "OracleSettings": "CharLengthSemantics",
    "PostgreSqlSettings": "DatabaseMode PluginName",
    "RedisSettings": "AuthType SslSecurityProtocol",
    "RedshiftSettings": "EncryptionMode",
    "S3Settings": "CannedAclForObjects CompressionType DataFormat DatePartitionDelimiter "
    "DatePartitionSequence EncodingType EncryptionMode ParquetVersion",
}
"""Enums of the API that the schema has as plain strings. DMS accepts and returns them in either case."""
_ENUM = Prop(kind=ComparisonKind.CASELESS, evidence=BUG_REPORT)
_ENDPOINT_PROPERTIES = {
    **{f"{settings}.{name}": _ENUM for settings, names in _ENUMS.items() for name in names.split()},
    "EndpointType": Prop(kind=ComparisonKind.CASELESS, evidence=RECORDED),
    "ExtraConnectionAttributes": Prop(
        kind=ComparisonKind.ASSIGNMENTS, evidence="Terraform's AWS provider compares them as a set"
    ),
    "S3Settings.EnableStatistics": Prop(initial_value=True, evidence="S3Settings reference"),
    "SslMode": _ENUM,
}

_GENERATED_SETTINGS = ("CloudWatchLogGroup", "CloudWatchLogStream")
"""Null until a task first runs. DMS chooses both."""


def _add_new_settings(captured: Any, live: Any) -> Any:
    if not (isinstance(captured, Mapping) and isinstance(live, Mapping)):
        return captured
    merged = {name: _add_new_settings(value, live.get(name)) for name, value in captured.items()}
    for name, value in live.items():
        if name not in captured or (name in _GENERATED_SETTINGS and captured[name] is None):
            merged[name] = value
    return merged


def _accept_new_settings(value: ControlledValue) -> Any:
    """Expect the settings that cdkd's capture lacks. DMS completes the document with its defaults."""
    captured = json_document(value.expected)
    merged = _add_new_settings(captured, json_document(value.actual))
    if value.record.cdkd_capture is None or merged == captured:
        return value.expected
    if isinstance(value.expected, str):
        return json_document.write(merged)
    return merged


_SETTINGS = Prop(controlled_by=_accept_new_settings, survives_deploy=True, evidence=BUG_REPORT)

REPLICATION_CONFIG = ResourceType(
    name="AWS::DMS::ReplicationConfig", properties={"ReplicationSettings": _SETTINGS}
)
REPLICATION_TASK = ResourceType(
    name="AWS::DMS::ReplicationTask", properties={"ReplicationTaskSettings": _SETTINGS}
)

ENDPOINT = ResourceType(
    name="AWS::DMS::Endpoint",
    properties=dict(sorted(_ENDPOINT_PROPERTIES.items())),
)

REPLICATION_INSTANCE = ResourceType(
    name="AWS::DMS::ReplicationInstance",
    pending=PendingValues(
        call=Call(
            "DescribeReplicationInstances",
            {"Filters": [{"Name": "replication-instance-arn", "Values": ["{id}"]}]},
            result_path="ReplicationInstances.0",
            status_path="ReplicationInstanceStatus",
            service="dms",
        ),
        fields=list_modified_fields(
            "AllocatedStorage", "EngineVersion", "MultiAZ", "NetworkType", "ReplicationInstanceClass"
        ),
    ),
    deploy_inputs=("AllowMajorVersionUpgrade",),
    properties={
        "AutoMinorVersionUpgrade": Prop(default=True, evidence="CreateReplicationInstance reference"),
        "AvailabilityZone": Prop(
            controlled_by=accept_if(lambda value: value.is_enabled("MultiAZ")),
            survives_deploy=True,
            evidence="ReplicationInstance reference: the standby is in another zone",
        ),
        "EngineVersion": Prop(controlled_by=accept_if(is_automatic_upgrade), evidence=SCHEMA_DESCRIPTION),
        "PubliclyAccessible": Prop(default=True, evidence="CreateReplicationInstance reference"),
    },
)
