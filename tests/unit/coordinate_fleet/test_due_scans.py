"""One row for each condition that decides which scan a fleet's stack gets, and whether it was missed."""

import json
from datetime import datetime, timedelta
from typing import Any
from unittest.mock import Mock

import pytest

from coordinate_fleet import problems, schedule, summary
from driftwarden.core.formatting.timestamps import format_timestamp, get_current_time
from driftwarden.core.stacks import SourceKind
from driftwarden.findings.notices.rules import RuleFileFacts
from driftwarden.fleet.discovery.alert_state import AlertState
from driftwarden.fleet.discovery.inventory import FleetMember, StackInventory
from driftwarden.storage.keys import build_stack_path
from tests.support.notifications.builders import CRITICAL, EARLIER, NOTICE, A, make_finding, make_history
from tests.support.tables import table

MEMBER = FleetMember(
    account=A.account,
    region=A.region,
    source=SourceKind.CDKD,
    stack=A.name,
    role_arn="role",
    state_prefix="cdkd",
)
SCANNED = {"updated_at": EARLIER, "scanned_at": EARLIER, "source": SourceKind.CLOUDFORMATION}
USED_RULE = SCANNED | {"used_rules": ["removed"]}
PAGED = SCANNED | {"findings": [make_finding(CRITICAL)]}
FULL: list[Any] = [()]


def ago(hours: float) -> datetime:
    return get_current_time() - timedelta(hours=hours)


def change_rules(*keys: str, changed_at: datetime | None = EARLIER) -> RuleFileFacts:
    return RuleFileFacts(uri="", changed_at=changed_at, rules=dict.fromkeys(keys, ""))


def plan(monkeypatch: pytest.MonkeyPatch, history: Any, **case: Any) -> list[Any]:
    """Return the services of each due scan."""
    loaded = None if history is None else make_history(**history)
    monkeypatch.setattr(schedule, "_load_history", lambda *_: loaded)
    monkeypatch.setattr(schedule, "is_scan_due", lambda *_: case.get("is_due", False))
    monkeypatch.setattr(schedule, "list_marked_services", lambda *_: case.get("written", []))
    event = Mock(
        settings=Mock(is_frequent=case.get("is_frequent", True)),
        execution_input=case.get("execution_input", {"scheduledTime": EARLIER}),
    )
    members = {"discovered": [MEMBER], "destroyed": []}
    if case.get("is_destroyed"):
        members = {"discovered": [], "destroyed": [MEMBER]}
    changes = Mock(inventory=StackInventory(fleet="all", members=members["discovered"]), **members)
    scans, inventory = schedule.plan_scans(event, Mock(), changes, case.get("rules"), {})
    assert all(scan.member.due_since for scan in scans)
    assert len(inventory.destroyed) == sum(scan.is_destroyed for scan in scans)
    return [scan.services for scan in scans]


@table(
    "history, case, scans",
    {
        "unchanged": (SCANNED, {}, []),
        "unreadable history": (None, {}, FULL),
        "due": (SCANNED, {"is_due": True}, FULL),
        "manual run": (SCANNED, {"execution_input": {}}, FULL),
        "rare runs": (SCANNED, {"is_frequent": False}, FULL),
        "written service": (SCANNED, {"written": ["sqs"]}, [["sqs"]]),
        "no event history": (SCANNED, {"written": None}, FULL),
        "removed rule": (USED_RULE, {"rules": change_rules()}, FULL),
        "removed rule and cdkd": (USED_RULE | {"source": SourceKind.CDKD}, {"rules": change_rules()}, []),
        "rule removed before the scan": (USED_RULE, {"rules": change_rules(changed_at=None)}, []),
        "new rule": (SCANNED, {"rules": change_rules("new")}, []),
        "new rule after a page": (PAGED, {"rules": change_rules("new")}, FULL),
        "no rule after a page": (PAGED, {"rules": change_rules()}, []),
        "destroyed": (SCANNED, {"is_destroyed": True}, FULL),
        "destroyed and unreadable": (None, {"is_destroyed": True}, FULL),
        "destroyed before its first scan": ({}, {"is_destroyed": True}, []),
        "destruction was sent": (SCANNED | {"destroyed_at": EARLIER}, {"is_destroyed": True}, []),
        "destruction is unsent": (
            SCANNED | {"destroyed_at": EARLIER, "pending_notices": [NOTICE]},
            {"is_destroyed": True},
            FULL,
        ),
    },
)
def test_due_scan(monkeypatch: pytest.MonkeyPatch, history: Any, case: Any, scans: Any) -> None:
    assert plan(monkeypatch, history, **case) == scans


@table(
    "hours, member, deadline, outcome",
    {
        "scanned": (0, {}, -1, ""),
        "requested": (9, {}, -1, "did not scan"),
        "not requested": (9, {}, None, ""),
        "unlisted": (9, {"is_unlisted": True}, None, "did not scan"),
        "left to the next run": (9, {"due_since": 1}, 1, "waiting"),
        "left to several runs": (9, {"due_since": 5}, 1, "No run has had time"),
        "scanned after a long wait": (0, {"due_since": 5}, 1, ""),
    },
)
def test_missed_scan(
    monkeypatch: pytest.MonkeyPatch, hours: int, member: Any, deadline: int | None, outcome: str
) -> None:
    monkeypatch.setattr(summary, "mark_not_scanned", lambda _, problem: problem)
    stored = None
    if deadline is not None:
        stored = (
            json.dumps({"deadline": format_timestamp(ago(deadline)), "stacks": [build_stack_path(A)]}),
            "etag",
        )
    if "due_since" in member:
        member = {"due_since": ago(member["due_since"])}
    event = Mock(started=format_timestamp(ago(0.5)), interval_minutes=60, max_concurrency=20, run="run")
    event.name = "all"
    row = Mock(stack_id=A, updated_at=format_timestamp(ago(hours)))

    expected = summary._load_expected_stacks(event, Mock(get=lambda _: stored), get_current_time())
    (checked,), waiting = summary.flag_missed_scans(
        event, expected, [row], {A: MEMBER.model_copy(update=member)}
    )

    assert bool(waiting) is (outcome == "waiting")
    if outcome in ("", "waiting"):
        assert checked is row
    else:
        assert outcome in str(checked)


@pytest.mark.parametrize(("count", "start"), [(1, "stack"), (2, "2 stacks, including")])
def test_alert_gives_an_example_only_for_several_missed_stacks(count: int, start: str) -> None:
    row = Mock(stack_id=A, updated_at="", destroyed_at="", problem="No result.")
    (problem,) = problems.track_unscanned(AlertState(), [row] * count, (), "run", EARLIER).problems
    assert problem.message.startswith(f"The fleet did not scan {start} {A.description}. No result.")
