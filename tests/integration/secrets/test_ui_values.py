"""Who sees hidden values on the pages, and what the others are told. Threads stay on, as in the product."""

from datetime import timedelta
from typing import Any

import pytest
from bs4 import BeautifulSoup

from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import build_client_error
from tests.support.memory.shops import SECRET
from tests.support.memory.tool_estate import build_queue
from tests.support.ui.browser import Browser, open_every_page
from tests.support.ui.deployment import MemoryDeployment, empty

__all__ = ["empty", "memory_environment"]
pytestmark = pytest.mark.slow

REASON = "is hidden because it could be a password"
READERS = "responder, approver or auditor policy"
SHOW = "a [[show]] entry in the rule file publishes it to all viewers and in emails"


def deploy(deployment: MemoryDeployment, value: str, name: str = "TABLE") -> None:
    worker = ("AWS::Lambda::Function", "worker", {"Environment": {"Variables": {name: value}}})
    deployment.watch(Queue=build_queue("Shop"), Worker=worker)
    deployment.scan()


def edit(deployment: MemoryDeployment, value: str, name: str = "TABLE") -> str:
    deployment.account.resources["worker"]["Environment"]["Variables"][name] = value
    return str(deployment.scan()[-1]["findings"][0]["id"])


def deny(deployment: MemoryDeployment, *prefixes: str) -> None:
    def fail(_: str, request: dict[str, Any]) -> Exception | None:
        if request.get("Key", "").startswith(prefixes):
            return build_client_error("AccessDenied")
        return None

    deployment.fail = fail


@pytest.fixture
def hotfix(empty: MemoryDeployment) -> str:
    """The id of an edit that changed a hidden value from `plain walnut` to `quick mango`."""
    deploy(empty, "plain walnut")
    return edit(empty, "quick mango")


@pytest.mark.parametrize(("name", "is_showable"), [("TABLE", True), ("DB_PASS_PROD", False)])
def test_each_page_with_a_hidden_value_explains_it_once(
    empty: MemoryDeployment, name: str, is_showable: bool
) -> None:
    deploy(empty, "plain walnut", name)
    edit(empty, "quick mango", name)
    finding = edit(empty, "later papaya", name)
    deny(empty, "values/")
    browser = Browser()
    browser.open(f"/selection?id={finding}&to=accept")
    open_every_page(browser)
    texts = {page.path: page.text for page in browser.pages}
    for key, body in empty.account.objects.items():
        if key.endswith(".html") and not key.startswith("values/"):
            texts[key] = BeautifulSoup(body, "html.parser").select("main")[0].get_text()

    explained = {path for path, text in texts.items() if "(hidden " in text}
    assert {path.strip("/").split("/")[0] for path in explained} >= {"edits", "selection", "pages"}
    for path, text in texts.items():
        count = int(path in explained)
        assert (text.count(REASON), text.count(READERS), text.count(SHOW)) == (
            count,
            count,
            count * is_showable,
        )


def test_responder_gets_no_note_and_no_value_in_a_title(hotfix: str) -> None:
    browser = Browser()
    page = browser.open_edit(hotfix)
    assert ("quick mango" in page.read("h1"), REASON in page.text) == (True, False)
    page.press("Preview acceptance", reason="tuned")
    page.press("Request revert", reason="undo")
    open_every_page(browser)
    titles = " ".join(page.read("title") for page in browser.pages)
    assert "Worker in Shop" in titles
    assert [word for word in ("mango", "walnut") if word in titles] == []


def test_previews_of_a_rule_have_the_values(hotfix: str) -> None:
    preview = Browser().open_edit(hotfix).press("Preview rule", reason="tuned")
    assert '"plain walnut" "quick mango"' in preview.read(".write table")
    withdrawal = preview.press("Add rule").press("Withdraw the rule")
    assert '"plain walnut" "quick mango"' in withdrawal.read(".write table")


def test_value_that_a_later_edit_overwrote_is_on_the_page(empty: MemoryDeployment, hotfix: str) -> None:
    assert "Earlier values" not in Browser().open_edit(hotfix).text
    edit(empty, f"postgres://app:{SECRET}@db/shop")
    edit(empty, "later papaya")
    page = Browser().open_edit(hotfix)
    secret, first = page.list_texts(".past")
    assert "quick mango" in first
    assert ("postgres://" in secret, SECRET in page.html) == (True, False)

    deny(empty, "values/")
    assert "mango" not in Browser().open_edit(hotfix).html
    deny(empty, "reports/")
    assert "report could not be read" in Browser().open_edit(hotfix).read(".past")


def test_reopened_value_is_no_earlier_value(hotfix: str) -> None:
    accepted = Browser().open_edit(hotfix).press("Preview acceptance", reason="tuned").press("Accept")
    page = accepted.press("Withdraw the acceptance").press("Withdraw")
    assert ("reopened" in page.text, "Earlier values" in page.text) == (True, False)


@pytest.mark.parametrize("days", [0, 100])
def test_value_that_a_deploy_overwrote_is_on_the_page(
    empty: MemoryDeployment, hotfix: str, days: int
) -> None:
    deploy(empty, "fresh cherry")
    clock.advance(timedelta(days=days))
    empty.scan()
    page = Browser().open_edit(hotfix)
    assert ("Scans no longer track" in page.text) is bool(days)
    assert "quick mango" in page.read("table")
    assert "mango" not in page.read("title")


def test_what_is_still_drifted_has_its_values(empty: MemoryDeployment, hotfix: str) -> None:
    timeout = empty.drift(VisibilityTimeout=60)
    plan = Browser().open_edit(timeout).press("Request revert", reason="undo").press("Approve and revert")
    empty.finish_run()
    deny(empty, "reports/", "latest/")  # As for an approver.
    assert '"plain walnut" -> "quick mango"' in plan.reload().read(".remaining")
    show = ("revert", "show", empty.gate.last_plan["planId"])
    assert "mango" not in invoke_cli_without_capsys(*show).output
    shown = invoke_cli_without_capsys(*show, "--show-values").output
    assert '"plain walnut" -> "quick mango"' in shown.partition("Still drifted:")[2]
    assert SECRET not in shown

    deny(empty, "values/")
    assert "(hidden 2)" in invoke_cli_without_capsys(*show, "--show-values").out
    page = plan.reload()
    assert ("(hidden 2)" in page.read(".remaining"), page.text.count(REASON)) == (True, 1)

    empty.recover()
    edit(empty, "later papaya")  # That is not what the revert left.
    assert "papaya" not in plan.reload().text


def test_search_and_csv_say_what_they_could_not_look_at(empty: MemoryDeployment, hotfix: str) -> None:
    browser = Browser()
    overview = browser.open("/?text=mango")
    assert "The hidden values of 1 edit were not searched" in overview.text
    history = overview.follow("the history's search")
    assert history.edit_ids == [hotfix]
    assert "not searched" not in history.text + history.follow("Download CSV").html
    for query in ("text=worker", "level=medium", "text=mango&level=low"):
        assert "not searched" not in browser.open(f"/?{query}").text

    deny(empty, "values/")
    history = Browser().open("/history?text=mango")
    for text in (history.text, history.follow("Download CSV").html):
        assert "The hidden values of 1 edit could not be read, so they were not searched" in text
