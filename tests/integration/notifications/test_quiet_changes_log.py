"""The log of a delivery says why a change did not alert."""

import io
import json
from typing import Any

import pytest

from runtime.function import logger
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.listed_stacks import ListedStacks

__all__ = ["memory_environment"]


@pytest.fixture
def stacks(monkeypatch: pytest.MonkeyPatch) -> ListedStacks:
    """The stack Shop, after the first edit by the role Tuner has alerted."""
    stacks = ListedStacks(monkeypatch, ["Shop"])
    stacks.set_timeout("Shop", 60, "Tuner")
    assert len(stacks.scan()) == 1
    return stacks


def capture_log(monkeypatch: pytest.MonkeyPatch) -> io.StringIO:
    log = io.StringIO()
    monkeypatch.setattr(logger.registered_handler, "stream", log)
    return log


def find_lines(log: io.StringIO, start: str) -> list[dict[str, Any]]:
    lines = map(json.loads, log.getvalue().splitlines())
    return [line for line in lines if line["message"].startswith(start)]


def test_repeat_is_logged_as_going_to_the_digest(
    stacks: ListedStacks, monkeypatch: pytest.MonkeyPatch
) -> None:
    stacks.set_timeout("Shop", 90, "Sizer")
    (alert,) = stacks.scan()
    stacks.set_timeout("Shop", 60, "Sizer")
    log = capture_log(monkeypatch)

    assert stacks.scan() == []

    (line,) = find_lines(log, "No alert")
    assert line["message"].startswith("No alert for Shop")
    assert line["message"].endswith(
        "The change goes to the daily digest. "
        "An automated role made the edit, and a similar edit by it has alerted, or the edit that it kept has."
    )
    assert (line["count"], line["ids"]) == (1, [alert["findings"][0]["id"]])
    (completed,) = find_lines(log, "Scan completed")
    assert completed["result"]["alerted"] is False
    assert not completed["result"].keys() & {"repeat", "alertDue"}


def test_repeat_without_its_author_is_logged_as_delayed(
    stacks: ListedStacks, monkeypatch: pytest.MonkeyPatch
) -> None:
    stacks.set_timeout("Shop", 90, "Tuner")
    log = capture_log(monkeypatch)

    assert stacks.scan(hours=0.1, scanIntervalMinutes=60) == []

    (line,) = find_lines(log, "No alert")
    assert "The alert is delayed, because CloudTrail may still show" in line["message"]


def test_unchanged_drift_is_not_logged_again(stacks: ListedStacks, monkeypatch: pytest.MonkeyPatch) -> None:
    log = capture_log(monkeypatch)
    assert stacks.scan() == []
    assert find_lines(log, "No alert") == []
