"""Discovery of the state bucket and S3 operations on it.

Every call sets `ExpectedBucketOwner`, so a bucket that another account created under the same name is
rejected.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from typing import Any

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.clients import Clients
from driftwarden.errors import StateBucketError, StateConflict
from driftwarden.frozen import dataclass
from driftwarden.refusals import NO_OBJECT, code_of
from driftwarden.state.failures import (
    HOW_TO_NAME_A_BUCKET,
    MISSING_BUCKET,
    Attempt,
    explain,
)
from driftwarden.wording.names import s3_uri, shown

_REGION_HEADER = "x-amz-bucket-region"
_FORBIDDEN = 403
_ELSEWHERE = frozenset({301, 400})


@dataclass(frozen=True, slots=True, kw_only=True)
class Stored:
    """An object read from the state bucket. `etag` includes S3's quotes; `last_modified` is ISO 8601."""

    key: str
    body: bytes
    etag: str
    version_id: str | None
    last_modified: str | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Written:
    """The ETag and version id that PutObject returned."""

    etag: str
    version_id: str | None


class StateBucket:
    """Thread-safe access to the state bucket in its own region. S3 errors are raised as StateError."""

    def __init__(
        self,
        clients: Clients,
        *,
        name: str,
        region: str,
        owner_confirmed: bool,
        warnings: tuple[str, ...] = (),
    ) -> None:
        self.name = name
        self.region = region
        self.warnings = warnings
        self._clients = clients
        self._owner_confirmed = owner_confirmed
        self._where = {"Bucket": name, "ExpectedBucketOwner": clients.account_id}

    def get(self, key: str) -> Stored | None:
        """Return the object at `key`, or None if it does not exist."""
        with self._explained("GetObject", key):
            try:
                answer = self._reader.get_object(**self._where, Key=key)
            except ClientError as error:
                if code_of(error) in NO_OBJECT:
                    return None
                raise
            body = answer["Body"].read()
        modified = answer.get("LastModified")
        return Stored(
            key=key,
            body=body,
            etag=answer["ETag"],
            version_id=answer.get("VersionId"),
            last_modified=modified.isoformat().replace("+00:00", "Z") if modified else None,
        )

    def entries(self, prefix: str) -> Iterator[tuple[str, datetime]]:
        """Yield `(key, last_modified)` for every object under `prefix`."""
        with self._explained("ListObjectsV2", prefix):
            pages = self._reader.get_paginator("list_objects_v2").paginate(**self._where, Prefix=prefix)
            for page in pages:
                yield from ((entry["Key"], entry["LastModified"]) for entry in page.get("Contents", ()))

    def create(self, key: str, body: bytes) -> Written:
        """Write an object that must not exist yet. Raises StateConflict when it does."""
        return self._put(key, body, IfNoneMatch="*")

    def replace(self, key: str, body: bytes, *, etag: str) -> Written:
        """Overwrite an object. Raises StateConflict if it was deleted or its ETag is not `etag`."""
        return self._put(key, body, IfMatch=etag)

    def delete(self, key: str, *, etag: str) -> None:
        """Delete an object if it exists. Raises StateConflict if its ETag is not `etag`."""
        with self._explained("DeleteObject", key):
            try:
                self._writer.delete_object(**self._where, Key=key, IfMatch=etag)
            except ClientError as error:
                if code_of(error) not in NO_OBJECT:
                    raise

    def _put(self, key: str, body: bytes, **condition: str) -> Written:
        with self._explained("PutObject", key):
            try:
                answer = self._writer.put_object(
                    **self._where, Key=key, Body=body, ContentType="application/json", **condition
                )
            except ClientError as error:
                # S3 returns 404, not 412, for If-Match on a deleted object (PutObject reference).
                if code_of(error) in NO_OBJECT:
                    raise StateConflict(f"{s3_uri(self.name, key)} was deleted.") from error
                raise
        return Written(etag=answer["ETag"], version_id=answer.get("VersionId"))

    @contextmanager
    def _explained(self, operation: str, key: str) -> Iterator[None]:
        try:
            yield
        except (ClientError, BotoCoreError) as error:
            attempt = Attempt(
                operation=operation,
                bucket=self.name,
                region=self.region,
                owner=self._clients.account_id,
                key=key,
                owner_confirmed=self._owner_confirmed,
            )
            raise explain(error, attempt) from error

    @property
    def _reader(self) -> Any:
        return self._clients.reader("s3", self.region)

    @property
    def _writer(self) -> Any:
        return self._clients.writer("s3", self.region)


def find_bucket(clients: Clients, explicit: str | None) -> StateBucket:
    """Locate the state bucket with HeadBucket.

    Args:
        clients: AWS client factory for the account that must own the bucket.
        explicit: Bucket name. None tries `cdkd-state-{account}`, then `cdkd-state-{account}-{region}`.

    Raises:
        StateBucketError: No candidate bucket exists.
    """
    account = clients.account_id
    current, older = f"cdkd-state-{account}", f"cdkd-state-{account}-{clients.region}"
    for name in (explicit,) if explicit else (current, older):
        warnings = () if name != older or explicit else (_deprecation(older, current),)
        bucket = _probe(clients, name, warnings)
        if bucket is not None:
            return bucket
    tried = shown(explicit) if explicit else f"{current}, then {older}"
    raise StateBucketError(f"There is no state bucket (tried: {tried}). {HOW_TO_NAME_A_BUCKET}")


def _deprecation(older: str, current: str) -> str:
    return f"The state bucket {older} has a deprecated name; move the state to {current}."


def _probe(clients: Clients, name: str, warnings: tuple[str, ...]) -> StateBucket | None:
    """Find the bucket's region, which HeadBucket returns even when access is denied.

    A denial is not fatal: it also happens to roles that may list only one prefix, and every later call checks
    the owner again.
    """
    confirmed = True
    try:
        answer = clients.reader("s3").head_bucket(Bucket=name, ExpectedBucketOwner=clients.account_id)
        headers = answer["ResponseMetadata"]["HTTPHeaders"]
    except ClientError as error:
        if code_of(error) in MISSING_BUCKET:
            return None
        metadata = error.response.get("ResponseMetadata", {})
        headers = metadata.get("HTTPHeaders", {})
        status = metadata.get("HTTPStatusCode")
        if status != _FORBIDDEN and not (status in _ELSEWHERE and _REGION_HEADER in headers):
            raise explain(error, _probing(clients, name)) from error
        confirmed = False
    except BotoCoreError as error:
        raise explain(error, _probing(clients, name)) from error
    region = headers.get(_REGION_HEADER) or clients.region
    return StateBucket(clients, name=name, region=region, owner_confirmed=confirmed, warnings=warnings)


def _probing(clients: Clients, name: str) -> Attempt:
    return Attempt(operation="HeadBucket", bucket=name, region=clients.region, owner=clients.account_id)
