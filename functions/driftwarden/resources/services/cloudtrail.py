"""AWS CloudTrail."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.attached_policies import build_optional_policy
from driftwarden.resources.spec.children import DeclaredBy, ParentType
from driftwarden.resources.spec.citations import CDKD_PROVIDER, RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import pick, tag_list
from driftwarden.resources.spec.dependencies import Dependency, mutually_exclusive, only_with
from driftwarden.resources.spec.logged_values import build_switch
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import list_or_empty, mapping_or_empty
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes, by_direction
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write, as_is

_NOT_FOUND_CODES = ("TrailNotFoundException",)
_INSIGHTS_UNSUPPORTED = "InvalidParameterException: Unknown CloudTrail action"
"""The error from endpoints that do not support Insights."""


def _convert_basic_selectors(response: Mapping[str, Any]) -> Any:
    """Return the basic event selectors, or ABSENT if the trail uses advanced ones instead."""
    if response.get("AdvancedEventSelectors"):
        return ABSENT
    return response.get("EventSelectors") or []


def _read_insights(context: ResourceRead) -> Any:
    """Read Insights selectors. cdkd does not capture EventCategories, so include it only if declared."""
    declared = list_or_empty(context.properties.get("InsightSelectors"))
    fields = ["InsightType"]
    if any("EventCategories" in mapping_or_empty(selector) for selector in declared):
        fields.append("EventCategories")

    convert = pick(*fields)
    return [convert(selector) for selector in context.get("insights", [])]


def _prefer_advanced_selectors(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Send only one kind of selector; basic and advanced selectors replace each other."""
    if "AdvancedEventSelectors" in request:
        request.pop("EventSelectors", None)
    return request


_UPDATE = Write("UpdateTrail", {"Name": "{id}"})
# The log group and its role must be sent together.
_DELIVER = Write("UpdateTrail", {"Name": "{id}"}, body=RequestBody.ALL_PROPERTIES)
_SELECT = Write("PutEventSelectors", {"TrailName": "{id}"}, finalize_request=_prefer_advanced_selectors)
_INSIGHTS = Write("PutInsightSelectors", {"TrailName": "{id}"})
_START = Write(
    "StartLogging",
    {"Name": "{id}"},
    body=RequestBody.CUSTOM,
    when=lambda update: update.get_desired("IsLogging") is True,
)
_STOP = Write(
    "StopLogging",
    {"Name": "{id}"},
    body=RequestBody.CUSTOM,
    when=lambda update: update.get_desired("IsLogging") is False,
)
_TAGS = TagWrite(
    "AddTags",
    "RemoveTags",
    {"ResourceId": "{main.TrailARN}"},
    tags_path="TagsList",
    keys_path="TagsList",
    serialize_keys=lambda keys: [{"Key": key} for key in keys],
)


def _list_insight_categories(context: ResourceRead) -> list[str]:
    """List the event categories of each insight type that does not have the default, `Management`."""
    selectors = [
        item
        for item in context.get("insights", [])
        if item.get("EventCategories", ["Management"]) != ["Management"]
    ]
    return [" ".join((item.get("InsightType", ""), *sorted(item["EventCategories"]))) for item in selectors]


