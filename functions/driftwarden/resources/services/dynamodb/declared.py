"""Readers for the table settings that are read only if the template declares them.

The capture (`record.observed`) holds the properties that cdkd read from AWS after a deploy. The table readers
return the same fields as a capture. A template can declare more, such as a replica's `ResourcePolicy`, and
this module adds those. `declared` is the matching part of the template, or just its keys.

A reader returns None for a setting that AWS does not have. The None stays in the result, so that the declared
value is compared with it. ABSENT leaves the field out.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import Any, Final

from driftwarden.core.keyed_lists import index_by
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.dynamodb.settings import (
    NOT_FOUND_CODES,
    convert_resource_policy,
    vector_index,
    warm_throughput,
)
from driftwarden.resources.spec.converters import map_items, pick, tag_list
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import InconsistentNotFoundError, get_path

INSIGHTS: Final = "ContributorInsightsSpecification"

Table = Mapping[str, Any]


def _build_path_reader(
    path: str, convert: Callable[[Any], Any] = lambda value: value
) -> Callable[[Table], Any]:
    """Build a reader for a DescribeTable path that returns None if it has no value."""

    def read(table: Table) -> Any:
        result = get_path(table, path)
        if result is ABSENT:
            return None
        return convert(result)

    return read


_READ_CAPACITY_READERS: Final = {
    "ReadOnDemandThroughputSettings": _build_path_reader("OnDemandThroughput", pick("MaxReadRequestUnits")),
    "ReadProvisionedThroughputSettings": _build_path_reader(
        "ProvisionedThroughput", pick("ReadCapacityUnits")
    ),
}
_UNUSED_CAPACITY_BY_MODE: Final = {
    "PROVISIONED": "ReadOnDemandThroughputSettings",
    "PAY_PER_REQUEST": "ReadProvisionedThroughputSettings",
}
"""By billing mode, the capacity setting that may be left over from the other mode."""

_TABLE_READERS: Final[Mapping[str, Callable[[Table], Any]]] = {
    "GlobalTableWitnesses": _build_path_reader("GlobalTableWitnesses", map_items(pick(Region="RegionName"))),
    "MultiRegionConsistency": lambda table: table.get("MultiRegionConsistency", "EVENTUAL"),
    "VectorIndexes": _build_path_reader("VectorIndexes", map_items(vector_index)),
    "WarmThroughput": _build_path_reader("WarmThroughput", warm_throughput),
}
_REPLICA_READERS: Final[Mapping[str, Callable[[Table], Any]]] = {
    "DeletionProtectionEnabled": _build_path_reader("DeletionProtectionEnabled"),
    "DisassociationProtectionEnabled": _build_path_reader("DisassociationProtectionEnabled"),
    "GlobalTableSettingsReplicationMode": _build_path_reader("GlobalTableSettingsReplicationMode"),
    "SSESpecification": _build_path_reader("SSEDescription", pick(KMSMasterKeyId="KMSMasterKeyArn")),
    "TableClass": lambda table: table.get("TableClassSummary", {}).get("TableClass", "STANDARD"),
}
_UNCAPTURED_FIELDS: Final = {INSIGHTS: "Mode", "PointInTimeRecoverySpecification": "RecoveryPeriodInDays"}
"""Fields of replica settings that cdkd does not capture."""


def convert_insights(response: Mapping[str, Any]) -> Any:
    """Convert a DescribeContributorInsights response for a replica or index."""
    if "ContributorInsightsStatus" not in response:
        return ABSENT
    if response["ContributorInsightsStatus"] != "ENABLED":
        return {"Enabled": False}
    return {"Enabled": True, **pick(Mode="ContributorInsightsMode")(response)}


def extract_table_settings(table: Table, declared: Collection[str]) -> dict[str, Any]:
    """Extract the declared table-level settings from a table description."""
    result = {name: read(table) for name, read in _TABLE_READERS.items() if name in declared}
    return result | extract_read_capacity(table, table, declared)


def extract_read_capacity(
    table: Table, table_or_index: Mapping[str, Any], declared: Collection[str]
) -> dict[str, Any]:
    """Extract the declared read capacity settings of a table or index.

    `table` supplies only the billing mode. For the capacity of the table itself, pass it twice.
    """
    unused = _UNUSED_CAPACITY_BY_MODE.get(get_path(table, "BillingModeSummary.BillingMode"))
    return {
        name: read(table_or_index)
        for name, read in _READ_CAPACITY_READERS.items()
        if name in declared and name != unused
    }


def complete_replica(context: ResourceRead, table: Table, replica: Mapping[str, Any]) -> dict[str, Any]:
    """Return a replica with the declared settings that it still lacks, read from the replica's region.

    Args:
        context: The read of the global table.
        table: The DescribeTable result in the stack's region.
        replica: The element of `Replicas` as read so far.
    """
    region = replica["Region"]
    declared = index_by("Region", context.properties.get("Replicas")).get(region, {})
    replica = _drop_uncaptured_fields(replica, declared)
    unread = declared.keys() - replica.keys()
    indexes = index_by("IndexName", declared.get("GlobalSecondaryIndexes"))
    readable = {*_REPLICA_READERS, *_READ_CAPACITY_READERS, "ReplicaStreamSpecification", "ResourcePolicy"}
    if not indexes and unread.isdisjoint(readable):
        return dict(replica)

    regional_table = table
    if region != context.region:
        regional_table = _describe_table(context, region)

    result = {name: read(regional_table) for name, read in _REPLICA_READERS.items() if name in unread}
    result |= extract_read_capacity(regional_table, regional_table, unread)
    if "ResourcePolicy" in unread:
        result["ResourcePolicy"] = read_resource_policy(context, regional_table.get("TableArn", ""), region)
    if "ReplicaStreamSpecification" in unread:
        stream = declared["ReplicaStreamSpecification"]
        result["ReplicaStreamSpecification"] = read_stream_settings(context, regional_table, stream, region)

    if indexes:
        already_read = index_by("IndexName", replica.get("GlobalSecondaryIndexes"))
        result["GlobalSecondaryIndexes"] = (
            _read_replica_indexes(context, regional_table, region, indexes, already_read) or ABSENT
        )
    return {name: value for name, value in {**replica, **result}.items() if value is not ABSENT}


def _drop_uncaptured_fields(replica: Mapping[str, Any], declared: Mapping[str, Any]) -> dict[str, Any]:
    """Drop each of `_UNCAPTURED_FIELDS` that the template omits, since it has no expected value."""
    result = dict(replica)
    for name, field in _UNCAPTURED_FIELDS.items():
        if name in replica and field not in declared.get(name, {}):
            result[name] = {key: value for key, value in replica[name].items() if key != field}
    return result


def _describe_table(context: ResourceRead, region: str) -> Table:
    """Describe a replica that the table lists. If it is not found, the read fails."""
    response = context.call(
        "DescribeTable", {"TableName": context.id}, not_configured_codes=NOT_FOUND_CODES, region=region
    )
    if response is ABSENT:
        raise InconsistentNotFoundError("dynamodb:DescribeTable", NOT_FOUND_CODES[0])
    result: Table = response.get("Table", {})
    return result


def read_stream_settings(
    context: ResourceRead, table: Table, declared: Collection[str], region: str
) -> dict[str, Any]:
    """Read the resource policy and tags of a table's stream, if declared."""
    arn = table.get("LatestStreamArn", "")
    return {name: read(context, arn, region) for name, read in _STREAM_READERS.items() if name in declared}


