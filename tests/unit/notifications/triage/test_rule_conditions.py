"""One row for each condition of `triage`. `test_rules.py` follows findings over time."""

from dataclasses import replace
from typing import Final

import pytest

from driftwarden.core.rules.alert_settings import AlertSettings
from driftwarden.findings.model.sent import SentLog
from driftwarden.notifications.model.cause import compute_id
from driftwarden.notifications.model.finding_change import FindingChange, FindingChanges
from driftwarden.notifications.model.message import Message
from driftwarden.notifications.model.situation import Situation
from driftwarden.notifications.model.update import Route, Update
from driftwarden.notifications.model.verdict import Hold
from driftwarden.notifications.record.sent_log import record_authors
from tests.support.notifications.builders import (
    DESTROYED,
    DRIFT,
    EARLIER,
    ENDED_TAG,
    FLEET_RUN,
    LISTED,
    LOW,
    NOW,
    TAG,
    A,
    B,
    ago,
    make_finding,
    make_problem,
    make_sent,
    make_update,
)
from tests.support.notifications.decisions import decide

NEW: Final = make_update()
HEADER: Final = make_finding(LOW).to_details("f-1")
TAG_EDIT: Final = FindingChanges(
    resource_type="AWS::SQS::Queue",
    path="Tags.Team",
    items=(
        FindingChange(
            revision=1,
            action="set",
            finding=HEADER,
            seen_at=NOW,
            author_keys=("Job",),
            automated_roles=("Job",),
        ),
    ),
    last_alert=make_sent(None, 0),
)
TAG_DELETION: Final = replace(
    TAG_EDIT,
    items=(FindingChange(revision=2, action="ended", finding=HEADER, seen_at=NOW),),
    last_alert=make_sent(LOW),
)
NEW_TAG: Final = make_update(cause=TAG, finding_changes=TAG_EDIT)
TAG_END: Final = make_update("ended", ENDED_TAG, finding_changes=TAG_DELETION)
DELETION: Final = make_update("notice", DESTROYED)
RULE_CHANGE: Final = make_update("notice", stack=None)
OUTAGE: Final = make_update(is_in_outage=True)
INITIAL: Final = make_update(is_from_first_scan=True)
HELD: Final = make_update(hold=Hold.DEPLOY)
OPEN: Final = make_update("unchanged")

EMPTY: Final = SentLog()
KNOWN_TAG: Final = record_authors(EMPTY, [Message(Route.ALERTS, "", "", [NEW_TAG])], [], NOW, [LOW])
JUST_SENT: Final = SentLog(recent_causes={compute_id(*DRIFT): NOW})
MANY_NOTICES: Final = SentLog(notice_times=10 * [NOW])

EVENT: Final = replace(FLEET_RUN, is_run=False)
EVERY_SCAN: Final = replace(FLEET_RUN, settings=AlertSettings(every_scan=True))
LISTED_EVERY_SCAN: Final = replace(LISTED, settings=EVERY_SCAN.settings)
FIRST_RUN: Final = replace(FLEET_RUN, initial_stacks={A: ""})
SHORT_LIVED: Final = replace(FLEET_RUN, short_lived=[A])
WITH_ACCOUNT: Final = replace(FLEET_RUN, outage_stacks={A})
OUTAGE_ON_EVERY_SCAN: Final = replace(EVERY_SCAN, outage_stacks={A})

