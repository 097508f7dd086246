"""The effect of partial scans on finding history and alerts."""

import json
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.core.formatting.timestamps import is_before, parse_timestamp
from driftwarden.core.model import Outcome
from driftwarden.findings.storage import store as history_store
from driftwarden.reports.document import ScanReport
from driftwarden.status.rows import build_row
from tests.support.findings.timelines import (
    HOUR,
    Factory,
    ScanTimeline,
    get_logical_ids,
    make_clean,
    make_critical,
    make_drifted,
    make_unread,
)
from tests.support.reports.builders import ScannedResource

QUEUE = ("Queue",)


class TestFindingsOutOfScope:
    def test_are_unchanged(self, timeline: ScanTimeline) -> None:
        timeline.scan(make_drifted(), make_critical(), make_drifted("Other"))
        before = {
            tracked.key: tracked for tracked in timeline.history.findings if tracked.logical_id != "Queue"
        }
        timeline.scan(make_clean(), scope=QUEUE)
        after = {
            tracked.key: tracked for tracked in timeline.history.findings if tracked.logical_id != "Queue"
        }
        assert after == before

    def test_are_alerted_once_if_their_alert_failed(self, timeline: ScanTimeline) -> None:
        timeline.scan(make_drifted("Other"), alert_fails=True)
        assert get_logical_ids(timeline.scan(make_drifted(), scope=QUEUE).new) == ["Queue", "Other"]
        assert not timeline.scan(make_drifted(), make_drifted("Other")).is_alert_due

    def test_keep_their_deferral_deadline(self, timeline: ScanTimeline) -> None:
        locked: Any = {"during_deploy": "the stack is locked"}
        timeline.scan(make_drifted("Other"), **locked)
        timeline.scan(make_clean(), scope=QUEUE)
        assert get_logical_ids(timeline.scan(make_drifted("Other"), **locked).new) == ["Other"]


class TestFindingsInScope:
    def test_are_sent_on_open_change_and_close(self, timeline: ScanTimeline) -> None:
        timeline.scan(make_clean(), make_drifted("Other", path="DelaySeconds"))
        assert get_logical_ids(timeline.scan(make_drifted(), scope=QUEUE).new) == ["Queue"]
        assert timeline.scan(make_drifted(aws=90), scope=QUEUE).is_alert_due
        assert timeline.scan(make_clean(), scope=QUEUE).deferred == ["ended"]

    def test_are_not_repeated_by_next_full_scan(self, timeline: ScanTimeline) -> None:
        timeline.scan(make_drifted(), scope=QUEUE)
        assert not timeline.scan(make_drifted()).is_alert_due

    def test_become_unknown_after_failed_read(self, timeline: ScanTimeline) -> None:
        timeline.scan(make_drifted())
        assert get_logical_ids(timeline.scan(make_unread(), scope=QUEUE).new) == ["(incomplete scan)"]
        assert timeline.states["Queue.VisibilityTimeout"] == "unknown"
        assert not timeline.scan(make_unread(), scope=QUEUE).is_alert_due
        assert not timeline.scan(make_unread()).is_alert_due

    def test_coverage_gap_stays_open_until_full_scan(self, timeline: ScanTimeline) -> None:
        timeline.scan(make_clean(), make_unread("Other"))
        assert not timeline.scan(make_clean(), scope=QUEUE).is_alert_due
        assert timeline.scan(make_unread(), scope=QUEUE).is_alert_due, "a further gap is news"
        assert not timeline.scan(make_clean(), scope=QUEUE).is_alert_due
        assert get_logical_ids(timeline.scan(make_clean(), make_clean("Other")).closed) == [
            "(incomplete scan)"
        ]

    def test_scan_failure_stays_open_until_full_scan(
        self, timeline: ScanTimeline, failure_report: Factory
    ) -> None:
        timeline.scan(make_drifted(), make_drifted("Other"))
        crash = failure_report(KeyError("x"), finished=timeline.now + HOUR)
        changes = timeline.apply(crash.model_copy(update={"scanned_resources": ["Queue"]}))
        assert get_logical_ids(changes.new) == ["(scan failure)"]
        assert timeline.states["Queue.VisibilityTimeout"] == "unknown"
        assert timeline.states["Other.VisibilityTimeout"] == "new"
        assert not timeline.scan(make_drifted(), scope=QUEUE, after=2 * HOUR).closed
        assert get_logical_ids(timeline.scan(make_drifted(), make_drifted("Other")).closed) == [
            "(scan failure)"
        ]


def test_only_full_scan_updates_scanned_at(timeline: ScanTimeline) -> None:
    timeline.scan(make_clean())
    full_scan_time = timeline.history.scanned_at
    timeline.scan(make_clean(), scope=QUEUE)
    assert (timeline.history.scanned_at, is_before(full_scan_time, timeline.history.updated_at)) == (
        full_scan_time,
        True,
    )
    assert parse_timestamp(build_row(timeline.history).scanned_at) == full_scan_time


