"""Serializes a stack's results for `drift --json`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from driftwarden.exit_status import uncompared_cause
from driftwarden.model import ABSENT, Change, Finding, Level, Outcome, Path, Severity, StackReport
from driftwarden.wording.paths import dotted
from driftwarden.wording.plain_json import plain


def stack_object(report: StackReport) -> dict[str, Any]:
    """Build the JSON object that `--json` prints for one stack.

    Returns:
        A dict in the shape of `StackObject`. `masked`, `partlyCompared`, `appeared`, `recalled`, `ignored`,
        `severities` and `warnings` are omitted when empty.
    """
    groups: dict[str, list[dict[str, Any]]] = {
        "drifted": [
            {
                **_head(finding),
                "referencesUnresolved": finding.references_unresolved,
                "changes": _changes(finding.changes),
            }
            for finding in _of(report, Outcome.DRIFTED)
        ],
        "deleted": [_head(finding) for finding in _of(report, Outcome.DELETED)],
        "clean": [
            {**_head(finding), "referencesUnresolved": finding.references_unresolved}
            for finding in _of(report, Outcome.CLEAN)
        ],
        "notSupported": [_head(finding) for finding in _of(report, Outcome.NOT_SUPPORTED)],
        "skipped": [_head(finding) for finding in _of(report, Outcome.SKIPPED)],
        "notCompared": _not_compared(report),
    }
    account = {"account": report.account} if report.account else {}
    return {
        "stack": report.ref.name,
        "region": report.ref.region,
        **account,
        **groups,
        **_optional_groups(report),
    }


def _of(report: StackReport, outcome: Outcome) -> Iterable[Finding]:
    return (finding for finding in report.findings if finding.outcome is outcome)


def _head(finding: Finding) -> dict[str, Any]:
    return {"logicalId": plain(finding.logical_id), "type": plain(finding.resource_type)}


def _not_compared(report: StackReport) -> list[dict[str, Any]]:
    return [
        {**_head(finding), "referencesUnresolved": finding.references_unresolved, "cause": cause.value}
        for finding in report.findings
        if (cause := uncompared_cause(finding)) is not None
    ]


def _optional_groups(report: StackReport) -> dict[str, Any]:
    groups: dict[str, list[Any]] = {
        "masked": [
            {**_head(finding), "paths": [plain(dotted(path)) for path in finding.masked]}
            for finding in report.findings
            if finding.masked
        ],
        "partlyCompared": [
            {
                **_head(finding),
                "paths": [
                    {"path": plain(dotted(each.path)), "reason": each.reason} for each in finding.unanswered
                ],
            }
            for finding in report.findings
            if finding.unanswered
        ],
        "appeared": [
            {**_head(finding), "changes": _changes(finding.appeared)}
            for finding in report.findings
            if finding.appeared
        ],
        "recalled": [
            {
                **_head(finding),
                "paths": [
                    {"path": plain(dotted(each.path)), "since": each.since} for each in finding.recalled
                ],
            }
            for finding in report.findings
            if finding.recalled
        ],
        "ignored": [
            {
                **_head(finding),
                "changes": [
                    {**plain_change(ignored.change), "reason": plain(ignored.reason)}
                    for ignored in finding.ignored
                ],
            }
            for finding in report.findings
            if finding.ignored
        ],
        "severities": _severities(report),
        "warnings": [plain(warning) for warning in (*report.warnings, *_reasons(report))],
    }
    return {name: entries for name, entries in groups.items() if entries}


def _severities(report: StackReport) -> list[dict[str, Any]]:
    """List changes and deletions by severity, then uncompared resources by potential severity."""
    entries = [
        {**_head(finding), **_judgement(path, severity)}
        for finding in report.findings
        for path, severity in (
            ((), finding.deletion),
            *((change.path, change.severity) for change in (*finding.changes, *finding.appeared)),
        )
        if severity is not None
    ]
    hidden = [
        {**_head(finding), "mayHide": finding.may_hide.value}
        for finding in sorted(report.findings, key=lambda f: f.may_hide.rank if f.may_hide else 0)
        if finding.may_hide is not None
    ]
    return [*sorted(entries, key=lambda entry: Level(entry["level"]).rank), *hidden]


def _judgement(path: Path, severity: Severity) -> dict[str, Any]:
    return {
        **({"path": plain(dotted(path))} if path else {}),
        "level": severity.level.value,
        "reason": plain(severity.reason),
        "rule": severity.rule,
        **({"controls": [*severity.controls]} if severity.controls else {}),
    }


def _reasons(report: StackReport) -> Iterable[str]:
    return (
        f"{finding.logical_id} ({finding.resource_type}): {finding.reason}"
        for finding in report.findings
        if finding.reason and uncompared_cause(finding) is not None
    )


def _changes(changes: Iterable[Change]) -> list[dict[str, Any]]:
    return [plain_change(change) for change in changes]


def plain_change(change: Change) -> dict[str, Any]:
    """Convert a change to `{path, stateValue, awsValue}`, omitting an absent side."""
    entry = {"path": plain(dotted(change.path))}
    if change.state is not ABSENT:
        entry["stateValue"] = plain(change.state)
    if change.aws is not ABSENT:
        entry["awsValue"] = plain(change.aws)
    return entry
