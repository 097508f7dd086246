"""Error codes and converters shared by tables and global tables."""

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.converters import json_document, pick
from driftwarden.resources.spec.warnings import removes_keyed_elements

NOT_FOUND_CODES = ("ResourceNotFoundException",)
NOT_CONFIGURED = ("ResourceNotFoundException", "TableNotFoundException")

warm_throughput = pick("ReadUnitsPerSecond", "WriteUnitsPerSecond")
key_and_projection = pick("IndexName", "KeySchema", "Projection")
vector_index = pick(
    "Dimensions", "DistanceFunction", "IndexName", "Projection", "SearchSchema", "VectorAttribute"
)


def _build_index_titles(key: str) -> tuple[tuple[str, Callable[[Any, Any], bool]], ...]:
    """Return `Prop.titles` for the indexes or the attribute definitions, whose elements `key` names.

    A table defines only key attributes, so definitions come and go with their indexes. With the same title,
    the two findings read as one change.
    """
    removes = removes_keyed_elements(key)
    return ("an index was deleted", removes), ("an index was added", lambda new, old: removes(old, new))


INDEX_TITLES = _build_index_titles("IndexName")
KEY_TITLES = _build_index_titles("AttributeName")


def convert_resource_policy(text: str) -> dict[str, Any]:
    """Convert GetResourcePolicy's JSON string to the ResourcePolicy property."""
    return {"PolicyDocument": json_document(text)}


def convert_contributor_insights(response: Mapping[str, Any]) -> Any:
    """Convert a DescribeContributorInsights response; ABSENT unless ENABLED or DISABLED."""
    status = response.get("ContributorInsightsStatus")
    if status == "ENABLED":
        return {"Enabled": True, **pick(Mode="ContributorInsightsMode")(response)}
    if status != "DISABLED":
        return ABSENT
    return {"Enabled": False}


def convert_stream(response: Mapping[str, Any]) -> Any:
    """Convert DescribeTable's `StreamSpecification`; ABSENT if the stream is disabled."""
    if not (response.get("StreamEnabled") and response.get("StreamViewType")):
        return ABSENT
    return pick("StreamEnabled", "StreamViewType")(response)


def convert_encryption(response: Mapping[str, Any]) -> Any:
    """Convert DescribeTable's `SSEDescription`; ABSENT with the AWS owned key or during a key change."""
    if response.get("Status") != "ENABLED":
        return ABSENT
    return {"SSEEnabled": True, **pick("SSEType", KMSMasterKeyId="KMSMasterKeyArn")(response)}


def convert_recovery(response: Mapping[str, Any]) -> Any:
    """Convert `PointInTimeRecoveryDescription`, including the period only if recovery is enabled."""
    status = response.get("PointInTimeRecoveryStatus")
    if status is None:
        return ABSENT
    if status != "ENABLED":
        return {"PointInTimeRecoveryEnabled": False}
    return {"PointInTimeRecoveryEnabled": True, **pick("RecoveryPeriodInDays")(response)}


def convert_ttl(response: Mapping[str, Any]) -> Any:
    """Convert `TimeToLiveDescription`; ABSENT unless its status is ENABLED."""
    if response.get("TimeToLiveStatus") != "ENABLED" or not response.get("AttributeName"):
        return ABSENT
    return {"Enabled": True, "AttributeName": response["AttributeName"]}


def convert_kinesis_destinations(destinations: list[Mapping[str, Any]]) -> Any:
    """Convert the Kinesis streaming destination that receives changes. A table has at most one."""
    for destination in destinations:
        if destination.get("DestinationStatus") in ("ACTIVE", "ENABLING", "UPDATING"):
            return pick("StreamArn", "ApproximateCreationDateTimePrecision")(destination) or ABSENT
    return ABSENT
