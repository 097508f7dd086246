"""Adds to a judged update what the later steps must show or store about its verdict. It decides nothing.

For example, a job's first edit of a queue alerts. The update then gets the job's role, so that the alert can
say whose repeats will go to the digest. The job's second edit gets the reason why it went there, which
`driftwarden explain` shows later.
"""

from dataclasses import replace
from itertools import takewhile

from driftwarden.core.severity import SeverityLevel
from driftwarden.findings.model.sent import IN_DIGEST
from driftwarden.notifications.model.finding_change import FindingChange
from driftwarden.notifications.model.situation import Situation
from driftwarden.notifications.model.update import Update
from driftwarden.notifications.model.verdict import AlertStatus, DigestReason, Hold, Silence
from driftwarden.notifications.triage.deletions import advise_on_repeat
from driftwarden.notifications.triage.known_authors import KnownAuthors
from driftwarden.notifications.triage.routine import RoutineRules, find_last_reason


def mark_alerted(update: Update, authors: KnownAuthors, situation: Situation) -> Update:
    """Return a copy of an `Update` that is about to alert, with two fields about who made its edits.

    `new_automated_roles` lets the alert say whose repeats will go to the digest. `pending_revisions` lists
    the changes that CloudTrail has not attributed yet, so that a later delivery can learn who made them. The
    `Update` about a stack's deletion may get a note instead.
    """
    if update.deletion:
        return replace(update, notes=advise_on_repeat(update, situation))
    changes = update.finding_changes
    if changes is None or situation.is_in_inventory(update):
        return update
    if changes.items and not situation.alerts_every_scan(update):
        roles = _list_new_automated_roles(update, changes.items[-1], authors)
        update = replace(update, new_automated_roles=roles)
    pending = [change.revision for change in changes.items if change.is_pending]
    if not pending:
        return update
    sent_alert = update.sent_alert
    sent_alert = replace(sent_alert, pending_revisions=(*sent_alert.pending_revisions, *pending))
    return replace(update, sent_alert=sent_alert)


def mark_for_digest(update: Update, reason: DigestReason | None, authors: KnownAuthors) -> Update:
    """Return a copy of an `Update` that goes to the daily digest, with the reason why it does not alert.

    A change gets `is_repeat` if only automated roles that have alerted before made it. The record to store
    gets `is_digest_only` if the finding has not alerted since it opened. Accepting such a finding later needs
    no alert either (see `_is_closure_notable` in `routine.py`).
    """
    changes = update.finding_changes
    has_alerted = False
    if changes:
        has_closed = any(item.is_closure for item in changes.items)
        has_alerted = changes.last_alert.awaits_closure and not has_closed
        items = (replace(item, is_repeat=_is_repeat(update, item, authors)) for item in changes.items)
        changes = replace(changes, items=tuple(items))
    sent_alert = replace(
        update.sent_alert, grouping=IN_DIGEST, digest_reason=reason or "", is_digest_only=not has_alerted
    )
    return replace(update, sent_alert=sent_alert, finding_changes=changes)


def mark_silent(update: Update, silence: Silence) -> Update:
    """Return a copy of an `Update` that is recorded without a message, with the reason for that."""
    sent_alert = replace(update.sent_alert, grouping=silence.value)
    if silence is Silence.ACCOUNT_PROBLEM and update.change != "changed":
        # The account's outage announces its own recovery, so record this as closed to avoid a second message.
        # A `changed` finding is the exception: it has already alerted separately, so its recovery must too.
        sent_alert = sent_alert.as_closed()
    return replace(update, sent_alert=sent_alert)


def split_decided(update: Update, routine: RoutineRules, authors: KnownAuthors) -> Update | None:
    """Return the part of a delayed `Update` that can already go to the digest, or None.

    That part is its oldest changes, up to the first change that must wait or alert. If a job writes just
    before every scan, CloudTrail never shows its latest edit in time. Delaying the whole update would then
    keep the job's earlier edits out of the digest indefinitely.
    """
    changes = update.finding_changes
    if changes is None:
        return None
    verdicts = routine.judge_each(update, changes)
    decided = list(takewhile(lambda verdict: verdict not in (AlertStatus.DUE, Hold.AUTHOR), verdicts))
    if not decided:
        return None
    items = changes.items[: len(decided)]
    last = items[-1]
    sent_alert = replace(update.sent_alert, revision=last.revision, level=last.open_level, live_hash="")
    part = replace(update, sent_alert=sent_alert, finding_changes=replace(changes, items=items))
    return mark_for_digest(part, find_last_reason(decided), authors)


def _is_repeat(update: Update, change: FindingChange, authors: KnownAuthors) -> bool:
    return bool(change.automated_roles) and not authors.has_new_author(update, change)


def _list_new_automated_roles(
    update: Update, change: FindingChange, authors: KnownAuthors
) -> tuple[str, ...]:
    """Return the roles to name in the alert's note that their further edits go to the daily digest.

    The note covers repeats: edits of the same property at the same severity. The names are those of the
    principals that made `change`, the update's last change. They are returned only if that change is no
    repeat yet, and this alert makes the next such change a repeat.

    The result is also empty if that change closes the finding, or if a repeat would alert anyway: the change
    is critical, or an ignore rule expects another role to make the edit.
    """
    if change.is_closure or change.has_unexpected_author or change.level is SeverityLevel.CRITICAL:
        return ()
    if authors.has_new_author(update, change) and authors.will_be_known(update, change):
        return change.names
    return ()
