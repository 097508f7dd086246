"""A test harness that invokes the gate's handlers against a mocked stack of two queues."""

import json
import re
from collections.abc import Callable, Iterator
from copy import deepcopy
from datetime import datetime
from typing import Any

import botocore.client
import pytest

import execute_revert.handler
import plan_revert.handler
import record_decision.handler
import request_approval.handler
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.gate.run_names import build_run_name
from tests.support.clients import get_client
from tests.support.gate.step_functions import (
    ACCOUNT,
    DECIDE,
    LATER,
    MACHINES,
    REVERT,
    RUN,
    FakeServiceError,
    FakeStepFunctions,
    look_up_starts,
)
from tests.support.handlers.context import build_context
from tests.support.handlers.scanner import ScannerHarness
from tests.support.memory.memory_aws import build_client_error

LOCK = "cdkd/Shop/us-east-1/lock.json"
WRITES = frozenset({"SetQueueAttributes", "TagQueue", "UntagQueue"})


def get_id(logical_id: str, path: str = "VisibilityTimeout", stack: str = "Shop") -> str:
    """Return the id of a finding in a cdkd stack."""
    return compute_finding_id(StackId(ACCOUNT, "us-east-1", stack, SourceKind.CDKD), logical_id, path)


class ApiCallRecorder:
    """Records the API calls of all clients and injects failures."""

    def __init__(self) -> None:
        self.recorded: list[tuple[str, dict[str, Any]]] = []
        self.failures: list[tuple[Callable[[str, dict[str, Any]], bool], Exception]] = []
        self.states = FakeStepFunctions()
        self.trail: dict[str, str] = {}

    def fail(self, operation: str, code: str = "InternalError", *, key: str = "", times: int = 1000) -> None:
        """Make an operation fail, optionally only for S3 keys that start with `key`."""
        left = [times]

        def applies(name: str, arguments: dict[str, Any]) -> bool:
            if name != operation or not str(arguments.get("Key", "")).startswith(key) or not left[0]:
                return False
            left[0] -= 1
            return True

        self.failures.append((applies, build_client_error(code, operation, message="not today", status=500)))

    def recover(self) -> None:
        """Remove all injected failures."""
        self.failures.clear()

    @property
    def writes(self) -> list[str]:
        """Requests that change a watched resource, as `Operation queue`."""
        return [
            f"{name} {arguments['QueueUrl'].rpartition('/')[2]}"
            for name, arguments in self.recorded
            if name in WRITES
        ]

    def before(self, operation: str, arguments: dict[str, Any]) -> Any:
        """Record a call. Return a fake response, or None to pass the call to moto."""
        self.recorded.append((operation, arguments))
        for applies, error in self.failures:
            if applies(operation, arguments):
                raise error
        if operation == "Invoke":
            return {"StatusCode": 202}
        if operation == "LookupEvents":
            return look_up_starts(self.trail)
        return self.states.handle_request(operation, arguments)

    @property
    def tokens(self) -> list[str]:
        """The task tokens that were used, in order."""
        return self.states.used


