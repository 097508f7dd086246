"""Readers for IAM roles, users and groups."""

from typing import Any

import pytest

from tests.support.memory.memory_aws import build_client_error
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live, assert_unreadable
from tests.support.scanners import make_record

ALLOW = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}


def build_policy(name: str) -> dict[str, Any]:
    return {"PolicyName": name, "PolicyDocument": ALLOW}


@pytest.fixture
def role(responses: StubResponses) -> StubResponses:
    """A role with two inline policies and one attached."""
    responses["iam:GetRole"] = {
        "Role": {
            "RoleName": "app",
            "Path": "/",
            "Arn": "arn:aws:iam::111122223333:role/app",
            "MaxSessionDuration": 3600,
            "AssumeRolePolicyDocument": ALLOW,
            "PermissionsBoundary": {"PermissionsBoundaryArn": "arn:aws:iam::aws:policy/Boundary"},
        }
    }
    responses["iam:ListAttachedRolePolicies"] = {
        "AttachedPolicies": [{"PolicyName": "Read", "PolicyArn": "arn:aws:iam::aws:policy/Read"}]
    }
    responses["iam:ListRolePolicies"] = {"PolicyNames": ["write", "admin"]}
    responses["iam:GetRolePolicy"] = lambda params: {"RoleName": "app", **build_policy(params["PolicyName"])}
    responses["iam:ListRoleTags"] = {
        "Tags": [
            {"Key": "team", "Value": "red"},
            {"Key": "aws:cdk:path", "Value": "x"},
            {"Key": "Env", "Value": "p"},
        ]
    }
    return responses


def test_role_reads_back_in_cloudformation_shape(role: StubResponses, read: ResourceReader) -> None:
    assert assert_live(read("AWS::IAM::Role", "app")) == {
        "RoleName": "app",
        "Path": "/",
        "MaxSessionDuration": 3600,
        "Description": "",
        "PermissionsBoundary": "arn:aws:iam::aws:policy/Boundary",
        "AssumeRolePolicyDocument": ALLOW,
        "ManagedPolicyArns": ["arn:aws:iam::aws:policy/Read"],
        "Policies": [build_policy("admin"), build_policy("write")],
        "Tags": [{"Key": "Env", "Value": "p"}, {"Key": "team", "Value": "red"}],
    }


def test_inline_policies_follow_template_order(role: StubResponses, read: ResourceReader) -> None:
    role["iam:ListRolePolicies"] = {"PolicyNames": ["z-new", "a-new", "first", "second"]}
    template = {"Policies": [build_policy("second"), build_policy("removed"), build_policy("first")]}
    names = [p["PolicyName"] for p in assert_live(read("AWS::IAM::Role", "app", template))["Policies"]]
    assert names == ["second", "first", "a-new", "z-new"]


def test_sibling_policy_is_excluded(role: StubResponses, read: ResourceReader) -> None:
    siblings = {
        "Grant": make_record(
            "IAM::Policy",
            {"PolicyName": "write", "Roles": ["app"]},
            logical_id="Grant",
            physical_id="write:app",
        ),
        "Other": make_record(
            "IAM::Policy",
            {"PolicyName": "admin", "Roles": ["other"]},
            logical_id="Other",
            physical_id="admin:x",
        ),
    }
    assert assert_live(read("AWS::IAM::Role", "app", {}, siblings))["Policies"] == [build_policy("admin")]
    assert role.get_requests("iam:GetRolePolicy") == [{"RoleName": "app", "PolicyName": "admin"}]


@pytest.mark.parametrize(
    "operation", ["GetRole", "ListAttachedRolePolicies", "ListRolePolicies", "GetRolePolicy", "ListRoleTags"]
)
def test_denied_call_makes_role_unreadable_and_names_action(
    role: StubResponses, read: ResourceReader, operation: str
) -> None:
    role.add_error(f"iam:{operation}", "AccessDenied", status=403)
    result = assert_unreadable(read("AWS::IAM::Role", "app"))
    assert (result.action, result.code) == (f"iam:{operation}", "AccessDenied")


def test_one_denied_policy_makes_role_unreadable(role: StubResponses, read: ResourceReader) -> None:
    def respond(params: dict[str, Any]) -> Any:
        if params["PolicyName"] == "b":
            return build_client_error("AccessDenied", "GetRolePolicy")
        return {"RoleName": "app", **build_policy(params["PolicyName"])}

    role["iam:ListRolePolicies"] = {"PolicyNames": ["a", "b", "c"]}
    role["iam:GetRolePolicy"] = respond
    assert assert_unreadable(read("AWS::IAM::Role", "app")).action == "iam:GetRolePolicy"


def test_persistent_throttling_is_unreadable_without_action(
    role: StubResponses, read: ResourceReader
) -> None:
    role.add_error("iam:ListRolePolicies", "Throttling")
    result = assert_unreadable(read("AWS::IAM::Role", "app"))
    assert (result.operation, result.code, result.action) == ("iam:ListRolePolicies", "Throttling", "")


def test_response_without_role_is_unreadable(role: StubResponses, read: ResourceReader) -> None:
    role["iam:GetRole"] = {}
    assert assert_unreadable(read("AWS::IAM::Role", "app")).empty_response


