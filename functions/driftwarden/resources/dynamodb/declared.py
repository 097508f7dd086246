"""Readers for table settings that cdkd does not capture. They run only for declared settings."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.answers import NotFoundBeside, dig
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import each, pick, tag_list
from driftwarden.resources.dynamodb.settings import (
    GONE,
    resource_policy,
    vector_index,
    warm_throughput,
)

INSIGHTS: Final = "ContributorInsightsSpecification"

Table = Mapping[str, Any]


def _part(path: str, convert: Callable[[Any], Any] = lambda value: value) -> Callable[[Table], Any]:
    """Build a reader for a DescribeTable path that returns None if it is missing."""

    def read(table: Table) -> Any:
        found = dig(table, path)
        return None if found is ABSENT else convert(found)

    return read


_READS: Final = {
    "ReadOnDemandThroughputSettings": _part("OnDemandThroughput", pick("MaxReadRequestUnits")),
    "ReadProvisionedThroughputSettings": _part("ProvisionedThroughput", pick("ReadCapacityUnits")),
}
_SAY_NOTHING: Final = {
    "PROVISIONED": "ReadOnDemandThroughputSettings",
    "PAY_PER_REQUEST": "ReadProvisionedThroughputSettings",
}
"""By billing mode, the capacity setting that may be left over from the other mode."""

_OF_TABLE: Final[Mapping[str, Callable[[Table], Any]]] = {
    "GlobalTableWitnesses": _part("GlobalTableWitnesses", each(pick(Region="RegionName"))),
    "MultiRegionConsistency": lambda table: table.get("MultiRegionConsistency", "EVENTUAL"),
    "VectorIndexes": _part("VectorIndexes", each(vector_index)),
    "WarmThroughput": _part("WarmThroughput", warm_throughput),
}
_OF_REPLICA: Final[Mapping[str, Callable[[Table], Any]]] = {
    "DeletionProtectionEnabled": _part("DeletionProtectionEnabled"),
    "DisassociationProtectionEnabled": _part("DisassociationProtectionEnabled"),
    "GlobalTableSettingsReplicationMode": _part("GlobalTableSettingsReplicationMode"),
    "SSESpecification": _part("SSEDescription", pick(KMSMasterKeyId="KMSMasterKeyArn")),
    "TableClass": lambda table: table.get("TableClassSummary", {}).get("TableClass", "STANDARD"),
}
_INNER: Final = {INSIGHTS: "Mode", "PointInTimeRecoverySpecification": "RecoveryPeriodInDays"}
"""Fields of replica settings that cdkd does not capture."""


def insights(answer: Mapping[str, Any]) -> Any:
    """Convert a DescribeContributorInsights response for a replica or index."""
    if "ContributorInsightsStatus" not in answer:
        return ABSENT
    enabled = answer["ContributorInsightsStatus"] == "ENABLED"
    return {"Enabled": enabled, **(pick(Mode="ContributorInsightsMode")(answer) if enabled else {})}


def settings_of_table(table: Table, declared: Collection[str]) -> dict[str, Any]:
    """Extract the declared table-level settings from a table description."""
    found = {name: read(table) for name, read in _OF_TABLE.items() if name in declared}
    return found | reads(table, table, declared)


def reads(table: Table, holder: Mapping[str, Any], declared: Collection[str]) -> dict[str, Any]:
    """Extract the declared read capacity settings of a table or index."""
    idle = _SAY_NOTHING.get(dig(table, "BillingModeSummary.BillingMode"))
    return {name: read(holder) for name, read in _READS.items() if name in declared and name != idle}


def by(member: str, elements: Any) -> dict[str, Mapping[str, Any]]:
    """Index a list of objects by `field`, skipping elements that lack it."""
    listed = elements if isinstance(elements, list) else []
    return {one[member]: one for one in listed if isinstance(one, Mapping) and member in one}


def complete_replica(reading: Reading, table: Table, replica: Mapping[str, Any]) -> dict[str, Any]:
    """Add a replica's other declared settings, reading them from the replica's region."""
    region = replica["Region"]
    declared = by("Region", reading.properties.get("Replicas")).get(region, {})
    replica = _less_undeclared(replica, declared)
    wanted = declared.keys() - replica.keys()
    indexes = by("IndexName", declared.get("GlobalSecondaryIndexes"))
    if not (indexes or wanted & {*_OF_REPLICA, *_READS, "ReplicaStreamSpecification", "ResourcePolicy"}):
        return dict(replica)
    own = table if region == reading.region else _described(reading, region)
    found = {name: read(own) for name, read in _OF_REPLICA.items() if name in wanted}
    found |= reads(own, own, wanted)
    if "ResourcePolicy" in wanted:
        found["ResourcePolicy"] = policy_of(reading, own.get("TableArn", ""), region)
    if "ReplicaStreamSpecification" in wanted:
        stream = declared["ReplicaStreamSpecification"]
        found["ReplicaStreamSpecification"] = of_stream(reading, own, stream, region)
    if indexes:
        held = by("IndexName", replica.get("GlobalSecondaryIndexes"))
        found["GlobalSecondaryIndexes"] = _indexes(reading, own, region, indexes, held) or ABSENT
    return {name: value for name, value in {**replica, **found}.items() if value is not ABSENT}


def _less_undeclared(replica: Mapping[str, Any], declared: Mapping[str, Any]) -> dict[str, Any]:
    settings = {
        name: {key: value for key, value in replica[name].items() if key != inner}
        for name, inner in _INNER.items()
        if name in replica and inner not in declared.get(name, {})
    }
    return {**replica, **settings}


def _described(reading: Reading, region: str) -> Table:
    answer = reading.call("DescribeTable", {"TableName": reading.id}, absent=GONE, region=region)
    if answer is ABSENT:
        raise NotFoundBeside("dynamodb:DescribeTable", GONE[0])
    found: Table = answer.get("Table", {})
    return found


def of_stream(reading: Reading, table: Table, declared: Collection[str], region: str) -> dict[str, Any]:
    """Read the resource policy and tags of a table's stream, if declared."""
    arn = table.get("LatestStreamArn", "")
    return {name: read(reading, arn, region) for name, read in _OF_STREAM.items() if name in declared}


