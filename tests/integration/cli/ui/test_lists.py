"""The overview, a stack and the history, and what every page has."""

import json
from datetime import timedelta

import pytest

from tests.support import clock
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.shops import PUBLIC
from tests.support.ui.browser import Browser, open_every_page
from tests.support.ui.deployment import MemoryDeployment


def test_empty_views_say_so(empty: MemoryDeployment) -> None:
    browser = Browser()
    assert "No stack has been scanned yet" in browser.open("/").text
    assert "No events" in browser.open("/history").text
    assert "No request is waiting" in browser.open("/approvals").text


def test_every_page_names_the_caller_and_its_age_and_writes_nothing(
    shop: MemoryDeployment, finding: str
) -> None:
    browser = Browser()
    edit = browser.open_edit(finding)
    edit.press("Request revert", reason="undo")
    shop.requests.clear()
    pages = [*open_every_page(browser), edit.press("Preview acceptance", reason="tuned")]
    kinds = {page.path.split("/")[1] for page in pages}
    assert kinds == {"", "stacks", "edits", "history", "not-watched", "approvals", "plans"}
    for page in pages:
        assert page.status == 200
        assert f"user ann Account {ACCOUNT}" in page.read(".caller")
        assert "as of 2026-12-31 09:" in page.read(".age")
        for label in page.buttons:
            fields = page.get_fields(label) | {"reason": ["a link"]}
            browser.send("GET", page.url.partition("?")[0], query_string=fields)
    assert shop.list_writes() == []


def test_stack_looks_clean_only_after_a_full_scan(empty: MemoryDeployment) -> None:
    empty.watch()
    browser = Browser()
    stack = browser.open("/").follow("Shop")
    assert "may have drifted" in stack.text

    stack = stack.press("Scan now")
    assert stack.headline == "The scan has finished"
    assert "No drift" in browser.open("/").text

    empty.account.fault = "GetQueueAttributes"
    partial = stack.press("Scan now")
    assert partial.headline == "The scan could not compare everything"
    assert "No drift" not in partial.text + browser.open("/").text

    empty.account.api.errors["GetTemplate"] = "AccessDenied"
    failed = stack.press("Scan now")
    assert failed.headline == "The scan has no result"
    for page in (failed.reload(), browser.open("/")):
        assert "cloudformation:GetTemplate" in page.list_texts("main .notice")[0]
        assert "No drift" not in page.text


def test_scan_shows_the_new_edit_and_a_reload_does_not_repeat_it(shop: MemoryDeployment) -> None:
    stack = Browser().open("/").follow("Shop")
    shop.edit_queue(VisibilityTimeout=60)
    stack = stack.press("Scan now")
    assert "The stack has 1 open edit." in stack.text
    assert "from 30 to 60" in stack.text
    assert stack.reload().headline == ""
    assert shop.list_writes() == ["Invoke"]


def test_scan_of_a_deleted_stack_leads_to_the_overview(shop: MemoryDeployment) -> None:
    stack = Browser().open("/").follow("Shop")
    del shop.account.api.stacks["Shop"]
    page = stack.press("Scan now")
    assert (page.status, page.path) == (200, "/")
    assert "no longer listed" in page.headline


def test_status_is_kept_until_it_is_old_or_refreshed(shop: MemoryDeployment) -> None:
    browser = Browser()
    overview = browser.open("/")
    shop.drift(VisibilityTimeout=60)
    assert overview.reload().edit_ids == []
    assert "from 30 to 60" in overview.follow("Refresh").text

    shop.drift(VisibilityTimeout=90)
    clock.advance(timedelta(minutes=1))
    assert "is now 90" in browser.open("/history").text

    shop.account.reads.clear()
    overview.follow("Refresh")
    assert [key for key in shop.account.reads if key.startswith(("findings/", "events/"))] == []


def test_events_that_could_not_be_read_are_named_and_read_again(shop: MemoryDeployment, finding: str) -> None:
    shop.account.fault = "GetObject events/scan/"
    history = Browser().open("/history")
    assert "some events are not shown" in history.text
    shop.account.fault = ""
    assert history.follow("Refresh").edit_ids == [finding]


def test_same_edit_in_many_stacks_is_one_row_without_a_button(empty: MemoryDeployment) -> None:
    ids = []
    for name in ("Blog", "Shop", "Wiki"):
        empty.watch(name)
        ids.append(empty.drift(name, VisibilityTimeout=60))
    overview = Browser().open("/")
    assert overview.text.count("from 30 to 60") == 1
    shared = overview.follow("in 3 stacks")
    assert sorted(shared.edit_ids) == sorted(ids)
    assert shared.buttons == []


