"""The last step of a scan: a listed stack delivers its alerts, and a fleet's stack asks the fleet to."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.facts import AccountRecord, Problem
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.store import locate_record
from driftwarden.fleet.alert_queue import AlertRequest, queue_alerts
from driftwarden.notifications.context import SenderContext
from driftwarden.notifications.delivery import DeliveryOutcome, deliver, deliver_shared
from driftwarden.notifications.policy import Situation
from driftwarden.notifications.updates import has_due_updates, list_updates
from driftwarden.reports.storage.keys import build_account_key, build_corrupt_prefix, build_stack_path
from runtime.function import log_error, redactor, report_missing_subscriber
from scan_stack.context import ScanContext
from scan_stack.rules import RecordedRules, load_control_rules
from scan_stack.storage import StoredScan


def send_alerts(
    context: ScanContext, scan: StoredScan, rules: RecordedRules
) -> DeliveryOutcome[FindingHistory]:
    """Deliver what is due, or leave it to the fleet. `rules` are those that the scan used.

    Returns:
        The outcome for the stack, with the errors of the deliveries for its account and its rule files.
    """
    event = context.event
    history = scan.history
    now = format_timestamp(datetime.now(UTC))
    if event.fleet and history.is_saved:
        return DeliveryOutcome(scope=history, errors=[*rules.errors, *_queue(context, history.record, rules)])
    # A fleet can send only what is stored, so its scanner delivers a history that is not.
    files = () if event.fleet else (rules, load_control_rules(context, rules))
    situation = Situation(
        now=now,
        is_run=not (event.fleet or event.touched),
        reminders=file.reminders if files and (file := files[-1].file) else {},
        interval_minutes=event.scan_interval_minutes,
        has_account_record=bool(event.role_arn and not event.fleet),
    )
    # A scanner may not read its earlier reports, so this one stands in for them.
    sender = context.environment.create_sender(event, event.stack, lambda _: history, lambda _: scan.report)
    others = [deliver_shared(entry.stored, situation, sender) for entry in files if entry.stored]
    account = _deliver_account(context, scan, situation, sender)
    updates = list_updates(history.record, now, history.record.owner, sender.topics)
    outcome = deliver(history, updates, situation, replace(sender, page=scan.report.location))
    report_missing_subscriber((*others, *account, outcome), context.environment.deployment)
    outcome.errors += (text for source in (*files, *others, *account) for text in source.errors)
    outcome.has_failed |= any(other.has_failed for other in account)
    return outcome


def _queue(context: ScanContext, history: FindingHistory, rules: RecordedRules) -> list[str]:
    """Ask for a delivery, unless this scan belongs to a run. If that fails, the next run delivers."""
    event = context.event
    has_rules = bool(rules.stored and rules.stored.record.pending_notices)
    request = AlertRequest(
        fleet=event.fleet, stacks=[build_stack_path(context.stack)], has_rule_changes=has_rules
    )
    try:
        if event.alerts_queue and not event.deadline and (has_rules or has_due_updates(history)):
            queue_alerts(get_default_clients(), event.alerts_queue, request)
    except PublishError as error:
        return [log_error(error)]
    return []


def _deliver_account(
    context: ScanContext, scan: StoredScan, situation: Situation, sender: SenderContext
) -> list[DeliveryOutcome[AccountRecord]]:
    """Store and deliver one problem for all listed stacks whose role cannot be assumed."""
    document = scan.report.document
    role_arn = context.event.role_arn
    account = context.stack.account
    if not (role_arn and situation.has_account_record):
        return []
    problem = Problem(
        key=account,
        kind="account",
        severity=SeverityLevel.HIGH,
        summary="its stacks cannot be scanned",
        message=redactor.sanitize_text(document.error.message if document.error else ""),
        is_lost_watch=True,
        since=situation.now,
        runs=1 + (scan.had_failed and not document.is_partial),
    )
    found = [problem] if document.is_role_denied else []
    # The role may work for one stack and not for another, for example in another region.
    has_recovered = scan.had_failed and not document.error
    key = build_account_key(role_arn)
    copies = build_corrupt_prefix(context.stack)
    record, error = locate_record(context.bucket, key, AccountRecord(), copies).store_facts(
        lambda old: old.track_problems(found, lambda _: has_recovered, situation.now)
    )
    situation = replace(situation, is_run=document.is_role_denied, reminders={})
    outcome = deliver_shared(record, situation, replace(sender, name=account))
    outcome.errors += [log_error(error)] if error else []
    return [outcome]
