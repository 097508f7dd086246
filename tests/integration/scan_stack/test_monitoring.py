"""Alerts that nobody can receive, and the heartbeat."""

from collections.abc import Callable
from email.message import Message
from http.client import InvalidURL
from typing import Any
from unittest.mock import Mock
from urllib.error import HTTPError, URLError

import boto3
import pytest

from driftwarden.core.errors import StateNotFound
from driftwarden.notifications.publish import sns
from tests.support.handlers.scan_results import CLEAN, DRIFTED
from tests.support.handlers.scanner import HEARTBEAT_URL, ScannerHarness
from tests.support.memory.memory_aws import build_client_error

Factory = Callable[..., None]
METRIC = "AlertsWithoutSubscriber"


def test_an_alert_stays_due_until_someone_subscribes(
    harness: ScannerHarness, event: dict[str, Any], stub_scan: Factory
) -> None:
    stub_scan(DRIFTED)
    harness.unsubscribe()
    for number in (1, 2):
        response = harness.invoke(event, request_id=f"scan-{number}")
        assert (response["alerted"], harness.count_metric(METRIC)) == (False, number)
        assert "no confirmed subscriber" in response["problems"][0]
        assert "the confirmation email into the SNS console" in response["problems"][0]
    harness.subscribe()
    assert harness.invoke(event, request_id="scan-3")["problems"] == []
    (alert,) = harness.alerts()
    assert alert["MessageAttributes"]["change"]["Value"] == "new"
    harness.invoke(event, request_id="scan-4")
    assert harness.alerts() == []


def test_an_unconfirmed_subscription_receives_no_alert(
    harness: ScannerHarness, event: dict[str, Any], stub_scan: Factory, monkeypatch: pytest.MonkeyPatch
) -> None:
    stub_scan(DRIFTED)
    monkeypatch.setattr(sns, "iter_subscriptions", lambda *_: [{"SubscriptionArn": "PendingConfirmation"}])
    assert not harness.invoke(event)["alerted"]


def test_an_owner_topic_needs_its_own_subscriber(
    harness: ScannerHarness, event: dict[str, Any], stub_scan: Factory, monkeypatch: pytest.MonkeyPatch
) -> None:
    stub_scan(DRIFTED)
    boto3.client("sns").create_topic(Name="alerts-shop")
    monkeypatch.setenv("OWNER_TOPICS", "alerts-")
    assert "alerts-shop has no confirmed" in harness.invoke(event | {"owner": "shop"})["problems"][0]


def test_the_alert_is_published_but_stays_due_if_the_subscribers_cannot_be_listed(
    harness: ScannerHarness, event: dict[str, Any], stub_scan: Factory, monkeypatch: pytest.MonkeyPatch
) -> None:
    stub_scan(DRIFTED)
    error = build_client_error("InternalError", "ListSubscriptionsByTopic")
    with monkeypatch.context() as patch:
        patch.setattr(sns, "iter_subscriptions", Mock(side_effect=error))
        response = harness.invoke(event)
    assert (response["alerted"], len(harness.alerts()), harness.count_metric(METRIC)) == (False, 1, 1)
    assert "could not list the subscribers" in response["problems"][0]
    assert [harness.invoke(event)["alerted"] for _ in range(2)] == [True, False]


def test_a_denied_listing_of_subscribers_does_not_repeat_the_alert(
    harness: ScannerHarness, event: dict[str, Any], stub_scan: Factory, monkeypatch: pytest.MonkeyPatch
) -> None:
    stub_scan(DRIFTED)
    denial = build_client_error("AuthorizationError", "ListSubscriptionsByTopic")
    monkeypatch.setattr(sns, "iter_subscriptions", Mock(side_effect=denial))
    assert [harness.invoke(event)["alerted"] for _ in range(2)] == [True, False]


@pytest.mark.parametrize("has_channel", [True, False])
def test_a_chat_channel_counts_as_a_subscriber(
    harness: ScannerHarness,
    event: dict[str, Any],
    stub_scan: Factory,
    monkeypatch: pytest.MonkeyPatch,
    has_channel: bool,
) -> None:
    stub_scan(DRIFTED)
    harness.unsubscribe()
    chat = boto3.client("sns").create_topic(Name="chat")["TopicArn"]
    if has_channel:
        boto3.client("sns").subscribe(TopicArn=chat, Protocol="sms", Endpoint="+15555550100")
    monkeypatch.setenv("CHAT_TOPIC_ARN", chat)
    first, second = (harness.invoke(event, request_id=name) for name in ("first", "second"))
    assert (first["alerted"], second["alerted"]) == (has_channel, False)
    assert bool(second["problems"]) != has_channel


def test_a_chat_topic_needs_no_channel(
    harness: ScannerHarness, event: dict[str, Any], stub_scan: Factory, monkeypatch: pytest.MonkeyPatch
) -> None:
    stub_scan(DRIFTED)
    monkeypatch.setenv("CHAT_TOPIC_ARN", boto3.client("sns").create_topic(Name="chat")["TopicArn"])
    assert harness.invoke(event)["problems"] == []
    # The next delivery would announce that chat failed.
    harness.invoke(event, request_id="request-2")
    assert (len(harness.alerts()), harness.count_metric(METRIC)) == (1, 0)


def test_only_a_completed_scheduled_scan_sends_a_heartbeat(
    harness: ScannerHarness, event: dict[str, Any], stub_scan: Factory, heartbeats: Mock
) -> None:
    stub_scan(CLEAN)
    harness.invoke({key: value for key, value in event.items() if key != "scheduledTime"})
    harness.invoke(event | {"touched": [{"logicalId": "Bucket", "at": event["scheduledTime"]}]})
    stub_scan(error=StateNotFound("There is no state."))
    assert "failed" in harness.invoke(event | {"stack": "Missing"})
    stub_scan(DRIFTED)
    harness.unsubscribe()
    harness.invoke(event, request_id="undelivered")
    heartbeats.assert_not_called()
    harness.subscribe()
    harness.invoke(event, request_id="delivered")
    assert [call.args for call in heartbeats.call_args_list] == [(HEARTBEAT_URL,)]


@pytest.mark.parametrize(
    "error",
    [
        HTTPError(HEARTBEAT_URL, 404, HEARTBEAT_URL, Message(), None),
        URLError(HEARTBEAT_URL),
        InvalidURL(HEARTBEAT_URL),
    ],
    ids=["status", "connection", "url"],
)
def test_a_failed_heartbeat_is_logged_without_its_url(
    harness: ScannerHarness, event: dict[str, Any], stub_scan: Factory, heartbeats: Mock, error: Exception
) -> None:
    stub_scan(CLEAN)
    heartbeats.side_effect = error
    response = harness.invoke(event)
    assert "The heartbeat failed" in harness.log()
    assert "planted" not in f"{response}{harness.log()}{harness.printed()}"
