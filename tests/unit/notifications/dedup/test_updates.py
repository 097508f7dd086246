"""One row for each condition that turns a record's facts into updates."""

from dataclasses import replace
from operator import attrgetter
from typing import Final

import pytest

from driftwarden.findings.model.author import Author, AuthorState
from driftwarden.findings.model.facts import AccountFacts, Facts
from driftwarden.findings.model.finding import FindingState, Revision, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.scan_problems import FAILED_SCAN, INCOMPLETE_SCAN
from driftwarden.findings.model.sent import SentAlert, SentLog
from driftwarden.notifications.dedup.builder import describe_transient
from driftwarden.notifications.dedup.notices import get_notice_id
from driftwarden.notifications.dedup.updates import has_due_alert_updates, has_due_updates, list_updates
from driftwarden.notifications.model.update import Route, Update
from tests.support.findings.severities import make_severity
from tests.support.notifications.builders import (
    CRITICAL,
    HIGH,
    LISTED,
    LOW,
    NOTICE,
    NOW,
    ago,
    change_finding,
    make_finding,
    make_history,
    make_problem,
    make_sent,
)
from tests.support.notifications.decisions import decide

OPEN: Final = make_finding(HIGH)
CHANGED: Final = make_finding(HIGH, HIGH)
RESOLVED: Final = make_finding(HIGH, state=FindingState.RESOLVED)
ACCEPTED: Final = make_finding(HIGH, state=FindingState.ACCEPTED)
IGNORED: Final = make_finding(HIGH, state=FindingState.IGNORED, end_note="a rule hides it")
UNCHECKED: Final = make_finding(HIGH, state=FindingState.ACCEPTED, is_end_unchecked=True)
GAP: Final = make_finding(HIGH, logical_id=INCOMPLETE_SCAN.logical_id, type="")
FAILURE: Final = make_finding(HIGH, logical_id=FAILED_SCAN.logical_id, type="")
ENDED_PROBLEM: Final = make_problem(ended_at=NOW)
HIDDEN: Final = NOTICE.model_copy(update={"fingerprint": OPEN.fingerprint, "severity": LOW})
SENT: Final = make_sent()
GROUPED: Final = make_sent(grouping="cause")

CHANGES: Final[dict[str, tuple[Facts, str]]] = {
    "unsent": (make_history(OPEN), "new"),
    "sent": (make_history(OPEN, alert=SENT), "unchanged"),
    "ended before its stack was destroyed": (make_history(RESOLVED, alert=SENT, destroyed_at=NOW), "ended"),
    "open after a recorded end": (make_history(OPEN, alert=make_sent(None)), "new"),
    "without a confirmed value": (make_history(make_finding()), ""),
    "only listed": (make_history(change_finding(OPEN, is_drift=False)), ""),
    "changed": (make_history(CHANGED, alert=SENT), "changed"),
    "changed twice": (make_history(CHANGED), "new"),
    "raised": (make_history(CHANGED, alert=make_sent(LOW)), "raised"),
    "returned": (make_history(replace(CHANGED, state=FindingState.NEW), alert=SENT), "new"),
    "replaced by a milder value": (make_history(make_finding(HIGH, LOW)), "transient, new"),
    "same value rated lower": (make_history(replace(OPEN, severity=make_severity(LOW))), "new"),
    "ended unsent": (make_history(RESOLVED), "transient"),
    "ended": (make_history(RESOLVED, alert=SENT), "ended"),
    "end sent": (make_history(RESOLVED, alert=make_sent(None, 2)), ""),
    "ended unsent, but live": (make_history(change_finding(RESOLVED, remains_live=True)), "ended"),
    "accepted unsent": (make_history(ACCEPTED), "ended"),
    "ended without values": (make_history(make_finding(state=FindingState.RESOLVED), alert=SENT), ""),
    "hidden by a setting": (make_history(change_finding(IGNORED, end_note=""), alert=SENT), ""),
    "unchecked end": (make_history(UNCHECKED, alert=SENT), "ended UNCHECKED"),
    "unchecked end of an unsent value": (make_history(UNCHECKED), "ended"),
    "unchecked end during a deploy": (
        make_history(
            make_finding(HIGH, state=FindingState.RESOLVED, is_end_unchecked=True, pending_since=NOW),
            alert=SENT,
        ),
        "ended DEPLOY",
    ),
    "ignored after its own alert": (make_history(IGNORED, alert=SENT), "ended"),
    "ignored after a grouped alert": (make_history(IGNORED, alert=GROUPED), "ended"),
    "ignored with an unsent value": (make_history(IGNORED, alert=replace(GROUPED, revision=0)), "ended"),
    "accepted after a grouped alert": (make_history(ACCEPTED, alert=GROUPED), "ended"),
    "destroyed": (make_history(OPEN, alert=SENT, destroyed_at=NOW), "destroyed"),
    "destroyed unsent": (make_history(OPEN, destroyed_at=NOW), "destroyed"),
    "destruction sent": (make_history(OPEN, alert=make_sent(None), destroyed_at=NOW), ""),
    "during a deploy": (make_history(make_finding(pending_since=NOW)), "new DEPLOY"),
    "during another deploy": (
        make_history(make_finding(pending_since=NOW, awaits_deployment=True)),
        "new OTHER_DEPLOY",
    ),
    "changed during a deploy": (
        make_history(make_finding(HIGH, pending_since=NOW, awaits_deployment=True), alert=SENT),
        "changed DEPLOY, unchanged",
    ),
    "problem": (AccountFacts(problems=[make_problem()]), "new"),
    "problem sent": (make_history(make_problem(), alert=SENT), "unchanged"),
    "problem got worse": (make_history(make_problem(revision=2), alert=SENT), "new"),
    "problem open after a recorded end": (make_history(make_problem(), alert=make_sent(None)), "new"),
    "problem ended": (make_history(ENDED_PROBLEM, alert=SENT), "ended"),
    "problem ended unsent": (make_history(ENDED_PROBLEM), "transient"),
    "problem's end sent": (make_history(ENDED_PROBLEM, alert=make_sent(None)), ""),
    "sink works again": (
        make_history(make_problem(ended_at=NOW, kind="undelivered"), alert=SENT),
        "ended covered",
    ),
    "notice": (AccountFacts(pending_notices=[NOTICE]), "notice"),
    "notice sent": (make_history(NOTICE, sent=SentLog(alerts={get_notice_id(NOTICE): SENT})), ""),
    "lowered after a grouped alert": (make_history(HIDDEN, OPEN, alert=GROUPED), "notice covered, unchanged"),
    "lowered after its own alert": (make_history(HIDDEN, OPEN, alert=SENT), "notice, unchanged"),
    "lowered unsent": (make_history(HIDDEN, OPEN), "notice, new"),
    "notice beside a grouped alert": (make_history(NOTICE, OPEN, alert=GROUPED), "notice, unchanged"),
}

