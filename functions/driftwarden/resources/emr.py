"""Amazon EMR."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import Record
from driftwarden.resources.applicationautoscaling import scaled_by
from driftwarden.resources.caution import Caution, becomes, beyond, lower
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Reading, Update, declares
from driftwarden.resources.convert import Convert, each, if_any, non_empty, pick, tag_list
from driftwarden.resources.siblings import Stack
from driftwarden.resources.sources import EXPERIENCE, TERRAFORM, UNANSWERED
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Tags, Write, as_is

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


def _group(group: Mapping[str, Any]) -> dict[str, Any]:
    stated: dict[str, Any] = _GROUP(group)
    return {"InstanceCount": 0, "InstanceType": ""} | stated


def _in_fleets(reading: Reading) -> bool:
    return bool(reading.get("main.InstanceCollectionType") == "INSTANCE_FLEET")


def _configuration(configuration: Mapping[str, Any]) -> dict[str, Any]:
    """Rename `Properties` to CloudFormation's `ConfigurationProperties`, recursively."""
    inner = [_configuration(one) for one in configuration.get("Configurations") or ()]
    made: dict[str, Any] = pick("Classification", ConfigurationProperties=("Properties", non_empty()))(
        configuration
    )
    return made | ({"Configurations": inner} if inner else {})


def _part(member: str, convert: Convert) -> Callable[[Mapping[str, Any], Any], Any]:
    """Build a reader that returns the converted field, or None if it is empty."""
    return lambda answer, _: convert(answer[member]) if answer.get(member) else None


def _disks(answer: Mapping[str, Any], declared: Collection[str]) -> dict[str, Any]:
    """Group identical volumes. Only declared fields are kept, since EMR adds default volumes."""
    volumes = [volume.get("VolumeSpecification") for volume in answer.get("EbsBlockDevices") or ()]
    kinds = [volume for number, volume in enumerate(volumes) if volume and volume not in volumes[:number]]
    found = {
        "EbsBlockDeviceConfigs": [
            {"VolumeSpecification": kind, "VolumesPerInstance": volumes.count(kind)} for kind in kinds
        ],
        "EbsOptimized": answer.get("EbsOptimized", False),
    }
    return {name: value for name, value in found.items() if name in declared}


_TYPE: Final = pick(
    "InstanceType",
    "WeightedCapacity",
    "BidPrice",
    "BidPriceAsPercentageOfOnDemandPrice",
    "CustomAmiId",
    "Priority",
    Configurations=("Configurations", non_empty(each(_configuration))),
)


def _types(fleet: Mapping[str, Any], declared: Iterable[Mapping[str, Any]]) -> Any:
    """Convert a fleet's instance types, including EBS settings where declared."""
    disks = {one.get("InstanceType"): one.get("EbsConfiguration") for one in declared}
    return [
        _TYPE(kind) | ({"EbsConfiguration": _disks(kind, wanted)} if wanted else {})
        for kind in fleet.get("InstanceTypeSpecifications") or ()
        for wanted in (disks.get(kind.get("InstanceType")),)
    ] or None


_BESIDES: Final[Mapping[str, Mapping[str, Callable[[Mapping[str, Any], Any], Any]]]] = {
    "InstanceGroup": {
        "AutoScalingPolicy": _part("AutoScalingPolicy", pick("Constraints", "Rules")),
        "Configurations": _part("Configurations", each(_configuration)),
        "EbsConfiguration": _disks,
    },
    "InstanceFleet": {
        "InstanceTypeConfigs": _types,
        "LaunchSpecifications": _part("LaunchSpecifications", as_is),
        "ResizeSpecifications": _part("ResizeSpecifications", as_is),
    },
}
"""Readers for fields that cdkd does not capture. They run only if the template declares the field."""


def _by_role(
    found: list[dict[str, Any]], kind: str, convert: Convert, declared: Mapping[str, Any]
) -> dict[str, Any]:
    """Arrange instance groups or fleets under CloudFormation's Master, Core and Task properties."""
    made: dict[str, Any] = {}
    for entry in found:
        role = entry.get(f"{kind}Type")
        if role in ("MASTER", "CORE"):
            name = f"{role.capitalize()}{kind}"
            made[name] = convert(entry) | _besides(entry, kind, declared.get(name, {}))
        elif role == "TASK":
            name = f"Task{kind}s"
            same = (one for one in declared.get(name, ()) if one.get("Name") == entry.get("Name"))
            made.setdefault(name, []).append(convert(entry) | _besides(entry, kind, next(same, {})))
    return made


