"""Answers what one scan shows about the findings of a history.

A finding that a scan does not report has not always ended: its resource may have been unreadable. The scan
proves ends in `scan/snapshots/open_findings/`. This module combines those proofs with the scan's gaps, rules
and acceptances.

Terms:
    Gap: A value that was not compared. It is fixable if the user can clear it, such as a denied read.
    Suppression: The acceptance or ignore rule because of which a reported difference is not drift.
    Routine change: One that the tool which manages the stack is known to make. A built-in rule hides it.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from functools import cached_property
from typing import Any, Final

from driftwarden.compare.path_index import PathIndex
from driftwarden.compare.siblings.other_stacks import find_foreign_attachments
from driftwarden.core.exit_codes import is_incomplete
from driftwarden.core.findings import Finding, GapCause, ResourceResult, Suppression, SuppressionKind
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.model import (
    NO_OTHER_STACKS,
    Acceptance,
    NotComparedCause,
    OtherStacks,
    Outcome,
    Path,
    ResourceState,
)
from driftwarden.core.rules.ignore_rules import FileRule
from driftwarden.core.unconfirmed import UnconfirmedRevert
from driftwarden.core.unknown_values import has_unknown
from driftwarden.findings.model import (
    COVERAGE_GAP_ID,
    END_REASONS,
    SCAN_FAILURE_ID,
    FindingEnd,
    FindingState,
    TrackedFinding,
)
from driftwarden.reports.document import ScanReport
from driftwarden.secrets.findings import strip_fingerprints
from driftwarden.secrets.redact import Redactor

_MAY_EXIST: Final = "it may still exist with this value, and is no longer scanned"
_MATCHES_AGAIN: Final = FindingEnd(FindingState.RESOLVED)
"""The plain end: the live value is the expected value again."""
_SUPPRESSIONS: Final = {
    FindingState.ACCEPTED: SuppressionKind.ACCEPTANCE,
    FindingState.IGNORED: SuppressionKind.RULE,
}
"""In order of precedence: a finding that is both accepted and ignored ends as accepted."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ScanInputs:
    """The state and settings that a scan used. They are not redacted, so they must not be stored.

    Attributes:
        records: The stack's resources by logical id.
        acceptances: Its acceptances by logical id.
        rules: The rules of the rule file; None if they could not be read or recorded.
        used_rules: Those that matched.
        lacks_rules: Whether the rule file is invalid and has no valid version.
        next_scan_within: The longest time until the next scan.
        revision: The stack's revision.
        services: The scan's start, by each `eventSource` whose resources it read. Empty for an event scan.
        ends: How findings of the history ended, by key.
        is_deleted: Asks AWS whether the resource of a finding is gone, after it left the stack.
    """

    records: Mapping[str, ResourceState] = field(default_factory=dict, repr=False)
    acceptances: Mapping[str, Sequence[Acceptance]] = field(default_factory=dict, repr=False)
    other_stacks: OtherStacks = NO_OTHER_STACKS
    rules: tuple[FileRule, ...] | None = None
    used_rules: Sequence[FileRule] = ()
    lacks_rules: bool = False
    next_scan_within: timedelta = timedelta()
    revision: str = ""
    services: Mapping[str, str] = field(default_factory=dict)
    unconfirmed_reverts: Sequence[UnconfirmedRevert] = ()
    redactor: Redactor = field(default_factory=Redactor)
    ends: Mapping[str, FindingEnd] = field(default_factory=dict)
    is_deleted: Callable[[TrackedFinding], bool] = lambda _: False


