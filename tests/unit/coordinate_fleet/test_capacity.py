"""One row for each limit that can keep a run from reaching a stack."""

from collections.abc import Mapping, Sequence
from datetime import timedelta

import pytest

from coordinate_fleet.capacity import describe_limits
from coordinate_fleet.event import FleetEvent
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.stacks import SourceKind
from driftwarden.fleet.discovery.inventory import FleetMember
from driftwarden.fleet.settings import ScannerSettings
from tests.support.clock import START
from tests.support.tables import table

TIME = "one at a time, for up to 45 minutes. To scan more, move some of these stacks to a second fleet"
WAITING = None

Run = Mapping[str, Sequence[int | None]]
"""The minute of the run in which each due stack was scanned, by `ACCOUNT/REGION`."""


def describe(run: Run, max_concurrency: int, interval: int = 75) -> str:
    """Return the limit of the run's last region."""
    members = []
    updated_at = {}
    for place, minutes in run.items():
        account, region = place.split("/")
        for number, minute in enumerate(minutes):
            member = FleetMember(
                account=account,
                region=region,
                stack=f"Shop{number}",
                source=SourceKind.CLOUDFORMATION,
                role_arn="role",
                state_prefix="cdkd",
                due_since=START,
            )
            members.append(member)
            if minute is not WAITING:
                updated_at[member.stack_id] = format_timestamp(START + timedelta(minutes=minute))
    event = FleetEvent(
        step="summarize",
        run="run",
        started=START.isoformat(),
        fleet={},
        settings=ScannerSettings(scan_interval_minutes=interval),
    ).model_copy(update={"max_concurrency": max_concurrency})
    return describe_limits(event, members, updated_at)[members[-1].account, members[-1].region]


@table(
    "run, max_concurrency",
    {
        "the only region": ({"a/x": [1, 44, WAITING]}, 1),
        "each region has a scan of its own": ({"a/x": [44], "a/y": [1, 44, WAITING]}, 2),
        "its first scan is slow": ({"a/x": [44], "b/x": [44, WAITING]}, 2),
        "it takes turns with a small region": ({"a/x": [1], "a/y": [2, 20, 44, WAITING]}, 1),
        "it starts after a small account": ({"a/x": [1], "b/x": [2, 44, WAITING]}, 1),
        "it starts late, but a whole run is too short too": ({"a/x": [20], "b/x": [24, 44, WAITING]}, 1),
        "the setting is at its maximum": ({f"{number}/x": [WAITING] for number in range(1001)}, 1000),
    },
)
def test_full_region_is_not_told_to_raise_the_concurrency(run: Run, max_concurrency: int) -> None:
    limit = describe(run, max_concurrency)
    assert (TIME in limit, "max_concurrency" in limit) == (True, False)


@table(
    "run, max_concurrency, needed",
    {
        "it never starts": ({"a/x": [44], "b/x": [WAITING]}, 1, 2),
        "it starts late": ({"a/x": [30], "b/x": [30], "c/x": [31, 44, WAITING]}, 2, 3),
        "it takes turns with a large region": ({"a/x": [1, 30], "a/y": [15, 44, WAITING]}, 1, 2),
        # Each of two accounts gets half of the concurrent scans.
        "its account has used its share": ({"a/x": [1], "b/x": [1, 30], "b/y": [15, 44, WAITING]}, 3, 4),
    },
)
def test_waiting_region_is_told_a_concurrency_that_ends_the_wait(
    run: Run, max_concurrency: int, needed: int
) -> None:
    assert f"raise max_concurrency to {needed} in" in describe(run, max_concurrency)
    assert "max_concurrency" not in describe(run, needed)


def test_advised_concurrency_does_not_use_up_the_lambda_quota() -> None:
    run: Run = {f"{number}/x": [44] if number < 450 else [WAITING] for number in range(600)}
    assert "raise max_concurrency to 40 in" in describe(run, 20)


def test_time_limit_follows_the_schedule() -> None:
    assert "for up to 240 minutes" in describe({"a/x": [1, WAITING]}, 20, interval=24 * 60)


def test_limit_of_an_account_is_named_if_its_share_was_scanned(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("coordinate_fleet.schedule.MAX_SCANS_PER_ACCOUNT", 2)
    assert "at most 2 stacks of one account" in describe({"a/x": [1, 2, WAITING]}, 20)
    assert TIME in describe({"a/x": [44, WAITING, WAITING]}, 20)
