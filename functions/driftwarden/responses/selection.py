"""Finds the findings that a response names, by their ids or by their stacks.

A finding is taken from a scanner's report if there is one, because a responder cannot read resources.
Each interface decides what happens to the other findings. For example, a command scans their stacks.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import NamedTuple

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import describe_unknown_id, is_finding_id, require_full_id
from driftwarden.core.findings import Finding, StackReport, Suppression
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.grouping import group_by
from driftwarden.core.model import PropertyPath, ResourceState, StackState
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import StackId
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import StoredFacts, load_history
from driftwarden.reports.document import ScanReport
from driftwarden.responses.entries import convert_tracked
from driftwarden.responses.output import Output
from driftwarden.responses.stored import (
    StoredFinding,
    list_open_findings,
    load_stored_stack,
    select_findings,
)
from driftwarden.scan.evaluate.skipped_ids import SkippedId
from driftwarden.storage.s3 import ReportBucket
from driftwarden.wording.description import FindingView


class Target(NamedTuple):
    """One finding of a stack, with what the deployment stored. Without `id`, all its open findings."""

    stored: StoredFinding
    id: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class SelectedFinding:
    """A finding from a finding history, or from the command's own scan.

    Attributes:
        finding: Its values. None if no report has them, as for a failed scan.
        details: What a preview shows.
        resource: Its resource. From a history, it has no properties.
        state: Its stack, if the command scanned it.
        is_named: Whether the user gave its id.
        has_unfinished_deploy: Whether a deploy was running, or had failed, when it was last seen.
    """

    stored: StoredFinding
    id: str
    finding: Finding | None
    details: FindingView
    resource: ResourceState = field(repr=False)
    path: PropertyPath
    level: SeverityLevel
    suppression: Suppression | None
    state: StackState | None = field(default=None, repr=False)
    is_named: bool = False
    has_unfinished_deploy: bool = False

    @classmethod
    def from_history(cls, stored: StoredFinding) -> SelectedFinding:
        """Convert a finding that its stack's history has."""
        tracked = stored.tracked
        if tracked is None:
            raise UsageError(describe_unknown_id(stored.id))
        finding = stored.finding
        resource = ResourceState(
            logical_id=tracked.logical_id,
            resource_type=tracked.type,
            physical_id=tracked.resource.physical_id,
            properties={},
            construct_path=tracked.resource.construct_path,
        )
        return cls(
            stored=stored,
            id=stored.id,
            finding=finding,
            details=convert_tracked(stored.id, tracked, finding),
            resource=resource,
            path=parse_path(tracked.path),
            level=tracked.level,
            suppression=tracked.suppression,
            has_unfinished_deploy=_reports_unfinished_deploy(stored.report),
        )

    @classmethod
    def list_from_scan(
        cls, stored: StoredFinding, state: StackState, report: StackReport
    ) -> list[SelectedFinding]:
        """Convert the findings of the command's own scan. `stored` gives only their stack."""
        results = {item.logical_id: item for item in report.resources}
        has_unfinished_deploy = bool(report.during_deploy) or not state.is_stable
        return [
            cls(
                stored=replace(stored, tracked=None),
                id=finding.id,
                finding=finding,
                details=FindingView.from_finding(finding, results.get(finding.logical_id)),
                resource=state.records[finding.logical_id],
                path=finding.path,
                level=finding.severity.level,
                suppression=finding.suppression,
                state=state,
                has_unfinished_deploy=has_unfinished_deploy,
            )
            for finding in report.findings
        ]

    @property
    def stack(self) -> StackId:
        return self.stored.stack

    @property
    def location(self) -> str:
        """The resource and the path, such as `Orders:Tags.team`."""
        if not self.path:
            return self.resource.logical_id
        return f"{self.resource.logical_id}:{format_path(self.path)}"


