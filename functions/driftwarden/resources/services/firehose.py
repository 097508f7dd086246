"""Amazon Data Firehose."""

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.citations import ERROR_MESSAGE, RECORDED, TEMPLATE_REFERENCE
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import ConvertFunction, pick, tag_list
from driftwarden.resources.spec.prop import RETURNED_BY_SERVICE, Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty, changes_from
from driftwarden.resources.spec.watched import WatchedField


def _drop_empty_objects(value: Any) -> Any:
    """Remove empty objects recursively, preserving list lengths."""
    if isinstance(value, list):
        return [_drop_empty_objects(element) for element in value]
    if not isinstance(value, Mapping):
        return value
    kept = {name: _drop_empty_objects(field_value) for name, field_value in value.items()}
    return {name: field_value for name, field_value in kept.items() if field_value != {}}


def _convert_s3(description: Mapping[str, Any]) -> dict[str, Any]:
    cleaned: dict[str, Any] = _drop_empty_objects(pick(*_S3)(description))
    return {"EncryptionConfiguration": {}, "CloudWatchLoggingOptions": {}} | cleaned


def _convert_extended_s3(description: Mapping[str, Any]) -> dict[str, Any]:
    extended: dict[str, Any] = _drop_empty_objects(pick(*_EXTENDED, S3BackupMode="S3BackupMode")(description))
    result: dict[str, Any] = _convert_s3(description) | {name: {} for name in _EXTENDED} | extended
    result["S3BackupConfiguration"] = {}
    if backup := description.get("S3BackupDescription"):
        result["S3BackupConfiguration"] = _convert_s3(backup)
    return result


def _convert_search_destination(description: Mapping[str, Any]) -> dict[str, Any]:
    """Convert an OpenSearch or Splunk destination, dropping the VpcId that Firehose adds."""
    result = dict(description)
    vpc = result.pop("VpcConfigurationDescription", {})
    result["VpcConfiguration"] = {name: field_value for name, field_value in vpc.items() if name != "VpcId"}
    cleaned: dict[str, Any] = _drop_empty_objects(result)
    return cleaned


_S3: Final = (
    "RoleARN",
    "BucketARN",
    "Prefix",
    "ErrorOutputPrefix",
    "BufferingHints",
    "CompressionFormat",
    "EncryptionConfiguration",
    "CloudWatchLoggingOptions",
)
_EXTENDED: Final = (
    "ProcessingConfiguration",
    "DataFormatConversionConfiguration",
    "DynamicPartitioningConfiguration",
)

_DESTINATIONS: Final[Mapping[str, ConvertFunction]] = {
    "ExtendedS3": _convert_extended_s3,
    "S3": _convert_s3,
    "Redshift": pick(
        "RoleARN",
        "ClusterJDBCURL",
        "CopyCommand",
        "Username",
        "RetryOptions",
        "ProcessingConfiguration",
        "S3BackupMode",
        "CloudWatchLoggingOptions",
        "SecretsManagerConfiguration",
        S3Configuration=("S3DestinationDescription", _convert_s3),
        S3BackupConfiguration=("S3BackupDescription", _convert_s3),
    ),
    "Elasticsearch": _convert_search_destination,
    "Amazonopensearchservice": _convert_search_destination,
    "AmazonOpenSearchServerless": _convert_search_destination,
    "Splunk": _convert_search_destination,
    "HttpEndpoint": pick(
        "EndpointConfiguration",
        "BufferingHints",
        "CloudWatchLoggingOptions",
        "RequestConfiguration",
        "ProcessingConfiguration",
        "RoleARN",
        "RetryOptions",
        "SecretsManagerConfiguration",
    ),
}
"""Converters in lookup order. Firehose also returns an extended S3 destination as a plain one."""


def _convert_declared(description: Mapping[str, Any], declared: Mapping[str, Any]) -> dict[str, Any]:
    """Return the declared settings of the S3 backup and of object names, under their CloudFormation names.

    cdkd captures them under Firehose's names, or not at all.
    """
    convert = pick(
        "CustomTimeZone",
        "FileExtension",
        "S3BackupMode",
        S3Configuration=("S3DestinationDescription", _convert_s3),
    )
    found = convert(description)
    return {name: value for name, value in found.items() if name in declared}


def _build_destination_reader(kind: str) -> Callable[[ResourceRead], Any]:
    """Build a reader that returns ABSENT unless `kind` is the stream's first match in `_DESTINATIONS`."""

    def read(context: ResourceRead) -> Any:
        described = context.get("main.Destinations.0", {})
        found = next((name for name in _DESTINATIONS if f"{name}DestinationDescription" in described), None)
        if found != kind:
            return ABSENT
        description = described[f"{kind}DestinationDescription"]
        declared = context.get(f"props.{kind}DestinationConfiguration", {})
        return {**_convert_declared(description, declared), **_DESTINATIONS[kind](description)}

    return read


