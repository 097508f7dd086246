"""An alert names every high and critical edit that it is sent for."""

import json
import re
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.model import Outcome
from driftwarden.notifications.alert.alarm import Alarm
from driftwarden.notifications.alert.chat import build_chat_message
from driftwarden.notifications.alert.message import Alert
from driftwarden.notifications.alert.model import AlertDocument
from tests.support.notifications.alerts import build_first_alert

AlertFactory = Callable[..., Alert]
SNS_LIMIT = 262_144
SETTINGS = ("BlockPublicAcls", "BlockPublicPolicy", "IgnorePublicAcls", "RestrictPublicBuckets")
PUBLIC = tuple(
    Difference(path=("PublicAccessBlockConfiguration", name), expected=True, live=False) for name in SETTINGS
)


@pytest.fixture
def alert_about(document: Callable[..., Any], finding: Callable[..., Any]) -> AlertFactory:
    def build(names: list[str], changes: tuple[Difference, ...] = PUBLIC) -> Alert:
        resources = [finding(Outcome.DRIFTED, name, changes=changes) for name in names]
        return build_first_alert(document(*resources))

    return build


def list_names(count: int, length: int = 9) -> list[str]:
    return [f"Bucket{number:03}".ljust(length, "x") for number in range(count)]


def test_email_and_chat_name_50_edits_of_four_findings(alert_about: AlertFactory) -> None:
    names = list_names(50)
    alert = alert_about(names)
    chat = json.loads(build_chat_message(AlertDocument.model_validate_json(alert.json)))
    for text in (alert.text, chat["content"]["description"]):
        assert [name for name in names if name not in text] == []
    assert " in the report" not in alert.text


def test_edit_that_is_shown_in_full_is_not_named_again(alert_about: AlertFactory) -> None:
    alert = alert_about(list_names(9))
    (line,) = json.loads(alert.json)["moreEdits"]
    assert (len(line["resources"]), line["findingCount"]) == (1, 4)


@pytest.mark.parametrize("count", [10, 70])
def test_subject_and_body_count_medium_edits_alike(alert_about: AlertFactory, count: int) -> None:
    changes = tuple(Difference(path=(name,), expected=3, live=4) for name in ("Width", "Height"))
    alert = alert_about(list_names(count), changes)
    assert alert.subject.endswith(f", {count - 1} more")
    assert alert.text.startswith("8 edits, ")
    assert "Bucket008 (" not in alert.text
    assert f"... and {count - 8} more edits in the report." in alert.text


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(("count", "is_complete"), [(130, True), (400, False)])
def test_details_are_dropped_before_names(alert_about: AlertFactory, count: int, is_complete: bool) -> None:
    names = list_names(count, length=100)
    alert = alert_about(names, PUBLIC[:1])
    named = sum(name in alert.text for name in names)
    content = json.loads(alert.json)
    assert alert.size < SNS_LIMIT
    assert len(content["findings"]) < 60
    assert (named == count) is is_complete
    assert named + content.get("unnamedEditCount", 0) == count
    assert ("Run `driftwarden status`" in alert.text) is not is_complete


def test_page_has_the_names_before_the_details(alert_about: AlertFactory) -> None:
    names = list_names(8)
    document = AlertDocument.model_validate_json(alert_about(names).json)
    alarm = Alarm(
        "Driftwarden",
        "1",
        "arn:aws:sns:us-east-1:111122223333:urgent",
        parse_timestamp("2026-03-01T08:00:00Z"),
    )
    description = json.loads(alarm.render_start(document).json)["AlarmDescription"]
    assert [name for name in names if name not in description] == []


@pytest.mark.parametrize("count", [1, 50])
def test_page_has_its_first_changed_field(alert_about: AlertFactory, count: int) -> None:
    # JSON needs six bytes for each of these characters.
    long_edit = Difference(path=("Policy", "é" * 150), expected="ü" * 200, live="ö" * 200)
    document = AlertDocument.model_validate_json(alert_about(list_names(count, 100), (long_edit,)).json)
    alarm = Alarm(
        "Driftwarden",
        "1",
        "arn:aws:sns:us-east-1:111122223333:urgent",
        parse_timestamp("2026-03-01T08:00:00Z"),
    )
    description = json.loads(alarm.render_start(document).json)["AlarmDescription"]
    assert re.search(r'^  Policy\.é.*ö\.\.\."$', description, re.MULTILINE)


def test_each_shown_finding_has_its_id(alert_about: AlertFactory) -> None:
    alert = alert_about(list_names(2))
    ids = {finding["id"] for finding in json.loads(alert.json)["findings"]}
    assert len(ids) == 8
    assert set(re.findall(r"[0-9a-f]{12}-[0-9a-f]{24}", alert.text)) == ids


def test_subject_leads_with_the_rule_that_opens_most_ports(
    document: Callable[..., Any], finding: Callable[..., Any]
) -> None:
    rules = {
        "tcp:22:0.0.0.0/0": {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"},
        "all:0.0.0.0/0": {"IpProtocol": "-1", "CidrIp": "0.0.0.0/0"},
    }
    changes = tuple(Difference(path=("SecurityGroupIngress", key), live=rule) for key, rule in rules.items())
    group = finding(Outcome.DRIFTED, "Group", resource_type="AWS::EC2::SecurityGroup", changes=changes)
    alert = build_first_alert(document(group))
    assert ": all ports are open to the internet" in alert.subject
    assert alert.text.splitlines()[0] == "CRITICAL  all ports are open to the internet, and 1 more change"
