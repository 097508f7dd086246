"""The event log that scans write, and `driftwarden history`."""

import json
import re
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from unittest.mock import ANY

import duckdb
import jsonschema
import pytest

from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.findings.log import event
from driftwarden.findings.model.author import Author, AuthorState, Writer
from driftwarden.storage.keys import HISTORY_PAGE_KEY
from scripts.generate.json_schemas import render_schema
from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.listed_stacks import ListedStacks
from tests.support.memory.watched_stack import (
    HISTORY,
    IGNORE_GROUP,
    LEASE,
    WatchedCloudFormationStack,
    WatchedStack,
)
from tests.support.notifications.digests import run_page_function
from tests.support.paths import ROOT

GUIDE = ROOT / "docs/reference/reports.md"


def read_log(stack: WatchedStack) -> list[dict[str, Any]]:
    bodies = (body for key, body in sorted(stack.objects.items()) if key.startswith("events/"))
    return [json.loads(line) for body in bodies for line in body.splitlines()]


def run_history(*arguments: str) -> list[dict[str, Any]]:
    result = invoke_cli_without_capsys("history", *arguments, "--json")
    assert result.status == 0, result.err
    return list(result.reports["events"])


def get_names(events: list[dict[str, Any]]) -> list[str]:
    return [item["event"] for item in events]


def scan_edits(stack: WatchedStack, name: str, *values: int) -> None:
    for value in values:
        stack.live[name] = value
        stack.scan()


def test_reopened_finding_keeps_its_episodes(stack: WatchedStack) -> None:
    scan_edits(stack, "Queue", 90, 90, 60, 30, 30, 90)
    assert get_names(run_history("Shop")) == ["opened", "changed", "ended", "opened"]
    assert run_history() == [item | {"physicalId": ANY} for item in read_log(stack)]
    assert not json.loads(stack.objects[HISTORY])["pendingEvents"]


def test_acceptance_is_logged_once_with_who_and_why_and_then_ends(stack: WatchedStack) -> None:
    scan_edits(stack, "Ssh", 1)
    stack.accept("Ssh", "--reason", "vendor access", "--expires", "2999-01-01")
    scan_edits(stack, "Ssh", 1, 1)
    stack.deploy(Ssh=1)
    scan_edits(stack, "Ssh", 1, 1)
    _, accepted, _ = events = read_log(stack)
    assert get_names(events) == ["opened", "accepted", "ended"]
    assert [accepted[name] for name in ("severity", "reason", "expires")] == [
        "critical",
        "vendor access",
        "2999-01-01",
    ]
    assert accepted["actor"].endswith("user/ann")


def test_finding_that_was_never_open_is_logged_as_ignored(stack: WatchedStack) -> None:
    stack.objects[stack.ignore_file] = IGNORE_GROUP
    scan_edits(stack, "Proxy", 1, 1)
    del stack.objects[stack.ignore_file]
    stack.scan()
    assert get_names(read_log(stack)) == ["ignored", "opened"]


