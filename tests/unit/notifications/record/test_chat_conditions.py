"""One row for each condition that lets chat be behind the topic, or ahead of it."""

from dataclasses import replace
from datetime import datetime
from typing import Final

import pytest

from driftwarden.core.formatting.timestamps import EPOCH
from driftwarden.core.rules.alert_settings import AlertSettings
from driftwarden.findings.model.facts import AccountFacts
from driftwarden.findings.model.sent import SentAlert, SentLog
from driftwarden.notifications.dedup.notices import get_notice_id
from driftwarden.notifications.dedup.updates import list_updates
from driftwarden.notifications.model.situation import Situation
from driftwarden.notifications.model.update import Route, Update
from driftwarden.notifications.model.verdict import Hold
from driftwarden.notifications.record.sent_log import record_updates
from tests.support.notifications.builders import (
    DESTROYED,
    HIGH,
    ID,
    LISTED,
    NOTICE,
    NOW,
    ago,
    make_finding,
    make_history,
    make_problem,
    make_sent,
    make_update,
)
from tests.support.notifications.decisions import decide
from tests.support.notifications.memory_sender import MemorySender

WITH_CHAT: Final = replace(LISTED, routes=(Route.CHAT, Route.ALERTS))
EVERY_SCAN: Final = replace(WITH_CHAT, settings=AlertSettings(every_scan=True))
IN_CHAT: Final = make_update(route=Route.CHAT)
OPEN: Final = make_update("unchanged", sent_alert=make_sent(at=ago(days=2)))
NOTICE_ID: Final = get_notice_id(NOTICE)


@pytest.mark.parametrize(
    ("on_topic", "now", "covered"),
    [
        pytest.param({}, NOW, [False, False], id="unsent"),
        pytest.param({NOTICE_ID: make_sent()}, NOW, [False, False], id="recent"),
        pytest.param({NOTICE_ID: OPEN.sent_alert, ID: OPEN.sent_alert}, NOW, [True, False], id="old"),
        pytest.param({NOTICE_ID: OPEN.sent_alert}, EPOCH, [False, False], id="no time"),
    ],
)
def test_chat_skips_only_old_notices(
    on_topic: dict[str, SentAlert], now: datetime, covered: list[bool]
) -> None:
    history = make_history(NOTICE, make_finding(HIGH), sent=SentLog(alerts=on_topic, chat={}))
    assert [
        update.needs_no_message for update in list_updates(history, now) if update.route is Route.CHAT
    ] == covered


DECISIONS: Final[dict[str, tuple[list[Update], SentLog, Situation, str]]] = {
    "turned off": ([IN_CHAT], SentLog(), LISTED, "silent"),
    "reminder": ([OPEN], SentLog(), EVERY_SCAN, "chat unchanged, topic unchanged"),
    "news replaces only its own reminder": (
        [IN_CHAT, OPEN, replace(OPEN, id="other")],
        SentLog(),
        EVERY_SCAN,
        "chat new, chat unchanged, topic unchanged, topic unchanged",
    ),
    "news only for chat": (
        [replace(IN_CHAT, hold=Hold.DEPLOY), OPEN],
        SentLog(),
        EVERY_SCAN,
        "chat new, topic unchanged",
    ),
}


@pytest.mark.parametrize(("updates", "sent", "situation", "expected"), DECISIONS.values(), ids=DECISIONS)
def test_decision(updates: list[Update], sent: SentLog, situation: Situation, expected: str) -> None:
    decision = decide(updates, sent, situation)
    lines = [
        f"{message.route} {update.change}" for message in decision.messages for update in message.updates
    ]
    assert ", ".join(lines + ["silent"] * len(decision.silent)) == expected


@pytest.mark.parametrize(
    ("updates", "failing", "expected"),
    [
        ([IN_CHAT, make_update()], (), "alerts"),
        ([IN_CHAT], (), "chat"),
        ([IN_CHAT], ("chat",), "problem"),
        ([replace(IN_CHAT, cause=DESTROYED, needs_no_message=True)], (), "chat"),
    ],
)
def test_recorded_fields(updates: list[Update], failing: tuple[str, ...], expected: str) -> None:
    sender = MemorySender(Route.CHAT)
    sender.failing = failing
    facts = sender.deliver(sender.store(make_history(make_finding(HIGH))), updates, WITH_CHAT).stored.content
    names = [name for name in ("alerts", "chat", "known_authors") if getattr(facts.sent, name)]
    assert " ".join(names + ["problem"] * len(facts.problems)) == expected


def test_unused_chat_is_never_behind() -> None:
    assert record_updates(make_history(make_finding(HIGH)), [(make_update(), "")], []).sent.chat is None


def test_topic_needs_a_subscriber_without_chat() -> None:
    sender = MemorySender()
    sender.unsubscribed = ("topic",)
    stored = sender.store(AccountFacts(problems=[make_problem()]))
    outcome = sender.deliver(stored, list_updates(stored.content, NOW), WITH_CHAT)
    assert outcome.errors.lacks_subscriber
    assert not outcome.unsent
