"""Run each entry point against a fake account and capture all of its output.

Cloud Control resources, secrets and parameters come from in-memory tables. S3, SNS and STS use moto.
"""

import io
import json
import sys
from collections.abc import Callable, Iterator, Mapping
from typing import Any

import boto3
import pytest
from botocore.client import BaseClient

import execute_revert.handler
import plan_revert.handler
import record_decision.handler
import request_approval.handler
import send_digest.handler
import write_pages.handler
from driftwarden.cli.main import main
from driftwarden.notifications.digest.state import DigestState
from driftwarden.remediation.plan.checks import ResourceChecks
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.storage.keys import DIGEST_STATE_KEY
from tests.support.clients import get_client
from tests.support.gate.step_functions import (
    ACCOUNT,
    DECIDE,
    LATER,
    REVERT,
    RUN,
    FakeServiceError,
    FakeStepFunctions,
    look_up_starts,
)
from tests.support.handlers.context import build_context
from tests.support.handlers.deployed import DeployedHandlers
from tests.support.memory.memory_aws import build_client_error

REGION = "us-east-1"
STATE_BUCKET = f"cdkd-state-{ACCOUNT}"
REPORTS_BUCKET = "reports"
STACK = "Shop"
STATE_KEY = f"cdkd/{STACK}/{REGION}/state.json"

Outputs = dict[str, str]
Fault = Callable[[Mapping[str, Any]], None]


