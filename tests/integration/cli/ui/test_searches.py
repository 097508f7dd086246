"""That a filtered list has exactly what it says, and helps with a search that cannot work."""

import csv
import io
from datetime import timedelta

import pytest

from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.shops import PUBLIC
from tests.support.memory.tool_estate import build_queue
from tests.support.ui.browser import Browser, Page
from tests.support.ui.deployment import MemoryDeployment


def download(page: Page, column: str) -> list[str]:
    text = page.follow("Download CSV").html.removeprefix("\ufeff")
    return [row[column] for row in csv.DictReader(io.StringIO(text))]


def drift_stacks(deployment: MemoryDeployment, *names: str) -> list[str]:
    """Make the same edit in each stack, with a role of its name."""
    ids = []
    for name in names:
        deployment.watch(name)
        deployment.scan(name)
        ids.append(deployment.drift(name, role=name.lower(), VisibilityTimeout=60))
    return ids


def test_search_has_one_row_for_each_match_of_a_shared_edit(empty: MemoryDeployment) -> None:
    ids = drift_stacks(empty, "Logistics", "LogisticsEu", "Blog", "Wiki")
    page = Browser().open("/").press("Filter", text="logistics")
    assert "matches 2 of 4 edits" in page.text
    assert sorted(page.edit_ids) == sorted(ids[:2])
    assert "blog" not in page.text.lower()


def test_count_of_a_severity_is_the_number_of_its_rows(empty: MemoryDeployment) -> None:
    *others, accepted = drift_stacks(empty, "Blog", "Chat", "Docs", "Wiki")
    browser = Browser()
    browser.open_edit(accepted).press("Preview acceptance", reason="tuned").press("Accept")
    # The counts are those of all stacks, whatever the search.
    for overview in (browser.open("/"), browser.open("/?text=blog")):
        assert overview.read(".counts .medium") == "3 medium"
        page = overview.follow("medium")
        assert sorted(page.edit_ids) == sorted(others)
        assert "matches 3 of 3 open edits." in page.text
        assert "It leaves out 1 accepted or ignored edit." in page.text
    assert accepted in page.follow("1 accepted or ignored edit").edit_ids


def test_history_of_a_stack_has_no_other_stack(empty: MemoryDeployment) -> None:
    orders, staging = drift_stacks(empty, "Orders", "Orders-staging")
    (key,) = (key for key in empty.account.objects if key.startswith("events/") and "staging" in key)
    empty.account.objects[key] += b"not an event\n"
    history = Browser().open_edit(orders).follow("Orders").follow("History of this stack")
    for page in (history, history.press("Filter", text="timeout"), history.follow("Refresh")):
        assert "1 edit found in Orders (123456789012, us-east-1)" in page.text
        assert (page.edit_ids, download(page, "stack")) == ([orders], ["Orders"])
    assert history.press("Filter", stack=[]).edit_ids == [staging, orders]


def test_history_of_a_stack_has_no_older_edit_of_another(empty: MemoryDeployment) -> None:
    orders, _ = drift_stacks(empty, "Orders", "Orders-staging")
    for key in [key for key in empty.account.objects if key.startswith("events/")]:
        del empty.account.objects[key]
    assert Browser().open_edit(orders).follow("Orders").follow("History of this stack").edit_ids == [orders]


def test_closed_edit_links_to_its_page(shop: MemoryDeployment, finding: str) -> None:
    shop.edit_queue(VisibilityTimeout=30)
    shop.scan()
    browser = Browser()
    for page in (browser.open("/history"), browser.open("/").follow("Shop")):
        assert page.follow("Open the edit").read(".tags .pill") == "ended"

    shop.drift(VisibilityTimeout=90)
    history = browser.open("/history?refresh=1")
    assert history.list_texts(".body a[href*='/edits/']") == [
        "Open the edit",
        "Open the later edit of this value",
    ]


@pytest.mark.parametrize("is_deleted", [False, True])
def test_edit_that_scans_no_longer_track_has_a_page(
    shop: MemoryDeployment, finding: str, is_deleted: bool
) -> None:
    shop.edit_queue(VisibilityTimeout=30)
    shop.scan()
    clock.advance(timedelta(days=100))
    if is_deleted:
        del shop.account.api.stacks["Shop"]
    shop.scan()
    page = Browser().open("/history?text=timeout").follow("Open the edit")
    assert (page.status, page.path, page.read(".body a[href*=edits]")) == (200, f"/edits/{finding}", "")
    assert "Scans no longer track this edit" in page.text
    assert "role ops" in page.read("details[open] .timeline")


