"""Several edits of one stack get one revert or one acceptance."""

import shlex
from collections import Counter
from collections.abc import Iterable
from typing import Any
from urllib.parse import urlencode

import pytest

from tests.support.gate.cloud import find_command
from tests.support.memory.memory_aws import build_client_error
from tests.support.memory.shops import PUBLIC
from tests.support.memory.tool_estate import build_queue, build_security_group
from tests.support.ui.browser import Browser, Page
from tests.support.ui.deployment import MemoryDeployment

DENIAL = PUBLIC.replace("Allow", "Deny")
MASKED = "postgres://app:Xk29vLq8Zp4w@db/shop"
QUEUES = ("Jobs", "Mail", "News")


@pytest.fixture
def queues(empty: MemoryDeployment) -> MemoryDeployment:
    """The stack `Shop` with the three `QUEUES`."""
    watch_queues(empty)
    return empty


def watch_queues(deployment: MemoryDeployment, source: str = "cloudformation") -> None:
    deployment.watch("Shop", source, **{name: build_queue(name) for name in QUEUES})
    deployment.scan()


def edit_queues(deployment: MemoryDeployment, *edits: dict[str, Any]) -> list[str]:
    """Make one edit to each of the first `QUEUES`, and return the ids in that order."""
    for name, attributes in zip(QUEUES, edits, strict=False):
        deployment.edit_queue(name, **attributes)
    (alert,) = deployment.scan()
    return [item["id"] for item in sorted(alert["findings"], key=lambda item: item["logicalId"])]


def edit_timeouts(deployment: MemoryDeployment) -> list[str]:
    return edit_queues(deployment, *({"VisibilityTimeout": seconds} for seconds in (61, 62, 63)))


def select(ids: list[str], button: str = "Revert…") -> Page:
    return Browser().open("/").follow("Shop").press(button, id=ids)


def open_selection(ids: Iterable[str], response: str = "revert") -> Page:
    return Browser().open("/selection?" + urlencode({"id": list(ids), "to": response}, doseq=True))


def list_requested(deployment: MemoryDeployment) -> list[set[str]]:
    return [set(given["findings"]) for given in deployment.list_inputs() if "findings" in given]


def list_open(page: Page) -> list[str]:
    return page.list_values("[aria-label='Open edits'] .title a", "href")


def test_selected_edits_are_reviewed_and_reverted_with_one_plan(queues: MemoryDeployment) -> None:
    first, second, third = edit_timeouts(queues)
    review = select([first, second])
    assert review.read("h1") == "Revert 2 edits in Shop?"
    assert review.list_texts("td code.live") == ["61", "62"]
    assert review.list_values("[type=checkbox]") == []
    link = urlencode(
        review.get_fields("Request revert") | {"id": [first, second], "reason": ["x"]}, doseq=True
    )
    assert Browser().open(f"/selection?{link}").status == 200
    assert queues.list_writes() == []

    plan = review.follow("Refresh").press("Request revert", reason="undo", forged={"also": [third]})
    (given,) = queues.list_inputs()
    assert given["findings"] == list(given["seenValues"]) == [first, second]
    plan.press("Approve and revert", reason="checked")
    queues.finish_run()
    timeouts = [int(queues.account.get("Shop", name)["VisibilityTimeout"]) for name in QUEUES]
    assert timeouts == [30, 30, 63]


@pytest.mark.parametrize(
    ("attributes", "warning"),
    [({"Policy": DENIAL}, "to contain an incident"), ({"KmsMasterKeyId": MASKED}, "is masked")],
    ids=["containment", "masked"],
)
def test_revert_of_possible_containment_needs_its_own_checkbox(
    queues: MemoryDeployment, attributes: dict[str, Any], warning: str
) -> None:
    public, guarded = edit_queues(queues, {"Policy": PUBLIC}, attributes)
    review = select([public, guarded])
    assert review.list_values("[type=checkbox]:not([checked])") == [guarded]
    assert warning in review.read(".check")

    review.press("Request revert", reason="undo", forged={"id": [guarded]})
    review.press("Request revert", reason="undo", also=[guarded])
    alone = select([guarded]).press("Request revert", reason="undo")
    assert "no value is ticked" in alone.read(".message")
    assert list_requested(queues) == [{public}, {public, guarded}]


def test_narrower_replacement_of_a_rule_needs_its_own_checkbox(empty: MemoryDeployment) -> None:
    group = build_security_group("sg-1")
    group[2]["SecurityGroupIngress"][0].update(FromPort=22, ToPort=22, CidrIp="0.0.0.0/0")
    empty.watch(Group=group)
    empty.scan()
    empty.account.get("Shop", "Group")["SecurityGroupIngress"][0]["CidrIp"] = "198.51.100.7/32"
    (alert,) = empty.scan()
    (added,) = (item["id"] for item in alert["findings"] if "198.51.100.7" in item["path"])
    refused = open_selection([added]).press("Request revert", reason="undo")
    assert "no value is ticked" in refused.text
    assert empty.list_inputs() == []


