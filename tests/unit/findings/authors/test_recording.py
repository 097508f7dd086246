"""Which findings get an author, and which edits are recorded with it."""

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.evidence import Observation
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind
from driftwarden.findings.authors.recording import MAX_REVISIONS, track_authors
from driftwarden.findings.model.author import Author, AuthorState, Writer
from driftwarden.findings.model.finding import (
    ConfirmedValue,
    FindingState,
    Revision,
    Revisions,
    TrackedFinding,
)
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.parts import Assessment, Attribution, Timeline, TrackedEvidence
from driftwarden.findings.model.value_hashes import identify_value
from tests.support.findings.severities import make_severity
from tests.support.scan.fake_cloudtrail import TIMEOUT
from tests.support.tables import table

NOW = parse_timestamp("2026-03-01T12:00:00Z")
SEEN = parse_timestamp("2026-03-01T11:00:00Z")
LIVE_HASH = identify_value(TIMEOUT)
MEDIUM = SeverityLevel.MEDIUM
CRITICAL = SeverityLevel.CRITICAL


def name_author(person: str, state: AuthorState = AuthorState.UNCONFIRMED, role: str = "") -> Author:
    return Author(state=state, role=role, identities=(Writer(person=person, event="Set"),))


TOOL = name_author("job", AuthorState.CONFIRMED, "Tool")
ANN = name_author("ann")
NOBODY = Author(state=AuthorState.PENDING)
SET_VALUE = Revision(number=1, live_hash=LIVE_HASH, severity=make_severity(MEDIUM), seen_at=SEEN, author=TOOL)
UNDO = Revision(number=2, severity=make_severity(MEDIUM), seen_at=SEEN, author=NOBODY)
VALUE = ConfirmedValue(revision=1, severity=make_severity(MEDIUM), live_hash=LIVE_HASH, seen_at=SEEN)
OPEN = TrackedFinding(
    key="key",
    logical_id="Orders",
    type="AWS::SQS::Queue",
    path="VisibilityTimeout",
    state=FindingState.PERSISTING,
    severity=make_severity(MEDIUM),
    live_hash=LIVE_HASH,
    timeline=Timeline(first_seen=SEEN, last_seen=NOW, since=SEEN),
    evidence=TrackedEvidence(observation=Observation(expected=30)),
    revisions=Revisions(number=1, values=(VALUE,)),
)


def close(*recent: Revision, number: int = 2, **fields: Any) -> TrackedFinding:
    revisions = Revisions(number=number, values=(VALUE,), recent=recent)
    fields.setdefault("state", FindingState.RESOLVED)
    return replace(OPEN, revisions=revisions, **fields)


def report(level: SeverityLevel = MEDIUM, **fields: Any) -> Any:
    return replace(TIMEOUT, severity=replace(TIMEOUT.severity, level=level), **fields)


@pytest.fixture(autouse=True)
def _allow_any_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.findings.authors.recording.can_wait_for_author", lambda *_: True)


def create_lookup(author: Author = ANN) -> Mock:
    return Mock(**{f"{name}.return_value": author for name in ("find", "find_new", "refresh")})


def track(finding: TrackedFinding, reported: Any, source: Mock | None, **scan: Any) -> TrackedFinding:
    """Return a finding after a scan that reports `reported`, or nothing."""
    fields = {
        "during_deploy": "",
        "destroyed": False,
        "finished_at": NOW,
        "covers": lambda _: True,
    } | scan
    document = Mock(findings=[reported] * bool(reported), get_key=lambda _: "key", started_at=NOW, **fields)
    history = FindingHistory(stack="Shop", region="us-east-1", source=SourceKind.CDKD)
    name = "suppressed" if finding.state is FindingState.IGNORED else "findings"
    after = track_authors(
        history, history.model_copy(update={name: [finding]}), Mock(document=document), source
    )
    return [*after.findings, *after.suppressed][0]


HIDDEN = replace(OPEN, state=FindingState.IGNORED)
TRUSTED = report(trusted_roles=("Tool",), rule_roles=("Tool",))
DEPLOYING = {"during_deploy": "UPDATE_IN_PROGRESS"}


