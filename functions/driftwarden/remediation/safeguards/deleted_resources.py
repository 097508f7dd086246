"""Keep a revert from pointing at a deleted resource of the stack."""

from __future__ import annotations

from collections import Counter

from driftwarden.core.difference import Difference
from driftwarden.core.model import (
    DeletedResource,
    LiveResource,
    Outcome,
    Properties,
    ReadFailure,
    ReadResult,
    ResourceState,
    UnsupportedResource,
)
from driftwarden.read.api import read_resource
from driftwarden.scan.evaluate.mentions import StackNames
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import SnapshotComparer


class DeletionChecker:
    """Checks that the resources which a value names still exist, such as the queue in a redrive policy.

    It reads each of them once, because a scan of selected resources may not have read it.

    Attributes:
        unread: The logical ids of the resources whose read failed.
    """

    def __init__(self, scanner: ResourceScanner, compare_snapshot: SnapshotComparer | None = None) -> None:
        self.unread: set[str] = set()
        self._scanner = scanner
        self._compare_snapshot = compare_snapshot
        self._names = StackNames(
            scanner.state.records, scanner.context.region, scanner.context.account_id or ""
        )
        self._is_deleted: dict[str, bool] = {}
        self._reads: dict[str, ReadResult] = {}

    def find_refusal(self, record: ResourceState, difference: Difference) -> str:
        """Return why `difference.expected` must not be written, or "". Only new mentions count."""
        after = self._count_mentions(difference.expected, record)
        before = self._count_mentions(difference.live, record)
        deleted = [name for name in sorted(after - before) if self.is_deleted(name)]
        if not deleted:
            return ""
        return (
            f"the expected value refers to {', '.join(deleted)}, which was deleted. Recreate the deleted "
            "resource first, or change the template"
        )

    def is_deleted(self, logical_id: str) -> bool:
        """Return whether a scan reports a resource as deleted."""
        if logical_id not in self._is_deleted:
            self._is_deleted[logical_id] = self._check_deleted(self._scanner.state.records[logical_id])
        return self._is_deleted[logical_id]

    def read_live(self, record: ResourceState) -> Properties | None:
        """Return the live properties of one of the stack's resources, or None if AWS did not return any."""
        read = self._read(record)
        if isinstance(read, LiveResource):
            return read.properties
        return None

    def _count_mentions(self, value: object, record: ResourceState) -> Counter[str]:
        return Counter(named.logical_id for named in self._names.list_named(value, record))

    def _read(self, record: ResourceState) -> ReadResult:
        scanner = self._scanner
        if record.logical_id not in self._reads:
            self._reads[record.logical_id] = read_resource(record, scanner.access, scanner.state.records)
        return self._reads[record.logical_id]

    def _check_deleted(self, record: ResourceState) -> bool:
        scanner = self._scanner
        read = self._read(record)
        if isinstance(read, UnsupportedResource) and not record.id_verified and self._compare_snapshot:
            # Only the snapshot shows whether an earlier scan found the resource by this id.
            (result,) = self._compare_snapshot(scanner, [scanner.scan_resource(record)])
            return result.resource.outcome is Outcome.DELETED
        if isinstance(read, ReadFailure):
            self.unread.add(record.logical_id)
        return isinstance(read, DeletedResource)