OLD: Final = make_sent(at=ago(days=1))
FIELDS: Final[dict[str, tuple[FindingHistory, str, object]]] = {
    "time of a later alert": (make_history(OPEN, alert=make_sent(at=NOW)), "sent_alert.at", NOW),
    "time without a value": (make_history(make_finding(), alert=OLD), "sent_alert.at", OLD.at),
    "time beside held news": (
        make_history(make_finding(HIGH, HIGH, pending_since=NOW), alert=OLD),
        "sent_alert.at",
        OLD.at,
    ),
    "first scan": (make_history(change_finding(OPEN, is_initial=True)), "is_from_first_scan", True),
    "later scan": (make_history(OPEN), "is_from_first_scan", False),
    "first scan, sent": (
        make_history(change_finding(CHANGED, is_initial=True), alert=SENT),
        "is_from_first_scan",
        False,
    ),
    "variant": (make_history(change_finding(OPEN, variant="f")), "variant", "f"),
    "no variant": (make_history(OPEN), "variant", OPEN.live_hash),
    "accounts": (make_history(change_finding(OPEN, other_accounts=("4",))), "other_accounts", ("4",)),
    "accounts of an end": (
        make_history(change_finding(RESOLVED, other_accounts=("4",)), alert=SENT),
        "other_accounts",
        (),
    ),
    "sent_alert of drift": (make_history(OPEN), "exit_status", 1),
    "sent_alert of a gap": (make_history(GAP), "exit_status", 2),
    "sent_alert of a listed value": (
        make_history(NOTICE, change_finding(OPEN, is_drift=False)),
        "exit_status",
        0,
    ),
    "kind of a notice": (make_history(NOTICE), "cause.kind", "notice"),
    "kind of a deletion": (
        make_history(NOTICE.model_copy(update={"kind": "stackDestroyed"})),
        "cause.kind",
        "destroyed",
    ),
    "kind of a hidden finding": (make_history(HIDDEN, suppressed=[ACCEPTED]), "cause.kind", "accepted"),
    "level of a hidden finding": (make_history(HIDDEN, suppressed=[ACCEPTED]), "cause.level", LOW),
}


def list_for_topic(facts: Facts) -> list[Update]:
    return [update for update in list_updates(facts, NOW) if update.route is Route.ALERTS]


def format_change(update: Update) -> str:
    words: list[str] = [update.change]
    if update.hold:
        words.append(update.hold.name)
    if update.needs_no_message:
        words.append("covered")
    return " ".join(words)


