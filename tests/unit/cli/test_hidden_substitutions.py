"""State machine definitions with secret substitutions are never printed, accepted or reverted."""

from __future__ import annotations

import json
from typing import Any

import boto3
import pytest

from tests.caller import Done
from tests.unit.cli.conftest import ACCOUNT, BUCKET, REGION, Run, put_state

KEY = f"cdkd/Shop/{REGION}/state.json"
ROLE = f"arn:aws:iam::{ACCOUNT}:role/orders"
LIVE = "tr0ub4dor-and-3"
RECORDED = {"StartAt": "A", "Comment": "for ${Shop}", "States": {"A": {"Type": "Succeed"}}}
MASKED = [["DefinitionSubstitutions", "Shop"]]

each_way = pytest.mark.parametrize("text", [True, False], ids=["text", "object"])
each_value = pytest.mark.parametrize(
    ("given", "leaves"), [("***", MASKED), ("***", []), ("{{resolve:ssm-secure:/shop}}", [])]
)


def definition(comment: str, **more: Any) -> str:
    return json.dumps({**RECORDED, "Comment": comment, **more})


def machine(given: str, leaves: list[Any], *, text: bool) -> str:
    arn: str = boto3.client("stepfunctions").create_state_machine(
        name="orders", roleArn=ROLE, definition=definition(f"for {LIVE}")
    )["stateMachineArn"]
    document = {"DefinitionString": json.dumps(RECORDED)} if text else {"Definition": RECORDED}
    names = {"StateMachineName": "orders", "RoleArn": ROLE, "DefinitionSubstitutions": {"Shop": given}}
    row = {"resourceType": "AWS::StepFunctions::StateMachine", "physicalId": arn, "noEchoLeaves": leaves}
    put_state("Shop", {"Machine": {**row, "properties": {**names, **document}}}, version=11)
    return arn


def held(arn: str) -> str:
    return str(boto3.client("stepfunctions").describe_state_machine(stateMachineArn=arn)["definition"])


def recorded() -> str:
    return str(boto3.client("s3").get_object(Bucket=BUCKET, Key=KEY)["Body"].read().decode())


def shows_nothing(done: Done) -> bool:
    return LIVE not in done.out + done.err


@each_way
@each_value
def test_unchanged_definition_is_partially_compared(
    run: Run, given: str, leaves: list[Any], text: bool
) -> None:
    arn = machine(given, leaves, text=text)
    before = recorded()
    found = run("drift", "Shop")
    assert found.status == 0
    assert "partially compared" in found.out.lower()
    for arguments in (("--revert", "--yes"), ("--accept", "--yes"), ("--json",)):
        assert shows_nothing(run("drift", "Shop", *arguments))
    assert shows_nothing(run("read", "Shop", "Machine"))
    assert held(arn) == definition(f"for {LIVE}")
    assert recorded() == before


@each_way
@each_value
def test_changed_definition_cannot_be_reverted_or_accepted(
    run: Run, given: str, leaves: list[Any], text: bool
) -> None:
    arn = machine(given, leaves, text=text)
    edited = definition(f"for {LIVE}", StartAt="B")
    boto3.client("stepfunctions").update_state_machine(stateMachineArn=arn, definition=edited)
    before = json.loads(recorded())["resources"]
    found = run("drift", "Shop")
    assert found.status == 1
    assert "StartAt" in found.out
    reverted = run("drift", "Shop", "--revert", "--yes")
    assert reverted.status == 2
    assert "could not revert" in reverted.out
    accepted = run("drift", "Shop", "--accept", "--yes")
    assert "NOT accepted" in accepted.out
    assert all(map(shows_nothing, (found, reverted, accepted)))
    assert held(arn) == edited
    assert json.loads(recorded())["resources"] == before
