"""Trust policies, permissions and quotas of the member account template."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

from driftwarden.core.stacks import SourceKind
from driftwarden.remediation.permissions.write_permissions import list_revert_role_actions
from driftwarden_cdk.config.defaults import DeploymentDefaults
from driftwarden_cdk.config.models import DeploymentConfig
from driftwarden_cdk.config.tables import WatchedStack
from driftwarden_cdk.shared.quotas import (
    MAX_INLINE_POLICY_CHARS,
    MAX_MANAGED_POLICY_CHARS,
    MAX_POLICIES_PER_ROLE,
    MAX_TEMPLATE_BYTES,
    check_quotas,
    render_with_placeholders,
)

BOUNDARY = "arn:aws:iam::aws:policy/PowerUserAccess"
DEFAULTS = DeploymentDefaults(
    deployment="Watch", external_id="watch-42", permissions_boundary=BOUNDARY, tags={"CostCenter": "42"}
)


@pytest.fixture(scope="module")
def synthesized(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The path of the synthesized template, checked by cdk-nag."""
    import aws_cdk as cdk
    from cdk_nag import AwsSolutionsChecks

    from driftwarden_cdk.organization.member_account import add_member_template
    from driftwarden_cdk.shared.stack import FEATURE_FLAGS

    app = cdk.App(outdir=str(tmp_path_factory.mktemp("assembly")), context=FEATURE_FLAGS)
    cdk.Validations.of(app).add_plugins(AwsSolutionsChecks(app))
    add_member_template(app, DeploymentConfig(defaults=DEFAULTS))
    app.synth()
    (path,) = Path(app.outdir).glob("assembly-member/*.template.json")
    return path


@pytest.fixture(scope="module")
def template(synthesized: Path) -> dict[str, Any]:
    return dict(json.loads(synthesized.read_text()))


def find_role(template: dict[str, Any], name: str) -> dict[str, Any]:
    actual = [
        resource
        for resource in template["Resources"].values()
        if resource["Properties"].get("RoleName") == name
    ]
    return dict(actual[0])


def list_allowed_actions(template: dict[str, Any], name: str) -> set[str]:
    role_resource = find_role(template, name)
    attached = [template["Resources"][arn["Ref"]] for arn in role_resource["Properties"]["ManagedPolicyArns"]]
    inline = [
        resource
        for resource in template["Resources"].values()
        if resource["Type"] == "AWS::IAM::Policy"
        and any(
            template["Resources"][role["Ref"]] == role_resource for role in resource["Properties"]["Roles"]
        )
    ]
    allowed: set[str] = set()
    for policy in (*attached, *inline):
        for statement in policy["Properties"]["PolicyDocument"]["Statement"]:
            if statement["Effect"] == "Allow":
                statement_actions = statement["Action"]
                allowed |= {statement_actions} if isinstance(statement_actions, str) else {*statement_actions}
    return allowed


@pytest.mark.parametrize(
    ("name", "purposes"),
    [
        ("driftwarden-reader", ["scan", "gate", "discover"]),
        ("driftwarden-reverter", ["gate", "revert"]),
    ],
)
def test_trust_is_limited_to_deployment_roles_and_session_names(
    template: dict[str, Any], name: str, purposes: list[str]
) -> None:
    statement, *others = find_role(template, name)["Properties"]["AssumeRolePolicyDocument"]["Statement"]
    assert [other["Fn::If"][0] for other in others] == ["HasCliPrincipals"] * (name == "driftwarden-reader")
    conditions = statement["Condition"]
    hub = ["arn:", {"Ref": "AWS::Partition"}, ":iam::", {"Ref": "HubAccountId"}]
    assert statement["Principal"] == {"AWS": {"Fn::Join": ["", [*hub, ":root"]]}}
    assert conditions["StringEquals"] == {
        "aws:PrincipalOrgID": {
            "Fn::If": ["HasOrganization", {"Ref": "OrganizationId"}, {"Ref": "AWS::NoValue"}]
        },
        "sts:ExternalId": {"Ref": "ExternalId"},
    }
    assert conditions["ArnLike"] == {"aws:PrincipalArn": {"Fn::Join": ["", [*hub, ":role/Watch-*"]]}}
    assert conditions["StringLike"] == {
        "sts:RoleSessionName": [f"driftwarden-{purpose}-*" for purpose in purposes]
    }
    assert template["Parameters"]["ExternalId"]["Default"] == "watch-42"


