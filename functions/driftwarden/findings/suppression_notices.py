"""Builds the notices that an acceptance, a rule or another stack hides a finding, or lowers its severity."""

from __future__ import annotations

from collections.abc import Iterator

from driftwarden.core.findings import Finding, SuppressionKind
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.value_hashes import identify_value
from driftwarden.reports.display import format_difference, format_location, format_suppression
from driftwarden.reports.document import Notice, ScanReport


def iter_suppression_notices(document: ScanReport) -> Iterator[Notice]:
    """Yield the notices about a scan's hidden and lowered findings, including those already sent."""
    for finding in document.findings:
        level = finding.severity.highest_level
        if effect := _describe_suppression(finding, level):
            message = (
                f"A {level} finding on {format_location(finding)} is {effect}: {format_difference(finding)}"
            )
            yield Notice(
                kind="findingHidden",
                message=to_json_value(message.removesuffix(": ")),
                severity=level,
                logical_id=finding.logical_id,
                fingerprint=f"{document.get_key(finding)} {identify_value(finding)}",
            )


def _describe_suppression(finding: Finding, level: SeverityLevel) -> str:
    """Say what hides or lowers a finding whose own severity is `level`, or "" if that needs no notice.

    - An acceptance always needs a notice.
    - Another stack's declaration needs one for a critical finding.
    - An ignore rule or a severity override needs one for a high or critical finding. Exempt are rules for a
      tool's routine changes (`managed_by`), for one role (`author`), and for a named value below critical.
    """
    suppression = finding.suppression
    if suppression and suppression.kind is SuppressionKind.ACCEPTANCE:
        return format_suppression(suppression)  # Unlike a rule, it is not announced when it is written.

    threshold = SeverityLevel.HIGH
    if suppression and suppression.kind is SuppressionKind.OTHER_STACK:
        threshold = SeverityLevel.CRITICAL
    if not level.is_at_least(threshold):
        return ""

    if suppression:
        # The alert about a rule announces the value that it names, but that alert does not page.
        is_announced = suppression.pins_value and level is not SeverityLevel.CRITICAL
        if is_announced or suppression.managed_by or suppression.author:
            return ""
        return format_suppression(suppression)
    if finding.severity.level is level:
        return ""
    return f"lowered to {finding.severity.level} by a severity override"
