"""Declared properties that AWS does not return are reported as not compared."""

from typing import Any

import pytest

from driftwarden.compare.coverage import NOT_RETURNED_REASON, UNSUPPORTED_REASON, WRITE_ONLY_REASON, find_gaps
from driftwarden.core.model import ResourceState
from tests.support.compare.deployed import Diff
from tests.support.scanners import make_record


def get_reasons(kind: str, declared: Any, live: Any, captured: Any = None) -> dict[tuple[Any, ...], str]:
    record = ResourceState(
        logical_id="R",
        resource_type=f"AWS::{kind}",
        physical_id="r",
        properties=declared,
        cdkd_capture=captured,
    )
    return {entry.path: entry.reason for entry in find_gaps(record, live)}


@pytest.mark.parametrize("captured", [None, {"DBInstanceIdentifier": "r"}])
def test_unreadable_property_is_listed_with_reason(captured: Any) -> None:
    declared = {"AutomaticBackupReplicationRetentionPeriod": 7}
    result = get_reasons("RDS::DBInstance", declared, {"DBInstanceIdentifier": "r"}, captured)
    assert result == {
        ("AutomaticBackupReplicationRetentionPeriod",): (
            "it is returned only in the backup's destination region"
        )
    }


def test_list_field_is_listed_with_its_index() -> None:
    queries = [{"Id": "a"}, {"Id": "b", "Label": "requests"}]
    declared = {"MetricMathAnomalyDetector": {"MetricDataQueries": queries}}
    live = {"MetricMathAnomalyDetector": {"MetricDataQueries": [{"Id": "a"}, {"Id": "b"}]}}
    assert list(get_reasons("CloudWatch::AnomalyDetector", declared, live)) == [
        ("MetricMathAnomalyDetector", "MetricDataQueries", 1, "Label")
    ]


def test_property_missing_from_baseline_and_response_is_listed() -> None:
    assert get_reasons(
        "SQS::Queue", {"DelaySeconds": 5, "QueueName": "q"}, {"QueueName": "q"}, {"QueueName": "q"}
    ) == {("DelaySeconds",): NOT_RETURNED_REASON}


@pytest.mark.parametrize(
    ("kind", "declared", "reasons"),
    [
        ("RDS::DBInstance", {"MasterUserPassword": "x"}, {("MasterUserPassword",): WRITE_ONLY_REASON}),
        ("RDS::DBInstance", {"DBSnapshotIdentifier": "s", "ApplyImmediately": True}, {}),
        ("SQS::Queue", {"FifoQueue": False, "Tags": [], "DelaySeconds": 0}, {}),
        ("EC2::Subnet", {"CidrBlock": "10.0.0.0/24"}, {}),
        ("Lambda::Permission", {"Action": "lambda:InvokeFunction"}, {("Action",): NOT_RETURNED_REASON}),
        ("CloudFront::Function", {"AutoPublish": True}, {}),
        ("Lambda::LayerVersion", {"Content": {"S3Bucket": "b", "S3Key": "k"}}, {}),
        ("SQS::Queue", {"NextYearsFlag": False}, {("NextYearsFlag",): UNSUPPORTED_REASON}),
    ],
)
def test_omitted_value_is_a_gap_unless_it_is_an_input_or_unset(
    kind: str, declared: Any, reasons: Any
) -> None:
    assert get_reasons(kind, declared, {"Name": "n"}) == reasons


@pytest.mark.parametrize("captured", [None, {"NextYearsLimit": 5}])
def test_property_that_the_reader_lacks_is_no_drift_even_if_captured(diff: Diff, captured: Any) -> None:
    declared = {"NextYearsLimit": 5}
    assert not diff("AWS::SQS::Queue", declared, {}, observed=captured).changes
    assert get_reasons("SQS::Queue", declared, {}, captured) == {("NextYearsLimit",): UNSUPPORTED_REASON}


