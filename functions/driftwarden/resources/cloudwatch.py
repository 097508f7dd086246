"""Amazon CloudWatch."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.resources.caution import Caution
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import tag_list
from driftwarden.resources.sources import DEPLOY_TOOL, EXPERIENCE, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write
from driftwarden.resources.tagged import arn_of, tags_by
from driftwarden.resources.together import NAMES, Batch

_ONE_METRIC: Final = (
    "MetricName",
    "Namespace",
    "Statistic",
    "ExtendedStatistic",
    "Dimensions",
    "Period",
    "Unit",
)


def _not_tracked(update: Update) -> None:
    if update.id.startswith("TargetTracking-"):
        raise UpdateFailed("the alarm belongs to a target tracking policy, which would overwrite it")


def _of_one_kind(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Keep either a metric or an expression, and a statistic or a percentile, based on what drifted."""
    if "Metrics" in request and not ("MetricName" in request and "Metrics" not in update.drifted):
        others: tuple[str, ...] = _ONE_METRIC
    else:
        percentile = "ExtendedStatistic" in update.drifted or "Statistic" not in request
        other = "Statistic" if percentile and "ExtendedStatistic" in request else "ExtendedStatistic"
        others = ("Metrics", "ThresholdMetricId", other)
    return {name: value for name, value in request.items() if name not in others}


_PUT = Write("PutMetricAlarm", {"AlarmName": "{id}"}, style="put", check=_not_tracked, complete=_of_one_kind)
_TAGS = Tags("TagResource", "UntagResource", {"ResourceARN": "{main.AlarmArn}"})

ALARM = ResourceType(
    name="AWS::CloudWatch::Alarm",
    service="cloudwatch",
    calls=(
        Call("DescribeAlarms", {"AlarmNames": ["{id}"], "AlarmTypes": ["MetricAlarm"]}, at="MetricAlarms.0"),
        Call(
            "ListTagsForResource",
            {"ResourceARN": "{main.AlarmArn}"},
            at="Tags",
            into="tags",
            absent=("ResourceNotFoundException", "ResourceNotFound"),
        ),
    ),
    batches=(
        Batch(
            "DescribeAlarms",
            {"AlarmNames": NAMES, "AlarmTypes": ["MetricAlarm"], "MaxRecords": 100},
            "MetricAlarms",
            "AlarmName",
            most=100,
        ),
        tags_by("ListTagsForResource", arn_of("cloudwatch", "alarm:{id}")),
    ),
    properties={
        "ActionConfiguration": Prop(write=_PUT),
        "ActionsEnabled": Prop(
            empty=True,
            write=_PUT,
            warn=Caution("alarm actions are enabled again", lambda desired, _: bool(desired)),
        ),
        "AlarmActions": Prop(empty=[], write=_PUT),
        "AlarmDescription": Prop(empty="", write=_PUT),
        "AlarmName": Prop(),
        "ComparisonOperator": Prop(write=_PUT),
        "DatapointsToAlarm": Prop(write=_PUT),
        "Dimensions": Prop(empty=[], write=_PUT),
        "EvaluateLowSampleCountPercentile": Prop(write=_PUT),
        "EvaluationCriteria": Prop(write=_PUT),
        "EvaluationInterval": Prop(write=_PUT),
        "EvaluationPeriods": Prop(write=_PUT),
        "EvaluationWindow": Prop(write=_PUT),
        "ExtendedStatistic": Prop(write=_PUT),
        "InsufficientDataActions": Prop(empty=[], write=_PUT, kind=Kind.SET, evidence=TERRAFORM),
        "MetricName": Prop(empty="", write=_PUT, evidence=DEPLOY_TOOL),
        "Metrics": Prop(empty=[], kind=Keyed(("Id",)), write=_PUT, evidence=TERRAFORM),
        "Namespace": Prop(empty="", write=_PUT),
        "OKActions": Prop(empty=[], write=_PUT, kind=Kind.SET, evidence=TERRAFORM),
        "Period": Prop(write=_PUT),
        "Statistic": Prop(empty="", write=_PUT),
        "Tags": Prop(tag_list, at="tags", write=_TAGS),
        "Threshold": Prop(write=_PUT),
        "ThresholdMetricId": Prop(write=_PUT),
        "TreatMissingData": Prop(empty="", filled="missing", write=_PUT, evidence="PutMetricAlarm reference"),
        "Unit": Prop(empty="", write=_PUT),
        "WarmUpConfiguration": Prop(write=_PUT),
    },
    writes=(_PUT, _TAGS),
)

ANOMALY_DETECTOR = ResourceType(
    name="AWS::CloudWatch::AnomalyDetector",
    properties={
        "MetricMathAnomalyDetector.MetricDataQueries.*.Label": Prop(
            unread="CloudWatch does not return it", held=True, evidence=EXPERIENCE
        ),
    },
)


COMPOSITE_ALARM = ResourceType(
    name="AWS::CloudWatch::CompositeAlarm",
    properties={
        "InsufficientDataActions": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "OKActions": Prop(kind=Kind.SET, evidence=TERRAFORM),
    },
)


LOG_ALARM = ResourceType(
    name="AWS::CloudWatch::LogAlarm",
    properties={
        "InsufficientDataActions": Prop(
            kind=Kind.SET, evidence="PutLogAlarm reference: an alarm runs all its actions"
        ),
        "OKActions": Prop(kind=Kind.SET, evidence="PutLogAlarm reference: an alarm runs all its actions"),
    },
)


METRIC_STREAM = ResourceType(
    name="AWS::CloudWatch::MetricStream",
    properties={
        "ExcludeFilters": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "IncludeFilters": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "StatisticsConfigurations": Prop(kind=Kind.SET, evidence=TERRAFORM),
    },
)


TYPES = (ALARM, ANOMALY_DETECTOR, COMPOSITE_ALARM, LOG_ALARM, METRIC_STREAM)
