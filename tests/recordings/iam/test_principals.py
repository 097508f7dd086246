"""Readers for IAM roles, users and groups."""

from __future__ import annotations

from typing import Any

import pytest
from botocore.exceptions import ClientError

from tests.recordings.conftest import Answers, Read, live, record_of, unreadable

ALLOW = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}


def policy(name: str) -> dict[str, Any]:
    return {"PolicyName": name, "PolicyDocument": ALLOW}


@pytest.fixture
def role(answers: Answers) -> Answers:
    """A role with two inline policies and one attached."""
    answers["iam:GetRole"] = {
        "Role": {
            "RoleName": "app",
            "Path": "/",
            "Arn": "arn:aws:iam::111122223333:role/app",
            "MaxSessionDuration": 3600,
            "AssumeRolePolicyDocument": ALLOW,
            "PermissionsBoundary": {"PermissionsBoundaryArn": "arn:aws:iam::aws:policy/Boundary"},
        }
    }
    answers["iam:ListAttachedRolePolicies"] = {
        "AttachedPolicies": [{"PolicyName": "Read", "PolicyArn": "arn:aws:iam::aws:policy/Read"}]
    }
    answers["iam:ListRolePolicies"] = {"PolicyNames": ["write", "admin"]}
    answers["iam:GetRolePolicy"] = lambda params: {"RoleName": "app", **policy(params["PolicyName"])}
    answers["iam:ListRoleTags"] = {
        "Tags": [
            {"Key": "team", "Value": "red"},
            {"Key": "aws:cdk:path", "Value": "x"},
            {"Key": "Env", "Value": "p"},
        ]
    }
    return answers


def test_role_reads_back_in_cloudformation_shape(role: Answers, read: Read) -> None:
    assert live(read("AWS::IAM::Role", "app")) == {
        "RoleName": "app",
        "Path": "/",
        "MaxSessionDuration": 3600,
        "Description": "",
        "PermissionsBoundary": "arn:aws:iam::aws:policy/Boundary",
        "AssumeRolePolicyDocument": ALLOW,
        "ManagedPolicyArns": ["arn:aws:iam::aws:policy/Read"],
        "Policies": [policy("admin"), policy("write")],
        "Tags": [{"Key": "Env", "Value": "p"}, {"Key": "team", "Value": "red"}],
    }


def test_inline_policies_follow_template_order(role: Answers, read: Read) -> None:
    role["iam:ListRolePolicies"] = {"PolicyNames": ["z-new", "a-new", "first", "second"]}
    template = {"Policies": [policy("second"), policy("removed"), policy("first")]}
    names = [p["PolicyName"] for p in live(read("AWS::IAM::Role", "app", template))["Policies"]]
    assert names == ["second", "first", "a-new", "z-new"]


def test_sibling_policy_is_excluded(role: Answers, read: Read) -> None:
    siblings = {
        "Grant": record_of(
            "Grant", "AWS::IAM::Policy", "write:app", {"PolicyName": "write", "Roles": ["app"]}
        ),
        "Other": record_of(
            "Other", "AWS::IAM::Policy", "admin:x", {"PolicyName": "admin", "Roles": ["other"]}
        ),
    }
    assert live(read("AWS::IAM::Role", "app", {}, siblings))["Policies"] == [policy("admin")]
    assert role.asked("iam:GetRolePolicy") == [{"RoleName": "app", "PolicyName": "admin"}]


@pytest.mark.parametrize(
    "operation", ["GetRole", "ListAttachedRolePolicies", "ListRolePolicies", "GetRolePolicy", "ListRoleTags"]
)
def test_denied_call_makes_role_unreadable_and_names_action(
    role: Answers, read: Read, operation: str
) -> None:
    role.fails(f"iam:{operation}", "AccessDenied", status=403)
    result = unreadable(read("AWS::IAM::Role", "app"))
    assert (result.action, result.code) == (f"iam:{operation}", "AccessDenied")


def test_one_denied_policy_makes_role_unreadable(role: Answers, read: Read) -> None:
    def answer(params: dict[str, Any]) -> Any:
        if params["PolicyName"] == "b":
            return ClientError({"Error": {"Code": "AccessDenied"}}, "GetRolePolicy")
        return {"RoleName": "app", **policy(params["PolicyName"])}

    role["iam:ListRolePolicies"] = {"PolicyNames": ["a", "b", "c"]}
    role["iam:GetRolePolicy"] = answer
    assert unreadable(read("AWS::IAM::Role", "app")).action == "iam:GetRolePolicy"


def test_persistent_throttling_is_unreadable_without_action(role: Answers, read: Read) -> None:
    role.fails("iam:ListRolePolicies", "Throttling")
    result = unreadable(read("AWS::IAM::Role", "app"))
    assert (result.operation, result.code, result.action) == ("iam:ListRolePolicies", "Throttling", "")


def test_response_without_role_is_unreadable(role: Answers, read: Read) -> None:
    role["iam:GetRole"] = {}
    assert unreadable(read("AWS::IAM::Role", "app")).empty_answer


