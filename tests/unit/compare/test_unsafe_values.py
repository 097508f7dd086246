"""Undeclared values that a severity rule calls unsafe."""

import json
from typing import Any

import pytest

from driftwarden.cli.commands.compare.run import compare_lines
from driftwarden.core.model import ResourceState
from tests.support.scan.captures import SOURCES, WatchedResource


def connect(access: str) -> dict[str, Any]:
    nodes = {"InstanceType": "kafka.m5.large", "ConnectivityInfo": {"PublicAccess": {"Type": access}}}
    return {"BrokerNodeGroupInfo": nodes}


def contain(**fields: Any) -> dict[str, Any]:
    return {"EcsProperties": {"TaskProperties": [{"Containers": [{"Image": "app", **fields}]}]}}


BROKERS = {"BrokerNodeGroupInfo": {"InstanceType": "kafka.m5.large"}}
UNSAFE = [
    (
        "MSK::Cluster",
        BROKERS,
        connect("SERVICE_PROVIDED_EIPS"),
        connect("DISABLED"),
        "BrokerNodeGroupInfo.ConnectivityInfo.PublicAccess.Type",
    ),
    ("Transfer::Server", {}, {"Protocols": ["SFTP", "FTP"]}, {"Protocols": ["SFTP", "FTPS"]}, "Protocols"),
    ("EC2::Subnet", {}, {"MapPublicIpOnLaunch": True}, {"MapPublicIpOnLaunch": False}, "MapPublicIpOnLaunch"),
    (
        "Batch::JobDefinition",
        contain(),
        contain(Privileged=True),
        contain(Privileged=False),
        "EcsProperties.TaskProperties",
    ),
]


def list_paths(type_name: str, template: Any, live: Any, captured: Any = None, **rest: Any) -> list[str]:
    case = {"id": "", "resourceType": f"AWS::{type_name}", "properties": template, "aws": live, **rest}
    (result,) = compare_lines([json.dumps({**case, "observedProperties": captured})])
    assert result["outcome"] == "clean", result
    return [change["path"] for change in result.get("appeared", ())]


@pytest.mark.parametrize(("type_name", "template", "unsafe", "safe", "path"), UNSAFE)
def test_unsafe_value_is_reported_until_it_is_declared_or_corrected(
    type_name: str, template: Any, unsafe: Any, safe: Any, path: str
) -> None:
    template, unsafe, safe = ({"Tags": [], **side} for side in (template, unsafe, safe))
    assert list_paths(type_name, template, unsafe) == [path]
    assert list_paths(type_name, template, unsafe, captured=unsafe) == [path]
    assert list_paths(type_name, unsafe, unsafe) == []
    assert list_paths(type_name, template, safe) == []
    assert list_paths(type_name, template, safe, captured=unsafe) == []


@pytest.mark.parametrize(
    ("type_name", "live"),
    [
        (
            "EKS::Cluster",
            {"ResourcesVpcConfig": {"EndpointPublicAccess": True, "PublicAccessCidrs": ["0.0.0.0/0"]}},
        ),
        (
            "AppRunner::Service",
            {"NetworkConfiguration": {"IngressConfiguration": {"IsPubliclyAccessible": True}}},
        ),
        ("MSK::Cluster", {"ClientAuthentication": {"Unauthenticated": {"Enabled": True}}}),
        ("Cognito::UserPool", {"MfaConfiguration": "OFF"}),
        ("IAM::AccessKey", {"Status": "Active"}),
        ("Transfer::Server", {"EndpointType": "PUBLIC"}),
        ("ApiGatewayV2::Route", {"AuthorizationType": "NONE"}),
        ("RDS::DBInstance", {"DeletionProtection": False, "DBParameterGroupName": "default"}),
        ("DynamoDB::Table", {"TimeToLiveSpecification": {"AttributeName": "ttl"}}),
        ("Lambda::Function", {"Runtime": "python3.13"}),
    ],
)
def test_defaults_and_rules_for_any_change_are_quiet(type_name: str, live: Any) -> None:
    assert list_paths(type_name, {}, live, captured=live) == []


def test_value_that_a_custom_resource_sets_is_quiet() -> None:
    request = {"SubnetId": "subnet-1", "MapPublicIpOnLaunch": {"Value": True}}
    call = json.dumps({"service": "EC2", "action": "modifySubnetAttribute", "parameters": request})
    siblings = {"Call": {"resourceType": "Custom::AWS", "properties": {"Create": call}}}
    live = {"MapPublicIpOnLaunch": True}

    assert list_paths("EC2::Subnet", {}, live, captured=live, physicalId="subnet-1", siblings=siblings) == []


@pytest.mark.parametrize("source", SOURCES)
def test_snapshot_neither_hides_an_unsafe_value_nor_reports_its_correction(source: str) -> None:
    record = ResourceState(
        logical_id="Kafka", resource_type="AWS::MSK::Cluster", physical_id="k", properties=BROKERS
    )
    resource = WatchedResource(source, record, connect("SERVICE_PROVIDED_EIPS"))

    assert resource.scan() == resource.scan() == [UNSAFE[0][-1]]
    assert resource.scan(connect("DISABLED")) == []
