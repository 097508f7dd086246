"""What passes for normal operation is named, but not in an alert or the plain output."""

import json
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.cli.commands.compare.run import compare_lines
from driftwarden.resources.registry import get_declaration
from driftwarden.scan.resource.watched import WatchedValues
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import REGION, MemoryAccount, build_queue, build_service
from tests.support.tables import table

SOURCE = ("--source", "cloudformation")
SIZES = {"MinSize": 1, "DesiredSize": 2, "MaxSize": 6}


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch) -> MemoryAccount:
    account = MemoryAccount(monkeypatch)
    nodes = ("AWS::EKS::Nodegroup", "shop/web", {"ScalingConfig": SIZES})
    account.deploy("Shop", Nodes=nodes, Jobs=build_queue("jobs"))
    return account


def list_stored(account: MemoryAccount) -> dict[str, Any]:
    report = json.loads(account.objects[f"latest/{ACCOUNT}/{REGION}/cfn.Shop.json"])
    return {item["logicalId"]: item["passedOver"] for item in report["resources"] if "passedOver" in item}


@table(
    "size, names",
    {"declared": (2, {}), "scaled": (5, {"Nodes": ["ScalingConfig.DesiredSize"]}), "drift": (9, {})},
)
def test_report_names_only_a_value_that_was_excused(account: MemoryAccount, size: int, names: Any) -> None:
    account.get("Shop", "Nodes")["ScalingConfig"] = SIZES | {"DesiredSize": size}
    account.scan("Shop")
    assert list_stored(account) == names


def test_only_detailed_outputs_name_it(account: MemoryAccount) -> None:
    plain = invoke_cli_without_capsys("drift", "Shop", *SOURCE)
    account.get("Shop", "Nodes")["ScalingConfig"] = SIZES | {"DesiredSize": 5}
    assert (account.scan("Shop"), account.response["exitStatus"]) == ([], 0)
    scaled = invoke_cli_without_capsys("drift", "Shop", *SOURCE)
    assert (scaled.status, scaled.out) == (0, plain.out)
    assert "normal operation" not in invoke_cli_without_capsys("status").output

    for command in (
        ("drift", "Shop", *SOURCE, "--verbose"),
        ("drift", "Shop", *SOURCE, "--json"),
        ("drift", "Shop", *SOURCE, "--format", "html"),
        ("explain", "Shop", "Nodes", *SOURCE),
        ("status", "--verbose"),
    ):
        text = " ".join(invoke_cli_without_capsys(*command).out.split())
        assert "normal operation" in text, command
        assert "ScalingConfig.DesiredSize" in text, command


def test_revision_of_a_family_that_no_stack_has_is_named(account: MemoryAccount) -> None:
    kind, arn, service = build_service("web")
    account.deploy("Shop", Service=(kind, arn, service | {"TaskDefinition": "web", "LaunchType": "FARGATE"}))
    account.get("Shop", "Service")["TaskDefinition"] = service["TaskDefinition"]
    account.scan("Shop")
    assert list_stored(account) == {"Service": ["TaskDefinition"]}


@table(
    "kind, declared, live, siblings, paths",
    {
        "targets of a service": (
            "ElasticLoadBalancingV2::TargetGroup",
            {},
            {"Targets": [{"Id": "10.0.0.1"}]},
            {"ECS::Service": {"LoadBalancers": [{"TargetGroupArn": "app"}]}},
            ["Targets"],
        ),
        "built image": (
            "SSM::Parameter",
            {"Value": "ami-1"},
            {"Value": "ami-2"},
            {
                "ImageBuilder::DistributionConfiguration": {
                    "Distributions": [{"SsmParameterConfigurations": [{"ParameterName": "app"}]}]
                }
            },
            ["Value"],
        ),
        "same number as text": ("SSM::Parameter", {"Value": 1}, {"Value": "1"}, {}, None),
        "public in the default VPC": (
            "RDS::DBInstance",
            {},
            {"PubliclyAccessible": True},
            {},
            ["PubliclyAccessible"],
        ),
    },
)
def test_kinds_of_normal_operation(kind: str, declared: Any, live: Any, siblings: Any, paths: Any) -> None:
    others = {
        f"Other{number}": {"resourceType": f"AWS::{name}", "physicalId": "other", "properties": properties}
        for number, (name, properties) in enumerate(siblings.items())
    }
    request = {"resourceType": f"AWS::{kind}", "physicalId": "app", "properties": declared, "aws": live}
    (result,) = compare_lines([json.dumps(request | {"id": "case", "siblings": others})])
    assert (result["outcome"], result.get("passedOver")) == ("clean", paths)


@table("name, fields", {"Firewall Manager's": ("FMManagedWebACLV2-a", ["WebAclArn"]), "other": ("own", [])})
def test_attachment_that_is_recognized_by_its_name(name: str, fields: list[str]) -> None:
    spec = get_declaration("AWS::ApiGateway::Stage")
    arn = f"arn:aws:wafv2:{REGION}:{ACCOUNT}:regional/webacl/{name}/1"
    read: Any = SimpleNamespace(spec=spec, responses={"main": {}}, get=lambda _: arn)
    assert list(WatchedValues(read, Mock()).iter_presumed()) == fields