class ScanEvidence:
    """A scan's report and inputs, used to decide whether and why a tracked finding closed."""

    def __init__(self, document: ScanReport, inputs: ScanInputs | None = None) -> None:
        self.document = document
        self.inputs = inputs or ScanInputs()
        self._resources = {resource.logical_id: resource for resource in document.resources}
        self._deleted: dict[tuple[str, str], bool] = {}
        self._causes = {resource.cause for resource in document.uncompared}

    def was_compared(self, logical_id: str, path: Path = ()) -> bool:
        """Return whether the scan could have seen a difference at a path of a resource.

        Without a path, it returns whether the resource was compared at all.
        """
        if self.document.error or not self.document.covers(logical_id):
            return False
        if (resource := self._resources.get(logical_id)) is None:
            # A resource that the report lacks has left the stack, unless the stack's list of resources is
            # empty or unreadable. The two placeholder ids are never in that list.
            knows_all_resources = (
                bool(self._resources) and NotComparedCause.UNREADABLE_MAP not in self._causes
            )
            return (
                knows_all_resources
                or self.document.destroyed
                or logical_id in (SCAN_FAILURE_ID, COVERAGE_GAP_ID)
            )
        return self._was_path_compared(resource, path)

    def _was_path_compared(self, resource: ResourceResult, path: Path) -> bool:
        if resource.outcome in (Outcome.NOT_SUPPORTED, Outcome.SKIPPED):
            return False
        if path and any(gap.hides(path) for gap in resource.gaps):
            return False

        record = self.inputs.records.get(resource.logical_id)
        if resource.cause is NotComparedCause.READ_FAILED:
            # If the failed request was a listing of children, the resource itself was still read.
            was_parent_read = bool(resource.list_gaps(GapCause.UNLISTED))
            return was_parent_read and (record is None or _is_declared_value_known(record, path))

        has_unresolved_token = resource.cause is NotComparedCause.UNRESOLVED_TOKEN
        is_partly_compared = has_unresolved_token or any(gap.fixable for gap in resource.gaps)
        if is_partly_compared and record:
            return _is_declared_value_known(record, path)
        return resource.cause is None

    def confirms_end(self, finding: TrackedFinding) -> bool:
        """Return whether this scan confirms that a closed finding is absent, or is still ignored.

        Absence confirms nothing if a rule hides the value, or if the snapshot that showed it was lost.
        """
        lacks_snapshot = finding.evidence.from_snapshot and self.document.snapshot_reset
        is_ignored = SuppressionKind.RULE in self._find_suppressions(finding)
        if finding.state is FindingState.IGNORED:
            return is_ignored
        if self._find_replacing_role(finding):
            return True
        is_absent = finding.key in self.inputs.ends or self._is_absent(finding)
        return is_absent and not lacks_snapshot and not is_ignored

    def get_suppression(self, finding: TrackedFinding, state: FindingState) -> Suppression | None:
        """Return the redacted rule or acceptance that closed a finding with this state, if any."""
        kind = _SUPPRESSIONS.get(state)
        if not kind:
            return None
        return self._find_suppressions(finding).get(kind)

    def find_routine(self, finding: TrackedFinding) -> Finding | None:
        """Return the routine change that the scan reports in place of a finding, if any."""
        for other in self._find_reported(finding):
            if other.suppression and other.suppression.managed_by:
                return other
        return None

    def find_end(self, finding: TrackedFinding) -> FindingEnd | None:
        """Return how an open or ignored finding ended, or None if the scan does not prove an end.

        Call it for a finding that the scan does not report as open. The first case that applies decides:

        1. An acceptance or a rule hides the live value. That needs no further proof.
        2. The resource was not compared, so nothing is proved.
        3. It stands for a failed or incomplete scan, or is now a routine change. It is resolved.
        4. The stack was destroyed, or the scan has a proof in `ScanInputs.ends`.
        """
        if hidden := self._find_hidden_end(finding):
            return hidden
        if not self.was_compared(finding.logical_id):
            return None
        if finding.is_scan_health or self.find_routine(finding):
            return FindingEnd(FindingState.RESOLVED)
        return self._find_proved_end(finding)

    def _find_proved_end(self, finding: TrackedFinding) -> FindingEnd | None:
        end = self.inputs.ends.get(finding.key)
        if self.document.destroyed:
            # A finding without a path is about a deleted resource, so it leaves no live value behind.
            end = FindingEnd(FindingState.REMOVED, remains_live=bool(finding.path))
        if end is None or end == _MATCHES_AGAIN:
            return end

        # A running deploy saves incomplete states and may still roll back, so all other ends wait for it.
        if self.document.during_deployment or self._may_other_stack_be_changing(finding):
            return None
        has_left_stack = end.state in (FindingState.REMOVED, FindingState.REPLACED)
        if has_left_stack and end.remains_live:
            return self._warn_if_retained(finding, end)
        return end

    def _find_hidden_end(self, finding: TrackedFinding) -> FindingEnd | None:
        """Return the end of a finding at whose path an acceptance or a rule now hides the value."""
        if finding.is_open:
            role = self._find_replacing_role(finding)
            if role:
                return FindingEnd(FindingState.OVERWRITTEN, f"role {role} replaced it with an ignored value")

        suppressions = self._find_suppressions(finding)
        for state, kind in _SUPPRESSIONS.items():
            if kind in suppressions:
                return FindingEnd(state)
        return None

    def _find_replacing_role(self, finding: TrackedFinding) -> str:
        """Return the role whose ignored value has replaced the finding's value, or ""."""
        for other in self._find_reported(finding):
            if not (other.suppression and other.suppression.author):
                continue
            if identify_value(other) != finding.digest or _is_unconfirmed_replacement(finding):
                return other.suppression.author
        return ""

    def _warn_if_retained(self, finding: TrackedFinding, end: FindingEnd) -> FindingEnd:
        """Return the end of a finding whose resource left the stack, with a warning unless it was deleted.

        A deploy can retain the resource that it removes or replaces, or fail to delete it.
        """
        note = f"{END_REASONS[end.state]}; {_MAY_EXIST}"
        key = (finding.logical_id, finding.resource.physical_id)
        if key not in self._deleted:
            self._deleted[key] = self.inputs.is_deleted(finding)
        if self._deleted[key]:
            return FindingEnd(end.state)
        return end._replace(note=note)

    def _find_reported(self, finding: TrackedFinding) -> Iterator[Finding]:
        return self._findings.find(finding.logical_id, finding.type, parse_path(finding.path))

    def _find_suppressions(self, finding: TrackedFinding) -> dict[SuppressionKind, Suppression]:
        found = (other.suppression for other in self._find_reported(finding))
        return {item.kind: item for item in found if item and not item.managed_by}

    def _is_absent(self, finding: TrackedFinding) -> bool:
        """Return whether a closed finding is unreported, and no gap that the user can clear could hide it."""
        resource = self._resources.get(finding.logical_id)
        path: Path = ()
        if resource and is_incomplete(resource):
            path = parse_path(finding.path)
        is_reported = any(not other.suppression for other in self._find_reported(finding))
        return not is_reported and self.was_compared(finding.logical_id, path)

    def _may_other_stack_be_changing(self, finding: TrackedFinding) -> bool:
        """Return whether a deploy of another stack may be changing the finding's property.

        For example, that stack attaches a policy to this stack's role.
        """
        record = self.inputs.records.get(finding.logical_id)
        stacks = self.inputs.other_stacks
        path = parse_path(finding.path)
        if not record or not path:
            return False
        owners = find_foreign_attachments(record, str(path[0]), stacks)
        # The answer is unknown while that stack is being deployed, and no otherwise.
        return any(stacks.check_changing(owner.stack).is_unknown for owner in owners)

    @cached_property
    def _findings(self) -> PathIndex[Finding]:
        return PathIndex((finding.logical_id, finding.path, finding) for finding in self.document.findings)


