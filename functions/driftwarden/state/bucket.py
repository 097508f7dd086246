"""Discovery of the state bucket and S3 operations on it.

Every call sets `ExpectedBucketOwner`, so a bucket that another account created under the same name is
rejected.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from itertools import islice
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.bucket_encryption import build_encryption_params, read_encryption_params
from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import NO_SUCH_KEY_CODES, get_error_code
from driftwarden.aws.failures import log_failure
from driftwarden.core.errors import StateBucketNotFound, StateConflict, StateError
from driftwarden.core.formatting.names import format_s3_uri, format_untrusted
from driftwarden.core.stacks import StateOrigin
from driftwarden.state.errors import MISSING_BUCKET_CODES, StateBucketCall, translate_s3_error

if TYPE_CHECKING:
    from mypy_boto3_s3 import S3Client

_REGION_HEADER = "x-amz-bucket-region"
_FORBIDDEN = 403
_WRONG_REGION_STATUSES = frozenset({301, 400})

MAX_LISTED_FILES: Final = 10_000
"""Limits the memory that one account's bucket takes in the discovery of a fleet."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FetchedObject:
    """An object read from the state bucket."""

    body: bytes
    origin: StateOrigin

    @property
    def etag(self) -> str:
        """The ETag, including S3's quotes."""
        return self.origin.etag


def get_etag(stored: FetchedObject | None) -> str | None:
    """Return the `etag` with which `StateBucket.put` replaces an object, or creates a missing one."""
    if stored is None:
        return None
    return stored.etag


class _Version(NamedTuple):
    """A version of an object. A delete marker has no id here."""

    modified_at: datetime
    id: str | None


