"""Trust policies, permissions and quotas of the member account template."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest

import infra
from infra.config import Defaults
from infra.limits import BYTES, INLINE, MANAGED, POLICIES, rendered

DEFAULTS = Defaults(deployment="Watch", external_id="watch-42", extra_types=["AWS::IoT::Authorizer"])


@pytest.fixture(scope="module")
def synthesized(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The path of the synthesized template, checked by cdk-nag."""
    import aws_cdk as cdk
    from cdk_nag import AwsSolutionsChecks

    from infra.member import member_template

    flags = json.loads((Path(infra.__file__).parent / "cdk.json").read_text())["context"]
    app = cdk.App(outdir=str(tmp_path_factory.mktemp("assembly")), context=flags)
    cdk.Validations.of(app).add_plugins(AwsSolutionsChecks(app))
    member_template(app, DEFAULTS)
    app.synth()
    (path,) = Path(app.outdir).glob("assembly-member/*.template.json")
    return path


@pytest.fixture(scope="module")
def template(synthesized: Path) -> dict[str, Any]:
    return dict(json.loads(synthesized.read_text()))


def role(template: dict[str, Any], name: str) -> dict[str, Any]:
    found = [each for each in template["Resources"].values() if each["Properties"].get("RoleName") == name]
    return dict(found[0])


def actions(template: dict[str, Any], name: str) -> set[str]:
    made = role(template, name)
    attached = [template["Resources"][arn["Ref"]] for arn in made["Properties"]["ManagedPolicyArns"]]
    inline = [
        each
        for each in template["Resources"].values()
        if each["Type"] == "AWS::IAM::Policy"
        and any(template["Resources"][one["Ref"]] == made for one in each["Properties"]["Roles"])
    ]
    allowed: set[str] = set()
    for policy in (*attached, *inline):
        for statement in policy["Properties"]["PolicyDocument"]["Statement"]:
            if statement["Effect"] == "Allow":
                named = statement["Action"]
                allowed |= {named} if isinstance(named, str) else {*named}
    return allowed


@pytest.mark.parametrize(
    ("name", "works"),
    [
        ("driftwarden-reader", ["scan", "gate", "discover"]),
        ("driftwarden-reverter", ["gate", "revert"]),
    ],
)
def test_trust_is_limited_to_deployment_roles_and_session_names(
    template: dict[str, Any], name: str, works: list[str]
) -> None:
    statement, *others = role(template, name)["Properties"]["AssumeRolePolicyDocument"]["Statement"]
    assert [each["Fn::If"][0] for each in others] == ["PeopleNamed"] * (name == "driftwarden-reader")
    conditions = statement["Condition"]
    hub = ["arn:", {"Ref": "AWS::Partition"}, ":iam::", {"Ref": "HubAccountId"}]
    assert statement["Principal"] == {"AWS": {"Fn::Join": ["", [*hub, ":root"]]}}
    assert conditions["StringEquals"] == {
        "aws:PrincipalOrgID": {"Ref": "OrganizationId"},
        "sts:ExternalId": {"Ref": "ExternalId"},
    }
    assert conditions["ArnLike"] == {"aws:PrincipalArn": {"Fn::Join": ["", [*hub, ":role/Watch-*"]]}}
    assert conditions["StringLike"] == {"sts:RoleSessionName": [f"driftwarden-{work}-*" for work in works]}
    assert template["Parameters"]["ExternalId"]["Default"] == "watch-42"


def test_listed_users_can_assume_reader_with_external_id(
    template: dict[str, Any],
) -> None:
    _, people = role(template, "driftwarden-reader")["Properties"]["AssumeRolePolicyDocument"]["Statement"]
    _, statement, nobody = people["Fn::If"]
    assert nobody == {"Ref": "AWS::NoValue"}
    assert statement["Condition"]["ArnLike"] == {"aws:PrincipalArn": {"Fn::Split": [",", {"Ref": "People"}]}}
    assert statement["Condition"]["StringEquals"]["sts:ExternalId"] == {"Ref": "ExternalId"}
    given = template["Parameters"]["People"]
    sso = "arn:aws:iam::111122223333:role/aws-reserved/sso.amazonaws.com/*/AWSReservedSSO_Ops_*"
    assert given["Default"] == ""
    assert all(re.fullmatch(given["AllowedPattern"], text) for text in ("", sso, f"{sso},{sso}"))
    assert not any(re.fullmatch(given["AllowedPattern"], text) for text in ("*", f"{sso},", f"{sso},*"))


def test_member_roles_cannot_assume_roles(template: dict[str, Any]) -> None:
    for name in ("driftwarden-reader", "driftwarden-reverter"):
        assert not {each for each in actions(template, name) if each.startswith("sts:Assume")}


def test_reader_is_read_only_and_cannot_read_secrets(template: dict[str, Any]) -> None:
    allowed = actions(template, "driftwarden-reader") - {"securityhub:BatchImportFindings"}
    verbs = {action.partition(":")[2] for action in allowed}
    reading = ("Describe", "List", "Get", "BatchGet", "BatchDescribe", "Lookup", "Decrypt", "CreateSession")
    assert {verb for verb in verbs if not verb.startswith((*reading, "GET", "View", "Search"))} == set()
    assert not allowed & {"secretsmanager:GetSecretValue", "ssm:GetParameter", "ssm:GetParameters"}
    assert {"s3:GetObject", "cloudformation:GetResource", "sqs:GetQueueAttributes"} <= allowed
    assert "iot:DescribeAuthorizer" in allowed


def test_security_hub_import_is_opt_in(template: dict[str, Any]) -> None:
    importing = [
        each
        for each in template["Resources"].values()
        if "securityhub:BatchImportFindings" in json.dumps(each["Properties"])
    ]
    assert [each["Condition"] for each in importing] == ["ImportFindingsWanted"]
    assert template["Parameters"]["ImportFindings"]["Default"] == "no"


def test_reverts_are_opt_in(template: dict[str, Any]) -> None:
    assert template["Parameters"]["AllowReverts"]["Default"] == "no"
    reader = role(template, "driftwarden-reader")
    wanted = {
        key for key, each in template["Resources"].items() if each.get("Condition") == "AllowRevertsWanted"
    }
    assert reader.get("Condition") is None
    assert role(template, "driftwarden-reverter")["Condition"] == "AllowRevertsWanted"
    unconditional = {key for key in template["Resources"] if key not in wanted}
    written = json.dumps([template["Resources"][key] for key in unconditional])
    assert '"sqs:SetQueueAttributes"' not in written
    assert '"iam:PassRole"' not in json.dumps(template)


def test_template_fits_quotas_without_bootstrapping(synthesized: Path, template: dict[str, Any]) -> None:
    assert synthesized.stat().st_size <= BYTES
    assert "BootstrapVersion" not in template["Parameters"]
    for each in template["Resources"].values():
        document = each["Properties"].get("PolicyDocument")
        if document:
            most = MANAGED if each["Type"] == "AWS::IAM::ManagedPolicy" else INLINE
            assert len(rendered(document)) <= most
        assert len(each["Properties"].get("ManagedPolicyArns", [])) <= POLICIES


def test_cfn_lint_finds_nothing(synthesized: Path) -> None:
    from cfnlint.api import ManualArgs, lint  # Slow to import.

    found = lint(synthesized.read_text(), config=ManualArgs(regions=["us-east-1"]))
    assert [f"{match.rule.id} {match.message}" for match in found] == []
