"""Lays out the entries of a grouped alert: a heading and a few examples for each cause."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Final, TypeAlias

from driftwarden.core.construct_paths import shorten_path
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.core.grouping import group_by
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.model.finding import OPEN_STATES, SUPPRESSED_STATES
from driftwarden.notifications.alert.model import AlertCause, AlertDocument, AlertFinding, AlertNotice
from driftwarden.notifications.alert.notes import format_extent
from driftwarden.notifications.alert.text_entries import format_entry, format_writers
from driftwarden.reports.display import format_levels

_MAX_CAUSES: Final = 5
"""The text has this many causes, or all critical ones if there are more."""
_EXAMPLES_BY_CAUSE_COUNT: Final = {1: 5, 2: 3, 3: 2}
"""The number of examples for each cause, by the number of causes shown. More causes get one each."""
_NAME_LENGTH: Final = 80
_TEXT_LENGTH: Final = 240
_MESSAGE_LENGTH: Final = 900
"""The message of a problem or notice ends with the remedy, so it is cut later."""

_Entry: TypeAlias = AlertFinding | AlertNotice


def format_causes(document: AlertDocument) -> list[str]:
    """List the lines about the most important causes, and one that counts the others."""
    required = sum(map(_must_show, document.causes))
    shown = document.causes[: max(_MAX_CAUSES, required)]
    entries = group_by(document.list_updated_entries(), lambda entry: entry.cause)
    rest = Counter(document.severities)
    lines = []
    for index, cause in enumerate(shown):
        examples = _list_distinct(entries[index])[: _EXAMPLES_BY_CAUSE_COUNT.get(len(shown), 1)]
        lines.append(_format_heading(cause, examples[0]))
        lines += _format_examples(examples)
        lines += _format_rest(cause, examples, is_only_cause=len(document.causes) == 1)
        rest[cause.severity] -= cause.update_count
    if rest.total():
        lines.append(f"... and {format_levels(rest.elements())} with other causes.")
    return lines


def _must_show(cause: AlertCause) -> bool:
    return cause.kind == "destroyed" or (cause.severity is SeverityLevel.CRITICAL and not cause.is_over)


def _list_distinct(entries: list[_Entry]) -> list[_Entry]:
    """Keep one entry for each stack and value."""
    if not entries[0].stack:
        return entries
    groups = group_by(entries, lambda entry: (entry.account, entry.region, entry.stack, entry.variant))
    return [same[0] for same in groups.values()]


def _format_heading(cause: AlertCause, first: _Entry) -> str:
    """Format `HIGH: SQS::Queue Policy in 8 stacks of 2 accounts, with 2 different values: reason`."""
    text = f"{cause.severity.upper()}: {cause.topic}"
    if cause.is_over:
        text = f"Was {cause.severity}: {cause.topic}"
    if cause.stack_count:
        text += f" in {format_extent(cause.stack_count, cause.account_count)}"
    if cause.kind in ("drift", "accepted") and cause.variant_count > 1 and cause.stack_count > 1:
        text += f", with {cause.variant_count:,} different values"
    if reason := _get_reason(cause, first):
        text += f": {shorten_middle(reason, _TEXT_LENGTH)}"
    if cause.other_accounts:
        text += f". Other accounts: {_join_first(cause.other_accounts, cause.other_account_count)}"
    return f"{text}."


def _get_reason(cause: AlertCause, entry: _Entry) -> str:
    if isinstance(entry, AlertNotice):
        return ""
    if cause.kind == "ended" and entry.update != "transient":
        return entry.reason
    return entry.severity.reason


def _format_examples(examples: Sequence[_Entry]) -> list[str]:
    """List a line for each example, and its details and notes unless the previous one had the same."""
    lines = []
    previous_variant = None
    previous_notes = ""
    for entry in examples:
        details = _format_details(entry)
        if not entry.stack:
            lines.append(f"  {details}")
            continue
        lines.append(f"  {_format_location(entry)}")
        if details and entry.variant != previous_variant:
            lines.append(f"    {details}")
        notes = format_entry(entry).notes
        if notes and notes != previous_notes:
            lines.append(f"    {notes}")
        previous_variant = entry.variant
        previous_notes = notes
    return lines


def _format_location(entry: _Entry) -> str:
    text = f"{shorten_middle(entry.stack, _NAME_LENGTH)}, {entry.region}, account {entry.account}"
    if isinstance(entry, AlertFinding) and entry.names_resource:
        name = shorten_path(entry.construct_path) or entry.logical_id
        text += f": {shorten_middle(name, _NAME_LENGTH)} ({entry.id})"
        if entry.state in OPEN_STATES or entry.update == "transient":
            text += format_writers(entry)
    if entry.managed_by:
        text += f", managed by {entry.managed_by}"
    return text


def _format_details(entry: _Entry) -> str:
    if isinstance(entry, AlertNotice):
        return shorten_middle(entry.message, _MESSAGE_LENGTH)
    if entry.update == "transient" and entry.seen_at:
        return f"Seen at {entry.seen_at}. It has ended: {entry.reason}."
    if entry.state in SUPPRESSED_STATES:
        return f"{format_entry(entry).change}, {shorten_middle(entry.reason, _TEXT_LENGTH)}"
    if entry.state in OPEN_STATES and entry.update != "reminder":
        return format_entry(entry).change
    return ""


def _format_rest(cause: AlertCause, examples: Sequence[_Entry], *, is_only_cause: bool) -> list[str]:
    """Count what has no example. A stack that was deleted or had a critical change is also named."""
    shown = {(entry.account, entry.region, entry.stack) for entry in examples if entry.stack}
    count = cause.stack_count - len(shown)
    more = format_count(count, "more stack")
    unshown = Counter(cause.stacks) - Counter(name for _, _, name in shown)
    names = [shorten_middle(name, _NAME_LENGTH) for name in unshown.elements()]
    if names:
        return [f"  ... and {more}: {_join_first(names, count)}."]
    if count and is_only_cause:
        return [f"  ... and {more}."]
    if not shown and cause.update_count > len(examples):
        return [f"  ... and {cause.update_count - len(examples):,} more."]
    return []


def _join_first(names: Sequence[str], total: int) -> str:
    text = ", ".join(names)
    if total > len(names):
        text += f" and {total - len(names):,} more"
    return text
