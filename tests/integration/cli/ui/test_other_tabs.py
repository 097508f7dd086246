"""What the pages say after someone else has responded to the same edit or request."""

import json
import re
import tomllib
from datetime import timedelta
from typing import Any

import pytest

from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.gate.step_functions import MACHINES
from tests.support.memory.memory_aws import build_client_error
from tests.support.memory.tool_estate import build_queue
from tests.support.ui.browser import Browser, Page
from tests.support.ui.deployment import MemoryDeployment

APPROVE = "Approve and revert"


def accept(finding: str) -> Page:
    return Browser().open_edit(finding).press("Preview acceptance", reason="tuned").press("Accept")


def revert(shop: MemoryDeployment, finding: str) -> None:
    Browser().open_edit(finding).press("Request revert", reason="undo").press(APPROVE)
    shop.finish_run()


def list_accepted_paths(shop: MemoryDeployment) -> list[list[str]]:
    documents = [json.loads(body) for key, body in shop.account.objects.items() if "accept" in key]
    return [
        entry["path"] for item in documents for entries in item["resources"].values() for entry in entries
    ]


@pytest.fixture
def two_edits(empty: MemoryDeployment) -> list[str]:
    """The ids of an edit of `Jobs` and of an edit of `Queue`."""
    empty.watch(Jobs=build_queue("Jobs"), Queue=build_queue("Shop"))
    empty.scan()
    empty.edit_queue("Jobs", VisibilityTimeout=45)
    empty.edit_queue("Shop", VisibilityTimeout=60)
    empty.scan()
    overview = Browser().open("/")
    return [overview.follow(title).path.rpartition("/")[2] for title in ("to 45", "to 60")]


def select(ids: list[str], response: str) -> Page:
    return Browser().open(f"/selection?id={'&id='.join(ids)}&to={response}")


def test_expired_request_does_not_return_with_its_edit(finding: str) -> None:
    browser = Browser()
    plan = browser.open_edit(finding).press("Request revert", reason="undo")
    accept(finding).press("Withdraw the acceptance").press("Withdraw")

    overview = browser.open("/?refresh=1")
    assert (overview.edit_ids, overview.read(".pill"), overview.read("nav .badge")) == ([finding], "", "")
    assert browser.open("/history").read("summary .pill") == "open"
    assert "requested revert" not in browser.open_edit(finding).text
    assert "requested" not in invoke_cli_without_capsys("status").out
    assert plan.reload().read("main .pill") == "Ended with its edits"

    browser.open_edit(finding).press("Request revert", reason="again")
    overview = browser.open("/")
    assert (overview.read(".pill"), overview.read("nav .badge")) == ("Revert requested", "1 waiting")
    assert browser.open("/history").read("summary .pill") == "open, revert requested"


def test_request_stays_open_for_its_other_edit(two_edits: list[str]) -> None:
    select(two_edits, "revert").press("Request revert", reason="undo")
    accept(two_edits[0]).press("Withdraw the acceptance").press("Withdraw")
    overview = Browser().open("/")
    assert overview.read("nav .badge") == "1 waiting"
    (requested,) = overview.list_texts(".title:has(.pill)")
    assert "to 60" in requested


def test_viewer_sees_a_request_without_its_plan(shop: MemoryDeployment, finding: str) -> None:
    Browser().open_edit(finding).press("Request revert", reason="undo")
    error = build_client_error("AccessDenied")
    shop.fail = lambda _, request: error if request.get("Key", "").startswith("plans/") else None
    assert Browser().open("/").read(".pill") == "Revert requested"


