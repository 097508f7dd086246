"""Finds who removed grants from a policy, when a revert is planned.

The history has the author of each value of a finding, but not which grants that value lacked. The author's
request shows that. So the search goes back, one record for each value, until a request still has the grant.
"""

from collections.abc import Collection

from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder, is_write_of
from driftwarden.cloudtrail.event_history import EventHistoryError
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.timestamps import shift_timestamp
from driftwarden.findings.model.author import Author, Writer
from driftwarden.findings.tracking.value_parts import hash_statements, select_shown_parts


def find_removers(
    finder: AuthorFinder, finding: Finding, lost: Collection[str]
) -> dict[str, tuple[Writer, ...]]:
    """Return everyone who may have removed each of these `hash_lost_grants`. Unknown ones are left out."""
    removers: dict[str, tuple[Writer, ...]] = {}
    author = live_author = finder.find(finding)
    remaining = set(lost)
    earlier_authors = finder.iter_earlier_authors(finding)
    while remaining:
        earlier = next(earlier_authors, None)
        lacking: set[str] | None = set()
        if earlier:
            lacking = _read_lacking(finder, finding, earlier, remaining)
        if lacking is None:
            break
        removed = remaining - lacking
        if removed and author is live_author and len(author.identities) > 1:
            removers |= _index_contributors(finder.find_parts(finding, removed))
        elif _is_known(author):
            removers |= dict.fromkeys(removed, author.identities)
        author = earlier or author
        remaining = lacking
    return removers


def _is_known(author: Author) -> bool:
    return author.who is not None and author.who.certainty != "resource only"


def _read_lacking(
    finder: AuthorFinder, finding: Finding, author: Author, parts: Collection[str]
) -> set[str] | None:
    """Return the parts that an earlier value already lacked, or None if CloudTrail does not show it."""
    if not _is_known(author):
        return None
    writer = author.writers[0]
    try:
        window = (writer.time, shift_timestamp(writer.time))
        trail_records, _ = finder.events.list_writes(finding.resource_type, finder.state.ref.region, window)
    except EventHistoryError, ValueError:  # The time can be missing or masked.
        return None
    requests = [item.get("requestParameters") for item in trail_records if is_write_of(writer, item)]
    return select_shown_parts(hash_statements(requests), parts)


def _index_contributors(author: Author) -> dict[str, tuple[Writer, ...]]:
    certain: dict[str, tuple[Writer, ...]] = {}
    uncertain: set[str] = set()
    for item in author.contributions:
        if item.writer and item.writer.certainty != "resource only" and not author.has_gaps:
            certain |= {part: (*certain.get(part, ()), item.writer) for part in item.parts}
        else:
            uncertain.update(item.parts)
    return {part: writers for part, writers in certain.items() if part not in uncertain}
