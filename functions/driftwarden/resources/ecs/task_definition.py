"""Amazon ECS: task definitions."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.answers import EmptyAnswer
from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import capitalised, each, if_any, renamed, tag_list
from driftwarden.resources.sources import EXPERIENCE, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType


def _task_definition(answer: Any, _: Reading) -> Any:
    """Treat a deregistered task definition as deleted; it stays visible with status INACTIVE."""
    described = answer.get("taskDefinition")
    if described is None:
        raise EmptyAnswer("ecs:DescribeTaskDefinition", "taskDefinition")
    if described.get("status") in {"INACTIVE", "DELETE_IN_PROGRESS"}:
        return ABSENT
    return described | {"tags": answer.get("tags", [])}


_USER_MAPS: Final = ("dockerLabels", "options", "driverOpts", "labels")


def _container(container: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a container definition, dropping the defaults that ECS fills in."""
    made = capitalised(*_USER_MAPS)(container)
    if "LinuxParameters" in made:
        linux = made["LinuxParameters"]
        capabilities = {"Capabilities": _filled(linux["Capabilities"])} if "Capabilities" in linux else {}
        made["LinuxParameters"] = _filled(linux | capabilities)
    filled_in = {"Cpu": 0, "VersionConsistency": "enabled"}
    return {k: v for k, v in _filled(made).items() if filled_in.get(k) != v}


def _filled(value: Mapping[str, Any]) -> dict[str, Any]:
    return {k: v for k, v in value.items() if v not in ([], {})}


def _volume(volume: Mapping[str, Any]) -> dict[str, Any]:
    made = {_VOLUMES.get(k, k): v for k, v in capitalised(*_USER_MAPS)(volume).items()}
    if "EFSVolumeConfiguration" in made:
        made["EFSVolumeConfiguration"] = _efs(made["EFSVolumeConfiguration"])
    return made


def _efs(configuration: Mapping[str, Any]) -> dict[str, Any]:
    made = {"FilesystemId" if k == "FileSystemId" else k: v for k, v in configuration.items()}
    if "AuthorizationConfig" in made:
        authorization = made["AuthorizationConfig"]
        made["AuthorizationConfig"] = {"IAM" if k == "Iam" else k: v for k, v in authorization.items()}
    return made


_VOLUMES: Final = {
    "EfsVolumeConfiguration": "EFSVolumeConfiguration",
    "FsxWindowsFileServerVolumeConfiguration": "FSxWindowsFileServerVolumeConfiguration",
    "S3filesVolumeConfiguration": "S3FilesVolumeConfiguration",
}


TASK_DEFINITION = ResourceType(
    name="AWS::ECS::TaskDefinition",
    service="ecs",
    lowercase=True,
    gone=("ClientException: Unable to describe task definition",),
    calls=(
        Call("DescribeTaskDefinition", {"taskDefinition": "{id}", "include": ["TAGS"]}, at=_task_definition),
    ),
    properties={
        "ContainerDefinitions": Prop(each(_container), empty=[]),
        "ContainerDefinitions.*.Cpu": Prop(
            default=0, evidence="ContainerDefinition reference: none is passed on as 0"
        ),
        "ContainerDefinitions.*.DependsOn": Prop(
            kind=Keyed(("ContainerName",)),
            evidence="ContainerDefinition reference: a container may depend on several",
        ),
        "ContainerDefinitions.*.MountPoints": Prop(kind=Keyed(("ContainerPath",)), evidence=EXPERIENCE),
        "ContainerDefinitions.*.PortMappings.*.Protocol": Prop(
            default="tcp", evidence="PortMapping reference"
        ),
        "Cpu": Prop(kind=Kind.UNITS, evidence="RegisterTaskDefinition reference"),
        "EnableFaultInjection": Prop(),
        "EphemeralStorage": Prop(lambda size: {"SizeInGiB": size}, at="ephemeralStorage.sizeInGiB"),
        "ExecutionRoleArn": Prop(),
        "Family": Prop(),
        "InferenceAccelerators": Prop(
            if_any(capitalised()),
            kind=Keyed(("DeviceName",)),
            evidence="InferenceAccelerator reference: containers refer to its name",
        ),
        "IpcMode": Prop(),
        "Memory": Prop(kind=Kind.UNITS, evidence="RegisterTaskDefinition reference"),
        "NetworkMode": Prop(),
        "PidMode": Prop(),
        "PlacementConstraints": Prop(capitalised(), empty=[]),
        "ProxyConfiguration": Prop(
            lambda proxy: renamed({"Properties": "ProxyConfigurationProperties"})(capitalised()(proxy))
        ),
        "RequiresCompatibilities": Prop(empty=[]),
        "RuntimePlatform": Prop(capitalised()),
        "Tags": Prop(tag_list),
        "TaskRoleArn": Prop(),
        "Volumes": Prop(each(_volume), empty=[], kind=Keyed(("Name",)), evidence=TERRAFORM),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

TYPES = (TASK_DEFINITION,)
