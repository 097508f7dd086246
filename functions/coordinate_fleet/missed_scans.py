"""Finds the stacks that a fleet's run should have scanned, but did not."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Final

from coordinate_fleet.event import FleetEvent
from driftwarden.core.formatting.timestamps import format_timestamp, has_elapsed, parse_timestamp
from driftwarden.core.installation import get_installation, join_advice
from driftwarden.core.model import StackId
from driftwarden.fleet.inventory import FleetMember
from driftwarden.fleet.report import StackRow
from driftwarden.fleet.rows import mark_not_scanned
from driftwarden.reports.storage.keys import build_run_key, build_stack_path
from driftwarden.reports.storage.s3 import ReportBucket

_MAX_WAITING_RUNS: Final = 3


def flag_missed_scans(
    event: FleetEvent, bucket: ReportBucket, rows: Sequence[StackRow], members: Mapping[StackId, FleetMember]
) -> tuple[list[StackRow], set[StackId]]:
    """Return the rows with a problem for each missed scan, and the stacks that only wait for the next run.

    A stack that was left over counts as missed once it has waited for several runs.
    """
    stored = bucket.get(build_run_key(event.name, event.run, "requested.json"))
    now = format_timestamp(datetime.now(UTC))
    expected = set()
    if stored:
        body, _ = stored
        expected = _parse_expected_stacks(body, now)

    started = format_timestamp(parse_timestamp(event.started))
    limit = _MAX_WAITING_RUNS * timedelta(minutes=event.interval_minutes)
    flagged = []
    waiting = set()
    for row in rows:
        member = members[row.stack_id]
        problem = ""
        if row.updated_at < started and (member.is_unlisted or build_stack_path(row.stack_id) in expected):
            problem = f"The last run did not scan this stack; the result is from {row.scanned_at}."
        elif row.updated_at < member.due_since and has_elapsed(member.due_since, now, limit):
            advice = get_installation().advise("raise max_concurrency", "exclude stacks or regions")
            cause = f"No run has had time for this stack since {member.due_since}"
            problem = f"{join_advice(cause, advice)}."
        elif row.updated_at < member.due_since:
            waiting.add(row.stack_id)

        if problem:
            flagged.append(mark_not_scanned(row, problem))
        else:
            flagged.append(row)
    return flagged, waiting


def _parse_expected_stacks(body: bytes, now: str) -> set[str]:
    """Return the stacks that the run requested. After its deadline, any may have been left to the next."""
    run = json.loads(body)
    if now > run.get("deadline", ""):
        return set()
    return set(run["stacks"])