@pytest.mark.parametrize(("facts", "expected"), CHANGES.values(), ids=CHANGES)
def test_change(facts: Facts, expected: str) -> None:
    assert ", ".join(map(format_change, list_for_topic(facts))) == expected


@pytest.mark.parametrize(("history", "name", "expected"), FIELDS.values(), ids=FIELDS)
def test_field(history: FindingHistory, name: str, expected: object) -> None:
    assert attrgetter(name)(list_for_topic(history)[-1]) == expected


@pytest.mark.parametrize(("finding", "state"), [(CHANGED, "overwritten"), (RESOLVED, "resolved")])
def test_state_of_a_transient_value(finding: TrackedFinding, state: str) -> None:
    assert describe_transient(finding, finding.revisions.values[0]).state == state


def test_unsent_page_is_not_due_for_the_topic() -> None:
    history = make_history(make_finding(CRITICAL), alert=make_sent(CRITICAL))
    assert has_due_updates(history)
    assert not has_due_alert_updates(history)


BY_TOOL: Final = Author(state=AuthorState.CONFIRMED, role="Tool")
BY_OTHER: Final = Author(state=AuthorState.CONFIRMED, role="Admin")
PENDING: Final = Author(state=AuthorState.PENDING)


def make_edited(*authors: Author, state: FindingState = FindingState.OVERWRITTEN) -> TrackedFinding:
    """Return a finding that had one value for each author. A rule ignores the values of role Tool."""
    finding = make_finding(*[HIGH] * len(authors), state=state, end_note="a rule hides it")
    recent = tuple(
        Revision(
            number=number,
            live_hash=str(number),
            severity=make_severity(HIGH),
            seen_at=NOW,
            author=author,
            trusted_roles=("Tool",),
            rule_roles=("Tool",),
            is_pending=author is PENDING,
            can_wait=author is PENDING,
        )
        for number, author in enumerate(authors, 1)
    )
    if not finding.is_open:
        recent += (
            Revision(number=len(authors) + 1, end=state.value, severity=make_severity(HIGH), seen_at=NOW),
        )
    return replace(finding, revisions=replace(finding.revisions, recent=recent))


EDITS: Final[dict[str, tuple[TrackedFinding, SentAlert | None, str]]] = {
    "replaced by an ignored value": (make_edited(BY_OTHER, BY_TOOL), SENT, "ended deferred"),
    "replaced by another role's value": (make_edited(BY_OTHER, BY_OTHER), SENT, "transient"),
    "replaced without an edit": (make_finding(HIGH, HIGH, state=FindingState.OVERWRITTEN), SENT, "transient"),
    "another value after the ignored one": (make_edited(BY_OTHER, BY_TOOL, BY_OTHER), SENT, "transient"),
    "open value after the ignored one": (
        make_edited(BY_OTHER, BY_TOOL, BY_OTHER, state=FindingState.PERSISTING),
        SENT,
        "changed",
    ),
    "ignored value after a sent end": (make_edited(BY_OTHER, BY_TOOL), make_sent(None), "transient silent"),
    "ignored values before a pending author": (
        make_edited(BY_TOOL, BY_TOOL, PENDING, state=FindingState.NEW),
        None,
        "new AUTHOR, new deferred",
    ),
    "hidden after the wait": (make_edited(BY_TOOL, state=FindingState.IGNORED), None, "ended silent"),
    "confirmed after the rules applied": (make_edited(BY_TOOL, state=FindingState.NEW), None, "new AUTHOR"),
    "unsent value before an ignored one": (make_edited(BY_OTHER, BY_TOOL), None, "transient"),
    "ignored values before news": (
        make_edited(BY_TOOL, BY_TOOL, BY_OTHER, state=FindingState.NEW),
        None,
        "new",
    ),
}


@pytest.mark.parametrize(("finding", "alert", "expected"), EDITS.values(), ids=EDITS)
def test_edits(finding: TrackedFinding, alert: SentAlert | None, expected: str) -> None:
    decision = decide(list_for_topic(make_history(finding, alert=alert)), SentLog(), LISTED)
    due = [update for message in decision.messages for update in message.updates]
    lines = [format_change(update) for update in (*due, *decision.held)]
    lines += [f"{update.change} silent" for update in decision.silent]
    lines += [f"{update.change} deferred" for update in decision.for_digest]
    assert ", ".join(lines) == expected


def test_no_author_stops_a_page() -> None:
    finding = make_finding(CRITICAL)
    recent = make_edited(BY_TOOL, state=FindingState.NEW).revisions.recent
    history = make_history(replace(finding, revisions=replace(finding.revisions, recent=recent)))
    situation = replace(LISTED, routes=(Route.PAGER,))
    (page,) = decide(list_updates(history, NOW), SentLog(), situation).messages
    assert [format_change(update) for update in page.updates] == ["new"]
