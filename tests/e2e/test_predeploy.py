"""Predict, deploy and compare: an edit that is said to stay or to be adopted must survive."""

import json
from pathlib import Path
from typing import Any

import pytest

from scripts.emulator.server import Emulator
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cloudformation.assembly import get_verdicts, write_assembly

pytestmark = pytest.mark.release

NAMES = ("Untouched", "Adopted", "Changed", "Tagged", "Renamed", "Referring", "Removed", "Retained")


def build_template() -> Any:
    resources: dict[str, Any] = {
        name: {"Type": "AWS::SQS::Queue", "Properties": {"QueueName": name, "VisibilityTimeout": 30}}
        for name in NAMES
    }
    resources["Retained"]["DeletionPolicy"] = "Retain"
    redrive = {"deadLetterTargetArn": {"Fn::GetAtt": ["Renamed", "Arn"]}, "maxReceiveCount": 3}
    resources["Referring"]["Properties"]["RedrivePolicy"] = redrive
    return {"Resources": resources}


def build_update() -> Any:
    resources = build_template()["Resources"]
    resources["Adopted"]["Properties"]["VisibilityTimeout"] = 90
    resources["Changed"]["Properties"]["VisibilityTimeout"] = 45
    resources["Tagged"]["Properties"]["Tags"] = [{"Key": "team", "Value": "orders"}]
    resources["Renamed"]["Properties"]["QueueName"] = "Other"
    del resources["Removed"], resources["Retained"]
    return {"Resources": resources}


def list_edited(sqs: Any) -> set[str]:
    return {
        url.rpartition("/")[2]
        for url in sqs.list_queues()["QueueUrls"]
        if sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]["VisibilityTimeout"]
        == "90"
    }


def test_prediction_matches_the_deploy(tmp_path: Path) -> None:
    with Emulator() as emulator, emulator.as_environment():
        cloudformation, sqs = emulator.client("cloudformation"), emulator.client("sqs")
        wait = {"StackName": "Shop", "WaiterConfig": {"Delay": 1, "MaxAttempts": 120}}
        cloudformation.create_stack(StackName="Shop", TemplateBody=json.dumps(build_template()))
        cloudformation.get_waiter("stack_create_complete").wait(**wait)
        for url in sqs.list_queues()["QueueUrls"]:
            sqs.set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "90"})

        write_assembly(tmp_path, {"Shop": build_update()})
        result = invoke_cli_without_capsys("predeploy", str(tmp_path), "--json")
        cloudformation.update_stack(StackName="Shop", TemplateBody=json.dumps(build_update()))
        cloudformation.get_waiter("stack_update_complete").wait(**wait)
        kept = list_edited(sqs)

    verdicts = {location.partition(":")[0]: verdict for location, verdict in get_verdicts(result).items()}
    uncertain = {name for name in NAMES if verdicts[name] == "mayBeOverwritten"}
    assert (result.status, uncertain) == (1, {"Tagged", "Referring"})
    assert kept - uncertain == {name for name in NAMES if verdicts[name] in ("stays", "adopted")}
    assert kept - uncertain == {"Untouched", "Adopted", "Retained"}
