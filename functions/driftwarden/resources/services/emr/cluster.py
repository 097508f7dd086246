"""EMR clusters and instance groups."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import UNKNOWN, ResourceState
from driftwarden.resources.services.applicationautoscaling import scaled_by
from driftwarden.resources.services.emr.instances import (
    GroupOrFleet,
    convert_configuration,
    read_instances,
    read_undeclared_auto_termination,
    read_undeclared_settings,
    uses_fleets,
)
from driftwarden.resources.spec.citations import (
    BUG_REPORT,
    NOT_IN_RESPONSE,
    RECORDED,
    SCHEMA_DESCRIPTION,
    TERRAFORM,
    UNDOCUMENTED,
)
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.converters import drop_empty_result, map_items, non_empty, pick, tag_list
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import ScalingRange, SiblingLookup, mapping_or_empty, refers_to
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes, decreases, differs_outside
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import CustomWrite, TagWrite, Write, as_is

_CAPACITIES: Final = ("TargetOnDemandCapacity", "TargetSpotCapacity")


def _build_list_call(kind: str, result_key: str, when: Callable[[ResourceRead], bool]) -> Call:
    return Call(
        f"List{kind}",
        {"ClusterId": "{id}"},
        result_path=kind,
        result_key=result_key,
        paginate=True,
        when=when,
        detects_deletion=False,
    )


def _build_policy_call(name: str, result_key: str) -> Call:
    return Call(
        f"Get{name}",
        {"ClusterId": "{id}"},
        result_path=name,
        result_key=result_key,
        detects_deletion=False,
        optional=(name,),
    )


def _convert_bootstrap_action(action: Mapping[str, Any]) -> dict[str, Any]:
    script = pick(Path="ScriptPath", Args=("Args", non_empty()))(action)
    return {**pick("Name")(action), "ScriptBootstrapAction": script}


def _convert_steps(steps: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Convert steps in creation order. EMR lists the newest first."""
    return [_convert_step(step) for step in reversed(steps)]


def _convert_step(step: Mapping[str, Any]) -> dict[str, Any]:
    jar: dict[str, Any] = pick(
        "Jar",
        "MainClass",
        Args=("Args", non_empty()),
        StepProperties=("Properties", non_empty(_convert_step_properties)),
    )(step.get("Config", {}))
    return {**pick("ActionOnFailure", "Name")(step), "HadoopJarStep": jar}


def _convert_step_properties(fields: Mapping[str, str]) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in sorted(fields.items())]


def _build_instance_props(path: str) -> dict[str, Prop]:
    """Declare the properties shared by instance groups and fleet instance types."""
    props = {
        "Configurations": Prop(kind=KeyedList(("Classification",)), evidence="Configuration reference"),
        "EbsConfiguration.EbsBlockDeviceConfigs.*.VolumesPerInstance": Prop(
            default=1, evidence="Terraform's aws_emr_cluster: volumes_per_instance"
        ),
    }
    return {f"Instances.{path}.{name}": prop for name, prop in props.items()}


def _build_fleet_enums(prefix: str = "") -> dict[str, Prop]:
    """Declare the fields of a fleet in which EMR returns a value such as `lowest-price` as `LOWEST_PRICE`."""
    paths = []
    for block in ("LaunchSpecifications.{}Specification", "ResizeSpecifications.{}ResizeSpecification"):
        on_demand = block.format("OnDemand")
        paths += [
            f"{on_demand}.AllocationStrategy",
            f"{on_demand}.CapacityReservationOptions.CapacityReservationPreference",
            f"{on_demand}.CapacityReservationOptions.UsageStrategy",
            f"{block.format('Spot')}.AllocationStrategy",
        ]
    return {f"{prefix}{path}": Prop(kind=ComparisonKind.ENUM, evidence=RECORDED) for path in paths}


