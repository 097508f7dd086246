"""Flattens a report into one row per finding, the input to every output format."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, Literal, TypeAlias

from driftwarden.core.formatting.change_summary import format_change_summary, summarize_change
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import SeverityLevel, StackId, StackRef, StackReport
from driftwarden.reports.next_steps import (
    NextStep,
    StackCommands,
    format_selector,
    list_state_options,
)
from driftwarden.reports.stack import build_stack_object

if TYPE_CHECKING:
    from driftwarden.reports.document import HistoryEntry, ScanReport

DriftKind: TypeAlias = Literal["drifted", "undeclared", "templateMismatch", "changedSinceSnapshot", "deleted"]
FindingKind: TypeAlias = Literal[DriftKind, "closed", "failed", "incomplete", "recovered"]
"""Adds the kinds that only sinks receive: closed findings and scan health."""

_SIDES: Final = {"stateValue": "from", "awsValue": "to"}
_MAX_LIST_ELEMENTS: Final = 3
_KIND_LABELS: Mapping[FindingKind, str] = {
    "drifted": "differs from the recorded state",
    "undeclared": "was added outside the template",
    "templateMismatch": "differs from the template",
    "changedSinceSnapshot": "changed since the snapshot",
    "deleted": "was deleted in AWS but is still in state",
    "closed": "is no longer an open finding",
    "failed": "failed: the stack's drift status is unknown",
    "incomplete": "is incomplete",
    "recovered": "has recovered",
}


@dataclass(frozen=True)
class FindingRow:
    """One finding, flattened for output.

    Attributes:
        path: Dotted property path; empty for a deleted resource.
        sides: `stateValue` and `awsValue`, each omitted if the property is absent on that side.
        history_entry: Lifecycle state and attribution, if known.
        since: Time of the snapshot, for a change detected by snapshot comparison.
        physical_id: `***` if it was built from a secret, in which case `console_url` is empty.
        is_unrecorded: Only a snapshot knows the earlier value, so a revert cannot restore it.
    """

    account: str
    stack: str
    region: str
    kind: FindingKind
    logical_id: str
    resource_type: str
    path: str
    sides: Mapping[str, Any]
    level: SeverityLevel | None
    reason: str
    rule: str
    controls: tuple[str, ...]
    history_entry: HistoryEntry | None = None
    since: str = ""
    physical_id: str = ""
    console_url: str = ""
    is_unrecorded: bool = False
    commands: StackCommands | None = None

    @property
    def next_steps(self) -> tuple[NextStep, ...]:
        """How to undo or keep this finding alone. Empty for closed findings and scan health."""
        if not self.sides and self.kind != "deleted":
            return ()
        commands = self.commands or StackCommands(StackRef(self.stack, self.region))
        return tuple(commands.iter_remediation_steps([self], format_selector(self.logical_id, self.path)))

    @property
    def next_step(self) -> str:
        """The `next_steps` as text, one per line."""
        return "\n".join(map(str, self.next_steps))

    @cached_property
    def key(self) -> str:
        """The finding's id, which is stable across scans (32 hexadecimal digits)."""
        stack = StackId(account=self.account, region=self.region, name=self.stack)
        return compute_finding_key(stack, self.logical_id, self.path)

    @property
    def severity(self) -> SeverityLevel:
        """The severity level; medium if unclassified."""
        return self.level or SeverityLevel.MEDIUM

    @property
    def age(self) -> str:
        """A status such as `persisting since ..., first seen ..., seen 6 times`; empty without history."""
        if self.history_entry is None or self.history_entry.state == "new":
            return self.history_entry.state if self.history_entry else ""
        times = f", seen {self.history_entry.count:,} times" if self.history_entry.count > 1 else ""
        return (
            f"{self.history_entry.state} since {self.history_entry.since}, "
            f"first seen {self.history_entry.first_seen}{times}"
        )

    @property
    def changed_by(self) -> str:
        """The CloudTrail attribution on one line, or an empty string."""
        return (
            escape_controls(self.history_entry.who.description)
            if self.history_entry and self.history_entry.who
            else ""
        )

    @property
    def kind_label(self) -> str:
        """A phrase for the kind of finding, such as `differs from the recorded state`."""
        return _KIND_LABELS[self.kind]

    @property
    def title(self) -> str:
        """A one-line title such as `Orders: VisibilityTimeout differs from the recorded state`."""
        location = f"{self.logical_id}: {self.path}" if self.path else self.logical_id
        return escape_controls(f"{location} {self.kind_label}")

    @property
    def difference(self) -> str:
        """The recorded and live values as truncated JSON.

        Long lists show only added and removed elements. Empty for deleted resources and closed findings.
        """
        if not self.sides:
            return ""
        sides = {_SIDES[name]: value for name, value in self.sides.items()}
        entry = summarize_change(self.path, sides, max_elements=_MAX_LIST_ELEMENTS)
        first_line, *elements = format_change_summary(entry)
        return " ".join(map(str.strip, elements)) or first_line.strip().removeprefix(f"{entry['path']}: ")


