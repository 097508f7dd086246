"""Finds the limit that keeps a fleet's runs from reaching a stack, and says how to lift it.

`schedule.py` sets three limits: the number of concurrent scans, the time in which the stacks of one account
and region are scanned one after another, and the number of scans in one account. `max_concurrency` changes
only the first. Each fleet has all three for itself, so a second fleet lifts any of them.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from datetime import timedelta
from typing import Final

from coordinate_fleet import schedule
from coordinate_fleet.event import FleetEvent
from coordinate_fleet.schedule import DueScan, compute_run_time, count_shares, group_scans
from driftwarden.core.deployment_settings import advise_change
from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.core.stacks import StackId
from driftwarden.fleet.discovery.inventory import FleetMember
from driftwarden.fleet.settings import MAX_CONCURRENCY

_GUIDE: Final = '(see "A fleet has no time for a stack" in the guide "Troubleshooting")'
_SPLIT_ADVICE: Final = (
    f"To scan more, {advise_change('move some of these stacks to a second fleet')} {_GUIDE}."
)
_NOTABLE_LOSS: Final = 1 / 3
"""If a region loses less of a run's time to other regions, more concurrency would gain it little."""


def describe_limits(
    event: FleetEvent, members: Collection[FleetMember], updated_at: Mapping[StackId, str]
) -> dict[tuple[str, str], str]:
    """Return the limit and its remedy for each (account, region) of the fleet, in case a stack there waits.

    Args:
        event: The run that has just ended.
        members: All stacks of the fleet. Those that the run needed to scan have a `due_since`.
        updated_at: When each stack's last scan ended, as a timestamp.
    """
    regions = {(member.account, member.region) for member in members}
    account_limit = f"A run scans at most {schedule.MAX_SCANS_PER_ACCOUNT:,} stacks of one account."
    limits = dict.fromkeys(regions, f"{account_limit} {_SPLIT_ADVICE}")

    region_counts = Counter(account for account, _ in regions)
    shares = count_shares(len(region_counts))
    all_at_once = max(len(regions), shares * max(region_counts.values(), default=0))
    # Scanning hundreds of regions at once is seldom needed, and could use up the account's Lambda quota.
    advised = min(all_at_once, 2 * max(event.max_concurrency, shares), MAX_CONCURRENCY)
    concurrency_limit = (
        "The stack's region had to wait while other regions were scanned. "
        "To scan more regions at the same time, "
        f"{advise_change(f'raise max_concurrency to {advised}')} {_GUIDE}."
    )
    time_limit = (
        "A run scans the stacks of one account and region one at a time, for up to "
        f"{compute_run_time(event) // timedelta(minutes=1)} minutes. {_SPLIT_ADVICE}"
    )

    started = format_timestamp(parse_timestamp(event.started))
    due = [DueScan(member) for member in members if member.due_since]
    for position, group in enumerate(group_scans(event, due, len(region_counts))):
        times = [(scan.member, updated_at.get(scan.member.stack_id, "")) for scan in group]
        finished = [(member.region, time) for member, time in times if time >= started]
        unfinished = {(member.account, member.region) for member, time in times if time < started}
        for account, region in unfinished:
            count = sum(member.region == region for member, _ in times)
            can_help = event.max_concurrency < MAX_CONCURRENCY and _fits_in_a_run(event, count, finished)
            if can_help and _has_waited(event, position, region, finished):
                limits[account, region] = concurrency_limit
            else:
                limits[account, region] = time_limit
    return limits


def _fits_in_a_run(event: FleetEvent, count: int, finished: Sequence[tuple[str, str]]) -> bool:
    """Return whether a whole run has time for `count` scans, at the pace of the `finished` scans."""
    ends = sorted(parse_timestamp(time) for _, time in finished)
    if len(ends) <= 1:
        return True  # The pace is unknown. The next alert can judge it, once the region no longer waits.
    return (ends[-1] - ends[0]) / (len(ends) - 1) * count <= compute_run_time(event)


def _has_waited(event: FleetEvent, position: int, region: str, finished: Sequence[tuple[str, str]]) -> bool:
    """Return whether a region lost much of the run to other regions, in its group or in earlier groups.

    `finished` has the region and the end of each scan that the group at this `position` completed.
    """
    others = [name for name, _ in finished if name != region]
    if len(others) > _NOTABLE_LOSS * len(finished):
        return True
    if position < event.max_concurrency:
        return False  # The group started at once.
    late = format_timestamp(parse_timestamp(event.started) + _NOTABLE_LOSS * compute_run_time(event))
    return all(time > late for _, time in finished)
