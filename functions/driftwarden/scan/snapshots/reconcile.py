"""Decides what a stack's scan means in the light of earlier scans. Values go in, and a result comes out.

Nothing here or in the modules below loads or saves. What can take a request to AWS is behind `ScanLookups`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackState
from driftwarden.findings.model.finding import ProvedClosure, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.sealing import unseal_evidence
from driftwarden.scan.resource.result import ComparedResource, ReconciledResource
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.snapshots.diff import FinishedResource, SnapshotDiffer
from driftwarden.scan.snapshots.lookups import ScanLookups
from driftwarden.scan.snapshots.open_findings.acceptances import list_acceptances
from driftwarden.scan.snapshots.open_findings.checker import OpenFindingChecker
from driftwarden.scan.snapshots.storage.document import ResourceSnapshot, StackSnapshot
from driftwarden.scan.snapshots.values.deploy_snapshots import follow_resources
from driftwarden.scan.snapshots.without_snapshot import check_without_snapshot


@dataclass(frozen=True, kw_only=True)
class StackMemory:
    """What earlier scans of a stack have stored.

    Attributes:
        history: None if it could not be read.
        findings: Those that are open or suppressed.
        snapshot: For a scanner's first scan, an empty one. None if there is none, and none will be saved.
        problem: Why the snapshot cannot be compared, or "".
        removal_blocker: Why nothing that is stored can be used, so that a revert must remove nothing, or "".
        is_writable: Whether the next snapshot will be saved, so that the next scan can rely on it.
    """

    history: FindingHistory | None = None
    findings: Sequence[TrackedFinding] = ()
    snapshot: StackSnapshot | None = None
    problem: str = ""
    removal_blocker: str = ""
    is_writable: bool = False


@dataclass(frozen=True, slots=True)
class Reconciled:
    """A stack's scan, compared with its memory.

    Attributes:
        results: In order, with the changes since the snapshot and the findings that stay open.
        closures: How each earlier finding that this scan closes was closed, by finding key.
        next_snapshot: None if no snapshot was compared.
        problem: Why the snapshot could not be compared, or "".
    """

    results: Sequence[ReconciledResource]
    closures: Mapping[str, ProvedClosure] = field(default_factory=dict)
    next_snapshot: StackSnapshot | None = None
    problem: str = ""


def reconcile(
    scope: StackScope,
    results: Sequence[ComparedResource],
    memory: StackMemory,
    lookups: ScanLookups,
    now: str,
) -> Reconciled:
    """Compare a stack's results with its snapshot, and decide which of its earlier findings close.

    Raises:
        PublishError: A secret must be hashed, and `lookups.hasher` has no key.
    """
    if blocker := memory.removal_blocker:
        checked = check_without_snapshot(scope, lookups, results)
        return Reconciled([replace(r, memory=replace(r.memory, removal_blocker=blocker)) for r in checked])

    state = scope.state
    snapshot = memory.snapshot
    snapshot_id = None
    if not memory.problem:
        snapshot_id = snapshot.id if snapshot else ""
    findings = [unseal_evidence(item, scope.resolver.redactor.get_value_key) for item in memory.findings]
    checker = OpenFindingChecker(scope, lookups, findings, lookups.optional_hasher, snapshot_id)
    if memory.problem or snapshot is None:
        checked = check_without_snapshot(scope, lookups, results, checker)
        if memory.problem:
            checked = [_mark_void_acceptances(state, result, memory) for result in checked]
        return Reconciled(checked, checker.ends, problem=memory.problem)

    stored = follow_resources(snapshot.resources, state)
    diffs = SnapshotDiffer(
        scope=scope,
        lookups=lookups,
        hasher=lookups.hasher,
        now=now,
        findings=checker,
        history=memory.history,
        events=lookups.events,
        saves_snapshots=memory.is_writable,
    ).diff_all(results, stored)
    next_snapshot = StackSnapshot(
        id=snapshot.id,
        deleted_id=snapshot.deleted_id,
        stack=state.ref.name,
        region=state.ref.region,
        encrypted_key=snapshot.encrypted_key,
        secrets=snapshot.secrets,
        resources=_merge_resources(stored, diffs, state),
    )
    return Reconciled([diff.result for diff in diffs], checker.ends, next_snapshot)


def _mark_void_acceptances(
    state: StackState, result: ReconciledResource, memory: StackMemory
) -> ReconciledResource:
    """Fill in `ended_acceptances`, in a scan that could not compare with the snapshot.

    Those acceptances no longer suppress anything. They are the ones that the snapshot lists as void, if it
    was loaded, and the ones that are older than an open finding at their path. That finding could not have
    opened if the acceptance had still applied.
    """
    name = result.record.logical_id
    ended: set[str] = set()
    old = memory.snapshot.resources.get(name) if memory.snapshot else None
    if old and old.deployment:
        ended.update(old.deployment.ended_acceptances)

    open_findings = [finding for finding in memory.findings if finding.is_open and finding.logical_id == name]
    opened_at = {finding.path: format_timestamp(finding.timeline.first_seen) for finding in open_findings}
    for acceptance in list_acceptances(state, result.record):
        if acceptance.accepted_at < opened_at.get(format_path(acceptance.path), ""):
            ended.add(acceptance.id)
    return replace(result, memory=replace(result.memory, ended_acceptances=ended))


def _merge_resources(
    stored: dict[str, ResourceSnapshot], diffs: Sequence[FinishedResource], state: StackState
) -> dict[str, ResourceSnapshot]:
    """Return the latest snapshot of each resource that may still be in the stack."""
    updated = {diff.result.record.logical_id: diff.snapshot for diff in diffs}
    resources = {}
    for name, snapshot in (stored | updated).items():
        may_exist = name in state.records or bool(state.unreadable)
        if snapshot and may_exist:
            resources[name] = snapshot
    return resources
