"""The stored form of the ownership index, which says what resources each stack declares.

It is JSON Lines: a header, and then one line for each stack. In memory, a stack's resources are compressed by
type. In the stored form they are plain JSON, or null for a type that must be loaded from the stack.
"""

import math
import zlib
from contextlib import suppress
from dataclasses import dataclass, field
from io import BytesIO
from typing import Any, Literal

import orjson
from pydantic import Field

from driftwarden.core.answer import Answer
from driftwarden.core.json_model import LenientModel
from driftwarden.core.stacks import StackRef
from driftwarden.core.versioned import VersionedModel
from driftwarden.state.ownership.declarations import (
    NOT_LOADED,
    ResourceRow,
    StackDeclarations,
    is_commonly_attached,
)
from driftwarden.version import __version__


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


class _StoredStack(LenientModel):
    """Each further line. See `StackDeclarations`."""

    key: str
    ref: StackRef
    revision: str
    expires_at: float | None
    failure: str
    unread_types: frozenset[str] | None = None
    by_type: dict[str, list[ResourceRow] | None]
    undeployed: dict[str, str] = Field(default={})


def parse_index(body: bytes) -> IndexContent:
    """Return the content, without the stacks if another release wrote them."""
    lines = BytesIO(body)
    header = _Header.parse(lines.readline())
    content = IndexContent(requested_types=set(header.requested_types))
    if header.release != __version__:
        return content

    for line in lines:
        stack = _StoredStack.model_validate_json(line)
        content.stacks[stack.key] = _to_declarations(stack)
    return content


def serialize_index(content: IndexContent) -> bytes:
    """Return the body of the object."""
    stream = BytesIO()
    header = _Header(release=__version__, requested_types=sorted(content.requested_types))
    stream.write(orjson.dumps(header.model_dump(by_alias=True)))
    for key, stack in sorted(content.stacks.items()):
        line = _build_line(key, stack, content.requested_types)
        # A stack whose name is not valid Unicode is left out, and loaded again by each process.
        with suppress(orjson.JSONEncodeError):
            stream.write(b"\n" + orjson.dumps(line))
    return stream.getvalue()


def _to_declarations(stack: _StoredStack) -> StackDeclarations:
    return StackDeclarations(
        ref=stack.ref,
        revision=stack.revision,
        expires_at=stack.expires_at or math.inf,  # orjson writes infinity as null.
        failure=stack.failure,
        unread_types=stack.unread_types,
        by_type={name: _compress_rows(rows) for name, rows in stack.by_type.items()},
        undeployed={name: Answer.unknown(reason) for name, reason in stack.undeployed.items()},
    )


def _compress_rows(rows: list[ResourceRow] | None) -> bytes | None:
    if rows is None:
        return NOT_LOADED
    return zlib.compress(orjson.dumps(rows), level=1)


def _build_line(key: str, stack: StackDeclarations, requested_types: set[str]) -> dict[str, Any]:
    """Return the fields of a `_StoredStack`, with only the resource types that ownership checks use."""
    by_type: dict[str, orjson.Fragment | None] = {}
    for name, rows in stack.by_type.items():
        if rows and (name in requested_types or is_commonly_attached(name)):
            by_type[name] = orjson.Fragment(zlib.decompress(rows))
        else:
            by_type[name] = NOT_LOADED

    unread_types = None
    if stack.unread_types is not None:
        unread_types = sorted(stack.unread_types)
    return {
        "key": key,
        "ref": stack.ref,
        "revision": stack.revision,
        "expiresAt": stack.expires_at,
        "failure": stack.failure,
        "unreadTypes": unread_types,
        "byType": by_type,
        "undeployed": {name: answer.reason for name, answer in stack.undeployed.items()},
    }
