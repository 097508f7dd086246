"""Which other drift gets a warning, and voids an approval if it is new."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.findings import Finding
from driftwarden.severity.reverts.revert_concerns import list_interfering
from tests.support.scanners import make_record, scan_offline

AWS = "arn:aws:iam::aws:policy/"
READ = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::data/*"}
REVOKE = {
    "Effect": "Deny",
    "Action": "*",
    "Resource": "*",
    "Condition": {"DateLessThan": {"aws:TokenIssueTime": "2027-01-01T09:00:00Z"}},
}


def build_policy(name: str, *statements: Any) -> dict[str, Any]:
    return {"PolicyName": name, "PolicyDocument": {"Version": "2012-10-17", "Statement": [*statements]}}


OWN = build_policy("own", READ)
DECLARED: dict[str, dict[str, Any]] = {
    "IAM::Role": {"ManagedPolicyArns": [], "Policies": [OWN], "Tags": [], "Description": "app"},
    "Lambda::Function": {"Handler": "index.handler", "ReservedConcurrentExecutions": 5, "Tags": []},
}
TAG = {"Tags": [{"Key": "ticket", "Value": "42"}]}


def edit(resource_type: str, **edited: Any) -> list[Finding]:
    declared = DECLARED[resource_type]
    record = make_record(resource_type, declared)
    (report,) = scan_offline((record, declared | edited), strict=True, undeclared="drift")
    assert report.findings
    return [replace(finding, logical_id=resource_type) for finding in report.findings]


def attach(name: str) -> list[Finding]:
    return edit("IAM::Role", ManagedPolicyArns=[AWS + name])


@pytest.mark.parametrize(
    "edited",
    [
        pytest.param(TAG, id="tag"),
        pytest.param({"Tags": [{"Key": "password", "Value": "Blue7-Harbor-Quartz-91"}]}, id="secret tag"),
        pytest.param({"Description": "hacked"}, id="description"),
        pytest.param({"ManagedPolicyArns": [f"{AWS}AmazonSQSFullAccess"]}, id="weakening"),
        pytest.param({"ManagedPolicyArns": [f"{AWS}AWSDenyAll"]}, id="attached denial"),
        pytest.param({"ManagedPolicyArns": ["arn:aws:iam::111122223333:policy/x"]}, id="unread policy"),
        pytest.param({"Policies": [OWN, build_policy("AWSRevokeOlderSessions", REVOKE)]}, id="revoked"),
        pytest.param({"Policies": [build_policy("own", READ, REVOKE)]}, id="denial in another policy"),
        pytest.param({"PermissionsBoundary": f"{AWS}AWSDenyAll"}, id="boundary"),
    ],
)
def test_labels_weakenings_and_blocks_do_not_interfere_with_a_detach(edited: dict[str, Any]) -> None:
    assert list_interfering(attach("AmazonS3FullAccess"), edit("IAM::Role", **edited)) == []


@pytest.mark.parametrize("policies", [[], [build_policy("own", READ | {"Resource": "arn:aws:s3:::data/a"})]])
def test_lost_grant_interferes_unless_the_detached_policy_is_critical(policies: list[Any]) -> None:
    lost = edit("IAM::Role", Policies=policies)
    assert list_interfering(attach("AmazonS3FullAccess"), lost) == lost
    assert list_interfering(attach("AdministratorAccess"), lost) == []
    assert list_interfering([*attach("AdministratorAccess"), *attach("AmazonS3FullAccess")], lost) == lost


def test_linked_resource_interferes_with_a_critical_revert_unless_it_was_stopped() -> None:
    handler = edit("Lambda::Function", Handler="other.handler")
    stop = edit("Lambda::Function", ReservedConcurrentExecutions=0)
    assert list_interfering(attach("AdministratorAccess"), [*handler, *stop]) == handler


def test_all_drift_interferes_with_a_restart() -> None:
    others = edit("Lambda::Function", Handler="miner.handler", **TAG)
    assert list_interfering(edit("Lambda::Function", ReservedConcurrentExecutions=0), others) == others