@pytest.mark.parametrize("path", ["/", "/history"])
def test_search_in_other_words_has_a_result_or_a_hint(shop: MemoryDeployment, path: str) -> None:
    shop.edit_queue("Shop", "ops", "alice", VisibilityTimeout=60)
    timeout = shop.scan()[-1]["findings"][0]["id"]
    public = shop.drift(Policy=PUBLIC)
    page = Browser().open(path)
    for text, ids in (("by alice", [timeout]), ("By:Alice,", [timeout]), ("CRITICAL", [public])):
        found = page.press("Filter", text=text)
        assert (found.edit_ids, found.read(".hint")) == (ids, "")
    for text in ("by:ali", "by:alicia"):
        missed = page.press("Filter", text=text)
        assert missed.edit_ids == []
        assert missed.read(".hint").endswith("whole name of a person or a role. Try by:alice.")
    assert '"bob"' in page.press("Filter", text="by:alice by:bob").read(".hint")
    assert "must match every word" in page.press("Filter", text="who did this").read(".hint")


def test_command_gives_the_hint_too(finding: str) -> None:
    assert "Try by:ops." in " ".join(invoke_cli_without_capsys("history", "--search", "by:op").err.split())


def test_reversed_dates_keep_the_form(finding: str) -> None:
    history = Browser().open("/").follow("Shop").follow("History of this stack")
    page = history.press("Filter", text="timeout", since="2027-01-02", until="2026-12-01")
    assert (page.status, page.headline) == (400, "Check the dates")
    fields = page.get_fields("Filter")
    assert (fields["text"], fields["since"], fields["until"]) == (["timeout"], ["2027-01-02"], ["2026-12-01"])
    assert "1 edit found in Shop" in page.press("Filter", since="2026-12-01", until="2027-01-02").text


def test_page_says_that_the_file_has_older_live_edits(shop: MemoryDeployment, finding: str) -> None:
    clock.advance(timedelta(days=40))
    recent = shop.drift(Policy=PUBLIC)
    page = Browser().open("/history")
    assert "1 edit with an event in the last 30 days" in page.read(".result")
    assert "live at any time since 2027-01-10 (UTC), so it also has older edits" in page.read(".result")
    assert download(page, "findingIds") == [recent, finding]
    assert "live at any time on those days (UTC)" in page.press("Filter", since="2027-02-01").read(".result")


def test_corrupt_history_is_named_and_makes_no_edit_new(shop: MemoryDeployment, finding: str) -> None:
    clock.advance(timedelta(days=5))
    shop.scan()
    shop.account.objects |= {key: b"{hunter2" for key in shop.account.objects if key.startswith("findings/")}
    overview = Browser().open("/")
    assert (overview.edit_ids, overview.read(".row time")) == ([finding], "found 5d ago")
    for text in (
        overview.read(".notice.warning summary"),
        overview.follow("Shop").read(".notice.warning"),
        " ".join(invoke_cli_without_capsys("status").out.split()),
    ):
        assert "the record of earlier findings is corrupt" in text
        assert "hunter2" not in text
    assert "corrupt" not in overview.follow("Shop").press("Scan now").text


@pytest.mark.parametrize(("timeout", "age"), [(60, "found 5d ago"), (90, "found just now")])
def test_scan_that_replaces_a_corrupt_history_keeps_the_age_of_an_unchanged_edit(
    shop: MemoryDeployment, timeout: int, age: str
) -> None:
    shop.drift(VisibilityTimeout=60)
    clock.advance(timedelta(days=5))
    shop.scan()
    shop.account.objects |= {key: b"{" for key in shop.account.objects if key.startswith("findings/")}
    shop.edit_queue(VisibilityTimeout=timeout)
    [alert] = shop.scan()
    assert ("is being replaced" in alert["text"], len(alert["findings"])) == (True, 1)

    assert shop.scan() == []
    assert Browser().open("/").read(".row time") == age


def test_by_and_a_name_finds_the_edits_of_that_person(shop: MemoryDeployment, finding: str) -> None:
    Browser().open_edit(finding).press("Preview acceptance", reason="tuned").press("Accept")
    shop.edit_queue("Shop", "ops", "ann", DelaySeconds=5)
    own = shop.scan()[-1]["findings"][0]["id"]
    history = Browser().open("/history")
    for text, ids in (("by ann", [own]), ("accepted by ann", [finding]), ("timeout by role ops", [finding])):
        assert history.press("Filter", text=text).edit_ids == ids


@pytest.mark.parametrize("path", ["/", "/history"])
@pytest.mark.usefixtures("finding")
def test_unknown_author_can_be_searched_for(shop: MemoryDeployment, path: str) -> None:
    unknown = shop.drift(DelaySeconds=5)
    page = Browser().open(path).press("Filter", text="by:unknown")
    assert (page.edit_ids, page.read(".hint")) == ([unknown], "")


def test_closed_edit_is_found_by_both_names_of_a_replaced_resource(shop: MemoryDeployment) -> None:
    shop.drift(VisibilityTimeout=60)
    shop.account.deploy("Shop", Queue=build_queue("successor"))
    for timeout in (60, 30):
        shop.edit_queue("successor", VisibilityTimeout=timeout)
        shop.scan()
    for name in ("successor", f"{ACCOUNT}/Shop"):
        assert "Found 1 edit" in invoke_cli_without_capsys("history", "--search", name).output
