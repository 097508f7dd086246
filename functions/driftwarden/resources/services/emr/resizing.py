"""Revert the sizes of the instance groups and fleets of an EMR cluster."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.resources.services.emr.instances import GroupOrFleet
from driftwarden.resources.spec.protocols import ResourceUpdate

CAPACITIES: Final = ("TargetOnDemandCapacity", "TargetSpotCapacity")


def resize(update: ResourceUpdate) -> None:
    """Restore the size of each instance group and fleet, unless a scaling policy controls it."""
    groups = _find_changed_sizes(
        update, "InstanceGroup", update.get("groups", []), {"InstanceCount": "RequestedInstanceCount"}
    )
    fleets = _find_changed_sizes(
        update, "InstanceFleet", update.get("fleets", []), {name: name for name in CAPACITIES}
    )
    if not groups and not fleets:
        return

    cluster = update.fill({"ClusterId": "{id}"})
    managed = update.call_read("GetManagedScalingPolicy", cluster).get("ManagedScalingPolicy")
    if managed or any(group.get("AutoScalingPolicy") for group in update.get("groups", [])):
        raise UpdateFailed("a scaling policy controls the node count; a revert would override it")
    if groups:
        update.call("ModifyInstanceGroups", {**cluster, "InstanceGroups": groups})

    for fleet in fleets:
        update.call("ModifyInstanceFleet", {**cluster, "InstanceFleet": fleet})


def _find_changed_sizes(
    update: ResourceUpdate, kind: GroupOrFleet, entries: list[dict[str, Any]], fields: Mapping[str, str]
) -> list[dict[str, Any]]:
    """Return the baseline sizes of resized groups or fleets. Task nodes are matched by name.

    `fields` maps each size property to its field in an entry. The master is never resized.
    """
    desired = update.desired["Instances"]
    tasks_by_name = {item.get("Name"): item for item in desired.get(f"Task{kind}s", ())}

    changed = []
    for entry in entries:
        role = entry[f"{kind}Type"]
        if role == "TASK":
            baseline = tasks_by_name.get(entry.get("Name"), {})
        elif role == "CORE":
            baseline = desired.get(f"Core{kind}", {})
        else:
            continue

        size = {}
        for name, response_field in fields.items():
            if name in baseline and baseline[name] != entry.get(response_field, 0):
                size[name] = baseline[name]
        if size:
            changed.append({f"{kind}Id": entry["Id"], **size})
    return changed