@pytest.mark.parametrize("is_scanned", [True, False])
@pytest.mark.parametrize("timeout", [77, 30], ids=["changed", "set back"])
def test_nothing_is_requested_if_one_value_has_changed(
    queues: MemoryDeployment, timeout: int, is_scanned: bool
) -> None:
    ids = edit_timeouts(queues)
    review = select(ids)
    queues.edit_queue("News", VisibilityTimeout=timeout)
    if is_scanned:
        queues.scan()
    refused = review.press("Request revert", reason="undo")
    assert (refused.status, refused.headline, queues.gate.last_plan) == (409, "Review it again", {})
    assert ("77" if timeout == 77 else "Left out") in refused.read("article")

    assert refused.press("Request revert").headline == "Revert requested"
    assert list_requested(queues)[-1] == set(ids if timeout == 77 else ids[:2])


def test_edit_that_was_shown_as_ended_cannot_join_later(queues: MemoryDeployment) -> None:
    ids = edit_timeouts(queues)
    queues.edit_queue("News", VisibilityTimeout=30)
    queues.scan()
    review = open_selection(ids)
    queues.edit_queue("News", VisibilityTimeout=63)
    queues.scan()
    assert review.press("Request revert", reason="undo").headline == "Review it again"
    assert queues.list_inputs() == []


def test_critical_and_masked_values_are_accepted_only_with_their_checkboxes(queues: MemoryDeployment) -> None:
    ids = edit_queues(queues, {"VisibilityTimeout": 61}, {"Policy": PUBLIC}, {"KmsMasterKeyId": MASKED})
    _, critical, masked = ids
    review = select(ids, "Accept…")
    assert set(review.list_values("[type=checkbox]:not([checked])")) == {critical, masked}
    assert "Accept this value?" in review.press("Preview acceptance", reason="tuned").text

    preview = review.press("Preview acceptance", reason="tuned", expires="2099-01-31", also=[masked])
    assert "Accept these 2 values until the end of 2099-01-31" in preview.text
    assert preview.press("Back").get_fields("Preview acceptance")["also"] == [masked]
    assert queues.list_writes() == []

    stack = preview.press("Accept")
    assert (stack.headline, stack.read("h1")) == ("Accepted", "Shop")
    assert [url.rpartition("/")[2] for url in list_open(stack)] == [critical]


def test_acceptance_covers_only_the_values_that_were_shown(queues: MemoryDeployment) -> None:
    review = select(edit_timeouts(queues), "Accept…")
    preview = review.press("Preview acceptance", reason="tuned")
    queues.edit_queue("News", VisibilityTimeout=77)
    queues.scan()
    assert review.press("Preview acceptance", reason="tuned").headline == "Review it again"
    stack = preview.press("Accept")
    assert "still open" in stack.headline
    assert "is now 77" in stack.read("[aria-label='Open edits']")
    assert len(list_open(stack)) == 1


def test_edit_that_cannot_be_reverted_is_left_out(queues: MemoryDeployment) -> None:
    del queues.account.resources[build_queue("Mail")[1]]
    changed, deleted = edit_queues(queues, {"VisibilityTimeout": 61})
    review = select([changed, deleted])
    assert "Left out" in review.read("article .notice")
    assert "then add it back and deploy" in review.read("article .notice")
    review.press("Request revert", reason="undo", forged={"also": [deleted]})
    assert list_requested(queues) == [{changed}]
    assert select([deleted]).buttons == select([deleted], "Accept…").buttons == []


def test_repeated_and_cut_ids_count_once(queues: MemoryDeployment) -> None:
    ids = edit_queues(queues, {"role": "ops", "VisibilityTimeout": 61, "DelaySeconds": 5})
    review = open_selection([*ids, ids[0], ids[1][:30]])
    assert review.read("h1") == "Revert 1 edit in Shop?"
    review.press("Request revert", reason="undo")
    assert sorted(queues.list_inputs()[0]["findings"]) == sorted(ids)


def test_invalid_selection_says_what_to_do(queues: MemoryDeployment, monkeypatch: pytest.MonkeyPatch) -> None:
    ids = edit_timeouts(queues)
    queues.watch("Blog")
    other_stack = queues.drift("Blog", VisibilityTimeout=60)
    unknown = ids[0][:13] + "0" * 24
    monkeypatch.setattr("driftwarden.cli.ui.edits.MAX_SELECTED_EDITS", 2)
    for selected, status, text in (
        ([], 409, "tick at least one"),
        (ids, 409, "tick at most 2"),
        ([ids[0], other_stack], 409, "different stacks"),
        ([ids[0], unknown], 404, f"No finding has the id {unknown}"),
        (["<b>"], 404, "No finding has the id <b>"),
    ):
        page = open_selection(selected)
        assert (page.status, page.buttons) == (status, [])
        assert text in page.text
    review = open_selection(ids[:2])
    assert review.press("Request revert", reason="hide", forged={"response": ["ignore"]}).status == 400
    assert queues.list_writes() == []


