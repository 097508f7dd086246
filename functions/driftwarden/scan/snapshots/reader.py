"""Lets the CLI and the approval gate compare with the snapshots of scheduled scans, without changing them.

For example, a scheduled scan alerts that Alice changed a timeout that the template omits. When Bob then runs
`driftwarden drift`, he should see the same finding, and that needs the stored snapshot. Only scheduled scans
write snapshots (`store.py`), so Bob's scan never changes what later scans expect.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache, lru_cache, partial

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.names import format_s3_uri, format_stack_name
from driftwarden.core.stacks import StackId
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import StoredFacts, locate_history
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.memory import LoadedMemory
from driftwarden.scan.snapshots.storage.document import StackSnapshot, parse_snapshot
from driftwarden.scan.snapshots.storage.secret_hashes import decrypt_key
from driftwarden.storage.keys import build_snapshot_backup_key, build_snapshot_key
from driftwarden.storage.s3 import AWS_ERRORS, ReportBucket
from driftwarden.storage.value_key import load_value_key

NOT_CHECKED = (
    "Without a snapshot, as in a first scan, Driftwarden finds most common edits of properties that the "
    "template omits, but fewer of the rare edits, and no changed secret. `driftwarden explain STACK "
    "RESOURCE` lists the values that were not checked."
)


class _ParsedObjects:
    """Caches the last parsed snapshot and finding history, which a revert reads again for each resource."""

    def __init__(self) -> None:
        self.parse_snapshot = lru_cache(maxsize=1)(StackSnapshot.parse)
        self._history: StoredFacts[FindingHistory] | None = None

    def load_history(self, bucket: ReportBucket, stack: StackId) -> StoredFacts[FindingHistory]:
        stored = locate_history(bucket, stack)
        last = self._history
        if last and last.key == stored.key:
            stored = last
        stored = stored.refresh()
        self._history = stored
        return stored


@dataclass(frozen=True, slots=True, kw_only=True)
class _StoredObjects:
    """What the bucket has of one stack.

    Attributes:
        snapshot: The snapshot, or else its backup.
        problem: Why the snapshot itself cannot be used, or "" if it can or is missing.
        history: None if a newer Driftwarden wrote the snapshot.
        decrypt_key: Returns the snapshot's HMAC key, if it has one. Raises botocore's errors.
    """

    snapshot: StackSnapshot | None = None
    problem: str = ""
    history: StoredFacts[FindingHistory] | None = None
    decrypt_key: Callable[[], bytes | None] = lambda: None


@dataclass(frozen=True, slots=True, kw_only=True)
class SnapshotReader:
    """Loads what scheduled scans have stored about stacks. Thread-safe.

    Attributes:
        warn: Called with a message if a snapshot or its key is unavailable. `NOT_CHECKED` is a message of its
            own, so that a command can print it once for all stacks.
        on_missing: Called instead of `warn`, with the stack's name, if its snapshot does not exist or may not
            be read. That is normal for a stack that no scanner watches.
        key_clients: Clients for decrypting the HMAC key.
        open_events: Opens CloudTrail's event history, which shows whether a stack update or someone else
            changed an undeclared value. Without it, such a change counts as drift.
    """

    bucket: ReportBucket
    warn: Callable[[str], None]
    on_missing: Callable[[str], None] | None = None
    key_clients: Clients
    open_events: Callable[[Clients], EventHistory] | None = None
    _parsed: _ParsedObjects = field(default_factory=_ParsedObjects, init=False, repr=False)
    _prefetched: dict[StackId, _StoredObjects] = field(default_factory=dict, init=False, repr=False)

    def prefetch(self, stack: StackId) -> None:
        """Read the objects of a stack's next `load` now. If that fails, `load` repeats and reports it."""
        with suppress(PublishError, *AWS_ERRORS):
            self._prefetched[stack] = self._fetch(stack)

    def prefetch_key(self, stack: StackId) -> None:
        """Like `prefetch`, for the key of a snapshot that it has read."""
        if objects := self._prefetched.get(stack):
            with suppress(*AWS_ERRORS):
                objects.decrypt_key()

    def get_prefetched_history(self, stack: StackId) -> StoredFacts[FindingHistory] | None:
        """Return the finding history that `prefetch` has read, if any."""
        if objects := self._prefetched.get(stack):
            return objects.history
        return None

    def load(self, scanner: ResourceScanner) -> LoadedMemory:
        """Load the snapshot and the finding history of a scanner's stack, and warn of what is unusable.

        If a newer Driftwarden wrote the snapshot, the memory has only a `removal_blocker`.

        Raises:
            PublishError: s3:GetObject failed.
        """
        stack = StackId.from_ref(scanner.state.ref, scanner.access.clients.account_id)
        scanner.resolver.redactor.get_value_key = cache(lambda: load_value_key(self.bucket))
        objects = self._prefetched.pop(stack, None) or self._fetch(stack)
        snapshot = objects.snapshot
        stored = objects.history
        name = format_stack_name(scanner.state.ref)
        uri = format_s3_uri(self.bucket.name, build_snapshot_key(stack))
        problem = objects.problem or "does not exist, or you may not read it"

        if stored is None:
            self.warn(f"{uri} {problem}. A revert therefore removes nothing from stack {name}.")
            self.warn(NOT_CHECKED)
            blocker = f"the stack's snapshot {problem}"
            return LoadedMemory(bucket=self.bucket, key_clients=self.key_clients, removal_blocker=blocker)
        if stored.error:
            self.warn(
                f"the record of earlier findings of stack {name} {stored.error}. "
                "Its open findings are not checked."
            )
        if snapshot is None and not objects.problem and self.on_missing:
            self.on_missing(name)
        elif snapshot is None:
            self.warn(f"there is no snapshot of stack {name} to compare with: {uri} {problem}.")
            self.warn(NOT_CHECKED)

        events = None
        if snapshot and self.open_events:
            events = self.open_events(scanner.access.clients)
        get_key = cache(lambda: self._load_key(objects, stack))
        return LoadedMemory(
            history=stored.content,
            findings=stored.content.list_live_findings(),
            snapshot=snapshot,
            bucket=self.bucket,
            key_clients=self.key_clients,
            get_key=get_key,
            get_optional_key=get_key,
            events=events,
        )

    def _fetch(self, stack: StackId) -> _StoredObjects:
        body = self.bucket.get_body(build_snapshot_key(stack))
        problem = ""
        try:
            snapshot: StackSnapshot | None = self._parsed.parse_snapshot(body or b"")
        except InvalidObjectError as error:
            if error.is_newer:
                return _StoredObjects(problem=str(error))
            if body is not None:
                problem = str(error)
            snapshot = parse_snapshot(self.bucket.get_body(build_snapshot_backup_key(stack)))

        # A scan stores its findings before its snapshot, so in this order the history is never the older one.
        history = self._parsed.load_history(self.bucket, stack)
        objects = _StoredObjects(snapshot=snapshot, problem=problem, history=history)
        if snapshot and snapshot.encrypted_key:
            decrypt = partial(decrypt_key, self.key_clients, stack, snapshot.encrypted_key)
            return replace(objects, decrypt_key=cache(decrypt))
        return objects

    def _load_key(self, objects: _StoredObjects, stack: StackId) -> bytes | None:
        try:
            return objects.decrypt_key()
        except AWS_ERRORS as error:
            self.warn(
                f"secret values were not compared with the snapshot of stack {stack.name} "
                f"({format_aws_error(error)}), so changed text values may be masked. Allow kms:Decrypt on "
                "the KMS key of the Driftwarden deployment."
            )
            return None
