"""Reverts of IAM policies, instance profiles and access keys."""

import json
from collections.abc import Callable
from typing import Any

import boto3
import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.write.writes import apply_update
from driftwarden.scan.settings import ScanSettings
from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.iam_documents import TRUST, build_document
from tests.support.reverts.requests import stub_update
from tests.support.reverts.sandbox import REGION, Sandbox
from tests.support.scanners import make_record


@pytest.fixture
def iam(sandbox: Sandbox) -> Any:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    client = boto3.client("iam", region_name=REGION)
    for name in ("one", "two", "three"):
        client.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(TRUST))
    return client


class TestInlinePolicy:
    @pytest.fixture(autouse=True)
    def access(self, sandbox: Sandbox, iam: Any) -> None:
        self.sandbox, self.iam = sandbox, iam
        self.recorded = {
            "PolicyName": "access",
            "PolicyDocument": build_document("s3:GetObject"),
            "Roles": ["one", "two"],
        }
        for role in ("one", "two"):
            self.put(role, "s3:GetObject")
        sandbox.record("Access", "AWS::IAM::Policy", "access:one", self.recorded)

    def put(self, role: str, *actions: str) -> None:
        text = json.dumps(build_document(*actions))
        self.iam.put_role_policy(RoleName=role, PolicyName="access", PolicyDocument=text)

    def test_document_is_reverted_only_where_it_differs(self) -> None:
        self.sandbox.assert_round_trip(
            "Access", lambda: self.put("two", "s3:*"), expect=["PolicyDocument.Statement.@role/two"]
        )
        assert [(name, params["RoleName"]) for name, params in self.sandbox.calls] == [
            ("PutRolePolicy", "two")
        ]

    def test_deleted_inline_policy_is_restored(self) -> None:
        self.sandbox.assert_round_trip(
            "Access",
            lambda: self.iam.delete_role_policy(RoleName="two", PolicyName="access"),
            expect=["Roles"],
        )
        assert [(name, params["RoleName"]) for name, params in self.sandbox.calls] == [
            ("PutRolePolicy", "two")
        ]

    def test_empty_document_is_never_put(self) -> None:
        observed = {**self.sandbox.read("Access"), "PolicyDocument": {}}
        self.sandbox.record(
            "Access",
            "AWS::IAM::Policy",
            "access:one",
            {**self.recorded, "PolicyDocument": {}},
            observedProperties=observed,
        )
        assert len(self.sandbox.list_refusal_reasons()) == 1
        assert self.sandbox.plan().resources == ()

    def test_rename_is_refused(self) -> None:
        del self.recorded["PolicyName"]  # A declared name that equals the live one would not be drift.
        observed = {**self.sandbox.read("Access"), "PolicyName": "other"}
        self.sandbox.record(
            "Access", "AWS::IAM::Policy", "access:one", self.recorded, observedProperties=observed
        )
        (refusal,) = self.sandbox.plan().refused
        assert refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED


