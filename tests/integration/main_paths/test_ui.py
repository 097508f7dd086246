"""A person responds to an edit in the UI."""

from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import CALLER
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment, empty, finding, shop

__all__ = ["empty", "finding", "memory_environment", "shop"]


def test_edit_is_reverted_from_the_overview(shop: MemoryDeployment, finding: str) -> None:
    overview = Browser().open("/")
    plan = overview.follow("from 30 to 60").press("Request revert", reason="undo")
    assert plan.list_texts(".values td") == ["VisibilityTimeout", "60", "30"]
    plan.press("Approve and revert", reason="fine")
    assert overview.reload().edit_ids == [finding]

    shop.finish_run()
    assert shop.account.get("Shop", "Queue")["VisibilityTimeout"] == "30"
    assert "reverted and verified" in plan.reload().text
    assert overview.reload().edit_ids == []


def test_only_the_value_that_was_seen_is_accepted(shop: MemoryDeployment, finding: str) -> None:
    page = Browser().open_edit(finding)
    shop.drift(role="ops", VisibilityTimeout=90)
    page = page.press("Preview acceptance", reason="tuned")
    assert page.headline == "Review it again"
    page = page.press("Preview acceptance").press("Accept")
    assert f"Accepted by {CALLER}" in page.text
    assert page.follow("Overview").edit_ids == []
