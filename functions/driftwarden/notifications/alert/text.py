"""Renders the JSON payload of an alert as plain text that fits on a phone.

The text lists only what the alert is about: at most 15 lines for one finding, and three lines per finding for
several. The payload and the report have the rest.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from driftwarden.core.formatting.truncate import find_excerpt_start, format_json, shorten_middle

_MAX_NEW_FINDINGS: Final = 5
_MAX_PER_GROUP: Final = 3
_LINE_LENGTH: Final = 100
_PATH_LENGTH: Final = 80
_VALUE_LENGTH: Final = 48
_TEXT_LENGTH: Final = 300
"""Reasons and errors often end with the fix, so they may wrap."""
_UPDATE_LABELS: Final = {
    "expired": ", its acceptance or ignore rule expired or ended",
    "changed": ", changed again",
    "raised": ", raised",
    "reminder": ", still open",
}
_CERTAINTY_LABELS: Final = {"exact": "By", "operation": "Probably by", "resource only": "Possibly by"}


class _Item(NamedTuple):
    """The parts of one finding in the text. `resource` is shown only if there is no other item."""

    name: str
    change: str = ""
    rating: str = ""
    origin: str = ""
    resource: str = ""
    id: str = ""


def format_alert_text(content: Mapping[str, Any]) -> str:
    """Render the payload from `build_alert_content` as plain text."""
    return "\n".join((*format_body(content), "", *content["nextSteps"], format_link(content)))


def format_link(content: Mapping[str, Any]) -> str:
    """Return the line that links to the report: its HTML page, unless the scan failed."""
    report = content["report"]
    return (
        f"Report: {report.get('pageConsole') or report.get('console') or 'not stored. ' + report['problem']}"
    )


def format_body(content: Mapping[str, Any]) -> Iterator[str]:
    """Yield the lines about the findings and the stack, without commands and links."""
    items = [*_iter_items(content)]
    if len(items) == 1:
        (item,) = items
        yield from filter(None, (item.name, item.resource, item.change, item.rating, item.origin))
    for item in items if len(items) > 1 else ():
        yield f"{item.name} ({item.id})" if item.id else item.name
        yield from (f"  {text}" for text in (item.change, f"{item.rating} {item.origin}".strip()) if text)
    if (more := content["updateCount"] - len(items)) > 0:
        yield f"... and {more:,} more in the report."
    stack = shorten_middle(content["stack"], _LINE_LENGTH)
    yield f"Stack {stack}, {content['region']}, account {content['account'] or 'unknown'}"
    yield from content["notes"]


def _iter_items(content: Mapping[str, Any]) -> Iterator[_Item]:
    if error := content.get("error"):
        message = shorten_middle(f"{error['class']}: {error['message']}", 2 * _TEXT_LENGTH)
        yield _Item("The scan failed, so the drift status is unknown.", message)
    updated = [entry for entry in content["findings"] if entry.get("update", "reminder") != "reminder"]
    reminders = [entry for entry in content["findings"] if entry.get("update") == "reminder"]
    shown = (*updated[:_MAX_NEW_FINDINGS], *reminders[:_MAX_PER_GROUP])
    yield from (_describe_open(entry) for entry in content["findings"] if entry in shown)
    transient = content.get("transient", [])
    # The entry of a transient finding also says how it ended.
    described = {entry["id"] for entry in transient}
    ended = [e for e in content["closed"] if "remainsLive" in e or e["id"] not in described]
    groups = (
        (_describe_transient, transient),
        (_describe_accepted, content.get("accepted", [])),
        (_describe_unverified, [entry for entry in content.get("unverified", ()) if "update" in entry]),
        (_describe_notice, [entry for entry in content.get("notices", ()) if "findingId" not in entry]),
        (_describe_uncompared, [entry for entry in content["notCompared"] if "update" in entry]),
        (_describe_ended, [e for e in ended if e["state"] not in ("accepted", "ignored")]),
    )
    for describe, entries in groups:
        yield from map(describe, entries[:_MAX_PER_GROUP])


def _describe_open(entry: Mapping[str, Any]) -> _Item:
    severity, status = entry["severity"], entry.get("status", {})
    origin = f"Seen since {status['since']}, author unknown." if status else ""
    if who := status.get("who"):
        person = shorten_middle(who["person"] + (f" ({who['role']})" if who.get("role") else ""), 60)
        origin = f"{_CERTAINTY_LABELS[who['certainty']]} {person} at {who['time']}, with {who['event']}."
        if others := who.get("others"):
            origin += f" Or by {shorten_middle(', '.join(others), _TEXT_LENGTH)}."
    rating = f"{severity['level'].upper()}{_UPDATE_LABELS.get(entry['update'], '')}: {severity['reason']}."
    return _describe(entry, format_change(entry), rating)._replace(origin=origin)


def _describe_transient(entry: Mapping[str, Any]) -> _Item:
    accounts = f" Other accounts: {', '.join(entry['otherAccounts'])}." if "otherAccounts" in entry else ""
    author = f", changed by {shorten_middle(entry['author'], _LINE_LENGTH)}" if "author" in entry else ""
    item = _describe(entry, entry["path"], f"{entry['severity'].upper()}: {entry['drift']}.{accounts}")
    return item._replace(origin=f"Seen at {entry['seenAt']}{author}. It has ended: {entry['reason']}.")


def _describe_accepted(entry: Mapping[str, Any]) -> _Item:
    suppression, drift = entry.get("suppression", {}), entry.get("drift", "the live value differs")
    at = f" at {suppression['at']}" if "at" in suppression else ""
    until = f"until {suppression['expires']}" if "expires" in suppression else "with no expiry"
    # The reason is free text. Quotes keep it apart from our own statements.
    reason = format_json(shorten_middle(suppression.get("reason", "no reason given"), _TEXT_LENGTH))
    item = _describe(entry, format_change(entry), f"{entry['severity'].upper()}, not fixed: {drift}.")
    origin = f"{entry['state'].capitalize()} by {suppression.get('by', 'a person')}{at}, {until}: {reason}"
    return item._replace(origin=origin)


def _describe_unverified(entry: Mapping[str, Any]) -> _Item:
    rating = f"{entry['severity'].upper()}, open since {entry['firstSeen']}. This scan could not check it."
    return _describe(entry, entry["path"], rating)


def _describe_notice(entry: Mapping[str, Any]) -> _Item:
    return _Item(f"{entry['severity'].upper()}: {shorten_middle(entry['message'], 2 * _TEXT_LENGTH)}")


def _describe_uncompared(entry: Mapping[str, Any]) -> _Item:
    level = f" {entry['potentialSeverity']}" if "potentialSeverity" in entry else ""
    return _describe(entry, f"Not fully compared, so{level} drift could be missed.", entry["reason"])


def _describe_ended(entry: Mapping[str, Any]) -> _Item:
    if not entry["type"]:
        return _Item(f"{entry['reason'].capitalize()}.")
    level = entry["severity"]
    label = f"{level.upper()}, not fixed" if "remainsLive" in entry else f"Ended (was {level})"
    change = ": ".join(filter(None, (entry["path"], entry.get("drift"))))
    return _describe(entry, change, f"{label}: {entry['reason']}.")


def _describe(entry: Mapping[str, Any], change: str, rating: str) -> _Item:
    # Mail clients would turn a queue's URL into a link.
    physical_id = re.sub(r"^https?://.*/", "", entry.get("physicalId", ""))
    return _Item(
        name=shorten_middle(entry.get("constructPath") or entry["logicalId"], _LINE_LENGTH),
        resource=shorten_middle(f"{entry['type']} {physical_id}".strip(), _LINE_LENGTH),
        change=shorten_middle(change, 2 * _LINE_LENGTH),
        rating=shorten_middle(rating, _TEXT_LENGTH),
        id=entry.get("id", ""),
    )


def format_change(entry: Mapping[str, Any]) -> str:
    """Format the path with `old -> new`, or with the first added and removed values."""
    if not (path := shorten_middle(entry["path"], _PATH_LENGTH)):
        return "Deleted from AWS"
    old, new = (
        (entry[side] if "shortened" in entry else format_json(entry[side])) if side in entry else ""
        for side in ("expected", "live")
    )
    if old and new:
        is_long = max(len(old), len(new)) > _VALUE_LENGTH
        start = find_excerpt_start(old, new) if is_long else 0
        return f"{path}: {_excerpt(old, start)} -> {_excerpt(new, start)}"
    parts = []
    for verb, whole in (("added", new), ("removed", old)):
        if values := [whole] if whole else entry.get(verb):
            more = len(values) - 1 + entry.get(f"{verb}More", 0)
            # The path of a list element can end with its whole value.
            value = "" if values[0].strip('"') in path else f" {_excerpt_whole(values[0])}"
            parts.append(f"{verb}{value}" + (f" and {more:,} more" if more else ""))
    return f"{path}: {'; '.join(parts)}" if parts else path


def _excerpt_whole(text: str) -> str:
    """Shorten an added or removed value. A policy is shown from its first statement."""
    statement = re.search(r'"(Effect|(Not)?(Action|Principal))":', text) if text[_VALUE_LENGTH:] else None
    return _excerpt(text, statement.start() if statement else 0, 2 * _VALUE_LENGTH)


def _excerpt(text: str, start: int, length: int = _VALUE_LENGTH) -> str:
    end = start + length
    return f"{'...' if start else ''}{text[start:end]}{'...' if text[end:] else ''}"
