"""When an outage is news, and when it ends. Each row is a sequence of hourly scans."""

from datetime import timedelta
from typing import Any

import pytest

from driftwarden.core.faults import Fault
from driftwarden.core.findings import ResourceResult
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.model import Outcome
from driftwarden.core.model_copy import copy_with
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.core.unmanaged import UNMANAGED_STACK
from driftwarden.findings.health.faults import track_faults
from driftwarden.findings.health.outage import OutageTracker, StackHealth
from driftwarden.findings.model.facts import AccountFacts, StackFault
from driftwarden.findings.model.history import FindingHistory
from driftwarden.reports.document import ScanFailure, ScanReport

START = parse_timestamp("2026-03-01T00:00:00Z")
DENIED = "sqs is denied by a permissions boundary"
DOWN = "sqs is unavailable"
FAULTS = {DENIED: Fault(DENIED, is_denial=True), DOWN: Fault(DOWN, is_temporary=True)}
Scan = dict[str, Any]


def unread(name: str, *logical_ids: str) -> Scan:
    fault = FAULTS.get(name)
    resources = [
        ResourceResult(logical_id=item, resource_type="Queue", outcome=Outcome.NOT_COMPARED, fault=fault)
        for item in logical_ids
    ]
    return {"resources": resources}


def failed(fault: str) -> Scan:
    return {"error": ScanFailure.model_validate({"class": "StateError", "message": "No.", "fault": fault})}


def apply(facts: AccountFacts, scans: list[Scan]) -> AccountFacts:
    histories: dict[str, FindingHistory] = {}
    for hour, scan in enumerate(scans):
        fields: Scan = {"account": "111122223333", "region": "us-east-1", "stack": "Shop", "resources": []}
        fields["source"] = SourceKind.CDKD
        fields["finished_at"] = START + timedelta(hours=hour)
        document = ScanReport.model_construct(**(fields | scan))
        empty = FindingHistory(
            stack=document.stack, region=document.region, source=SourceKind.CDKD, account=document.account
        )
        before = histories.get(document.stack, empty)
        history = track_faults(before, document, before.scanned_at)
        if not (document.error or document.is_partial):
            history = copy_with(history, scanned_at=document.finished_at)
        histories[document.stack] = FindingHistory.parse(history.to_json_bytes())
        health = StackHealth(stack=history.stack_id, faults=history.faults, interval=timedelta(minutes=75))
        facts = OutageTracker([health], scope="a", now=document.finished_at).track(facts)
        facts = AccountFacts.parse(facts.to_json_bytes())
    return facts


ONE = unread(DENIED, "A")
BOTH = unread(DENIED, "A", "B")
SLOW = unread(DOWN, "A")
BLOG: Scan = {"stack": "Blog"}
PARTIAL: Scan = {"scanned_resources": ["A"]}
CASES: dict[str, tuple[list[Scan], list[int]]] = {
    "lasts": (5 * [ONE], [1]),
    "own gap": ([unread("", "A")], []),
    "ends": ([ONE, {}], []),
    "returns": ([ONE, {}, ONE], [2]),
    "another stack joins": ([ONE, ONE | BLOG], [1]),
    "another stack joins late": ([ONE, ONE, ONE, ONE | BLOG], [2]),
    "a stack that was scanned meanwhile joins": ([ONE, BLOG, ONE | BLOG], [2]),
    "server errors reach it": ([SLOW, BLOG, SLOW | BLOG], [1]),
    "server errors stay in it": ([SLOW, BLOG, *4 * [SLOW | BLOG]], [2]),
    "its scans keep failing": ([failed(DOWN), BLOG, *4 * [failed(DOWN) | BLOG]], [2]),
    "both stacks from the start": (4 * [SLOW, SLOW | BLOG], [1]),
    "another error": ([ONE, unread(DOWN, "A") | BLOG], [1, 1]),
    "denial spreads in two stacks": ([ONE, ONE | BLOG, BOTH, BOTH | BLOG], [2]),
    "server errors spread": ([unread(DOWN, "A"), unread(DOWN, "B")], [1]),
    "server errors spread late": ([*3 * [unread(DOWN, "A")], unread(DOWN, "B")], [2]),
    "partial scan keeps the gaps": ([BOTH, ONE | PARTIAL, PARTIAL, BOTH], [1]),
    "partial scan came first": ([ONE | PARTIAL, BOTH], [1]),
    "failed scans end no gap": ([ONE, *4 * [failed("")]], [1]),
    "deleted stack": ([ONE, failed("") | {"destroyed": True}], []),
    "failures alternate": (2 * [failed(DOWN), failed(DENIED)], [1, 1]),
    "own failure follows": ([failed(DOWN), failed("")], []),
}


@pytest.mark.parametrize(("scans", "revisions"), CASES.values(), ids=CASES)
def test_revisions_of_the_open_outages(scans: list[Scan], revisions: list[int]) -> None:
    problems = apply(AccountFacts(), scans).problems
    assert [problem.revision for problem in problems if not problem.ended_at] == revisions


def test_later_alert_names_the_new_resource() -> None:
    (problem,) = apply(AccountFacts(), [ONE, BOTH]).problems
    assert "Not fully compared in Shop: B." in problem.message


def test_scan_that_ended_just_before_the_first_one_joins_without_an_alert() -> None:
    """Concurrent scanners write the record in any order."""
    (problem,) = apply(
        AccountFacts(), [ONE | {"finished_at": parse_timestamp("2026-03-01T01:00:01Z")}, ONE | BLOG]
    ).problems
    assert problem.revision == 1


def test_accounts_of_a_fleet_have_their_own_problems_under_one_heading() -> None:
    faults = {DOWN: StackFault(gaps=["a"], revision=1)}
    stacks = [
        StackHealth(stack=StackId(account, "us-east-1", name, SourceKind.CDKD), faults=faults)
        for account in ("111122223333", "444455556666")
        for name in ("Blog", "Shop")
    ]
    facts = OutageTracker(stacks, scope="all", now=START).track(AccountFacts())
    assert [problem.summary for problem in facts.problems] == [DOWN, DOWN]

    recovered = [StackHealth(stack=health.stack) for health in stacks[1:]]
    facts = OutageTracker(recovered, scope="all", now=START).track(facts)
    assert [problem.ended_at for problem in facts.problems] == [None, START]


def test_unmanaged_resources_are_no_lost_watch() -> None:
    stack = StackId("111122223333", "us-east-1", UNMANAGED_STACK, SourceKind.CLOUDFORMATION)
    health = StackHealth(stack=stack, faults={DOWN: StackFault(failed_scans=2)})
    (problem,) = OutageTracker([health], scope="all", now=START).track(AccountFacts()).problems
    assert not problem.is_lost_watch
