"""How the end of a finding is named."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.evidence import Expectation, Observation
from driftwarden.core.model import ABSENT, Outcome
from driftwarden.findings.model.finding import FindingState, ProvedClosure
from driftwarden.scan.snapshots.live import LiveLookups
from driftwarden.scan.snapshots.open_findings.decision import (
    describe_closure,
    find_closure_if_unread,
    find_closure_without_value,
    find_deploy_signal,
)
from driftwarden.scan.snapshots.open_findings.live_values import LiveValue
from driftwarden.scan.snapshots.open_findings.proofs import UnreportedFinding
from driftwarden.scan.snapshots.origin import DeploySignal
from tests.support.scan.snapshots import BY_OTHER_STACK, BY_RULE, TIMEOUT, Scan, build_finding

BEFORE = Expectation(revision="1", deploy="1")
DECLARED = ProvedClosure(FindingState.DECLARED)
RESOLVED = ProvedClosure(FindingState.RESOLVED)
NOT_DRIFT = ProvedClosure(FindingState.RESOLVED, "the value is no longer considered drift")
BY_OWNER = ProvedClosure(FindingState.DECLARED, "stack Team declares the live value", remains_live=True)
REDECLARED = {"declared": "2", "revision": "2"}


@pytest.mark.parametrize(
    ("path", "outcome", "ends"),
    [
        (TIMEOUT, Outcome.DELETED, True),
        (TIMEOUT, Outcome.NOT_COMPARED, False),
        ("", Outcome.DELETED, False),
        ("", Outcome.CLEAN, True),
    ],
)
def test_finding_of_an_unread_resource_ends_only_with_it(path: str, outcome: Outcome, *, ends: bool) -> None:
    assert bool(find_closure_if_unread(build_finding(path), outcome)) is ends


def test_deletion_ends_when_the_resource_exists_again() -> None:
    assert find_closure_without_value(build_finding(""), BEFORE, BEFORE) == RESOLVED


@pytest.mark.parametrize(
    ("declared", "from_snapshot", "ignores", "is_ignored"),
    [
        ("", False, (False, True), True),
        ("1", True, (False, True), True),
        ("1", False, (False, True), False),
        ("", False, (False, False), False),
        ("", False, (True, True), False),
    ],
)
def test_undeclared_value_is_ignored_when_the_setting_changes(
    declared: str, ignores: tuple[bool, bool], *, from_snapshot: bool, is_ignored: bool
) -> None:
    before, now = (Expectation(declared=declared, ignores_undeclared=value) for value in ignores)
    end = find_closure_without_value(build_finding(from_snapshot=from_snapshot), before, now)
    assert end == (ProvedClosure(FindingState.IGNORED) if is_ignored else None)


@pytest.mark.parametrize(
    ("changes", "name", "value", "is_unknown", "evidence"),
    [
        (REDECLARED, TIMEOUT, 1, False, "PROPERTY_CHANGED"),
        ({"declared": "2"}, TIMEOUT, 1, False, "NONE"),
        (REDECLARED, "CodeSha256", 1, False, "PROPERTY_CHANGED"),
        ({"revision": "2"}, "CodeSha256", 1, True, "NONE"),
        ({"revision": "2"}, TIMEOUT, 1, True, "RESOURCE_UPDATED"),
        ({"revision": "2"}, TIMEOUT, 1, False, "NONE"),
        ({"revision": "2", "deploy": "2"}, TIMEOUT, 1, False, "RESOURCE_UPDATED"),
        ({}, TIMEOUT, 1, True, "NONE"),
        ({"attachments": "2"}, TIMEOUT, 1, False, "ATTACHMENT_CHANGED"),
        ({"attachments": "2"}, TIMEOUT, ABSENT, False, "NONE"),
        ({"attachments": "2", "declared": "2"}, TIMEOUT, 1, False, "NONE"),
    ],
)
def test_evidence_that_a_deploy_replaced_the_value(
    changes: Any, name: str, value: Any, evidence: str, *, is_unknown: bool
) -> None:
    live = LiveValue((name,), value, is_changed=True)
    found = find_deploy_signal(BEFORE, replace(BEFORE, **changes), live, is_unknown=is_unknown)
    assert found is DeploySignal[evidence]


def build_case(changes: Any, *, is_changed: bool | None, **fields: Any) -> UnreportedFinding:
    scan = Scan({}, {})
    return UnreportedFinding(
        finding=build_finding(**fields),
        live=LiveValue((TIMEOUT,), 60, is_changed),
        before=BEFORE,
        now=replace(BEFORE, **changes),
        result=scan.result,
        scope=scan.scanner,
        lookups=LiveLookups(scan.scanner),
    )


@pytest.mark.parametrize(
    ("changes", "is_changed", "suppressions", "end"),
    [
        ({}, True, [], RESOLVED),
        ({}, None, [], RESOLVED),
        ({}, False, [], NOT_DRIFT),
        ({}, False, [BY_RULE], NOT_DRIFT),
        ({}, False, [BY_OTHER_STACK], BY_OWNER),
        ({}, None, [BY_OTHER_STACK], RESOLVED),
        (REDECLARED, None, [BY_OTHER_STACK], BY_OWNER),
        (REDECLARED, True, [BY_OTHER_STACK], ProvedClosure(FindingState.OVERWRITTEN)),
        (REDECLARED, False, [], DECLARED),
        (REDECLARED, None, [], DECLARED),
    ],
)
def test_end_names_what_changed(changes: Any, suppressions: Any, end: ProvedClosure, is_changed: Any) -> None:
    assert describe_closure(build_case(changes, is_changed=is_changed), suppressions) == end


def test_value_that_was_seen_only_during_a_deploy_counts_as_declared() -> None:
    case = build_case({}, is_changed=False, seen=Observation(is_provisional=True))
    assert describe_closure(case, []) == DECLARED


@pytest.mark.parametrize(
    ("path", "suppression", "is_renumbered"),
    [("Tags.***", None, True), ("Tags.***", BY_RULE, False), ("Tags.team", None, False)],
)
def test_masked_path_that_is_reported_under_another_id_says_so(
    path: str, suppression: Any, *, is_renumbered: bool
) -> None:
    case = build_case({}, is_changed=False, path=path)
    reported = (Difference(path=case.live.path, suppression=suppression),)
    case = replace(case, result=replace(case.result, differences=reported))
    assert ("another finding id" in describe_closure(case, []).note) is is_renumbered
