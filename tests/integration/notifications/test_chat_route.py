"""Chat is recorded by revision, like the other routes."""

import json

import pytest

from tests.support.memory.memory_fleet import Alert
from tests.support.memory.shops import PUBLIC, RULE, Shops, fleet, new_fleet, reject_topic

__all__ = ["fleet", "new_fleet"]


def list_titles(alerts: list[Alert]) -> list[str]:
    """Return the severity and kind of each chat message, except those about chat itself."""
    titles = (alert["content"]["title"] for alert in alerts if alert["topic"] == "chat")
    return [" ".join(title.split()[:2]) for title in titles if "[undelivered]" not in title]


def count_pending_notices(fleet: Shops) -> int:
    records = (json.loads(body) for key, body in fleet.account.objects.items() if key.startswith("rules/"))
    return sum(len(record.get("pendingNotices", ())) for record in records)


def test_new_channel_gets_no_old_alert_but_its_end(fleet: Shops) -> None:
    fleet.edit("Shop0", VisibilityTimeout=5)
    fleet.run()
    fleet.connect_topics()
    fleet.edit("Shop0", DelaySeconds=5)
    chat, email = fleet.run()
    assert chat["content"]["title"] == email["subject"]
    fleet.deploy("Shop0")
    assert list_titles(fleet.run()) == ["INFO [ended]"]


def test_edit_that_was_undone_during_an_outage_is_one_message(fleet: Shops) -> None:
    fleet.connect_topics()
    with reject_topic(fleet, "chat"):
        fleet.edit("Shop0", Policy=PUBLIC)
        fleet.run()
        fleet.deploy("Shop0")
        fleet.run()
    alerts = fleet.run(is_scheduled=True) + fleet.run()
    assert list_titles(alerts) == ["CRITICAL [ended]"]
    assert {alert["topic"] for alert in alerts} == {"chat"}


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("hours", "titles"), [(1, ["CRITICAL [notice]"]), (25, [])])
def test_notice_waits_a_day_for_chat(fleet: Shops, hours: int, titles: list[str]) -> None:
    fleet.connect_topics()
    fleet.account.objects["ignore.toml"] = RULE
    with reject_topic(fleet, "chat"):
        fleet.run()
    assert count_pending_notices(fleet) == 1
    assert list_titles(fleet.run(hours)) == titles
    assert count_pending_notices(fleet) == 0


def test_nothing_waits_for_chat_after_it_is_turned_off(fleet: Shops) -> None:
    fleet.connect_topics()
    fleet.account.objects["ignore.toml"] = RULE
    with reject_topic(fleet, "chat"):
        fleet.run()
    del fleet.fields["connections"]["chatTopicArn"]
    fleet.run()
    assert count_pending_notices(fleet) == 0


def test_first_channel_gets_what_nobody_has_received(fleet: Shops) -> None:
    fleet.connect_topics()
    fleet.account.empty_topics = {"chat", "alerts"}
    fleet.edit("Shop0", VisibilityTimeout=5)
    assert fleet.run() == []
    fleet.account.empty_topics = {"alerts"}
    assert list_titles(fleet.run() + fleet.run()) == ["MEDIUM [drift]"]
