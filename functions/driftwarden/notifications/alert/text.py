"""Renders an `AlertDocument` as a plain-text email that is short enough to read on a phone.

For example, a stack has eight new edits. The email shows the first five in full, one block of lines each. It
names any other high or critical edits, counts the rest, and ends with the commands. The JSON body and the
report have more detail.
"""

from __future__ import annotations

from collections import Counter
from typing import Final

from driftwarden.notifications.alert.model import AlertDocument, AlertFinding, AlertNotice
from driftwarden.notifications.alert.text_causes import format_causes, list_examples
from driftwarden.notifications.alert.text_digest import format_digest
from driftwarden.notifications.alert.text_entries import (
    Block,
    explain_blocks_once,
    format_block,
    format_brief,
    format_error,
    format_gap,
    format_location,
    format_more,
    format_more_edits,
    join_blocks,
    list_blocks,
)
from driftwarden.wording.description import explain_certainty

_MAX_NEW_EDITS: Final = 5
_MAX_PER_GROUP: Final = 3
_SHORTENED: Final = "This message is shortened. Run `driftwarden status` for the rest."
_NEW_OR_CHANGED: Final = ("new", "expired", "changed", "raised")


def format_alert_text(document: AlertDocument) -> str:
    """Return the body of the email."""
    return "\n".join((*format_body(document), "", *format_steps(document))).rstrip("\n")


def format_body(document: AlertDocument) -> list[str]:
    """List the lines of the email up to its commands: the introduction, the entries and the notes."""
    if document.ignore_file:
        entries = _format_rule_changes(document)
    elif document.kind == "digest":
        entries = format_digest(document)
    elif document.grouping:
        entries = join_blocks([format_causes(document), format_more_edits(document)])
    else:
        entries = _format_stack(document)
    return [*document.introduction, *entries, *document.notes, *explain_certainty(entries)]


def format_short_body(document: AlertDocument) -> list[str]:
    """Return a shorter form of `format_body`, for chat and pager messages in which that does not fit.

    Each edit gets one line, and only the first edit is also shown in detail.
    """
    blocks = list_shown_blocks(document)
    names = [format_brief(block, names_stack=bool(document.grouping)) for block in blocks]
    names += format_more_edits(document)
    if not (blocks and blocks[0].entry and names[1:]):
        return format_body(document)
    # Truncation removes the end, so the first edit's changed field comes before the other edits.
    names[1:1] = [f"  {line}" for line in blocks[0].entry.findings[0].fields[:1]]
    if document.scan and document.scan.error:
        names[:0] = format_error(document.scan.error)
    names += [": ".join(format_gap(gap)[:2]) for gap in document.not_compared if gap.update][:_MAX_PER_GROUP]
    details = [*format_block(blocks[0], document), format_location(blocks[0].first)]
    notes = [*document.notes, *explain_certainty(details), _SHORTENED]
    return join_blocks([document.introduction[:1], names, details, notes])


def list_shown_blocks(document: AlertDocument) -> list[Block]:
    """List the edits, problems and notices that the email shows in detail, instead of naming or counting."""
    if document.ignore_file or document.kind == "digest":
        return []
    if document.grouping:
        return list_examples(document)
    return _select_blocks(document, _list_stack_blocks(document))


def format_steps(document: AlertDocument) -> list[str]:
    """List the commands, and then the link to the report."""
    lines = list(document.next_steps)
    if document.link:
        lines.append(f"Report: {document.link}")
    elif document.report:
        lines.append(f"Report: not stored. {document.report.problem}")
    return lines


def _format_rule_changes(document: AlertDocument) -> list[str]:
    lines = [f"Rule file {document.ignore_file}: {document.headline}.", ""]
    lines += (f"{notice.severity.upper()}  {notice.message}" for notice in document.notices)
    if omitted := document.omitted.get("notices"):
        lines.append(f"and {omitted:,} more")
    return lines


def _format_stack(document: AlertDocument) -> list[str]:
    blocks = _list_stack_blocks(document)
    shown = _select_blocks(document, blocks)
    gaps = [gap for gap in document.not_compared if gap.update]
    texts = [format_block(block, document) for block in explain_blocks_once(shown)]
    texts += map(format_gap, gaps[:_MAX_PER_GROUP])
    if document.scan and document.scan.error:
        texts.insert(0, format_error(document.scan.error))

    footer = []
    more = sum(len(block.updates) for block in blocks) - sum(len(block.updates) for block in shown)
    more += len(gaps[_MAX_PER_GROUP:]) + sum(document.omitted.values())
    more -= sum(line.finding_count for line in document.more_edits)
    if more > 0:
        footer.append(f"... and {format_more(more, document)} in the report.")
    if document.stack:
        footer.append(format_location(document))
    return join_blocks([*texts, format_more_edits(document), footer])


def _list_stack_blocks(document: AlertDocument) -> list[Block]:
    return [block for block in list_blocks(document) if not _is_shown_by_scan(document, block.first)]


def _is_shown_by_scan(document: AlertDocument, entry: AlertFinding | AlertNotice) -> bool:
    """Return whether an entry about a failed or incomplete scan would add nothing to the email.

    The email already prints the scan's error and the resources that were not compared.
    """
    if document.scan is None or not isinstance(entry, AlertNotice):
        return False
    if entry.kind == "failed":
        return document.scan.error is not None or not entry.message
    if entry.kind == "incomplete":
        return document.scan.error is not None or bool(document.not_compared) or not entry.message
    return False


def _select_blocks(document: AlertDocument, blocks: list[Block]) -> list[Block]:
    """Choose the paragraphs (`Block`) that the email about one stack shows in detail.

    They are the first five about something new or changed, and the first three of each other type, such as
    closed or accepted findings.
    """
    selected = []
    counts: Counter[object] = Counter()
    for block in blocks:
        entry = block.first
        group: object = (entry.update, entry in document.accepted)
        limit = _MAX_PER_GROUP
        if entry.update in _NEW_OR_CHANGED:
            group = _NEW_OR_CHANGED
            limit = _MAX_NEW_EDITS
        counts[group] += 1
        if counts[group] <= limit:
            selected.append(block)
    return selected
