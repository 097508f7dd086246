"""Updates of a table's billing mode, capacity and global secondary indexes.

A revert runs `update_billing_mode`, `update_indexes` and `update_throughput` in that order. `update.live`
remains the table as it was before the first step. A switch to PROVISIONED also sets all capacity units and
deletes the extra indexes, so the later steps update units only if the table was and stays provisioned.
"""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed, UpdateNotSupported
from driftwarden.core.keyed_lists import index_by
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.dynamodb.changes import (
    build_limits_serializer,
    update_contributor_insights,
    update_table,
)
from driftwarden.resources.services.dynamodb.settings import key_and_projection
from driftwarden.resources.spec.converters import pick
from driftwarden.resources.spec.dependencies import Dependency, follows, only_with
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceUpdate

_PROVISIONED: Final = "PROVISIONED"
_CAPACITY_UNITS: Final = "ProvisionedThroughput"
_ON_DEMAND_LIMITS: Final = "OnDemandThroughput"
_API_NOTES: Final = "the API notes of the ACK DynamoDB controller"

serialize_limits: Final = build_limits_serializer("MaxReadRequestUnits", "MaxWriteRequestUnits")

Index = Mapping[str, Any]


def update_billing_mode(update: ResourceUpdate) -> None:
    """Revert the billing mode. Baseline capacity units imply PROVISIONED even if no mode was recorded."""
    mode = _get_desired_mode(update)
    if mode == _get_live_mode(update):
        return
    if mode != _PROVISIONED:
        update_table(update, BillingMode=mode)
        return

    units = _get_capacity_units(update.desired)
    if not units:
        raise UpdateFailed("the expected values have no provisioned capacity for the table")

    desired_indexes = _get_indexes_by_name(update.desired)
    extra = _list_extra_indexes(update)
    index_units = {
        name: _get_capacity_units(desired_indexes.get(name, {}))
        for name in _get_indexes_by_name(update.live)
        if name not in extra
    }
    if not all(index_units.values()):
        raise UpdateFailed("the expected values have no provisioned capacity for an index")

    # The switch needs capacity for every index, and the baseline has none for these.
    _delete_indexes(update, extra)
    indexes = [
        {"Update": {"IndexName": name, _CAPACITY_UNITS: capacity}} for name, capacity in index_units.items()
    ]
    fields: dict[str, Any] = {"BillingMode": mode, "ProvisionedThroughput": units}
    if indexes:
        fields["GlobalSecondaryIndexUpdates"] = indexes

    update_table(update, **fields)


def update_throughput(update: ResourceUpdate) -> None:
    """Revert provisioned throughput. Runs last, because it fails if auto scaling manages the capacity."""
    if _CAPACITY_UNITS not in update.drifted or not _stays_provisioned(update):
        return
    units = _get_capacity_units(update.desired)
    if not units:
        raise UpdateFailed("the expected values have no provisioned capacity for the table")
    update_table(update, ProvisionedThroughput=units)


def update_indexes(update: ResourceUpdate) -> None:
    """Create, update and then delete global secondary indexes, one per UpdateTable call."""
    desired = _get_indexes_by_name(update.desired)
    live = _get_indexes_by_name(update.live)
    missing = [name for name in desired if name not in live]
    extra = _list_extra_indexes(update)
    changed = [name for name in desired if name in live and desired[name] != live[name]]
    if changes_index_keys(list(desired.values()), list(live.values())):
        raise UpdateNotSupported("the keys and projection of an index can only be set at creation")
    if _get_desired_mode(update) == _PROVISIONED and _get_live_mode(update) != _PROVISIONED:
        extra = []  # update_billing_mode deleted them.

    present = [index for name, index in live.items() if name in desired or name in extra]
    for name in missing:
        present.append(desired[name])
        _create_index(update, desired[name], present)

    for name in changed:
        _update_index(update, desired[name], live[name])

    _delete_indexes(update, extra)


def _list_extra_indexes(update: ResourceUpdate) -> list[str]:
    desired = _get_indexes_by_name(update.desired)
    return [name for name in _get_indexes_by_name(update.live) if name not in desired]


