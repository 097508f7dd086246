"""Formats the output of `explain`."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from driftwarden.cli.commands.explain.details import ResourceDetails
from driftwarden.cli.commands.explain.next_steps import iter_next_steps
from driftwarden.compare.explain import Verdict
from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.findings import Finding, ResourceResult
from driftwarden.core.formatting.lines import Style, StyledLine
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import TrackedFinding
from driftwarden.reports.display import format_resource, sort_findings
from driftwarden.reports.rule_text import format_ignore_rule
from driftwarden.reports.stack_commands import StackCommands
from driftwarden.reports.text import format_report
from driftwarden.scan.stack import PARTIAL_SCAN_WARNING

_MAX_RULES: Final = 25
_NO_EVENT: Final = (
    "no matching CloudTrail event (events take minutes to appear; "
    "data events and events older than 90 days are not available)"
)


def format_explanation(
    details: ResourceDetails, commands: StackCommands, *, verbose: bool
) -> Iterator[StyledLine]:
    """Yield the lines of `explain`. With `verbose`, they include the decision about each value."""
    report = details.report
    # The finding that was asked for comes first.
    findings = sorted(sort_findings(report.findings), key=lambda item: item.id != details.finding_id)
    yield from _format_drift(details)
    yield from _format_section("WHO", _format_authors(details))
    if details.history is not None:
        lines = [
            f"{f.path or '(the resource)'}: {_format_status(f, details.history)}" for f in details.tracked
        ]
        yield from _format_section("HISTORY", lines or ["no earlier findings for this resource"], "dim")

    if verbose:
        yield from _format_section("DECISIONS", map(str, details.decisions), "dim")
    elif unchecked := [row.path for row in details.decisions if row.verdict is Verdict.NOT_CHECKED]:
        paths = ", ".join(dict.fromkeys(re.sub(r"\[\d+\]", "[*]", path) for path in unchecked))
        yield from _format_section("NOT CHECKED", [f"{paths} (--verbose gives the reasons)"], "dim")

    steps = iter_next_steps(details, commands, findings)
    yield from _format_section("NEXT STEP", (f"- {step}" for step in steps))
    rules = _format_rules(report.ref.name, [f for f in findings if f.path])
    for line in _format_section("IGNORE RULES", rules):
        yield replace(line, may_wrap=False)


def _format_section(title: str, lines: Iterable[str], style: Style = "") -> Iterator[StyledLine]:
    if body := [StyledLine(f"    {escape_controls(line)}", style) for line in lines]:
        yield from (StyledLine(f"  {title}"), *body)


def _format_drift(details: ResourceDetails) -> Iterator[StyledLine]:
    report = details.report
    resource = next((r for r in report.resources if r.logical_id == details.logical_id), None)
    yield from _format_heading(details, resource)

    # The heading has these identifiers, and a scan of one resource is partial on purpose.
    shown = replace(
        report,
        resources=tuple(replace(item, physical_id="", construct_path="") for item in report.resources),
        warnings=tuple(text for text in report.warnings if text != PARTIAL_SCAN_WARNING),
    )
    # Leave out the stack's title and summary. A clean stack has only the summary.
    *lines, _summary = format_report(shown, verbose=True)
    yield from lines[1:]
    if not lines:
        yield StyledLine("  no drift: all comparable properties have their expected values", "good")
    name = details.finding_id
    if resource and is_finding_id(name) and all(item.id != name for item in report.findings):
        yield StyledLine(f"  this scan has no difference with the id {name}; see HISTORY", "warn")


def _format_heading(details: ResourceDetails, resource: ResourceResult | None) -> Iterator[StyledLine]:
    subject = details.logical_id
    identifiers = {}
    if resource:
        subject = format_resource(resource)
        identifiers = {
            "construct": resource.construct_path,
            "physical id": resource.physical_id,
            "console": resource.console_url,
        }
    identifiers["report"] = details.report_url

    report = details.report
    place = report.ref.region
    if report.account:
        place += f", account {report.account}"
    yield StyledLine(escape_controls(f"{subject} in {report.ref.name} ({place})"), "title")
    for label, value in identifiers.items():
        if value:
            yield StyledLine(f"  {label}: {escape_controls(value)}", "dim")


def _format_authors(details: ResourceDetails) -> Iterator[str]:
    authors = {
        item.path: (item.attribution.who, "") for item in details.tracked if item.attribution.who
    } | dict(details.authors)
    for path, (actor, error) in authors.items():
        prefix = ""
        if path and len(authors) > 1:
            prefix = f"{path}: "
        if actor:
            yield prefix + actor.description
            yield f"  {actor.url}"
        else:
            yield prefix + (error or _NO_EVENT)


def _format_rules(stack: str, findings: Sequence[Finding]) -> Iterator[str]:
    if findings:
        yield "# If another tool makes a change, add its rule to ignore.toml (docs/guides/ignore-rules.md)."
    for finding in findings[:_MAX_RULES]:
        yield from format_ignore_rule(stack, finding)
    if omitted := findings[_MAX_RULES:]:
        yield f"# {len(omitted):,} more findings; use * in a path to match many."


def _format_status(finding: TrackedFinding, history: FindingHistory) -> str:
    """Format a status such as `persisting since ..., first seen ..., seen 6 times, last alerted ...`."""
    sent = history.sent.alerts.get(finding.revisions.id)
    if sent:
        alerted = f"last alerted {sent.at}"
    else:
        alerted = "not alerted yet"
    text = (
        f"{finding.state.value} since {finding.timeline.since}, first seen {finding.timeline.first_seen}, "
        f"seen {format_count(finding.timeline.count, 'time')}, {alerted}"
    )
    if finding.end_reason:
        text += f"; {finding.end_reason}"
    return escape_controls(text)
