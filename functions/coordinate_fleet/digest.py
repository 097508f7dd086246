"""Digest alerts: one per owner and run, listing the stacks with updates, most severe first."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final

from coordinate_fleet.event import FleetEnvironment, FleetEvent
from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError, RoleNotAssumed
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import SeverityLevel
from driftwarden.fleet.report import FleetReport, StackRow
from driftwarden.notifications.alert.message import MAX_SUBJECT_LENGTH, Alert, fit_to_sns_limit
from driftwarden.notifications.sinks.sns import publish_to_owner
from driftwarden.reports.history.alert_policy import (
    AlertableChanges,
    ReminderIntervals,
    find_alertable_changes,
    mark_sending,
    mark_sent,
)
from driftwarden.reports.history.store import VersionedHistory, load_history, update_history
from driftwarden.reports.storage.keys import build_fleet_key
from driftwarden.reports.storage.s3 import ReportBucket
from runtime.function import logger, redactor, report_missing_subscriber

_LIST_LIMITS: Final = (100, 20, 5)
"""Numbers of stacks to list, tried in order until the alert fits in an SNS message."""
_MAX_NAME_LENGTH: Final = 255
_MAX_WORKERS: Final = 16
_MAX_NOTICES: Final = 5


@dataclass(frozen=True, slots=True, kw_only=True)
class _DigestEntry:
    row: StackRow
    pending: AlertableChanges
    stored: VersionedHistory

    @property
    def level(self) -> SeverityLevel | None:
        """The highest severity of the open findings and notices."""
        levels = {self.row.level, *(notice.severity for notice in self.pending.notices)}
        return next((level for level in SeverityLevel if level in levels), None)

    @property
    def payload(self) -> dict[str, Any]:
        """The JSON entry. `updates` counts updated findings, and `levels` open findings by severity."""
        row, pending = self.row, self.pending
        counts = {
            "new": pending.new,
            "changed": (*pending.changed, *pending.raised),
            "reminders": pending.reminders,
            "closed": pending.closed,
            "flapping": pending.flapping,
            "notices": pending.notices,
        }
        return {
            "stack": _sanitize(row.stack),
            "source": row.source.value,
            "region": _sanitize(row.region),
            "account": row.account,
            "severity": self.level.value if self.level else "good",
            "levels": {level.value: number for level, number in row.levels.items()},
            "updates": {name: len(findings) for name, findings in counts.items() if findings},
            "endReasons": Counter(_sanitize(finding.end_reason) for finding in pending.closed),
            "notices": [_sanitize(notice.message) for notice in pending.notices[:_MAX_NOTICES]],
        }


def publish_digests(
    event: FleetEvent, environment: FleetEnvironment, bucket: ReportBucket, report: FleetReport
) -> None:
    """Publish a digest to each owner with alertable changes. A retry skips owners already notified.

    Raises:
        PublishError: At least one digest could not be published.
    """
    clients = get_default_clients()
    owners: dict[str, list[_DigestEntry]] = {}
    problems = []
    with ThreadPoolExecutor(_MAX_WORKERS) as pool:
        # An inaccessible account is reported once, not once per stack.
        rows = [
            row
            for row in report.stacks
            if row.alert_due and not row.problem.startswith(RoleNotAssumed.__name__)
        ]
        entries = pool.map(partial(_load_entry, bucket, event.run, environment.reminders), rows)
        for entry in sorted(entries, key=lambda e: e.level.rank if e.level else len(SeverityLevel)):
            if entry.pending.is_alert_due:
                owners.setdefault(entry.row.owner, []).append(entry)
        for owner, stacks in owners.items():
            digest = partial(_build_digest, str(event.fleet["name"]), owner, stacks, bucket.name)
            alert = fit_to_sns_limit(digest, _LIST_LIMITS)
            try:
                with report_missing_subscriber(environment.deployment):
                    publish_to_owner(
                        clients,
                        environment.alerts_topic_arn,
                        alert,
                        owner_topic_prefix=environment.owner_topics,
                    )
                    list(pool.map(partial(_record_sent, bucket, event.run), stacks))
            except PublishError as error:
                problems.append(str(error))
    if problems:
        raise PublishError("; ".join(problems))


def _load_entry(bucket: ReportBucket, run: str, reminders: ReminderIntervals, row: StackRow) -> _DigestEntry:
    """Find what is due as of the stack's last scan, and record that it is about to be alerted."""
    stack = row.stack_id
    stored = load_history(bucket, stack)
    history = stored.history
    if not history.updated_at:
        return _DigestEntry(row=row, pending=AlertableChanges(), stored=stored)
    pending = find_alertable_changes(
        history,
        history.updated_at,
        reminders=reminders,
        deploying=history.deferred_since is not None,
        is_in_scope=lambda finding: finding.is_open or not row.problem,
    )
    if pending.is_alert_due:
        try:
            stored = update_history(bucket, stack, stored, lambda latest: mark_sending(latest, pending, run))
        except PublishError as error:
            logger.warning("%s", error)
            # The stored history still has these findings as alerted, so a recurrence would not alert.
            pending = replace(pending, closed=())
    return _DigestEntry(row=row, pending=pending, stored=stored)


def _record_sent(bucket: ReportBucket, run: str, entry: _DigestEntry) -> None:
    now = entry.stored.history.updated_at
    update_history(
        bucket,
        entry.row.stack_id,
        entry.stored,
        lambda latest: mark_sent(latest, entry.pending, run, now),
    )


def _build_digest(fleet: str, owner: str, stacks: Sequence[_DigestEntry], bucket: str, limit: int) -> Alert:
    """Build one owner's alert. `stacks` must be sorted with the most severe first."""
    payloads = [entry.payload for entry in stacks[:limit]]
    page = f"s3://{bucket}/{build_fleet_key(fleet, 'latest.html')}"
    owner = _sanitize(owner)
    worst = payloads[0]["severity"]
    body = {
        "schemaVersion": 2,
        "kind": "digest",
        "fleet": fleet,
        "owner": owner,
        "severity": worst,
        "stacks": payloads,
        "stackCount": len(stacks),
        "page": page,
    }
    more = [f"  and {len(stacks) - limit:,} more"] if len(stacks) > limit else []
    lines = [
        f"{len(stacks):,} stacks ({owner or 'no owner'}) have updates:",
        *map(_format_entry, payloads),
        *more,
    ]
    attributes = {"kind": "digest", "fleet": fleet, "severity": worst}
    subject = f"{worst.upper()} [digest] {fleet}: {len(stacks):,} stacks with updates"
    return Alert(
        subject=subject[:MAX_SUBJECT_LENGTH],
        text="\n".join([*lines, "", f"Full fleet report: aws s3 cp {page} fleet.html"]),
        json=dumps(body).decode(),
        attributes=attributes | ({"owner": owner} if owner else {}),
    )


def _format_entry(payload: dict[str, Any]) -> str:
    labels = {
        "reminders": "still open",
        "closed": "resolved",
        "flapping": "flapping (changes are suppressed)",
    }
    counts = ", ".join(f"{number:,} {labels.get(name, name)}" for name, number in payload["updates"].items())
    location = f"{payload['stack']} in {payload['region']} (account {payload['account']})"
    reasons = (f"{number:,} ended: {reason}" for reason, number in payload["endReasons"].items())
    return "\n      ".join(
        (f"  - {payload['severity']}: {location}: {counts}", *reasons, *payload["notices"])
    )


def _sanitize(text: str) -> str:
    return shorten(redactor.sanitize_text(text), _MAX_NAME_LENGTH)
