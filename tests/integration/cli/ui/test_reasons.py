"""A reason is shown as it was typed, and one that is too long gets a plain sentence."""

import pytest

from tests.support.ui.browser import Browser, open_every_page
from tests.support.ui.deployment import MemoryDeployment

REASON = 'see "INC 7" in C:\\logs'


def test_reason_with_quotes_is_shown_as_typed(shop: MemoryDeployment, finding: str) -> None:
    browser = Browser()
    browser.open_edit(finding).press("Request revert", reason=REASON).press("Reject", reason=REASON)
    shop.finish_run("rejected")
    shop.scan()
    pages = open_every_page(browser)
    browser.open_edit(finding).press("Preview acceptance", reason=REASON).press("Accept")
    pages += open_every_page(browser)
    shown = [page for page in pages if "INC 7" in page.text]
    assert {page.path.split("/")[1] for page in shown} >= {"edits", "history", "plans", "not-watched"}
    for page in shown:
        assert page.text.count("INC 7") == page.text.count(REASON), page.text


@pytest.mark.parametrize(
    "button",
    [
        "Request revert",
        "Preview acceptance",
        "Preview rule",
        "Approve and revert",
        "Reject",
        "Cancel request",
    ],
)
def test_long_reason_is_refused_and_kept(shop: MemoryDeployment, finding: str, button: str) -> None:
    page = Browser().open_edit(finding)
    if button not in page.buttons:
        page = page.press("Request revert", reason="undo")
    shop.requests.clear()
    refused = page.press(button, reason="x" * 2_001)
    assert "The reason has 2,001 characters, and the limit is 2,000." in refused.read(".message")
    assert refused.get_fields(button)["reason"] == ["x" * 2_001]
    assert shop.list_writes() == []
    assert page.press(button, reason="x" * 2_000).status == 200


@pytest.mark.parametrize(("length", "sentence"), [(600_000, "has 600,000 characters"), (2**20, "too large")])
def test_large_form_gets_its_page_with_a_sentence(
    shop: MemoryDeployment, finding: str, length: int, sentence: str
) -> None:
    selection = Browser().open(f"/selection?id={finding}&to=accept")
    refused = selection.press("Preview acceptance", reason="x" * length)
    assert sentence in refused.read(".message")
    assert refused.buttons == selection.buttons
    assert shop.list_writes() == []


def test_request_for_too_many_findings_is_refused(
    shop: MemoryDeployment, finding: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("driftwarden.core.limits.MAX_REQUEST_IDS", 0)
    refused = Browser().open_edit(finding).press("Request revert", reason="undo")
    assert "and the limit is 0" in refused.read(".message")
    assert shop.list_writes() == []
