"""Renders an `AlertDocument` as plain text that fits on a phone.

The text lists only what the alert is about: at most 15 lines for one finding, and three lines per finding for
several. The JSON body and the report have the rest.
"""

from __future__ import annotations

from collections import Counter
from typing import Final

from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.notifications.alert.model import AlertDocument, AlertFinding, AlertNotice
from driftwarden.notifications.alert.text_causes import format_causes
from driftwarden.notifications.alert.text_digest import format_digest
from driftwarden.notifications.alert.text_entries import (
    LINE_LENGTH,
    EntryText,
    format_entry,
    format_error,
    format_gap,
)

_MAX_NEW_FINDINGS: Final = 5
_MAX_PER_GROUP: Final = 3
_NEWS: Final = ("new", "expired", "changed", "raised")


def format_alert_text(document: AlertDocument) -> str:
    """Return the body of the email."""
    return "\n".join((*format_body(document), "", *format_steps(document))).rstrip("\n")


def format_body(document: AlertDocument) -> list[str]:
    """List the lines about the findings and the stacks, without commands and links."""
    if document.ignore_file:
        entries = _format_rule_changes(document)
    elif document.kind == "digest":
        entries = format_digest(document)
    elif document.grouping:
        entries = format_causes(document)
    else:
        entries = _format_stack(document)
    return [*document.introduction, *entries, *document.notes]


def format_steps(document: AlertDocument) -> list[str]:
    """List the commands, and then the link to the report."""
    lines = list(document.next_steps)
    if document.link:
        lines.append(f"Report: {document.link}")
    elif document.report:
        lines.append(f"Report: not stored. {document.report.problem}")
    return lines


def format_location(document: AlertDocument) -> str:
    """Return the line that names the stack, region and account of an alert about one stack."""
    stack = shorten_middle(document.stack, LINE_LENGTH)
    return f"Stack {stack}, {document.region}, account {document.account or 'unknown'}"


def _format_rule_changes(document: AlertDocument) -> list[str]:
    lines = [f"Rule file {document.ignore_file}: {document.headline}.", ""]
    lines += (f"{notice.severity.upper()}  {notice.message}" for notice in document.notices)
    if omitted := document.omitted.get("notices"):
        lines.append(f"and {omitted:,} more")
    return lines


def _format_stack(document: AlertDocument) -> list[str]:
    entries = [entry for entry in document.list_updated_entries() if not _is_shown_by_scan(document, entry)]
    gaps = [gap for gap in document.not_compared if gap.update]
    texts = [*map(format_entry, _select_entries(document, entries)), *map(format_gap, gaps[:_MAX_PER_GROUP])]
    more = len(entries) + len(gaps) + sum(document.omitted.values()) - len(texts)
    if document.scan and document.scan.error:
        texts.insert(0, format_error(document.scan.error))
    lines = _format_texts(texts)
    if more:
        lines.append(f"... and {more:,} more in the report.")
    if document.stack:
        lines.append(format_location(document))
    return lines


def _is_shown_by_scan(document: AlertDocument, entry: AlertFinding | AlertNotice) -> bool:
    """Return whether an entry is a failed or incomplete scan whose error or gaps the text has."""
    if document.scan is None or not isinstance(entry, AlertNotice):
        return False
    if entry.kind == "failed":
        return document.scan.error is not None or not entry.message
    if entry.kind == "incomplete":
        return document.scan.error is not None or bool(document.not_compared) or not entry.message
    return False


def _select_entries(
    document: AlertDocument, entries: list[AlertFinding | AlertNotice]
) -> list[AlertFinding | AlertNotice]:
    """Return the first entries of each type of update. All types in `_NEWS` share one limit."""
    selected = []
    counts: Counter[object] = Counter()
    for entry in entries:
        group: object = (entry.update, entry in document.accepted)
        limit = _MAX_PER_GROUP
        if entry.update in _NEWS:
            group = _NEWS
            limit = _MAX_NEW_FINDINGS
        counts[group] += 1
        if counts[group] <= limit:
            selected.append(entry)
    return selected


def _format_texts(texts: list[EntryText]) -> list[str]:
    """Give a single entry one line for each part. Several entries are indented under their names."""
    if len(texts) == 1:
        (text,) = texts
        parts = (text.name, text.resource, text.change, text.rating, text.origin, text.notes)
        return [part for part in parts if part]
    lines = []
    for text in texts:
        if text.id:
            lines.append(f"{text.name} ({text.id})")
        else:
            lines.append(text.name)
        details = (text.change, f"{text.rating} {text.origin}".strip(), text.notes)
        lines += (f"  {detail}" for detail in details if detail)
    return lines