def test_author_that_cloudtrail_names_later_is_logged(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    scan_edits(stack, "Queue", 90)
    author = Author(
        state=AuthorState.UNCONFIRMED, identities=(Writer(person="bob", event="Set", certainty="exact"),)
    )
    monkeypatch.setattr(AuthorFinder, "find", lambda *_: author)
    scan_edits(stack, "Queue", 90, 90)
    assert [(item["event"], item.get("actor")) for item in read_log(stack)] == [
        ("opened", None),
        ("attributed", "bob"),
    ]
    assert "bob" in invoke_cli_without_capsys("status").out


def show_late_author(monkeypatch: pytest.MonkeyPatch, seen_at: datetime) -> None:
    """Let CloudTrail name the author of the value that a scan had found by `seen_at`."""
    late = Author(state=AuthorState.UNCONFIRMED, identities=(Writer(person="mallory", certainty="exact"),))

    def refresh(_: AuthorFinder, _id: str, _path: Any, author: Author, last_seen: datetime) -> Author:
        return late if last_seen <= seen_at else author

    monkeypatch.setattr(AuthorFinder, "refresh", refresh)


@pytest.mark.parametrize(
    ("values", "later_events"),
    [([30], ["ended"]), ([60], ["changed"]), ([30, 90], ["ended", "opened"]), (["revert"], ["ended"])],
)
def test_late_author_of_an_earlier_value_is_logged_once_with_that_value(
    stack: WatchedStack, monkeypatch: pytest.MonkeyPatch, values: list[Any], later_events: list[str]
) -> None:
    clock.start()
    scan_edits(stack, "Queue", 90)
    seen_at = datetime.now(UTC)
    for value in values:
        clock.advance(timedelta(minutes=1))
        if value == "revert":
            stack.revert("Queue", 30)
        else:
            scan_edits(stack, "Queue", value)

    show_late_author(monkeypatch, seen_at)
    for _ in range(2):
        clock.advance(timedelta(minutes=1))
        stack.scan()

    events = run_history("Shop")
    assert get_names(events) == ["opened", "attributed", *later_events]
    assert (events[1]["actor"], events[1].get("reason")) == ("mallory", None)
    assert "mallory" in invoke_cli_without_capsys("history", "Shop").out
    run_page_function([])
    assert b"mallory" in stack.objects[HISTORY_PAGE_KEY]


def test_edit_that_returns_after_a_revert_starts_a_new_episode(stack: WatchedStack) -> None:
    scan_edits(stack, "Queue", 90)
    stack.revert("Queue", 30)
    scan_edits(stack, "Queue", 90)
    assert get_names(read_log(stack)) == ["opened", "ended", "opened"]
    assert [event.get("isEndByRevert") for event in read_log(stack)] == [None, True, None]


@pytest.mark.parametrize(
    "fault", ["PutObject events/", "PutObject findings/", "late PutObject findings/", "GetObject findings/"]
)
def test_failed_request_neither_loses_nor_repeats_an_event(stack: WatchedStack, fault: str) -> None:
    stack.live["Queue"] = 90
    assert stack.scan(fault=fault)
    stack.objects.pop(LEASE, None)
    if fault == "PutObject events/":
        assert (read_log(stack), get_names(run_history("Shop"))) == ([], ["opened"])
    scan_edits(stack, "Queue", 90, 30)
    assert get_names(read_log(stack)) == get_names(run_history("Shop")) == ["opened", "ended"]


def test_concurrent_scans_log_an_event_once(stack: WatchedStack, monkeypatch: pytest.MonkeyPatch) -> None:
    call, others = stack.call, [stack.scan]

    def interleave(operation: str, request: dict[str, Any]) -> Any:
        if others and (operation, request.get("Key")) == ("PutObject", HISTORY):
            del stack.objects[LEASE]
            others.pop()()
        return call(operation, request)

    monkeypatch.setattr(stack, "call", interleave)
    scan_edits(stack, "Queue", 90)
    assert (others, get_names(read_log(stack))) == ([], ["opened"])


def test_filters_by_time_finding_and_construct_path(monkeypatch: pytest.MonkeyPatch) -> None:
    stack = WatchedCloudFormationStack(monkeypatch)
    stack.live |= {"Queue": 90, "Ssh": 1}
    stack.scan()
    (queue,) = run_history("Shop/Queue")
    assert (queue["logicalId"], run_history(queue["findingId"])) == ("Queue", [queue])
    day = queue["occurredAt"][:10]
    before, after = ((datetime.now(UTC) + timedelta(hours=hours)).strftime("%FT%R") for hours in (-1, 1))
    ranges = [("--since", day, "--until", day), ("--since", before), ("--until", before), ("--since", after)]
    assert [len(run_history(*options)) for options in ranges] == [2, 2, 0, 0]
    assert "2026-01-31" in invoke_cli_without_capsys("history", "--since", "2026-13-01").err
    assert invoke_cli_without_capsys("history", "--since", after, "--until", before).status == 1


@pytest.mark.parametrize("forged", [{"event": "approved"}, {"stack": "Billing"}, {"occurredAt": "never"}])
def test_line_that_a_scanner_may_not_write_is_not_shown(stack: WatchedStack, forged: dict[str, str]) -> None:
    scan_edits(stack, "Queue", 90)
    (key,) = (key for key in stack.objects if key.startswith("events/"))
    stack.objects[key.replace(".jsonl", "0.jsonl")] = json.dumps(read_log(stack)[0] | forged).encode()
    assert get_names(run_history()) == ["opened"]


def test_events_match_the_schema_and_the_documented_queries(stack: WatchedStack, tmp_path: Path) -> None:
    stack.live |= {"Ssh": 1, "Admin": 1}
    scan_edits(stack, "Queue", 90, 30)
    stack.accept("Ssh", "--reason", "vendor access")
    stack.wait(1)
    stack.scan()
    schema = json.loads(Path(event.__file__).with_name("event.schema.json").read_text(encoding="utf-8"))
    assert schema == json.loads(render_schema(event.FindingEvent)), "run: make schemas"
    for item in read_log(stack):
        jsonschema.validate(item, schema)
    for key in filter(lambda key: key.startswith("events/"), stack.objects):
        (tmp_path / key).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / key).write_bytes(stack.objects[key])
    table, *queries = re.findall(r"```sql\n(.*?)```", GUIDE.read_text(encoding="utf-8"), re.DOTALL)
    columns = re.findall(r"(\w+) (?:string|boolean|array<string>)", table.partition("PARTITIONED BY")[0])
    assert set(columns) == schema["properties"].keys() - {"schemaVersion"}
    (location,) = re.findall(r"location.template' = 's3://BUCKET/(.*)'", table)
    database = duckdb.connect(config={"threads": 1})
    partitions = re.sub(r"\$\{\w+\}", "([^/]+)", location)
    files = tmp_path / re.sub(r"\$\{\w+\}", "*", location) / "**" / "*"
    database.sql(
        "SELECT *, regexp_extract(filename, $p, 1) AS writer, regexp_extract(filename, $p, 2) AS day "
        "FROM read_json($files, columns = $columns, filename = true, format = 'newline_delimited')",
        params={"p": partitions, "files": str(files), "columns": dict.fromkeys(columns, "VARCHAR")},
    ).to_table("driftwarden_events")
    accepted, edits, ended, reverts = (database.sql(query).fetchall() for query in queries)
    assert ["vendor access" in row for row in accepted] == [True]
    assert sum(row[-1] for row in edits) == 3
    assert ["VisibilityTimeout" in row for row in ended] == [True]
    assert reverts == []


def test_late_author_of_an_undo_is_logged_once(monkeypatch: pytest.MonkeyPatch) -> None:
    stacks = ListedStacks(monkeypatch, ["Shop"])
    stacks.set_port("Shop", "Admin")
    stacks.scan()
    stacks.set_port("Shop", "OnCall", is_open=False)
    for hours in (0.05, 1, 1):
        stacks.scan(hours=hours)
    events = invoke_cli_without_capsys("history", "--json", "--reports-bucket", "reports").reports["events"]
    assert [item["event"] for item in events] == ["opened", "ended", "attributed"]
    assert ["OnCall" in item.get("actor", "") for item in events] == [False, False, True]
    assert events[2]["reason"] == "the live value matches the expected value again"
