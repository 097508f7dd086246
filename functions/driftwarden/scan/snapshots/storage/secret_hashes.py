"""Keeps keyed hashes of a stack's secrets, so that they stay masked when they move or are replaced.

For example, a password is rotated and someone pastes the old password into a description. Only its stored
hash still identifies it as a secret. Each hash comes with the secret's length, so if the HMAC key is
unavailable, we mask each changed text that is long enough to contain the secret.

Nested stacks can pass secrets to each other, so the hashes of the other stacks in the same tree of nested
stacks (its *relatives*) are loaded too.
"""

import logging
from base64 import b64decode
from collections.abc import Callable, Sequence
from typing import Any

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import PublishError, StateError
from driftwarden.core.stacks import StackId
from driftwarden.scan.resource.result import ComparedResource, ReconciledResource
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.resource.secret_holders import list_relatives
from driftwarden.scan.resource.unread_secrets import mark_as_known, mask_possible_secrets
from driftwarden.scan.snapshots.storage.document import MAX_SECRET_HASHES, StackSnapshot, parse_snapshot
from driftwarden.secrets.by_value.hashes import HashMatcher, get_secret_length, hash_secret
from driftwarden.secrets.by_value.parts import split_secret
from driftwarden.secrets.output.findings import MASKED_VALUE
from driftwarden.secrets.text.entropy import MIN_SECRET_LENGTH
from driftwarden.secrets.text.references import MASK, may_contain_secrets
from driftwarden.storage.keys import build_snapshot_key
from driftwarden.storage.s3 import AWS_ERRORS, ReportBucket

log = logging.getLogger(__name__)


class SecretHashes:
    """Gives the redactor the hashes of secrets that earlier scans saw, so that it still masks them.

    The hashes come from the snapshots of the stack and of its parent and nested stacks. For each comparison,
    call the methods in this order:

    1. `load`, before the comparison, because it decides what is stored as plain text.
    2. `update`, after the comparison, if a snapshot will be stored.
    3. `mask_unchecked`, even if an earlier step failed.

    A secret is "unchecked" if the redactor cannot search for it, because its hash or the key is unavailable.
    """

    def __init__(self, scanner: ResourceScanner, bucket: ReportBucket, key_clients: Clients) -> None:
        self._scanner = scanner
        self._redactor = scanner.resolver.redactor
        self._bucket = bucket
        self._clients = key_clients
        # The lengths of the secrets whose hashes were read, but whose key is unavailable.
        self._lengths_without_key: set[int] = set()
        # Whether there may be hashes that were not read, so that not even their lengths are known.
        self._has_unread_hashes = any(map(may_contain_secrets, scanner.state.records.values()))

    @property
    def _has_unchecked_secrets(self) -> bool:
        return self._has_unread_hashes or bool(self._lengths_without_key)

    def load(self, snapshot: StackSnapshot | None, get_key: Callable[[], bytes | None]) -> None:
        """Give the redactor the secret hashes in `snapshot`, and in those of the parent and nested stacks.

        `get_key` returns the snapshot's HMAC key, and is called only if the snapshot has such hashes.
        """
        self._has_unread_hashes = False
        self._lengths_without_key = set()
        if snapshot and snapshot.secrets:
            # Set first, because `get_key` can raise.
            self._lengths_without_key = set(map(get_secret_length, snapshot.secrets))
            if key := get_key():
                self._redactor.add_hashes(HashMatcher(key, snapshot.secrets))
                self._lengths_without_key = set()
        if snapshot:
            self._mark_known(snapshot)
        self._load_relatives()

    def _mark_known(self, snapshot: StackSnapshot) -> None:
        """Tell the redactor for which resources it already has the hashes of the `NoEcho` values.

        These are the resources whose unknown values a scan has hashed since the last stack update. If such a
        resource cannot be read now, there is no need to mask other texts as a precaution.
        """
        state = self._scanner.state
        for name, resource in snapshot.resources.items():
            if (
                resource.unresolved
                and resource.deployment
                and resource.deployment.state_etag == state.origin.etag
            ):
                mark_as_known(state.ref, name, self._redactor)

    def _load_relatives(self) -> None:
        state = self._scanner.state
        # Relatives share the redactor, so each tree of stacks is read only once.
        holder = ("hashes", state.ref.root)
        if holder in self._redactor.searched_holders:
            return
        try:
            for ref in list_relatives(state):
                self._load_relative(StackId.from_ref(ref, self._scanner.access.clients.account_id))
        except (PublishError, StateError, *AWS_ERRORS) as error:
            log.warning(
                "The secret hashes of parent or nested stacks were not read, so more values are masked: %s",
                error,
            )
            self._has_unread_hashes = True
        if not self._has_unchecked_secrets:
            self._redactor.searched_holders.add(holder)

    def _load_relative(self, stack: StackId) -> None:
        snapshot = parse_snapshot(self._bucket.get_body(build_snapshot_key(stack)))
        if snapshot and snapshot.secrets:
            key = decrypt_key(self._clients, stack, snapshot.encrypted_key)
            self._redactor.add_hashes(HashMatcher(key, snapshot.secrets))

    def mask_unchecked(self, results: Sequence[ReconciledResource]) -> None:
        """If hashes or their key were unavailable, mask each differing text that could hold a secret."""
        if not self._has_unchecked_secrets:
            return
        lengths = set(self._lengths_without_key)
        if self._has_unread_hashes:
            lengths.add(MIN_SECRET_LENGTH)  # Assume the shortest secret, which any longer text can contain.
        mask_possible_secrets(results, lengths, self._redactor)

    def update(
        self,
        stored: Sequence[str],
        results: Sequence[ComparedResource],
        get_key: Callable[[], bytes | None],
    ) -> tuple[str, ...]:
        """Return the secret hashes to store: those of this scan's secrets, and the `stored` hashes.

        Beyond `MAX_SECRET_HASHES`, the hashes of the secrets that were live longest ago are dropped.
        """
        current = self._hash_current_secrets(results, get_key)
        entries = tuple(stored)
        # Keep the order if nothing is new, so that the snapshot need not be written.
        if not set(current) <= set(stored):
            entries = tuple(dict.fromkeys((*current, *stored)))
        return entries[:MAX_SECRET_HASHES]

    def _hash_current_secrets(
        self, results: Sequence[ComparedResource], get_key: Callable[[], bytes | None]
    ) -> list[str]:
        """Hash the secrets of this scan. `get_key` can call KMS, so it runs only if there is a secret."""
        parts: set[str] = set()
        for result in results:
            for value in result.secret_values:
                parts.update(split_secret(value, ""))
        # Hash only the parts that the redactor masks completely.
        secrets = [part for part in parts - {MASK} if self._redactor.redact(part) == MASKED_VALUE]
        if not secrets:
            return []

        key = get_key()
        if not key:
            return []
        return sorted(hash_secret(key, secret) for secret in secrets)


def decrypt_key(clients: Clients, stack: StackId, encrypted_key: str, **params: Any) -> bytes:
    """Return the data key of a stack's snapshot. Raises botocore's errors if kms:Decrypt fails."""
    response = clients.retrying_client("kms").decrypt(
        CiphertextBlob=b64decode(encrypted_key), EncryptionContext=build_encryption_context(stack), **params
    )
    return bytes(response["Plaintext"])


def build_encryption_context(stack: StackId) -> dict[str, str]:
    """Return the KMS encryption context of a stack's HMAC key.

    A policy can use it to allow decrypting these keys without allowing it for the bucket's objects.
    """
    return {
        "driftwarden": "snapshots",
        "account": stack.account,
        "region": stack.region,
        "stack": stack.qualified_name,
    }
