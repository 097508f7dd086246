"""Reverts of IAM roles, users and groups."""

import json
from collections.abc import Callable
from typing import Any

import boto3
import pytest

from driftwarden.core.model import ResourceState
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.scan.settings import ScanSettings
from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.iam_documents import TRUST, build_document
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import REGION, Sandbox
from tests.support.scanners import make_record


def build_policy(name: str, *actions: str) -> dict[str, Any]:
    return {"PolicyName": name, "PolicyDocument": build_document(*actions)}


@pytest.fixture
def iam(sandbox: Sandbox) -> Any:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return boto3.client("iam", region_name=REGION)


@pytest.fixture
def create_managed_policy(iam: Any) -> Callable[[str], str]:
    """Return a function that creates a managed policy and returns its ARN."""

    def make(name: str) -> str:
        arn: str = iam.create_policy(
            PolicyName=name, PolicyDocument=json.dumps(build_document("s3:GetObject"))
        )["Policy"]["Arn"]
        return arn

    return make


class TestRole:
    @pytest.fixture(autouse=True)
    def worker(self, sandbox: Sandbox, iam: Any, create_managed_policy: Callable[[str], str]) -> None:
        self.sandbox, self.iam = sandbox, iam
        self.bound, self.read, self.write, self.other = map(
            create_managed_policy, ("bound", "read", "write", "other")
        )
        iam.create_role(
            RoleName="worker",
            AssumeRolePolicyDocument=json.dumps(TRUST),
            Description="works",
            MaxSessionDuration=7200,
            PermissionsBoundary=self.bound,
            Tags=[{"Key": "team", "Value": "shop"}, {"Key": "tier", "Value": "1"}],
        )
        for arn in (self.read, self.write):
            iam.attach_role_policy(RoleName="worker", PolicyArn=arn)
        policies = [build_policy("logs", "logs:PutLogEvents"), build_policy("queue", "sqs:SendMessage")]
        for inline in policies:
            self.put(inline)
        self.template = {
            "RoleName": "worker",
            "ManagedPolicyArns": [self.read, self.write],
            "Policies": policies,
        }
        sandbox.record("Worker", "AWS::IAM::Role", "worker", self.template)

    def put(self, inline: dict[str, Any]) -> None:
        self.iam.put_role_policy(
            RoleName="worker",
            PolicyName=inline["PolicyName"],
            PolicyDocument=json.dumps(inline["PolicyDocument"]),
        )

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        self.sandbox.assert_round_trip("Worker", edit, expect=expect)
        return self.sandbox.calls

    def test_description_and_session_duration_use_separate_operations(self) -> None:
        """UpdateRole resets MaxSessionDuration when it is omitted."""
        calls = self.assert_round_trip(
            lambda: self.iam.update_role(RoleName="worker", Description="x", MaxSessionDuration=7200),
            "Description",
        )
        assert calls == [("UpdateRoleDescription", {"RoleName": "worker", "Description": "works"})]
        calls = self.assert_round_trip(
            lambda: self.iam.update_role(RoleName="worker", Description="works", MaxSessionDuration=3600),
            "MaxSessionDuration",
        )
        desired = {"RoleName": "worker", "MaxSessionDuration": 7200, "Description": "works"}
        assert calls == [("UpdateRole", desired)]

    def test_trust_policy_is_narrowed_without_a_warning(self) -> None:
        opened = {**TRUST, "Statement": [{**TRUST["Statement"][0], "Principal": {"AWS": "*"}}]}  # type: ignore[dict-item]

        def edit() -> None:
            self.iam.update_assume_role_policy(RoleName="worker", PolicyDocument=json.dumps(opened))

        calls = self.assert_round_trip(edit, "AssumeRolePolicyDocument.Statement")
        assert [name for name, _ in calls] == ["UpdateAssumeRolePolicy"]
        edit()
        (step,) = self.sandbox.plan().resources
        assert self.sandbox.list_warnings() == []
        assert step.changes[0].effects == ("the set of principals that can assume the role changes",)

    def test_removed_boundary_is_restored(self) -> None:
        self.assert_round_trip(
            lambda: self.iam.delete_role_permissions_boundary(RoleName="worker"), "PermissionsBoundary"
        )
        assert self.sandbox.list_writes() == ["PutRolePermissionsBoundary"]

    def test_changed_boundary_is_reverted(self) -> None:
        calls = self.assert_round_trip(
            lambda: self.iam.put_role_permissions_boundary(RoleName="worker", PermissionsBoundary=self.other),
            "PermissionsBoundary",
        )
        assert [name for name, _ in calls] == ["PutRolePermissionsBoundary"]

    def test_added_boundary_is_deleted_with_warning(self) -> None:
        self.iam.delete_role_permissions_boundary(RoleName="worker")
        self.sandbox.record("Worker", "AWS::IAM::Role", "worker", self.template)

        def edit() -> None:
            self.iam.put_role_permissions_boundary(RoleName="worker", PermissionsBoundary=self.bound)

        calls = self.assert_round_trip(edit, "PermissionsBoundary")
        assert [name for name, _ in calls] == ["DeleteRolePermissionsBoundary"]
        edit()
        assert "removing the boundary grants" in self.sandbox.list_warnings()[0]

    def test_policies_are_attached_before_detaching(self) -> None:
        def edit() -> None:
            self.iam.detach_role_policy(RoleName="worker", PolicyArn=self.read)
            self.iam.attach_role_policy(RoleName="worker", PolicyArn=self.other)

        calls = self.assert_round_trip(edit, "ManagedPolicyArns")
        assert calls == [
            ("AttachRolePolicy", {"RoleName": "worker", "PolicyArn": self.read}),
            ("DetachRolePolicy", {"RoleName": "worker", "PolicyArn": self.other}),
        ]

    def test_only_changed_inline_policies_are_sent(self) -> None:
        def edit() -> None:
            self.put(build_policy("logs", "*"))
            self.put(build_policy("admin", "*"))

        calls = self.assert_round_trip(edit, "Policies")
        assert [(name, params["PolicyName"]) for name, params in calls] == [
            ("PutRolePolicy", "logs"),
            ("DeleteRolePolicy", "admin"),
        ]

    def test_deleted_inline_policy_is_restored(self) -> None:
        calls = self.assert_round_trip(
            lambda: self.iam.delete_role_policy(RoleName="worker", PolicyName="queue"), "Policies"
        )
        assert [(name, params["PolicyName"]) for name, params in calls] == [("PutRolePolicy", "queue")]

    @pytest.mark.parametrize(
        ("tags", "removed", "written"),
        [
            ({"new": "1"}, [], ["UntagRole"]),
            ({"team": "other"}, [], ["TagRole"]),
            ({}, ["tier"], ["TagRole"]),
        ],
        ids=["added", "changed", "removed"],
    )
    def test_only_changed_tags_are_sent(
        self, tags: dict[str, str], removed: list[str], written: list[str]
    ) -> None:
        def edit() -> None:
            self.iam.tag_role(RoleName="worker", Tags=[{"Key": k, "Value": v} for k, v in tags.items()])
            if removed:
                self.iam.untag_role(RoleName="worker", TagKeys=removed)

        calls = self.assert_round_trip(edit, "Tags")
        assert [name for name, _ in calls] == written

    def test_sibling_policies_are_preserved(self) -> None:
        owned = build_policy("owned", "s3:PutObject")
        self.sandbox.record(
            "Owned", "AWS::IAM::Policy", "owned:worker", {**owned, "Roles": ["worker"]}, observed=False
        )
        self.sandbox.record(
            "Shared", "AWS::IAM::ManagedPolicy", self.other, {"Roles": ["worker"]}, observed=False
        )
        self.put(owned)
        self.iam.attach_role_policy(RoleName="worker", PolicyArn=self.other)
        assert "Worker" not in self.sandbox.find_drift()

        self.put(build_policy("logs", "*"))
        self.iam.detach_role_policy(RoleName="worker", PolicyArn=self.read)
        assert self.sandbox.find_drift()["Worker"] == ["ManagedPolicyArns", "Policies"]
        self.sandbox.clear_calls()
        self.sandbox.revert()
        assert [(name, params.get("PolicyName")) for name, params in self.sandbox.calls] == [
            ("AttachRolePolicy", None),
            ("PutRolePolicy", "logs"),
        ]
        assert self.iam.get_role_policy(RoleName="worker", PolicyName="owned")

    def test_path_is_refused_and_description_is_reverted(self) -> None:
        observed = {**self.sandbox.read("Worker"), "Path": "/elsewhere/", "Description": "other"}
        self.sandbox.record("Worker", "AWS::IAM::Role", "worker", self.template, observedProperties=observed)
        (refusal,) = self.sandbox.plan().refused
        assert refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED
        self.sandbox.clear_calls()
        (result,) = self.sandbox.revert()
        assert result.status is RevertStatus.REVERTED
        assert self.sandbox.list_writes() == ["UpdateRoleDescription"]
        assert self.sandbox.find_drift() == {"Worker": ["Path"]}


