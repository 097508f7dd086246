"""The status page that the daily function writes."""

from __future__ import annotations

import json
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.errors import PublishError
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.watched_stack import HISTORY, WatchedStack
from tests.support.notifications.digests import run_digest

PAGE = "pages/status.html"


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    stack = WatchedStack(monkeypatch)
    stack.live["Ssh"] = 1
    stack.scan()
    return stack


def write_page(shop: WatchedStack, *names: str, **variables: Any) -> str:
    settings = {"stacks": [f"{ACCOUNT}/us-east-1/{name}" for name in names], "owners": []}
    run_digest(shop, DIGEST_SETTINGS=json.dumps(settings), **variables)
    return shop.objects[PAGE].decode()


def test_shows_the_listed_stacks_from_their_histories_alone(
    shop: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    call = Mock(wraps=shop.call)
    monkeypatch.setattr(shop, "call", call)
    page = write_page(shop, "Shop", "Billing")
    assert "port 22 is open to the internet" in page
    assert "Written <time" in page
    assert f"Billing in us-east-1 of account {ACCOUNT}: The stack has no scan report yet." in page
    reads = [item.args[1] for item in call.call_args_list if item.args[0] in ("GetObject", "ListObjectsV2")]
    assert {(read.get("Key") or read["Prefix"]).split("/")[0] for read in reads} == {"digest", "findings"}


def test_is_written_even_if_no_digest_is_due(shop: WatchedStack) -> None:
    run_digest(shop)
    shop.live["Ssh"] = 0
    shop.scan()
    assert not run_digest(shop)
    assert b"No open findings in 1 stack." in shop.objects[PAGE]


def test_links_to_a_fleet_and_does_not_call_it_clean(shop: WatchedStack) -> None:
    page = write_page(shop, DIGEST_FLEETS='["all"]')
    assert 'fleets%2Fall%2Flatest.html">all</a>' in page
    assert not [text for text in ("port 22", "No open findings", "<b>0</b>", "No stack") if text in page]


@pytest.mark.parametrize("key", [HISTORY, HISTORY.replace("Shop", "Shop~Child")])
def test_unreadable_history_is_named_and_not_quoted(shop: WatchedStack, key: str) -> None:
    shop.objects[key] = b'{"planted-secret'
    page = write_page(shop, "Shop")
    assert "1 stack without a current scan" in page
    assert "planted-secret" not in page


def test_failed_write_neither_stops_nor_repeats_the_digest(shop: WatchedStack) -> None:
    shop.messages.clear()
    shop.fault = f"PutObject {PAGE}"
    with pytest.raises(PublishError, match=PAGE):
        run_digest(shop)
    assert len(shop.messages) == 1
    shop.fault = ""
    assert not run_digest(shop)
    assert PAGE in shop.objects


def test_page_that_cannot_be_rendered_says_so(shop: WatchedStack, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("send_digest.status_page.render_fleet_page", Mock(side_effect=TypeError))
    assert "could not be rendered" in write_page(shop, "Shop")
