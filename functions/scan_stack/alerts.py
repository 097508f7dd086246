"""The third step of a scan: a listed stack delivers its alerts, and a fleet's stack asks the fleet to."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError, RoleNotAssumed
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.facts import AccountRecord, Problem
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.store import StoredRecord, locate_record
from driftwarden.fleet.alert_queue import AlertRequest, queue_alerts
from driftwarden.notifications.delivery import DeliveryOutcome, deliver, deliver_shared
from driftwarden.notifications.policy import Situation
from driftwarden.notifications.sources import AlertSources, StoredReport
from driftwarden.notifications.updates import has_due_updates, list_updates
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.keys import build_account_key, build_corrupt_prefix, build_stack_path
from runtime.function import log_error, redactor, report_missing_subscriber
from scan_stack.context import ScanContext
from scan_stack.rules import RecordedRules, load_control_rules
from scan_stack.storage import StoredScan


@dataclass(frozen=True, slots=True, kw_only=True)
class SentAlerts:
    """What a scanner delivered.

    Attributes:
        history: The stack's history afterwards.
        is_alerted: Subscribers received an alert about the stack.
        has_failed: An alert about the stack or its account could not be published.
        errors: Redacted messages.
    """

    history: StoredRecord[FindingHistory]
    is_alerted: bool = False
    has_failed: bool = False
    errors: tuple[str, ...] = ()


def send_alerts(context: ScanContext, stored: StoredScan, rules: RecordedRules) -> SentAlerts:
    """Deliver what is due, or leave it to the fleet. `rules` is the record of the file that the scan used."""
    event, situation = context.event, _describe_situation(context)
    if event.fleet and stored.history.is_saved:
        return SentAlerts(
            history=stored.history, errors=(*filter(None, [rules.error]), *_queue(context, stored, rules))
        )
    # A fleet can send only what is stored, so its scanner delivers a history that is not.
    files = () if event.fleet else (rules, load_control_rules(context, rules))
    if files and (file := files[-1].file):
        situation = replace(situation, reminders=file.reminders)
    topics, sources = (
        context.environment.get_topics(event),
        _create_sources(context, stored.history, stored.report),
    )
    shared = replace(sources, stack=None, page=None)
    announced = [deliver_shared(entry.stored, situation, topics, shared) for entry in files if entry.stored]
    outcomes = [
        *_deliver_account(context, stored, situation, replace(shared, name=context.stack.account)),
        own := deliver(
            stored.history,
            list_updates(stored.history.record, situation.now, stored.history.record.owner),
            situation,
            topics,
            sources,
        ),
    ]
    report_missing_subscriber((*announced, *outcomes), context.environment.deployment)
    errors = (
        *(entry.error for entry in files),
        *(e for outcome in (*announced, *outcomes) for e in outcome.errors),
    )
    return SentAlerts(
        history=own.scope,
        is_alerted=bool(own.sent),
        has_failed=any(outcome.has_failed for outcome in outcomes),
        errors=tuple(filter(None, errors)),
    )


def send_problems(
    context: ScanContext, history: StoredRecord[FindingHistory], report: StoredReport
) -> list[str]:
    """Deliver a listed stack's problems with chat and sinks, which arise after its alert. Return any errors."""
    situation, record = replace(_describe_situation(context), is_run=False), history.record
    updates = (
        list_updates(record, situation.now, record.owner)
        if record.problems and not context.event.fleet
        else ()
    )
    if not (news := [update for update in updates if not update.is_about_stack and update.change != "open"]):
        return []
    topics = context.environment.get_topics(context.event)
    return deliver(history, news, situation, topics, _create_sources(context, history, report)).errors


def is_role_denied(context: ScanContext, document: ScanReport) -> bool:
    """Return whether the scan failed because the stack's role could not be assumed."""
    return bool(
        context.event.role_arn and document.error and document.error.error_class == RoleNotAssumed.__name__
    )


def _describe_situation(context: ScanContext) -> Situation:
    event = context.event
    return Situation(
        now=format_timestamp(datetime.now(UTC)),
        is_run=not (event.fleet or event.touched),
        interval_minutes=event.scan_interval_minutes,
        has_account_record=bool(event.role_arn and not event.fleet),
    )


def _create_sources(
    context: ScanContext, history: StoredRecord[FindingHistory], report: StoredReport
) -> AlertSources:
    """A scanner may not read its earlier reports, so this one stands in for them."""
    return context.environment.create_sources(
        context.stack.name, report.location, lambda _: history, lambda _: report, stack=context.stack
    )


def _queue(context: ScanContext, stored: StoredScan, rules: RecordedRules) -> list[str]:
    """Ask for a delivery, unless this scan belongs to a run. If that fails, the next run delivers."""
    event = context.event
    has_rule_changes = bool(rules.stored and rules.stored.record.pending_notices)
    if (
        event.deadline
        or not event.alerts_queue
        or not (has_rule_changes or has_due_updates(stored.history.record))
    ):
        return []
    request = AlertRequest(
        fleet=event.fleet, stacks=[build_stack_path(context.stack)], has_rule_changes=has_rule_changes
    )
    try:
        queue_alerts(get_default_clients(), event.alerts_queue, request)
    except PublishError as error:
        return [log_error(error)]
    return []


def _deliver_account(
    context: ScanContext, stored: StoredScan, situation: Situation, sources: AlertSources
) -> Iterator[DeliveryOutcome[AccountRecord]]:
    """Store and deliver one problem for all listed stacks whose role cannot be assumed."""
    document, role_arn = stored.report.document, context.event.role_arn
    if not (role_arn and situation.has_account_record):
        return
    found = []
    if is_denied := is_role_denied(context, document):
        found.append(
            Problem(
                key=context.stack.account,
                kind="account",
                severity=SeverityLevel.HIGH,
                summary="its stacks cannot be scanned",
                message=redactor.sanitize_text(document.error.message if document.error else ""),
                is_lost_watch=True,
                since=situation.now,
                runs=1 + (stored.had_failed and not document.is_partial),
            )
        )
    # The role may work for one stack and not for another, for example in another region.
    has_recovered = stored.had_failed and not document.error
    empty = locate_record(
        context.bucket, build_account_key(role_arn), AccountRecord(), build_corrupt_prefix(context.stack)
    )
    record, error = empty.store_facts(
        lambda old: (
            old.track_problems(found, lambda _: has_recovered, situation.now)
            if found or old.problems
            else old
        )
    )
    situation = replace(situation, is_run=is_denied, reminders={})
    outcome = deliver_shared(record, situation, context.environment.get_topics(context.event), sources)
    outcome.errors += [log_error(error)] if error else []
    yield outcome
