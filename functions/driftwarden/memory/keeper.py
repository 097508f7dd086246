"""Stores stack snapshots in the reports bucket. A missing snapshot is recreated without a finding."""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import cached_property
from typing import Any, Final

from pydantic import ValidationError

from driftwarden.clients import Clients
from driftwarden.errors import PublishError
from driftwarden.examine import Examination, Examiner
from driftwarden.memory.document import Memory
from driftwarden.memory.recall import recall
from driftwarden.memory.sealing import Seal, sealed_with
from driftwarden.model import Finding, StackId, StackReport
from driftwarden.refusals import describe
from driftwarden.reports_bucket.bucket import AWS_FAILURES, ReportBucket
from driftwarden.reports_bucket.conditional import Held, held, replaced
from driftwarden.reports_bucket.keys import memory_key
from driftwarden.wording.moments import timestamp

_KEY_BYTES: Final = 32
_ATTEMPTS: Final = 10
"""Allows for this many shards of one stack writing concurrently."""


class Keeper:
    """Loads, compares and saves the snapshot during one scan of a stack.

    `key` is the KMS key that encrypts the HMAC key. Without it, secret values are left out of the snapshot.
    """

    def __init__(self, clients: Clients, bucket: ReportBucket, key: str | None) -> None:
        self._clients = clients
        self._bucket = bucket
        self._kms_key = key
        self._found = Held()
        self._before: Memory | None = None
        self._after: Memory | None = None
        self._looked_at: frozenset[str] = frozenset()
        self._data_key = ""
        self.problem = ""

    def recalled(self, examiner: Examiner, examinations: Sequence[Examination]) -> Sequence[Finding]:
        """Compare scan results with the stored snapshot.

        Returns:
            One finding per result, including changes since the snapshot. If S3 or KMS fails, the findings are
            unchanged and `problem` is set.
        """
        verdicts = [examination.finding for examination in examinations]
        self._looked_at = frozenset(finding.logical_id for finding in verdicts)
        try:
            self._load(examiner)
            found = recall(
                self._before,
                examiner.state,
                examinations,
                context=examiner.context,
                undeclared=examiner.undeclared,
                seal=self._sealed,
                now=timestamp(datetime.now(UTC)),
            )
        except PublishError as error:
            self.problem = f"unrecorded properties were not compared with the snapshot: {error}"
            return verdicts
        self._after = found.memory.model_copy(update={"key": self._data_key or found.memory.key})
        return found.findings

    def marked(self, report: StackReport) -> StackReport:
        """Return the report with a warning added if the snapshot could not be compared."""
        if not self.problem:
            return report
        return replace(report, memory_lost=True, warnings=(*report.warnings, self.problem))

    def remember(self) -> None:
        """Save the snapshot if it changed, merging with concurrent writers such as other shards.

        If the stored snapshot has a different state ETag, tool version or key, the update is left to the next
        scan.

        Raises:
            PublishError: An S3 request failed.
        """
        before, after, etag = self._before, self._after, self._found.etag
        for _ in range(_ATTEMPTS):
            if after is None or after == before:
                return
            if replaced(self._bucket, memory_key(self._stack), after.json_bytes(), etag):
                return
            found = held(self._bucket, memory_key(self._stack))
            before, etag = _memory(found), found.etag
            after = self._added_to(before) if before else self._after

    def _added_to(self, theirs: Memory) -> Memory | None:
        mine = self._after
        if mine is None or (theirs.state_etag, theirs.tool) != (mine.state_etag, mine.tool):
            return None
        if theirs.key and mine.key and theirs.key != mine.key:
            return None
        seen = {name: each for name, each in mine.resources.items() if name in self._looked_at}
        return theirs.model_copy(
            update={"key": theirs.key or mine.key, "resources": {**theirs.resources, **seen}}
        )

    def _load(self, examiner: Examiner) -> None:
        self._stack = StackId.of(examiner.state.ref, examiner.access.clients.account_id)
        self._found = held(self._bucket, memory_key(self._stack))
        self._before = _memory(self._found)

    def _sealed(self, value: bytes) -> str | None:
        return None if self._seal is None else self._seal(value)

    @cached_property
    def _seal(self) -> Seal | None:
        """The secret hasher, created on first use because most stacks need no KMS call."""
        kept = self._before.key if self._before else ""
        if self._kms_key is None:
            if kept:
                raise PublishError("the snapshot contains hashed secrets, but no KMS key is configured.")
            return None
        try:
            return sealed_with(self._opened(kept) if kept else self._made())
        except AWS_FAILURES as error:
            raise PublishError(
                f"KMS did not return the snapshot's data key ({describe(error)}). Check that the role "
                f"may use {self._kms_key}."
            ) from error

    def _made(self) -> bytes:
        answer = self._kms.generate_data_key(
            KeyId=self._kms_key, NumberOfBytes=_KEY_BYTES, EncryptionContext=self._purpose
        )
        self._data_key = b64encode(answer["CiphertextBlob"]).decode()
        return bytes(answer["Plaintext"])

    def _opened(self, kept: str) -> bytes:
        answer = self._kms.decrypt(
            KeyId=self._kms_key, CiphertextBlob=b64decode(kept), EncryptionContext=self._purpose
        )
        return bytes(answer["Plaintext"])

    @property
    def _kms(self) -> Any:
        return self._clients.reader("kms")

    @property
    def _purpose(self) -> dict[str, str]:
        """The context that limits KMS access to snapshot keys, excluding the bucket's objects."""
        stack = self._stack
        return {
            "driftwarden": "memory",
            "account": stack.account,
            "region": stack.region,
            "stack": stack.name,
        }


def _memory(found: Held) -> Memory | None:
    if found.body is None:
        return None
    try:
        return Memory.model_validate_json(found.body)
    except ValidationError:
        return None
