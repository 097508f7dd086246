"""Launch template data, pipe parameters and a recorder's status, which Cloud Control does not return."""

import base64
import json
from typing import Any

import pytest

from driftwarden.remediation.permissions.actions import list_called_services, list_read_actions
from tests.support.cloudformation.account import STUBS, Account

SECRET = "quince9lantern4maple"
DATA = {"InstanceType": "t3.micro", "MetadataOptions": {"HttpTokens": "required"}}
FILTER = {"Filters": [{"Pattern": '{"body": {"kind": ["order"]}}'}]}
NETWORK = {"Subnets": ["subnet-1"], "AssignPublicIp": "DISABLED"}


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def stub(monkeypatch: pytest.MonkeyPatch, model: dict[str, Any], **responses: Any) -> None:
    responses["GetResource"] = {"ResourceDescription": {"Properties": json.dumps(model)}}
    for operation, response in responses.items():
        monkeypatch.setitem(STUBS, operation, response)


def deploy_launch_template(account: Account, monkeypatch: pytest.MonkeyPatch) -> str:
    response = account.client("ec2").create_launch_template(LaunchTemplateName="web", LaunchTemplateData=DATA)
    template_id = str(response["LaunchTemplate"]["LaunchTemplateId"])
    stub(monkeypatch, {"LaunchTemplateId": template_id})
    account.cfn.deploy(
        "Shop", {"Hosts": ("AWS::EC2::LaunchTemplate", template_id, {"LaunchTemplateData": DATA})}
    )
    assert account.run("drift", "Shop").status == 0
    return template_id


@pytest.mark.parametrize(
    "data", [{**DATA, "MetadataOptions": {"HttpTokens": "optional"}}, {"InstanceType": "t3.micro"}]
)
def test_latest_launch_template_version_is_compared(
    account: Account, monkeypatch: pytest.MonkeyPatch, data: dict[str, Any]
) -> None:
    template_id = deploy_launch_template(account, monkeypatch)
    account.client("ec2").create_launch_template_version(
        LaunchTemplateId=template_id, LaunchTemplateData=data
    )

    result = account.run("drift", "Shop")

    assert result.status == 1
    assert "IMDSv2 is not required" in result.out
    assert "--source-version" in account.run("drift", "Shop", "--revert", "-y").output


def test_secret_in_added_user_data_is_not_shown(account: Account, monkeypatch: pytest.MonkeyPatch) -> None:
    template_id = deploy_launch_template(account, monkeypatch)
    script = encode(f"#!/bin/sh\nexport DB_PASSWORD={SECRET}\n")
    account.client("ec2").create_launch_template_version(
        LaunchTemplateId=template_id, LaunchTemplateData={**DATA, "UserData": script}
    )

    for flags in ((), ("--json",)):
        output = account.run("drift", "Shop", *flags).output
        assert "UserData" in output
        assert SECRET not in output
        assert script[-24:] not in output


def test_pipe_parameters_are_compared(account: Account, monkeypatch: pytest.MonkeyPatch) -> None:
    task = {"TaskDefinitionArn": "task", "NetworkConfiguration": {"AwsvpcConfiguration": NETWORK}}
    declared = {
        "SourceParameters": {"FilterCriteria": FILTER},
        "TargetParameters": {"EcsTaskParameters": task},
    }
    account.cfn.deploy("Shop", {"Orders": ("AWS::Pipes::Pipe", "orders", declared)})
    live: dict[str, Any] = {
        "SourceParameters": {"FilterCriteria": FILTER, "SqsQueueParameters": {"BatchSize": 10}},
        "TargetParameters": {
            "EcsTaskParameters": {**task, "NetworkConfiguration": {"awsvpcConfiguration": NETWORK}}
        },
    }
    stub(monkeypatch, {"Name": "orders"}, DescribePipe=live)
    assert account.run("drift", "Shop", "--undeclared", "drift").status == 0

    del live["SourceParameters"]

    assert "SourceParameters.FilterCriteria" in account.run("drift", "Shop").out
    assert "aws pipes update-pipe" in account.run("drift", "Shop", "--revert", "-y").output


