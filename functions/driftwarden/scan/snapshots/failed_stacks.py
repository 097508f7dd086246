"""Tells edits from what a failed CloudFormation operation left.

Suppose that an update raises a queue's timeout from 45 to 90, and fails before it reaches the queue. The
template says 90, but the queue's last event and the snapshot show that 45 is no edit, and that 60 is one.
Without either of them, a difference is a gap unless it is critical.

Terms:
    gap: A value that is reported as not compared, instead of as drift.
    version: The properties that the stack's events record: as last deployed, or as a failed write tried.
    reached: The operation updated the resource, or tried to.
    uncertain: The resource may have been deployed with other properties than the template's.
    undeleted, uncreated: The operation failed to delete the resource, or to create it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from functools import cached_property
from typing import Final

from driftwarden.compare.blocks import is_deeply_empty
from driftwarden.compare.elements import get_element, get_property
from driftwarden.compare.explain import Decision, Verdict
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap, Kind, Source
from driftwarden.core.model import ABSENT, FailedOperation, NotComparedCause, Outcome, Path, RecordedVersion
from driftwarden.core.property_paths import is_within, overlaps
from driftwarden.scan.resource.code import CODE_HASH, verify_code
from driftwarden.scan.resource.rating import DifferenceRater
from driftwarden.scan.resource.result import ResourceScanResult, build_uncompared_result
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.correct_values import has_digest, mark_correct_values
from driftwarden.scan.snapshots.deployments import identify_resource
from driftwarden.scan.snapshots.document import ResourceSnapshot
from driftwarden.secrets.digests import digest_declaration

_UNCERTAIN: Final = (
    "the failed operation may explain a difference, and no readable stack event shows what it deployed; "
    "repair the stack"
)
_RULE: Final = "CloudFormation left this value when the stack's last operation failed."


class _Origin(Enum):
    """Where a live value that differs from the template comes from."""

    EDIT = auto()
    CLOUDFORMATION = auto()
    UNKNOWN = auto()


def exclude_failure_effects(
    scanner: ResourceScanner,
    result: ResourceScanResult,
    snapshot: ResourceSnapshot | None = None,
    open_paths: Sequence[Path] = (),
) -> ResourceScanResult:
    """Return the result without the differences that a failed operation explains, or may explain.

    Args:
        scanner: The scanner of the stack. A resource with differences is read again, at most twice.
        result: An unevaluated result. One that was already checked is returned as it is.
        snapshot: The resource's snapshot from earlier scans.
        open_paths: The paths of the resource's open findings. They never become gaps.
    """
    operation = scanner.state.failed_operation
    if operation is None or result.is_failure_checked or not result.differences:
        return result
    identity = identify_resource(result.record, scanner.state.origin)
    if not (snapshot and snapshot.deployment and snapshot.deployment.identity == identity):
        snapshot = None

    finder = _OriginFinder(scanner, operation, result, snapshot, open_paths)
    edits = []
    gaps = list(result.resource.gaps)
    decisions = list(result.decisions)
    for item in result.differences:
        match finder.find_origin(item):
            case _Origin.EDIT:
                edits.append(item)
            case _Origin.UNKNOWN:
                gaps.append(Gap(path=result.mask_path(item), reason=_UNCERTAIN))
            case _Origin.CLOUDFORMATION:
                decisions.append(Decision(item.path, Verdict.EXPLAINED, _RULE))

    resource = replace(result.resource, gaps=tuple(gaps))
    if resource.outcome is Outcome.DELETED and gaps:
        cause = NotComparedCause.UNRESOLVED_TOKEN
        resource = build_uncompared_result(result.record, cause, _UNCERTAIN).resource
    elif resource.outcome is Outcome.DELETED and not edits:
        resource = replace(resource, outcome=Outcome.CLEAN)
    return replace(
        result,
        resource=resource,
        differences=tuple(edits),
        decisions=tuple(decisions),
        is_failure_checked=True,
    )


def has_uncertain_values(result: ResourceScanResult) -> bool:
    """Return whether `exclude_failure_effects` turned a difference into a gap."""
    resource = result.resource
    return resource.reason == _UNCERTAIN or any(gap.reason == _UNCERTAIN for gap in resource.gaps)


@dataclass(frozen=True)
class _OriginFinder:
    """Judges the differences of one resource. See `exclude_failure_effects` for the attributes."""

    scanner: ResourceScanner
    operation: FailedOperation
    result: ResourceScanResult
    snapshot: ResourceSnapshot | None
    open_paths: Sequence[Path]

    def find_origin(self, item: Difference) -> _Origin:
        """Return where a live value comes from.

        Evidence that CloudFormation left it takes precedence over evidence of an edit. With neither, an open
        or critical finding still counts as an edit, so that a failed stack cannot hide it.
        """
        # Earlier steps have decided about these, and EDIT leaves them as they are.
        if item.suppression or item.is_unverified:
            return _Origin.EDIT
        if not item.path:
            return self._find_origin_of_deletion(item)
        if item.path in self._correct_paths or self._was_detached(item):
            return _Origin.CLOUDFORMATION
        if any(self._matches_version(item, rescan) for rescan in self._rescans):
            return _Origin.CLOUDFORMATION
        if self._is_certain_edit(item) or self._is_open(item) or self._is_critical(item):
            return _Origin.EDIT
        return _Origin.UNKNOWN

    @property
    def _name(self) -> str:
        return self.result.record.logical_id

    def _find_origin_of_deletion(self, deletion: Difference) -> _Origin:
        if self._name in self.operation.undeleted | self.operation.uncreated:
            return _Origin.CLOUDFORMATION
        # Some resources are located by their properties, such as a policy by its name. One that is intact
        # under the properties of a recorded version was not deleted.
        for rescan in self._rescans:
            if rescan.live is not None and all(item.suppression for item in rescan.differences):
                return _Origin.CLOUDFORMATION
        if self._may_have_other_id() and not self._is_critical(deletion):
            return _Origin.UNKNOWN
        return _Origin.EDIT

    def _may_have_other_id(self) -> bool:
        """Return whether the id comes from properties that the failed operation may not have applied."""
        record = self.result.record
        if self._name not in self.operation.uncertain or record.physical_id == record.source_id:
            return False
        if (
            self.snapshot
            and self.snapshot.deployment
            and self.snapshot.deployment.declarations == self._declarations
        ):
            return False
        return not self._is_recorded()

    def _is_recorded(self) -> bool:
        """Return whether the stack's events show each version that the resource may have."""
        return all(self._name in version.recorded for version in self.operation.load_versions())

    @cached_property
    def _declarations(self) -> dict[str, str]:
        """The digests of the template's properties, in the form that a snapshot stores."""
        record = self.scanner.state.records[self._name]
        return {name: digest_declaration(record, (name,)) for name in record.properties}

    def _was_detached(self, item: Difference) -> bool:
        """Return whether a deletion that failed halfway removed the value.

        For example, IAM deletes a role only after its policies are gone.
        """
        rules = get_property(self.result.record.resource_type, item.path).rules
        if self._name not in self.operation.undeleted or not is_within(item.path, rules.detachable):
            return False
        is_removed = item.live is ABSENT or is_deeply_empty(item.live)
        return is_removed and not self._is_open(item) and not self._is_critical(item)

    def _is_open(self, item: Difference) -> bool:
        return overlaps(item.path, self.open_paths) or bool(item.evidence and item.evidence.previous_key)

    def _is_critical(self, item: Difference) -> bool:
        return DifferenceRater(self.scanner).is_critical(self.result, item)

    def _is_certain_edit(self, item: Difference) -> bool:
        """Return whether the template, the snapshot or the events rule out the operation as the cause."""
        if self._name not in self.operation.uncertain or self._has_changed_since_snapshot(item):
            return True
        if get_property(self.result.record.resource_type, item.path[:1]).is_resource_tags:
            return False  # The update may have changed the stack's tags, which no event shows.
        return self._is_recorded() and all(_reports(rescan, item.path) for rescan in self._rescans)

    @cached_property
    def _correct_paths(self) -> tuple[Path, ...]:
        """The differences whose live value the last scan before the operation found correct."""
        return mark_correct_values(self.result, self.snapshot, self.scanner.state).resource.outdated_paths

    def _has_changed_since_snapshot(self, item: Difference) -> bool:
        """Return whether the snapshot shows a change that the operation cannot have made."""
        if not (self.snapshot and self.snapshot.deployment):
            return False
        record = self.scanner.state.records[self._name]
        before = self.snapshot.deployment.declarations
        now = self._declarations
        if self._name in self.operation.reached:
            # A changed declaration shows that the template is the one which the update applied.
            return record.is_deployed.is_yes and now != before
        # The operation did not touch the resource, so it is enough to know the earlier value: from the
        # snapshot, or from a declaration that did not change.
        name = str(item.path[0])
        if item.source is Source.SNAPSHOT or has_digest(self.snapshot, name):
            return True
        return name != CODE_HASH and now.get(name) == before.get(name)

    @cached_property
    def _rescans(self) -> list[ResourceScanResult]:
        """The comparisons with what the stack's events record. They are never reported."""
        return [self._rescan(version) for version in self.operation.load_versions()]

    def _rescan(self, version: RecordedVersion) -> ResourceScanResult:
        scanner = replace(
            self.scanner,
            state=replace(self.scanner.state, records=version.records),
            context=replace(self.scanner.context, siblings=version.records),
        )
        rescan = scanner.scan_resource(version.records[self._name])
        if _reports(self.result, (CODE_HASH,)):
            checks = {self._name: self.result.code_check}
            (rescan,) = verify_code(scanner, [rescan], checks)
        return rescan

    def _matches_version(self, item: Difference, rescan: ResourceScanResult) -> bool:
        """Return whether a recorded version was compared at a path, and has the live value."""
        if rescan.live is None or _reports(rescan, item.path):
            return False
        if item.path == (CODE_HASH,):
            return bool(rescan.code_check and rescan.code_check.expected_hash)
        is_hidden = overlaps(item.path, rescan.resource.unknown_paths)
        if item.unhashed or is_hidden or any(gap.hides(item.path) for gap in rescan.resource.gaps):
            return False
        record = rescan.record
        # A rescan does not use the snapshot, so it compared this value only if the version declares it.
        if item.source is Source.SNAPSHOT:
            declared = get_element(record.resource_type, self.result.record.properties, item.path)
            recorded = get_element(record.resource_type, record.properties, item.path)
            return declared is ABSENT and recorded is not ABSENT
        # A version that omits a setting matches most of its values, so the snapshot can overrule that match.
        is_omitted = item.kind is Kind.MODIFIED and item.path[0] not in record.properties
        return not (is_omitted and self._has_changed_since_snapshot(item))


def _reports(result: ResourceScanResult, path: Path) -> bool:
    return overlaps(path, [item.path for item in result.differences if not item.suppression])