class LeakHarness:
    """A test stack with live resources. Captures everything that is printed, stored or published."""

    def __init__(
        self, log: io.StringIO, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        self._handlers = DeployedHandlers(monkeypatch)
        self.resources: dict[str, Any] = {}
        self.live: dict[str, Any] = {}
        self.secrets: dict[str, Any] = {}
        self.faults: dict[str, Fault] = {}
        self.stack_fields: dict[str, Any] = {}
        self.sent: list[dict[str, Any]] = []
        self.requests: list[tuple[str, str]] = []
        self.states = FakeStepFunctions()
        self.trail: dict[str, str] = {}
        self._seen_etags: dict[str, str] = {}
        self._log = log
        self._capsys = capsys
        self.s3 = get_client("s3")
        for bucket in (STATE_BUCKET, REPORTS_BUCKET):
            self.s3.create_bucket(Bucket=bucket)
        sns = get_client("sns")
        self.topic = sns.create_topic(Name="alerts")["TopicArn"]
        sns.subscribe(TopicArn=self.topic, Protocol="sms", Endpoint="+15555550100")

    def add(self, name: str, kind: str, properties: Any, live: Any, **fields: Any) -> None:
        """Add a resource. `live` is its properties, None if it is deleted, or an error to raise on read."""
        row = {
            "physicalId": f"id-{name}",
            "resourceType": kind,
            "provisionedBy": "cc-api",
            "properties": properties,
            **fields,
        }
        self.resources[name] = row
        self.live[row["physicalId"]] = live

    def save(self, body: bytes = b"") -> None:
        document = {
            "version": 11,
            "stackName": STACK,
            "region": REGION,
            "resources": self.resources,
            **self.stack_fields,
        }
        self.s3.put_object(Bucket=STATE_BUCKET, Key=STATE_KEY, Body=body or json.dumps(document).encode())

    def read_state(self) -> str:
        """Return the state file's content from S3."""
        return str(self.s3.get_object(Bucket=STATE_BUCKET, Key=STATE_KEY)["Body"].read().decode())

    # --- entry points

    def run_cli(self, *arguments: str, stdin: str = "") -> str:
        """Run the CLI and return its stdout and stderr.

        Hidden values are shown, because hiding them would also cover up a secret that was not masked.
        """
        if arguments[0] in ("drift", "explain", "accept", "ignore", "keep", "predeploy", "history", "scan"):
            arguments = (arguments[0], "--show-values", *arguments[1:])
        with pytest.MonkeyPatch.context() as patch, pytest.raises(SystemExit):
            patch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(stdin.encode())))
            main(arguments)
        return self._read_console()

    def read_new_objects(self) -> Outputs:
        """Return the key, metadata and body of each report object written since the last call."""
        self.faults, faults = {}, self.faults
        result = {}
        for item in self.s3.list_objects_v2(Bucket=REPORTS_BUCKET).get("Contents", []):
            if self._seen_etags.get(item["Key"]) == item["ETag"]:
                continue
            self._seen_etags[item["Key"]] = item["ETag"]
            response = self.s3.get_object(Bucket=REPORTS_BUCKET, Key=item["Key"])
            body = response["Body"].read().decode()
            result[f"s3 {item['Key']}"] = "\n".join((item["Key"], json.dumps(response["Metadata"]), body))
        self.faults = faults
        return result

    def run_scanner(self, **event: Any) -> Outputs:
        """Invoke the scanner Lambda function twice, and return the outputs of both scans.

        The second scan takes other paths, because it finds what the first one stored.
        """
        event = {"stack": STACK, "region": REGION, **event}
        outputs = self._invoke("scan", self._handlers.scan, event)
        sent = list(self.sent)
        repeated = self._invoke("repeat", self._handlers.scan, event)
        self.sent[:0] = sent
        return outputs | {f"second scan, {name}": text for name, text in repeated.items()}

    def run_digest(self) -> Outputs:
        """Invoke the digest function on the day of its weekly list, and return its outputs."""
        state = DigestState(next_weekly_on="2025-01-01").to_json_bytes()
        boto3.client("s3").put_object(Bucket=REPORTS_BUCKET, Key=DIGEST_STATE_KEY, Body=state)
        return self._invoke("digest", send_digest.handler.handler, {})

    def run_page_function(self) -> Outputs:
        """Invoke the function that writes the status page and the history page, and return its outputs."""
        return self._invoke("pages", write_pages.handler.handler, {})

    def run_gate(self, reason: str = "because") -> Iterator[tuple[str, Outputs]]:
        """Run a revert through the approval gate and yield each step's outputs. Stops if planning fails.

        `reason` is used for the request, the decision and every failure cause.
        """
        request = {"stack": STACK, "region": REGION, "reason": reason, "requestedBy": "ann"}
        request_execution = self.states.start(f"{REVERT}:one", {**request, "removals": True})
        planned: dict[str, Any] = {}
        plan = {"step": "plan", "execution": request_execution}
        yield "plan", self._invoke("plan", plan_revert.handler.handler, plan, planned)
        if not planned:
            return
        run = f"{RUN}:{planned['name']}"
        self.states.enter(request_execution, "Open", plan=planned)
        plan_fields = {
            name: planned[name] for name in ("account", "planId", "number", "source", "requestedBy", "review")
        }
        parent_fields = {
            "request": request_execution,
            "AWS_STEP_FUNCTIONS_STARTED_BY_EXECUTION_ID": request_execution,
        }
        self.states.start(
            run,
            {**request, **plan_fields, **parent_fields, "reason": planned["review"].get("reason", reason)},
        )
        yield from self._run_approval_steps(run, reason)
        yield from self._run_outcome_steps(run, reason)

    def _run_approval_steps(self, run: str, reason: str) -> Iterator[tuple[str, Outputs]]:
        """Run the steps from the approval request through verification."""
        notifier, recorder = request_approval.handler.handler, record_decision.handler.handler
        self.states.enter(run, "WaitForApproval", LATER)
        self.states.waiting["token"] = run
        yield "requestApproval", self.run_step("requestApproval", run, notifier, taskToken="token")
        yield "remind", self.run_step("remind", run, notifier)
        decision = {
            "planId": self.states.get_state_input(run)["planId"],
            "decision": "approve",
            "reason": reason,
        }
        yield "decide", self.run_step("decide", self.states.start(f"{DECIDE}:one", decision), recorder)
        self.trail = {f"{REVERT}:one": "ann", f"{DECIDE}:one": "bob"}
        for step, state, handler in (
            ("identify", "Identify", recorder),
            ("notifyWaiting", "NotifyWaiting", notifier),
            ("execute", "ExecuteAfterUnlock", execute_revert.handler.handler),
            ("verify", "Verify", plan_revert.handler.handler),
        ):
            self.states.enter(run, state, locked={"Error": "Locked", "Cause": reason})
            yield step, self.run_step(step, run, handler)

    def _run_outcome_steps(self, run: str, reason: str) -> Iterator[tuple[str, Outputs]]:
        """Send the outcome notifications for a completed, a failed and an aborted execution."""
        notifier = request_approval.handler.handler
        self.states.enter(run, "NotifyOutcome")
        yield "notifyOutcome", self.run_step("notifyOutcome", run, notifier)
        self.states.enter(run, "NotifyFailed", error={"Error": "E", "Cause": reason})
        yield "notifyFailure", self.run_step("notifyOutcome", run, notifier, name="notifyFailure")
        self.states.end(run, "ABORTED", cause=reason)
        yield "notifyStopped", self.run_step("notifyStopped", run, notifier)

    def run_step(self, step: str, execution: str, handler: Any, *, name: str = "", **extra: Any) -> Outputs:
        """Invoke a handler as a Step Functions task does."""
        return self._invoke(name or step, handler, {"step": step, "execution": execution, **extra})

    def _invoke(
        self, name: str, handler: Any, event: Any, response_out: dict[str, Any] | None = None
    ) -> Outputs:
        context = build_context("driftwarden", f"request-{name}")
        self._log.seek(0)
        self._log.truncate()
        self.sent.clear()
        try:
            # A request for the stack would leave out every secret. Plan them, as a request by id does.
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(ResourceChecks, "find_concern", lambda *_: None)
                response = handler(event, context)
            if response_out is not None:
                response_out.update(response)
            outcome = json.dumps(response)
        except Exception as error:
            outcome = _format_error_chain(error)
        return {
            f"{name}: answer": outcome,
            f"{name}: log": self._log.getvalue(),
            f"{name}: printed": self._read_console(),
            **{f"{name}: {part}": text for part, text in self._collect_messages().items()},
            **self.read_new_objects(),
        }

    def _collect_messages(self) -> Outputs:
        """Return what was sent to SNS, Security Hub and EventBridge, by message field."""
        parts: dict[str, list[str]] = {}
        for sent in self.sent:
            for part, text in sent.items():
                parts.setdefault(part, []).append(_format_message_part(text))
        return {part: "\n".join(texts) for part, texts in parts.items()}

    def _read_console(self) -> str:
        captured = self._capsys.readouterr()
        return captured.out + captured.err

    # --- fake AWS responses

    def handle_request(self, operation: str, params: Mapping[str, Any]) -> Any:
        """Return a fake response, or NotImplemented to pass the call to moto."""
        self.requests.append((operation, json.dumps(params, default=repr)))
        if fault := self.faults.get(operation):
            fault(params)
        handlers: dict[str, Callable[[Mapping[str, Any]], Any]] = {
            "GetResource": self._get_resource,
            "UpdateResource": self._update_resource,
            "GetSecretValue": self._get_secret,
            "BatchGetSecretValue": self._deny_batch,
            "ListSecretVersionIds": lambda _: {"Versions": [{"VersionId": "0" * 32}]},
            "GetParameter": self._get_parameter,
            "GetParameters": self._deny_batch,
            "LookupEvents": lambda _: look_up_starts(self.trail),
        }
        if operation == "Publish":
            bodies = json.loads(params["Message"]) if "MessageStructure" in params else {}
            self.sent.append({**params, **bodies, **({} if bodies else {"chat": params["Message"]})})
        if operation == "PutEvents":
            self.sent.extend({"event": entry["Detail"]} for entry in params["Entries"])
        if operation == "BatchImportFindings":
            self.sent.extend({"asff": json.dumps(finding)} for finding in params["Findings"])
        if operation in handlers:
            return handlers[operation](params)
        response = self.states.handle_request(operation, dict(params))
        return NotImplemented if response is None else response

    def _get_resource(self, params: Mapping[str, Any]) -> Any:
        live = self.live.get(params["Identifier"])
        if live is None:
            raise build_client_error(
                "ResourceNotFoundException", "GetResource", message=f"{params['Identifier']} was not found"
            )
        if isinstance(live, Exception):
            raise live
        return {"ResourceDescription": {"Properties": json.dumps(live)}}

    def _update_resource(self, params: Mapping[str, Any]) -> Any:
        """Fail with a message that echoes the request."""
        message = f"Invalid request provided: {params['PatchDocument']}"
        event = {"OperationStatus": "FAILED", "RequestToken": "t", "ErrorCode": "InvalidRequest"}
        return {"ProgressEvent": {**event, "StatusMessage": message}}

    def _get_secret(self, params: Mapping[str, Any]) -> Any:
        result = self.secrets.get(params["SecretId"])
        if result is None:
            raise build_client_error(
                "ResourceNotFoundException", "GetSecretValue", message=f"no {params['SecretId']}"
            )
        return {"SecretString": result, "Name": params["SecretId"]}

    def _get_parameter(self, params: Mapping[str, Any]) -> Any:
        value = self._get_secret({"SecretId": params["Name"]})["SecretString"]
        return {"Parameter": {"Name": params["Name"], "Type": "SecureString", "Value": value}}

    def _deny_batch(self, params: Mapping[str, Any]) -> Any:
        raise build_client_error("AccessDeniedException", message="no batches")


