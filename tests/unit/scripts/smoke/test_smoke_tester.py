"""`make smoke --email` always reaches its cleanup, passes only what was done, and publishes no name."""

import io
import json
import os
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from ipaddress import ip_network
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from scripts.demo.walkthrough import ProgressPrinter
from scripts.smoke import command, guide, run, tester
from scripts.smoke.checks import console_records, deployment, messages
from scripts.smoke.names import RunNames
from scripts.smoke.report import REPORT, RESULT, write_report
from scripts.smoke.results import ASSUMPTIONS, Result, Verdict, build_table
from tests.support.scanners import make_record, scan_offline

pytestmark = pytest.mark.slow

ACCOUNT = "210987654321"
EMAIL = "zora.quill@mailhost.test"


class Terminal(ProgressPrinter):
    """A pseudo-terminal. After each question, it types the next reaction, or calls it."""

    def __init__(self) -> None:
        super().__init__()
        self.keyboard, self.device = os.openpty()
        self.reactions: list[str | Callable[[], object]] = []
        self.question_count = 0

    def print_text(self, text: str) -> None:
        super().print_text(text)
        if text.endswith("[yes/no/skip]"):
            self.question_count += 1
            reaction = self.reactions.pop(0)
            if isinstance(reaction, str):
                os.write(self.keyboard, reaction.encode())
            else:
                reaction()

    def hang_up(self) -> None:
        os.close(self.keyboard)
        self.keyboard = -1


@pytest.fixture
def terminal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Terminal]:
    monkeypatch.chdir(tmp_path)
    terminal = Terminal()
    with os.fdopen(terminal.device) as stream:
        monkeypatch.setattr(sys, "stdin", stream)
        yield terminal
    with suppress(OSError):
        terminal.hang_up()


@pytest.fixture
def smoke(terminal: Terminal, monkeypatch: pytest.MonkeyPatch) -> run.SmokeRun:
    """A run whose automatic checks have held, in an account whose subscriptions are confirmed."""
    clients = Mock(region="eu-west-1", account_id=ACCOUNT, caller_arn=f"arn:aws:iam::{ACCOUNT}:user/ann")
    installed = Mock(clients=clients)
    installed.reports.get_url.return_value = "https://example.com/status.html"
    monkeypatch.setattr(run.SmokeRun, "_install", Mock(return_value=installed))
    monkeypatch.setattr(run.SmokeRun, "_find_resource", Mock(return_value="sg-1"))
    for name in ("_create_network", "_create_access", "_connect_gate", "_record", "_check_reverts"):
        monkeypatch.setattr(run.SmokeRun, name, Mock())
    monkeypatch.setattr(run, "list_logged_errors", lambda *_: [])
    monkeypatch.setattr(
        guide, "iter_subscriptions", lambda *_: [{"Protocol": "email", "SubscriptionArn": "arn:"}]
    )
    results = {name: Result(Verdict.HOLDS, "It held.") for names in ASSUMPTIONS.values() for name in names}
    check = run.SmokeRun._check

    def check_new(smoke: run.SmokeRun, name: str, function: Callable[[], Result]) -> None:
        if name not in results:
            check(smoke, name, function)

    monkeypatch.setattr(run.SmokeRun, "_check", check_new)
    return run.SmokeRun(clients, RunNames(), "lambda", terminal, results, email=EMAIL)


def finish(smoke: run.SmokeRun) -> tuple[int, list[str]]:
    """Run the test, require its cleanup, and return its status and the verdicts of the tester's rows."""
    held = Result(Verdict.HOLDS, "It held.")
    cleanup = Mock(deletion=held, result=held, failures=[])
    status = command._run_test(smoke, cleanup)
    cleanup.run.assert_called_once()
    return status, [row["verdict"] for row in json.loads(REPORT.read_text())["table"][len(ASSUMPTIONS) :]]


@pytest.mark.parametrize(
    ("event", "reason"),
    [
        ("Ctrl-C", "The test ended before this check."),
        ("SIGHUP", "The test ended before this check."),
        ("Ctrl-D", "input ended"),
        ("hang-up", "input ended"),
        ("timeout", "got no answer"),
    ],
)
def test_tester_who_leaves_gets_a_cleanup_and_keeps_the_earlier_answer(
    smoke: run.SmokeRun, terminal: Terminal, monkeypatch: pytest.MonkeyPatch, event: str, reason: str
) -> None:
    def answer_and_leave() -> None:
        os.write(terminal.keyboard, b"y\n")
        if event == "timeout":
            monkeypatch.setattr(tester, "ANSWER_MINUTES", 0)

    reactions: dict[str, Any] = {
        "Ctrl-C": lambda: signal.raise_signal(signal.SIGINT),
        "SIGHUP": lambda: signal.raise_signal(signal.SIGHUP),
        "Ctrl-D": "\x04",
        "hang-up": terminal.hang_up,
        "timeout": "",
    }
    terminal.reactions = [answer_and_leave, reactions[event]]
    assert finish(smoke) == (2, ["holds", *["not checked"] * 7])
    assert (terminal.question_count, reason in RESULT.read_text()) == (2, True)


