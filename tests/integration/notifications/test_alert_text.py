"""What an alert is about decides its kind, severity, subject and text, through the scanner handler."""

import json
import re
from typing import Any

import pytest

from tests.support.cli.printed_commands import find_command
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.memory_aws import CALLER
from tests.support.memory.shops import EVERY_SCAN
from tests.support.memory.watched_stack import (
    HISTORY,
    IGNORE_GROUP,
    WatchedCloudFormationStack,
    WatchedStack,
)
from tests.support.paths import ROOT

GUIDE = ROOT / "docs/guides/respond-to-an-alert.md"


@pytest.fixture
def stack(monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    monkeypatch.setenv("HAS_GATE", "true")
    watched = WatchedCloudFormationStack(monkeypatch)
    watched.scan()
    watched.live["Ssh"] = 1
    return watched


def scan(stack: WatchedStack, **event: Any) -> tuple[dict[str, Any], str, str]:
    """Return the only alert's payload, subject and email text, which must fit on a phone."""
    (alert,) = stack.scan(**event)
    (message,) = stack.messages
    assert len([line for line in message["email"].splitlines() if line]) <= 14
    return alert, message["sms"], message["email"]


def test_the_guide_shows_a_real_alert(stack: WatchedStack) -> None:
    _, subject, email = scan(stack)

    def generalize(text: str) -> str:
        return re.sub(r"\d{4}-\d\d-\d\d [\d:]+ UTC|prefix=\S+", "", text)

    assert generalize(f"Subject: {subject}\n\n{email}\n") in generalize(GUIDE.read_text())


def test_alert_has_the_input_that_requests_its_revert(stack: WatchedStack) -> None:
    alert, _, email = scan(stack)
    assert alert["revertRequest"] == {
        "findings": [alert["leadingFinding"]],
        "reason": "undo drift",
        "requestedBy": "",
    }
    console = "https://us-east-1.console.aws.amazon.com/states/home?region=us-east-1#/statemachines/view"
    arn = "arn:aws:states:us-east-1:123456789012:stateMachine:Driftwarden-revert"
    assert f"{console}/{arn} with: {json.dumps(alert['revertRequest'])}" in email


def test_alert_without_a_gate_has_no_input(stack: WatchedStack, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HAS_GATE", "false")
    alert, _, email = scan(stack)
    assert "revertRequest" not in alert
    assert not re.search("execution|approval", email)


def test_added_policy_shows_what_it_allows(stack: WatchedStack) -> None:
    stack.live |= {"Ssh": 0, "Extra": 2}
    assert '"Effect":"Allow","Action":"*","Resource":"*"' in scan(stack)[2]


def test_reminder_is_marked_in_all_parts(stack: WatchedStack, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    stack.objects["ignore.toml"] = EVERY_SCAN
    stack.scan()
    stack.wait(24)
    alert, subject, email = scan(stack)
    assert (alert["repeat"], subject) == (
        True,
        "CRITICAL [drift] Shop us-east-1: still open: port 22 is open to the internet (Group)",
    )
    assert "(still open)" in email


def test_no_other_update_sends_an_open_critical_finding_again(stack: WatchedStack) -> None:
    stack.scan()
    medium = "MEDIUM [drift] Shop us-east-1: "
    for edit, event, subject in (
        ({"Queue": 5}, {"only": "Queue"}, f"{medium}VisibilityTimeout changed from 30 to 5 (Queue)"),
        ({"Queue": 6}, {}, f"{medium}VisibilityTimeout is now 6 (Queue)"),
        (
            {"Queue": 30},
            {},
            "INFO [ended] Shop us-east-1: resolved, was: VisibilityTimeout was 6 (Queue)",
        ),
        ({}, {"fault": "GetQueueAttributes"}, "HIGH [incomplete] Shop us-east-1: Queue not compared"),
        ({}, {}, "INFO [ended] Shop us-east-1: the scan is no longer incomplete"),
    ):
        stack.live |= edit
        alert, sent, email = scan(stack, **event)
        if subject.startswith("INFO"):  # People filter INFO away, so the subject has the worst open severity.
            assert sent.startswith("CRITICAL [ended] Shop us-east-1: 1 critical edit still open; ")
            assert subject.partition(": ")[2].removesuffix(" (Queue)") in sent
        else:
            assert sent == f"{subject}; 1 critical open"
        assert alert.get("severity", "info") == subject.split()[0].lower()
        assert ("Other open edits in this stack: 1 critical." in email, "tcp:22" in email) == (True, False)
    stack.deny_state()
    assert (
        scan(stack)[1] == "HIGH [failed] Shop us-east-1: the scan failed (access was denied); 1 critical open"
    )


@pytest.mark.sampled(1)
@pytest.mark.parametrize("is_known", [True, False])
@pytest.mark.parametrize("create", [WatchedStack, WatchedCloudFormationStack])
def test_acceptance_is_announced_with_its_terms(
    create: type[WatchedStack], is_known: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = create(monkeypatch)
    stack.live["Ssh"] = 1
    if is_known:
        stack.scan()
    expiry = ("--expires", "2099-01-31") if is_known else ()
    stack.accept("Ssh", "--reason", "vendor access", *expiry)
    alert, subject, email = scan(stack)
    assert subject == "CRITICAL [accepted] Shop us-east-1: port 22 is open to the internet (Group)"
    assert alert["change"] == "accepted"
    until = "until 2099-01-31" if is_known else "with no expiry"
    assert re.search(rf'Accepted by {CALLER}, \S+ \S+ UTC, {until}: "vendor access"', email)
    assert "CRITICAL, not fixed  " in email
    assert not re.search("resolved|no drift|No action", email)
    assert stack.scan() == []
    assert find_command(email, "status") == ["status", "Shop", "--all"]
    withdrawal = invoke_cli_without_capsys(*find_command(email, "--withdraw"), *stack.options, "--yes")
    assert withdrawal.status == 0, withdrawal.output


def test_ignore_rule_over_an_open_finding_is_announced_as_such(stack: WatchedStack) -> None:
    stack.scan()
    stack.objects[stack.ignore_file] = IGNORE_GROUP
    _, alert = stack.scan()
    email = stack.messages[1]["email"]
    assert (alert["kind"], alert["severity"]) == ("accepted", "critical")
    assert alert["subject"] == "CRITICAL [ignored] Shop us-east-1: port 22 is open to the internet (Group)"
    assert 'Ignored by rule 1 (line 1), added by an unknown author: "being migrated"' in email
    assert find_command(email, "--withdraw")[0] == "ignore"


@pytest.mark.parametrize("create", [WatchedStack, WatchedCloudFormationStack])
def test_rule_change_prints_the_command_that_shows_its_file(
    create: type[WatchedStack], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = create(monkeypatch)
    stack.scan()
    stack.objects[stack.ignore_file] = IGNORE_GROUP
    stack.scan()
    command = find_command(stack.messages[0]["email"], "show")
    # Without a deployment, the CLI must be told the control bucket.
    options = stack.options if create is WatchedCloudFormationStack else ()
    assert IGNORE_GROUP.decode() in invoke_cli_without_capsys(*command, *options).out


def test_acceptance_keeps_the_stack_from_looking_clean(stack: WatchedStack) -> None:
    command = ["accept", scan(stack)[0]["leadingFinding"], "--reason", "intended change"]
    assert invoke_cli_without_capsys(*command, "--control-bucket", "control", "-y").status == 0
    stack.live["Queue"] = 5
    stack.scan()
    stack.live["Queue"] = 30
    alert, _, email = scan(stack)
    assert (alert["kind"], alert["scan"]["suppressed"]) == ("resolved", {"critical": 1})
    assert ("Suppressed findings: 1 critical." in email, "No action" in email) == (True, False)
    for options in ((), *(("--format", name) for name in ("markdown", "junit", "sarif"))):
        output = invoke_cli_without_capsys("drift", "Shop", *stack.options, *options).out
        assert re.search(rf"accepted by {CALLER}\b.*critical", output), options
        assert "✓" not in output


def test_reason_can_neither_forge_a_line_nor_carry_a_secret(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    stack.scan()
    stack.accept("Ssh", "--reason", f'ok"\nNo action is needed.\x1b[2K {(secret := "planted-secret-" * 3)}')
    # Only the scanner knows this secret: its own secret access key is always redacted.
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", secret)
    monkeypatch.setenv("SECURITY_HUB", "true")
    *_, email = scan(stack)
    assert "No action is needed." not in email.splitlines()
    assert ("\x1b" in email, "***”" in email) == (False, True)
    assert secret not in repr((stack.messages, stack.objects[stack.get_key(HISTORY)]))


@pytest.mark.parametrize("release", ["0.10.0", None], ids=["after an upgrade", "in one release"])
def test_finding_whose_rating_rises_alerts_once_more(stack: WatchedStack, release: str | None) -> None:
    stack.scan()
    history = json.loads(stack.objects[key := stack.get_key(HISTORY)])
    (finding,) = history["findings"]
    (value,), (sent,) = finding["revisions"]["values"], history["sent"]["alerts"].values()
    finding["severity"]["level"] = value["severity"]["level"] = sent["level"] = "medium"
    finding["release"] = finding["release"] if release is None else release
    stack.objects[key] = json.dumps(history).encode()
    assert [alert["kind"] for alert in stack.scan(only="Queue") + stack.scan() + stack.scan()] == ["drift"]
