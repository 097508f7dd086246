"""Compares a resource with its snapshot from earlier scans, and builds the next snapshot.

The results that come in were already compared with the template. This adds the changes that only an earlier
read can show, such as an edit of a timeout that the template omits. `diff_all` runs `diff` for each resource,
checks the code of all functions together, and then runs `_finish` for each resource.

Terms:
    capture: The undeclared values that the resource had after its last deploy (`deployment.observed`).
    acceptance: An operator's approval of an edit, which suppresses its finding.
    absorbed: An edit that was live during a deploy, so that cdkd recorded it as an expected value.
    hidden value: A declared value that we cannot resolve, such as a NoEcho parameter. Its hash is compared.
    side effect: An undeclared value that a deploy changed. It is suppressed at first, and enters the capture
        once CloudTrail confirms that nobody else wrote.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, TypeAlias

from driftwarden.core.difference import Difference
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.findings import Kind, Source, Suppression, SuppressionKind
from driftwarden.core.formatting.timestamps import shift_timestamp
from driftwarden.core.model import Outcome, Path, ResourceState
from driftwarden.core.property_paths import get_value, overlaps
from driftwarden.core.unknown_values import contains_unknown
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import EVENT_HISTORY_LAG
from driftwarden.resources.registry import get_read_formats
from driftwarden.resources.schema import get_schema_date
from driftwarden.scan.resource.code import CODE_HASH, verify_code
from driftwarden.scan.resource.hashing import SecretHasher, ValueEncoder
from driftwarden.scan.resource.result import ResourceScanResult, describe_internal_error
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.absorbed import mark_absorbed, restore_absorbed
from driftwarden.scan.snapshots.acceptances import iter_ended, list_acceptances
from driftwarden.scan.snapshots.capture import read_capture
from driftwarden.scan.snapshots.capture_comparison import CaptureComparison
from driftwarden.scan.snapshots.correct_values import digest_correct_values, mark_correct_values
from driftwarden.scan.snapshots.deployment_change import DeploymentChange
from driftwarden.scan.snapshots.deployments import (
    describe_deployment,
    identify_resource,
    replace_captured,
)
from driftwarden.scan.snapshots.document import DeploymentSnapshot, ResourceSnapshot, SideEffects
from driftwarden.scan.snapshots.failed_stacks import exclude_failure_effects
from driftwarden.scan.snapshots.hidden_policies import check_hidden_policies
from driftwarden.scan.snapshots.open_findings.checker import OpenFindingChecker
from driftwarden.scan.snapshots.redeclared import record_open_finding
from driftwarden.scan.snapshots.unresolved import UnresolvedValueTracker
from driftwarden.scan.snapshots.updates import (
    follow_stack_tags,
    forget_values,
    record_code,
    update_read_formats,
)

if TYPE_CHECKING:
    from driftwarden.scan.cloudtrail.event_history import EventHistory
    from driftwarden.scan.snapshots.side_effects import SideEffectChecker


ResourceDiff: TypeAlias = tuple[ResourceScanResult, ResourceSnapshot | None]
"""A result with the changes since the snapshot, and the snapshot to store, if any."""


@dataclass(frozen=True, kw_only=True)
class SnapshotDiffer:
    """Compares the resources of one stack with their snapshots. `now` is ISO 8601, UTC.

    The side effects of a deployment count as drift unless `history` and `events` are set.
    `findings` has those of earlier scans.
    `is_scanner` means that the caller stores the new snapshots. The CLI and the gate only read them.
    """

    scanner: ResourceScanner
    hasher: SecretHasher
    now: str
    findings: OpenFindingChecker
    history: FindingHistory | None = None
    events: EventHistory | None = None
    is_scanner: bool = False

    def diff_all(
        self, results: Sequence[ResourceScanResult], stored: Mapping[str, ResourceSnapshot]
    ) -> list[ResourceDiff]:
        """Apply `diff` to each result, and check the functions' code. `stored` is keyed by logical id."""
        diffs = [_run_step(self.diff, result, stored.get(result.record.logical_id)) for result in results]

        watched_functions = set()
        for result, new in diffs:
            old = stored.get(result.record.logical_id)
            seen_by_next_scan = new if self.is_scanner else old
            if self._watches_code(result, seen_by_next_scan):
                watched_functions.add(result.record.logical_id)
        checks = {name: snapshot.code for name, snapshot in stored.items()}
        verified = verify_code(self.scanner, [result for result, _ in diffs], checks, watched_functions)

        finished = []
        for result, (_, new) in zip(verified, diffs, strict=True):
            finish = partial(self._finish, snapshot=new)
            finished.append(_run_step(finish, result, stored.get(result.record.logical_id)))
        return finished

    def _watches_code(self, result: ResourceScanResult, snapshot: ResourceSnapshot | None) -> bool:
        """Return whether the snapshot has the live code's hash, or shows a change that counts as drift."""
        is_reported = any(item.path == (CODE_HASH,) for item in result.differences)
        if is_reported and self.scanner.policy.undeclared == "drift":
            return True
        if not (result.code_hash and snapshot and snapshot.deployment):
            return False
        return bool(get_value(snapshot.deployment.observed, (CODE_HASH,)) == result.code_hash)

    def _finish(
        self, result: ResourceScanResult, stored: ResourceSnapshot | None, snapshot: ResourceSnapshot | None
    ) -> ResourceDiff:
        """Check the open findings, and record the code check, ended acceptances and correct values."""
        result = exclude_failure_effects(self.scanner, result, stored, self._list_open_paths(result))
        result, retained = self.findings.check(result)
        if snapshot is None:
            return result, None

        snapshot = forget_values(snapshot, retained, result.record)
        if result.code_check:
            snapshot = record_code(snapshot, result.code_check)
        if snapshot.deployment:
            result, snapshot = self._end_acceptances(result, snapshot, snapshot.deployment)
        if not (self.is_scanner and result.resolved_baseline):
            return result, snapshot

        if self.scanner.state.is_stable:
            encoder = ValueEncoder(result.record, result.resolved_baseline, self.hasher)
            digests = digest_correct_values(result, encoder, self.scanner.context)
            snapshot = snapshot.model_copy(update={"correct_values": digests})
        return mark_correct_values(result, stored, self.scanner.state), snapshot

    def _end_acceptances(
        self, result: ResourceScanResult, snapshot: ResourceSnapshot, deployment: DeploymentSnapshot
    ) -> tuple[ResourceScanResult, ResourceSnapshot]:
        """Scanners cannot edit the acceptances, so the snapshot records which ones ended."""
        ended = deployment.ended_acceptances
        sees_all_changes = self.scanner.state.is_stable and self.scanner.policy.undeclared != "ignore"
        if result.live is not None and sees_all_changes:
            ended = tuple(dict.fromkeys((*ended, *iter_ended(self.scanner.state, result))))
        deployment = deployment.model_copy(update={"ended_acceptances": ended})
        snapshot = snapshot.model_copy(update={"deployment": deployment})
        return replace(result, ended_acceptances=frozenset(ended)), snapshot

    def diff(self, result: ResourceScanResult, stored: ResourceSnapshot | None) -> ResourceDiff:
        """Return the result with the changes since the snapshot, and the snapshot to store.

        `stored` is never modified, and is returned if this read must not replace it. `snapshot` is its
        successor. Values stay as captured, so a change is reported for as long as it persists.
        """
        if result.resolved_baseline is None:  # Nothing was compared.
            return self._diff_unread(result, stored)
        record = self.scanner.state.records[result.record.logical_id]
        encoder = ValueEncoder(record, result.resolved_baseline, self.hasher)

        # 1. Decide which values to expect.
        snapshot, deployment = self._follow_deployment(stored, result, encoder)
        open_paths = self.findings.list_live_paths(result)
        # Where cdkd absorbed an edit, expect the earlier value, unless an operator accepted the edit.
        accepted = self.scanner.accepted_captures.get(record.logical_id, ())
        absorbed = [path for path in deployment.absorbed_paths if not overlaps(path, accepted)]
        corrected_record = restore_absorbed(deployment, absorbed, result, encoder)
        snapshot, corrected_record = follow_stack_tags(snapshot, corrected_record, result.live or {})
        expected = replace(corrected_record, schema_date=deployment.schema_date)

        # 2. Scan the resource again if the first scan expected other values, or may be outdated.
        captured = deployment.observed or {}
        capture = CaptureComparison(captured, expected, result, encoder, self.scanner.context)
        if self._needs_rescan(result, deployment, capture) or corrected_record != record:
            result = self.scanner.scan_resource(expected)
            if result.live is None:
                return result, stored
            capture = CaptureComparison(captured, expected, result, encoder, self.scanner.context)

        # 3. Compare with the stored hashes and the capture.
        tracker = UnresolvedValueTracker(snapshot.unresolved, encoder, self.now, self.scanner, open_paths)
        result = self._compare_hidden_values(result, tracker)
        result = self._add_changes(result, capture.iter_changes(), snapshot, deployment, encoder)
        result, policies = check_hidden_policies(result, snapshot.foreign_policies, encoder, self.scanner)
        earlier = _get_deployment(stored)
        if self.scanner.records_decisions and earlier and earlier.observed:
            # After a deployment, `capture` has parts of this read, which prove nothing about it.
            result = replace(result, decisions=(*result.decisions, *capture.iter_decisions(earlier.observed)))
        if not self._is_deployed_as_declared(record):
            # The deploy is running or has failed, so these values must not become expected.
            return result, stored or self._create_snapshot()

        # 4. Build the next snapshot. It adopts the confirmed side effects of a deploy.
        was_deployed = earlier is not None and earlier.state_etag != self.scanner.state.origin.etag
        result, pending, confirmed = self._separate_side_effects(
            result, snapshot, encoder, was_deployed=was_deployed
        )
        observed = capture.update_capture()
        for item in confirmed:
            observed = replace_captured(observed, item.path, item.live, encoder)
        unresolved = tracker.entries
        if contains_unknown(result.live):  # Some values were not read, so keep their stored hashes.
            unresolved = snapshot.unresolved | unresolved
            policies = snapshot.foreign_policies | policies
        return result, snapshot.model_copy(
            update={
                "deployment": deployment.model_copy(update={"observed": observed}),
                "side_effects": pending,
                "unresolved": unresolved,
                "foreign_policies": policies,
            }
        )

    def _needs_rescan(
        self, result: ResourceScanResult, deployment: DeploymentSnapshot, capture: CaptureComparison
    ) -> bool:
        # An outdated batch response must neither report a change nor end an acceptance.
        if result.used_prefetch:
            acceptances = list_acceptances(self.scanner.state, result)
            has_acceptance = any(item.id not in deployment.ended_acceptances for item in acceptances)
            if has_acceptance or any(capture.iter_changes()):
                return True
        # AWS may have introduced a differing field after the capture. A rescan knows the capture's date.
        has_older_schema = deployment.schema_date < get_schema_date()
        return has_older_schema and any(item.source is Source.CAPTURE for item in result.differences)

    def _compare_hidden_values(
        self, result: ResourceScanResult, tracker: UnresolvedValueTracker
    ) -> ResourceScanResult:
        changes = tracker.compare(result)
        resource = result.resource
        if self.is_scanner:
            resource = tracker.excuse_unavailable(resource)
        resource = replace(resource, hashed_paths=tuple(tracker.hashed_paths))
        return replace(result, resource=resource, differences=(*result.differences, *changes))

    def _is_deployed_as_declared(self, record: ResourceState) -> bool:
        """Return whether a read can become the snapshot. That includes what a failed deletion left."""
        if operation := self.scanner.state.failed_operation:
            return not operation.is_update and record.logical_id not in operation.uncertain
        return self.scanner.state.is_stable

    def _separate_side_effects(
        self,
        result: ResourceScanResult,
        snapshot: ResourceSnapshot,
        encoder: ValueEncoder,
        *,
        was_deployed: bool,
    ) -> tuple[ResourceScanResult, SideEffects | None, list[Difference]]:
        """Return the result with side effects suppressed, those to check again, and the confirmed ones."""
        stored = snapshot.side_effects
        open_paths = self._list_open_paths(result)
        changes = [item for item in result.differences if item in result.snapshot_changes]
        # Side effects are stored with their paths, so one with a secret in its path stays drift.
        changes = [item for item in changes if result.mask_path(item) == item.path]
        known = []  # Side effects that an earlier scan suppressed.
        new = []  # Changes that first appear after a deploy.
        for item in changes:
            if stored and record_open_finding(item.path, item, encoder) in stored.changes:
                known.append(item)
            elif was_deployed and not overlaps(item.path, open_paths):
                new.append(item)

        effects = None
        has_candidates = bool(known or new)
        if has_candidates and self.scanner.state.deployment_started_at and self._side_effect_checker:
            effects = self._side_effect_checker.check(known, new, stored, encoder)
        if effects is None:
            return result, None, []

        # They are confirmed once event history has had the time to show another writer.
        effect_paths = [change.path for change in effects.changes]
        found = [item for item in changes if item.path in effect_paths]
        recheck_at = shift_timestamp(effects.seen_at, EVENT_HISTORY_LAG)
        if self.now >= recheck_at:
            remaining = tuple(item for item in result.differences if item not in found)
            return replace(result, differences=remaining), None, found
        suppression = Suppression(
            kind=SuppressionKind.OTHER_STACK, reason="side effect of the deploy", recheck_at=recheck_at
        )
        differences = list(result.differences)
        for index, item in enumerate(differences):
            if item in found:
                differences[index] = replace(item, suppression=suppression)
        return replace(result, differences=tuple(differences)), effects, []

    @cached_property
    def _side_effect_checker(self) -> SideEffectChecker | None:
        # Imported lazily: most deployments change no undeclared value.
        from driftwarden.scan.snapshots.side_effects import SideEffectChecker

        if self.history and self.events:
            return SideEffectChecker(self.scanner, self.history, self.events, self.now)
        return None

    def _list_open_paths(self, result: ResourceScanResult) -> list[Path]:
        return [finding.path for finding in self.findings.list_open(result.record.logical_id)]

    def _diff_unread(self, result: ResourceScanResult, stored: ResourceSnapshot | None) -> ResourceDiff:
        """Handle a resource that was not read. It keeps its snapshot unless it is certainly deleted.

        "Not found" is inconclusive if we may have the wrong form of the id. If an earlier scan read the
        resource by that id, the form is right, so scan it again as verified.
        """
        record = result.record
        outcome = result.resource.outcome
        if record.is_located_by_output:
            return result, stored  # The earlier scan may have used another output.
        old = _get_deployment(stored)
        is_uncertain = outcome is Outcome.NOT_SUPPORTED and not record.id_verified
        if is_uncertain and old and old.identity == identify_resource(record, self.scanner.state.origin):
            return self.scanner.scan_resource(replace(record, id_verified=True)), stored
        # After a failed update, the template can name a resource that does not exist yet.
        if outcome is Outcome.DELETED and not self.scanner.state.failed_operation:
            return result, None
        return result, stored

    def _follow_deployment(
        self, stored: ResourceSnapshot | None, result: ResourceScanResult, encoder: ValueEncoder
    ) -> tuple[ResourceSnapshot, DeploymentSnapshot]:
        """Return the snapshot to continue with, and the resource's current deployment."""
        record = encoder.record
        origin = self.scanner.state.origin
        if stored is None or stored.deployment is None:
            return self._create_snapshot(), describe_deployment(encoder, origin, read_capture(result, record))

        old = stored.deployment
        if old.read_formats != get_read_formats(record):
            changed = self._list_open_paths(result)
            if stored.side_effects:
                changed += [change.path for change in stored.side_effects.changes]
            old = update_read_formats(old, changed, encoder.encode(read_capture(result, record)), record)
        # The ETag identifies the stack's state, so an equal one means that nothing was deployed.
        if old.state_etag == origin.etag:
            return stored, old

        new = describe_deployment(encoder, origin, read_capture(result, record))
        if old.identity != new.identity:  # The resource was replaced.
            return self._create_snapshot(), new
        change = DeploymentChange(self.findings.list_open(record.logical_id), old, new, encoder)
        return stored, change.apply(result, self.scanner.context)

    def _create_snapshot(self) -> ResourceSnapshot:
        return ResourceSnapshot(captured_at=self.now, values={})

    def _add_changes(
        self,
        result: ResourceScanResult,
        found: Iterable[Difference],
        snapshot: ResourceSnapshot,
        deployment: DeploymentSnapshot,
        encoder: ValueEncoder,
    ) -> ResourceScanResult:
        """Add the changes since the capture, except where the scan already reports a difference."""
        open_paths = self._list_open_paths(result)
        since = snapshot.captured_at
        differences = [
            mark_absorbed(item, deployment, open_paths, since, encoder) for item in result.differences
        ]
        if self.scanner.policy.undeclared == "ignore":
            return replace(result, differences=tuple(differences), snapshot_changes=())

        changes = tuple(
            replace(item, kind=Kind.UNDECLARED, source=Source.SNAPSHOT, since=since, revertible=False)
            for item in found
        )
        for item in changes:
            if not overlaps(item.path, (other.path for other in differences)):
                differences.append(item)
        return replace(result, differences=tuple(differences), snapshot_changes=changes)


def _get_deployment(snapshot: ResourceSnapshot | None) -> DeploymentSnapshot | None:
    if snapshot is None:
        return None
    return snapshot.deployment


def _run_step(
    step: Callable[[ResourceScanResult, ResourceSnapshot | None], ResourceDiff],
    result: ResourceScanResult,
    stored: ResourceSnapshot | None,
) -> ResourceDiff:
    """Limit an internal error to its resource, which keeps its stored snapshot."""
    try:
        return step(result, stored)
    except DriftwardenError:  # For example, KMS failed, which concerns the whole snapshot.
        raise
    except Exception as error:
        return describe_internal_error(result.record, error), stored
