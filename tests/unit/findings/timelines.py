"""Helpers for testing finding history over a sequence of scans."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import NotComparedCause, Outcome, StateOrigin
from driftwarden.findings.alert_policy import (
    AlertableChanges,
    find_alertable_changes,
    mark_sending,
    mark_sent,
    track_deferral,
)
from driftwarden.findings.evidence import ScanEvidence
from driftwarden.findings.lifecycle import apply_scan
from driftwarden.findings.history import FindingHistory
from driftwarden.reports.document import ScanReport
from tests.support.alerts import assume_ends
from tests.support.report_builders import ScannedResource, make_resource

Factory = Callable[..., Any]
START = datetime(2026, 3, 1, tzinfo=UTC)
HOUR = timedelta(hours=1)


@dataclass
class ScanTimeline:
    """Applies successive scans to one stack's finding history."""

    document: Factory
    history: FindingHistory
    now: datetime = START

    def scan(
        self,
        *findings: ScannedResource,
        after: timedelta = HOUR,
        alert_fails: bool = False,
        scope: tuple[str, ...] = (),
        **more: Any,
    ) -> AlertableChanges:
        """Apply a scan, limited to `scope` if given, and return its alertable changes."""
        self.now += after
        etag = more.pop("etag", "e1")
        origin = StateOrigin(bucket="state", key="k", etag=etag)
        document: ScanReport = self.document(*findings, finished=self.now, origin=origin, **more)
        if scope:
            document = document.model_copy(update={"scanned_resources": list(scope)})
        return self.apply(document, alert_fails=alert_fails)

    def apply(self, document: ScanReport, *, alert_fails: bool = False) -> AlertableChanges:
        evidence, now = ScanEvidence(document, assume_ends(document, self.history)), document.finished_at
        history = apply_scan(self.history, evidence)
        changes = find_alertable_changes(
            history, now, deploying=bool(document.during_deployment), is_in_scope=evidence.is_in_scope
        )
        history = track_deferral(history, changes, is_partial=document.is_partial)
        if changes.is_alert_due:
            history = mark_sending(history, changes, "scan")
            history = history if alert_fails else mark_sent(history, changes, "scan", now)
        self.history = FindingHistory.parse(history.to_json_bytes())
        return changes

    @property
    def states(self) -> dict[str, str]:
        return {
            f"{finding.logical_id}.{finding.path}": finding.state.value for finding in self.history.findings
        }


def make_drifted(
    name: str = "Queue", aws: Any = 60, path: str = "VisibilityTimeout", **more: Any
) -> ScannedResource:
    kind = more.pop("kind", "AWS::SQS::Queue")
    change = Difference(path=parse_path(path), expected=30, live=aws)
    return make_resource(
        logical_id=name, resource_type=kind, outcome=Outcome.DRIFTED, changes=(change,), **more
    )


def make_critical(aws: Any = "NONE") -> ScannedResource:
    return make_drifted("Url", aws, "AuthType", kind="AWS::Lambda::Url")


def make_clean(name: str = "Queue", **more: Any) -> ScannedResource:
    return make_resource(logical_id=name, resource_type="AWS::SQS::Queue", outcome=Outcome.CLEAN, **more)


def make_unread(
    name: str = "Queue", cause: NotComparedCause = NotComparedCause.READ_FAILED, **more: Any
) -> ScannedResource:
    return make_resource(
        logical_id=name, resource_type="AWS::SQS::Queue", outcome=Outcome.NOT_COMPARED, cause=cause, **more
    )


def get_logical_ids(findings: Any) -> list[str]:
    return [finding.logical_id for finding in findings]