def _format_message_part(part: Any) -> str:
    if isinstance(part, str):
        return part
    return "\n".join(f"{name}={entry['StringValue']}" for name, entry in part.items())


def _format_error_chain(error: BaseException | None) -> str:
    parts = []
    while error is not None:
        parts.append(f"{type(error).__name__}: {error} {error!r}")
        error = error.__cause__ or error.__context__
    return "\n".join(parts)


def build_api_interceptor(harness: LeakHarness) -> Callable[..., Any]:
    """Return a replacement for `BaseClient._make_api_call` that routes calls through the harness."""
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        try:
            response = harness.handle_request(operation, params)
        except FakeServiceError as missing:
            raise missing.to_client_error(client, operation) from None
        return original(client, operation, params) if response is NotImplemented else response

    return call


REDACTOR_METHODS = (
    "redact_text",
    "sanitize_text",
    "redact",
    "redact_path",
    "redact_resource",
    "redact_report",
)


def disable_redaction(monkeypatch: pytest.MonkeyPatch, sites: frozenset[str]) -> None:
    """Disable the redactor for calls from these `file:function` sites. "*" means all outside `secrets`."""

    def wrap(original: Any) -> Any:
        def call(redactor: Redactor, value: Any) -> Any:
            code = sys._getframe(1).f_code
            return value if _matches_site(sites, code) else original(redactor, value)

        return call

    for name in REDACTOR_METHODS:
        monkeypatch.setattr(Redactor, name, wrap(getattr(Redactor, name)))


def _matches_site(sites: frozenset[str], code: Any) -> bool:
    if "*" in sites:
        return "/driftwarden/secrets/" not in code.co_filename and "/tests/" not in code.co_filename
    return any(
        code.co_filename.endswith(file) and code.co_qualname.startswith(function)
        for file, function in (site.split(":") for site in sites)
    )
