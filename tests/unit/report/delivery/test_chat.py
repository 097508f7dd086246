"""Chat notifications in the Amazon Q Developer format."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import jsonschema

from tests.unit.report.delivery.conftest import Connected
from tests.unit.report.formats.conftest import EVIL
from tests.unit.report.stories import clean, critical, drifted

SCHEMA = json.loads(Path(__file__).with_name("custom_notification.json").read_text())


def _messages(scan: Connected) -> list[dict[str, Any]]:
    found = [json.loads(envelope["Message"]) for envelope in scan.received("chat")]
    for message in found:
        jsonschema.validate(message, SCHEMA)
    return found


def test_alerts_of_a_stack_share_a_thread(scan: Connected) -> None:
    for findings in ((drifted(),), (drifted(),), (clean(),)):
        scan(*findings)
    first, last = _messages(scan)
    assert first["metadata"]["threadId"] == last["metadata"]["threadId"]
    assert first["content"]["title"] == "[drift] Shop us-east-1: 1 drifted"
    assert "VisibilityTimeout: 30 -> 60".replace(">", "&gt;") in first["content"]["description"]
    assert "Closed (resolved): `Queue`" in last["content"]["description"]


def test_most_severe_finding_comes_first(scan: Connected) -> None:
    scan(drifted(), critical())
    (message,) = _messages(scan)
    text = message["content"]["description"]
    assert text.index("`Url`") < text.index("`Queue`")
    assert message["metadata"]["relatedResources"] == ["Url", "Queue"]


def test_long_message_is_truncated_with_count(scan: Connected) -> None:
    scan(*(drifted(f"Queue{number}", "v" * 100) for number in range(90)))
    (message,) = _messages(scan)
    assert " more; see the full report." in message["content"]["description"]


def test_markup_is_escaped(scan: Connected) -> None:
    scan(drifted(f"<!channel>```[x](https://evil){EVIL}", "``` <https://evil|x>", kind=EVIL))
    (message,) = _messages(scan)
    text = json.dumps(message["content"])
    assert "<" not in text
    assert "](" not in text
    assert text.count("```") == 2


def test_failed_scan_is_posted(scan: Connected, crash_document: Callable[..., Any]) -> None:
    scan.courier.deliver(crash_document(KeyError("x")), None, scan.relay)
    (message,) = _messages(scan)
    assert "KeyError" in message["content"]["description"]
    assert message["metadata"]["eventType"] == "driftwarden.failed"


def test_chat_failure_does_not_block_alert(scan: Connected, failing: Callable[..., Any]) -> None:
    client = scan.world.clients.reader("sns", "us-east-1")
    failing(client, "publish", "NotFound", when=lambda **arguments: arguments["TopicArn"].endswith(":chat"))
    delivery = scan(drifted())
    assert delivery.alerted
    assert [alert["kind"] for alert in scan.alerts()] == ["drift", "undelivered"]