class TestManagedPolicy:
    @pytest.fixture(autouse=True)
    def create_shared_policy(self, sandbox: Sandbox, iam: Any) -> None:
        self.sandbox, self.iam = sandbox, iam
        self.arn = iam.create_policy(
            PolicyName="shared",
            PolicyDocument=json.dumps(build_document("s3:GetObject")),
            Tags=[{"Key": "team", "Value": "shop"}],
        )["Policy"]["Arn"]
        iam.attach_role_policy(RoleName="one", PolicyArn=self.arn)
        iam.create_user(UserName="clerk")
        iam.create_group(GroupName="staff")
        sandbox.record(
            "Shared", "AWS::IAM::ManagedPolicy", self.arn, {"ManagedPolicyName": "shared", "Roles": ["one"]}
        )

    def create_version(self, *actions: str) -> None:
        self.iam.create_policy_version(
            PolicyArn=self.arn, PolicyDocument=json.dumps(build_document(*actions)), SetAsDefault=True
        )

    def test_document_is_reverted_as_new_version(self) -> None:
        self.sandbox.assert_round_trip(
            "Shared", lambda: self.create_version("s3:*"), expect=["PolicyDocument.Statement"]
        )
        assert self.sandbox.list_writes() == ["CreatePolicyVersion"]

    def test_oldest_inactive_version_is_deleted_at_quota(self) -> None:
        for number in range(3):
            self.create_version(f"s3:Get{number}")
        self.iam.set_default_policy_version(PolicyArn=self.arn, VersionId="v1")
        self.sandbox.assert_round_trip(
            "Shared", lambda: self.create_version("s3:*"), expect=["PolicyDocument.Statement"]
        )
        assert self.sandbox.list_writes() == ["DeletePolicyVersion", "CreatePolicyVersion"]
        assert self.sandbox.calls[0][1]["VersionId"] == "v1"

    def test_default_version_is_never_deleted(self) -> None:
        for number in range(4):
            self.create_version(f"s3:Get{number}")
        self.sandbox.record("Shared", "AWS::IAM::ManagedPolicy", self.arn, {"Roles": ["one"]})
        self.sandbox.assert_round_trip(
            "Shared",
            lambda: self.iam.set_default_policy_version(PolicyArn=self.arn, VersionId="v1"),
            expect=["PolicyDocument.Statement"],
        )
        assert self.sandbox.calls[0] == ("DeletePolicyVersion", {"PolicyArn": self.arn, "VersionId": "v2"})

    def test_detached_role_is_reattached(self) -> None:
        self.sandbox.assert_round_trip(
            "Shared",
            lambda: self.iam.detach_role_policy(RoleName="one", PolicyArn=self.arn),
            expect=["Roles"],
        )
        assert self.sandbox.calls == [("AttachRolePolicy", {"RoleName": "one", "PolicyArn": self.arn})]

    def test_only_the_declared_one_of_two_detached_roles_is_attached_again(self) -> None:
        self.iam.attach_role_policy(RoleName="two", PolicyArn=self.arn)
        self.sandbox.record("Shared", "AWS::IAM::ManagedPolicy", self.arn, {"Roles": ["one"]})
        for name in ("one", "two"):
            self.iam.detach_role_policy(RoleName=name, PolicyArn=self.arn)

        plan = self.sandbox.plan()

        assert [change.path for change in plan.resources[0].changes] == ["Roles.one"]
        (refusal,) = plan.refused
        assert [change.path for change in refusal.changes] == ["Roles.two"]
        assert "only as its permissions boundary" in refusal.reason

    @pytest.mark.parametrize(
        "roles", [["{{resolve:ssm:gone}}"], ["***"], [{"Fn::ImportValue": "role"}], {"Ref": "Roles"}], ids=str
    )
    def test_missing_role_is_reported_but_not_attached_if_the_declared_ones_are_unknown(
        self, roles: Any
    ) -> None:
        captured = {**self.sandbox.read("Shared"), "Roles": ["one", "two"]}
        self.sandbox.record(
            "Shared", "AWS::IAM::ManagedPolicy", self.arn, {"Roles": roles}, observedProperties=captured
        )
        (reason,) = self.sandbox.list_refusal_reasons()
        assert "only as its permissions boundary" in reason
        assert self.sandbox.plan().resources == ()

    @pytest.mark.parametrize(
        "attach",
        [
            lambda t: t.iam.attach_role_policy(RoleName="three", PolicyArn=t.arn),
            lambda t: t.iam.attach_user_policy(UserName="clerk", PolicyArn=t.arn),
            lambda t: t.iam.attach_group_policy(GroupName="staff", PolicyArn=t.arn),
        ],
        ids=["role", "user", "group"],
    )
    def test_external_attachments_are_preserved(self, attach: Callable[[Any], object]) -> None:
        attach(self)
        self.create_version("s3:*")
        self.sandbox.clear_calls()
        plan = self.sandbox.plan()
        reasons = [item.cannot for removal in plan.removals for item in removal.items]
        reasons += [refusal.reason for refusal in plan.refused]
        assert any("take its permissions away from them" in reason for reason in reasons)
        self.sandbox.revert()
        assert not any(name.startswith("Detach") for name in self.sandbox.list_writes())

    @pytest.mark.parametrize(
        ("tags", "removed", "written"),
        [
            ({"new": "1"}, [], ["UntagPolicy"]),
            ({"team": "other"}, [], ["TagPolicy"]),
            ({}, ["team"], ["TagPolicy"]),
        ],
        ids=["added", "changed", "removed"],
    )
    def test_only_changed_tags_are_sent(
        self, tags: dict[str, str], removed: list[str], written: list[str]
    ) -> None:
        def edit() -> None:
            pairs = [{"Key": key, "Value": value} for key, value in tags.items()]
            self.iam.tag_policy(PolicyArn=self.arn, Tags=pairs)
            if removed:
                self.iam.untag_policy(PolicyArn=self.arn, TagKeys=removed)

        self.sandbox.assert_round_trip("Shared", edit, expect=["Tags"])
        assert self.sandbox.list_writes() == written

    @pytest.mark.parametrize(("name", "value"), [("Description", "other"), ("Path", "/other/")])
    def test_create_only_property_is_refused(self, name: str, value: str) -> None:
        observed = {**self.sandbox.read("Shared"), name: value}
        self.sandbox.record(
            "Shared", "AWS::IAM::ManagedPolicy", self.arn, {"Roles": ["one"]}, observedProperties=observed
        )
        (refusal,) = self.sandbox.plan().refused
        assert refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED
        assert self.sandbox.plan().resources == ()


