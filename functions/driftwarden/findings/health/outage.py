"""Tracks outages. An outage is one problem for the listed stacks that have the same fault.

For example, a service control policy denies IAM. The first stack with an unreadable role opens the problem,
and the others join it without an alert. It ends with the last recovery, and pages only if two scans of a
stack in a row compare nothing. Each owner has a copy, which is tracked in the same way for its own stacks.
"""

from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import Final

from driftwarden.core.exit_codes import list_open_gaps
from driftwarden.core.faults import is_denial
from driftwarden.core.findings import ResourceResult
from driftwarden.core.formatting.names import format_count, truncate_list
from driftwarden.core.formatting.timestamps import has_elapsed, shift_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.model.facts import AccountRecord, AffectedStack, Outage, Problem
from driftwarden.findings.model.value_hashes import hash_shown_value
from driftwarden.findings.tracking.gaps import hash_gap
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.keys import build_stack_path, parse_stack_paths

_DEFAULT_INTERVAL: Final = timedelta(days=1)
_MAX_NAMES: Final = 20
_MAX_RESOURCES: Final = 5
_FURTHER_STACKS: Final = "Further stacks may send no alert; `driftwarden status` names them all."


@dataclass(frozen=True, slots=True)
class Fault:
    """What one fault did to a scan.

    Attributes:
        name: See `core/faults.py`.
        gaps: The resource of each gap with that gap's reason, by its hash. Empty if the whole scan failed.
    """

    name: str
    gaps: dict[str, ResourceResult] = field(default_factory=dict)


def list_faults(document: ScanReport) -> list[Fault]:
    """List the faults of a scan that other stacks can share."""
    if document.error and document.error.fault:
        return [Fault(document.error.fault)]
    faults: dict[str, Fault] = {}
    for resource in document.resources:
        for gap in list_open_gaps(resource):
            if gap.fault:
                fault = faults.setdefault(gap.fault, Fault(gap.fault))
                reason = gap.reason or resource.reason
                fault.gaps[hash_gap(resource, gap)] = replace(resource, reason=reason, gaps=())
    return list(faults.values())


