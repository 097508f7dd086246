"""Stores a scan report, publishes its alert and updates the finding history."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Literal, TypeAlias, TypeVar

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError, NoSubscriber, PublishError
from driftwarden.core.finding_status import ChangeActor
from driftwarden.findings.alert_policy import (
    REMINDER_INTERVALS,
    AlertableChanges,
    ReminderIntervals,
    find_alertable_changes,
    mark_sending,
    mark_sent,
    track_deferral,
)
from driftwarden.findings.evidence import ScanEvidence, ScanInputs
from driftwarden.findings.lifecycle import (
    apply_attributions,
    apply_scan,
    close_if_destroyed,
    detect_destroyed,
    list_unattributed,
    restore_findings,
)
from driftwarden.findings.log import write_events
from driftwarden.findings.model import (
    NOTHING_UNSAVED,
    SCAN_FAILURE_ID,
    FindingHistory,
    TrackedFinding,
    UnsavedUpdates,
)
from driftwarden.findings.outbox import queue_events
from driftwarden.findings.store import VersionedHistory, load_history, update_history
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.reports.formats import FORMATS
from driftwarden.reports.storage.keys import SCAN_LOG
from driftwarden.reports.storage.latest import check_latest_report
from driftwarden.reports.storage.location import ReportLocation
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.secrets.redact import Redactor

if TYPE_CHECKING:
    from driftwarden.notifications.alert.message import Alert
    from driftwarden.notifications.dispatcher import DispatchResult, SinkDispatcher

T = TypeVar("T")

AttributeChanges: TypeAlias = Callable[
    [Sequence[TrackedFinding], Callable[[str], str]], Mapping[str, ChangeActor | None]
]
"""Takes findings and a function that redacts text, and returns their authors by key."""

AdmitAlert: TypeAlias = Callable[[FindingHistory, AlertableChanges], bool]
"""Decides whether a due alert is published now. If not, it stays due."""

MuteMode: TypeAlias = Literal["", "account", "run"]

log = logging.getLogger(__name__)

_HISTORY_NOT_SAVED = Notice(
    kind="historyNotSaved",
    message="An earlier alert could not be recorded in the finding history. This alert replaces it.",
)


@dataclass(frozen=True, slots=True, kw_only=True)
class PublishResult:
    """The outcome of publishing a scan report.

    Attributes:
        location: Location of the stored report, or None if storing it failed.
        alerted: Whether the alert was published; None if none was due.
        lacks_subscriber: The alert stays due because no confirmed subscriber of its topic is known.
        repeat: True if findings are open and none has changed.
        problems: Redacted error messages.
        deferred_ids: Logical ids whose alerts are deferred until the running deployment ends.
        recovered: True if the previous scan failed and this one succeeded.
        nested: Names of the nested stacks that this or an earlier scan found. Empty after a failure that
            would affect them too.
        destroyed: True if an earlier scan read the stack, and it no longer exists.
    """

    location: ReportLocation | None
    alerted: bool | None
    repeat: bool
    problems: tuple[str, ...]
    deferred_ids: tuple[str, ...] = ()
    recovered: bool = False
    nested: tuple[str, ...] = ()
    destroyed: bool = False
    lacks_subscriber: bool = False

    @property
    def failed(self) -> bool:
        """Whether publishing the alert failed, or none was published and the report could not be stored."""
        has_publish_failed = self.alerted is False and not self.lacks_subscriber
        return has_publish_failed or (not self.alerted and self.location is None)


@dataclass(frozen=True, slots=True, kw_only=True)
class _RecordedScan:
    """The history after a scan, and what to alert. `saved` is None if saving failed."""

    had_failed: bool
    after: FindingHistory
    changes: AlertableChanges
    saved: VersionedHistory | None


class ReportPublisher:
    """Writes reports to S3 and publishes alerts to the default SNS topic or the stack owner's topic.

    Set `owner` before publishing. None keeps the owner that is stored in the finding history.
    The names in `nested` are added to the history's nested stacks. Set `unsaved` to what the previous scan
    could not save; `publish` replaces it with what the next scan needs. A fleet's scan also sets `reminders`
    and `admit`.
    """

    def __init__(
        self,
        clients: Clients,
        bucket: ReportBucket,
        topic_arn: str,
        redactor: Redactor,
        *,
        owner_topic_prefix: str = "",
        reminders: ReminderIntervals = REMINDER_INTERVALS,
    ) -> None:
        self.reminders = reminders
        self.admit: AdmitAlert = lambda *_: True
        self._clients = clients
        self._bucket = bucket
        self._topic_arn = topic_arn
        self._redactor = redactor
        self._owner_topic_prefix = owner_topic_prefix
        self.owner: str | None = None
        self.nested: Sequence[str] = ()
        self.unsaved = NOTHING_UNSAVED

    def publish(
        self,
        document: ScanReport,
        attribute: AttributeChanges | None = None,
        dispatcher: SinkDispatcher | None = None,
        *,
        mute: MuteMode = "",
        inputs: ScanInputs | None = None,
    ) -> PublishResult:
        """Store the report, publish the alert if one is due, and update the sinks and the history.

        The report and the alert are independent: if one fails, the other is still sent. The history is saved
        before the alert, and again afterwards to record which deliveries succeeded.

        Args:
            document: The redacted scan report.
            attribute: Looks up who caused new findings, if attribution is enabled.
            dispatcher: Sends finding updates to the configured sinks.
            mute: Suppresses the alert because an `account` alert replaces it, or the fleet's `run` sends it.
            inputs: What the scan compared against, to determine why findings ended.

        Returns:
            The outcome. Delivery errors are collected in `problems` instead of being raised.
        """
        problems: list[str] = []
        latest_notices = None
        # Unsaved notices wait for a full scan, whose alert shows the whole stack.
        if not document.is_partial:
            latest_notices = self._try(lambda: check_latest_report(self._bucket, document.stack_id), problems)
            document = document.add_notices((*self.unsaved.notices, *(latest_notices or ())))
        stored = self._try(lambda: load_history(self._bucket, document.stack_id), problems)
        document = detect_destroyed(document, stored.history) if stored else document
        evidence = ScanEvidence(document, inputs)
        scan = self._record_scan(stored, evidence, attribute, problems, is_muted=bool(mute))
        after, changes = scan.after, scan.changes
        document = _add_history(document, after).add_notices(changes.notices)
        # Skip the HTML report when no notification will link to it.
        is_linked = document.exit_status or document.findings or after.open_findings or changes.is_alert_due
        has_sinks = dispatcher and dispatcher.sinks
        page = FORMATS["html"]([document]) if (is_linked or has_sinks) and not document.error else None
        location = self._try(lambda: self._bucket.store(document, page), problems)
        is_due = changes.is_alert_due and mute != "account"
        if is_due and scan.saved:  # A fleet's run can send only what the history has.
            is_due = not mute and self.admit(after, changes)
        alert = _build_alert(document, scan, location, "" if location else problems[-1]) if is_due else None
        alert_error = self._publish_alert(alert) if alert else None
        if latest_notices is not None:
            self._try(lambda: self._bucket.store_latest(document), problems)
        dispatched = _dispatch(dispatcher, document, scan, location, alert) if dispatcher else None
        if isinstance(alert_error, NoSubscriber) and dispatched and dispatched.reached_chat:
            alert_error = None  # Otherwise every scan would repeat the alert in chat.
        if alert_error:
            self._record_error(alert_error, problems)
        alerted = alert_error is None if alert else None
        problems += dispatched.problems if dispatched else ()
        logged = self._try(lambda: self._write_events(document, scan), problems) or ()
        saved = self._try(
            lambda: self._record_deliveries(document, scan, dispatched, logged, alerted=bool(alerted)),
            problems,
        )
        self._track_unsaved(document, scan, dispatched, alerted=bool(alerted), is_saved=bool(saved))
        return PublishResult(
            location=location,
            alerted=alerted,
            lacks_subscriber=isinstance(alert_error, NoSubscriber),
            repeat=changes.change == "persisting" and bool(changes.reminders or changes.unchanged),
            problems=tuple(problems),
            deferred_ids=tuple(sorted({finding.logical_id for finding in changes.deferred if finding.type})),
            nested=tuple(after.nested) if after.destroyed_at or not document.error else (),
            destroyed=document.destroyed,
            recovered=scan.had_failed and not _has_scan_failure(after),
        )

    def _record_scan(
        self,
        stored: VersionedHistory | None,
        evidence: ScanEvidence,
        attribute: AttributeChanges | None,
        problems: list[str],
        *,
        is_muted: bool,
    ) -> _RecordedScan:
        """Apply the scan to the history and save it, with a mark on the findings about to be alerted."""
        document = evidence.document
        before = stored.history if stored else FindingHistory(stack=document.stack, region=document.region)
        actors: Mapping[str, ChangeActor | None] = {}
        if attribute and not document.during_deployment:
            actors = attribute(list_unattributed(apply_scan(before, evidence)), self._redactor.sanitize_text)
        changes = AlertableChanges()

        def update(history: FindingHistory) -> FindingHistory:
            nonlocal changes
            # The scan may reopen a finding whose end the gate recorded.
            history = queue_events(restore_findings(history, self.unsaved.findings))
            once_suppressed = history.suppressed
            history = apply_attributions(apply_scan(history, evidence), actors)
            history = history.model_copy(update={"nested": sorted({*history.nested, *self.nested})})
            if self.owner is not None:
                history = history.model_copy(update={"owner": self._redactor.sanitize_text(self.owner)})
            history = queue_events(history, once_suppressed)
            changes = find_alertable_changes(
                history,
                document.finished_at,
                reminders=self.reminders,
                deploying=bool(document.during_deployment),
                is_in_scope=evidence.is_in_scope,
            )
            history = track_deferral(history, changes, is_partial=document.is_partial)
            will_alert = changes.is_alert_due and not is_muted
            return mark_sending(history, changes, document.scan_id) if will_alert else history

        save = partial(update_history, self._bucket, document.stack_id)
        if stored and (saved := self._try(partial(save, stored, update), problems)):
            return _RecordedScan(
                had_failed=_has_scan_failure(before), after=saved.history, changes=changes, saved=saved
            )
        if stored and stored.error and stored.error.is_newer:
            notice = Notice(kind="historyNotSaved", message=problems[-1])
            before = before.model_copy(update={"pending_notices": [notice]})
        after = update(before)
        # The stored history still has these findings as alerted, so a recurrence would not alert.
        return _RecordedScan(
            had_failed=_has_scan_failure(before), after=after, changes=replace(changes, closed=()), saved=None
        )

    def _write_events(self, document: ScanReport, scan: _RecordedScan) -> list[str]:
        """Log the saved events and return their names. The next scan derives unsaved ones again."""
        pending = scan.after.pending_events if scan.saved else {}
        write_events(self._bucket, SCAN_LOG, document.stack_id, pending)
        return list(pending)

    def _record_deliveries(
        self,
        document: ScanReport,
        scan: _RecordedScan,
        dispatched: DispatchResult | None,
        logged: Sequence[str],
        *,
        alerted: bool,
    ) -> VersionedHistory | None:
        def update(history: FindingHistory) -> FindingHistory:
            pending = {name: body for name, body in history.pending_events.items() if name not in logged}
            history = history.model_copy(update={"pending_events": pending})
            if alerted:
                history = mark_sent(history, scan.changes, document.scan_id, document.finished_at)
            return dispatched.apply_to(history) if dispatched else history

        if scan.saved and (alerted or logged or (dispatched and dispatched.results)):
            return update_history(self._bucket, document.stack_id, scan.saved, update)
        return scan.saved

    def _track_unsaved(
        self,
        document: ScanReport,
        scan: _RecordedScan,
        dispatched: DispatchResult | None,
        *,
        alerted: bool,
        is_saved: bool,
    ) -> None:
        notices = self.unsaved.notices if document.is_partial else ()
        if scan.changes.is_alert_due and scan.saved is None:
            notices += (*(() if alerted else scan.changes.notices), _HISTORY_NOT_SAVED)
        findings = {} if scan.saved else {finding.key: finding for finding in self.unsaved.findings}
        if not is_saved:
            sent = dispatched.apply_to(scan.after) if dispatched else scan.after
            findings |= {finding.key: finding for finding in sent.open_findings}
        self.unsaved = UnsavedUpdates(
            notices=tuple(dict.fromkeys(notices)), findings=tuple(findings.values())
        )

    def _publish_alert(self, message: Alert) -> DriftwardenError | None:
        from driftwarden.notifications.sinks.sns import publish_to_owner

        try:
            publish_to_owner(
                self._clients, self._topic_arn, message, owner_topic_prefix=self._owner_topic_prefix
            )
        except DriftwardenError as error:
            return error
        return None

    def _try(self, operation: Callable[[], T], problems: list[str]) -> T | None:
        try:
            return operation()
        except PublishError as error:
            self._record_error(error, problems)
            return None

    def _record_error(self, error: DriftwardenError, problems: list[str]) -> None:
        text = self._redactor.sanitize_text(str(error))
        problems.append(text)
        log.error("%s", text)


def _dispatch(
    dispatcher: SinkDispatcher,
    document: ScanReport,
    scan: _RecordedScan,
    location: ReportLocation | None,
    alert: Alert | None,
) -> DispatchResult:
    history = close_if_destroyed(scan.after)
    withheld = (*scan.changes.deferred, *(f for f in history.findings if not (f.is_open or scan.saved)))
    keys = {finding.key for finding in withheld}
    return dispatcher.dispatch(history, document, deferred_keys=keys, report=location, alert=alert)


def _has_scan_failure(history: FindingHistory) -> bool:
    return any(finding.logical_id == SCAN_FAILURE_ID for finding in history.open_findings)


def _build_alert(
    document: ScanReport, scan: _RecordedScan, location: ReportLocation | None, storage_error: str
) -> Alert:
    # Imported lazily: most scans send no alert.
    from driftwarden.notifications.alert.message import AlertContext, build_alert

    context = AlertContext(
        location=location,
        changes=scan.changes,
        storage_error=storage_error,
        owner=scan.after.owner,
    )
    return build_alert(document, context)


def _add_history(document: ScanReport, history: FindingHistory) -> ScanReport:
    tracked = {finding.key: finding for finding in history.open_findings}
    findings = [
        replace(finding, status=entry.status)
        if (entry := tracked.get(document.get_key(finding)))
        else finding
        for finding in document.findings
    ]
    return document.model_copy(update={"findings": findings})
