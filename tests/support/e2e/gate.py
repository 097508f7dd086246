"""Drive the deployed approval gate as an operator does."""

import json
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final

import pytest
from botocore.exceptions import ClientError

from driftwarden.gate.messages.approval_text import render_approval_text
from driftwarden.gate.messages.outcome_text import render_outcome_text
from scripts.emulator.deployment import Deployment, Notification
from scripts.emulator.server import REGION, Emulator
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys

_TIMEOUT_SECONDS: Final = 120.0
RUNNING: Final = "RUNNING"


@dataclass(frozen=True, slots=True, kw_only=True)
class PendingRun:
    """A plan that waits for a decision."""

    plan_id: str
    number: int
    execution: str


@dataclass(slots=True, kw_only=True)
class GateDriver:
    """Requests reverts, submits decisions and collects the resulting notifications."""

    emulator: Emulator
    deployment: Deployment
    notifications: list[Notification] = field(default_factory=list)

    def request(
        self, stack: str, reason: str = "undo what was changed by hand", **fields: Any
    ) -> dict[str, Any]:
        """Start the `revert` state machine and return the finished execution. Ids need no stack."""
        target = {} if "findings" in fields else {"stack": stack, "region": REGION}
        payload = {**target, "reason": reason, **fields}
        return self.wait_for_execution(self.start("RevertStateMachineArn", payload))

    def open(self, stack: str, **fields: Any) -> PendingRun:
        """Request a revert and wait for the approval request."""
        response = self.request(stack, **fields)
        output = json.loads(response["output"])
        plan = output["plan"]
        assert plan["outcome"] == "planned", response
        run = PendingRun(
            plan_id=plan["planId"], number=plan["number"], execution=output["run"]["ExecutionArn"]
        )
        self.wait_for_notification("approvalRequested", run)
        return run

    def decide(self, run: PendingRun, decision: str, **overrides: Any) -> dict[str, Any]:
        """Start the `decide` state machine and return the finished execution."""
        payload = {"planId": run.plan_id[:12], "number": run.number, "decision": decision}
        payload |= {"reason": "reviewed", **overrides}
        return self.wait_for_execution(self.start("DecideStateMachineArn", payload))

    def start(self, machine: str, payload: dict[str, Any], **overrides: Any) -> str:
        """Start an execution and return its ARN."""
        arn = self.deployment.outputs[machine]
        client = self.emulator.client("stepfunctions")
        return str(
            client.start_execution(stateMachineArn=arn, input=json.dumps(payload), **overrides)[
                "executionArn"
            ]
        )

    def wait_for_execution(self, execution: str) -> dict[str, Any]:
        client = self.emulator.client("stepfunctions")

        def get_finished_execution() -> dict[str, Any] | None:
            found: dict[str, Any] = client.describe_execution(executionArn=execution)
            return None if found["status"] == RUNNING else found

        return _wait_until(
            get_finished_execution,
            lambda: f"{execution} is still running: {self.list_states(execution)} {self.emulator.read_log()}",
        )

    def get_last_state(self, execution: str) -> str:
        return self.list_states(execution)[-1]

    def list_states(self, execution: str) -> list[str]:
        """Return the states that an execution entered, in order."""
        client = self.emulator.client("stepfunctions")
        events = client.get_execution_history(executionArn=execution, maxResults=1000)["events"]
        return [e["stateEnteredEventDetails"]["name"] for e in events if "stateEnteredEventDetails" in e]

    def wait_for_notification(self, kind: str, run: PendingRun) -> Notification:

        def find_notification() -> Notification | None:
            self.notifications.extend(self.deployment.receive_notifications())
            matching = [
                n for n in self.notifications if n.body["planId"] == run.plan_id and n.body["kind"] == kind
            ]
            return next((n for n in matching if n.body["number"] == run.number), None)

        return _wait_until(
            find_notification, lambda: f"no {kind} for {run}: {self.notifications} {self.emulator.read_log()}"
        )

    def render_notification(self, kind: str, run: PendingRun) -> str:
        """Render a notification as e-mail text."""
        body = self.wait_for_notification(kind, run).body
        return render_approval_text(body) if kind == "approvalRequested" else render_outcome_text(body)

    def invoke(self, function: str, event: dict[str, Any]) -> str:
        """Invoke a gate function directly and return its error message."""
        client = self.emulator.client("lambda")
        pages = client.get_paginator("list_functions").paginate()
        found = [f["FunctionName"] for page in pages for f in page["Functions"]]
        (name,) = (item for item in found if f"Gate{function}" in item)
        response = client.invoke(FunctionName=name, Payload=json.dumps(event).encode())
        assert "FunctionError" in response, response
        return str(json.loads(response["Payload"].read())["errorMessage"])

    def forge(self, key: str, document: dict[str, Any]) -> None:
        """Write an audit document as an administrator, who must first remove the bucket policy."""
        s3, bucket = self.emulator.client("s3"), self.deployment.outputs["ReportsBucket"]
        with pytest.raises(ClientError, match="explicit deny"):
            s3.put_object(Bucket=bucket, Key=key, Body=json.dumps(document))
        assert [denial.action for denial in self.emulator.take_denials()] == ["s3:PutObject"]
        with self.deployment.lift_bucket_policy():
            s3.put_object(Bucket=bucket, Key=key, Body=json.dumps(document))

    def delete_forged(self, key: str) -> None:
        with self.deployment.lift_bucket_policy():
            self.emulator.client("s3").delete_object(Bucket=self.deployment.outputs["ReportsBucket"], Key=key)

    def start_unrequested_run(self, run: PendingRun) -> dict[str, Any]:
        """Start a run without a revert request, and describe it after its first call is rejected."""
        payload = {"planId": run.plan_id, "number": 77, "stack": "Ledger", "region": REGION, "reason": "mine"}
        decision = {"decision": "approve", "execution": "x", "decisionHash": "0" * 64}
        forged = {**payload, "request": run.execution, "decision": decision}
        execution = self.start("RunStateMachineArn", forged, name=f"{run.plan_id}-77")
        self.wait_for_rejected_call("may not invoke this step")
        found: dict[str, Any] = self.emulator.client("stepfunctions").describe_execution(
            executionArn=execution
        )
        return found

    def wait_for_rejected_call(self, message: str) -> Notification:

        def find_notification() -> Notification | None:
            self.notifications.extend(self.deployment.receive_notifications())
            matching = [n for n in self.notifications if n.body["kind"] == "callRefused"]
            return next((n for n in matching if message in n.body["reason"]), None)

        return _wait_until(
            find_notification,
            lambda: f"no notification contains {message}: {self.notifications} {self.emulator.read_log()}",
        )

    def stop(self, run: PendingRun) -> None:
        """Stop a run as an administrator."""
        self.emulator.client("stepfunctions").stop_execution(
            executionArn=run.execution, error="Stopped", cause="wrong stack"
        )

    def load_document(self, key: str) -> dict[str, Any]:
        s3 = self.emulator.client("s3")
        found = s3.get_object(Bucket=self.deployment.outputs["ReportsBucket"], Key=key)
        return dict(json.loads(found["Body"].read()))

    def dump_histories(self) -> str:
        """Return all execution histories as one string."""
        client = self.emulator.client("stepfunctions")
        texts = []
        for name in ("Revert", "Run", "Decide", "Respond"):
            machine = self.deployment.outputs[f"{name}StateMachineArn"]
            found = client.list_executions(stateMachineArn=machine)["executions"]
            for execution in found:
                arn = execution["executionArn"]
                texts.append(json.dumps(client.describe_execution(executionArn=arn), default=str))
                texts.append(json.dumps(client.get_execution_history(executionArn=arn), default=str))
        return "\n".join(texts)

    def run_cli(self, *arguments: str) -> CliResult:
        """Call the command line, in this process."""
        with self.emulator.as_environment():
            return invoke_cli_without_capsys(*arguments)

    def list_finding_ids(self, stack: str, *logical_ids: str) -> list[str]:
        """Return the ids that the CLI prints for the findings of some resources."""
        lines = self.run_cli("drift", stack, "--strict", "--format", "jsonl").out.splitlines()
        return [e["id"] for e in map(json.loads, lines) if "id" in e and e["logicalId"] in logical_ids]

    def list_drifted(self, stack: str) -> list[str]:
        """Return the logical ids that the CLI reports as drifted or deleted."""
        (report,) = self.run_cli("drift", stack, "--undeclared", "drift", "--json").reports
        return sorted(row["logicalId"] for row in (*report["drifted"], *report["deleted"]))


def _wait_until[T](poll: Callable[[], T | None], describe_timeout: Callable[[], str]) -> T:
    deadline = time.monotonic() + _TIMEOUT_SECONDS
    while (found := poll()) is None:
        if time.monotonic() > deadline:
            raise RuntimeError(describe_timeout())
        time.sleep(0.5)
    return found
