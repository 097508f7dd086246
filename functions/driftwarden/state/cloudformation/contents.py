"""The template, resource list and events of one stack revision, each requested at most once."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from itertools import islice
from typing import Final

import orjson

from driftwarden.core.errors import StateError
from driftwarden.core.model import Marker, Properties
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.state.cloudformation.api import Item, StackApi
from driftwarden.state.cloudformation.description import is_stable_status
from driftwarden.state.cloudformation.history import ResourceHistory
from driftwarden.state.template.parser import Template, parse_template

_MAX_EVENTS: Final = 2_000
"""Covers the creation of a stack of the maximum size: 500 resources with three events each."""


class StackContents:
    """Thread-safe and lazy. It can hold secrets, and a failed request raises StateError."""

    def __init__(self, api: StackApi, arn: str) -> None:
        self._api = api
        self._arn = arn
        self._lock = threading.RLock()
        self._template: Template | None = None
        self._resources: dict[str, Item] | None = None
        self._events = islice(api.iter_events(arn), _MAX_EVENTS)
        self._events_error = ""
        self._history: ResourceHistory | None = None
        # The `ResourceProperties` of the events read so far, by logical id and physical id.
        self._deployed: dict[tuple[str, str], str] = {}
        self._attempted: dict[tuple[str, str], str] = {}

    def get_template(self) -> Template:
        """Return the parsed template. Raises TemplateError if it is malformed."""
        with self._lock:
            if self._template is None:
                self._template = parse_template(self._api.get_template(self._arn))
            return self._template

    def list_resources(self) -> dict[str, Item]:
        """Return each `StackResourceSummary` by logical id."""
        with self._lock:
            if self._resources is None:
                self._resources = {
                    row["LogicalResourceId"]: row for row in self._api.list_resources(self._arn)
                }
            return self._resources

    def list_children(self) -> dict[str, str]:
        """Return the ARN of each directly nested stack by logical id."""
        children = {}
        for logical_id, row in self.list_resources().items():
            if row["ResourceType"] != NESTED_STACK_TYPE:
                continue
            if row.get("PhysicalResourceId") and row["ResourceStatus"] != "DELETE_COMPLETE":
                children[logical_id] = row["PhysicalResourceId"]
        return children

    def iter_versions(self, logical_id: str) -> Iterator[Properties | Marker]:
        """Yield the properties with which a resource was deployed, newest first (see `ResourceHistory`)."""
        with self._lock:
            self._history = self._history or ResourceHistory(self._api, self._arn, self.list_resources())
        return self._history.iter_versions(logical_id)

    def find_deployed_properties(self, logical_id: str) -> Item | None:
        """Return the `ResourceProperties` of the last completed event for the current physical id.

        Returns None if that event is too old, or its properties are missing or truncated. An earlier event
        is never used, because it describes an earlier deployment.
        """
        return self._find_properties(logical_id, self._deployed)

    def find_attempted_properties(self, logical_id: str) -> Item | None:
        """Return the `ResourceProperties` of the first write after that event. Any rollback comes later."""
        return self._find_properties(logical_id, self._attempted)

    def _find_properties(self, logical_id: str, recorded: dict[tuple[str, str], str]) -> Item | None:
        row = self.list_resources().get(logical_id, {})
        key = (logical_id, row.get("PhysicalResourceId", ""))
        with self._lock:
            self._read_events_until(key)
        try:
            properties = orjson.loads(recorded.get(key, ""))
        except orjson.JSONDecodeError:
            return None
        if isinstance(properties, dict):
            return properties
        return None

    def _read_events_until(self, key: tuple[str, str]) -> None:
        """Read events, newest first, until the resource `key` has a completed one.

        A resource's first completed event is what is deployed. Each event read before that one overwrites
        `_attempted`, which so ends up with the earliest write after the deploy.
        """
        try:
            while key not in self._deployed:
                event = next(self._events, None)
                if not event:
                    break
                resource = (event.get("LogicalResourceId", ""), event.get("PhysicalResourceId", ""))
                properties = event.get("ResourceProperties", "")
                if is_stable_status(event.get("ResourceStatus", "")):
                    self._deployed.setdefault(resource, properties)
                elif properties and resource not in self._deployed:
                    self._attempted[resource] = properties
        except StateError as error:
            self._events_error = str(error)
        if key not in self._deployed and self._events_error:
            raise StateError(self._events_error)