ROLE_RESPONSES = {
    "GetRole": {"Role": {"RoleName": "worker", "MaxSessionDuration": 3600, "Path": "/"}},
    "ListAttachedRolePolicies": {"AttachedPolicies": [{"PolicyArn": "arn:aws:iam::aws:policy/Old"}]},
    "ListRolePolicies": {"PolicyNames": []},
}


def test_policy_is_detached_first_at_quota() -> None:
    full: list[Any] = [build_client_error("LimitExceeded", "AttachRolePolicy"), {}]
    requests = capture_writes(
        make_record("IAM::Role", physical_id="worker"),
        {**ROLE_RESPONSES, "AttachRolePolicy": full},
        {"ManagedPolicyArns": ["arn:aws:iam::aws:policy/New"]},
    )
    assert [name for name, _ in requests] == ["AttachRolePolicy", "DetachRolePolicy", "AttachRolePolicy"]


def test_default_session_duration_is_sent_explicitly() -> None:
    requests = capture_writes(
        make_record("IAM::Role", physical_id="worker"),
        ROLE_RESPONSES,
        {"Description": "", "MaxSessionDuration": None},
    )
    assert requests == [
        ("UpdateRole", {"RoleName": "worker", "MaxSessionDuration": 3600}),
        ("UpdateRoleDescription", {"RoleName": "worker", "Description": ""}),
    ]


