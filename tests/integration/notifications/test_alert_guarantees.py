"""End reasons, suppression, repeats, the ignore file and corrupt objects, through the handlers."""

import json
from collections.abc import Callable, Iterator
from itertools import islice
from typing import Any

import pytest

from tests.support.memory.memory_aws import CALLER
from tests.support.memory.watched_fleet import FleetStack
from tests.support.memory.watched_stack import (
    HISTORY,
    IGNORE_FILE,
    IGNORE_GROUP,
    INDEX,
    LATEST,
    LEASE,
    LOCK,
    SNAPSHOT,
    STATE,
    WatchedStack,
)
from tests.support.notifications.digests import run_digest
from tests.support.sweeps import build_sampled_cases

FUTURE = "9999-01-01T00:00:00Z"


@pytest.fixture(params=[WatchedStack, FleetStack], ids=["listed", "fleet"])
def stack(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    """A deployed stack after its first scan."""
    watched: WatchedStack = request.param(monkeypatch)
    assert (watched.scan(), watched.response["exitStatus"]) == ([], 0)
    return watched


def edit(stack: WatchedStack, fault: str = "", **values: int) -> list[dict[str, Any]]:
    stack.live |= values
    return stack.scan(fault=fault)


def get_kinds(entries: list[dict[str, Any]]) -> list[str]:
    return [entry["kind"] for entry in entries]


def omit_missed_scans(alerts: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """A fleet also announces that a scan stored no result or never started, and the end of that problem."""
    problems = ("watched stacks were not scanned", "nothing was scanned")
    return [alert for alert in alerts if not any(problem in alert["headline"] for problem in problems)]


def _remove_queue(stack: WatchedStack) -> None:
    del stack.template["Queue"]
    stack.deleted_queues.add(stack.physical_ids["Queue"])
    stack.deploy()


def _replace_queue(stack: WatchedStack) -> None:
    stack.deleted_queues.add(stack.physical_ids["Queue"])
    stack.physical_ids["Queue"] += "-2"
    stack.live["Queue"] = 30
    stack.deploy()


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("name", "end", "state", "text"),
    [
        ("Queue", lambda s: (s.live.update(Queue=30), s.deploy()), "resolved", "expected value again"),
        ("Queue", lambda s: s.revert("Queue", 30), "reverted", "A revert restored"),
        ("Queue", lambda s: s.accept("Queue"), "accepted", f"Accepted by {CALLER}"),
        ("Queue", lambda s: s.deploy(Queue=5), "declared", "template changed"),
        ("Queue", _remove_queue, "removed", "left the stack"),
        ("Queue", _replace_queue, "replaced", "replaced the resource"),
        ("Ssh", lambda s: s.accept("Ssh"), "accepted", f"Accepted by {CALLER}"),
        ("Ssh", lambda s: s.deploy(Ssh=5), "declared", "template changed"),
        ("Ssh", lambda s: (s.live.update(Ssh=0), s.deploy(Https=0)), "overwritten", "overwrote the edit"),
        ("Function", lambda s: s.live.update(Function=1), "resolved", "expected value again"),
        ("Function", lambda s: s.deploy(Function=2), "overwritten", "overwrote the edit"),
        ("Function", lambda s: s.accept("Function"), "accepted", f"Accepted by {CALLER}"),
    ],
)
def test_alert_says_why_a_finding_ended(
    stack: WatchedStack, name: str, end: Callable[[WatchedStack], object], state: str, text: str
) -> None:
    stack.live[name] = 5
    stack.scan()
    end(stack)
    (alert,) = stack.scan()
    # The replaced queue's edit may have been a hotfix, so its loss is no all-clear.
    kind = {"accepted": "accepted", "replaced": "ended"}.get(state, "resolved")
    assert (alert["kind"], [entry["state"] for entry in alert["closed"]]) == (kind, [state])
    assert text in stack.messages[0]["email"]
    assert not stack.scan()


def test_edit_that_returns_after_a_revert_alerts_again(stack: WatchedStack) -> None:
    stack.is_scheduled = True
    edit(stack, Queue=5)
    stack.revert("Queue", 30)
    assert get_kinds(edit(stack, Queue=5)) == ["drift"]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("is_locked", [True, False])
@pytest.mark.parametrize("value", [0, 2])
def test_deploying_other_entries_is_quiet_and_ends_nothing(
    stack: WatchedStack, value: int, is_locked: bool
) -> None:
    edit(stack, Ssh=1, Admin=1, Extra=2, Cost=1)
    stack.apply({"Https": value, "Audit": value, "Own": value, "Team": value})
    if is_locked:
        stack.lock()
    for capture in (False, True, True):
        stack.save_state(capture=capture)
        assert stack.scan() == []
        stack.objects.pop(LOCK, None)
    assert [f["state"] for f in json.loads(stack.objects[HISTORY])["findings"]] == ["persisting"] * 4


def test_unreadable_acceptances_do_not_delay_the_end_of_a_finding(stack: WatchedStack) -> None:
    stack.live["Ssh"] = 1
    stack.accept("Ssh")
    assert get_kinds(edit(stack, Ssh=2)) == ["drift"]
    stack.live["Ssh"] = 0
    (key,) = (key for key in stack.objects if "/acceptances/" in key)
    stack.objects[key] = b"{"
    (alert,) = stack.scan()
    assert [entry["state"] for entry in alert["closed"]] == ["resolved"]


def test_ignoring_undeclared_values_resolves_nothing(stack: WatchedStack) -> None:
    edit(stack, Function=5)
    assert not stack.scan(undeclared="ignore")


@pytest.mark.parametrize(("value", "kind"), [(90, "drift"), (30, "resolved")])
def test_change_during_a_deploy_is_alerted_after_it(stack: WatchedStack, value: int, kind: str) -> None:
    edit(stack, Queue=5)
    stack.lock()
    assert not edit(stack, Queue=value)
    del stack.objects[LOCK]
    assert get_kinds(stack.scan()) == [kind]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "fault", ["PutObject findings/", "PutObject", "late PutObject findings/", "late Publish"]
)
def test_resolved_is_never_the_last_alert_while_drifted(stack: WatchedStack, fault: str) -> None:
    alerts = edit(stack, Queue=5) + edit(stack, fault, Queue=30) + edit(stack, Queue=5)
    assert omit_missed_scans(alerts)[-1]["kind"] == "drift"