def _get_managed_scaling_range(record: ResourceState, _: SiblingLookup) -> Iterator[ScalingRange]:
    """Yield the range within which managed scaling may resize any group or fleet."""
    limits = get_path(record.properties, "ManagedScalingPolicy.ComputeLimits")
    if isinstance(limits, Mapping):
        yield ScalingRange(0, limits.get("MaximumCapacityUnits"))


_SCALED: Final = Prop(autoscaled_by=_get_managed_scaling_range, evidence="PutManagedScalingPolicy reference")


def _shortens_idle_timeout(desired: Any, live: Any) -> bool:
    desired_timeout = mapping_or_empty(desired).get("IdleTimeout")
    live_timeout = mapping_or_empty(live).get("IdleTimeout")
    return desired_timeout is not None and decreases(desired_timeout, live_timeout)


_BY_ID: Final = {"ClusterId": "{id}"}
_BY_JOB_FLOW_ID: Final = {"JobFlowIds": ["{id}"]}
_PROTECTION = Write("SetTerminationProtection", _BY_JOB_FLOW_ID)
_LIFETIME = Write("SetKeepJobFlowAliveWhenNoSteps", _BY_JOB_FLOW_ID)
_REPLACEMENT = Write("SetUnhealthyNodeReplacement", _BY_JOB_FLOW_ID)
_VISIBILITY = Write("SetVisibleToAllUsers", _BY_JOB_FLOW_ID)


def _resize(update: ResourceUpdate) -> None:
    """Restore the size of each instance group and fleet, unless a scaling policy controls it."""
    groups = _find_changed_sizes(
        update, "InstanceGroup", update.get("groups", []), {"InstanceCount": "RequestedInstanceCount"}
    )
    fleets = _find_changed_sizes(
        update, "InstanceFleet", update.get("fleets", []), {name: name for name in _CAPACITIES}
    )
    if not groups and not fleets:
        return

    cluster = update.fill({"ClusterId": "{id}"})
    managed = update.call_read("GetManagedScalingPolicy", cluster).get("ManagedScalingPolicy")
    if managed or any(group.get("AutoScalingPolicy") for group in update.get("groups", [])):
        raise UpdateFailed(
            "a scaling policy controls the node count, and a revert would override that policy"
        )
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

        # ModifyInstanceFleet needs both capacities, even if only one changes.
        live = {name: entry.get(response_field, 0) for name, response_field in fields.items()}
        size = {name: baseline.get(name, count) for name, count in live.items()}
        if size != live:
            changed.append({f"{kind}Id": entry["Id"], **size})
    return changed


_SIZES = CustomWrite(_resize, ("ModifyInstanceGroups", "ModifyInstanceFleet"))
_STEP_CONCURRENCY = Write("ModifyCluster", _BY_ID)
_AUTO_TERMINATION = Write("PutAutoTerminationPolicy", _BY_ID)
_SCALING = Write("PutManagedScalingPolicy", _BY_ID)
_TAGS = TagWrite("AddTags", "RemoveTags", {"ResourceId": "{id}"})


