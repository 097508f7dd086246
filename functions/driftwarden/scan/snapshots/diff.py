"""Compares each resource with its snapshot from earlier scans, and builds the next snapshot.

The results that come in were already compared with the template. This module adds the changes that only an
earlier read can show. For example, the template omits a queue's visibility timeout, the snapshot has 30, and
AWS now returns 60. The result gains that difference, and the next snapshot keeps 30, so that the edit is
reported until someone undoes it.

Start at `SnapshotDiffer.diff_all`. It runs `diff` for each resource, checks the code of all Lambda functions
together, and then runs `_finish` for each resource.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, NamedTuple

from driftwarden.core.errors import DriftwardenError
from driftwarden.core.formatting.timestamps import format_time
from driftwarden.core.model import Outcome, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value
from driftwarden.core.unknown_values import contains_unknown
from driftwarden.findings.model.history import FindingHistory
from driftwarden.properties.rules.explain import PathDecision, Verdict
from driftwarden.scan.resource.code import CODE_HASH, verify_code
from driftwarden.scan.resource.hashing import SecretHasher, ValueEncoder
from driftwarden.scan.resource.rating import DifferenceRater
from driftwarden.scan.resource.result import ResourceScanResult, describe_internal_error
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.deploys.failed_stacks import (
    FailureFilter,
    get_last_deployed,
    identify_failure,
    select_snapshot,
)
from driftwarden.scan.snapshots.deploys.outdated_values import mark_outdated_values
from driftwarden.scan.snapshots.deploys.pending import PendingDeploy, is_stabilizing
from driftwarden.scan.snapshots.expected_values import ExpectedValues, ExpectedValuesBuilder, create_snapshot
from driftwarden.scan.snapshots.new_reads import NewReadAdopter
from driftwarden.scan.snapshots.open_findings.acceptances import iter_void_acceptances
from driftwarden.scan.snapshots.open_findings.checker import OpenFindingChecker
from driftwarden.scan.snapshots.origin import OriginFinder
from driftwarden.scan.snapshots.read_comparison import ComparedRead, ReadComparison
from driftwarden.scan.snapshots.side_effect_filter import SeparatedSideEffects, SideEffectFilter
from driftwarden.scan.snapshots.storage.document import (
    DeploySnapshot,
    FailureSnapshot,
    RecordedOrigin,
    ResourceSnapshot,
)
from driftwarden.scan.snapshots.values.correct_values import hash_correct_values
from driftwarden.scan.snapshots.values.deploy_snapshots import identify_resource, replace_undeclared_value
from driftwarden.scan.snapshots.values.edit_defaults import EditDefaultTracker
from driftwarden.scan.snapshots.values.updates import (
    forget_values,
    record_code,
    record_ended_acceptances,
    record_origins,
)

if TYPE_CHECKING:
    from driftwarden.cloudtrail.event_history import EventHistory


class ResourceDiff(NamedTuple):
    """A resource's scan result with the changes since its snapshot added, and its next snapshot, if any."""

    result: ResourceScanResult
    snapshot: ResourceSnapshot | None