CASES: Final[dict[str, tuple[list[Update], SentLog, Situation, str]]] = {
    "missing route": ([replace(NEW, route=Route.PAGER, needs_no_message=True)], EMPTY, FLEET_RUN, ""),
    "covered": ([replace(NEW, needs_no_message=True)], EMPTY, FLEET_RUN, "silent cause"),
    "short-lived stack": ([DELETION], EMPTY, SHORT_LIVED, "digest"),
    "short-lived stack with a tag": (
        [DELETION, TAG_END],
        EMPTY,
        SHORT_LIVED,
        "digest, digest",
    ),
    "short-lived stack with drift": ([DELETION, NEW], EMPTY, SHORT_LIVED, "notice new"),
    "short-lived stack that exists": ([NEW_TAG], EMPTY, SHORT_LIVED, "new"),
    "long-lived stack": ([DELETION], EMPTY, FLEET_RUN, "notice"),
    "outage without an account record": ([OUTAGE], EMPTY, FLEET_RUN, "new"),
    "outage of an account": ([OUTAGE], EMPTY, WITH_ACCOUNT, "silent account"),
    "outage with every-scan": ([OUTAGE], EMPTY, OUTAGE_ON_EVERY_SCAN, "new"),
    "page of an outage with every-scan": (
        [replace(OUTAGE, route=Route.PAGER)],
        EMPTY,
        replace(OUTAGE_ON_EVERY_SCAN, routes=(Route.ALERTS, Route.PAGER)),
        "silent account",
    ),
    "drift in an account": ([NEW], EMPTY, WITH_ACCOUNT, "new"),
    "tag spreads": ([NEW_TAG], KNOWN_TAG, FLEET_RUN, "digest"),
    "tag of another owner": ([replace(NEW_TAG, owner="team")], KNOWN_TAG, FLEET_RUN, "new"),
    "tag during a deploy": ([replace(NEW_TAG, hold=Hold.DEPLOY)], KNOWN_TAG, FLEET_RUN, "DEPLOY"),
    "tag with every-scan": ([NEW_TAG], KNOWN_TAG, EVERY_SCAN, "new"),
    "tag spreads after an event": ([NEW_TAG], KNOWN_TAG, EVENT, "digest"),
    "tag in a new stack": (
        [replace(NEW_TAG, is_from_first_scan=True)],
        KNOWN_TAG,
        FIRST_RUN,
        "inventory new",
    ),
    "alerted tag ends": ([TAG_END], KNOWN_TAG, FLEET_RUN, "digest"),
    "alerted tag ends after an event": ([TAG_END], KNOWN_TAG, EVENT, "digest"),
    "deploy": ([HELD], EMPTY, FLEET_RUN, "DEPLOY"),
    "deploy with every-scan": ([HELD, OPEN], EMPTY, EVERY_SCAN, "new"),
    "unchecked with every-scan": ([replace(NEW, hold=Hold.UNCHECKED)], EMPTY, EVERY_SCAN, "UNCHECKED"),
    "unsaved end": ([TAG_END], EMPTY, replace(LISTED, is_saved=False), "UNSAVED"),
    "unsaved finding": ([NEW], EMPTY, replace(LISTED, is_saved=False), "new"),
    "too many notices": ([RULE_CHANGE], MANY_NOTICES, FLEET_RUN, "TOO_MANY"),
    "many old notices": ([RULE_CHANGE], SentLog(notice_times=10 * [EARLIER]), FLEET_RUN, "cause notice"),
    "a stack's notice after many": ([make_update("notice")], MANY_NOTICES, FLEET_RUN, "notice"),
    "problem after many notices": ([replace(NEW, stack=None)], MANY_NOTICES, FLEET_RUN, "cause new"),
    "first finding after an event": ([INITIAL], EMPTY, EVENT, "NEXT_RUN"),
    "deletion after an event": ([DELETION], EMPTY, EVENT, "NEXT_RUN"),
    "same cause after an event": ([NEW], JUST_SENT, EVENT, "SAME_CAUSE"),
    "same cause later": ([NEW], JUST_SENT, replace(EVENT, now=ago(minutes=-5)), "new"),
    "same cause in a run": ([NEW], JUST_SENT, FLEET_RUN, "new"),
    "same cause in a listed stack": ([NEW], JUST_SENT, replace(LISTED, is_run=False), "new"),
    "inventory": ([INITIAL, make_update("notice")], EMPTY, FIRST_RUN, "inventory new notice"),
    "first finding of a later stack": ([INITIAL], EMPTY, FLEET_RUN, "new"),
    "edit during the first run": ([NEW], EMPTY, FIRST_RUN, "new"),
    "deletion during the first run": ([DELETION], EMPTY, FIRST_RUN, "notice"),
    "two owners": ([NEW, replace(NEW, stack=B, owner="team")], EMPTY, FLEET_RUN, "new, new"),
    "unchanged": ([OPEN], EMPTY, FLEET_RUN, ""),
    "reminder of a fleet": ([NEW, OPEN], EMPTY, EVERY_SCAN, "new, reminder unchanged"),
    "reminder of a listed stack": ([NEW, OPEN], EMPTY, LISTED_EVERY_SCAN, "new unchanged"),
    "reminder beside a problem": (
        [replace(NEW, item=make_problem()), OPEN],
        EMPTY,
        LISTED_EVERY_SCAN,
        "new, unchanged",
    ),
    "inventory with every-scan": (
        [replace(OPEN, sent_alert=make_sent(grouping="inventory"))],
        EMPTY,
        EVERY_SCAN,
        "",
    ),
    "every-scan after a fleet's event": ([OPEN], EMPTY, replace(EVERY_SCAN, is_run=False), ""),
    "every-scan after a listed stack's event": (
        [OPEN],
        EMPTY,
        replace(LISTED_EVERY_SCAN, is_run=False),
        "unchanged",
    ),
}


def format_message(message: Message) -> str:
    words: list[str] = [message.grouping, *(update.change for update in message.updates)]
    return " ".join(words).strip()


@pytest.mark.parametrize(("updates", "sent", "situation", "expected"), CASES.values(), ids=CASES)
def test_decision(updates: list[Update], sent: SentLog, situation: Situation, expected: str) -> None:
    decision = decide(updates, sent, situation)
    lines = [format_message(message) for message in decision.messages]
    lines += [f"silent {update.sent_alert.grouping}" for update in decision.silent]
    lines += ["digest"] * len(decision.for_digest)
    lines += [update.hold.name for update in decision.held if update.hold]
    assert ", ".join(lines) == expected


@pytest.mark.parametrize(
    ("update", "is_open"),
    [(OUTAGE, False), (replace(OUTAGE, change="changed"), True), (replace(NEW, needs_no_message=True), True)],
)
def test_only_the_account_announces_the_end_of_its_outage(update: Update, is_open: bool) -> None:
    (silent,) = decide([update], EMPTY, WITH_ACCOUNT).silent
    assert silent.sent_alert.is_open is is_open
