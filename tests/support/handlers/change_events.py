"""Invoke the function that turns change events into scans."""

import json
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.cloudtrail.change_events.resource_index import build_resource_index
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.storage.keys import build_resource_index_key
from process_change_events.handler import handler
from tests.support.handlers.context import build_context
from tests.support.handlers.scanner import ScannerHarness
from tests.support.memory.memory_aws import build_client_error
from tests.support.paths import ROOT

EVENTS = ROOT / "events"
ACCOUNT = "123456789012"
HOST = f"https://sqs.us-east-1.amazonaws.com/{ACCOUNT}"
SCANNER = f"arn:aws:lambda:us-east-1:{ACCOUNT}:function:Driftwarden-scanners-1-Scan"
SECRET = "correct-horse/battery+staple"


class ChangeEventHarness:
    """Sets up watched stacks, invokes the handler and records the scans that it starts."""

    def __init__(self, harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> None:
        self.harness = harness
        self.started: list[tuple[str, dict[str, Any]]] = []
        self.invoke_error_code = ""
        self._environment = monkeypatch
        real = BaseClient._make_api_call

        def call(client: Any, operation: str, parameters: Any) -> Any:
            if operation != "Invoke":
                return real(client, operation, parameters)
            if self.invoke_error_code:
                raise build_client_error(self.invoke_error_code, operation, message=SECRET)
            assert parameters["InvocationType"] == "Event"
            self.started.append((parameters["FunctionName"], json.loads(parameters["Payload"])))
            return {"StatusCode": 202}

        monkeypatch.setattr(BaseClient, "_make_api_call", call)

    def watch(self, *stacks: str, queues: tuple[str, ...] = ("orders", "retry")) -> None:
        """Watch the stacks and store their resource indexes."""
        self._environment.setenv("WATCHED_STACKS", json.dumps([f"/us-east-1/{name}" for name in stacks]))
        for name in stacks:
            ref = StackRef(name, "us-east-1", SourceKind.CDKD)
            records = {
                queue.title(): ResourceState(
                    logical_id=queue.title(),
                    resource_type="AWS::SQS::Queue",
                    physical_id=f"{HOST}/{queue}",
                    properties={},
                )
                for queue in queues
            }
            origin = StateOrigin(bucket="state", key="k", etag="e")
            state = StackState(ref=ref, version=8, records=records, origin=origin)
            index = build_resource_index(state, account=ACCOUNT, scanner=f"{SCANNER}{name}")
            self.harness.s3.put_object(
                Bucket="reports", Key=build_resource_index_key(index.stack_id), Body=index.to_json_bytes()
            )

    def send(self, *messages: Any) -> dict[str, Any]:
        """Invoke the handler with an SQS batch."""
        records = [
            {"messageId": str(n), "body": message if isinstance(message, str) else json.dumps(message)}
            for n, message in enumerate(messages)
        ]
        context = build_context("watcher", "request-1")
        return handler({"Records": records}, context)

    def get_scanned_writes(self) -> list[dict[str, Any]]:
        ((_, scan),) = self.started
        entries: list[dict[str, Any]] = scan["touched"]
        return entries


def make_write_event(
    queue: str = "orders", at: str = "2026-03-01T10:00:00Z", **detail: Any
) -> dict[str, Any]:
    """Return the sample CloudTrail event for a queue."""
    sample = (EVENTS / "change.json").read_text(encoding="utf-8")
    event: dict[str, Any] = json.loads(sample.replace("111122223333", ACCOUNT))
    event["detail"] |= {"requestParameters": {"queueUrl": f"{HOST}/{queue}"}, "eventTime": at, **detail}
    return event
