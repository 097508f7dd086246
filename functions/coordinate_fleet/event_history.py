"""Reads CloudTrail event history to mark the services that had a write since the fleet's last run."""

from __future__ import annotations

import time
from collections.abc import Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from coordinate_fleet.clients import create_discovery_clients
from coordinate_fleet.event import FleetEvent
from coordinate_fleet.problems import redact_message
from driftwarden.aws.clients import get_default_clients
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.formatting.timestamps import Window
from driftwarden.fleet.inventory import StackInventory, interleave
from driftwarden.fleet.listing import StackListing
from driftwarden.fleet.marks import read_marks
from driftwarden.fleet.sources import FleetDefinition, StateSource
from driftwarden.scan.cloudtrail.event_history import EventHistory, Record
from driftwarden.scan.cloudtrail.event_sources import get_event_region
from driftwarden.scan.cloudtrail.marks import RegionMarks
from driftwarden.unmanaged.creations import join_windows, list_creations

_MAX_HISTORY_READERS: Final = 128
"""They mostly wait for the quota of their own account and region."""


class _Location(NamedTuple):
    account: str
    region: str


def read_event_history(
    event: FleetEvent, listings: Mapping[StateSource, StackListing], previous: StackInventory, deadline: float
) -> list[RegionMarks]:
    """Read the event history of each region that has stacks, and of those that log global services."""
    timeout = deadline - time.monotonic()
    fleet = FleetDefinition.model_validate(event.fleet)
    stored = {(m.account, m.region): m for m in previous.marks}
    clients = {s.account: create_discovery_clients(s.role_arn, event.name, timeout) for s in listings}
    # A key in a state bucket can name a region that does not exist, so only known regions are read. A stack
    # in any other region has no marks, and gets a full scan.
    known = set(get_default_clients().list_known_regions("cloudtrail"))
    places: set[_Location] = set()
    for source, listing in listings.items():
        global_regions = previous.global_regions.get(source.account, ())
        for region in known.intersection(ref.region for ref in listing.refs):
            names = (region, get_event_region("AWS::IAM::Role", region), *global_regions)
            places.update(_Location(source.account, name) for name in names)

    def read_region(place: _Location) -> RegionMarks:
        windows: set[Window] = set()
        is_global_only = not fleet.selects_region(place.region)

        def note_creations(record: Record) -> None:
            if fleet.reports_unmanaged:
                windows.update(item.window for item in list_creations(record, is_global_only=is_global_only))

        marks = read_marks(
            EventHistory(clients[place.account], deadline), *place, stored.get(place), note_creations
        )
        with suppress(DriftwardenError):  # Lambda allows 1,024 file descriptors.
            clients[place.account].retrying_client("cloudtrail", place.region).close()
        return marks.model_copy(
            update={"problem": redact_message(marks.problem), "creations": join_windows(windows)}
        )

    return map_concurrently(
        read_region, interleave(sorted(places), lambda place: place.account), _MAX_HISTORY_READERS
    )
