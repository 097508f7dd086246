"""Amazon S3 Tables."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.attached_policies import build_optional_policy
from driftwarden.resources.spec.children import Child, ChildCollection, ChildRead, DeclaredBy, ParentType
from driftwarden.resources.spec.converters import map_items, pick, wrap_in
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError, get_path
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.resources.spec.tagging_api import build_tags_call
from driftwarden.resources.spec.types import ResourceType

_NOT_FOUND: Final = ("NotFoundException",)
_NAMESPACE_PARTS: Final = 2
_TABLE_PARTS: Final = 3
_TABLE_IN_ARN: Final = "/table/"


def _validate_bucket_arn(text: str) -> Any:
    """Return the ARN, or ABSENT for a malformed one, which the service would report as not found."""
    if text.startswith("arn:") and ":bucket/" in text:
        return text
    return ABSENT


def _convert_tags(tags: dict[str, str]) -> list[dict[str, str]]:
    """Convert tags as cdkd records them: in response order, including AWS system tags."""
    return [{"Key": key, "Value": value} for key, value in tags.items()]


_REMOVAL: Final = "icebergUnreferencedFileRemoval"
_COMPACTION: Final = "icebergCompaction"
_SNAPSHOTS: Final = "icebergSnapshotManagement"


def _build_bucket_setting_call(setting: str, name: str, result_path: str = "") -> Call:
    return Call(
        f"GetTableBucket{setting}",
        {"tableBucketARN": "{id}"},
        result_path=result_path,
        result_key=name,
        not_configured_codes=_NOT_FOUND,
        optional=(name,),
    )


def _only_if_expected(call: Call) -> Call:
    return replace(call, when=stack_expects(*call.optional), optional=())


def _build_maintenance_converter(job: str, **settings: str) -> Callable[[Any], dict[str, Any]]:

    def read(value: dict[str, Any]) -> dict[str, Any]:
        result = {}
        if status := value.get("status"):
            result["Status"] = status.capitalize()
        job_settings = mapping_or_empty(get_path(value, f"settings.{job}"))
        return {**result, **pick(**settings)(job_settings)}

    return read


def _convert_metrics(configuration: dict[str, Any]) -> dict[str, str]:
    if configuration.get("id"):
        return {"Status": "Enabled"}
    return {"Status": "Disabled"}


_destination = pick(DestinationTableBucketARN="destinationTableBucketARN")
_replication_rule = pick(Destinations=("destinations", map_items(_destination)))
_replication = pick(Role="role", Rules=("rules", map_items(_replication_rule)))


TABLE_BUCKET = ParentType(
    name="AWS::S3Tables::TableBucket",
    not_found_codes=_NOT_FOUND,
    calls=(
        Call("GetTableBucket", {"tableBucketARN": lambda context: _validate_bucket_arn(context.id)}),
        build_tags_call("ListTagsForResource", {"resourceArn": "{id}"}, "tags", _NOT_FOUND),
        _build_bucket_setting_call("Encryption", "EncryptionConfiguration", "encryptionConfiguration"),
        _build_bucket_setting_call(
            "MaintenanceConfiguration", "UnreferencedFileRemoval", f"configuration.{_REMOVAL}"
        ),
        _only_if_expected(_build_bucket_setting_call("MetricsConfiguration", "MetricsConfiguration")),
        _build_bucket_setting_call("Replication", "ReplicationConfiguration", "configuration"),
        _only_if_expected(
            _build_bucket_setting_call(
                "StorageClass", "StorageClassConfiguration", "storageClassConfiguration.storageClass"
            )
        ),
    ),
    children=(
        build_optional_policy(
            "GetTableBucketPolicy",
            {"tableBucketARN": "{id}"},
            "resourcePolicy",
            declared_by=(DeclaredBy("AWS::S3Tables::TableBucketPolicy", parent="TableBucketARN"),),
        ),
    ),
    read_formats={"EncryptionConfiguration": 1, "ReplicationConfiguration": 1, "UnreferencedFileRemoval": 1},
    uncaptured=(
        "EncryptionConfiguration",
        "MetricsConfiguration",
        "ReplicationConfiguration",
        "UnreferencedFileRemoval",
    ),
    creation_marker="tableBucketId",
    properties={
        "EncryptionConfiguration": Prop(
            pick(KMSKeyArn="kmsKeyArn", SSEAlgorithm="sseAlgorithm"),
            response_path="EncryptionConfiguration",
            initial_value=UNKNOWN,
            evidence="GetTableBucketEncryption reference",
        ),
        "MetricsConfiguration": Prop(
            _convert_metrics,
            response_path="MetricsConfiguration",
        ),
        "ReplicationConfiguration": Prop(
            _replication,
            response_path="ReplicationConfiguration",
            never_defaulted=True,
            evidence="PutTableBucketReplication reference",
        ),
        "StorageClassConfiguration": Prop(wrap_in("StorageClass"), response_path="StorageClassConfiguration"),
        "TableBucketName": Prop(response_path="name"),
        "Tags": Prop(_convert_tags, response_path="tags", empty=[]),
        "UnreferencedFileRemoval": Prop(
            _build_maintenance_converter(
                _REMOVAL, NoncurrentDays="nonCurrentDays", UnreferencedDays="unreferencedDays"
            ),
            response_path="UnreferencedFileRemoval",
        ),
    },
    writes=(CLOUD_CONTROL_WRITE,),
    has_data=True,
)


def _build_namespace_request(context: ResourceRead) -> Any:
    if len(context.id_parts) != _NAMESPACE_PARTS or not all(context.id_parts):
        return ABSENT
    arn = _validate_bucket_arn(context.id_parts[0])
    if arn is ABSENT:
        return arn
    return {"tableBucketARN": arn, "namespace": context.id_parts[1]}


NAMESPACE = ResourceType(
    name="AWS::S3Tables::Namespace",
    not_found_codes=_NOT_FOUND,
    # A namespace has only identifying properties, so this call just checks that it exists.
    calls=(Call("GetNamespace", _build_namespace_request),),
    creation_marker="namespaceId",
    properties={"Namespace": Prop(response_path="id.1"), "TableBucketARN": Prop(response_path="id.0")},
)


def _is_arn(context: ResourceRead) -> bool:
    return context.id.startswith("arn:") and _TABLE_IN_ARN in context.id and len(context.id_parts) == 1


def _build_table_request(context: ResourceRead) -> Any:
    if _is_arn(context):
        return {"tableArn": context.id}
    if len(context.id_parts) < _TABLE_PARTS:
        return ABSENT

    bucket, namespace, name = context.id_parts[:_TABLE_PARTS]
    arn = _validate_bucket_arn(bucket)
    if arn is ABSENT:
        return arn
    return {"tableBucketARN": arn, "namespace": namespace, "name": name}


def _add_table_identity(response: Any, context: ResourceRead) -> Any:
    """Add the bucket, namespace and name, taken from the physical id where it contains them.

    The id is a table's ARN, or `bucket ARN|namespace|name`. Later calls and properties use the added fields.
    """
    if not _is_arn(context):
        bucket, namespace, name = context.id_parts[:_TABLE_PARTS]
        return {"name": name, **response, "bucketArn": bucket, "namespaceName": namespace}
    if not response.get("name") or not response.get("namespace"):
        raise EmptyResponseError("s3tables:GetTable", "the table's name and namespace")
    return {
        **response,
        "bucketArn": context.id.rsplit(_TABLE_IN_ARN, 1)[0],
        "namespaceName": response["namespace"][0],
    }


def _build_table_setting_call(setting: str, result_key: str, result_path: str, *names: str) -> Call:
    """Declare the call that returns the properties `names`."""
    return Call(
        f"GetTable{setting}",
        {"tableBucketARN": "{main.bucketArn}", "namespace": "{main.namespaceName}", "name": "{main.name}"},
        result_path=result_path,
        result_key=result_key,
        not_configured_codes=_NOT_FOUND,
        optional=names,
    )


_TABLE_REQUEST: Final = {
    "tableBucketARN": "{live.TableBucketARN}",
    "namespace": "{live.Namespace}",
    "name": "{live.TableName}",
}
_GET_REPLICATION: Final = Call(
    "GetTableReplication",
    {"tableArn": "{tableARN}"},
    result_path="configuration.rules",
    when=lambda read: read.get("tableARN") is not ABSENT,
)


def _list_replicas(read: ChildRead) -> list[Child]:
    return [destination for rule in read.fetch(_GET_REPLICATION) for destination in rule["destinations"]]


_TABLE_CHILDREN: Final = (
    build_optional_policy(
        "GetTablePolicy",
        _TABLE_REQUEST,
        "resourcePolicy",
        arn="{live.TableBucketARN}/table/*",
        declared_by=(DeclaredBy("AWS::S3Tables::TablePolicy", parent="TableARN"),),
    ),
    ChildCollection(
        name="Replicas",
        calls=(_GET_REPLICATION,),
        list_children=_list_replicas,
        identity=lambda destination: destination["destinationTableBucketARN"].rpartition("/")[2],
        is_optional=True,
        created_by="PutTableReplication",
        effect="An added replica copies the table to another table bucket",
        removal="all replicas of a table share one configuration",
    ),
)

TABLE = ParentType(
    name="AWS::S3Tables::Table",
    not_found_codes=_NOT_FOUND,
    calls=(
        Call("GetTable", _build_table_request, result_path=_add_table_identity),
        build_tags_call("ListTagsForResource", {"resourceArn": "{main.tableARN}"}, "tags", _NOT_FOUND),
        _build_table_setting_call(
            "MaintenanceConfiguration", "maintenance", "configuration", "Compaction", "SnapshotManagement"
        ),
        _only_if_expected(
            _build_table_setting_call(
                "StorageClass", "class", "storageClassConfiguration.storageClass", "StorageClassConfiguration"
            )
        ),
    ),
    children=_TABLE_CHILDREN,
    read_formats={"Compaction": 1, "SnapshotManagement": 1},
    uncaptured=("Compaction", "SnapshotManagement"),
    creation_marker="createdAt",
    properties={
        "Compaction": Prop(
            _build_maintenance_converter(_COMPACTION, TargetFileSizeMB="targetFileSizeMB"),
            response_path=f"maintenance.{_COMPACTION}",
        ),
        "Format": Prop(response_path="format"),
        "Name": Prop(response_path="name"),
        "Namespace": Prop(response_path="namespaceName"),
        "OpenTableFormat": Prop(response_path="format"),
        "SnapshotManagement": Prop(
            _build_maintenance_converter(
                _SNAPSHOTS,
                MaxSnapshotAgeHours="maxSnapshotAgeHours",
                MinSnapshotsToKeep="minSnapshotsToKeep",
            ),
            response_path=f"maintenance.{_SNAPSHOTS}",
        ),
        "StorageClassConfiguration": Prop(wrap_in("StorageClass"), response_path="class"),
        "TableBucketARN": Prop(response_path="bucketArn"),
        "TableName": Prop(response_path="name"),
        "Tags": Prop(_convert_tags, response_path="tags", empty=[]),
    },
    writes=(CLOUD_CONTROL_WRITE,),
    has_data=True,
)