class TestInstanceProfile:
    @pytest.fixture(autouse=True)
    def profile(self, sandbox: Sandbox, iam: Any) -> None:
        self.sandbox, self.iam = sandbox, iam
        iam.create_instance_profile(InstanceProfileName="web")
        iam.add_role_to_instance_profile(InstanceProfileName="web", RoleName="one")
        sandbox.record("Web", "AWS::IAM::InstanceProfile", "web", {"Roles": ["one"]})

    def test_live_role_is_removed_first(self) -> None:
        def edit() -> None:
            self.iam.remove_role_from_instance_profile(InstanceProfileName="web", RoleName="one")
            self.iam.add_role_to_instance_profile(InstanceProfileName="web", RoleName="two")

        self.sandbox.assert_round_trip("Web", edit, expect=["Roles"])
        assert [(name, params["RoleName"]) for name, params in self.sandbox.calls] == [
            ("RemoveRoleFromInstanceProfile", "two"),
            ("AddRoleToInstanceProfile", "one"),
        ]

    def test_removed_role_is_restored(self) -> None:
        self.sandbox.assert_round_trip(
            "Web",
            lambda: self.iam.remove_role_from_instance_profile(InstanceProfileName="web", RoleName="one"),
            expect=["Roles"],
        )
        assert self.sandbox.list_writes() == ["AddRoleToInstanceProfile"]


PROFILE_RESPONSES = {
    "GetInstanceProfile": {
        "InstanceProfile": {"InstanceProfileName": "web", "Path": "/", "Roles": [{"RoleName": "two"}]}
    }
}


def test_profile_keeps_role_when_baseline_role_is_deleted() -> None:
    responses = {**PROFILE_RESPONSES, "GetRole": build_client_error("NoSuchEntity", "GetRole")}
    record = make_record("IAM::InstanceProfile", physical_id="web")
    with stub_update(record, responses, {"Roles": ["one"]}) as (update, requests):
        with pytest.raises(UpdateFailed, match="does not exist any more"):
            apply_update(update)
        assert requests == []


def test_profile_rolls_back_when_adding_role_fails() -> None:
    refused: list[Any] = [build_client_error("AccessDenied", "AddRoleToInstanceProfile"), {}]
    responses = {**PROFILE_RESPONSES, "AddRoleToInstanceProfile": refused}
    record = make_record("IAM::InstanceProfile", physical_id="web")
    with stub_update(record, responses, {"Roles": ["one"]}) as (update, requests):
        with pytest.raises(UpdateFailed, match="AccessDenied"):
            apply_update(update)
        assert [(name, params["RoleName"]) for name, params in requests] == [
            ("RemoveRoleFromInstanceProfile", "two"),
            ("AddRoleToInstanceProfile", "one"),
            ("AddRoleToInstanceProfile", "two"),
        ]


class TestAccessKey:
    @pytest.fixture(autouse=True)
    def key(self, sandbox: Sandbox, iam: Any) -> None:
        self.sandbox, self.iam = sandbox, iam
        iam.create_user(UserName="robot")
        self.id = iam.create_access_key(UserName="robot")["AccessKey"]["AccessKeyId"]

    def set_status(self, status: str) -> None:
        self.iam.update_access_key(UserName="robot", AccessKeyId=self.id, Status=status)

    def test_deactivated_key_is_never_reactivated(self) -> None:
        self.sandbox.record("Key", "AWS::IAM::AccessKey", self.id, {"UserName": "robot", "Status": "Active"})
        self.set_status("Inactive")
        self.sandbox.clear_calls()
        (refusal,) = self.sandbox.plan().refused
        assert refusal.kind is RefusalKind.REFUSED
        assert self.sandbox.revert() == []
        assert self.sandbox.calls == []

    def test_activated_key_is_deactivated(self) -> None:
        self.set_status("Inactive")
        self.sandbox.record(
            "Key", "AWS::IAM::AccessKey", self.id, {"UserName": "robot", "Status": "Inactive"}
        )
        self.sandbox.assert_round_trip("Key", lambda: self.set_status("Active"), expect=["Status"])
        assert self.sandbox.calls == [
            ("UpdateAccessKey", {"UserName": "robot", "AccessKeyId": self.id, "Status": "Inactive"})
        ]
