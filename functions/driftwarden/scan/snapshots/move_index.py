"""The index that tells a scanner which other stack had a resource before.

There is one for each account and region. It only points to snapshots, which confirm what it says.
"""

import logging
from collections.abc import Collection
from datetime import timedelta
from typing import Final, Literal, Self

from pydantic import Field

from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.json_model import LenientModel, Timestamp
from driftwarden.core.model import StackId, StackRef
from driftwarden.core.versioned import InvalidObjectError, VersionedModel
from driftwarden.reports.storage.conditional import put_if_unchanged
from driftwarden.reports.storage.keys import build_move_index_key
from driftwarden.reports.storage.s3 import ReportBucket

log = logging.getLogger(__name__)

RENEWAL_INTERVAL: Final = timedelta(days=30)
"""How often a stack writes its entry again. One that missed two renewals is dropped."""
_MAX_ATTEMPTS: Final = 5


class IndexedStack(LenientModel):
    """The hashes of the resources that a stack has or recently had, separated by spaces."""

    updated_at: Timestamp
    resources: str

    def remove(self, hashes: Collection[str]) -> Self:
        """Return the entry without some resources."""
        kept = [resource_hash for resource_hash in self.resources.split() if resource_hash not in hashes]
        return self.model_copy(update={"resources": " ".join(kept)})


class StoredMoveIndex(VersionedModel):
    """The entries by qualified stack name."""

    schema_version: Literal[1] = 1
    stacks: dict[str, IndexedStack] = Field(default={})


class MoveIndex:
    """The index of the account and region of `stack`. It is read on first use.

    Methods raise `PublishError` if an S3 request fails, or if a newer release wrote the index.
    """

    def __init__(self, bucket: ReportBucket, stack: StackId) -> None:
        self._bucket = bucket
        self._stack = stack
        self._key = build_move_index_key(stack)
        self._stored: StoredMoveIndex | None = None
        self._etag: str | None = None

    def list_other_stacks(self, hashes: Collection[str]) -> list[StackId]:
        """List the other stacks that have or had one of these resources."""
        stacks = []
        for name, entry in self._load().stacks.items():
            if name != self._stack.qualified_name and not set(entry.resources.split()).isdisjoint(hashes):
                ref = StackRef.from_qualified_name(name, self._stack.region)
                stacks.append(StackId.from_ref(ref, self._stack.account))
        return stacks

    def register(self, hashes: Collection[str], received: Collection[str], now: str) -> None:
        """Replace the stack's entry, and remove its `received` resources from the other entries."""
        entry = IndexedStack(updated_at=now, resources=" ".join(sorted(hashes)))
        for _ in range(_MAX_ATTEMPTS):
            stored = self._load()
            stacks = {
                name: other.remove(received)
                for name, other in stored.stacks.items()
                if not has_elapsed(other.updated_at, now, 3 * RENEWAL_INTERVAL)
            }
            stacks[self._stack.qualified_name] = entry
            body = stored.model_copy(update={"stacks": stacks}).to_json_bytes()
            self._stored = None
            if put_if_unchanged(self._bucket, self._key, body, self._etag):
                return
        raise PublishError(
            f"s3://{self._bucket.name}/{self._key} was not saved because every write conflicted."
        )

    def _load(self) -> StoredMoveIndex:
        if self._stored is None:
            body, self._etag = self._bucket.get(self._key) or (None, None)
            self._stored = self._parse(body)
        return self._stored

    def _parse(self, body: bytes | None) -> StoredMoveIndex:
        if body is None:
            return StoredMoveIndex()
        try:
            return StoredMoveIndex.parse(body)
        except InvalidObjectError as error:
            error.raise_if_newer(self._bucket.name, self._key)
            log.warning("s3://%s/%s %s. It is rebuilt.", self._bucket.name, self._key, error)
            return StoredMoveIndex()
