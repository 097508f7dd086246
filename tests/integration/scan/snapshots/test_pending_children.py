"""A subscription is one edit, whether a scan sees it before or after its confirmation."""

import json
from typing import Any

import pytest
from botocore.client import BaseClient

from tests.support.clients import get_client
from tests.support.handlers.scanner import ScannerHarness
from tests.support.handlers.shop_stack import ShopStack, get_changes, shop

__all__ = ["shop"]

PENDING = "PendingConfirmation"
TOPIC = "arn:aws:sns:us-east-1:123456789012:news"
ANN = "https://ann.example.com/"
BOB = "https://bob.example.com/"
TOKEN = "ghp_" + "a1B2c3D4e5F6" * 3


class Topic:
    """A scanned topic whose subscriptions a test sets, because moto confirms each one at once."""

    def __init__(self, shop: ShopStack, harness: ScannerHarness) -> None:
        self._shop = shop
        self._harness = harness
        self.subscriptions: list[dict[str, str]] = []
        self.paths: list[str] = []

    def scan(self, *subscriptions: tuple[str, str]) -> list[str]:
        """Scan with these pairs of an id and an endpoint, and return the text of each alert."""
        self.subscriptions = [
            {
                "SubscriptionArn": name if name == PENDING else f"{TOPIC}:{name}",
                "Owner": "123456789012",
                "Protocol": "https",
                "Endpoint": endpoint,
            }
            for name, endpoint in subscriptions
        ]
        self.paths = sorted(path.rpartition(".")[2] for path in get_changes(self._shop.scan()))
        return [alert["Message"] for alert in self._harness.alerts()]


@pytest.fixture(params=["with a key", "without a key"])
def topic(
    request: pytest.FixtureRequest, shop: ShopStack, harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch
) -> Topic:
    if request.param == "with a key":
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", get_client("kms").create_key()["KeyMetadata"]["Arn"])
    get_client("sns").create_topic(Name="news")
    shop.rows = {"News": {"physicalId": TOPIC, "resourceType": "AWS::SNS::Topic", "properties": {}}}
    shop.write_state()
    topic = Topic(shop, harness)
    call = BaseClient._make_api_call

    def fake_call(client: Any, operation: str, parameters: Any) -> Any:
        if operation == "ListSubscriptionsByTopic" and parameters["TopicArn"] == TOPIC:
            return {"Subscriptions": topic.subscriptions}
        if operation == "GetSubscriptionAttributes":
            return {"Attributes": {"RawMessageDelivery": "false"}}
        return call(client, operation, parameters)

    monkeypatch.setattr(BaseClient, "_make_api_call", fake_call)
    topic.scan()
    return topic


@pytest.mark.sampled(1)
def test_two_pending_subscriptions_are_confirmed_without_an_alert(topic: Topic) -> None:
    assert len(topic.scan((PENDING, ANN), (PENDING, BOB))) == 1

    assert topic.scan(("one", ANN), (PENDING, BOB)) == []
    assert topic.paths == [PENDING, "one"]
    assert topic.scan(("one", ANN), ("two", BOB)) == []
    assert topic.paths == ["one", "two"]
    assert len(topic.scan()) == 1


def test_new_pending_subscription_alerts_at_the_path_of_a_confirmed_one(topic: Topic) -> None:
    topic.scan((PENDING, ANN))

    (alert,) = topic.scan(("one", ANN), (PENDING, BOB))

    states = {finding["path"]: finding["state"] for finding in json.loads(alert)["findings"]}
    assert states == {f"Subscriptions.{PENDING}": "new", "Subscriptions.one": "persisting"}


@pytest.mark.sampled(1)
@pytest.mark.parametrize("topic", ["without a key"], indirect=True)
@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param([(PENDING, ANN)], [("new", BOB)], id="another endpoint"),
        pytest.param([("old", ANN)], [("new", ANN)], id="was confirmed before"),
        pytest.param([(PENDING, ANN)], [(PENDING, ANN), ("new", ANN)], id="is still pending"),
        pytest.param(
            [(PENDING, f"{ANN}{TOKEN}")], [("new", f"{ANN}{TOKEN[:-1]}x")], id="only looks the same"
        ),
    ],
)
def test_any_other_new_id_is_a_new_finding(topic: Topic, before: Any, after: Any) -> None:
    topic.scan(*before)

    assert "Subscriptions.new" in "".join(topic.scan(*after))


@pytest.mark.parametrize("topic", ["without a key"], indirect=True)
def test_end_of_an_expired_subscription_is_not_overwritten_by_a_move(topic: Topic) -> None:
    topic.scan((PENDING, ANN), (PENDING, BOB))

    assert topic.scan((PENDING, BOB))


@pytest.mark.parametrize("topic", ["with a key"], indirect=True)
def test_secret_endpoint_is_recognized_but_not_stored(topic: Topic, harness: ScannerHarness) -> None:
    topic.scan((PENDING, f"{ANN}{TOKEN}"))

    assert [key for key in harness.stored() if TOKEN in harness.body(key)] == []
    assert topic.scan(("one", f"{ANN}{TOKEN}")) == []