TRAIL = ResourceType(
    name="AWS::CloudTrail::Trail",
    logged_values=build_switch("IsLogging", on="StartLogging", off="StopLogging"),
    attributes={"Arn": build_arn_template("cloudtrail", "trail/{id}")},
    not_found_codes=_NOT_FOUND_CODES,
    calls=(
        Call("GetTrail", {"Name": "{id}"}, result_path="Trail"),
        Call(
            "GetTrailStatus",
            {"Name": "{id}"},
            result_path="IsLogging",
            result_key="logging",
            default=False,
            not_configured_codes=_NOT_FOUND_CODES,
        ),
        Call(
            "GetEventSelectors",
            {"TrailName": "{id}"},
            result_key="events",
            not_configured_codes=_NOT_FOUND_CODES,
        ),
        Call(
            "GetInsightSelectors",
            {"TrailName": "{id}"},
            result_path="InsightSelectors",
            result_key="insights",
            not_configured_codes=("InsightNotEnabledException", _INSIGHTS_UNSUPPORTED, *_NOT_FOUND_CODES),
        ),
        Call(
            "GetEventConfiguration",
            {"TrailName": "{id}"},
            result_path="AggregationConfigurations",
            result_key="aggregation",
            not_configured_codes=_NOT_FOUND_CODES,
            when=stack_expects("AggregationConfigurations"),
        ),
        build_tags_call(
            "ListTags",
            {"ResourceIdList": ["{TrailARN}"]},
            "ResourceTagList.0.TagsList",
            ("ResourceNotFoundException", *_NOT_FOUND_CODES),
        ),
    ),
    uncaptured=("AdvancedEventSelectors", "AggregationConfigurations"),
    non_schema_fields={
        "RecursiveLogging": WatchedField("RecursiveLogging"),
        "InsightEventCategories": WatchedField(_list_insight_categories, derived_from=("InsightSelectors",)),
    },
    properties={
        "AdvancedEventSelectors": Prop(
            response_path="events.AdvancedEventSelectors",
            write=_SELECT,
            effect="the set of logged events changes",
        ),
        "AggregationConfigurations": Prop(response_path="aggregation"),
        "CloudWatchLogsLogGroupArn": Prop(empty="", write=_DELIVER),
        "CloudWatchLogsRoleArn": Prop(empty="", write=_DELIVER),
        "EnableLogFileValidation": Prop(
            response_path="LogFileValidationEnabled",
            empty=False,
            write=_UPDATE,
            request_path="EnableLogFileValidation",
        ),
        "EventSelectors": Prop(
            _convert_basic_selectors,
            response_path="events",
            serialize=as_is,
            initial_value=[{"IncludeManagementEvents": True, "ReadWriteType": "All"}],
            write=_SELECT,
            effect="the set of logged events changes",
            evidence=RECORDED,
        ),
        "IncludeGlobalServiceEvents": Prop(empty=True, write=_UPDATE),
        "InsightSelectors": Prop(
            read=_read_insights,
            write=_INSIGHTS,
            serialize=as_is,
            unset=[],
            never_defaulted=True,
            evidence=RECORDED,
        ),
        "IsLogging": Prop(
            response_path="logging",
            write=(_START, _STOP),
            warn=RevertWarning("the trail stops logging", becomes(False), restates=("L-TRAIL",)),
        ),
        "IsMultiRegionTrail": Prop(
            empty=False,
            write=_UPDATE,
            warn=RevertWarning(
                "events in other regions are no longer logged", becomes(False), restates=("L-TRAIL-CUT",)
            ),
        ),
        "IsOrganizationTrail": Prop(empty=False, write=_UPDATE),
        "KMSKeyId": Prop(
            response_path="KmsKeyId",
            empty="",
            write=_UPDATE,
            request_path="KmsKeyId",
            effect=by_direction(
                changed="reading new log files requires access to the expected key",
                removed="new log files can be read without access to a KMS key",
            ),
        ),
        "S3BucketName": Prop(write=_UPDATE),
        "S3KeyPrefix": Prop(empty="", write=_UPDATE),
        "SnsTopicName": Prop(empty="", write=_UPDATE),
        "Tags": Prop(tag_list, response_path="tags", empty=[], write=_TAGS),
        "TrailName": Prop(response_path="Name"),
    },
    dependencies=(
        *mutually_exclusive(
            "AdvancedEventSelectors", "EventSelectors", evidence="PutEventSelectors reference"
        ),
        Dependency(
            ("IncludeGlobalServiceEvents",),
            on=("IsMultiRegionTrail",),
            when=lambda trail: trail.get("IsMultiRegionTrail") is True,
            reason="a multi-region trail must include global service events",
            value=True,
            evidence=CDKD_PROVIDER,
        ),
        only_with(
            "CloudWatchLogsLogGroupArn", paths=("CloudWatchLogsRoleArn",), value="", evidence=CDKD_PROVIDER
        ),
    ),
    writes=(_UPDATE, _DELIVER, _SELECT, _INSIGHTS, _TAGS, _START, _STOP),
)

_POLICY = build_optional_policy(
    "GetResourcePolicy",
    {"ResourceArn": "{id}"},
    "ResourcePolicy",
    "ResourceNotFoundException",
    "ResourcePolicyNotFoundException",
    declared_by=(DeclaredBy("AWS::CloudTrail::ResourcePolicy", parent="ResourceArn"),),
)

CHANNEL = ParentType(name="AWS::CloudTrail::Channel", service="cloudtrail", children=(_POLICY,))

DASHBOARD = ParentType(
    name="AWS::CloudTrail::Dashboard",
    service="cloudtrail",
    children=(_POLICY,),
    properties={
        "Widgets.*.QueryParameters": Prop(
            kind=ComparisonKind.ORDERED, evidence="query parameters are positional"
        ),
    },
)


EVENT_DATA_STORE = ParentType(
    name="AWS::CloudTrail::EventDataStore",
    service="cloudtrail",
    children=(_POLICY,),
    properties={
        "AdvancedEventSelectors": Prop(
            initial_value=[{"FieldSelectors": [{"Field": "eventCategory", "Equals": ["Management"]}]}],
            evidence="CloudTrail User Guide: example responses of create-event-data-store",
        ),
        "IngestionEnabled": Prop(
            initial_value=True, evidence="CreateEventDataStore reference: StartIngestion"
        ),
        "TerminationProtectionEnabled": Prop(
            default=True, evidence='CloudTrail User Guide, "Create an event data store"'
        ),
    },
    has_data=True,
)
