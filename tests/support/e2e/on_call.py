"""The everyday tasks, by people who have exactly one of the shipped policies and work in another region."""

import io
import json
import os
import shlex
from dataclasses import dataclass
from functools import partial
from typing import Any, Final
from unittest.mock import patch

import boto3
import pytest
from botocore.exceptions import ClientError

from driftwarden.deployment.lookup import FleetScanTarget
from scripts.emulator.server import ACCOUNT, REGION
from tests.support.cli.printed_commands import extract_commands, find_command
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.e2e.change_events import build_change_event, send_change_event
from tests.support.e2e.gate import GateDriver
from tests.support.notifications.alerts import format_email

_OTHER_REGION: Final = "ap-southeast-2"
_WRITES: Final = frozenset({"s3:PutObject", "states:StartExecution"})
_LIVE_READS: Final = ("cloudformation:DescribeStacks", "s3:GetObject of a snapshot")
"""`explain` sends these at the same time, to compare the live values."""


@dataclass(frozen=True, slots=True)
class Person:
    """A user with one managed policy, who answers every question with yes."""

    gate: GateDriver
    variables: dict[str, str]

    @classmethod
    def create(cls, gate: GateDriver, policy: str, user: str = "") -> Person:
        """Create a user with a shipped policy, such as `Viewer`."""
        name = user or policy
        iam = gate.emulator.client("iam")
        iam.create_user(UserName=name)
        iam.attach_user_policy(UserName=name, PolicyArn=gate.deployment.outputs[f"{policy}PolicyArn"])
        key = iam.create_access_key(UserName=name)["AccessKey"]
        variables = {
            "AWS_ACCESS_KEY_ID": key["AccessKeyId"],
            "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"],
            "AWS_REGION": _OTHER_REGION,
            "AWS_DEFAULT_REGION": _OTHER_REGION,
            "DRIFTWARDEN_CACHE_DIR": str(gate.emulator.folder / name),
        }
        return cls(gate, variables)

    def create_client(self, service: Any) -> Any:
        """Return a client in the deployment's region, for what the person does in the console."""
        keys = (self.variables["AWS_ACCESS_KEY_ID"], self.variables["AWS_SECRET_ACCESS_KEY"])
        session = boto3.Session(*keys, region_name=REGION)
        return session.client(service, endpoint_url=self.gate.emulator.endpoint)

    def run(self, *arguments: str, status: int = 0, denied: tuple[str, ...] = ()) -> CliResult:
        """Run the CLI, and check its exit status and the actions that IAM denied."""
        with self.gate.emulator.as_environment(), patch("sys.stdin", io.StringIO("y\n")):
            os.environ.update(self.variables)
            result = invoke_cli_without_capsys(*arguments)
        print(f"$ driftwarden {shlex.join(arguments)}\n{result.output}")
        actions = {
            f"{denial.action} of a snapshot" if "/snapshots/" in denial.resource else denial.action
            for denial in self.gate.emulator.take_denials()
        }
        if "unless the SNS subscription is unconfirmed" in result.out:
            # `scan` tries this only if the fleet has not sent the alert yet, which depends on timing.
            denied += ("sns:ListSubscriptionsByTopic",)
        assert (result.status, actions) == (status, set(denied)), result.output
        is_refused = status != 0 and not _WRITES.isdisjoint(denied)
        assert is_refused or "AccessDenied" not in result.output, result.output
        return result


