"""Storage of acceptances, ignore rules, locks and unconfirmed reverts, which scanners cannot write."""

import time
from collections.abc import Callable, Container, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import ConfigurationError, StateBucketError, StateConflict, StateError
from driftwarden.core.formatting.names import format_s3_uri
from driftwarden.core.formatting.timestamps import format_timestamp, get_current_time
from driftwarden.core.model import StackState
from driftwarden.core.rules.authors import append_authors, append_withdrawals, attach_authors
from driftwarden.core.rules.rule_file import RuleAuthor, RuleFile, parse_rule_file
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.core.text_files import convert_to_utf8, decode_text
from driftwarden.core.unconfirmed import UnconfirmedRevert
from driftwarden.core.versioned import InvalidObjectError, VersionedModel
from driftwarden.core.withdrawals import Withdrawal, identify_entry
from driftwarden.state.acceptances import (
    AcceptanceDocument,
    AcceptanceEntry,
    ResourceEntries,
    attach_acceptances,
    fetch_replaceable,
    list_replaced,
    load_replaceable,
    merge_entries,
    update_acceptances,
)
from driftwarden.state.bucket import FetchedObject, StateBucket, find_control_bucket, get_etag
from driftwarden.state.keys import ControlKeys, StateKeys
from driftwarden.state.lock import LockOperation, LockStatus, StackLock, describe_held_lock, read_lock
from driftwarden.state.unconfirmed import UnconfirmedDocument, save_unconfirmed

_INVALID_FILE: Final = "The rule file is invalid."
_MAX_RULE_VERSIONS: Final = 100


