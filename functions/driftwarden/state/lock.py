"""The per-stack lock, an S3 object created with a conditional write.

It is the same lock that cdkd uses. Every overwrite and delete here is also conditional on the ETag.
"""

import logging
import os
import secrets
import shlex
import socket
import threading
import time
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from enum import StrEnum
from typing import Any, Final, Self

import orjson
from pydantic import BaseModel, ConfigDict, ValidationError
from pydantic.alias_generators import to_camel

from driftwarden.core.errors import LockHeld, StateConflict, StateError
from driftwarden.core.formatting.names import format_s3_uri, format_stack_name, format_untrusted
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.stacks import StackRef
from driftwarden.state.bucket import StateBucket

TIME_TO_LIVE: Final = 30 * 60.0
"""Seconds after its last renewal at which a lock may be taken over."""

_RENEWAL_INTERVAL: Final = 2 * 60.0
"""cdkd assumes this interval when it dates the last activity of an expired lock's owner."""

_logger = logging.getLogger(__name__)


class LockOperation(StrEnum):
    """The operation recorded in a lock."""

    ACCEPT = "drift-accept"
    REVERT = "drift-revert"


class LockBody(BaseModel):
    """The content of `lock.json`. Times are Unix milliseconds; only `expires_at` is validated."""

    model_config = ConfigDict(strict=True, alias_generator=to_camel, defer_build=True)

    owner: Any = "unknown"
    timestamp: Any = None
    expires_at: float
    operation: Any = None
    plan_id: Any = None

    def describe_revert(self) -> str:
        """Name the approved revert that holds the lock, or return "" for any other holder."""
        if not self.plan_id:
            return ""
        return f"the revert of plan {format_untrusted(self.plan_id)}"


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredLock:
    """A lock read from the bucket. `body` is None if the content is malformed."""

    etag: str
    body: LockBody | None


@dataclass(frozen=True, slots=True, kw_only=True)
class LockStatus:
    """Describes a held lock (`activity`, as in "the stack is locked for deploy") or a corrupt one.

    `is_own` is set if Driftwarden holds the lock, for an accept or a revert. `details` is the result of
    `describe_held_lock`, if the lock is an object in S3. `error` says why it is unknown whether the lock
    is held. `is_deletion` is set if the activity is the deletion of the stack. `revision` is the stack's
    `StateOrigin.etag`, if the response that showed the activity had that too.
    """

    activity: str = ""
    problem: str = ""
    is_own: bool = False
    is_deletion: bool = False
    error: str = ""
    details: str = field(default="", compare=False)
    revision: str | None = field(default=None, compare=False)

    @property
    def is_deploy(self) -> bool:
        return bool(self.activity) and not self.is_own


def read_lock(bucket: StateBucket, key: str) -> StoredLock | None:
    """Return the lock at `key`, or None if there is none. Raises StateError if the read fails."""
    stored = bucket.get(key)
    if stored is None:
        return None
    try:
        body = LockBody.model_validate(orjson.loads(stored.body))
    except orjson.JSONDecodeError, ValidationError:
        return StoredLock(etag=stored.etag, body=None)
    return StoredLock(etag=stored.etag, body=body)


