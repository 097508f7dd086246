"""Digest alerts: one per owner and run, listing the stacks with updates, most severe first."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final

from coordinate_fleet.event import FleetEnvironment, FleetEvent
from driftwarden.aws.clients import get_default_clients
from driftwarden.core.advice import format_cli_command
from driftwarden.core.errors import PublishError, RoleNotAssumed
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten, shorten_middle
from driftwarden.core.model import SeverityLevel
from driftwarden.fleet.report import FleetReport, StackRow
from driftwarden.notifications.alert.message import (
    Alert,
    AlertContext,
    build_alert,
    fit_to_sns_limit,
    format_subject,
)
from driftwarden.notifications.sinks.sns import publish_to_owner
from driftwarden.reports.history.alert_policy import (
    AlertableChanges,
    ReminderIntervals,
    find_alertable_changes,
    mark_sending,
    mark_sent,
)
from driftwarden.reports.history.model import TrackedFinding
from driftwarden.reports.history.store import VersionedHistory, load_history, update_history
from driftwarden.reports.storage.keys import build_fleet_key, build_report_key
from driftwarden.reports.storage.latest import load_latest_report
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.version import __version__
from runtime.function import logger, redactor, report_missing_subscriber

_LIST_LIMITS: Final = (100, 20, 5)
"""Numbers of stacks to list, tried in order until the alert fits in an SNS message."""
_MAX_NAME_LENGTH: Final = 255
_MAX_WORKERS: Final = 16
_MAX_DETAILS: Final = 2
_MAX_STACKS_IN_TEXT: Final = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class _DigestEntry:
    row: StackRow
    pending: AlertableChanges
    stored: VersionedHistory

    @property
    def level(self) -> SeverityLevel | None:
        """The highest severity of what the entry is about. A failed or incomplete scan counts as high."""
        pending = self.pending
        levels = {
            *(f.level for f in (*pending.listed, *pending.accepted)),
            *(n.severity for n in pending.notices),
        }
        return next((level for level in SeverityLevel if level in levels), None)

    @property
    def payload(self) -> dict[str, Any]:
        """The JSON entry. `updates` counts updated findings, and `levels` open findings by severity."""
        row, pending = self.row, self.pending
        counts = {
            "new": pending.new,
            "changed": (*pending.changed, *pending.raised),
            "reminders": pending.reminders,
            "accepted": pending.accepted,
            "closed": pending.ended,
            "flapping": pending.flapping,
            "notices": pending.other_notices,
        }
        return {
            "stack": _sanitize(row.stack),
            "source": row.source.value,
            "region": _sanitize(row.region),
            "account": row.account,
            "severity": self.level.value if self.level else "good",
            "levels": {level.value: number for level, number in row.levels.items()},
            "updates": {name: len(findings) for name, findings in counts.items() if findings},
            "suppressed": Counter(finding.level.value for finding in pending.suppressed),
            "findings": [self._describe(f) for f in (*pending.listed, *pending.accepted)[:_MAX_DETAILS]],
            "endReasons": Counter(_sanitize(finding.end_reason) for finding in pending.ended),
            "notices": [_sanitize(notice.message) for notice in pending.other_notices[:_MAX_DETAILS]],
        }

    def _describe(self, finding: TrackedFinding) -> str:
        """Format a finding on one line. The history has no values, so it names the path."""
        if not finding.type:
            return _sanitize(self.row.problem) or "Not everything was compared."
        name = _sanitize(f"{finding.construct_path or finding.logical_id} {finding.path or 'deleted'}")
        note = finding.end_reason or (f"by {finding.who.person} at {finding.who.time}" if finding.who else "")
        text = f"{finding.level.upper()} {name} ({self.stored.history.get_id(finding)})"
        return f"{text}, {shorten_middle(note, 2 * _MAX_NAME_LENGTH)}" if note else text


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
            digest = partial(
                _build_digest, str(event.fleet["name"]), owner, stacks, bucket, environment.deployment
            )
            alert = fit_to_sns_limit(digest, _LIST_LIMITS)
            if len(stacks) == 1:
                alert = _use_stack_text(alert, stacks[0], bucket)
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


def _build_digest(
    fleet: str, owner: str, stacks: Sequence[_DigestEntry], bucket: ReportBucket, deployment: str, limit: int
) -> Alert:
    """Build one owner's alert. `stacks` must be sorted with the most severe first."""
    payloads = [entry.payload for entry in stacks[:limit]]
    page = bucket.get_location(build_fleet_key(fleet, "latest.html"))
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
        "page": page.uri,
    }
    shown = payloads[:_MAX_STACKS_IN_TEXT]
    lines = [
        *map(_format_entry, shown),
        *([f"... and {len(stacks) - len(shown):,} more stacks."] if stacks[len(shown) :] else []),
        "",
        f"Open findings: {format_cli_command(deployment, 'status')}",
        "To revert or accept one, pass its id to `driftwarden explain`.",
        f"Report: {page.console_url}",
    ]
    attributes = {"kind": "digest", "fleet": fleet, "severity": worst}
    return Alert(
        subject=format_subject(worst, "digest", fleet, f"{len(stacks):,} stacks with updates"),
        text="\n".join(lines),
        json=dumps(body).decode(),
        attributes=attributes | ({"owner": owner} if owner else {}),
    )


def _use_stack_text(digest: Alert, entry: _DigestEntry, bucket: ReportBucket) -> Alert:
    """Give a digest of one stack the subject and text of that stack's own alert, if its report is current."""
    with suppress(PublishError):
        report = load_latest_report(bucket, entry.row.stack_id)
        if report and (report.scan_id, report.tool.version) == (entry.stored.history.scan_id, __version__):
            location = bucket.get_location(
                build_report_key(report.stack_id, report.finished_at, report.scan_id)
            )
            alert = build_alert(report, AlertContext(changes=entry.pending, location=location))
            return replace(digest, subject=alert.subject, text=alert.text)
    return digest


def _format_entry(payload: dict[str, Any]) -> str:
    labels = {"reminders": "still open", "closed": "ended", "notices": "to review"}
    counts = [f"{number:,} {labels.get(name, name)}" for name, number in payload["updates"].items()]
    if suppressed := payload["suppressed"].total():
        counts.append(f"{suppressed:,} suppressed in all")
    location = f"{payload['stack']}, {payload['region']}, account {payload['account']}"
    reasons = (f"{number:,} ended: {reason}" for reason, number in payload["endReasons"].items())
    return "\n  ".join(
        (f"{location}: {', '.join(counts)}", *payload["findings"], *payload["notices"], *reasons)
    )


def _sanitize(text: str) -> str:
    return shorten(redactor.sanitize_text(text), _MAX_NAME_LENGTH)
