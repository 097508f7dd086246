"""The lifecycle of findings across scans.

A finding is identified by account, region, stack, logical id and property path. If its resource could not be
compared, its state becomes unknown, never resolved.
"""

import hashlib
from collections.abc import Collection, Iterator, Mapping
from datetime import timedelta
from enum import StrEnum
from typing import Any, Final, Literal

from pydantic import Field

from driftwarden.model import Level
from driftwarden.regex import regex
from driftwarden.report.document import Document, LifeEntry, StackObject, Who
from driftwarden.report.formats.rows import finding_key, rows_of
from driftwarden.wording.json_model import LenientModel
from driftwarden.wording.moments import parsed_time
from driftwarden.wording.plain_json import dumps

FLAPPING: Final = 3
"""Number of state transitions within a day at which a finding counts as flapping."""
DAY: Final = timedelta(hours=24)
LATE_EVENTS: Final = timedelta(hours=1)
MOST_LIVES: Final = 5_000
TREND_DAYS: Final = 30

SCAN: Final = "(the scan)"
COVERAGE: Final = "(what was compared)"
"""Placeholder logical ids for the findings that track a failed scan and an incomplete scan."""

# The hash after a masked value uses a new key in every scan, so digests must exclude it.
_MASK_MARK: Final = regex(rb"\*\*\* \(#[0-9a-f]+\)")


class State(StrEnum):
    """The lifecycle state of a finding."""

    NEW = "new"
    CHANGED = "changed"
    PERSISTING = "persisting"
    RESOLVED = "resolved"
    REVERTED = "reverted"
    ACCEPTED = "accepted"
    IGNORED = "ignored"
    UNKNOWN = "unknown"


OPEN: Final = frozenset({State.NEW, State.CHANGED, State.PERSISTING, State.UNKNOWN})
OVER: Final = frozenset({State.RESOLVED, State.REVERTED, State.ACCEPTED})


class Life(LenientModel):
    """A finding tracked across scans. Timestamps are ISO 8601 in UTC.

    Attributes:
        digest: Hash of the recorded and live values. The values themselves are not stored.
        since: When the finding last opened, changed or closed.
        count: Number of scans that reported it.
        last_alerted: Time of the last alert, or None if there was none.
        switches: Times of its state transitions in the last day.
        recalled: True if it was detected by comparing with a snapshot.
        heard: Fingerprint of the last delivered update, by sink name.
    """

    key: str
    logical_id: str
    type: str
    path: str = ""
    level: Level
    rule: str = ""
    digest: str
    state: State
    first_seen: str
    last_seen: str
    since: str
    count: int = 1
    last_alerted: str | None = None
    switches: list[str] = Field(default=[])
    who: Who | None = None
    recalled: bool = False
    heard: dict[str, str] = Field(default={})

    @property
    def is_open(self) -> bool:
        return self.state in OPEN

    @property
    def flaps(self) -> bool:
        return len(self.switches) >= FLAPPING

    @property
    def entry(self) -> LifeEntry:
        """The history fields that are included in a scan report."""
        return LifeEntry(
            logical_id=self.logical_id,
            type=self.type,
            path=self.path,
            state=self.state.value,
            since=self.since,
            first_seen=self.first_seen,
            count=self.count,
            **({"who": self.who} if self.who else {}),
        )


class History(LenientModel):
    """The open and recently closed findings of a stack.

    Attributes:
        owner: Owner of the stack as of the last full scan.
        updated_at: End of the last scan, full or partial.
        scanned_at: End of the last full scan.
        held_since: When alerts were first deferred for the running deployment.
        days: Highest severity by `YYYY-MM-DD` date.
        deaf: Time of the last delivery failure alert, by sink name.
    """

    schema_version: Literal[1] = 1
    stack: str
    region: str
    account: str = ""
    owner: str = ""
    updated_at: str = ""
    scan_id: str = ""
    scanned_at: str = ""
    state_etag: str = ""
    held_since: str | None = None
    lives: list[Life] = Field(default=[])
    days: dict[str, str] = Field(default={})
    deaf: dict[str, str] = Field(default={})

    def json_bytes(self) -> bytes:
        """Serialize to indented UTF-8 JSON."""
        return dumps(self.model_dump(by_alias=True, mode="json"), indent=True)

    @property
    def open(self) -> list[Life]:
        """The open findings, most severe first."""
        return sorted((one for one in self.lives if one.is_open), key=lambda one: one.level.rank)


