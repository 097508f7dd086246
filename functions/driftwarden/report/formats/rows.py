"""Flattens a report into one row per finding, the input to every output format."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Mapping
from dataclasses import field, replace
from datetime import datetime
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, Literal, TypeAlias

from driftwarden.frozen import dataclass
from driftwarden.model import Level, StackId, StackReport
from driftwarden.report.stack import stack_object
from driftwarden.wording.message_change import change_entry, change_text
from driftwarden.wording.plain_text import escape_controls

if TYPE_CHECKING:
    from driftwarden.report.document import Document, LifeEntry

Difference: TypeAlias = Literal["drifted", "undeclared", "recalled", "deleted"]
Told: TypeAlias = Literal[Difference, "over", "failed", "incomplete", "recovered"]
"""Adds the kinds that only sinks receive: closed findings and scan health."""

_SIDES: Final = {"stateValue": "from", "awsValue": "to"}
_MOST_ELEMENTS: Final = 3
_KINDS: Mapping[Told, str] = {
    "drifted": "differs from the recorded state",
    "undeclared": "was added outside the template",
    "recalled": "changed since the snapshot",
    "deleted": "was deleted in AWS but is still in state",
    "over": "is back in sync",
    "failed": "failed: the stack's drift status is unknown",
    "incomplete": "is incomplete",
    "recovered": "has recovered",
}


@dataclass(frozen=True)
class Row:
    """One finding, flattened for output.

    Attributes:
        path: Dotted property path; empty for a deleted resource.
        sides: `stateValue` and `awsValue`, each omitted if the property is absent on that side.
        history_entry: Lifecycle state and attribution, if known.
        since: Time of the snapshot, for a change detected by snapshot comparison.
    """

    account: str
    stack: str
    region: str
    kind: Told
    logical_id: str
    resource_type: str
    path: str
    sides: Mapping[str, Any]
    level: Level | None
    reason: str
    rule: str
    controls: tuple[str, ...]
    life: LifeEntry | None = None
    since: str = ""

    @cached_property
    def key(self) -> str:
        """The finding's id, which is stable across scans (32 hexadecimal digits)."""
        stack = StackId(account=self.account, region=self.region, name=self.stack)
        return finding_key(stack, self.logical_id, self.path)

    @property
    def severity(self) -> Level:
        """The severity level; medium if unclassified."""
        return self.level or Level.MEDIUM

    @property
    def age(self) -> str:
        """A status such as `persisting since ..., first seen ..., seen 6 times`; empty without history."""
        if self.life is None or self.life.state == "new":
            return self.life.state if self.life else ""
        times = f", seen {self.life.count:,} times" if self.life.count > 1 else ""
        return f"{self.life.state} since {self.life.since}, first seen {self.life.first_seen}{times}"

    @property
    def by(self) -> str:
        """The CloudTrail attribution on one line, or an empty string."""
        return escape_controls(self.life.who.sentence) if self.life and self.life.who else ""

    @property
    def verdict(self) -> str:
        """A phrase for the kind of finding, such as `differs from the recorded state`."""
        return _KINDS[self.kind]

    @property
    def title(self) -> str:
        """A one-line title such as `Orders: VisibilityTimeout differs from the recorded state`."""
        place = f"{self.logical_id}: {self.path}" if self.path else self.logical_id
        return escape_controls(f"{place} {self.verdict}")

    @property
    def difference(self) -> str:
        """The recorded and live values as truncated JSON.

        Long lists show only added and removed elements. Empty for deleted resources and closed findings.
        """
        if not self.sides:
            return ""
        sides = {_SIDES[name]: value for name, value in self.sides.items()}
        entry = change_entry(self.path, sides, most=_MOST_ELEMENTS)
        whole, *elements = change_text(entry)
        return " ".join(map(str.strip, elements)) or whole.strip().removeprefix(f"{entry['path']}: ")


@dataclass(frozen=True)
class Scan:
    """A stack's redacted results and scan metadata, prepared for rendering. `finished` is in UTC."""

    stack: Mapping[str, Any]
    account: str
    finished: datetime
    state_key: str = ""
    lives: Mapping[tuple[str, str], LifeEntry] = field(default_factory=dict)

    @classmethod
    def of_document(cls, document: Document) -> Scan | None:
        """Create a view of a stored report, or return None if the scan failed."""
        if document.report is None:
            return None
        return cls(
            document.report.model_dump(by_alias=True, exclude_unset=True, mode="json"),
            document.account,
            datetime.fromisoformat(document.finished_at),
            document.state.key if document.state else "",
            {(life.logical_id, life.path): life for life in document.lives},
        )

    @classmethod
    def of(cls, report: StackReport, account: str, finished: datetime) -> Scan:
        """Create a view of comparison results, which must already be redacted."""
        key = report.origin.key if report.origin else ""
        return cls(stack_object(report), account, finished, key)

    @property
    def name(self) -> str:
        return str(self.stack["stack"])

    @property
    def region(self) -> str:
        return str(self.stack["region"])

    @cached_property
    def rows(self) -> list[Row]:
        """All findings, most severe first."""
        found = (
            replace(row, life=self.lives.get((row.logical_id, row.path)))
            for row in rows_of(self.stack, self.account)
        )
        return sorted(found, key=lambda row: row.level.rank if row.level else len(Level))

    @property
    def reasons(self) -> list[str]:
        """The report's warnings, including why resources were not compared."""
        return [str(text) for text in self.stack.get("warnings", [])]


def finding_key(stack: StackId, logical_id: str = "", path: str = "") -> str:
    """Return a stable 32-digit hexadecimal id for a finding, or for the stack if `logical_id` is empty."""
    parts = "\0".join((stack.account, stack.region, stack.name, logical_id, path))
    return hashlib.sha256(parts.encode("utf-8", "replace")).hexdigest()[:32]


def rows_of(stack: Mapping[str, Any], account: str) -> Iterator[Row]:
    """Yield a row for each change and deletion in a stack's `--json` object, in report order."""
    judged = {(e["logicalId"], e.get("path", "")): e for e in stack.get("severities", []) if "level" in e}
    remembered = {
        (e["logicalId"], one["path"]): one["since"] for e in stack.get("recalled", []) for one in e["paths"]
    }
    groups: tuple[tuple[Difference, str], ...] = (
        ("drifted", "drifted"),
        ("undeclared", "appeared"),
        ("deleted", "deleted"),
    )
    for kind, group in groups:
        for entry in stack.get(group, []):
            for change in entry.get("changes", [{"path": ""}]):
                place = (entry["logicalId"], change["path"])
                found, since = judged.get(place, {}), remembered.get(place, "")
                yield Row(
                    account=account,
                    stack=stack["stack"],
                    region=stack["region"],
                    kind="recalled" if since else kind,
                    logical_id=entry["logicalId"],
                    resource_type=entry["type"],
                    path=change["path"],
                    sides={side: change[side] for side in ("stateValue", "awsValue") if side in change},
                    level=Level(found["level"]) if found else None,
                    reason=found.get("reason", ""),
                    rule=found.get("rule", ""),
                    controls=tuple(found.get("controls", ())),
                    since=since,
                )