def _nameless(answer: Any, cluster: str) -> Any:
    """Replace the cluster id with `${emr.clusterId}`, as written in scaling policy templates."""
    if isinstance(answer, Mapping):
        return {name: _nameless(value, cluster) for name, value in answer.items()}
    if isinstance(answer, list):
        return [_nameless(value, cluster) for value in answer]
    return "${emr.clusterId}" if answer == cluster else answer


def _besides(entry: Mapping[str, Any], kind: str, declared: Mapping[str, Any]) -> dict[str, Any]:
    return {name: read(entry, declared[name]) for name, read in _BESIDES[kind].items() if name in declared}


def _instances(reading: Reading) -> dict[str, Any]:
    declared = reading.get("props.Instances", {})
    return {
        **_by_role(_nameless(reading.get("groups", []), reading.id), "InstanceGroup", _group, declared),
        **_by_role(reading.get("fleets", []), "InstanceFleet", _FLEET, declared),
        **_PLACEMENT(reading.get("main.Ec2InstanceAttributes", {})),
        **pick("TerminationProtected", "UnhealthyNodeReplacement")(reading.get("main")),
        "KeepJobFlowAliveWhenNoSteps": not reading.get("main.AutoTerminate", False),
        "Placement": pick(AvailabilityZone="Ec2AvailabilityZone")(
            reading.get("main.Ec2InstanceAttributes", {})
        ),
    }


def _members(kind: str, into: str, when: Callable[[Reading], bool]) -> Call:
    return Call(f"List{kind}", {"ClusterId": "{id}"}, at=kind, into=into, pages=True, when=when, gone=False)


def _policy(name: str, into: str) -> Call:
    return Call(f"Get{name}", {"ClusterId": "{id}"}, at=name, into=into, gone=False, when=declares(name))


def _bootstrap_action(action: Mapping[str, Any]) -> dict[str, Any]:
    script = pick(Path="ScriptPath", Args=("Args", non_empty()))(action)
    return {**pick("Name")(action), "ScriptBootstrapAction": script}


