"""The scan pipeline: state -> read -> compare -> report."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import field, replace
from datetime import UTC, datetime
from functools import partial
from typing import Final, TypeAlias, TypeVar

from driftwarden.choice import Choice
from driftwarden.clients import Clients
from driftwarden.compare import Context
from driftwarden.examine import Examination, Examiner, Undeclared
from driftwarden.frozen import dataclass
from driftwarden.ignore import FileRule, RuleUse, apply_rules
from driftwarden.model import Cause, Finding, Outcome, Record, StackReport, StackState, UnreadableRow
from driftwarden.read.api import reading_of
from driftwarden.read.batch import fetches
from driftwarden.read.hearsay import Told
from driftwarden.read.limits import Limits
from driftwarden.read.pool import Crew, Job
from driftwarden.read.reading import Access, Reading
from driftwarden.resources.skipped import is_read, is_skipped
from driftwarden.secrets import LiveResolver, Redactor, Resolver
from driftwarden.severity import judged

T = TypeVar("T")

ONLY_A_PART: Final = "this report covers only the selection; the rest of the stack was not scanned"

Progress: TypeAlias = Callable[[int, int], None]
"""Called with (finished, total) after each resource."""

Recall: TypeAlias = Callable[[Examiner, Sequence[Examination]], Sequence[Finding]]
"""Returns a stack's findings, extended with changes since the previous snapshot."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ScanSettings:
    """Options that select, filter and classify findings.

    Attributes:
        undeclared: How to treat values added outside the template.
        ignore: Rules that suppress changes or override their severity.
    """

    undeclared: Undeclared = "report"
    ignore: tuple[FileRule, ...] = ()
    only: Choice = field(default_factory=Choice)
    """Resources to read. Changes outside the selected paths are reported as ignored."""
    rule_use: RuleUse | None = None
    """Tracks which rules matched across several scans."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StackExamination:
    """A stack's report, with the scan result of every resource that was read."""

    examiner: Examiner
    examinations: tuple[Examination, ...]
    report: StackReport


def scan(
    states: Sequence[StackState],
    clients: Clients,
    *,
    settings: ScanSettings | None = None,
    progress: Progress | None = None,
    redactor: Redactor | None = None,
    recall: Recall | None = None,
    limits: Limits | None = None,
) -> list[StackReport]:
    """Compare the resources of each stack with AWS.

    Args:
        states: The stacks to scan.
        clients: Clients for the stacks' account.
        settings: Selection and ignore rules.
        progress: Called with (finished, total) after each resource.
        redactor: Collects the secrets that the scan resolves.
        compare_snapshot: Adds changes since the previous snapshot.
        rate_limiter: Shared with other scans in the same account.

    Returns:
        One redacted report per state, in order. A failed read marks only that resource as `notCompared`.

    Raises:
        ConfigurationError: The credentials do not work.
    """
    settings = settings or ScanSettings()
    resolver = LiveResolver(clients, redactor)
    examiners = _examiners(states, clients, resolver, settings, limits)
    if recall is None:
        found: Sequence[Sequence[Finding]] = _look(examiners, Examiner.examine, progress, settings.only)
    else:
        examined = _look(examiners, Examiner.look_into, progress, settings.only)
        _learn(states, resolver)
        found = [_recalled(recall, *each) for each in zip(examiners, examined, strict=True)]
    return _redacted(_judged(states, found, settings), states, resolver)


def _recalled(recall: Recall, examiner: Examiner, stack: Sequence[Examination]) -> Sequence[Finding]:
    """Add changes since the snapshot, confirming any prefetched ones with a direct read."""
    findings = recall(examiner, stack)
    doubts = [bool(finding.recalled) and one.secondhand for finding, one in zip(findings, stack, strict=True)]
    if not any(doubts):
        return findings
    again = [
        examiner.look_into(one.record) if doubt else one for one, doubt in zip(stack, doubts, strict=True)
    ]
    return recall(examiner, again)


def examine_all(
    states: Sequence[StackState],
    clients: Clients,
    *,
    settings: ScanSettings | None = None,
    progress: Progress | None = None,
    redactor: Redactor | None = None,
) -> list[StackExamination]:
    """Scan like `scan_stacks`, and also return the data for remediation, which contains secrets."""
    settings = settings or ScanSettings()
    resolver = LiveResolver(clients, redactor)
    examiners = _examiners(states, clients, resolver, settings)
    found = _look(examiners, Examiner.look_into, progress, settings.only)
    judged = _judged(states, [[each.finding for each in stack] for stack in found], settings)
    reports = _redacted(judged, states, resolver)
    return [
        StackExamination(examiner=examiner, examinations=_as_judged(stack, verdicts), report=report)
        for examiner, stack, verdicts, report in zip(examiners, found, judged, reports, strict=True)
    ]


def examine_one(
    state: StackState, record: Record, clients: Clients, *, settings: ScanSettings, redactor: Redactor
) -> StackReport:
    """Return a redacted report on one resource, classified as in a full scan."""
    resolver = LiveResolver(clients, redactor)
    finding = examiner_of(state, clients, resolver, Limits(), settings).examine(record)
    (report,) = _judged([replace(state, unreadable=())], [[finding]], settings)
    mine = tuple(each for each in report.findings if each.logical_id == record.logical_id)
    (clean,) = _redacted([replace(report, findings=mine, warnings=())], [state], resolver)
    return clean


def unread(state: StackState, settings: ScanSettings, reason: str) -> StackReport:
    """Build a report that marks the selected resources as `notCompared` with `reason`."""
    findings = [
        Finding(
            logical_id=record.logical_id,
            resource_type=record.resource_type,
            outcome=Outcome.NOT_COMPARED,
            cause=Cause.READ_FAILED,
            reason=reason,
        )
        for record in _comparable(state, settings.only)
    ]
    (report,) = _judged([state], [findings], settings)
    return report