@pytest.mark.parametrize(
    ("response", "cause"), [("accept", "was accepted"), ("revert", "a revert restored the expected value")]
)
def test_waiting_plan_names_its_edit_that_has_closed(
    empty: MemoryDeployment, two_edits: list[str], response: str, cause: str
) -> None:
    plan = select(two_edits, "revert").press("Request revert", reason="undo")
    if response == "accept":
        accept(two_edits[0])
    else:
        revert(empty, two_edits[0])
        empty.scan()

    page = plan.reload()
    assert APPROVE in page.buttons
    warning = page.read("article .notice.warning")
    assert "Jobs:VisibilityTimeout closed" in warning
    assert cause in warning
    assert "Queue:VisibilityTimeout" not in warning
    (closed,) = page.list_texts(".edit:has(.pill)")
    (live,) = page.list_texts(".edit:not(:has(.pill))")
    assert "to 45" in closed
    assert "Live at that time" in closed
    assert "Live After the revert" in live
    shown = invoke_cli_without_capsys("revert", "show", plan.path.rpartition("/")[2]).out
    assert "Jobs:VisibilityTimeout closed" in " ".join(shown.split())


@pytest.mark.parametrize("is_scanned", [True, False])
def test_value_that_was_reverted_since_the_preview_is_not_accepted(
    shop: MemoryDeployment, finding: str, is_scanned: bool
) -> None:
    preview = Browser().open_edit(finding).press("Preview acceptance", reason="tuned")
    shop.edit_queue(VisibilityTimeout=30)
    if is_scanned:
        shop.scan()
    shop.requests.clear()

    page = preview.press("Accept")
    assert page.headline == "Nothing was accepted"
    assert "Queue:VisibilityTimeout has closed" in page.read(".message")
    assert (shop.list_writes() == []) is is_scanned
    assert list_accepted_paths(shop) == []


def test_late_acceptance_does_not_cost_the_one_that_it_replaced(shop: MemoryDeployment, finding: str) -> None:
    def load_entries() -> list[object]:
        return [
            json.loads(body)["resources"] for key, body in shop.account.objects.items() if "accept" in key
        ]

    accept(finding)
    before = load_entries()
    shop.drift(VisibilityTimeout=90)
    preview = Browser().open_edit(finding).press("Preview acceptance", reason="tuned again")
    shop.edit_queue(VisibilityTimeout=30)

    assert preview.press("Accept").headline == "Nothing was accepted"
    assert load_entries() == before


def test_revert_in_another_tab_is_not_followed_by_an_acceptance(shop: MemoryDeployment, finding: str) -> None:
    preview = Browser().open_edit(finding).press("Preview acceptance", reason="tuned")
    revert(shop, finding)
    assert preview.press("Accept").headline == "Nothing was accepted"


def test_acceptance_of_a_selection_keeps_only_the_values_that_are_live(
    empty: MemoryDeployment, two_edits: list[str]
) -> None:
    preview = select(two_edits, "accept").press("Preview acceptance", reason="tuned")
    empty.edit_queue("Jobs", VisibilityTimeout=30)
    page = preview.press("Accept")
    assert page.list_values(".message", "role") == ["alert"]
    assert "Jobs:VisibilityTimeout has closed" in page.read(".message")
    assert page.edit_ids[0] == two_edits[1]
    assert list_accepted_paths(empty) == [["VisibilityTimeout"]]


def test_acceptance_that_could_not_be_removed_is_named(shop: MemoryDeployment, finding: str) -> None:
    preview = Browser().open_edit(finding).press("Preview acceptance", reason="tuned")
    shop.edit_queue(VisibilityTimeout=30)
    error = build_client_error("AccessDenied")
    shop.fail = lambda name, _: error if name == "PutObject" and "Invoke" in shop.list_writes() else None
    page = preview.press("Accept")
    assert "Nothing was accepted" not in page.text
    assert f"accept {finding} --withdraw" in page.read(".message")

    shop.recover()
    assert invoke_cli_without_capsys("accept", finding, "--withdraw", "--yes").status == 0
    assert list_accepted_paths(shop) == []


@pytest.mark.parametrize(
    ("first", "second", "verb"),
    [
        (APPROVE, APPROVE, "approved"),
        ("Reject", APPROVE, "rejected"),
        ("Cancel request", "Reject", "cancelled"),
    ],
)
def test_second_decision_gets_a_plain_sentence(finding: str, first: str, second: str, verb: str) -> None:
    plan = Browser().open_edit(finding).press("Request revert", reason="undo")
    plan.press(first, reason="first")
    message = plan.press(second, reason="second").read(".message")
    assert f"was already {verb} by user ann" in message
    assert "arn:" not in message
    assert "console" not in message


