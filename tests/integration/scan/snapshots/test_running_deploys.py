"""A running deploy does not turn a value that the last scan found correct into a finding."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from tests.support.cloudformation.account import TRUST, Account
from tests.support.cloudformation.deployments import Bastion, list_critical, start_update

Scanner = Callable[[], list[Any]]
SECRET = "quince9lantern4maple"


@pytest.fixture
def bastion(account: Account, run_scanner: Scanner) -> Bastion:
    group = Bastion(account)
    assert run_scanner() == []
    return group


def test_port_that_is_being_closed_is_a_gap_but_an_opened_port_alerts(
    account: Account, run_scanner: Scanner, bastion: Bastion
) -> None:
    start_update(account, bastion.declare(443))
    assert run_scanner() == []
    stored = account.read_bucket("reports")
    assert ("had no drift before the update" in stored, "P-SG-ADMIN" in stored) == (True, False)
    bastion.open(3389)
    (path,) = list_critical(run_scanner())
    assert "3389" in path


def test_old_value_alerts_once_the_deploy_has_succeeded(
    account: Account, run_scanner: Scanner, bastion: Bastion
) -> None:
    stack = start_update(account, bastion.declare(443))
    run_scanner()
    stack.set_status("UPDATE_COMPLETE")
    assert len(list_critical(run_scanner())) == 1


@pytest.mark.parametrize(
    ("status", "alerts"), [("UPDATE_IN_PROGRESS", 1), ("UPDATE_ROLLBACK_IN_PROGRESS", 0)]
)
def test_old_value_of_an_updated_resource_is_an_edit_unless_it_was_rolled_back(
    account: Account, run_scanner: Scanner, bastion: Bastion, status: str, alerts: int
) -> None:
    account.cfn.deploy("Shop", bastion.declare(443)).set_status(status)
    assert len(list_critical(run_scanner())) == alerts


def test_value_that_was_a_finding_stays_one(account: Account, run_scanner: Scanner, bastion: Bastion) -> None:
    bastion.open(3389)
    run_scanner()
    start_update(account, bastion.declare(443))
    run_scanner()
    s3 = account.client("s3")
    (latest,) = s3.list_objects_v2(Bucket="reports", Prefix="latest/")["Contents"]
    (finding,) = json.load(s3.get_object(Bucket="reports", Key=latest["Key"])["Body"])["findings"]
    assert "3389" in finding["path"]


def test_trust_policy_that_is_being_narrowed_alerts_only_for_an_edit(
    account: Account, run_scanner: Scanner
) -> None:
    def trust(*accounts: str) -> Any:
        principal = {"AWS": [f"arn:aws:iam::{name}:root" for name in accounts]}
        return TRUST | {
            "Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": principal}]
        }

    def declare(*accounts: str) -> dict[str, Any]:
        return {"Role": ("AWS::IAM::Role", "worker", {"AssumeRolePolicyDocument": trust(*accounts)})}

    def scan(*accounts: str) -> list[str]:
        document = json.dumps(trust(*accounts))
        account.client("iam").update_assume_role_policy(RoleName="worker", PolicyDocument=document)
        return list_critical(run_scanner())

    own, vendor, attacker = "123456789012", "444455556666", "999900001111"
    account.create_role()
    account.cfn.deploy("Shop", declare(own, vendor))
    assert scan(own, vendor) == []
    start_update(account, declare(own))
    assert (scan(vendor, own), len(scan(own, attacker))) == ([], 1)


def test_child_that_is_being_removed_is_not_an_addition(account: Account, run_scanner: Scanner) -> None:
    def set_policy(action: str) -> Any:
        grant = {"Effect": "Allow", "Principal": "*", "Action": action, "Resource": "arn:aws:s3:::site/*"}
        document = {"Version": "2012-10-17", "Statement": [grant]}
        account.client("s3").put_bucket_policy(Bucket="site", Policy=json.dumps(document))
        return document

    account.client("s3").create_bucket(Bucket="site")
    bucket: dict[str, Any] = {"Site": ("AWS::S3::Bucket", "site", {})}
    policy = {"Bucket": "site", "PolicyDocument": set_policy("s3:GetObject")}
    account.cfn.deploy("Shop", bucket | {"Policy": ("AWS::S3::BucketPolicy", "site", policy)})
    assert run_scanner() == []
    start_update(account, bucket)
    assert run_scanner() == []
    set_policy("s3:PutObject")
    assert len(list_critical(run_scanner())) == 1


def test_inline_policy_that_is_being_removed_alerts_only_on_another_role(
    account: Account, run_scanner: Scanner
) -> None:
    iam, admin = account.client("iam"), {"Effect": "Allow", "Action": "*", "Resource": "*"}
    document = {"Version": "2012-10-17", "Statement": [admin]}
    roles: dict[str, Any] = {
        name: ("AWS::IAM::Role", name, {"AssumeRolePolicyDocument": TRUST}) for name in "AB"
    }
    for name in roles:
        iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(TRUST))
    iam.put_role_policy(RoleName="A", PolicyName="admin", PolicyDocument=json.dumps(document))
    policy = {"PolicyName": "admin", "Roles": ["A"], "PolicyDocument": document}
    account.cfn.deploy("Shop", roles | {"Policy": ("AWS::IAM::Policy", "admin", policy)})
    assert run_scanner() == []
    start_update(account, roles)
    assert run_scanner() == []
    iam.put_role_policy(RoleName="B", PolicyName="admin", PolicyDocument=json.dumps(document))
    assert list_critical(run_scanner()) == ["Policies.admin"]


def test_secret_gets_no_hash(account: Account, run_scanner: Scanner) -> None:
    def read_hashes(password: str) -> Any:
        account.set_variables(DB_PASSWORD=password)
        stack.template["Resources"]["Worker"]["Properties"]["Environment"] = {
            "Variables": {"DB_PASSWORD": password}
        }
        run_scanner()
        s3 = account.client("s3")
        key = s3.list_objects_v2(Bucket="reports", Prefix="snapshots/")["Contents"][0]["Key"]
        snapshot = json.load(s3.get_object(Bucket="reports", Key=key)["Body"])
        return snapshot["resources"]["Worker"]["correctValues"]

    stack = account.deploy_function({}, {"DB_PASSWORD": SECRET})
    assert read_hashes(SECRET) == read_hashes(f"{SECRET}2") != {}
