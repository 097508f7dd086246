"""AWS Database Migration Service."""

from driftwarden.resources.spec.citations import BUG_REPORT, RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import accept_if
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
