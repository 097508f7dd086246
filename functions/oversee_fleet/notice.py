"""Notification of removed stacks and unreadable state sources."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from driftwarden.alert.message import MAX_SUBJECT, Alert, fitting
from driftwarden.fleet.roster import Changes
from driftwarden.secrets.redact import Redactor
from driftwarden.wording.excerpt import shorten
from driftwarden.wording.plain_json import dumps, plain

_LIST_LIMITS: Final = (100, 20, 5)
"""List lengths, tried in order until the alert fits in an SNS message."""
_LINE: Final = 600


def notice(changes: Changes, run: str, redactor: Redactor) -> Alert:
    """Build one alert for the stacks removed and the sources that failed since the previous run."""
    return fitting(partial(_notice, changes, run, redactor), _LIST_LIMITS)


def _notice(changes: Changes, run: str, redactor: Redactor, limit: int) -> Alert:
    gone = [f"{stack.name} in {stack.region} of account {stack.account}" for stack in changes.vanished]
    unread = [f"{gap.place}: {gap.reason}" for gap in changes.new_gaps]
    vanished, unreadable = _shown(gone, redactor, limit), _shown(unread, redactor, limit)
    told = {
        "schemaVersion": 1,
        "kind": "fleet",
        "fleet": changes.roster.fleet,
        "run": run,
        "watched": len(changes.roster.members),
        "vanished": vanished,
        "vanishedCount": len(gone),
        "unread": unreadable,
        "unreadCount": len(unread),
    }
    return Alert(
        subject=_subject(changes.roster.fleet, len(gone), len(unread)),
        text="\n".join(_text(vanished, len(gone), unreadable, len(unread))),
        json=dumps(told).decode(),
        attributes={"kind": "fleet", "fleet": changes.roster.fleet},
    )


def _subject(fleet: str, gone: int, unread: int) -> str:
    facts = [f"{gone:,} stacks no longer watched"] if gone else []
    facts += [f"{unread:,} state sources cannot be read"] if unread else []
    return f"[fleet] {fleet}: {', '.join(facts)}"[:MAX_SUBJECT]


def _text(gone: Sequence[str], all_gone: int, unread: Sequence[str], all_unread: int) -> Iterator[str]:
    if gone:
        yield "No longer watched, because their state was deleted or the configuration excludes them:"
        yield from _lines(gone, all_gone)
    if unread:
        yield "Stacks in these sources are not scanned until the error is fixed:"
        yield from _lines(unread, all_unread)
    yield "This notification is sent only once."


def _lines(shown: Sequence[str], number: int) -> Iterator[str]:
    yield from (f"  - {line}" for line in shown)
    if number > len(shown):
        yield f"  and {number - len(shown):,} more"
    yield ""


def _shown(lines: Sequence[str], redactor: Redactor, limit: int) -> list[str]:
    return [shorten(redactor.safe_text(plain(line)), _LINE) for line in lines[:limit]]