def test_history_and_report_are_read_once(queues: MemoryDeployment) -> None:
    ids = edit_timeouts(queues)
    stack = Browser().open("/").follow("Shop")
    queues.account.reads.clear()
    stack.press("Revert…", id=ids)
    assert Counter(key.partition("/")[0] for key in queues.account.reads) == {"findings": 1, "latest": 1}


def test_denied_request_keeps_the_form(queues: MemoryDeployment) -> None:
    ids = edit_queues(queues, {"VisibilityTimeout": 61}, {"Policy": DENIAL})
    review = select(ids)
    queues.fail_with(build_client_error("AccessDeniedException"), "StartExecution")
    denied = review.press("Request revert", reason="undo", also=ids[1:])
    assert (denied.status, denied.headline) == (403, "AWS denied this")
    fields = denied.get_fields("Request revert")
    assert (fields["reason"], fields["also"]) == (["undo"], ids[1:])


def test_requester_who_cannot_scan_is_refused_a_changed_value(queues: MemoryDeployment) -> None:
    review = select(edit_timeouts(queues))
    queues.fail_with(build_client_error("AccessDeniedException"), "Invoke")
    queues.edit_queue("News", VisibilityTimeout=77)
    assert (
        "Review the finding again after the next scan" in review.press("Request revert", reason="undo").text
    )
    assert queues.gate.last_plan == {}


def test_without_a_gate_one_command_has_all_but_the_containment(queues: MemoryDeployment) -> None:
    queues.remove_gate()
    ids = edit_queues(queues, {"VisibilityTimeout": 61}, {"Policy": PUBLIC}, {"Policy": DENIAL})
    review = select(ids)
    assert review.buttons == review.list_values("[type=checkbox]") == []
    (command,) = map(shlex.split, review.commands)
    assert "--revert" in command
    assert set(command) & set(ids) == set(ids[:2])
    assert "QueuePolicy is left out" in review.text
    assert select(ids[2:]).commands == []


@pytest.mark.parametrize(("source", "commands"), [("cdkd", 3), ("cloudformation", 0)])
def test_stack_of_a_member_account_is_reverted_from_the_hub(
    empty: MemoryDeployment, source: str, commands: int
) -> None:
    watch_queues(empty, source)
    ids = edit_timeouts(empty)
    empty.caller = "arn:aws:iam::444455556666:user/ann"
    assert select(ids).press("Request revert", reason="undo").headline == "Revert requested"
    acceptance = select(ids, "Accept…")
    assert sum(command.endswith("--role-arn ROLE_ARN") for command in acceptance.commands) == commands
    assert ("Preview acceptance" in acceptance.buttons) == (not commands)
    assert "awaits approval" in acceptance.text


def test_edit_offers_the_other_edits_of_the_alerts_command(queues: MemoryDeployment) -> None:
    public = {"role": "ops", "Policy": PUBLIC}
    for name, attributes in zip(QUEUES, (public, public, {"role": "ops", "Policy": DENIAL}), strict=True):
        queues.edit_queue(name, **attributes)
    (alert,) = queues.scan()
    ids = {item["logicalId"]: item["id"] for item in alert["findings"]}
    assert set(find_command(alert["text"], "revert request")[2:-2]) == {ids["Jobs"], ids["Mail"]}

    browser = Browser(*find_command(alert["text"], "ui")[1:])
    page = browser.open(browser.start_path)
    assert "can revert 2 edits" in page.read("aside")
    page.follow("Review and revert all").press("Request revert", reason="undo")
    assert list_requested(queues) == [{ids["Jobs"], ids["Mail"]}]
    assert "Review and revert all" not in browser.open_edit(ids["News"]).text


def test_edit_offers_the_command_of_its_authors_next_alert(queues: MemoryDeployment) -> None:
    (first,) = edit_queues(queues, {"role": "ops", "Policy": PUBLIC})
    assert "Review and revert all" not in Browser().open_edit(first).text
    for name, role in (("Mail", "ops"), ("News", "other")):
        queues.edit_queue(name, role, Policy=PUBLIC)
        queues.scan()
    review = Browser().open_edit(first).follow("Review and revert all")
    assert sorted(review.list_texts(".edit .facts b")) == ["Jobs", "Mail"]
