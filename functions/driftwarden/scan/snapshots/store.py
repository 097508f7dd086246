"""Stores stack snapshots in the reports bucket.

A snapshot is the only record of the values it holds, so each has a backup that replaces it if it is lost or
corrupt. If both are unusable, it is captured again under a new id.
"""

from __future__ import annotations

import logging
from base64 import b64encode
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import cached_property
from typing import Final
from uuid import uuid4

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.core.errors import PublishError
from driftwarden.core.findings import StackReport
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackId, StackState
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.lifecycle import restore_findings
from driftwarden.findings.model import FindingEnd, TrackedFinding
from driftwarden.findings.store import load_history
from driftwarden.reports.storage.conditional import put_if_unchanged
from driftwarden.reports.storage.corrupt import preserve_invalid
from driftwarden.reports.storage.keys import (
    build_corrupt_prefix,
    build_snapshot_backup_key,
    build_snapshot_key,
)
from driftwarden.reports.storage.s3 import AWS_ERRORS, ReportBucket
from driftwarden.scan.cloudtrail.event_history import EventHistory
from driftwarden.scan.resource.hashing import create_hasher
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.resource.secret_sources import read_relatives
from driftwarden.scan.snapshots.acceptances import list_acceptances
from driftwarden.scan.snapshots.deployments import follow_resources
from driftwarden.scan.snapshots.diff import SnapshotDiffer
from driftwarden.scan.snapshots.document import StackSnapshot
from driftwarden.scan.snapshots.open_findings.checker import OpenFindingChecker
from driftwarden.scan.snapshots.secret_hashes import SecretHashes, build_encryption_context, decrypt_key

_KEY_BYTES: Final = 32

log = logging.getLogger(__name__)


