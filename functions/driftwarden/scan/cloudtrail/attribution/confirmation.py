"""The one test for a confirmed author: one role wrote the value, and no other identity can have.

There are two kinds of evidence. Both need a completely read window of event history.

1. A record shows the value, as that of a code upload shows the hash. This confirms at once.
2. A record sets the property but hides the value, as that of a Lambda variable does. This confirms only once
   event history has caught up, because another identity's record may still be missing before that. The
   value must also be new in the window, because such a write can repeat what someone else wrote earlier.

The window runs from the last scan without the value to a scan with it. A writer is anyone whose request in
that window may have set the property. The author is CONFIRMED if the only writer is a role that automation
uses, PENDING if a later lookup may still confirm one, and otherwise UNCONFIRMED. An author keeps its `query`
for as long as the lookup must be repeated.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.findings.edits import Author, AuthorQuery, AuthorState
from driftwarden.findings.model import EVENT_HISTORY_LAG
from driftwarden.findings.revisions import MAX_DEFERRAL
from driftwarden.scan.cloudtrail.attribution.effects import Effect

_MAX_WRITERS: Final = 5
_NO_WRITE: Final = "event history shows no write of this value"
_SEVERAL_WRITERS: Final = "several identities may have written the value"
_NOT_AUTOMATION: Final = "only a role that is used outside the console and Identity Center counts as a tool"
_INCOMPLETE: Final = "event history had too many records to read"
_MAY_BE_OLDER: Final = "CloudTrail does not show the value, which may be older than the searched records"
_NOT_CAUGHT_UP: Final = "CloudTrail does not show the value, and may still log another writer"


class Writer(NamedTuple):
    """The identity that made a request. `role` is empty if it cannot be a confirmed author."""

    name: str
    role: str


class PropertyWrite(NamedTuple):
    """A CloudTrail record that may concern the property."""

    time: str
    writer: Writer
    effect: Effect


def decide_author(
    writes: Sequence[PropertyWrite], query: AuthorQuery, now: str, *, is_complete: bool, is_new: bool
) -> Author:
    """Apply the test to the writes in a window of event history, without I/O.

    Args:
        writes: In any order, without the unrelated ones.
        query: The value.
        now: When event history was read (ISO 8601).
        is_complete: Whether all pages of the window were read.
        is_new: Whether the resource is known not to have had the value before the window.
    """
    # A write cannot explain the live value if another value was written after it.
    overwritten_at = max((write.time for write in writes if write.effect is Effect.OTHER_VALUE), default="")
    latest = [write for write in writes if write.time >= overwritten_at]
    has_visible_write = any(write.effect is Effect.SAME_VALUE for write in latest)
    has_hidden_write = _has_hidden_write(writes, query, after=max(overwritten_at, query.after))
    has_caught_up = has_elapsed(query.seen_at, now, EVENT_HISTORY_LAG)

    # 1. No record explains the value. One may still arrive.
    if not (has_visible_write or has_hidden_write):
        if not is_complete:
            return Author(state=AuthorState.UNCONFIRMED, doubt=_INCOMPLETE)
        if has_elapsed(query.seen_at, now, MAX_DEFERRAL):
            return Author(state=AuthorState.UNCONFIRMED, doubt=_NO_WRITE)
        return Author(state=AuthorState.PENDING, doubt=_NO_WRITE, query=query)

    # 2. Someone else may have written it. Only a record that shows the value rules out other writes.
    if has_visible_write:
        writes = [write for write in latest if write.effect not in (Effect.OTHER_VALUE, Effect.POSSIBLE)]
    writers = sorted({write.writer for write in writes})
    names = tuple(writer.name for writer in writers[:_MAX_WRITERS])
    if doubt := _find_doubt(writers, is_complete=is_complete):
        return Author(state=AuthorState.UNCONFIRMED, writers=names, doubt=doubt)
    if not (has_visible_write or is_new):
        return Author(state=AuthorState.UNCONFIRMED, writers=names, doubt=_MAY_BE_OLDER)

    # 3. One role wrote it.
    author = Author(state=AuthorState.CONFIRMED, role=writers[0].role, writers=names)
    if not has_caught_up:
        author = replace(author, query=replace(query, has_write=True))
    if not (has_caught_up or has_visible_write):
        author = replace(author, state=AuthorState.PENDING, doubt=_NOT_CAUGHT_UP)
    return author


def _has_hidden_write(writes: Sequence[PropertyWrite], query: AuthorQuery, after: str) -> bool:
    """Return whether a write with a hidden value explains the queried one.

    A write after the value was first seen may only have repeated it, so that is not enough by itself.
    """
    times = [write.time for write in writes if write.effect is Effect.HIDDEN_VALUE and write.time > after]
    if not times:
        return False
    return query.has_write or min(times) <= query.seen_at


def _find_doubt(writers: Sequence[Writer], *, is_complete: bool) -> str:
    if len(writers) > 1:
        return _SEVERAL_WRITERS
    if not writers[0].role:
        return _NOT_AUTOMATION
    if not is_complete:
        return _INCOMPLETE
    return ""
