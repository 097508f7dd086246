"""The template, resource list and events of one stack revision, each requested at most once."""

from __future__ import annotations

import threading
from collections.abc import Iterator

from driftwarden.core.model import Marker, Properties
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.state.cloudformation.api import Item, StackApi
from driftwarden.state.cloudformation.event_properties import EventProperties, ResourceKey
from driftwarden.state.cloudformation.history import ResourceHistory
from driftwarden.state.template.parser import Template, parse_template


class StackContents:
    """Thread-safe and lazy. It can hold secrets, and a failed request raises StateError."""

    def __init__(self, api: StackApi, arn: str) -> None:
        self._api = api
        self._arn = arn
        self._lock = threading.RLock()
        self._template: Template | None = None
        self._resources: dict[str, Item] | None = None
        self._history: ResourceHistory | None = None
        self._event_properties = EventProperties(api.iter_events(arn))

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
                    summary["LogicalResourceId"]: summary for summary in self._api.list_resources(self._arn)
                }
            return self._resources

    def list_children(self) -> dict[str, str]:
        """Return the ARN of each directly nested stack by logical id."""
        children = {}
        for logical_id, summary in self.list_resources().items():
            if summary["ResourceType"] != NESTED_STACK_TYPE:
                continue
            if summary.get("PhysicalResourceId") and summary["ResourceStatus"] != "DELETE_COMPLETE":
                children[logical_id] = summary["PhysicalResourceId"]
        return children

    def iter_versions(self, logical_id: str) -> Iterator[Properties | Marker]:
        """Yield the properties with which a resource was deployed, newest first (see `ResourceHistory`)."""
        with self._lock:
            self._history = self._history or ResourceHistory(self._api, self._arn, self.list_resources())
        return self._history.iter_versions(logical_id)

    def find_deployed_properties(self, logical_id: str) -> Item | None:
        """Return the properties with which a resource was last deployed, if a stack event has them."""
        return self._event_properties.find_deployed(self._get_key(logical_id))

    def find_attempted_properties(self, logical_id: str) -> Item | None:
        """Return the properties of the first write since then, if a stack event has them."""
        return self._event_properties.find_attempted(self._get_key(logical_id))

    def _get_key(self, logical_id: str) -> ResourceKey:
        summary = self.list_resources().get(logical_id, {})
        return ResourceKey(logical_id, summary.get("PhysicalResourceId", ""))