def test_sibling_policy_in_baseline_is_not_written() -> None:
    role = make_record("IAM::Role", physical_id="worker")
    owner = ResourceState(
        logical_id="Owner",
        resource_type="AWS::IAM::Policy",
        physical_id="owned:worker",
        properties={**build_policy("owned", "s3:*"), "Roles": ["worker"]},
    )
    requests = capture_writes(
        role,
        ROLE_RESPONSES,
        {"Policies": [build_policy("owned", "s3:GetObject"), build_policy("own", "sqs:*")]},
        siblings={role.logical_id: role, "Owner": owner},
    )
    assert [params["PolicyName"] for _, params in requests] == ["own"]


class TestUser:
    @pytest.fixture(autouse=True)
    def create_user(self, sandbox: Sandbox, iam: Any, create_managed_policy: Callable[[str], str]) -> None:
        self.sandbox, self.iam = sandbox, iam
        self.bound, self.read, self.other = map(create_managed_policy, ("bound", "read", "other"))
        iam.create_user(UserName="clerk", PermissionsBoundary=self.bound)
        for group in ("staff", "guests", "additions"):
            iam.create_group(GroupName=group)
        iam.add_user_to_group(UserName="clerk", GroupName="staff")
        iam.attach_user_policy(UserName="clerk", PolicyArn=self.read)
        self.put(inline := build_policy("own", "s3:GetObject"))
        attached = {"Groups": ["staff"], "ManagedPolicyArns": [self.read], "Policies": [inline]}
        sandbox.record("Clerk", "AWS::IAM::User", "clerk", {"UserName": "clerk", **attached})

    def put(self, inline: dict[str, Any]) -> None:
        text = json.dumps(inline["PolicyDocument"])
        self.iam.put_user_policy(UserName="clerk", PolicyName=inline["PolicyName"], PolicyDocument=text)

    @pytest.mark.sampled(2)
    @pytest.mark.parametrize(
        ("edit", "path", "written"),
        [
            (
                lambda t: t.iam.attach_user_policy(UserName="clerk", PolicyArn=t.other),
                "ManagedPolicyArns",
                ["DetachUserPolicy"],
            ),
            (
                lambda t: t.iam.detach_user_policy(UserName="clerk", PolicyArn=t.read),
                "ManagedPolicyArns",
                ["AttachUserPolicy"],
            ),
            (
                lambda t: t.iam.add_user_to_group(UserName="clerk", GroupName="guests"),
                "Groups",
                ["RemoveUserFromGroup"],
            ),
            (
                lambda t: t.iam.remove_user_from_group(UserName="clerk", GroupName="staff"),
                "Groups",
                ["AddUserToGroup"],
            ),
            (lambda t: t.put(build_policy("own", "*")), "Policies", ["PutUserPolicy"]),
            (lambda t: t.put(build_policy("admin", "*")), "Policies", ["DeleteUserPolicy"]),
            (
                lambda t: t.iam.delete_user_policy(UserName="clerk", PolicyName="own"),
                "Policies",
                ["PutUserPolicy"],
            ),
        ],
    )
    def test_only_difference_is_sent(
        self, edit: Callable[[Any], object], path: str, written: list[str]
    ) -> None:
        self.sandbox.assert_round_trip("Clerk", lambda: edit(self), expect=[path])
        assert self.sandbox.list_writes() == written

    def test_sibling_membership_is_preserved(self) -> None:
        self.sandbox.record(
            "Addition",
            "AWS::IAM::UserToGroupAddition",
            "addition",
            {"GroupName": "additions", "Users": ["clerk"]},
            observed=False,
        )
        self.iam.add_user_to_group(UserName="clerk", GroupName="additions")
        self.iam.add_user_to_group(UserName="clerk", GroupName="guests")
        self.sandbox.clear_calls()
        self.sandbox.revert()
        assert self.sandbox.calls == [("RemoveUserFromGroup", {"UserName": "clerk", "GroupName": "guests"})]

    def test_path_is_refused(self) -> None:
        self.iam.update_user(UserName="clerk", NewPath="/moved/")
        (refusal,) = self.sandbox.plan().refused
        assert refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED


