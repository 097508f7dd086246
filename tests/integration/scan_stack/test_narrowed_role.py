"""A scanner whose role `resource_types` has narrowed says which type to add."""

import pytest

from tests.support.memory.fixtures import memory_environment
from tests.support.memory.listed_stacks import ListedStacks
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.one_thread import one_thread
from tests.support.memory.tool_estate import build_log_group, build_queue

__all__ = ["memory_environment", "one_thread"]

NARROWED = "DRIFTWARDEN_HAS_RESOURCE_TYPES"
ADVICE = (
    """add "AWS::SQS::Queue" to the stack's `resource_types` in watched-stacks.toml, """
    "then run `driftwarden deploy`"
)
DENIED = (
    f"User: arn:aws:sts::{ACCOUNT}:assumed-role/Driftwarden-ScanShopRole1A2B3C4D-AbCdEfGhIjKl/"
    "Driftwarden-ScanShopFunction5E6F7A8B-MnOpQrStUvWx is not authorized to perform: {action} on resource: "
    f"arn:aws:sqs:us-east-1:{ACCOUNT}:orders {{cause}}"
)
READ = "sqs:getqueueattributes"
NOT_GRANTED = DENIED.format(action=READ, cause=f"because no identity-based policy allows the {READ} action")


@pytest.fixture
def stacks(monkeypatch: pytest.MonkeyPatch) -> ListedStacks:
    """The stack Shop, which has just gained its first queue."""
    listed = ListedStacks(monkeypatch, [])
    monkeypatch.setenv("DRIFTWARDEN_DEPLOYED", "true")
    listed.account.deploy("Shop", Logs=build_log_group("/shop"))
    assert listed.scan("Shop") == []
    listed.account.deploy("Shop", Logs=build_log_group("/shop"), Queue=build_queue("orders"))
    return listed


def scan_denied(stacks: ListedStacks, message: str) -> list[str]:
    """Return the text of each alert of two scans that may not read queues."""
    stacks.faults["sqs", "GetQueueAttributes"] = build_client_error("AccessDenied", message=message)
    alerts = stacks.scan("Shop") + stacks.scan("Shop")
    return [" ".join(alert["text"].split()) for alert in alerts]


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        (NOT_GRANTED, f"To scan this type, {ADVICE}."),
        ("Forbidden", f"Unless it is listed already, {ADVICE}."),
    ],
    ids=["named", "unnamed"],
)
def test_alert_says_to_add_the_type(
    stacks: ListedStacks, monkeypatch: pytest.MonkeyPatch, message: str, expected: str
) -> None:
    monkeypatch.setenv(NARROWED, "true")
    (text,) = scan_denied(stacks, message)
    assert expected in text
    assert "extra_read_actions" not in text


@pytest.mark.parametrize(
    ("action", "cause"),
    [
        (READ, "with an explicit deny in a resource-based policy"),
        (READ, "with an explicit deny in an identity-based policy"),
        (READ, "because no permissions boundary allows it"),
        ("kms:DescribeKey", "because no identity-based policy allows it"),
    ],
)
def test_other_denial_is_not_blamed_on_the_types(
    stacks: ListedStacks, monkeypatch: pytest.MonkeyPatch, action: str, cause: str
) -> None:
    monkeypatch.setenv(NARROWED, "true")
    (text,) = scan_denied(stacks, DENIED.format(action=action, cause=cause))
    assert "resource_types" not in text


def test_new_advice_does_not_repeat_the_alert(stacks: ListedStacks, monkeypatch: pytest.MonkeyPatch) -> None:
    (text,) = scan_denied(stacks, NOT_GRANTED)
    assert ("extra_read_actions" in text, "resource_types" in text) == (True, False)
    monkeypatch.setenv(NARROWED, "true")
    assert scan_denied(stacks, NOT_GRANTED) == []
