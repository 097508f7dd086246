"""What `driftwarden deploy` and `driftwarden destroy` do besides running the CDK."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import click
import pytest
from botocore.client import BaseClient
from click.testing import CliRunner

from driftwarden.aws.clients import Clients
from driftwarden.cli.program import program
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.stacks import SourceKind
from driftwarden.deployment.lookup import describe_deployment
from driftwarden_cdk.config.models import DeploymentConfig
from driftwarden_cdk.config.tables import ScheduledFleet, WatchedStack
from driftwarden_cdk.manage.commands import (
    delete_stacks,
    delete_unused_stacks,
    needs_revert_role,
    prepare_update,
)
from driftwarden_cdk.manage.review import review_changes
from driftwarden_cdk.manage.template_changes import StackChange
from driftwarden_cdk.manage.url_tokens import TokenMask
from tests.support.cli.runner import use_fake_credentials

CLIENTS: Any = SimpleNamespace(region="eu-central-1", account_id="111122223333")


def review(path: Path, tables: list[dict[str, Any]]) -> str:
    """Return what is printed before the question."""
    stacks = [
        {"name": f"Shop{number}", "source": "cloudformation", "region": "us-east-1", **table}
        for number, table in enumerate(tables)
    ]
    config = DeploymentConfig.model_validate({"stacks": stacks})
    changes = [StackChange(name="Driftwarden", new={"Resources": {}})]
    command = click.Command(
        "deploy", callback=lambda: review_changes(changes, TokenMask([]), path, CLIENTS, config, ask=True)
    )
    question, prompt, _ = CliRunner().invoke(command, input="no\n").output.partition("Deploy, or show")
    assert prompt
    return " ".join(question.split())


QUEUES = {"revert": True, "resource_types": ["AWS::SQS::Queue"]}
SECRET = "arn:aws:secretsmanager:us-east-1:111122223333:secret:shop/db"
ADMINISTRATOR = "can escalate to administrator access"


@pytest.mark.parametrize(
    ("tables", "said", "not_said"),
    [
        ([{}], "Reverts are off", "revert role"),
        ([{}], "The scanners cannot read values in Secrets Manager", "these secrets"),
        ([{"secrets": [SECRET]}], f"the values of these secrets: {SECRET}", "cannot read values"),
        ([{"extra_read_actions": ["dynamodb:GetItem"]}], "allowed dynamodb:GetItem", "no table items"),
        ([{}], "list the names of S3 objects", "Configuration can contain"),
        ([{"extra_read_actions": ["dynamodb:GetItem"]}], "Glue connection passwords", "no table items"),
        ([QUEUES], "Configuration can contain credentials", "function code"),
        ([{}, {"revert": True}], ADMINISTRATOR, "Reverts are off"),
        ([{"revert": True}], "set `revert = false`", "Reverts are off"),
        ([QUEUES, {}], "can change resources of the types AWS::SQS::Queue,", ADMINISTRATOR),
        ([QUEUES, {"revert": True}], ADMINISTRATOR, "AWS::SQS::Queue"),
        ([QUEUES | {"resource_types": ["AWS::IAM::Role"]}], ADMINISTRATOR, "of all kinds"),
        ([QUEUES | {"extra_write_actions": ["iam:PutRolePolicy"]}], ADMINISTRATOR, "of all kinds"),
        (
            [
                QUEUES
                | {
                    "extra_write_actions": ["iam:PassRole"],
                    "pass_roles": ["arn:aws:iam::111122223333:role/worker"],
                }
            ],
            "allowed iam:PassRole",
            ADMINISTRATOR,
        ),
    ],
)
def test_question_says_what_the_roles_may_do(tmp_path: Path, tables: Any, said: str, not_said: str) -> None:
    question = review(tmp_path / "changes.diff", tables)
    assert said in question
    assert not_said not in question


@pytest.fixture
def stacks() -> dict[str, str]:
    """The status of each stack. The main one has a state machine with a running execution."""
    return {"Driftwarden": "UPDATE_COMPLETE", "Driftwarden-scanners-1": "CREATE_COMPLETE"}


@pytest.fixture
def writes(monkeypatch: pytest.MonkeyPatch, stacks: dict[str, str]) -> list[str]:
    """Answer AWS requests from `stacks`, and record each write with its target."""
    recorded: list[str] = []

    def call(_client: Any, operation: str, params: Any) -> Any:
        name = params.get("StackName")
        if operation == "DescribeStacks":
            described = [
                {"StackName": key, "StackStatus": status, "Description": "Driftwarden: scanners"}
                for key, status in stacks.items()
            ]
            if name:
                is_kept = f"DeleteStack {name}" not in recorded
                described = [stack for stack in described if stack["StackName"] == name and is_kept]
            return {"Stacks": described or [{"StackStatus": "DELETE_COMPLETE"}]}
        if operation == "ListStackResources":
            machine = {"ResourceType": "AWS::StepFunctions::StateMachine", "PhysicalResourceId": "remind"}
            return {"StackResourceSummaries": [machine] if name == "Driftwarden" else []}
        if operation == "ListExecutions":
            return {"executions": [{"executionArn": f"{params['stateMachineArn']}:1"}]}
        if operation != "GetCallerIdentity":
            recorded.append(f"{operation} {name or params['executionArn']}")
        return {"Account": "111122223333", "Arn": "arn:aws:iam::111122223333:user/ann"}

    use_fake_credentials(monkeypatch, "us-east-1")
    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    return recorded


def prepare(*, revert: bool) -> None:
    watched = WatchedStack(name="Shop", source=SourceKind.CDKD, region="us-east-1", revert=revert)
    prepare_update(Clients(), DeploymentConfig(stacks=[watched]))


def test_waiting_execution_is_stopped_before_its_stack_is_deleted(writes: list[str]) -> None:
    delete_stacks(Clients(), ["Driftwarden"])
    assert (writes[0], writes[-1]) == ("StopExecution remind:1", "DeleteStack Driftwarden")


@pytest.mark.parametrize(("revert", "expected"), [(True, []), (False, ["StopExecution remind:1"])])
def test_executions_are_stopped_only_if_the_gate_is_removed(
    writes: list[str], expected: list[str], *, revert: bool
) -> None:
    prepare(revert=revert)
    assert writes == expected


def test_destroy_without_the_file_advises_naming_it(writes: list[str], tmp_path: Path) -> None:
    with pytest.raises(ConfigurationError, match="driftwarden destroy --config FILE") as raised:
        program(["destroy", f"--config={tmp_path / 'missing.toml'}", "--yes"], standalone_mode=False)
    assert "driftwarden init" not in str(raised.value)
    assert writes == []


def test_first_deployment_needs_no_preparation(writes: list[str], stacks: dict[str, str]) -> None:
    stacks.clear()
    prepare(revert=False)
    assert writes == []


def test_only_unused_dependent_stacks_are_deleted(writes: list[str], stacks: dict[str, str]) -> None:
    stacks["Driftwarden-members"] = "CREATE_COMPLETE"
    delete_unused_stacks(describe_deployment(Clients()), DeploymentConfig())
    assert [write for write in writes if "DeleteStack" in write] == ["DeleteStack Driftwarden-scanners-1"]


READER, REVERTER = (f"StackSet-driftwarden-member-{role}-1a2b" for role in ("reader", "reverter"))
UNIT, ROOT = "ou-ab12-shops111", "r-ab12"


@pytest.mark.usefixtures("writes")
@pytest.mark.parametrize(
    ("units", "revert_unit", "existing", "expected"),
    [
        ([], ROOT, [], True),
        ([], UNIT, [READER, REVERTER], True),
        ([], UNIT, [READER], False),
        ([UNIT], ROOT, [READER, REVERTER], True),
        ([UNIT], ROOT, [REVERTER], False),
    ],
)
def test_hub_gets_a_revert_role_only_if_its_unit_opted_in(
    stacks: dict[str, str], units: list[str], revert_unit: str, existing: list[str], *, expected: bool
) -> None:
    stacks.update(dict.fromkeys(existing, "CREATE_COMPLETE"))
    fleet = ScheduledFleet(
        name="all", organization_id="o-a1b2c3d4e5", units=units, revert=True, revert_units=[revert_unit]
    )
    assert needs_revert_role(Clients(), DeploymentConfig(fleets=[fleet])) == expected