@dataclass(frozen=True, kw_only=True)
class SnapshotDiffer:
    """Compares the resources of one stack with their snapshots.

    Attributes:
        hasher: Computes the keyed hashes that are stored in place of secrets.
        now: The time of this scan (ISO 8601, UTC).
        findings: The findings that earlier scans left open.
        history: The stack's finding history, which says when each resource was last read.
        events: CloudTrail's event history. Without this and `history`, an undeclared value that a stack
            update changed indirectly cannot be told from an edit, and counts as drift.
        saves_snapshots: Whether the caller stores the new snapshots, so that the next scan can rely on them.
    """

    scanner: ResourceScanner
    hasher: SecretHasher
    now: str
    findings: OpenFindingChecker
    history: FindingHistory | None = None
    events: EventHistory | None = None
    saves_snapshots: bool = False

    def diff_all(
        self, results: Sequence[ResourceScanResult], stored: Mapping[str, ResourceSnapshot]
    ) -> list[ResourceDiff]:
        """Apply `diff` to each result, and check the functions' code. `stored` is keyed by logical id."""
        stored = self._select_snapshots(stored)
        diffs = [_run_step(self.diff, result, stored.get(result.record.logical_id)) for result in results]
        verified = self._verify_code(diffs, stored)

        finished = []
        for result, diff in zip(verified, diffs, strict=True):
            finish = partial(self._finish, snapshot=diff.snapshot)
            finished.append(_run_step(finish, result, stored.get(result.record.logical_id)))
        return finished

    def diff(self, result: ResourceScanResult, stored: ResourceSnapshot | None) -> ResourceDiff:
        """Compare one resource with its snapshot, and return the extended result and the snapshot to store.

        An edited value does not replace the expected value in the snapshot, so the edit is reported for as
        long as it persists. `stored` is never modified. It is returned as the snapshot to store if this read
        cannot be trusted, for example because the read failed or a stack update is running.
        """
        if result.resolved_baseline is None:  # Nothing was compared.
            return self._diff_unread(result, stored)
        record = self.scanner.state.records[result.record.logical_id]
        encoder = ValueEncoder(record, result.resolved_baseline, self.hasher)
        origins = OriginFinder(self._rater)
        stored = self._follow_pending(result, stored, origins).adopt_applied(result)
        builder = ExpectedValuesBuilder(self.scanner, self.findings, origins, self.now)
        expected = builder.build(result, stored, encoder)
        earlier = _get_deploy(stored)

        compared = self._compare(result, expected, earlier, origins)
        if isinstance(compared, ComparedRead):
            tracker = EditDefaultTracker(compared.result, encoder)
            if restored := tracker.drop_undone(expected.snapshot, expected.deploy):
                expected = builder.build(result, restored, encoder)
                compared = self._compare(result, expected, earlier, origins)
        if not isinstance(compared, ComparedRead):
            return ResourceDiff(compared, stored)

        adopter = NewReadAdopter(self._rater, origins, self.findings)
        compared, expected = adopter.adopt(compared, expected, self.now)
        if self._is_changing(result):  # These values must not become expected.
            return ResourceDiff(compared.result, stored or create_snapshot(self.now))

        separated = SeparatedSideEffects(compared.result)
        if self._side_effect_filter and self._is_deployed_as_declared(record):
            was_deployed = earlier is not None and earlier.state_etag != self.scanner.state.origin.etag
            separated = self._side_effect_filter.separate(
                compared.result, expected.snapshot.side_effects, encoder, origins, was_deployed=was_deployed
            )
        snapshot = _build_next_snapshot(expected, compared, separated)
        side_effects = [item.path for item in separated.confirmed]
        snapshot = EditDefaultTracker(separated.result, encoder).track(earlier, snapshot, side_effects)
        snapshot = record_origins(snapshot, origins.origins, separated.result, self.now)
        return ResourceDiff(separated.result, snapshot)

    def _compare(
        self,
        result: ResourceScanResult,
        expected: ExpectedValues,
        earlier: DeploySnapshot | None,
        origins: OriginFinder,
    ) -> ComparedRead | ResourceScanResult:
        """Compare a read with the snapshot, after reading the resource again if `needs_rescan` says so.

        If that second read fails, its plain result is returned in place of a `ComparedRead`.
        """
        comparison = ReadComparison(result, expected, self.scanner, self.findings, origins)
        if comparison.needs_rescan():
            rescanned = self.scanner.scan_resource(expected.record)
            if rescanned.live is None:
                return rescanned
            comparison = ReadComparison(rescanned, expected, self.scanner, self.findings, origins)
        return comparison.compare(earlier, self.now, saves_snapshots=self.saves_snapshots)

    def _select_snapshots(self, stored: Mapping[str, ResourceSnapshot]) -> dict[str, ResourceSnapshot]:
        state = self.scanner.state
        selected = dict(stored)
        for name, snapshot in stored.items():
            if name in state.records:
                selected[name] = select_snapshot(snapshot, identify_failure(state, state.records[name]))
        return selected

    def _verify_code(
        self, diffs: Sequence[ResourceDiff], stored: Mapping[str, ResourceSnapshot]
    ) -> list[ResourceScanResult]:
        watched_functions = set()
        for result, new in diffs:
            old = stored.get(result.record.logical_id)
            seen_by_next_scan = new if self.saves_snapshots else old
            if self._watches_code(result, seen_by_next_scan):
                watched_functions.add(result.record.logical_id)
        checks = {name: snapshot.code for name, snapshot in stored.items()}
        return verify_code(self.scanner, [diff.result for diff in diffs], checks, watched_functions)

    def _watches_code(self, result: ResourceScanResult, snapshot: ResourceSnapshot | None) -> bool:
        """Return whether an edit of a Lambda function's code is noticed even if the code download fails.

        That is so if the snapshot has the hash of the live code, or if a changed hash is already reported as
        drift.
        """
        is_reported = any(item.path == (CODE_HASH,) for item in result.differences)
        if is_reported and self.scanner.policy.undeclared == "drift":
            return True
        if not (snapshot and snapshot.deployment):
            return False
        return bool(get_value(snapshot.deployment.undeclared_values, (CODE_HASH,)) == result.code_hash)

    def _finish(
        self, result: ResourceScanResult, stored: ResourceSnapshot | None, snapshot: ResourceSnapshot | None
    ) -> ResourceDiff:
        """Keep the effects of an unfinished or failed stack update out of drift, and check open findings.

        This is the last step for a resource. `stored` is the last scan's snapshot. `snapshot` is the next
        snapshot as `diff` built it, and is returned with the remaining fields filled in.
        """
        if snapshot and result.resolved_baseline:
            pending = self._follow_pending(result, stored, OriginFinder(self._rater))
            result = pending.separate_edits(result, self.now)
            snapshot = snapshot.model_copy(update={"pending": pending.select_deployed(result)})

        filtered, failure = self._exclude_failure_effects(result, stored)
        checked, retained_paths = self.findings.check(filtered)
        if snapshot is None:
            return ResourceDiff(checked, None)

        next_snapshot = self._complete_snapshot(snapshot, checked, retained_paths)
        if not self._is_changing(result):
            next_snapshot = next_snapshot.model_copy(update={"failure": failure})
        if self.scanner.records_decisions:
            checked = replace(checked, origins=(*checked.origins, *map(_to_decision, snapshot.origins)))
        if next_snapshot.deployment:
            checked = replace(
                checked, ended_acceptances=frozenset(next_snapshot.deployment.ended_acceptances)
            )
        if checked.resolved_baseline:
            checked = mark_outdated_values(checked, stored, self.scanner.state, OriginFinder(self._rater))
        return ResourceDiff(checked, next_snapshot)

    def _exclude_failure_effects(
        self, result: ResourceScanResult, stored: ResourceSnapshot | None
    ) -> tuple[ResourceScanResult, FailureSnapshot | None]:
        """Remove the differences that a failed stack operation left, because they are not edits.

        Also returns the `FailureSnapshot` by which the next scan recognizes those values, or None without a
        failure.
        """
        if not identify_failure(self.scanner.state, result.record):
            return result, None
        failure_filter = FailureFilter(
            scanner=self.scanner,
            result=result,
            rater=self._rater,
            stored=stored,
            open_paths=self.findings.list_open_paths(result),
            hasher=self.hasher,
        )
        failure = failure_filter.build_snapshot()
        if failure and not self._is_deployed_as_declared(result.record):
            before = get_last_deployed(stored or create_snapshot(self.now))
            before = before.model_copy(update={"correct_values": None, "failure": None})
            failure = failure.model_copy(update={"last_deployed": before})
        return failure_filter.apply(), failure

    def _complete_snapshot(
        self, snapshot: ResourceSnapshot, result: ResourceScanResult, retained_paths: Sequence[PropertyPath]
    ) -> ResourceSnapshot:
        """Return the next snapshot, updated with what is known only after the open findings were checked.

        1. Mask the stored values at `retained_paths`, where a finding stays open although the comparison no
           longer reports it. Those values may be the edited ones, and undoing an edit must not be a new
           finding.
        2. Store the result of comparing a Lambda function's code with the template's code.
        3. Record the acceptances that no longer apply. This is skipped while a stack update is running or has
           failed, if the resource was not read, and if undeclared values are ignored.
        4. Hash the values without drift, so that the next stack update does not make them look like edits.
           This is skipped while a stack update is running, and if the snapshot will not be saved.
        """
        state = self.scanner.state
        snapshot = forget_values(snapshot, retained_paths, result.record)
        if result.code_check:
            snapshot = record_code(snapshot, result.code_check)
        if state.is_stable and result.live is not None and self.scanner.policy.undeclared != "ignore":
            snapshot = record_ended_acceptances(snapshot, iter_void_acceptances(state, result))
        if self.saves_snapshots and result.resolved_baseline and not state.is_deploying:
            encoder = ValueEncoder(result.record, result.resolved_baseline, self.hasher)
            hashes = hash_correct_values(result, encoder, self.scanner.context)
            snapshot = snapshot.model_copy(update={"correct_values": hashes})
        return snapshot

    def _follow_pending(
        self, result: ResourceScanResult, stored: ResourceSnapshot | None, origins: OriginFinder
    ) -> PendingDeploy:
        assert result.resolved_baseline  # noqa: S101 - a resource that was read has one
        record = self.scanner.state.records[result.record.logical_id]
        return PendingDeploy(
            scanner=self.scanner,
            encoder=ValueEncoder(record, result.resolved_baseline, self.hasher),
            stored=stored,
            open_paths=self.findings.list_open_paths(result),
            origins=origins,
        )

    @cached_property
    def _rater(self) -> DifferenceRater:
        return DifferenceRater(self.scanner)

    @cached_property
    def _side_effect_filter(self) -> SideEffectFilter | None:
        if not (self.history and self.events and self.scanner.state.deploy_started_at):
            return None
        return SideEffectFilter(self.scanner, self.findings, self._rater, self.history, self.events, self.now)

    def _is_changing(self, result: ResourceScanResult) -> bool:
        """Return whether a stack update is running, or AWS is still applying an express-mode update."""
        return self.scanner.state.is_deploying or is_stabilizing(result, self.scanner)

    def _is_deployed_as_declared(self, record: ResourceState) -> bool:
        """Return whether the stack's current template is known to have been applied to a resource.

        That is not known during a stack update or after a failed update. A failed stack deletion brings no
        new template, so it usually leaves no doubt.
        """
        if operation := self.scanner.state.failed_operation:
            return not operation.is_update and record.logical_id not in operation.uncertain
        return self.scanner.state.is_stable

    def _diff_unread(self, result: ResourceScanResult, stored: ResourceSnapshot | None) -> ResourceDiff:
        """Handle a resource that was not read. It keeps its snapshot unless it is certainly deleted.

        "Not found" does not prove a deletion if the API may expect another form of the id than we have. But
        if an earlier scan read the resource by that id, the form is right. The resource is then scanned again
        with its id marked as verified, so that the deletion is reported.
        """
        record = result.record
        outcome = result.resource.outcome
        if record.is_located_by_output:
            return ResourceDiff(result, stored)  # The earlier scan may have used another output.
        old = _get_deploy(stored)
        is_uncertain = outcome is Outcome.NOT_SUPPORTED and not record.id_verified
        if is_uncertain and old and old.identity == identify_resource(record, self.scanner.state.origin):
            return ResourceDiff(self.scanner.scan_resource(replace(record, id_verified=True)), stored)
        # After a failed update, the template can name a resource that does not exist yet.
        if outcome is Outcome.DELETED and not self.scanner.state.failed_operation:
            return ResourceDiff(result, None)
        return ResourceDiff(result, stored)


