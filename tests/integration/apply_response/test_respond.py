"""The `respond` state machine does what an input from a stack's page says, and nothing without that page."""

import html
import json
import re
import tomllib
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

import apply_response.handler
from apply_response.session import ExecutionSession
from driftwarden.core.errors import UnverifiedInvocationError
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.core.value_key import ValueKey
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import load_valid_history
from driftwarden.responses.inputs import format_input
from runtime.environment import FunctionEnvironment
from scripts.demo.console import list_inputs
from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.handlers.context import build_context
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.shops import PUBLIC
from tests.support.memory.tool_estate import REGION
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import RESPOND, MemoryDeployment

SHOP = StackId(ACCOUNT, REGION, "Shop", SourceKind.CLOUDFORMATION)
EXECUTIONS = RESPOND.replace(":stateMachine:", ":execution:")


def read_page(deployment: MemoryDeployment, stack: str = "Shop") -> str:
    (key,) = (key for key in deployment.account.objects if key.endswith(f"{stack}/respond.html"))
    return deployment.account.objects[key].decode()


def copy_input(deployment: MemoryDeployment, action: str, by: str = "", **filled: Any) -> dict[str, Any]:
    offered = next(item for item in list_inputs(read_page(deployment), action) if item.get("by", "") == by)
    return {**offered, "name": "Ann Lee", **filled}


def load_history(deployment: MemoryDeployment) -> FindingHistory:
    return load_valid_history(FunctionEnvironment.load().bucket, SHOP)


def assert_refused(deployment: MemoryDeployment, given: Any, cause: str) -> None:
    deployment.requests.clear()
    output = deployment.respond(given)
    assert output["outcome"] == "refused", output
    assert cause in output["message"]
    assert deployment.list_writes() == []


def run(*arguments: str) -> str:
    result = invoke_cli_without_capsys(*arguments)
    assert result.status in (0, 1), result.output
    return result.out


@pytest.mark.parametrize("source", ["cloudformation", "cdkd"])
@pytest.mark.parametrize("has_gate", [True, False])
@pytest.mark.parametrize(("action", "outcome"), [("accept", "accepted"), ("ignore", "ignored")])
def test_edit_is_suppressed_and_alerts_again_after_the_withdrawal(
    empty: MemoryDeployment, source: str, has_gate: bool, action: str, outcome: str
) -> None:
    if not has_gate:
        empty.remove_gate()
    empty.watch(source=source)
    empty.scan()
    empty.drift(VisibilityTimeout=60)

    output = empty.respond(copy_input(empty, action, lastDay="2099-01-31"))
    assert output["outcome"] == outcome, output
    assert "Queue:VisibilityTimeout in stack Shop" in output["message"]
    assert "until the end of 2099-01-31" in output["message"]
    assert output["page"].endswith("Shop%2Frespond.html")
    assert '"Ann Lee" (self-reported, execution ' in html.unescape(read_page(empty))
    assert list_inputs(read_page(empty), "accept") == []

    assert empty.respond(copy_input(empty, "withdraw", name="Omar"))["outcome"] == "withdrawn"
    assert list_inputs(read_page(empty), "withdraw") == []
    assert len(list_inputs(read_page(empty), "accept")) == 1
    history = run("history", "--format", "json")
    assert re.search(rf"{EXECUTIONS}:\d+/Ann%20Lee", history)
    assert re.search(rf"{EXECUTIONS}:\d+/Omar", history)


def test_acceptance_is_announced_and_covers_only_the_value_that_was_shown(shop: MemoryDeployment) -> None:
    shop.drift(Policy=PUBLIC)
    assert shop.respond(copy_input(shop, "accept"))["outcome"] == "accepted"
    (announcement,) = shop.fleet.receive_alerts()
    assert 'Accepted by "Ann Lee" (self-reported' in announcement["text"]

    shop.edit_queue(Policy=PUBLIC.replace("sqs:", "sqs:Purge"))
    assert shop.scan()[-1]["findings"]


