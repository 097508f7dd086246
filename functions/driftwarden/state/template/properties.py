"""Evaluate the properties of a template's resources, and complete them from stack events.

A value such as a custom resource's attribute does not follow from the template. It is taken from the event in
which CloudFormation recorded the resource's properties. Without that event, it stays a placeholder text.
"""

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ABSENT, Properties
from driftwarden.core.unknown_values import has_unknown
from driftwarden.resources.schema.store import get_schema
from driftwarden.state.template.evaluator import UNKNOWN_ZONES, Evaluator, is_function
from driftwarden.state.template.inputs import NO_CONSUMER, Lookups
from driftwarden.state.template.unknowns import SECRET, collapse, fill_unknowns

_ALL_PROPERTIES: Final = ""
"""The property name for a `Properties` section that is one function, such as `Fn::If`."""


class PropertyName(NamedTuple):
    """A top-level property of a resource."""

    logical_id: str
    name: str


_NO_PROPERTY: Final = PropertyName(logical_id=NO_CONSUMER, name="")
"""Stands for an expression outside the properties of resources, such as an output."""


class PropertyEvaluator:
    """Evaluates each top-level property at most once. Not thread-safe."""

    def __init__(self, evaluator: Evaluator, lookups: Lookups) -> None:
        self._evaluator = evaluator
        self._template = evaluator.template
        self._lookups = lookups
        self._values: dict[PropertyName, Any] = {}
        self._events: dict[str, Properties | ValueUnavailable | None] = {}
        self._in_progress: list[PropertyName] = []

    def get_expressions(self, logical_id: str) -> Properties:
        """Return a resource's `Properties` as the template has them."""
        return self._template.resources.get(logical_id, {}).get("Properties") or {}

    def get_all(self, logical_id: str) -> Any:
        """Return a resource's properties by name, or a placeholder if they are unknown as a whole."""
        declared = self.get_expressions(logical_id)
        if is_function(declared):
            result = self._evaluate(logical_id, _ALL_PROPERTIES, declared)
            if result is ABSENT:
                return {}
            return result
        values = {name: self.get(logical_id, name) for name in declared}
        return {name: value for name, value in values.items() if value is not ABSENT}

    def get(self, logical_id: str, name: str) -> Any:
        """Return a top-level property, or ABSENT if it is not set."""
        declared = self.get_expressions(logical_id)
        if is_function(declared):
            values = self.get_all(logical_id)
            if not isinstance(values, Mapping):
                return values
            return values.get(name, ABSENT)
        if declared.get(name) is None:
            return ABSENT
        return self._evaluate(logical_id, name, declared[name])

    def _evaluate(self, logical_id: str, name: str, expression: Any) -> Any:
        """Evaluate a top-level property, or `_ALL_PROPERTIES`, and cache the result."""
        key = PropertyName(logical_id, name)
        if key in self._in_progress:
            raise ValueUnavailable("it depends on itself")
        if key in self._values:
            return self._values[key]

        self._in_progress.append(key)
        try:
            value = self._evaluator.evaluate(expression)
        finally:
            self._in_progress.pop()

        if self._needs_event(logical_id, name, value):
            value = self._fill_from_event(logical_id, name, value)
        self._values[key] = value
        return value

    @property
    def being_evaluated(self) -> PropertyName:
        """The property that is being evaluated."""
        if not self._in_progress:
            return _NO_PROPERTY
        return self._in_progress[-1]

    def _fill_from_event(self, logical_id: str, name: str, value: Any) -> Any:
        event = self.get_event(logical_id)
        if isinstance(event, ValueUnavailable):
            self._evaluator.reasons.add_failure(value, event)
            return value
        if not event:
            return value
        if name == _ALL_PROPERTIES:
            return fill_unknowns(value, event)
        return fill_unknowns(value, event.get(name, ABSENT))

    def _needs_event(self, logical_id: str, name: str, value: Any) -> bool:
        if not has_unknown(value) or collapse(value) == SECRET:
            return False
        if value == UNKNOWN_ZONES:
            # Nobody can edit a create-only zone, so it is not worth a request.
            schema = get_schema(self._template.resources[logical_id]["Type"])
            return schema is None or (name,) not in schema.create_only
        return True

    def get_event(self, logical_id: str) -> Properties | ValueUnavailable | None:
        """Return the deployed properties, the reason why the events are unreadable, or None."""
        if logical_id not in self._events:
            try:
                self._events[logical_id] = self._lookups.get_deployed_properties(logical_id)
            except ValueUnavailable as error:
                self._events[logical_id] = error
        return self._events[logical_id]