def _as_judged(stack: Sequence[Examination], judged: StackReport) -> tuple[Examination, ...]:
    findings = {finding.logical_id: finding for finding in judged.findings}
    return tuple(replace(one, finding=findings[one.record.logical_id]) for one in stack)


def _look(
    examiners: Sequence[Examiner],
    look: Callable[[Examiner, Record, Told], T],
    progress: Progress | None,
    only: Choice,
) -> list[list[T]]:
    """Run `scan_one` concurrently on the selected resources; group the results by scanner."""
    readings: list[tuple[Reading, Told]] = []
    owners: list[int] = []
    for number, examiner in enumerate(examiners):
        for record in _comparable(examiner.state, only):
            readings.append((reading_of(record, examiner.access, examiner.state.records), {}))
            owners.append(number)
    batches = _batches(readings)
    jobs = [
        Job(
            service=reading.spec.service,
            region=reading.region,
            calls=len(reading.spec.calls) + len(reading.spec.more),
            run=partial(look, examiners[number], reading.record, told),
            after=tuple(batches[id(told)]),
        )
        for number, (reading, told) in zip(owners, readings, strict=True)
    ]
    crew = examiners[0].access.crew if examiners else Crew()
    found = crew.run_all(jobs, done=(lambda n: progress(n, len(jobs))) if progress else None)
    by_examiner: list[list[T]] = [[] for _ in examiners]
    for number, one in zip(owners, found, strict=True):
        by_examiner[number].append(one)
    return by_examiner


def _batches(readings: Iterable[tuple[Reading, Told]]) -> Mapping[int, Sequence[Job[None]]]:
    """Create the batch jobs, keyed by the `id()` of each cache that they fill."""
    found: dict[int, list[Job[None]]] = defaultdict(list)
    for fetch in fetches(readings):
        job = Job(service=fetch.service, region=fetch.access.region, calls=1, run=fetch.run)
        for told in fetch.tells:
            found[id(told)].append(job)
    return found


def _judged(
    states: Sequence[StackState], found: Sequence[Sequence[Finding]], settings: ScanSettings
) -> list[StackReport]:
    """Build one report per state, apply ignore rules and classify severity."""
    reports = [
        _report(state, (*_without_reading(state), *findings), settings.only)
        for state, findings in zip(states, found, strict=True)
    ]
    today = datetime.now(UTC).date()
    sorted_out = [
        replace(report, findings=tuple(map(settings.only.narrowed, report.findings)))
        for report in apply_rules(reports, settings.ignore, today, settings.rule_use)
    ]
    return [
        judged(report, state.records, settings.ignore, today)
        for report, state in zip(sorted_out, states, strict=True)
    ]


def _redacted(
    reports: Iterable[StackReport], states: Iterable[StackState], resolver: LiveResolver
) -> list[StackReport]:
    _learn(states, resolver)
    return [resolver.redactor.redact_report(report) for report in reports]


def _learn(states: Iterable[StackState], resolver: LiveResolver) -> None:
    for state in states:
        resolver.learn(state)


def _examiners(
    states: Sequence[StackState],
    clients: Clients,
    resolver: Resolver,
    settings: ScanSettings,
    limits: Limits | None = None,
) -> list[Examiner]:
    limits, crew = limits or Limits(), Crew()
    return [examiner_of(state, clients, resolver, limits, settings, crew) for state in states]


def examiner_of(
    state: StackState,
    clients: Clients,
    resolver: Resolver,
    limits: Limits,
    settings: ScanSettings,
    crew: Crew | None = None,
) -> Examiner:
    """Create the scanner for one stack. Calls sts:GetCallerIdentity unless the account id is cached."""
    region = state.ref.region
    return Examiner(
        state=state,
        access=Access(region=region, clients=clients, limits=limits, crew=crew or Crew()),
        resolver=resolver,
        context=Context(
            region=region,
            account_id=clients.account_id,
            stack=state.ref.name,
            siblings=state.records,
        ),
        undeclared=settings.undeclared,
    )


def under_rules(finding: Finding, state: StackState, settings: ScanSettings) -> Finding:
    """Apply the ignore rules and the path selection to one finding."""
    report = StackReport(ref=state.ref, findings=(finding,))
    (judged,) = apply_rules([report], settings.ignore, datetime.now(UTC).date())
    return settings.only.narrowed(judged.findings[0])


def _comparable(state: StackState, only: Choice) -> Iterable[Record]:
    return (r for r in state.records.values() if is_read(r.resource_type) and only.takes(r.logical_id))


def _without_reading(state: StackState) -> Iterable[Finding]:
    """Yield the findings that need no read: invalid state entries and skipped types."""
    yield from map(_unreadable, state.unreadable)
    for record in state.records.values():
        if is_skipped(record.resource_type):
            yield Finding(
                logical_id=record.logical_id, resource_type=record.resource_type, outcome=Outcome.SKIPPED
            )


def _unreadable(row: UnreadableRow) -> Finding:
    return Finding(
        logical_id=row.logical_id,
        resource_type=row.resource_type,
        outcome=Outcome.NOT_COMPARED,
        cause=row.cause,
        reason=row.reason,
    )


def _report(state: StackState, findings: Iterable[Finding], only: Choice) -> StackReport:
    chosen = [finding for finding in findings if only.takes(finding.logical_id)]
    said = (ONLY_A_PART,) if only else ()
    return StackReport(
        ref=state.ref,
        findings=tuple(sorted(chosen, key=lambda f: f.logical_id)),
        origin=state.origin,
        warnings=(*state.warnings, *said),
    )