def test_rule_for_a_pipeline_names_its_role_and_this_stack(shop: MemoryDeployment, finding: str) -> None:
    output = shop.respond(copy_input(shop, "ignore", by="ops"))
    assert "only the edits of role ops" in output["message"]
    (rule,) = tomllib.loads(shop.account.objects["ignore.toml"].decode())["ignore"]
    expected = {"stack": "Shop", "account": ACCOUNT, "region": REGION, "by": "ops", "max_severity": "medium"}
    assert expected.items() <= rule.items()


def test_scan_needs_neither_a_name_nor_a_token(shop: MemoryDeployment, finding: str) -> None:
    shop.edit_queue(VisibilityTimeout=77)
    (offered,) = list_inputs(read_page(shop), "scan")
    assert shop.respond(offered)["outcome"] == "scanned"
    assert "77" in run("status", "Shop")
    assert_refused(shop, offered | {"stack": offered["stack"] + "x"}, "is not watched")


@pytest.mark.parametrize(
    "change",
    [
        {"token": ""},
        {"token": f"9999999999-{'0' * 12}-{'0' * 32}"},
        {"token": "ü"},
        {"action": "ignore"},
        {"action": "withdraw"},
        {"by": "ops"},
        {"findings": []},
        {"findings": ["0123456789ab-0123456789abcdef01234567"]},
        {"stack": f"{ACCOUNT}/{REGION}/Blog"},
    ],
    ids=str,
)
def test_token_covers_the_action_and_its_scope(shop: MemoryDeployment, finding: str, change: Any) -> None:
    assert_refused(shop, copy_input(shop, "accept") | change, "The token is missing, or was made for another")


def test_rule_for_a_role_cannot_be_widened(shop: MemoryDeployment, finding: str) -> None:
    assert_refused(shop, copy_input(shop, "ignore", by="ops") | {"by": ""}, "was made for another")


def test_withdrawal_needs_a_token(shop: MemoryDeployment, finding: str) -> None:
    shop.respond(copy_input(shop, "accept"))
    withdrawal = copy_input(shop, "withdraw")
    del withdrawal["token"]
    assert_refused(shop, withdrawal, "The token is missing")


def test_token_expires_after_a_week_and_cannot_be_prolonged(shop: MemoryDeployment, finding: str) -> None:
    old = copy_input(shop, "accept")
    clock.advance(timedelta(days=7))
    assert_refused(shop, old, "more than 7 days old")
    assert_refused(shop, old | {"token": "9" + old["token"]}, "was made for another")

    advice = re.search(r"\{.*\}", shop.respond(old)["message"])
    assert advice
    shop.respond(json.loads(advice[0]))
    assert shop.respond(copy_input(shop, "accept"))["outcome"] == "accepted"


def test_input_outlasts_scans_that_find_the_same_value(shop: MemoryDeployment, finding: str) -> None:
    old = copy_input(shop, "accept")
    for _ in range(3):
        clock.advance(timedelta(days=2))
        shop.scan()
    assert shop.respond(old)["outcome"] == "accepted"


@pytest.mark.parametrize("action", ["accept", "ignore"])
@pytest.mark.parametrize(
    ("values", "cause"), [([90], "edit has changed"), ([90, 60], "edit has changed"), ([30], "has closed")]
)
def test_input_whose_value_has_changed_is_refused(
    shop: MemoryDeployment, finding: str, action: str, values: list[int], cause: str
) -> None:
    old = copy_input(shop, action)
    for value in values:
        shop.edit_queue(VisibilityTimeout=value)
        shop.scan()
    assert_refused(shop, old, cause)


