"""The properties that each resource had in earlier deploys, according to the stack's events.

The events also show whether a resource was created or imported. An import need not apply its template,
although one was recorded to set a queue's timeout. No recorded response shows the events of a stack refactor,
or the properties in those of an import.
"""

import threading
from collections import defaultdict
from collections.abc import Iterator, Mapping
from enum import Enum, auto
from itertools import count, islice
from typing import Final, TypeAlias

from driftwarden.core.errors import StateError
from driftwarden.core.model import ABSENT, UNKNOWN, Marker, Properties
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.state.cloudformation.api import Item, StackApi

_MAX_EVENTS: Final = 20_000
_REPLACEMENT_REASON: Final = "Requested update requires the creation of a new physical resource"
_IMPORT_TAGGING_REASON: Final = "Apply stack-level tags to imported resource"
"""The reason of the update that ends each import. It leaves the status UPDATE_COMPLETE.

Public logs of `cdk bootstrap` show this.
"""


class _Start(Enum):
    """How a resource entered the stack. It has no earlier version."""

    CREATED = auto()
    IMPORTED = auto()


_Entry: TypeAlias = str | _Start
"""The JSON of one version's properties, or the start of the resource's history."""


class ResourceHistory:
    """Thread-safe. Reads the events once, and only as far back as needed. It can hold secrets."""

    def __init__(self, api: StackApi, arn: str, summaries: Mapping[str, Item]) -> None:
        self._lock = threading.Lock()
        self._events = islice(api.iter_events(arn), _MAX_EVENTS)
        self._parser = _EventParser(arn, summaries)
        self._why_incomplete = f"its creation is not among the stack's newest {_MAX_EVENTS:,} events"

    def iter_versions(self, logical_id: str) -> Iterator[Properties | Marker]:
        """Yield the properties with which a resource was deployed, newest first, or UNKNOWN if unrecorded.

        A creation is ABSENT. For example, a queue that was created and then updated twice gives the second
        update, the first update and ABSENT. An imported resource ends without ABSENT.

        Raises:
            StateError: The events cannot be read that far back.
        """
        for index in count():
            entry = self._read_entry(logical_id, index)
            if entry is _Start.CREATED:
                yield ABSENT
                return
            if entry is _Start.IMPORTED:
                return

            properties = try_parse_json(entry)
            if isinstance(properties, Mapping):
                yield properties
            else:
                yield UNKNOWN

    def _read_entry(self, logical_id: str, index: int) -> _Entry:
        """Read older events until the resource has an entry at `index`."""
        with self._lock:
            entries = self._parser.entries[logical_id]
            while len(entries) <= index:
                self._parser.add_older_event(self._read_event())
            return entries[index]

    def _read_event(self) -> Item:
        """Return the next older event, or raise StateError with the reason why there is none."""
        try:
            if event := next(self._events, None):
                return event
        except StateError as error:
            self._why_incomplete = str(error).rstrip(".")
        raise StateError(self._why_incomplete)


class _EventParser:
    """Collects the `entries` of each logical id from a stack's events. Both are newest first."""

    def __init__(self, stack_arn: str, summaries: Mapping[str, Item]) -> None:
        self.entries: defaultdict[str, list[_Entry]] = defaultdict(list)
        self._stack_arn = stack_arn
        self._summaries = summaries
        self._in_rolled_back_operation = False

    def add_older_event(self, event: Item) -> None:
        status = event.get("ResourceStatus", "")
        reason = event.get("ResourceStatusReason", "")
        if event.get("PhysicalResourceId") == self._stack_arn:
            self._add_stack_event(status, reason)
        else:
            logical_id = event.get("LogicalResourceId", "")
            self.entries[logical_id].extend(self._parse_resource_event(event, status, reason))

    def _add_stack_event(self, status: str, reason: str) -> None:
        # The events are newest first, so an operation's outcome precedes those of its resources.
        if "ROLLBACK" in status:
            self._in_rolled_back_operation = True
        elif status.endswith("_COMPLETE"):
            self._in_rolled_back_operation = False
        elif status == "REVIEW_IN_PROGRESS" or (status, reason) == ("CREATE_IN_PROGRESS", "User Initiated"):
            # The stack starts here, so a deployed resource without an import was created.
            for entries in self.entries.values():
                if entries:
                    entries.append(_Start.CREATED)

    def _parse_resource_event(self, event: Item, status: str, reason: str) -> list[_Entry]:
        """An import or a creation always counts. An update or a replacement does unless it is rolled back."""
        properties = event.get("ResourceProperties", "")
        if status == "IMPORT_COMPLETE":
            return [properties, _Start.IMPORTED]
        if reason.startswith(_IMPORT_TAGGING_REASON):
            return [_Start.IMPORTED]
        if status == "CREATE_COMPLETE":
            return [_Start.CREATED]

        if self._in_rolled_back_operation:
            return []  # A rollback can skip a resource, and still report UPDATE_COMPLETE.
        if status == "UPDATE_COMPLETE":
            return [properties]
        if reason.startswith(_REPLACEMENT_REASON) and not self._has_current_id(event):
            return [_Start.CREATED]
        return []

    def _has_current_id(self, event: Item) -> bool:
        summary = self._summaries.get(event.get("LogicalResourceId", ""), {})
        return event.get("PhysicalResourceId") == summary.get("PhysicalResourceId")
