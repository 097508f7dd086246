"""Starts the reads that a scan needs besides the resource, so that they do not wait for each other.

They print nothing. The step that uses a result also reports its failure, so the output has a fixed order.
"""

from collections.abc import Iterator
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field

from driftwarden.cli.lookup.scanner_data import open_event_history, open_snapshot_reader
from driftwarden.cli.lookup.sources import switch_source
from driftwarden.cli.session import CommandSession
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.core.model import StackState
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import StoredFacts, load_history
from driftwarden.scan.snapshots.reader import SnapshotReader
from driftwarden.storage.s3 import ReportBucket


@dataclass(frozen=True, slots=True, kw_only=True)
class StackReads:
    """The running reads of one stack. `session` has the stack's source."""

    session: CommandSession
    state: Future[StackState]
    snapshots: Future[SnapshotReader | None]
    events: Future[EventHistory]


@dataclass(frozen=True, slots=True)
class BackgroundReads:
    """Starts each stack's reads once. `bucket` is the deployment's reports bucket."""

    bucket: ReportBucket | None
    _pool: Executor
    _started: dict[StackId, StackReads] = field(default_factory=dict)
    _snapshots: dict[StackId, Future[SnapshotReader | None]] = field(default_factory=dict)

    def load_history(
        self, session: CommandSession, bucket: ReportBucket, stack: StackId
    ) -> StoredFacts[FindingHistory]:
        """Return the finding history, which the scan needs too, and start the stack's other reads.

        Only a stored report says where cdkd's state is, so that read cannot start yet. Raises PublishError.
        """
        if stack.account != session.clients.account_id or stack.ref.is_placeholder:
            return load_history(bucket, stack)
        if stack.source is SourceKind.CLOUDFORMATION:
            self.start(session, stack)
        snapshots = self._start_snapshots(session, stack).result()
        return (snapshots and snapshots.get_prefetched_history(stack)) or load_history(bucket, stack)

    def start(self, session: CommandSession, stack: StackId) -> StackReads:
        """Return the reads of a stack in the caller's account."""
        if stack not in self._started:
            source = switch_source(session, stack.source)
            # The rules and the acceptances both need this bucket, and report it if it cannot be found.
            self._pool.submit(lambda: source.store.control.bucket)
            self._started[stack] = StackReads(
                session=source,
                state=self._pool.submit(source.store.load, stack.ref),
                snapshots=self._pool.submit(_prefetch_key, self._start_snapshots(session, stack), stack),
                events=self._pool.submit(_prefetch_marks, open_event_history(self.bucket, source.clients)),
            )
        return self._started[stack]

    def _start_snapshots(self, session: CommandSession, stack: StackId) -> Future[SnapshotReader | None]:
        if stack not in self._snapshots:
            snapshots = open_snapshot_reader(session, self.bucket) if self.bucket else None
            self._snapshots[stack] = self._pool.submit(_prefetch_snapshot, snapshots, stack)
        return self._snapshots[stack]


@contextmanager
def read_in_background(bucket: ReportBucket | None) -> Iterator[BackgroundReads]:
    """No read outlasts the block."""
    with ThreadPoolExecutor(5) as pool:
        yield BackgroundReads(bucket, pool)


def _prefetch_snapshot(snapshots: SnapshotReader | None, stack: StackId) -> SnapshotReader | None:
    if snapshots:
        snapshots.prefetch(stack)
    return snapshots


def _prefetch_key(reading: Future[SnapshotReader | None], stack: StackId) -> SnapshotReader | None:
    if snapshots := reading.result():
        snapshots.prefetch_key(stack)
    return snapshots


def _prefetch_marks(events: EventHistory) -> EventHistory:
    events.prefetch_marks()
    return events
