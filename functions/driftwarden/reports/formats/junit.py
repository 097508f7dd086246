"""JUnit XML output with one test suite per stack and one test case per resource.

Drift is a failure, and a gap that the user can clear is an error. A case with other gaps is skipped.
"""

import xml.etree.ElementTree as ET
from collections.abc import Iterator, Sequence
from typing import Final

from driftwarden.core.exit_codes import is_incomplete
from driftwarden.core.findings import Finding, ResourceResult
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.grouping import group_by
from driftwarden.core.model import Outcome
from driftwarden.reports.document import ScanReport
from driftwarden.reports.text import format_entry
from driftwarden.wording.description import FindingView, describe_edits
from driftwarden.wording.display import (
    IDENTIFIER_LABELS,
    format_gap,
    format_suppressed,
    format_title,
    get_identifiers,
    list_quiet_gaps,
    sort_findings,
    sort_suppressed,
)

_SKIP_MESSAGES: Final = {
    Outcome.NOT_SUPPORTED: "unsupported resource type",
    Outcome.SKIPPED: "this type has no properties to compare",
}


def render(scans: Sequence[ScanReport]) -> bytes:
    """Render the XML document. Unsupported resources and those with only suppressed findings are skipped."""
    root = ET.Element("testsuites", name="driftwarden")
    for scan in scans:
        _add_suite(root, scan)
    ET.indent(root)
    xml: bytes = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return xml + b"\n"


def _add_suite(root: ET.Element, scan: ScanReport) -> None:
    suite = ET.SubElement(
        root,
        "testsuite",
        name=escape_controls(f"{scan.stack} ({scan.region})"),
        timestamp=format_timestamp(scan.finished_at)[:-1],
    )
    ET.SubElement(ET.SubElement(suite, "properties"), "property", name="source", value=scan.source.value)
    findings = group_by(scan.findings, lambda finding: finding.logical_id)
    for resource in sorted(scan.resources, key=lambda resource: resource.logical_id):
        _add_case(suite, resource, findings.get(resource.logical_id, []))

    counted_tags = {"tests": "testcase", "failures": "failure", "errors": "error", "skipped": "skipped"}
    for name, tag in counted_tags.items():
        suite.set(name, str(len(suite.findall(f".//{tag}"))))


def _add_case(suite: ET.Element, resource: ResourceResult, findings: Sequence[Finding]) -> None:
    case = ET.SubElement(
        suite,
        "testcase",
        classname=escape_controls(resource.resource_type or "unknown"),
        name=escape_controls(resource.logical_id),
    )
    if failures := sort_findings(findings):
        level = failures[0].severity.level.value
        failure = ET.SubElement(case, "failure", type=level, message=f"{level}: {format_title(failures[0])}")
        # XML 1.0 cannot represent control characters.
        failure.text = "\n".join(map(escape_controls, _format_lines(resource, failures)))
    elif resource.cause and is_incomplete(resource):
        ET.SubElement(case, "error", type="notCompared", message=resource.cause.value)
    elif findings or resource.outcome in _SKIP_MESSAGES:
        message = _SKIP_MESSAGES.get(resource.outcome, "findings are suppressed")
        ET.SubElement(case, "skipped", message=escape_controls(resource.reason) or message)
    elif resource.cause or resource.gaps:
        ET.SubElement(case, "skipped", message="not fully compared")

    notes = [format_suppressed(finding) for finding in sort_suppressed(findings)]
    notes += [format_gap(resource, gap) for gap in list_quiet_gaps(resource)]
    if notes:
        ET.SubElement(case, "system-out").text = "\n".join(notes)


def _format_lines(resource: ResourceResult, findings: Sequence[Finding]) -> Iterator[str]:
    yield from (f"{IDENTIFIER_LABELS[name]}: {value}" for name, value in get_identifiers(resource).items())
    for entry in describe_edits(map(FindingView.from_finding, findings)):
        yield from (line.text for line in format_entry(entry, verbose=True))
