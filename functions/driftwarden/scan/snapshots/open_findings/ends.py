"""Names how a finding ended.

Suppose that the template said 30, and someone set 60. The finding is:

- RESOLVED if someone sets 30 again, or the finding no longer applies.
- DECLARED if the value stays 60 and a template now says so.
- OVERWRITTEN if a deploy replaces the 60.

`before` and `now` have hashes of the template, from the finding's last report and from this scan: `declared`
for its path (empty if undeclared), `deployment` for its whole resource, and `attachments` for the resources
that add to it. A finding without a path reports a deleted resource.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from driftwarden.core.evidence import Expectation
from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.model import ABSENT, Outcome
from driftwarden.findings.model import FindingEnd, FindingState, TrackedFinding
from driftwarden.scan.resource.code import CODE_HASH
from driftwarden.scan.snapshots.open_findings.live_values import LiveValue
from driftwarden.scan.snapshots.open_findings.proofs import UnreportedFinding
from driftwarden.scan.snapshots.origin import ChangedValue, DeployEvidence, find_origin

_NOT_DRIFT: Final = FindingEnd(FindingState.RESOLVED, "the value is no longer considered drift")
_RENUMBERED: Final = FindingEnd(FindingState.RESOLVED, "its masked path is now reported under another id")
_DELETED: Final = FindingEnd(FindingState.REMOVED, "the resource was deleted")


def end_unread(finding: TrackedFinding, outcome: Outcome) -> FindingEnd | None:
    """Return the end of a finding whose resource was not read, or None if it stays open.

    A missing resource is clean if CloudFormation tried to delete it (see `scan/snapshots/failed_stacks.py`).
    """
    if outcome is Outcome.CLEAN or (finding.path and outcome is Outcome.DELETED):
        return _DELETED
    return None


def end_without_value(finding: TrackedFinding, before: Expectation, now: Expectation) -> FindingEnd | None:
    """Return the end of a finding that needs no look at its value. Ignore rules apply after this check."""
    if not finding.path:
        return FindingEnd(FindingState.RESOLVED)  # The deleted resource exists again.
    is_undeclared = finding.evidence.from_snapshot or not now.declared
    if is_undeclared and now.ignores_undeclared and not before.ignores_undeclared:
        return FindingEnd(FindingState.IGNORED)
    return None


def find_deploy_evidence(
    before: Expectation, now: Expectation, live: LiveValue, *, is_hidden: bool
) -> DeployEvidence:
    """Return the evidence that a deploy replaced the value of a finding.

    An update can send another hidden value although the template stays the same. It changes a known value
    only if the template changes too.
    """
    is_updated = before.revision != now.revision
    if is_updated and before.declared != now.declared:
        return DeployEvidence.PROPERTY_CHANGED
    if live.path == (CODE_HASH,):
        return DeployEvidence.NONE  # Only a deploy of other code explains other code.
    if is_updated and (is_hidden or before.deployment != now.deployment):
        return DeployEvidence.RESOURCE_UPDATED
    # An attachment writes only its own element. It neither removes an added one nor restores a declared one.
    is_reattached = now.attachments not in ("", before.attachments)
    if is_reattached and live.value is not ABSENT and not now.declared:
        return DeployEvidence.ATTACHMENT_CHANGED
    return DeployEvidence.NONE


def describe_end(case: UnreportedFinding, suppressions: Sequence[Suppression]) -> FindingEnd:
    """Name the end of a finding whose live value is no longer drift.

    If the value stayed, the expectation must have changed. If the value changed, a deploy or a person did it.
    For a masked value we may not know (`is_changed` is None), and a new declaration then counts as DECLARED.
    """
    is_changed = case.live.is_changed
    owner = next((item.by for item in suppressions if item.kind is SuppressionKind.OTHER_STACK), "")
    if case.is_renumbered:
        return _RENUMBERED

    may_be_declared = case.is_redeclared and not is_changed
    if owner and (case.live.is_known_unchanged or may_be_declared):
        return FindingEnd(FindingState.DECLARED, f"{owner} declares the live value", remains_live=True)
    # An unconfirmed finding was seen only during a deploy, so its value can be a step of that deploy.
    if not is_changed and (case.is_redeclared or not case.finding.is_confirmed):
        return FindingEnd(FindingState.DECLARED)
    if case.live.is_known_unchanged:
        return _NOT_DRIFT

    evidence = find_deploy_evidence(case.before, case.now, case.live, is_hidden=False)
    if find_origin(ChangedValue(), evidence).is_deploy:
        return FindingEnd(FindingState.OVERWRITTEN)
    return FindingEnd(FindingState.RESOLVED)
