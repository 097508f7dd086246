"""Read the capacity and auto scaling of a global table and its indexes, in CloudFormation's format.

A template sets write capacity for the whole table, and read capacity for each replica.
"""

from collections.abc import Mapping
from typing import Any, Literal

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.dynamodb.declared import get_billing_mode
from driftwarden.resources.spec.converters import pick
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import get_path

Direction = Literal["Read", "Write"]

_NO_SCALING = ("ObjectNotFoundException",)

_pick_target_tracking = pick("DisableScaleIn", "ScaleInCooldown", "ScaleOutCooldown", "TargetValue")


def is_provisioned(table: Mapping[str, Any]) -> bool:
    """Return whether DescribeTable names PROVISIONED as the billing mode."""
    return bool(get_billing_mode(table) == "PROVISIONED")


def read_index_throughput(
    context: ResourceRead, table: Mapping[str, Any], index: Mapping[str, Any], direction: Direction
) -> dict[str, Any]:
    """Read an index's "Read" or "Write" capacity for the current billing mode."""
    if is_provisioned(table):
        capacity = read_capacity(context, index, direction)
        return wrap_non_empty(f"{direction}ProvisionedThroughputSettings", capacity)
    units = pick(f"Max{direction}RequestUnits")(index.get("OnDemandThroughput", {}))
    return wrap_non_empty(f"{direction}OnDemandThroughputSettings", units)


def wrap_non_empty(name: str, value: Any) -> dict[str, Any]:
    """Return `{name: value}`, or `{}` for an empty value."""
    if not value:
        return {}
    return {name: value}


def read_capacity(
    context: ResourceRead, table_or_index: Mapping[str, Any], direction: Direction
) -> dict[str, Any]:
    """Read auto scaling settings, or the current provisioned units if there are none."""
    units: dict[str, Any] = pick(f"{direction}CapacityUnits")(table_or_index.get("ProvisionedThroughput", {}))
    return read_auto_scaling(context, direction, table_or_index.get("IndexName", ""), context.region) or units


def read_auto_scaling(context: ResourceRead, direction: Direction, index: str, region: str) -> dict[str, Any]:
    """Read the scaling of an index, or of the table if `index` is empty.

    Return `{}` unless it has both capacity limits and a target tracking policy.
    """
    if index:
        resource = f"table/{context.id}/index/{index}"
        scalable_dimension = f"dynamodb:index:{direction}CapacityUnits"
    else:
        resource = f"table/{context.id}"
        scalable_dimension = f"dynamodb:table:{direction}CapacityUnits"

    dimension = {"ServiceNamespace": "dynamodb", "ScalableDimension": scalable_dimension}
    targets = context.call(
        "DescribeScalableTargets",
        {**dimension, "ResourceIds": [resource]},
        not_configured_codes=_NO_SCALING,
        region=region,
    )
    # The type's watched field `SuspendedScaling` reads these.
    context.responses.setdefault("targets", []).extend(_get_or_empty(targets, "ScalableTargets"))
    limits = pick("MinCapacity", "MaxCapacity")(_get_or_empty(targets, "ScalableTargets.0"))
    if "MinCapacity" not in limits or "MaxCapacity" not in limits:
        return {}

    policies = context.call(
        "DescribeScalingPolicies",
        {**dimension, "ResourceId": resource},
        not_configured_codes=_NO_SCALING,
        region=region,
    )
    tracking = _pick_target_tracking(_find_target_tracking(_get_or_empty(policies, "ScalingPolicies")))
    if "TargetValue" not in tracking:
        return {}

    scaling = {**limits, "TargetTrackingScalingPolicyConfiguration": tracking}
    return {f"{direction}CapacityAutoScalingSettings": scaling}


def _get_or_empty(response: Any, path: str) -> Any:
    result = get_path(response, path)
    if result is ABSENT:
        return {}
    return result


def _find_target_tracking(policies: Any) -> Mapping[str, Any]:
    for policy in policies:
        if policy.get("PolicyType") == "TargetTrackingScaling":
            return dict(policy.get("TargetTrackingScalingPolicyConfiguration", {}))
    return {}


def read_local_capacity(context: ResourceRead, table: Mapping[str, Any]) -> dict[str, Any]:
    """Read the capacity settings that DescribeTable returns only for the stack's region."""
    indexes = []
    for index in table.get("GlobalSecondaryIndexes", ()):
        if result := read_index_throughput(context, table, index, "Read"):
            indexes.append({**pick("IndexName")(index), **result})

    units = pick("MaxReadRequestUnits")(table.get("OnDemandThroughput", {}))
    return {
        **wrap_non_empty("ReadOnDemandThroughputSettings", units),
        **wrap_non_empty("GlobalSecondaryIndexes", indexes),
    }


def list_suspended_scaling(context: ResourceRead) -> list[str]:
    """List each suspended kind of scaling, after the table or index and the capacity that it concerns."""
    suspended = []
    for target in context.responses.get("targets", ()):
        kinds = [kind for kind, is_suspended in target.get("SuspendedState", {}).items() if is_suspended]
        suspended += [
            f"{target.get('ResourceId')} {target.get('ScalableDimension')} {kind}" for kind in kinds
        ]
    return suspended
