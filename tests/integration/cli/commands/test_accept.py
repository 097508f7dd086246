"""`driftwarden accept ID` and its withdrawal, through the scanner handler and the CLI."""

from __future__ import annotations

import io
import json
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.cli.commands.accept import run as command
from driftwarden.cli.deployment_lookup import DeploymentLookup
from driftwarden.core.finding_ids import compute_finding_id
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.memory.acceptances import EDITS, list_drift, list_entries, watched
from tests.support.memory.memory_aws import CALLER
from tests.support.memory.watched_stack import LOCATIONS, STATE, WatchedStack

__all__ = ["watched"]


def run(stack: WatchedStack, name: str, *options: str) -> CliResult:
    finding_id = compute_finding_id(stack.id, *stack.locate(name))
    return invoke_cli_without_capsys("accept", finding_id, *stack.options, *options)


def accept(stack: WatchedStack, name: str) -> CliResult:
    return run(stack, name, "--reason", "hotfix", "--yes")


def withdraw(stack: WatchedStack, name: str) -> CliResult:
    return run(stack, name, "--withdraw", "--yes")


def edit(stack: WatchedStack, name: str, value: int) -> None:
    stack.live[name] = value
    assert list_drift(stack.scan()) == [LOCATIONS[name]]


@pytest.fixture
def alerts(watched: WatchedStack, monkeypatch: pytest.MonkeyPatch) -> list[dict[str, Any]]:
    """Give the stack a deployed scanner, and collect the alerts of the scans that the command starts."""
    sent: list[dict[str, Any]] = []

    def invoke(*_: Any) -> Any:
        sent.extend(watched.scan())
        return json.loads(json.dumps(watched.response))

    monkeypatch.setattr(DeploymentLookup, "find", lambda *_: Mock(list_targets=lambda _: []))
    monkeypatch.setattr(command, "find_stack_scanner", lambda *_: None)
    monkeypatch.setattr(command, "invoke_scanner", invoke)
    monkeypatch.setattr("driftwarden.cli.commands.accept.review.scan_stacks", None)
    return sent


@pytest.mark.parametrize(("name", "value"), EDITS)
def test_accepted_finding_is_quiet_until_it_is_withdrawn(
    watched: WatchedStack,
    alerts: list[dict[str, Any]],
    monkeypatch: pytest.MonkeyPatch,
    name: str,
    value: int,
) -> None:
    # The second of an acceptance is part of its id.
    times = (f"2026-01-01T00:00:0{second}Z" for second in range(2))
    monkeypatch.setattr("driftwarden.remediation.accept.format_timestamp", lambda _: next(times))
    edit(watched, name, value)
    state = watched.objects.get(STATE)
    for _ in range(2):
        assert (result := accept(watched, name)).status == 0, result.output
        assert (watched.response["exitStatus"], watched.scan(), watched.response["exitStatus"]) == (0, [], 0)
        assert [(item["acceptedBy"], item["reason"]) for item in list_entries(watched)] == [
            (CALLER, "hotfix")
        ]
        assert (result := withdraw(watched, name)).status == 0, result.output
        assert (watched.response["exitStatus"], watched.scan(), watched.response["exitStatus"]) == (1, [], 1)
    assert [alert["kind"] for alert in alerts] == ["accepted", "drift"] * 2
    assert list_entries(watched) == []
    assert watched.objects.get(STATE) == state
    watched.live[name] = watched.template[name]
    watched.scan()
    assert watched.response["exitStatus"] == 0


@pytest.mark.parametrize(("name", "value"), EDITS)
@pytest.mark.parametrize("is_from_drift", [False, True], ids=["accept", "drift"])
def test_withdrawal_works_without_a_scanner_and_after_a_deployment(
    watched: WatchedStack, name: str, value: int, is_from_drift: bool
) -> None:
    edit(watched, name, value)
    result = watched.accept(name) if is_from_drift else accept(watched, name)
    assert result.status == 0, result.output
    watched.scan()
    watched.deploy()
    assert (watched.scan(), watched.response["exitStatus"]) == ([], 0)
    assert (result := withdraw(watched, name)).status == 0, result.output
    assert list_drift(watched.scan()) == [LOCATIONS[name]]
    assert "is not accepted" in withdraw(watched, name).err


def test_forged_earlier_value_does_not_replace_the_template(watched: WatchedStack) -> None:
    edit(watched, "Queue", 90)
    assert accept(watched, "Queue").status == 0
    (key,) = (key for key in watched.objects if "acceptances/" in key)
    document = json.loads(watched.objects[key])
    document["resources"]["Queue"][0] |= {"value": 30, "previous": 5, "editsState": True}
    watched.objects[key] = json.dumps(document).encode()
    edit(watched, "Queue", 5)


def test_other_findings_of_the_resource_stay_open(watched: WatchedStack) -> None:
    watched.live |= {"Ssh": 1, "Cost": 1}
    watched.scan()
    assert accept(watched, "Cost").status == 0
    watched.scan()
    assert (len(list_entries(watched)), watched.response["exitStatus"]) == (1, 1)


def test_value_that_no_scan_reported_is_not_accepted(watched: WatchedStack, alerts: list[Any]) -> None:
    edit(watched, "Queue", 90)
    watched.live["Queue"] = 5
    result = accept(watched, "Queue")
    assert [entry["value"] for entry in list_entries(watched)] == [90]
    assert ("still open" in result.err, list_drift(alerts)) == (True, [LOCATIONS["Queue"]])


def test_finding_that_ended_is_not_accepted(watched: WatchedStack) -> None:
    edit(watched, "Queue", 90)
    watched.live["Queue"] = 30
    watched.scan()
    result = accept(watched, "Queue")
    assert (result.status, "No finding has" in result.err, list_entries(watched)) == (1, True, [])


@pytest.mark.usefixtures("alerts")
def test_deleted_resource_is_refused(watched: WatchedStack) -> None:
    watched.deleted_queues.add(watched.physical_ids["Queue"])
    (finding,) = watched.scan()[0]["findings"]
    result = invoke_cli_without_capsys("accept", finding["id"], "--reason", "gone", "-y", *watched.options)
    assert (result.status, "its resource was deleted" in result.err) == (1, True)


def test_declined_question_and_missing_reason_write_nothing(
    watched: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    edit(watched, "Ssh", 1)
    monkeypatch.setattr("sys.stdin", io.StringIO("n\n"))
    declined = run(watched, "Ssh", "--reason", "hotfix")
    assert "critical: admin port open to the internet" in declined.out
    assert "--reason" in run(watched, "Ssh", "--yes").err
    assert (declined.status, list_entries(watched)) == (1, [])
