"""Reverts of CloudTrail trails."""

from typing import Any

from tests.support.reverts.requests import capture_writes
from tests.support.scanners import make_record

TRAIL = make_record("CloudTrail::Trail", physical_id="audit")
ARN = "arn:aws:cloudtrail:us-east-1:123456789012:trail/audit"


def build_trail_responses(logging: bool = True, selectors: Any = None, **fields: Any) -> dict[str, Any]:
    return {
        "GetTrail": {"Trail": {"Name": "audit", "TrailARN": ARN, "S3BucketName": "logs", **fields}},
        "GetTrailStatus": {"IsLogging": logging},
        "GetEventSelectors": selectors or {"EventSelectors": [{"ReadWriteType": "All"}]},
        "ListTags": {"ResourceTagList": [{"TagsList": [{"Key": "by", "Value": "hand"}]}]},
    }


def test_restarts_stopped_trail() -> None:
    assert capture_writes(TRAIL, build_trail_responses(logging=False), {"IsLogging": True}) == [
        ("StartLogging", {"Name": "audit"})
    ]


def test_sends_only_drifted_fields() -> None:
    desired = {"EnableLogFileValidation": True, "KMSKeyId": "arn:key"}
    assert capture_writes(TRAIL, build_trail_responses(), desired) == [
        ("UpdateTrail", {"Name": "audit", "EnableLogFileValidation": True, "KmsKeyId": "arn:key"})
    ]


def test_sends_log_group_with_role() -> None:
    live_responses = build_trail_responses(
        CloudWatchLogsLogGroupArn="arn:theirs", CloudWatchLogsRoleArn="arn:role"
    )
    ((operation, params),) = capture_writes(TRAIL, live_responses, {"CloudWatchLogsLogGroupArn": "arn:ours"})
    assert (operation, params) == (
        "UpdateTrail",
        {"Name": "audit", "CloudWatchLogsLogGroupArn": "arn:ours", "CloudWatchLogsRoleArn": "arn:role"},
    )


def test_restores_narrowed_selectors() -> None:
    live_responses = build_trail_responses(selectors={"EventSelectors": [{"ReadWriteType": "WriteOnly"}]})
    desired = [{"ReadWriteType": "All"}]
    assert capture_writes(TRAIL, live_responses, {"EventSelectors": desired}) == [
        ("PutEventSelectors", {"TrailName": "audit", "EventSelectors": desired})
    ]


def test_empty_baseline_sends_no_selectors() -> None:
    assert capture_writes(TRAIL, build_trail_responses(), {"EventSelectors": []}) == []


def test_sends_only_tag_difference() -> None:
    assert capture_writes(TRAIL, build_trail_responses(), {"Tags": [{"Key": "team", "Value": "web"}]}) == [
        ("RemoveTags", {"ResourceId": ARN, "TagsList": [{"Key": "by"}]}),
        ("AddTags", {"ResourceId": ARN, "TagsList": [{"Key": "team", "Value": "web"}]}),
    ]
