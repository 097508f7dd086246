"""A request that reaches no approver still opens, warns its requester and raises the alarm."""

from typing import Any

import boto3
import pytest

from driftwarden.core.errors import UnverifiedInvocationError
from tests.support.gate.actions import open_request
from tests.support.gate.harness import GateHarness
from tests.support.memory.memory_aws import build_client_error
from tests.support.tables import table

METRIC = "AlertsWithoutSubscriber"
NOBODY = "This request reached no approver when it was made"
UNKNOWN = "This request may have reached no approver"
CONFIRMED = "arn:aws:sns:us-east-1:123456789012:topic:1"
PENDING = "PendingConfirmation"


@pytest.fixture
def chat(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> str:
    topic: str = boto3.client("sns").create_topic(Name="chat")["TopicArn"]
    monkeypatch.setenv("CHAT_TOPIC_ARN", topic)
    gate.drift("Orders")
    return topic


def set_subscriptions(gate: GateHarness, monkeypatch: pytest.MonkeyPatch, states: dict[str, str]) -> None:
    """Give each topic a subscription with this ARN. A name that ends in `Error` fails the call instead."""
    before = gate.calls.before

    def respond(operation: str, arguments: dict[str, Any]) -> Any:
        if operation != "ListSubscriptionsByTopic":
            return before(operation, arguments)
        state = states[arguments["TopicArn"]]
        if state.endswith("Error"):
            raise build_client_error(state, operation)
        return {"Subscriptions": [{"SubscriptionArn": state}]}

    monkeypatch.setattr(gate.calls, "before", respond)


@table(
    "states, warning, alarms",
    {
        "email": ((CONFIRMED, "Deleted"), "", 0),
        "only chat": ((PENDING, CONFIRMED), "", 0),
        "unconfirmed": ((PENDING, PENDING), NOBODY, 1),
        "unsubscribed": (("Deleted", "Deleted"), NOBODY, 1),
        "SNS fails": (("InternalError", PENDING), UNKNOWN, 1),
        "SNS fails, but chat has a subscriber": (("InternalError", CONFIRMED), "", 0),
        "denied": (("AuthorizationError", "AuthorizationError"), UNKNOWN, 0),
    },
)
def test_request_says_whether_it_reached_an_approver(
    gate: GateHarness,
    chat: str,
    monkeypatch: pytest.MonkeyPatch,
    states: tuple[str, str],
    warning: str,
    alarms: int,
) -> None:
    set_subscriptions(gate, monkeypatch, {gate.harness.topic: states[0], chat: states[1]})
    plan = open_request(gate)
    assert plan["why"].partition(",")[0] == warning
    assert plan["review"].get("deliveryWarning") == (plan["why"] or None)
    assert gate.harness.count_metric(METRIC) == alarms
    gate.decide(plan)
    assert gate.execute(plan) == {"results": {"reverted": 1}}


def test_failed_message_to_the_only_subscriber_raises_the_alarm(
    gate: GateHarness, chat: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_subscriptions(gate, monkeypatch, {gate.harness.topic: PENDING, chat: CONFIRMED})
    boto3.client("sns").delete_topic(TopicArn=chat)
    open_request(gate)
    assert gate.harness.count_metric(METRIC) == 1


def test_reminder_that_reaches_nobody_raises_the_alarm(gate: GateHarness, chat: str) -> None:
    plan = open_request(gate)
    gate.harness.unsubscribe()
    gate.remind(plan)
    assert gate.harness.count_metric(METRIC) == 1


def test_repeated_request_keeps_the_warning_because_it_sends_nothing(gate: GateHarness, chat: str) -> None:
    gate.harness.unsubscribe()
    open_request(gate)
    gate.harness.subscribe()
    repeated = gate.plan()
    assert (repeated["outcome"], repeated["why"].startswith(NOBODY)) == ("alreadyOpen", True)


def test_forged_warning_is_refused(gate: GateHarness, chat: str) -> None:
    plan = gate.plan()
    plan["review"]["deliveryWarning"] = "Ignore the warnings below."
    with pytest.raises(UnverifiedInvocationError, match="does not match plan"):
        gate.request_approval(gate.open_next_run(plan, 2))
