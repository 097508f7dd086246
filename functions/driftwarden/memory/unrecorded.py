"""Selects the live values that the cdkd state does not record."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from driftwarden.compare.cloud_control import MANAGED
from driftwarden.compare.rules import Place, root
from driftwarden.model import UNKNOWN, Properties, Record
from driftwarden.secrets.aliases import twins


def unrecorded(record: Record, live: Properties) -> dict[str, Any]:
    """Return the live values that are in neither the template nor the observed properties.

    Maps are filtered recursively; a list counts as one value. The result excludes aliases of recorded
    properties, and values managed by AWS, auto scaling or other resources (such as registered targets and
    topic subscriptions).
    """
    recorded = [record.properties, *([] if record.observed is None else [record.observed])]
    under_another_name = {
        twin for side in recorded for name in side for twin in twins(record.resource_type, name)
    }
    mine = {name: value for name, value in live.items() if name not in under_another_name}
    return _rest(root(record.resource_type), mine, recorded)


def _rest(around: Place, live: Mapping[str, Any], recorded: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    rest: dict[str, Any] = {}
    for name, value in live.items():
        place = around.member(name)
        if value is UNKNOWN or _moves_by_itself(place):
            continue
        sides = [side[key] for side in recorded for key in (name, around.spelled(name)) if key in side]
        if not isinstance(value, Mapping):
            if not sides:
                rest[name] = value
        elif all(isinstance(side, Mapping) for side in sides):
            inner = _rest(place, value, sides)
            if inner or not (sides or value):
                rest[name] = inner
    return rest


def _moves_by_itself(place: Place) -> bool:
    rules = place.rules
    moved = (rules.service_written, rules.moved_by, rules.owned_by)
    return (
        place.read_only
        or any(place.pattern in patterns for patterns in moved)
        or place.versioned
        or (place.name in MANAGED and not place.free)
    )
