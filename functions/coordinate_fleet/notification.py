"""Notification of removed stacks and unreadable locations."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from driftwarden.core.formatting.safe_json import dumps, to_json_value
from driftwarden.core.formatting.truncate import shorten
from driftwarden.fleet.inventory import InventoryChanges
from driftwarden.notifications.alert.message import MAX_SUBJECT_LENGTH, Alert, fit_to_sns_limit
from driftwarden.secrets.redact import Redactor

_LIST_LIMITS: Final = (100, 20, 5)
"""List lengths, tried in order until the alert fits in an SNS message."""
_MAX_LINE_LENGTH: Final = 600
_STACK_SET_ADVICE: Final = (
    "If a role is missing, check the stack sets: docs/guides/several-accounts.md#set-up-the-organization"
)


def build_inventory_notification(
    changes: InventoryChanges, run: str, redactor: Redactor, corruption: str = ""
) -> Alert:
    """Build one alert for removed stacks, newly failing sources and a corrupt inventory."""
    return fit_to_sns_limit(partial(_build_with_limit, changes, run, redactor, corruption), _LIST_LIMITS)


def _build_with_limit(
    changes: InventoryChanges, run: str, redactor: Redactor, corruption: str, limit: int
) -> Alert:
    removed = [f"{stack.name} in {stack.region} of account {stack.account}" for stack in changes.removed]
    unread = [f"{failure.source}: {failure.reason}" for failure in changes.new_failures]
    removed_lines, unreadable = (
        _sanitize_lines(removed, redactor, limit),
        _sanitize_lines(unread, redactor, limit),
    )
    advice = [_STACK_SET_ADVICE] if unread and changes.inventory.accounts.roles else []
    payload = {
        "schemaVersion": 2,
        "kind": "fleet",
        "fleet": changes.inventory.fleet,
        "run": run,
        "watched": len(changes.inventory.members),
        "vanished": removed_lines,
        "vanishedCount": len(removed),
        "unreadable": unreadable,
        "unreadableCount": len(unread),
        **({"corruption": corruption} if corruption else {}),
    }
    return Alert(
        subject=_format_subject(changes.inventory.fleet, len(removed), len(unread)),
        text="\n".join(
            (corruption, *_render_text(removed_lines, len(removed), unreadable, len(unread)), *advice)
        ).lstrip(),
        json=dumps(payload).decode(),
        attributes={"kind": "fleet", "fleet": changes.inventory.fleet},
    )


def _format_subject(fleet: str, removed: int, unread: int) -> str:
    parts = [f"{removed:,} stacks no longer watched"] if removed else []
    parts += [f"{unread:,} locations cannot be read"] if unread else []
    summary = ", ".join(parts) or "its list of stacks was corrupt"
    return f"{'ERROR' if unread else 'WARNING'} [fleet] {fleet}: {summary}"[:MAX_SUBJECT_LENGTH]


def _render_text(
    removed: Sequence[str], removed_count: int, unread: Sequence[str], unread_count: int
) -> Iterator[str]:
    if removed:
        yield "No longer watched, because they were deleted, or the fleet no longer covers them:"
        yield from _render_list(removed, removed_count)
    if unread:
        yield "Stacks in these locations are not scanned until the error is fixed:"
        yield from _render_list(unread, unread_count)
    yield "This alert is sent only once."


def _render_list(shown: Sequence[str], number: int) -> Iterator[str]:
    yield from (f"  - {line}" for line in shown)
    if number > len(shown):
        yield f"  and {number - len(shown):,} more"
    yield ""


def _sanitize_lines(lines: Sequence[str], redactor: Redactor, limit: int) -> list[str]:
    return [shorten(redactor.sanitize_text(to_json_value(line)), _MAX_LINE_LENGTH) for line in lines[:limit]]