class FindingSelector(ABC):
    """Selects findings in two steps, so that a command can check its store before anything is scanned.

    Attributes:
        reports: The deployment's bucket, if there is one and the command changes what its scanners read.
        scanned: Every finding of the stacks that `load` has scanned.
        latest_reports: Those of the stacks that `locate` has found.
    """

    def __init__(self, out: Output, reports: ReportBucket | None) -> None:
        self._out = out
        self.reports = reports
        self.scanned: list[SelectedFinding] = []
        self.latest_reports: dict[StackId, ScanReport | None] = {}
        self._histories: dict[StackId, StoredFacts[FindingHistory]] = {}

    def load_history(self, bucket: ReportBucket, stack: StackId) -> StoredFacts[FindingHistory]:
        """Read the history of a selected stack, and remember it for `reload_history`."""
        self._histories[stack] = self.reload_history(bucket, stack)
        return self._histories[stack]

    def reload_history(self, bucket: ReportBucket, stack: StackId) -> StoredFacts[FindingHistory]:
        """Read any stack's history from S3. A remembered one is parsed again only if it has changed."""
        if known := self._histories.get(stack):
            return known.refresh()
        return load_history(bucket, stack)

    def locate(self, names: Sequence[str]) -> list[Target]:
        """Return the targets of finding ids, and of stack names or patterns with their nested stacks.

        Raises:
            UsageError: An id is cut off, or a name is ambiguous.
            StateError: No stack matches an argument, or the stacks could not be listed.
        """
        ids = [name for name in dict.fromkeys(names) if is_finding_id(name)]
        for finding_id in ids:
            require_full_id(finding_id)
        groups = list(group_by(ids, lambda text: text.partition("-")[0]).values())
        owners = [self._find_owner(group[0]) for group in groups]
        located = map_concurrently(lambda pair: self._locate_ids(*pair), zip(owners, groups, strict=True))

        stacks = [stack for name in names if not is_finding_id(name) for stack in self._find_stacks(name)]
        whole = map_concurrently(self._load_stored, sorted(set(stacks)))
        return [*chain.from_iterable(located), *map(Target, whole)]

    def load(self, targets: Sequence[Target], *, allows_ended: bool) -> list[SelectedFinding]:
        """Return each finding once. With `allows_ended`, an id can name one that only a history still has.

        Otherwise, such an id is skipped with a warning if any other target remains.

        Raises:
            UsageError: No finding has an id, or a stack that must be scanned cannot be loaded.
        """
        selected = []
        unreported = []
        if not allows_ended:
            targets = self._skip_closed(targets)
        for target in targets:
            stored = target.stored
            if not _is_reported(target, allows_ended=allows_ended):
                unreported.append(target)
            elif target.id:
                selected.append(replace(SelectedFinding.from_history(stored), is_named=True))
            elif self.reports:
                selected += map(SelectedFinding.from_history, list_open_findings(self.reports, stored))

        by_source = group_by(unreported, lambda item: (item.stored.stack.source, item.stored.state_location))
        for group in by_source.values():
            selected += self._scan(group)

        # A finding can be selected both by its id and by its stack. The id counts.
        named = {item.id for item in selected if item.is_named}
        return [item for item in selected if item.is_named or item.id not in named]

    def _skip_closed(self, targets: Sequence[Target]) -> Sequence[Target]:
        """Use the history, because a responder cannot scan the stack."""
        skipped = {
            target.id: SkippedId.from_history(target.id, target.stored.tracked)
            for target in targets
            if target.stored.tracked and not _is_reported(target, allows_ended=False)
        }
        remaining = [target for target in targets if target.id not in skipped]
        if not remaining:
            return targets
        for item in skipped.values():
            self._out.warn(str(item))
        return remaining

    def _locate_ids(self, stack: StackId, ids: Sequence[str]) -> list[Target]:
        """Return the targets of one stack's ids."""
        stored = self._load_stored(stack)
        found = {}
        if self.reports:
            found = select_findings(self.reports, stored, ids)
        return [Target(found.get(finding_id, stored), finding_id) for finding_id in ids]

    def _load_stored(self, stack: StackId) -> StoredFinding:
        if self.reports is None:
            return StoredFinding(stack)
        stored = load_stored_stack(self._out, self.reports, stack, self.load_history)
        self.latest_reports[stack] = stored.report
        return stored

    @abstractmethod
    def _find_owner(self, finding_id: str) -> StackId:
        """Return the stack of a finding."""

    @abstractmethod
    def _find_stacks(self, name: str) -> list[StackId]:
        """Return the stacks that a name or a pattern selects."""

    @abstractmethod
    def _scan(self, targets: Sequence[Target]) -> Iterator[SelectedFinding]:
        """Yield the findings of targets that no scanner reports. All their stacks have one source."""


def _reports_unfinished_deploy(report: ScanReport | None) -> bool:
    if report is None:
        return False
    return bool(report.during_deploy or (report.state and report.state.failed_status))


def _is_reported(target: Target, *, allows_ended: bool) -> bool:
    """Return whether a scanner has stored what the target selects."""
    stored = target.stored
    if not target.id:
        return bool(stored.history and stored.history.updated_at)
    if stored.tracked is None:
        return False
    is_suppressed = bool(stored.finding and stored.finding.suppression)
    return allows_ended or stored.tracked.is_open or is_suppressed
