"""Digest alerts: one per owner and run, listing the stacks with updates, most severe first."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Any, Final

from coordinate_fleet.event import FleetEnvironment, FleetEvent
from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError, RoleNotAssumed
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import StackId
from driftwarden.fleet.report import FleetReport, StackRow
from driftwarden.notifications.alert.message import MAX_SUBJECT_LENGTH, Alert, fit_to_sns_limit
from driftwarden.notifications.sinks.sns import publish_to_owner
from driftwarden.reports.history import store
from driftwarden.reports.history.pending_digest import (
    PendingFindings,
    find_pending_findings,
    mark_digest_sent,
)
from driftwarden.reports.storage.keys import build_fleet_key
from driftwarden.reports.storage.s3 import ReportBucket
from runtime.function import redactor

_LIST_LIMITS: Final = (100, 20, 5)
"""Numbers of stacks to list, tried in order until the alert fits in an SNS message."""
_MAX_NAME_LENGTH: Final = 255
_MAX_WORKERS: Final = 16
_MAX_ATTEMPTS: Final = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class _DigestEntry:
    row: StackRow
    pending: PendingFindings

    @property
    def payload(self) -> dict[str, Any]:
        """The JSON entry. `news` counts updated findings, and `levels` open findings by severity."""
        row, pending = self.row, self.pending
        counts = {
            "new": pending.new,
            "changed": pending.changed,
            "known": pending.known,
            "over": pending.over,
        }
        return {
            "stack": _sanitize(row.stack),
            "region": _sanitize(row.region),
            "account": row.account,
            "severity": row.level.value if row.level else "good",
            "levels": {level.value: number for level, number in row.levels.items()},
            "news": {name: len(findings) for name, findings in counts.items() if findings},
        }


def publish_digests(
    event: FleetEvent,
    environment: FleetEnvironment,
    bucket: ReportBucket,
    report: FleetReport,
    now: datetime,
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
        rows = [row for row in report.stacks if not row.problem.startswith(RoleNotAssumed.__name__)]
        for entry in pool.map(partial(_load_entry, bucket, event.started, now), rows):
            if entry.pending.all:
                owners.setdefault(entry.row.owner, []).append(entry)
        for owner, stacks in owners.items():
            digest = partial(_build_digest, str(event.fleet["name"]), owner, stacks, bucket.name)
            alert = fit_to_sns_limit(digest, _LIST_LIMITS)
            try:
                publish_to_owner(
                    clients, environment.alerts_topic_arn, alert, owner_topic_prefix=environment.owner_topics
                )
                list(pool.map(partial(_record_notified, bucket, now), stacks))
            except PublishError as error:
                problems.append(str(error))
    if problems:
        raise PublishError("; ".join(problems))


def _get_stack_id(row: StackRow) -> StackId:
    return StackId(account=row.account, region=row.region, name=row.stack)


def _load_entry(bucket: ReportBucket, started: str, now: datetime, row: StackRow) -> _DigestEntry:
    history = store.load_history(bucket, _get_stack_id(row)).history
    return _DigestEntry(
        row=row, pending=find_pending_findings(history, started=started, now=format_timestamp(now))
    )


def _record_notified(bucket: ReportBucket, now: datetime, entry: _DigestEntry) -> None:
    """Mark the findings as notified, retrying if a scan updates the history concurrently."""
    stack = _get_stack_id(entry.row)
    for _ in range(_MAX_ATTEMPTS):
        stored = store.load_history(bucket, stack)
        if store.save_history(
            bucket, stack, mark_digest_sent(stored.history, entry.pending, format_timestamp(now)), stored.etag
        ):
            return


def _build_digest(fleet: str, owner: str, stacks: Sequence[_DigestEntry], bucket: str, limit: int) -> Alert:
    """Build one owner's alert. `stacks` must be sorted with the most severe first."""
    payloads = [entry.payload for entry in stacks[:limit]]
    page = f"s3://{bucket}/{build_fleet_key(fleet, 'latest.html')}"
    owner = _sanitize(owner)
    worst = payloads[0]["severity"]
    body = {
        "schemaVersion": 1,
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
    subject = f"[digest] {fleet}: {len(stacks):,} stacks with updates, worst {worst}"
    return Alert(
        subject=subject[:MAX_SUBJECT_LENGTH],
        text="\n".join([*lines, "", f"Full fleet report: aws s3 cp {page} fleet.html"]),
        json=dumps(body).decode(),
        attributes=attributes | ({"owner": owner} if owner else {}),
    )


def _format_entry(payload: dict[str, Any]) -> str:
    labels = {"new": "new", "changed": "changed", "known": "still open", "over": "resolved"}
    counts = ", ".join(f"{number:,} {labels[name]}" for name, number in payload["news"].items())
    location = f"{payload['stack']} in {payload['region']} (account {payload['account']})"
    return f"  - {payload['severity']}: {location}: {counts}"


def _sanitize(text: str) -> str:
    return shorten(redactor.sanitize_text(text), _MAX_NAME_LENGTH)
