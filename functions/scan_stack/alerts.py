"""The last step of a scan: a listed stack delivers its alerts, and a fleet's stack asks the fleet to."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.core.rules.alert_settings import AlertSettings
from driftwarden.findings.model.facts import AccountRecord, Problem
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import locate_record
from driftwarden.fleet.alert_queue import AlertRequest, queue_alerts
from driftwarden.notifications.context import SenderContext
from driftwarden.notifications.delivery import deliver, deliver_shared
from driftwarden.notifications.outcome import DeliveryOutcome
from driftwarden.notifications.situation import Situation
from driftwarden.notifications.updates import has_due_updates, list_updates
from driftwarden.reports.storage.keys import build_account_key, build_corrupt_prefix, build_stack_path
from runtime.function import log_error, redactor
from runtime.metrics import report_missing_subscriber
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
    # A fleet can send only what is stored, so its scanner delivers a history that could not be saved.
    if context.event.fleet and scan.history.is_saved:
        errors = _request_fleet_delivery(context, scan.history.record, rules)
        return DeliveryOutcome(sender_record=scan.history, errors=[*rules.errors, *errors])
    return _deliver_directly(context, scan, rules)


def _request_fleet_delivery(context: ScanContext, history: FindingHistory, rules: RecordedRules) -> list[str]:
    """Ask the fleet to send what is due, and return any error. After an error, the next run sends it."""
    event = context.event
    if event.is_part_of_run or not event.alerts_queue:
        return []
    has_rule_changes = bool(rules.stored and rules.stored.record.pending_notices)
    # The fleet must know the incidents of a moved resource before its old stack leaves them.
    if not (has_rule_changes or has_due_updates(history) or history.sent.incidents):
        return []

    request = AlertRequest(
        fleet=event.fleet, stacks=[build_stack_path(context.stack)], has_rule_changes=has_rule_changes
    )
    if event.is_manual:
        request = request.model_copy(update={"manual_stacks": request.stacks})
    try:
        queue_alerts(get_default_clients(), event.alerts_queue, request)
    except PublishError as error:
        return [log_error(error)]
    return []


def _deliver_directly(
    context: ScanContext, scan: StoredScan, rules: RecordedRules
) -> DeliveryOutcome[FindingHistory]:
    """Deliver the changes of the rule files, then the account's problem, and then the stack's alerts."""
    event = context.event
    history = scan.history
    situation = Situation(
        now=format_timestamp(datetime.now(UTC)),
        is_run=event.is_full_listed_scan,
        interval_minutes=event.scan_interval_minutes,
        has_account_record=bool(event.role_arn and not event.fleet),
    )
    if event.is_manual:
        situation = replace(situation, manual_stacks={history.record.stack_id})

    rule_files = []
    if not event.fleet:
        control_rules = load_control_rules(context, rules)
        rule_files = [rules, control_rules]
        if control_rules.file:
            situation = replace(situation, settings=control_rules.file.alerts)

    # A scanner may not read its earlier reports, so this one stands in for them.
    sender = context.environment.create_sender(event, event.stack, lambda _: history, lambda _: scan.report)
    # The scanners of all listed stacks share a rule file, and start at about the same time. One must not end
    # the incident that another has just opened.
    run_started = datetime.now(UTC) - timedelta(minutes=(event.scan_interval_minutes or 60) / 2)
    shared_run = replace(situation, run_started=format_timestamp(run_started))
    shared_outcomes: list[DeliveryOutcome[Any]] = [
        deliver_shared(file.stored, shared_run, sender) for file in rule_files if file.stored
    ]
    account_outcome = _deliver_account(context, scan, situation, sender)
    updates = list_updates(history.record, situation.now, history.record.owner, sender.topics)
    outcome = deliver(history, updates, situation, replace(sender, page=scan.report.location))

    if account_outcome:
        shared_outcomes.append(account_outcome)
        outcome.has_failed |= account_outcome.has_failed
    report_missing_subscriber([*shared_outcomes, outcome], context.environment.deployment)
    for file in rule_files:
        outcome.errors.extend(file.errors)
    for shared in shared_outcomes:
        outcome.errors.extend(shared.errors)
    return outcome


def _deliver_account(
    context: ScanContext, scan: StoredScan, situation: Situation, sender: SenderContext
) -> DeliveryOutcome[AccountRecord] | None:
    """Store and deliver one problem for all listed stacks whose role cannot be assumed."""
    role_arn = context.event.role_arn
    if not role_arn or not situation.has_account_record:
        return None
    document = scan.report.document
    account = context.stack.account

    found = _list_role_problems(scan, account, situation.now)
    # The role may work for one stack and not for another, for example in another region.
    has_recovered = scan.had_failed and not document.error

    def track(record: AccountRecord) -> AccountRecord:
        return record.track_problems(found, lambda _: has_recovered, situation.now)

    key = build_account_key(role_arn)
    empty = locate_record(context.bucket, key, AccountRecord(), build_corrupt_prefix(context.stack))
    stored, error = empty.store_facts(track)

    account_situation = replace(situation, is_run=document.is_role_denied, settings=AlertSettings())
    outcome = deliver_shared(stored, account_situation, replace(sender, name=account))
    if error:
        outcome.errors.append(log_error(error))
    return outcome


def _list_role_problems(scan: StoredScan, account: str, now: str) -> list[Problem]:
    document = scan.report.document
    if document.error is None or not document.is_role_denied:
        return []
    # The problem pages from its second run on, so a higher count is not needed.
    failed_runs = 1
    if scan.had_failed and not document.is_partial:
        failed_runs = 2
    problem = Problem(
        key=account,
        kind="account",
        severity=SeverityLevel.HIGH,
        summary="its stacks cannot be scanned",
        message=redactor.sanitize_text(document.error.message),
        is_lost_watch=True,
        since=now,
        runs=failed_runs,
    )
    return [problem]