def test_listed_users_can_assume_reader_with_external_id(
    template: dict[str, Any],
) -> None:
    _, user_trust = find_role(template, "driftwarden-reader")["Properties"]["AssumeRolePolicyDocument"][
        "Statement"
    ]
    _, statement, fallback = user_trust["Fn::If"]
    assert fallback == {"Ref": "AWS::NoValue"}
    assert statement["Condition"]["ArnLike"] == {
        "aws:PrincipalArn": {"Fn::Split": [",", {"Ref": "CliPrincipalArns"}]}
    }
    assert statement["Condition"]["StringEquals"]["sts:ExternalId"] == {"Ref": "ExternalId"}
    parameter = template["Parameters"]["CliPrincipalArns"]
    sso = "arn:aws:iam::111122223333:role/aws-reserved/sso.amazonaws.com/*/AWSReservedSSO_Ops_*"
    assert parameter["Default"] == ""
    assert all(re.fullmatch(parameter["AllowedPattern"], text) for text in ("", sso, f"{sso},{sso}"))
    assert not any(re.fullmatch(parameter["AllowedPattern"], text) for text in ("*", f"{sso},", f"{sso},*"))


@pytest.mark.parametrize("name", ["driftwarden-reader", "driftwarden-reverter"])
def test_roles_get_the_tags_and_an_aws_managed_boundary(template: dict[str, Any], name: str) -> None:
    role = find_role(template, name)["Properties"]
    assert role["PermissionsBoundary"] == BOUNDARY
    assert {"Key": "CostCenter", "Value": "42"} in role["Tags"]


def test_member_roles_cannot_assume_roles(template: dict[str, Any]) -> None:
    for name in ("driftwarden-reader", "driftwarden-reverter"):
        assert not {
            action for action in list_allowed_actions(template, name) if action.startswith("sts:Assume")
        }


def test_reader_is_read_only_and_cannot_read_secrets(template: dict[str, Any]) -> None:
    allowed = list_allowed_actions(template, "driftwarden-reader") - {"securityhub:BatchImportFindings"}
    verbs = {action.partition(":")[2] for action in allowed}
    read_verbs = (
        "Describe",
        "List",
        "Get",
        "BatchGet",
        "BatchDescribe",
        "Lookup",
        "Decrypt",
        "AdminGet",
        "AdminList",
    )
    assert {verb for verb in verbs if not verb.startswith((*read_verbs, "GET", "View", "Search"))} == set()
    assert "secretsmanager:GetSecretValue" not in allowed
    assert {"s3:GetObject", "cloudformation:GetResource", "sqs:GetQueueAttributes"} <= allowed


def test_security_hub_import_is_opt_in(template: dict[str, Any]) -> None:
    importing = [
        resource
        for resource in template["Resources"].values()
        if "securityhub:BatchImportFindings" in json.dumps(resource["Properties"])
    ]
    assert [item["Condition"] for item in importing] == ["ImportFindingsEnabled"]
    assert template["Parameters"]["ImportFindings"]["Default"] == "no"


def test_reverts_are_opt_in(template: dict[str, Any]) -> None:
    assert template["Parameters"]["AllowReverts"]["Default"] == "no"
    reader = find_role(template, "driftwarden-reader")
    conditional = {
        key for key, item in template["Resources"].items() if item.get("Condition") == "HasRevertRole"
    }
    assert reader.get("Condition") is None
    assert find_role(template, "driftwarden-reverter")["Condition"] == "HasRevertRole"
    requested, is_member = template["Conditions"]["HasRevertRole"]["Fn::And"]
    assert requested == {"Condition": "AllowRevertsEnabled"}
    assert is_member == {
        "Fn::Not": [{"Fn::Equals": [{"Fn::Sub": "${AWS::AccountId}"}, {"Ref": "HubAccountId"}]}]
    }
    unconditional = {key for key in template["Resources"] if key not in conditional}
    written = json.dumps([template["Resources"][key] for key in unconditional])
    assert '"sqs:SetQueueAttributes"' not in written
    assert '"iam:PassRole"' not in json.dumps(template)


def test_template_fits_quotas_without_bootstrapping(synthesized: Path, template: dict[str, Any]) -> None:
    assert synthesized.stat().st_size <= MAX_TEMPLATE_BYTES
    assert "BootstrapVersion" not in template["Parameters"]
    for resource in template["Resources"].values():
        document = resource["Properties"].get("PolicyDocument")
        if document:
            quota = (
                MAX_MANAGED_POLICY_CHARS
                if resource["Type"] == "AWS::IAM::ManagedPolicy"
                else MAX_INLINE_POLICY_CHARS
            )
            assert len(render_with_placeholders(document)) <= quota
        assert len(resource["Properties"].get("ManagedPolicyArns", [])) <= MAX_POLICIES_PER_ROLE


