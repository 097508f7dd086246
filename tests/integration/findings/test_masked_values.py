"""The keyed hash identifies a masked value, for alerts and for acceptances."""

import json
from typing import Any

import pytest

from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.scan.resource.hashing import create_hasher
from driftwarden.scan.snapshots.open_findings.live_values import hash_live_value
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.memory.acceptances import drift, list_drift, list_entries
from tests.support.memory.watched_stack import (
    HIDDEN,
    LOCATIONS,
    WatchedCloudFormationStack,
    WatchedStack,
)
from tests.support.scanners import make_record

DEPLOYED, FIRST, SECOND = "Red3-Willow-Copper-64", "Gold8-Canyon-Thistle-15", "Grey2-Meadow-Falcon-77"
LOCATION = ("Function", "Environment.Variables.API_TOKEN")
CASES = {
    "parameter": (WatchedCloudFormationStack, HIDDEN, DEPLOYED),
    "credential": (WatchedCloudFormationStack, DEPLOYED, DEPLOYED),
    "cdkd": (WatchedStack, DEPLOYED, DEPLOYED),
}


@pytest.fixture(params=CASES)
def stack(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    """A stack whose secret variable was replaced once, with an alert."""
    source, declared, live = CASES[request.param]
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
    stack = source(monkeypatch)
    stack.overrides["Function"]["Environment"] = {"Variables": {"API_TOKEN": declared}}
    set_token(stack, live)
    stack.save_state(capture=False)
    assert stack.scan() == []
    set_token(stack, FIRST)
    assert list_drift(stack.scan()) == [LOCATION]
    return stack


def set_token(stack: WatchedStack, value: str) -> None:
    stack.function_settings["Environment"] = {"Variables": {"API_TOKEN": value}}


def accept(stack: WatchedStack) -> CliResult:
    finding_id = compute_finding_id(stack.id, *LOCATION)
    return invoke_cli_without_capsys("accept", finding_id, "--reason", "new key", "--yes", *stack.options)


def list_kinds(alerts: list[dict[str, Any]]) -> list[str]:
    return [alert["kind"] for alert in alerts]


def test_second_edit_alerts_once(stack: WatchedStack) -> None:
    assert stack.scan() == []
    set_token(stack, SECOND)
    assert (list_drift(stack.scan()), stack.scan()) == ([LOCATION], [])


def test_accepted_value_is_quiet_and_the_next_one_alerts(stack: WatchedStack) -> None:
    assert (result := accept(stack)).status == 0, result.output
    assert (list_kinds(stack.scan()), stack.scan(), stack.response["exitStatus"]) == (["accepted"], [], 0)
    set_token(stack, SECOND)
    assert (list_drift(stack.scan()), stack.response["exitStatus"]) == ([LOCATION], 1)
    stored = b"".join(body for key, body in stack.objects.items() if not key.endswith("state.json"))
    assert not [secret for secret in (FIRST, SECOND) if secret.encode() in stored]


def test_accept_takes_the_value_of_the_alert_and_not_a_later_one(stack: WatchedStack) -> None:
    set_token(stack, SECOND)
    assert accept(stack).status == 0
    assert (list_drift(stack.scan()), stack.response["exitStatus"]) == ([LOCATION], 1)


def test_accept_refuses_a_value_whose_alert_was_not_sent(stack: WatchedStack) -> None:
    set_token(stack, SECOND)
    assert stack.scan(fault="Publish") == []
    result = accept(stack)
    assert (result.status, "has not been sent yet" in result.err, list_entries(stack)) == (1, True, [])


def test_drift_accept_refuses_a_value_that_no_scan_reported(stack: WatchedStack) -> None:
    set_token(stack, SECOND)
    assert "NOT accepted" in drift(stack, "--accept", "--yes").output
    assert list_entries(stack) == []


def test_acceptance_without_a_hash_announces_each_value(stack: WatchedStack) -> None:
    accept(stack)
    stack.scan()
    (key,) = (key for key in stack.objects if "acceptances/" in key)
    document = json.loads(stack.objects[key])
    del document["resources"]["Function"][0]["hash"]
    stack.objects[key] = json.dumps(document).encode()
    set_token(stack, SECOND)
    assert list_kinds(stack.scan()) == ["accepted"]


def test_same_secret_has_another_hash_in_each_resource() -> None:
    records = (make_record("Lambda::Function", {}, physical_id=name) for name in ("first", "second"))
    assert (
        len({hash_live_value(create_hasher(lambda: b"key"), record, ("A",), FIRST) for record in records})
        == 2
    )


def test_failure_of_kms_does_not_revive_an_ended_acceptance(stack: WatchedStack) -> None:
    stack.live["Ssh"] = 1
    stack.accept("Ssh", "--expires", "2999-01-01")
    stack.live["Ssh"] = 0
    stack.scan()
    stack.live["Ssh"] = 1
    assert LOCATIONS["Ssh"] in list_drift(stack.scan(fault="Decrypt"))
