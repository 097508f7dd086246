"""Digest alerts: one per owner and run, listing the stacks with updates, most severe first."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from functools import partial
from typing import Any, Final

from driftwarden.alert.message import MAX_SUBJECT, Alert, fitting
from driftwarden.clients import own_clients
from driftwarden.delivery.topic import publish_to_owner
from driftwarden.errors import PublishError, RoleNotAssumed
from driftwarden.fleet.report import FleetReport, StackRow
from driftwarden.frozen import dataclass
from driftwarden.life import store
from driftwarden.life.waiting import Waiting, told_together, waiting
from driftwarden.model import StackId
from driftwarden.reports_bucket.bucket import ReportBucket
from driftwarden.reports_bucket.keys import fleet_key
from driftwarden.wording.excerpt import shorten
from driftwarden.wording.moments import timestamp
from driftwarden.wording.plain_json import dumps
from oversee_fleet.event import FleetEnvironment, FleetEvent
from runtime.function import redactor

_LIST_LIMITS: Final = (100, 20, 5)
"""Numbers of stacks to list, tried in order until the alert fits in an SNS message."""
_NAME: Final = 255
_AT_ONCE: Final = 16
_ATTEMPTS: Final = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class _Stack:
    row: StackRow
    found: Waiting

    @property
    def told(self) -> dict[str, Any]:
        """The JSON entry. `news` counts updated findings, and `levels` open findings by severity."""
        row, found = self.row, self.found
        counts = {"new": found.new, "changed": found.changed, "known": found.known, "over": found.over}
        return {
            "stack": _safe(row.stack),
            "region": _safe(row.region),
            "account": row.account,
            "severity": row.level.value if row.level else "good",
            "levels": {level.value: number for level, number in row.levels.items()},
            "news": {name: len(lives) for name, lives in counts.items() if lives},
        }


def tell_owners(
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
    clients = own_clients()
    owners: dict[str, list[_Stack]] = {}
    problems = []
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        # An inaccessible account is reported once, not once per stack.
        rows = [row for row in report.stacks if not row.problem.startswith(RoleNotAssumed.__name__)]
        for one in pool.map(partial(_waiting, bucket, event.started, now), rows):
            if one.found.all:
                owners.setdefault(one.row.owner, []).append(one)
        for owner, stacks in owners.items():
            digest = partial(_digest, str(event.fleet["name"]), owner, stacks, bucket.name)
            made = fitting(digest, _LIST_LIMITS)
            try:
                publish_to_owner(clients, environment.alerts_topic_arn, made, owners=environment.owner_topics)
                list(pool.map(partial(_remember, bucket, now), stacks))
            except PublishError as error:
                problems.append(str(error))
    if problems:
        raise PublishError("; ".join(problems))


def _id(row: StackRow) -> StackId:
    return StackId(account=row.account, region=row.region, name=row.stack)


def _waiting(bucket: ReportBucket, started: str, now: datetime, row: StackRow) -> _Stack:
    history = store.load(bucket, _id(row)).history
    return _Stack(row=row, found=waiting(history, started=started, now=timestamp(now)))


def _remember(bucket: ReportBucket, now: datetime, one: _Stack) -> None:
    """Mark the findings as notified, retrying if a scan updates the history concurrently."""
    stack = _id(one.row)
    for _ in range(_ATTEMPTS):
        kept = store.load(bucket, stack)
        if store.save(bucket, stack, told_together(kept.history, one.found, timestamp(now)), kept.etag):
            return


def _digest(fleet: str, owner: str, stacks: Sequence[_Stack], bucket: str, limit: int) -> Alert:
    """Build one owner's alert. `stacks` must be sorted with the most severe first."""
    told = [one.told for one in stacks[:limit]]
    page = f"s3://{bucket}/{fleet_key(fleet, 'latest.html')}"
    owner = _safe(owner)
    worst = told[0]["severity"]
    body = {
        "schemaVersion": 1,
        "kind": "digest",
        "fleet": fleet,
        "owner": owner,
        "severity": worst,
        "stacks": told,
        "stackCount": len(stacks),
        "page": page,
    }
    more = [f"  and {len(stacks) - limit:,} more"] if len(stacks) > limit else []
    lines = [f"{len(stacks):,} stacks ({owner or 'no owner'}) have updates:", *map(_line, told), *more]
    attributes = {"kind": "digest", "fleet": fleet, "severity": worst}
    subject = f"[digest] {fleet}: {len(stacks):,} stacks with updates, worst {worst}"
    return Alert(
        subject=subject[:MAX_SUBJECT],
        text="\n".join([*lines, "", f"Full fleet report: aws s3 cp {page} fleet.html"]),
        json=dumps(body).decode(),
        attributes=attributes | ({"owner": owner} if owner else {}),
    )


def _line(told: dict[str, Any]) -> str:
    words = {"new": "new", "changed": "changed", "known": "still open", "over": "resolved"}
    news = ", ".join(f"{number:,} {words[name]}" for name, number in told["news"].items())
    where = f"{told['stack']} in {told['region']} (account {told['account']})"
    return f"  - {told['severity']}: {where}: {news}"


def _safe(text: str) -> str:
    return shorten(redactor.safe_text(text), _NAME)
