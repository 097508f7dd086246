"""Run the fleet coordinator and its scanners against several accounts on moto."""

import json
from datetime import UTC, datetime
from typing import Any

import boto3
import pytest

from tests.support.handlers.context import build_context
from tests.support.handlers.scanner import ScannerHarness, build_state_key

ACCOUNTS = ("444455556666", "777788889999")
OWN_READER_ARN = "arn:aws:iam::123456789012:role/driftwarden-own"
SECRET = "correct-horse/battery+staple"


def build_role_arn(account: str) -> str:
    return f"arn:aws:iam::{account}:role/driftwarden-reader"


def list_messages(alert: dict[str, Any]) -> list[str]:
    """Return the texts of the problems and notices in the JSON of a grouped alert."""
    return [entry["message"] for entry in (*alert["problems"], *alert["notices"])]


class FleetHarness:
    """Runs a fleet over mocked accounts that each have a state bucket."""

    def __init__(self, harness: ScannerHarness) -> None:
        self.harness = harness
        self._runs = 0
        self.event_overrides: dict[str, Any] = {}
        self.started = datetime(2025, 1, 1, tzinfo=UTC)
        self.table: dict[str, Any] = {
            "name": "shops",
            "source": "cdkd",
            "role_arns": [build_role_arn(account) for account in ACCOUNTS],
        }
        for account in ACCOUNTS:
            self.client(account, "s3").create_bucket(Bucket=f"cdkd-state-{account}")

    def client(self, account: str, service: str) -> Any:
        """Create a client in one of the accounts."""
        keys = boto3.client("sts").assume_role(RoleArn=build_role_arn(account), RoleSessionName="test")[
            "Credentials"
        ]
        return boto3.client(
            service,
            aws_access_key_id=keys["AccessKeyId"],
            aws_secret_access_key=keys["SecretAccessKey"],
            aws_session_token=keys["SessionToken"],
        )

    def deploy(self, account: str, stack: str, **extra: Any) -> str:
        """Create a queue and its stack state, and return the queue URL."""
        queue = self.client(account, "sqs").create_queue(
            QueueName=stack.lower(), Attributes={"VisibilityTimeout": "30"}
        )["QueueUrl"]
        properties = {"QueueName": stack.lower(), "VisibilityTimeout": 30, **extra}
        row = {"physicalId": queue, "resourceType": "AWS::SQS::Queue", "properties": properties}
        state = {"version": 8, "stackName": stack, "region": "us-east-1", "resources": {"Queue": row}}
        state |= {"outputs": {}, "lastModified": 1_738_310_000_000}
        self.client(account, "s3").put_object(
            Bucket=f"cdkd-state-{account}", Key=build_state_key(stack), Body=json.dumps(state)
        )
        return str(queue)

    def create_sinks(self) -> str:
        """Subscribe queues to a chat topic and the default event bus, and return the topic ARN."""
        sns, events = boto3.client("sns"), boto3.client("events")
        queue = "arn:aws:sqs:us-east-1:123456789012:"
        for name in ("chat", "events"):
            self.harness.sqs.create_queue(QueueName=name)
        chat = sns.create_topic(Name="chat")["TopicArn"]
        sns.subscribe(TopicArn=chat, Protocol="sqs", Endpoint=f"{queue}chat")
        events.put_rule(Name="ours", EventPattern=json.dumps({"source": ["driftwarden"]}))
        events.put_targets(Rule="ours", Targets=[{"Id": "1", "Arn": f"{queue}events"}])
        return str(chat)

    def receive_message(self, queue: str) -> str:
        """Return the body of the only message in a queue."""
        (message,) = self.harness.sqs.receive_message(QueueUrl=queue)["Messages"]
        return str(message["Body"])

    def receive_alerts(self) -> list[dict[str, Any]]:
        """Return the JSON of the alerts since the last call."""
        return [json.loads(alert["Message"]) for alert in self.harness.alerts()]

    def run_step(self, name: str) -> dict[str, Any]:
        event = {
            "step": name,
            "run": f"run-{self._runs}",
            "started": self.started.isoformat(),
            "fleet": self.table,
            "undeclared": "drift",
            "watchedBuckets": [f"cdkd-state-{account}" for account in ACCOUNTS],
            "watchedAccounts": [*ACCOUNTS, "123456789012"],
            **self.event_overrides,
        }
        return self.invoke(event)

    def invoke(self, event: dict[str, Any]) -> dict[str, Any]:
        """Call the handler as Lambda does."""
        context = build_context("overseer", "request-1")
        response: dict[str, Any] = self.harness.handlers.coordinate(event, context)
        return response

    def list_groups(self) -> list[list[dict[str, Any]]]:
        """Discover, and return the scan requests of each group."""
        groups = map(json.loads, self.harness.body(self.run_step("discover")["regions"]).splitlines())
        return [[*map(json.loads, self.harness.body(group["key"]).splitlines())] for group in groups]

    def put_state(self, account: str, *paths: str) -> None:
        """Create an empty state file for each `{stack}/{region}`."""
        s3 = self.client(account, "s3")
        for path in paths:
            s3.put_object(Bucket=f"cdkd-state-{account}", Key=f"cdkd/{path}/state.json", Body=b"")

    def run(self) -> dict[str, Any]:
        """Discover, scan and summarize, as the state machine does."""
        self._runs += 1
        return self.finish_run(self.run_step("discover"))

    def finish_run(self, discovery: dict[str, Any]) -> dict[str, Any]:
        """Scan the stacks in a response of the discovery step, and summarize."""
        regions = map(json.loads, self.harness.body(discovery["regions"]).splitlines())
        lines = [line for region in regions for line in self.harness.body(region["key"]).splitlines()]
        assert len(lines) == discovery["found"]
        for number, line in enumerate(lines):
            self.harness.invoke(json.loads(line), request_id=f"run-{self._runs}-{number}")
        return self.run_step("summarize")


@pytest.fixture
def fleet(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> FleetHarness:
    monkeypatch.setenv("OWN_READER_ARN", OWN_READER_ARN)
    monkeypatch.setenv("METRICS", "none")
    return FleetHarness(harness)
