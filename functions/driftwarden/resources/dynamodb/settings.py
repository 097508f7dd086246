"""Error codes and converters shared by tables and global tables."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.model import ABSENT
from driftwarden.resources.convert import json_document, pick

GONE = ("ResourceNotFoundException",)
NOT_CONFIGURED = ("ResourceNotFoundException", "TableNotFoundException")

warm_throughput = pick("ReadUnitsPerSecond", "WriteUnitsPerSecond")
key_and_projection = pick("IndexName", "KeySchema", "Projection")
vector_index = pick(
    "Dimensions", "DistanceFunction", "IndexName", "Projection", "SearchSchema", "VectorAttribute"
)


def resource_policy(text: str) -> dict[str, Any]:
    """Convert GetResourcePolicy's JSON string to the ResourcePolicy property."""
    return {"PolicyDocument": json_document(text)}


def contributor_insights(answer: Mapping[str, Any]) -> Any:
    """Convert a DescribeContributorInsights response; ABSENT unless ENABLED or DISABLED."""
    status = answer.get("ContributorInsightsStatus")
    if status == "ENABLED":
        return {"Enabled": True, **pick(Mode="ContributorInsightsMode")(answer)}
    return {"Enabled": False} if status == "DISABLED" else ABSENT


def stream(answer: Mapping[str, Any]) -> Any:
    """Convert DescribeTable's `StreamSpecification`; ABSENT if the stream is disabled."""
    if not (answer.get("StreamEnabled") and answer.get("StreamViewType")):
        return ABSENT
    return pick("StreamEnabled", "StreamViewType")(answer)


def encryption(answer: Mapping[str, Any]) -> Any:
    """Convert DescribeTable's `SSEDescription`; ABSENT with the AWS owned key or during a key change."""
    if answer.get("Status") != "ENABLED":
        return ABSENT
    return {"SSEEnabled": True, **pick("SSEType", KMSMasterKeyId="KMSMasterKeyArn")(answer)}


def recovery(answer: Mapping[str, Any]) -> Any:
    """Convert `PointInTimeRecoveryDescription`, including the period only if recovery is enabled."""
    status = answer.get("PointInTimeRecoveryStatus")
    if status is None:
        return ABSENT
    if status != "ENABLED":
        return {"PointInTimeRecoveryEnabled": False}
    return {"PointInTimeRecoveryEnabled": True, **pick("RecoveryPeriodInDays")(answer)}


def time_to_live(answer: Mapping[str, Any]) -> Any:
    """Convert `TimeToLiveDescription`; ABSENT unless its status is ENABLED."""
    if answer.get("TimeToLiveStatus") != "ENABLED" or not answer.get("AttributeName"):
        return ABSENT
    return {"Enabled": True, "AttributeName": answer["AttributeName"]}


def kinesis_stream(destinations: list[Mapping[str, Any]]) -> Any:
    """Convert the first active or enabling Kinesis streaming destination; ABSENT if there is none."""
    active = (d for d in destinations if d.get("DestinationStatus") in {"ACTIVE", "ENABLING"})
    first = next(active, {})
    return (
        pick("StreamArn", "ApproximateCreationDateTimePrecision")(first) if "StreamArn" in first else ABSENT
    )
