"""Computes the finding updates that a sink has not received yet.

The history stores a fingerprint of the last update delivered to each sink, so failed updates are retried and
successful ones are not repeated.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Final, Literal, TypeAlias

from driftwarden.frozen import dataclass
from driftwarden.life.findings import COVERAGE, History, Life, State
from driftwarden.report.document import Document, LifeEntry
from driftwarden.report.formats import Scan
from driftwarden.report.formats.rows import Row, Told

Change: TypeAlias = Literal["new", "changed", "resolved"]
Marks: TypeAlias = Mapping[str, str]
"""Fingerprints of delivered updates, by finding key."""

_ENDS: Final = frozenset(state.value for state in State)


@dataclass(frozen=True, slots=True, kw_only=True)
class Update:
    """A new, changed or resolved finding to send to a sink. `fingerprint` is stored after delivery."""

    change: Change
    row: Row
    life: LifeEntry
    mark: str

    @property
    def is_health(self) -> bool:
        """Whether the update concerns the scan itself instead of a resource."""
        return not self.row.resource_type


def updates(
    history: History, document: Document, system: str, *, held: Collection[str], spell: str = ""
) -> Iterator[Update]:
    """Yield a sink's pending updates: open findings by severity, then closed ones.

    Findings in `deferred_keys` are skipped. A new `refresh_period` makes every open finding pending again,
    for sinks that expire findings.
    """
    rows: dict[str, Row] | None = None
    for life in (*history.open, *(life for life in history.lives if not life.is_open)):
        last, mark = life.heard.get(system, ""), _mark(life, spell)
        if mark == last or life.key in held or not (life.is_open or _is_open(last)):
            continue
        if rows is None:
            rows = _rows(document)
        told_by_report = life.is_open and life.type
        row = rows.get(life.key) if told_by_report else _row(life, document)
        if row is not None:
            change: Change = "resolved" if not life.is_open else "changed" if _is_open(last) else "new"
            yield Update(change=change, row=row, life=life.entry, mark=mark)


def heard(history: History, taken: Mapping[str, Marks]) -> History:
    """Return a copy of the history with the delivered fingerprints recorded by sink name."""
    if not any(taken.values()):
        return history
    lives = []
    for life in history.lives:
        new = {system: marks[life.key] for system, marks in taken.items() if life.key in marks}
        lives.append(life.model_copy(update={"heard": {**life.heard, **new}}) if new else life)
    return history.model_copy(update={"lives": lives})


def _mark(life: Life, spell: str) -> str:
    if not life.is_open:
        return life.state.value
    who = " who" if life.who else ""
    return f"{life.level.value} {life.digest[:12]}{who} {spell}".rstrip()


def _is_open(mark: str) -> bool:
    return bool(mark) and mark not in _ENDS


def _rows(document: Document) -> dict[str, Row]:
    scan = Scan.of_document(document)
    return {row.key: row for row in scan.rows} if scan else {}


def _row(life: Life, document: Document) -> Row:
    """Build a row for a closed or scan-health finding, which the report does not list."""
    kind: Told = "over" if life.type else "recovered"
    reason = ""
    if life.is_open:
        kind, reason = _health(life, document)
    return Row(
        account=document.account,
        stack=document.stack,
        region=document.region,
        kind=kind,
        logical_id=life.logical_id,
        resource_type=life.type,
        path=life.path,
        sides={},
        level=life.level,
        reason=reason,
        rule=life.rule,
        controls=(),
        life=life.entry,
    )


def _health(life: Life, document: Document) -> tuple[Told, str]:
    if life.logical_id == COVERAGE:
        return "incomplete", f"{document.summary.not_compared:,} resources were not fully compared"
    error = document.error
    return "failed", f"{error.error_class}: {error.message}" if error else ""
