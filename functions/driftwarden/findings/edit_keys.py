"""Decides which findings of a resource one API request caused, even before CloudTrail shows that request.

For example, a replaced route has one finding for the old target and another for the new target. A route has
only one target, so neither can be reverted alone. A security group rule that was edited in place has a
finding for its old values and another for its new values, and both have the rule's id.
"""

from collections.abc import Iterator, Mapping, Sequence

from driftwarden.core.findings import Finding
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.resources.registry import get_declaration
from driftwarden.wording.description import FindingView


def identify_requests(
    views: Sequence[FindingView], findings: Mapping[str, Finding], tracked: Mapping[str, TrackedFinding]
) -> dict[str, str]:
    """Return a key for each finding by its id. Those of one request have the same key."""
    keys = {view.id: view.request_id or view.id for view in views}
    with_id = [view for view in views if view.id in tracked and tracked[view.id].attribution.element_id]
    for same_rule in group_by(with_id, lambda view: _identify_edit(tracked[view.id])).values():
        # Its author may have edited it twice. The request that set the live values then counts.
        same_rule.sort(key=lambda view: findings[view.id].live is ABSENT)
        keys |= dict.fromkeys((view.id for view in same_rule), keys[same_rule[0].id])
    unattributed = [findings[view.id] for view in views if not view.request_id]
    for own in group_by(unattributed, lambda finding: finding.logical_id).values():
        for missing, added in _iter_displaced(own):
            keys[missing.id] = keys[added.id]
    return keys


def _identify_edit(finding: TrackedFinding) -> tuple[str, frozenset[str]]:
    author = finding.attribution.author
    writers = author.writers if author else ()
    return finding.attribution.element_id, frozenset(writer.key for writer in writers)


def _iter_displaced(findings: Sequence[Finding]) -> Iterator[tuple[Finding, Finding]]:
    """Yield each missing value with an added one, if AWS does not allow the two together."""
    declaration = get_declaration(findings[0].resource_type)
    if declaration is None:
        return
    by_path = {".".join(map(str, finding.path)): finding for finding in findings}
    for dependency in declaration.dependencies:
        if not dependency.is_exclusion:
            continue
        added = [item for item in map(by_path.get, dependency.paths) if item and item.expected is ABSENT]
        for missing in map(by_path.get, dependency.on):
            if added and missing and missing.live is ABSENT:
                yield missing, added[0]
