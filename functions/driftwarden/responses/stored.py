"""Loads findings from the histories and reports that a deployment stores."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import TypeAlias

from driftwarden.core.concurrency import call_concurrently
from driftwarden.core.finding_ids import complete_id, is_finding_id
from driftwarden.core.findings import Finding
from driftwarden.core.stacks import StackId, StateLocation
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.revert_groups import RevertGroup, find_revert_group
from driftwarden.findings.storage.store import StoredFacts, load_history
from driftwarden.findings.tracking.old_values import forget_free_text
from driftwarden.reports.document import ScanReport
from driftwarden.reports.stack_commands import StackCommands
from driftwarden.responses.output import Output
from driftwarden.storage.latest import load_latest_report, load_reports_at
from driftwarden.storage.s3 import ReportBucket

HistoryRead: TypeAlias = Callable[[ReportBucket, StackId], StoredFacts[FindingHistory]]


@dataclass(frozen=True, slots=True)
class StoredFinding:
    """What a deployment stored about a stack and one of its findings.

    Attributes:
        stack: The finding's stack.
        history: The stack's finding history, or None if it was not read.
        report: The report of the last scan that saw the finding, or else the stack's latest report.
        tracked: The finding's entry in the history. It may have ended, or be ignored or accepted.
    """

    stack: StackId
    history: FindingHistory | None = None
    report: ScanReport | None = None
    tracked: TrackedFinding | None = None

    @property
    def logical_id(self) -> str:
        """The finding's resource, or an empty string if the history does not have the finding."""
        if not self.tracked:
            return ""
        return self.tracked.logical_id

    @property
    def id(self) -> str:
        """The finding's complete id, or an empty string if the history does not have the finding."""
        if self.history and self.tracked:
            return self.history.get_id(self.tracked)
        return ""

    @property
    def finding(self) -> Finding | None:
        """The finding in `report`. A failed or incomplete scan has none."""
        if not (self.report and self.tracked):
            return None
        finding_id = self.id  # A hash, which must not be computed again for each finding.
        return next((item for item in self.report.findings if item.id == finding_id), None)

    @property
    def state_location(self) -> StateLocation | None:
        """Where the scanner read cdkd's state. None for a CloudFormation stack, or without a report."""
        if self.report is None:
            return None
        state = self.report.state
        if state is None or not state.bucket:
            return None
        prefix, _, _ = state.key.rpartition(f"/{self.stack.name}/")
        return StateLocation(state.bucket, prefix)


def load_stored_finding(
    out: Output, bucket: ReportBucket, stack: StackId, name: str, load: HistoryRead = load_history
) -> StoredFinding:
    """Return what `bucket` has of a stack, and of the finding if `name` is an id. Raises PublishError."""
    stored = load_stored_stack(out, bucket, stack, load)
    if stored.history and (tracked := _find_tracked(stored.history, name)):
        return _add_findings(bucket, stored, [tracked])[0]
    return stored


def load_stored_stack(
    out: Output, bucket: ReportBucket, stack: StackId, load: HistoryRead = load_history
) -> StoredFinding:
    """Return a stack's history and latest report. Raises PublishError."""
    stored, report = call_concurrently(lambda: load(bucket, stack), lambda: load_latest_report(bucket, stack))
    if stored.error:
        out.warn(f"the record of earlier findings {stored.error}. It is shown as empty.")
    return StoredFinding(stack, forget_free_text(stored.content), report)


def select_findings(
    bucket: ReportBucket, stored: StoredFinding, ids: Iterable[str]
) -> dict[str, StoredFinding]:
    """Return findings of a stack that `load_stored_stack` has loaded, by id. Raises PublishError."""
    if stored.history is None:
        return {}
    known = stored.history.findings_by_id
    selected = {name: known[name] for name in ids if name in known}
    return dict(zip(selected, _add_findings(bucket, stored, list(selected.values())), strict=True))


def list_open_findings(bucket: ReportBucket, stored: StoredFinding) -> list[StoredFinding]:
    """Return the open findings of a stack that `load_stored_stack` has loaded. Raises PublishError."""
    if stored.history is None or stored.history.destroyed_at:
        return []
    return _add_findings(bucket, stored, stored.history.open_findings)


def load_revert_group(
    bucket: ReportBucket, stored: StoredFinding, commands: StackCommands
) -> RevertGroup | None:
    """Return the command that reverts a finding with its author's other edits. Raises PublishError."""
    if stored.history is None:
        return None
    # A scan after a change event reads only one resource, so the values can be in several reports.
    reports = {
        item.report.finished_at: item.report for item in list_open_findings(bucket, stored) if item.report
    }
    reported = [finding for time in sorted(reports) for finding in reports[time].findings]
    return find_revert_group(commands, stored.id, reported, stored.history)


def _add_findings(
    bucket: ReportBucket, stored: StoredFinding, findings: Sequence[TrackedFinding]
) -> list[StoredFinding]:
    # A partial scan does not replace the latest report, and that report omits an ended finding.
    times = {tracked.timeline.last_seen for tracked in findings}
    reports = load_reports_at(bucket, stored.stack, times, stored.report)
    return [
        replace(stored, report=reports[tracked.timeline.last_seen] or stored.report, tracked=tracked)
        for tracked in findings
    ]


def _find_tracked(history: FindingHistory, name: str) -> TrackedFinding | None:
    """Return the finding whose id starts with `name`. Raises UsageError if there are several."""
    if not is_finding_id(name):
        return None
    known = history.findings_by_id
    ids = [finding_id for finding_id in known if finding_id.startswith(name)]
    if not ids:
        return None
    return known[complete_id(name, ids)]
