"""Inline policies as resources, managed policies, instance profiles and access keys."""

from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.compare.owners.attachments import drop_ambiguous_attachments
from driftwarden.core.model import DeletedResource, UnsupportedResource
from driftwarden.properties.rules.context import ComparisonContext
from tests.support.compare.deployed import Deployed
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live, assert_unreadable
from tests.support.reverts.offline import scan
from tests.support.scanners import make_record

ALLOW = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:Get*", "Resource": "*"}]}
ADMIN = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}
ARN = "arn:aws:iam::111122223333:policy/app"


def test_inline_policy_is_read_on_its_role(responses: StubResponses, read: ResourceReader) -> None:
    responses["iam:GetRolePolicy"] = {"PolicyName": "p", "RoleName": "r", "PolicyDocument": ALLOW}
    template = {"PolicyName": "p", "PolicyDocument": ALLOW, "Roles": ["r"], "Users": []}
    assert assert_live(read("AWS::IAM::Policy", "p:r", template)) == {
        "PolicyName": "p",
        "PolicyDocument": ALLOW,
        "Roles": ["r"],
        "Users": [],
    }
    assert responses.calls == [("iam:GetRolePolicy", {"RoleName": "r", "PolicyName": "p"})]


@pytest.mark.parametrize(
    ("kind", "operation", "field"),
    [("Groups", "iam:GetGroupPolicy", "GroupName"), ("Users", "iam:GetUserPolicy", "UserName")],
)
def test_inline_policy_is_read_from_groups_or_users(
    responses: StubResponses, read: ResourceReader, kind: str, operation: str, field: str
) -> None:
    responses[operation] = {"PolicyName": "p", field: "x", "PolicyDocument": ALLOW}
    template = {"PolicyDocument": ALLOW, "Roles": [], kind: ["x"]}
    assert assert_live(read("AWS::IAM::Policy", "p", template))["PolicyDocument"] == ALLOW
    assert responses.calls == [(operation, {field: "x", "PolicyName": "p"})]


def stub_role_policies(documents: dict[str, Any], responses: StubResponses) -> None:
    def respond(params: dict[str, Any]) -> Any:
        document = documents[params["RoleName"]]
        if isinstance(document, Exception):
            return document
        return {"PolicyName": "p", "RoleName": params["RoleName"], "PolicyDocument": document}

    responses["iam:GetRolePolicy"] = respond