class GateHarness:
    """Invokes the handlers in place of the state machines."""

    def __init__(self, harness: ScannerHarness, calls: ApiCallRecorder) -> None:
        self.harness = harness
        self.calls = calls
        self.milliseconds: list[int] = []
        self.queues = {name: self._create_queue(name.lower()) for name in ("Orders", "Returns")}

    def _create_queue(self, name: str) -> str:
        sqs = self.harness.sqs
        return str(sqs.create_queue(QueueName=name, Attributes={"VisibilityTimeout": "30"})["QueueUrl"])

    def record(self, stack: str = "Shop", **observed: Any) -> None:
        """Write a stack's state, as cdkd would."""
        rows = {
            name: {
                "physicalId": url,
                "resourceType": "AWS::SQS::Queue",
                "properties": {"QueueName": name.lower(), "VisibilityTimeout": 30, **observed},
            }
            for name, url in self.queues.items()
        }
        state = {
            "version": 8,
            "stackName": stack,
            "region": "us-east-1",
            "resources": rows,
            "outputs": {},
            "lastModified": 1_738_310_000_000,
        }
        key = f"cdkd/{stack}/us-east-1/state.json"
        self.harness.s3.put_object(Bucket="state", Key=key, Body=json.dumps(state))

    def drift(self, *names: str, seconds: int = 120) -> None:
        """Change the visibility timeout of live queues."""
        for name in names or tuple(self.queues):
            self.harness.sqs.set_queue_attributes(
                QueueUrl=self.queues[name], Attributes={"VisibilityTimeout": str(seconds)}
            )
        self.calls.recorded.clear()

    def snapshot(self) -> Callable[[], None]:
        """Snapshot the buckets, queues and executions, and return a function that restores them."""
        documents = {bucket: self._read_bucket(bucket) for bucket in ("state", "reports")}
        seconds = {name: self.live(name) for name in self.queues}
        states = deepcopy(self.states)

        def restore() -> None:
            for bucket, saved in documents.items():
                self._restore_bucket(bucket, saved)
            for name, then in seconds.items():
                self.drift(name, seconds=then)
            self.calls.states = deepcopy(states)
            self.calls.recorded.clear()

        return restore

    def _read_bucket(self, bucket: str) -> dict[str, Any]:
        objects = self.harness.s3.list_objects_v2(Bucket=bucket).get("Contents", [])
        return {item["Key"]: self._read_object(bucket, item["Key"]) for item in objects}

    def _read_object(self, bucket: str, key: str) -> dict[str, Any]:
        response = self.harness.s3.get_object(Bucket=bucket, Key=key)
        saved = {name: response[name] for name in ("ContentType", "Metadata")}
        return {**saved, "Body": response["Body"].read(), "ETag": response["ETag"]}

    def _restore_bucket(self, bucket: str, saved: dict[str, Any]) -> None:
        objects = self.harness.s3.list_objects_v2(Bucket=bucket).get("Contents", [])
        tags = {item["Key"]: item["ETag"] for item in objects}
        for key in tags.keys() - saved.keys():
            self.harness.s3.delete_object(Bucket=bucket, Key=key)
        for key, object_ in saved.items():
            if tags.get(key) != object_["ETag"]:
                put = {name: value for name, value in object_.items() if name != "ETag"}
                self.harness.s3.put_object(Bucket=bucket, Key=key, **put)

    def live(self, name: str) -> int:
        """Return a queue's live visibility timeout."""
        response = self.harness.sqs.get_queue_attributes(
            QueueUrl=self.queues[name], AttributeNames=["VisibilityTimeout"]
        )
        return int(response["Attributes"]["VisibilityTimeout"])

    @property
    def is_locked(self) -> bool:
        """Whether the stack's lock object exists."""
        return bool(self.harness.s3.list_objects_v2(Bucket="state", Prefix=LOCK)["KeyCount"])

    def expire_lock(self) -> None:
        """Expire any leftover lock."""
        if self.is_locked:
            left = json.loads(self.harness.s3.get_object(Bucket="state", Key=LOCK)["Body"].read())
            self.harness.s3.put_object(Bucket="state", Key=LOCK, Body=json.dumps({**left, "expiresAt": 1}))

    @property
    def states(self) -> FakeStepFunctions:
        """The fake Step Functions service."""
        return self.calls.states

    def request(self, execution_input: dict[str, Any]) -> str:
        """Start a `revert` execution and return its ARN."""
        started = [arn for arn in self.states.executions if arn.startswith(f"{REVERT}:")]
        return self.states.start(f"{REVERT}:request-{len(started) + 1}", execution_input)

    def plan(self, **request: Any) -> dict[str, Any]:
        """Invoke the planner, open a run if approval is needed, and return the planner's response."""
        target = {} if "findings" in request else {"stack": "Shop", "region": "us-east-1"}
        execution = self.request({**target, "reason": "undo", **request})
        response: dict[str, Any] = self.call(plan_revert.handler, {"step": "plan", "execution": execution})
        if response["outcome"] == "planned":
            self._open(execution, response)
        return response

    def run(self, plan: dict[str, Any]) -> dict[str, Any]:
        """Return the input of a plan's run."""
        names = ("account", "stack", "region", "source", "planId", "number", "requestedBy", "review")
        reason = plan.get("review", {}).get("reason", "undo")
        return {"reason": reason, **{name: plan[name] for name in names if name in plan}}

    def open_next_run(self, plan: dict[str, Any], number: int) -> dict[str, Any]:
        """Open another run of the same plan."""
        next_run = {**plan, "number": number, "name": build_run_name(plan["stack"], plan["planId"], number)}
        decisions = {name: item | {"number": number} for name, item in plan["review"]["decisions"].items()}
        next_run["review"] = plan["review"] | {"decisions": decisions}
        if page := plan["review"].get("planPage"):
            next_run["review"]["planPage"] = re.sub(r"-\d+\.html", f"-{number}.html", page)
        execution = self.request({"stack": "Shop", "region": "us-east-1", "reason": "undo"})
        self._open(execution, next_run)
        return next_run

    def _open(self, request: str, plan: dict[str, Any]) -> None:
        """Start a run, as the `revert` state machine does."""
        self.states.enter(request, "Open", plan=plan)
        by = {"request": request, "AWS_STEP_FUNCTIONS_STARTED_BY_EXECUTION_ID": request}
        self.states.start(f"{RUN}:{plan['name']}", {**self.run(plan), **by})

    def request_approval(
        self, plan: dict[str, Any], *, token: str = "", requested_at: datetime = LATER
    ) -> Any:
        token = token or "token-1"
        execution = f"{RUN}:{plan['name']}"
        self.states.enter(execution, "WaitForApproval", requested_at)
        self.states.waiting[token] = execution
        return self.call(
            request_approval.handler, {"step": "requestApproval", "execution": execution, "taskToken": token}
        )

    def decide(
        self, plan: dict[str, Any], decision: str = "approve", *, by: str = "d-1", **extra: Any
    ) -> Any:
        execution_input = {
            "planId": plan["planId"][:12],
            "number": plan.get("number"),
            "decision": decision,
            "reason": "looked at it",
            **extra,
        }
        execution = self.states.start(f"{DECIDE}:{by}", execution_input)
        return self.call(record_decision.handler, {"step": "decide", "execution": execution})

    def cancel(self, plan: dict[str, Any]) -> Any:
        execution = self.request({"cancel": plan["planId"], "reason": "not needed"})
        return self.call(record_decision.handler, {"step": "cancel", "execution": execution})

    def execute(self, plan: dict[str, Any], **event: Any) -> Any:
        event = {"step": "execute", "execution": f"{RUN}:{plan['name']}", **event}
        return self.call(execute_revert.handler, event)

    def identify(self, plan: dict[str, Any], *users: str) -> Any:
        """Run the identify step. `users` are the requester, the last approver, then earlier approvers."""
        state_input = self.states.get_state_input(f"{RUN}:{plan['name']}")
        requested, decided = state_input["request"], state_input["decision"]["execution"]
        decisions = [
            document for document in self.list_documents("decisions") if document["execution"] == decided
        ]
        votes = {vote: None for decision in decisions for vote in decision.get("votes", [])}
        self.calls.trail = dict(zip((requested, decided, *votes), users, strict=False))
        return self._invoke_in_state("Identify", plan, record_decision.handler, "identify")

    def verify(self, plan: dict[str, Any]) -> Any:
        return self._invoke_in_state("Verify", plan, plan_revert.handler, "verify")

    def notify(self, plan: dict[str, Any], ending: str = "executed", **extra: Any) -> Any:
        state = "NotifyOutcome" if ending == "executed" else f"Notify{ending.capitalize()}"
        return self._invoke_in_state(state, plan, request_approval.handler, "notifyOutcome", **extra)

    def fail(self, execution_input: dict[str, Any], error: dict[str, Any]) -> Any:
        """Report a request that failed before a plan was created."""
        execution = self.request(execution_input)
        self.states.enter(execution, "NotifyFailed", error=error)
        return self.call(request_approval.handler, {"step": "notifyOutcome", "execution": execution})

    def stop(self, plan: dict[str, Any], **extra: Any) -> Any:
        """Abort the run and deliver the EventBridge event."""
        self.states.end(f"{RUN}:{plan['name']}", "ABORTED", **extra)
        return self.send_stop_event(plan)

    def send_stop_event(self, plan: dict[str, Any]) -> Any:
        event = {"step": "notifyStopped", "execution": f"{RUN}:{plan['name']}"}
        return self.call(request_approval.handler, event)

    def remind(self, plan: dict[str, Any]) -> Any:
        event = {"step": "remind", "execution": f"{RUN}:{plan['name']}"}
        return self.call(request_approval.handler, event)

    def wait(self, plan: dict[str, Any], **locked: Any) -> Any:
        return self._invoke_in_state(
            "NotifyWaiting", plan, request_approval.handler, "notifyWaiting", locked=locked
        )

    def _invoke_in_state(self, state: str, plan: dict[str, Any], module: Any, step: str, **extra: Any) -> Any:
        execution = f"{RUN}:{plan['name']}"
        self.states.enter(execution, state, **extra)
        return self.call(module, {"step": step, "execution": execution})

    def approved(self, *resources: str) -> dict[str, Any]:
        """Request and approve a revert of the stack, or of the visibility timeout of some queues."""
        plan = self.plan(findings=list(map(get_id, resources))) if resources else self.plan()
        self.request_approval(plan)
        self.decide(plan)
        self.harness.alerts()
        return plan

    def list_documents(self, kind: str, plan_id: str = "") -> list[dict[str, Any]]:
        """Return the documents under a prefix, optionally only those of one plan."""
        stored = self.harness.stored()
        return [self.harness.report(key) for key in stored if key.startswith(f"{kind}/") and plan_id in key]

    def call(self, module: Any, event: dict[str, Any]) -> Any:
        """Invoke a handler directly."""
        context = build_context(
            "driftwarden-gate",
            "request-1",
            lambda: self.milliseconds.pop(0) if self.milliseconds else 900_000,
        )
        response = module.handler(json.loads(json.dumps(event)), context)
        assert json.loads(json.dumps(response)) == response
        return response


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> Iterator[ApiCallRecorder]:
    recorder = ApiCallRecorder()
    real = botocore.client.BaseClient._make_api_call

    def call(self: Any, operation: str, arguments: dict[str, Any]) -> Any:
        try:
            response = recorder.before(operation, arguments)
        except FakeServiceError as missing:
            raise missing.to_client_error(self, operation) from None
        return real(self, operation, arguments) if response is None else response

    monkeypatch.setattr(botocore.client.BaseClient, "_make_api_call", call)
    yield recorder


@pytest.fixture
def gate(harness: ScannerHarness, calls: ApiCallRecorder, monkeypatch: pytest.MonkeyPatch) -> GateHarness:
    variables = {
        "APPROVALS_TOPIC_ARN": harness.topic,
        "APPROVAL_SECONDS": "3600",
        **MACHINES,
        "REVERTIBLE_STACKS": json.dumps({"us-east-1/Shop": {}}),
        "STATE_BUCKET": "state",
        "SNAPSHOT_KEY_ARN": get_client("kms").create_key()["KeyMetadata"]["Arn"],
    }
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr("driftwarden.gate.execution_verifier._RETRY_DELAYS", ())
    harness.s3.create_bucket(Bucket="state")
    gate = GateHarness(harness, calls)
    gate.record()
    return gate
