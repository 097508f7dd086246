"""Converts what the commands know about a finding to the input of `wording/description.py`."""

from dataclasses import replace
from datetime import datetime

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.findings.model.author import Author
from driftwarden.findings.model.finding import EVENT_HISTORY_LAG, TrackedFinding
from driftwarden.wording.description import FindingView, to_sentence


def convert_tracked(finding_id: str, tracked: TrackedFinding, reported: Finding | None = None) -> FindingView:
    """Convert a finding of a history. It has values only with `reported`, the same finding in a report."""
    if reported:
        details = replace(FindingView.from_finding(reported), resource=tracked.resource_name)
    else:
        details = tracked.to_details(finding_id)
    return add_history(details, tracked)


def add_history(details: FindingView, tracked: TrackedFinding) -> FindingView:
    """Add the time and the author from the history, which may be newer than the report."""
    if tracked.scan_problem:  # A failed or incomplete scan has no author.
        return details
    return _add_notes(details.with_status(tracked.status), tracked.attribution.author)


def add_lookup(details: FindingView, author: Author, now: datetime) -> FindingView:
    """Add the result of a lookup that a command made at `now`."""
    is_recent = author.query is not None and not has_elapsed(author.query.seen_at, now, EVENT_HISTORY_LAG)
    details = replace(
        details,
        who=author.who,
        earlier_writers=author.earlier_writers,
        missing_author=author.explain_missing(is_recent=is_recent),
    )
    return _add_notes(details, author)


def _add_notes(details: FindingView, author: Author | None) -> FindingView:
    if author and author.confirmed_role:
        return replace(
            details,
            notes=[*details.notes, f"CloudTrail attributes this change solely to role {author.role}."],
        )
    if author and author.who and author.lookup_error:
        return replace(details, notes=[*details.notes, to_sentence(author.doubt)])
    return details
