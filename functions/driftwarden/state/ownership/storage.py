"""Share the ownership index between scanners through the reports bucket.

The object is a cache: any failure only costs requests. Scanners can write it, so no plan or revert reads it.
"""

import hashlib
import logging
import math
import zlib
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from io import BytesIO
from typing import Any, Final, Literal

import orjson
from pydantic import Field

from driftwarden.aws.clients import Clients
from driftwarden.core.answer import Answer
from driftwarden.core.errors import StateConflict, StateError
from driftwarden.core.model import StackRef
from driftwarden.core.versioned import ExtensibleModel, InvalidObjectError, VersionedModel
from driftwarden.state.bucket import StateBucket, get_etag
from driftwarden.state.ownership.declarations import NOT_LOADED, StackDeclarations, is_commonly_attached
from driftwarden.version import __version__

log = logging.getLogger(__name__)

_MAX_SAVE_ATTEMPTS: Final = 3
_HEADER_KEY: Final = ""


@dataclass(slots=True)
class IndexContent:
    """Summaries by stack key, and the resource types that scans have asked for."""

    stacks: dict[str, StackDeclarations] = field(default_factory=dict)
    requested_types: set[str] = field(default_factory=set)


class _Header(VersionedModel):
    """The first line. Another release may summarize stacks differently, so it starts afresh."""

    schema_version: Literal[1] = 1
    release: str
    requested_types: list[str]


class _StoredStack(ExtensibleModel):
    """Each further line. See `StackDeclarations`."""

    key: str
    ref: StackRef
    revision: str
    expires_at: float | None
    failure: str
    by_type: dict[str, list[tuple[str, str, bool, dict[str, Any], dict[str, Any]]] | None]
    undeployed: dict[str, str] = Field(default={})


@dataclass(slots=True)
class _StoredIndex:
    """What a rewrite needs from the last read. `unknown_fields` is by stack key or `_HEADER_KEY`."""

    etag: str | None = None
    is_newer: bool = False
    unknown_fields: dict[str, dict[str, Any]] = field(default_factory=dict)


class IndexStorage:
    """Stores one JSON Lines object per location under `ownership/{account}/`.

    Args:
        clients: Clients for the account and region of the bucket.
        bucket_name: The reports bucket.
        account: The account of the indexed stacks.
    """

    def __init__(self, clients: Clients, bucket_name: str, account: str) -> None:
        self.bucket_name = bucket_name
        self._clients = clients
        self._account = account
        self._stored: dict[str, _StoredIndex] = {}

    @cached_property
    def _bucket(self) -> StateBucket:
        return StateBucket(self._clients, self.bucket_name, owner_confirmed=True)

    def load(self, location: str) -> IndexContent:
        """Return the stored content, which is empty if the object is missing or unusable."""
        try:
            stored = self._bucket.get(self._build_key(location))
            index = _StoredIndex(get_etag(stored))
            self._stored[location] = index
            if stored:
                return _parse(stored.body, index.unknown_fields)
            return IndexContent()
        except InvalidObjectError as error:
            index.is_newer = error.is_newer
            log.warning("The ownership index of %s %s. The stacks are read instead.", location, error)
        except StateError as error:
            log.warning("The ownership index was not read: %s", error)
        except (ValueError, orjson.JSONEncodeError):
            log.warning("The ownership index of %s is corrupt and will be rebuilt.", location)
        return IndexContent()

    def save(self, location: str, content: IndexContent, merge: Callable[[IndexContent], None]) -> None:
        """Write the content. If another scanner wrote first, `merge` adds that object to `content`."""
        key = self._build_key(location)
        for _ in range(_MAX_SAVE_ATTEMPTS):
            index = self._stored.setdefault(location, _StoredIndex())
            if index.is_newer:
                return
            body = _serialize(content, index.unknown_fields)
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


def _parse(body: bytes, unknown_fields: dict[str, dict[str, Any]]) -> IndexContent:
    """Parse the object, and add the fields of later releases to `unknown_fields`."""
    lines = BytesIO(body)
    header = _Header.parse(lines.readline())
    unknown_fields[_HEADER_KEY] = header.model_extra or {}
    content = IndexContent(requested_types=set(header.requested_types))
    if header.release != __version__:
        return content

    for line in lines:
        stack = _StoredStack.model_validate_json(line)
        if stack.model_extra:
            unknown_fields[stack.key] = stack.model_extra
        content.stacks[stack.key] = StackDeclarations(
            ref=stack.ref,
            revision=stack.revision,
            expires_at=stack.expires_at or math.inf,
            failure=stack.failure,
            by_type={name: _compress_rows(rows) for name, rows in stack.by_type.items()},
            undeployed={name: Answer.unknown(reason) for name, reason in stack.undeployed.items()},
        )
    return content


def _compress_rows(rows: list[Any] | None) -> bytes | None:
    if rows is None:
        return NOT_LOADED
    return zlib.compress(orjson.dumps(rows), level=1)


def _serialize(content: IndexContent, unknown_fields: dict[str, dict[str, Any]]) -> bytes:
    """Write only the resources of the types that ownership checks use."""
    stream = BytesIO()
    header = _Header(release=__version__, requested_types=sorted(content.requested_types))
    stream.write(orjson.dumps(header.model_dump(by_alias=True) | unknown_fields.get(_HEADER_KEY, {})))
    for key, stack in sorted(content.stacks.items()):
        by_type: dict[str, orjson.Fragment | None] = {}
        for name, rows in stack.by_type.items():
            if rows and (name in content.requested_types or is_commonly_attached(name)):
                by_type[name] = orjson.Fragment(zlib.decompress(rows))
            else:
                by_type[name] = NOT_LOADED

        line = {
            "key": key,
            "ref": stack.ref,
            "revision": stack.revision,
            "expiresAt": stack.expires_at,
            "failure": stack.failure,
            "byType": by_type,
            "undeployed": {name: answer.reason for name, answer in stack.undeployed.items()},
        }
        # A stack whose name is not valid Unicode is left out, and loaded again by each process.
        with suppress(orjson.JSONEncodeError):
            stream.write(b"\n" + orjson.dumps(line | unknown_fields.get(key, {})))
    return stream.getvalue()
