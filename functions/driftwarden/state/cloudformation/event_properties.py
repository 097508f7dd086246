"""The properties with which CloudFormation last wrote each resource, according to the stack's events."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from itertools import islice
from typing import Final, NamedTuple

import orjson

from driftwarden.core.errors import StateError
from driftwarden.state.cloudformation.api import Item
from driftwarden.state.cloudformation.description import is_stable_status

_MAX_EVENTS: Final = 2_000
"""Covers the creation of a stack of the maximum size: 500 resources with three events each."""


class ResourceKey(NamedTuple):
    """One physical resource. A replacement keeps only the logical id."""

    logical_id: str
    physical_id: str


class EventProperties:
    """Reads the events once, newest first, and only as far back as needed. Thread-safe.

    It can hold secrets, and a failed request raises StateError.
    """

    def __init__(self, events: Iterator[Item]) -> None:
        self._events = islice(events, _MAX_EVENTS)
        self._lock = threading.Lock()
        self._read_error = ""
        self._deployed_json: dict[ResourceKey, str] = {}
        self._attempted_json: dict[ResourceKey, str] = {}

    def find_deployed(self, key: ResourceKey) -> Item | None:
        """Return the `ResourceProperties` of the resource's last completed event.

        Returns None if that event is too old, or its properties are missing or truncated. An earlier event
        is never used, because it describes an earlier deployment.
        """
        self._read_until_deployed(key)
        return _parse_properties(self._deployed_json.get(key, ""))

    def find_attempted(self, key: ResourceKey) -> Item | None:
        """Return the `ResourceProperties` of the first write after that event. Any rollback comes later."""
        self._read_until_deployed(key)
        return _parse_properties(self._attempted_json.get(key, ""))

    def _read_until_deployed(self, key: ResourceKey) -> None:
        with self._lock:
            try:
                while key not in self._deployed_json:
                    event = next(self._events, None)
                    if not event:
                        break
                    self._add_older_event(event)
            except StateError as error:
                self._read_error = str(error)
            if key not in self._deployed_json and self._read_error:
                raise StateError(self._read_error)

    def _add_older_event(self, event: Item) -> None:
        key = ResourceKey(event.get("LogicalResourceId", ""), event.get("PhysicalResourceId", ""))
        if key in self._deployed_json:
            return
        properties = event.get("ResourceProperties", "")
        if is_stable_status(event.get("ResourceStatus", "")):
            self._deployed_json[key] = properties
        elif properties:
            self._attempted_json[key] = properties  # It replaces any later write, such as a rollback.


def _parse_properties(text: str) -> Item | None:
    try:
        properties = orjson.loads(text)
    except orjson.JSONDecodeError:
        return None
    if isinstance(properties, dict):
        return properties
    return None
