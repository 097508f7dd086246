"""CloudTrail trails."""

from typing import Any

import pytest

from driftwarden.core.model import LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

TRAIL = "AWS::CloudTrail::Trail"


@pytest.fixture
def trail(responses: StubResponses) -> Any:
    responses["cloudtrail:GetTrail"] = {
        "Trail": {"Name": "audit", "S3BucketName": "logs", "KmsKeyId": "arn:key", "TrailARN": "arn:trail"}
    }
    responses["cloudtrail:GetTrailStatus"] = {"IsLogging": True}
    responses["cloudtrail:GetEventSelectors"] = {"EventSelectors": [{"ReadWriteType": "All"}]}
    responses.add_error("cloudtrail:GetInsightSelectors", "InsightNotEnabledException")
    responses["cloudtrail:ListTags"] = {"ResourceTagList": [{"TagsList": [{"Key": "team", "Value": "web"}]}]}
    return responses


def test_reads_trail_without_insights(trail: Any, read: ResourceReader) -> None:
    assert read(TRAIL, "audit") == LiveResource(
        {
            "TrailName": "audit",
            "S3BucketName": "logs",
            "S3KeyPrefix": "",
            "CloudWatchLogsLogGroupArn": "",
            "CloudWatchLogsRoleArn": "",
            "KMSKeyId": "arn:key",
            "SnsTopicName": "",
            "IsMultiRegionTrail": False,
            "EnableLogFileValidation": False,
            "IsOrganizationTrail": False,
            "IncludeGlobalServiceEvents": True,
            "IsLogging": True,
            "EventSelectors": [{"ReadWriteType": "All"}],
            "InsightSelectors": [],
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )


def test_a_trail_with_advanced_selectors_has_no_basic_ones(trail: Any, read: ResourceReader) -> None:
    trail["cloudtrail:GetEventSelectors"] = {"AdvancedEventSelectors": [{"FieldSelectors": []}]}

    assert "EventSelectors" not in assert_live(read(TRAIL, "audit"))


def test_omits_undeclared_insight_categories(trail: Any, read: ResourceReader) -> None:
    selector = {"InsightType": "ApiErrorRateInsight", "EventCategories": ["Management"]}
    trail["cloudtrail:GetInsightSelectors"] = {"InsightSelectors": [selector]}

    assert assert_live(read(TRAIL, "audit"))["InsightSelectors"] == [{"InsightType": "ApiErrorRateInsight"}]


def test_stopped_trail_is_not_logging(trail: Any, read: ResourceReader) -> None:
    trail["cloudtrail:GetTrailStatus"] = {}

    assert assert_live(read(TRAIL, "audit"))["IsLogging"] is False


def test_invalid_insights_parameter_is_unreadable(trail: Any, read: ResourceReader) -> None:
    trail.add_error("cloudtrail:GetInsightSelectors", "InvalidParameterException")

    assert isinstance(read(TRAIL, "audit"), ReadFailure)


def test_reads_declared_insight_categories(trail: Any, read: ResourceReader) -> None:
    selector = {"InsightType": "ApiErrorRateInsight", "EventCategories": ["Data"]}
    trail["cloudtrail:GetInsightSelectors"] = {"InsightSelectors": [selector]}
    template = {"InsightSelectors": [{**selector, "EventCategories": ["Management"]}]}

    assert assert_live(read(TRAIL, "audit", template))["InsightSelectors"] == [selector]


def test_advanced_selectors_are_read(trail: Any, read: ResourceReader) -> None:
    selectors = [{"Name": "data", "FieldSelectors": [{"Field": "eventCategory", "Equals": ["Data"]}]}]
    trail["cloudtrail:GetEventSelectors"] = {"AdvancedEventSelectors": selectors}

    assert assert_live(read(TRAIL, "audit"))["AdvancedEventSelectors"] == selectors


def test_reads_aggregations_only_if_declared(trail: Any, read: ResourceReader) -> None:
    aggregations = [{"Templates": ["API_ACTIVITY"], "EventCategory": "Data"}]
    trail["cloudtrail:GetEventConfiguration"] = {"AggregationConfigurations": aggregations}

    result = assert_live(read(TRAIL, "audit", {"AggregationConfigurations": aggregations}))
    assert result["AggregationConfigurations"] == aggregations
    assert "AggregationConfigurations" not in assert_live(read(TRAIL, "audit"))
