"""Read the instance groups and fleets of an EMR cluster. `declared` is the matching part of the template."""

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, Final, Literal

from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import map_leaves
from driftwarden.resources.spec.converters import (
    ConvertFunction,
    map_items,
    non_empty,
    pick,
)
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import get_list, get_path
from driftwarden.resources.spec.writes import as_is

GroupOrFleet = Literal["InstanceGroup", "InstanceFleet"]
"""The part that field names such as `CoreInstanceGroup` and `InstanceFleetType` share."""

_PLACEMENT: Final = pick(
    "Ec2KeyName",
    "Ec2SubnetId",
    "EmrManagedMasterSecurityGroup",
    "EmrManagedSlaveSecurityGroup",
    "ServiceAccessSecurityGroup",
    "AdditionalMasterSecurityGroups",
    "AdditionalSlaveSecurityGroups",
    Ec2SubnetIds="RequestedEc2SubnetIds",
)
_GROUP: Final = pick(
    "Name", "Market", "BidPrice", "CustomAmiId", "InstanceType", InstanceCount="RequestedInstanceCount"
)
_FLEET: Final = pick("Name", "TargetOnDemandCapacity", "TargetSpotCapacity")


def _convert_group(group: Mapping[str, Any]) -> dict[str, Any]:
    fields: dict[str, Any] = _GROUP(group)
    return {"InstanceCount": 0, "InstanceType": ""} | fields


def uses_fleets(context: ResourceRead) -> bool:
    """Return whether the cluster has instance fleets instead of instance groups."""
    return bool(context.get("main.InstanceCollectionType") == "INSTANCE_FLEET")


def convert_configuration(configuration: Mapping[str, Any]) -> dict[str, Any]:
    """Rename `Properties` to CloudFormation's `ConfigurationProperties`, recursively."""
    convert = pick("Classification", ConfigurationProperties=("Properties", non_empty()))
    result: dict[str, Any] = convert(configuration)
    if nested := configuration.get("Configurations"):
        result["Configurations"] = [convert_configuration(item) for item in nested]
    return result


def _build_field_reader(field: str, convert: ConvertFunction) -> Callable[[Mapping[str, Any], Any], Any]:
    """Build a reader that returns the converted field, or None if it is empty."""

    def read(response: Mapping[str, Any], _declared: Any) -> Any:
        if not response.get(field):
            return None
        return convert(response[field])

    return read


def _convert_ebs_configuration(response: Mapping[str, Any], declared: Collection[str]) -> dict[str, Any]:
    """Group identical volumes. Only declared fields are kept, since EMR adds default volumes."""
    volumes = [volume.get("VolumeSpecification") for volume in response.get("EbsBlockDevices") or ()]
    distinct = []
    for volume in volumes:
        if volume and volume not in distinct:
            distinct.append(volume)

    fields = {
        "EbsBlockDeviceConfigs": [
            {"VolumeSpecification": volume, "VolumesPerInstance": volumes.count(volume)}
            for volume in distinct
        ],
        "EbsOptimized": response.get("EbsOptimized", False),
    }
    return {name: value for name, value in fields.items() if name in declared}


_TYPE: Final = pick(
    "InstanceType",
    "WeightedCapacity",
    "BidPrice",
    "BidPriceAsPercentageOfOnDemandPrice",
    "CustomAmiId",
    "Priority",
    Configurations=("Configurations", non_empty(map_items(convert_configuration))),
)


def _convert_instance_types(fleet: Mapping[str, Any], declared: Iterable[Mapping[str, Any]]) -> Any:
    """Convert a fleet's instance types, including EBS settings where declared."""
    disks = {item.get("InstanceType"): item.get("EbsConfiguration") for item in declared}
    configs = []
    for specification in fleet.get("InstanceTypeSpecifications") or ():
        config = _TYPE(specification)
        if declared_disks := disks.get(specification.get("InstanceType")):
            config["EbsConfiguration"] = _convert_ebs_configuration(specification, declared_disks)
        configs.append(config)
    return configs or None


_READERS_IF_DECLARED: Final[Mapping[str, Mapping[str, Callable[[Mapping[str, Any], Any], Any]]]] = {
    "InstanceGroup": {
        "AutoScalingPolicy": _build_field_reader("AutoScalingPolicy", pick("Constraints", "Rules")),
        "Configurations": _build_field_reader("Configurations", map_items(convert_configuration)),
        "EbsConfiguration": _convert_ebs_configuration,
    },
    "InstanceFleet": {
        "InstanceTypeConfigs": _convert_instance_types,
        "LaunchSpecifications": _build_field_reader("LaunchSpecifications", as_is),
        "ResizeSpecifications": _build_field_reader("ResizeSpecifications", as_is),
    },
}
"""cdkd does not record these fields after a deploy, so only a template gives them an expected value."""