def test_missing_terminal_leads_to_the_cleanup(smoke: run.SmokeRun, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stdin", io.StringIO("yes\n" * 20))
    assert finish(smoke) == (2, ["not checked"] * 8)
    assert "has no terminal" in RESULT.read_text()


def test_without_the_option_nobody_is_asked_and_the_test_can_pass(
    smoke: run.SmokeRun, terminal: Terminal
) -> None:
    smoke.email = ""
    assert (finish(smoke), terminal.question_count) == ((0, []), 0)


def test_no_fails_and_skip_leaves_out_the_steps_that_need_the_edit(
    smoke: run.SmokeRun, terminal: Terminal
) -> None:
    terminal.reactions = ["\n", "Payroll is down\n", "No\n", "skip\n", "yes\n"]
    unchecked = "not checked"
    assert finish(smoke) == (1, ["fails", unchecked, unchecked, "holds", *[unchecked] * 4])
    assert "Payroll" not in RESULT.read_text() + REPORT.read_text()


def test_yes_does_not_count_while_aws_contradicts_it(
    smoke: run.SmokeRun, terminal: Terminal, monkeypatch: pytest.MonkeyPatch
) -> None:
    queue = {"Protocol": "sqs", "SubscriptionArn": "arn:"}
    pending = {"Protocol": "email", "SubscriptionArn": "PendingConfirmation"}
    monkeypatch.setattr(guide, "iter_subscriptions", lambda *_: [queue, pending])
    rule = {"IsEgress": False, "ToPort": 443, "CidrIpv4": "10.0.0.0/24"}
    ec2: Any = smoke.clients.retrying_client("ec2")
    ec2.describe_security_group_rules.return_value = {"SecurityGroupRules": [rule]}
    terminal.reactions = ["y\n", "s\n", "y\n", "s\n", "s\n"]
    assert finish(smoke) == (2, ["not checked"] * 8)
    shown = "\n".join(terminal.transcript)
    assert "is not confirmed yet" in shown
    assert "EC2 does not show the source 10.0.0.0/8" in shown


def test_input_from_before_a_question_is_no_answer(terminal: Terminal) -> None:
    os.write(terminal.keyboard, b"yes\n")
    assert os.read(terminal.keyboard, 3) == b"yes", "The echo shows that the terminal has the input"
    terminal.reactions = ["no\n"]
    assert tester.Tester(terminal).ask("Did it work?").verdict is Verdict.FAILS


@pytest.mark.parametrize(
    "address", ["zora", "o'neil@mailhost.test", 'a@b.test", "https://c.test', "zöe@b.test"]
)
def test_address_that_could_not_be_redacted_is_refused(address: str) -> None:
    result = CliRunner().invoke(command.smoke, ["--email", address])
    assert (result.exit_code, "Give one email address" in result.output) == (2, True)


def test_named_edit_is_high_but_not_public() -> None:
    rule = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "10.0.0.0/24"}
    record = make_record("EC2::SecurityGroup", {"SecurityGroupIngress": [rule]})
    live = {"SecurityGroupIngress": [rule | {"CidrIp": guide.SOURCE}]}
    (report,) = scan_offline((record, live), strict=True, undeclared="drift")
    rules = {item.severity.level.value: item.severity.rule for item in report.findings}
    assert (rules["high"], "critical" in rules) == ("P-SG-WIDE", False)
    assert ip_network(guide.SOURCE).is_private


def build_clients(*pages: list[dict[str, Any]]) -> Any:
    """Clients whose successive lookups in event history return these records."""
    clients = Mock(region="eu-west-1", account_id=ACCOUNT, caller_arn=f"arn:aws:iam::{ACCOUNT}:user/ann")
    responses = [{"Events": [{"CloudTrailEvent": json.dumps(record)} for record in page]} for page in pages]
    clients.retrying_client().lookup_events.side_effect = responses
    return clients


def check_record(clients: Any, seconds: float) -> Result:
    since = datetime.now(UTC)
    return console_records.check_record(
        clients, "StartExecution", texts=["/Planted1/"], since=since, seconds=seconds
    )


