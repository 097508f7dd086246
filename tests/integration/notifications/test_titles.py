"""Titles, dates and authors stay true across scans, and agree between outputs."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.watched_stack import HISTORY, WatchedCloudFormationStack, WatchedStack
from tests.support.notifications.digests import run_digest


@pytest.fixture(params=[WatchedStack, WatchedCloudFormationStack])
def stack(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    watched: WatchedStack = request.param(monkeypatch)
    watched.scan()
    return watched


def set_timeout(stack: WatchedStack, value: int, fault: str = "") -> str:
    """Return the email about an edit."""
    stack.live["Queue"] = value
    stack.scan(fault=fault)
    (message,) = stack.messages
    return str(message["email"])


def read_status_page(stack: WatchedStack) -> str:
    run_digest(stack)
    return stack.objects["pages/status.html"].decode()


def read_history(stack: WatchedStack) -> str:
    return stack.objects[stack.get_key(HISTORY)].decode()


def test_second_edit_is_not_told_as_the_first(stack: WatchedStack) -> None:
    set_timeout(stack, 41)
    assert set_timeout(stack, 42).startswith("MEDIUM  VisibilityTimeout is now 42, not 30 as ")
    stack.scan()
    assert "VisibilityTimeout is now 42, not 30 as " in read_status_page(stack)


def test_digest_dates_the_present_value_apart_from_an_earlier_one(stack: WatchedStack) -> None:
    set_timeout(stack, 41)
    stack.wait(72)
    set_timeout(stack, 42)
    now = datetime.now(UTC)
    run_digest(stack, now)
    (digest,) = run_digest(stack, now + timedelta(days=7))  # Only the weekly one lists it.
    (line,) = digest["digest"]
    assert line["openedAt"] < line["firstAt"]
    assert f"found {line['firstAt'][:10]}" in digest["text"]
    assert f"; an earlier value was found {line['openedAt'][:10]}" in digest["text"]


def test_email_and_status_give_a_reason_once(stack: WatchedStack) -> None:
    stack.live["Ssh"] = 1
    email = set_timeout(stack, 41)
    for text in (email, invoke_cli_without_capsys("status").out):
        words = " ".join(text.split())
        assert (words.count("not known yet"), words.count("can be 15 minutes late")) == (1, 1)


def test_end_does_not_call_the_value_current(stack: WatchedStack) -> None:
    set_timeout(stack, 41)
    set_timeout(stack, 42)
    assert set_timeout(stack, 30).startswith(
        "Was medium, and has ended: VisibilityTimeout was 42, not 30 as "
    )


def test_end_quotes_the_title_that_alerted(stack: WatchedStack) -> None:
    set_timeout(stack, 41)
    assert set_timeout(stack, 30).startswith(
        "Was medium, and has ended: VisibilityTimeout changed from 30 to 41\n"
    )


@pytest.mark.parametrize("is_deployed", [False, True])
def test_unsent_end_keeps_its_title_until_a_deploy(stack: WatchedStack, is_deployed: bool) -> None:
    set_timeout(stack, 41)
    stack.live["Queue"] = 30
    stack.scan(fault="Publish")
    if is_deployed:
        stack.hide("Queue")
    stack.wait(1)
    stack.scan()
    text = "".join(message["email"] for message in stack.messages)
    assert "has ended: VisibilityTimeout" in text
    assert ("from 30 to 41" in text + read_history(stack)) is not is_deployed


def test_end_after_a_deploy_quotes_no_value(stack: WatchedStack) -> None:
    set_timeout(stack, 41)
    stack.deploy(Queue=41)
    assert set_timeout(stack, 41).startswith("Was medium, and has ended: VisibilityTimeout drifted\n")


def test_email_and_status_page_give_the_same_reason_for_a_missing_author(stack: WatchedStack) -> None:
    email = set_timeout(stack, 41, fault="LookupEvents")
    for text in (email, read_status_page(stack)):
        assert "The author is unknown, because " in text
        assert "InternalError" in text
