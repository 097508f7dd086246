"""Read a DynamoDB global table and its replicas. The local replica is the one in the stack's region.

The shape of cdkd's capture differs from a template's, so the reader follows the capture if there is one.
"""

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.core.keyed_lists import index_by
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.dynamodb import settings
from driftwarden.resources.services.dynamodb.declared import (
    convert_insights,
    extract_read_capacity,
    extract_table_settings,
    get_billing_mode,
)
from driftwarden.resources.services.dynamodb.declared_replica import complete_replica
from driftwarden.resources.services.dynamodb.global_capacity import (
    is_provisioned,
    read_auto_scaling,
    read_capacity,
    read_index_throughput,
    read_local_capacity,
    wrap_non_empty,
)
from driftwarden.resources.services.dynamodb.replicas import build_replica_arn
from driftwarden.resources.spec.converters import non_empty, pick, tag_list
from driftwarden.resources.spec.deletion import is_deleted_status
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import EmptyResponseError, ResourceDeletedError, get_path


def read_global_table(context: ResourceRead) -> Mapping[str, Any]:
    """Read the table and each replica in its own region.

    This needs a custom reader because CloudFormation splits DynamoDB and Application Auto Scaling settings
    across the table, its indexes and its replicas.
    """
    table = get_path(context.call("DescribeTable", {"TableName": context.id}), "Table")
    if table is ABSENT:
        raise EmptyResponseError("dynamodb:DescribeTable", "Table")
    if is_deleted_status(table.get("TableStatus")):
        raise ResourceDeletedError

    context.responses["main"] = table
    replicas = _read_replicas(context, table)

    properties = pick("TableName", "KeySchema", "AttributeDefinitions")(table)
    # Only a capture has it here. Templates declare it per replica.
    if context.record.cdkd_capture is not None:
        properties |= pick("DeletionProtectionEnabled")(table)

    properties |= {
        "LocalSecondaryIndexes": non_empty()(table.get("LocalSecondaryIndexes")),
        "BillingMode": get_billing_mode(table),
        "TableClass": get_path(table, "TableClassSummary.TableClass"),
        "StreamSpecification": settings.convert_stream(table.get("StreamSpecification", {})),
        "SSESpecification": _convert_encryption(table),
        "TimeToLiveSpecification": _read_setting(
            context, "DescribeTimeToLive", "TimeToLiveDescription", settings.convert_ttl, context.region
        ),
        "WriteOnDemandThroughputSettings": pick("MaxWriteRequestUnits")(table.get("OnDemandThroughput", {})),
        "WriteProvisionedThroughputSettings": {},
    }
    if is_provisioned(table):
        properties["WriteProvisionedThroughputSettings"] = read_capacity(context, table, "Write")

    if indexes := table.get("GlobalSecondaryIndexes"):
        properties["GlobalSecondaryIndexes"] = [_read_index(context, table, index) for index in indexes]

    properties["Replicas"] = replicas
    return _drop_absent(properties) | extract_table_settings(table, context.properties)


def _drop_absent(fields: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not ABSENT}


def _convert_encryption(table: Mapping[str, Any]) -> Any:
    """Convert table-level encryption. The KMS key is a replica property."""
    result = settings.convert_encryption(table.get("SSEDescription", {}))
    if result is ABSENT:
        return result
    return pick("SSEEnabled", "SSEType")(result)


def _read_index(context: ResourceRead, table: Mapping[str, Any], index: Mapping[str, Any]) -> dict[str, Any]:
    declared = index_by("IndexName", context.properties.get("GlobalSecondaryIndexes"))
    return {
        **extract_read_capacity(index, declared.get(index.get("IndexName", ""), {}), get_billing_mode(table)),
        **settings.key_and_projection(index),
        **wrap_non_empty("WarmThroughput", settings.warm_throughput(index.get("WarmThroughput", {}))),
        **read_index_throughput(context, table, index, "Write"),
    }


def _read_replicas(context: ResourceRead, table: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Read all replicas. Add the local one if AWS omits it, unless a capture would omit it too."""
    responses = list(table.get("Replicas") or ())
    include_local = not responses or context.record.cdkd_capture is None
    if include_local and all(response.get("RegionName") != context.region for response in responses):
        responses.append({"RegionName": context.region})
    replicas = [_read_replica(context, table, item) for item in responses if item.get("RegionName")]
    local = next((item for item in replicas if item["Region"] == context.region), {})
    local.update(read_local_capacity(context, table))
    return [complete_replica(context, table, replica) for replica in replicas]


def _read_replica(
    context: ResourceRead, table: Mapping[str, Any], response: Mapping[str, Any]
) -> dict[str, Any]:
    region = response["RegionName"]
    backups = "ContinuousBackupsDescription.PointInTimeRecoveryDescription"
    replica = {
        "Region": region,
        "KMSMasterKeyId": response.get("KMSMasterKeyId", ABSENT),
        "ContributorInsightsSpecification": _read_setting(
            context, "DescribeContributorInsights", "", convert_insights, region
        ),
        "PointInTimeRecoverySpecification": _read_setting(
            context, "DescribeContinuousBackups", backups, settings.convert_recovery, region
        ),
        "KinesisStreamSpecification": _read_setting(
            context,
            "DescribeKinesisStreamingDestination",
            "KinesisDataStreamDestinations",
            settings.convert_kinesis_destinations,
            region,
        ),
        "Tags": _read_tags(context, table, region),
    }
    if is_provisioned(table):
        scaling = read_auto_scaling(context, "Read", index="", region=region)
        replica["ReadProvisionedThroughputSettings"] = scaling or ABSENT
    return _drop_absent(replica)


def _read_setting(
    context: ResourceRead, operation: str, path: str, convert: Callable[[Any], Any], region: str
) -> Any:
    response = context.call(
        operation, {"TableName": context.id}, not_configured_codes=settings.NOT_CONFIGURED, region=region
    )
    result = get_path(response, path)
    if result is ABSENT:
        return ABSENT
    return convert(result)


def _read_tags(context: ResourceRead, table: Mapping[str, Any], region: str) -> list[dict[str, str]]:
    """Read a replica's tags. Not-found errors are tolerated only outside the stack's region."""
    arn = build_replica_arn(table, region)
    if not arn:
        return []

    tolerated_codes: tuple[str, ...] = ()
    if region != context.region:
        tolerated_codes = settings.NOT_CONFIGURED

    tags = context.call(
        "ListTagsOfResource",
        {"ResourceArn": arn},
        not_configured_codes=tolerated_codes,
        paginate_path="Tags",
        region=region,
    )
    if tags is ABSENT:
        return []
    return list(tag_list(tags))
