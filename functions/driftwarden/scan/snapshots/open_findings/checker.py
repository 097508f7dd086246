"""Keeps a finding open until a scan can show why its difference is gone.

The comparison can stop reporting an edit that is still live. For example, Alice changes a timeout from 30 to
60, and the template then moves the timeout into a `NoEcho` parameter, which matches any value. Such a finding
is *retained*: it is added to the scan's differences again, so that it still counts as drift.

This module matches findings to resources and collects the results. `decision.py` decides about each finding.
"""

from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final, NamedTuple

from driftwarden.compare.compounds import separate_members
from driftwarden.core.difference import Difference
from driftwarden.core.evidence import Expectation
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.grouping import group_by
from driftwarden.core.model import PropertyPath, ResourceState
from driftwarden.core.policy_copies import remove_target
from driftwarden.core.property_paths import overlaps
from driftwarden.findings.model.finding import FindingState, ProvedClosure, TrackedFinding
from driftwarden.properties.rules.elements import EntryIndex
from driftwarden.properties.rules.path_index import PathIndex
from driftwarden.resources.registry import list_property_paths
from driftwarden.scan.resource.hashing import SecretHasher
from driftwarden.scan.resource.policy_copies import NO_TARGET, assign_target, find_target, isolate_copy
from driftwarden.scan.resource.rating import DifferenceRater
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.snapshots.lookups import ScanLookups
from driftwarden.scan.snapshots.open_findings.decision import NOT_DRIFT, FindingDecider
from driftwarden.scan.snapshots.open_findings.evidence_builder import EvidenceBuilder
from driftwarden.scan.snapshots.open_findings.expectations import ExpectationBuilder, hash_redacted
from driftwarden.scan.snapshots.open_findings.live_values import check_live_value
from driftwarden.scan.snapshots.open_findings.proofs import iter_derived_findings
from driftwarden.scan.snapshots.storage.document import OpenFinding
from driftwarden.scan.snapshots.values.deploy_snapshots import identify_resource
from driftwarden.secrets.output.declaration_hashes import hash_lasting_child, hash_value

_COPY_REMOVED: Final = ProvedClosure(FindingState.RESOLVED, "the policy no longer has this target")
_MAYBE_REPLACED: Final = ProvedClosure(
    FindingState.REPLACED,
    "a stack update may have replaced the resource, whose name has a secret. If so, the edited resource may "
    "still exist with this value, and is no longer scanned",
    remains_live=True,
)


class CheckedResource(NamedTuple):
    """A resource's result after its earlier findings were checked.

    Attributes:
        result: The result, with an added difference for each finding that stays open although the comparison
            no longer reports it.
        retained_paths: The paths of those added differences.
    """

    result: ComparedResource
    retained_paths: list[PropertyPath]


class ResourceLocator:
    """Finds the resource of an earlier finding in the current stack, even under a new logical id."""

    def __init__(self, scope: StackScope) -> None:
        self._scope = scope
        self._records = scope.state.records

    def find_resource(self, finding: TrackedFinding) -> str | None:
        """Return the logical id that a finding's physical resource has now, or None if the stack lacks it.

        It is usually the finding's own logical id. After an import under another logical id, the hash of
        the physical id finds the resource, provided that exactly one matches.
        """
        own = self._records.get(finding.logical_id)
        stored = finding.evidence.expectation or Expectation()
        resource_hash = stored.resource
        # A finding without a hash stays with its logical id.
        if own and resource_hash in ("", hash_value(own.physical_id)):
            return own.logical_id

        if successor := self._find_lasting_child(finding, resource_hash):
            return successor

        # An id can be a secret in one scan and not in the next, so try both forms.
        if own and resource_hash == self._hash_masked_id(own):
            # Keep the logical id unless the resource is found elsewhere. Another identity alone does not
            # prove a replacement: it also changes when the resource is imported into a recreated stack.
            same_identity = self._match_masked_id(stored)
            if len(same_identity) == 1:
                return same_identity[0].logical_id
            return own.logical_id

        matches = self._by_physical_id.get((finding.type, resource_hash)) or self._match_masked_id(stored)
        if len(matches) != 1:
            return None
        return matches[0].logical_id

    def _find_lasting_child(self, finding: TrackedFinding, resource_hash: str) -> str | None:
        """Return the logical id of the resource that now defines the child in a finding, or None.

        This applies only to a child that stays in AWS when the resource that defines it is replaced. Its
        finding stores a hash of the child's id (`resource_hash`), and so can follow the child to the new
        resource.
        """
        if not resource_hash:
            return None
        path = parse_path(finding.path)
        records = self._records.values()
        names = [record.logical_id for record in records if hash_lasting_child(record, path) == resource_hash]
        if finding.logical_id in names:
            return finding.logical_id
        return next(iter(names), None)

    def _match_masked_id(self, stored: Expectation) -> list[ResourceState]:
        """Return the resources that match a finding's stored hashes of the masked id and of the identity.

        The masked physical id is not enough, because several resources can share one, such as `orders-***`.
        The identity is the hash from `identify_resource`.
        """
        candidates = self._by_identity.get(stored.identity, ())
        return [item for item in candidates if self._hash_masked_id(item) == stored.resource]

    @cached_property
    def _by_physical_id(self) -> Mapping[tuple[str, str], list[ResourceState]]:
        """The stack's resources, by type and by the hash of their unredacted physical id.

        A finding stores the hash of the redacted id, which is the same hash if the id has no secret. The
        hashes here are never stored, so they cannot leak a secret.
        """
        return group_by(self._records.values(), lambda r: (r.resource_type, hash_value(r.physical_id)))

    @cached_property
    def _by_identity(self) -> Mapping[str, list[ResourceState]]:
        origin = self._scope.state.origin
        return group_by(self._records.values(), lambda record: identify_resource(record, origin))

    def _hash_masked_id(self, record: ResourceState) -> str:
        return hash_redacted(record.physical_id, self._scope)