def advanced(before: History, document: Document) -> History:
    """Return a copy of the history updated with a scan's results.

    Findings that could not be checked become unknown. Findings outside the scope of a partial scan are
    unchanged. Above `MAX_TRACKED_FINDINGS`, the oldest closed findings are dropped first.
    """
    now = document.finished_at
    known = {life.key: life for life in before.lives}
    seen = {
        life.key: _seen(known.get(life.key), life, now)
        for life in _current(document)
        if not _left_to_the_whole(known.get(life.key), document)
    }
    ends = _Ends(before, document)
    gone = (
        _unseen(life, ends, now) if document.covers(life.logical_id) else life
        for key, life in known.items()
        if key not in seen
    )
    lives = sorted((*seen.values(), *gone), key=_importance)[:MOST_LIVES]
    after = before.model_copy(
        update={
            "account": document.account,
            "updated_at": now,
            "scan_id": document.scan_id,
            "lives": lives,
            **_of_the_whole(document, now),
        }
    )
    return after.model_copy(update={"days": _days(before, after, now)})


def _left_to_the_whole(known: Life | None, document: Document) -> bool:
    """Return whether this is an open coverage finding, which a partial scan may not update."""
    return document.is_part and known is not None and known.is_open and known.logical_id == COVERAGE


def _of_the_whole(document: Document, now: str) -> dict[str, str]:
    if document.is_part:
        return {}
    return {"scanned_at": now} | ({"state_etag": document.state.etag} if document.state else {})


def unattributed(history: History) -> list[str]:
    """List the logical ids of recent open findings without an attribution, most severe first.

    CloudTrail events can arrive late, so a finding stays eligible for an hour.
    """
    start = parsed_time(history.updated_at) - LATE_EVENTS
    asked = [
        life.logical_id
        for life in history.open
        if life.who is None
        and life.state is not State.UNKNOWN
        and life.logical_id not in (SCAN, COVERAGE)
        and parsed_time(life.since) >= start
    ]
    return list(dict.fromkeys(asked))


def attributed(history: History, found: Mapping[str, Who]) -> History:
    """Return the history with `actors` (by logical id) set on open findings that have none."""
    lives = [
        life.model_copy(update={"who": found[life.logical_id]})
        if life.is_open and life.who is None and life.logical_id in found
        else life
        for life in history.lives
    ]
    return history.model_copy(update={"lives": lives}) if found else history


def reverted(history: History, proved: Collection[tuple[str, str]], now: str) -> History:
    """Return a copy of the history with findings closed as reverted.

    Args:
        history: The stack's finding history.
        verified: `(logical id, dotted path)` pairs confirmed to match the baseline after the revert.
        now: ISO 8601 timestamp.
    """
    lives = [
        life.model_copy(
            update={"state": State.REVERTED, "since": now, "switches": [*_recent(life.switches, now), now]}
        )
        if life.is_open and (life.logical_id, life.path) in proved
        else life
        for life in history.lives
    ]
    return history.model_copy(update={"lives": lives})


def _seen(known: Life | None, life: Life, now: str) -> Life:
    if known is None:
        return life
    state, since, switches = State.PERSISTING, known.since, _recent(known.switches, now)
    if not known.is_open:
        state, since, switches = State.NEW, now, [*switches, now]
    elif known.digest != life.digest:
        state, since, switches = State.CHANGED, now, [*switches, now]
    return life.model_copy(
        update={
            "state": state,
            "since": since,
            "switches": switches,
            "first_seen": known.first_seen if known.is_open else now,
            "count": known.count + 1,
            "last_alerted": known.last_alerted,
            "heard": known.heard,
            "who": known.who if state is State.PERSISTING else None,
        }
    )


