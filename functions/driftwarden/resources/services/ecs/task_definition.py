"""Amazon ECS: task definitions."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.citations import TERRAFORM, UNDOCUMENTED
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.converters import (
    capitalize_keys,
    chain,
    drop_empty_result,
    map_items,
    rename_fields,
    tag_list,
)
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError
from driftwarden.resources.spec.types import ResourceType


def _extract_task_definition(response: Any, _: ResourceRead) -> Any:
    """Treat a deregistered task definition as deleted; it stays visible with status INACTIVE."""
    described = response.get("taskDefinition")
    if described is None:
        raise EmptyResponseError("ecs:DescribeTaskDefinition", "taskDefinition")
    if described.get("status") in {"INACTIVE", "DELETE_IN_PROGRESS"}:
        return ABSENT
    return described | {"tags": response.get("tags", [])}


_USER_MAPS: Final = ("dockerLabels", "options", "driverOpts", "labels")


def _convert_container(container: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a container definition, dropping the defaults that ECS fills in."""
    result = capitalize_keys(*_USER_MAPS)(container)
    if "LinuxParameters" in result:
        linux = result["LinuxParameters"]
        if "Capabilities" in linux:
            linux["Capabilities"] = _drop_empty(linux["Capabilities"])
        result["LinuxParameters"] = _drop_empty(linux)
    defaults = {"Cpu": 0, "VersionConsistency": "enabled"}
    return {name: value for name, value in _drop_empty(result).items() if defaults.get(name) != value}


def _drop_empty(value: Mapping[str, Any]) -> dict[str, Any]:
    return {name: item for name, item in value.items() if item not in ([], {})}


def _convert_volume(volume: Mapping[str, Any]) -> dict[str, Any]:
    result = _rename_keys(capitalize_keys(*_USER_MAPS)(volume), _VOLUME_FIELD_NAMES)
    if "EFSVolumeConfiguration" in result:
        result["EFSVolumeConfiguration"] = _convert_efs_config(result["EFSVolumeConfiguration"])
    return result


def _convert_efs_config(configuration: Mapping[str, Any]) -> dict[str, Any]:
    result = _rename_keys(configuration, {"FileSystemId": "FilesystemId"})
    if "AuthorizationConfig" in result:
        result["AuthorizationConfig"] = _rename_keys(result["AuthorizationConfig"], {"Iam": "IAM"})
    return result


def _rename_keys(fields: Mapping[str, Any], new_names: Mapping[str, str]) -> dict[str, Any]:
    return {new_names.get(name, name): value for name, value in fields.items()}


_VOLUME_FIELD_NAMES: Final = {
    "EfsVolumeConfiguration": "EFSVolumeConfiguration",
    "FsxWindowsFileServerVolumeConfiguration": "FSxWindowsFileServerVolumeConfiguration",
    "S3filesVolumeConfiguration": "S3FilesVolumeConfiguration",
}


TASK_DEFINITION = ResourceType(
    name="AWS::ECS::TaskDefinition",
    camel_case_api=True,
    not_found_codes=("ClientException: Unable to describe task definition",),
    calls=(
        Call(
            "DescribeTaskDefinition",
            {"taskDefinition": "{id}", "include": ["TAGS"]},
            result_path=_extract_task_definition,
        ),
    ),
    properties={
        "ContainerDefinitions": Prop(map_items(_convert_container), empty=[]),
        "ContainerDefinitions.*.Cpu": Prop(
            default=0, evidence="ContainerDefinition reference: an omitted value is sent as 0"
        ),
        "ContainerDefinitions.*.DependsOn": Prop(
            kind=KeyedList(("ContainerName",)),
            evidence="ContainerDefinition reference: a container may depend on several",
        ),
        "ContainerDefinitions.*.MountPoints": Prop(kind=KeyedList(("ContainerPath",)), evidence=UNDOCUMENTED),
        "ContainerDefinitions.*.PortMappings.*.Protocol": Prop(
            default="tcp", evidence="PortMapping reference"
        ),
        "Cpu": Prop(kind=ComparisonKind.UNITS, evidence="RegisterTaskDefinition reference"),
        "EnableFaultInjection": Prop(),
        "EphemeralStorage": Prop(
            lambda size: {"SizeInGiB": size}, response_path="ephemeralStorage.sizeInGiB"
        ),
        "ExecutionRoleArn": Prop(),
        "Family": Prop(),
        "InferenceAccelerators": Prop(
            drop_empty_result(capitalize_keys()),
            kind=KeyedList(("DeviceName",)),
            evidence="InferenceAccelerator reference: containers refer to its name",
        ),
        "IpcMode": Prop(),
        "Memory": Prop(kind=ComparisonKind.UNITS, evidence="RegisterTaskDefinition reference"),
        "NetworkMode": Prop(),
        "PidMode": Prop(),
        "PlacementConstraints": Prop(capitalize_keys(), empty=[]),
        "ProxyConfiguration": Prop(
            chain(capitalize_keys(), rename_fields({"Properties": "ProxyConfigurationProperties"}))
        ),
        "RequiresCompatibilities": Prop(empty=[]),
        "RuntimePlatform": Prop(capitalize_keys()),
        "Tags": Prop(tag_list),
        "TaskRoleArn": Prop(),
        "Volumes": Prop(map_items(_convert_volume), empty=[], kind=KeyedList(("Name",)), evidence=TERRAFORM),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)
