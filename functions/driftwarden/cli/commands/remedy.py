"""Remediation: `--accept` writes live values to the state, `--revert` writes recorded values to AWS."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import count
from typing import Final, Literal, TypeAlias

from driftwarden.choice import EVERYTHING
from driftwarden.cli.commands.session import FAILED, Selection, Session, chosen, load, selected, tell_missed
from driftwarden.errors import DriftwardenError, StateUnreadable
from driftwarden.frozen import dataclass
from driftwarden.model import Outcome, StackReport, StackState
from driftwarden.remedy import text
from driftwarden.remedy.accept import accept, plan_accept
from driftwarden.remedy.plan import plan_stack
from driftwarden.remedy.revert import CONCURRENCY, Result, Reverter, unreadable_rows
from driftwarden.remedy.steps import PlanContent, Refusal, Status
from driftwarden.scan import ScanSettings, StackExamination, examine_all

Direction: TypeAlias = Literal["accept", "revert"]

DONE: Final = 0
PARTIAL: Final = 2
"""Exit code of a run that finished with some drift unresolved."""

_HARMLESS: Final = frozenset({Refusal.NOT_COMPARED, Refusal.LEFT_ALONE})


@dataclass(frozen=True, slots=True, kw_only=True)
class Remedy:
    """Options for `--accept` and `--revert`. `concurrency` limits parallel resource updates."""

    direction: Direction
    dry_run: bool = False
    yes: bool = False
    concurrency: int = CONCURRENCY
    remove_undeclared: bool = False
    """Also remove undeclared values when reverting."""


def remedy(session: Session, selection: Selection, settings: ScanSettings, wanted: Remedy) -> int:
    """Scan the selected stacks, accept or revert their drift and return the exit code.

    An error in one stack fails the run; the other stacks are still processed.
    """
    refs = selected(session, selection)
    loaded = chosen(settings.only, load(session, refs, alone=len(refs) == 1))
    states = [one for one in loaded if isinstance(one, StackState)]
    with session.out.progress("reading") as progress:
        examined = examine_all(
            states, session.clients, settings=settings, progress=progress, redactor=session.redactor
        )
    tell_missed(session, settings.only, (one.report for one in examined))
    _print_reports(session, loaded, examined)
    statuses = [_remedied(session, one, settings, wanted, states) for one in examined]
    if len(states) < len(loaded) or FAILED in statuses:
        return FAILED
    return max(statuses, default=DONE)


def _print_reports(
    session: Session, loaded: Sequence[StackState | StackReport], examined: Iterable[StackExamination]
) -> None:
    """Print errors for stacks with unreadable state and, with --json, the scan reports."""
    scanned = iter(examined)
    reports = [next(scanned).report if isinstance(one, StackState) else one for one in loaded]
    if session.out.json:
        session.out.reports(reports)
    for one in loaded:
        if isinstance(one, StackReport):
            session.out.fail(f"{one.ref.name} ({one.ref.region}): {one.findings[0].reason}")


def _remedied(
    session: Session,
    examined: StackExamination,
    settings: ScanSettings,
    wanted: Remedy,
    states: Sequence[StackState],
) -> int:
    report = examined.report
    came_up = wanted.remove_undeclared and any(f.appeared for f in report.findings)
    if not came_up and not any(f.outcome in (Outcome.DRIFTED, Outcome.DELETED) for f in report.findings):
        session.out.lines(text.nothing_lines(report, wanted.direction))
        return DONE
    try:
        if examined.examiner.state.unreadable:
            raise StateUnreadable(unreadable_rows(examined.examiner.state))
        if wanted.direction == "accept":
            return _accept(session, examined, wanted)
        return _revert(session, plan_stack(examined, states), examined.report, settings, wanted)
    except DriftwardenError as error:
        session.out.fail(str(error))
        return FAILED


def _accept(session: Session, examined: StackExamination, wanted: Remedy) -> int:
    plan = plan_accept(examined)
    session.out.lines(text.accept_plan_lines(plan))
    session.out.lines(text.uncompared_lines(examined.report))
    if not _go_on(
        session, wanted, plan.edits, f"Write {plan.edits} value(s) into the state of {text.stack(plan.ref)}?"
    ):
        return DONE if wanted.dry_run else _accept_status(plan.deleted)
    accept(session.store, plan, session.redactor)
    session.out.say(f"✓ State updated: {text.stack(plan.ref)}, {plan.edits} value(s) accepted")
    return _accept_status(plan.deleted)


def _accept_status(deleted: Sequence[object]) -> int:
    """Return PARTIAL if a resource was deleted, because it stays in the state and still drifts."""
    return PARTIAL if deleted else DONE


def _revert(
    session: Session, plan: PlanContent, report: StackReport, settings: ScanSettings, wanted: Remedy
) -> int:
    session.out.lines(text.revert_plan_lines(plan))
    session.out.lines(text.uncompared_lines(report))
    session.out.lines(text.removal_lines(plan, wanted=wanted.remove_undeclared))
    number = plan.removable if wanted.remove_undeclared else 0
    results: list[Result] = []
    if _go_on(session, wanted, len(plan.resources) + number, _question(plan, number)):
        reverter = Reverter(
            store=session.store,
            clients=session.clients,
            redactor=session.redactor,
            settings=settings,
            concurrency=wanted.concurrency,
        )
        results = _carried_out(session, reverter, plan, wanted)
    elif wanted.dry_run or plan.resources or number:
        return DONE
    session.out.lines([text.summary_line(results, plan.refused)])
    stays = wanted.remove_undeclared and any(item.cannot for one in plan.removals for item in one.items)
    return max(_revert_status(plan, results), PARTIAL if stays else DONE)


def _carried_out(session: Session, reverter: Reverter, plan: PlanContent, wanted: Remedy) -> list[Result]:
    names = {step.logical_id for step in plan.resources}
    if wanted.remove_undeclared:
        names |= {removal.logical_id for removal in plan.removals if removal.removable}
    done = count(1)
    with session.out.progress(f"reverting {plan.ref.name}") as progress:

        def told(result: Result) -> None:
            session.out.lines(text.result_lines(plan.ref, result))
            if progress:
                progress(next(done), len(names))

        if progress:
            progress(0, len(names))
        removals = EVERYTHING if wanted.remove_undeclared else None
        return reverter.revert(plan, removals=removals, told=told)


def _question(plan: PlanContent, number: int) -> str:
    where = text.stack(plan.ref)
    pushed = f"Revert {len(plan.resources)} resource(s) of {where}"
    if not number:
        return f"{pushed}?"
    removed = f"REMOVE {number} undeclared value(s) ({text.removed_values(plan)})"
    return f"{pushed}, and {removed}?" if plan.resources else f"{removed} from {where}?"


def _revert_status(plan: PlanContent, results: Iterable[Result]) -> int:
    undone = any(result.status is not Status.REVERTED for result in results)
    refused = any(refusal.kind not in _HARMLESS for refusal in plan.refused)
    return PARTIAL if undone or refused else DONE


def _go_on(session: Session, wanted: Remedy, number: int, question: str) -> bool:
    """Return whether to proceed: there are changes, this is not a dry run, and the user agrees."""
    if wanted.dry_run:
        session.out.say("Dry run — nothing was locked, and nothing was changed.")
        return False
    if not number:
        session.out.say(f"Nothing here can be {wanted.direction}ed.")
        return False
    if wanted.yes or session.out.confirm(question):
        return True
    session.out.say("Cancelled — nothing was changed.")
    return False
