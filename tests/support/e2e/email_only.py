"""What on-call and an approver do with nothing but their emails and the AWS console."""

import json
import tomllib
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Final

import pytest
from botocore.exceptions import ClientError

from scripts.demo.console import find_machine, list_inputs, open_page, read_output, run_execution
from scripts.emulator.event_history import BOB
from scripts.polling import poll
from tests.support.e2e.gate import GateDriver, PendingRun
from tests.support.e2e.on_call import Person
from tests.support.e2e.two_people import get_user_arn, record_execution
from tests.support.notifications.alerts import format_email

_HOTFIX: Final = "https://backup-provider.example.com/pay?tenant=blue-heron"
_SECOND_HOTFIX: Final = "https://third-provider.example.com/pay?tenant=grey-otter"
_HIDDEN_WORDS: Final = ("blue-heron", "grey-otter")


@dataclass
class _Console:
    """One person's browser. `email` is the message whose link they follow."""

    person: Person
    name: str
    email: str

    def open_page(self) -> str:
        return open_page(self.person.create_client("s3"), self.email)

    def find_input(self, action: str, finding: str = "", **fields: str) -> dict[str, Any]:
        inputs = list_inputs(self.open_page(), action)
        return next(
            item
            for item in inputs
            if fields.items() <= item.items() and finding in item.get("findings", [""])
        )

    def respond(self, given: dict[str, Any], **filled: str) -> dict[str, Any]:
        machine = find_machine(self.open_page(), "respond")
        states = self.person.create_client("stepfunctions")
        return run_execution(states, machine, {**given, "name": self.name, **filled})

    def start_gate(self, suffix: str, given: dict[str, Any]) -> str:
        """Record the caller first, as CloudTrail would, because the gate waits for a missing record."""
        machine = find_machine(self.open_page(), suffix)
        execution = f"{machine.replace(':stateMachine:', ':execution:')}:{self.name}"
        identity = {"type": "IAMUser", "arn": get_user_arn(self.name), "principalId": f"AIDA{self.name}"}
        record_execution(self.person.gate.emulator, execution, identity)
        self.person.create_client("stepfunctions").start_execution(
            stateMachineArn=machine, name=self.name, input=json.dumps(given)
        )
        return execution


def respond_from_email(gate: GateDriver, stack: str, function: str, scan: Callable[[], object]) -> None:
    """Edit a function of a clean stack with reverts, and respond. `scan` stands for the stack's schedule."""
    _set_url(gate, function, _HOTFIX)
    scan()
    alert = gate.deployment.wait_for_alerts({stack})[stack].body
    finding = alert["findings"][0]["id"]
    on_call = _Console(Person.create(gate, "Responder", "Olivia"), "Olivia", format_email(alert))
    assert "blue-heron" in on_call.open_page()

    acceptance = on_call.find_input("accept", finding)
    _assert_others_cannot_respond(gate, on_call, acceptance)
    _assert_refused(on_call.respond(acceptance, action="ignore"), "made for another action")
    _set_url(gate, function, _SECOND_HOTFIX)
    assert read_output(on_call.respond(on_call.find_input("scan")))["outcome"] == "scanned"
    _assert_refused(on_call.respond(acceptance), "the edit has changed")
    assert "grey-otter" in on_call.open_page()

    last_day = (datetime.now(UTC) + timedelta(days=7)).date().isoformat()
    accepted = read_output(on_call.respond(on_call.find_input("accept", finding), lastDay=last_day))
    assert last_day in accepted["message"]
    assert "Olivia" in on_call.open_page()
    assert list_inputs(on_call.open_page(), "accept") == []
    withdrawal = on_call.find_input("withdraw", finding)
    _assert_refused(on_call.respond(withdrawal, token=""), "The token is missing")
    assert read_output(on_call.respond(withdrawal))["outcome"] == "withdrawn"

    _ignore_pipeline(gate, on_call, function)
    approval = _revert(gate, on_call, finding)
    assert "PAYMENT_URL" not in _get_variables(gate, function)

    assert gate.emulator.take_denials() == []
    outputs = [on_call.email, json.dumps(alert), approval, gate.dump_histories(), gate.deployment.dump_logs()]
    outputs += [item.raw for item in gate.notifications]
    assert [word for word in _HIDDEN_WORDS if word in "".join(outputs)] == []
    assert acceptance["token"] not in gate.deployment.dump_logs()


def _get_variables(gate: GateDriver, function: str) -> dict[str, str]:
    configuration = gate.emulator.client("lambda").get_function_configuration(FunctionName=function)
    return dict(configuration["Environment"]["Variables"])


