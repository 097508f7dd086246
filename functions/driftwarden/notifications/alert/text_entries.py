"""Puts one entry of an alert into words.

A finding has a `name` (`Shop/Queue`), a `change` (`DelaySeconds: 1 -> 9`), a `rating` (its severity and the
reason) and an `origin` (who made or accepted the change). A transient value was gone before it was sent.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Final, NamedTuple

from driftwarden.core.finding_status import format_earlier_writers
from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.formatting.names import format_count, join_names, truncate_list
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.truncate import find_excerpt_start, format_json, shorten_middle
from driftwarden.core.model import ABSENT
from driftwarden.findings.model.finding import OPEN_STATES, SUPPRESSED_STATES, FindingState
from driftwarden.notifications.alert.findings import report_missing
from driftwarden.notifications.alert.model import AlertError, AlertFinding, AlertGap, AlertNotice

LINE_LENGTH: Final = 100
_PATH_LENGTH: Final = 80
_MAX_WRITERS: Final = 4
_VALUE_LENGTH: Final = 48
_TEXT_LENGTH: Final = 300
"""Reasons and errors often end with the fix, so they may wrap."""
_UPDATE_LABELS: Final[dict[str | None, str]] = {
    "expired": ", it is no longer accepted or ignored",
    "changed": ", changed again",
    "raised": ", raised",
    "reminder": ", still open",
}
_CERTAINTY_LABELS: Final = {"exact": "By", "operation": "Probably by", "resource only": "Possibly by"}
_STATEMENTS_LENGTH: Final = 450
"""A second statement is left out beyond this, so that a page still has room for the author."""


class EntryText(NamedTuple):
    """The parts of one entry in the text. `resource` is shown only if there is no other entry."""

    name: str
    change: str = ""
    rating: str = ""
    origin: str = ""
    notes: str = ""
    resource: str = ""
    id: str = ""


def format_entry(entry: AlertFinding | AlertNotice) -> EntryText:
    """Return the text of an entry. If that fails for a finding, the text names it and says so."""
    if isinstance(entry, AlertNotice):
        return EntryText(f"{entry.severity.upper()}: {shorten_middle(entry.message, 2 * _TEXT_LENGTH)}")
    notes = " ".join([*entry.notes, entry.missing]).strip()
    try:
        text = _format_finding(entry)
    except Exception as error:
        text = EntryText(entry.logical_id, entry.path, f"{entry.severity.level.upper()}: {entry.summary}.")
        notes = report_missing("The details of this finding", error)
    if entry.names_resource:
        text = text._replace(id=entry.id)
    return text._replace(notes=notes)


def format_error(error: AlertError) -> EntryText:
    """Return the text of a failed scan."""
    message = shorten_middle(f"{error.type}: {error.message}", 2 * _TEXT_LENGTH)
    return EntryText("The scan failed, so the drift status is unknown.", message)


def format_gap(gap: AlertGap) -> EntryText:
    """Return the text of a resource that was not fully compared."""
    drift = "drift"
    if gap.potential_severity:
        drift = f"{gap.potential_severity} drift"
    return _build_text(gap, f"Not fully compared, so {drift} could be missed.", gap.reason)


def format_author(finding: AlertFinding) -> str:
    """Say who made an open finding's change and when, or that this is unknown.

    No name is cut, because that could leave a session name without its role.
    """
    if finding.status is None:
        return ""
    text = f"Seen since {finding.status.since}, author unknown."
    if finding.predates_scans:
        text += " The edit was made before the first scan."
    if finding.is_author_late:
        text = f"Seen since {finding.status.since}."
    if who := finding.author:
        text = f"{_CERTAINTY_LABELS[who.certainty]} {who.name} at {who.time}, with {who.event}."
        if who.others:
            text += f" Or by {escape_controls(join_names(who.others, _MAX_WRITERS))}."
    if finding.is_author_late:
        text += " The author is not known yet, because CloudTrail can be 15 minutes late."
    if earlier := _format_earlier_writers(finding):
        text += f" {earlier[0].upper()}{earlier[1:]}."
    return text


def format_writers(finding: AlertFinding) -> str:
    """Continue a sentence with `, changed by alice (role Admin); earlier writer: bob`, as far as known."""
    text = ""
    if who := finding.author:
        text = f", changed by {escape_controls(replace(who, others=who.others[:_MAX_WRITERS]).summary)}"
        if more := who.others[_MAX_WRITERS:]:
            text += f" or {len(more):,} more"
    if finding.is_author_late:
        text += ", author not known yet"
    if earlier := _format_earlier_writers(finding):
        text += f"; {earlier}"
    return text


def _format_earlier_writers(finding: AlertFinding) -> str:
    if finding.status is None:
        return ""
    names = truncate_list(finding.status.earlier_writers, _MAX_WRITERS)
    return escape_controls(format_earlier_writers(names))


def _format_finding(finding: AlertFinding) -> EntryText:
    level = finding.severity.level.upper()
    if finding.status is None:  # Its history could not be read.
        return EntryText(f"{level}, {finding.update}: {finding.summary}")
    if finding.update == "transient":
        return _format_transient(finding)
    if finding.state in SUPPRESSED_STATES:
        return _format_accepted(finding)
    if finding.state not in OPEN_STATES:
        return _format_ended(finding)
    if finding.state is FindingState.UNKNOWN:
        rating = f"{level}, open since {finding.status.first_seen}. This scan could not check it."
        return _build_text(finding, finding.path, rating)
    rating = f"{level}{_UPDATE_LABELS.get(finding.update, '')}: {finding.severity.reason}."
    return _build_text(finding, _format_change(finding), rating, format_author(finding))


def _format_transient(finding: AlertFinding) -> EntryText:
    rating = f"{finding.severity.level.upper()}: {finding.severity.reason or finding.summary}."
    seen = f"Seen at {finding.seen_at}{format_writers(finding)}"
    return _build_text(finding, finding.path, rating, f"{seen}. It has ended: {finding.reason}.")


def _format_accepted(finding: AlertFinding) -> EntryText:
    suppression = finding.suppression or Suppression(kind=SuppressionKind.ACCEPTANCE)
    origin = f"{finding.state.capitalize()} by {suppression.by or 'a person'}"
    if suppression.at:
        origin += f" at {suppression.at}"
    if suppression.expires:
        origin += f", until {suppression.expires}"
    else:
        origin += ", with no expiry"
    # The reason is free text. Quotes keep it apart from our own statements.
    reason = format_json(shorten_middle(suppression.reason or "no reason given", _TEXT_LENGTH))
    rating = f"{finding.severity.level.upper()}, not fixed: {finding.severity.reason}."
    return _build_text(finding, _format_change(finding), rating, f"{origin}: {reason}")


def _format_ended(finding: AlertFinding) -> EntryText:
    level = finding.severity.level
    if not finding.names_resource:
        return EntryText(f"{finding.reason.capitalize()}.")
    if not finding.remains_live:
        return _build_text(finding, finding.path, f"Ended (was {level}): {finding.reason}.")
    change = ": ".join(part for part in (finding.path, finding.severity.reason) if part)
    return _build_text(finding, change, f"{level.upper()}, not fixed: {finding.reason}.")


def _build_text(entry: AlertFinding | AlertGap, change: str, rating: str, origin: str = "") -> EntryText:
    # Mail clients would turn a queue's URL into a link.
    physical_id = re.sub(r"^https?://.*/", "", entry.physical_id)
    rating = shorten_middle(rating, _TEXT_LENGTH)
    if not (isinstance(entry, AlertFinding) and entry.statements):
        change = shorten_middle(change, 2 * LINE_LENGTH)
    if isinstance(entry, AlertFinding) and entry.other_accounts:
        # The change is shortened, which can cut an account out of it.
        rating += f" Other accounts: {', '.join(entry.other_accounts)}."
    return EntryText(
        name=shorten_middle(entry.construct_path or entry.logical_id, LINE_LENGTH),
        resource=shorten_middle(f"{entry.type} {physical_id}".strip(), LINE_LENGTH),
        change=change,
        rating=rating,
        origin=origin,
    )


def _format_change(finding: AlertFinding) -> str:
    """Format the path with `old -> new`, or with the first added and removed values."""
    path = shorten_middle(finding.path, _PATH_LENGTH)
    if not path:
        return "Deleted from AWS"
    if finding.statements:
        return f"{path}: {_format_statements(finding)}"
    old = _format_value(finding, finding.expected)
    new = _format_value(finding, finding.live)
    if old and new:
        start = 0
        if max(len(old), len(new)) > _VALUE_LENGTH:
            start = find_excerpt_start(old, new)
        return f"{path}: {_cut(old, start)} -> {_cut(new, start)}"
    parts = []
    if new or finding.added:
        parts.append(_format_elements("added", finding.added or [new], finding.added_more, path))
    if old or finding.removed:
        parts.append(_format_elements("removed", finding.removed or [old], finding.removed_more, path))
    if not parts:
        return path
    return f"{path}: {'; '.join(parts)}"


def _format_statements(finding: AlertFinding) -> str:
    shown = finding.statements
    if sum(map(len, shown)) > _STATEMENTS_LENGTH:
        shown = shown[:1]
    text = "; ".join(shown)
    if more := len(finding.statements) - len(shown) + finding.statements_more:
        text += f" and {format_count(more, 'more statement')}"
    return text


def _format_value(finding: AlertFinding, value: object) -> str:
    if value is ABSENT:
        return ""
    if finding.shortened:
        return str(value)
    return format_json(value)


def _format_elements(verb: str, values: list[str], omitted: int, path: str) -> str:
    """Format `added VALUE and 2 more`."""
    text = verb
    first = values[0]
    # The path of a list element can end with its whole value.
    if first.strip('"') not in path:
        text += f" {_cut(first, 0, 2 * _VALUE_LENGTH)}"
    if more := len(values) - 1 + omitted:
        text += f" and {more:,} more"
    return text


def _cut(text: str, start: int, length: int = _VALUE_LENGTH) -> str:
    excerpt = text[start : start + length]
    if start:
        excerpt = f"...{excerpt}"
    if len(text) > start + length:
        excerpt += "..."
    return excerpt
