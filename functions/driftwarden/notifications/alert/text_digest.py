"""Renders the lines of a digest as plain text."""

from __future__ import annotations

import re
from typing import Final, NamedTuple, get_args

from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.core.roles import IDENTITY_CENTER_PREFIX
from driftwarden.core.unmanaged import UNMANAGED_PATH
from driftwarden.notifications.alert.model import AlertDigestLine, AlertDocument, DigestAction, DigestSection


class Section(NamedTuple):
    """The title of a section in the email and on the page, and the most lines that the email shows."""

    title: str
    max_lines: int


SECTIONS: Final[dict[DigestSection, Section]] = {
    "critical": Section("Critical since the last digest", 10),
    "changes": Section("Changes since the last digest", 8),
    "authors": Section("Authors of earlier alerts", 5),
    "ends": Section("Ended or accepted", 5),
    "open": Section("Still open", 15),
}
_MAX_NAMES: Final = 2
_MAX_PROBLEMS: Final = 5
_MAX_PATH_LENGTH: Final = 100
_MAX_SUMMARY_LENGTH: Final = 200
_PERMISSION_SET_ROLE: Final = re.compile(rf"{IDENTITY_CENTER_PREFIX}(\S+)_[0-9a-f]{{16}}")


def format_digest(document: AlertDocument) -> list[str]:
    """List the first lines of each section, each followed by its findings' ids, and the problems."""
    texts: list[str] = []
    more = sum(document.omitted.values())
    for name, section in SECTIONS.items():
        lines = [line for line in document.digest if line.section == name]
        if lines:
            texts += ["", f"{section.title} (UTC):"]
        for line in lines[: section.max_lines]:
            texts.append(_format_line(line))
            if line.finding_ids:
                texts.append(f"  {_join_first(line.finding_ids, line.finding_count)}")
        more += len(lines[section.max_lines :])
    if document.problems:
        texts += ["", "Open problems:"]
    texts += (f"{item.severity.upper()}  {item.message}" for item in document.problems[:_MAX_PROBLEMS])
    more += len(document.problems[_MAX_PROBLEMS:])
    if more:
        texts += ["", f"... and {more:,} more in the report."]
    if document.notes:
        texts.append("")
    return texts[1:]


def _format_line(line: AlertDigestLine) -> str:
    """Format `LOW  Queue in Shop: tag Cost was added; set 2 times by role Tagger, Jan 31 08:15 to 17:40`."""
    stacks = _join_first(line.stacks, line.stack_count)
    if "stackDeleted" in line.counts:
        count = format_count(line.stack_count, "short-lived stack")
        return f"{count} deleted: {stacks}, {_format_times(line)}"
    place = f"{line.logical_id} in {stacks}"
    if line.finding_count > 1:
        kind = f"{line.type.removeprefix('AWS::')} resources".strip()
        place = f"{line.finding_count:,} {kind} in {stacks}, such as {line.logical_id}"
    level = line.severity.upper()
    if line.section == "ends":
        level = f"Was {line.severity}"
    return f"{level}  {place}: {_format_summary(line)}; {_format_events(line)}"


def _format_summary(line: AlertDigestLine) -> str:
    """The summary of an end says only why it ended, so the property is added. An author's can be an undo."""
    summary = shorten_middle(line.summary, _MAX_SUMMARY_LENGTH)
    if line.section not in ("authors", "ends") or line.path == UNMANAGED_PATH or line.path in summary:
        return summary
    path = shorten_middle(line.path, _MAX_PATH_LENGTH)
    if "undone" in line.counts:
        return f"{path} was restored"
    return f"{path}: {summary}"


def _format_events(line: AlertDigestLine) -> str:
    author = ""
    if line.author:
        author = " by " + _PERMISSION_SET_ROLE.sub(r"\1", line.author)
    if "open" in line.counts:
        text = f"open since {parse_timestamp(line.first_at):%b %d}"
        if author:
            text += f", set{author}"
        return text
    if "attributed" in line.counts:
        return f"changed{author}, {_format_times(line)}"
    if line.path == UNMANAGED_PATH and "set" in line.counts:
        return f"{author.strip()}, {_format_times(line)}"
    return f"{_format_counts(line)}{author}, {_format_times(line)}"


def _join_first(names: list[str], total: int) -> str:
    shown = list(dict.fromkeys(names))[:_MAX_NAMES]
    text = ", ".join(shown)
    if more := total - len(shown):
        text += f" and {more:,} more"
    return text


def _format_counts(line: AlertDigestLine) -> str:
    parts = []
    for action in get_args(DigestAction):
        count = line.counts.get(action)
        if count == 1:
            parts.append(f"{action} once")
        elif count:
            parts.append(f"{action} {count:,} times")
    return " and ".join(parts)


def _format_times(line: AlertDigestLine) -> str:
    first = parse_timestamp(line.first_at)
    last = parse_timestamp(line.last_at)
    start = f"{first:%b %d %H:%M}"
    if first.date() != last.date():
        return f"{start} to {last:%b %d %H:%M}"
    if (first.hour, first.minute) != (last.hour, last.minute):
        return f"{start} to {last:%H:%M}"
    return start