def _steps(steps: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Convert steps in creation order. EMR lists the newest first."""
    return [_step(step) for step in reversed(steps)]


def _step(step: Mapping[str, Any]) -> dict[str, Any]:
    jar: dict[str, Any] = pick(
        "Jar",
        "MainClass",
        Args=("Args", non_empty()),
        StepProperties=("Properties", non_empty(_properties)),
    )(step.get("Config", {}))
    return {**pick("ActionOnFailure", "Name")(step), "HadoopJarStep": jar}


def _properties(found: Mapping[str, str]) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in sorted(found.items())]


def _on_instances(*places: str) -> dict[str, Prop]:
    """Declare the properties shared by instance groups and fleet instance types."""
    facts = {
        "Configurations": Prop(kind=Keyed(("Classification",)), evidence="Configuration reference"),
        "EbsConfiguration.EbsBlockDeviceConfigs": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "EbsConfiguration.EbsBlockDeviceConfigs.*.VolumesPerInstance": Prop(
            default=1, evidence="Terraform's aws_emr_cluster: volumes_per_instance"
        ),
    }
    return {f"Instances.{place}.{name}": fact for place in places for name, fact in facts.items()}


_CAPACITIES: Final = ("TargetOnDemandCapacity", "TargetSpotCapacity")


def _resize(update: Update) -> None:
    """Restore the size of each instance group and fleet, unless a scaling policy controls it."""
    groups = _sizes(update, "InstanceGroup", update.get("groups", []), InstanceCount="RequestedInstanceCount")
    fleets = _sizes(update, "InstanceFleet", update.get("fleets", []), **{c: c for c in _CAPACITIES})
    if not groups and not fleets:
        return
    cluster = update.fill({"ClusterId": "{id}"})
    managed = update.ask("GetManagedScalingPolicy", cluster).get("ManagedScalingPolicy")
    if managed or any(group.get("AutoScalingPolicy") for group in update.get("groups", [])):
        raise UpdateFailed("a scaling policy controls the node count; a revert would override it")
    if groups:
        update.call("ModifyInstanceGroups", {**cluster, "InstanceGroups": groups})
    for fleet in fleets:
        update.call("ModifyInstanceFleet", {**cluster, "InstanceFleet": fleet})


def _sizes(update: Update, kind: str, found: list[dict[str, Any]], **members: str) -> list[dict[str, Any]]:
    """Return the baseline sizes of resized groups or fleets. Task nodes are matched by name."""
    wanted = update.desired["Instances"]
    recorded = {("TASK", one.get("Name")): one for one in wanted.get(f"Task{kind}s", ())}
    recorded["CORE", None] = wanted.get(f"Core{kind}", {})
    changed = []
    for entry in found:
        role = entry[f"{kind}Type"]
        ours = recorded.get((role, entry.get("Name") if role == "TASK" else None), {})
        size = {n: ours[n] for n, theirs in members.items() if n in ours and ours[n] != entry.get(theirs, 0)}
        if size:
            changed.append({f"{kind}Id": entry["Id"], **size})
    return changed


def _managed(record: Record, _: Stack) -> Iterator[tuple[Any, Any]]:
    """Yield the range within which managed scaling may resize any group or fleet."""
    policy = record.properties.get("ManagedScalingPolicy")
    limits = policy.get("ComputeLimits") if isinstance(policy, Mapping) else None
    if isinstance(limits, Mapping):
        yield 0, limits.get("MaximumCapacityUnits")


_SCALED: Final = Prop(moved_by=_managed, evidence="PutManagedScalingPolicy reference")


def _sooner(desired: Any, live: Any) -> bool:
    idle = [side.get("IdleTimeout") if isinstance(side, Mapping) else None for side in (desired, live)]
    return idle[0] is not None and lower(*idle)


_BY_ID: Final = {"ClusterId": "{id}"}
_AMONG: Final = {"JobFlowIds": ["{id}"]}
_PROTECTION = Write("SetTerminationProtection", _AMONG)
_LIFETIME = Write("SetKeepJobFlowAliveWhenNoSteps", _AMONG)
_REPLACEMENT = Write("SetUnhealthyNodeReplacement", _AMONG)
_VISIBILITY = Write("SetVisibleToAllUsers", _AMONG)
_SIZES = By(_resize, ("ModifyInstanceGroups", "ModifyInstanceFleet"))
_STEPS_AT_ONCE = Write("ModifyCluster", _BY_ID)
_IDLE = Write("PutAutoTerminationPolicy", _BY_ID)
_NOT_IDLE = Write("RemoveAutoTerminationPolicy", _BY_ID)
_SCALING = Write("PutManagedScalingPolicy", _BY_ID)
_NO_SCALING = Write("RemoveManagedScalingPolicy", _BY_ID)
_TAGS = Tags("AddTags", "RemoveTags", {"ResourceId": "{id}"})


CLUSTER = ResourceType(
    name="AWS::EMR::Cluster",
    service="emr",
    # EMR has no not-found code; it rejects an unknown cluster id as an invalid request.
    gone=("InvalidRequestException",),
    calls=(
        Call("DescribeCluster", {"ClusterId": "{id}"}, at="Cluster"),
        _members("InstanceGroups", "groups", lambda reading: not _in_fleets(reading)),
        _members("InstanceFleets", "fleets", _in_fleets),
        _members("BootstrapActions", "bootstrap", declares("BootstrapActions")),
        _members("Steps", "steps", declares("Steps")),
        _policy("AutoTerminationPolicy", "idle"),
        _policy("ManagedScalingPolicy", "scaling"),
    ),
    properties={
        "AdditionalInfo": Prop(unread="no API returns it", held=True, evidence="Cluster reference"),
        "Applications": Prop(empty=[], kind=Kind.SET, evidence=TERRAFORM),
        "AutoScalingRole": Prop(empty=""),
        "AutoTerminationPolicy": Prop(
            if_any(pick("IdleTimeout")),
            at="idle",
            write=_IDLE,
            remove=_NOT_IDLE,
            warn=Caution("the cluster terminates, with its data, after a shorter idle time", _sooner),
        ),
        "BootstrapActions": Prop(each(_bootstrap_action), at="bootstrap"),
        "Configurations": Prop(
            if_any(each(_configuration)), kind=Keyed(("Classification",)), evidence="Configuration reference"
        ),
        "CustomAmiId": Prop(empty=""),
        "EbsRootVolumeIops": Prop(),
        "EbsRootVolumeSize": Prop(),
        "EbsRootVolumeThroughput": Prop(),
        "Instances": Prop(
            read=_instances,
            write=_SIZES,
            refuse=Caution(
                "the instances of a running cluster can change only in number",
                beyond(
                    *_CAPACITIES,
                    "HadoopVersion",
                    "InstanceCount",
                    "KeepJobFlowAliveWhenNoSteps",
                    "TerminationProtected",
                    "UnhealthyNodeReplacement",
                ),
            ),
        ),
        **_on_instances("CoreInstanceFleet.InstanceTypeConfigs.*"),
        **{f"Instances.CoreInstanceFleet.{name}": _SCALED for name in _CAPACITIES},
        **_on_instances("CoreInstanceGroup"),
        "Instances.CoreInstanceGroup.InstanceCount": replace(
            _SCALED,
            warn=Caution("core nodes are removed after HDFS decommissioning, which can take hours", lower),
        ),
        "Instances.HadoopVersion": Prop(unread="determined by the EMR release", evidence=UNANSWERED),
        "Instances.KeepJobFlowAliveWhenNoSteps": Prop(
            if_declared=True,
            write=_LIFETIME,
            to="KeepJobFlowAliveWhenNoSteps",
            warn=Caution("the cluster terminates, with its data, after its last step", becomes(False)),
        ),
        **_on_instances("MasterInstanceFleet.InstanceTypeConfigs.*", "MasterInstanceGroup"),
        "Instances.MasterInstanceGroup.InstanceCount": Prop(refuse="the primary node count is fixed"),
        "Instances.Placement": Prop(if_declared=True),
        **_on_instances("TaskInstanceFleets.*.InstanceTypeConfigs.*"),
        **{f"Instances.TaskInstanceFleets.*.{name}": _SCALED for name in _CAPACITIES},
        **_on_instances("TaskInstanceGroups.*"),
        "Instances.TaskInstanceGroups.*.InstanceCount": _SCALED,
        "Instances.TerminationProtected": Prop(
            write=_PROTECTION,
            to="TerminationProtected",
            warn=Caution("termination protection is disabled", becomes(False)),
        ),
        "Instances.UnhealthyNodeReplacement": Prop(write=_REPLACEMENT, to="UnhealthyNodeReplacement"),
        "JobFlowRole": Prop(at="Ec2InstanceAttributes.IamInstanceProfile", empty=""),
        "KerberosAttributes": Prop(if_any(pick("ADDomainJoinUser", "Realm"))),
        **{
            f"KerberosAttributes.{name}": Prop(unread="passwords cannot be read", evidence=EXPERIENCE)
            for name in ("ADDomainJoinPassword", "CrossRealmTrustPrincipalPassword", "KdcAdminPassword")
        },
        "LogEncryptionKmsKeyId": Prop(empty=""),
        "LogUri": Prop(empty=""),
        "ManagedScalingPolicy": Prop(
            if_any(as_is), at="scaling", write=_SCALING, send=as_is, remove=_NO_SCALING
        ),
        "Name": Prop(empty=""),
        "OSReleaseLabel": Prop(empty=""),
        "PlacementGroupConfigs": Prop(
            if_any(each(pick("InstanceRole", "PlacementStrategy"))), at="PlacementGroups"
        ),
        "ReleaseLabel": Prop(empty=""),
        "ScaleDownBehavior": Prop(empty=""),
        "SecurityConfiguration": Prop(empty=""),
        "ServiceRole": Prop(empty=""),
        "StepConcurrencyLevel": Prop(write=_STEPS_AT_ONCE, unset=1),
        "Steps": Prop(_steps, at="steps", kind=Kind.AT_LEAST, evidence="AddJobFlowSteps reference"),
        "Tags": Prop(tag_list, empty=[], write=_TAGS),
        "VisibleToAllUsers": Prop(
            empty=False,
            write=_VISIBILITY,
            warn=Caution("only the cluster's creator can manage it", becomes(False)),
        ),
    },
    writes=(
        _PROTECTION,
        _LIFETIME,
        _REPLACEMENT,
        _VISIBILITY,
        _STEPS_AT_ONCE,
        _IDLE,
        _NOT_IDLE,
        _SCALING,
        _NO_SCALING,
        _TAGS,
        _SIZES,
    ),
)


def _is_group(record: Record, resource: str) -> bool:
    """Match a scalable target id of the form `instancegroup/{cluster}/{group}`."""
    return resource.rpartition("/")[2] == record.physical_id


INSTANCE_GROUP_CONFIG = ResourceType(
    name="AWS::EMR::InstanceGroupConfig",
    properties={
        "InstanceCount": Prop(moved_by=scaled_by("elasticmapreduce:instancegroup:InstanceCount", _is_group)),
    },
)


TYPES = (CLUSTER, INSTANCE_GROUP_CONFIG)
