"""The effect of partial scans on finding history and alerts."""

from __future__ import annotations

import json
from collections.abc import Callable
from datetime import timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.delivery.courier import Courier, Delivery
from driftwarden.fleet.report import row_of
from driftwarden.life import store as life_store
from driftwarden.model import Finding, Outcome
from driftwarden.report.document import Document
from driftwarden.secrets.redact import Redactor
from tests.unit.report.stories import HOUR, START, Make, Story, clean, critical, drifted, names, unread

QUEUE = ("Queue",)


class TestTheRestOfTheStack:
    def test_are_unchanged(self, story: Story) -> None:
        story.scan(drifted(), critical(), drifted("Other"))
        before = {life.key: life for life in story.history.lives if life.logical_id != "Queue"}
        story.scan(clean(), part=QUEUE)
        after = {life.key: life for life in story.history.lives if life.logical_id != "Queue"}
        assert after == before

    def test_trigger_no_reminder(self, story: Story) -> None:
        story.scan(drifted(), critical())
        assert not story.scan(drifted(), part=QUEUE, after=5 * HOUR).due
        assert names(story.scan(drifted(), critical()).reminders) == ["Url"]

    def test_are_not_marked_notified(self, story: Story) -> None:
        story.scan(drifted("Other"), lost=True)
        assert names(story.scan(drifted(), part=QUEUE).new) == ["Queue"]
        assert names(story.scan(drifted(), drifted("Other")).new) == ["Other"]

    def test_keep_their_reminder_time(self, story: Story) -> None:
        story.scan(critical())
        story.scan(drifted(), part=QUEUE, after=3 * HOUR)
        assert names(story.scan(drifted(), critical(), after=HOUR).reminders) == ["Url"]

    def test_keep_their_deferral_deadline(self, story: Story) -> None:
        locked: Any = {"during_deployment": "the stack is locked"}
        story.scan(drifted("Other"), **locked)
        story.scan(clean(), part=QUEUE)
        assert not story.scan(drifted("Other"), **locked).due
        assert names(story.scan(drifted("Other"), **locked).new) == ["Other"]

    def test_use_state_etag_of_last_full_scan(self, story: Story) -> None:
        story.scan(drifted(), drifted("Other"))
        story.scan(clean(), part=QUEUE, etag="e2")
        assert story.states["Queue.VisibilityTimeout"] == "accepted"
        story.scan(clean(), clean("Other"), etag="e2")
        assert story.states["Other.VisibilityTimeout"] == "accepted"


class TestThePart:
    def test_alert_on_open_change_and_close(self, story: Story) -> None:
        story.scan(clean(), drifted("Other"))
        assert names(story.scan(drifted(), part=QUEUE).new) == ["Queue"]
        assert names(story.scan(drifted(aws=90), part=QUEUE).changed) == ["Queue"]
        assert names(story.scan(clean(), part=QUEUE).over) == ["Queue"]

    def test_are_not_repeated_by_next_full_scan(self, story: Story) -> None:
        story.scan(drifted(), part=QUEUE)
        assert not story.scan(drifted()).due

    def test_become_unknown_after_failed_read(self, story: Story) -> None:
        story.scan(drifted())
        assert names(story.scan(unread(), part=QUEUE).new) == ["(what was compared)"]
        assert story.states["Queue.VisibilityTimeout"] == "unknown"
        assert not story.scan(unread(), part=QUEUE).due
        assert not story.scan(unread()).due

    def test_coverage_gap_stays_open_until_full_scan(self, story: Story) -> None:
        story.scan(clean(), unread("Other"))
        assert not story.scan(clean(), part=QUEUE).due
        assert not story.scan(unread(), part=QUEUE).due
        assert names(story.scan(clean(), clean("Other")).over) == ["(what was compared)"]

    def test_scan_failure_stays_open_until_full_scan(self, story: Story, crash_document: Make) -> None:
        story.scan(drifted(), drifted("Other"))
        crash = crash_document(KeyError("x"), finished=story.now + HOUR)
        found = story.take(crash.model_copy(update={"looked_at": ["Queue"]}))
        assert names(found.new) == ["(the scan)"]
        assert story.states["Queue.VisibilityTimeout"] == "unknown"
        assert story.states["Other.VisibilityTimeout"] == "new"
        assert not story.scan(drifted(), part=QUEUE, after=2 * HOUR).over
        assert names(story.scan(drifted(), drifted("Other")).over) == ["(the scan)"]


