"""The third step of a scan: sends its findings to the sinks and the event log, and records that."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError
from driftwarden.findings.facts import Problem, build_delivery_problem
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.log import write_events
from driftwarden.notifications.delivery import CHAT
from driftwarden.notifications.sinks.updates import mark_delivered
from driftwarden.reports.storage.keys import SCAN_LOG
from runtime.function import log_error
from scan_stack.comparison import Comparison
from scan_stack.context import ScanContext
from scan_stack.session import create_action_clients
from scan_stack.storage import StoredScan

if TYPE_CHECKING:
    from driftwarden.notifications.sinks.base import DeliveryResult

_PAGE: Final = "the report page"
"""A page that cannot be rendered is announced like a sink that fails: once, until it works again."""


def export_findings(context: ScanContext, comparison: Comparison, scan: StoredScan) -> StoredScan:
    """Update each sink and the event log. One that fails does not affect the others. The next scan retries.

    Returns:
        The scan, with what the sinks received and their problems in its history.
    """
    history = scan.history
    document = scan.report.document
    results = _send_to_sinks(context, comparison, scan)
    now = document.finished_at
    failures = {name: log_error(result.problem) for name, result in results.items() if result.problem}
    if scan.page_error:
        failures[_PAGE] = scan.page_error
    errors = [*scan.errors, *failures.values()]
    # The next scan derives the events of an unsaved history again.
    logged = history.record.pending_events if history.is_saved else {}
    try:
        write_events(context.bucket, SCAN_LOG, context.stack, logged)
    except PublishError as error:
        errors = [*errors, log_error(error)]
        logged = {}

    def update(record: FindingHistory) -> FindingHistory:
        pending = {name: body for name, body in record.pending_events.items() if name not in logged}
        record = mark_delivered(record, {name: result.fingerprints for name, result in results.items()})
        found = (build_delivery_problem(name, text, now) for name, text in failures.items())
        # A scan that failed may not have tried a sink.
        record = record.track_problems(found, lambda p: _is_about_sink(p) and not document.error, now)
        return record.model_copy(update={"pending_events": pending})

    try:
        if history.is_saved:
            return replace(scan, history=history.update(update), errors=tuple(errors))
    except PublishError as error:
        errors.append(log_error(error))
    history = replace(history, record=update(history.record))
    return replace(scan, history=history, errors=tuple(errors), has_unsaved_findings=True)


def _is_about_sink(problem: Problem) -> bool:
    return problem.kind == "undelivered" and problem.key != CHAT


def _send_to_sinks(
    context: ScanContext, comparison: Comparison, scan: StoredScan
) -> Mapping[str, DeliveryResult]:
    event = context.event
    document = scan.report.document
    clients = get_default_clients()
    if not (event.security_hub or event.event_bus):
        return {}
    # Imported lazily: most stacks have no sinks.
    from driftwarden.notifications.sinks.base import Sink, send_updates
    from driftwarden.notifications.sinks.eventbridge import EventBridgeSink
    from driftwarden.notifications.sinks.security_hub import SecurityHubSink

    sinks: list[Sink] = []
    # Security Hub accepts findings only from the stack's account and region.
    if event.security_hub and document.is_state_missing:
        hub_clients = create_action_clients(event, "securityhub:BatchImportFindings")
        sinks.append(SecurityHubSink(hub_clients, event.region))
    elif event.security_hub and comparison.attributor:
        sinks.append(SecurityHubSink(comparison.attributor.events.clients, event.region))
    if event.event_bus:
        sinks.append(EventBridgeSink(clients, event.event_bus))
    return {sink.name: result for sink in sinks if (result := send_updates(sink, scan.history, scan.report))}
