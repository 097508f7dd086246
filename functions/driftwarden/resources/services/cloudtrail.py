"""AWS CloudTrail."""

from collections.abc import Mapping
from operator import itemgetter
from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.spec.attached_policies import build_optional_policy
from driftwarden.resources.spec.children import DeclaredBy, ParentType
from driftwarden.resources.spec.citations import CDKD_PROVIDER, RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import pick, tag_list
from driftwarden.resources.spec.dependencies import Dependency, mutually_exclusive, only_with, required_by
from driftwarden.resources.spec.logged_values import build_switch
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, ResourceUpdate, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_list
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


def _pair_insights(selectors: Any) -> set[tuple[str, str]]:
    """Return each insight type with each event category that it analyzes."""
    return {
        (selector.get("InsightType", ""), category)
        for selector in list_or_empty(selectors)
        for category in selector.get("EventCategories") or ["Management"]
    }


def _get_live_insights(update: CheckedUpdate) -> set[tuple[str, str]]:
    return _pair_insights(update.get("insights", update.live.get("InsightSelectors")))


def _get_desired_insights(update: CheckedUpdate) -> set[tuple[str, str]]:
    if not update.differs("InsightSelectors"):
        return _get_live_insights(update)  # The property can lack the categories.
    return _pair_insights(update.get_desired("InsightSelectors"))


def _ends_insights_first(update: CheckedUpdate) -> bool:
    changes_selectors = update.drifted & {"AdvancedEventSelectors", "EventSelectors"}
    return bool(changes_selectors and _get_live_insights(update) - _get_desired_insights(update))


def _list_kept_insights(update: CheckedUpdate) -> list[dict[str, Any]]:
    kept = group_by(sorted(_get_live_insights(update) & _get_desired_insights(update)), itemgetter(0))
    return [
        {"InsightType": kind, "EventCategories": [category for _, category in pairs]}
        for kind, pairs in kept.items()
    ]


def _logs_data_events(trail: Properties) -> bool:
    if advanced := get_list(trail, "AdvancedEventSelectors"):
        fields = (field for selector in advanced for field in get_list(selector, "FieldSelectors"))
        return any(
            item.get("Field") == "eventCategory" and "Data" in get_list(item, "Equals") for item in fields
        )
    return any(get_list(selector, "DataResources") for selector in get_list(trail, "EventSelectors"))


def _check_insights(update: CheckedUpdate) -> None:
    analyzes_data = any(category == "Data" for _, category in _get_desired_insights(update))
    if analyzes_data and not _logs_data_events(update.desired):
        raise UpdateFailed(
            "the trail would have Insights for data events, but log none, which CloudTrail rejects. Revert "
            "the event selectors and InsightSelectors together, or first turn off Insights for data events"
        )


_UPDATE = Write("UpdateTrail", {"Name": "{id}"})
# The log group and its role must be sent together.
_DELIVER = Write("UpdateTrail", {"Name": "{id}"}, body=RequestBody.ALL_PROPERTIES)
_SELECT = Write(
    "PutEventSelectors",
    {"TrailName": "{id}"},
    check=_check_insights,
    finalize_request=_prefer_advanced_selectors,
)
# Insights need the events that they analyze. So those that end are removed before the selectors change, and
# new ones are added afterwards.
_END_INSIGHTS = Write(
    "PutInsightSelectors",
    {"TrailName": "{id}"},
    body=RequestBody.CUSTOM,
    when=_ends_insights_first,
    check=_check_insights,
    finalize_request=lambda update, request: {**request, "InsightSelectors": _list_kept_insights(update)},
)
_INSIGHTS = Write(
    "PutInsightSelectors",
    {"TrailName": "{id}"},
    when=lambda update: (
        not _ends_insights_first(update) or not _get_desired_insights(update) <= _get_live_insights(update)
    ),
    check=_check_insights,
)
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
            write=(_END_INSIGHTS, _INSIGHTS),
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
        required_by(
            "CloudWatchLogsLogGroupArn", path="CloudWatchLogsRoleArn", evidence="UpdateTrail reference"
        ),
    ),
    writes=(_UPDATE, _DELIVER, _END_INSIGHTS, _SELECT, _INSIGHTS, _TAGS, _START, _STOP),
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
