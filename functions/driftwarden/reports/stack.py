"""Serializes a stack's results for stored reports and `drift --json`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from driftwarden.core.exit_codes import get_not_compared_cause
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.model import (
    ABSENT,
    Change,
    ChangeKind,
    Finding,
    Outcome,
    Path,
    Severity,
    SeverityLevel,
    StackReport,
)


def build_cli_stack_object(report: StackReport) -> dict[str, Any]:
    """Build the object that `drift --json` prints, which must be safe for scripts written for cdkd.

    Those scripts know neither `deleted` nor `masked`. A deleted resource is therefore repeated in
    `notCompared`, to fail `.drifted == [] and .notCompared == []`, and one with NoEcho values is not `clean`.
    """
    stack = build_stack_object(report)
    deleted = [{**entry, "referencesUnresolved": False, "cause": "deleted"} for entry in stack["deleted"]]
    masked = {entry["logicalId"] for entry in stack.get("masked", ())}
    return stack | {
        "clean": [entry for entry in stack["clean"] if entry["logicalId"] not in masked],
        "notCompared": sorted([*stack["notCompared"], *deleted], key=lambda entry: entry["logicalId"]),
    }


def build_stack_object(report: StackReport) -> dict[str, Any]:
    """Build the JSON object for one stack, from which reports, history and alerts are derived.

    Returns:
        A dict in the shape of `StackObject`. Its optional groups are omitted when empty.
    """
    groups: dict[str, list[dict[str, Any]]] = {
        "drifted": [
            {
                **_build_resource_fields(finding),
                "referencesUnresolved": finding.references_unresolved,
                "changes": _serialize_changes(finding.changes),
            }
            for finding in _filter_by_outcome(report, Outcome.DRIFTED)
        ],
        "deleted": [
            _build_resource_fields(finding) for finding in _filter_by_outcome(report, Outcome.DELETED)
        ],
        "clean": [
            {**_build_resource_fields(finding), "referencesUnresolved": finding.references_unresolved}
            for finding in _filter_by_outcome(report, Outcome.CLEAN)
        ],
        "notSupported": [
            _build_resource_fields(finding) for finding in _filter_by_outcome(report, Outcome.NOT_SUPPORTED)
        ],
        "skipped": [
            _build_resource_fields(finding) for finding in _filter_by_outcome(report, Outcome.SKIPPED)
        ],
        "notCompared": _list_not_compared(report),
    }
    account = {"account": report.account} if report.account else {}
    return {
        "stack": report.ref.name,
        "region": report.ref.region,
        **account,
        **groups,
        **_build_optional_groups(report),
    }


def _filter_by_outcome(report: StackReport, outcome: Outcome) -> Iterable[Finding]:
    return (finding for finding in report.findings if finding.outcome is outcome)


def _build_resource_fields(finding: Finding) -> dict[str, Any]:
    return {"logicalId": to_json_value(finding.logical_id), "type": to_json_value(finding.resource_type)}


def _list_not_compared(report: StackReport) -> list[dict[str, Any]]:
    return [
        {
            **_build_resource_fields(finding),
            "referencesUnresolved": finding.references_unresolved,
            "cause": cause.value,
        }
        for finding in report.findings
        if (cause := get_not_compared_cause(finding)) is not None
    ]


def _build_optional_groups(report: StackReport) -> dict[str, Any]:
    groups: dict[str, list[Any]] = {
        "masked": [
            {
                **_build_resource_fields(finding),
                "paths": [to_json_value(format_path(path)) for path in finding.masked],
            }
            for finding in report.findings
            if finding.masked
        ],
        "partlyCompared": [
            {
                **_build_resource_fields(finding),
                "paths": [
                    {"path": to_json_value(format_path(item.path)), "reason": item.reason}
                    for item in finding.unreturned
                ],
            }
            for finding in report.findings
            if finding.unreturned
        ],
        "templateMismatches": [
            {**_build_resource_fields(finding), "changes": changes}
            for finding in report.findings
            if (changes := _serialize_mismatches(finding))
        ],
        "appeared": [
            {**_build_resource_fields(finding), "changes": _serialize_changes(finding.appeared)}
            for finding in report.findings
            if finding.appeared
        ],
        "changedSinceSnapshot": [
            {
                **_build_resource_fields(finding),
                "paths": [
                    {"path": to_json_value(format_path(item.path)), "since": item.since}
                    | ({"revertible": True} if item.revertible else {})
                    for item in finding.snapshot_changes
                ],
            }
            for finding in report.findings
            if finding.snapshot_changes
        ],
        "ignored": [
            {
                **_build_resource_fields(finding),
                "changes": [
                    {**serialize_change(ignored.change), "reason": to_json_value(ignored.reason)}
                    for ignored in finding.ignored
                ],
            }
            for finding in report.findings
            if finding.ignored
        ],
        "resources": [
            {**_build_resource_fields(finding), "physicalId": to_json_value(finding.physical_id)}
            | ({"consoleUrl": finding.console_url} if finding.console_url else {})
            for finding in report.findings
            if finding.physical_id
        ],
        "severities": _list_severities(report),
        "warnings": [to_json_value(warning) for warning in list_warnings(report)],
    }
    return {name: entries for name, entries in groups.items() if entries}


def _list_severities(report: StackReport) -> list[dict[str, Any]]:
    """List changes and deletions by severity, then uncompared resources by potential severity."""
    entries = [
        {**_build_resource_fields(finding), **_build_severity_fields(path, severity)}
        for finding in report.findings
        for path, severity in (
            ((), finding.deletion),
            *((change.path, change.severity) for change in finding.differences),
        )
        if severity is not None
    ]
    potential = [
        {**_build_resource_fields(finding), "potentialSeverity": finding.potential_severity.value}
        for finding in sorted(
            report.findings, key=lambda f: f.potential_severity.rank if f.potential_severity else 0
        )
        if finding.potential_severity is not None
    ]
    return [*sorted(entries, key=lambda entry: SeverityLevel(entry["level"]).rank), *potential]


def _build_severity_fields(path: Path, severity: Severity) -> dict[str, Any]:
    return {
        **({"path": to_json_value(format_path(path))} if path else {}),
        "level": severity.level.value,
        "reason": to_json_value(severity.reason),
        "rule": severity.rule,
        **({"controls": [*severity.controls]} if severity.controls else {}),
    }


def list_warnings(report: StackReport) -> list[str]:
    """Return the stack's warnings, then the reason for each incomplete comparison."""
    reasons = (
        f"{finding.logical_id} ({finding.resource_type}): {finding.reason}"
        for finding in report.findings
        if finding.reason and get_not_compared_cause(finding) is not None
    )
    return [*report.warnings, *reasons]


def _serialize_mismatches(finding: Finding) -> list[dict[str, Any]]:
    return [
        {**serialize_change(change), "seenAsDrift": change.seen_as_drift}
        for change in finding.differences
        if change.kind is ChangeKind.TEMPLATE_MISMATCH
    ]


def _serialize_changes(changes: Iterable[Change]) -> list[dict[str, Any]]:
    return [serialize_change(change) for change in changes]


def serialize_change(change: Change) -> dict[str, Any]:
    """Convert a change to `{path, stateValue, awsValue}`, omitting an absent side."""
    entry = {"path": to_json_value(format_path(change.path))}
    if change.state is not ABSENT:
        entry["stateValue"] = to_json_value(change.state)
    if change.aws is not ABSENT:
        entry["awsValue"] = to_json_value(change.aws)
    return entry
