"""Recognizes a finding that keeps switching between the same values, without a known author.

For example, something raises a queue's delay each night and lowers it each morning. Once a value has had
three alerts, further switches between announced values get none. That ends when a value lasts for
`SWITCH_WINDOW`, or when CloudTrail shows a writer.

`SentAlert.announced` has the digests of the values in the recent alerts.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from driftwarden.core.formatting.timestamps import shift_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.edits import Edit
from driftwarden.findings.unsent_edits import UnsentEdits

SWITCH_WINDOW: Final = timedelta(days=3)
"""A value that lasts this long no longer switches. It is longer than the weekend of a nightly job."""
_ALERTS_BEFORE_SWITCHING: Final = 3
_MAX_ANNOUNCED: Final = 6
SWITCHING_NOTE: Final = (
    "It keeps switching between announced values, and has no known author. "
    f"Another such switch is sent only if it lasts {SWITCH_WINDOW.days} days."
)


def is_switching(announced: Sequence[str]) -> bool:
    """Return whether the last value of `SentAlert.announced` keeps returning."""
    return bool(announced) and announced.count(announced[-1]) >= _ALERTS_BEFORE_SWITCHING


def is_known_switch(edit: Edit, unsent: UnsentEdits) -> bool:
    """Return whether an edit of a switching finding only goes on as announced."""
    last_alert = unsent.last_alert
    if not is_switching(last_alert.announced) or not _is_anonymous(edit, unsent):
        return False
    is_announced = edit.is_undo or edit.digest in last_alert.announced
    if not is_announced or not last_alert.is_open_at_least(edit.level):
        return False

    # The switching has stopped if the latest value, or the one before this edit, lasted a whole window.
    if _has_window_passed(unsent.edits[-1].seen_at, unsent.now):
        return False
    previous = unsent.find_previous(edit)
    return previous is not None and not _has_window_passed(previous.seen_at, edit.seen_at)


def list_announced(unsent: UnsentEdits) -> tuple[str, ...]:
    """Return `SentAlert.announced` for an alert about the latest edit.

    The list starts again if that edit is not anonymous, or after `SWITCH_WINDOW` without an alert.
    """
    edit = unsent.find_latest()
    if edit is None or not _is_anonymous(edit, unsent):
        return ()
    announced = unsent.last_alert.announced
    if _has_window_passed(unsent.last_alert.at, unsent.now):
        announced = ()
    if edit.is_undo:
        return announced
    return (*announced, edit.digest)[-_MAX_ANNOUNCED:]


def _is_anonymous(edit: Edit, unsent: UnsentEdits) -> bool:
    """Return whether an edit is below critical, and no writer of it is known or expected."""
    has_writer = edit.author is not None and bool(edit.author.writers)
    return not (has_writer or unsent.list_expected_roles(edit) or edit.level is SeverityLevel.CRITICAL)


def _has_window_passed(start: str, end: str) -> bool:
    return end >= shift_timestamp(start, SWITCH_WINDOW)