def test_result_has_the_shape_of_a_late_record_but_no_name_or_value(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    context = {
        "attributes": {"mfaAuthenticated": "Planted2"},
        "webIdFederationData": {"attributes": {"Planted3": 1}},
    }
    record = {
        "userIdentity": {"arn": f"sts::{ACCOUNT}:assumed-role/Planted1/{EMAIL}", "sessionContext": context},
        "requestParameters": {
            "input": '{"Planted4": 1}',
            "tags": [{"Planted5": {"Planted6": 987654}}],
            EMAIL: None,
        },
        "additionalEventData": {"Planted7": ["Planted8", "Planted9"]},
        "fieldThatIsNew": True,
    }
    clients = build_clients([{"otherCaller": 1}], [record])
    results = {"request record": check_record(clients, 600)}
    results["deploy"] = Result(Verdict.FAILS, f"AlertsTopiczoraquillmailhosttest1A2B failed for {EMAIL}.")
    table = build_table(results, has_tester=True)
    write_report(
        clients, location="AWS", table=table, transcript=[], logged_errors=[], recordings=[], email=EMAIL
    )

    assert (
        "{userIdentity: {arn: string, sessionContext: {attributes: {mfaAuthenticated: string}, "
        "webIdFederationData: {<key>: {<key>: number}}}}, "
        "requestParameters: {input: string, tags: [{<key>: {<key>: number}}], <key>: null}, "
        "additionalEventData: {<key>: [string]}, fieldThatIsNew: boolean}"
    ) in " ".join(RESULT.read_text().split())
    text = RESULT.read_text() + REPORT.read_text()
    assert [
        word for word in ("Planted", "987654", ACCOUNT, "zora", "mailhost", "otherCaller") if word in text
    ] == []


def test_record_that_does_not_arrive_is_reported() -> None:
    result = check_record(build_clients([], []), 0)
    assert result == Result(Verdict.NOT_CHECKED, "No StartExecution record was found in 0 s.")


@pytest.mark.parametrize(
    ("message", "invoked", "verdict"),
    [
        ("Scan completed", "scanner", Verdict.HOLDS),
        ("Scan completed", "scanner:manual", Verdict.FAILS),
        ("Scan skipped: a scan is running", "scanner", Verdict.HOLDS),
        ("Invocation failed", "scanner", Verdict.FAILS),
    ],
)
def test_only_a_scan_without_the_alias_shows_the_schedule(
    message: str, invoked: str, verdict: Verdict
) -> None:
    clients = Mock()
    clients.retrying_client().get_function_configuration.return_value = {"LoggingConfig": {"LogGroup": "log"}}
    line = json.dumps({"message": message, "function_arn": invoked})
    clients.get_paginator().paginate().search.return_value = [line]
    assert deployment.check_scheduled_scan(clients, ["scanner"], 0).verdict is verdict


@pytest.mark.parametrize("body", [None, b"Page not available"])
@pytest.mark.parametrize("key", ["START-HERE.html", "pages/status.html", "pages/history.html"])
def test_missing_or_empty_page_fails(key: str, body: bytes | None) -> None:
    bucket = Mock(get_body=lambda name: {key: body}.get(name, b"status.html Shop"))
    result = deployment.check_pages(bucket, "Shop", 0)
    assert result == Result(Verdict.FAILS, f"Missing or incomplete after 0 s: {key}.")


@pytest.mark.parametrize(
    ("error", "has_arrived", "keys", "verdict"),
    [
        ("", True, ["digest.html"], Verdict.HOLDS),
        ("Unhandled", True, ["digest.html"], Verdict.FAILS),
        ("", True, [], Verdict.FAILS),
        ("", False, ["digest.html"], Verdict.FAILS),
    ],
)
def test_digest_needs_its_message_and_its_page(
    error: str, has_arrived: bool, keys: list[str], verdict: Verdict
) -> None:
    installed = Mock(reports=Mock(get_body=dict.fromkeys(keys, b"text").get))
    installed.reports.name = "reports"
    response = {"FunctionError": error, "Payload": io.BytesIO(b"{}")}
    installed.clients.long_running_lambda_client().invoke.return_value = response
    bodies = [{"kind": "drift", "page": "s3://reports/digest.html"}]
    if has_arrived:
        bodies.append({"kind": "digest", "page": "s3://reports/digest.html"})
    inbox = Mock(find=lambda matches, _: next(filter(matches, bodies), None))
    assert messages.check_digest(installed, inbox, 0).verdict is verdict


def test_approval_can_be_tried_after_a_failed_request_but_needs_a_decision(
    smoke: run.SmokeRun, terminal: Terminal, monkeypatch: pytest.MonkeyPatch
) -> None:
    gate = Mock(find_open_plan=lambda _: "", is_decided=lambda _: False)
    alert = {"subject": "HIGH", "findings": [{"id": "finding"}]}
    monkeypatch.setattr(run.SmokeRun, "_connect_gate", Mock(return_value=gate))
    monkeypatch.setattr(guide.Guide, "_receive_alert", Mock(return_value=alert))
    monkeypatch.setattr(guide, "format_message", lambda _: "An alert without links")
    monkeypatch.setattr(guide, "build_state_machine_url", lambda _: "https://example.com/run")
    request, approval = ["y\n", "n\n"], ["y\n", "s\n"]
    terminal.reactions = ["s\n", "s\n", "s\n", "s\n", *request, "y\n", *approval]
    assert finish(smoke) == (1, [*["not checked"] * 4, "fails", *["not checked"] * 3])
    gate.request_by_id.assert_called_once_with(["finding"])
    assert "Add no name to the JSON" in " ".join(" ".join(terminal.transcript).split())
    assert "plan (holds)" in RESULT.read_text()
    assert 'The alert has no link "CloudTrail event"' in RESULT.read_text()
