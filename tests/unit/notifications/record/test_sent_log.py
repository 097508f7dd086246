"""One row for each condition that records what was sent."""

from dataclasses import replace
from typing import Final

import pytest

from driftwarden.findings.model.facts import AccountFacts, Facts
from driftwarden.findings.model.sent import SentLog
from driftwarden.notifications.dedup.notices import get_notice_id
from driftwarden.notifications.model.cause import compute_id
from driftwarden.notifications.model.message import Message
from driftwarden.notifications.model.update import Route, Update
from driftwarden.notifications.record.sent_log import record_messages, record_updates
from tests.support.notifications.builders import (
    EARLIER,
    HIGH,
    ID,
    NOTICE,
    NOW,
    TAG,
    make_finding,
    make_history,
    make_problem,
    make_sent,
    make_update,
)

END: Final = make_update("ended", sent_alert=make_sent(None))
NOTICE_SENT: Final = replace(END, id=get_notice_id(NOTICE))
ENDED: Final = AccountFacts(problems=[make_problem(ended_at=NOW)])
PENDING: Final = AccountFacts(pending_notices=[NOTICE])

FACTS: Final[dict[str, tuple[Facts, Update, list[str], bool]]] = {
    "sent notice": (PENDING, NOTICE_SENT, [], False),
    "notice that a route lacks": (PENDING, NOTICE_SENT, [NOTICE_SENT.id], True),
    "another notice": (PENDING, END, [], True),
    "sent end": (ENDED, END, [], False),
    "end that a route lacks": (ENDED, END, [ID], True),
    "problem that ended during the delivery": (ENDED, make_update(), [], True),
    "problem that is open": (AccountFacts(problems=[make_problem()]), END, [], True),
    "problem that ended again": (
        AccountFacts(problems=[make_problem(ended_at=NOW, revision=2)]),
        END,
        [],
        True,
    ),
}


@pytest.mark.parametrize(("facts", "update", "unsent", "is_kept"), FACTS.values(), ids=FACTS)
def test_fact_is_kept_until_all_routes_have_it(
    facts: Facts, update: Update, unsent: list[str], is_kept: bool
) -> None:
    after = record_updates(facts, [(update, "")], unsent)
    assert bool(after.problems or after.pending_notices) is is_kept


def test_last_revision_of_each_stored_finding_is_recorded() -> None:
    updates = [make_update(sent_alert=make_sent(revision=2)), make_update(), make_update(id="gone")]
    after = record_updates(make_history(make_finding(HIGH)), [(update, "cause") for update in updates], [])
    assert after.sent.alerts == {ID: make_sent(revision=2, grouping="cause")}


def make_message(*updates: Update) -> Message:
    return Message(Route.ALERTS, "", "", list(updates))


NEW_TAG: Final = make_update(cause=TAG)

# A message, a field of `SentLog`, and its value before and after.
FIELDS: Final[dict[str, tuple[Message, str, object, object]]] = {
    "sent cause": (make_message(NEW_TAG), "recent_causes", {"old": EARLIER}, {compute_id(*TAG): NOW}),
    "reminded cause": (make_message(make_update("unchanged")), "recent_causes", {"a": NOW}, {"a": NOW}),
    "notice of a file": (make_message(make_update("notice", stack=None)), "notice_times", [EARLIER], [NOW]),
    "notice of a stack": (make_message(make_update("notice")), "notice_times", [NOW], [NOW]),
    "problem of a fleet": (make_message(make_update(stack=None)), "notice_times", [], []),
}


@pytest.mark.parametrize(("item", "name", "before", "after"), FIELDS.values(), ids=FIELDS)
def test_field(item: Message, name: str, before: object, after: object) -> None:
    sent = SentLog().model_copy(update={name: before})
    assert getattr(record_messages(sent, [item], NOW), name) == after
