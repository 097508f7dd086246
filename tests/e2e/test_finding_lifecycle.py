"""End-to-end test of the alerts for one finding, from the edit to its resolution."""

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final

import pytest

from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.storage.keys import build_history_key
from scripts.emulator.deployment import Deployment
from scripts.emulator.sample_stacks import SampleStacks
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from tests.support.faults.kinds import send_access_denied
from tests.support.faults.proxy import FaultProxy

pytestmark = pytest.mark.release

STACK: Final = "Ledger"
LOG_GROUP: Final = "/ledger/audit"
_TIMESTAMP: Final = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ")


@dataclass(frozen=True, slots=True, kw_only=True)
class Scenario:
    """A deployment with all sinks enabled, scanned on demand."""

    emulator: Emulator
    deployment: Deployment
    log_groups: FaultProxy
    """Proxy between the scanner and CloudWatch Logs."""

    def scan(self) -> dict[str, Any]:
        return self.deployment.scan(STACK)

    def receive_alert(self) -> dict[str, Any]:
        return self.deployment.wait_for_alerts({STACK})[STACK].body

    def advance_time(self, time: timedelta) -> None:
        """Move every timestamp in the finding history back by `time`."""
        s3 = self.emulator.client("s3")
        location = {
            "Bucket": self.deployment.outputs["ReportsBucket"],
            "Key": build_history_key(StackId(ACCOUNT, REGION, STACK, SourceKind.CDKD)),
        }
        history = s3.get_object(**location)["Body"].read().decode()
        moved = _TIMESTAMP.sub(lambda found: format_timestamp(parse_timestamp(found[0]) - time), history)
        assert moved != history
        s3.put_object(**location, Body=moved.encode())

    def set_retention(self, days: int) -> None:
        self.emulator.client("logs").put_retention_policy(logGroupName=LOG_GROUP, retentionInDays=days)

    def set_logs_endpoint(self, endpoint: str) -> None:
        client, name = self.emulator.client("lambda"), self.deployment.find_scanner(STACK)
        variables = client.get_function_configuration(FunctionName=name)["Environment"]["Variables"]
        variables["AWS_ENDPOINT_URL_CLOUDWATCH_LOGS"] = endpoint
        client.update_function_configuration(FunctionName=name, Environment={"Variables": variables})

    def create_inbox(self, queue: str) -> str:
        """Create a queue and return its ARN."""
        sqs = self.emulator.client("sqs")
        url = self.emulator.create_inbox(queue)
        found = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])
        return str(found["Attributes"]["QueueArn"])

    def receive_messages(self, queue: str) -> list[dict[str, Any]]:
        sqs = self.emulator.client("sqs")
        url = sqs.get_queue_url(QueueName=queue)["QueueUrl"]
        found: list[dict[str, Any]] = []
        while messages := sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get("Messages"):
            found += (json.loads(message["Body"]) for message in messages)
            for message in messages:
                sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
        return found


@pytest.fixture(scope="module")
def scenario(deployed: Callable[[Emulator], Deployment]) -> Iterator[Scenario]:
    with Emulator() as emulator, FaultProxy(emulator.port).running() as log_groups:
        SampleStacks(emulator).build()
        deployment = deployed(emulator)
        emulator.record_calls()
        scene = Scenario(emulator=emulator, deployment=deployment, log_groups=log_groups)
        scene.set_logs_endpoint(log_groups.endpoint)
        events = emulator.client("events")
        events.put_rule(Name="findings", EventPattern=json.dumps({"source": ["driftwarden"]}))
        events.put_targets(Rule="findings", Targets=[{"Id": "1", "Arn": scene.create_inbox("findings")}])
        topic = deployment.outputs["ChatTopicArn"]
        emulator.client("sns").subscribe(TopicArn=topic, Protocol="sqs", Endpoint=scene.create_inbox("chat"))
        assert scene.scan()["exitStatus"] == 0
        yield scene


def test_finding_is_alerted_once_then_resolved_after_a_successful_read(
    scenario: Scenario,
) -> None:
    scenario.set_retention(30)

    # A new finding has a severity and an attribution.
    assert scenario.scan()["alerted"]
    alert = scenario.receive_alert()
    (classified,) = (finding for finding in alert["findings"] if finding["logicalId"] == "Audit")
    assert (alert["kind"], alert["change"], alert["severity"]) == ("drift", "new", "medium")
    assert (classified["severity"]["level"], classified["status"]["who"]["person"]) == ("medium", "test")
    actor = classified["status"]["who"]
    assert (actor["event"], actor["certainty"]) == ("PutRetentionPolicy", "exact")

    # An unchanged finding has no further alert.
    again = scenario.scan()
    assert (again["exitStatus"], again["alerted"], again["repeat"]) == (1, False, True)
    scenario.advance_time(timedelta(days=8))
    assert not scenario.scan()["alerted"]

    # A denied read must not resolve the finding, even though the edit was undone.
    scenario.set_retention(365)
    scenario.log_groups.set_plan(lambda exchange: send_access_denied)
    scenario.scan()
    incomplete = scenario.receive_alert()
    assert (incomplete["kind"], incomplete.get("closed", [])) == ("incomplete", [])
    assert "Audit" in {entry["logicalId"] for entry in incomplete["notCompared"]}

    # The next successful read resolves it.
    scenario.log_groups.set_plan()
    assert scenario.scan()["exitStatus"] == 0
    end = scenario.receive_alert()
    assert (end["kind"], end["change"]) == ("resolved", "resolved")
    assert ("Audit", "resolved") in {(entry["logicalId"], entry["state"]) for entry in end["closed"]}
    assert not scenario.scan()["alerted"]

    # The other sinks received the same updates.
    events = [
        event
        for event in scenario.receive_messages("findings")
        if event["detail"]["finding"]["logicalId"] == "Audit"
    ]
    assert [event["detail-type"] for event in events] == ["Finding New", "Finding Resolved"]
    chat = [json.loads(envelope["Message"])["metadata"] for envelope in scenario.receive_messages("chat")]
    assert [item["eventType"].removeprefix("driftwarden.") for item in chat] == [
        "drift",
        "incomplete",
        "resolved",
    ]
    assert len({item["threadId"] for item in chat}) == 1
