"""An offered revert gets a plan, or a refusal whose advice works as printed."""

import json
import re
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest
from pydantic.alias_generators import to_camel

from driftwarden_cdk.config.models import load_config
from driftwarden_cdk.iam.revert import describe_grants
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.clients import get_client
from tests.support.cloudformation.account import TRUST
from tests.support.gate.cloud import ROLE, Cloud, find_command

BUCKETS = ("--control-bucket", "control", "--reports-bucket", "reports")


def deploy(cloud: Cloud, resource_type: str, physical_id: str, **properties: Any) -> None:
    cloud.cfn.deploy("Shop", {"It": (f"AWS::{resource_type}", physical_id, properties)})
    assert cloud.scan() == {}


def widen_permission(cloud: Cloud) -> None:
    cloud.create_function({"A": "1"})
    grant = {"FunctionName": "worker", "Action": "lambda:InvokeFunction", "Principal": "s3.amazonaws.com"}
    cloud.functions.add_permission(StatementId="s3", SourceArn="arn:aws:s3:::one", **grant)
    deploy(cloud, "Lambda::Permission", "s3", SourceArn="arn:aws:s3:::one", **grant)
    cloud.functions.remove_permission(FunctionName="worker", StatementId="s3")
    cloud.functions.add_permission(StatementId="s3", SourceArn="arn:aws:s3:::*", **grant)


def raise_parameter_tier(cloud: Cloud) -> None:
    parameter = {"Name": "mode", "Type": "String", "Value": "on", "Tier": "Standard"}
    get_client("ssm").put_parameter(**parameter)
    deploy(cloud, "SSM::Parameter", "mode", **parameter)
    get_client("ssm").put_parameter(**parameter | {"Tier": "Advanced"}, Overwrite=True)


def add_subnet(cloud: Cloud) -> None:
    vpc = get_client("ec2").create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    deploy(cloud, "EC2::VPC", vpc, CidrBlock="10.0.0.0/16")
    get_client("ec2").create_subnet(VpcId=vpc, CidrBlock="10.0.0.0/24")


@pytest.mark.parametrize("edit", [widen_permission, raise_parameter_tier, add_subnet])
def test_edit_without_a_write_offers_no_revert_and_can_be_accepted(cloud: Cloud, edit: Any) -> None:
    edit(cloud)
    (finding,) = cloud.scan().values()
    assert "revert request" not in cloud.alerts
    assert "manually" in cloud.alerts

    why = cloud.gate.plan(findings=[finding])["why"]
    assert find_command(why, "explain") == ["explain", finding]
    details = invoke_cli_without_capsys("explain", find_command(cloud.alerts, "ui")[1], *BUCKETS).out
    assert invoke_cli_without_capsys(*find_command(details, "accept"), "--yes", *BUCKETS).status == 0
    assert invoke_cli_without_capsys("drift", "Shop", "--source", "cloudformation", *BUCKETS).status == 0


def empty_instance_profile(cloud: Cloud) -> None:
    cloud.iam.create_role(RoleName="web", Path="/apps/", AssumeRolePolicyDocument=json.dumps(TRUST))
    cloud.iam.create_instance_profile(InstanceProfileName="web")
    cloud.iam.add_role_to_instance_profile(InstanceProfileName="web", RoleName="web")
    deploy(cloud, "IAM::InstanceProfile", "web", Roles=["web"])
    cloud.iam.remove_role_from_instance_profile(InstanceProfileName="web", RoleName="web")


def list_profile_roles(cloud: Cloud) -> list[str]:
    profile = cloud.iam.get_instance_profile(InstanceProfileName="web")["InstanceProfile"]
    return [role["Arn"] for role in profile["Roles"]]


def request_offer(cloud: Cloud) -> str:
    cloud.scan()
    return str(cloud.gate.plan(findings=cloud.get_offered_ids())["why"])


@pytest.fixture
def apply_settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Return a function that pastes a refusal's settings into a configuration, and deploys its grants."""

    def apply(why: str) -> Any:
        lines = [
            "[[stacks]]",
            'name = "Shop"',
            'region = "us-east-1"',
            'source = "cloudformation"',
            "revert = true",
        ]
        file = tmp_path / "watched-stacks.toml"
        file.write_text("\n".join([*lines, *re.findall(r"`(\w+ = [^`]+)`", why)]))
        grants = describe_grants(load_config(file).stacks[0])
        fields = {to_camel(name): value for name, value in asdict(grants).items()}
        monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/cfn.Shop": {"grants": fields}}))
        return grants

    return apply


def test_missing_permission_is_refused_with_the_command_for_the_finding(cloud: Cloud) -> None:
    empty_instance_profile(cloud)
    why = request_offer(cloud)
    assert find_command(why, "drift")[:2] == ["drift", *cloud.get_offered_ids()]
    assert "Unless another step is given" not in why


def test_printed_settings_allow_the_role_of_an_instance_profile(cloud: Cloud, apply_settings: Any) -> None:
    empty_instance_profile(cloud)
    grants = apply_settings(request_offer(cloud))
    cloud.revert(findings=cloud.get_offered_ids())
    assert list_profile_roles(cloud) == list(grants.pass_roles) == [ROLE.replace("worker", "apps/web")]


def test_printed_command_reverts_with_the_callers_permissions(cloud: Cloud) -> None:
    empty_instance_profile(cloud)
    command = find_command(request_offer(cloud), "drift")
    assert invoke_cli_without_capsys(*command, "--yes", *BUCKETS).status == 0
    assert list_profile_roles(cloud)


def test_printed_settings_allow_the_update_of_a_search_domain(
    cloud: Cloud, apply_settings: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    model = {"DomainName": "logs", "DomainEndpointOptions": {"EnforceHTTPS": True}}
    original = cloud.gate.calls.before

    def respond(operation: str, arguments: Any) -> Any:
        if operation == "GetResource":
            return {"ResourceDescription": {"Identifier": "logs", "Properties": json.dumps(model)}}
        return original(operation, arguments)

    monkeypatch.setattr(cloud.gate.calls, "before", respond)
    deploy(cloud, "OpenSearchService::Domain", "logs", **model)
    model["DomainEndpointOptions"] = {"EnforceHTTPS": False}
    grants = apply_settings(request_offer(cloud))
    assert {"es:UpdateDomainConfig", "es:DescribeDomainChangeProgress"} <= set(grants.extra_actions)
    assert cloud.gate.plan(findings=cloud.get_offered_ids())["outcome"] == "planned"