def test_rise_in_severity_that_a_deploy_delays_is_sent(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The rating of an edited policy depends on the role's other policies, which the deploy changes."""
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
    # Lost permissions would otherwise be medium from the start.
    stack.objects[stack.ignore_file] = b'[[severity]]\nrule = "A-NARROW"\nlevel = "low"\nreason = "harmless"'
    stack.deploy(Extra=2)
    stack.scan()
    (first,) = edit(stack, Extra=1)
    stack.apply({"Own": 2})
    stack.lock()
    stack.save_state(capture=False)
    assert stack.scan() == []
    stack.save_state()
    stack.unlock()
    (second,) = stack.scan()
    assert (first["severity"], second["severity"], second["updates"]) == ("low", "medium", {"raised": 1})


def test_alert_that_was_not_recorded_is_superseded(stack: WatchedStack) -> None:
    assert get_kinds(omit_missed_scans(edit(stack, "PutObject findings/", Queue=5))) == ["drift"]
    (alert,) = omit_missed_scans(edit(stack, Queue=30))
    assert (alert["exitStatus"], get_kinds(alert["notices"])) == (0, ["historyNotSaved"])


@pytest.mark.sampled(2)
@pytest.mark.parametrize("fault", ["PutObject findings/", "late PutObject findings/", "GetObject findings/"])
def test_end_of_an_unsaved_finding_is_delivered(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch, fault: str
) -> None:
    monkeypatch.setenv("SECURITY_HUB", "true")
    edit(stack, fault, Queue=5)
    edit(stack, "PutObject findings/", Queue=30)
    (alert,) = omit_missed_scans(stack.scan() + stack.scan())
    assert [(entry["logicalId"], entry["state"]) for entry in alert["closed"]] == [("Queue", "resolved")]
    assert stack.security_hub_states == ["ACTIVE", "ARCHIVED"]
    assert LEASE not in stack.objects


def test_deleted_state_archives_findings_without_resolving_them(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SECURITY_HUB", "true")
    edit(stack, Ssh=1)
    state = stack.objects.pop(STATE)
    (alert,) = stack.scan() + stack.scan()
    assert (alert["kind"], alert["severity"]) == ("destroyed", "critical")
    assert all(entry["remainsLive"] for entry in alert["closed"])
    assert isinstance(stack, FleetStack) or alert["closed"] == []
    assert stack.security_hub_states == ["ACTIVE", "ARCHIVED"]
    stack.objects[STATE] = state
    assert get_kinds(stack.scan()) == ["drift"]
    assert stack.security_hub_states == ["ACTIVE", "ARCHIVED", "ACTIVE"]


class TestRepeatedEditsWithoutAuthor:
    @pytest.fixture(autouse=True)
    def _repeat(self, stack: WatchedStack) -> None:
        stack.is_scheduled = True
        for value, alerts in [(1, 1), (0, 0)] * 2:
            stack.wait(1)
            assert len(edit(stack, Proxy=value)) == alerts
            stack.wait(1)  # No record arrives, so the author is unknown.
            assert stack.scan() == []

    @pytest.mark.sampled(1)
    def test_critical_findings_always_alert(self, stack: WatchedStack) -> None:
        assert all(edit(stack, Ssh=value) for value in (1, 0) * 3)

    @pytest.mark.sampled(1)
    def test_each_value_alerts_and_the_digest_has_each_end(self, stack: WatchedStack) -> None:
        assert len(edit(stack, Proxy=2)) == 1
        (digest,) = run_digest(stack)
        assert digest["updates"] == {"undone": 2}


def test_every_scan_that_exits_1_or_2_can_alert(stack: WatchedStack, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    stack.objects["ignore.toml"] = b"[alerts]\nevery_scan = true"
    stack.is_scheduled = True
    assert not stack.scan()
    stack.lock()
    for fault, status in [("GetQueueAttributes", 2)] * 2 + [("", 1)] * 2:
        assert [alert["exitStatus"] for alert in edit(stack, fault, Queue=5)] == [status]


class TestIgnoreFile:
    def test_each_change_alerts_once(self, stack: WatchedStack) -> None:
        for body in (IGNORE_GROUP, b""):
            stack.objects[IGNORE_FILE] = body
            (alert,) = stack.scan(fault="Publish") + stack.scan()
            assert (alert["kind"], get_kinds(alert["notices"])) == ("notice", ["rulesChanged"])
            assert "being migrated" in stack.messages[0]["email"]
            assert not stack.scan()

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(
        "body", [IGNORE_GROUP, IGNORE_GROUP.replace(b"[[ignore]]", b'[[severity]]\nlevel = "low"')]
    )
    def test_hiding_a_critical_finding_alerts_once(self, stack: WatchedStack, body: bytes) -> None:
        stack.objects[IGNORE_FILE] = body
        stack.scan()
        (alert,) = edit(stack, Ssh=1) + stack.scan(only="Queue") + stack.scan()
        assert (alert["severity"], get_kinds(alert["notices"])) == ("critical", ["findingHidden"])

    def test_invalid_file_does_not_stop_the_scan(self, stack: WatchedStack) -> None:
        stack.objects[IGNORE_FILE] = b"[[ignore"
        assert get_kinds(edit(stack, Ssh=1) + stack.scan()) == ["notice", "drift"]

    def test_secret_in_a_rule_is_neither_sent_nor_stored(
        self, stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        # The scanner's own secret access key is a registered secret.
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", secret := "planted-secret-" * 3)
        stack.objects[IGNORE_FILE] = IGNORE_GROUP.replace(b"migrated", secret.encode())
        alerts = edit(stack, Ssh=1)
        del stack.objects[IGNORE_FILE]
        assert [get_kinds(alert["notices"]) for alert in alerts] == [["rulesChanged"], ["findingHidden"]]
        assert secret not in repr((stack.messages, stack.objects))


def iter_corrupted(value: Any, garbage: Any) -> Iterator[Any]:
    """Yield a copy of a JSON value for each field, with that field replaced."""
    yield garbage
    if isinstance(value, dict):
        for key, item in value.items():
            yield from ({**value, key: corrupted} for corrupted in iter_corrupted(item, garbage))
    elif isinstance(value, list) and value:
        yield from ([corrupted, *value[1:]] for corrupted in iter_corrupted(value[0], garbage))


class TestCorruptObjects:
    @pytest.mark.sampled(3)
    @pytest.mark.parametrize("key", [HISTORY, SNAPSHOT, f"{SNAPSHOT}.backup", LEASE, INDEX, LATEST, LOCK])
    def test_one_alert_a_working_scan_and_a_copy(self, stack: WatchedStack, key: str) -> None:
        edit(stack, Function=5)
        stack.objects[key] = b"{hunter2"
        (alert,) = stack.scan() + stack.scan()
        (copy,) = (name for name, body in stack.objects.items() if b"hunter2" in body)
        kind = "drift" if key == HISTORY else "notice"
        assert (alert["kind"], alert["closed"], stack.response["exitStatus"]) == (kind, [], 1)
        assert key in alert["notices"][0]["message"]
        assert copy in alert["notices"][0]["message"]

    @pytest.mark.parametrize("key", [HISTORY, SNAPSHOT, LEASE, LATEST])
    def test_object_is_kept_if_the_copy_fails(self, stack: WatchedStack, key: str) -> None:
        stack.objects[key] = b"{"
        assert edit(stack, "PutObject reports/", Queue=5)
        assert stack.objects[key] == b"{"

    @pytest.mark.sampled(2)
    @pytest.mark.parametrize(
        ("key", "garbage"), [(HISTORY, FUTURE), (HISTORY, ""), (SNAPSHOT, {}), (LEASE, FUTURE), (LEASE, "z")]
    )
    @pytest.mark.parametrize("step", build_sampled_cases((1, 7), sample={7}), ids=["each", "each 7th"])
    def test_no_field_stops_scans_or_resolves_a_finding(
        self, stack: WatchedStack, key: str, garbage: Any, step: int
    ) -> None:
        edit(stack, "DeleteObject", Function=5)
        stack.wait(1)
        objects = dict(stack.objects)
        for corrupted in islice(iter_corrupted(json.loads(objects[key]), garbage), 0, None, step):
            stack.objects = {**objects, key: json.dumps(corrupted).encode()}
            # A fleet that cannot find the report sends a grouped alert, which has no `closed`.
            ends = [a for a in stack.scan() if a.get("closed") or a["kind"] in ("ended", "resolved")]
            assert not ends, corrupted
            assert stack.response.get("exitStatus") == 1, corrupted

    @pytest.mark.parametrize(("field", "value"), [("startedAt", "z"), ("stack", "Other"), ("findings", None)])
    def test_latest_report_with_a_wrong_field(self, stack: WatchedStack, field: str, value: Any) -> None:
        stack.objects[LATEST] = json.dumps(json.loads(stack.objects[LATEST]) | {field: value}).encode()
        assert get_kinds(stack.scan() + stack.scan()) == ["notice"]

    def test_lost_backup_is_written_again(self, stack: WatchedStack) -> None:
        del stack.objects[f"{SNAPSHOT}.backup"]
        assert stack.scan() == []
        assert stack.objects[f"{SNAPSHOT}.backup"] == stack.objects[SNAPSHOT]

    @pytest.mark.parametrize("name", ["", "Other"])
    def test_foreign_nested_stack_name_is_not_scanned(self, stack: WatchedStack, name: str) -> None:
        stack.objects[HISTORY] = json.dumps(json.loads(stack.objects[HISTORY]) | {"nested": [name]}).encode()
        assert get_kinds(stack.scan() + stack.scan()) == ["notice"]
        assert stack.response["exitStatus"] == 0

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize("resources", [None, {"Child": 1}])
    def test_unreadable_parent_does_not_prove_a_destroy(self, stack: WatchedStack, resources: Any) -> None:
        child = STATE.replace("Shop", "Shop~Child")
        stack.objects[child] = stack.objects[STATE].replace(b'"Shop"', b'"Shop~Child"')
        edit(stack, Queue=5)
        del stack.objects[child]
        stack.objects[STATE] = json.dumps({"version": 8, "resources": resources}).encode()
        assert get_kinds(stack.scan()) == ["incomplete", "failed"]

    @pytest.mark.parametrize("character", [b"[", b"1"])
    def test_ignore_file_beyond_the_parser_limits(self, stack: WatchedStack, character: bytes) -> None:
        stack.objects[IGNORE_FILE] = b"ignore = " + character * 5000
        assert get_kinds(edit(stack, Queue=5)) == ["notice", "drift"]

    def test_finding_stays_open_without_any_snapshot(self, stack: WatchedStack) -> None:
        edit(stack, Function=5, Queue=5)
        stack.objects = {key: body for key, body in stack.objects.items() if not key.startswith(SNAPSHOT)}
        deletion, alert = stack.scan() + edit(stack, Queue=30)
        assert [notice["kind"] for notice in deletion["notices"]] == ["snapshotDeleted"]
        assert (alert["kind"], alert["findings"][0]["logicalId"]) == ("ended", "Function")
        stack.deploy(Function=2)
        assert get_kinds(stack.scan()) == ["resolved"]

    @pytest.mark.sampled(2)
    @pytest.mark.parametrize("resources", [None, [], {"Queue": 1}])
    def test_unreadable_state_resolves_nothing(self, stack: WatchedStack, resources: Any) -> None:
        edit(stack, Queue=5)
        stack.objects[STATE] = json.dumps({"version": 8, "resources": resources}).encode()
        (alert,) = stack.scan() + stack.scan()
        assert (alert["kind"], alert["closed"]) == ("incomplete", [])