def _group_by_role(
    entries: list[dict[str, Any]], kind: GroupOrFleet, convert: ConvertFunction, declared: Mapping[str, Any]
) -> dict[str, Any]:
    """Arrange instance groups or fleets under CloudFormation's Master, Core and Task properties."""
    result: dict[str, Any] = {}
    for entry in entries:
        role = entry.get(f"{kind}Type")
        fields = convert(entry) | _read_declared_fields(entry, kind, _find_declaration(entry, kind, declared))
        if role in ("MASTER", "CORE"):
            result[f"{role.capitalize()}{kind}"] = fields
        elif role == "TASK":
            result.setdefault(f"Task{kind}s", []).append(fields)
    return result


def _find_declaration(entry: Mapping[str, Any], kind: GroupOrFleet, instances: Any) -> Mapping[str, Any]:
    """Return the part of `Instances` that declares a group or fleet, or `{}` if none is known."""
    role = str(entry.get(f"{kind}Type"))
    if role == "TASK":
        tasks = get_list(instances, f"Task{kind}s")
        found = [task for task in tasks if get_path(task, "Name") == get_path(entry, "Name")]
    else:
        found = [get_path(instances, f"{role.capitalize()}{kind}")]
    return next((item for item in found if isinstance(item, Mapping)), {})


def _restore_cluster_placeholder(response: Any, cluster: str) -> Any:
    """Replace the cluster id with `${emr.clusterId}`, as written in scaling policy templates."""

    def restore(leaf: Any) -> Any:
        if leaf == cluster:
            return "${emr.clusterId}"
        return leaf

    return map_leaves(response, restore)


def _read_declared_fields(
    entry: Mapping[str, Any], kind: GroupOrFleet, declared: Mapping[str, Any]
) -> dict[str, Any]:
    return {
        name: read(entry, declared[name])
        for name, read in _READERS_IF_DECLARED[kind].items()
        if name in declared
    }


_EDITABLE_SETTINGS: Final = (
    "AutoScalingPolicy",
    "Configurations",
    "InstanceTypeConfigs",
    "ResizeSpecifications",
)
"""Those that ModifyInstanceGroups, ModifyInstanceFleet and PutAutoScalingPolicy change."""


def read_undeclared_settings(context: ResourceRead) -> dict[str, Any]:
    """Return the editable settings that the template omits, by the id of their group or fleet.

    A task group or fleet that `Instances` lacks is left out, because another resource declares it.
    """
    instances = context.get("props.Instances", {})
    kinds: dict[GroupOrFleet, str] = {"InstanceGroup": "groups", "InstanceFleet": "fleets"}
    settings = {}
    for kind, result_key in kinds.items():
        for entry in context.get(result_key, []):
            declared = _find_declaration(entry, kind, instances)
            if entry.get(f"{kind}Type") == "TASK" and not declared:
                continue
            for name, read in _READERS_IF_DECLARED[kind].items():
                if name in _EDITABLE_SETTINGS and name not in declared and (value := read(entry, ())):
                    settings[f"{entry.get('Id')} {name}"] = value
    return settings


def read_undeclared_auto_termination(context: ResourceRead) -> Any:
    """Return whether the cluster ends after its last step, unless the template says so."""
    if context.get("props.Instances.KeepJobFlowAliveWhenNoSteps") is not ABSENT:
        return ABSENT
    return context.get("AutoTerminate")


def read_instances(context: ResourceRead) -> dict[str, Any]:
    """Build the `Instances` property from the cluster and its groups or fleets."""
    declared = context.get("props.Instances", {})
    groups = _restore_cluster_placeholder(context.get("groups", []), context.id)
    attributes = context.get("main.Ec2InstanceAttributes", {})
    return {
        **_group_by_role(groups, "InstanceGroup", _convert_group, declared),
        **_group_by_role(context.get("fleets", []), "InstanceFleet", _FLEET, declared),
        **_PLACEMENT(attributes),
        **pick("TerminationProtected", "UnhealthyNodeReplacement")(context.get("main")),
        "KeepJobFlowAliveWhenNoSteps": not context.get("main.AutoTerminate", False),
        "Placement": pick(AvailabilityZone="Ec2AvailabilityZone")(attributes),
    }
