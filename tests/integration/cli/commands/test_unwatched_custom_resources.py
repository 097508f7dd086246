"""`status` names a custom resource that manages infrastructure, because no scan compares it."""

import json
from typing import Any

import pytest

from tests.support.memory.commands import list_rows, run_status
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.tool_estate import MemoryAccount, build_log_group

__all__ = ["memory_environment"]

SECRET = "Vb27kQe90sLm4431"
HANDLER = {"ServiceToken": "arn:aws:lambda:us-east-1:123456789012:function:provider"}


def build_call(action: str, **parameters: Any) -> dict[str, str]:
    return {"Create": json.dumps({"service": "CloudWatchLogs", "action": action, "parameters": parameters})}


def scan_with(monkeypatch: pytest.MonkeyPatch, kind: str, properties: dict[str, Any]) -> MemoryAccount:
    account = MemoryAccount(monkeypatch)
    account.deploy("Shop", Logs=build_log_group("shop"), Kube=(kind, "kube", HANDLER | properties))
    assert (account.scan("Shop"), account.response["exitStatus"]) == ([], 0)
    return account


@pytest.mark.parametrize(
    ("kind", "properties"),
    [
        ("Custom::AWSCDK-EKS-Cluster", {"Config": {"name": "shop"}}),
        ("Custom::AWSCDK-EKS-FargateProfile", {}),
        ("Custom::AWSCDKOpenIdConnectProvider", {}),
        ("AWS::CloudFormation::CustomResource", {"Password": SECRET}),
        ("Custom::AWS", build_call("createLogGroup", logGroupName="other")),
    ],
)
def test_status_names_it_without_an_alert(
    monkeypatch: pytest.MonkeyPatch, kind: str, properties: dict[str, Any]
) -> None:
    account = scan_with(monkeypatch, kind, properties)
    assert "Not compared: 1 resource or value (--verbose)." in run_status()
    assert list_rows("--verbose") == ["not compared"]
    assert list_rows("--verbose", column="detail") == [
        f"Kube ({kind}): this is a custom resource, so edits of what it manages are not found"
    ]
    assert not any(SECRET.encode() in body for body in account.objects.values())


@pytest.mark.parametrize(
    ("kind", "properties"),
    [
        ("Custom::S3AutoDeleteObjects", {"BucketName": "assets"}),
        ("Custom::CDKBucketDeployment", {}),
        ("Custom::AWSCDKCfnJsonStringify", {}),
        ("Custom::Lookup", build_call("describeLogGroups", logGroupNamePrefix="other")),
        ("Custom::AWS", build_call("putRetentionPolicy", logGroupName="shop", retentionInDays=365)),
    ],
)
def test_helper_leaves_the_stack_clean(
    monkeypatch: pytest.MonkeyPatch, kind: str, properties: dict[str, Any]
) -> None:
    scan_with(monkeypatch, kind, properties)
    assert list_rows("--verbose") == ["clean"]