def _unseen(known: Life, ends: "_Ends", now: str) -> Life:
    state = ends.of(known)
    switches = _recent(known.switches, now)
    if state is known.state:
        return known.model_copy(update={"switches": switches})
    if state in OVER:
        switches = [*switches, now]
    # An unchecked finding may be unchanged, so it keeps its age.
    since = known.since if state is State.UNKNOWN else now
    return known.model_copy(update={"state": state, "since": since, "switches": switches})


class _Ends:
    """Determines the new state of tracked findings that the latest scan did not report."""

    def __init__(self, before: History, document: Document) -> None:
        report = document.report
        self._failed = report is None
        self._memory_lost = document.memory_lost
        self._unlooked = set(_unlooked(report)) if report else set()
        self._ignored = {
            (entry.logical_id, change.path)
            for entry in (report.ignored if report else [])
            for change in entry.changes
        }
        self._masked = {(e.logical_id, path) for e in (report.masked if report else []) for path in e.paths}
        etag = document.state.etag if document.state else ""
        self._state_changed = bool(before.state_etag and etag and before.state_etag != etag)

    def of(self, life: Life) -> State:
        if not life.is_open and life.state is not State.IGNORED:
            return life.state
        if (life.logical_id, life.path) in self._ignored:
            return State.IGNORED
        place = (life.logical_id, life.path)
        unlooked = life.logical_id in self._unlooked or (life.recalled and self._memory_lost)
        if self._failed or unlooked or place in self._masked:
            return life.state if life.state is State.IGNORED else State.UNKNOWN
        own = life.logical_id in (SCAN, COVERAGE)
        return State.ACCEPTED if self._state_changed and not own else State.RESOLVED


def _unlooked(report: StackObject) -> Iterator[str]:
    for entry in (*report.not_compared, *report.not_supported, *report.skipped):
        yield entry.logical_id


def _current(document: Document) -> Iterator[Life]:
    if document.error is not None:
        yield _life(document, SCAN, "", Level.HIGH, document.error.error_class)
        return
    if document.report is None:
        return
    stack = document.report.model_dump(by_alias=True, exclude_unset=True, mode="json")
    uncompared = [
        [entry["logicalId"], entry["cause"]]
        for entry in stack["notCompared"]
        if entry["cause"] != "unresolvedToken"
    ]
    if uncompared:
        yield _life(document, COVERAGE, "", Level.HIGH, uncompared)
    for row in rows_of(stack, document.account):
        yield _life(
            document,
            row.logical_id,
            row.path,
            row.severity,
            dict(row.sides),
            resource_type=row.resource_type,
            rule=row.rule,
            recalled=bool(row.since),
        )


def _life(
    document: Document,
    logical_id: str,
    path: str,
    level: Level,
    content: Any,
    *,
    resource_type: str = "",
    rule: str = "",
    recalled: bool = False,
) -> Life:
    now = document.finished_at
    body = _MASK_MARK.sub(b"***", dumps(content))
    return Life(
        key=finding_key(document.stack_id, logical_id, path),
        logical_id=logical_id,
        path=path,
        level=level,
        digest=hashlib.sha256(body).hexdigest()[:32],
        state=State.NEW,
        first_seen=now,
        last_seen=now,
        since=now,
        type=resource_type,
        rule=rule,
        recalled=recalled,
    )


def _days(before: History, after: History, now: str) -> Mapping[str, str]:
    """Return the highest severity of each recent day; `good` means no open findings."""
    today = now[:10]
    worst = next((life.level.value for life in after.open), "good")
    was = before.days.get(today, "good")
    ranks = [level.value for level in Level]
    both = min((worst, was), key=lambda name: ranks.index(name) if name in ranks else len(ranks))
    days = {**before.days, today: both}
    return dict(sorted(days.items())[-TREND_DAYS:])


def _recent(moments: list[str], now: str) -> list[str]:
    start = parsed_time(now) - DAY
    return [moment for moment in moments if parsed_time(moment) > start][-2 * FLAPPING :]


def _importance(life: Life) -> tuple[bool, int, str]:
    newest_first = "".join(chr(255 - ord(char)) for char in life.since[:20])
    return (not life.is_open, life.level.rank if life.is_open else 0, newest_first)
