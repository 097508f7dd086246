"""`accept` and `ignore` with a deployment, through the scanner handler and the CLI."""

import io
import json
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.cli.deployment_lookup import DeploymentLookup
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.responses import rescan
from driftwarden.scan.stack import scan_stacks
from tests.support import clock
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.memory.acceptances import EDITS, drift, list_drift, list_entries, watched
from tests.support.memory.memory_aws import CALLER
from tests.support.memory.watched_stack import LOCATIONS, STATE, WatchedStack

__all__ = ["watched"]

CONFIRMED = ("--reason", "hotfix", "--yes")
LAST_DAY = str(datetime.now(UTC).date() + timedelta(days=7))


def run(stack: WatchedStack, name: str, *options: str) -> CliResult:
    return respond(stack, "accept", get_id(stack, name), *options)


def respond(stack: WatchedStack, *arguments: str) -> CliResult:
    return invoke_cli_without_capsys(*arguments, *stack.options)


def get_id(stack: WatchedStack, name: str) -> str:
    return compute_finding_id(stack.id, *stack.locate(name))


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
    monkeypatch.setattr(rescan, "find_stack_scanner", lambda *_: None)
    monkeypatch.setattr(rescan, "invoke_scanner", invoke)
    monkeypatch.setattr("driftwarden.cli.lookup.scans.scan_stacks", None)
    return sent


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("name", "value"), EDITS)
def test_accepted_finding_is_quiet_until_it_is_withdrawn(
    watched: WatchedStack,
    alerts: list[dict[str, Any]],
    name: str,
    value: int,
) -> None:
    edit(watched, name, value)
    state = watched.objects.get(STATE)
    for _ in range(2):
        clock.advance(timedelta(seconds=1))  # The second of an acceptance is part of its id.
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


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("name", "value"), EDITS)
@pytest.mark.parametrize("is_from_drift", [False, True], ids=["accept", "drift"])
def test_withdrawal_works_without_a_scanner_and_after_a_deploy(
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


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("name", "value"), EDITS)
def test_local_file_accepts_each_kind_of_value_and_nothing_is_stored(
    watched: WatchedStack, tmp_path: Path, name: str, value: int
) -> None:
    edit(watched, name, value)
    stored = dict(watched.objects)
    local = ("--ignore-file", str(tmp_path / "ignore.toml"))
    result = run(watched, name, *CONFIRMED, *local)
    assert (result.status, watched.objects == stored) == (0, True), result.output
    assert (drift(watched, "--strict", *local).status, drift(watched, "--strict").status) == (0, 1)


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


@pytest.mark.parametrize("watched", [WatchedStack], ids=["cdkd"], indirect=True)
@pytest.mark.parametrize("has_capture", [False, True])
def test_value_of_a_recorded_mask_is_quiet_until_it_is_edited(
    watched: WatchedStack, alerts: list[dict[str, Any]], monkeypatch: pytest.MonkeyPatch, has_capture: bool
) -> None:
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
    path = "Environment.Variables.TOKEN"

    def set_token(value: str) -> None:
        watched.function_settings["Environment"] = {"Variables": {"TOKEN": value}}

    watched.overrides["Function"]["Environment"] = {"Variables": {"TOKEN": "***"}}
    watched.save_state(capture=has_capture)
    state = json.loads(watched.objects[STATE])
    del state["resources"]["Function"]["noEchoLeaves"]  # The mask is not that of a NoEcho parameter.
    watched.objects[STATE] = json.dumps(state).encode()
    set_token("minted-by-a-handler")
    assert (watched.scan(), watched.response["exitStatus"]) == ([], 0)

    set_token("set-by-someone-else")
    assert list_drift(watched.scan()) == [("Function", path)]
    written = f"{alerts} {watched.objects}"
    assert "minted-by-a-handler" not in written
    assert "set-by-someone-else" not in written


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
    assert "CRITICAL  port 22 is open to the internet" in declined.out
    assert "--reason" in run(watched, "Ssh", "--yes").err
    assert (declined.status, list_entries(watched)) == (1, [])


@pytest.mark.sampled(1)
@pytest.mark.parametrize("is_local", [True, False])
def test_critical_finding_needs_its_id(watched: WatchedStack, tmp_path: Path, *, is_local: bool) -> None:
    options = []
    if is_local:
        options = ["--ignore-file", str(tmp_path / "ignore.toml")]
    watched.live |= {"Ssh": 1, "Queue": 90}
    watched.scan()
    result = respond(watched, "accept", "Shop", *CONFIRMED, *options)
    assert result.status == 2
    assert f"name its id: {get_id(watched, 'Ssh')}" in result.out
    assert ("in every account and region" in result.out) is is_local
    assert respond(watched, "drift", "Shop", *options).status == 1
    assert run(watched, "Ssh", *CONFIRMED, *options).status == 0
    assert respond(watched, "drift", "Shop", *options).status == 0


def test_local_file_takes_no_stack_during_a_deploy(watched: WatchedStack, tmp_path: Path) -> None:
    file = tmp_path / "ignore.toml"
    watched.live["Cost"] = 1
    watched.lock()
    result = respond(watched, "accept", "Shop", *CONFIRMED, "--ignore-file", str(file))
    assert (result.status, "unfinished or failed" in result.out, file.exists()) == (2, True, False)


