"""Titles, dates and authors stay true across scans, and agree between outputs."""

import json
import re
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.listed_stacks import ListedStacks
from tests.support.memory.single_resource import SingleResource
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
    assert "MEDIUM  VisibilityTimeout is now 42, not 30 as " in set_timeout(stack, 42)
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
    for text in (email, invoke_cli_without_capsys("status", "--verbose").out):
        words = " ".join(text.split())
        assert (words.count("not known yet"), words.count("can be 15 minutes late")) == (1, 1)


def test_end_does_not_call_the_value_current(stack: WatchedStack) -> None:
    set_timeout(stack, 41)
    set_timeout(stack, 42)
    assert "\nWas medium, and has ended: VisibilityTimeout was 42, not 30 as " in set_timeout(stack, 30)


@pytest.mark.parametrize(
    ("later", "title"),
    [
        (None, ": VisibilityTimeout is now 120, not 30"),
        (600, ": earlier edit: VisibilityTimeout was 120"),
        (30, ": no longer open: VisibilityTimeout was 120"),
    ],
)
def test_digest_calls_only_the_live_value_current(
    monkeypatch: pytest.MonkeyPatch, later: int | None, title: str
) -> None:
    stacks = ListedStacks(monkeypatch, ["Shop"])
    for seconds, role in [(60, "Tuner"), (120, "Tuner"), (later, "AWSReservedSSO_OnCall_0123456789abcdef")]:
        if seconds:
            stacks.set_timeout("Shop", seconds, role)
            stacks.scan()
    digest = stacks.send_digest()
    assert digest and title in digest["subject"]
    (page,) = (
        body.decode() for key, body in stacks.account.objects.items() if key.startswith("pages/digests/")
    )
    for text in (digest["text"], page):
        assert ("is now 120" in text) == (later is None)


def test_subject_names_the_parameter_whose_value_changed(monkeypatch: pytest.MonkeyPatch) -> None:
    resource = SingleResource(monkeypatch, "AWS::SSM::Parameter", {"Type": "String", "Value": "off"})
    resource.scan({"Type": "String", "Value": "on"})
    subject = json.loads(resource.account.messages[-1]["sqs"])["subject"]
    assert subject.endswith(": the parameter's Value changed from off to on (it)")


def test_history_without_wordings_keeps_the_title_of_the_rule(monkeypatch: pytest.MonkeyPatch) -> None:
    def build_bucket(status: str) -> dict[str, Any]:
        return {"VersioningConfiguration": {"Status": status}}

    resource = SingleResource(monkeypatch, "AWS::S3::Bucket", build_bucket("Enabled"))
    resource.scan(build_bucket("Suspended"))
    objects = resource.account.objects
    key = next(key for key in objects if key.startswith("findings/"))
    objects[key], count = re.subn(rb',"wording":\{[^}]*\}', b"", objects[key])
    assert count

    resource.account.deploy("Shop", It=("AWS::S3::Bucket", "it", build_bucket("Suspended")))
    resource.scan(build_bucket("Suspended"))
    assert "has ended: versioning is disabled" in resource.email


def test_end_quotes_the_title_that_alerted(stack: WatchedStack) -> None:
    set_timeout(stack, 41)
    assert "\nWas medium, and has ended: VisibilityTimeout changed from 30 to 41: " in set_timeout(stack, 30)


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
    assert "\nWas medium, and has ended: VisibilityTimeout changed: " in set_timeout(stack, 41)


def test_email_and_status_page_give_the_same_reason_for_a_missing_author(stack: WatchedStack) -> None:
    email = set_timeout(stack, 41, fault="LookupEvents")
    for text in (email, read_status_page(stack)):
        assert "It is unknown who made the edit, because " in text
        assert "InternalError" in text