def test_only_full_scan_updates_scanned_at(story: Story) -> None:
    story.scan(clean())
    whole = story.history.scanned_at
    story.scan(clean(), part=QUEUE)
    assert (story.history.scanned_at, story.history.updated_at > whole) == (whole, True)
    assert row_of(story.history, None, now=START + timedelta(days=1)).scanned_at == whole


@pytest.fixture
def deliver(world: SimpleNamespace, redactor: Redactor) -> Callable[[Document], Delivery]:
    return Courier(world.clients, world.bucket, world.topic, redactor).deliver


@pytest.fixture
def part(document: Make) -> Callable[..., Document]:
    def make(*findings: Finding, **more: Any) -> Document:
        looked_at = [finding.logical_id for finding in findings]
        made: Document = document(*findings, **more)
        return made.model_copy(update={"looked_at": looked_at})

    return make


def _received(world: SimpleNamespace) -> list[dict[str, Any]]:
    answer = world.sqs.receive_message(QueueUrl=world.queue, MaxNumberOfMessages=10)
    return [json.loads(message["Body"]) for message in answer.get("Messages", [])]


def test_partial_scan_does_not_replace_latest_report(
    world: SimpleNamespace, document: Make, part: Make, finding: Make, drifted: Finding, deliver: Make
) -> None:
    deliver(document(finding(Outcome.CLEAN), finding(Outcome.CLEAN, "Other")))
    latest = world.s3.get_object(Bucket="reports", Key="latest/111122223333/us-east-1/Shop.json")[
        "Body"
    ].read()
    delivery = deliver(part(drifted))
    assert (
        world.s3.get_object(Bucket="reports", Key="latest/111122223333/us-east-1/Shop.json")["Body"].read()
        == latest
    )
    report = json.loads(world.s3.get_object(Bucket="reports", Key=delivery.location.key)["Body"].read())
    assert report["lookedAt"] == ["Bucket"]
    assert [life["logicalId"] for life in report["lives"]] == ["Bucket"]


def test_alert_lists_scope_and_other_open_findings(
    world: SimpleNamespace, document: Make, part: Make, finding: Make, drifted: Finding, deliver: Make
) -> None:
    other = finding(Outcome.DRIFTED, "Other", changes=drifted.changes)
    deliver(document(finding(Outcome.CLEAN), other))
    deliver(part(drifted))
    _, envelope = _received(world)
    alert = json.loads(envelope["Message"])
    assert (alert["kind"], alert["change"], alert["lookedAt"], alert["openElsewhere"]) == (
        "drift",
        "new",
        ["Bucket"],
        1,
    )


def test_stack_stays_drifted_while_other_findings_are_open(
    world: SimpleNamespace, document: Make, part: Make, finding: Make, drifted: Finding, deliver: Make
) -> None:
    other = finding(Outcome.DRIFTED, "Other", changes=drifted.changes)
    deliver(document(drifted, other))
    deliver(part(finding(Outcome.CLEAN)))
    _, envelope = _received(world)
    alert = json.loads(envelope["Message"])
    assert (alert["kind"], alert["change"], alert["exitStatus"]) == ("drift", "resolved", 1)
    assert envelope["MessageAttributes"]["kind"]["Value"] == "drift"
    assert [over["logicalId"] for over in alert["over"]] == ["Bucket"]


def test_closing_last_finding_resolves_stack(
    world: SimpleNamespace, document: Make, part: Make, finding: Make, drifted: Finding, deliver: Make
) -> None:
    deliver(document(drifted, finding(Outcome.CLEAN, "Other")))
    deliver(part(finding(Outcome.CLEAN)))
    _, envelope = _received(world)
    alert = json.loads(envelope["Message"])
    assert (alert["kind"], alert["exitStatus"]) == ("resolved", 0)
    assert "The rest of the stack was not scanned" in alert["meaning"]


def test_unchanged_partial_scan_sends_no_alert(
    world: SimpleNamespace, document: Make, part: Make, finding: Make, drifted: Finding, deliver: Make
) -> None:
    deliver(document(drifted, finding(Outcome.CLEAN, "Other")))
    delivery = deliver(part(finding(Outcome.CLEAN, "Other")))
    assert (delivery.alerted, delivery.repeat, delivery.lost) == (None, False, False)
    (life,) = life_store.load(world.bucket, document().stack_id).history.lives
    assert (life.state.value, life.count) == ("new", 1)
