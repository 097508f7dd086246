"""Find who made each edit: from the scanner's finding history if it knows, and otherwise in CloudTrail."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime

from driftwarden.cli.session import CommandSession
from driftwarden.core.finding_status import ChangeActor
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.findings.digests import identify_value
from driftwarden.findings.history import FindingHistory
from driftwarden.reports.display import sort_findings
from driftwarden.scan.cloudtrail.attribution.attributor import Attributor


def find_authors(
    session: CommandSession,
    attributor: Attributor,
    findings: Sequence[Finding],
    history: FindingHistory | None,
) -> dict[str, tuple[ChangeActor | None, str]]:
    """Return the author of each finding, if any, and the error of its lookup, by path."""
    redact = session.redactor.sanitize_text
    now = format_timestamp(datetime.now(UTC))
    open_findings = {}
    if history:
        open_findings = {history.get_id(item): item for item in history.open_findings}

    authors: dict[str, tuple[ChangeActor | None, str]] = {}
    for finding in sort_findings(findings):
        path = format_path(finding.path)
        tracked = open_findings.get(finding.id)
        if tracked is None or tracked.digest != identify_value(finding):
            # No scanner has seen this value, so the edit came after its last read.
            last_read = ""
            if history:
                last_read = history.get_read_time(finding.logical_id)
            authors[path] = attributor.find_author(finding, last_read, now, redact)
        elif tracked.attribution.who:
            authors[path] = (tracked.attribution.who, "")
        else:
            authors[path] = attributor.find_author(
                finding, tracked.attribution.edited_after, tracked.timeline.since, redact
            )
    return authors
