"""Reverts of CloudTrail trails."""

from __future__ import annotations

from typing import Any

from tests.lifecycle.requests import a_record, sent

TRAIL = a_record("AWS::CloudTrail::Trail", "audit")
ARN = "arn:aws:cloudtrail:us-east-1:123456789012:trail/audit"


def trail(logging: bool = True, selectors: Any = None, **members: Any) -> dict[str, Any]:
    return {
        "GetTrail": {"Trail": {"Name": "audit", "TrailARN": ARN, "S3BucketName": "logs", **members}},
        "GetTrailStatus": {"IsLogging": logging},
        "GetEventSelectors": selectors or {"EventSelectors": [{"ReadWriteType": "All"}]},
        "ListTags": {"ResourceTagList": [{"TagsList": [{"Key": "by", "Value": "hand"}]}]},
    }


def test_restarts_stopped_trail() -> None:
    assert sent(TRAIL, trail(logging=False), {"IsLogging": True}) == [("StartLogging", {"Name": "audit"})]


def test_sends_only_drifted_fields() -> None:
    wanted = {"EnableLogFileValidation": True, "KMSKeyId": "arn:key"}
    assert sent(TRAIL, trail(), wanted) == [
        ("UpdateTrail", {"Name": "audit", "EnableLogFileValidation": True, "KmsKeyId": "arn:key"})
    ]


def test_sends_log_group_with_role() -> None:
    now = trail(CloudWatchLogsLogGroupArn="arn:theirs", CloudWatchLogsRoleArn="arn:role")
    ((operation, params),) = sent(TRAIL, now, {"CloudWatchLogsLogGroupArn": "arn:ours"})
    assert (operation, params) == (
        "UpdateTrail",
        {"Name": "audit", "CloudWatchLogsLogGroupArn": "arn:ours", "CloudWatchLogsRoleArn": "arn:role"},
    )


def test_restores_narrowed_selectors() -> None:
    now = trail(selectors={"EventSelectors": [{"ReadWriteType": "WriteOnly"}]})
    wanted = [{"ReadWriteType": "All"}]
    assert sent(TRAIL, now, {"EventSelectors": wanted}) == [
        ("PutEventSelectors", {"TrailName": "audit", "EventSelectors": wanted})
    ]


def test_empty_baseline_sends_no_selectors() -> None:
    assert sent(TRAIL, trail(), {"EventSelectors": []}) == []


def test_sends_only_tag_difference() -> None:
    assert sent(TRAIL, trail(), {"Tags": [{"Key": "team", "Value": "web"}]}) == [
        ("RemoveTags", {"ResourceId": ARN, "TagsList": [{"Key": "by"}]}),
        ("AddTags", {"ResourceId": ARN, "TagsList": [{"Key": "team", "Value": "web"}]}),
    ]