def test_resource_that_only_cloud_control_finds_is_not_deleted(
    account: Account, monkeypatch: pytest.MonkeyPatch
) -> None:
    template_id = deploy_launch_template(account, monkeypatch)
    account.client("ec2").delete_launch_template(LaunchTemplateId=template_id)

    result = account.run("drift", "Shop", "--verbose")

    assert (result.status, "LaunchTemplateData" in result.out) == (0, True)


def test_supplements_have_permissions_and_service_models() -> None:
    actions = list_read_actions(["AWS::EC2::LaunchTemplate", "AWS::Pipes::Pipe"])
    assert {"ec2:DescribeLaunchTemplateVersions", "pipes:DescribePipe"} <= set(actions)
    assert "pipes" in list_called_services()


@pytest.mark.parametrize(
    ("declared", "is_recording", "status"),
    [({}, True, 0), ({}, False, 1), ({"StartedOnCreate": "false"}, False, 0)],
)
def test_stopped_config_recorder_is_drift(
    account: Account, monkeypatch: pytest.MonkeyPatch, declared: Any, is_recording: bool, status: int
) -> None:
    account.cfn.deploy("Shop", {"Recorder": ("AWS::Config::ConfigurationRecorder", "base", declared)})
    response = {"ConfigurationRecordersStatus": [{"name": "base", "recording": is_recording}]}
    stub(monkeypatch, {"Name": "base"}, DescribeConfigurationRecorderStatus=response)

    assert account.run("drift", "Shop").status == status
    if status:
        assert "start-configuration-recorder" in account.run("drift", "Shop", "--revert", "-y").output


@pytest.mark.parametrize("kinds", [[], ["capacity-reservation"], ["other"]])
@pytest.mark.parametrize(("team", "status"), [("shop", 0), ("edited", 1)])
def test_stack_tags_are_expected_in_tag_specifications(
    account: Account, monkeypatch: pytest.MonkeyPatch, kinds: list[str], team: str, status: int
) -> None:
    own = [{"ResourceType": kind, "Tags": [{"Key": "app", "Value": "web"}]} for kind in kinds]
    declared = {"TagSpecifications": own} if own else {}
    resources = {"Hosts": ("AWS::EC2::CapacityReservation", "cr-0a1b2c3d4e5f60718", declared)}
    account.cfn.deploy("Shop", resources, tags={"team": "shop"})
    live = {item["ResourceType"]: item["Tags"] for item in own}
    live["capacity-reservation"] = [*live.get("capacity-reservation", ()), {"Key": "team", "Value": team}]
    stub(monkeypatch, {"TagSpecifications": [{"ResourceType": k, "Tags": tags} for k, tags in live.items()]})

    assert account.run("drift", "Shop", "--undeclared", "drift").status == status


def test_revert_of_a_recorder_does_not_send_its_status(
    account: Account, monkeypatch: pytest.MonkeyPatch
) -> None:
    role = "arn:aws:iam::123456789012:role/config"
    declared = {"RoleARN": role, "RecordingGroup": {"AllSupported": True}}
    account.cfn.deploy("Shop", {"Recorder": ("AWS::Config::ConfigurationRecorder", "base", declared)})
    stub(
        monkeypatch,
        {"Name": "base", "RoleARN": role, "RecordingGroup": {"AllSupported": False}},
        DescribeConfigurationRecorderStatus={"ConfigurationRecordersStatus": [{"recording": False}]},
    )
    patches: list[Any] = []
    monkeypatch.setattr(
        "driftwarden.resources.cloud_control._send_patch", lambda *args: patches.extend(args[2])
    )

    account.run("drift", "Shop", "--revert", "-y")

    assert {patch["path"].split("/")[1] for patch in patches} == {"RecordingGroup"}