@pytest.mark.parametrize("action", ["accept", "ignore"])
def test_value_that_a_scan_finds_during_the_response_is_refused(
    shop: MemoryDeployment, finding: str, action: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    given = copy_input(shop, action)
    read = ExecutionSession.load_history

    def read_before_scan(session: ExecutionSession) -> FindingHistory:
        shown = read(session)
        shop.edit_queue(VisibilityTimeout=90)
        shop.scan()
        return shown

    monkeypatch.setattr(ExecutionSession, "load_history", read_before_scan)
    assert_refused(shop, given, "A scan has just changed this edit")


def test_no_input_works_without_the_key(shop: MemoryDeployment, finding: str) -> None:
    given = copy_input(shop, "accept")
    del shop.account.objects["values/key"]
    assert_refused(shop, given, "The token cannot be checked")


def test_hash_that_a_viewer_can_read_is_no_token(
    shop: MemoryDeployment, finding: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(ValueKey, "sign_response", ValueKey.sign)
        given = forge(shop, "accept")
    assert_refused(shop, given, "was made for another")


def test_value_that_no_scan_has_seen_is_not_accepted(shop: MemoryDeployment, finding: str) -> None:
    shop.edit_queue(VisibilityTimeout=90)
    message = shop.respond(copy_input(shop, "accept"))["message"]
    assert "is still open after a new scan. The stack's page shows its current value." in message
    assert [item.is_open for item in load_history(shop).findings] == [True]


def test_accepted_value_that_is_undone_is_not_shown_as_live(shop: MemoryDeployment, finding: str) -> None:
    assert "stops any requested revert" in read_page(shop)
    shop.respond(copy_input(shop, "accept"))
    assert "not fixed" in read_page(shop)
    shop.edit_queue(VisibilityTimeout=30)
    shop.scan()
    for page in (read_page(shop), Browser().open_edit(finding).text):
        assert "no longer find this difference, which was accepted by" in page
        assert "not fixed" not in page


def test_withdrawal_says_that_a_rule_still_applies(shop: MemoryDeployment, finding: str) -> None:
    preview = Browser().open_edit(finding).press("Preview rule", reason="tuned")
    shop.respond(copy_input(shop, "accept"))
    preview.press("Add rule")
    message = shop.respond(copy_input(shop, "withdraw"))["message"]
    assert "Withdrew the acceptance" in message
    assert "An ignore rule still covers this edit" in message


def test_second_person_learns_who_has_accepted(shop: MemoryDeployment, finding: str) -> None:
    given = copy_input(shop, "accept")
    shop.respond(given)
    assert_refused(shop, given | {"name": "Omar"}, 'accepted by "Ann Lee" (self-reported')


def test_old_withdrawal_leaves_a_newer_acceptance(shop: MemoryDeployment, finding: str) -> None:
    shop.respond(copy_input(shop, "accept"))
    old = copy_input(shop, "withdraw")
    shop.respond(old)
    shop.respond(copy_input(shop, "accept", name="Omar"))
    assert_refused(shop, old, "edit has changed")


def forge(deployment: MemoryDeployment, action: Any) -> dict[str, Any]:
    """Return an input that no page offers, but that a compromised scanner could sign."""
    history = load_history(deployment)
    findings = [*history.open_findings, *history.suppressed]
    key = ValueKey(deployment.account.objects["values/key"])
    return {**json.loads(format_input(action, SHOP, findings, key, datetime.now(UTC))), "name": "Ann"}


def test_no_input_changes_another_stack(shop: MemoryDeployment, finding: str) -> None:
    shop.watch("Blog")
    shop.drift("Blog", VisibilityTimeout=90)
    run("ignore", finding, "--all-stacks", "--reason", "tuned", "--yes")
    shop.scan("Blog")
    assert_refused(shop, forge(shop, "withdraw"), "other stacks")


def test_rule_that_the_file_already_has_is_refused(shop: MemoryDeployment, finding: str) -> None:
    given = copy_input(shop, "ignore")
    shop.fail_with(build_client_error("AccessDenied"), "Invoke")  # Without a scan, the edit stays open.
    assert shop.respond(given)["outcome"] == "ignored"
    shop.recover()
    assert_refused(shop, given | {"name": "Omar"}, "already has this rule")


@pytest.fixture
def cdkd_shop(empty: MemoryDeployment) -> MemoryDeployment:
    """A deployment with an open edit in the cdkd stack `Shop`."""
    empty.watch(source="cdkd")
    empty.scan()
    empty.drift(VisibilityTimeout=60)
    return empty


@pytest.mark.parametrize("action", ["accept", "ignore"])
def test_cdkd_stack_in_another_account_is_refused(
    cdkd_shop: MemoryDeployment, monkeypatch: pytest.MonkeyPatch, action: str
) -> None:
    given = copy_input(cdkd_shop, action)
    monkeypatch.setattr(ExecutionSession, "account", "999999999999")
    assert_refused(cdkd_shop, given, f"stored in account {ACCOUNT}, where this state machine cannot write")


@pytest.mark.parametrize("action", ["accept", "ignore"])
def test_cdkd_stack_whose_report_has_no_state_location_is_refused(
    cdkd_shop: MemoryDeployment, action: str
) -> None:
    objects = cdkd_shop.account.objects
    for key in [key for key in objects if key.startswith(("latest/", "reports/")) and key.endswith(".json")]:
        objects[key] = json.dumps(json.loads(objects[key]) | {"state": None}).encode()
    assert_refused(cdkd_shop, copy_input(cdkd_shop, action), "did not find cdkd's state")


def test_critical_edit_cannot_be_ignored(shop: MemoryDeployment) -> None:
    shop.drift(Policy=PUBLIC)
    assert_refused(shop, forge(shop, "ignore"), "critical edit")


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"name": ""}, "Your name is missing"),
        ({"name": " \n"}, "Your name is missing"),
        ({"name": "x" * 101}, "Check name"),
        ({"reason": ""}, "A reason is required"),
        ({"lastDay": "next week"}, "Check lastDay: use a date such as 2030-01-31."),
        ({"lastDay": "2020-01-31"}, "Check lastDay: the date is in the past."),
        ({"expires": "2099-01-31"}, "Check expires"),
        ({"action": "revert"}, "Check action"),
        ({"stack": "Shop"}, "ACCOUNT/REGION/STACK"),
    ],
    ids=lambda value: str(value)[:30],
)
def test_mistake_is_explained(shop: MemoryDeployment, finding: str, change: Any, cause: str) -> None:
    assert_refused(shop, copy_input(shop, "accept") | change, cause)


