"""JUnit XML output with one test suite per stack and one test case per resource.

Drift is a failure, and an uncompared resource is an error.
"""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from driftwarden.report.formats.rows import Row, Scan
from driftwarden.wording.moments import timestamp
from driftwarden.wording.plain_text import escape_controls

_SKIPPED: Final = {
    "notSupported": "unsupported resource type",
    "skipped": "this type has no properties to compare",
}
# If a resource is in several groups, the last one wins.
_GROUPS: Final = (
    *("clean", "skipped", "notSupported", "ignored", "drifted", "deleted", "appeared", "notCompared"),
)


def written(scans: Sequence[Scan]) -> bytes:
    """Render the XML document. Ignored and unsupported resources are marked as skipped."""
    root = ET.Element("testsuites", name="driftwarden")
    for scan in scans:
        _suite(root, scan)
    ET.indent(root)
    xml: bytes = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return xml + b"\n"


def _suite(root: ET.Element, scan: Scan) -> None:
    suite = ET.SubElement(
        root, "testsuite", name=_text(f"{scan.name} ({scan.region})"), timestamp=timestamp(scan.finished)[:-1]
    )
    findings: dict[str, list[Row]] = {}
    for row in scan.rows:
        findings.setdefault(row.logical_id, []).append(row)
    outcomes = _outcomes(scan.stack)
    counts = {"tests": 0, "failures": 0, "errors": 0, "skipped": 0}
    for (logical_id, kind), outcome in outcomes.items():
        case = ET.SubElement(suite, "testcase", classname=_text(kind or "unknown"), name=_text(logical_id))
        counts["tests"] += 1
        if rows := findings.get(logical_id):
            counts["failures"] += 1
            _failure(case, rows)
        elif outcome.startswith("notCompared"):
            counts["errors"] += 1
            ET.SubElement(case, "error", type="notCompared", message=outcome.partition(":")[2])
        elif outcome in (*_SKIPPED, "ignored"):
            counts["skipped"] += 1
            ET.SubElement(case, "skipped", message=_SKIPPED.get(outcome, "accepted by an ignore rule"))
    for name, number in counts.items():
        suite.set(name, str(number))


def _failure(case: ET.Element, rows: Sequence[Row]) -> None:
    worst = rows[0]
    why = f"{worst.severity.value}: {worst.title}"
    failure = ET.SubElement(case, "failure", type=worst.severity.value, message=_text(why))
    failure.text = "\n".join(_lines(rows))


def _lines(rows: Sequence[Row]) -> Iterator[str]:
    for row in rows:
        difference = f": {row.difference}" if row.difference else ""
        yield _text(f"[{row.severity.value}] {row.title}{difference}")
        if row.reason:
            yield _text(f"    {row.reason} [{', '.join((row.rule, *row.controls))}]")


def _outcomes(stack: Mapping[str, Any]) -> dict[tuple[str, str], str]:
    """Map each `(logical id, type)` to its report group."""
    found: dict[tuple[str, str], str] = {}
    for group in _GROUPS:
        for entry in stack.get(group, []):
            told = f"{group}:{entry['cause']}" if group == "notCompared" else group
            found[entry["logicalId"], entry["type"]] = told
    return dict(sorted(found.items()))


def _text(text: str) -> str:
    """Escape control characters, which XML 1.0 cannot represent."""
    return escape_controls(text)
