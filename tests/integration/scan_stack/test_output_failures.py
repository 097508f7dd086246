"""Nothing about one value, and no failure of one output, stops an alert."""

import json
from collections.abc import Callable
from pkgutil import resolve_name
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.notifications.sinks.eventbridge import EventBridgeSink
from tests.support.cloudformation.account import CUSTOM, QUEUE, TRUST, UNKNOWN_VALUE, Account, get_states

Scanner = Callable[..., list[Any]]
SECRET = "planted-Blue7-Harbor"
PUBLIC = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "*"}}


@pytest.fixture
def open_role(account: Account, run_scanner: Scanner) -> None:
    """Deploy a role whose policy is unknown. It has lost that policy, and anyone can assume it."""
    account.create_role()
    properties = {"AssumeRolePolicyDocument": TRUST, "ManagedPolicyArns": [UNKNOWN_VALUE]}
    account.cfn.deploy("Shop", {"Role": ("AWS::IAM::Role", "worker", properties), "Lookup": CUSTOM})
    document = json.dumps(TRUST | {"Statement": [PUBLIC]})
    account.client("iam").update_assume_role_policy(RoleName="worker", PolicyDocument=document)


def list_kinds(alerts: list[Any]) -> list[tuple[str, str]]:
    assert SECRET not in json.dumps(alerts)
    return sorted((alert["kind"], alert["severity"]) for alert in alerts)


@pytest.mark.usefixtures("open_role")
def test_edit_beside_an_unknown_value_alerts(account: Account, run_scanner: Scanner) -> None:
    assert list_kinds(run_scanner()) == [("drift", "critical")]
    stored = account.read_bucket("reports")
    assert "Marker" not in stored.replace("CreationMarker", "")
    assert "could not be shown" not in stored


@pytest.mark.parametrize("others", [{}, {"MODE": "a"}])
def test_removed_variable_with_an_unknown_value_alerts(
    account: Account, run_scanner: Scanner, others: dict[str, str]
) -> None:
    def scan(variables: dict[str, str]) -> tuple[int, list[str]]:
        account.client("lambda").update_function_configuration(
            FunctionName="worker", Environment={"Variables": variables}
        )
        return len(run_scanner()), get_states(account)

    deployed = others | {"TABLE": "orders"}
    account.deploy_function(others | {"TABLE": UNKNOWN_VALUE}, deployed)
    assert scan(deployed) == (0, [])
    assert scan(others) == (1, ["new"])
    assert scan(others) == (0, ["persisting"])
    assert scan(deployed) == (1, ["resolved"])


@pytest.mark.usefixtures("open_role")
def test_page_that_cannot_be_rendered_is_announced_once(
    account: Account, run_scanner: Scanner, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("driftwarden.pages.render.render_page", Mock(side_effect=TypeError(SECRET)))
    alerts = run_scanner()
    assert list_kinds(alerts) == [("drift", "critical"), ("undelivered", "medium")]
    assert all("The HTML page could not be rendered" in json.dumps(alert) for alert in alerts)
    stored = account.read_bucket("reports")
    assert "<p>The HTML page could not be rendered" in stored
    assert SECRET not in stored
    assert run_scanner() == []


@pytest.mark.usefixtures("open_role")
@pytest.mark.parametrize(
    "function",
    [
        "pages.parts.format_policy_diff",
        "wording.sentence._select_change",
        "wording.field_lines.list_changed_fields",
        "findings.tracking.conversion.format_excerpt_pair",
    ],
)
def test_values_that_cannot_be_formatted_are_left_out(
    account: Account, run_scanner: Scanner, monkeypatch: pytest.MonkeyPatch, function: str
) -> None:
    monkeypatch.setattr(f"driftwarden.{function}", Mock(side_effect=TypeError(SECRET)))
    assert list_kinds(run_scanner()) == [("drift", "critical")]
    assert "could not be shown" in account.read_bucket("reports")


@pytest.mark.usefixtures("open_role")
def test_sink_gets_the_other_findings_and_later_the_missing_one(
    run_scanner: Scanner, monkeypatch: pytest.MonkeyPatch
) -> None:
    send = Mock(return_value={})
    monkeypatch.setattr(EventBridgeSink, "send", send)
    monkeypatch.setattr(
        EventBridgeSink, "build_entry", Mock(side_effect=["trust", TypeError(SECRET), "policy"])
    )
    alerts = run_scanner(eventBus="default")
    assert list_kinds(alerts) == [("drift", "critical"), ("undelivered", "medium")]
    assert "could not be formatted: Role:ManagedPolicyArns" in json.dumps(alerts)
    run_scanner(eventBus="default")
    assert [call.args[0] for call in send.call_args_list] == [["trust"], ["policy"]]


@pytest.mark.usefixtures("open_role")
@pytest.mark.parametrize("method", ["accepts", "send"])
def test_internal_error_of_a_sink_does_not_stop_the_alert(
    run_scanner: Scanner, monkeypatch: pytest.MonkeyPatch, method: str
) -> None:
    monkeypatch.setattr(EventBridgeSink, method, Mock(side_effect=KeyError(SECRET)))
    assert list_kinds(run_scanner(eventBus="default")) == [("drift", "critical"), ("undelivered", "medium")]


@pytest.mark.usefixtures("open_role")
@pytest.mark.parametrize(
    "function",
    [
        "severity.classify.StackClassifier.classify",
        "scan.resource.result.build_finding",
        "scan.snapshots.expected_values.read_undeclared_values",
        "scan.snapshots.open_findings.checker.OpenFindingChecker.check",
    ],
)
def test_internal_error_about_one_resource_does_not_hide_another(
    account: Account, run_scanner: Scanner, monkeypatch: pytest.MonkeyPatch, function: str
) -> None:
    original = resolve_name(f"driftwarden.{function}")

    def fail_for_the_queue(*arguments: Any) -> Any:
        if QUEUE in repr(arguments):
            raise TypeError(SECRET)
        return original(*arguments)

    monkeypatch.setattr(f"driftwarden.{function}", fail_for_the_queue)
    role = ("AWS::IAM::Role", "worker", {"AssumeRolePolicyDocument": TRUST})
    account.cfn.deploy("Shop", {"Role": role, "Jobs": (QUEUE, account.url, {"VisibilityTimeout": 5})})
    assert ("drift", "critical") in list_kinds(run_scanner())
    assert "an internal error" in account.read_bucket("reports")