BOUNDARY, OTHER = (f"arn:aws:iam::123456789012:policy/{name}" for name in ("bound", "other"))


@pytest.mark.parametrize(
    ("live", "desired", "expected"),
    [
        (
            "",
            BOUNDARY,
            ("PutUserPermissionsBoundary", {"UserName": "clerk", "PermissionsBoundary": BOUNDARY}),
        ),
        (
            OTHER,
            BOUNDARY,
            ("PutUserPermissionsBoundary", {"UserName": "clerk", "PermissionsBoundary": BOUNDARY}),
        ),
        (OTHER, "", ("DeleteUserPermissionsBoundary", {"UserName": "clerk"})),
    ],
    ids=["removed", "changed", "added"],
)
def test_user_boundary_is_reverted(live: str, desired: str, expected: tuple[str, Any]) -> None:
    boundary = {"PermissionsBoundary": {"PermissionsBoundaryArn": live}} if live else {}
    responses = {
        "GetUser": {"User": {"UserName": "clerk", "Path": "/", **boundary}},
        "ListAttachedUserPolicies": {"AttachedPolicies": []},
        "ListGroupsForUser": {"Groups": []},
        "ListUserPolicies": {"PolicyNames": []},
    }
    requests = capture_writes(
        make_record("IAM::User", physical_id="clerk"), responses, {"PermissionsBoundary": desired}
    )
    assert requests == [expected]


class TestGroup:
    @pytest.fixture(autouse=True)
    def create_group(self, sandbox: Sandbox, iam: Any, create_managed_policy: Callable[[str], str]) -> None:
        self.sandbox, self.iam = sandbox, iam
        self.read, self.other = map(create_managed_policy, ("read", "other"))
        iam.create_group(GroupName="staff")
        iam.attach_group_policy(GroupName="staff", PolicyArn=self.read)
        self.put(inline := build_policy("own", "s3:GetObject"))
        template = {"GroupName": "staff", "ManagedPolicyArns": [self.read], "Policies": [inline]}
        sandbox.record("Staff", "AWS::IAM::Group", "staff", template)

    def put(self, inline: dict[str, Any]) -> None:
        text = json.dumps(inline["PolicyDocument"])
        self.iam.put_group_policy(GroupName="staff", PolicyName=inline["PolicyName"], PolicyDocument=text)

    @pytest.mark.parametrize(
        ("edit", "path", "written"),
        [
            (
                lambda t: t.iam.attach_group_policy(GroupName="staff", PolicyArn=t.other),
                "ManagedPolicyArns",
                ["DetachGroupPolicy"],
            ),
            (
                lambda t: t.iam.detach_group_policy(GroupName="staff", PolicyArn=t.read),
                "ManagedPolicyArns",
                ["AttachGroupPolicy"],
            ),
            (lambda t: t.put(build_policy("own", "*")), "Policies", ["PutGroupPolicy"]),
            (lambda t: t.put(build_policy("admin", "*")), "Policies", ["DeleteGroupPolicy"]),
            (
                lambda t: t.iam.delete_group_policy(GroupName="staff", PolicyName="own"),
                "Policies",
                ["PutGroupPolicy"],
            ),
        ],
    )
    def test_only_difference_is_sent(
        self, edit: Callable[[Any], object], path: str, written: list[str]
    ) -> None:
        self.sandbox.assert_round_trip("Staff", lambda: edit(self), expect=[path])
        assert self.sandbox.list_writes() == written