def identify_value(finding: Finding) -> str:
    """Return the `TrackedFinding.digest` of a finding. The keyed hash tells masked values apart."""
    digest = digest_live_value(finding.live)
    if finding.is_masked:
        _, _, keyed_hash = finding.value_hash.partition(":")
        digest += keyed_hash
    return digest


def has_redacted_value(digest: str, finding: Finding) -> bool:
    """Return whether a result of `identify_value` is of a value that looks like the finding's."""
    return digest.startswith(digest_live_value(finding.live))


def digest_live_value(value: Any) -> str:
    """Digest a redacted value. The expected value has no part in it, so a deploy cannot change a finding."""
    text = strip_fingerprints(json.dumps(to_json_value(value), sort_keys=True))
    return hashlib.sha256(text.encode()).hexdigest()[:32]


def _is_declared_value_known(record: ResourceState, path: Path) -> bool:
    """Return whether the resource's id is usable, and the value has no unknown part or dynamic reference."""
    declared = _get_enclosing_value(record.properties, path)
    return not (record.id_error or has_unknown(declared) or "{{resolve:" in repr(declared))


def _get_enclosing_value(value: Any, path: Path) -> Any:
    """Return the value at a path, or the list or text that the path leads into. None for an empty path."""
    for step in path:
        if isinstance(value, Mapping):
            value = value.get(step)
    if path:
        return value
    return None


def _is_unconfirmed_replacement(finding: TrackedFinding) -> bool:
    """Return whether a value replaced another, and is open only because a rule awaits its author.

    For example, a person sets a value, and a role that a rule trusts overwrites it. If event history lags,
    a scan records the role's value as a revision. The scan that confirms the role then sees an unchanged
    digest, but must still end the person's finding as overwritten.
    """
    revisions = finding.revisions
    last = revisions.find_edit(revisions.number)
    previous = revisions.find_edit(revisions.number - 1)
    if last is None or previous is None or previous.is_undo:
        return False
    return last.can_wait and bool(last.trusted_roles) and previous.digest != last.digest
