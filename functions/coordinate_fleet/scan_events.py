"""Writes the scanner's events for a fleet run to S3, where the state machine reads them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial
from typing import Any

from coordinate_fleet.event import FleetEvent
from coordinate_fleet.schedule import DueScan, compute_deadline
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.fleet.inventory import build_scan_request
from driftwarden.reports.storage.keys import build_run_key, build_stack_path
from driftwarden.reports.storage.s3 import ReportBucket


def write_scan_events(bucket: ReportBucket, event: FleetEvent, groups: Sequence[Sequence[DueScan]]) -> str:
    """Write a file of scan events for each group, and return the key of their list.

    Each line of the list has the `bucket`, the file's `key` and the prefix for the `results`.
    """
    build_key = partial(build_run_key, event.name, event.run)
    deadline = compute_deadline(event)
    stacks = [build_stack_path(scan.member.stack_id) for group in groups for scan in group]
    bucket.put(build_key("requested.json"), dumps({"deadline": deadline, "stacks": stacks}))

    def write_group(number: int) -> dict[str, Any]:
        group = groups[number]
        folder = f"{group[0].member.account}/{number}"
        scans = []
        for scan in group:
            request: dict[str, Any] = build_scan_request(event.name, scan.member.stack_id)
            request["deadline"] = deadline
            if scan.services:
                request["services"] = scan.services
            scans.append(request)
        key = _put_lines(bucket, build_key(f"{folder}/stacks.jsonl"), scans)
        return {"bucket": bucket.name, "key": key, "results": build_key(f"{folder}/results")}

    return _put_lines(bucket, build_key("regions.jsonl"), map_concurrently(write_group, range(len(groups))))


def _put_lines(bucket: ReportBucket, key: str, items: Iterable[dict[str, Any]]) -> str:
    bucket.put(key, b"".join(dumps(item) + b"\n" for item in items), "application/jsonl")
    return key