_PARAMETERS: Final = "DestinationConfiguration.ProcessingConfiguration.Processors.*.Parameters"
_PROCESSOR_PARAMETERS: Final = Prop(
    kind=ComparisonKind.AT_LEAST,
    evidence="reports: Firehose adds the parameters that a processor's declaration leaves out",
)


_EXTENDED_S3: Final = "Destinations.0.ExtendedS3DestinationDescription"
_EXTENDED_S3_PROPERTY: Final = ("ExtendedS3DestinationConfiguration",)


def _read_undeclared_backup_mode(context: ResourceRead) -> Any:
    if context.get("props.HttpEndpointDestinationConfiguration.S3BackupMode") is not ABSENT:
        return ABSENT
    return context.get("Destinations.0.HttpEndpointDestinationDescription.S3BackupMode")


def _convert_encryption(settings: Mapping[str, Any]) -> Any:
    if settings.get("Status") == "DISABLED":
        return {}
    return pick("KeyARN", "KeyType")(settings)


_KEEPS_BACKUP: Final = "the backup of all records to S3 cannot be turned off"
_BACKUP_CONFIGURATION: Final = Prop(
    refuse=RevertWarning(_KEEPS_BACKUP, becomes_empty), evidence="UpdateDestination reference"
)


def _build_backup_mode(permanent: str, initial_value: Any = ABSENT) -> Prop:
    """Declare an `S3BackupMode` that no update can change once it has the value `permanent`."""
    return Prop(
        initial_value=initial_value,
        refuse=RevertWarning(_KEEPS_BACKUP, changes_from(permanent)),
        evidence="UpdateDestination reference",
    )


def _build_reset_values() -> dict[str, Any]:
    """Return the values that clear a destination's settings, because UpdateDestination keeps omitted ones."""
    extended = "ExtendedS3DestinationConfiguration"
    kinds = (*_DESTINATIONS, "Iceberg", "Snowflake")
    others = [f"{kind}DestinationConfiguration" for kind in kinds if not kind.endswith("S3")]
    buckets = (
        "S3DestinationConfiguration",
        extended,
        f"{extended}.S3BackupConfiguration",
        *(f"{name}.S3Configuration" for name in others),
    )
    blocks = (
        f"{extended}.DataFormatConversionConfiguration",
        *(f"{name}.CloudWatchLoggingOptions" for name in (*buckets, *others)),
        *(f"{name}.ProcessingConfiguration" for name in (extended, *others)),
    )

    values: dict[str, Any] = {}
    for bucket in buckets:
        values |= {f"{bucket}.ErrorOutputPrefix": "", f"{bucket}.Prefix": ""}
    for block in blocks:
        values |= {block: {"Enabled": False}, f"{block}.Enabled": False}
    return values