def read_resource_policy(context: ResourceRead, arn: str, region: str) -> Any:
    """Read a table's or stream's policy with GetResourcePolicy. Return None if it has none."""
    if not arn:
        return None

    absent = (*NOT_FOUND_CODES, "PolicyNotFoundException")
    response = context.call(
        "GetResourcePolicy", {"ResourceArn": arn}, not_configured_codes=absent, region=region
    )
    text = get_path(response, "Policy")
    if text is ABSENT:
        return None
    return convert_resource_policy(text)


def _read_stream_tags(context: ResourceRead, arn: str, region: str) -> Any:
    if not arn:
        return None

    request = {"ResourceArn": arn}
    tags = context.call(
        "ListTagsOfResource",
        request,
        not_configured_codes=NOT_FOUND_CODES,
        paginate_path="Tags",
        region=region,
    )
    if tags is ABSENT:
        return None
    return tag_list(tags)


_STREAM_READERS: Final = {"ResourcePolicy": read_resource_policy, "Tags": _read_stream_tags}


def read_index_insights(context: ResourceRead, index: str, region: str) -> dict[str, Any]:
    """Read an index's ContributorInsightsSpecification with DescribeContributorInsights."""
    request = {"TableName": context.id, "IndexName": index}
    response = context.call(
        "DescribeContributorInsights", request, not_configured_codes=NOT_FOUND_CODES, region=region
    )
    if response is ABSENT:
        return {INSIGHTS: None}

    insights = convert_insights(response)
    if insights is ABSENT:
        return {INSIGHTS: None}
    return {INSIGHTS: insights}


def _read_replica_indexes(
    context: ResourceRead,
    regional_table: Table,
    region: str,
    declared: Mapping[str, Mapping[str, Any]],
    already_read: Mapping[str, Mapping[str, Any]],
) -> list[dict[str, Any]]:
    """Return a replica's indexes, each completed with its declared settings.

    The list must name the same indexes as the expected value, or the difference would look like drift:

    - Without a capture: every declared index that exists.
    - With a capture: those in `already_read`, which have read capacity of their own, as cdkd captures them.
    - With a capture, if `already_read` is empty: the declared indexes for which a setting is read here.

    `declared` and `already_read` map index names to settings.
    """
    has_capture = context.record.observed is not None
    live_indexes = index_by("IndexName", regional_table.get("GlobalSecondaryIndexes"))
    if has_capture and already_read:
        names = list(already_read)
    else:
        names = [name for name in declared if name in live_indexes]

    completed = []
    for name in names:
        unread = declared.get(name, {}).keys() - already_read.get(name, {}).keys()
        extra = {}
        # Read capacity in the stack's region has already been read.
        if region != context.region:
            extra = extract_read_capacity(regional_table, live_indexes.get(name, {}), unread)
        if INSIGHTS in unread:
            extra |= read_index_insights(context, name, region)
        if extra or name in already_read or not has_capture:
            completed.append({"IndexName": name, **already_read.get(name, {}), **extra})
    return completed