def test_revert_role_uses_at_most_half_of_each_quota(template: dict[str, Any]) -> None:
    """Its actions grow with the registry schemas, and `extra_write_actions` go into its inline policy."""
    policies = find_role(template, "driftwarden-reverter")["Properties"]["ManagedPolicyArns"]
    (inline,) = (
        resource["Properties"]["PolicyDocument"]
        for resource in template["Resources"].values()
        if resource["Type"] == "AWS::IAM::Policy" and resource.get("Condition") == "HasRevertRole"
    )
    assert len(policies) <= MAX_POLICIES_PER_ROLE / 2
    assert len(render_with_placeholders(inline)) <= MAX_INLINE_POLICY_CHARS / 2


def test_revert_role_writes_only_what_reverts_declare_and_locks(template: dict[str, Any]) -> None:
    state = {"kms:Decrypt", "s3:DeleteObject", "s3:GetObject", "s3:ListBucket", "s3:PutObject"}
    assert list_allowed_actions(template, "driftwarden-reverter") == list_revert_role_actions(()) | state


@pytest.mark.release
def test_cfn_lint_finds_nothing(synthesized: Path) -> None:
    from cfnlint.api import ManualArgs, lint  # Slow to import.

    actual = lint(synthesized.read_text(), config=ManualArgs(regions=["us-east-1"]))
    assert [f"{match.rule.id} {match.message}" for match in actual] == []


def test_extra_write_actions_of_many_accounts_fit_the_revert_role(tmp_path: Path) -> None:
    import aws_cdk as cdk

    from driftwarden_cdk.organization.member_account import add_member_template

    stacks = [
        WatchedStack(
            name=f"Shop{number}",
            source=SourceKind.CDKD,
            region="eu-west-1",
            role_arn=f"arn:aws:iam::{number:012}:role/driftwarden-reader",
            revert=True,
            revert_role_arn=f"arn:aws:iam::{number:012}:role/driftwarden-reverter",
            extra_write_actions=["iam:PassRole", *(f"glue:UpdateSetting{index}" for index in range(60))],
            pass_roles=[f"arn:aws:iam::{number:012}:role/worker"],
        )
        for number in range(40)
    ]
    app = cdk.App(outdir=str(tmp_path), builtin_cloud_formation_validation=False)
    add_member_template(app, DeploymentConfig(defaults=DEFAULTS, stacks=stacks))
    check_quotas(Path(app.synth().directory))


def test_role_of_another_account_can_be_passed_only_by_its_own_table(tmp_path):
    import aws_cdk as cdk

    from driftwarden_cdk.organization.member_account import add_member_template

    one, two, three = "1" * 12, "2" * 12, "3" * 12
    passed = {one: f"{one}:role/a", two: f"{two}:role/b", three: f"{one}:role/c"}
    stacks = [
        WatchedStack(
            name=f"Shop{account}",
            source=SourceKind.CLOUDFORMATION,
            region="eu-west-1",
            role_arn=f"arn:aws:iam::{account}:role/driftwarden-reader",
            revert=True,
            revert_role_arn=f"arn:aws:iam::{account}:role/driftwarden-reverter",
            extra_write_actions=["iam:PassRole"],
            pass_roles=[f"arn:aws:iam::{role}"],
        )
        for account, role in passed.items()
    ]
    app = cdk.App(outdir=str(tmp_path), builtin_cloud_formation_validation=False)
    add_member_template(app, DeploymentConfig(defaults=DEFAULTS, stacks=stacks))
    (path,) = Path(app.synth().directory).rglob("*.template.json")

    granted = [
        (statement["Condition"]["StringEquals"]["aws:PrincipalAccount"], statement["Resource"])
        for resource in json.loads(path.read_text())["Resources"].values()
        for statement in resource["Properties"].get("PolicyDocument", {}).get("Statement", [])
        if statement.get("Action") == "iam:PassRole"
    ]
    assert granted == [
        ([one, two], [f"arn:aws:iam::{one}:role/a", f"arn:aws:iam::{two}:role/b"]),
        ([three], f"arn:aws:iam::{one}:role/c"),
    ]
