"""Accepting, ignoring and withdrawing apply to the values that the person saw, as the commands do."""

import json
import re
import shlex
import tomllib
from datetime import timedelta
from typing import Any

import pytest

from driftwarden.cli.ui import edits
from tests.support import clock
from tests.support.cli.deployment_lookup import deny
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.shops import PUBLIC
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment


def pop_stored(deployment: MemoryDeployment) -> list[tuple[str, str, str]]:
    """Return what the person has stored since the last call, without times and hashes of times or salts."""
    varying = re.compile(r'2026-12-31T[\d:]+Z|\w{8}:\w{32}|(?:(?<="entry":")|(?<=removed ))\w{16}')
    stored = [
        (request["Bucket"], request["Key"], varying.sub("", request["Body"].decode()))
        for name, request in deployment.requests
        if name == "PutObject"
    ]
    deployment.requests.clear()
    assert stored
    return stored


def run(*arguments: str) -> None:
    result = invoke_cli_without_capsys(*arguments, "--yes")
    assert result.status == 0, result.output


def load_rules(deployment: MemoryDeployment) -> Any:
    return tomllib.loads(deployment.account.objects["ignore.toml"].decode())["ignore"]


@pytest.mark.parametrize("source", ["cloudformation", "cdkd"])
@pytest.mark.parametrize(
    ("command", "buttons"),
    [
        ("accept", ("Preview acceptance", "Accept", "Withdraw the acceptance", "Withdraw")),
        (
            "ignore --by ops --max-severity medium",
            ("Preview rule", "Add rule", "Withdraw the rule", "Remove rule"),
        ),
    ],
)
def test_forms_store_what_the_commands_do(
    empty: MemoryDeployment, source: str, command: str, buttons: tuple[str, ...]
) -> None:
    empty.watch(source=source)
    empty.scan()
    finding = empty.drift(role="ops", VisibilityTimeout=60)
    before = dict(empty.account.objects)
    run(*command.split(), finding, "--reason", "tuned", "--expires", "2027-02-01")
    added = pop_stored(empty)
    run(command.partition(" ")[0], finding, "--withdraw")
    withdrawn = pop_stored(empty)

    empty.account.objects = before
    preview = Browser().open_edit(finding).press(buttons[0], reason="tuned", expires="2027-02-01")
    assert "2027-02-01" in preview.text
    assert empty.list_writes() == []
    hidden = preview.press(buttons[1])
    assert hidden.headline in ("Accepted", "Rule added")
    assert pop_stored(empty) == added
    reopened = hidden.press(buttons[2]).press(buttons[3])
    assert reopened.headline in ("Withdrawn", "Rule removed")
    assert "Request revert" in reopened.buttons
    assert pop_stored(empty) == withdrawn


def test_rule_for_anyone_has_the_severity_of_the_chosen_value(shop: MemoryDeployment) -> None:
    shop.edit_queue(role="ops", VisibilityTimeout=60, Policy=PUBLIC.replace("Allow", "Deny"))
    _high, medium = shop.scan()[0]["findings"]
    Browser().open_edit(medium["id"]).press("Preview rule", reason="tuned", by=[]).press("Add rule")
    stack = {"stack": "Shop", "account": "123456789012", "region": "us-east-1"}
    place = {**stack, "logical_id": "Queue", "path": "VisibilityTimeout"}
    assert load_rules(shop) == [{**place, "max_severity": "medium", "reason": "tuned"}]


def test_rule_that_exists_is_not_added_again(shop: MemoryDeployment, finding: str) -> None:
    shop.fail_with(deny("Invoke"), "Invoke")
    page = Browser().open_edit(finding).press("Preview rule", reason="tuned").press("Add rule")
    assert page.headline == "Rule added. This page shows it after the next scan"
    assert page.press("Preview rule", reason="tuned").headline == "The rule file already has this rule"
    assert len(load_rules(shop)) == 1


def test_changed_value_is_refused_and_shown(shop: MemoryDeployment, finding: str) -> None:
    page = Browser().open_edit(finding)
    assert shop.drift(role="ops", VisibilityTimeout=90) == finding
    for button in ("Request revert", "Preview acceptance", "Preview rule"):
        refused = page.press(button, reason="seen at 60")
        assert (refused.status, refused.headline) == (409, "Review it again")
        assert refused.list_texts("article > .values td") == ["VisibilityTimeout", "30", "90"]
        assert refused.list_texts(".past td") == ["VisibilityTimeout", "30", "60"]
        assert refused.get_fields(button)["reason"] == ["seen at 60"]
    assert shop.list_writes() == []