@table(
    "finding, reported, scan, has_author",
    {
        "open": (OPEN, report(), {}, True),
        "critical": (OPEN, report(CRITICAL), {}, True),
        "deleted": (replace(OPEN, kind=Kind.DELETED, path=""), report(), {}, True),
        "not reported": (OPEN, None, {}, False),
        "during a deploy": (OPEN, report(), DEPLOYING, False),
        "critical during a deploy": (OPEN, report(CRITICAL), DEPLOYING, True),
        "hidden": (HIDDEN, report(), {}, False),
        "hidden by a role's rule": (HIDDEN, TRUSTED, {}, True),
        "closed by that rule": (close(SET_VALUE, state=FindingState.OVERWRITTEN), TRUSTED, {}, False),
    },
)
def test_lookup(finding: TrackedFinding, reported: Any, scan: Any, has_author: bool) -> None:
    assert (track(finding, reported, create_lookup(), **scan).attribution.author is ANN) is has_author


@table(
    "reported, source, doubt",
    {
        "no rule": (report(), None, None),
        "rule": (TRUSTED, None, "this scan does not look up who made edits"),
        "lookup": (TRUSTED, create_lookup(), ""),
    },
)
def test_rule_without_event_history_says_why_it_hides_nothing(reported: Any, source: Any, doubt: Any) -> None:
    (revision,) = track(OPEN, reported, source).revisions.recent
    assert (revision.author and revision.author.doubt) == doubt


@table(
    "stored, found, fields, revision, corrections",
    {
        "first author": (None, ANN, {}, 1, 0),
        "same author": (TOOL, TOOL, {}, 1, 0),
        "late record": (NOBODY, ANN, {}, 1, 0),
        "late confirmation": (ANN, TOOL, {}, 1, 1),
        "writer that was ruled out": (ANN, NOBODY, {}, 1, 0),
        "lost confirmation": (TOOL, ANN, {}, 2, 1),
        "lost confirmation of a critical value": (TOOL, ANN, {"severity": make_severity(CRITICAL)}, 1, 1),
        "lost confirmation of a value that opens": (TOOL, ANN, {"state": FindingState.NEW}, 1, 1),
    },
)
def test_later_lookup(stored: Any, found: Author, fields: Any, revision: int, corrections: int) -> None:
    finding = replace(OPEN, attribution=Attribution(author=stored), **fields)
    finding = track(finding, report(), create_lookup(found))
    assert (finding.revisions.number, finding.attribution.author_corrections) == (revision, corrections)


@table(
    "finding, reported, can_wait",
    {
        "ordinary": (OPEN, report(), True),
        "critical": (OPEN, report(CRITICAL), False),
        "deletion": (replace(OPEN, kind=Kind.DELETED), report(), False),
    },
)
def test_wait(finding: TrackedFinding, reported: Any, can_wait: bool) -> None:
    assert track(finding, reported, create_lookup(NOBODY)).revisions.recent[0].can_wait is can_wait


@table(
    "finding, recent",
    {
        "new value": (OPEN, [(1, None)]),
        "recorded value": (
            replace(OPEN, revisions=replace(OPEN.revisions, recent=(SET_VALUE,))),
            [(1, None)],
        ),
        "second value": (
            replace(
                OPEN, revisions=Revisions(number=2, values=(replace(VALUE, revision=2),), recent=(SET_VALUE,))
            ),
            [(1, ANN), (2, None)],
        ),
        "step of a deploy": (replace(OPEN, live_hash="0"), []),
        "step of a deploy after an edit": (
            replace(OPEN, live_hash="0", revisions=replace(OPEN.revisions, recent=(SET_VALUE,))),
            [(1, ANN)],
        ),
        "no revision yet": (replace(OPEN, revisions=Revisions()), []),
        "undo of a tool's edit": (close(SET_VALUE), [(1, ANN), (2, ANN)]),
        "undo without an edit": (close(), [(2, ANN)]),
        "end that waits for a deploy": (close(replace(SET_VALUE, number=0), number=1), [(0, ANN)]),
        "revert": (close(SET_VALUE, state=FindingState.REVERTED), [(1, ANN), (2, None)]),
    },
)
def test_recent_revisions(finding: TrackedFinding, recent: list[Any]) -> None:
    recorded = track(finding, None, create_lookup()).revisions.recent
    assert [(revision.number, revision.author) for revision in recorded] == recent