def _set_url(gate: GateDriver, function: str, url: str) -> None:
    gate.emulator.for_author(BOB).client("lambda").update_function_configuration(
        FunctionName=function,
        Environment={"Variables": _get_variables(gate, function) | {"PAYMENT_URL": url}},
    )


def _assert_refused(execution: dict[str, Any], cause: str) -> None:
    assert (execution["status"], execution["error"]) == ("FAILED", "ResponseRefused")
    assert cause in execution["cause"]


def _assert_others_cannot_respond(gate: GateDriver, on_call: _Console, acceptance: dict[str, Any]) -> None:
    machine = find_machine(on_call.open_page(), "respond")
    signed = json.dumps({**acceptance, "name": "Mallory"})
    people = {
        name: Person.create(gate, name, f"Only{name}")
        for name in ("Viewer", "Requester", "Auditor", "Approver")
    }
    for person in people.values():
        with pytest.raises(ClientError, match="AccessDenied"):
            person.create_client("stepfunctions").start_execution(stateMachineArn=machine, input=signed)
    assert "blue-heron" in open_page(people["Auditor"].create_client("s3"), on_call.email)
    with pytest.raises(ClientError, match="AccessDenied"):
        bucket = gate.deployment.outputs["ReportsBucket"]
        people["Auditor"].create_client("s3").get_object(Bucket=bucket, Key="values/key")

    starter = _create_starter(gate)
    for person in (people["Viewer"], people["Requester"], starter):
        with pytest.raises(ClientError, match="AccessDenied"):
            open_page(person.create_client("s3"), on_call.email)
    # The email has the id, but no token.
    guessed = json.dumps({**acceptance, "name": "Mallory", "token": f"9999999999-{'0' * 12}-{'0' * 32}"})
    started = starter.create_client("stepfunctions").start_execution(stateMachineArn=machine, input=guessed)
    _assert_refused(gate.wait_for_execution(started["executionArn"]), "The token is missing")
    assert {denial.action for denial in gate.emulator.take_denials()} == {
        "s3:GetObject",
        "states:StartExecution",
    }


def _create_starter(gate: GateDriver) -> Person:
    """Return a user who may start every state machine, and do nothing else."""
    person = Person.create(gate, "Viewer", "Starter")
    iam = gate.emulator.client("iam")
    iam.detach_user_policy(UserName="Starter", PolicyArn=gate.deployment.outputs["ViewerPolicyArn"])
    statement = {"Effect": "Allow", "Action": "states:StartExecution", "Resource": "*"}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    iam.put_user_policy(UserName="Starter", PolicyName="start", PolicyDocument=policy)
    return person


def _ignore_pipeline(gate: GateDriver, on_call: _Console, function: str) -> None:
    pipeline = gate.emulator.for_author("build-17", role="Release").client("lambda")
    pipeline.update_function_configuration(FunctionName=function, MemorySize=384)
    read_output(on_call.respond(on_call.find_input("scan")))
    (rule,) = (item for item in list_inputs(on_call.open_page(), "ignore") if item.get("by") == "Release")
    assert read_output(on_call.respond(rule))["outcome"] == "ignored"
    bucket = gate.deployment.outputs["ControlBucket"]
    stored = gate.emulator.client("s3").get_object(Bucket=bucket, Key="ignore.toml")["Body"].read().decode()
    (added,) = (item for item in tomllib.loads(stored)["ignore"] if item.get("by") == "Release")
    assert (added["path"], "/Olivia" in stored) == ("MemorySize", True)


def _revert(gate: GateDriver, on_call: _Console, finding: str) -> str:
    """Request and approve the revert of a hidden value, and return the approver's email."""
    request = on_call.find_input("revert", finding) | {"requestedBy": on_call.name}
    output = read_output(gate.wait_for_execution(on_call.start_gate("revert", request)))
    plan = output["plan"]
    run = PendingRun(plan_id=plan["planId"], number=plan["number"], execution=output["run"]["ExecutionArn"])

    email = gate.render_notification("approvalRequested", run)
    assert '"approve"' not in email
    approver = _Console(Person.create(gate, "Approver", "Alex"), "Alex", email)
    assert "grey-otter" in approver.open_page()
    decision = approver.find_input("approve") | {"decidedBy": approver.name}
    read_output(gate.wait_for_execution(approver.start_gate("decide", decision)))
    gate.wait_for_notification("reverted", run)
    assert poll(lambda: not list_inputs(approver.open_page(), "approve"), 60)
    return email
