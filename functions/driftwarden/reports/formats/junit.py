"""JUnit XML output with one test suite per stack and one test case per resource.

Drift is a failure, and an uncompared resource is an error.
"""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.reports.formats.rows import FindingRow, ReportView

_SKIP_MESSAGES: Final = {
    "notSupported": "unsupported resource type",
    "skipped": "this type has no properties to compare",
}
# If a resource is in several groups, the last one wins.
_GROUPS: Final = (
    *("clean", "skipped", "notSupported", "ignored", "drifted", "deleted", "appeared", "notCompared"),
)


def render(scans: Sequence[ReportView]) -> bytes:
    """Render the XML document. Ignored and unsupported resources are marked as skipped."""
    root = ET.Element("testsuites", name="driftwarden")
    for scan in scans:
        _add_suite(root, scan)
    ET.indent(root)
    xml: bytes = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return xml + b"\n"


def _add_suite(root: ET.Element, scan: ReportView) -> None:
    suite = ET.SubElement(
        root,
        "testsuite",
        name=_escape(f"{scan.name} ({scan.region})"),
        timestamp=format_timestamp(scan.finished)[:-1],
    )
    findings: dict[str, list[FindingRow]] = {}
    for row in scan.rows:
        findings.setdefault(row.logical_id, []).append(row)
    outcomes = _collect_outcomes(scan.stack)
    counts = {"tests": 0, "failures": 0, "errors": 0, "skipped": 0}
    for (logical_id, kind), outcome in outcomes.items():
        case = ET.SubElement(
            suite, "testcase", classname=_escape(kind or "unknown"), name=_escape(logical_id)
        )
        counts["tests"] += 1
        if rows := findings.get(logical_id):
            counts["failures"] += 1
            _add_failure(case, rows)
        elif outcome.startswith("notCompared"):
            counts["errors"] += 1
            ET.SubElement(case, "error", type="notCompared", message=outcome.partition(":")[2])
        elif outcome in (*_SKIP_MESSAGES, "ignored"):
            counts["skipped"] += 1
            ET.SubElement(case, "skipped", message=_SKIP_MESSAGES.get(outcome, "accepted by an ignore rule"))
    for name, number in counts.items():
        suite.set(name, str(number))


def _add_failure(case: ET.Element, rows: Sequence[FindingRow]) -> None:
    worst = rows[0]
    message = f"{worst.severity.value}: {worst.title}"
    failure = ET.SubElement(case, "failure", type=worst.severity.value, message=_escape(message))
    failure.text = "\n".join(_format_lines(rows))


def _format_lines(rows: Sequence[FindingRow]) -> Iterator[str]:
    if rows[0].physical_id:
        yield _escape(f"Physical id: {rows[0].physical_id}")
    for row in rows:
        difference = f": {row.difference}" if row.difference else ""
        yield _escape(f"[{row.severity.value}] {row.title}{difference}")
        if row.reason:
            yield _escape(f"    {row.reason} [{', '.join((row.rule, *row.controls))}]")


def _collect_outcomes(stack: Mapping[str, Any]) -> dict[tuple[str, str], str]:
    """Map each `(logical id, type)` to its report group."""
    outcomes: dict[tuple[str, str], str] = {}
    for group in _GROUPS:
        for entry in stack.get(group, []):
            outcome = f"{group}:{entry['cause']}" if group == "notCompared" else group
            outcomes[entry["logicalId"], entry["type"]] = outcome
    return dict(sorted(outcomes.items()))


def _escape(text: str) -> str:
    """Escape control characters, which XML 1.0 cannot represent."""
    return escape_controls(text)
