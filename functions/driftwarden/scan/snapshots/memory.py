"""Runs `reconcile` on a memory that was loaded from S3, and keeps the secrets of earlier scans masked."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from driftwarden.aws.clients import Clients
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.scan.resource.hashing import create_hasher
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.resource.secret_holders import read_relatives
from driftwarden.scan.snapshots.live import LiveLookups
from driftwarden.scan.snapshots.reconcile import Reconciled, StackMemory, reconcile
from driftwarden.scan.snapshots.storage.document import StackSnapshot
from driftwarden.scan.snapshots.storage.secret_hashes import SecretHashes
from driftwarden.scan.snapshots.values.deploy_snapshots import follow_resources
from driftwarden.storage.s3 import ReportBucket


@dataclass(frozen=True, kw_only=True)
class LoadedMemory(StackMemory):
    """A stack's memory, with the means to fetch what only some scans need.

    Attributes:
        key_clients: Clients for KMS.
        get_key: Returns the snapshot's HMAC key. If KMS fails, a scanner's raises PublishError.
        get_optional_key: The same, but it returns None instead of raising.
        events: CloudTrail's event history. Without it, an undeclared value that a stack update changed
            indirectly counts as drift.
        is_first: Whether `snapshot` is new, because none was stored.
    """

    bucket: ReportBucket
    key_clients: Clients
    get_key: Callable[[], bytes | None] = lambda: None
    get_optional_key: Callable[[], bytes | None] = lambda: None
    events: EventHistory | None = None
    is_first: bool = False

    def compare(self, scanner: ResourceScanner, results: Sequence[ComparedResource]) -> Reconciled:
        """Reconcile a stack's results. If KMS denies a scanner the key, do so without the snapshot."""
        now = format_timestamp(datetime.now(UTC))
        hashers = create_hasher(self.get_key), create_hasher(self.get_optional_key)
        lookups = LiveLookups(scanner, *hashers, self.events)
        hashes = SecretHashes(scanner, self.bucket, self.key_clients)
        try:
            if not (self.problem or self.removal_blocker):
                hashes.load(self.snapshot, self.get_key)
                if self.is_writable and self.snapshot:
                    self._learn_secrets(scanner, results, self.snapshot)
            reconciled = reconcile(scanner, results, self, lookups, now)
            if self.is_writable and (snapshot := reconciled.next_snapshot):
                secrets = hashes.update(snapshot.secrets, results, self.get_key)
                snapshot = snapshot.model_copy(update={"secrets": secrets})
                reconciled = replace(reconciled, next_snapshot=snapshot)
        except PublishError as error:
            if not self.is_writable:
                raise
            reconciled = reconcile(scanner, results, replace(self, problem=str(error)), lookups, now)
        hashes.mask_unchecked(reconciled.results)
        return reconciled

    def _learn_secrets(
        self, scanner: ResourceScanner, results: Sequence[ComparedResource], snapshot: StackSnapshot
    ) -> None:
        """Let the redactor recognize each secret of which a newly stored value could contain a copy."""
        if self.is_first:  # The parent and nested stacks may have no stored hashes either.
            read_relatives(scanner)
        state = scanner.state
        read_since_deploy = {
            name
            for name, stored in follow_resources(snapshot.resources, state).items()
            if stored.deployment and stored.deployment.state_etag == state.origin.etag
        }
        if any(item.live is not None and item.record.logical_id not in read_since_deploy for item in results):
            for record in state.records.values():
                scanner.resolver.resolve_all(record, state)