@pytest.mark.parametrize(
    ("operation", "lost"),
    [
        ("ListAttachedRolePolicies", "ManagedPolicyArns"),
        ("ListRolePolicies", "Policies"),
        ("GetRolePolicy", "Policies"),
        ("ListRoleTags", "Tags"),
    ],
)
def test_not_found_in_sub_call_omits_property(
    role: StubResponses, read: ResourceReader, operation: str, lost: str
) -> None:
    whole = assert_live(read("AWS::IAM::Role", "app"))
    role.add_error(f"iam:{operation}", "NoSuchEntity", status=404)
    assert assert_live(read("AWS::IAM::Role", "app")) == {k: v for k, v in whole.items() if k != lost}


def test_responses_without_lists_mean_empty_lists(role: StubResponses, read: ResourceReader) -> None:
    for operation in ("ListAttachedRolePolicies", "ListRolePolicies", "ListRoleTags"):
        role[f"iam:{operation}"] = {}
    properties = assert_live(read("AWS::IAM::Role", "app"))
    assert [properties[k] for k in ("ManagedPolicyArns", "Policies", "Tags")] == [[], [], []]


def test_all_pages_of_inline_policies_are_read(role: StubResponses, read: ResourceReader) -> None:
    role["iam:ListRolePolicies"] = [
        {"PolicyNames": ["a"], "IsTruncated": True, "Marker": "2"},
        {"PolicyNames": ["b"], "IsTruncated": False},
    ]
    assert assert_live(read("AWS::IAM::Role", "app"))["Policies"] == [build_policy("a"), build_policy("b")]
    assert role.get_requests("iam:ListRolePolicies")[1] == {"RoleName": "app", "Marker": "2"}


def test_user_is_read_without_sibling_policies(responses: StubResponses, read: ResourceReader) -> None:
    responses["iam:GetUser"] = {
        "User": {"UserName": "ann", "Path": "/", "Tags": [{"Key": "a", "Value": "b"}]}
    }
    responses["iam:ListAttachedUserPolicies"] = {"AttachedPolicies": []}
    responses["iam:ListGroupsForUser"] = {"Groups": [{"GroupName": "ops"}, {"GroupName": "dev"}]}
    responses["iam:ListUserPolicies"] = {"PolicyNames": ["own", "granted"]}
    responses["iam:GetUserPolicy"] = lambda params: {"UserName": "ann", **build_policy(params["PolicyName"])}
    siblings = {
        "Grant": make_record(
            "IAM::Policy",
            {"PolicyName": "granted", "Users": ["ann"]},
            logical_id="Grant",
            physical_id="granted",
        )
    }
    assert assert_live(read("AWS::IAM::User", "ann", {}, siblings)) == {
        "UserName": "ann",
        "Path": "/",
        "PermissionsBoundary": "",
        "ManagedPolicyArns": [],
        "Groups": ["ops", "dev"],
        "Policies": [build_policy("own")],
        "Tags": [{"Key": "a", "Value": "b"}],
    }


@pytest.mark.parametrize("declared", [True, False])
def test_login_profile_is_read_if_declared(
    responses: StubResponses, read: ResourceReader, declared: bool
) -> None:
    responses["iam:GetUser"] = {"User": {"UserName": "ann", "Path": "/"}}
    responses["iam:ListAttachedUserPolicies"] = {"AttachedPolicies": []}
    responses["iam:ListGroupsForUser"] = {"Groups": []}
    responses["iam:ListUserPolicies"] = {"PolicyNames": []}
    profile = {"UserName": "ann", "CreateDate": 0, "PasswordResetRequired": False}
    responses["iam:GetLoginProfile"] = {"LoginProfile": profile}
    template = {"LoginProfile": {"Password": "x"}} if declared else {}
    result = assert_live(read("AWS::IAM::User", "ann", template))
    assert result.get("LoginProfile") == ({"PasswordResetRequired": False} if declared else None)


def test_deleted_login_profile_returns_marker(responses: StubResponses, read: ResourceReader) -> None:
    responses["iam:GetUser"] = {"User": {"UserName": "ann", "Path": "/"}}
    responses["iam:ListAttachedUserPolicies"] = {"AttachedPolicies": []}
    responses["iam:ListGroupsForUser"] = {"Groups": []}
    responses["iam:ListUserPolicies"] = {"PolicyNames": []}
    responses.add_error("iam:GetLoginProfile", "NoSuchEntity")
    result = assert_live(read("AWS::IAM::User", "ann", {"LoginProfile": {"Password": "x"}}))
    assert result["LoginProfile"] == "no password"


def test_group_reads_its_policies(responses: StubResponses, read: ResourceReader) -> None:
    responses["iam:GetGroup"] = {"Group": {"GroupName": "ops", "Path": "/"}, "Users": [{"UserName": "ann"}]}
    responses["iam:ListAttachedGroupPolicies"] = {
        "AttachedPolicies": [{"PolicyArn": "arn:aws:iam::aws:policy/Read"}]
    }
    responses["iam:ListGroupPolicies"] = {"PolicyNames": ["own"]}
    responses["iam:GetGroupPolicy"] = {"GroupName": "ops", **build_policy("own")}
    assert assert_live(read("AWS::IAM::Group", "ops")) == {
        "GroupName": "ops",
        "Path": "/",
        "ManagedPolicyArns": ["arn:aws:iam::aws:policy/Read"],
        "Policies": [build_policy("own")],
    }
