"""OASIS SARIF 2.1.0 output, within the limits of GitHub code scanning."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.reports.document import ScanReport
from driftwarden.version import __version__
from driftwarden.wording.display import (
    format_description,
    format_gap,
    format_suppressed,
    list_unsupported,
    list_warnings,
    sort_findings,
    sort_gaps,
    sort_suppressed,
)

SCHEMA: Final = "https://json.schemastore.org/sarif-2.1.0.json"
MAX_RESULTS: Final = 25_000
"""GitHub's limit per run."""

# Braces form placeholders and brackets form links (SARIF 2.1.0, sections 3.11.5 and 3.11.6).
_MESSAGE_ESCAPES: Final = str.maketrans({"\\": "\\\\", "[": "\\[", "]": "\\]", "{": "{{", "}": "}}"})
_LEVELS: Final[Mapping[SeverityLevel, str]] = {
    SeverityLevel.CRITICAL: "error",
    SeverityLevel.HIGH: "error",
    SeverityLevel.MEDIUM: "warning",
    SeverityLevel.LOW: "note",
}
_SCORES: Final[Mapping[SeverityLevel, str]] = {
    SeverityLevel.CRITICAL: "9.5",
    SeverityLevel.HIGH: "8.0",
    SeverityLevel.MEDIUM: "5.5",
    SeverityLevel.LOW: "2.0",
}


def render(scans: Sequence[ScanReport]) -> bytes:
    """Render all stacks as one SARIF run. Suppressed findings and gaps become tool notifications."""
    findings = sorted(
        ((scan, finding) for scan in scans for finding in sort_findings(scan.findings)),
        key=lambda pair: pair[1].severity.level.rank,
    )
    included = findings[:MAX_RESULTS]
    notes = [note for scan in scans for note in _build_notifications(scan)]
    if len(findings) > len(included):
        notes.insert(
            0, _build_notification(f"{len(findings) - len(included):,} lower-severity findings are omitted")
        )
    run = {
        "tool": {
            "driver": {
                "name": "driftwarden",
                "semanticVersion": __version__,
                "rules": _build_rules([finding for _, finding in included]),
            }
        },
        "automationDetails": {"id": "driftwarden/"},
        "invocations": [{"executionSuccessful": True, "toolExecutionNotifications": notes}],
        "results": [_build_result(scan, finding) for scan, finding in included],
        "columnKind": "unicodeCodePoints",
    }
    return dumps({"$schema": SCHEMA, "version": "2.1.0", "runs": [run]}, indent=True) + b"\n"


def _build_rules(findings: Sequence[Finding]) -> list[dict[str, Any]]:
    """Describe each matched rule by its most severe finding. `findings` must be sorted by severity."""
    first: dict[str, Finding] = {}
    for finding in findings:
        first.setdefault(finding.severity.rule, finding)
    return [_build_rule(first[rule].severity) for rule in sorted(first)]


def _build_rule(severity: Severity) -> dict[str, Any]:
    return {
        "id": severity.rule,
        "shortDescription": _build_message(severity.reason),
        "defaultConfiguration": {"level": _LEVELS[severity.level]},
        "properties": {
            "security-severity": _SCORES[severity.level],
            "tags": ["security", "drift", *severity.controls][:20],
        },
    }


def _build_result(scan: ScanReport, finding: Finding) -> dict[str, Any]:
    uri = f"{scan.stack}/{scan.region}"
    if scan.state and scan.state.key:
        uri = scan.state.key
    return {
        "ruleId": finding.severity.rule,
        "level": _LEVELS[finding.severity.level],
        "message": _build_message(format_description(scan.stack_id.ref, finding)),
        "locations": [
            {
                "physicalLocation": {
                    "artifactLocation": {"uri": quote(uri)},
                    "region": {"startLine": 1},
                },
                "logicalLocations": [
                    {
                        "name": shorten(finding.logical_id, 255),
                        "fullyQualifiedName": shorten(f"{scan.stack}/{finding.logical_id}", 512),
                        "kind": "resource",
                    }
                ],
            }
        ],
        "partialFingerprints": {"findingKey/v1": scan.get_key(finding)},
        "properties": {
            "security-severity": _SCORES[finding.severity.level],
            "severity": finding.severity.level.value,
            "type": finding.resource_type,
            "path": format_path(finding.path),
            "kind": finding.kind,
            "findingId": finding.id,
            "stackSource": scan.source,
            **scan.get_identifiers(finding),
        },
    }


def _build_notifications(scan: ScanReport) -> Iterator[dict[str, Any]]:
    # As results, GitHub would show these as open alerts: it ignores `suppressions`.
    notes = list(map(format_suppressed, sort_suppressed(scan.findings)))
    notes += (
        f"not compared: {format_gap(resource, gap)}"
        for resource, gap in sort_gaps(scan.resources)
        if resource.gaps
    )
    warnings = [
        f"{r.logical_id} ({r.resource_type}) was not fully compared: {r.cause}" for r in scan.uncompared
    ]
    warnings += list_warnings(scan.warnings, scan.resources) + list_unsupported(scan.resources)
    for level, texts in (("note", notes), ("warning", warnings)):
        yield from (_build_notification(f"{scan.stack} ({scan.region}): {text}", level) for text in texts)


def _build_notification(text: str, level: str = "warning") -> dict[str, Any]:
    return {"level": level, "message": _build_message(text)}


def _build_message(text: str) -> dict[str, str]:
    return {"text": shorten(text, 1000).translate(_MESSAGE_ESCAPES)}
