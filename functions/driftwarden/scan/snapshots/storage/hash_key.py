"""Provides the HMAC key with which scheduled scans hash a stack's secrets.

A plain hash of a short password could be cracked by anyone who can read the snapshot, so secrets get keyed
hashes. For example, the first scan that finds a database password asks KMS for a data key, and the snapshot
stores that key in encrypted form. Later scans decrypt it, so that their hashes of the password are
comparable.
"""

import logging
from base64 import b64encode
from functools import cached_property
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.core.errors import PublishError
from driftwarden.scan.snapshots.storage.bucket_objects import SnapshotObjects
from driftwarden.scan.snapshots.storage.secret_hashes import build_encryption_context, decrypt_key
from driftwarden.storage.s3 import AWS_ERRORS

_KEY_BYTES: Final = 32

log = logging.getLogger(__name__)


class HashKey:
    """Decrypts the HMAC key of the loaded snapshot, or generates a key if the snapshot has none.

    Without `kms_key`, no key is generated.

    Attributes:
        error: The failure that made `plaintext_if_available` return None, or "".
    """

    def __init__(self, clients: Clients, kms_key: str | None, objects: SnapshotObjects) -> None:
        self.error = ""
        self._clients = clients
        self._kms_key = kms_key
        self._objects = objects
        self._new_encrypted_key = ""

    @property
    def encrypted(self) -> str:
        """The KMS-encrypted HMAC key in base64, for the snapshot. Empty if no scan has needed a key."""
        return self._new_encrypted_key or self._objects.loaded_or_empty.encrypted_key

    @property
    def is_new(self) -> bool:
        """Whether this scan generated the HMAC key, because no loaded snapshot had one."""
        return bool(self._new_encrypted_key)

    @cached_property
    def plaintext(self) -> bytes | None:
        """The HMAC key, fetched on first use. A stack without secrets and findings needs no KMS call."""
        encrypted_key = self._objects.loaded_or_empty.encrypted_key
        if encrypted_key:
            return self._decrypt(encrypted_key)
        if self._kms_key is None:
            return None
        try:
            return self._generate_data_key(self._kms_key)
        except AWS_ERRORS as error:
            raise self._describe_failure(error) from error

    def _decrypt(self, encrypted_key: str) -> bytes:
        if self._kms_key is None:
            raise PublishError("the snapshot contains hashed secrets, but no KMS key is configured.")
        try:
            return decrypt_key(self._clients, self._objects.stack, encrypted_key, KeyId=self._kms_key)
        except AWS_ERRORS as error:
            raise self._describe_failure(error) from error

    @cached_property
    def plaintext_if_available(self) -> bytes | None:
        """The HMAC key, or None if KMS fails. A finding's hash is optional, so the scan can go on."""
        try:
            return self.plaintext
        except PublishError as error:
            log.warning("Findings are recorded without a hash: %s", error)
            self.error = str(error)
            return None

    def _generate_data_key(self, kms_key: str) -> bytes:
        response = self._clients.retrying_client("kms").generate_data_key(
            KeyId=kms_key,
            NumberOfBytes=_KEY_BYTES,
            EncryptionContext=build_encryption_context(self._objects.stack),
        )
        self._new_encrypted_key = b64encode(response["CiphertextBlob"]).decode()
        return bytes(response["Plaintext"])

    def _describe_failure(self, error: BotoCoreError | ClientError) -> PublishError:
        return PublishError(
            f"KMS did not return the snapshot's data key ({format_aws_error(error)}). "
            f"Check that the role may use {self._kms_key}."
        )