@dataclass(frozen=True)
class ReportView:
    """A stack's redacted results and scan metadata, prepared for rendering. `finished` is in UTC."""

    stack: Mapping[str, Any]
    account: str
    finished: datetime
    state_key: str = ""
    history_entries: Mapping[tuple[str, str], HistoryEntry] = field(default_factory=dict)
    commands: StackCommands | None = None

    @classmethod
    def from_scan_report(cls, document: ScanReport) -> ReportView | None:
        """Create a view of a stored report, or return None if the scan failed."""
        if document.report is None:
            return None
        return cls(
            document.report.model_dump(by_alias=True, exclude_unset=True, mode="json"),
            document.account,
            datetime.fromisoformat(document.finished_at),
            document.state.key if document.state else "",
            {(entry.logical_id, entry.path): entry for entry in document.finding_history},
            commands=StackCommands.from_scan_report(document),
        )

    @classmethod
    def from_stack_report(cls, report: StackReport, account: str, finished: datetime) -> ReportView:
        """Create a view of comparison results that were not stored as a scan report.

        Args:
            report: The results, which must already be redacted.
            account: The stack's account id.
            finished: End of the scan in UTC.
        """
        key = report.origin.key if report.origin else ""
        commands = StackCommands(report.ref, list_state_options(report.ref, report.origin, account))
        return cls(build_stack_object(report), account, finished, key, commands=commands)

    @property
    def name(self) -> str:
        return str(self.stack["stack"])

    @property
    def region(self) -> str:
        return str(self.stack["region"])

    @cached_property
    def rows(self) -> list[FindingRow]:
        """All findings, most severe first."""
        rows = (
            replace(
                row,
                commands=self.commands,
                history_entry=self.history_entries.get((row.logical_id, row.path)),
            )
            for row in iter_finding_rows(self.stack, self.account)
        )
        return sorted(rows, key=lambda row: row.level.rank if row.level else len(SeverityLevel))

    @property
    def reasons(self) -> list[str]:
        """The report's warnings, including why resources were not compared."""
        return [str(text) for text in self.stack.get("warnings", [])]


def compute_finding_key(stack: StackId, logical_id: str = "", path: str = "") -> str:
    """Return a finding's id: 32 hexadecimal digits that are the same in every scan, format and sink.

    Args:
        stack: The finding's account, region and stack.
        logical_id: The resource. If empty, the id identifies the stack.
        path: Dotted property path; empty for the whole resource.
    """
    parts = "\0".join((stack.account, stack.region, stack.name, logical_id, path))
    return hashlib.sha256(parts.encode("utf-8", "replace")).hexdigest()[:32]


def iter_finding_rows(stack: Mapping[str, Any], account: str) -> Iterator[FindingRow]:
    """Yield a row for each change and deletion in a stack's JSON object, in report order."""
    severities = {(e["logicalId"], e.get("path", "")): e for e in stack.get("severities", []) if "level" in e}
    resources = {e["logicalId"]: e for e in stack.get("resources", [])}
    snapshots = {
        (e["logicalId"], snapshot_path["path"]): snapshot_path
        for e in stack.get("changedSinceSnapshot", [])
        for snapshot_path in e["paths"]
    }
    mismatches = {
        (e["logicalId"], c["path"]) for e in stack.get("templateMismatches", []) for c in e["changes"]
    }
    groups: tuple[tuple[DriftKind, str], ...] = (
        ("drifted", "drifted"),
        ("templateMismatch", "templateMismatches"),
        ("undeclared", "appeared"),
        ("deleted", "deleted"),
    )
    for kind, group in groups:
        for entry in stack.get(group, []):
            for change in entry.get("changes", [{"path": ""}]):
                location = (entry["logicalId"], change["path"])
                if kind == "drifted" and location in mismatches:
                    continue  # A strict scan lists it in both groups.
                severity, snapshot = severities.get(location, {}), snapshots.get(location, {})
                resource, since = resources.get(entry["logicalId"], {}), snapshot.get("since", "")
                yield FindingRow(
                    account=account,
                    stack=stack["stack"],
                    region=stack["region"],
                    kind="changedSinceSnapshot" if since else kind,
                    logical_id=entry["logicalId"],
                    resource_type=entry["type"],
                    path=change["path"],
                    sides={side: change[side] for side in ("stateValue", "awsValue") if side in change},
                    level=SeverityLevel(severity["level"]) if severity else None,
                    reason=severity.get("reason", ""),
                    rule=severity.get("rule", ""),
                    controls=tuple(severity.get("controls", ())),
                    since=since,
                    physical_id=resource.get("physicalId", ""),
                    console_url=resource.get("consoleUrl", ""),
                    is_unrecorded=bool(snapshot) and not snapshot.get("revertible"),
                )
