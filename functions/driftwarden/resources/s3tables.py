"""Amazon S3 Tables."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.answers import EmptyAnswer
from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.contexts import Reading, declares
from driftwarden.resources.convert import each, holding, pick
from driftwarden.resources.spec import Call, Prop, ResourceType

_GONE: Final = ("NotFoundException",)
_NAMESPACE_PARTS: Final = 2
_TABLE_PARTS: Final = 3
_TABLE_IN_ARN: Final = "/table/"


def _bucket_arn(text: str) -> Any:
    """Return the ARN, or ABSENT for a malformed one, which the service would report as not found."""
    return text if text.startswith("arn:") and ":bucket/" in text else ABSENT


def _tags(tags: dict[str, str]) -> list[dict[str, str]]:
    """Convert tags as cdkd records them: in response order, including AWS system tags."""
    return [{"Key": key, "Value": value} for key, value in tags.items()]


_REMOVAL: Final = "icebergUnreferencedFileRemoval"
_COMPACTION: Final = "icebergCompaction"
_SNAPSHOTS: Final = "icebergSnapshotManagement"


def _of_bucket(what: str, name: str, at: str = "") -> Call:
    return Call(
        f"GetTableBucket{what}",
        {"tableBucketARN": "{id}"},
        at=at,
        into=name,
        absent=_GONE,
        when=declares(name),
    )


def _maintenance(job: str, **settings: str) -> Callable[[Any], dict[str, Any]]:

    def read(value: dict[str, Any]) -> dict[str, Any]:
        status = {"Status": value["status"].capitalize()} if value.get("status") else {}
        return {**status, **pick(**settings)((value.get("settings") or {}).get(job) or {})}

    return read


_replication = pick(
    Role="role",
    Rules=(
        "rules",
        each(
            pick(
                Destinations=(
                    "destinations",
                    each(pick(DestinationTableBucketARN="destinationTableBucketARN")),
                )
            )
        ),
    ),
)


TABLE_BUCKET = ResourceType(
    name="AWS::S3Tables::TableBucket",
    service="s3tables",
    gone=_GONE,
    calls=(
        Call("GetTableBucket", {"tableBucketARN": lambda reading: _bucket_arn(reading.id)}),
        Call("ListTagsForResource", {"resourceArn": "{id}"}, at="tags", into="tagged", absent=_GONE),
        _of_bucket("Encryption", "EncryptionConfiguration", "encryptionConfiguration"),
        _of_bucket("MaintenanceConfiguration", "UnreferencedFileRemoval", f"configuration.{_REMOVAL}"),
        _of_bucket("MetricsConfiguration", "MetricsConfiguration"),
        _of_bucket("Replication", "ReplicationConfiguration", "configuration"),
        _of_bucket("StorageClass", "StorageClassConfiguration", "storageClassConfiguration.storageClass"),
    ),
    properties={
        "EncryptionConfiguration": Prop(
            pick(KMSKeyArn="kmsKeyArn", SSEAlgorithm="sseAlgorithm"), at="EncryptionConfiguration"
        ),
        "MetricsConfiguration": Prop(
            lambda found: {"Status": "Enabled" if found.get("id") else "Disabled"}, at="MetricsConfiguration"
        ),
        "ReplicationConfiguration": Prop(_replication, at="ReplicationConfiguration"),
        "StorageClassConfiguration": Prop(holding("StorageClass"), at="StorageClassConfiguration"),
        "TableBucketName": Prop(at="name"),
        "Tags": Prop(_tags, at="tagged", empty=[]),
        "UnreferencedFileRemoval": Prop(
            _maintenance(_REMOVAL, NoncurrentDays="nonCurrentDays", UnreferencedDays="unreferencedDays"),
            at="UnreferencedFileRemoval",
        ),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)


def _namespace_request(reading: Reading) -> Any:
    if len(reading.parts) != _NAMESPACE_PARTS or not all(reading.parts):
        return ABSENT
    arn = _bucket_arn(reading.parts[0])
    return arn if arn is ABSENT else {"tableBucketARN": arn, "namespace": reading.parts[1]}


NAMESPACE = ResourceType(
    name="AWS::S3Tables::Namespace",
    service="s3tables",
    gone=_GONE,
    # A namespace has only identifying properties, so this call just checks that it exists.
    calls=(Call("GetNamespace", _namespace_request),),
    properties={"Namespace": Prop(at="id.1"), "TableBucketARN": Prop(at="id.0")},
)


def _is_arn(reading: Reading) -> bool:
    return reading.id.startswith("arn:") and _TABLE_IN_ARN in reading.id and len(reading.parts) == 1


def _table_request(reading: Reading) -> Any:
    if _is_arn(reading):
        return {"tableArn": reading.id}
    if len(reading.parts) < _TABLE_PARTS:
        return ABSENT
    bucket, namespace, name = reading.parts[:_TABLE_PARTS]
    arn = _bucket_arn(bucket)
    return arn if arn is ABSENT else {"tableBucketARN": arn, "namespace": namespace, "name": name}


def _table(answer: Any, reading: Reading) -> Any:
    """Add the bucket, namespace and name, taken from the physical id where it contains them."""
    if not _is_arn(reading):
        bucket, namespace, name = reading.parts[:_TABLE_PARTS]
        return {"name": name, **answer, "bucket": bucket, "in": namespace}
    if not answer.get("name") or not answer.get("namespace"):
        raise EmptyAnswer("s3tables:GetTable", "the table's name and namespace")
    return {**answer, "bucket": reading.id.rsplit(_TABLE_IN_ARN, 1)[0], "in": answer["namespace"][0]}


def _of_table(what: str, into: str, at: str, *names: str) -> Call:
    return Call(
        f"GetTable{what}",
        {"tableBucketARN": "{main.bucket}", "namespace": "{main.in}", "name": "{main.name}"},
        at=at,
        into=into,
        absent=_GONE,
        when=declares(*names),
    )


TABLE = ResourceType(
    name="AWS::S3Tables::Table",
    service="s3tables",
    gone=_GONE,
    calls=(
        Call("GetTable", _table_request, at=_table),
        Call(
            "ListTagsForResource", {"resourceArn": "{main.tableARN}"}, at="tags", into="tagged", absent=_GONE
        ),
        _of_table(
            "MaintenanceConfiguration", "maintenance", "configuration", "Compaction", "SnapshotManagement"
        ),
        _of_table(
            "StorageClass", "class", "storageClassConfiguration.storageClass", "StorageClassConfiguration"
        ),
    ),
    properties={
        "Compaction": Prop(
            _maintenance(_COMPACTION, TargetFileSizeMB="targetFileSizeMB"), at=f"maintenance.{_COMPACTION}"
        ),
        "Format": Prop(at="format"),
        "Name": Prop(at="name"),
        "Namespace": Prop(at="in"),
        "OpenTableFormat": Prop(at="format"),
        "SnapshotManagement": Prop(
            _maintenance(
                _SNAPSHOTS,
                MaxSnapshotAgeHours="maxSnapshotAgeHours",
                MinSnapshotsToKeep="minSnapshotsToKeep",
            ),
            at=f"maintenance.{_SNAPSHOTS}",
        ),
        "StorageClassConfiguration": Prop(holding("StorageClass"), at="class"),
        "TableBucketARN": Prop(at="bucket"),
        "TableName": Prop(at="name"),
        "Tags": Prop(_tags, at="tagged", empty=[]),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

TYPES = (NAMESPACE, TABLE, TABLE_BUCKET)
