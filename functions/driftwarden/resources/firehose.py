"""Amazon Data Firehose."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import Convert, pick, tag_list
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Call, Prop, ResourceType


def _without_empty(value: Any) -> Any:
    """Remove empty objects recursively, preserving list lengths."""
    if isinstance(value, list):
        return [_without_empty(element) for element in value]
    if not isinstance(value, Mapping):
        return value
    kept = {name: _without_empty(member) for name, member in value.items()}
    return {name: member for name, member in kept.items() if member != {}}


def _s3(description: Mapping[str, Any]) -> dict[str, Any]:
    cleaned: dict[str, Any] = _without_empty(pick(*_S3)(description))
    return {"EncryptionConfiguration": {}, "CloudWatchLoggingOptions": {}} | cleaned


def _extended_s3(description: Mapping[str, Any]) -> dict[str, Any]:
    own: dict[str, Any] = _without_empty(pick(*_EXTENDED, S3BackupMode="S3BackupMode")(description))
    backup = description.get("S3BackupDescription")
    made = _s3(description) | {name: {} for name in _EXTENDED} | own
    return made | {"S3BackupConfiguration": _s3(backup) if backup else {}}


def _indexed(description: Mapping[str, Any]) -> dict[str, Any]:
    """Convert an OpenSearch or Splunk destination, dropping the VpcId that Firehose adds."""
    made = {name: member for name, member in description.items() if name != "VpcConfigurationDescription"}
    vpc = description.get("VpcConfigurationDescription", {})
    made["VpcConfiguration"] = {name: member for name, member in vpc.items() if name != "VpcId"}
    cleaned: dict[str, Any] = _without_empty(made)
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

_DESTINATIONS: Final[Mapping[str, Convert]] = {
    "ExtendedS3": _extended_s3,
    "S3": _s3,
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
        S3Configuration=("S3DestinationDescription", _s3),
        S3BackupConfiguration=("S3BackupDescription", _s3),
    ),
    "Elasticsearch": _indexed,
    "Amazonopensearchservice": _indexed,
    "AmazonOpenSearchServerless": _indexed,
    "Splunk": _indexed,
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


def _backup(description: Mapping[str, Any], declared: Mapping[str, Any]) -> dict[str, Any]:
    """Return the declared S3 backup settings under their CloudFormation names.

    cdkd captures them under Firehose's names, or not at all.
    """
    found: dict[str, Any] = pick("S3BackupMode", S3Configuration=("S3DestinationDescription", _s3))(
        description
    )
    return {name: value for name, value in found.items() if name in declared}


def _destination(kind: str) -> Callable[[Reading], Any]:
    def read(reading: Reading) -> Any:
        described = reading.get("main.Destinations.0", {})
        found = next((k for k in _DESTINATIONS if f"{k}DestinationDescription" in described), None)
        if found != kind:
            return ABSENT
        description = described[f"{kind}DestinationDescription"]
        declared = reading.get(f"props.{kind}DestinationConfiguration", {})
        return {**_backup(description, declared), **_DESTINATIONS[kind](description)}

    return read


_PARAMETERS: Final = "DestinationConfiguration.ProcessingConfiguration.Processors.*.Parameters"
_COMPLETED: Final = Prop(
    kind=Kind.AT_LEAST,
    evidence="reports: Firehose adds the parameters that a processor's declaration leaves out",
)

DELIVERY_STREAM = ResourceType(
    name="AWS::KinesisFirehose::DeliveryStream",
    service="firehose",
    gone=("ResourceNotFoundException",),
    calls=(
        Call("DescribeDeliveryStream", {"DeliveryStreamName": "{id}"}, at="DeliveryStreamDescription"),
        Call("ListTagsForDeliveryStream", {"DeliveryStreamName": "{id}"}, at="Tags", into="tags"),
    ),
    properties={
        "AmazonOpenSearchServerlessDestinationConfiguration": Prop(
            read=_destination("AmazonOpenSearchServerless")
        ),
        f"AmazonOpenSearchServerless{_PARAMETERS}": _COMPLETED,
        "AmazonopensearchserviceDestinationConfiguration": Prop(read=_destination("Amazonopensearchservice")),
        f"Amazonopensearchservice{_PARAMETERS}": _COMPLETED,
        "DeliveryStreamEncryptionConfigurationInput": Prop(
            pick("KeyARN", "KeyType"), at="DeliveryStreamEncryptionConfiguration", empty={}
        ),
        "DeliveryStreamName": Prop(),
        "DeliveryStreamType": Prop(),
        "DirectPutSourceConfiguration": Prop(
            pick("ThroughputHintInMBs"), at="Source.DirectPutSourceDescription"
        ),
        "ElasticsearchDestinationConfiguration": Prop(read=_destination("Elasticsearch")),
        f"Elasticsearch{_PARAMETERS}": _COMPLETED,
        "ExtendedS3DestinationConfiguration": Prop(read=_destination("ExtendedS3")),
        f"ExtendedS3{_PARAMETERS}": _COMPLETED,
        "HttpEndpointDestinationConfiguration": Prop(read=_destination("HttpEndpoint")),
        f"HttpEndpoint{_PARAMETERS}": _COMPLETED,
        f"Iceberg{_PARAMETERS}": _COMPLETED,
        "KinesisStreamSourceConfiguration": Prop(
            pick("KinesisStreamARN", "RoleARN"), at="Source.KinesisStreamSourceDescription"
        ),
        "RedshiftDestinationConfiguration": Prop(read=_destination("Redshift")),
        f"Redshift{_PARAMETERS}": _COMPLETED,
        "S3DestinationConfiguration": Prop(
            read=_destination("S3"), alternate="ExtendedS3DestinationConfiguration", evidence=RECORDED
        ),
        f"Snowflake{_PARAMETERS}": _COMPLETED,
        "SplunkDestinationConfiguration": Prop(read=_destination("Splunk")),
        f"Splunk{_PARAMETERS}": _COMPLETED,
        "Tags": Prop(tag_list, at="tags", empty=[]),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

TYPES = (DELIVERY_STREAM,)
