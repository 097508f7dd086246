"""Thirty days of an account with release pipelines, a scheduler and an intruder, through the real handlers.

A month takes minutes, so CI plays only `SAMPLE_DAYS`. Run it with `-s` to see the messages.
"""

import json
import re
import shlex
from collections.abc import Container
from datetime import UTC, datetime, timedelta
from operator import itemgetter

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory import pipeline_account as team
from tests.support.memory.cloudtrail_fleet import HISTORY_DELAY, CloudTrailFleet
from tests.support.memory.memory_fleet import Alert

MAX_UNANSWERED_MESSAGES = 35
MAX_ANSWERED_MESSAGES = 40
MAX_COMMANDS = 10
MAX_DELAY = timedelta(hours=2)
"""An hour until a run finds an edit, and an hour for which its alert may wait for the author."""
SAMPLE_DAYS = (1, 5, 23)
"""The tools' first edits, a working day on which a tool writes a secret, and the day of the intrusion."""
_SETTLING_TIME = MAX_DELAY + HISTORY_DELAY
_COMMAND = re.compile(r"driftwarden (ignore \S+ --by .*)")


def list_run_times(steps: list[team.Step]) -> list[timedelta]:
    """Return half past each hour. To save time, only every sixth run takes place while nothing happens."""
    times = []
    for hour in range(len(team.DAYS) * 24):
        start = timedelta(hours=hour, minutes=30)
        if hour % 6 == 0 or any(start - _SETTLING_TIME < at <= start for at, _ in steps):
            times.append(start)
    return times


class Month:
    """Plays the month.

    Attributes:
        alerts: All messages. `at` is the time since the start of the month at which each was received.
        commands: What on-call pasted.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *, has_events: bool) -> None:
        self.account = team.PipelineAccount(monkeypatch)
        self.alerts: list[Alert] = []
        self.commands: list[str] = []
        self._fleet = CloudTrailFleet(self.account, monkeypatch, has_events=has_events)
        self.account.on_write = self._fleet.log_write
        self._read_count = 0

    def play(self, *, is_answered: bool, days: Container[int] = team.DAYS) -> None:
        steps = self.account.plan_month()
        if is_answered:
            steps += [(team.to_time(day, 9), self._paste_commands) for day in team.DAYS]
        steps += [(at, self._run_fleet) for at in list_run_times(steps)]
        steps = [(at, step) for at, step in steps if at.days + 1 in days]
        today = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
        monday = today + timedelta(days=7 - today.weekday())
        for at, step in sorted(steps, key=itemgetter(0)):
            self._fleet.wait_until(monday + at)
            step()
            self.alerts += [{**alert, "at": at} for alert in self._fleet.receive_alerts()]
        for alert in self.alerts:
            day, time = divmod(alert["at"], timedelta(days=1))
            print(f"Day {day + 1:2}, {time} {alert['subject']}")
        print(f"{len(self.alerts)} messages, {len(self.commands)} commands", *self.commands, sep="\n")

    def list_news(self, start: timedelta, duration: timedelta = MAX_DELAY) -> list[Alert]:
        """Return the messages of a period, without reminders."""
        return [a for a in self.alerts if start <= a["at"] <= start + duration and not a["repeat"]]

    def _run_fleet(self) -> None:
        schedule = {"scheduledTime": datetime.now(UTC).isoformat()}
        self.account.run_fleet(executionInput=schedule, **self._fleet.fields)

    def _paste_commands(self) -> None:
        """Paste each command that the unread emails offer for one of the team's tools."""
        unread = "\n".join(alert["text"] for alert in self.alerts[self._read_count :])
        self._read_count = len(self.alerts)
        for command in _COMMAND.findall(unread):
            if any(role in command for role in team.TOOLS):
                arguments = shlex.split(command, comments=True)
                result = invoke_cli_without_capsys(*arguments, "--yes", "--control-bucket", "control")
                assert result.status == 0, result.output
                self.commands.append(command)


def assert_announced(alerts: list[Alert], *texts: str) -> None:
    """Assert that one email has all of the texts."""
    assert any(all(text in alert["text"] for text in texts) for alert in alerts), texts


def assert_intrusion_was_sent(month: Month) -> None:
    intrusion = month.list_news(team.INTRUSION)
    assert_announced(intrusion, team.INTRUDER, team.hash_code(b"a backdoor")[:16])
    assert_announced(intrusion, team.INTRUDER, "cart:666")


def assert_secret_is_hidden(month: Month) -> None:
    assert team.KEY_PREFIX not in json.dumps(month.account.messages)
    assert not any(team.KEY_PREFIX.encode() in body for body in month.account.objects.values())


def assert_real_news_was_sent(month: Month) -> None:
    assert_intrusion_was_sent(month)
    attack = [a for a in month.list_news(team.ATTACK) if a["severity"] == "critical"]
    assert_announced(attack, "tcp:22:0.0.0.0/0")
    assert_announced(attack, "AssumeRolePolicyDocument")
    for hotfix in ("MemorySize", "STAGE", "AmazonS3FullAccess"):
        assert_announced(month.list_news(team.INCIDENT, 2 * MAX_DELAY), hotfix)
    assert_secret_is_hidden(month)


def test_sample_of_days_alerts_the_intrusion_and_hides_the_secret(monkeypatch: pytest.MonkeyPatch) -> None:
    month = Month(monkeypatch, has_events=True)
    month.play(is_answered=True, days=SAMPLE_DAYS)
    assert 0 < len(month.commands) <= MAX_COMMANDS
    assert_intrusion_was_sent(month)
    assert_announced(month.alerts, "PARTNER_API_KEY")
    assert_secret_is_hidden(month)


@pytest.mark.release
@pytest.mark.parametrize("has_events", [False, True], ids=["hourly runs", "change events"])
def test_tools_send_few_messages_without_any_rule(monkeypatch: pytest.MonkeyPatch, has_events: bool) -> None:
    month = Month(monkeypatch, has_events=has_events)
    month.play(is_answered=False)
    assert_real_news_was_sent(month)
    assert len(month.alerts) <= MAX_UNANSWERED_MESSAGES


@pytest.mark.release
@pytest.mark.parametrize("has_events", [False, True], ids=["hourly runs", "change events"])
def test_pasted_commands_silence_the_tools_but_not_the_intruder(
    monkeypatch: pytest.MonkeyPatch, has_events: bool
) -> None:
    month = Month(monkeypatch, has_events=has_events)
    month.play(is_answered=True)
    assert_real_news_was_sent(month)
    assert 0 < len(month.commands) <= MAX_COMMANDS
    assert len(month.alerts) <= MAX_ANSWERED_MESSAGES
    # In the last two weeks, only the intruder's edits and their ends are sent.
    intrusion = month.list_news(team.INTRUSION, timedelta(hours=16))
    assert [alert for alert in month.alerts if alert["at"] >= team.to_time(17)] == intrusion
    assert {name for a in intrusion for group in a["stacks"] for name in group["names"]} == {
        "Cart",
        "Checkout",
    }
    assert [alert["severity"] for alert in intrusion if alert.get("severity")] == ["high", "high"]