def test_late_author_does_not_widen_a_revert(shop: MemoryDeployment) -> None:
    finding = shop.drift(VisibilityTimeout=60, DelaySeconds=5)
    page = Browser().open_edit(finding)
    clock.advance(timedelta(seconds=-4))
    shop.edit_queue(role="ops", VisibilityTimeout=60, DelaySeconds=5)
    clock.advance(timedelta(minutes=20))
    shop.scan()
    refused = page.press("Request revert", reason="undo")
    assert refused.headline == "Review it again"
    assert shop.list_writes() == []


def test_value_that_changes_during_the_preview_is_refused(
    shop: MemoryDeployment, finding: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    propose = edits._propose

    def propose_after_a_scan(*arguments: Any) -> Any:
        shop.drift(VisibilityTimeout=90)
        return propose(*arguments)

    monkeypatch.setattr(edits, "_propose", propose_after_a_scan)
    assert Browser().open_edit(finding).press("Preview acceptance", reason="ok").headline == "Review it again"


def test_value_that_moves_after_the_preview_stays_open(shop: MemoryDeployment, finding: str) -> None:
    preview = Browser().open_edit(finding).press("Preview acceptance", reason="tuned")
    shop.drift(VisibilityTimeout=90)
    page = preview.press("Accept")
    assert page.headline == "The edit is still open"
    ((_, _, body),) = pop_stored(shop)
    assert json.loads(body)["resources"]["Queue"][0]["value"] == 60


def test_preview_is_confirmed_once_and_within_ten_minutes(shop: MemoryDeployment, finding: str) -> None:
    page = Browser().open_edit(finding)
    old = page.press("Preview acceptance", reason="tuned")
    clock.advance(timedelta(minutes=2))
    recent = page.press("Preview acceptance", reason="tuned")
    clock.advance(timedelta(minutes=8))
    expired = old.press("Accept")
    assert "more than ten minutes old" in expired.text
    assert expired.get_fields("Preview acceptance")["reason"] == ["tuned"]
    assert shop.list_writes() == []

    assert recent.press("Accept", forged={"reason": ["another"]}).headline == "Accepted"
    assert "already confirmed" in recent.press("Accept").text
    ((_, _, body),) = pop_stored(shop)
    assert '"reason":"tuned"' in body


def test_back_and_a_denial_keep_all_fields(shop: MemoryDeployment) -> None:
    page = Browser().open_edit(shop.drift(role="ops", VisibilityTimeout=60, DelaySeconds=5))
    (further,) = page.list_values("[aria-label=Ignore] [name=also]")
    preview = page.press("Preview rule", reason='"a" <b>', expires="2027-02-01", also=[further], by=[])
    shop.fail_with(deny("PutObject"), "PutObject")
    back, denied = preview.press("Back"), preview.press("Add rule")
    assert denied.status == 403
    assert "ignore needs Driftwarden's responder policy" in denied.text
    for result in (back, denied):
        fields = result.get_fields("Preview rule")
        del fields["seen"], fields["response"]
        assert fields == {"reason": ['"a" <b>'], "expires": ["2027-02-01"], "also": [further]}
        assert result.list_texts("details.choice[open] summary b") == ["Ignore"]
        assert result.get_fields("Request revert")["reason"] == [""]


def test_invalid_fields_are_explained(shop: MemoryDeployment, finding: str) -> None:
    page = Browser().open_edit(finding)
    for button in ("Request revert", "Preview acceptance", "Preview rule"):
        assert "Give a reason" in page.press(button, reason=" \n").text
        assert "at least two letters or digits" in page.press(button, reason="x").text
    assert "Invalid expiry" in page.press("Preview acceptance", reason="ok", expires="2020-01-01").text
    assert "Invalid expiry" in page.press("Preview rule", reason="ok", expires="soon").text
    assert page.press("Preview rule", forged={"response": ["keep"]}).status == 400
    for response in ("withdraw-rule", "withdraw-acceptance"):
        assert page.press("Preview rule", forged={"response": [response]}).status == 409
    assert shop.list_writes() == []


def test_rule_of_several_stacks_is_withdrawn_only_by_a_command(shop: MemoryDeployment, finding: str) -> None:
    shop.watch("Blog")
    shop.drift("Blog", VisibilityTimeout=90)
    run("ignore", finding, "--all-stacks", "--reason", "tuned")
    shop.scan("Blog")
    preview = Browser().open_edit(finding).press("Withdraw the rule")
    assert "Blog" in preview.text
    assert preview.buttons == ["Back"]
    run(*shlex.split(preview.commands[0])[1:])
    assert b"[[ignore]]" not in shop.account.objects["ignore.toml"]


def test_history_calls_an_accepted_value_accepted_when_it_returns(
    shop: MemoryDeployment, finding: str
) -> None:
    preview = Browser().open_edit(finding).press("Preview acceptance", reason="tuned")
    shop.edit_queue(VisibilityTimeout=77)
    assert preview.press("Accept").headline == "The edit is still open"
    shop.edit_queue(VisibilityTimeout=60)
    shop.scan()
    assert Browser().open("/history").list_texts(".when .pill") == ["accepted"]


def test_critical_edit_with_a_request_is_accepted_only_after_warnings(shop: MemoryDeployment) -> None:
    finding = shop.drift(Policy=PUBLIC)
    browser = Browser()
    browser.open_edit(finding).press("Request revert", reason="undo")
    preview = browser.open_edit(finding).press("Preview acceptance", reason="intended")
    assert "This value is critical" in preview.text
    assert "A revert of this edit is awaiting approval" in preview.text
    overview = preview.press("Accept").follow("Overview")
    assert "1 suppressed critical edit" in overview.text
    assert not overview.document.select(".dot.good")


def test_acceptance_of_an_earlier_value_can_be_withdrawn(shop: MemoryDeployment, finding: str) -> None:
    accepted = Browser().open_edit(finding).press("Preview acceptance", reason="tuned").press("Accept")
    assert "a stack update can overwrite the value" in accepted.read(".message")
    shop.drift(VisibilityTimeout=90)
    preview = accepted.reload().press("Withdraw the acceptance")
    assert "by user ann (self-reported): tuned" in preview.text
    assert preview.read(".values") == ""
    withdrawn = preview.press("Withdraw")
    assert "Withdraw the acceptance" not in withdrawn.buttons
    shop.edit_queue(VisibilityTimeout=60)
    shop.scan()
    assert Browser().open("/").edit_ids == [finding]


def test_value_of_an_earlier_report_is_not_shown_as_live(shop: MemoryDeployment, finding: str) -> None:
    objects = shop.account.objects
    earlier = {key: body for key, body in objects.items() if key.startswith("latest/")}
    shop.edit_queue(VisibilityTimeout=77)
    shop.scan()
    for key in [key for key in objects if key.startswith("reports/")]:
        del objects[key]
    objects.update(earlier)
    page = Browser().open_edit(finding)
    assert "77" in page.read("h1")
    assert "60" not in page.read(".values")
    assert page.buttons == ["Scan the stack"]


def test_old_preview_does_not_replace_a_newer_acceptance(shop: MemoryDeployment, finding: str) -> None:
    preview = Browser().open_edit(finding).press("Preview acceptance", reason="tuned")
    # Without the scan after it, the edit still looks open.
    shop.fail_with(deny("Invoke"), "Invoke")
    newer = Browser().open_edit(finding).press("Preview acceptance", reason="sale", expires="2099-01-08")
    newer.press("Accept")
    shop.recover()

    refused = preview.press("Accept")
    assert refused.headline == "Review it again"
    (key,) = (key for key in shop.account.objects if key.startswith("acceptances/"))
    assert b"2099-01-08" in shop.account.objects[key]

    again = refused.press("Preview acceptance")
    assert "(last day: 2099-01-08): sale" in again.text
    assert again.press("Accept").headline == "Accepted"
    assert b"2099-01-08" not in shop.account.objects[key]


@pytest.mark.parametrize(
    ("preview", "button"), [("Preview acceptance", "Accept"), ("Preview rule", "Add rule")]
)
def test_value_that_the_next_scan_cannot_read_is_not_called_uncovered(
    shop: MemoryDeployment, finding: str, preview: str, button: str
) -> None:
    page = Browser().open_edit(finding).press(preview, reason="tuned")
    shop.account.fault = "GetQueueAttributes"
    result = page.press(button)
    assert result.headline.endswith("This page shows it after the next scan")
    assert "was stored, but the scan that followed could not check Queue:VisibilityTimeout" in result.text


def test_closed_edit_still_names_its_author(shop: MemoryDeployment, finding: str) -> None:
    line = Browser().open_edit(finding).read("h1 ~ .muted a")
    assert line.startswith("By job (role ops), 2026-12-31 ")
    shop.edit_queue(role="fixer", VisibilityTimeout=30)
    shop.scan()
    page = Browser().open_edit(finding)
    assert (page.read(".tags .pill"), page.read("h1 ~ .muted a")) == ("ended", line)


def test_keep_promises_no_write(finding: str) -> None:
    form = Browser().open_edit(finding).read("[aria-label=Keep]")
    assert form.startswith("To see what to change in your template FILE: driftwarden keep")
    assert "--write" not in form
