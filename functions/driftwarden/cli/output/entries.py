"""Converts what the commands know about a finding to the input of `reports/description.py`."""

from __future__ import annotations

from dataclasses import replace

from driftwarden.core.findings import Finding
from driftwarden.core.model import Severity
from driftwarden.findings.model.edits import Author
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.reports.description import FindingDetails, to_sentence


def convert_tracked(
    finding_id: str, tracked: TrackedFinding, reported: Finding | None = None
) -> FindingDetails:
    """Convert a finding of a history. It has values only with `reported`, the same finding in a report."""
    resource = tracked.resource_name
    if reported:
        details = replace(FindingDetails.from_finding(reported), resource=resource)
    else:
        severity = Severity(
            level=tracked.level, rule=tracked.assessment.rule, reason=tracked.assessment.reason
        )
        details = FindingDetails(
            id=finding_id,
            resource=resource,
            path=tracked.path,
            severity=severity,
            summary=tracked.description,
        )
    return add_author(details, tracked.attribution.author)


def add_author(details: FindingDetails, author: Author | None) -> FindingDetails:
    """Add the result of a lookup, which may be newer than the report's. It says why an author is unknown."""
    if author is None:
        return details
    notes = list(details.notes)
    if author.confirmed_role:
        notes.append(f"Role {author.role} is the confirmed author.")
    elif author.who and author.lookup_error:
        notes.append(to_sentence(author.doubt))
    elif not author.who:
        notes.append(f"The author is {replace(author, identities=()).description}.")
    return replace(details, who=author.who, earlier_writers=author.earlier_writers, seen_at="", notes=notes)
