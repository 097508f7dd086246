"""Tells from CloudTrail event history which resources need to be read again.

A mark is a label that both writes and resources have, usually a service. For example, `SetQueueAttributes`
sets the mark `sqs.amazonaws.com`, which every queue has. A resource is due if one of its marks was set since
its last scan started.

Most stacks read something from EC2, so routine EC2 traffic, such as starting an instance, has narrower marks.
"""

import re
import zlib
from collections.abc import Mapping
from typing import Any, Final

from pydantic import Field

from driftwarden.cloudtrail.attribution.operations import (
    EC2,
    EC2_MANAGERS,
    is_invoked_by,
    is_routine_ec2_call,
)
from driftwarden.cloudtrail.event_sources import (
    CLOUD_CONTROL,
    list_event_sources,
    list_read_actions,
    list_written_sources,
)
from driftwarden.core.formatting.timestamps import Window, shift_timestamp, subtract_windows
from driftwarden.core.json_model import LenientModel, Timestamp
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.findings.model.finding import EVENT_HISTORY_LAG

_ANY_INSTANCE: Final = "ec2:instances"
"""The mark of the resources that read or refer to an instance, a network interface or a volume."""
_INSTANCE_READ: Final = re.compile(r"ec2:Describe(Instances|NetworkInterfaces|Snapshots|Volumes)")
_INSTANCE_ID: Final = re.compile(r"(i|eni|vol)-[0-9a-f]+")
_END_OF_TIME: Final = "~"
"""Sorts after every timestamp."""
_ID_GROUPS: Final = 64
"""Ids share marks, so that a region's marks stay few and hold no request value."""


class RegionMarks(LenientModel):
    """What the event history of one account and region has shown. It has no request parameters.

    Attributes:
        read_until: End of the last window.
        event_ids: The writes that the next window repeats.
        services: When a new write was last seen, by `eventSource` or narrower mark.
        unknown_at: When a window was last missing or incomplete, which marks every service.
        problem: Why the last window is incomplete.
        covered: The time that consecutive runs have read completely. None before the first run.
        writes: A few windows that contain all writes of that time, by `eventSource`.
        creations: The parts of the last window in which resources were created, if the fleet reports them.
    """

    account: str
    region: str
    read_until: Timestamp
    event_ids: list[str] = Field(default=[])
    services: dict[str, str] = Field(default={})
    unknown_at: str = ""
    problem: str = ""
    covered: tuple[Timestamp, Timestamp] | None = None
    writes: dict[str, list[tuple[Timestamp, Timestamp]]] = Field(default={})
    creations: list[tuple[Timestamp, Timestamp]] = Field(default=[])

    @property
    def warning(self) -> str:
        """A sentence about `problem`, or "" if there is none."""
        if not self.problem:
            return ""
        effect = f"The fleet always scans all resources that {self.region} logs for account {self.account}"
        return f"{effect}. {self.problem}."

    def list_idle_windows(self, source: str, *, skips_latest: bool) -> list[Window]:
        """Return the times without a write to a service. `skips_latest` counts unseen writes as none."""
        if not self.covered:
            return []
        start, read_until = self.covered
        if skips_latest:
            end = _END_OF_TIME
        else:
            end = shift_timestamp(read_until, -EVENT_HISTORY_LAG)
        writes = [*self.writes.get(source, ()), *self.writes.get(CLOUD_CONTROL, ())]
        return subtract_windows((start, end), writes)


def list_write_marks(trail_record: Mapping[str, Any]) -> set[str]:
    """Return the marks that a configuration change sets."""
    if not is_routine_ec2_call(trail_record):
        return list_written_sources(trail_record)
    marks = _list_id_marks(trail_record.get("requestParameters"))
    # A request can name only a part of an instance, such as a network interface, whose id no stack records.
    # So mark all instances, unless the caller is an AWS service that changes only its own.
    if not is_invoked_by(trail_record, EC2_MANAGERS):
        marks.add(_ANY_INSTANCE)
    return marks


def list_resource_marks(resource: ResourceState) -> set[str]:
    """Return the marks after which a resource must be read again."""
    marks = set(list_event_sources(resource.resource_type))
    id_marks: set[str] = set()
    if EC2 in marks:
        id_marks = _list_id_marks([resource.physical_id, resource.properties])
    reads_instances = any(map(_INSTANCE_READ.fullmatch, list_read_actions(resource.resource_type)))
    if id_marks or reads_instances:
        marks.add(_ANY_INSTANCE)
    return marks | id_marks


def _list_id_marks(value: object) -> set[str]:
    """Return a mark such as `ec2:eni-17` for each id of an instance, network interface or volume."""
    marks = set()
    for text in iter_strings(value):
        if _INSTANCE_ID.fullmatch(text):
            kind = text.partition("-")[0]
            group = zlib.crc32(text.encode()) % _ID_GROUPS
            marks.add(f"ec2:{kind}-{group}")
    return marks
