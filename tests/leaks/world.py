"""Run each entry point against a fake account and capture all of its output.

Cloud Control resources, secrets and parameters come from in-memory tables. S3, SNS and STS use moto.
"""

from __future__ import annotations

import io
import json
from collections.abc import Callable, Iterator, Mapping
from types import SimpleNamespace
from typing import Any

import boto3
import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

import execute_revert.handler
import plan_revert.handler
import record_decision.handler
import request_approval.handler
import scan_stack.handler
from driftwarden.cli.main import main
from tests.step_functions import ACCOUNT, DECIDE, LATER, REVERT, RUN, Missing, StepFunctions, recorded

REGION = "us-east-1"
STATE_BUCKET = f"cdkd-state-{ACCOUNT}"
REPORTS_BUCKET = "reports"
STACK = "Shop"
STATE_KEY = f"cdkd/{STACK}/{REGION}/state.json"

Outputs = dict[str, str]
Fault = Callable[[Mapping[str, Any]], None]


def refused(code: str, message: str, operation: str = "Anything") -> ClientError:
    return ClientError({"Error": {"Code": code, "Message": message}}, operation)


class World:
    """A test stack with live resources. Captures everything that is printed, stored or published."""

    def __init__(self, log: io.StringIO, capsys: pytest.CaptureFixture[str]) -> None:
        self.rows: dict[str, Any] = {}
        self.live: dict[str, Any] = {}
        self.secrets: dict[str, Any] = {}
        self.faults: dict[str, Fault] = {}
        self.stack_fields: dict[str, Any] = {}
        self.sent: list[dict[str, Any]] = []
        self.requests: list[tuple[str, str]] = []
        self.states = StepFunctions()
        self.trail: dict[str, str] = {}
        self._seen: dict[str, str] = {}
        self._log = log
        self._capsys = capsys
        self.s3 = boto3.client("s3", region_name=REGION)
        for bucket in (STATE_BUCKET, REPORTS_BUCKET):
            self.s3.create_bucket(Bucket=bucket)
        self.topic = boto3.client("sns", region_name=REGION).create_topic(Name="alerts")["TopicArn"]

    def add(self, name: str, kind: str, properties: Any, live: Any, **fields: Any) -> None:
        """Add a resource. `live` is its properties, None if it is deleted, or an error to raise on read."""
        row = {
            "physicalId": f"id-{name}",
            "resourceType": kind,
            "provisionedBy": "cc-api",
            "properties": properties,
            **fields,
        }
        self.rows[name] = row
        self.live[row["physicalId"]] = live

    def save(self, body: bytes = b"") -> None:
        document = {
            "version": 11,
            "stackName": STACK,
            "region": REGION,
            "resources": self.rows,
            **self.stack_fields,
        }
        self.s3.put_object(Bucket=STATE_BUCKET, Key=STATE_KEY, Body=body or json.dumps(document).encode())

    def state(self) -> str:
        """Return the state file's content from S3."""
        return str(self.s3.get_object(Bucket=STATE_BUCKET, Key=STATE_KEY)["Body"].read().decode())

    # --- entry points

    def cli(self, *arguments: str, stdin: str = "") -> str:
        """Run the CLI and return its stdout and stderr."""
        with pytest.MonkeyPatch.context() as patch, pytest.raises(SystemExit):
            patch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(stdin.encode())))
            main(arguments)
        return self._printed()

    def stored(self) -> Outputs:
        """Return the key, metadata and body of each report object written since the last call."""
        self.faults, faults = {}, self.faults
        found = {}
        for item in self.s3.list_objects_v2(Bucket=REPORTS_BUCKET).get("Contents", []):
            if self._seen.get(item["Key"]) == item["ETag"]:
                continue
            self._seen[item["Key"]] = item["ETag"]
            answer = self.s3.get_object(Bucket=REPORTS_BUCKET, Key=item["Key"])
            body = answer["Body"].read().decode()
            found[f"s3 {item['Key']}"] = "\n".join((item["Key"], json.dumps(answer["Metadata"]), body))
        self.faults = faults
        return found

    def scanner(self) -> Outputs:
        """Invoke the scanner Lambda function and return its outputs."""
        return self._lambda("scan", scan_stack.handler.handler, {"stack": STACK, "region": REGION})

    def gate(self, reason: str = "because") -> Iterator[tuple[str, Outputs]]:
        """Run a revert through the approval gate and yield each step's outputs. Stops if planning fails.

        `reason` is used for the request, the decision and every failure cause.
        """
        request = {"stack": STACK, "region": REGION, "reason": reason, "requestedBy": "ann"}
        asked = self.states.start(f"{REVERT}:one", request)
        planned: dict[str, Any] = {}
        plan = {"step": "plan", "execution": asked}
        yield "plan", self._lambda("plan", plan_revert.handler.handler, plan, planned)
        if not planned:
            return
        run = f"{RUN}:{planned['name']}"
        self.states.enter(asked, "Open", plan=planned)
        own = {name: planned[name] for name in ("planId", "number", "requestedBy")}
        by = {"request": asked, "AWS_STEP_FUNCTIONS_STARTED_BY_EXECUTION_ID": asked}
        self.states.start(run, {**request, **own, **by})
        yield from self._on_the_way(run, reason)
        yield from self._told(run, reason)

    def _on_the_way(self, run: str, reason: str) -> Iterator[tuple[str, Outputs]]:
        """Run the steps from the approval request through verification."""
        talker, recorder = request_approval.handler.handler, record_decision.handler.handler
        self.states.enter(run, "WaitForApproval", LATER)
        self.states.waiting["token"] = run
        yield "ask", self._step("ask", run, talker, taskToken="token")
        yield "remind", self._step("remind", run, talker)
        said = {"planId": self.states.carried(run)["planId"], "decision": "approve", "reason": reason}
        yield "decide", self._step("decide", self.states.start(f"{DECIDE}:one", said), recorder)
        self.trail = {f"{REVERT}:one": "ann", f"{DECIDE}:one": "bob"}
        for step, state, handler in (
            ("identify", "Identify", recorder),
            ("wait", "NotifyWaiting", talker),
            ("execute", "ExecuteOnceUnlocked", execute_revert.handler.handler),
            ("verify", "Verify", plan_revert.handler.handler),
        ):
            self.states.enter(run, state, locked={"Error": "Locked", "Cause": reason})
            yield step, self._step(step, run, handler)

    def _told(self, run: str, reason: str) -> Iterator[tuple[str, Outputs]]:
        """Send the outcome notifications for a completed, a failed and an aborted execution."""
        talker = request_approval.handler.handler
        self.states.enter(run, "NotifyOutcome")
        yield "tell", self._step("tell", run, talker)
        self.states.enter(run, "NotifyFailed", error={"Error": "E", "Cause": reason})
        yield "tell of a failure", self._step("tell", run, talker, name="tell of a failure")
        self.states.end(run, "ABORTED", cause=reason)
        yield "tell of a stop", self._step("stopped", run, talker, name="tell of a stop")

    def _step(self, step: str, execution: str, handler: Any, *, name: str = "", **more: Any) -> Outputs:
        """Invoke a handler as a Step Functions task does."""
        return self._lambda(name or step, handler, {"step": step, "execution": execution, **more})

    def _lambda(self, name: str, handler: Any, event: Any, answered: dict[str, Any] | None = None) -> Outputs:
        context = SimpleNamespace(
            function_name="driftwarden",
            memory_limit_in_mb=1024,
            invoked_function_arn=f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:driftwarden",
            aws_request_id=f"request-{name}",
            get_remaining_time_in_millis=lambda: 900_000,
        )
        self._log.seek(0)
        self._log.truncate()
        self.sent.clear()
        try:
            answer = handler(event, context)
            if answered is not None:
                answered.update(answer)
            outcome = json.dumps(answer)
        except Exception as error:
            outcome = _all_of(error)
        return {
            f"{name}: answer": outcome,
            f"{name}: log": self._log.getvalue(),
            f"{name}: printed": self._printed(),
            **{f"{name}: {part}": told for part, told in self._told_others().items()},
            **self.stored(),
        }

    def _told_others(self) -> Outputs:
        """Return what was sent to SNS, Security Hub and EventBridge, by message field."""
        parts: dict[str, list[str]] = {}
        for sent in self.sent:
            for part, text in sent.items():
                parts.setdefault(part, []).append(_spoken(text))
        return {part: "\n".join(texts) for part, texts in parts.items()}

    def _printed(self) -> str:
        captured = self._capsys.readouterr()
        return captured.out + captured.err

    # --- fake AWS responses

    def answer(self, operation: str, params: Mapping[str, Any]) -> Any:
        """Return a fake response, or NotImplemented to pass the call to moto."""
        self.requests.append((operation, json.dumps(params, default=repr)))
        if fault := self.faults.get(operation):
            fault(params)
        answers: dict[str, Callable[[Mapping[str, Any]], Any]] = {
            "GetResource": self._get_resource,
            "UpdateResource": self._update_resource,
            "GetSecretValue": self._get_secret,
            "BatchGetSecretValue": self._batch,
            "GetParameter": self._get_parameter,
            "GetParameters": self._batch,
            "LookupEvents": self._lookup,
        }
        if operation == "Publish":
            bodies = json.loads(params["Message"]) if "MessageStructure" in params else {}
            self.sent.append({**params, **bodies, **({} if bodies else {"chat": params["Message"]})})
        if operation == "PutEvents":
            self.sent.extend({"event": entry["Detail"]} for entry in params["Entries"])
        if operation == "BatchImportFindings":
            self.sent.extend({"asff": json.dumps(finding)} for finding in params["Findings"])
        if operation in answers:
            return answers[operation](params)
        answer = self.states.answer(operation, dict(params))
        return NotImplemented if answer is None else answer

    def _lookup(self, params: Mapping[str, Any]) -> Any:
        return {"Events": [{"CloudTrailEvent": recorded(*each)} for each in self.trail.items()]}

    def _get_resource(self, params: Mapping[str, Any]) -> Any:
        live = self.live.get(params["Identifier"])
        if live is None:
            raise refused("ResourceNotFoundException", f"{params['Identifier']} was not found", "GetResource")
        if isinstance(live, Exception):
            raise live
        return {"ResourceDescription": {"Properties": json.dumps(live)}}

    def _update_resource(self, params: Mapping[str, Any]) -> Any:
        """Fail with a message that echoes the request."""
        said = f"Invalid request provided: {params['PatchDocument']}"
        event = {"OperationStatus": "FAILED", "RequestToken": "t", "ErrorCode": "InvalidRequest"}
        return {"ProgressEvent": {**event, "StatusMessage": said}}

    def _get_secret(self, params: Mapping[str, Any]) -> Any:
        found = self.secrets.get(params["SecretId"])
        if found is None:
            raise refused("ResourceNotFoundException", f"no {params['SecretId']}", "GetSecretValue")
        return {"SecretString": found, "Name": params["SecretId"]}

    def _get_parameter(self, params: Mapping[str, Any]) -> Any:
        value = self._get_secret({"SecretId": params["Name"]})["SecretString"]
        return {"Parameter": {"Name": params["Name"], "Type": "SecureString", "Value": value}}

    def _batch(self, params: Mapping[str, Any]) -> Any:
        raise refused("AccessDeniedException", "no batches")


def _spoken(part: Any) -> str:
    if isinstance(part, str):
        return part
    return "\n".join(f"{name}={each['StringValue']}" for name, each in part.items())


def _all_of(error: BaseException | None) -> str:
    parts = []
    while error is not None:
        parts.append(f"{type(error).__name__}: {error} {error!r}")
        error = error.__cause__ or error.__context__
    return "\n".join(parts)


def in_front_of_aws(world: World) -> Callable[..., Any]:
    """Return a replacement for `BaseClient._make_api_call` that routes calls through the harness."""
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        try:
            answer = world.answer(operation, params)
        except Missing as missing:
            raise missing.told_by(client, operation) from None
        return original(client, operation, params) if answer is NotImplemented else answer

    return call
