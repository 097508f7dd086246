"""Find who made each edit: from the scanner's finding history if it knows, and otherwise in CloudTrail."""

from __future__ import annotations

from collections.abc import Sequence

from driftwarden.cli.session import CommandSession
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import StackState
from driftwarden.findings.edits import Author
from driftwarden.findings.history import FindingHistory
from driftwarden.reports.display import sort_findings
from driftwarden.scan.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.scan.cloudtrail.event_history import EventHistory


def find_authors(
    session: CommandSession,
    state: StackState,
    findings: Sequence[Finding],
    events: EventHistory,
    history: FindingHistory | None,
) -> dict[str, Author]:
    """Return the author of each finding, by path. Requests are limited, so the most severe come first."""
    finder = AuthorFinder(
        state=state,
        events=events,
        history=history or FindingHistory(stack=state.ref.name, region=state.ref.region),
        redact=session.redactor.sanitize_text,
    )
    return {format_path(finding.path): finder.find(finding) for finding in sort_findings(findings)}
