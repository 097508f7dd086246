"""AWS CloudTrail."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update, declares
from driftwarden.resources.convert import each, pick, tag_list
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write, as_is

_GONE = ("TrailNotFoundException",)
_NOT_OFFERED = "InvalidParameterException: Unknown CloudTrail action"
"""The error from endpoints that do not support Insights."""


def _basic_selectors(answer: Mapping[str, Any]) -> Any:
    """A trail has either basic or advanced selectors."""
    return ABSENT if answer.get("AdvancedEventSelectors") else answer.get("EventSelectors") or []


def _insights(reading: Reading) -> Any:
    """Read Insights selectors. cdkd does not capture EventCategories, so include it only if declared."""
    declared = reading.properties.get("InsightSelectors")
    chosen = isinstance(declared, list) and any(
        "EventCategories" in s for s in declared if isinstance(s, dict)
    )
    members = pick("InsightType", "EventCategories") if chosen else pick("InsightType")
    return each(members)(reading.get("insights", []))


def _one_kind(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Send only one kind of selector; basic and advanced selectors replace each other."""
    if "AdvancedEventSelectors" in request:
        request.pop("EventSelectors", None)
    return request


_UPDATE = Write("UpdateTrail", {"Name": "{id}"})
# The log group and its role must be sent together.
_DELIVER = Write("UpdateTrail", {"Name": "{id}"}, style="whole")
_SELECT = Write("PutEventSelectors", {"TrailName": "{id}"}, complete=_one_kind)
_INSIGHTS = Write("PutInsightSelectors", {"TrailName": "{id}"})
_START = Write(
    "StartLogging", {"Name": "{id}"}, style="bare", when=lambda update: update.wanted("IsLogging") is True
)
_STOP = Write(
    "StopLogging", {"Name": "{id}"}, style="bare", when=lambda update: update.wanted("IsLogging") is False
)
_TAGS = Tags(
    "AddTags",
    "RemoveTags",
    {"ResourceId": "{main.TrailARN}"},
    pairs_at="TagsList",
    keys_at="TagsList",
    keys=lambda keys: [{"Key": key} for key in keys],
)

TRAIL = ResourceType(
    name="AWS::CloudTrail::Trail",
    service="cloudtrail",
    gone=_GONE,
    calls=(
        Call("GetTrail", {"Name": "{id}"}, at="Trail"),
        Call("GetTrailStatus", {"Name": "{id}"}, at="IsLogging", into="logging", lacking=False, absent=_GONE),
        Call("GetEventSelectors", {"TrailName": "{id}"}, into="events", absent=_GONE),
        Call(
            "GetInsightSelectors",
            {"TrailName": "{id}"},
            at="InsightSelectors",
            into="insights",
            absent=("InsightNotEnabledException", _NOT_OFFERED, *_GONE),
        ),
        Call(
            "GetEventConfiguration",
            {"TrailName": "{id}"},
            at="AggregationConfigurations",
            into="aggregation",
            absent=_GONE,
            when=declares("AggregationConfigurations"),
        ),
        Call(
            "ListTags",
            {"ResourceIdList": ["{TrailARN}"]},
            at="ResourceTagList.0.TagsList",
            into="tags",
            absent=("ResourceNotFoundException", *_GONE),
        ),
    ),
    properties={
        "AdvancedEventSelectors": Prop(
            at="events.AdvancedEventSelectors", write=_SELECT, warn="the set of logged events changes"
        ),
        "AggregationConfigurations": Prop(at="aggregation"),
        "CloudWatchLogsLogGroupArn": Prop(empty="", write=_DELIVER),
        "CloudWatchLogsRoleArn": Prop(empty="", write=_DELIVER),
        "EnableLogFileValidation": Prop(
            at="LogFileValidationEnabled", empty=False, write=_UPDATE, to="EnableLogFileValidation"
        ),
        "EventSelectors": Prop(
            _basic_selectors,
            at="events",
            send=as_is,
            filled=[{"IncludeManagementEvents": True, "ReadWriteType": "All"}],
            write=_SELECT,
            warn="the set of logged events changes",
            evidence=RECORDED,
        ),
        "IncludeGlobalServiceEvents": Prop(empty=True, write=_UPDATE),
        "InsightSelectors": Prop(read=_insights, write=_INSIGHTS, send=as_is, unset=[]),
        "IsLogging": Prop(
            at="logging",
            write=(_START, _STOP),
            warn=Caution("the trail stops logging", becomes(False)),
        ),
        "IsMultiRegionTrail": Prop(
            empty=False,
            write=_UPDATE,
            warn=Caution("events in other regions are no longer logged", becomes(False)),
        ),
        "IsOrganizationTrail": Prop(empty=False, write=_UPDATE),
        "KMSKeyId": Prop(
            at="KmsKeyId",
            empty="",
            write=_UPDATE,
            to="KmsKeyId",
            warn="reading new log files requires a different key",
        ),
        "S3BucketName": Prop(write=_UPDATE),
        "S3KeyPrefix": Prop(empty="", write=_UPDATE),
        "SnsTopicName": Prop(empty="", write=_UPDATE),
        "Tags": Prop(tag_list, at="tags", empty=[], write=_TAGS),
        "TrailName": Prop(at="Name"),
    },
    writes=(_UPDATE, _DELIVER, _SELECT, _INSIGHTS, _TAGS, _START, _STOP),
)

DASHBOARD = ResourceType(
    name="AWS::CloudTrail::Dashboard",
    properties={
        "Widgets.*.QueryParameters": Prop(kind=Kind.ORDERED, evidence="query parameters are positional"),
    },
)


EVENT_DATA_STORE = ResourceType(
    name="AWS::CloudTrail::EventDataStore",
    properties={
        "TerminationProtectionEnabled": Prop(default=True, evidence="CreateEventDataStore reference"),
    },
)


TYPES = (TRAIL, DASHBOARD, EVENT_DATA_STORE)
