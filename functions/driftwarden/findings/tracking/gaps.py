"""Decides whether an incomplete scan is news.

One finding stands for all gaps of a stack that the user can clear. A finding alerts again when its hash
changes, so this one gets a new hash only if a gap is added. For example, a denied read of a bucket's policy
is news even if the read of its analytics was denied before.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from driftwarden.core.exit_codes import is_incomplete
from driftwarden.core.findings import ResourceResult
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.value_hashes import hash_shown_value
from driftwarden.reports.document import ScanReport

_HASH_LENGTH: Final = 12
_WHOLE_RESOURCE: Final = ()


def hash_gaps(resources: Iterable[ResourceResult]) -> tuple[str, ...]:
    """Return a hash for each path, or whole resource, that makes a scan incomplete."""
    hashes = set()
    for resource in filter(is_incomplete, resources):
        paths = [gap.path for gap in resource.gaps if gap.fixable and not gap.acknowledged_by]
        for path in paths or [_WHOLE_RESOURCE]:
            hashes.add(hash_shown_value([resource.logical_id, *path])[:_HASH_LENGTH])
    return tuple(sorted(hashes))


def follow_gaps(
    previous: TrackedFinding | None, found: TrackedFinding, document: ScanReport
) -> TrackedFinding | None:
    """Return the finding of an incomplete scan, with a new hash only if it has a new gap.

    Args:
        previous: The same finding in the history.
        found: The finding as this scan reports it.
        document: The scan's report.

    Returns:
        None if a partial scan adds nothing to the open finding.
    """
    if previous is None or not previous.is_open:
        return found
    has_new_gap = not set(found.value.gaps).issubset(previous.value.gaps)
    if document.is_partial:
        if not has_new_gap:
            return None
        # A partial scan cannot show that the gaps of other resources have closed, so they are kept.
        all_gaps = tuple(sorted({*previous.value.gaps, *found.value.gaps}))
        found = replace(found, value=replace(found.value, gaps=all_gaps))

    # Alerts describe the last confirmed value, so keeping its hash prevents another alert.
    confirmed = previous.revisions.current
    if confirmed is None:
        return found
    if not has_new_gap:
        return replace(found, live_hash=confirmed.live_hash)
    if document.during_deployment:
        # The new gaps may end with the deploy, so the next scan compares with the earlier ones.
        value = replace(found.value, gaps=previous.value.gaps)
        return replace(found, live_hash=hash_shown_value(found.value.gaps), value=value)
    # The earlier hash is included, so that a gap which was cleared is news when it returns.
    return replace(found, live_hash=hash_shown_value([confirmed.live_hash, found.value.gaps]))
