"""One row for each condition that claims a record, publishes its messages and records them."""

from dataclasses import replace
from datetime import datetime
from typing import Final
from unittest.mock import Mock

import pytest

from driftwarden.core.rules.alert_settings import AlertSettings
from driftwarden.findings.model.facts import AccountFacts
from driftwarden.findings.model.finding import FindingState
from driftwarden.findings.model.sent import SentLog
from driftwarden.notifications.alert.build import build_alert_document
from driftwarden.notifications.dedup.updates import has_due_alert_updates, list_updates
from driftwarden.notifications.model.update import Change, Route, Update
from driftwarden.notifications.model.verdict import Hold
from driftwarden.notifications.pipeline import deliver_shared
from driftwarden.notifications.send_lock import take_send_lock
from tests.support.notifications.builders import (
    EARLIER,
    FLEET_RUN,
    HIGH,
    ID,
    LISTED,
    NOW,
    TAG,
    A,
    ago,
    make_finding,
    make_history,
    make_problem,
    make_sent,
    make_update,
)
from tests.support.notifications.decisions import decide
from tests.support.notifications.memory_sender import MemorySender

CLAIMED: Final = SentLog(claimed_at=ago(minutes=1))


@pytest.mark.parametrize(
    ("since", "takes_over", "is_claimed"),
    [
        pytest.param("", False, True, id="free"),
        pytest.param(ago(minutes=1), False, False, id="claimed"),
        pytest.param(ago(minutes=-1), False, False, id="claimed by a later clock"),
        pytest.param(ago(minutes=-16), False, True, id="corrupt time in the future"),
        pytest.param(ago(minutes=5), False, True, id="expired"),
        pytest.param(ago(minutes=1), True, True, id="taken over"),
    ],
)
def test_claim(since: datetime | None, takes_over: bool, is_claimed: bool) -> None:
    stored = MemorySender().store(AccountFacts(sent=SentLog(claimed_at=since)))
    assert bool(take_send_lock(stored, NOW, takes_over=takes_over)) is is_claimed
    assert (stored.load().content.sent.claimed_at == NOW) is is_claimed


@pytest.mark.parametrize(("is_saved", "failing"), [(False, ()), (True, ("scope",))])
def test_record_that_cannot_be_stored_needs_no_claim(is_saved: bool, failing: tuple[str, ...]) -> None:
    sender = MemorySender()
    sender.failing = failing
    stored = replace(sender.store(AccountFacts()), is_saved=is_saved)
    assert take_send_lock(stored, NOW) is stored


@pytest.mark.parametrize(
    ("facts", "messages", "writes"),
    [
        pytest.param(AccountFacts(), 0, 0, id="nothing due"),
        pytest.param(AccountFacts(problems=[make_problem()]), 1, 2, id="message"),
        pytest.param(
            AccountFacts(problems=[make_problem(kind="undelivered", ended_at=NOW)]), 0, 2, id="silent"
        ),
        pytest.param(AccountFacts(problems=[make_problem()], sent=CLAIMED), 0, 0, id="another sender"),
    ],
)
def test_shared_record(facts: AccountFacts, messages: int, writes: int) -> None:
    sender = MemorySender()
    deliver_shared(sender.store(facts), sender.context, NOW, run_started=NOW)
    assert len(sender.published) == messages
    assert sender.bucket.put.call_count == writes


@pytest.mark.parametrize(
    ("failing", "unsubscribed", "expected"),
    [
        ((), (), "sent"),
        (("topic",), (), "unsent unreported_errors due"),
        ((), ("topic",), "sent"),
        (("chat",), ("topic",), "unsent lacks_subscriber due"),
        (("findings/",), (), "sent unsent unreported_errors due"),
        (("scope",), (), "sent unreported_errors"),
    ],
)
def test_outcome(failing: tuple[str, ...], unsubscribed: tuple[str, ...], expected: str) -> None:
    sender = MemorySender(Route.CHAT)
    sender.failing = failing
    sender.unsubscribed = unsubscribed
    history = sender.store(make_history(make_finding(HIGH)))

    updates = list_updates(history.content, NOW, routes=sender.context.topics)
    outcome = sender.deliver(sender.store(AccountFacts()), updates, FLEET_RUN)

    errors = outcome.errors
    flags = {
        "unsent": outcome.unsent,
        "unreported_errors": errors.unreported,
        "lacks_subscriber": errors.lacks_subscriber,
    }
    words = [name for name, value in flags.items() if value]
    if any(message.route is Route.ALERTS for message in outcome.sent):
        words.insert(0, "sent")
    if has_due_alert_updates(history.load().content):
        words.append("due")
    assert " ".join(words) == expected