class StateBucket:
    """Thread-safe access to the state bucket in its own region. S3 errors are raised as StateError.

    `key_arn` is the key of a deployment's own bucket. Without it, the first write asks S3 for the setting.
    """

    def __init__(
        self, clients: Clients, name: str, *, owner_confirmed: bool = False, key_arn: str | None = None
    ) -> None:
        self.name = name
        self.region = clients.region
        self.warnings: tuple[str, ...] = ()
        self._clients = clients
        self._owner_confirmed = owner_confirmed
        self._key_arn = key_arn
        self._bucket_params: dict[str, Any] = {"Bucket": name, "ExpectedBucketOwner": clients.account_id}

    def locate(self) -> bool:
        """Return whether the bucket exists, and set its `region`. Call it before threads share the bucket.

        HeadBucket returns the region even when access is denied. A denial is not fatal: it also happens to
        roles that may list only one prefix, and every later call checks the owner again.
        """
        with self._translate_errors("HeadBucket", ""):
            try:
                response = self._retrying_client.head_bucket(**self._bucket_params)
                headers = response["ResponseMetadata"]["HTTPHeaders"]
                self._owner_confirmed = True
            except ClientError as error:
                if get_error_code(error) in MISSING_BUCKET_CODES:
                    return False
                metadata = error.response.get("ResponseMetadata", {})
                headers = metadata.get("HTTPHeaders", {})
                status = metadata.get("HTTPStatusCode")
                is_redirected = status in _WRONG_REGION_STATUSES and _REGION_HEADER in headers
                if status != _FORBIDDEN and not is_redirected:
                    raise
        self.region = headers.get(_REGION_HEADER) or self.region
        return True

    def get(self, key: str, max_bytes: int | None = None) -> FetchedObject | None:
        """Return the object at `key`, cut off after `max_bytes`, or None if it does not exist."""
        with self._translate_errors("GetObject", key):
            try:
                response = self._retrying_client.get_object(**self._bucket_params, Key=key)
            except ClientError as error:
                if get_error_code(error) in NO_SUCH_KEY_CODES:
                    return None
                raise
            body = response["Body"].read(max_bytes)

        last_modified = None
        if modified := response.get("LastModified"):
            last_modified = modified.isoformat().replace("+00:00", "Z")
        origin = StateOrigin(
            bucket=self.name,
            key=key,
            etag=response["ETag"],
            version_id=response.get("VersionId"),
            last_modified=last_modified,
        )
        return FetchedObject(body=body, origin=origin)

    def iter_versions(self, key: str, limit: int) -> Iterator[bytes]:
        """Yield the bodies of an object's latest versions, newest first. A delete marker is empty."""
        client = self._retrying_client
        with self._translate_errors("ListObjectVersions", key):
            page = client.list_object_versions(**self._bucket_params, Prefix=key, MaxKeys=limit)

        versions = []
        for entry in page.get("Versions", ()):
            if entry["Key"] == key:
                versions.append(_Version(entry["LastModified"], entry["VersionId"]))
        for marker in page.get("DeleteMarkers", ()):
            if marker["Key"] == key:
                versions.append(_Version(marker["LastModified"], id=None))

        # Both lists are newest first, and the sort keeps that order within a second.
        for version in sorted(versions, key=lambda version: version.modified_at, reverse=True):
            body = b""
            if version.id:
                with self._translate_errors("GetObjectVersion", key):
                    response = client.get_object(**self._bucket_params, Key=key, VersionId=version.id)
                    body = response["Body"].read()
            yield body

    def list_etags(self, prefix: str) -> dict[str, str]:
        """Return the ETag of every state file and lock under `prefix`, by key."""
        with self._translate_errors("ListObjectsV2", prefix):
            paginator = self._retrying_client.get_paginator("list_objects_v2")
            pages = paginator.paginate(**self._bucket_params, Prefix=prefix)
            entries = (entry for page in pages for entry in page.get("Contents", ()))
            files = (entry for entry in entries if entry["Key"].endswith(("/state.json", "/lock.json")))
            etags = {entry["Key"]: entry["ETag"] for entry in islice(files, MAX_LISTED_FILES + 1)}
        if len(etags) > MAX_LISTED_FILES:
            raise StateError(
                f"{format_s3_uri(self.name, prefix)} has more than {MAX_LISTED_FILES:,} state files and "
                "locks. Delete those that cdkd did not write, or use several prefixes."
            )
        return etags

    def put(self, key: str, body: bytes, *, etag: str | None, content_type: str = "application/json") -> str:
        """Write an object that has this ETag or, if `etag` is None, does not exist. Raises StateConflict.

        Returns:
            The new ETag.
        """
        condition: dict[str, Any] = {"IfMatch": etag}
        if etag is None:
            condition = {"IfNoneMatch": "*"}

        with self._translate_errors("PutObject", key):
            try:
                response = self._single_attempt_client.put_object(
                    **self._put_params, Key=key, Body=body, ContentType=content_type, **condition
                )
            except ClientError as error:
                # S3 returns 404, not 412, for If-Match on a deleted object (PutObject reference).
                if get_error_code(error) in NO_SUCH_KEY_CODES:
                    raise StateConflict(f"{format_s3_uri(self.name, key)} was deleted.") from error
                raise
        return response["ETag"]

    def delete(self, key: str, *, etag: str) -> None:
        """Delete an object if it exists. Raises StateConflict if its ETag is not `etag`."""
        with self._translate_errors("DeleteObject", key):
            try:
                self._single_attempt_client.delete_object(**self._bucket_params, Key=key, IfMatch=etag)
            except ClientError as error:
                if get_error_code(error) not in NO_SUCH_KEY_CODES:
                    raise

    @contextmanager
    def _translate_errors(self, operation: str, key: str) -> Iterator[None]:
        try:
            yield
        except (ClientError, BotoCoreError) as error:
            call = StateBucketCall(
                operation=operation,
                bucket=self.name,
                region=self.region,
                owner=self._clients.account_id,
                key=key,
                owner_confirmed=self._owner_confirmed,
            )
            log_failure(f"s3:{operation}", error)
            raise translate_s3_error(error, call) from error

    @cached_property
    def _put_params(self) -> dict[str, Any]:
        if self._key_arn:
            return self._bucket_params | build_encryption_params(self._key_arn)
        return self._bucket_params | read_encryption_params(self._retrying_client, self._bucket_params)

    @property
    def _retrying_client(self) -> S3Client:
        return self._clients.retrying_client("s3", self.region)

    @property
    def _single_attempt_client(self) -> S3Client:
        return self._clients.single_attempt_client("s3", self.region)


def find_bucket(clients: Clients, explicit: str | None) -> StateBucket:
    """Locate the state bucket with HeadBucket.

    Args:
        clients: AWS client factory for the account that must own the bucket.
        explicit: Bucket name. None tries `cdkd-state-{account}`, then `cdkd-state-{account}-{region}`.

    Raises:
        StateBucketNotFound: No candidate bucket exists.
    """
    account = clients.account_id
    current = f"cdkd-state-{account}"
    legacy = f"cdkd-state-{account}-{clients.region}"
    deprecation = f"The state bucket {legacy} has a deprecated name; move the state to {current}."
    names = [current, legacy]
    if explicit:
        names = [explicit]

    for name in names:
        bucket = StateBucket(clients, name)
        if bucket.locate():
            if name == legacy and not explicit:
                bucket.warnings = (deprecation,)
            return bucket

    tried = ", then ".join(format_untrusted(name) for name in names)
    raise StateBucketNotFound(
        f"There is no state bucket (tried: {tried}). Name it with --state-bucket or CDKD_STATE_BUCKET, or "
        "with the setting state_bucket."
    )


def find_control_bucket(clients: Clients, name: str, key_arn: str | None) -> StateBucket:
    """Locate a control bucket with HeadBucket. Raises StateBucketNotFound if it does not exist."""
    bucket = StateBucket(clients, name, key_arn=key_arn)
    if bucket.locate():
        return bucket
    raise StateBucketNotFound(f"The bucket {format_untrusted(name)} does not exist. Check its name.")
