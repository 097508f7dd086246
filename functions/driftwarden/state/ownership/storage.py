"""Share the ownership index between scanners through the reports bucket.

The index says what resources each stack declares.

The object is a cache: any failure only costs requests. Scanners can write it, so no plan or revert reads it.
A command that only reports does.
"""

import hashlib
import logging
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Final

import orjson

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import StateConflict, StateError
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.state.bucket import StateBucket, get_etag
from driftwarden.state.ownership.index_format import IndexContent, parse_index, serialize_index

log = logging.getLogger(__name__)

_MAX_SAVE_ATTEMPTS: Final = 3


@dataclass(slots=True)
class _StoredIndex:
    """What a rewrite needs from the last read.

    Attributes:
        etag: None if no object is known to exist.
        is_newer: The object has a later schema version, so it must not be overwritten.
    """

    etag: str | None = None
    is_newer: bool = False


class IndexStorage:
    """Stores one JSON Lines object per location under `ownership/{account}/`.

    Args:
        clients: Clients for the account and region of the bucket.
        bucket_name: The reports bucket.
        account: The account of the indexed stacks.
        is_read_only: Set for a command, because only scanners may write the index.
    """

    def __init__(
        self,
        clients: Clients,
        bucket_name: str,
        account: str,
        *,
        key_arn: str | None = None,
        is_read_only: bool = False,
    ) -> None:
        self._is_read_only = is_read_only
        self.bucket_name = bucket_name
        self._clients = clients
        self._account = account
        self._key_arn = key_arn
        self._stored: dict[str, _StoredIndex] = {}

    @cached_property
    def _bucket(self) -> StateBucket:
        return StateBucket(self._clients, self.bucket_name, owner_confirmed=True, key_arn=self._key_arn)

    def load(self, location: str) -> IndexContent:
        """Return the stored content, which is empty if the object is missing or unusable."""
        try:
            stored = self._bucket.get(self._build_key(location))
            index = _StoredIndex(get_etag(stored))
            self._stored[location] = index
            if stored:
                return parse_index(stored.body)
            return IndexContent()
        except InvalidObjectError as error:
            index.is_newer = error.is_newer
            log.warning("The ownership index of %s %s. The stacks are read instead.", location, error)
        except StateError as error:
            # The viewer policy does not allow it, and a command says itself that it reads the stacks.
            level = logging.DEBUG if self._is_read_only else logging.WARNING
            log.log(level, "The ownership index was not read: %s", error)
        except ValueError, orjson.JSONEncodeError:
            log.warning("The ownership index of %s is corrupt and will be rebuilt.", location)
        return IndexContent()

    def save(self, location: str, content: IndexContent, merge: Callable[[IndexContent], None]) -> None:
        """Write the content. If another scanner wrote first, `merge` adds that object to `content`."""
        if self._is_read_only:
            return
        key = self._build_key(location)
        for _ in range(_MAX_SAVE_ATTEMPTS):
            index = self._stored.setdefault(location, _StoredIndex())
            if index.is_newer:
                return
            body = serialize_index(content)
            try:
                index.etag = self._bucket.put(key, body, etag=index.etag)
            except StateConflict:
                merge(self.load(location))
                continue
            except StateError as error:
                log.warning("The ownership index was not saved: %s", error)
            return

    def _build_key(self, location: str) -> str:
        return f"ownership/{self._account}/{hashlib.sha256(location.encode()).hexdigest()[:16]}.jsonl"
