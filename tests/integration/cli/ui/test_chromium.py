"""The forms in a real browser, which restores and checks their fields."""

from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.support.e2e.ui import BROWSER, launch_browser
from tests.support.reports.sample_pages import render_sample_pages
from tests.support.ui.chromium import open_in_chromium
from tests.support.ui.deployment import MemoryDeployment

pytestmark = [pytest.mark.slow, pytest.mark.skipif(BROWSER is None, reason="Chromium is not installed")]


def search(page: Page, text: str, level: str) -> None:
    page.get_by_role("searchbox").fill(text)
    page.get_by_label("Severity", exact=True).select_option(level)
    with page.expect_navigation():
        page.get_by_role("button", name="Filter").click()


@pytest.mark.usefixtures("finding")
@pytest.mark.parametrize("caches_pages", [False, True])
def test_form_matches_the_results_after_back(caches_pages: bool) -> None:
    with open_in_chromium(caches_pages=caches_pages) as page:
        root = page.url
        for path in ("", "history"):
            page.goto(root + path)
            search(page, "timeout", "medium")
            search(page, "nothing", "high")
            page.evaluate("history.back()")
            expect(page.get_by_text("from 30 to 60").first).to_be_visible(timeout=120_000)
            page.wait_for_function("() => document.readyState === 'complete'")
            page.evaluate("new Promise(resolve => setTimeout(resolve))")  # Fields are restored after `load`.
            assert page.get_by_role("searchbox").input_value() == "timeout"
            assert page.get_by_label("Severity", exact=True).input_value() == "medium"
        download = page.get_by_role("link", name="Download CSV").get_attribute("href")
        assert "text=timeout&level=medium" in str(download)


def test_stored_page_has_no_words_above_unfiltered_rows_after_back(tmp_path: Path) -> None:
    stored = tmp_path / "status.html"
    stored.write_text(next(iter(render_sample_pages().values())), encoding="utf-8")
    with launch_browser() as browser:
        page = browser.new_page()
        page.goto(stored.as_uri())
        page.get_by_role("searchbox").fill("orders")
        assert page.locator(".unmatched").count() > 0
        page.goto("about:blank")
        page.go_back()
        page.evaluate("new Promise(resolve => setTimeout(resolve))")
        assert (page.get_by_role("searchbox").input_value(), page.locator(".unmatched").count()) == ("", 0)


def test_pasted_reason_past_every_limit_is_kept_and_not_sent(shop: MemoryDeployment, finding: str) -> None:
    with open_in_chromium() as page:
        page.get_by_role("link", name="from 30 to 60").click()
        reason = page.get_by_label("Reason, for the approvers")
        button = page.get_by_role("button", name="Request revert")
        reason.fill("a log line " * 100_000)
        button.click()
        assert reason.evaluate("field => [field.value.length, field.validationMessage]") == [
            1_100_000,
            "The reason has 1,099,999 characters, and the limit is 2,000. Shorten it, or link to a ticket.",
        ]
        assert shop.list_writes() == []

        reason.fill("ok" + "\N{ROCKET}" * 1_998)
        with page.expect_navigation():
            button.click()
        assert page.locator(".message h2").inner_text() == "Revert requested"


@pytest.mark.usefixtures("finding")
@pytest.mark.parametrize("caches_pages", [False, True])
def test_back_after_an_acceptance_shows_the_edit(shop: MemoryDeployment, caches_pages: bool) -> None:
    with open_in_chromium(caches_pages=caches_pages) as page:
        page.get_by_role("link", name="from 30 to 60").click()
        page.get_by_role("complementary").get_by_text("Accept", exact=True).click()
        page.get_by_label("Why is the value correct?").fill("tuned")
        page.get_by_role("button", name="Preview acceptance").click()
        page.get_by_role("button", name="Accept", exact=True).click()
        expect(page.locator(".message h2")).to_have_text("Accepted", timeout=120_000)
        writes = shop.list_writes()

        page.evaluate("history.back()")
        expect(page.locator(".message")).to_have_count(0, timeout=120_000)
        expect(page.get_by_role("button", name="Withdraw the acceptance")).to_be_visible(timeout=120_000)
        assert shop.list_writes() == writes