def test_decision_on_an_earlier_request_gets_a_plain_sentence(shop: MemoryDeployment, finding: str) -> None:
    plan = Browser().open_edit(finding).press("Request revert", reason="undo")
    plan.press("Cancel request", reason="wait")
    shop.finish_run("cancelled")
    Browser().open_edit(finding).press("Request revert", reason="now")
    message = plan.press(APPROVE).read(".message")
    assert "requested again" in message
    assert "arn:" not in message
    assert "console" not in message


def test_refusal_of_the_gate_has_no_arn(finding: str, monkeypatch: pytest.MonkeyPatch) -> None:
    plan = Browser().open_edit(finding).press("Request revert", reason="undo")
    monkeypatch.setenv("FOUR_EYES", "true")
    refused = plan.press(APPROVE)
    assert refused.status == 409
    assert "arn:" not in refused.read(".message")


@pytest.mark.parametrize(
    ("preview", "button", "name", "label"),
    [
        ("Preview acceptance", "Accept", "acceptance", "Ended by an acceptance"),
        ("Preview rule", "Add rule", "ignore rule", "Ended by a rule"),
    ],
)
def test_preview_and_approvals_say_what_ends_a_request(
    two_edits: list[str], preview: str, button: str, name: str, label: str
) -> None:
    select(two_edits, "revert").press("Request revert", reason="undo")
    browser = Browser()
    first = browser.open_edit(two_edits[0]).press(preview, reason="tuned")
    assert "That request stays open" in first.text
    first.press(button)
    assert browser.open("/approvals").read("main .pill") == "Awaiting approval"

    last = browser.open_edit(two_edits[1]).press(preview, reason="tuned")
    assert f"The {name} ends that request" in last.text
    last.press(button)
    approvals = browser.open("/approvals")
    assert approvals.read("main .pill") == label
    assert approvals.follow(label).read(".tags .pill") == label


@pytest.mark.parametrize(("verb", "name"), [("accept", "acceptance"), ("ignore", "ignore rule")])
def test_commands_warn_before_they_end_a_request(two_edits: list[str], verb: str, name: str) -> None:
    select(two_edits, "revert").press("Request revert", reason="undo")
    first, last = (invoke_cli_without_capsys(verb, item, "--reason=tuned", "--yes") for item in two_edits)
    assert (first.status, last.status) == (0, 0)
    assert "That request stays open" in first.err
    assert f"The {name} ends that request" in last.err


def test_acceptance_goes_ahead_if_the_requests_cannot_be_listed(shop: MemoryDeployment, finding: str) -> None:
    error = build_client_error("AccessDenied")
    shop.fail = lambda _, request: error if request.get("Prefix", "").startswith("events/gate") else None
    result = invoke_cli_without_capsys("accept", finding, "--reason=tuned", "--yes")
    assert result.status == 0
    assert "unknown whether this ends a revert request" in result.err


@pytest.mark.parametrize("has_outcome", [False, True])
def test_commands_say_what_ended_a_request(shop: MemoryDeployment, finding: str, has_outcome: bool) -> None:
    Browser().open_edit(finding).press("Request revert", reason="undo")
    plan_id = shop.gate.last_plan["planId"][:12]
    accept(finding)
    if has_outcome:
        shop.finish_run("expired")
    assert f"{plan_id}  ended by an acceptance  Shop" in invoke_cli_without_capsys("revert", "list").out
    shown = invoke_cli_without_capsys("revert", "show", plan_id).out
    assert ("ended by an acceptance" in shown, "expired" in shown) == (True, False)
    listed = invoke_cli_without_capsys("revert", "list", "--json").out
    assert [item["status"] for item in json.loads(listed)] == ["expired"]
    assert "acceptance" not in listed


def test_request_whose_edit_ended_after_its_deadline_has_expired(
    shop: MemoryDeployment, finding: str
) -> None:
    Browser().open_edit(finding).press("Request revert", reason="undo")
    clock.advance(timedelta(hours=2))
    shop.finish_run("expired")
    accept(finding)
    assert Browser().open("/approvals").read("main .pill") == "Expired"
    assert "  expired  Shop" in invoke_cli_without_capsys("revert", "list").out