class ControlStore:
    """The acceptances, ignore rules and locks of one account's stacks.

    Args:
        get_bucket: Returns cdkd's state bucket, or the control bucket for CloudFormation stacks. If None,
            the store is empty and cannot be written.
        keys: The bucket's key layout.
    """

    def __init__(
        self,
        get_bucket: Callable[[], StateBucket] | None,
        keys: StateKeys | ControlKeys,
    ) -> None:
        self._get_bucket = get_bucket
        self._keys = keys

    @property
    def has_bucket(self) -> bool:
        """Whether a bucket is configured."""
        return self._get_bucket is not None

    @property
    def bucket(self) -> StateBucket:
        """The bucket. Raises ConfigurationError if none is configured, or StateError if it is missing."""
        if self._get_bucket is None:
            raise ConfigurationError(
                "Accepted values of a CloudFormation stack need a bucket. Name your Driftwarden deployment "
                "with --deployment, or a bucket of your own with --control-bucket."
            )
        return self._get_bucket()

    @property
    def ignore_rules_uri(self) -> str:
        """The S3 URI of `ignore.toml`, whether or not it exists. Raises like `bucket`."""
        return f"s3://{self.bucket.name}/{self._keys.ignore_rules}"

    @property
    def kind(self) -> SourceKind:
        """The source of the stacks that the store is for."""
        if isinstance(self._keys, StateKeys):
            return SourceKind.CDKD
        return SourceKind.CLOUDFORMATION

    def fetch_rule_file(self) -> FetchedObject | None:
        """Return `ignore.toml` as UTF-8, if it exists. Raises StateError if it could not be read."""
        stored = self.bucket.get(self._keys.ignore_rules)
        if stored is None:
            return None
        return replace(stored, body=convert_to_utf8(stored.body))

    def save_rule_file(self, text: str, replaced: FetchedObject | None, caller: RuleAuthor) -> None:
        """Replace or create `ignore.toml`, with the caller as the author of its new and edited entries.

        Args:
            text: A valid file without author lines.
            replaced: The result of `fetch_rule_file` on which it is based.
            caller: Who stores it.

        Raises:
            StateConflict: `replaced` is no longer the stored file.
            StateError: Another S3 error.
        """
        earlier = self.select_valid_rules(replaced)
        text = append_authors(text, earlier.authors, caller)
        body = append_withdrawals(text, earlier, self._parse_rule_file(text.encode()), caller).encode()
        content_type = "text/plain; charset=utf-8"
        self.bucket.put(self._keys.ignore_rules, body, etag=get_etag(replaced), content_type=content_type)

    def load_rule_file(self) -> RuleFile:
        """Load `ignore.toml`, or its last valid version. Raises StateError if it could not be read."""
        if not self.has_bucket:
            return RuleFile()
        return self.select_valid_rules(self.fetch_rule_file())

    def _parse_rule_file(self, body: bytes) -> RuleFile:
        uri = self.ignore_rules_uri
        return attach_authors(parse_rule_file(body, uri, self.kind), decode_text(body, uri))

    def select_valid_rules(self, stored: FetchedObject | None) -> RuleFile:
        """Like `load_rule_file`, for a result of `fetch_rule_file`."""
        if stored is None:
            return self._parse_rule_file(b"")
        try:
            return self._parse_rule_file(stored.body)
        except ConfigurationError as error:
            fallback = self._load_last_valid_version()
            return replace(fallback, problem=(*fallback.problem, *error.lines), invalid_etag=stored.etag)

    def _load_last_valid_version(self) -> RuleFile:
        # A copy in the reports bucket would reveal the values of rules, and scanners could forge it.
        cause = "The bucket keeps no valid version"
        try:
            for body in self.bucket.iter_versions(self._keys.ignore_rules, _MAX_RULE_VERSIONS):
                with suppress(ConfigurationError):
                    file = self._parse_rule_file(body)
                    return replace(file, problem=(f"{_INVALID_FILE} Its last valid version stays in force.",))
        except StateBucketError:
            cause = "Earlier versions need s3:ListBucketVersions and s3:GetObjectVersion"
        problem = f"{_INVALID_FILE} {cause}, so its rules are unknown and reverts are refused."
        return RuleFile(problem=(problem,), is_lost=True)

    def get_lock_status(self, ref: StackRef) -> LockStatus:
        """Read the stack's lock. The status is empty if the lock is missing or expired, or may be missing."""
        if not self.has_bucket:
            return LockStatus()
        key = self._keys.build_lock_key(ref)
        try:
            lock = read_lock(self.bucket, key)
        except StateError as error:
            # Without s3:ListBucket, S3 also denies the read of a missing lock.
            if isinstance(error, StateBucketError) and not self._is_cdkd_lock_listed(key):
                return LockStatus()
            return LockStatus(error=str(error))

        if lock and lock.body is None:
            # The finding history recognizes this notice by its text. Other words would alert it again.
            return LockStatus(
                problem=f"{format_s3_uri(self.bucket.name, key)} is corrupt. Scans ignore it, but it blocks "
                "accepts and reverts. Delete it when no deployment is running."
            )
        if lock is None or lock.body is None or lock.body.expires_at <= time.time() * 1000:
            return LockStatus()

        details = describe_held_lock(ref, format_s3_uri(self.bucket.name, key), lock)
        operation = lock.body.describe_revert() or lock.body.operation
        if isinstance(operation, str):
            is_own = lock.body.operation in tuple(LockOperation)
            activity = f"the stack is locked for {operation}"
            is_deletion = operation == "destroy"  # `cdkd destroy` records that operation in its lock.
            return LockStatus(activity=activity, is_own=is_own, is_deletion=is_deletion, details=details)
        return LockStatus(activity="the stack is locked", details=details)

    def _is_cdkd_lock_listed(self, key: str) -> bool:
        """No deploy takes a lock in the control bucket, so a scan need not know of one there."""
        with suppress(StateError):
            return self.kind is SourceKind.CDKD and key in self.bucket.list_etags(key)
        return False

    def lock(self, ref: StackRef, operation: LockOperation, plan_id: str = "") -> StackLock:
        """Return a context manager that acquires the stack's lock on entry."""
        key = self._keys.build_lock_key(ref)
        return StackLock(self.bucket, key=key, ref=ref, operation=operation, plan_id=plan_id)

    def attach_acceptances(self, state: StackState) -> StackState:
        """Return the state with its acceptances, or with `acceptances_error` if they cannot be loaded."""
        if not self.has_bucket:
            return state
        return attach_acceptances(self.bucket, self._keys.build_acceptances_key(state.ref), state)

    def check_can_accept(self, ref: StackRef) -> None:
        """Raise now what `add_acceptances` would raise for a missing bucket or an unreadable object."""
        fetch_replaceable(self.bucket, self._keys.build_acceptances_key(ref))

    def load_acceptances(self, ref: StackRef) -> AcceptanceDocument:
        """Return a stack's stored acceptances, including ended ones. Raises StateError if that fails."""
        return self._load(self._keys.build_acceptances_key(ref), AcceptanceDocument(resources={}))

    def load_replaceable(self, ref: StackRef, stack_arn: str) -> ResourceEntries:
        """Return the acceptances to which `add_acceptances` would add. Raises like `check_can_accept`."""
        return load_replaceable(self.bucket, self._keys.build_acceptances_key(ref), stack_arn)

    def add_acceptances(
        self,
        ref: StackRef,
        stack_arn: str,
        added: Mapping[str, Sequence[AcceptanceEntry]],
        known: Container[str] = (),
    ) -> None:
        """Store acceptances by logical id. They may replace only those whose `Acceptance.id` is `known`.

        Raises:
            StateConflict: One of them would replace another acceptance, so none is stored.
            StateError: See `update_acceptances`.
        """

        def add(current: ResourceEntries) -> ResourceEntries:
            for logical_id, entries in added.items():
                for other in list_replaced(current.get(logical_id, ()), {entry.path for entry in entries}):
                    if other.to_acceptance().id not in known:
                        raise StateConflict(
                            f"{other.accepted_by} has accepted a value of {logical_id} in the meantime, so "
                            f"your acceptance was not stored in stack {ref.name}. Review it again."
                        )
            return merge_entries(current, added)

        update_acceptances(self.bucket, self._keys.build_acceptances_key(ref), stack_arn, add)

    def remove_acceptances(
        self,
        ref: StackRef,
        stack_arn: str,
        removed: Sequence[tuple[str, AcceptanceEntry]],
        caller: str = "",
        earlier: ResourceEntries | None = None,
    ) -> None:
        """Delete acceptances, each given with its logical id, in one write. `caller` is who withdraws them.

        The same write restores those of the `earlier` acceptances that the deleted ones had replaced.

        Raises:
            StateConflict: One of them has been replaced or deleted, so none is deleted.
            StateError: See `update_acceptances`.
        """

        def remove(current: ResourceEntries) -> ResourceEntries:
            kept = dict(current)
            for logical_id, entry in removed:
                if entry not in current.get(logical_id, ()):
                    raise StateConflict(
                        f"The acceptance of {logical_id} has changed since it was shown, so nothing was "
                        f"withdrawn in stack {ref.name}. Review it again."
                    )
                kept[logical_id] = [other for other in kept[logical_id] if other.path != entry.path]
                paths = {other.path for other in kept[logical_id]}
                replaced = list_replaced((earlier or {}).get(logical_id, ()), {entry.path})
                kept[logical_id] += [other for other in replaced if other.path not in paths]
            return kept

        now = format_timestamp(get_current_time())
        entries = dict.fromkeys(
            identify_entry(entry.accepted_by, entry.accepted_at, "") for _, entry in removed
        )
        withdrawals = [Withdrawal(entry=entry, by=caller, at=now) for entry in entries if caller]
        update_acceptances(self.bucket, self._keys.build_acceptances_key(ref), stack_arn, remove, withdrawals)

    def load_unconfirmed(self, ref: StackRef) -> list[UnconfirmedRevert]:
        """Return the stack's recent unconfirmed reverts. Raises StateError if they cannot be loaded."""
        key = self._keys.build_unconfirmed_key(ref)
        if not self.has_bucket:
            return []
        return self._load(key, UnconfirmedDocument(reverts=[])).list_recent()

    def add_unconfirmed(self, ref: StackRef, added: Sequence[UnconfirmedRevert]) -> None:
        """Record unconfirmed reverts. Raises like `save_unconfirmed`."""
        save_unconfirmed(self.bucket, self._keys.build_unconfirmed_key(ref), added)

    def _load[M: VersionedModel](self, key: str, empty: M) -> M:
        """Return the stored object, or `empty`. Raises StateError if it is unreadable or invalid."""
        stored = self.bucket.get(key)
        if not stored:
            return empty
        try:
            return empty.parse(stored.body)
        except InvalidObjectError as error:
            raise StateError(f"{format_s3_uri(self.bucket.name, key)} {error}.") from None


def open_control_store(
    clients: Clients, bucket: str | None, account: str = "", *, key_arn: str | None = None
) -> ControlStore:
    """Return the store in a control bucket, which is located on first use.

    Args:
        clients: Clients for the account that owns the bucket.
        bucket: Its name. If None, the store is empty.
        account: The account of the stacks. The rule file needs none.
        key_arn: The deployment's key, if the bucket is its own. It saves a request before a write.
    """
    get_bucket = None
    if bucket:
        get_bucket = cache(partial(find_control_bucket, clients, bucket, key_arn))
    return ControlStore(get_bucket, ControlKeys(account))