def respond_to_alert(gate: GateDriver, deployment: str, queue: str) -> str:
    """Edit the queue of `Billing`, run the commands of the alert and `explain`, and return the plan's id."""
    viewer, responder = Person.create(gate, "Viewer"), Person.create(gate, "Responder")
    option = ("--deployment", deployment)
    gate.emulator.client("sqs").set_queue_attributes(QueueUrl=queue, Attributes={"DelaySeconds": "9"})
    event = build_change_event("sqs", "SetQueueAttributes", {"queueUrl": queue})
    send_change_event(gate.emulator, event)
    alert = format_email(gate.deployment.wait_for_alerts({"Billing"})["Billing"].body)
    verbs = [command[0] for command in extract_commands(alert)]
    assert verbs == ["revert", "ui"]
    finding = find_command(alert, "ui")[1:]

    def count_open() -> int:
        (row,) = json.loads(viewer.run("status", "Billing", "--json", *option).out)["stacks"]
        return len(row.get("findings", ()))

    # Neither policy reads a stack, so `explain` shows the scanner's report.
    for person in (viewer, responder):
        explained = person.run("explain", *finding, denied=_LIVE_READS)
        assert "DelaySeconds: 1 -> 9" in explained.out
        assert len(explained.err.splitlines()) <= 2, explained.err
    assert "Alerted at" in viewer.run("explain", "Billing", *option).out
    assert "DelaySeconds" in viewer.run("history", "Billing", *option).out
    assert "DelaySeconds" in responder.run("status", "--all", *option).out
    assert "DelaySeconds" in responder.run("explain", "bills", *option, denied=_LIVE_READS).out
    for verb in ("accept", "ignore"):
        command = find_command(explained.out, verb)
        responder.run(*command)
        responder.run("scan", "Billing", *option)
        assert count_open() == 0
        responder.run(*command[:2], "--withdraw", *option)
        responder.run("scan", "Billing", *option, status=1)
        assert count_open() == 1
    refused = viewer.run(*find_command(explained.out, "accept"), status=1, denied=("s3:PutObject",))
    assert "responder policy" in refused.err.partition("AccessDenied")[0]
    requested = responder.run(*find_command(alert, "request"))
    assert "DelaySeconds" in viewer.run(*find_command(requested.out, "show")).out
    _exclude_stack(responder, viewer, option)
    _check_limits(responder)
    return find_command(requested.out, "show")[2]


def _check_limits(responder: Person) -> None:
    """Send the requests that the CLI never sends: events, a heartbeat and locks."""
    gate = responder.gate
    functions, states, s3 = map(responder.create_client, ("lambda", "stepfunctions", "s3"))
    (output,) = (value for key, value in gate.deployment.outputs.items() if FleetScanTarget.__name__ in key)
    fleet = FleetScanTarget.model_validate_json(output)
    request = {"stack": "Billing", "region": REGION, "source": "cloudformation"}
    scheduled = {"scheduledTime": "2026-01-01T00:00:00Z"}
    touched = {"touched": [{"logicalId": "Queue", "at": scheduled["scheduledTime"]}]}
    for event in (request | scheduled, request | touched, {"Records": [{"body": json.dumps(request)}]}):
        response = functions.invoke(FunctionName=fleet.scanner_arn, Payload=json.dumps(event))
        assert "can have only these fields" in response["Payload"].read().decode()
    lock = {
        "Bucket": gate.deployment.outputs["ControlBucket"],
        "Key": f"locks/{ACCOUNT}/{REGION}/Billing.json",
    }
    unqualified = fleet.scanner_arn.rpartition(":")[0]
    for action, send in (
        ("lambda:InvokeFunction", partial(functions.invoke, FunctionName=unqualified)),
        ("lambda:InvokeFunction", partial(functions.invoke, FunctionName=f"{unqualified}:$LATEST")),
        ("states:StartExecution", partial(states.start_execution, stateMachineArn=fleet.arn)),
        ("s3:PutObject", partial(s3.put_object, **lock)),
        ("s3:DeleteObject", partial(s3.delete_object, **lock)),
    ):
        with pytest.raises(ClientError, match="AccessDenied"):
            send()
        assert [denial.action for denial in gate.emulator.take_denials()] == [action]


def _exclude_stack(responder: Person, viewer: Person, option: tuple[str, ...]) -> None:
    file = responder.gate.emulator.folder / "ignore.toml"
    exclusion = '[[exclude]]\nstack = "sandbox-*"\nreason = "experiments"\n'
    file.write_text(exclusion + responder.run("rules", "show", *option).out)
    viewer.run("rules", "store", str(file), *option, status=1, denied=("s3:PutObject",))
    responder.run("rules", "store", str(file), *option)
    responder.run("scan", *option, status=1)
    assert "sandbox-*" in viewer.run("rules", "show", *option).out