def test_role_that_lost_policy_is_missing_from_list(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("iam:GetRolePolicy", "NoSuchEntity", status=404)
    stub_role_policies({"kept": ALLOW, "lost": responses["iam:GetRolePolicy"]}, responses)
    template = {"PolicyDocument": ALLOW, "Roles": ["lost", "kept"]}
    properties = assert_live(read("AWS::IAM::Policy", "p", template))
    assert (properties["Roles"], properties["PolicyDocument"]) == (["kept"], ALLOW)


def test_document_changed_on_second_role_only_is_shown(
    responses: StubResponses, read: ResourceReader
) -> None:
    stub_role_policies({"one": ALLOW, "two": ADMIN}, responses)
    template = {"PolicyDocument": ALLOW, "Roles": ["one", "two"]}
    assert assert_live(read("AWS::IAM::Policy", "p", template))["PolicyDocument"] == ADMIN


def test_policy_missing_from_all_roles_is_deleted(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("iam:GetRolePolicy", "NoSuchEntity", status=404)
    template = {"PolicyDocument": ALLOW, "Roles": ["one", "two"]}
    assert isinstance(read("AWS::IAM::Policy", "p", template), DeletedResource)


def test_denied_policy_is_unreadable_and_names_action(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("iam:GetRolePolicy", "AccessDenied", status=403)
    result = assert_unreadable(read("AWS::IAM::Policy", "p", {"PolicyDocument": ALLOW, "Roles": ["one"]}))
    assert result.action == "iam:GetRolePolicy"


@pytest.mark.parametrize("template", [{}, {"PolicyDocument": ALLOW}, {"PolicyDocument": ALLOW, "Roles": []}])
def test_policy_without_principal_is_unsupported(
    responses: StubResponses, read: ResourceReader, template: dict[str, Any]
) -> None:
    assert isinstance(read("AWS::IAM::Policy", "p", template), UnsupportedResource)
    assert responses.calls == []


@pytest.fixture
def managed_policy(responses: StubResponses) -> StubResponses:
    responses["iam:GetPolicy"] = {"Policy": {"PolicyName": "app", "Path": "/", "DefaultVersionId": "v7"}}
    responses["iam:GetPolicyVersion"] = {"PolicyVersion": {"VersionId": "v7", "Document": ALLOW}}
    responses["iam:ListEntitiesForPolicy"] = [
        {"PolicyRoles": [{"RoleName": "b"}], "PolicyUsers": [], "IsTruncated": True, "Marker": "2"},
        {"PolicyRoles": [{"RoleName": "a"}], "PolicyGroups": [{"GroupName": "ops"}], "IsTruncated": False},
    ]
    responses["iam:ListPolicyTags"] = {"Tags": [{"Key": "team", "Value": "red"}]}
    return responses


def test_managed_policy_has_default_version_and_attachments(
    managed_policy: StubResponses, read: ResourceReader
) -> None:
    assert assert_live(read("AWS::IAM::ManagedPolicy", ARN)) == {
        "ManagedPolicyName": "app",
        "Path": "/",
        "Description": "",
        "PolicyDocument": ALLOW,
        "Groups": ["ops"],
        "Roles": ["b", "a"],
        "Users": [],
        "Tags": [{"Key": "team", "Value": "red"}],
    }
    assert managed_policy.get_requests("iam:GetPolicyVersion") == [{"PolicyArn": ARN, "VersionId": "v7"}]


def test_managed_policy_without_default_version_has_no_document(
    managed_policy: StubResponses, read: ResourceReader
) -> None:
    managed_policy["iam:GetPolicy"] = {"Policy": {"PolicyName": "app"}}
    assert "PolicyDocument" not in assert_live(read("AWS::IAM::ManagedPolicy", ARN))
    assert managed_policy.get_requests("iam:GetPolicyVersion") == []


def test_not_found_attachments_are_omitted(managed_policy: StubResponses, read: ResourceReader) -> None:
    managed_policy.add_error("iam:ListEntitiesForPolicy", "NoSuchEntity", status=404)
    assert set(assert_live(read("AWS::IAM::ManagedPolicy", ARN))).isdisjoint({"Groups", "Roles", "Users"})


def test_instance_profile_names_its_role(responses: StubResponses, read: ResourceReader) -> None:
    responses["iam:GetInstanceProfile"] = {
        "InstanceProfile": {"InstanceProfileName": "i", "Path": "/", "Roles": [{"RoleName": "r"}]}
    }
    assert assert_live(read("AWS::IAM::InstanceProfile", "i")) == {
        "InstanceProfileName": "i",
        "Path": "/",
        "Roles": ["r"],
    }


def test_access_key_is_found_on_later_page_of_its_user(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["iam:GetAccessKeyLastUsed"] = {"UserName": "ann"}
    responses["iam:ListAccessKeys"] = [
        {"AccessKeyMetadata": [{"AccessKeyId": "AKIAI44QH8DHBEXAMPLE"}], "IsTruncated": True, "Marker": "2"},
        {
            "AccessKeyMetadata": [
                {"AccessKeyId": "AKIAIOSFODNN7EXAMPLE", "UserName": "ann", "Status": "Inactive"}
            ]
        },
    ]
    assert assert_live(read("AWS::IAM::AccessKey", "AKIAIOSFODNN7EXAMPLE")) == {
        "UserName": "ann",
        "Status": "Inactive",
    }


def test_unlisted_access_key_is_deleted(responses: StubResponses, read: ResourceReader) -> None:
    responses["iam:GetAccessKeyLastUsed"] = {"UserName": "ann"}
    responses["iam:ListAccessKeys"] = {"AccessKeyMetadata": [], "IsTruncated": False}
    assert isinstance(read("AWS::IAM::AccessKey", "AKIAIOSFODNN7EXAMPLE"), DeletedResource)


def test_additions_of_users_to_groups_are_not_supported(
    responses: StubResponses, read: ResourceReader
) -> None:
    assert isinstance(read("AWS::IAM::UserToGroupAddition", "x"), UnsupportedResource)
    assert responses.calls == []


@pytest.mark.parametrize(
    ("roles", "reported"), [(["other"], set()), ([], set()), (["other", "intern"], {"Roles"})]
)
def test_declared_boundary_is_not_reported_as_an_attachment(roles: list[str], reported: set[str]) -> None:
    policy = Deployed("IAM::ManagedPolicy", {}, {"IAM::Role": {"PermissionsBoundary": "app"}})
    assert policy.scan(None, {"Roles": roles})[0] == reported


@pytest.mark.parametrize("kind", ["Role", "User"])
@pytest.mark.parametrize(
    ("declared", "captured", "live", "is_reported", "attached"),
    [
        ([], ["other"], [], False, []),
        (["worker"], ["worker", "other"], ["worker"], False, ["worker"]),
        (["worker"], ["worker", "other"], ["other"], True, ["worker", "other"]),
        (["WORKER"], ["worker", "other"], [], True, ["worker"]),
    ],
)
def test_revert_never_attaches_a_policy_to_a_principal_that_lost_it_as_a_boundary(
    kind: str,
    declared: list[str],
    captured: list[str],
    live: list[str],
    is_reported: bool,
    attached: list[str],
) -> None:
    name = f"{kind}s"
    template = {name: declared} if declared else {}
    policy = Deployed("IAM::ManagedPolicy", template, {f"IAM::{kind}": {"PermissionsBoundary": "app"}})
    reported, reverted = policy.scan({name: captured}, {name: live})
    assert (name in reported, reverted[name]) == (is_reported, attached)


@pytest.mark.parametrize("name", ["Roles", "Users"])
def test_deny_detached_from_an_undeclared_principal_is_a_removed_restriction(name: str) -> None:
    deny = {"Effect": "Deny", "Action": "cloudtrail:StopLogging", "Resource": "*"}
    template = {"PolicyDocument": {"Statement": [deny]}, name: ["worker"]}
    record = make_record("IAM::ManagedPolicy", template, template | {name: ["worker", "outsider"]})

    details = scan(record, template | {name: []})

    findings = {finding.expected: finding.severity.rule for finding in details.report.findings}
    assert findings == {"worker": "A-DENY", "outsider": "A-DENY"}


@pytest.mark.parametrize(
    ("name", "value"),
    [("ManagedPolicyArns", ["reader", "other"]), ("ManagedPolicyArns", []), ("PermissionsBoundary", "")],
    ids=["boundary attached", "policy detached", "boundary removed"],
)
def test_role_reports_the_edits_that_its_policies_do_not(name: str, value: object) -> None:
    template = {"PermissionsBoundary": "other", "ManagedPolicyArns": ["reader"]}
    role = Deployed("IAM::Role", template, {"IAM::ManagedPolicy": {}})
    assert role.scan(template, {**template, name: value}) == ({name}, template)


@pytest.mark.parametrize(("role", "kept"), [("other", ["worker"]), ("unmanaged", ["worker", "unmanaged"])])
def test_captured_role_of_another_stack_may_lose_the_policy(role: str, kept: list[str]) -> None:
    template, capture = {"Roles": ["worker"]}, {"Roles": ["worker", role]}
    others = Mock(find_by_type=lambda kind: [Mock(physical_id="other")] * (kind == "AWS::IAM::Role"))
    context = ComparisonContext(region="us-east-1", account_id=None, siblings={}, other_stacks=others)
    record = drop_ambiguous_attachments(
        make_record("IAM::ManagedPolicy", template, capture),
        template=template,
        capture=capture,
        live=template,
        ambiguous={},
        context=context,
    )
    assert record.baseline["Roles"] == kept
