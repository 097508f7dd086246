"""Refuse a revert that would make a resource refer to a deleted resource of the same stack.

For example, someone deletes a dead-letter queue and points the main queue's `RedrivePolicy` at a new queue.
Restoring the declared policy would replace a working reference with a broken reference, so the deleted queue
must be recreated first.
"""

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
from driftwarden.scan.settings import MemoryLoader


class DeletionChecker:
    """Checks that the resources which a value refers to still exist, such as the queue in a redrive policy.

    It reads each such resource from AWS once, because a scan of selected resources may have skipped it.

    Attributes:
        unread: The logical ids of the resources whose read failed. They count as existing.
    """

    def __init__(self, scanner: ResourceScanner, load_memory: MemoryLoader | None = None) -> None:
        self.unread: set[str] = set()
        self._scanner = scanner
        self._load_memory = load_memory
        self._names = StackNames(
            scanner.state.records, scanner.context.region, scanner.context.account_id or ""
        )
        self._is_deleted: dict[str, bool] = {}
        self._reads: dict[str, ReadResult] = {}

    def find_refusal(self, record: ResourceState, difference: Difference) -> str:
        """Return a refusal if `difference.expected` adds a reference to a deleted resource, or else "".

        A reference that the live value already has does not count, because the revert does not make it worse.
        """
        after = self._count_mentions(difference.expected, record)
        before = self._count_mentions(difference.live, record)
        deleted = [name for name in sorted(after - before) if self.is_deleted(name)]
        if not deleted:
            return ""
        return (
            f"the expected value refers to {', '.join(deleted)}, which was deleted or is scheduled for "
            "deletion. Restore that resource first, or change the template"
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
        if isinstance(read, UnsupportedResource) and not record.id_verified and self._load_memory:
            # Only the snapshot shows whether an earlier scan found the resource by this id.
            (result,) = self._load_memory(scanner).compare(scanner, [scanner.scan_resource(record)]).results
            return result.resource.outcome is Outcome.DELETED
        if isinstance(read, ReadFailure):
            self.unread.add(record.logical_id)
        return isinstance(read, DeletedResource)
