"""Reads the reminder intervals, and announces a change of a rule file that a scan has read."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.model import SourceKind, StackId
from driftwarden.findings.alert_policy import ReminderIntervals
from driftwarden.findings.store import load_history
from driftwarden.fleet.settings import ScannerSettings
from driftwarden.notifications.rule_changes import RuleChangeAnnouncer
from driftwarden.reports.document import Notice
from driftwarden.reports.storage.keys import build_corrupt_prefix
from driftwarden.state.control import ControlStore, open_control_store
from runtime.function import ScannerEnvironment, logger, redactor, report_missing_subscriber
from scan_stack.pipeline import CompletedScan


def announce_rule_changes(
    scanned: CompletedScan, stack: StackId, settings: ScannerSettings, environment: ScannerEnvironment
) -> tuple[CompletedScan, tuple[str, ...]]:
    """Return the scan and any redacted error, which must not keep the stack's own alert from being sent.

    If the rules could not be recorded, the scan loses them. Its history then still reveals the change.
    """
    file, control = scanned.rule_file, scanned.control
    if not (file and control and control.has_bucket):
        return scanned, ()
    notices = None
    try:
        announcer = _create_announcer(control, stack, settings, environment)
        announcer = replace(announcer, history=load_history(announcer.bucket, stack).history)
        _, notices = announcer.claim(file)
        _send(announcer, notices, environment)
    except DriftwardenError as error:
        scanned = replace(scanned, rule_file=file if notices or file.is_lost else None, has_unsent_rules=True)
        return scanned, _report_error(error)
    return replace(scanned, has_unsent_rules=notices is None), ()


def load_reminders(
    stack: StackId, settings: ScannerSettings, environment: ScannerEnvironment
) -> tuple[ReminderIntervals, tuple[str, ...]]:
    """Return a listed stack's reminder intervals and any redacted error, after which the defaults apply."""
    control = open_control_store(get_default_clients(), environment.control_bucket)
    try:
        file = control.load_rule_file()
        # The scan of a CloudFormation stack announces this file together with the rules that it used.
        if control.has_bucket and stack.source == SourceKind.CDKD:
            announcer = _create_announcer(control, stack, settings, environment)
            _send(announcer, announcer.claim(file)[1], environment)
    except DriftwardenError as error:
        return {}, _report_error(error)
    return file.reminders, ()


def _create_announcer(
    control: ControlStore, stack: StackId, settings: ScannerSettings, environment: ScannerEnvironment
) -> RuleChangeAnnouncer:
    return RuleChangeAnnouncer(
        clients=get_default_clients(),
        bucket=environment.open_bucket(),
        control=control,
        corrupt_prefix=build_corrupt_prefix(stack),
        deployment=environment.deployment,
        redactor=redactor,
        topic_arn=environment.alerts_topic_arn,
        chat_topic_arn=settings.chat_topic_arn,
        now=datetime.now(UTC),
    )


def _send(
    announcer: RuleChangeAnnouncer, notices: list[Notice] | None, environment: ScannerEnvironment
) -> None:
    if notices:
        with report_missing_subscriber(environment.deployment):
            announcer.send(notices)


def _report_error(error: DriftwardenError) -> tuple[str, ...]:
    logger.error("%s", error)
    return (redactor.sanitize_text(str(error)),)
