"""One row for each condition that makes an edit news or routine."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.findings.authors import MAX_EDITS
from driftwarden.findings.automation import EditReview, Verdict
from driftwarden.findings.edits import Author, AuthorState, Edit, Writer
from driftwarden.findings.model import ConfirmedValue, FindingState, Revisions
from driftwarden.findings.sent import SentAlert
from tests.support.notifications.builders import CRITICAL, HIGH, LOW, NOW, ago, make_finding, make_sent


def make_edit(role: str = "", state: AuthorState = AuthorState.CONFIRMED, **fields: Any) -> Edit:
    identities = (Writer(person=role),) if role else ()
    author = Author(state=state, role=role, identities=identities, doubt="it is late")
    edit = Edit(revision=0, digest="1", level=HIGH, seen_at=NOW, author=author)
    return replace(edit, can_wait=state is AuthorState.PENDING, **fields)


def undo(edit: Edit) -> Edit:
    return replace(edit, digest="")


def trust(edit: Edit) -> Edit:
    return replace(edit, trusted_roles=("Tool",))


def review(sent: SentAlert | None, *steps: Edit | None) -> EditReview:
    """Each step is one revision. None is an end without an edit, such as a deploy or a rule."""
    edits = tuple(replace(edit, revision=number) for number, edit in enumerate(steps, 1) if edit)
    last = next(edit for edit in reversed(edits) if not edit.is_undo)
    value = ConfirmedValue(revision=last.revision, level=last.level, digest=last.digest, seen_at=NOW)
    revisions = Revisions(number=len(steps), values=(value,), edits=edits[-MAX_EDITS:])
    finding = replace(make_finding(last.level), revisions=revisions)
    if revisions.current is None:
        finding = replace(finding, state=FindingState.RESOLVED)
    return EditReview(finding, sent, NOW)


TOOL = make_edit("Tool")
OTHER = make_edit("Other")
LATE = make_edit(state=AuthorState.PENDING)
LATE_TOOL = make_edit("Tool", AuthorState.PENDING)
NOBODY = make_edit(state=AuthorState.UNCONFIRMED)
OLD = replace(NOBODY, seen_at=ago(days=3))
FIRST = make_sent()
KNOWN = make_sent(tool_role="Tool")
SWITCHING = make_sent(announced=("1", "1", "1"))

CASES = {
    Verdict.ROUTINE: {
        "repeat": review(KNOWN, TOOL, TOOL),
        "undo": review(KNOWN, TOOL, undo(TOOL)),
        "as severe as an earlier value": review(KNOWN, TOOL, replace(TOOL, level=LOW), TOOL),
    },
    Verdict.IGNORED: {
        "hidden after the wait": review(None, trust(TOOL), None),
        "undone during the wait": review(None, trust(TOOL), undo(OTHER)),
    },
    Verdict.AWAITS_AUTHOR: {
        "no record yet": review(FIRST, TOOL, LATE),
        "hidden value": review(FIRST, TOOL, LATE_TOOL),
        "two late values": review(KNOWN, TOOL, LATE, LATE),
        "previous author is pending": review(FIRST, LATE_TOOL, TOOL),
        "undo of a known tool's edit": review(KNOWN, TOOL, undo(LATE)),
        "rule": review(None, trust(LATE)),
        "confirmed after the rules applied": review(None, trust(TOOL)),
    },
    Verdict.SWITCH: {
        "end": review(SWITCHING, NOBODY, undo(NOBODY)),
        "return": review(SWITCHING, NOBODY, undo(NOBODY), NOBODY),
    },
    Verdict.NEWS: {
        "first value": review(None, LATE_TOOL),
        "first repeat": review(FIRST, TOOL, TOOL),
        "first undo": review(FIRST, TOOL, undo(LATE)),
        "another role": review(KNOWN, TOOL, OTHER),
        "another role's event": review(KNOWN, TOOL, make_edit("Other", AuthorState.PENDING)),
        "another role between releases": review(KNOWN, TOOL, OTHER, TOOL, LATE),
        "after another role": review(KNOWN, OTHER, TOOL),
        "no author": review(KNOWN, TOOL, NOBODY),
        "more severe": review(KNOWN, replace(TOOL, level=LOW), TOOL),
        "more severe and late": review(KNOWN, replace(TOOL, level=LOW), LATE),
        "critical": review(KNOWN, *2 * [replace(TOOL, level=CRITICAL)]),
        "overdue": review(KNOWN, TOOL, replace(LATE, seen_at=ago(hours=1))),
        "no scan in time": review(KNOWN, TOOL, replace(LATE, can_wait=False)),
        "deploy": review(KNOWN, TOOL, TOOL, None),
        "return after a deploy": review(make_sent(None, 2, tool_role="Tool"), TOOL, None, TOOL),
        "edit that was dropped": review(None, OTHER, *MAX_EDITS * [trust(TOOL)], None),
        "another role despite a rule": review(None, trust(OTHER), trust(TOOL), None),
        "ignored value ends a known one": review(FIRST, OTHER, trust(TOOL), undo(TOOL)),
        "never hidden": review(None, replace(trust(TOOL), seen_at=ago(hours=1))),
        "too few switches": review(make_sent(announced=("1", "1")), NOBODY, undo(NOBODY)),
        "switch to a new value": review(SWITCHING, NOBODY, replace(NOBODY, digest="2")),
        "switch with a writer": review(SWITCHING, NOBODY, undo(NOBODY), OTHER),
        "more severe switch": review(replace(SWITCHING, level=LOW), NOBODY, NOBODY),
        "switch after an announced end": review(replace(SWITCHING, level=None), undo(NOBODY), NOBODY),
        "switch that lasts": review(SWITCHING, OLD, undo(OLD)),
        "switch after a pause": review(SWITCHING, OLD, undo(NOBODY)),
    },
}


@pytest.mark.parametrize(
    ("case", "verdict"),
    [pytest.param(case, verdict, id=name) for verdict in CASES for name, case in CASES[verdict].items()],
)
def test_verdict(case: EditReview, verdict: Verdict) -> None:
    assert case.verdict is verdict


@pytest.mark.parametrize(
    ("case", "role"),
    [
        (review(FIRST, TOOL, TOOL), "Tool"),
        (review(FIRST, OTHER, TOOL), ""),
        (review(FIRST, TOOL, undo(TOOL)), ""),
        (review(FIRST, TOOL, trust(TOOL)), ""),
        (review(FIRST, *2 * [replace(TOOL, level=CRITICAL)]), ""),
    ],
)
def test_role_is_recorded_as_a_tool_only_if_the_alert_says_so(case: EditReview, role: str) -> None:
    assert case.complete_alert_record(FIRST).tool_role == role
    assert any("looks like automation" in note for note in case.iter_notes()) == bool(role)
