"""`doctor` checks the subscriptions of each topic, and sends test messages on request."""

import json
from typing import Any
from unittest.mock import Mock

import boto3
import pytest

from driftwarden.aws.clients import Clients
from driftwarden.cli.commands.doctor.check import Check
from driftwarden.cli.commands.doctor.run import run_checks
from tests.support.cli.doctor import ALLOW_SNS, INBOX, TOPICS, create_inbox, create_stack, get_subscription
from tests.support.cli.stacks import CliRunner
from tests.support.memory.memory_aws import build_client_error

OUTPUT_TOPICS = ("Alerts", "Urgent", "Chat", "Alarms", "Approvals")
OWN_TOPICS = (*OUTPUT_TOPICS, "Driftwarden-alerts-shop")
APPLICATION_TOPIC = "Orders"

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("aws", "deployment")]


@pytest.fixture
def deployment(aws: None) -> None:
    """A stack with every topic of Driftwarden and one of an application. One queue subscribes to all."""
    topics = [*OWN_TOPICS, APPLICATION_TOPIC]
    outputs = {f"{topic}TopicArn": {"Ref": topic} for topic in OUTPUT_TOPICS}
    boto3.client("s3").create_bucket(Bucket="reports")
    create_inbox()
    create_stack("Driftwarden", "Driftwarden: test", topics, ReportsBucket="reports", **outputs)
    for topic in topics:
        boto3.client("sns").subscribe(TopicArn=TOPICS + topic, Protocol="sqs", Endpoint=INBOX)


