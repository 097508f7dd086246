"""Finding lifecycle and alert policy across scans."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import pytest

from driftwarden.life.findings import MOST_LIVES, History, State
from driftwarden.model import Cause, Finding, IgnoredChange, Level, Outcome
from tests.unit.report.stories import HOUR, Make, Story, clean, critical, drifted, names, unread


class TestNews:
    def test_new_finding_alerts_once(self, story: Story) -> None:
        assert names(story.scan(drifted()).new) == ["Queue"]
        for _ in range(5):
            assert not story.scan(drifted()).due
        (life,) = story.history.lives
        assert (life.state, life.count, life.first_seen) == (State.PERSISTING, 6, "2026-03-01T01:00:00Z")

    def test_changed_value_alerts_again(self, story: Story) -> None:
        story.scan(drifted())
        found = story.scan(drifted(aws=90))
        assert (names(found.changed), found.change) == (["Queue"], "changed")

    def test_only_additional_finding_is_new(self, story: Story) -> None:
        story.scan(drifted())
        found = story.scan(drifted(), critical())
        assert (names(found.new), found.change) == (["Url"], "new")

    def test_increased_severity_alerts(self, story: Story) -> None:
        story.scan(drifted())
        (life,) = story.history.lives
        lower = life.model_copy(update={"level": Level.LOW})
        story.history = story.history.model_copy(update={"lives": [lower]})
        assert names(story.scan(drifted()).raised) == ["Queue"]

    def test_failed_alert_is_retried(self, story: Story) -> None:
        story.scan(drifted(), lost=True)
        assert names(story.scan(drifted()).new) == ["Queue"]

    def test_lost_history_makes_findings_new(self, story: Story) -> None:
        story.scan(drifted())
        story.history = History(stack="Shop", region="us-east-1")
        assert names(story.scan(drifted()).new) == ["Queue"]

    def test_changed_mask_hash_is_not_a_change(self, story: Story) -> None:
        story.scan(drifted(aws="*** (#1f3a)"))
        assert not story.scan(drifted(aws="*** (#9c0e)")).due


class TestReminders:
    @pytest.mark.parametrize(
        ("finding", "quiet", "loud"),
        [
            (critical(), timedelta(hours=3), timedelta(hours=1)),
            (drifted(path="PubliclyAccessible", aws=True), timedelta(days=6), timedelta(days=1)),
        ],
        ids=["critical: four hours", "medium: a week"],
    )
    def test_interval_depends_on_severity(
        self, story: Story, finding: Finding, quiet: timedelta, loud: timedelta
    ) -> None:
        story.scan(finding)
        assert not story.scan(finding, after=quiet).due
        found = story.scan(finding, after=loud)
        assert (len(found.reminders), found.change) == (1, "persisting")
        assert not story.scan(finding).due

    def test_critical_reminder_is_independent_of_other_findings(self, story: Story) -> None:
        story.scan(drifted(), critical())
        assert names(story.scan(drifted(), critical(), after=4 * HOUR).reminders) == ["Url"]


class TestTheEnd:
    def test_alerts_once(self, story: Story) -> None:
        story.scan(drifted())
        found = story.scan(clean())
        assert (names(found.over), found.change) == (["Queue"], "resolved")
        assert story.states == {"Queue.VisibilityTimeout": "resolved"}
        assert not story.scan(clean()).due

    def test_failed_alert_is_retried(self, story: Story) -> None:
        story.scan(drifted())
        story.scan(clean(), lost=True)
        assert names(story.scan(clean()).over) == ["Queue"]

    def test_no_alert_if_finding_was_never_alerted(self, story: Story) -> None:
        story.scan(drifted(), lost=True)
        assert not story.scan(clean()).due

    @pytest.mark.parametrize("cause", Cause)
    def test_uncompared_resource_is_unknown(self, story: Story, cause: Cause) -> None:
        story.scan(drifted())
        found = story.scan(unread(cause=cause))
        assert not found.over
        assert story.states["Queue.VisibilityTimeout"] == "unknown"
        assert not story.scan(drifted()).fresh
        assert story.states["Queue.VisibilityTimeout"] == "persisting"

    @pytest.mark.parametrize("outcome", [Outcome.NOT_SUPPORTED, Outcome.SKIPPED])
    def test_unsupported_or_skipped_resource_is_unknown(self, story: Story, outcome: Outcome) -> None:
        story.scan(drifted())
        story.scan(Finding(logical_id="Queue", resource_type="AWS::SQS::Queue", outcome=outcome))
        assert story.states == {"Queue.VisibilityTimeout": "unknown"}

    def test_partly_compared_resource_is_unknown(self, story: Story) -> None:
        story.scan(drifted(), drifted("Other"))
        story.scan(drifted("Other"), drifted(path="DelaySeconds", cause=Cause.REFUSED))
        assert story.states["Queue.VisibilityTimeout"] == "unknown"

    def test_masked_path_is_unknown(self, story: Story) -> None:
        story.scan(drifted())
        story.scan(clean(masked=(("VisibilityTimeout",),)))
        assert story.states == {"Queue.VisibilityTimeout": "unknown"}

    def test_failed_scan_makes_findings_unknown(self, story: Story, crash_document: Make) -> None:
        story.scan(drifted())
        found = story.take(crash_document(KeyError("x"), finished=story.now + HOUR))
        assert names(found.new) == ["(the scan)"]
        assert story.states["Queue.VisibilityTimeout"] == "unknown"
        found = story.scan(drifted(), after=2 * HOUR)
        assert names(found.over) == ["(the scan)"]

    def test_resource_removed_from_state_is_closed(self, story: Story) -> None:
        story.scan(drifted())
        assert names(story.scan(clean("Other")).over) == ["Queue"]

    def test_changed_state_means_accepted(self, story: Story) -> None:
        story.scan(drifted())
        story.scan(clean(), etag="e2")
        assert story.states == {"Queue.VisibilityTimeout": "accepted"}

    def test_ignore_rule_closes_without_alert(self, story: Story) -> None:
        story.scan(drifted())
        hidden = IgnoredChange(change=drifted().changes[0], reason="tuned by hand")
        assert not story.scan(clean(ignored=(hidden,))).due
        assert story.states == {"Queue.VisibilityTimeout": "ignored"}
        assert names(story.scan(drifted()).new) == ["Queue"]


def test_coverage_gap_alerts_once_on_open_and_close(story: Story) -> None:
    assert names(story.scan(unread()).new) == ["(what was compared)"]
    assert not story.scan(unread()).due
    assert names(story.scan(clean()).over) == ["(what was compared)"]


def test_flapping_suppresses_alerts_until_stable(story: Story) -> None:
    story.scan(drifted())
    told_of = [story.scan(clean() if n % 2 == 0 else drifted()) for n in range(8)]
    assert [bool(found.flapping) for found in told_of] == [n == 2 for n in range(8)]
    assert [found.due for found in told_of[3:]] == [False] * 5
    assert not story.scan(drifted(), after=timedelta(hours=20)).due
    story.scan(drifted(), after=timedelta(hours=12))
    assert names(story.scan(drifted(aws=90)).changed) == ["Queue"]


class TestADeployment:
    def test_defers_noncritical_findings(self, story: Story) -> None:
        during: Any = {"during_deployment": "the stack is locked"}
        found = story.scan(drifted(), critical(), **during)
        assert (names(found.new), names(found.held)) == (["Url"], ["Queue"])
        assert names(story.scan(drifted(), critical()).new) == ["Queue"]

    def test_transient_drift_sends_no_alert(self, story: Story) -> None:
        assert not story.scan(drifted(), during_deployment="the stack is locked").due
        assert not story.scan(clean()).due

    def test_deferral_ends_after_two_hours(self, story: Story) -> None:
        locked: Any = {"during_deployment": "the stack is locked"}
        assert not any(story.scan(drifted(), **locked).due for _ in range(3))
        assert story.scan(drifted(), **locked).due


def test_history_is_capped_and_keeps_open_findings(story: Story) -> None:
    many = [drifted(f"Q{n}") for n in range(MOST_LIVES + 10)]
    story.scan(*many)
    assert len(story.history.lives) == MOST_LIVES
    story.scan(drifted("Later"))
    assert story.history.lives[0].logical_id == "Later"
    assert len(story.history.lives) == MOST_LIVES


def test_daily_severity_covers_thirty_days(story: Story) -> None:
    story.scan(critical())
    story.scan(clean("Url"))
    for _ in range(40):
        story.scan(clean("Url"), after=timedelta(days=1))
    assert len(story.history.days) == 30
    assert set(story.history.days.values()) == {"good"}


def test_values_are_not_stored(story: Story) -> None:
    story.scan(drifted(aws="the-live-value"))
    assert b"the-live-value" not in story.history.json_bytes()