def policy_of(reading: Reading, arn: str, region: str) -> Any:
    """Read a table's or stream's policy with GetResourcePolicy. Return None if it has none."""
    if not arn:
        return None
    absent = (*GONE, "PolicyNotFoundException")
    answer = reading.call("GetResourcePolicy", {"ResourceArn": arn}, absent=absent, region=region)
    text = dig(answer, "Policy")
    return None if text is ABSENT else resource_policy(text)


def _tags_of(reading: Reading, arn: str, region: str) -> Any:
    if not arn:
        return None
    request = {"ResourceArn": arn}
    tags = reading.call("ListTagsOfResource", request, absent=GONE, pages_of="Tags", region=region)
    return None if tags is ABSENT else tag_list(tags)


_OF_STREAM: Final = {"ResourcePolicy": policy_of, "Tags": _tags_of}


def insights_of_index(reading: Reading, index: str, region: str) -> dict[str, Any]:
    """Read an index's ContributorInsightsSpecification with DescribeContributorInsights."""
    request = {"TableName": reading.id, "IndexName": index}
    answer = reading.call("DescribeContributorInsights", request, absent=GONE, region=region)
    found = ABSENT if answer is ABSENT else insights(answer)
    return {INSIGHTS: None if found is ABSENT else found}


def _indexes(
    reading: Reading,
    own: Table,
    region: str,
    declared: Mapping[str, Mapping[str, Any]],
    held: Mapping[str, Mapping[str, Any]],
) -> list[dict[str, Any]]:
    """Read the indexes in the baseline: captured ones with their own read capacity, else declared ones."""
    captured = reading.record.observed is not None
    there = by("IndexName", own.get("GlobalSecondaryIndexes"))
    completed = []
    for name in held if captured and held else [name for name in declared if name in there]:
        wanted = declared.get(name, {}).keys() - held.get(name, {}).keys()
        # Read capacity in the stack's region has already been read.
        more = reads(own, there.get(name, {}), wanted) if region != reading.region else {}
        if INSIGHTS in wanted:
            more |= insights_of_index(reading, name, region)
        if more or name in held or not captured:
            completed.append({"IndexName": name, **held.get(name, {}), **more})
    return completed