def test_withdrawal_promises_no_alert_while_a_rule_covers_the_edit(shop: MemoryDeployment) -> None:
    finding = shop.drift(VisibilityTimeout=60)
    rule = Browser().open_edit(finding).press("Preview rule", reason="tuned")
    assert "the edit alerts again" in accept(finding).text
    page = rule.press("Add rule")
    assert "An ignore rule covers this edit too" in page.text
    preview = page.press("Withdraw the acceptance")
    assert "An ignore rule still covers Queue:VisibilityTimeout" in preview.text
    assert not re.search("alerts? again", page.text + preview.text)
    assert "Withdraw the rule" in preview.press("Withdraw").buttons


@pytest.mark.parametrize("is_scanned", [True, False])
def test_rule_for_an_edit_that_has_ended_can_be_withdrawn(shop: MemoryDeployment, is_scanned: bool) -> None:
    finding = shop.drift(VisibilityTimeout=60)
    preview = Browser().open_edit(finding).press("Preview rule", reason="tuned")
    shop.edit_queue(VisibilityTimeout=30)
    if is_scanned:
        shop.scan()
    page = preview.press("Add rule")
    assert page.read(".message.warning h2") == "Rule added, but the edit has ended"
    assert "Queue:VisibilityTimeout has closed" in page.read(".message")

    page = page.press("Withdraw the rule").press("Remove rule")
    assert (page.headline, "Withdraw the rule" in page.buttons) == ("Rule removed", False)
    assert b"[[ignore]]" not in shop.account.objects["ignore.toml"]


def test_second_of_two_previewed_rules_gets_a_new_preview(
    empty: MemoryDeployment, two_edits: list[str]
) -> None:
    browser = Browser()
    first, second = (browser.open_edit(item).press("Preview rule", reason="tuned") for item in two_edits)
    first.press("Add rule")
    again = second.press("Add rule")
    assert "This is a new preview" in again.read(".message")
    assert not re.search("PutObject|Run the command", again.text)
    assert again.press("Add rule").headline == "Rule added"
    rules = tomllib.loads(empty.account.objects["ignore.toml"].decode())["ignore"]
    assert [(rule["logical_id"], rule["reason"]) for rule in rules] == [("Jobs", "tuned"), ("Queue", "tuned")]


def test_list_only_warns_if_it_may_not_see_what_is_being_planned(shop: MemoryDeployment) -> None:
    error = build_client_error("AccessDeniedException")
    shop.fail = lambda _, request: error if request.get("stateMachineArn") == MACHINES["REVERT_ARN"] else None
    result = invoke_cli_without_capsys("revert", "list")
    assert result.status == 0
    assert "being planned could not be listed" in result.err


def test_request_is_listed_while_it_is_planned(shop: MemoryDeployment, finding: str) -> None:
    executions = MACHINES["REVERT_ARN"].replace(":stateMachine:", ":execution:")
    reason = "undo <img src=x> postgres://app:Zq7planted9Xw4Lk2@db/shop"
    inputs: list[Any] = [{"findings": [finding], "reason": reason}, {"cancel": "3f9a", "reason": "no"}, [1]]
    started = [shop.gate.states.start(f"{executions}:{n}", given) for n, given in enumerate(inputs)]
    page = Browser().open("/approvals")
    (row,) = page.list_texts("main .row")
    assert row.startswith("Being planned A revert of 1 finding")
    assert "undo <img src=x>" in row
    assert not re.search("Zq7planted|<img|No request", page.html)
    listed = invoke_cli_without_capsys("revert", "list").output
    assert "being planned  1 finding" in listed
    assert "undo <img src=x>" in listed
    assert not re.search("Zq7planted|No revert", listed)
    assert json.loads(invoke_cli_without_capsys("revert", "list", "--json").out) == []

    shop.gate.states.end(started[0], "FAILED")
    assert "No request is waiting" in page.reload().text
