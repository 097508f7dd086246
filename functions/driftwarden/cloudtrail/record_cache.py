"""Keeps the CloudTrail records that were read, so that the scans of one account read each page once.

The records can contain secrets, so they exist only in memory.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

from driftwarden.cloudtrail.attribution.operations import TrailRecord, get_field
from driftwarden.cloudtrail.attribution.resource_names import (
    lacks_request,
    list_mentioned_names,
    list_required_names,
)
from driftwarden.core.formatting.timestamps import Window, shift_timestamp
from driftwarden.core.model import ResourceState
from driftwarden.findings.model.finding import EVENT_HISTORY_LAG

MAX_CACHED_CHARACTERS: Final = 20_000_000
"""The 10,000 records that one scan may read, at 2 kB each."""
_MAX_CACHES: Final = 100


class RecordFilter(NamedTuple):
    """Selects the records that may concern a resource, and those with one of the `event_ids`."""

    resource: ResourceState
    event_ids: Collection[str] = ()


class RegionRecords:
    """The writes that were read from one region's event history, indexed by the names in them.

    Attributes:
        read_windows: The times of which all pages were read.
        settled_windows: The parts of those for which no record could still be late.
        size: The length of all records as text.
    """

    def __init__(self) -> None:
        self.read_windows: list[Window] = []
        self.settled_windows: list[Window] = []
        self.size = 0
        self._trail_records: list[TrailRecord] = []
        self._position_by_id: dict[str, int] = {}
        self._positions_by_name: dict[str, list[int]] = defaultdict(list)
        self._unnamed_positions: list[int] = []

    def add(self, trail_record: TrailRecord) -> None:
        """Add a record, unless an earlier page had it."""
        event_id = get_field(trail_record, "eventID") or str(trail_record)
        if event_id in self._position_by_id:
            return
        position = len(self._trail_records)
        self._trail_records.append(trail_record)
        self._position_by_id[event_id] = position
        self.size += len(str(trail_record))
        if lacks_request(trail_record):
            self._unnamed_positions.append(position)
        for name in list_mentioned_names(trail_record):
            self._positions_by_name[name].append(position)

    def add_window(self, window: Window, read_at: str) -> None:
        """Note that all records of a window were added, by a search that started at `read_at`."""
        self.read_windows.append(window)
        start, end = window
        end = min(end, shift_timestamp(read_at, -EVENT_HISTORY_LAG))
        if start < end:
            self.settled_windows.append((start, end))

    def select(self, window: Window, only: RecordFilter | None) -> list[TrailRecord]:
        """Return the records of a window, and those without a time, in the order in which they were added."""
        trail_records = self._trail_records
        if only:
            trail_records = [trail_records[position] for position in self._find_positions(only)]
        start, end = window
        return [item for item in trail_records if start <= item.get("eventTime", start) < end]

    def _find_positions(self, only: RecordFilter) -> Iterable[int]:
        positions = {self._position_by_id[key] for key in only.event_ids if key in self._position_by_id}
        positions.update(self._unnamed_positions)
        for names in list_required_names(only.resource):
            if not names:
                return range(len(self._trail_records))
            # A record needs all the names, so the rarest one is enough.
            rarest = min((self._positions_by_name.get(name, []) for name in names), key=len)
            positions.update(rarest)
        return sorted(positions)


class RecordCache:
    """The records that one role has read, by region. Not thread-safe."""

    def __init__(self, version: str = "") -> None:
        self.version = version
        self.regions: dict[str, RegionRecords] = defaultdict(RegionRecords)


_caches: Final[dict[tuple[object, ...], RecordCache]] = {}
"""The least recently used comes first."""


def open_shared_cache(key: tuple[object, ...], version: str) -> RecordCache:
    """Return a cache that outlives the invocation, and evict those beyond the limits.

    Args:
        key: Names at least the account and the role that reads its records.
        version: A cache with another version is replaced by an empty one.
    """
    previous = _caches.pop(key, None)
    if previous and previous.version == version:
        _caches[key] = previous
    while len(_caches) > _MAX_CACHES or _measure_caches() > MAX_CACHED_CHARACTERS:
        del _caches[next(iter(_caches))]
    return _caches.setdefault(key, RecordCache(version))


def _measure_caches() -> int:
    return sum(records.size for cache in _caches.values() for records in cache.regions.values())
