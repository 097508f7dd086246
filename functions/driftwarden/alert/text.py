"""Renders an alert as plain text for email."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.report.document import Who
from driftwarden.wording.message_change import change_text

_NEWS: Final = {
    "new": "new",
    "changed": "changed again",
    "raised": "increased in severity",
    "over": "resolved",
    "flapping": "flapping (alerts are suppressed until stable for a day)",
    "held": "deferred until the deployment ends",
}


def alert_text(content: dict[str, Any]) -> str:
    """Render the payload from `build_alert_content` as plain text."""
    parts = (opening, _changes, _deleted, _over, _not_compared, _partly, _closing)
    return "\n".join(line for part in parts for line in part(content))


def counts(summary: dict[str, int]) -> str:
    """Format the non-zero counts, for example `2 drifted, 1 deleted, 3 not compared`."""
    named = (("drifted", "drifted"), ("deleted", "deleted"), ("notCompared", "not compared"))
    return ", ".join(f"{summary[key]:,} {word}" for key, word in named if summary[key])


def opening(content: Mapping[str, Any]) -> Iterator[str]:
    """Yield the summary lines: stack, counts, highest severity and changes since the last alert."""
    place = f"Stack {content['stack']} in {content['region']} (account {content['account'] or 'unknown'})"
    if "error" in content:
        yield f"{place}: the scan failed."
        yield ""
        yield f"{content['error']['class']}: {content['error']['message']}"
    else:
        summary = content["summary"]
        yield f"{place}: {counts(summary) or 'drift resolved'}."
        yield from _part(content)
        if "levels" in content:
            levels = ", ".join(f"{number:,} {level}" for level, number in content["levels"].items())
            yield f"Highest severity: {content['severity'].upper()} ({levels})."
        yield f"{summary['checked']:,} of {summary['resources']:,} resources fully checked."
    yield ""
    yield f"Scanned {content['startedAt']} to {content['finishedAt']}."
    if content["repeat"]:
        yield f"Unchanged since {content['unchangedSince']}: this repeats an earlier alert."
    if news := content.get("news"):
        told = ", ".join(f"{number:,} {_NEWS[name]}" for name, number in news.items())
        yield f"Since the last alert: {told}."
    if "duringDeployment" in content:
        yield f"During a deployment: {content['duringDeployment']}."


def _part(content: Mapping[str, Any]) -> Iterator[str]:
    if "lookedAt" not in content:
        return
    names = ", ".join(content["lookedAt"])
    left_out = content["lookedAtCount"] - len(content["lookedAt"])
    more = f" and {left_out:,} more" if left_out else ""
    yield f"Only recently modified resources were scanned: {names}{more}."
    if number := content["openElsewhere"]:
        yield f"{number:,} other findings from earlier scans are still open and were not rescanned."


def _changes(content: dict[str, Any]) -> Iterator[str]:
    if not content.get("changes") and "changes" not in content["omitted"]:
        return
    yield from ("", "WHAT CHANGED (recorded -> live)")
    resource = None
    for entry in content["changes"]:
        if resource != (resource := entry["logicalId"]):
            yield f"  {resource} ({entry['type']})"
        yield from change_text(entry)
        yield from _why(content, entry, "      ")
    yield from _omitted(content, "changes", "changes")


def _why(content: dict[str, Any], entry: dict[str, Any], indent: str) -> Iterator[str]:
    for judgement in _judgements(content, entry, "severity"):
        by = ", ".join((judgement["rule"], *judgement.get("controls", ())))
        yield f"{indent}{judgement['severity'].upper()}: {judgement['why']} [{by}]"
        if judgement.get("state") not in (None, "new"):
            seen = f"seen {judgement['count']:,} times"
            yield f"{indent}{judgement['state']} since {judgement['since']}, {seen}"
        if who := judgement.get("who"):
            yield f"{indent}By {Who.model_validate(who).sentence}"


def _judgements(content: dict[str, Any], entry: dict[str, Any], kind: str) -> list[dict[str, Any]]:
    """Return the severity entry that matches `entry`, as a list of at most one."""
    return [
        one
        for one in content.get("severities", [])
        if kind in one and one["logicalId"] == entry["logicalId"] and one.get("path") == entry.get("path")
    ][:1]


def _deleted(content: dict[str, Any]) -> Iterator[str]:
    if not content["summary"]["deleted"]:
        return
    yield from ("", "DELETED (not found in AWS)")
    for entry in content["deleted"]:
        yield f"  {entry['logicalId']} ({entry['type']})"
        yield from _why(content, entry, "    ")
    yield from _omitted(content, "deleted", "deleted resources")


def _over(content: dict[str, Any]) -> Iterator[str]:
    if not content.get("over"):
        return
    yield from ("", "RESOLVED")
    for entry in content["over"]:
        place = f"{entry['logicalId']} ({entry['type']})" if entry["type"] else entry["logicalId"]
        path = f" {entry['path']}" if entry["path"] else ""
        yield f"  {place}{path}: {entry['state']}, first seen {entry['firstSeen']}"
    if (more := content["news"]["over"] - len(content["over"])) > 0:
        yield f"  ... and {more:,} more."


def _not_compared(content: dict[str, Any]) -> Iterator[str]:
    if not content["summary"]["notCompared"]:
        return
    yield from ("", "NOT FULLY COMPARED")
    for entry in content["notCompared"]:
        reason = f": {entry['reason']}" if entry["reason"] else ""
        yield f"  {entry['logicalId']} ({entry['type']}), {entry['cause']}{reason}"
        for judgement in _judgements(content, entry, "mayHide"):
            yield f"    Potential severity of undetected drift: {judgement['mayHide']}."
    yield from _omitted(content, "notCompared", "resources")


def _partly(content: dict[str, Any]) -> Iterator[str]:
    if content.get("partlyCompared"):
        yield from ("", "DECLARED PROPERTIES THAT AWS DOES NOT RETURN")
    for entry in content.get("partlyCompared", []):
        for each in entry["paths"]:
            yield f"  {entry['logicalId']} ({entry['type']}) {each['path']}: {each['reason']}"


def _closing(content: dict[str, Any]) -> Iterator[str]:
    yield from ("", "WHAT IT MEANS", f"  {content['meaning']}")
    yield from ("", "NEXT STEP", *(f"  - {step}" for step in content["nextSteps"]))
    yield from ("", "FULL REPORT")
    report = content["report"]
    if "uri" in report:
        yield f"  {report['uri']}"
        yield f"  {report['console']}"
        if "openPage" in content:
            yield f"  Download the HTML report: {content['openPage']}"
    else:
        yield f"  The report could not be stored: {report['problem']}"
        yield f"  For details, search the scanner's log for {content['scanId']}."


def _omitted(content: dict[str, Any], name: str, what: str) -> Iterator[str]:
    if name in content["omitted"]:
        yield f"  ... and {content['omitted'][name]:,} more {what}; see the full report."