DELIVERY_STREAM = ResourceType(
    name="AWS::KinesisFirehose::DeliveryStream",
    attributes={"Arn": build_arn_template("firehose", "deliverystream/{id}")},
    # Format conversion raises the default buffer size.
    reset_whole=("ExtendedS3DestinationConfiguration",),
    service="firehose",
    not_found_codes=("ResourceNotFoundException",),
    calls=(
        Call(
            "DescribeDeliveryStream",
            {"DeliveryStreamName": "{id}"},
            result_path="DeliveryStreamDescription",
            status_path="DeliveryStreamStatus",
        ),
        build_tags_call("ListTagsForDeliveryStream", {"DeliveryStreamName": "{id}"}, "Tags"),
    ),
    creation_marker="CreateTimestamp",
    non_schema_fields={
        "CustomTimeZone": WatchedField(
            f"{_EXTENDED_S3}.CustomTimeZone",
            empty="UTC",
            derived_from=_EXTENDED_S3_PROPERTY,
            unless_reported="ExtendedS3DestinationConfiguration.CustomTimeZone",
        ),
        "FileExtension": WatchedField(
            f"{_EXTENDED_S3}.FileExtension",
            empty="",
            derived_from=_EXTENDED_S3_PROPERTY,
            unless_reported="ExtendedS3DestinationConfiguration.FileExtension",
        ),
        "HttpEndpointBackupMode": WatchedField(
            _read_undeclared_backup_mode, derived_from=("HttpEndpointDestinationConfiguration",)
        ),
        "IcebergDestinationConfiguration": WatchedField("Destinations.0.IcebergDestinationDescription"),
        "SnowflakeDestinationConfiguration": WatchedField("Destinations.0.SnowflakeDestinationDescription"),
    },
    properties={
        "AmazonOpenSearchServerlessDestinationConfiguration": Prop(
            read=_build_destination_reader("AmazonOpenSearchServerless")
        ),
        f"AmazonOpenSearchServerless{_PARAMETERS}": _PROCESSOR_PARAMETERS,
        "AmazonopensearchserviceDestinationConfiguration": Prop(
            read=_build_destination_reader("Amazonopensearchservice")
        ),
        f"Amazonopensearchservice{_PARAMETERS}": _PROCESSOR_PARAMETERS,
        "DeliveryStreamEncryptionConfigurationInput": Prop(
            _convert_encryption, response_path="DeliveryStreamEncryptionConfiguration", empty={}
        ),
        "DeliveryStreamName": Prop(),
        "DeliveryStreamType": Prop(),
        "DirectPutSourceConfiguration": Prop(
            pick("ThroughputHintInMBs"), response_path="Source.DirectPutSourceDescription"
        ),
        "ElasticsearchDestinationConfiguration": Prop(read=_build_destination_reader("Elasticsearch")),
        f"Elasticsearch{_PARAMETERS}": _PROCESSOR_PARAMETERS,
        "ExtendedS3DestinationConfiguration": Prop(read=_build_destination_reader("ExtendedS3")),
        "ExtendedS3DestinationConfiguration.BufferingHints.IntervalInSeconds": Prop(
            initial_value=300,
            inherited_from=("S3DestinationConfiguration",),
            evidence="BufferingHints reference",
        ),
        "ExtendedS3DestinationConfiguration.CompressionFormat": Prop(
            initial_value="UNCOMPRESSED",
            inherited_from=("S3DestinationConfiguration",),
            evidence=TEMPLATE_REFERENCE,
        ),
        "ExtendedS3DestinationConfiguration.CustomTimeZone": Prop(default="UTC", evidence=RECORDED),
        "ExtendedS3DestinationConfiguration.DynamicPartitioningConfiguration.Enabled": Prop(
            refuse=RevertWarning(
                "dynamic partitioning can only be turned on or off when the stream is created",
                lambda desired, live: (desired in (True, "true")) != (live in (True, "true")),
            ),
            evidence=ERROR_MESSAGE,
        ),
        "ExtendedS3DestinationConfiguration.FileExtension": RETURNED_BY_SERVICE,
        f"ExtendedS3{_PARAMETERS}": _PROCESSOR_PARAMETERS,
        "ExtendedS3DestinationConfiguration.S3BackupConfiguration": _BACKUP_CONFIGURATION,
        "ExtendedS3DestinationConfiguration.S3BackupMode": _build_backup_mode("Enabled", "Disabled"),
        "HttpEndpointDestinationConfiguration": Prop(read=_build_destination_reader("HttpEndpoint")),
        f"HttpEndpoint{_PARAMETERS}": _PROCESSOR_PARAMETERS,
        f"Iceberg{_PARAMETERS}": _PROCESSOR_PARAMETERS,
        "KinesisStreamSourceConfiguration": Prop(
            pick("KinesisStreamARN", "RoleARN"),
            response_path="Source.KinesisStreamSourceDescription",
            ignored_if=lambda stream: stream.get("DeliveryStreamType", "DirectPut") == "DirectPut",
            evidence=RECORDED,
        ),
        "RedshiftDestinationConfiguration": Prop(read=_build_destination_reader("Redshift")),
        f"Redshift{_PARAMETERS}": _PROCESSOR_PARAMETERS,
        "RedshiftDestinationConfiguration.S3BackupConfiguration": _BACKUP_CONFIGURATION,
        "RedshiftDestinationConfiguration.S3BackupMode": _build_backup_mode("Enabled"),
        "S3DestinationConfiguration": Prop(
            read=_build_destination_reader("S3"),
            alternate="ExtendedS3DestinationConfiguration",
            evidence=RECORDED,
        ),
        f"Snowflake{_PARAMETERS}": _PROCESSOR_PARAMETERS,
        "SnowflakeDestinationConfiguration.S3BackupMode": _build_backup_mode("AllData"),
        "SplunkDestinationConfiguration": Prop(read=_build_destination_reader("Splunk")),
        "SplunkDestinationConfiguration.BufferingHints": RETURNED_BY_SERVICE,
        "SplunkDestinationConfiguration.CloudWatchLoggingOptions": RETURNED_BY_SERVICE,
        f"Splunk{_PARAMETERS}": _PROCESSOR_PARAMETERS,
        "SplunkDestinationConfiguration.S3BackupMode": _build_backup_mode("AllEvents"),
        "Tags": Prop(tag_list, response_path="tags", empty=[]),
    },
    writes=(CLOUD_CONTROL_WRITE,),
    update_handler=UpdateHandler(reset_values=_build_reset_values(), evidence="UpdateDestination reference"),
)
