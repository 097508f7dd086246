"""The lines of an alert before and after its entries.

The `grouping` says why the updates share a message: an `inventory` has a fleet's first findings, and an
`overflow` has those beyond an account's limit of alerts.
"""

from __future__ import annotations

from typing import Final

from driftwarden.core.formatting.names import format_count, join_names
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.notifications.alert.model import AlertKind
from driftwarden.notifications.alert.outline import Outline, StackScan
from driftwarden.notifications.grouping import MESSAGES_PER_ACCOUNT
from driftwarden.reports.document import Notice
from driftwarden.wording.display import format_levels

_INVENTORY_NOTES: Final = (
    "A stack's own custom resources and tools often make such changes. Check before you undo one.",
    "These findings stay open. The digest counts the critical ones daily, and lists all of them weekly.",
)
_WARNING_LENGTH: Final = 200
_MAX_TOOLS: Final = 3


def list_introduction(outline: Outline, sender: str) -> list[str]:
    """List the lines that say why the updates share a message."""
    message = outline.message
    levels = format_levels(update.cause.level for update in outline.updates)
    if outline.grouping == "inventory":
        extent = format_extent(message.watched_stack_count, message.watched_account_count)
        watched = f"Driftwarden now watches {extent} in fleet {sender}."
        lines = [f"{watched} The first scan found {levels} in {len(outline.stacks):,} of them."]
        if any(update.cause.kind == "drift" for update in outline.updates):
            lines += _INVENTORY_NOTES
        return lines
    if outline.grouping == "overflow" and outline.stacks:
        account = outline.stacks[0].account
        return [f"Account {account} has more than {MESSAGES_PER_ACCOUNT} alerts now. These are the rest."]
    if outline.grouping != "reminder":
        return []
    oldest = min(update.first_seen or update.sent_alert.at for update in outline.updates)
    return [f"Reminder. Still open: {levels}. The oldest is from {oldest:%Y-%m-%d}."]


def list_notes(outline: Outline, kind: AlertKind) -> list[str]:
    """List the lines about what the entries do not show."""
    notes = [_describe_repeats(outline)]
    if scan := outline.single_stack_scan:
        sentences = (*notes, _count_other_findings(scan), _describe_conditions(scan, kind))
        notes = [" ".join(filter(None, sentences))]
        if kind in ("accepted", "notice"):
            warnings = _select_warnings(outline, scan)
            notes += (f"Note: {shorten_middle(text, _WARNING_LENGTH)}" for text in warnings)
    return [note for note in notes if note]


def is_rule_file_invalid(outline: Outline) -> bool:
    """Return whether a notice says that the stored rule file cannot be used."""
    notices = (update.item for update in outline.updates if isinstance(update.item, Notice))
    return any(notice.is_rule_file for notice in notices)


def format_extent(stacks: int, accounts: int) -> str:
    """Format `200 stacks of 3 accounts`."""
    return f"{format_count(stacks, 'stack')} of {format_count(accounts, 'account')}"


def _select_warnings(outline: Outline, scan: StackScan) -> list[str]:
    """Return the last warnings, which name the buckets whose rules and acceptances applied."""
    if all(update.cause.category == "stackFailed" for update in outline.updates):
        return []  # No rule is involved, and a warning would repeat the notice.
    return scan.report.warnings[-2:]


def _describe_repeats(outline: Outline) -> str:
    tools = {name for update in outline.updates for name in update.new_automated_roles}
    if names := sorted(tools):
        return f"Repeats of such an edit by {join_names(names, _MAX_TOOLS)} go to the daily digest."
    return ""


def _count_other_findings(scan: StackScan) -> str:
    sentences = []
    if scan.other_drift:
        sentences.append(f"Also open: {format_levels(finding.level for finding in scan.other_drift)}.")
    if suppressed := scan.history.suppressed:
        sentences.append(f"Not counted as drift: {format_levels(finding.level for finding in suppressed)}.")
    if scan.report.uncompared and not scan.incomplete_resources:
        sentences.append(f"Not compared: {len(scan.report.uncompared)}.")
    return " ".join(sentences)


def _describe_conditions(scan: StackScan, kind: AlertKind) -> str:
    sentences = []
    if scan.report.destroyed:
        sentences.append("The stack was destroyed. Retained resources may still have drift.")
    if scan.report.is_partial and kind == "resolved":
        sentences.append("The rest of the stack was not scanned.")
    if scan.report.during_deploy:
        sentences.append("A deploy was running.")
    return " ".join(sentences)