def test_local_file_takes_no_value_of_a_deploy_that_ended_during_the_scan(
    watched: WatchedStack, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def deploy_and_scan(*arguments: Any, **options: Any) -> Any:
        if watched.template["Queue"] != 90:
            watched.deploy(Queue=90)
        return scan_stacks(*arguments, **options)

    monkeypatch.setattr("driftwarden.cli.lookup.scans.scan_stacks", deploy_and_scan)
    file = tmp_path / "ignore.toml"
    result = respond(watched, "accept", "Shop", *CONFIRMED, "--ignore-file", str(file))
    assert ("no open finding" in result.out, file.exists()) == (True, False)


@pytest.mark.usefixtures("alerts")
class TestSeveralFindings:
    @pytest.fixture
    def ids(self, watched: WatchedStack) -> list[str]:
        watched.live |= {"Queue": 90, "Cost": 1}
        watched.scan()
        return [get_id(watched, "Queue"), get_id(watched, "Cost")]

    @pytest.mark.sampled(2)
    @pytest.mark.parametrize("selection", ["ids", "stack", "pattern", "stack and id"])
    def test_are_accepted_until_a_day_without_a_change_of_the_state(
        self, watched: WatchedStack, ids: list[str], selection: str
    ) -> None:
        names = {"ids": ids, "stack": ["Shop"], "pattern": ["Sh*", "*"], "stack and id": ["Shop", ids[0]]}
        state = watched.objects.get(STATE)
        result = respond(watched, "accept", *names[selection], "--expires", LAST_DAY, *CONFIRMED)
        assert (
            result.status,
            result.out.count("who made the edit, because"),
            watched.response["exitStatus"],
        ) == (
            0,
            2,
            0,
        )
        assert [entry["expires"] for entry in list_entries(watched)] == [LAST_DAY] * 2
        assert watched.objects.get(STATE) == state

        assert "no open finding" in respond(watched, "accept", "Shop", *CONFIRMED).out
        assert respond(watched, "accept", *ids, "--withdraw", "--yes").status == 0
        assert (list_entries(watched), watched.response["exitStatus"]) == ([], 1)

    def test_one_question_follows_the_whole_preview(
        self, watched: WatchedStack, ids: list[str], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr("sys.stdin", io.StringIO("n\n"))
        result = respond(watched, "accept", *ids, "--reason", "hotfix", "--expires", LAST_DAY)
        preview, _, _ = result.out.partition(f"Accept these 2 values until the end of {LAST_DAY} (UTC)?")
        assert (result.status, preview.count("who made the edit, because"), list_entries(watched)) == (
            1,
            2,
            [],
        )

    def test_refused_id_stops_all_but_a_stack_accepts_the_rest(
        self, watched: WatchedStack, ids: list[str]
    ) -> None:
        watched.deleted_queues.add(watched.physical_ids["Queue"])
        watched.scan()
        deleted = compute_finding_id(watched.id, "Queue", "")
        assert respond(watched, "accept", ids[1], deleted, *CONFIRMED).status == 1
        assert list_entries(watched) == []

        result = respond(watched, "accept", "Shop", *CONFIRMED)
        assert (result.status, len(list_entries(watched))) == (2, 1)
        assert "is NOT accepted: its resource was deleted" in result.out

    def test_stack_is_not_accepted_from_a_scan_during_a_deploy(
        self, watched: WatchedStack, ids: list[str]
    ) -> None:
        watched.lock()
        watched.scan()
        result = respond(watched, "accept", "Shop", *CONFIRMED)
        assert (result.status, "unfinished or failed" in result.out, list_entries(watched)) == (2, True, [])
        assert respond(watched, "accept", ids[1], *CONFIRMED).status == 0

    @pytest.mark.sampled(1)
    def test_end_date_that_an_earlier_rule_outlasts_is_named(
        self, watched: WatchedStack, ids: list[str]
    ) -> None:
        def ignore(*options: str) -> str:
            return respond(watched, "ignore", *options, *CONFIRMED).err

        assert ignore(ids[0], "--expires", LAST_DAY) == ignore(ids[0], "--expires", "2999-01-31") == ""
        assert ignore(ids[1]) == ""
        for finding_id in ids:
            warnings = ignore(finding_id, "--expires", "2998-01-31")
            assert (warnings.count("will still suppress"), "after 2998-01-31" in warnings) == (1, True)

    def test_ignore_scans_the_stack_once(self, watched: WatchedStack, ids: list[str]) -> None:
        result = respond(watched, "ignore", *ids, "--expires", LAST_DAY, *CONFIRMED)
        assert (result.status, result.err, watched.response["exitStatus"]) == (0, "", 0)
        assert watched.objects[watched.ignore_file].decode().count(f"expires = {LAST_DAY}\n") == 2

        assert respond(watched, "ignore", *ids, "--withdraw", "--yes").status == 0
        assert watched.response["exitStatus"] == 1

    def test_failed_scan_leaves_the_rule_and_names_the_command(
        self, watched: WatchedStack, ids: list[str], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(rescan, "invoke_scanner", Mock(side_effect=DriftwardenError("Denied.")))
        result = respond(watched, "ignore", ids[0], *CONFIRMED)
        assert (result.status, "`driftwarden scan Shop" in result.err) == (0, True)
        assert watched.ignore_file in watched.objects


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("accept Shop --withdraw", "is not a finding id"),
        ("ignore Shop --reason tuned", "is not a finding id"),
        ("accept Shop --reason tuned --expires 2020-01-31", "in the past"),
        ("accept Shop --reason x --ignore-file ignore.toml", "--reason is too short"),
        (f"ignore {'a' * 12}-{'b' * 24} --reason x", "in words, with --reason"),
        ("accept Shop --withdraw --expires 2999-01-31", "cannot be combined"),
        ("accept Shop --reason tuned --ignore-file missing/ignore.toml", "does not exist"),
    ],
)
def test_wrong_arguments_are_refused(arguments: str, message: str) -> None:
    result = invoke_cli_without_capsys(*arguments.split())
    assert (result.status, message in result.err) == (1, True)