def test_unknown_field_that_cloud_control_once_returned_can_be_removed(diff: Diff) -> None:
    declared = {"NextYearsLimit": 5}
    assert not diff("AWS::Athena::WorkGroup", declared, {}).changes
    assert diff("AWS::Athena::WorkGroup", declared, {"NextYearsLimit": 6}).changes
    assert diff("AWS::Athena::WorkGroup", declared, {}, observed=declared).changes


def test_unknown_field_is_a_gap_if_only_one_element_lacks_it() -> None:
    rules = [{"Id": name, "Status": "Enabled", "NextYearsDays": 1} for name in "ab"]
    declared = {"LifecycleConfiguration": {"Rules": rules}}
    live = {"LifecycleConfiguration": {"Rules": [rules[0], {"Id": "b", "Status": "Enabled"}]}}
    assert ("LifecycleConfiguration", "Rules", 1, "NextYearsDays") in get_reasons(
        "S3::Bucket", declared, live
    )


@pytest.mark.parametrize(("live", "drifted"), [({"Days": 1}, False), ({"Days": 2}, True), (None, True)])
def test_uncaptured_field_is_compared_with_template_even_if_null(
    diff: Diff, live: Any, drifted: bool
) -> None:
    def lock(**members: Any) -> dict[str, Any]:
        return {"ObjectLockConfiguration": {"Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", **members}}}}

    result = diff(
        "AWS::S3::Bucket", lock(DefaultEventHold={"Days": 1}), lock(DefaultEventHold=live), observed=lock()
    )
    assert bool(result.changes) is drifted


@pytest.mark.parametrize("captured", [None, {"UserName": "ann"}])
@pytest.mark.parametrize(
    ("reset", "live", "drifted"),
    [
        (True, {"PasswordResetRequired": True}, False),
        (True, {"PasswordResetRequired": False}, False),  # the user has chosen a password
        (False, {"PasswordResetRequired": True}, True),  # an administrator reset the password
        (True, "no password", True),
        (False, "no password", True),
    ],
)
def test_login_profile_is_compared_without_its_password(
    diff: Diff, captured: Any, reset: bool, live: Any, drifted: bool
) -> None:
    template = {"UserName": "ann", "LoginProfile": {"Password": "x", "PasswordResetRequired": reset}}
    result = diff("AWS::IAM::User", template, {"UserName": "ann", "LoginProfile": live}, observed=captured)
    assert bool(result.changes) is drifted


def test_only_a_value_that_the_reader_lacks_is_unsupported() -> None:
    record = make_record("IAM::User", {"NextYearsFlag": True, "LoginProfile": {"Password": "a"}})
    gaps = find_gaps(record, {"LoginProfile": {}})
    assert [(gap.path[0], gap.is_unsupported) for gap in gaps] == [
        ("LoginProfile", False),
        ("NextYearsFlag", True),
    ]


@pytest.mark.parametrize(("name", "live", "count"), [("OAuthToken", "****", 1), ("Repo", "****", 0)])
def test_credential_that_aws_masks_is_a_gap(name: str, live: str, count: int) -> None:
    def build(value: str) -> dict[str, Any]:
        return {"Stages": [{"Actions": [{"Configuration": {name: value}}]}]}

    gaps = find_gaps(make_record("CodePipeline::Pipeline", build("made-up")), build(live))
    assert [gap.path[-1] for gap in gaps] == [name] * count


@pytest.mark.parametrize(
    ("kind", "name", "value", "is_never_returned"),
    [
        ("RDS::DBInstance", "MasterUserPassword", "made-up", True),
        ("Redshift::Cluster", "MasterUserPassword", "made-up", True),
        ("Lightsail::Database", "MasterUserPassword", "made-up", False),
        ("RedshiftServerless::Namespace", "ManageAdminPassword", True, False),
        ("ECS::Service", "VolumeConfigurations", [{"Name": "data"}], False),
        ("Kinesis::Stream", "WarmThroughputMiBps", 10, False),
    ],
)
def test_only_a_password_is_said_to_be_never_returned(
    kind: str, name: str, value: object, is_never_returned: bool
) -> None:
    (gap,) = find_gaps(make_record(kind, {name: value}), {})
    assert ("never" in gap.reason) is is_never_returned
