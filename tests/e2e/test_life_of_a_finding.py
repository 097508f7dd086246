"""End-to-end test of the alerts for one finding, from the edit to its resolution."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final

import pytest

from driftwarden.model import StackId
from driftwarden.reports_bucket.keys import history_key
from driftwarden.wording.moments import parsed_time, timestamp
from tests.e2e.deployment import Deployment
from tests.e2e.emulator import ACCOUNT, REGION, Emulator
from tests.e2e.world import World
from tests.faults.kinds import denied
from tests.faults.proxy import Proxy

pytestmark = pytest.mark.e2e

STACK: Final = "Ledger"
LOG_GROUP: Final = "/ledger/audit"
_MOMENT: Final = re.compile(r'(?<=")\d{4}-\d\d-\d\dT[^"]+(?=")')


@dataclass(frozen=True, slots=True, kw_only=True)
class Scene:
    """A deployment with all sinks enabled, scanned on demand."""

    emulator: Emulator
    deployment: Deployment
    log_groups: Proxy
    """Proxy between the scanner and CloudWatch Logs."""

    def scan(self) -> dict[str, Any]:
        return self.deployment.scan(STACK)

    def alert(self) -> dict[str, Any]:
        return self.deployment.alerts({STACK})[STACK].body

    def let_time_pass(self, time: timedelta) -> None:
        """Move every timestamp in the finding history back by `time`."""
        s3 = self.emulator.client("s3")
        place = {
            "Bucket": self.deployment.outputs["ReportsBucket"],
            "Key": history_key(StackId(ACCOUNT, REGION, STACK)),
        }
        history = s3.get_object(**place)["Body"].read().decode()
        moved = _MOMENT.sub(lambda found: timestamp(parsed_time(found[0]) - time), history)
        assert moved != history
        s3.put_object(**place, Body=moved.encode())

    def keep_audit_logs(self, days: int, user: str) -> None:
        logs = self.emulator.client("logs", user)
        logs.put_retention_policy(logGroupName=LOG_GROUP, retentionInDays=days)

    def ask_for_log_groups_at(self, endpoint: str) -> None:
        client, name = self.emulator.client("lambda"), self.deployment.scanner(STACK)
        variables = client.get_function_configuration(FunctionName=name)["Environment"]["Variables"]
        variables["AWS_ENDPOINT_URL_CLOUDWATCH_LOGS"] = endpoint
        client.update_function_configuration(FunctionName=name, Environment={"Variables": variables})

    def listen(self, queue: str) -> str:
        """Create a queue and return its ARN."""
        sqs = self.emulator.client("sqs")
        url = sqs.create_queue(QueueName=queue)["QueueUrl"]
        found = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])
        return str(found["Attributes"]["QueueArn"])

    def heard(self, queue: str) -> list[dict[str, Any]]:
        sqs = self.emulator.client("sqs")
        url = sqs.get_queue_url(QueueName=queue)["QueueUrl"]
        found: list[dict[str, Any]] = []
        while messages := sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get("Messages"):
            found += (json.loads(message["Body"]) for message in messages)
            for message in messages:
                sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
        return found


@pytest.fixture(scope="module")
def scene(deployed: Callable[[Emulator], Deployment]) -> Iterator[Scene]:
    with Emulator() as emulator, Proxy(emulator.port).running() as log_groups:
        World(emulator).build()
        deployment = deployed(emulator)
        emulator.record_calls()
        scene = Scene(emulator=emulator, deployment=deployment, log_groups=log_groups)
        scene.ask_for_log_groups_at(log_groups.endpoint)
        events = emulator.client("events")
        events.put_rule(Name="findings", EventPattern=json.dumps({"source": ["driftwarden"]}))
        events.put_targets(Rule="findings", Targets=[{"Id": "1", "Arn": scene.listen("findings")}])
        topic = deployment.outputs["ChatTopicArn"]
        emulator.client("sns").subscribe(TopicArn=topic, Protocol="sqs", Endpoint=scene.listen("chat"))
        assert scene.scan()["exitStatus"] == 0
        yield scene


def test_finding_is_alerted_once_then_reminded_then_resolved_after_a_successful_read(scene: Scene) -> None:
    scene.keep_audit_logs(1, "alice")

    # A new finding has a severity and an attribution.
    assert scene.scan()["alerted"]
    alert = scene.alert()
    (judged,) = (one for one in alert["severities"] if one["logicalId"] == "Audit")
    assert (alert["kind"], alert["change"], alert["severity"]) == ("drift", "new", "medium")
    assert (judged["severity"], judged["who"]["person"]) == ("medium", "alice")
    assert (judged["who"]["event"], judged["who"]["certainty"]) == ("PutRetentionPolicy", "exact")

    # An unchanged finding is quiet until its reminder is due.
    again = scene.scan()
    assert (again["exitStatus"], again["alerted"], again["repeat"]) == (1, False, True)
    scene.let_time_pass(timedelta(days=8))
    assert scene.scan()["alerted"]
    reminder = scene.alert()
    assert (reminder["change"], reminder["repeat"]) == ("persisting", True)

    # A denied read must not resolve the finding, even though the edit was undone.
    scene.keep_audit_logs(365, "bob")
    scene.log_groups.plan(lambda exchange: denied)
    scene.scan()
    blind = scene.alert()
    assert (blind["kind"], blind.get("over", [])) == ("incomplete", [])
    assert "Audit" in {entry["logicalId"] for entry in blind["notCompared"]}

    # The next successful read resolves it.
    scene.log_groups.plan()
    assert scene.scan()["exitStatus"] == 0
    end = scene.alert()
    assert (end["kind"], end["change"]) == ("resolved", "resolved")
    assert ("Audit", "resolved") in {(entry["logicalId"], entry["state"]) for entry in end["over"]}
    assert not scene.scan()["alerted"]

    # The other sinks received the same updates.
    told = [event for event in scene.heard("findings") if event["detail"]["finding"]["logicalId"] == "Audit"]
    assert [event["detail-type"] for event in told] == ["Finding New", "Finding Resolved"]
    chat = [json.loads(envelope["Message"])["metadata"] for envelope in scene.heard("chat")]
    assert [each["eventType"].removeprefix("driftwarden.") for each in chat] == [
        "drift",
        "drift",
        "incomplete",
        "resolved",
    ]
    assert len({each["threadId"] for each in chat}) == 1