class OpenFindingChecker:
    """Collects the proofs by which a stack's earlier findings, open or ignored, can close in this scan.

    A finding closes only if the scan can tell why its difference is gone. Otherwise it is reported again.

    Args:
        scope: The stack.
        lookups: Compares a resource again, without the resources that attach to it.
        findings: From `FindingHistory.list_live_findings`, before the scan.
        hasher: Hashes with the snapshot's key. Without a key, only the hashes of redacted values are used.
        snapshot_id: Empty if the stack has no snapshot, and None if it could not be read.

    Attributes:
        ends: The proof for each finding whose difference is gone, by finding key. Complete once `check` has
            seen each scanned resource.
    """

    def __init__(
        self,
        scope: StackScope,
        lookups: ScanLookups,
        findings: Iterable[TrackedFinding],
        hasher: SecretHasher,
        snapshot_id: str | None,
    ) -> None:
        self._scope = scope
        self._hasher = hasher
        self._snapshot_id = snapshot_id
        located = group_by(findings, ResourceLocator(scope).find_resource)
        departed = located.pop(None, ())
        self.ends = {finding.key: self._close_departed(finding) for finding in departed}
        self._findings = located
        self._derived_keys = {
            key
            for name, record in scope.state.records.items()
            for key in iter_derived_findings(record, located.get(name, ()))
        }

        expectations = ExpectationBuilder(scope, snapshot_id or "")
        self._evidence = EvidenceBuilder(scope, hasher, expectations)
        self._decider = FindingDecider(
            scope=scope,
            lookups=lookups,
            hasher=hasher,
            expectations=expectations,
            evidence=self._evidence,
            rater=DifferenceRater(scope),
            is_snapshot_unreadable=snapshot_id is None,
            derived_keys=self._derived_keys,
        )

    def list_earlier(self, result: ComparedResource) -> Sequence[TrackedFinding]:
        """List a resource's open and suppressed findings, also those from under another logical id."""
        return self._findings.get(result.record.logical_id, ())

    def list_open(self, logical_id: str) -> list[OpenFinding]:
        """List the findings of a resource whose live values must not become expected after a stack update."""
        found = []
        for finding in self._findings.get(logical_id, ()):
            seen = finding.evidence.observation
            if seen is None or seen.parts is None:
                continue  # Without hashes of its value, it cannot be recognized later.
            is_explained = finding.key in self._derived_keys
            if finding.is_confirmed and not (finding.closure.remains_live or is_explained):
                path = remove_target(parse_path(finding.path))
                found.append(
                    OpenFinding(path=path, hashes=seen.parts, fields=seen.fields, expected=seen.expected)
                )
        return found

    def list_open_paths(self, result: ComparedResource) -> list[PropertyPath]:
        """List the paths of a resource's open findings, whose live values must not become expected."""
        findings = self.list_open(result.record.logical_id)
        return [
            path for item in findings for path in list_property_paths(result.record.resource_type, item.path)
        ]

    def has_finding(self, result: ComparedResource, path: PropertyPath) -> bool:
        """Return whether an earlier scan reported a value or child of a resource at a path."""
        findings = self.list_earlier(result)
        return overlaps(path, [parse_path(finding.path) for finding in findings if finding.path])

    def list_still_open_paths(self, result: ComparedResource) -> list[PropertyPath]:
        """List the paths of a resource's findings whose edit may still be live.

        A finding is left out if its value was restored, removed, or overwritten by a stack update, if it is
        about an unmanaged child or a deleted resource, or if it was seen only during a stack update. The live
        values at the listed paths must not be hashed as expected.
        """
        paths = []
        index = EntryIndex(result.record.resource_type)
        for finding in self.list_earlier(result):
            # An addition is no part of the values that a snapshot has.
            if finding.path and finding.is_confirmed and finding.kind is not Kind.ADDITION:
                live = check_live_value(result, finding, self._hasher, index)
                if not self._decider.find_closure_by_live_change(result, finding, live):
                    paths.append(live.path)
        return paths

    def check(self, result: ComparedResource) -> CheckedResource:
        """Check a resource's earlier findings, and return its updated result.

        Proofs are recorded in `ends`. A finding that stays open although the comparison no longer reports
        it is added as a difference. Each unsuppressed difference gets the hashes (`evidence`) by which the
        next scan can tell whether it was fixed.
        """
        findings = self.list_earlier(result)
        if result.copies:
            return self._check_policy_copies(result, findings)
        return self._check_findings(result, findings)

    def allow_for_new_formats(self, result: ComparedResource, names: Container[str]) -> None:
        """Do not call a finding reverted if an upgrade reads its property, one of `names`, in a new format.

        Its live value then changes without a write, as when the earlier release did not read it.
        """
        for finding in self.list_earlier(result):
            is_reverted = self.ends.get(finding.key) == ProvedClosure(FindingState.RESOLVED)
            if is_reverted and finding.path and parse_path(finding.path)[0] in names:
                self.ends[finding.key] = NOT_DRIFT

    def _check_policy_copies(
        self, result: ComparedResource, findings: Sequence[TrackedFinding]
    ) -> CheckedResource:
        """Check the earlier findings of an inline policy separately for each role, user or group that has it.

        IAM keeps a separate copy of the document in each of those targets. The findings of a target that the
        policy no longer has are closed.
        """
        by_target = group_by(findings, lambda finding: find_target(result, parse_path(finding.path)))
        outside_document = self._check_findings(isolate_copy(result, NO_TARGET), by_target.pop(NO_TARGET, ()))
        differences = list(outside_document.result.differences)
        retained_paths = list(outside_document.retained_paths)

        for target in result.copies:
            own = [_remove_target(finding) for finding in by_target.pop(target, ())]
            copy = self._check_findings(isolate_copy(result, target), own)
            differences += assign_target(copy.result.differences, target)
            retained_paths += copy.retained_paths

        for of_removed_target in by_target.values():
            self.ends |= {finding.key: _COPY_REMOVED for finding in of_removed_target}
        return CheckedResource(replace(result, differences=tuple(differences)), retained_paths)

    def _check_findings(
        self, result: ComparedResource, findings: Sequence[TrackedFinding]
    ) -> CheckedResource:
        result = self._evidence.omit_unread_additions(result, findings).combine_members()
        reported = self._evidence.add_to_reported(result, findings)
        # A finding whose path was masked during a stack update cannot be found by that path. Skip it if a
        # difference has already been matched to it, or it would close by mistake.
        continued = {item.evidence.previous_key for item in reported if item.evidence}
        undecided = [item for item in findings if not (item.value.deploy_mask and item.key in continued)]
        retained = self._decide_all(result, undecided)
        # The remaining steps before the evaluation judge each property by its own declaration.
        checked = replace(result, differences=(*separate_members(reported), *retained))
        return CheckedResource(checked, [item.path for item in retained])

    def _decide_all(self, result: ComparedResource, findings: Sequence[TrackedFinding]) -> list[Difference]:
        """Record in `ends` the proofs for a resource's earlier findings.

        Returns a difference for each finding that stays open although the comparison no longer reports it. A
        scan that is not strict returns none, because it must agree with `cdkd drift`.
        """
        if not findings:
            return []
        name = result.record.logical_id
        entries = []
        for item in result.differences:
            # A key that the history has in plain text may be a secret now.
            paths = {item.path, result.mask_path(item)}
            entries += [(name, path, item) for path in paths]
        index = PathIndex(entries)

        retained = []
        for finding in findings:
            reported = list(index.find(name, result.record.resource_type, parse_path(finding.path)))
            outcome = self._decider.decide(result, finding, reported)
            if isinstance(outcome, ProvedClosure):
                may_be_replaced = self._may_be_replaced(result.record, finding)
                self.ends[finding.key] = _MAYBE_REPLACED if may_be_replaced else outcome
            elif outcome and self._scope.policy.strict:
                retained.append(outcome)
        return retained

    def _may_be_replaced(self, record: ResourceState, finding: TrackedFinding) -> bool:
        """Return whether an edited resource has another identity now, and a secret hides if its id changed.

        For example, `orders-***` can stand for a queue and for its replacement.
        """
        stored = finding.evidence.expectation
        if not (stored and stored.identity and finding.path):
            return False
        is_masked = (
            stored.resource
            == hash_redacted(record.physical_id, self._scope)
            != hash_value(record.physical_id)
        )
        return is_masked and stored.identity != identify_resource(record, self._scope.state.origin)

    def _close_departed(self, finding: TrackedFinding) -> ProvedClosure:
        """Return the closure of a finding whose physical resource was removed from the stack, or replaced.

        The resource may still exist, so an edited value counts as possibly still live.
        """
        state = FindingState.REMOVED
        if finding.logical_id in self._scope.state.records:
            state = FindingState.REPLACED
        return ProvedClosure(state, remains_live=bool(finding.path))


def _remove_target(finding: TrackedFinding) -> TrackedFinding:
    return replace(finding, path=format_path(remove_target(parse_path(finding.path))))
