"""What `explain` has found out about a resource."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from driftwarden.core.finding_status import ChangeActor
from driftwarden.core.findings import StackReport
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import TrackedFinding
from driftwarden.reports.document import ScannerInfo
from driftwarden.scan.explanation import Explanation


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceDetails:
    """The redacted facts about one resource.

    Attributes:
        report: A new or stored scan, limited to the resource.
        finding_id: The finding that was asked for, whose advice comes first.
        history: The stack's finding history, or None without a deployment.
        authors: The author of each finding, if any, and the error of its lookup, by path.
    """

    report: StackReport
    logical_id: str
    finding_id: str = ""
    decisions: Sequence[Explanation] = ()
    history: FindingHistory | None = None
    authors: Mapping[str, tuple[ChangeActor | None, str]] = field(default_factory=dict)
    report_url: str = ""
    scanner: ScannerInfo | None = None

    @property
    def tracked(self) -> list[TrackedFinding]:
        """The resource's open and ended findings in the history."""
        if not self.history:
            return []
        return [f for f in self.history.findings if f.logical_id == self.logical_id]
