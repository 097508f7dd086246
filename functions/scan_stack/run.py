"""Runs a scan from event to alert. A failure is reported and alerted before it is raised."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any, Final

from driftwarden.aws.clients import Clients, get_default_clients
from driftwarden.core.errors import DriftwardenError, PublishError, RoleNotAssumed
from driftwarden.core.model import SeverityLevel, StackRef, StackState
from driftwarden.findings.alert_policy import NO_REMINDERS
from driftwarden.findings.evidence import ScanInputs
from driftwarden.findings.scan_lease import LeaseAcquired, LeaseHeld, acquire_lease, release_lease
from driftwarden.fleet.owners import get_owner_from_tag
from driftwarden.notifications.publisher import MuteMode, PublishResult, ReportPublisher
from driftwarden.reports.builder import build_failure_report, build_scan_report
from driftwarden.reports.document import Notice, ScanMetadata, ScannerInfo, ScanReport
from driftwarden.reports.storage.keys import build_corrupt_prefix
from driftwarden.scan.attribution.attributor import Attributor
from driftwarden.scan.snapshots.store import SnapshotStore
from runtime.function import (
    ScannerEnvironment,
    emit_deployment_metric,
    emit_scan_metrics,
    logger,
    redactor,
    report_missing_subscriber,
)
from runtime.scan_event import ScanEvent
from scan_stack import pipeline
from scan_stack.inputs import build_inputs
from scan_stack.nested import forget_nested_stack, scan_with_nested
from scan_stack.partial import (
    MAX_POSTPONEMENTS,
    SkippedScan,
    leave_to_next_run,
    postpone,
    schedule_rescan,
)
from scan_stack.response import build_response
from scan_stack.rule_changes import announce_rule_changes, load_reminders
from scan_stack.session import create_security_hub_clients
from scan_stack.sinks import build_dispatcher

_LEASE_GRACE: Final = timedelta(seconds=5)
_PUBLISH_MARGIN: Final = timedelta(seconds=90)
"""Time reserved for finishing the requests in flight, storing the report and publishing the alert."""
_TIMEOUT_ALERT_MARGIN: Final = timedelta(seconds=20)


@dataclass(frozen=True, slots=True, kw_only=True)
class Invocation:
    """Details from the Lambda context. `function` is an ARN; `remaining` is the time until timeout."""

    request_id: str
    account: str
    function: str
    remaining: timedelta


class ScanRunner:
    """One invocation of the scanner for one stack."""

    def __init__(
        self, event: ScanEvent, invocation: Invocation, environment: ScannerEnvironment, root: str
    ) -> None:
        self._clients = clients = get_default_clients()
        self.nested: list[StackRef] = []
        self._event = event
        self._stack = stack = event.get_stack_id(invocation.account)
        self._root = replace(stack, name=root)
        self._is_event_scan = bool(event.touched)
        self._tracks_nested = not (event.fleet or event.touched) and stack == self._root
        self._mute: MuteMode = "run" if event.fleet and not event.touched else ""
        self._index_notices: list[Notice] = []
        self._rule_problems: tuple[str, ...] = ()
        self._inputs: ScanInputs | None = None
        self._invocation = invocation
        read_time = max(invocation.remaining - _PUBLISH_MARGIN, invocation.remaining / 2)
        self._read_deadline = time.monotonic() + read_time.total_seconds()
        self._environment = environment
        self._scanner = _describe_scanner(event, environment)
        self._scan = ScanMetadata(
            scan_id=invocation.request_id,
            account=stack.account,
            started=datetime.now(UTC),
            scanned_resources=event.selected_ids,
            scanner=self._scanner,
        )
        self._bucket = environment.open_bucket()
        self._snapshots = SnapshotStore(clients, self._bucket, environment.snapshot_key_arn)
        self._attributor: Attributor | None = None
        topic, owner_topic_prefix = environment.alerts_topic_arn, environment.owner_topics
        self._publisher = ReportPublisher(
            clients,
            self._bucket,
            topic,
            redactor,
            owner_topic_prefix=owner_topic_prefix,
        )

    def __call__(self) -> dict[str, Any]:
        """Scan the stack and publish the results. Raises `DriftwardenError` if either step fails."""
        logger.append_keys(account=self._stack.account, region=self._stack.region, stack=self._stack.name)
        event = self._event
        with suppress(DriftwardenError):  # The scan reports an unreadable history.
            if skipped := leave_to_next_run(event, self._bucket, self._stack, self._scan.started):
                return self._skip(skipped)
        if self._is_event_scan and not event.changes_queue:
            return self._skip(SkippedScan(reason="change events are disabled for this stack"))
        lease = self._acquire_lease()
        if isinstance(lease, LeaseHeld):
            reason = f"scan {lease.scan_id} of this stack is running; its lease expires at {lease.expires}"
            return self._skip(SkippedScan(reason=reason, retry_later=self._is_event_scan))
        if lease:
            self._publisher.unsaved, self._snapshots.unsaved = lease.unsaved, lease.unsaved.findings
        try:
            with self._alert_before_timeout():
                document = self._run_scan()
            if isinstance(document, SkippedScan):
                return self._skip(document)
            attribute = self._attributor.attribute if self._attributor and event.attribution else None
            topic = self._environment.alerts_topic_arn
            dispatcher = build_dispatcher(event, topic, self._clients, self._get_stack_clients(document))
            role_denied = (
                event.role_arn and document.error and document.error.error_class == RoleNotAssumed.__name__
            )
            # No run follows a scan that a person requested, and the edit could be undone before the next one.
            is_urgent = document.level is SeverityLevel.CRITICAL and not event.deadline
            mute: MuteMode = "account" if role_denied else "" if is_urgent else self._mute
            document = document.add_notices(self._index_notices)
            self._publisher.nested = [ref.name for ref in self.nested] if self._tracks_nested else []
            delivery = self._publisher.publish(
                document, attribute, dispatcher, mute=mute, inputs=self._inputs
            )
            if delivery.lacks_subscriber:
                emit_deployment_metric("AlertsWithoutSubscriber", self._environment.deployment)
            if delivery.destroyed and document.error:
                document = document.model_copy(update={"destroyed": True})
                self._emit_metrics(document)  # The missed-scan alarm would fire otherwise.
            if event.role_arn and (role_denied or delivery.recovered):
                self._report_account_access(event.role_arn, document)
            if role_denied and not delivery.failed:
                return self._skip(SkippedScan(reason="the account is inaccessible; an alert has been sent"))
            self._save_snapshot(document)
            schedule_rescan(event, document, delivery.deferred_ids)
        finally:
            self._release_lease(lease)
        self._track_nested_stacks(document, delivery)
        return build_response(
            document, replace(delivery, problems=(*delivery.problems, *self._rule_problems))
        )

    def _get_stack_clients(self, document: ScanReport) -> Clients | None:
        """Return clients for the stack's account, if the scan succeeded or found the state missing."""
        if document.is_state_missing:
            return create_security_hub_clients(self._event, self._clients)
        return self._attributor.clients if self._attributor else None

    def _track_nested_stacks(self, document: ScanReport, delivery: PublishResult) -> None:
        """Keep scanning a nested stack that has disappeared, until its findings are closed."""
        if self._tracks_nested:
            known = (replace(self._stack.ref, name=name) for name in delivery.nested)
            self.nested = sorted({*self.nested, *known})
        elif document.destroyed and self._stack != self._root and not delivery.problems:
            forget_nested_stack(self._bucket, self._root, self._stack.name)

    def _skip(self, skipped: SkippedScan) -> dict[str, Any]:
        """Build the response for a skipped scan, queueing the request again if it should be retried."""
        logger.info("Scan skipped: %s", skipped.reason)
        response = {
            "stack": self._stack.name,
            "region": self._stack.region,
            "skipped": redactor.sanitize_text(skipped.reason),
        }
        event = self._event
        if not (skipped.retry_later and event.changes_queue) or event.postponed >= MAX_POSTPONEMENTS:
            return response
        postpone(event, event.touched, event.changes_queue)
        return response | {"postponed": event.postponed + 1}

    def _run_scan(self) -> ScanReport | SkippedScan:
        event, scanner = self._event, self._scanner
        try:
            self._publisher.owner = None if event.owner_tag else event.owner
            if event.fleet:
                self._use_fleet_alerts(event)
            else:
                self._publisher.reminders, self._rule_problems = load_reminders(
                    self._stack, event, self._environment
                )
            scanned = pipeline.run_scan(
                event,
                redactor,
                self._snapshots,
                self._clients,
                self.nested,
                self._read_deadline,
                self._environment,
                self._save_resource_index,
            )
            if isinstance(scanned, SkippedScan):
                return scanned
            self._attributor = scanned.attributor
            scanned, problems = announce_rule_changes(scanned, self._stack, event, self._environment)
            self._rule_problems += problems
            self._inputs = build_inputs(event, scanned, self._scan.started)
            if self._attributor and not self._is_event_scan and not scanned.is_destroyed:
                self._set_owner(event, self._attributor.state)
            if event.fleet and scanner.has_gate and not scanned.allows_revert(event, self._environment):
                self._scan = replace(self._scan, scanner=scanner.model_copy(update={"has_gate": False}))
            if scanned.is_partial:
                scanned_ids = tuple(resource.logical_id for resource in scanned.report.resources)
                self._scan = replace(self._scan, scanned_resources=scanned_ids)
            document = build_scan_report(
                scanned.report, scan=self._scan, finished=datetime.now(UTC), redactor=redactor
            )
        except Exception as error:
            logger.exception("Scan failed")
            return self._build_failure_report(error)
        if not scanned.is_partial:
            self._emit_metrics(document)
        return document.model_copy(update={"destroyed": True}) if scanned.is_destroyed else document

    def _use_fleet_alerts(self, event: ScanEvent) -> None:
        # Imported lazily: the scanners of listed stacks do not need it.
        from driftwarden.notifications.bursts import admit_alert

        self._publisher.reminders = NO_REMINDERS
        self._publisher.admit = partial(admit_alert, self._bucket, event.fleet)

    def _set_owner(self, event: ScanEvent, state: StackState) -> None:
        tagged = get_owner_from_tag(state, event.owner_tag) if event.owner_tag else ""
        self._publisher.owner = tagged or event.owner or ""

    def _report_account_access(self, role_arn: str, document: ScanReport) -> None:
        # Imported lazily: role failures are rare.
        from driftwarden.notifications.account_access import AccountAccessTracker

        topic = self._environment.alerts_topic_arn
        tracker = AccountAccessTracker(
            clients=self._clients,
            bucket=self._bucket,
            topic_arn=topic,
            role_arn=role_arn,
            corrupt_prefix=build_corrupt_prefix(self._stack),
        )
        with report_missing_subscriber(self._environment.deployment):
            if document.error:
                tracker.report_inaccessible(document.error.message, datetime.now(UTC))
            else:
                tracker.report_accessible()
        if document.error:
            self._emit_metrics(document)

    def _emit_metrics(self, document: ScanReport) -> None:
        seconds = (datetime.now(UTC) - self._scan.started).total_seconds()
        emit_scan_metrics(document, seconds, self._environment.metrics)

    def _save_snapshot(self, document: ScanReport) -> None:
        """Save only outside a deployment, when live values are a reliable baseline."""
        if document.error or document.during_deployment or document.destroyed:
            return
        try:
            self._snapshots.save(is_partial=document.is_partial)
        except PublishError as error:
            # The next scan repeats the write.
            logger.warning("%s", error)

    def _save_resource_index(self, state: StackState) -> None:
        """Save the index first, so that an edit is either read by this scan or matched to its event."""
        if self._event.changes_queue is None or self._is_event_scan:
            return
        # Imported lazily: most stacks are only scanned on a schedule.
        from driftwarden.scan.change_events.resource_index import build_resource_index, save_resource_index

        index = build_resource_index(state, account=self._scan.account, scanner=self._invocation.function)
        try:
            self._index_notices += save_resource_index(self._bucket, index)
        except PublishError as error:
            logger.warning("%s", error)

    def _build_failure_report(self, error: Exception) -> ScanReport:
        return build_failure_report(
            self._stack.ref, error, scan=self._scan, finished=datetime.now(UTC), redactor=redactor
        )

    @contextmanager
    def _alert_before_timeout(self) -> Iterator[None]:
        """Publish a failure alert shortly before Lambda terminates the function."""
        margin = min(_TIMEOUT_ALERT_MARGIN, self._invocation.remaining / 4)
        timer = threading.Timer((self._invocation.remaining - margin).total_seconds(), self._publish_timeout)
        timer.daemon = True
        timer.start()
        try:
            yield
        finally:
            timer.cancel()

    def _publish_timeout(self) -> None:
        logger.error("Scan is about to time out")
        error = TimeoutError(
            "The scan did not finish before the Lambda timeout. Look for throttling or network errors in "
            "the function's log."
        )
        self._publisher.publish(self._build_failure_report(error), mute=self._mute)

    def _acquire_lease(self) -> LeaseAcquired | LeaseHeld | None:
        """Return None if S3 fails, because a duplicate scan is better than no scan."""
        now = datetime.now(UTC)
        try:
            return acquire_lease(
                self._bucket,
                self._stack,
                scan_id=self._scan.scan_id,
                now=now,
                expires=now + self._invocation.remaining + _LEASE_GRACE,
                is_partial=self._is_event_scan,
            )
        except PublishError as error:
            logger.warning("Could not acquire the scan lease: %s", error)
            return None

    def _release_lease(self, lease: LeaseAcquired | None) -> None:
        if lease is None:
            return
        try:
            release_lease(self._bucket, self._stack, lease, self._publisher.unsaved)
        except PublishError as error:
            logger.warning("%s", error)


