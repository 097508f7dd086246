"""Updates of a table's billing mode, capacity and global secondary indexes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.errors import UpdateFailed, UpdateNotSupported
from driftwarden.model import ABSENT
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import pick
from driftwarden.resources.dynamodb.changes import change, give_insights
from driftwarden.resources.dynamodb.settings import key_and_projection

_PROVISIONED: Final = "PROVISIONED"
_UNITS: Final = "ProvisionedThroughput"
_THROUGHPUTS: Final = (_UNITS, "OnDemandThroughput", "WarmThroughput")

Index = Mapping[str, Any]


def bill(update: Update) -> None:
    """Revert the billing mode. Baseline capacity units imply PROVISIONED even if no mode was recorded."""
    mode = _wanted_mode(update)
    if mode == _live_mode(update):
        return
    if mode != _PROVISIONED:
        change(update, BillingMode=mode)
        return
    units = _units(update.desired)
    if not units:
        raise UpdateFailed("the baseline has no provisioned capacity for the table")
    recorded = _by_name(update.desired)
    named = {name: _units(recorded.get(name, {})) for name in _by_name(update.live)}
    if not all(named.values()):
        raise UpdateFailed("the baseline has no provisioned capacity for an index")
    indexes = [{"Update": {"IndexName": name, _UNITS: capacity}} for name, capacity in named.items()]
    more = {"GlobalSecondaryIndexUpdates": indexes} if indexes else {}
    change(update, BillingMode=mode, ProvisionedThroughput=units, **more)


def provision(update: Update) -> None:
    """Revert provisioned throughput. Runs last, because it fails if auto scaling manages the capacity."""
    if _UNITS not in update.drifted or _wanted_mode(update) != _PROVISIONED or _switches(update):
        return
    units = _units(update.desired)
    if not units:
        raise UpdateFailed("the baseline has no provisioned capacity for the table")
    _refuse_scaled(update)
    change(update, ProvisionedThroughput=units)


def index(update: Update) -> None:
    """Create, update and then delete global secondary indexes, one per UpdateTable call."""
    desired, live = _by_name(update.desired), _by_name(update.live)
    missing = [name for name in desired if name not in live]
    extra = [name for name in live if name not in desired]
    stay = [name for name in desired if name in live and desired[name] != live[name]]
    if not (missing or extra or stay):
        raise UpdateNotSupported("attribute definitions can only change with the indexes that use them")
    if other_keys(list(desired.values()), list(live.values())):
        raise UpdateNotSupported("the keys and projection of an index can only be set at creation")
    present = list(live.values())
    for name in missing:
        present.append(desired[name])
        _create(update, desired[name], present)
    for name in stay:
        _size(update, desired[name], live[name])
    for name in extra:
        change(update, GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": name}}])


def other_keys(desired: Any, live: Any) -> bool:
    """Return whether an index's keys or projection differ, which requires recreating it."""
    ours, theirs = (_keys(side) for side in (desired, live))
    return any(ours[name] != theirs[name] for name in ours.keys() & theirs.keys())


def loses_index(desired: Any, live: Any) -> bool:
    """Return whether a live index is missing from the baseline."""
    return bool(_keys(live).keys() - _keys(desired).keys())


def _keys(indexes: Any) -> dict[str, Any]:
    listed = indexes if isinstance(indexes, list) else []
    return {item["IndexName"]: key_and_projection(item) for item in listed}


def _create(update: Update, wanted: Index, present: list[Index]) -> None:
    """Create an index. DynamoDB requires definitions for exactly the attributes used as keys."""
    keyed = [update.live, *(update.live.get("LocalSecondaryIndexes") or ()), *present]
    used = {key["AttributeName"] for holder in keyed for key in holder.get("KeySchema", ())}
    known = {
        a["AttributeName"]: a for bag in (update.live, update.desired) for a in bag["AttributeDefinitions"]
    }
    created = {**key_and_projection(wanted), **pick("OnDemandThroughput", "WarmThroughput")(wanted)}
    if _wanted_mode(update) == _PROVISIONED:
        created |= pick(_UNITS)(wanted)
    change(
        update,
        AttributeDefinitions=[known[name] for name in sorted(used & known.keys())],
        GlobalSecondaryIndexUpdates=[{"Create": created}],
    )


def _size(update: Update, wanted: Index, found: Index) -> None:
    for name in _THROUGHPUTS:
        value = wanted.get(name)
        if not value or value == found.get(name):
            continue
        if name == _UNITS:
            if _wanted_mode(update) != _PROVISIONED or _switches(update):
                continue
            _refuse_scaled(update, f"/index/{wanted['IndexName']}")
        sized = {"IndexName": wanted["IndexName"], name: value}
        change(update, GlobalSecondaryIndexUpdates=[{"Update": sized}])
    insights = wanted.get("ContributorInsightsSpecification")
    if insights and insights != found.get("ContributorInsightsSpecification"):
        give_insights(update, insights, index=wanted["IndexName"])


def _refuse_scaled(update: Update, index: str = "") -> None:
    resource = f"table/{update.id}{index}"
    answer = update.ask(
        "DescribeScalableTargets", {"ServiceNamespace": "dynamodb", "ResourceIds": [resource]}
    )
    if answer.get("ScalableTargets"):
        raise UpdateFailed(
            f"Application Auto Scaling manages the capacity of {resource}, so it is not reverted"
        )


def _wanted_mode(update: Update) -> str:
    if "BillingMode" in update.drifted:
        return str(update.desired["BillingMode"])
    return _PROVISIONED if _UNITS in update.drifted and _units(update.desired) else _live_mode(update)


def _live_mode(update: Update) -> str:
    return str(update.get("main.BillingModeSummary.BillingMode", _PROVISIONED))


def _switches(update: Update) -> bool:
    return _wanted_mode(update) != _live_mode(update)


def _units(holder: Mapping[str, Any]) -> dict[str, Any]:
    """Return read and write units, or {} if they are zero, as for on-demand tables."""
    found: dict[str, Any] = pick("ReadCapacityUnits", "WriteCapacityUnits")(holder.get(_UNITS) or {})
    return found if all(found.get(unit) for unit in ("ReadCapacityUnits", "WriteCapacityUnits")) else {}


def _by_name(bag: Mapping[str, Any]) -> dict[str, Index]:
    indexes = bag.get("GlobalSecondaryIndexes", ABSENT)
    return {item["IndexName"]: item for item in indexes} if isinstance(indexes, list) else {}
