"""Publishing reports and alerts, including deduplication and partial failures."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.alert.text import alert_text
from driftwarden.attribution.events import Deed, Suspect
from driftwarden.delivery.courier import Courier, Delivery
from driftwarden.life import store as life_store
from driftwarden.model import Change, Finding, Level, Outcome, Severity
from driftwarden.report.document import Document
from driftwarden.reports_bucket.keys import html_key
from driftwarden.secrets.redact import Redactor

Make = Callable[..., Any]
FINISHED = datetime(2025, 1, 31, 8, 16, 30, tzinfo=UTC)
NEXT_DAY = datetime(2025, 2, 1, tzinfo=UTC)


@pytest.fixture
def deliver(world: SimpleNamespace, redactor: Redactor) -> Callable[[Document], Delivery]:
    return Courier(world.clients, world.bucket, world.topic, redactor).deliver


def _received(world: SimpleNamespace) -> list[dict[str, Any]]:
    answer = world.sqs.receive_message(QueueUrl=world.queue, MaxNumberOfMessages=10)
    return [json.loads(json.loads(message["Body"])["Message"]) for message in answer.get("Messages", [])]


def _is_report(**arguments: Any) -> bool:
    return bool(arguments["Key"].startswith("reports/"))


def _is_latest(**arguments: Any) -> bool:
    return bool(arguments["Key"].startswith("latest/"))


def test_drift_stores_reports_and_alerts_with_link(
    world: SimpleNamespace, document: Make, drifted: Finding, deliver: Make
) -> None:
    delivery = deliver(document(drifted))
    assert delivery.alerted is True
    assert not delivery.lost
    (alert,) = _received(world)
    assert alert["report"]["uri"] == f"s3://reports/{delivery.location.key}"
    latest = world.s3.get_object(Bucket="reports", Key="latest/111122223333/us-east-1/Shop.json")[
        "Body"
    ].read()
    report = json.loads(latest)
    assert report.pop("lives")[0]["state"] == "new"
    assert report == json.loads(document(drifted).json_bytes())
    page = world.s3.get_object(Bucket="reports", Key=html_key(delivery.location.key))
    assert page["ContentType"] == "text/html; charset=utf-8"
    assert b"VersioningConfiguration.Status" in page["Body"].read()


def test_a_clean_scan_leaves_reports_and_no_alert(
    world: SimpleNamespace, document: Make, deliver: Make
) -> None:
    delivery = deliver(document())
    assert (delivery.alerted, delivery.lost, delivery.problems) == (None, False, ())
    assert _received(world) == []
    stored = {each["Key"] for each in world.s3.list_objects_v2(Bucket="reports")["Contents"]}
    assert delivery.location.key in stored
    assert html_key(delivery.location.key) not in stored


def test_unchanged_drift_alerts_only_on_reminder(
    world: SimpleNamespace, document: Make, drifted: Finding, deliver: Make
) -> None:
    deliveries = [
        deliver(document(drifted, finished=FINISHED + timedelta(days=days))) for days in (0, 1, 2, 7, 8)
    ]
    alerts = _received(world)
    assert [delivery.alerted for delivery in deliveries] == [True, None, None, True, None]
    assert [delivery.repeat for delivery in deliveries] == [False, True, True, True, True]
    assert [(alert["repeat"], alert["change"]) for alert in alerts] == [(False, "new"), (True, "persisting")]
    assert alerts[1]["unchangedSince"] == "2025-01-31T08:16:30Z"


def test_resolution_alerts_once(
    world: SimpleNamespace, document: Make, finding: Make, drifted: Finding, deliver: Make
) -> None:
    for findings in ((drifted,), (finding(Outcome.CLEAN),), (finding(Outcome.CLEAN),)):
        deliver(document(*findings))
    first, last = _received(world)
    assert (first["kind"], last["kind"], last["change"], last["exitStatus"]) == (
        "drift",
        "resolved",
        "resolved",
        0,
    )
    assert [(over["logicalId"], over["state"]) for over in last["over"]] == [("Bucket", "resolved")]


def test_concurrent_history_writes_are_merged(
    world: SimpleNamespace, document: Make, finding: Make, drifted: Finding, deliver: Make
) -> None:
    other = finding(Outcome.DRIFTED, "Other", changes=drifted.changes)
    real = world.bucket.client.put_object
    done: list[bool] = []

    def put(**arguments: Any) -> Any:
        if arguments["Key"].startswith("findings/") and not done:
            done.append(True)
            deliver(document(drifted, other))
        return real(**arguments)

    world.bucket.client.put_object = put
    assert deliver(document(drifted, other)).problems == ()
    kept = life_store.load(world.bucket, document().stack_id).history
    assert [(life.logical_id, life.count) for life in kept.open] == [("Bucket", 2), ("Other", 2)]


def test_malformed_history_makes_findings_new(
    world: SimpleNamespace, document: Make, drifted: Finding, deliver: Make
) -> None:
    deliver(document(drifted))
    world.s3.put_object(Bucket="reports", Key="findings/111122223333/us-east-1/Shop.json", Body=b"{broken")
    assert deliver(document(drifted)).alerted is True
    assert deliver(document(drifted)).alerted is None


def test_different_drift_alerts_again(
    world: SimpleNamespace, document: Make, finding: Make, drifted: Finding, deliver: Make
) -> None:
    other = finding(Outcome.DRIFTED, changes=(Change(path=("P",), aws="other"),))
    for each in (drifted, other, drifted):
        deliver(document(each))
    assert [alert["repeat"] for alert in _received(world)] == [False, False, False]


def test_recurring_drift_alerts_again(
    world: SimpleNamespace, document: Make, drifted: Finding, deliver: Make
) -> None:
    for findings in ((drifted,), (), (drifted,)):
        deliver(document(*findings))
    assert [(alert["kind"], alert["repeat"]) for alert in _received(world)] == [
        ("drift", False),
        ("resolved", False),
        ("drift", False),
    ]


def test_repeated_failure_is_deduplicated(
    world: SimpleNamespace, crash_document: Make, deliver: Make
) -> None:
    deliver(crash_document(KeyError("request 1")))
    assert deliver(crash_document(KeyError("request 2"))).repeat
    deliver(crash_document(KeyError("request 3"), finished=NEXT_DAY + timedelta(days=1)))
    assert [(alert["kind"], alert["repeat"]) for alert in _received(world)] == [
        ("failed", False),
        ("failed", True),
    ]


def test_alert_is_sent_when_storage_fails(
    world: SimpleNamespace, document: Make, drifted: Finding, deliver: Make, failing: Make
) -> None:
    failing(world.bucket.client, "put_object", "AccessDenied", when=_is_report)
    delivery = deliver(document(drifted))
    assert (delivery.location, delivery.alerted, delivery.lost) == (None, True, False)
    assert "PutObject" in _received(world)[0]["report"]["problem"]


def test_report_is_stored_when_alert_fails(
    world: SimpleNamespace, document: Make, drifted: Finding, deliver: Make, failing: Make
) -> None:
    failing(world.clients.reader("sns", "us-east-1"), "publish", "AuthorizationError")
    delivery = deliver(document(drifted))
    assert delivery.location is not None
    assert (delivery.alerted, delivery.lost) == (False, True)
    assert "AuthorizationError" in delivery.problems[0]


def test_failed_alert_is_retried_as_new(
    world: SimpleNamespace,
    document: Make,
    drifted: Finding,
    deliver: Make,
    failing: Make,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    client = world.clients.reader("sns", "us-east-1")
    with monkeypatch.context() as patched:
        patched.setattr(client, "publish", client.publish)
        failing(client, "publish", "InternalError", status=500)
        deliver(document(drifted))
    deliver(document(drifted))
    assert [alert["repeat"] for alert in _received(world)] == [False]


def test_storage_failure_without_alert_fails_publish(
    document: Make, deliver: Make, failing: Make, world: SimpleNamespace
) -> None:
    failing(world.bucket.client, "put_object", "AccessDenied")
    assert deliver(document()).lost


def test_storage_and_alert_errors_are_both_reported(
    world: SimpleNamespace, document: Make, drifted: Finding, deliver: Make, failing: Make
) -> None:
    failing(world.bucket.client, "put_object", "AccessDenied")
    failing(world.clients.reader("sns", "us-east-1"), "publish", "AuthorizationError")
    delivery = deliver(document(drifted))
    assert delivery.lost
    assert [word in " ".join(delivery.problems) for word in ("PutObject", "Publish")] == [True, True]


def test_latest_and_history_failures_do_not_block_alert(
    world: SimpleNamespace, document: Make, drifted: Finding, deliver: Make, failing: Make
) -> None:
    failing(world.bucket.client, "put_object", "AccessDenied", when=_is_latest)
    failing(world.bucket.client, "get_object", "503", status=503)
    delivery = deliver(document(drifted))
    assert delivery.location is not None
    assert (delivery.alerted, delivery.lost, len(delivery.problems)) == (True, False, 2)


def test_errors_are_redacted_and_escaped(
    world: SimpleNamespace,
    document: Make,
    drifted: Finding,
    deliver: Make,
    failing: Make,
    redactor: Redactor,
) -> None:
    redactor.add("rotten-key-9f2")
    failing(world.bucket.client, "put_object", "Denied\n\x1b[31m rotten-key-9f2")
    delivery = deliver(document(drifted))
    (alert,) = _received(world)
    for text in (*delivery.problems, alert["report"]["problem"]):
        assert "***" in text
        assert "rotten" not in text
        assert text.isprintable()


SECRET = "correct-horse/battery+staple"


class TestWho:
    @pytest.fixture
    def drifted(self, drifted: Finding) -> Finding:
        overwritten = Severity(level=Level.HIGH, reason="overwritten data is lost", rule="D-VERS")
        (change,) = drifted.changes
        return replace(drifted, changes=(replace(change, severity=overwritten),))

    @pytest.fixture
    def lookups(self) -> list[list[str]]:
        return []

    @pytest.fixture
    def trail(self, lookups: list[list[str]]) -> Callable[..., Any]:
        def of(person: str = "ann") -> Callable[[Sequence[str], datetime], dict[str, Suspect]]:
            deed = Deed(
                event_id="e-1",
                time="2025-01-31T08:00:00Z",
                name="PutBucketVersioning",
                source="s3.amazonaws.com",
                region="us-east-1",
                person=person,
                role="Admin",
                tool="console",
            )

            def ask(logical_ids: Sequence[str], now: datetime) -> dict[str, Suspect]:
                lookups.append([*logical_ids])
                return {name: Suspect(deed=deed, certainty="exact") for name in logical_ids if person}

            return ask

        return of

    def test_alert_and_report_include_actor(
        self, world: SimpleNamespace, document: Make, drifted: Finding, deliver: Make, trail: Make
    ) -> None:
        delivery = deliver(document(drifted), trail())
        (alert,) = _received(world)
        assert alert["severities"][0]["who"]["person"] == "ann"
        assert "By ann (role Admin): PutBucketVersioning at 2025-01-31T08:00:00Z" in alert_text(alert)
        stored = world.s3.get_object(Bucket="reports", Key=delivery.location.key)["Body"].read()
        assert json.loads(stored)["lives"][0]["who"]["event"] == "PutBucketVersioning"

    def test_late_event_updates_finding_without_alert(
        self, world: SimpleNamespace, document: Make, drifted: Finding, deliver: Make, trail: Make
    ) -> None:
        deliver(document(drifted), trail(person=""))
        assert len(_received(world)) == 1
        later = deliver(document(drifted, finished=FINISHED + timedelta(minutes=20)), trail())
        assert _received(world) == []
        stored = world.s3.get_object(Bucket="reports", Key=later.location.key)["Body"].read()
        assert json.loads(stored)["lives"][0]["who"]["person"] == "ann"

    def test_attributed_finding_is_not_looked_up_again(
        self,
        document: Make,
        drifted: Finding,
        deliver: Make,
        trail: Make,
        lookups: list[list[str]],
    ) -> None:
        deliver(document(drifted), trail())
        deliver(document(drifted, finished=FINISHED + timedelta(minutes=20)), trail())
        deliver(document(drifted, finished=FINISHED + timedelta(hours=3)), trail())
        assert lookups == [["Bucket"], [], []]

    def test_actor_name_is_redacted(
        self,
        world: SimpleNamespace,
        document: Make,
        drifted: Finding,
        deliver: Make,
        trail: Make,
        redactor: Redactor,
    ) -> None:
        redactor.add(SECRET)
        deliver(document(drifted), trail(person=f"ann {SECRET}"))
        (alert,) = _received(world)
        assert alert["severities"][0]["who"]["person"] == "ann ***"
        for row in world.s3.list_objects_v2(Bucket="reports")["Contents"]:
            assert SECRET.encode() not in world.s3.get_object(Bucket="reports", Key=row["Key"])["Body"].read()
