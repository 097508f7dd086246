"""Compares a resource with its snapshot from earlier scans."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING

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
from driftwarden.scan.resource.hashing import SecretHasher, ValueEncoder, is_hashed
from driftwarden.scan.resource.result import ResourceScanResult, describe_internal_error
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.absorbed import restore_absorbed
from driftwarden.scan.snapshots.acceptances import iter_ended, list_acceptances
from driftwarden.scan.snapshots.capture import CaptureComparison, read_capture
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
    ) -> list[tuple[ResourceScanResult, ResourceSnapshot | None]]:
        """Apply `diff` to each result, and check the functions' code. `stored` is keyed by logical id."""
        diffs = [_run_step(self.diff, result, stored.get(result.record.logical_id)) for result in results]
        checks = {name: snapshot.code for name, snapshot in stored.items()}
        watched = {
            result.record.logical_id
            for result, new in diffs
            if self._watches_code(result, new if self.is_scanner else stored.get(result.record.logical_id))
        }
        verified = verify_code(self.scanner, [result for result, _ in diffs], checks, watched)
        return [
            _run_step(partial(self._finish, snapshot=snapshot), result, stored.get(result.record.logical_id))
            for result, (_, snapshot) in zip(verified, diffs, strict=True)
        ]

    def _watches_code(self, result: ResourceScanResult, snapshot: ResourceSnapshot | None) -> bool:
        """Return whether the snapshot has the live code's hash, or shows a change that counts as drift."""
        observed = snapshot.deployment.observed if snapshot and snapshot.deployment else None
        is_reported = any(item.path == (CODE_HASH,) for item in result.differences)
        is_drift = is_reported and self.scanner.policy.undeclared == "drift"
        return is_drift or bool(result.code_hash and get_value(observed, (CODE_HASH,)) == result.code_hash)

    def _finish(
        self, result: ResourceScanResult, stored: ResourceSnapshot | None, snapshot: ResourceSnapshot | None
    ) -> tuple[ResourceScanResult, ResourceSnapshot | None]:
        """Check the open findings, and record the code check, ended acceptances and correct values."""
        result = exclude_failure_effects(self.scanner, result, stored, self._list_open_paths(result))
        result, retained = self.findings.check(result)
        snapshot = snapshot and forget_values(snapshot, retained, result.record)
        if snapshot and result.code_check:
            snapshot = record_code(snapshot, result.code_check)
        if snapshot and snapshot.deployment:
            result, snapshot = self._end_acceptances(result, snapshot, snapshot.deployment)
        if not (self.is_scanner and snapshot and result.resolved_baseline):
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
        sees_all = self.scanner.state.is_stable and self.scanner.policy.undeclared != "ignore"
        if result.live is not None and sees_all:
            ended = tuple(dict.fromkeys((*ended, *iter_ended(self.scanner.state, result))))
        deployment = deployment.model_copy(update={"ended_acceptances": ended})
        snapshot = snapshot.model_copy(update={"deployment": deployment})
        return replace(result, ended_acceptances=frozenset(ended)), snapshot

    def diff(
        self, result: ResourceScanResult, stored: ResourceSnapshot | None
    ) -> tuple[ResourceScanResult, ResourceSnapshot | None]:
        """Return the result with the changes since the snapshot, and the snapshot to store.

        Values stay as captured, so a change is reported for as long as it persists. The resource is read
        again if cdkd's capture absorbed an edit, or to confirm a change in a batch response.
        """
        if result.resolved_baseline is None:
            return self._diff_unread(result, stored)
        state = self.scanner.state
        context = self.scanner.context
        record = state.records[result.record.logical_id]
        encoder = ValueEncoder(record, result.resolved_baseline, self.hasher)
        snapshot, deployment = self._follow_deployment(stored, result, encoder)
        edited = self.findings.list_live_paths(result)
        accepted = self.scanner.accepted_captures.get(record.logical_id, ())
        absorbed = [path for path in deployment.absorbed_paths if not overlaps(path, accepted)]
        trusted = restore_absorbed(deployment, absorbed, result, encoder)
        snapshot, trusted = follow_stack_tags(snapshot, trusted, result.live or {})
        dated = replace(trusted, schema_date=deployment.schema_date)
        compare = partial(
            CaptureComparison, deployment.observed or {}, dated, encoder=encoder, context=context
        )
        capture = compare(result)
        may_have_new_field = deployment.schema_date < get_schema_date() and any(
            item.source is Source.CAPTURE for item in result.differences
        )
        # An outdated batch response must neither report a change nor end an acceptance.
        has_acceptance = any(
            item.id not in deployment.ended_acceptances for item in list_acceptances(state, result)
        )
        needs_direct_read = result.used_prefetch and (has_acceptance or any(capture.iter_changes()))
        if trusted != record or may_have_new_field or needs_direct_read:
            result = self.scanner.scan_resource(dated)
            if result.live is None:
                return result, stored
            capture = compare(result)
        tracker = UnresolvedValueTracker(snapshot.unresolved, encoder, self.now, self.scanner, edited)
        result = replace(result, differences=(*result.differences, *tracker.compare(result)))
        resource = tracker.excuse_unavailable(result.resource) if self.is_scanner else result.resource
        result = replace(result, resource=replace(resource, hashed_paths=tuple(tracker.hashed_paths)))
        result = self._add_changes(result, capture.iter_changes(), snapshot, deployment, encoder)
        result, policies = check_hidden_policies(result, snapshot.foreign_policies, encoder, self.scanner)
        earlier = stored.deployment if stored else None
        if self.scanner.records_decisions and earlier and earlier.observed:
            # After a deployment, `capture` has parts of this read, which prove nothing about it.
            result = replace(result, decisions=(*result.decisions, *capture.iter_decisions(earlier.observed)))
        if not self._is_deployed_as_declared(record):
            return result, stored or self._create_snapshot()
        is_deployed = earlier is not None and earlier.state_etag != state.origin.etag
        result, pending, confirmed = self._separate_side_effects(
            result, snapshot, encoder, is_new=is_deployed
        )
        observed = capture.update_capture()
        for item in confirmed:
            observed = replace_captured(observed, item.path, item.live, encoder)
        unresolved = tracker.entries
        if contains_unknown(result.live):  # An entry can be for a value that was not read.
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

    def _is_deployed_as_declared(self, record: ResourceState) -> bool:
        """Return whether a read can become the snapshot. That includes what a failed deletion left."""
        if operation := self.scanner.state.failed_operation:
            return not operation.is_update and record.logical_id not in operation.uncertain
        return self.scanner.state.is_stable

    def _separate_side_effects(
        self, result: ResourceScanResult, snapshot: ResourceSnapshot, encoder: ValueEncoder, *, is_new: bool
    ) -> tuple[ResourceScanResult, SideEffects | None, list[Difference]]:
        """Return the result with side effects suppressed, those to check again, and the confirmed ones."""
        stored = snapshot.side_effects
        changes = [
            c for c in result.differences if c in result.snapshot_changes and result.mask_path(c) == c.path
        ]
        known = [c for c in changes if stored and record_open_finding(c.path, c, encoder) in stored.changes]
        open_paths = self._list_open_paths(result)
        new = [c for c in changes if is_new and c not in known and not overlaps(c.path, open_paths)]
        is_due = (known or new) and self.scanner.state.deployment_started_at
        if not (is_due and self._checker and (effects := self._checker.check(known, new, stored, encoder))):
            return result, None, []
        found = [c for c in changes if c.path in (change.path for change in effects.changes)]
        recheck_at = shift_timestamp(effects.seen_at, EVENT_HISTORY_LAG)
        if self.now >= recheck_at:
            remaining = tuple(item for item in result.differences if item not in found)
            return replace(result, differences=remaining), None, found
        suppression = Suppression(
            kind=SuppressionKind.OTHER_STACK, reason="side effect of the deploy", recheck_at=recheck_at
        )
        differences = (replace(d, suppression=suppression) if d in found else d for d in result.differences)
        return replace(result, differences=tuple(differences)), effects, []

    @cached_property
    def _checker(self) -> SideEffectChecker | None:
        # Imported lazily: most deployments change no undeclared value.
        from driftwarden.scan.snapshots.side_effects import SideEffectChecker

        history = self.history
        events = self.events
        if history and events:
            return SideEffectChecker(self.scanner, history, events, self.now)
        return None

    def _list_open_paths(self, result: ResourceScanResult) -> list[Path]:
        return [finding.path for finding in self.findings.list_open(result.record.logical_id)]

    def _diff_unread(
        self, result: ResourceScanResult, stored: ResourceSnapshot | None
    ) -> tuple[ResourceScanResult, ResourceSnapshot | None]:
        """Trust "not found" for an id of uncertain form, if an earlier scan read the resource by that id."""
        record = result.record
        outcome = result.resource.outcome
        if record.is_located_by_output:
            return result, stored  # The earlier scan may have used another output.
        known = stored.deployment.identity if stored and stored.deployment else ""
        is_uncertain = outcome is Outcome.NOT_SUPPORTED and not record.id_verified
        if is_uncertain and known == identify_resource(record, self.scanner.state.origin):
            return self.scanner.scan_resource(replace(record, id_verified=True)), stored
        # After a failed update, the template can name a resource that does not exist yet.
        if outcome is Outcome.DELETED and not self.scanner.state.failed_operation:
            return result, None
        return result, stored

    def _follow_deployment(
        self, stored: ResourceSnapshot | None, result: ResourceScanResult, encoder: ValueEncoder
    ) -> tuple[ResourceSnapshot, DeploymentSnapshot]:
        old = stored.deployment if stored else None
        origin = self.scanner.state.origin
        if stored and old and old.read_formats != get_read_formats(encoder.record):
            unconfirmed = stored.side_effects.changes if stored.side_effects else ()
            changed = [*self._list_open_paths(result), *(change.path for change in unconfirmed)]
            old = update_read_formats(
                old, changed, encoder.encode(read_capture(result, encoder.record)), encoder.record
            )
        if stored and old and old.state_etag == origin.etag:
            return stored, old
        new = describe_deployment(encoder, origin, read_capture(result, encoder.record))
        if stored is None or old is None or old.identity != new.identity:
            return self._create_snapshot(), new
        change = DeploymentChange(self.findings.list_open(result.record.logical_id), old, new, encoder)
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
        open_paths = self._list_open_paths(result)

        def annotate(item: Difference) -> Difference:
            if item.kind is Kind.TEMPLATE_MISMATCH:
                item = replace(item, seen_as_drift=overlaps(item.path, open_paths))
            is_absorbed = overlaps(item.path, deployment.absorbed_paths) and not item.suppression
            if is_absorbed and is_hashed(item.expected):
                item = replace(encoder.encode_difference(item), expected=item.expected, revertible=False)
            if not is_absorbed:
                return item
            return replace(item, source=Source.SNAPSHOT, since=snapshot.captured_at)

        differences = list(map(annotate, result.differences))
        changes: tuple[Difference, ...] = ()
        if self.scanner.policy.undeclared != "ignore":
            changes = tuple(
                replace(
                    item,
                    kind=Kind.UNDECLARED,
                    source=Source.SNAPSHOT,
                    since=snapshot.captured_at,
                    revertible=False,
                )
                for item in found
            )
            for item in changes:
                if not overlaps(item.path, (other.path for other in differences)):
                    differences.append(item)
        return replace(result, differences=tuple(differences), snapshot_changes=changes)


def _run_step(
    step: Callable[
        [ResourceScanResult, ResourceSnapshot | None], tuple[ResourceScanResult, ResourceSnapshot | None]
    ],
    result: ResourceScanResult,
    stored: ResourceSnapshot | None,
) -> tuple[ResourceScanResult, ResourceSnapshot | None]:
    """Limit an internal error to its resource, which keeps its stored snapshot."""
    try:
        return step(result, stored)
    except DriftwardenError:  # For example, KMS failed, which concerns the whole snapshot.
        raise
    except Exception as error:
        return describe_internal_error(result.record, error), stored
