"""Implementation of the `history` and `explain` commands."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from datetime import UTC, datetime

from driftwarden.attribution.lookup import Answer, look_up
from driftwarden.cli.commands.inspect import one_stack, readable_record
from driftwarden.cli.commands.session import Session
from driftwarden.life.findings import History
from driftwarden.life.store import load
from driftwarden.life.text import history_lines, life_line
from driftwarden.model import Finding, Outcome, Record, StackId, StackRef, StackReport
from driftwarden.report.text import report_lines
from driftwarden.reports_bucket.bucket import ReportBucket
from driftwarden.scan import ScanSettings, examine_one
from driftwarden.wording.lines import Line


def history(session: Session, stack: str, *, stack_region: str | None, reports: str) -> int:
    """Print the finding history of a stack."""
    ref = one_stack(session, stack, stack_region).ref
    kept = _history(session, ref, reports)
    if session.out.json:
        session.out.payload(kept.model_dump(by_alias=True, mode="json"))
    else:
        session.out.lines(history_lines(kept))
    return 0


def explain(
    session: Session,
    stack: str,
    logical_id: str,
    *,
    stack_region: str | None,
    settings: ScanSettings,
    reports: str | None,
    who: bool = False,
) -> int:
    """Scan one resource and print its drift, history and suggested next steps.

    With `who`, also search CloudTrail for the caller who made the change.
    """
    state = one_stack(session, stack, stack_region)
    record = readable_record(state, logical_id)
    report = examine_one(state, record, session.clients, settings=settings, redactor=session.redactor)
    lives = _history(session, state.ref, reports) if reports else None
    (finding,) = report.findings
    found = finding.changes + finding.appeared
    answer = None
    if who and (found or finding.outcome is Outcome.DELETED):
        answer = look_up(
            record,
            found,
            session.clients,
            region=state.ref.region,
            since=_deployed(state.origin.last_modified),
            now=datetime.now(UTC),
        )
    session.out.lines(_explained(report, record, lives, answer))
    return 0


def _history(session: Session, ref: StackRef, reports: str) -> History:
    return load(ReportBucket(session.clients, reports), StackId.of(ref, session.clients.account_id)).history


def _deployed(last_modified: str | None) -> datetime | None:
    try:
        moment = datetime.fromisoformat(last_modified or "")
    except ValueError:
        return None
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)


def _culprit(answer: Answer) -> Iterator[Line]:
    yield Line("  WHO")
    if answer.suspect is None:
        nobody = (
            "no matching CloudTrail event (events take minutes to appear; "
            "data events and events older than 90 days are not available)"
        )
        yield Line(f"    {answer.problem or nobody}", "warn")
        return
    deed = answer.suspect.deed
    role = f" as {deed.role}" if deed.role else ""
    yield Line(f"    {deed.person}{role}, {deed.name} at {deed.time}, by {deed.tool}")
    yield Line(f"    confidence: {answer.suspect.certainty}; {deed.url}", "dim")


def _explained(
    report: StackReport, record: Record, lives: History | None, who: Answer | None
) -> Iterator[Line]:
    (finding,) = report.findings
    *told, _ = report_lines(report)
    place = f"{report.ref.name} ({report.ref.region})"
    yield Line(f"{record.logical_id} ({record.resource_type}) in {place}", "title")
    yield Line(f"  physical id: {record.physical_id}", "dim")
    yield from told[1:]
    if not told:
        yield Line("  no drift: all comparable properties match the state", "good")
    if who is not None:
        yield from _culprit(who)
    if lives is not None:
        mine = [life for life in lives.lives if life.logical_id == record.logical_id]
        yield Line("  HISTORY")
        yield from (Line(f"    {life.path or '(the resource)'}: {life_line(life)}", "dim") for life in mine)
        if not mine:
            yield Line("    no earlier findings for this resource", "dim")
    yield Line("  NEXT STEP")
    yield from (Line(f"    - {step}") for step in _steps(report, finding, record, asked=who is not None))


def _steps(report: StackReport, finding: Finding, record: Record, *, asked: bool) -> Iterator[str]:
    command = (
        f"driftwarden drift {shlex.quote(report.ref.name)} --stack-region {shlex.quote(report.ref.region)}"
    )
    if finding.outcome is Outcome.DELETED:
        yield "Deploy the stack again to recreate the resource."
    if not asked and (finding.changes or finding.appeared or finding.outcome is Outcome.DELETED):
        place = f"{shlex.quote(report.ref.name)} {shlex.quote(record.logical_id)}"
        yield f"Find out who made the change: driftwarden explain {place} --who"
    if finding.changes:
        yield f"To keep the change, add it to the template and deploy, or run: {command} --accept"
        yield f"To undo the change, preview the revert: {command} --revert --dry-run"
    elif finding.appeared:
        yield "Declare the value in the template, or remove it. Reverts keep undeclared values by default."
    if finding.cause is not None:
        yield f"Not fully compared ({finding.cause.value}): {finding.reason or 'scan again'}"
    if finding.outcome is Outcome.NOT_SUPPORTED:
        yield "This resource type is not supported. Check it in the AWS console."
    if finding.outcome is Outcome.CLEAN and not finding.appeared:
        yield "No action is needed."