def test_search_filters_and_pages(
    shop: MemoryDeployment, finding: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    shop.watch("Blog")
    public = shop.drift("Blog", Policy=PUBLIC)
    browser = Browser()
    for path, category in (("/", "us-east-1"), ("/history", "open")):
        page = browser.open(path)
        assert page.edit_ids == [public, finding]
        assert page.press("Filter", text="OPS  timeout").edit_ids == [finding]
        assert page.press("Filter", text="changed from 30").edit_ids == [finding]
        assert page.press("Filter", text="blog timeout").edit_ids == []
        assert page.press("Filter", category="other").edit_ids == []
        critical = page.press("Filter", level="critical", category=category)
        assert critical.edit_ids == [public]
        assert ("matches 1 of 2 open edits" if path == "/" else "1 edit found") in critical.text
        assert "Shop" not in critical.text
        assert critical.follow("Show all").edit_ids == [public, finding]

    monkeypatch.setattr("driftwarden.cli.ui.lists._PAGE_SIZE", 1)
    for path in ("/", "/history"):
        second = browser.open(f"{path}?text=queue").follow("Next")
        assert second.edit_ids == [finding]
        assert second.get_fields("Filter")["text"] == ["queue"]
        assert second.follow("Previous").edit_ids == [public]
        for number, expected in (("99", finding), ("0", public), ("x", public)):
            assert browser.open(f"{path}?page={number}").edit_ids == [expected]


def test_accepted_edit_is_on_its_stack_and_in_a_search(finding: str) -> None:
    browser = Browser()
    browser.open_edit(finding).press("Preview acceptance", reason="tuned").press("Accept")
    overview = browser.open("/")
    assert overview.edit_ids == []
    assert overview.press("Filter", text="tuned").edit_ids == [finding]
    stack = overview.follow("Shop")
    assert stack.edit_ids == [finding]
    assert "Accepted" in stack.list_texts("h2")


def test_stack_lists_only_its_own_ended_edits(shop: MemoryDeployment, finding: str) -> None:
    shop.watch("Blog")
    overview = Browser().open("/")
    assert "Recently closed" not in overview.follow("Shop").text
    shop.edit_queue(VisibilityTimeout=30)
    assert "Recently closed" in overview.follow("Shop").press("Scan now").text
    assert "Recently closed" not in overview.follow("Blog").text


def test_history_gains_new_events_in_order_and_loses_old_ones(shop: MemoryDeployment, finding: str) -> None:
    shop.watch("Blog")
    second = shop.drift("Blog", VisibilityTimeout=90)
    history = Browser().open("/history")
    third = shop.drift(Policy=PUBLIC)
    assert history.follow("Refresh").edit_ids == [third, second, finding]
    clock.advance(timedelta(days=32))
    assert "No events" in history.reload().text


def test_count_of_a_severity_opens_its_edits(shop: MemoryDeployment, finding: str) -> None:
    public = shop.drift(Policy=PUBLIC)
    assert Browser().open("/").follow("critical").edit_ids == [public]


def test_author_leads_to_their_open_and_ended_edits_in_all_stacks(empty: MemoryDeployment) -> None:
    def drift(stack: str, session: str, timeout: int) -> None:
        empty.edit_queue(stack, "ops", session, VisibilityTimeout=timeout)
        empty.scan(stack)

    for stack in ("Blog", "Chat", "Docs", "Shop", "Wiki"):
        empty.watch(stack)
        empty.scan(stack)
    drift("Shop", "ann", 61)
    drift("Blog", "ann", 62)
    drift("Blog", "bob", 30)
    drift("Chat", "bob", 63)
    drift("Chat", "ann", 30)
    drift("Docs", "anna", 64)
    drift("Wiki", "bob", 65)
    browser = Browser()  # As the user ann.
    overview = browser.open("/")
    overview.follow("to 64").press("Preview acceptance", reason="by:ann").press("Accept")
    overview.follow("to 65").press("Request revert", reason="by:ann").press("Approve and revert", reason="ok")
    empty.finish_run()

    edit = overview.follow("to 61")
    for page, link in (
        (overview, "by ann (role ops)"),
        (overview.follow("Shop"), "by ann (role ops)"),
        (browser.open("/history"), "by ann (role ops)"),
        (edit, "By ann (role ops)"),
    ):
        stacks = [text.split()[0] for text in page.follow(link).list_texts(".place .detail")]
        assert stacks == ["Chat", "Blog", "Shop"]
    assert "5 edits found" in browser.open("/history?text=by:ops").text
    assert browser.open("/?text=by:ann").edit_ids == [edit.path.rpartition("/")[2]]


def test_search_of_the_overview_leads_to_the_ended_edits(shop: MemoryDeployment, finding: str) -> None:
    shop.edit_queue(VisibilityTimeout=30)
    shop.scan()
    overview = Browser().open("/").press("Filter", text="timeout")
    assert "1 edit found" in overview.follow("Also search the closed edits").text


def test_stack_lists_the_values_that_were_taken_for_normal_operation(shop: MemoryDeployment) -> None:
    assert "normal operation" not in Browser().open("/").follow("Shop").text
    (key,) = (key for key in shop.account.objects if key.startswith("findings/"))
    history = json.loads(shop.account.objects[key])
    history["lastScan"]["passedOver"] = ["Workers DesiredCount"]
    shop.account.objects[key] = json.dumps(history).encode()
    notice = Browser().open("/").follow("Shop").read("#passed-over")
    assert notice.startswith("Taken for normal operation")
    assert notice.endswith("Workers DesiredCount")
