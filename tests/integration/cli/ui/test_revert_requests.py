"""A request for a revert applies only to the values that the page showed."""

import json
import time

import pytest

from driftwarden.core.errors import UsageError
from driftwarden.scan.snapshots.reader import SnapshotReader
from runtime.gate_events import FindingsRequest, parse_input
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.memory_aws import build_client_error
from tests.support.ui.browser import Browser, Page
from tests.support.ui.deployment import MemoryDeployment

FIRST, SECOND = "Blue7-Harbor-Quartz-91", "Green4-Meadow-Slate-27"
NOT_COMPARED = "may have changed since you saw it"


def build_policy(*names: str) -> str:
    statement = {"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": names}
    return json.dumps({"Statement": [statement]})


def build_masked_policy(secret: str) -> str:
    return build_policy(f"password={secret}")


def request_revert(finding: str) -> Page:
    return Browser().open_edit(finding).press("Request revert", reason="undo")


def assert_refused(deployment: MemoryDeployment, page: Page) -> None:
    assert (page.status, page.headline) == (409, "Review it again")
    assert [key for key in deployment.account.objects if key.startswith(("plans/", "approvals/"))] == []


@pytest.mark.parametrize("source", ["cloudformation", "cdkd"])
@pytest.mark.parametrize(
    ("name", "seen", "live"),
    [
        ("VisibilityTimeout", 60, 77),
        ("DelaySeconds", 5, 6),
        ("Policy", build_policy("a " * 3000), build_policy("a " * 3000 + "b")),
        ("Policy", build_masked_policy(FIRST), build_masked_policy(SECOND)),
    ],
    ids=["declared", "undeclared", "long", "masked"],
)
def test_value_that_changed_after_the_last_scan_needs_another_review(
    empty: MemoryDeployment, source: str, name: str, seen: str, live: str
) -> None:
    empty.watch(source=source)
    empty.scan()
    finding = empty.drift(**{name: seen})
    empty.edit_queue(**{name: live})
    refused = request_revert(finding)
    assert_refused(empty, refused)

    requested = refused.press("Request revert")
    assert requested.headline == "Revert requested"
    assert NOT_COMPARED not in requested.text
    assert empty.list_writes() == ["StartExecution", "Invoke", "StartExecution"]
    outputs = str([empty.gate.states.executions, empty.account.objects, refused.html, requested.html])
    assert FIRST not in outputs
    assert SECOND not in outputs


def test_refusal_shows_the_new_value(shop: MemoryDeployment, finding: str) -> None:
    shop.edit_queue(VisibilityTimeout=77)
    assert "VisibilityTimeout 30 77" in request_revert(finding).read(".values")


def test_value_that_was_set_back_is_shown_as_ended(shop: MemoryDeployment, finding: str) -> None:
    shop.edit_queue(VisibilityTimeout=30)
    refused = request_revert(finding)
    assert_refused(shop, refused)
    assert "Request revert" not in refused.buttons


@pytest.mark.parametrize("code", ["AccessDeniedException", "ServiceException"])
def test_changed_value_is_refused_without_a_scan(shop: MemoryDeployment, finding: str, code: str) -> None:
    shop.fail_with(build_client_error(code), "Invoke")
    shop.edit_queue(VisibilityTimeout=77)
    refused = request_revert(finding)
    assert (refused.status, shop.gate.last_plan) == (409, {})
    assert "Review the finding again after the next scan" in refused.text
    assert refused.get_fields("Request revert")["reason"] == ["undo"]


def test_unchanged_snapshot_finding_is_requested(empty: MemoryDeployment) -> None:
    empty.watch()
    empty.edit_queue(SqsManagedSseEnabled="true")
    empty.scan()
    requested = request_revert(empty.drift(role="ops", SqsManagedSseEnabled="false"))
    assert requested.headline == "Revert requested"
    assert "snapshot" in requested.text
    assert "role ops" in requested.text
    assert NOT_COMPARED not in requested.text


@pytest.mark.parametrize(("live", "headline"), [(FIRST, "Revert requested"), (SECOND, "Review it again")])
def test_value_that_only_the_scanner_masked_is_compared(
    empty: MemoryDeployment, live: str, headline: str
) -> None:
    empty.watch(source="cdkd")
    empty.scan()
    finding = empty.drift(Policy=build_policy("a"))
    key = "cdkd/Shop/us-east-1/lock.json"
    now = int(time.time() * 1000)
    lock = {"owner": "ci", "operation": "deploy", "timestamp": now, "expiresAt": now + 600_000}
    empty.account.objects[key] = json.dumps(lock).encode()
    empty.edit_queue(Policy=build_policy(FIRST))
    empty.scan()
    del empty.account.objects[key]
    empty.edit_queue(Policy=build_policy(live))

    page = Browser().open_edit(finding)
    assert "***" in page.text
    result = page.press("Request revert", reason="undo")
    assert result.headline == headline
    assert NOT_COMPARED not in result.text


def test_request_cannot_bind_only_some_of_its_findings() -> None:
    ids = [f"{'0' * 12}-{digit * 24}" for digit in "12"]
    given = {"findings": ids, "seenValues": {ids[0]: {}}, "reason": "undo"}
    with pytest.raises(UsageError, match="same ids"):
        parse_input(FindingsRequest, given, "a request")


def test_order_of_a_list_is_no_change(shop: MemoryDeployment) -> None:
    finding = shop.drift(Policy=build_policy("a", "b"))
    shop.edit_queue(Policy=build_policy("b", "a"))
    assert request_revert(finding).headline == "Revert requested"


def test_masked_value_is_named_if_the_planner_has_no_key(
    shop: MemoryDeployment, monkeypatch: pytest.MonkeyPatch
) -> None:
    finding = shop.drift(Policy=build_masked_policy(FIRST))
    monkeypatch.setattr(SnapshotReader, "_load_key", lambda *_: None)
    requested = request_revert(finding)
    assert requested.headline == "Revert requested"
    assert f"Queue:QueuePolicy {NOT_COMPARED}" in requested.text


def test_plan_names_the_author_of_a_masked_value_only_as_possible(shop: MemoryDeployment) -> None:
    finding = shop.drift(role="ops", Policy=build_masked_policy(FIRST))
    assert "possibly" not in Browser().open_edit(finding).text.lower()
    shop.edit_queue(Policy=build_masked_policy(SECOND))
    invoke_cli_without_capsys("revert", "request", finding, "--reason", "undo")
    assert "Possibly by" in Browser().open(f"/plans/{shop.gate.last_plan['planId']}").text