class StackLock:
    """Single-use context manager that holds a stack's lock.

    A background thread renews the lock. Call `check` before each write that it protects.

    Args:
        bucket: The state bucket.
        key: Key of the lock object.
        ref: The stack to lock.
        operation: Operation to record in the lock.
        plan_id: The approved plan that a revert executes, if any.
        renew_every: Renewal interval in seconds.
    """

    def __init__(
        self,
        bucket: StateBucket,
        *,
        key: str,
        ref: StackRef,
        operation: LockOperation,
        plan_id: str = "",
        renew_every: float = _RENEWAL_INTERVAL,
    ) -> None:
        self.owner = f"{_get_username()}@{socket.gethostname()}:{os.getpid()}:{secrets.token_hex(4)}"
        self._bucket = bucket
        self._key = key
        self._ref = ref
        self._purpose: dict[str, str] = {"operation": operation}
        if plan_id:
            self._purpose["planId"] = plan_id
        self._renew_every = renew_every
        self._etag: str | None = None  # Set while the lock is held.
        self._expires_at = 0.0
        self._may_exist = False  # Whether a write was sent, even if its response was lost.
        self._mutex = threading.RLock()
        self._stop = threading.Event()
        self._renewal_thread = threading.Thread(
            target=self._renew_until_stopped, name="lock-renewal", daemon=True
        )

    def __enter__(self) -> Self:
        try:
            self.acquire()
            self._renewal_thread.start()
        except BaseException:
            self.release()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    def acquire(self) -> None:
        """Take the lock, or take over an expired one. Raises LockHeld naming the holder."""
        with self._mutex:
            if self._create():
                return
            existing = self._read()
            if existing and not self._is_expired(existing):
                raise self._build_held_error(existing)
            if existing:
                # If another process takes over the expired lock first, the create below fails.
                with suppress(StateConflict):
                    self._bucket.delete(self._key, etag=existing.etag)
            if not self._create():
                raise self._build_held_error(self._read())

    def renew(self) -> None:
        """Extend the expiry time. Raises LockHeld if the lock was lost."""
        with self._mutex:
            if self._etag is None:
                raise self._build_lost_error()
            try:
                self._put(self._etag)
            except StateConflict as error:
                # If a renewal's response was lost, the lock is still ours but has an unknown ETag.
                existing = self._read()
                if not existing or not self._is_ours(existing):
                    self._etag = None
                    raise self._build_lost_error() from error
                self._put(existing.etag)

    def check(self, ref: StackRef) -> None:
        """Check that this lock protects `ref`, without calling S3.

        Raises:
            LockHeld: The lock is for another stack, is not held or has expired.
        """
        with self._mutex:
            if ref != self._ref or self._etag is None or time.time() >= self._expires_at:
                raise self._build_lost_error()

    def confirm(self) -> None:
        """Check in S3 that the lock is still held. Raises LockHeld if it was lost, or StateError."""
        with self._mutex:
            existing = self._read()
            if not existing or not self._is_ours(existing):
                self._etag = None
                raise self._build_lost_error()

    def release(self) -> None:
        """Release the lock if it is still held. Failures are only logged, because the lock expires."""
        self._stop.set()
        if self._renewal_thread.is_alive():
            self._renewal_thread.join()
        with self._mutex:
            try:
                self._delete()
            except StateError as error:
                _logger.warning(
                    "The lock of stack %s could not be released; it expires at %s. %s",
                    format_stack_name(self._ref),
                    _format_time(self._expires_at * 1000),
                    error,
                )
            self._etag = None

    def _renew_until_stopped(self) -> None:
        while not self._stop.wait(self._renew_every):
            try:
                self.renew()
            except LockHeld:
                return
            except StateError as error:
                _logger.warning(
                    "The lock of stack %s could not be renewed yet. %s", format_stack_name(self._ref), error
                )

    def _create(self) -> bool:
        try:
            self._put(None)
        except StateConflict:
            return False
        return True

    def _put(self, etag: str | None) -> None:
        now = time.time()
        expires_at = now + TIME_TO_LIVE
        body = {
            "owner": self.owner,
            "timestamp": int(now * 1000),
            "expiresAt": int(expires_at * 1000),
            **self._purpose,
        }
        self._may_exist = True
        self._etag = self._bucket.put(self._key, orjson.dumps(body, option=orjson.OPT_INDENT_2), etag=etag)
        self._expires_at = expires_at

    def _delete(self) -> None:
        """Delete our lock, even if a lost response left its ETag unknown."""
        if not self._may_exist:
            return
        if self._etag is not None:
            with suppress(StateConflict):
                self._bucket.delete(self._key, etag=self._etag)
                return
        existing = self._read()
        if existing and self._is_ours(existing):
            with suppress(StateConflict):
                self._bucket.delete(self._key, etag=existing.etag)

    def _read(self) -> StoredLock | None:
        return read_lock(self._bucket, self._key)

    def _is_ours(self, existing: StoredLock) -> bool:
        return existing.body is not None and existing.body.owner == self.owner

    def _is_expired(self, existing: StoredLock) -> bool:
        return existing.body is not None and existing.body.expires_at <= time.time() * 1000

    def _build_held_error(self, existing: StoredLock | None) -> LockHeld:
        return LockHeld(describe_held_lock(self._ref, format_s3_uri(self._bucket.name, self._key), existing))

    def _build_lost_error(self) -> LockHeld:
        return LockHeld(
            f"The lock of stack {format_stack_name(self._ref)} is not held any more: it expired or was "
            "taken by another process. No further changes were made. Run the command again."
        )


def describe_held_lock(ref: StackRef, uri: str, existing: StoredLock | None) -> str:
    """Return the message of `LockHeld`: who holds the lock at an S3 URI, and how to remove it."""
    stack = f"Stack {format_stack_name(ref)}"
    if existing is None:
        return f"{stack} was just locked by another process. Run the command again."
    remove_command = f"aws s3 rm {shlex.quote(uri)}"
    if existing.body is None:
        return (
            f"{stack} has a lock that is not readable, so its owner is unknown. When no stack update, "
            f"accept or revert is running, remove the lock: {remove_command}"
        )
    body = existing.body
    return (
        f"{stack} is locked by {body.describe_revert() or format_untrusted(body.owner)} (operation "
        f"{format_untrusted(body.operation or 'unknown')}) for "
        f"{_format_age(body)}; the lock expires at {_format_time(body.expires_at)}. "
        f"Wait for it to finish. If that process has exited, remove the lock: {remove_command}"
    )


def _format_age(body: LockBody) -> str:
    if type(body.timestamp) not in {int, float}:
        return "an unknown time"
    return f"{max(0, int(time.time() - body.timestamp / 1000))} s"


def _get_username() -> str:
    return os.environ.get("USER") or os.environ.get("USERNAME") or "unknown"


def _format_time(milliseconds: float) -> str:
    """Format as ISO 8601 in UTC, or as a plain number if out of range."""
    try:
        return format_timestamp(datetime.fromtimestamp(milliseconds / 1000, UTC))
    except OverflowError, ValueError, OSError:
        return f"{milliseconds:.0f} ms"
