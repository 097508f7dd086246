"""Stores a scan report, publishes its alert and updates the finding history."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import TYPE_CHECKING, Literal, TypeAlias, TypeVar

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError, PublishError
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.reports.document import ChangeActor, ScanReport
from driftwarden.reports.formats import FORMATS, ReportView
from driftwarden.reports.history import store as history_store
from driftwarden.reports.history.alert_policy import (
    AlertableChanges,
    find_alertable_changes,
    mark_awaiting_digest,
    mark_not_notified,
    mark_notified,
)
from driftwarden.reports.history.lifecycle import apply_attributions, apply_scan, list_unattributed
from driftwarden.reports.history.model import SCAN_FAILURE_ID, FindingHistory, TrackedFinding
from driftwarden.reports.history.store import VersionedHistory
from driftwarden.reports.storage.location import ReportLocation
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.secrets.redact import Redactor

if TYPE_CHECKING:
    from driftwarden.notifications.alert.message import Alert
    from driftwarden.notifications.dispatcher import DispatchResult, SinkDispatcher
    from driftwarden.scan.attribution.events import Attribution

T = TypeVar("T")

AttributeChanges: TypeAlias = Callable[[Sequence[str], datetime], Mapping[str, "Attribution"]]
"""Takes logical ids and the current time, and returns attributions by logical id."""

MuteMode: TypeAlias = Literal["", "account", "digest"]

log = logging.getLogger(__name__)

_MAX_ATTEMPTS = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class PublishResult:
    """The outcome of publishing a scan report.

    Attributes:
        location: Location of the stored report, or None if storing it failed.
        alerted: Whether the alert was published; None if none was due.
        repeat: True if findings are open and none has changed.
        problems: Redacted error messages.
        deferred_ids: Logical ids whose alerts are deferred until the running deployment ends.
        recovered: True if the previous scan failed and this one succeeded.
    """

    location: ReportLocation | None
    alerted: bool | None
    repeat: bool
    problems: tuple[str, ...]
    deferred_ids: tuple[str, ...] = ()
    recovered: bool = False

    @property
    def failed(self) -> bool:
        """Whether the alert failed, or no alert was due and the report could not be stored."""
        return self.alerted is False or (self.alerted is None and self.location is None)


class ReportPublisher:
    """Writes reports to S3 and publishes alerts to the default SNS topic or the stack owner's topic.

    Set `owner` before publishing. None keeps the owner that is stored in the finding history.
    """

    def __init__(
        self,
        clients: Clients,
        bucket: ReportBucket,
        topic_arn: str,
        redactor: Redactor,
        *,
        owner_topic_prefix: str = "",
    ) -> None:
        self._clients = clients
        self._bucket = bucket
        self._topic_arn = topic_arn
        self._redactor = redactor
        self._owner_topic_prefix = owner_topic_prefix
        self.owner: str | None = None

    def publish(
        self,
        document: ScanReport,
        attribute: AttributeChanges | None = None,
        dispatcher: SinkDispatcher | None = None,
        *,
        mute: MuteMode = "",
    ) -> PublishResult:
        """Store the report, publish the alert if one is due, and update the sinks and the history.

        The report and the alert are independent: if one fails, the other is still sent. The history is saved
        last because it records which deliveries succeeded.

        Args:
            document: The redacted scan report.
            attribute: Looks up who caused new findings, if attribution is enabled.
            dispatcher: Sends finding updates to the configured sinks.
            mute: Suppresses the alert because an `account` alert or a later `digest` replaces it.

        Returns:
            The outcome. Delivery errors are collected in `problems` instead of being raised.
        """
        problems: list[str] = []
        empty = VersionedHistory(FindingHistory(stack=document.stack, region=document.region))
        stored = self._try(lambda: self._load_history(document), problems) or self._apply_owner(empty)
        after = apply_scan(stored.history, document)
        actors = self._find_actors(after, attribute) if attribute and not document.during_deployment else {}
        after = apply_attributions(after, actors)
        changes = _find_changes(stored.history, after, document)
        document = _add_history(document, after)
        # Skip the HTML report when no notification will link to it.
        page = _render_html(document) if after.open_findings or changes.is_alert_due or dispatcher else None
        location = self._try(lambda: self._bucket.store(document, page), problems)
        problem = "" if location else problems[-1]
        due_alert = (
            self._build_alert(document, after, changes, location, problem)
            if changes.is_alert_due and not mute
            else None
        )
        alerted = self._publish_alert(due_alert, problems) if due_alert else None
        if not document.is_partial:
            self._try(lambda: self._bucket.store_latest(document), problems)
        deferred_keys = [finding.key for finding in changes.deferred]
        dispatch_result = (
            dispatcher.dispatch(
                after, document, deferred_keys=deferred_keys, report=location, alert=due_alert
            )
            if dispatcher
            else None
        )
        problems += dispatch_result.problems if dispatch_result else ()
        mark_outcome = (
            mark_awaiting_digest if mute == "digest" else mark_notified if alerted else mark_not_notified
        )
        self._save_history(document, stored, actors, mark_outcome, dispatch_result, problems)
        repeat = bool(_list_scanned_findings(after, changes)) and not changes.unnotified and not changes.over
        return PublishResult(
            location=location,
            alerted=alerted,
            repeat=repeat,
            problems=tuple(problems),
            deferred_ids=tuple(sorted({finding.logical_id for finding in changes.deferred if finding.type})),
            recovered=_has_scan_failure(stored.history) and not _has_scan_failure(after),
        )

    def _load_history(self, document: ScanReport) -> VersionedHistory:
        return self._apply_owner(history_store.load_history(self._bucket, document.stack_id))

    def _apply_owner(self, stored: VersionedHistory) -> VersionedHistory:
        if self.owner is None:
            return stored
        owner = self._redactor.sanitize_text(self.owner)
        return replace(stored, history=stored.history.model_copy(update={"owner": owner}))

    def _find_actors(self, history: FindingHistory, attribute: AttributeChanges) -> dict[str, ChangeActor]:
        """Attribute new findings. CloudTrail fields are untrusted and may contain secrets."""
        redact = self._redactor.sanitize_text
        return {
            logical_id: ChangeActor(
                person=redact(attribution.event.person),
                role=redact(attribution.event.role),
                tool=attribution.event.tool,
                event=redact(attribution.event.name),
                time=redact(attribution.event.time),
                certainty=attribution.certainty,
                url=redact(attribution.event.url),
            )
            for logical_id, attribution in attribute(
                list_unattributed(history), parse_timestamp(history.updated_at)
            ).items()
        }

    def _build_alert(
        self,
        document: ScanReport,
        after: FindingHistory,
        changes: AlertableChanges,
        location: ReportLocation | None,
        problem: str,
    ) -> Alert | None:
        # Imported lazily: most scans send no alert.
        from driftwarden.notifications.alert.message import AlertContext, build_alert

        scanned_findings = _list_scanned_findings(after, changes)
        context = AlertContext(
            location=location,
            changes=changes,
            unchanged_since=_get_unchanged_since(scanned_findings, changes),
            storage_error=problem,
            unscanned_findings=tuple(
                finding for finding in after.open_findings if finding not in scanned_findings
            ),
            owner=after.owner,
        )
        return build_alert(document, context)

    def _publish_alert(self, message: Alert, problems: list[str]) -> bool:
        from driftwarden.notifications.sinks.sns import publish_to_owner

        try:
            publish_to_owner(
                self._clients, self._topic_arn, message, owner_topic_prefix=self._owner_topic_prefix
            )
        except DriftwardenError as error:
            self._record_error(error, problems)
            return False
        return True

    def _save_history(
        self,
        document: ScanReport,
        stored: VersionedHistory,
        actors: Mapping[str, ChangeActor],
        mark_outcome: Callable[[FindingHistory, AlertableChanges], FindingHistory],
        dispatch_result: DispatchResult | None,
        problems: list[str],
    ) -> None:
        """Save the history, reapplying this scan to the latest version after a write conflict."""

        def attempt(base: VersionedHistory) -> bool:
            after = apply_attributions(apply_scan(base.history, document), actors)
            changes = _find_changes(base.history, after, document)
            after = mark_outcome(after, changes)
            after = dispatch_result.apply_to(after) if dispatch_result else after
            return history_store.save_history(self._bucket, document.stack_id, after, base.etag)

        def write() -> bool:
            base = stored
            for _ in range(_MAX_ATTEMPTS):
                if attempt(base):
                    return True
                base = self._load_history(document)
            return False

        if self._try(write, problems) is False:
            log.warning("Finding history was not saved because of repeated conflicts with concurrent scans")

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


def _has_scan_failure(history: FindingHistory) -> bool:
    return any(finding.logical_id == SCAN_FAILURE_ID for finding in history.open_findings)


def _find_changes(before: FindingHistory, after: FindingHistory, document: ScanReport) -> AlertableChanges:
    return find_alertable_changes(
        before, after, deploying=bool(document.during_deployment), is_partial=document.is_partial
    )


def _add_history(document: ScanReport, history: FindingHistory) -> ScanReport:
    covered = [finding for finding in history.open_findings if document.covers(finding.logical_id)]
    if not covered:
        return document
    return document.model_copy(update={"finding_history": [finding.report_entry for finding in covered]})


def _render_html(document: ScanReport) -> bytes | None:
    scan = ReportView.from_scan_report(document)
    return FORMATS["html"]([scan]) if scan else None


def _list_scanned_findings(history: FindingHistory, changes: AlertableChanges) -> list[TrackedFinding]:
    return [finding for finding in history.open_findings if finding.key not in (changes.unscanned_keys or ())]


def _get_unchanged_since(scanned_findings: Sequence[TrackedFinding], changes: AlertableChanges) -> str | None:
    if changes.unnotified or changes.over:
        return None
    return max((finding.since for finding in scanned_findings), default=None)