class OutageTracker:
    """Applies one stack's scan to the record that it shares with others.

    Args:
        document: The scan's redacted report.
        failed_scans: That of the stack's history after the scan.
        role_arn: The role through which the stack is read, if any.
        owner: The stack's owner if that has a topic, otherwise "".
    """

    def __init__(self, document: ScanReport, *, failed_scans: int, role_arn: str | None, owner: str) -> None:
        self._document = document
        self._failed_scans = failed_scans
        self._role_arn = role_arn
        self._owners = sorted({"", owner})
        self._now = document.finished_at
        self._path = build_stack_path(document.stack_id)
        self._two_intervals = 2 * _get_interval(document)

    def track(self, record: AccountRecord) -> AccountRecord:
        """Return the record with the stack in the outages of its faults, and out of the others."""
        stored = {problem.key: problem for problem in record.problems}
        problems = {key: self._leave(problem) for key, problem in stored.items()}
        for fault in list_faults(self._document):
            for owner in self._owners:
                key = self._build_key(fault, owner)
                problems[key] = self._join(self._open(key, owner, stored.get(key)), fault)
        return record.model_copy(update={"problems": list(problems.values())})

    def _build_key(self, fault: Fault, owner: str) -> str:
        """The key names the incident, so it must differ between the records of one account."""
        scope = self._document.region
        if self._role_arn:
            scope = self._role_arn.rpartition("/")[2]
        return f"{self._document.account}-{scope}-{hash_shown_value([fault.name, owner])[:8]}"

    def _open(self, key: str, owner: str, stored: Problem | None) -> Problem:
        """Return the stored problem if it is open, or else one without stacks for `_join` to complete."""
        if stored and not stored.ended_at:
            return stored
        revision = 0
        if stored:
            revision = stored.revision
        return Problem(
            key=key,
            kind="account",
            severity=SeverityLevel.HIGH,
            summary="",
            message="",
            since=self._now,
            revision=revision,
            owner=owner,
        )

    def _join(self, problem: Problem, fault: Fault) -> Problem:
        outage = problem.outage or Outage()
        before = outage.stacks.get(self._path, AffectedStack())
        revision = problem.revision
        if self._is_news(outage, before, fault):
            outage = self._announce(outage, before, fault)
            revision += 1
        stacks = outage.stacks | {self._path: self._describe_stack(before, fault)}
        outage = outage.model_copy(update={"stacks": stacks})

        failed_scans = max(stack.failed_scans for stack in stacks.values())
        return problem.model_copy(
            update={
                "outage": outage,
                "revision": revision,
                "summary": _summarize(outage, fault),
                "message": f"Affected so far: {_list_stacks(outage)}. {_FURTHER_STACKS} {outage.example}",
                "is_lost_watch": problem.is_lost_watch or failed_scans > 0 or not fault.gaps,
                "runs": max(problem.runs, failed_scans),
            }
        )

    def _is_news(self, outage: Outage, before: AffectedStack, fault: Fault) -> bool:
        """Return whether the outage is new, or has spread too late for its last alert to explain that."""
        if not outage.announced_at:
            return True
        has_new_gap = not set(fault.gaps).issubset(before.gaps)
        if before.until and not has_new_gap:
            return False
        # Server errors hit other requests in each scan. A denial spreads only if something has changed.
        if is_denial(fault.name) and before.scanned_at >= outage.announced_at:
            return True
        return has_elapsed(outage.announced_at, self._now, self._two_intervals)

    def _announce(self, outage: Outage, before: AffectedStack, fault: Fault) -> Outage:
        """Return the outage with what this scan adds as its example."""
        document = self._document
        if document.error:
            example = f"In {document.stack}: {document.error.message}"
            return Outage(stacks=outage.stacks, announced_at=self._now, example=example)
        added = {item.logical_id: item for gap, item in fault.gaps.items() if gap not in before.gaps}
        resources = list((added or fault.gaps).values())[:_MAX_RESOURCES]
        names = ", ".join(truncate_list(list(added), _MAX_RESOURCES))
        return Outage(
            stacks=outage.stacks,
            announced_at=self._now,
            example=f"Not fully compared in {document.stack}: {names}. {resources[0].reason}",
            resources={document.stack: resources},
        )

    def _describe_stack(self, before: AffectedStack, fault: Fault) -> AffectedStack:
        gaps = set(fault.gaps)
        scanned_at = self._now
        if self._document.is_partial:
            gaps.update(before.gaps)
            scanned_at = before.scanned_at
        return AffectedStack(
            until=self._expiry, gaps=sorted(gaps), scanned_at=scanned_at, failed_scans=self._failed_scans
        )

    @property
    def _expiry(self) -> str:
        """A stack that is no longer listed would otherwise keep its outages open for good."""
        return shift_timestamp(self._now, self._two_intervals)

    def _leave(self, problem: Problem) -> Problem:
        """Return a problem as it is if the scan did not have its fault."""
        if problem.kind != "account" or problem.ended_at or self._document.is_partial:
            return problem
        outage = problem.outage or Outage()
        before = outage.stacks.get(self._path)
        if before and before.until:
            after = AffectedStack()
            if self._may_still_be_affected(before):
                after = before.model_copy(update={"until": self._expiry})
            outage = outage.model_copy(update={"stacks": outage.stacks | {self._path: after}})
        if any(stack.until >= self._now for stack in outage.stacks.values()):
            return problem.model_copy(update={"outage": outage})
        message = f"It affected {_list_stacks(outage) or 'listed stacks'}. {outage.example}".rstrip()
        return problem.model_copy(update={"outage": None, "ended_at": self._now, "message": message})

    def _may_still_be_affected(self, before: AffectedStack) -> bool:
        """A failed scan reads no resource, and its fault can come before the request that had another."""
        error = self._document.error
        if error is None or self._document.destroyed:
            return False
        return bool(before.gaps or error.fault)


def _get_interval(document: ScanReport) -> timedelta:
    if document.scanner and document.scanner.interval_minutes:
        return timedelta(minutes=document.scanner.interval_minutes)
    return _DEFAULT_INTERVAL


def _summarize(outage: Outage, fault: Fault) -> str:
    stacks, *others = sorted(stack.name for stack in parse_stack_paths(outage.stacks))
    if others:
        stacks += f" and {format_count(len(others), 'other stack')}"
    if fault.gaps:
        return f"{fault.name} for {stacks}"
    return f"scans failed for {stacks}"


def _list_stacks(outage: Outage) -> str:
    names = sorted(f"{stack.name} ({stack.region})" for stack in parse_stack_paths(outage.stacks))
    return ", ".join(truncate_list(names, _MAX_NAMES))