@pytest.mark.parametrize("is_saved", [True, False])
def test_end_is_sent_only_from_a_stored_history(is_saved: bool) -> None:
    sender = MemorySender()
    history = make_history(make_finding(HIGH, state=FindingState.RESOLVED), alert=make_sent())
    stored = replace(sender.store(history), is_saved=is_saved)
    sender.deliver(stored, list_updates(history, NOW), LISTED)
    assert len(sender.published) == int(is_saved)
    assert sender.bucket.put.call_count == int(is_saved)


def test_fleet_that_cannot_store_its_own_facts_still_sends_the_end_in_a_history() -> None:
    sender = MemorySender()
    stored = sender.store(make_history(make_finding(HIGH, state=FindingState.RESOLVED), alert=make_sent()))
    own = replace(sender.store(AccountFacts()), is_saved=False)
    sender.deliver(own, list_updates(stored.content, NOW), FLEET_RUN)
    assert len(sender.published) == 1
    assert [call.args[0] for call in sender.bucket.put.call_args_list] == [stored.key]


@pytest.mark.parametrize(
    ("sent", "updates", "writes"),
    [
        pytest.param(SentLog(notice_times=[EARLIER]), [], 0, id="nothing happened"),
        pytest.param(CLAIMED, [], 1, id="the claim is released"),
        pytest.param(SentLog(), [make_update(cause=TAG, needs_no_message=True)], 1, id="silent update"),
        pytest.param(SentLog(), [make_update(hold=Hold.DEPLOY)], 0, id="held update"),
    ],
)
def test_writes(sent: SentLog, updates: list[Update], writes: int) -> None:
    sender = MemorySender()
    sender.store(make_history(make_finding(HIGH), sent=SentLog(alerts={"gone": make_sent()})))
    outcome = sender.deliver(sender.store(AccountFacts(sent=sent)), updates, FLEET_RUN)
    assert not outcome.errors.messages
    assert sender.bucket.put.call_count == writes


@pytest.mark.parametrize(("held", "is_recorded"), [(make_update("transient"), False), (make_update(), True)])
def test_later_revision_is_not_recorded_before_a_transient_value(held: Update, is_recorded: bool) -> None:
    sender = MemorySender()
    history = sender.store(make_history(make_finding(HIGH)))
    outcome = sender.deliver(history, [replace(held, hold=Hold.DEPLOY), make_update()], LISTED)
    assert (ID in outcome.stored.content.sent.alerts) is is_recorded


@pytest.mark.parametrize(
    ("updates", "failing", "is_open"),
    [
        ([], (), True),
        ([make_update(route=Route.CHAT)], ("chat",), True),
        ([make_update(route=Route.CHAT)], (), False),
    ],
)
def test_chat_problem_ends_when_a_message_is_published(
    updates: list[Update], failing: tuple[str, ...], is_open: bool
) -> None:
    sender = MemorySender(Route.CHAT)
    sender.failing = failing
    history = sender.store(make_history(make_finding(HIGH), make_problem(key="chat"), sent=CLAIMED))
    (problem,) = sender.deliver(history, updates, LISTED).stored.content.problems
    assert (not problem.ended_at) is is_open


@pytest.mark.parametrize("change", ["new", "unchanged"])
def test_message_about_thousands_of_stacks_loads_few_reports(change: Change) -> None:
    sender = MemorySender()
    history = sender.store(make_history(make_finding(HIGH), updated_at=NOW, scan_id="scan"))
    load_report = Mock(return_value=None)
    context = replace(sender.context, load_history=lambda _: history, load_report=load_report)
    update = make_update(change)
    updates = [replace(update, stack=replace(A, name=f"Shop{number}")) for number in range(3_000)]
    (message,) = decide(
        updates, SentLog(), replace(FLEET_RUN, settings=AlertSettings(every_scan=True))
    ).messages
    assert build_alert_document(message, AccountFacts(), context).stack_count == 3_000
    assert 0 < load_report.call_count < 70
