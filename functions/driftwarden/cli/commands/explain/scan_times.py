"""The lines of `explain STACK` that say when the stack was scanned, and when it will be scanned again."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta

from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.timestamps import format_age, format_timestamp, parse_timestamp
from driftwarden.findings.history import FindingHistory
from driftwarden.fleet.deployment import FleetScanTarget, ScanTarget
from driftwarden.fleet.settings import ScannerSettings
from driftwarden.fleet.watched import WatchedStacks


def describe_last_scan(history: FindingHistory) -> Iterator[StyledLine]:
    """Yield the time of the last full scan, or why it failed, and that of any later partial scan."""
    last = history.last_scan
    now = format_timestamp(datetime.now(UTC))
    if last and last.problem:  # A failed scan also sets `scanned_at`.
        time = ""
        if history.scanned_at == history.updated_at:
            time = f" at {history.scanned_at}"
        yield StyledLine(f"The last scan failed{time}. {last.problem}", "bad")
        return
    if history.scanned_at:
        counts = ""
        if last and last.resources:
            counts = f" {last.checked:,} of {last.resources:,} resource(s) were compared fully."
        yield StyledLine(
            f"Last full scan: {history.scanned_at} ({format_age(history.scanned_at, now)} ago).{counts}"
        )
    else:
        yield StyledLine("It has not been scanned fully yet, so nothing is known about drift.", "warn")
    if history.updated_at > history.scanned_at:
        yield StyledLine(f"Last scan of changed resources: {history.updated_at}.")


def describe_next_scan(watched: WatchedStacks, target: ScanTarget, history: FindingHistory) -> StyledLine:
    """Say when the stack's scanner or fleet is due, or that it is overdue."""
    label = "Next scan"
    if history.last_scan and history.last_scan.problem:
        since = history.updated_at
    else:
        since = history.scanned_at
    note = ""

    inventory = None
    if isinstance(target, FleetScanTarget):
        inventory = watched.inventories[target.name]
    if inventory:
        label = "Next run"
        since = inventory.listed_at
        if ScannerSettings(scan_interval_minutes=target.interval_minutes).is_frequent:
            note = " It scans what was deployed or written to, and everything once a day."

    if not since:
        return StyledLine(f"{label}: within {target.interval_minutes:,} minutes.{note}")
    due = parse_timestamp(since) + timedelta(minutes=target.interval_minutes)
    if due < datetime.now(UTC):
        doctor = watched.format_command("doctor")
        return StyledLine(f"{label}: overdue since {format_timestamp(due)}. Run `{doctor}`.", "warn")
    return StyledLine(f"{label}: by {format_timestamp(due)}.{note}")
