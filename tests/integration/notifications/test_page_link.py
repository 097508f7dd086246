"""An alert links the page of the stack in its subject, or the report if that page is not stored."""

import json
from urllib.parse import unquote

import pytest

from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.shops import PUBLIC, Shops, new_fleet
from tests.support.memory.tool_estate import REGION, build_queue
from tests.support.memory.watched_stack import WatchedCloudFormationStack
from tests.support.notifications.digests import run_digest
from tests.support.notifications.estate import Estate

__all__ = ["new_fleet"]

LABEL = "See values and respond (choose Open): "


def get_key(link: str) -> str:
    return unquote(link.partition("prefix=")[2])


def build_key(name: str) -> str:
    return f"values/reports/{ACCOUNT}/{REGION}/cfn.{name}/respond.html"


def test_each_format_links_the_page_after_the_urgent_advice(new_fleet: Shops) -> None:
    estate = Estate(new_fleet)
    estate.publish("eve", "Q0")
    alert = estate.scan()

    line = LABEL + alert["respondLink"]
    assert get_key(line) == build_key("App")
    assert f"{alert['nextSteps'][0]}\n\n{line}\n\nRequest a revert" in alert["text"]
    assert estate.messages["chat"]["content"]["nextSteps"][1] == line.replace("&", "&amp;")
    assert line in estate.messages["urgent"]["AlarmDescription"]
    assert "Report:" not in alert["text"]
    assert get_key(alert["link"]).startswith("pages/")


def test_alert_about_several_stacks_links_the_subjects_and_the_status_page_all(new_fleet: Shops) -> None:
    names = [f"Web{number}" for number in range(6)]
    for name in names:
        new_fleet.account.deploy(name, Queue=build_queue(name))
    new_fleet.run()
    for name in names:
        new_fleet.account.get(name, "Queue")["Policy"] = PUBLIC
    (alert,) = new_fleet.run()

    (subject,) = (item["stack"] for item in alert["findings"] if item["id"] == alert["leadingFinding"])
    assert alert["stackCount"] == len(names)
    assert get_key(alert["respondLink"]) == build_key(subject)
    run_digest(new_fleet.account)
    page = unquote(new_fleet.account.objects["pages/status.html"].decode())
    assert [name for name in names if build_key(name) in page] == names


def test_alert_keeps_its_input_and_links_the_report_if_the_page_is_not_stored(new_fleet: Shops) -> None:
    estate = Estate(new_fleet)
    new_fleet.account.denied.add(build_key("App"))
    estate.set_queue("ann", "Q0", VisibilityTimeout=600)
    alert = estate.scan()

    assert "respondLink" not in alert
    assert LABEL not in alert["text"]
    assert f"\nReport: {alert['link']}\n" in alert["text"]
    assert json.dumps(alert["revertRequest"]) in alert["text"]


def test_hidden_value_is_on_the_linked_page_and_the_alert_has_no_hint(new_fleet: Shops) -> None:
    properties = {"Environment": {"Variables": {"UPSTREAM": "Plum old"}}}
    new_fleet.account.deploy("Api", Function=("AWS::Lambda::Function", "api", properties))
    new_fleet.run()
    new_fleet.account.get("Api", "Function")["Environment"]["Variables"]["UPSTREAM"] = "Plum new"
    (alert,) = new_fleet.run()

    assert "(hidden 2)" in alert["text"]
    assert not any(text in json.dumps(alert) for text in ("Plum", "--show-values"))
    assert b"Plum new" in new_fleet.account.objects[get_key(alert["respondLink"])]


def test_listed_stack_links_its_page_unless_the_alert_is_about_a_scan(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    stack = WatchedCloudFormationStack(monkeypatch)
    stack.scan()
    stack.live["Queue"] = 5
    (alert,) = stack.scan()
    assert get_key(alert["respondLink"]) == build_key("Shop")

    (alert,) = stack.scan(fault="GetQueueAttributes")
    assert (alert["kind"], "respondLink" in alert) == ("incomplete", False)