@table(
    "finding, has_source, is_looked_up",
    {
        "tool's edit": (close(SET_VALUE), True, True),
        "person's edit": (close(replace(SET_VALUE, author=ANN)), True, True),
        "edit without an author": (close(replace(SET_VALUE, author=None)), True, True),
        "critical edit": (close(replace(SET_VALUE, severity=make_severity(CRITICAL))), True, True),
        "unknown expected value": (close(SET_VALUE, evidence=TrackedEvidence()), True, False),
        "no event history": (close(SET_VALUE), False, False),
    },
)
def test_author_of_an_undo(finding: TrackedFinding, has_source: bool, is_looked_up: bool) -> None:
    source = create_lookup()
    source.refresh.side_effect = lambda *call: call[2]
    revision, undo = track(finding, None, source if has_source else None).revisions.recent
    assert (undo.author is ANN, revision.author) == (is_looked_up, finding.revisions.recent[0].author)


LIVE: Any = 7


@table(
    "finding, reported, scan, times",
    {
        "undo": (close(SET_VALUE, UNDO), None, {}, [SEEN, NOW]),
        "older undo": (close(UNDO, replace(UNDO, number=3), number=3), None, {}, [SEEN, NOW]),
        "edit without an author": (close(replace(SET_VALUE, author=None), UNDO), None, {}, [NOW]),
        "undo outside a partial scan": (
            close(SET_VALUE, UNDO),
            None,
            {"covers": lambda _: False},
            [SEEN, SEEN],
        ),
        "reverted value": (close(SET_VALUE, state=FindingState.REVERTED), None, {}, [SEEN]),
        "accepted value": (close(SET_VALUE, state=FindingState.ACCEPTED), report(), {}, [NOW]),
        "other accepted value": (
            close(SET_VALUE, state=FindingState.ACCEPTED),
            report(live=LIVE),
            {},
            [SEEN],
        ),
        "value that returned": (close(SET_VALUE, state=FindingState.NEW), report(), {}, [SEEN]),
    },
)
def test_earlier_edit_is_looked_up_until_it_was_last_seen(
    finding: TrackedFinding, reported: Any, scan: Any, times: list[str]
) -> None:
    source = create_lookup()
    track(finding, reported, source, **scan)
    assert [call.args[3] for call in source.refresh.call_args_list] == times


def test_only_the_latest_edits_are_kept() -> None:
    recent = [replace(SET_VALUE, number=number) for number in range(1, MAX_REVISIONS + 1)]
    recorded = track(close(*recent, number=MAX_REVISIONS + 1), None, None).revisions.recent
    assert [revision.number for revision in recorded] == list(range(2, MAX_REVISIONS + 2))


UNDONE_DURING_DEPLOY = replace(
    OPEN,
    state=FindingState.RESOLVED,
    assessment=Assessment(rule_roles=("Tool",)),
    attribution=Attribution(author=ANN),
    evidence=TrackedEvidence(observation=Observation(expected=30, is_provisional=True)),
    revisions=Revisions(),
)


@table(
    "fields, source, is_sent",
    {
        "undone": ({}, SourceKind.CLOUDFORMATION, True),
        "overwritten": ({"state": FindingState.OVERWRITTEN}, SourceKind.CLOUDFORMATION, True),
        "declared": ({"state": FindingState.DECLARED}, SourceKind.CLOUDFORMATION, False),
        "cdkd": ({}, SourceKind.CDKD, False),
        "no rule": ({"assessment": Assessment()}, SourceKind.CLOUDFORMATION, False),
        "no drift": (
            {"assessment": Assessment(rule_roles=("Tool",), is_drift=False)},
            SourceKind.CLOUDFORMATION,
            False,
        ),
        "seen outside a deploy": ({"evidence": OPEN.evidence}, SourceKind.CLOUDFORMATION, False),
    },
)
def test_value_that_ended_during_a_deploy(fields: Any, source: SourceKind, is_sent: bool) -> None:
    finding = track(replace(UNDONE_DURING_DEPLOY, **fields), None, create_lookup(), ref=Mock(source=source))
    assert bool(finding.revisions.values) is is_sent


@table("is_known, revisions", {"new end": (False, [2]), "end of an earlier scan": (True, [])})
def test_end_is_recorded_only_by_the_scan_that_finds_it(is_known: bool, revisions: list[int]) -> None:
    after = FindingHistory(stack="Shop", region="us-east-1", source=SourceKind.CDKD, findings=[close()])
    before = after.model_copy(update={"findings": [close() if is_known else OPEN]})
    evidence = Mock(document=Mock(findings=[], destroyed=False, started_at=NOW, finished_at=NOW))
    (finding,) = track_authors(before, after, evidence, create_lookup()).findings
    assert [revision.number for revision in finding.revisions.recent] == revisions
