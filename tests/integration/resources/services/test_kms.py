"""Reverts of KMS keys and aliases."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, Sandbox
from tests.support.scanners import make_record

TAGS = [{"TagKey": "team", "TagValue": "shop"}, {"TagKey": "cost", "TagValue": "7"}]
POLICY = {
    "Version": "2012-10-17",
    "Statement": [
        {
            "Sid": "Root",
            "Effect": "Allow",
            "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"},
            "Action": "kms:*",
            "Resource": "*",
        }
    ],
}


class KeyFixture:
    """The key under test."""

    def __init__(self, sandbox: Sandbox, *, rotates: bool = False, enabled: bool = True) -> None:
        self.sandbox = sandbox
        self.kms = sandbox.client("kms")
        created = self.kms.create_key(Description="orders", Policy=json.dumps(POLICY), Tags=TAGS)
        self.id = str(created["KeyMetadata"]["KeyId"])
        if rotates:
            self.kms.enable_key_rotation(KeyId=self.id, RotationPeriodInDays=180)
        if not enabled:
            self.kms.disable_key(KeyId=self.id)
        declared = {"Description": "orders", "KeyPolicy": POLICY} | ({} if enabled else {"Enabled": False})
        sandbox.record("Key", "AWS::KMS::Key", self.id, declared)

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.sandbox.assert_round_trip("Key", edit, expect=expect)


@pytest.fixture
def key(sandbox: Sandbox) -> KeyFixture:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return KeyFixture(sandbox)


def test_changed_description_is_reverted(key: KeyFixture) -> None:
    sent = key.assert_round_trip(
        lambda: key.kms.update_key_description(KeyId=key.id, Description="x"), "Description"
    )
    assert sent == [("UpdateKeyDescription", {"KeyId": key.id, "Description": "orders"})]


def test_policy_is_reverted_with_lockout_check_on(key: KeyFixture) -> None:
    opened = {**POLICY, "Statement": [{**POLICY["Statement"][0], "Principal": "*"}]}  # type: ignore[dict-item]
    ((operation, params),) = key.assert_round_trip(
        lambda: key.kms.put_key_policy(KeyId=key.id, PolicyName="default", Policy=json.dumps(opened)),
        "KeyPolicy.Statement",
    )
    assert operation == "PutKeyPolicy"
    assert json.loads(params["Policy"]) == POLICY
    assert set(params) == {"KeyId", "PolicyName", "Policy"}


@pytest.mark.parametrize("empty_value", [{}, ""])
def test_empty_policy_is_never_planned(sandbox: Sandbox, empty_value: Any) -> None:
    key = KeyFixture(sandbox)
    observed = {**sandbox.read("Key"), "KeyPolicy": empty_value}
    sandbox.record("Key", "AWS::KMS::Key", key.id, {"KeyPolicy": empty_value}, observedProperties=observed)
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    sandbox.clear_calls()
    sandbox.revert()
    assert sandbox.calls == []
    assert [refusal.kind for refusal in sandbox.plan().refused] == [RefusalKind.UPDATE_NOT_SUPPORTED]


def test_rotation_is_disabled(key: KeyFixture) -> None:
    ((operation, params),) = key.assert_round_trip(
        lambda: key.kms.enable_key_rotation(KeyId=key.id), "EnableKeyRotation"
    )
    assert (operation, params) == ("DisableKeyRotation", {"KeyId": key.id})


def build_responses(*, spec: str = "SYMMETRIC_DEFAULT", **rotation: Any) -> dict[str, Any]:
    return {
        "DescribeKey": {"KeyMetadata": {"KeyId": "k1", "KeySpec": spec, "Enabled": True}},
        "GetKeyPolicy": {"Policy": json.dumps(POLICY)},
        "GetKeyRotationStatus": rotation,
        "ListResourceTags": {"Tags": []},
    }


RECORD = make_record("KMS::Key", physical_id="k1")


def test_rotation_is_reenabled(sandbox: Sandbox) -> None:
    key = KeyFixture(sandbox, rotates=True)
    ((operation, _),) = key.assert_round_trip(
        lambda: key.kms.disable_key_rotation(KeyId=key.id), "EnableKeyRotation"
    )
    assert operation == "EnableKeyRotation"


def test_rotation_is_enabled_with_period() -> None:
    desired = {"EnableKeyRotation": True, "RotationPeriodInDays": 180}
    requests = capture_writes(RECORD, build_responses(KeyRotationEnabled=False), desired)
    assert requests == [("EnableKeyRotation", {"KeyId": "k1", "RotationPeriodInDays": 180})]


def test_changed_period_alone_is_sent() -> None:
    live_responses = build_responses(KeyRotationEnabled=True, RotationPeriodInDays=90)
    requests = capture_writes(RECORD, live_responses, {"RotationPeriodInDays": 180})
    assert requests == [("EnableKeyRotation", {"KeyId": "k1", "RotationPeriodInDays": 180})]


def test_period_alone_does_not_enable_rotation() -> None:
    assert (
        capture_writes(RECORD, build_responses(KeyRotationEnabled=False), {"RotationPeriodInDays": 180}) == []
    )


def test_key_is_enabled_first(key: KeyFixture) -> None:
    def edit() -> None:
        key.kms.update_key_description(KeyId=key.id, Description="x")
        key.kms.disable_key(KeyId=key.id)

    sent = key.assert_round_trip(edit, "Description", "Enabled")
    assert [name for name, _ in sent] == ["EnableKey", "UpdateKeyDescription"]


def test_key_is_disabled_last_with_warning(sandbox: Sandbox) -> None:
    key = KeyFixture(sandbox, enabled=False)

    def edit() -> None:
        key.kms.enable_key(KeyId=key.id)
        key.kms.update_key_description(KeyId=key.id, Description="x")

    sent = key.assert_round_trip(edit, "Description", "Enabled")
    assert [name for name, _ in sent] == ["UpdateKeyDescription", "DisableKey"]
    edit()
    assert any("the key is disabled" in text for text in sandbox.list_warnings())


@pytest.mark.parametrize(
    ("edit", "written"),
    [
        (
            lambda k: k.kms.tag_resource(KeyId=k.id, Tags=[{"TagKey": "x", "TagValue": "1"}]),
            ["UntagResource"],
        ),
        (
            lambda k: k.kms.tag_resource(KeyId=k.id, Tags=[{"TagKey": "team", "TagValue": "x"}]),
            ["TagResource"],
        ),
        (lambda k: k.kms.untag_resource(KeyId=k.id, TagKeys=["cost"]), ["TagResource"]),
    ],
    ids=["added", "changed", "removed"],
)
def test_only_changed_tags_are_sent(
    key: KeyFixture, edit: Callable[[KeyFixture], object], written: list[str]
) -> None:
    assert [name for name, _ in key.assert_round_trip(lambda: edit(key), "Tags")] == written


def test_create_only_property_is_not_sent() -> None:
    assert capture_writes(RECORD, build_responses(spec="RSA_2048"), {"KeySpec": "RSA_4096"}) == []


def test_alias_target_is_reverted(sandbox: Sandbox) -> None:
    kms = sandbox.client("kms")
    first, second = (kms.create_key()["KeyMetadata"]["KeyId"] for _ in range(2))
    kms.create_alias(AliasName="alias/shop", TargetKeyId=first)
    sandbox.record(
        "Alias", "AWS::KMS::Alias", "alias/shop", {"AliasName": "alias/shop", "TargetKeyId": first}
    )
    sent = sandbox.assert_round_trip(
        "Alias",
        lambda: kms.update_alias(AliasName="alias/shop", TargetKeyId=second),
        expect=["TargetKeyId"],
    )
    assert sent == [("UpdateAlias", {"AliasName": "alias/shop", "TargetKeyId": first})]