@pytest.fixture(autouse=True)
def pauses(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """The seconds that `doctor` would have slept."""
    seconds: list[float] = []
    monkeypatch.setattr("driftwarden.cli.commands.doctor.delivery.time", Mock(sleep=seconds.append))
    return seconds


def get_checks(clients: Clients | None = None, *, send_test: bool = False) -> dict[str, Check]:
    checks = run_checks(clients or Clients(), "Driftwarden", send_test=send_test)
    return {check.check: check for check in checks}


def receive_envelopes() -> list[dict[str, Any]]:
    sqs = boto3.client("sqs")
    url = sqs.get_queue_url(QueueName="inbox")["QueueUrl"]
    messages = sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get("Messages", [])
    return [json.loads(message["Body"]) for message in messages]


def receive_messages() -> dict[str, dict[str, Any]]:
    """Return the last SNS envelope of each topic, by its name."""
    return {envelope["TopicArn"].removeprefix(TOPICS): envelope for envelope in receive_envelopes()}


def make_failing_clients(operation: str, code: str) -> Clients:
    """Return clients whose SNS operation fails for the alerts topic and its subscription."""

    def fail(params: dict[str, Any], **_: Any) -> None:
        if params.get("TopicArn", params.get("SubscriptionArn", "")).startswith(f"{TOPICS}Alerts"):
            raise build_client_error(code, operation, message="No")

    clients = Clients()
    for region in (None, clients.region):
        clients.retrying_client("sns", region).meta.events.register(
            f"provide-client-params.sns.{operation}", fail
        )
    return clients


def set_filter(topic: str, policy: dict[str, Any], scope: str) -> None:
    for name, value in (("FilterPolicyScope", scope), ("FilterPolicy", json.dumps(policy))):
        boto3.client("sns").set_subscription_attributes(
            SubscriptionArn=get_subscription(topic), AttributeName=name, AttributeValue=value
        )


class TestSubscriptions:
    @pytest.mark.sampled(2)
    @pytest.mark.parametrize("topic", [*OWN_TOPICS, APPLICATION_TOPIC])
    def test_warns_about_an_attribute_filter_on_its_own_topics(self, topic: str) -> None:
        set_filter(topic, {"severity": ["critical"]}, "MessageAttributes")
        checks = [check for name, check in get_checks().items() if name.startswith("subscriptions")]
        warnings = [(check.status, INBOX in check.message) for check in checks if check.fix]
        assert warnings == ([("warn", True)] if topic in OWN_TOPICS else [])

    @pytest.mark.parametrize(("policy", "scope"), [({}, "MessageAttributes"), ({"a": ["b"]}, "MessageBody")])
    def test_accepts_a_removed_filter_and_a_body_filter(self, policy: dict[str, Any], scope: str) -> None:
        set_filter("Alerts", policy, scope)
        assert get_checks()["subscriptions to alerts"].status == "ok"

    def test_warns_about_an_unreadable_filter_and_continues(self) -> None:
        checks = get_checks(make_failing_clients("GetSubscriptionAttributes", "AuthorizationError"))
        assert [checks[f"subscriptions to {name}"].status for name in ("alerts", "alarms")] == ["warn", "ok"]

    def test_chat_topic_needs_no_subscriber(self) -> None:
        boto3.client("sns").unsubscribe(SubscriptionArn=get_subscription("Chat"))
        assert get_checks()["subscriptions to chat"].status == "info"

    def test_urgent_topic_needs_no_subscriber(self) -> None:
        boto3.client("sns").unsubscribe(SubscriptionArn=get_subscription("Urgent"))
        checks = get_checks(send_test=True)
        assert checks["subscriptions to urgent alerts"].status == "info"
        test = checks["test message to urgent alerts"]
        assert (test.status, test.message) == (
            "warn",
            "The test was not sent, because the SNS topic has no confirmed subscriber.",
        )


class TestQueues:
    def test_policy_for_one_topic_fails_for_the_others(self) -> None:
        assert "queue inbox" not in get_checks()
        statement = ALLOW_SNS | {"Condition": {"ArnEquals": {"aws:SourceArn": f"{TOPICS}Alerts"}}}
        sqs = boto3.client("sqs")
        url = sqs.get_queue_url(QueueName="inbox")["QueueUrl"]
        sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": json.dumps({"Statement": [statement]})})
        check = get_checks()["queue inbox"]
        assert (check.status, f"{TOPICS}Approvals" in check.message) == ("fail", True)
        assert f"{TOPICS}Alerts" not in check.message
        assert APPLICATION_TOPIC not in check.message

        sqs.delete_queue(QueueUrl=url)
        assert get_checks()["queue inbox"].status == "warn"

    @pytest.mark.parametrize("denied", [["GetQueueUrl"], ["GetQueueUrl", "ListQueues"]])
    def test_queue_that_the_caller_may_not_see_is_not_called_deleted(self, denied: list[str]) -> None:
        def fail(**_: Any) -> None:
            raise build_client_error("AWS.SimpleQueueService.NonExistentQueue")

        clients = Clients()
        events = clients.retrying_client("sqs", clients.region).meta.events
        for operation in denied:
            events.register(f"provide-client-params.sqs.{operation}", fail)
        assert get_checks(clients)["queue inbox"].status == "info"

    def test_unreadable_policy_is_named_and_fails_nothing(self) -> None:
        def fail(**_: Any) -> None:
            raise build_client_error("AccessDenied", "GetQueueAttributes")

        clients = Clients()
        events = clients.retrying_client("sqs", clients.region).meta.events
        events.register("provide-client-params.sqs.GetQueueAttributes", fail)
        check = get_checks(clients)["queue inbox"]
        assert (check.status, "was not checked" in check.message) == ("info", True)


class TestSendTest:
    def test_sends_nothing_without_the_option(self, run: CliRunner) -> None:
        run("doctor")
        assert receive_messages() == {}

    def test_opens_and_closes_an_incident(self, pauses: list[float]) -> None:
        check = get_checks(send_test=True)["test message to urgent alerts"]
        envelopes = [envelope for envelope in receive_envelopes() if envelope["TopicArn"].endswith("Urgent")]
        assert [envelope["Subject"].split()[0] for envelope in envelopes] == ["ALARM:", "OK:"]
        assert pauses == [10]
        (name,) = {json.loads(envelope["Message"])["AlarmName"] for envelope in envelopes}
        assert f"Check that your paging service opened and closed {name}" in check.message

    def test_reaches_every_own_topic_and_no_other(self, run: CliRunner) -> None:
        checks = run("doctor", "--send-test", "--json").reports["checks"]
        statuses = [check["status"] for check in checks if check["check"].startswith("test message")]
        assert statuses == ["ok"] * len(OWN_TOPICS)
        messages = receive_messages()
        assert set(messages) == set(OWN_TOPICS)
        del messages["Urgent"]
        chat = json.loads(messages.pop("Chat")["Message"])
        assert (chat["source"], chat["content"]["title"][:11]) == ("custom", "INFO [test]")
        for envelope in messages.values():
            assert envelope["Subject"].startswith("INFO [test] Driftwarden")
            assert json.loads(envelope["Message"])["kind"] == "test"

    @pytest.mark.parametrize(
        ("code", "is_denial"),
        [("AuthorizationError", True), ("KMSAccessDenied", True), ("KMSDisabled", False)],
    )
    def test_failure_names_its_cause_and_stops_no_other_topic(self, code: str, is_denial: bool) -> None:
        check = get_checks(make_failing_clients("Publish", code), send_test=True)["test message to alerts"]
        assert (check.status, code in check.message) == ("fail", True)
        assert ("sns:Publish" in check.fix and "kms:GenerateDataKey" in check.fix) is is_denial
        assert set(receive_messages()) == set(OWN_TOPICS) - {"Alerts"}
