"""Renders the lines of a digest as plain text."""

from __future__ import annotations

import re
from typing import Final, get_args

from driftwarden.compare.severity.unmanaged import RETAINED
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.core.model import SeverityLevel
from driftwarden.core.roles import IDENTITY_CENTER_PREFIX
from driftwarden.core.unmanaged import UNMANAGED_PATH
from driftwarden.notifications.alert.model import AlertDigestLine, AlertDocument, DigestAction

_MAX_CHANGE_LINES: Final = 8
_MAX_OPEN_LINES: Final = 15
_MAX_LINES_BEFORE_CHANGES: Final = 3
"""More open critical findings would push the day's news off a phone's screen."""
_MAX_STACK_NAMES: Final = 2
_MAX_PART_LENGTH: Final = 100
_PERMISSION_SET_ROLE: Final = re.compile(rf"{IDENTITY_CENTER_PREFIX}(\S+)_[0-9a-f]{{16}}")


def format_digest(document: AlertDocument) -> list[str]:
    """List the first open critical findings, the changes, and then the other open findings."""
    changes = [line for line in document.digest if "open" not in line.counts][:_MAX_CHANGE_LINES]
    still_open = [line for line in document.digest if "open" in line.counts][:_MAX_OPEN_LINES]
    critical = [line for line in still_open if line.severity is SeverityLevel.CRITICAL]
    if changes:
        critical = critical[:_MAX_LINES_BEFORE_CHANGES]
    sections = {
        "Critical and still open:": critical,
        "Changes since the last digest (UTC):": changes,
        "Still open:": still_open[len(critical) :],
    }
    texts: list[str] = []
    for title, lines in sections.items():
        if lines and texts:
            texts.append("")
        if lines:
            texts += [title, *map(format_digest_line, lines)]
    total = len(document.digest) + document.omitted.get("digest", 0)
    if more := total - len(changes) - len(still_open):
        texts.append(f"... and {more:,} more in the report.")
    return texts


def format_digest_line(line: AlertDigestLine) -> str:
    """Format `LOW  Queue Tags.Cost in Shop: set 2 times by role Tagger, Jan 31 08:15 to 17:40 (summary)`."""
    level = line.severity.upper()
    if "stackDeleted" in line.counts:
        count = format_count(line.stack_count, "short-lived stack")
        return f"{level}  {count} deleted: {_format_stacks(line)}, {_format_times(line)}"

    if line.path == UNMANAGED_PATH and "set" in line.counts:
        return f"{level}  {summarize_unmanaged(line)}, {_format_times(line)} (last: {line.logical_id})"

    author = ""
    if line.author:
        author = " by " + _PERMISSION_SET_ROLE.sub(r"\1", line.author)
    if "open" in line.counts:
        events = f"open since {parse_timestamp(line.first_at):%b %d}"
        if author:
            events += f", set{author}"
    elif "attributed" in line.counts:
        events = f"already alerted, changed{author}, {_format_times(line)}"
    else:
        events = f"{_format_counts(line)}{author}, {_format_times(line)}"
    text = f"{level}  {format_property(line)} in {_format_stacks(line)}: {events}"
    if detail := _find_detail(line):
        text += f" ({shorten_middle(detail, _MAX_PART_LENGTH)})"
    return text


def _find_detail(line: AlertDigestLine) -> str:
    """Return what the summary adds to the property's name, such as `from 2 to 0`, unless it is critical."""
    if set(line.counts) == {"undone"}:
        return ""
    parts = re.split(rf"{re.escape(line.path)} (?:changed|was set)", line.summary, maxsplit=1)
    if not line.path or len(parts) == 1 or line.severity is SeverityLevel.CRITICAL:
        return line.summary
    consequence, values = parts
    if not consequence:
        return values.strip(" ,")
    if consequence.endswith("(") and values.endswith(")"):
        return values[:-1].strip()
    return line.summary


def summarize_unmanaged(line: AlertDigestLine) -> str:
    """Format `3 resources outside any stack, created by role Terraform`."""
    resources = format_count(line.finding_count, "resource")
    if line.summary == RETAINED.reason:
        return f"{resources} left behind by a stack"
    return f"{resources} outside any stack, created by {line.author}"


def format_property(line: AlertDigestLine) -> str:
    """Format `Orders DelaySeconds` for one resource, or `DelaySeconds of 3 SQS::Queue resources`."""
    if line.path == UNMANAGED_PATH and line.finding_count > 1:
        return f"{line.finding_count:,} resources"
    path = shorten_middle(line.path, _MAX_PART_LENGTH)
    if line.finding_count <= 1:
        return f"{line.logical_id} {path}".strip()
    resources = f"{line.finding_count:,} {line.type.removeprefix('AWS::')} resources"
    if path:
        return f"{path} of {resources}"
    return resources


def _format_stacks(line: AlertDigestLine) -> str:
    names = list(dict.fromkeys(line.stacks))[:_MAX_STACK_NAMES]
    text = ", ".join(names)
    if more := line.stack_count - len(names):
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
