"""What `explain` has found out about a resource."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from driftwarden.core.findings import ResourceResult, StackReport
from driftwarden.core.formatting.paths import format_path
from driftwarden.findings.model.edits import Author
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.reports.document import ScannerInfo
from driftwarden.scan.explanation import Explanation


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceDetails:
    """The redacted facts about one resource.

    Attributes:
        report: A new or stored scan, limited to the resource.
        finding_id: The finding that was asked for, or the name by which the resource was.
        history: The stack's finding history, or None without a deployment.
        authors: The author of each finding, by path.
    """

    report: StackReport
    logical_id: str
    finding_id: str = ""
    decisions: Sequence[Explanation] = ()
    history: FindingHistory | None = None
    authors: Mapping[str, Author] = field(default_factory=dict)
    report_url: str = ""
    scanner: ScannerInfo | None = None

    @property
    def resource(self) -> ResourceResult | None:
        """The resource's result. The finding of a failed or incomplete scan has none."""
        return next((item for item in self.report.resources if item.logical_id == self.logical_id), None)

    @property
    def tracked(self) -> list[TrackedFinding]:
        """The resource's open and ended findings in the history."""
        if not self.history:
            return []
        return [f for f in self.history.findings if f.logical_id == self.logical_id]

    def select_finding(self) -> ResourceDetails:
        """Return the details of the finding `finding_id` alone."""
        findings = tuple(item for item in self.report.findings if item.id == self.finding_id)
        paths = {format_path(item.path) for item in findings}
        history = self.history
        if history:
            tracked = [item for item in self.tracked if history.get_id(item) == self.finding_id]
            history = history.model_copy(update={"findings": tracked})
        return replace(
            self,
            report=replace(self.report, findings=findings),
            history=history,
            authors={path: author for path, author in self.authors.items() if path in paths},
        )