@pytest.fixture
def partial_report(document: Factory) -> Callable[..., ScanReport]:
    def make(*findings: ScannedResource, **more: Any) -> ScanReport:
        scanned_ids = [item.resource.logical_id for item in findings]
        scan_report: ScanReport = document(*findings, **more)
        return scan_report.model_copy(update={"scanned_resources": scanned_ids})

    return make


def _receive_envelopes(destinations: SimpleNamespace) -> list[dict[str, Any]]:
    response = destinations.sqs.receive_message(QueueUrl=destinations.queue, MaxNumberOfMessages=10)
    return [json.loads(message["Body"]) for message in response.get("Messages", [])]


def test_partial_scan_does_not_replace_latest_report(
    destinations: SimpleNamespace,
    document: Factory,
    partial_report: Factory,
    finding: Factory,
    drifted: ScannedResource,
    deliver: Factory,
) -> None:
    deliver(document(finding(Outcome.CLEAN), finding(Outcome.CLEAN, "Other")))
    latest = destinations.s3.get_object(Bucket="reports", Key="latest/111122223333/us-east-1/Shop.json")[
        "Body"
    ].read()
    delivery = deliver(partial_report(drifted))
    assert (
        destinations.s3.get_object(Bucket="reports", Key="latest/111122223333/us-east-1/Shop.json")[
            "Body"
        ].read()
        == latest
    )
    report = json.loads(
        destinations.s3.get_object(Bucket="reports", Key=delivery.location.key)["Body"].read()
    )
    assert report["scannedResources"] == ["Bucket"]
    assert [tracked["logicalId"] for tracked in report["findings"]] == ["Bucket"]


def test_alert_lists_scope_and_other_open_findings(
    destinations: SimpleNamespace,
    document: Factory,
    partial_report: Factory,
    finding: Factory,
    drifted: ScannedResource,
    deliver: Factory,
) -> None:
    other = finding(Outcome.DRIFTED, "Other", changes=drifted.changes)
    deliver(document(finding(Outcome.CLEAN), other))
    deliver(partial_report(drifted))
    _, envelope = _receive_envelopes(destinations)
    alert = json.loads(envelope["Message"])
    assert (alert["kind"], alert["change"], alert["scan"]["scannedResources"], alert["notes"]) == (
        "drift",
        "new",
        ["Bucket"],
        ["Other open edits in this stack: 1 high."],
    )


def test_alert_describes_an_unsent_finding_outside_its_scope(
    destinations: SimpleNamespace,
    document: Factory,
    partial_report: Factory,
    deliver: Factory,
    fail_operation: Factory,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    client = destinations.clients.retrying_client("sns", "us-east-1")
    with monkeypatch.context() as patched:
        patched.setattr(client, "publish", client.publish)
        fail_operation(client, "publish", "InternalError", status=500)
        deliver(document(make_clean(), make_critical()))
    deliver(partial_report(make_drifted()))
    (envelope,) = _receive_envelopes(destinations)
    assert envelope["Subject"].startswith("CRITICAL [drift]")
    entry = json.loads(envelope["Message"])["findings"][0]
    assert (entry["logicalId"], entry["update"], entry["live"]) == ("Url", "new", '"NONE"')


def test_stack_stays_drifted_while_other_findings_are_open(
    destinations: SimpleNamespace,
    document: Factory,
    partial_report: Factory,
    deliver: Factory,
) -> None:
    deliver(document(make_critical(), make_drifted("Other")))
    deliver(partial_report(make_clean("Url")))
    _, envelope = _receive_envelopes(destinations)
    alert = json.loads(envelope["Message"])
    assert (alert["kind"], alert["change"], alert["exitStatus"]) == ("ended", "resolved", 1)
    assert envelope["MessageAttributes"]["kind"]["Value"] == "ended"
    assert [closed["logicalId"] for closed in alert["closed"]] == ["Url"]


def test_closing_last_finding_resolves_stack(
    destinations: SimpleNamespace,
    document: Factory,
    partial_report: Factory,
    deliver: Factory,
) -> None:
    deliver(document(make_critical(), make_clean("Other")))
    deliver(partial_report(make_clean("Url")))
    _, envelope = _receive_envelopes(destinations)
    alert = json.loads(envelope["Message"])
    assert (alert["kind"], alert["exitStatus"]) == ("resolved", 0)
    assert "The rest of the stack was not scanned" in alert["notes"][0]


def test_unchanged_partial_scan_sends_no_alert(
    destinations: SimpleNamespace,
    document: Factory,
    partial_report: Factory,
    finding: Factory,
    drifted: ScannedResource,
    deliver: Factory,
) -> None:
    deliver(document(drifted, finding(Outcome.CLEAN, "Other")))
    delivery = deliver(partial_report(finding(Outcome.CLEAN, "Other")))
    assert (delivery.alerted, delivery.repeat, delivery.failed) == (False, False, False)
    (tracked,) = history_store.load_history(destinations.bucket, document().stack_id).content.findings
    assert (tracked.state.value, tracked.timeline.count) == ("new", 1)
