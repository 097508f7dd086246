"""Severity depends on the direction of a change."""

from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.severity.classify import classify_change
from driftwarden.severity.reverts.risks import classify_update

LOWER_AGE = "the maximum age is lowered, so events that wait longer are not processed"
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}


def make_policy(effect: str, operator: str, *values: str) -> dict[str, Any]:
    condition = {operator: {"aws:SourceVpc": list(values)}}
    return {
        "Statement": [
            {"Effect": effect, "Action": "sqs:SendMessage", "Resource": "*", "Condition": condition}
        ]
    }


@pytest.mark.parametrize(
    ("type_name", "name", "strong", "weak"),
    [
        ("SNS::Topic", "ArchivePolicy", '{"MessageRetentionPeriod":"365"}', {"MessageRetentionPeriod": 1}),
        ("SNS::Topic", "ArchivePolicy", {"MessageRetentionPeriod": 1}, ABSENT),
        ("Logs::LogGroup", "RetentionInDays", ABSENT, 30),
        ("Events::Archive", "RetentionDays", 0, 30),
        ("Redshift::Cluster", "ManualSnapshotRetentionPeriod", -1, 30),
        ("RDS::DBCluster", "BackupRetentionPeriod", 7, 0),
        ("DLM::LifecyclePolicy", "PolicyDetails", {"RetainRule": {"Count": 9}}, {"RetainRule": {"Count": 1}}),
        ("SNS::Topic", "KmsMasterKeyId", "alias/shop", ABSENT),
        ("Lambda::Url", "AuthType", "AWS_IAM", "NONE"),
        ("EC2::SecurityGroup", "SecurityGroupIngress", [], [SSH]),
        ("IAM::Role", "ManagedPolicyArns", [], ["arn:aws:iam::aws:policy/AdministratorAccess"]),
        *(
            (
                "IAM::Policy",
                "PolicyDocument",
                make_policy(effect, operator, *strong),
                make_policy(effect, operator, *weak),
            )
            for effect, operator, strong, weak in (
                ("Allow", "StringEquals", "a", "ab"),
                ("Allow", "StringNotEquals", "ab", "a"),
                ("Deny", "StringNotEquals", "a", "ab"),
            )
        ),
    ],
)
def test_only_the_weakening_update_is_a_risk(type_name: str, name: str, strong: Any, weak: Any) -> None:
    record = ResourceState(logical_id="R", resource_type=f"AWS::{type_name}", physical_id="r", properties={})
    assert classify_update(record, (name,), strong, weak)
    assert not classify_update(record, (name,), weak, strong)


@pytest.mark.parametrize(("key", "depends"), [("Team", True), ("Other", False)])
def test_changed_value_of_an_access_tag_is_matched_in_any_case(key: str, depends: bool) -> None:
    before, after = (
        [{"Key": key, "Value": value}, {"Key": "Stage", "Value": "a"}] for value in ("a", "team")
    )
    change = Difference(path=("Tags",), expected=before, live=after)
    severity = classify_change(change, "AWS::SQS::Queue", access_tags=frozenset({"team", "stage"}))
    assert (severity.rule == "C-TAGABAC") is depends


@pytest.mark.parametrize(
    ("type_name", "path", "reasons"),
    [
        ("Lambda::EventInvokeConfig", ("MaximumEventAgeInSeconds",), [LOWER_AGE]),
        ("Scheduler::Schedule", ("Target", "RetryPolicy", "MaximumEventAgeInSeconds"), [LOWER_AGE]),
        ("Lambda::EventSourceMapping", ("MaximumRecordAgeInSeconds",), [LOWER_AGE]),
        (
            "ACMPCA::CertificateAuthority",
            ("RevocationConfiguration", "CrlConfiguration", "ExpirationInDays"),
            [],
        ),
        ("Events::Archive", ("RetentionDays",), ["retention is shortened, so older data may be deleted"]),
    ],
)
def test_only_a_shorter_retention_is_said_to_delete_data(
    type_name: str, path: tuple[str, ...], reasons: list[str]
) -> None:
    record = ResourceState(logical_id="R", resource_type=f"AWS::{type_name}", physical_id="r", properties={})
    assert [risk.reason for risk in classify_update(record, path, 600, 300)] == reasons