class SnapshotStore:
    """Loads, compares and saves the snapshot during one scan of a stack.

    Call `compare`, then `report_integrity`, which copies a corrupt snapshot, and then `save`.

    `key` is the KMS key that encrypts the HMAC key. Without it, secret values are left out of the snapshot.

    Attributes:
        problem: Why `compare` could not use the snapshot, or "".
        unsaved: The open findings that the previous scan could not save in the history.
        ends: How findings of the history ended, by key. Set by `compare`.
        history: The history that `compare` read, or an empty one.
    """

    def __init__(self, clients: Clients, bucket: ReportBucket, key: str | None) -> None:
        self._clients = clients
        self.bucket = bucket
        self._kms_key = key
        self._etag: str | None = None
        self._primary: StackSnapshot | None = None
        self._loaded: StackSnapshot | None = None  # The primary object, or else its backup.
        self._to_save: StackSnapshot | None = None  # None if nothing may be written.
        self._invalid: dict[str, InvalidObjectError] = {}
        self._has_backup = False
        self._has_read_history = False
        self._new_encrypted_key = ""
        self.problem = ""
        self.unsaved: Sequence[TrackedFinding] = ()
        self.ends: Mapping[str, FindingEnd] = {}
        self.history = FindingHistory(stack="", region="")

    def compare(
        self,
        scanner: ResourceScanner,
        results: Sequence[ResourceScanResult],
        events: EventHistory | None = None,
    ) -> Sequence[ResourceScanResult]:
        """Compare a stack's scan results with its snapshot and history, and prepare the snapshot for `save`.

        With `events`, the side effects of a deployment are told from edits.

        Returns:
            The results in order, with the changes since the snapshot and the findings that stay open. If S3
            or KMS fails, `problem` has the reason why the snapshot was not compared.
        """
        state = scanner.state
        history = self._load_history(scanner)
        self.history = history or self.history
        known = restore_findings(self.history, self.unsaved).list_live_findings()
        hashes = SecretHashes(scanner, self.bucket, self._clients)
        hash_if_possible = create_hasher(lambda: self._optional_key)
        try:
            self._load()
            hashes.load(self._loaded, lambda: self._key)
            if self._loaded is None:
                # Its parent and nested stacks may have no stored hashes either, so read their secrets.
                read_relatives(scanner)
            stored = follow_resources(self._loaded_or_empty.resources, state)
            snapshot_id = self._loaded_or_empty.id or uuid4().hex
            checker = OpenFindingChecker(scanner, known, hash_if_possible, snapshot_id)
            differ = SnapshotDiffer(
                scanner=scanner,
                hasher=create_hasher(lambda: self._key),
                now=format_timestamp(datetime.now(UTC)),
                findings=checker,
                history=history,
                events=events,
                saves_snapshots=True,
            )
            diffs = differ.diff_all(results, stored)
            secrets = hashes.update(self._loaded_or_empty.secrets, results, lambda: self._key)
        except PublishError as error:
            self.problem = f"undeclared values were not compared with the snapshot: {error}"
            checker = OpenFindingChecker(scanner, known, hash_if_possible, snapshot_id=None)
            results = [self._drop_ended(state, result, known) for result in results]
            results = checker.check_all(results)
            self.ends = checker.ends
            hashes.mask_unchecked(results)
            return results
        self.ends = checker.ends
        compared = [result for result, _ in diffs]
        hashes.mask_unchecked(compared)

        updated = {result.record.logical_id: snapshot for result, snapshot in diffs}
        resources = {}
        for name, snapshot in (stored | updated).items():
            may_exist = name in state.records or bool(state.unreadable)
            if snapshot and may_exist:
                resources[name] = snapshot
        self._to_save = StackSnapshot(
            id=snapshot_id,
            stack=state.ref.name,
            region=state.ref.region,
            encrypted_key=self._new_encrypted_key or self._loaded_or_empty.encrypted_key,
            secrets=secrets,
            resources=resources,
        ).keep_unknown_fields(self._loaded)
        # Without the history, the snapshot may expect the value of an open finding, so `save` skips it.
        self._has_read_history = history is not None
        return compared

    @property
    def _loaded_or_empty(self) -> StackSnapshot:
        return self._loaded or StackSnapshot(stack="", region="", resources={})

    def _drop_ended(
        self, state: StackState, result: ResourceScanResult, known: list[TrackedFinding]
    ) -> ResourceScanResult:
        """Without a comparison, drop the acceptances that ended, or that predate an open finding."""
        name = result.record.logical_id
        ended: set[str] = set()
        old = self._loaded_or_empty.resources.get(name)
        if old and old.deployment:
            ended.update(old.deployment.ended_acceptances)

        open_findings = [finding for finding in known if finding.is_open and finding.logical_id == name]
        opened_at = {finding.path: finding.timeline.first_seen for finding in open_findings}
        for acceptance in list_acceptances(state, result):
            if acceptance.accepted_at < opened_at.get(format_path(acceptance.path), ""):
                ended.add(acceptance.id)
        return replace(result, ended_acceptances=frozenset(ended))

    def report_integrity(self, report: StackReport) -> StackReport:
        """Return the report with the snapshot's id, or with a warning if it could not be compared.

        A corrupt snapshot is copied and reported.
        """
        if self.problem:
            report = replace(report, snapshot_reset=True, warnings=(*report.warnings, self.problem))
        snapshot_id = ""
        if self._to_save:
            snapshot_id = self._to_save.id
        report = replace(report, snapshot_id=snapshot_id)
        messages = [self._preserve(key, error) for key, error in self._invalid.items()]
        return replace(report, corrupt_objects=(*report.corrupt_objects, *messages))

    def _preserve(self, key: str, invalid: InvalidObjectError) -> str:
        try:
            message = preserve_invalid(self.bucket, key, invalid, build_corrupt_prefix(self._stack)).message
        except PublishError as error:
            # Without a copy, the object must not be overwritten.
            self._to_save = None
            return str(error)
        if self._loaded is None:
            return f"{message} A new snapshot records the undeclared values as they are now."
        if self._primary:
            return message
        return f"{message} Its backup is used."

    def save(self, *, is_partial: bool = False) -> None:
        """Save the snapshot if it changed. If another scan has replaced it, that version is kept.

        A partial scan creates no snapshot, because it has not seen the other resources' secrets.

        Raises:
            PublishError: An S3 request failed.
        """
        if self._to_save is None or (self._to_save == self._primary and self._has_backup):
            return
        if not self._has_read_history or (is_partial and self._loaded is None):
            return
        # The backup is written first, so that it is never older than the snapshot.
        body = self._to_save.to_json_bytes()
        self.bucket.put(build_snapshot_backup_key(self._stack), body)
        put_if_unchanged(self.bucket, build_snapshot_key(self._stack), body, self._etag)

    def _load_history(self, scanner: ResourceScanner) -> FindingHistory | None:
        """Return None if S3 fails. The scanner reads the history again, and reports a failure."""
        self._stack = StackId.from_ref(scanner.state.ref, scanner.access.clients.account_id)
        try:
            return load_history(self.bucket, self._stack).record
        except PublishError as error:
            log.warning("Open findings were not checked: %s", error)
            return None

    def _load(self) -> None:
        body, self._etag = self.bucket.get(build_snapshot_key(self._stack)) or (None, None)
        self._primary = self._parse(build_snapshot_key(self._stack), body)

        backup_key = build_snapshot_backup_key(self._stack)
        backup_body = self.bucket.get_body(backup_key)
        backup = self._primary
        if self._primary is None or backup_body != body:
            backup = self._parse(backup_key, backup_body)
        self._loaded = self._primary or backup
        self._has_backup = backup is not None

    def _parse(self, key: str, body: bytes | None) -> StackSnapshot | None:
        try:
            if body is None:
                return None
            return StackSnapshot.parse(body)
        except InvalidObjectError as error:
            self._invalid[key] = error
            error.raise_if_newer(self.bucket.name, key)
            return None

    @cached_property
    def _optional_key(self) -> bytes | None:
        """A finding's hash is optional, so a failure of KMS must not stop the comparison."""
        try:
            return self._key
        except PublishError as error:
            log.warning("Findings are recorded without a hash: %s", error)
            return None

    @cached_property
    def _key(self) -> bytes | None:
        """The HMAC key, fetched on first use. A stack without secrets and findings needs no KMS call."""
        encrypted_key = self._loaded_or_empty.encrypted_key
        if self._kms_key is None:
            if encrypted_key:
                raise PublishError("the snapshot contains hashed secrets, but no KMS key is configured.")
            return None
        try:
            if encrypted_key:
                return decrypt_key(self._clients, self._stack, encrypted_key, KeyId=self._kms_key)
            return self._generate_data_key(self._kms_key)
        except AWS_ERRORS as error:
            raise PublishError(
                f"KMS did not return the snapshot's data key ({format_aws_error(error)}). "
                f"Check that the role may use {self._kms_key}."
            ) from error

    def _generate_data_key(self, kms_key: str) -> bytes:
        response = self._clients.retrying_client("kms").generate_data_key(
            KeyId=kms_key,
            NumberOfBytes=_KEY_BYTES,
            EncryptionContext=build_encryption_context(self._stack),
        )
        self._new_encrypted_key = b64encode(response["CiphertextBlob"]).decode()
        return bytes(response["Plaintext"])
