"""The earlier versions of a stack's resources, from its events.

An import records a template without applying it. It ends with an update that applies the stack's tags, as
public logs of `cdk bootstrap` show, so UPDATE_COMPLETE does not rule out an import. No recorded response
shows the events of a stack refactor, or the properties in those of an import.
"""

from __future__ import annotations

import threading
from collections import defaultdict
from collections.abc import Iterator, Mapping
from enum import Enum, auto
from itertools import count, islice
from typing import Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.core.errors import StateError
from driftwarden.core.model import ABSENT, UNKNOWN, Marker, Properties
from driftwarden.state.cloudformation.api import Item, StackApi

_MAX_EVENTS: Final = 20_000
_REPLACEMENT: Final = "Requested update requires the creation of a new physical resource"
_TAGGING: Final = "Apply stack-level tags to imported resource"
"""The reason of the update that ends each import. It leaves the status UPDATE_COMPLETE."""


class _Start(Enum):
    """How a resource entered the stack. It has no earlier version."""

    CREATED = auto()
    IMPORTED = auto()


class ResourceHistory:
    """Thread-safe. Reads the events once, and only as far back as needed. It can hold secrets."""

    def __init__(self, api: StackApi, arn: str, summaries: Mapping[str, Item]) -> None:
        self._arn = arn
        self._summaries = summaries
        self._lock = threading.Lock()
        self._events = islice(api.iter_events(arn), _MAX_EVENTS)
        self._error = f"its creation is not among the stack's newest {_MAX_EVENTS:,} events"
        self._in_rolled_back_operation = False
        self._versions: defaultdict[str, list[str | _Start]] = defaultdict(list)
        """By logical id, each version's `ResourceProperties`, newest first, and then the resource's start."""

    def iter_versions(self, logical_id: str) -> Iterator[Properties | Marker]:
        """Yield the properties with which a resource was deployed, newest first, or UNKNOWN if unrecorded.

        A creation is ABSENT. For example, a queue that was created and then updated twice gives the second
        update, the first update and ABSENT. An imported resource ends without ABSENT.

        Raises:
            StateError: The events cannot be read that far back.
        """
        for index in count():
            version = self._get_version(logical_id, index)
            if version is _Start.CREATED:
                yield ABSENT
            if isinstance(version, _Start):
                return

            properties = try_parse_json(version)
            if isinstance(properties, Mapping):
                yield properties
            else:
                yield UNKNOWN

    def _get_version(self, logical_id: str, index: int) -> str | _Start:
        with self._lock:
            versions = self._versions[logical_id]
            try:
                while len(versions) <= index:
                    event = next(self._events, None)
                    if not event:
                        break
                    self._add_event(event)
            except StateError as error:
                self._error = str(error).rstrip(".")
            if len(versions) <= index:
                raise StateError(self._error)
            return versions[index]

    def _add_stack_event(self, status: str, reason: str) -> None:
        # The events are newest first, so an operation's outcome precedes those of its resources.
        if "ROLLBACK" in status or status.endswith("_COMPLETE"):
            self._in_rolled_back_operation = "ROLLBACK" in status
        elif status == "REVIEW_IN_PROGRESS" or (status, reason) == ("CREATE_IN_PROGRESS", "User Initiated"):
            # The stack starts here, so a deployed resource without an import was created.
            for versions in self._versions.values():
                if versions:
                    versions.append(_Start.CREATED)

    def _add_event(self, event: Item) -> None:
        """Record the next older event.

        An import or a creation always starts a resource's history. An update adds a version, and a
        replacement counts as a creation, but only if their operation was not rolled back.
        """
        name = event.get("LogicalResourceId", "")
        physical_id = event.get("PhysicalResourceId")
        status = event.get("ResourceStatus", "")
        reason = event.get("ResourceStatusReason", "")
        versions = self._versions[name]
        properties = event.get("ResourceProperties", "")
        is_current = physical_id == self._summaries.get(name, {}).get("PhysicalResourceId")

        if physical_id == self._arn:
            self._add_stack_event(status, reason)
        elif status == "IMPORT_COMPLETE":
            versions += [properties, _Start.IMPORTED]
        elif reason.startswith(_TAGGING):
            versions.append(_Start.IMPORTED)
        elif status == "CREATE_COMPLETE":
            versions.append(_Start.CREATED)
        elif self._in_rolled_back_operation:
            return  # A rollback can skip a resource, and still report UPDATE_COMPLETE.
        elif status == "UPDATE_COMPLETE":
            versions.append(properties)
        elif reason.startswith(_REPLACEMENT) and not is_current:
            versions.append(_Start.CREATED)
