"""Drive the deployed approval gate as an operator does."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final, TypeVar

from driftwarden.gate.notice_text import approval_text, outcome_text
from tests.caller import Done, command_line_of_a_story
from tests.e2e.deployment import Deployment, Notice
from tests.e2e.emulator import REGION, Emulator

_PATIENCE: Final = 120.0
RUNNING: Final = "RUNNING"

T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True)
class Run:
    """A plan that waits for a decision."""

    plan_id: str
    number: int
    execution: str


@dataclass(slots=True, kw_only=True)
class Operators:
    """Requests reverts, submits decisions and collects the resulting notifications."""

    emulator: Emulator
    deployment: Deployment
    seen: list[Notice] = field(default_factory=list)

    def request(self, stack: str, reason: str = "undo what was changed by hand") -> dict[str, Any]:
        """Start the `revert` state machine and return the finished execution."""
        given = {"stack": stack, "region": REGION, "reason": reason}
        return self.finished(self.start("RevertStateMachineArn", given))

    def open(self, stack: str) -> Run:
        """Request a revert and wait for the approval request."""
        answer = self.request(stack)
        output = json.loads(answer["output"])
        plan = output["plan"]
        assert plan["outcome"] == "planned", answer
        run = Run(plan_id=plan["planId"], number=plan["number"], execution=output["run"]["ExecutionArn"])
        self.notice("approvalWanted", run)
        return run

    def decide(self, run: Run, decision: str, **more: Any) -> dict[str, Any]:
        """Start the `decide` state machine and return the finished execution."""
        given = {"planId": run.plan_id, "decision": decision, "reason": "reviewed", **more}
        return self.finished(self.start("DecideStateMachineArn", given))

    def start(self, machine: str, given: dict[str, Any], **more: Any) -> str:
        """Start an execution and return its ARN."""
        arn = self.deployment.outputs[machine]
        client = self.emulator.client("stepfunctions")
        return str(
            client.start_execution(stateMachineArn=arn, input=json.dumps(given), **more)["executionArn"]
        )

    def finished(self, execution: str) -> dict[str, Any]:
        client = self.emulator.client("stepfunctions")

        def ended() -> dict[str, Any] | None:
            found: dict[str, Any] = client.describe_execution(executionArn=execution)
            return None if found["status"] == RUNNING else found

        return _until(
            ended, lambda: f"{execution} is still running: {self.history(execution)} {self.emulator.log()}"
        )

    def last_state(self, execution: str) -> str:
        return self.history(execution)[-1]

    def history(self, execution: str) -> list[str]:
        """Return the states that an execution entered, in order."""
        client = self.emulator.client("stepfunctions")
        events = client.get_execution_history(executionArn=execution, maxResults=1000)["events"]
        return [e["stateEnteredEventDetails"]["name"] for e in events if "stateEnteredEventDetails" in e]

    def notice(self, kind: str, run: Run) -> Notice:

        def arrived() -> Notice | None:
            self.seen.extend(self.deployment.notices())
            about = [n for n in self.seen if n.body["planId"] == run.plan_id and n.body["kind"] == kind]
            return next((n for n in about if n.body["number"] == run.number), None)

        return _until(arrived, lambda: f"no {kind} for {run}: {self.seen} {self.emulator.log()}")

    def text(self, kind: str, run: Run) -> str:
        """Render a notification as e-mail text."""
        body = self.notice(kind, run).body
        return approval_text(body) if kind == "approvalWanted" else outcome_text(body)

    def invoke(self, function: str, event: dict[str, Any]) -> str:
        """Invoke a gate function directly and return its error message."""
        client = self.emulator.client("lambda")
        pages = client.get_paginator("list_functions").paginate()
        found = [f["FunctionName"] for page in pages for f in page["Functions"]]
        (name,) = (each for each in found if f"Gate{function}" in each)
        answer = client.invoke(FunctionName=name, Payload=json.dumps(event).encode())
        assert "FunctionError" in answer, answer
        return str(json.loads(answer["Payload"].read())["errorMessage"])

    def forge(self, key: str, document: dict[str, Any]) -> None:
        """Write an audit document directly. On AWS, the bucket policy denies this."""
        s3, bucket = self.emulator.client("s3"), self.deployment.outputs["ReportsBucket"]
        s3.put_object(Bucket=bucket, Key=key, Body=json.dumps(document))

    def unforge(self, key: str) -> None:
        self.emulator.client("s3").delete_object(Bucket=self.deployment.outputs["ReportsBucket"], Key=key)

    def start_own_run(self, run: Run) -> dict[str, Any]:
        """Start a run without a revert request, and describe it after its first call is rejected."""
        given = {"planId": run.plan_id, "number": 77, "stack": "Ledger", "region": REGION, "reason": "mine"}
        decision = {"decision": "approve", "execution": "x", "digest": "0" * 64}
        forged = {**given, "request": run.execution, "decision": decision}
        execution = self.start("RunStateMachineArn", forged, name=f"{run.plan_id}-77")
        self.refusal("may not invoke this step")
        found: dict[str, Any] = self.emulator.client("stepfunctions").describe_execution(
            executionArn=execution
        )
        return found

    def refusal(self, says: str) -> Notice:

        def arrived() -> Notice | None:
            self.seen.extend(self.deployment.notices())
            about = [n for n in self.seen if n.body["kind"] == "callRefused"]
            return next((n for n in about if says in n.body["reason"]), None)

        return _until(arrived, lambda: f"no notification contains {says}: {self.seen} {self.emulator.log()}")

    def stop(self, run: Run) -> None:
        """Stop a run as an administrator."""
        self.emulator.client("stepfunctions").stop_execution(
            executionArn=run.execution, error="Stopped", cause="wrong stack"
        )

    def stored(self, key: str) -> dict[str, Any]:
        s3 = self.emulator.client("s3")
        found = s3.get_object(Bucket=self.deployment.outputs["ReportsBucket"], Key=key)
        return dict(json.loads(found["Body"].read()))

    def everything_stored_by_key(self) -> dict[str, str]:
        s3, bucket = self.emulator.client("s3"), self.deployment.outputs["ReportsBucket"]
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
        keys = [item["Key"] for page in pages for item in page.get("Contents", [])]
        return {key: s3.get_object(Bucket=bucket, Key=key)["Body"].read().decode() for key in keys}

    def every_history(self) -> str:
        """Return all execution histories as one string."""
        client = self.emulator.client("stepfunctions")
        texts = []
        for name in ("RevertStateMachineArn", "RunStateMachineArn", "DecideStateMachineArn"):
            found = client.list_executions(stateMachineArn=self.deployment.outputs[name])["executions"]
            for execution in found:
                arn = execution["executionArn"]
                texts.append(json.dumps(client.describe_execution(executionArn=arn), default=str))
                texts.append(json.dumps(client.get_execution_history(executionArn=arn), default=str))
        return "\n".join(texts)

    def command(self, *arguments: str) -> Done:
        """Call the command line, in this process."""
        with self.emulator.as_environment():
            return command_line_of_a_story(*arguments)

    def drifted(self, stack: str) -> list[str]:
        """Return the logical ids that the CLI reports as drifted or deleted."""
        (report,) = self.command("drift", stack, "--undeclared", "drift", "--json").reports
        return sorted(row["logicalId"] for row in (*report["drifted"], *report["deleted"]))


def _until(look: Callable[[], T | None], why: Callable[[], str]) -> T:
    end = time.monotonic() + _PATIENCE
    while (found := look()) is None:
        if time.monotonic() > end:
            raise RuntimeError(why())
        time.sleep(0.5)
    return found
