"""The incidents that a paging service opens and closes for the messages on the urgent topic."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.errors import PublishError
from tests.support.memory.delivery_check import DeliveryCheck
from tests.support.memory.shops import PUBLIC, RULE, SECRET, Shops, fleet, new_fleet, reject_topic
from tests.support.memory.tool_estate import build_queue
from tests.support.memory.watched_fleet import FleetStack
from tests.support.memory.watched_stack import IGNORE_GROUP, WatchedStack
from tests.support.notifications.pager import URGENT_TOPIC, Pager

__all__ = ["fleet", "new_fleet"]

LOWER_GROUP = b'[[severity]]\nlogical_id = "Group"\npath = "*"\nlevel = "medium"\nreason = "a bastion"\n'
NAME_PORT = IGNORE_GROUP + b"fields = { FromPort = 22 }\n"
HIDING: dict[str, Callable[[WatchedStack], object]] = {
    "accepted": lambda stack: stack.accept("Ssh"),
    "ignored": lambda stack: stack.replace_object(stack.ignore_file, IGNORE_GROUP),
    "ignored by value": lambda stack: stack.replace_object(stack.ignore_file, NAME_PORT),
    "lowered": lambda stack: stack.replace_object(stack.ignore_file, LOWER_GROUP),
}
ANSWERS: dict[str, Callable[[WatchedStack], object]] = {
    **HIDING,
    "fixed": lambda stack: stack.live.update(Ssh=0),
    "reverted": lambda stack: stack.revert("Ssh", 0),
    "declared": lambda stack: stack.deploy(Ssh=1),
    "destroyed": lambda stack: stack.destroy(),
}
CLOSING_REASONS = {
    **dict.fromkeys(HIDING, "This is not a fix"),
    "lowered": "still open, but its severity is now",
    "fixed": "matches the expected value again",
    "reverted": "a revert restored the expected value",
    "declared": "now declares the live value",
    "destroyed": "the stack was deleted",
}


@pytest.fixture(autouse=True)
def _connect_pager(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("URGENT_TOPIC_ARN", URGENT_TOPIC)


@pytest.fixture(params=[WatchedStack, FleetStack])
def exposed(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    """A stack whose port 22 was opened after its first scan."""
    stack: WatchedStack = request.param(monkeypatch)
    stack.scan()
    stack.live["Ssh"] = 1
    return stack


def scan(stack: WatchedStack, **options: Any) -> tuple[int, int]:
    """Scan, and return `Pager.counts`."""
    stack.scan(**options)
    return stack.pager.counts


def test_value_that_becomes_critical_again_alerts_and_opens_a_new_incident(exposed: WatchedStack) -> None:
    exposed.live.update(Ssh=0, Extra=2)
    exposed.scan()
    (first,) = exposed.pager.incidents
    exposed.deploy(Own=2)  # The template now grants as much as the added policy.
    exposed.scan()
    assert not exposed.pager.incidents

    exposed.deploy(Own=1)
    assert [alert["severity"] for alert in exposed.scan()] == ["critical"]
    (second,) = exposed.pager.incidents
    assert second != first
    assert not exposed.scan()


@pytest.mark.sampled(4)
@pytest.mark.parametrize("answer", ANSWERS)
def test_answer_closes_the_incident_and_does_not_page(exposed: WatchedStack, answer: str) -> None:
    assert scan(exposed) == (1, 1)
    ANSWERS[answer](exposed)
    assert scan(exposed) == (1, 0)
    exposed.scan()
    assert len(exposed.pager.requests) == 2
    assert CLOSING_REASONS[answer] in exposed.pager.requests[-1]["Message"]


@pytest.mark.parametrize("answer", HIDING)
def test_hidden_value_pages_once_until_the_next_run(exposed: WatchedStack, answer: str) -> None:
    HIDING[answer](exposed)
    assert scan(exposed) == (1, 1)
    (page,) = exposed.pager.incidents.values()
    assert page["severity"] == "critical"
    assert "22" in page["AlarmDescription"]
    assert scan(exposed, only="Group") == (1, 1)
    assert scan(exposed) == (1, 0)


def test_withdrawn_rule_continues_the_incident_of_its_hidden_value(exposed: WatchedStack) -> None:
    for rules in (IGNORE_GROUP, b"", b""):
        exposed.objects[exposed.ignore_file] = rules
        assert scan(exposed) == (1, 1)
    exposed.live["Ssh"] = 0
    assert scan(exposed) == (1, 0)


def test_undone_value_pages_once_until_the_next_run(exposed: WatchedStack) -> None:
    assert scan(exposed, fault="Publish") == (0, 0)
    exposed.live["Ssh"] = 0
    assert scan(exposed) == (1, 1)
    assert scan(exposed, fault="Publish") == (1, 1)
    assert scan(exposed) == (1, 0)


def test_each_later_value_or_finding_opens_an_incident(exposed: WatchedStack) -> None:
    exposed.scan()
    for change in ({"Ssh": 2}, {"Ssh": 1}, {"Admin": 1}):
        exposed.live |= change
        exposed.scan()
    assert exposed.pager.counts == (4, 4)
    exposed.live["Ssh"] = 0
    assert scan(exposed, only="Group") == (4, 1)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "fault",
    [
        "late Publish",
        "late PutObject",
        "PutObject findings/",
        "GetObject findings/",
        "PutObject fleets/all/alerts",
        "GetObject fleets/all/alerts",
    ],
)
def test_repeated_page_keeps_its_incident_beside_a_new_finding(exposed: WatchedStack, fault: str) -> None:
    assert scan(exposed, fault=fault) == (1, 1)
    exposed.wait(1)
    exposed.live["Admin"] = 1
    assert scan(exposed) == (2, 2)
    exposed.live["Ssh"] = 0
    assert scan(exposed) == (2, 1)


@pytest.mark.sampled(1)
def test_late_subscriber_gets_the_open_incident_once(exposed: WatchedStack) -> None:
    exposed.empty_topics = {"urgent"}
    exposed.scan()
    exposed.pager = Pager()  # SNS has discarded the page.
    assert scan(exposed) == (0, 0)
    exposed.empty_topics = set()
    assert scan(exposed, fault="Publish") == (0, 0)
    assert scan(exposed) == (1, 1)
    exposed.scan()
    assert len(exposed.pager.requests) == 1
    exposed.live["Ssh"] = 0
    assert scan(exposed) == (1, 0)


def test_scan_does_not_call_an_alert_sent_that_waits_for_a_subscriber(stack: WatchedStack) -> None:
    stack.empty_topics = {"urgent", "alerts"}
    stack.live["Ssh"] = 1
    stack.scan()
    assert not stack.response["alerted"]
    assert "no confirmed subscriber" in str(stack.response["problems"])


@pytest.mark.parametrize("fault", ["", "PutObject findings/"])
def test_page_says_if_its_incident_could_not_be_recorded(exposed: WatchedStack, fault: str) -> None:
    exposed.scan(fault=fault)
    (page,) = exposed.pager.incidents.values()
    assert ("close it in your pager" in page["AlarmDescription"]) == bool(fault)


def test_unreadable_history_neither_opens_nor_closes_an_incident(exposed: WatchedStack) -> None:
    exposed.scan()
    assert scan(exposed, fault="GetObject findings/") == (1, 1)
    assert scan(exposed) == (1, 1)


@pytest.mark.sampled(1)
def test_one_incident_opens_and_closes_whichever_request_fails(exposed: WatchedStack) -> None:
    objects = dict(exposed.objects)
    check = DeliveryCheck(exposed, lambda logical_id, path: f"{logical_id}:{path}")
    check.scan()
    for number, request in enumerate(check.requests, 1):
        if not any(word in request for word in ("Publish", "findings/", "alerts.json", "running/")):
            continue
        exposed.objects = dict(objects)
        exposed.pager = Pager()
        exposed.live["Ssh"] = 1
        check.scan(fault=number)
        exposed.live["Ssh"] = 0
        exposed.wait(1)
        exposed.scan()
        assert scan(exposed) == (1, 0), request


def test_secret_is_in_no_page_or_incident(fleet: Shops, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_SESSION_TOKEN", SECRET)
    fleet.edit(
        "Shop0",
        Policy=PUBLIC.replace('"Effect"', f'"Condition": {{"Null": {{"a": "planted-{SECRET}"}}}}, "Effect"'),
    )
    fleet.run()
    (page,) = fleet.account.pager.requests
    assert "planted-" in page["Message"]
    assert "battery" not in f"{page}{fleet.account.objects}"

    del fleet.account.get("Shop0", "Queue")["Policy"]
    fleet.send_event("Shop0", "Queue")
    _, closure = fleet.account.pager.requests
    assert "Stack Shop0, QueuePolicy of Queue" in closure["Message"]
    assert "battery" not in str(closure)


def test_new_rule_ends_an_incident_before_the_daily_scan(fleet: Shops) -> None:
    fleet.subscribe("Shop0")
    fleet.run()
    fleet.account.objects["ignore.toml"] = RULE
    fleet.run(is_scheduled=True)
    assert fleet.account.pager.counts == (1, 0)


def test_long_page_keeps_its_news_and_its_account(fleet: Shops) -> None:
    name = "Payments" * 6
    queues = {f"{name}{number}": build_queue(f"jobs-{number}") for number in range(6)}
    fleet.account.deploy(name, **queues)
    fleet.run()
    for logical_id in queues:
        fleet.account.get(name, logical_id)["Policy"] = PUBLIC
    fleet.run()
    (page,) = fleet.account.pager.incidents.values()
    assert f"Stack {name}, us-east-1, account 123456789012" in page["AlarmDescription"]
    assert "the resource policy allows public" in fleet.account.pager.requests[0]["Subject"]


class TestSeveralStacks:
    @pytest.fixture
    def pager(self, fleet: Shops) -> Pager:
        fleet.edit("Shop0", "Shop1", Policy=PUBLIC)
        fleet.run()
        return fleet.account.pager

    def test_incident_ends_with_its_last_finding(self, fleet: Shops, pager: Pager) -> None:
        for name, still_open in (("Shop0", 1), ("Shop1", 0)):
            del fleet.account.get(name, "Queue")["Policy"]
            fleet.send_event(name, "Queue")
            assert pager.counts == (1, still_open)

    def test_incident_is_open_only_while_a_stack_is_watched(self, fleet: Shops, pager: Pager) -> None:
        for pattern, counts in (("Shop[!0]", (1, 1)), ("Shop[!01]", (1, 0)), ("*", (2, 1))):
            fleet.table["include"] = [pattern]
            fleet.run()
            assert pager.counts == counts

    def test_failed_page_of_a_returning_stack_is_retried(self, fleet: Shops, pager: Pager) -> None:
        fleet.table["include"] = ["Shop2"]
        fleet.run()
        fleet.table["include"] = ["Shop[02]"]
        with reject_topic(fleet, "urgent"), pytest.raises(PublishError):
            fleet.run()
        fleet.run()
        assert pager.counts == (2, 1)

    @pytest.mark.release
    def test_incident_survives_the_loss_of_the_fleets_record(self, fleet: Shops, pager: Pager) -> None:
        fleet.account.objects["fleets/all/alerts.json"] = b"{"
        fleet.run()
        fleet.deploy("Shop0", "Shop1")
        fleet.run()
        assert pager.counts == (1, 0)

    def test_denied_history_proves_no_end(self, fleet: Shops, pager: Pager) -> None:
        fleet.account.denied.update(key for key in fleet.account.objects if key.startswith("findings/"))
        stacks = [key.removeprefix("findings/").removesuffix(".json") for key in fleet.account.denied]
        batch = {"Records": [{"body": json.dumps({"fleet": "all", "stacks": stacks})}]}
        fleet.account.handlers.coordinate(batch, fleet.account._create_context())
        assert pager.counts == (1, 1)


@pytest.mark.sampled(1)
def test_alerta_opens_and_closes_one_incident(exposed: WatchedStack) -> None:
    """Runs Alerta's receiver and its state machine. Its server would also need a database."""
    from alerta.app import alarm_model, config
    from alerta.webhooks.cloudwatch import CloudWatchWebhook
    from flask import Flask

    exposed.scan()
    exposed.live["Ssh"] = 0
    exposed.scan()

    app = Flask("alerta")
    config.init_app(app)
    alarm_model.init_app(app)
    with app.app_context():
        page, end = (
            CloudWatchWebhook().incoming("", {}, wrap_for_https(request))
            for request in exposed.pager.requests
        )
        assert alarm_model.transition(page) == ("major", "open")
        assert alarm_model.transition(end, current_status="open") == ("normal", "closed")
    # Alerta identifies an incident by these three.
    assert (end.environment, end.resource, end.event) == (page.environment, page.resource, page.event)
    assert "port 22" in page.text
    assert "driftwarden ui" in page.text


def wrap_for_https(request: dict[str, Any]) -> str:
    """Return the body that SNS posts to an HTTPS subscriber, without its signature."""
    envelope = {
        "Type": "Notification",
        "TopicArn": request["TopicArn"],
        "Subject": request["Subject"],
        "Message": json.loads(request["Message"])["https"],
        "Timestamp": "2026-06-01T00:00:00.000Z",
    }
    return json.dumps(envelope)
