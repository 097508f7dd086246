"""OASIS SARIF 2.1.0 output, within the limits of GitHub code scanning."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import SeverityLevel
from driftwarden.reports.formats.rows import FindingRow, ReportView
from driftwarden.version import __version__

SCHEMA: Final = "https://json.schemastore.org/sarif-2.1.0.json"
MAX_RESULTS: Final = 25_000
"""GitHub's limit per run."""

# Braces form placeholders and brackets form links (SARIF 2.1.0, sections 3.11.5 and 3.11.6).
_MESSAGE_ESCAPES: Final = str.maketrans({"\\": "\\\\", "[": "\\[", "]": "\\]", "{": "{{", "}": "}}"})
_DEFAULT_RULE_ID: Final = "unjudged"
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


def render(scans: Sequence[ReportView]) -> bytes:
    """Render all stacks as one SARIF run. Uncompared resources become tool notifications."""
    findings = sorted(
        ((scan, row) for scan in scans for row in scan.rows), key=lambda pair: pair[1].severity.rank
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
                "rules": _build_rules([row for _, row in included]),
            }
        },
        "automationDetails": {"id": "driftwarden/"},
        "invocations": [{"executionSuccessful": True, "toolExecutionNotifications": notes}],
        "results": [_build_result(scan, row) for scan, row in included],
        "columnKind": "unicodeCodePoints",
    }
    return dumps({"$schema": SCHEMA, "version": "2.1.0", "runs": [run]}, indent=True) + b"\n"


def _build_rules(rows: Sequence[FindingRow]) -> list[dict[str, Any]]:
    """Describe each matched rule by its most severe finding. `rows` must be sorted by severity."""
    first: dict[str, FindingRow] = {}
    for row in rows:
        first.setdefault(row.rule or _DEFAULT_RULE_ID, row)
    return [
        {
            "id": rule,
            "shortDescription": _build_message(row.reason or "A live value differs from the recorded one"),
            "defaultConfiguration": {"level": _LEVELS[row.severity]},
            "properties": {
                "security-severity": _SCORES[row.severity],
                "tags": ["security", "drift", *row.controls][:20],
            },
        }
        for rule, row in sorted(first.items())
    ]


def _build_result(scan: ReportView, row: FindingRow) -> dict[str, Any]:
    text = f"{row.title} in stack {row.stack} ({row.region})"
    text += f": {row.difference}" if row.difference else ""
    text += f". {row.reason[:1].upper()}{row.reason[1:]}." if row.reason else "."
    return {
        "ruleId": row.rule or _DEFAULT_RULE_ID,
        "level": _LEVELS[row.severity],
        "message": _build_message(text),
        "locations": [
            {
                "physicalLocation": {
                    "artifactLocation": {"uri": quote(scan.state_key or f"{row.stack}/{row.region}")},
                    "region": {"startLine": 1},
                },
                "logicalLocations": [
                    {
                        "name": shorten(row.logical_id, 255),
                        "fullyQualifiedName": shorten(f"{row.stack}/{row.logical_id}", 512),
                        "kind": "resource",
                    }
                ],
            }
        ],
        "partialFingerprints": {"findingKey/v1": row.key},
        "properties": {
            "security-severity": _SCORES[row.severity],
            "severity": row.severity.value,
            "type": row.resource_type,
            "path": row.path,
            "kind": row.kind,
            **({"physicalId": row.physical_id} if row.physical_id else {}),
            **({"consoleUrl": row.console_url} if row.console_url else {}),
        },
    }


def _build_notifications(scan: ReportView) -> Iterator[dict[str, Any]]:
    for entry in scan.stack["notCompared"]:
        yield _build_notification(
            f"{scan.name} ({scan.region}): {entry['logicalId']} ({entry['type']}) was not fully "
            f"compared: {entry['cause']}"
        )
    yield from (_build_notification(f"{scan.name} ({scan.region}): {text}") for text in scan.reasons)


def _build_notification(text: str) -> dict[str, Any]:
    return {"level": "warning", "message": _build_message(text)}


def _build_message(text: str) -> dict[str, str]:
    return {"text": shorten(text, 1000).translate(_MESSAGE_ESCAPES)}
