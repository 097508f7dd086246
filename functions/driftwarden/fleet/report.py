"""The fleet report: status per stack, unreadable sources, and unwatched stacks, buckets and accounts.

It is built from stored scan results. Run this module to regenerate `fleet.schema.json`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, Final, Literal

from pydantic import Field

from driftwarden.life.findings import TREND_DAYS, History, advanced
from driftwarden.model import Level, StackId
from driftwarden.report.document import Document, Tool
from driftwarden.version import __version__
from driftwarden.wording.json_model import JsonModel
from driftwarden.wording.moments import timestamp
from driftwarden.wording.plain_json import dumps, plain


class StackRow(JsonModel):
    """The status of one stack. Times are ISO 8601 in UTC, or empty if unknown.

    Attributes:
        levels: Number of open findings per severity, including resources that were not compared.
        exit_status: Exit code of the last scan; null if its report is no longer stored.
        resources: Number of resources in the last scan.
        checked: Number of those that were fully compared.
        problem: Why the stack was not scanned.
        days: Highest severity, or `good`, for each of the last 30 days.
    """

    account: str
    region: str
    stack: str
    owner: str = ""
    level: Level | None = None
    levels: dict[Level, int] = Field(default={})
    exit_status: Literal[0, 1, 2] | None = None
    resources: int | None = None
    checked: int | None = None
    scanned_at: str = ""
    oldest_finding: str = ""
    problem: str = ""
    days: dict[str, str] = Field(default={})


class Unread(JsonModel):
    """An account or bucket that could not be listed, so its stacks are unknown."""

    place: str
    reason: str


class Unwatched(JsonModel):
    """A stack, state bucket or account that no scan covers."""

    kind: Literal["stack", "bucket", "account"]
    account: str
    name: str
    region: str = ""


class Totals(JsonModel):
    """Totals over all stacks.

    `by_level` counts each stack once, at its highest severity, or as `good` if it has no findings. `unowned`
    counts the stacks without an owner.
    """

    stacks: int
    by_level: dict[str, int]
    not_scanned: int
    unowned: int
    resources: int
    checked: int
    oldest_finding: str
    oldest_scan: str


class FleetReport(JsonModel):
    """The status of all stacks in a fleet, most severe first."""

    schema_version: Literal[1]
    tool: Tool
    made_at: str
    totals: Totals
    stacks: list[StackRow]
    unread: list[Unread]
    unwatched: list[Unwatched]

    def json_bytes(self) -> bytes:
        """Serialize as indented JSON, omitting default values."""
        return dumps(self.model_dump(by_alias=True, exclude_defaults=True, mode="json"), indent=True) + b"\n"


GOOD: Final = "good"
LEVELS: Final = (*(level.value for level in Level), GOOD)


def row_of(history: History, last: Document | None, *, now: datetime, owner: str = "") -> StackRow:
    """Build a stack's row from its finding history.

    Args:
        history: The stack's finding history.
        last_report: Its latest scan report, if still stored.
        now: End of the trend window.
        owner: Fallback if the history has no owner.
    """
    found = Counter(life.level for life in history.open)
    first_day = (now - timedelta(days=TREND_DAYS - 1)).date().isoformat()
    summary = last.summary if last and last.report else None
    return StackRow(
        account=history.account,
        region=plain(history.region),
        stack=plain(history.stack),
        owner=plain(history.owner or owner),
        level=next((level for level in Level if found[level]), None),
        levels={level: found[level] for level in Level if found[level]},
        exit_status=last.exit_status if last else None,
        resources=summary.resources if summary else None,
        checked=summary.checked if summary else None,
        scanned_at=history.scanned_at or history.updated_at,
        oldest_finding=min((life.first_seen for life in history.open), default=""),
        problem=f"{last.error.error_class}: {last.error.message}" if last and last.error else "",
        days={day: level for day, level in history.days.items() if day >= first_day},
    )


def row_of_report(last: Document, *, now: datetime, owner: str = "") -> StackRow:
    """Build the row of a stack that has a scan report but no finding history."""
    empty = History(stack=last.stack, region=last.region, account=last.account)
    return row_of(advanced(empty, last), last, now=now, owner=owner)


def row_without_scan(stack: StackId, problem: str, *, owner: str = "") -> StackRow:
    """Build the row of a stack whose scan is missing. Like a failed scan, it has high severity."""
    return StackRow(
        account=stack.account,
        region=plain(stack.region),
        stack=plain(stack.name),
        owner=plain(owner),
        level=Level.HIGH,
        levels={Level.HIGH: 1},
        problem=plain(problem),
    )


def fleet_report(
    rows: Iterable[StackRow],
    *,
    now: datetime,
    unread: Iterable[Unread] = (),
    unwatched: Iterable[Unwatched] = (),
) -> FleetReport:
    """Sort the rows by severity and compute the totals. All text must already be redacted."""
    stacks = sorted(rows, key=_importance)
    worst = Counter(row.level.value if row.level else GOOD for row in stacks)
    return FleetReport(
        schema_version=1,
        tool=Tool(name="driftwarden", version=__version__),
        made_at=timestamp(now),
        totals=Totals(
            stacks=len(stacks),
            by_level={level: worst[level] for level in LEVELS},
            not_scanned=sum(bool(row.problem) for row in stacks),
            unowned=sum(not row.owner for row in stacks),
            resources=sum(row.resources or 0 for row in stacks),
            checked=sum(row.checked or 0 for row in stacks),
            oldest_finding=min((row.oldest_finding for row in stacks if row.oldest_finding), default=""),
            oldest_scan=min((row.scanned_at for row in stacks if row.scanned_at), default=""),
        ),
        stacks=stacks,
        unread=[*unread],
        unwatched=[*unwatched],
    )


def _importance(row: StackRow) -> tuple[Any, ...]:
    rank = row.level.rank if row.level else len(Level)
    return rank, row.oldest_finding or "9", row.stack, row.account, row.region


def schema_text() -> str:
    """Return the content of `fleet.schema.json`."""
    return dumps(FleetReport.model_json_schema(by_alias=True), indent=True).decode() + "\n"


if __name__ == "__main__":
    Path(__file__).with_name("fleet.schema.json").write_text(schema_text(), encoding="utf-8")