CLUSTER = ResourceType(
    name="AWS::EMR::Cluster",
    # EMR has no not-found code; it rejects an unknown cluster id as an invalid request.
    not_found_codes=("InvalidRequestException",),
    calls=(
        Call("DescribeCluster", {"ClusterId": "{id}"}, result_path="Cluster", status_path="Status.State"),
        _build_list_call("InstanceGroups", "groups", lambda context: not uses_fleets(context)),
        _build_list_call("InstanceFleets", "fleets", uses_fleets),
        _build_list_call("BootstrapActions", "bootstrap", stack_expects("BootstrapActions")),
        _build_list_call("Steps", "steps", stack_expects("Steps")),
        _build_policy_call("AutoTerminationPolicy", "idle"),
        _build_policy_call("ManagedScalingPolicy", "scaling"),
    ),
    uncaptured=("AutoTerminationPolicy", "ManagedScalingPolicy"),
    read_formats={"AutoTerminationPolicy": 1, "ManagedScalingPolicy": 1},
    non_schema_fields={
        "AutoTerminate": WatchedField(
            read_undeclared_auto_termination, safe=(False,), derived_from=("Instances",)
        ),
        "InstanceSettings": WatchedField(read_undeclared_settings, empty={}, derived_from=("Instances",)),
    },
    properties={
        "AdditionalInfo": Prop(unreadable_reason="no API returns it", evidence="Cluster reference"),
        "Applications": Prop(empty=[], kind=ComparisonKind.SET, evidence=TERRAFORM),
        "AutoScalingRole": Prop(empty=""),
        "AutoTerminationPolicy": Prop(
            drop_empty_result(pick("IdleTimeout")),
            response_path="idle",
            write=_AUTO_TERMINATION,
            remove=Write("RemoveAutoTerminationPolicy", _BY_ID),
            warn=RevertWarning(
                "the cluster terminates, with its data, after a shorter idle time",
                _shortens_idle_timeout,
                restates=("D-LIFE",),
            ),
            never_defaulted=True,
            evidence="PutAutoTerminationPolicy reference",
        ),
        "BootstrapActions": Prop(map_items(_convert_bootstrap_action), response_path="bootstrap"),
        "Configurations": Prop(
            drop_empty_result(map_items(convert_configuration)),
            kind=KeyedList(("Classification",)),
            evidence="Configuration reference",
        ),
        "CustomAmiId": Prop(empty=""),
        "EbsRootVolumeIops": Prop(),
        "EbsRootVolumeSize": Prop(),
        "EbsRootVolumeThroughput": Prop(),
        "Instances": Prop(
            read=read_instances,
            write=_SIZES,
            refuse=RevertWarning(
                "only the number of instances can change in a running cluster",
                differs_outside(
                    *_CAPACITIES,
                    "HadoopVersion",
                    "InstanceCount",
                    "KeepJobFlowAliveWhenNoSteps",
                    "TerminationProtected",
                    "UnhealthyNodeReplacement",
                ),
            ),
        ),
        **_build_instance_props("CoreInstanceFleet.InstanceTypeConfigs.*"),
        **_build_fleet_enums("Instances.CoreInstanceFleet."),
        **{f"Instances.CoreInstanceFleet.{name}": _SCALED for name in _CAPACITIES},
        **_build_instance_props("CoreInstanceGroup"),
        "Instances.CoreInstanceGroup.InstanceCount": replace(
            _SCALED,
            warn=RevertWarning(
                "core nodes are removed after HDFS decommissioning, which can take hours", decreases
            ),
        ),
        "Instances.HadoopVersion": Prop(
            unreadable_reason="the EMR release determines it", evidence=NOT_IN_RESPONSE
        ),
        "Instances.KeepJobFlowAliveWhenNoSteps": Prop(
            if_declared=True,
            write=_LIFETIME,
            request_path="KeepJobFlowAliveWhenNoSteps",
            warn=RevertWarning("the cluster terminates, with its data, after its last step", becomes(False)),
        ),
        **_build_instance_props("MasterInstanceFleet.InstanceTypeConfigs.*"),
        **_build_fleet_enums("Instances.MasterInstanceFleet."),
        **_build_instance_props("MasterInstanceGroup"),
        "Instances.MasterInstanceGroup.InstanceCount": Prop(refuse="the primary node count is fixed"),
        "Instances.Placement": Prop(if_declared=True),
        **_build_instance_props("TaskInstanceFleets.*.InstanceTypeConfigs.*"),
        **_build_fleet_enums("Instances.TaskInstanceFleets.*."),
        **{f"Instances.TaskInstanceFleets.*.{name}": _SCALED for name in _CAPACITIES},
        **_build_instance_props("TaskInstanceGroups.*"),
        "Instances.TaskInstanceGroups.*.InstanceCount": _SCALED,
        "Instances.TerminationProtected": Prop(
            write=_PROTECTION,
            request_path="TerminationProtected",
            warn=RevertWarning("termination protection is disabled", becomes(False), restates=("D-DEL",)),
        ),
        "Instances.UnhealthyNodeReplacement": Prop(
            write=_REPLACEMENT, request_path="UnhealthyNodeReplacement"
        ),
        "JobFlowRole": Prop(response_path="Ec2InstanceAttributes.IamInstanceProfile", empty=""),
        "KerberosAttributes": Prop(drop_empty_result(pick("ADDomainJoinUser", "Realm"))),
        **{
            f"KerberosAttributes.{name}": Prop(
                unreadable_reason="passwords cannot be read", evidence=UNDOCUMENTED
            )
            for name in ("ADDomainJoinPassword", "CrossRealmTrustPrincipalPassword", "KdcAdminPassword")
        },
        "LogEncryptionKmsKeyId": Prop(empty=""),
        "LogUri": Prop(empty=""),
        "ManagedScalingPolicy": Prop(
            drop_empty_result(as_is),
            response_path="scaling",
            write=_SCALING,
            serialize=as_is,
            remove=Write("RemoveManagedScalingPolicy", _BY_ID),
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "Name": Prop(empty=""),
        "OSReleaseLabel": Prop(empty=""),
        "PlacementGroupConfigs": Prop(
            drop_empty_result(map_items(pick("InstanceRole", "PlacementStrategy"))),
            response_path="PlacementGroups",
        ),
        "ReleaseLabel": Prop(empty=""),
        "ScaleDownBehavior": Prop(empty=""),
        "SecurityConfiguration": Prop(empty=""),
        "ServiceRole": Prop(empty=""),
        "StepConcurrencyLevel": Prop(write=_STEP_CONCURRENCY, unset=1),
        "Steps": Prop(
            _convert_steps,
            response_path="steps",
            kind=ComparisonKind.AT_LEAST,
            evidence="AddJobFlowSteps reference",
        ),
        "Tags": Prop(tag_list, empty=[], write=_TAGS),
        "VisibleToAllUsers": Prop(
            empty=False,
            initial_value=UNKNOWN,
            evidence="RunJobFlow reference: the default depends on how the cluster is created",
            write=_VISIBILITY,
            refuse=RevertWarning("EMR ignores a request to hide a cluster from other users", becomes(False)),
        ),
    },
    writes=(
        _PROTECTION,
        _LIFETIME,
        _REPLACEMENT,
        _VISIBILITY,
        _STEP_CONCURRENCY,
        _AUTO_TERMINATION,
        _SCALING,
        _TAGS,
        _SIZES,
    ),
    has_data=True,
)


def _is_group(record: ResourceState, resource: str) -> bool:
    """Match a scalable target id of the form `instancegroup/{cluster}/{group}`."""
    return resource.rpartition("/")[2] == record.physical_id


def _find_member_ranges(record: ResourceState, stack: SiblingLookup) -> Iterator[ScalingRange]:
    """Yield the ranges of a separately declared group or fleet, including its cluster's managed scaling."""
    yield from scaled_by("elasticmapreduce:instancegroup:InstanceCount", _is_group)(record, stack)
    for cluster in stack.find_by_type("AWS::EMR::Cluster"):
        if any(refers_to(record.properties.get(name), cluster) for name in ("ClusterId", "JobFlowId")):
            yield from _get_managed_scaling_range(cluster, stack)


_SCALED_MEMBER: Final = Prop(autoscaled_by=_find_member_ranges, evidence=BUG_REPORT)

INSTANCE_FLEET_CONFIG = ResourceType(
    name="AWS::EMR::InstanceFleetConfig",
    properties={
        **_build_fleet_enums(),
        "TargetOnDemandCapacity": _SCALED_MEMBER,
        "TargetSpotCapacity": _SCALED_MEMBER,
    },
)

INSTANCE_GROUP_CONFIG = ResourceType(
    name="AWS::EMR::InstanceGroupConfig",
    properties={
        "InstanceCount": _SCALED_MEMBER,
    },
)