def _delete_indexes(update: ResourceUpdate, names: list[str]) -> None:
    for name in names:
        update_table(update, GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": name}}])


def changes_index_keys(desired: Any, live: Any) -> bool:
    """Return whether an index's keys or projection differ, which requires recreating it."""
    old = index_by("IndexName", live)
    new = index_by("IndexName", desired)
    return any(
        key_and_projection(old[name]) != key_and_projection(new[name]) for name in old.keys() & new.keys()
    )


def _create_index(update: ResourceUpdate, desired: Index, present: list[Index]) -> None:
    """Create an index. DynamoDB requires definitions for exactly the attributes used as keys.

    `present` lists the global indexes that exist after this request.
    """
    keyed = [update.live, *(update.live.get("LocalSecondaryIndexes") or ()), *present]
    used = {key["AttributeName"] for table_or_index in keyed for key in table_or_index.get("KeySchema", ())}
    attributes = (*update.live["AttributeDefinitions"], *update.desired["AttributeDefinitions"])
    definitions = {attribute["AttributeName"]: attribute for attribute in attributes}

    created = {**key_and_projection(desired), **pick("OnDemandThroughput", "WarmThroughput")(desired)}
    if _get_desired_mode(update) == _PROVISIONED:
        created |= pick(_CAPACITY_UNITS)(desired)

    update_table(
        update,
        AttributeDefinitions=[definitions[name] for name in sorted(used & definitions.keys())],
        GlobalSecondaryIndexUpdates=[{"Create": created}],
    )


def _update_index(update: ResourceUpdate, desired: Index, live: Index) -> None:
    """Revert each throughput setting that differs, and then Contributor Insights."""
    for name, value in _select_index_throughput(update, desired, live).items():
        if value and value != live.get(name):
            index_update = {"IndexName": desired["IndexName"], name: value}
            update_table(update, GlobalSecondaryIndexUpdates=[{"Update": index_update}])

    insights = desired.get("ContributorInsightsSpecification")
    if insights and insights != live.get("ContributorInsightsSpecification"):
        update_contributor_insights(update, insights, index=desired["IndexName"])


def _select_index_throughput(update: ResourceUpdate, desired: Index, live: Index) -> dict[str, Any]:
    """Return the desired settings that apply in the billing mode. Only on-demand limits can be removed."""
    settings = {}
    if _stays_provisioned(update):
        settings[_CAPACITY_UNITS] = desired.get(_CAPACITY_UNITS)

    limits = desired.get(_ON_DEMAND_LIMITS)
    if limits != live.get(_ON_DEMAND_LIMITS) and _get_desired_mode(update) != _PROVISIONED:
        settings[_ON_DEMAND_LIMITS] = serialize_limits(limits or {})

    settings["WarmThroughput"] = desired.get("WarmThroughput")
    return settings


def check_billing_mode(update: CheckedUpdate) -> None:
    """Fail if a table with a vector index would get provisioned capacity."""
    if update.get("main.VectorIndexes", []) and _get_desired_mode(update) == _PROVISIONED:
        raise UpdateFailed(
            "a table with a vector index must be billed on demand. Delete the vector index, and revert again"
        )


def check_table_not_scaled(update: CheckedUpdate) -> None:
    """Fail if the revert changes table capacity that Application Auto Scaling manages."""
    if _CAPACITY_UNITS in update.drifted and _stays_provisioned(update):
        _refuse_scaled(update, f"table/{update.id}")


def check_indexes(update: CheckedUpdate) -> None:
    """Fail if the revert changes no index, or index capacity that Application Auto Scaling manages."""
    desired = _get_indexes_by_name(update.desired)
    live = _get_indexes_by_name(update.live)
    if desired == live:
        raise UpdateNotSupported("attribute definitions can only change with the indexes that use them")
    for name in sorted(desired.keys() & live.keys()):
        units = desired[name].get(_CAPACITY_UNITS)
        if units and units != live[name].get(_CAPACITY_UNITS) and _stays_provisioned(update):
            _refuse_scaled(update, f"table/{update.id}/index/{name}")


def _stays_provisioned(update: CheckedUpdate) -> bool:
    return _get_desired_mode(update) == _get_live_mode(update) == _PROVISIONED


def _refuse_scaled(update: CheckedUpdate, resource: str) -> None:
    response = update.call_read(
        "DescribeScalableTargets", {"ServiceNamespace": "dynamodb", "ResourceIds": [resource]}
    )
    if response.get("ScalableTargets"):
        raise UpdateFailed(
            f"Application Auto Scaling manages the capacity of {resource}, so it is not reverted"
        )


def _get_desired_mode(update: CheckedUpdate) -> str:
    """Return the billing mode after the revert. Restoring capacity units implies PROVISIONED."""
    if "BillingMode" in update.drifted:
        return str(update.desired.get("BillingMode", _PROVISIONED))
    if _CAPACITY_UNITS in update.drifted and _get_capacity_units(update.desired):
        return _PROVISIONED
    return _get_live_mode(update)


def _get_live_mode(update: CheckedUpdate) -> str:
    """Return the mode before the revert. The main response changes with each wait."""
    return str(update.live.get("BillingMode", _PROVISIONED))


def _get_capacity_units(table_or_index: Mapping[str, Any]) -> dict[str, Any]:
    """Return read and write units, or {} if they are zero, as for on-demand tables."""
    units: dict[str, Any] = pick("ReadCapacityUnits", "WriteCapacityUnits")(
        table_or_index.get(_CAPACITY_UNITS) or {}
    )
    if all(units.get(unit) for unit in ("ReadCapacityUnits", "WriteCapacityUnits")):
        return units
    return {}


def _get_indexes_by_name(properties: Mapping[str, Any]) -> dict[str, Index]:
    indexes = properties.get("GlobalSecondaryIndexes", ABSENT)
    if not isinstance(indexes, list):
        return {}
    return {item["IndexName"]: item for item in indexes}


TABLE_DEPENDENCIES: Final = (
    Dependency(
        ("BillingMode",),
        on=(_CAPACITY_UNITS,),
        when=lambda table: "BillingMode" in table and bool(_get_capacity_units(table)),
        reason="only the PROVISIONED billing mode has capacity units",
        value=_PROVISIONED,
        evidence="UpdateTable reference",
    ),
    only_with("BillingMode", "PAY_PER_REQUEST", paths=(_ON_DEMAND_LIMITS,), evidence=_API_NOTES),
    Dependency(
        (_CAPACITY_UNITS,),
        on=("BillingMode",),
        when=lambda table: table.get("BillingMode") == "PAY_PER_REQUEST",
        reason="an on-demand table has no capacity units",
        evidence=_API_NOTES,
    ),
    follows("BillingMode", paths=("GlobalSecondaryIndexes", "WarmThroughput"), evidence=_API_NOTES),
)
