"""Decides whether an incomplete scan needs another alert.

A "gap" is a value or resource that a scan could not compare. One finding stands for all gaps of a stack that
the user can fix, such as denied reads. A finding alerts again when its hash changes, so this finding gets a
new hash only if a gap is added. For example, a denied read of a bucket's policy alerts even if the read of
its analytics was denied before. Fixing one of the two does not alert.

A stack's "own" gap is one that no fault of many stacks explains. A gap that remains after such a fault has
cleared alerts too, because an intruder may have locked the scanner out in the meantime.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from driftwarden.core.exit_codes import list_open_gaps
from driftwarden.core.findings import Gap, ResourceResult
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.parts import ValueDetails
from driftwarden.findings.model.value_hashes import hash_shown_value
from driftwarden.reports.document import ScanReport

_HASH_LENGTH: Final = 12
_MAX_EXAMPLE_LENGTH: Final = 500


def hash_gap(resource: ResourceResult, gap: Gap) -> str:
    """Return a hash that identifies an uncompared path or resource within its stack."""
    return hash_shown_value([resource.logical_id, *gap.path])[:_HASH_LENGTH]


def describe_gaps(resources: Sequence[ResourceResult]) -> ValueDetails:
    """Summarize what an incomplete scan could not compare, for the finding that reports that scan.

    The result has a hash of each uncompared path or resource, the causes that other stacks can share (such as
    a service outage), and an example of a failure that is specific to this stack.
    """
    faults = {
        hash_gap(resource, gap): gap.fault for resource in resources for gap in list_open_gaps(resource)
    }
    return ValueDetails(
        gaps=tuple(sorted(faults)),
        faults=tuple(sorted({fault.name for fault in faults.values() if fault})),
        shared_gaps=tuple(sorted(gap for gap, fault in faults.items() if fault)),
        own_gap_example=_describe_own_gap(resources),
    )


def _describe_own_gap(resources: Sequence[ResourceResult]) -> str:
    reasons = {
        resource.logical_id: gap.reason or resource.reason
        for resource in resources
        for gap in list_open_gaps(resource)
        if not gap.fault
    }
    if not reasons:
        return ""
    first, *others = reasons
    text = shorten_middle(f"{first}: {reasons[first]}", _MAX_EXAMPLE_LENGTH)
    if others:
        text += f" (and {format_count(len(others), 'more resource')})"
    return text


def follow_gaps(
    previous: TrackedFinding | None, found: TrackedFinding, document: ScanReport
) -> TrackedFinding | None:
    """Return the finding about an incomplete scan, so that it alerts again only if it has a new gap.

    A gap is a value or resource that could not be compared. A finding alerts when its `live_hash` changes, so
    the earlier hash is kept unless a gap was added. A gap also counts as new if a failure that many stacks
    share explained it before, but no longer does.

    Args:
        previous: The same finding in the history.
        found: The finding as this scan reports it.
        document: The scan's report.

    Returns:
        None if a partial scan adds nothing to the open finding.
    """
    has_new_own_gap = not _get_own_gaps(found).issubset(_get_own_gaps(previous))
    revision = _find_own_gap_revision(previous, has_new_own_gap=has_new_own_gap)
    found = replace(found, value=replace(found.value, own_gap_revision=revision))
    if previous is None or not previous.is_open:
        return found
    has_new_gap = has_new_own_gap or not set(found.value.gaps).issubset(previous.value.gaps)
    if document.is_partial:
        if not has_new_gap:
            return None
        found = _keep_earlier_gaps(previous, found)

    # Alerts describe the last confirmed value, so keeping its hash prevents another alert.
    confirmed = previous.revisions.current
    if confirmed is None:
        return found
    if not has_new_gap:
        return replace(found, live_hash=confirmed.live_hash)
    if document.during_deploy:
        # The new gaps may disappear when the stack update finishes, so the next scan compares with the
        # earlier gaps.
        value = replace(found.value, gaps=previous.value.gaps, shared_gaps=previous.value.shared_gaps)
        return replace(found, live_hash=hash_shown_value(found.value.gaps), value=value)
    # The earlier hash is included, so that a gap which was fixed alerts again when it returns.
    return replace(found, live_hash=hash_shown_value([confirmed.live_hash, found.value.gaps]))


def _get_own_gaps(finding: TrackedFinding | None) -> set[str]:
    if finding is None or not finding.is_open:
        return set()
    return set(finding.value.gaps).difference(finding.value.shared_gaps)


def _find_own_gap_revision(previous: TrackedFinding | None, *, has_new_own_gap: bool) -> int:
    if previous is None:
        return int(has_new_own_gap)
    if has_new_own_gap:
        return previous.revisions.number + 1
    return previous.value.own_gap_revision


def _keep_earlier_gaps(previous: TrackedFinding, found: TrackedFinding) -> TrackedFinding:
    """Return a partial scan's "incomplete" finding with the earlier uncompared values added to its own.

    A partial scan reads only some resources, so it cannot show that the others have become readable.
    """
    gaps = {*previous.value.gaps, *found.value.gaps}
    value = replace(
        found.value,
        gaps=tuple(sorted(gaps)),
        faults=tuple(sorted({*previous.value.faults, *found.value.faults})),
        shared_gaps=tuple(sorted(gaps - _get_own_gaps(previous) - _get_own_gaps(found))),
        own_gap_example=found.value.own_gap_example or previous.value.own_gap_example,
    )
    return replace(found, value=value)
