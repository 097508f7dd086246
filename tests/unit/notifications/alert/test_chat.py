"""Chat notifications in the Amazon Q Developer format."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from tests.support.findings.timelines import make_clean, make_critical, make_drifted
from tests.support.notifications.sinks import SinkHarness
from tests.support.reports.views import HOSTILE_TEXT

pytestmark = pytest.mark.slow

SCHEMA = json.loads(Path(__file__).with_name("custom_notification.json").read_text())


def _receive_messages(scan: SinkHarness) -> list[dict[str, Any]]:
    messages = [json.loads(envelope["Message"]) for envelope in scan.drain_queue("chat")]
    for message in messages:
        jsonschema.validate(message, SCHEMA)
    return messages


def test_alerts_of_a_stack_share_a_thread(scan: SinkHarness) -> None:
    for findings in ((make_drifted(),), (make_drifted(),), (make_clean(),)):
        scan(*findings)
    first, last = _receive_messages(scan)
    assert first["metadata"]["threadId"] == last["metadata"]["threadId"]
    assert (
        first["content"]["title"]
        == "MEDIUM [drift] Shop us-east-1: VisibilityTimeout changed from 30 to 60 (Queue)"
    )
    assert "VisibilityTimeout changed from 30 to 60" in first["content"]["description"]
    assert "Was medium" in last["content"]["description"]


def test_most_severe_finding_comes_first(scan: SinkHarness) -> None:
    scan(make_drifted(), make_critical())
    (message,) = _receive_messages(scan)
    text = message["content"]["description"]
    assert text.index("Url") < text.index("Queue")
    assert message["metadata"]["relatedResources"] == ["Url", "Queue"]


def test_long_message_is_truncated_with_count(scan: SinkHarness) -> None:
    scan(*(make_drifted(f"Queue{number}", "v" * 100) for number in range(90)))
    (message,) = _receive_messages(scan)
    assert "... and 82 more edits." in message["content"]["description"]


def test_markup_is_escaped(scan: SinkHarness) -> None:
    scan(
        make_drifted(
            f"<!channel>```[x](https://evil){HOSTILE_TEXT}", "``` <https://evil|x>", kind=HOSTILE_TEXT
        )
    )
    (message,) = _receive_messages(scan)
    text = json.dumps(message["content"])
    assert "<" not in text
    assert "](" not in text
    assert text.count("```") == 2


def test_failed_scan_is_posted(scan: SinkHarness, failure_report: Callable[..., Any]) -> None:
    scan.publish(failure_report(KeyError("x")))
    (message,) = _receive_messages(scan)
    assert "KeyError" in message["content"]["description"]
    assert message["metadata"]["eventType"] == "driftwarden.failed"


def test_chat_failure_does_not_block_alert(scan: SinkHarness, fail_operation: Callable[..., Any]) -> None:
    client = scan.destinations.clients.retrying_client("sns", "us-east-1")
    fail_operation(
        client, "publish", "NotFound", when=lambda **arguments: arguments["TopicArn"].endswith(":chat")
    )
    delivery = scan(make_drifted())
    assert (delivery.alerted, delivery.failed) == (True, False)
    scan(make_drifted())
    assert [alert["kind"] for alert in scan.receive_alerts()] == ["drift", "undelivered"]
