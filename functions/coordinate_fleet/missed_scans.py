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
    now = format_timestamp(datetime.now(UTC))
    started = format_timestamp(parse_timestamp(event.started))
    max_wait = _MAX_WAITING_RUNS * timedelta(minutes=event.interval_minutes)
    expected = _load_expected_stacks(event, bucket, now)

    checked_rows = []
    waiting = set()
    for row in rows:
        member = members[row.stack_id]
        # `updated_at` is the end of the last scan, full or partial.
        was_scanned_in_run = row.updated_at >= started
        is_still_due = row.updated_at < member.due_since
        # The run also missed a stack whose account, bucket or region it could not list.
        was_expected = member.is_unlisted or build_stack_path(row.stack_id) in expected

        if was_expected and not was_scanned_in_run:
            problem = f"The last run did not scan this stack; the result is from {row.scanned_at}."
            checked_rows.append(mark_not_scanned(row, problem))
        elif is_still_due and has_elapsed(member.due_since, now, max_wait):
            checked_rows.append(mark_not_scanned(row, _describe_long_wait(member)))
        else:
            checked_rows.append(row)
            if is_still_due:
                waiting.add(row.stack_id)
    return checked_rows, waiting


def _load_expected_stacks(event: FleetEvent, bucket: ReportBucket, now: str) -> set[str]:
    """Return the stacks that the run requested. After its deadline, any may have been left to the next."""
    stored = bucket.get(build_run_key(event.name, event.run, "requested.json"))
    if not stored:
        return set()

    body, _ = stored
    run = json.loads(body)
    deadline = run.get("deadline")
    if not deadline or now > deadline:
        return set()
    return set(run["stacks"])


def _describe_long_wait(member: FleetMember) -> str:
    cause = f"No run has had time for this stack since {member.due_since}"
    advice = get_installation().advise("raise max_concurrency", "exclude stacks or regions")
    return f"{join_advice(cause, advice)}."