@pytest.mark.parametrize(
    ("operation", "lost"),
    [
        ("ListAttachedRolePolicies", "ManagedPolicyArns"),
        ("ListRolePolicies", "Policies"),
        ("GetRolePolicy", "Policies"),
        ("ListRoleTags", "Tags"),
    ],
)
def test_not_found_in_sub_call_omits_property(role: Answers, read: Read, operation: str, lost: str) -> None:
    whole = live(read("AWS::IAM::Role", "app"))
    role.fails(f"iam:{operation}", "NoSuchEntity", status=404)
    assert live(read("AWS::IAM::Role", "app")) == {k: v for k, v in whole.items() if k != lost}


def test_responses_without_lists_mean_empty_lists(role: Answers, read: Read) -> None:
    for operation in ("ListAttachedRolePolicies", "ListRolePolicies", "ListRoleTags"):
        role[f"iam:{operation}"] = {}
    properties = live(read("AWS::IAM::Role", "app"))
    assert [properties[k] for k in ("ManagedPolicyArns", "Policies", "Tags")] == [[], [], []]


def test_all_pages_of_inline_policies_are_read(role: Answers, read: Read) -> None:
    role["iam:ListRolePolicies"] = [
        {"PolicyNames": ["a"], "IsTruncated": True, "Marker": "2"},
        {"PolicyNames": ["b"], "IsTruncated": False},
    ]
    assert live(read("AWS::IAM::Role", "app"))["Policies"] == [policy("a"), policy("b")]
    assert role.asked("iam:ListRolePolicies")[1] == {"RoleName": "app", "Marker": "2"}


def test_user_is_read_without_sibling_policies(answers: Answers, read: Read) -> None:
    answers["iam:GetUser"] = {"User": {"UserName": "ann", "Path": "/", "Tags": [{"Key": "a", "Value": "b"}]}}
    answers["iam:ListAttachedUserPolicies"] = {"AttachedPolicies": []}
    answers["iam:ListGroupsForUser"] = {"Groups": [{"GroupName": "ops"}, {"GroupName": "dev"}]}
    answers["iam:ListUserPolicies"] = {"PolicyNames": ["own", "granted"]}
    answers["iam:GetUserPolicy"] = lambda params: {"UserName": "ann", **policy(params["PolicyName"])}
    siblings = {
        "Grant": record_of(
            "Grant", "AWS::IAM::Policy", "granted", {"PolicyName": "granted", "Users": ["ann"]}
        )
    }
    assert live(read("AWS::IAM::User", "ann", {}, siblings)) == {
        "UserName": "ann",
        "Path": "/",
        "PermissionsBoundary": "",
        "ManagedPolicyArns": [],
        "Groups": ["ops", "dev"],
        "Policies": [policy("own")],
        "Tags": [{"Key": "a", "Value": "b"}],
    }


@pytest.mark.parametrize("declared", [True, False])
def test_login_profile_is_read_if_declared(answers: Answers, read: Read, declared: bool) -> None:
    answers["iam:GetUser"] = {"User": {"UserName": "ann", "Path": "/"}}
    answers["iam:ListAttachedUserPolicies"] = {"AttachedPolicies": []}
    answers["iam:ListGroupsForUser"] = {"Groups": []}
    answers["iam:ListUserPolicies"] = {"PolicyNames": []}
    profile = {"UserName": "ann", "CreateDate": 0, "PasswordResetRequired": False}
    answers["iam:GetLoginProfile"] = {"LoginProfile": profile}
    template = {"LoginProfile": {"Password": "x"}} if declared else {}
    found = live(read("AWS::IAM::User", "ann", template))
    assert found.get("LoginProfile") == ({"PasswordResetRequired": False} if declared else None)


def test_deleted_login_profile_returns_marker(answers: Answers, read: Read) -> None:
    answers["iam:GetUser"] = {"User": {"UserName": "ann", "Path": "/"}}
    answers["iam:ListAttachedUserPolicies"] = {"AttachedPolicies": []}
    answers["iam:ListGroupsForUser"] = {"Groups": []}
    answers["iam:ListUserPolicies"] = {"PolicyNames": []}
    answers.fails("iam:GetLoginProfile", "NoSuchEntity")
    found = live(read("AWS::IAM::User", "ann", {"LoginProfile": {"Password": "x"}}))
    assert found["LoginProfile"] == "no password"


def test_group_reads_its_policies(answers: Answers, read: Read) -> None:
    answers["iam:GetGroup"] = {"Group": {"GroupName": "ops", "Path": "/"}, "Users": [{"UserName": "ann"}]}
    answers["iam:ListAttachedGroupPolicies"] = {
        "AttachedPolicies": [{"PolicyArn": "arn:aws:iam::aws:policy/Read"}]
    }
    answers["iam:ListGroupPolicies"] = {"PolicyNames": ["own"]}
    answers["iam:GetGroupPolicy"] = {"GroupName": "ops", **policy("own")}
    assert live(read("AWS::IAM::Group", "ops")) == {
        "GroupName": "ops",
        "Path": "/",
        "ManagedPolicyArns": ["arn:aws:iam::aws:policy/Read"],
        "Policies": [policy("own")],
    }
