"""Renders an alert as plain text for email."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from driftwarden.core.finding_status import ChangeActor
from driftwarden.core.formatting.change_summary import format_change_summary
from driftwarden.reports.display import IDENTIFIER_LABELS, SIDES, format_id

_CHANGE_LABELS: Final = {
    "new": "new",
    "changed": "changed again",
    "raised": "increased in severity",
    "closed": "resolved",
    "overwritten": "overwritten by a deployment",
    "flapping": "flapping (further changes at this severity are suppressed until the next reminder)",
    "notices": "to review",
    "unverified": "still open but not checked",
    "deferred": "deferred until the deployment ends",
}


def format_alert_text(content: dict[str, Any]) -> str:
    """Render the payload from `build_alert_content` as plain text."""
    parts = (
        format_alert_header,
        _format_notices,
        _format_findings,
        _format_tracked,
        _format_not_compared,
        _format_partly_compared,
        _format_footer,
    )
    return "\n".join(line for part in parts for line in part(content))


def format_counts(summary: dict[str, int]) -> str:
    """Format the non-zero counts, for example `2 drifted, 1 deleted, 3 not compared`."""
    labels = (("drifted", "drifted"), ("deleted", "deleted"), ("notCompared", "not compared"))
    return ", ".join(f"{summary[key]:,} {word}" for key, word in labels if summary[key])


def format_clean_summary(content: Mapping[str, Any]) -> str:
    """Say why a scan without findings sends an alert, for example `2 resolved`."""
    if content["kind"] == "destroyed":
        return "no longer exists"
    return _format_updates(content.get("updates", {}), ("notices", "unverified", "overwritten", "closed"))


def _format_updates(updates: Mapping[str, int], names: Iterable[str]) -> str:
    """`closed` includes the overwritten findings, which must not read as resolved."""
    counts = {**updates, "closed": updates.get("closed", 0) - updates.get("overwritten", 0)}
    return ", ".join(f"{counts[name]:,} {_CHANGE_LABELS[name]}" for name in names if counts.get(name))


def format_alert_header(content: Mapping[str, Any]) -> Iterator[str]:
    """Yield the summary lines: stack, counts, highest severity and changes since the last alert."""
    label = f"Stack {content['stack']} in {content['region']} (account {content['account'] or 'unknown'})"
    if "error" in content:
        yield f"{label}: the scan failed."
        yield ""
        yield f"{content['error']['class']}: {content['error']['message']}"
    elif content["kind"] == "destroyed":
        yield f"{label}: the stack was destroyed."
    else:
        summary = content["summary"]
        yield f"{label}: {format_counts(summary) or format_clean_summary(content)}."
        yield from _format_partial_scope(content)
        if "levels" in content:
            levels = ", ".join(f"{number:,} {level}" for level, number in content["levels"].items())
            yield f"Highest severity: {content['severity'].upper()} ({levels})."
        yield f"{summary['checked']:,} of {summary['resources']:,} resources fully checked."
    yield ""
    yield f"Scanned {content['startedAt']} to {content['finishedAt']}. Source: {content['source']}."
    if content["repeat"]:
        yield f"Unchanged since {content['unchangedSince']}: this repeats an earlier alert."
    if changes := content.get("updates"):
        yield f"Since the last alert: {_format_updates(changes, changes)}."
    if "duringDeployment" in content:
        yield f"During a deployment: {content['duringDeployment']}."


def _format_partial_scope(content: Mapping[str, Any]) -> Iterator[str]:
    if "scannedResources" not in content:
        return
    names = ", ".join(content["scannedResources"])
    omitted = content["scannedResourceCount"] - len(content["scannedResources"])
    more = f" and {omitted:,} more" if omitted else ""
    yield f"Only recently modified resources were scanned: {names}{more}."
    if number := content["unscannedFindingCount"]:
        yield f"{number:,} other findings from earlier scans are still open and were not rescanned."


def _format_findings(content: dict[str, Any]) -> Iterator[str]:
    if content["findings"] or "findings" in content["omitted"]:
        yield from ("", "WHAT CHANGED (expected -> live)")
    resource = None
    for entry in content["findings"]:
        if resource != (resource := entry["logicalId"]):
            yield f"  {resource} ({entry['type']})"
            yield from _format_identifiers(entry)
        yield from format_change_summary(entry, SIDES) if entry["path"] else ["    Not found in AWS."]
        severity, status = entry["severity"], entry.get("status", {})
        rule_ids = ", ".join((severity["rule"], *severity.get("controls", ())))
        rating = f"{severity['level'].upper()}: {severity['reason']} [{rule_ids}] ({entry['kind']})"
        yield f"      {rating}{format_id(entry.get('id', ''))}"
        if status.get("state", "new") != "new":
            yield f"      {status['state']} since {status['since']}, seen {status['count']:,} times"
        if "who" in status:
            yield f"      By {ChangeActor(**status['who']).description}"
    yield from _format_omitted(content, "findings", "findings")
    yield from (f"    {summary}" for summary in content.get("omittedAdditions", ()))


def _format_identifiers(entry: Mapping[str, Any]) -> Iterator[str]:
    for name, label in IDENTIFIER_LABELS.items():
        if name in entry:
            yield f"    {label}: {entry[name]}"


def _format_notices(content: dict[str, Any]) -> Iterator[str]:
    if "notices" in content:
        yield from ("", "NOTICES")
        yield from (f"  {notice['severity'].upper()}: {notice['message']}" for notice in content["notices"])
        yield from _format_remainder(content, "notices")


def _format_tracked(content: dict[str, Any]) -> Iterator[str]:
    for name, heading in (
        ("unverified", "STILL OPEN, NOT CHECKED"),
        ("flapping", "FLAPPING"),
        ("closed", "ENDED" if "overwritten" in content.get("updates", ()) else "RESOLVED"),
    ):
        if not content.get(name):
            continue
        yield from ("", heading)
        for entry in content[name]:
            label = f"{entry['logicalId']} ({entry['type']})" if entry["type"] else entry["logicalId"]
            path = f" {entry['path']}" if entry["path"] else ""
            detail = entry.get("reason", entry["severity"])
            yield f"  {label}{path}: {detail}, first seen {entry['firstSeen']}"
        yield from _format_remainder(content, name)


def _format_remainder(content: dict[str, Any], name: str) -> Iterator[str]:
    if (more := content["updates"][name] - len(content[name])) > 0:
        yield f"  ... and {more:,} more."


def _format_not_compared(content: dict[str, Any]) -> Iterator[str]:
    if not content["summary"]["notCompared"]:
        return
    yield from ("", "NOT FULLY COMPARED")
    for entry in content["notCompared"]:
        reason = f": {entry['reason']}" if entry["reason"] else ""
        yield f"  {entry['logicalId']} ({entry['type']}), {entry['cause']}{reason}"
        yield from _format_identifiers(entry)
        if "potentialSeverity" in entry:
            yield f"    Potential severity of undetected drift: {entry['potentialSeverity']}."
    yield from _format_omitted(content, "notCompared", "resources")


def _format_partly_compared(content: dict[str, Any]) -> Iterator[str]:
    if names := [entry["logicalId"] for entry in content.get("partlyCompared", [])]:
        yield from (
            "",
            f"Some declared values of {', '.join(names)} were not compared. The report lists them.",
        )


def _format_footer(content: dict[str, Any]) -> Iterator[str]:
    if "warnings" in content:
        yield from ("", "WARNINGS", *(f"  {text}" for text in content["warnings"]))
    yield from ("", "WHAT IT MEANS", f"  {content['meaning']}")
    yield from ("", "NEXT STEP", *(f"  - {step}" for step in content["nextSteps"]))
    yield from ("", "FULL REPORT")
    report = content["report"]
    if "uri" in report:
        yield f"  {report['uri']}"
        yield f"  {report['console']}"
        if "downloadCommand" in content:
            yield f"  Download the HTML report: {content['downloadCommand']}"
    else:
        yield f"  The report could not be stored: {report['problem']}"
        yield f"  For details, search the scanner's log for {content['scanId']}."


def _format_omitted(content: dict[str, Any], name: str, noun: str) -> Iterator[str]:
    if name in content["omitted"]:
        yield f"  ... and {content['omitted'][name]:,} more {noun}; see the full report."
