"""Fixtures that run the scanner's Lambda handler against moto."""

import io
import json
import os
from collections.abc import Callable, Iterator
from typing import Any
from unittest.mock import Mock

import pytest
from moto import mock_aws

import scan_stack.pipeline
from driftwarden.core.stacks import SourceKind, StackRef
from runtime import function as runtime
from scan_stack.comparison import Comparison, build_report, get_owner
from scan_stack.context import ScanContext
from tests.support.clients import get_client
from tests.support.handlers.context import build_context
from tests.support.handlers.deployed import DeployedHandlers
from tests.support.memory.memory_aws import build_client_error
from tests.support.notifications.alerts import check_alert
from tests.support.paths import ROOT
from tests.support.reports.builders import ScannedResource, make_report

EVENTS = ROOT / "events"
ACCOUNT = "123456789012"
HEARTBEAT_URL = "https://switch.test/ping/planted-heartbeat-token"


class ScannerHarness:
    """Invokes the scanner and exposes its reports, alerts, logs and metrics."""

    def __init__(
        self, log: io.StringIO, capsys: pytest.CaptureFixture[str], handlers: DeployedHandlers
    ) -> None:
        self.handlers = handlers
        self.s3, sns, self.sqs = (get_client(name) for name in ("s3", "sns", "sqs"))
        self.s3.create_bucket(Bucket="reports")
        self.topic = sns.create_topic(Name="alerts")["TopicArn"]
        self.queue = self.sqs.create_queue(QueueName="inbox")["QueueUrl"]
        self._sns = sns
        self.subscribe()
        self._log = log
        self._capsys = capsys
        self._printed = ""

    def subscribe(self) -> None:
        queue_arn = f"arn:aws:sqs:us-east-1:{ACCOUNT}:inbox"
        self._subscription = self._sns.subscribe(TopicArn=self.topic, Protocol="sqs", Endpoint=queue_arn)

    def unsubscribe(self) -> None:
        self._sns.unsubscribe(SubscriptionArn=self._subscription["SubscriptionArn"])

    def count_metric(self, name: str) -> int:
        return sum(name in record for record in self.metrics())

    def invoke(
        self, event: Any, *, request_id: str = "request-1", milliseconds: int = 900_000, qualifier: str = ""
    ) -> Any:
        """Call the handler as Lambda does. `qualifier` ends the ARN, as in `:alias`."""
        context = build_context(f"driftwarden-shop{qualifier}", request_id, lambda: milliseconds)
        return self.handlers.scan(event, context)

    def alerts(self) -> list[dict[str, Any]]:
        """Return the SNS envelopes received since the last call."""
        response = self.sqs.receive_message(QueueUrl=self.queue, MaxNumberOfMessages=10)
        envelopes = []
        for message in response.get("Messages", []):
            self.sqs.delete_message(QueueUrl=self.queue, ReceiptHandle=message["ReceiptHandle"])
            envelopes.append(json.loads(message["Body"]))
            if "change" in envelopes[-1].get("MessageAttributes", {}):  # The gate's messages have none.
                check_alert(envelopes[-1]["Message"])
        return envelopes

    def stored(self) -> list[str]:
        return [entry["Key"] for entry in self.s3.list_objects_v2(Bucket="reports").get("Contents", [])]

    def report(self, key: str) -> dict[str, Any]:
        stored: dict[str, Any] = json.loads(self.body(key))
        return stored

    def body(self, key: str) -> str:
        text: str = self.s3.get_object(Bucket="reports", Key=key)["Body"].read().decode()
        return text

    def log(self) -> str:
        return self._log.getvalue()

    def printed(self) -> str:
        """Everything written to stdout and stderr so far, metrics included."""
        captured = self._capsys.readouterr()
        self._printed += captured.out + captured.err
        return self._printed

    def metrics(self) -> list[dict[str, Any]]:
        lines = [json.loads(line) for line in self.printed().splitlines() if line.startswith("{")]
        return [line for line in lines if "_aws" in line]


@pytest.fixture
def harness(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Iterator[ScannerHarness]:
    for name in [name for name in os.environ if name.startswith(("AWS_", "POWERTOOLS_", "STATE_", "CDKD_"))]:
        monkeypatch.delenv(name)
    variables = {
        "AWS_ACCESS_KEY_ID": "testing",
        "AWS_SECRET_ACCESS_KEY": "testing",
        "AWS_DEFAULT_REGION": "us-east-1",
        "REPORTS_BUCKET": "reports",
        "REPORTS_BUCKET_OWNER": ACCOUNT,
        "ALERTS_TOPIC_ARN": f"arn:aws:sns:us-east-1:{ACCOUNT}:alerts",
    }
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    log = io.StringIO()
    monkeypatch.setattr(runtime.logger.registered_handler, "stream", log)
    with mock_aws():
        yield ScannerHarness(log, capsys, DeployedHandlers(monkeypatch))
    runtime.redactor.clear()


@pytest.fixture
def heartbeats(monkeypatch: pytest.MonkeyPatch) -> Mock:
    """Configure a heartbeat, and return the mock that receives its requests."""
    monkeypatch.setenv("HEARTBEAT_URL", HEARTBEAT_URL)
    monkeypatch.setattr("urllib.request.urlopen", opener := Mock())
    return opener


@pytest.fixture
def event() -> dict[str, Any]:
    loaded: dict[str, Any] = json.loads((EVENTS / "scan-stack.json").read_text(encoding="utf-8"))
    return loaded


@pytest.fixture
def stub_scan(monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Stub the scan to return findings or raise an error, after registering `secrets` for redaction."""

    def make(
        *findings: ScannedResource,
        error: Exception | None = None,
        secrets: tuple[str, ...] = (),
        warnings: tuple[str, ...] = (),
    ) -> None:
        def scan_one(context: ScanContext, *_: object) -> Comparison:
            for secret in secrets:
                runtime.redactor.add(secret)
            if error is not None:
                raise error
            ref = StackRef(context.event.stack, context.event.region, SourceKind.CDKD)
            report = make_report(*findings, ref=ref, redactor=runtime.redactor, warnings=warnings)
            return Comparison(document=build_report(context, report), owner=get_owner(context, None))

        monkeypatch.setattr(scan_stack.pipeline, "run_scan", scan_one)

    return make


@pytest.fixture
def deny_writes(monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Deny s3:PutObject under a prefix, or sns:Publish."""

    def make(*, prefix: str | None = None, publishing: bool = False, message: str = "not today") -> None:
        import botocore.client

        real = botocore.client.BaseClient._make_api_call

        def call(self: Any, operation: str, arguments: dict[str, Any]) -> Any:
            put = prefix is not None and operation == "PutObject" and arguments["Key"].startswith(prefix)
            if put or (publishing and operation == "Publish"):
                raise build_client_error("AccessDenied", operation, message=message)
            return real(self, operation, arguments)

        monkeypatch.setattr(botocore.client.BaseClient, "_make_api_call", call)

    return make


def build_state_key(stack: str) -> str:
    return f"cdkd/{stack}/us-east-1/state.json"