@pytest.mark.parametrize(
    "given", [{}, [], "text", {"Comment": "Insert your JSON here"}, {"planId": "1"}], ids=str
)
def test_other_input_points_to_the_page(shop: MemoryDeployment, given: Any) -> None:
    assert_refused(shop, given, "Copy an input from the stack's page")


def test_pasted_blanks_and_capitals_are_harmless(shop: MemoryDeployment, finding: str) -> None:
    given = copy_input(shop, "accept", lastDay=" 2099-01-31\N{NO-BREAK SPACE}")
    given |= {"action": "Accept", "token": f" {given['token']}\r\n"}
    assert shop.respond(given)["outcome"] == "accepted"


@pytest.mark.parametrize(
    "name", ["José 李", f"arn:aws:iam::{ACCOUNT}:user/boss", "ann\n# x", "😀" * 98 + "ab"]
)
def test_any_name_is_stored_behind_the_execution(shop: MemoryDeployment, finding: str, name: str) -> None:
    assert shop.respond(copy_input(shop, "ignore", name=name))["outcome"] == "ignored"
    (ignored,) = load_history(shop).suppressed
    assert ignored.suppression
    assert re.fullmatch(rf"{EXECUTIONS}:\d+/[\w%]+", ignored.suppression.added_by)


def test_secret_in_the_name_or_the_reason_is_not_stored(
    shop: MemoryDeployment, finding: str, capsys: pytest.CaptureFixture[str]
) -> None:
    secret = "ghp_" + "aB3dE5fG7hJ9" * 3
    output = shop.respond(copy_input(shop, "accept", name=f"Ann {secret}", reason=f"uses {secret}"))
    assert output["outcome"] == "accepted"
    stored = b"".join(shop.account.objects.values()).decode(errors="replace")
    assert secret not in stored + json.dumps(output) + capsys.readouterr().out


@pytest.mark.parametrize("machine", [RESPOND, f"{RESPOND}2"])
def test_direct_invocation_cannot_repeat_or_borrow_an_execution(
    shop: MemoryDeployment, finding: str, machine: str
) -> None:
    name = f"{machine.replace(':stateMachine:', ':execution:')}:other"
    execution = shop.gate.states.start(name, copy_input(shop, "accept"))
    if machine == RESPOND:
        shop.gate.states.end(execution, "SUCCEEDED")
    with pytest.raises(UnverifiedInvocationError):
        apply_response.handler.handler({"executionArn": execution}, build_context("respond", "1"))
    assert shop.list_writes() == []