def _build_next_snapshot(
    expected: ExpectedValues, compared: ComparedRead, separated: SeparatedSideEffects
) -> ResourceSnapshot:
    """Return the snapshot to store, with this scan's hashes and undeclared values.

    A value that a stack update changed indirectly becomes expected once CloudTrail has confirmed that.
    """
    undeclared_values = compared.undeclared.update_undeclared_values()
    for item in separated.confirmed:
        undeclared_values = replace_undeclared_value(
            undeclared_values, item.path, item.live, expected.encoder
        )

    snapshot = expected.snapshot
    unresolved = compared.unresolved
    policies = compared.foreign_policies
    if contains_unknown(separated.result.live):  # Some values were not read, so keep their stored hashes.
        unresolved = snapshot.unresolved | unresolved
        policies = snapshot.foreign_policies | policies
    return snapshot.model_copy(
        update={
            "deployment": expected.deploy.model_copy(update={"undeclared_values": undeclared_values}),
            "side_effects": separated.pending,
            "unresolved": unresolved,
            "foreign_policies": policies,
        }
    )


def _to_decision(origin: RecordedOrigin) -> PathDecision:
    verdict = Verdict.ADOPTED if origin.is_adopted else Verdict.DIFFERS
    reason = f"{origin.reason} This was decided by the scan of {format_time(origin.at)}."
    return PathDecision(origin.path, verdict, reason)


def _get_deploy(snapshot: ResourceSnapshot | None) -> DeploySnapshot | None:
    if snapshot is None:
        return None
    return snapshot.deployment


def _run_step(
    step: Callable[[ResourceScanResult, ResourceSnapshot | None], ResourceDiff],
    result: ResourceScanResult,
    stored: ResourceSnapshot | None,
) -> ResourceDiff:
    """Run a step for one resource, so that a bug in it fails only that resource and keeps its snapshot."""
    try:
        return step(result, stored)
    except DriftwardenError:  # For example, KMS failed, which concerns the whole snapshot.
        raise
    except Exception as error:
        return ResourceDiff(describe_internal_error(result.record, error), stored)
