"""State machine definitions with secret substitutions are never printed, accepted or reverted."""

import json
from typing import Any

import boto3
import pytest

from tests.support.cli.runner import CliResult
from tests.support.cli.stacks import ACCOUNT, BUCKET, REGION, CliRunner, put_state

pytestmark = pytest.mark.slow

KEY = f"cdkd/Shop/{REGION}/state.json"
ROLE = f"arn:aws:iam::{ACCOUNT}:role/orders"
LIVE = "tr0ub4dor-and-3"
RECORDED = {"StartAt": "A", "Comment": "for ${Shop}", "States": {"A": {"Type": "Succeed"}}}
MASKED = [["DefinitionSubstitutions", "Shop"]]

parametrize_format = pytest.mark.parametrize("text", [True, False], ids=["text", "object"])
parametrize_secret = pytest.mark.parametrize(
    ("given", "leaves"), [("***", MASKED), ("***", []), ("{{resolve:ssm-secure:/shop}}", [])]
)


def build_definition(comment: str, **more: Any) -> str:
    return json.dumps({**RECORDED, "Comment": comment, **more})


def create_state_machine(substitution: str, leaves: list[Any], *, text: bool) -> str:
    arn: str = boto3.client("stepfunctions").create_state_machine(
        name="orders", roleArn=ROLE, definition=build_definition(f"for {LIVE}")
    )["stateMachineArn"]
    document = {"DefinitionString": json.dumps(RECORDED)} if text else {"Definition": RECORDED}
    names = {"StateMachineName": "orders", "RoleArn": ROLE, "DefinitionSubstitutions": {"Shop": substitution}}
    row = {"resourceType": "AWS::StepFunctions::StateMachine", "physicalId": arn, "noEchoLeaves": leaves}
    put_state("Shop", {"Machine": {**row, "properties": {**names, **document}}}, version=11)
    return arn


def read_live_definition(arn: str) -> str:
    return str(boto3.client("stepfunctions").describe_state_machine(stateMachineArn=arn)["definition"])


def read_state() -> str:
    return str(boto3.client("s3").get_object(Bucket=BUCKET, Key=KEY)["Body"].read().decode())


def hides_secret(result: CliResult) -> bool:
    return LIVE not in result.out + result.err


@parametrize_format
@parametrize_secret
def test_unchanged_definition_is_partially_compared(
    run: CliRunner, given: str, leaves: list[Any], text: bool
) -> None:
    arn = create_state_machine(given, leaves, text=text)
    before = read_state()
    actual = run("drift", "Shop")
    assert actual.status == 0
    assert "partially compared" in actual.out.lower()
    for arguments in (("--revert", "--yes"), ("--accept", "--yes"), ("--json",)):
        assert hides_secret(run("drift", "Shop", *arguments))
    assert hides_secret(run("explain", "Shop", "Machine", "--json"))
    assert read_live_definition(arn) == build_definition(f"for {LIVE}")
    assert read_state() == before


@parametrize_format
@parametrize_secret
def test_changed_definition_cannot_be_reverted_or_accepted(
    run: CliRunner, given: str, leaves: list[Any], text: bool
) -> None:
    arn = create_state_machine(given, leaves, text=text)
    edited = build_definition(f"for {LIVE}", StartAt="B")
    boto3.client("stepfunctions").update_state_machine(stateMachineArn=arn, definition=edited)
    before = json.loads(read_state())["resources"]
    actual = run("drift", "Shop")
    assert actual.status == 1
    assert "StartAt" in actual.out
    reverted = run("drift", "Shop", "--revert", "--yes")
    assert reverted.status == 2
    assert "could not revert" in reverted.out
    accepted = run("drift", "Shop", "--accept", "--yes")
    assert "NOT accepted" in accepted.out
    assert all(map(hides_secret, (actual, reverted, accepted)))
    assert read_live_definition(arn) == edited
    assert json.loads(read_state())["resources"] == before
