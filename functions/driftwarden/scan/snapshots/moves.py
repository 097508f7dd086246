"""Follows a resource that moves to another stack of its account and region, as in a stack refactor.

Suppose that a function moves from Shop to Jobs. Either stack can be scanned first.

- Jobs has a resource without a snapshot. The index (`move_index.py`) names Shop, so Jobs takes the function's
  snapshot and findings from there. Once it has saved them, it closes the findings in Shop's history.
- Shop keeps the snapshot of the departed function. Its findings stay open until Jobs takes them.

That needs access to both stacks' objects, which a fleet's scanner has. The scanner of a listed stack has it
only for its nested stacks. Otherwise the findings end, with a message that names the new stack.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import cached_property, partial
from typing import Final

from driftwarden.core.errors import PublishError, StateError
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, ResourceState, StackId
from driftwarden.findings.model.finding import SUPPRESSED_STATES, FindingEnd, FindingState, TrackedFinding
from driftwarden.findings.storage.store import load_history
from driftwarden.findings.tracking.handover import Handover, release_findings
from driftwarden.reports.storage.keys import build_snapshot_key
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.resources.registry import select_reader
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.deploys.failed_stacks import get_last_deployed
from driftwarden.scan.snapshots.inherited_keys import inherit_key, list_used_keys
from driftwarden.scan.snapshots.move_index import RENEWAL_INTERVAL, MoveIndex
from driftwarden.scan.snapshots.storage.document import (
    DepartedResource,
    ResourceSnapshot,
    StackSnapshot,
    parse_snapshot,
)
from driftwarden.scan.snapshots.values.deployments import build_stamp, identify_resource
from driftwarden.secrets.output.declaration_hashes import hash_value

log = logging.getLogger(__name__)

_DEPARTED_RETENTION: Final = timedelta(days=30)
"""How long a resource can be outside any stack, as between a removal that retains it and its import."""
_MAX_DEPARTED: Final = 500
_MAX_WAIT: Final = timedelta(days=1)
"""How long findings stay open for their new stack. A fleet scans each stack at least once in that time."""


@dataclass(frozen=True, kw_only=True)
class _Arrival:
    """A resource of this stack, and its entry in the snapshot `source` of the `stack` that had it before.

    `is_only_imported` means that this stack has not written the resource, so no deploy explains a change.
    """

    record: ResourceState
    stack: StackId
    source: StackSnapshot
    entry: DepartedResource
    is_only_imported: bool


class MoveTracker:
    """Follows moves during one scan. Call `receive`, `review_ends`, `record_departures` and then `commit`.

    Methods raise `PublishError` if an S3 request fails.

    Args:
        scanner: The scanner of the stack.
        bucket: The reports bucket.
        loaded: The stack's stored snapshot, or an empty one. It must have an `id`.
        now: ISO 8601, UTC.

    Attributes:
        handovers: The findings that `receive` found in other stacks.
    """

    def __init__(
        self, scanner: ResourceScanner, bucket: ReportBucket, loaded: StackSnapshot, now: str
    ) -> None:
        self.handovers: list[Handover] = []
        self._scanner = scanner
        self._state = scanner.state
        self._stack = StackId.from_ref(scanner.state.ref, scanner.access.clients.account_id)
        self._bucket = bucket
        self._loaded = loaded
        self._now = now
        self._received: set[str] = set()
        self._index = MoveIndex(bucket, self._stack)

    def receive(self) -> StackSnapshot:
        """Return the snapshot with the values of the resources that came from other stacks."""
        snapshot = self._loaded
        found = self._find_arrivals()
        self._received = set(found)
        for stack, arrivals in group_by(found.values(), lambda arrival: arrival.stack).items():
            for arrival in arrivals:
                resource = self._restamp(arrival)
                resources = snapshot.resources | {arrival.record.logical_id: resource}
                snapshot = snapshot.model_copy(update={"resources": resources})
                snapshot = inherit_key(snapshot, arrival.record.logical_id, arrival.source, stack)
            self._collect_findings(stack, arrivals)
        return snapshot

    def review_ends(
        self,
        ends: Mapping[str, FindingEnd],
        findings: Sequence[TrackedFinding],
        list_fleet_stacks: Callable[[], Collection[StackId]],
    ) -> dict[str, FindingEnd]:
        """Return the `ends` by key, without those of the open findings that another stack will take."""
        reviewed = dict(ends)
        for resource_hash, entry in self._departed.items():
            own = [
                item for item in findings if item.is_open and item.key in ends and _belongs_to(item, entry)
            ]
            if not own:
                continue
            for stack in self._list_declaring_stacks(own[0].type, resource_hash)[:1]:
                is_awaited = self._may_take_over(stack, resource_hash, entry, list_fleet_stacks)
                for finding in own:
                    del reviewed[finding.key]
                    if not is_awaited:
                        reviewed[finding.key] = _describe_move(ends[finding.key], stack)
        return reviewed

    def record_departures(self, snapshot: StackSnapshot) -> StackSnapshot:
        """Return the next snapshot with what another stack needs to take over a resource."""
        update = {"resource_ids": self._resource_ids, "departed": self._departed, "indexed_at": ""}
        is_unchanged = _list_hashes(snapshot.model_copy(update=update)) == _list_hashes(self._loaded)
        indexed_at = self._loaded.indexed_at
        if is_unchanged and indexed_at and not has_elapsed(indexed_at, self._now, RENEWAL_INTERVAL):
            update["indexed_at"] = indexed_at
        snapshot = snapshot.model_copy(update=update)
        return snapshot.model_copy(update={"inherited_keys": list_used_keys(snapshot)})

    def commit(self, snapshot: StackSnapshot) -> StackSnapshot:
        """Close the received findings in their old stacks, update the index, and return the snapshot to save.

        Until that snapshot is saved, each scan receives the same resources again.
        """
        for handover in self.handovers:
            release = partial(release_findings, handover=handover, target=self._stack, now=self._now)
            load_history(self._bucket, handover.source.stack_id).update(release)
        if snapshot.indexed_at:
            return snapshot
        try:
            self._index.register(_list_hashes(snapshot), self._received, self._now)
        except PublishError as error:
            log.warning("The next scan adds the stack's resources to the index of moves: %s", error)
            return snapshot
        return snapshot.model_copy(update={"indexed_at": self._now})

    @cached_property
    def _resource_ids(self) -> dict[str, str]:
        """The hash of each resource. One that cannot be identified in this scan keeps its earlier one."""
        hashes = {}
        if self._state.unreadable:
            hashes = dict(self._loaded.resource_ids)
        for name, record in self._state.records.items():
            if resource_hash := self._hash(record) or self._loaded.resource_ids.get(name):
                hashes[name] = resource_hash
        return hashes

    @cached_property
    def _departed(self) -> dict[str, DepartedResource]:
        """The resources that have left the stack, by hash. The most recent ones come first."""
        current = set(self._resource_ids.values())
        kept = [
            (resource_hash, entry)
            for resource_hash, entry in _list_entries(self._loaded, self._now).items()
            if resource_hash not in current and not has_elapsed(entry.left_at, self._now, _DEPARTED_RETENTION)
        ]
        kept.sort(key=lambda item: item[1].left_at, reverse=True)
        return dict(kept[:_MAX_DEPARTED])

    def _find_arrivals(self) -> dict[str, _Arrival]:
        new = self._list_new_resources()
        if not new:
            return {}
        arrivals: dict[str, _Arrival] = {}
        for stack in self._index.list_other_stacks(new):
            for resource_hash, arrival in self._iter_arrivals(stack, new):
                # After several moves, the stack that had it last has its current values.
                if (
                    resource_hash not in arrivals
                    or arrivals[resource_hash].entry.left_at < arrival.entry.left_at
                ):
                    arrivals[resource_hash] = arrival
        return arrivals

    def _list_new_resources(self) -> dict[str, ResourceState]:
        """List the resources that are new to the stack and may have existed before, by hash."""
        known_hashes = set(self._loaded.resource_ids.values())
        known_identities = {
            item.deployment.identity for item in self._loaded.resources.values() if item.deployment
        }
        new = {}
        for name, record in self._state.records.items():
            resource_hash = self._resource_ids.get(name)
            # A created resource can reuse the name of a deleted one. cdkd does not record an import.
            was_created = bool(self._state.origin.stack_arn) and not record.may_be_imported
            if not resource_hash or was_created or resource_hash in known_hashes:
                continue
            if identify_resource(record, self._state.origin) not in known_identities:
                new[resource_hash] = record
        return new

    def _iter_arrivals(
        self, stack: StackId, new: Mapping[str, ResourceState]
    ) -> Iterator[tuple[str, _Arrival]]:
        source = parse_snapshot(self._bucket.get_body(build_snapshot_key(stack)))
        if source is None:
            return
        for resource_hash, entry in _list_entries(source, self._now).items():
            record = new.get(resource_hash)
            # Two stacks can declare the same resource, such as a setting of the account.
            if record is None or stack in self._list_declaring_stacks(record.resource_type, resource_hash):
                continue
            versions = self._list_versions(record)
            if ABSENT not in versions:  # Otherwise this stack has created it.
                yield (
                    resource_hash,
                    _Arrival(
                        record=record,
                        stack=stack,
                        source=source,
                        entry=entry,
                        is_only_imported=len(versions) == 1,
                    ),
                )

    def _list_versions(self, record: ResourceState) -> list[object]:
        """Return the result of `StackState.iter_versions`, or nothing if it is unknown."""
        try:
            return list(self._state.iter_versions(record.logical_id))
        except StateError:
            return []

    def _restamp(self, arrival: _Arrival) -> ResourceSnapshot:
        """Return the resource's snapshot with a stamp in which the move is no replacement."""
        snapshot = get_last_deployed(arrival.entry.snapshot)
        if snapshot.deployment is None:
            return snapshot
        stamp = build_stamp(arrival.record, self._state.origin)
        update = {"identity": stamp.identity}
        if arrival.is_only_imported:
            update |= {"revision": stamp.revision, "deployed_at": stamp.deployed_at}
        return snapshot.model_copy(update={"deployment": snapshot.deployment.model_copy(update=update)})

    def _collect_findings(self, stack: StackId, arrivals: Sequence[_Arrival]) -> None:
        history = load_history(self._bucket, stack).record
        # Acceptances and rules name the old stack, so what they hide is a new finding here.
        live = [finding for finding in history.list_live_findings() if finding.state not in SUPPRESSED_STATES]
        findings = [
            self._relocate(finding, arrival)
            for arrival in arrivals
            for finding in live
            if _belongs_to(finding, arrival.entry)
        ]
        if findings:
            self.handovers.append(Handover(history, tuple(findings)))

    def _relocate(self, finding: TrackedFinding, arrival: _Arrival) -> TrackedFinding:
        """Return a finding as if this stack had reported it, against the values that it now takes over."""
        name = arrival.record.logical_id
        expectation = finding.evidence.expectation
        if expectation:
            stamp = build_stamp(arrival.record, self._state.origin)
            expectation = replace(expectation, identity=stamp.identity)
            if arrival.is_only_imported:
                expectation = replace(expectation, revision=stamp.revision)
            if expectation.snapshot == arrival.source.id:
                expectation = replace(expectation, snapshot=self._loaded.id)
        return replace(
            finding,
            key=compute_finding_key(self._stack, name, finding.path),
            logical_id=name,
            evidence=replace(finding.evidence, expectation=expectation),
        )

    def _may_take_over(
        self,
        stack: StackId,
        resource_hash: str,
        entry: DepartedResource,
        list_fleet_stacks: Callable[[], Collection[StackId]],
    ) -> bool:
        """Return whether a scanner with access to this stack's objects has yet to see the moved resource."""
        if has_elapsed(entry.left_at, self._now, _MAX_WAIT) or stack in self._index.list_other_stacks(
            [resource_hash]
        ):
            return False
        return stack in list_fleet_stacks() or load_history(self._bucket, stack).etag is not None

    def _list_declaring_stacks(self, resource_type: str, resource_hash: str) -> list[StackId]:
        """List the other stacks whose deployed state has a resource now."""
        others = self._state.other_stacks.find_by_type(resource_type)
        refs = [other.stack for other in others if self._hash(other) == resource_hash]
        return [StackId.from_ref(ref, self._stack.account) for ref in refs]

    def _hash(self, record: ResourceState) -> str:
        """Return what identifies a resource in any stack, or "" if that is unknown or a secret.

        Some ids are unique only with a property, such as the name of an inline policy with its `Roles`.
        """
        if record.id_error or not record.physical_id:
            return ""
        locators = [path.partition(".")[0] for path in select_reader(record).located_by]
        parts = [
            record.resource_type,
            record.physical_id,
            [str(record.properties.get(name)) for name in locators],
        ]
        if self._scanner.resolver.redactor.redact(parts) != parts:
            return ""
        return hash_value(parts)


def _list_entries(snapshot: StackSnapshot, now: str) -> dict[str, DepartedResource]:
    """Return a snapshot's departed resources by hash, and its others as if they left `now`."""
    entries = dict(snapshot.departed)
    for name, resource_hash in snapshot.resource_ids.items():
        if name in snapshot.resources:
            entries[resource_hash] = DepartedResource(
                logical_id=name, left_at=now, snapshot=snapshot.resources[name]
            )
    return entries


def _list_hashes(snapshot: StackSnapshot) -> set[str]:
    return {*snapshot.resource_ids.values(), *snapshot.departed}


def _belongs_to(finding: TrackedFinding, entry: DepartedResource) -> bool:
    """A logical id alone can stand for a resource and for its replacement."""
    expectation = finding.evidence.expectation
    deployment = entry.snapshot.deployment
    if expectation and deployment and expectation.identity != deployment.identity:
        return False
    return finding.logical_id == entry.logical_id


def _describe_move(end: FindingEnd, stack: StackId) -> FindingEnd:
    note = f"the resource left the stack for {stack.name}; the finding cannot follow it, so check it there"
    return FindingEnd(FindingState.REMOVED, note, remains_live=end.remains_live)