def _describe_scanner(event: ScanEvent, environment: ScannerEnvironment) -> ScannerInfo:
    """Return the details that the commands in alerts and reports need."""
    region, account = environment.alerts_topic_arn.split(":")[3:5]
    return ScannerInfo(
        deployment=environment.deployment,
        account=account,
        region=region,
        has_gate=event.has_gate and event.source in event.revert_sources,
        ignores_undeclared=event.undeclared == "ignore",
        interval_minutes=max(event.scan_interval_minutes, 24 * 60 if event.has_events else 0),
    )


def run(event: ScanEvent, invocation: Invocation, environment: ScannerEnvironment) -> dict[str, Any]:
    """Scan the stack of a parsed event, and the stacks that are nested in a listed one."""
    deadline = datetime.now(UTC) + invocation.remaining

    def scan(target: StackRef, nested: list[StackRef]) -> dict[str, Any]:
        update = {} if target == event.ref else {"stack": target.name, "allow_destroyed": True}
        timed = replace(invocation, remaining=deadline - datetime.now(UTC))
        runner = ScanRunner(
            event.model_copy(update=update), timed, environment, event.scan_target or event.stack
        )
        try:
            return runner()
        finally:
            nested.extend(runner.nested)

    return scan_with_nested(event.ref, scan, event.excluded_nested_stacks)
