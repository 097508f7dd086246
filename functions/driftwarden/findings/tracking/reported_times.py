"""Recovers when findings were found, after their history was lost."""

from contextlib import suppress
from dataclasses import replace

from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.model_copy import copy_with
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.value_hashes import identify_value
from driftwarden.reports.document import ScanReport


def restore_times(history: FindingHistory, report: ScanReport) -> FindingHistory:
    """Take from a report when its findings were found. One that has another value now stays new."""
    reported = {f"{report.get_key(item)} {identify_value(item)}": item.status for item in report.findings}

    def restore(finding: TrackedFinding) -> TrackedFinding:
        if status := reported.get(finding.fingerprint):
            with suppress(ValueError):  # A stored report can have any text.
                first_seen, since = map(parse_timestamp, (status.first_seen, status.since))
                return replace(
                    finding, timeline=replace(finding.timeline, first_seen=first_seen, since=since)
                )
        return finding

    findings = list(map(restore, history.findings))
    return copy_with(history, findings=findings, suppressed=list(map(restore, history.suppressed)))
