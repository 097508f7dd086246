"""Keep DynamoDB's automatic increases of warm throughput from being reported as drift."""

from collections.abc import Mapping
from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.converters import number
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty


def resolve_warm_throughput(value: ControlledValue) -> Any:
    """Return the expected warm throughput, allowing for the increases that DynamoDB makes with traffic."""
    return _raise_units(value.expected, value.actual, _get_fixed_capacity(value, value.live))


def resolve_index_warm_throughput(value: ControlledValue) -> Any:
    """Apply `resolve_warm_throughput` to each index in a list."""
    if not isinstance(value.expected, list):
        return value.expected

    live = {str(get_path(index, "IndexName")): index for index in list_or_empty(value.actual)}

    def resolve(index: Any) -> Any:
        expected = get_path(index, "WarmThroughput")
        if expected is ABSENT:
            return index

        live_index = live.get(str(index.get("IndexName")))
        actual = get_path(live_index, "WarmThroughput")
        capacity = _get_fixed_capacity(value, live_index)
        return {**index, "WarmThroughput": _raise_units(expected, actual, capacity)}

    return [resolve(index) for index in value.expected]


def _get_fixed_capacity(value: ControlledValue, live: Any) -> Any:
    """Return the provisioned throughput of a live table or index, or ABSENT if traffic can exceed it."""
    targets = value.stack.find_by_type("AWS::ApplicationAutoScaling::ScalableTarget")
    is_scaled = any(
        value.record.physical_id in str(target.properties.get("ResourceId")).split("/") for target in targets
    )
    if is_scaled or "ProvisionedThroughput" not in value.record.properties:
        return ABSENT
    return get_path(live, "ProvisionedThroughput")


def _raise_units(expected: Any, actual: Any, capacity: Any) -> Any:
    """Raise each expected number of units to the live one, unless that exceeds the fixed `capacity`.

    For example, 4,000 are expected and 6,000 are live. The result is 6,000, which is no drift. With a fixed
    capacity of 5,000, traffic cannot explain the increase, so the result stays 4,000.
    """
    if not (isinstance(expected, Mapping) and isinstance(actual, Mapping)):
        return expected

    raised = {**actual, **expected}  # cdkd captures only the units that the template declares.
    for name, declared in expected.items():
        units = number(declared)  # A template parameter of type Number is text.
        live = actual.get(name)
        limit = get_path(capacity, name.replace("UnitsPerSecond", "CapacityUnits"))
        if not (isinstance(units, int) and isinstance(live, int)):
            continue
        if isinstance(limit, int) and live > limit:
            continue
        raised[name] = max(units, live)
    return raised
