"""Lambda functions, layer versions and microVM images."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, UNKNOWN
from driftwarden.resources.answers import EmptyAnswer
from driftwarden.resources.caution import Caution
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update, declares
from driftwarden.resources.convert import (
    completed,
    each,
    every,
    holding,
    if_any,
    non_empty,
    pick,
    tag_list,
    tag_map,
)
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write, as_is

_GONE: Final = ("ResourceNotFoundException",)
_NO_VPC: Final = {"SubnetIds": [], "SecurityGroupIds": [], "Ipv6AllowedForDualStack": False}


def _configuration(answer: Any, _: Reading) -> Any:
    """Merge GetFunction's Configuration with its Code, Concurrency and Tags."""
    configuration = answer.get("Configuration")
    if not configuration:
        raise EmptyAnswer("lambda:GetFunction", "Configuration")
    beside = {name: answer.get(name) for name in ("Code", "Concurrency", "Tags")}
    return {**configuration, **beside}


def _is_no_image(reading: Reading) -> bool:
    """Container images have no managed runtime, and cannot be signed."""
    return bool(reading.get("main.PackageType") != "Image")


def _environment(told: Any) -> dict[str, Any]:
    """Return the variables, or UNKNOWN if Lambda could not decrypt them for the caller."""
    variables = told.get("Variables", {})
    return {"Variables": UNKNOWN if told.get("Error") and not variables else variables}


def _logging(config: Any) -> Any:
    picked = pick("LogFormat", "ApplicationLogLevel", "SystemLogLevel", "LogGroup")(config)
    return picked if "LogFormat" in picked else ABSENT


def _runtime_management(config: Any) -> Any:
    return pick("UpdateRuntimeOn", "RuntimeVersionArn")(config) if config.get("UpdateRuntimeOn") else ABSENT


_FUNCTION: Final = {"FunctionName": "{id}"}


def _settled(update: Update) -> bool:
    """Check whether Lambda can accept the next update, and raise if the last one failed."""
    status = update.get("main.LastUpdateStatus", "Successful")
    if status == "Failed":
        reason = update.get("main.LastUpdateStatusReasonCode", "no reason given")
        raise UpdateFailed(f"Lambda could not apply the configuration to {update.id} ({reason})")
    return bool(status == "Successful")


def _stops_or_starts(desired: Any, live: Any) -> bool:
    return bool(desired == 0) != bool(live == 0)


def _unprotected(desired: Any, _: Any) -> bool:
    return desired is ABSENT or not desired


_FUNCTION_CONFIGURATION = Write("UpdateFunctionConfiguration", _FUNCTION, ready=_settled)
_FUNCTION_RECURSION_CONFIG = Write("PutFunctionRecursionConfig", _FUNCTION)
_FUNCTION_CONCURRENCY = Write("PutFunctionConcurrency", _FUNCTION)
_DELETE_FUNCTION_CONCURRENCY = Write("DeleteFunctionConcurrency", _FUNCTION)
_FUNCTION_CODE_SIGNING_CONFIG = Write("PutFunctionCodeSigningConfig", _FUNCTION)
_DELETE_FUNCTION_CODE_SIGNING_CONFIG = Write("DeleteFunctionCodeSigningConfig", _FUNCTION)
_RUNTIME_MANAGEMENT_CONFIG = Write("PutRuntimeManagementConfig", _FUNCTION, style="whole")
_FUNCTION_TAGS = Tags("TagResource", "UntagResource", {"Resource": "{main.FunctionArn}"}, pairs=tag_map)

FUNCTION = ResourceType(
    name="AWS::Lambda::Function",
    service="lambda",
    evidence="UpdateFunctionConfiguration reference",
    gone=_GONE,
    calls=(
        # Not batched: ListFunctions omits reserved concurrency, and GetFunctionConcurrency has a lower quota.
        Call("GetFunction", {"FunctionName": "{id}"}, at=_configuration),
        Call("GetFunctionRecursionConfig", {"FunctionName": "{id}"}, into="recursion", absent=_GONE),
        Call(
            "GetFunctionConcurrency",
            {"FunctionName": "{id}"},
            into="concurrency",
            absent=_GONE,
            unless=lambda reading: reading.get("main.Concurrency") is ABSENT,
            held="main.Concurrency",
        ),
        Call(
            "GetRuntimeManagementConfig",
            {"FunctionName": "{id}"},
            into="runtime",
            absent=_GONE,
            when=_is_no_image,
        ),
        Call(
            "GetFunctionCodeSigningConfig",
            {"FunctionName": "{id}"},
            into="signing",
            absent=_GONE,
            when=_is_no_image,
        ),
        Call(
            "GetFunctionScalingConfig",
            # The version that CloudFormation publishes for functions on managed instances.
            {"FunctionName": "{id}", "Qualifier": "$LATEST.PUBLISHED"},
            at="RequestedFunctionScalingConfig",
            into="scaling",
            absent=_GONE,
            when=declares("FunctionScalingConfig"),
        ),
    ),
    properties={
        "Architectures": Prop(empty=[], filled=["x86_64"], evidence=RECORDED),
        "CapacityProviderConfig": Prop(if_any(as_is)),
        "Code": Prop(
            holding("ImageUri"),
            at="Code.ImageUri",
            unread="the code location is returned only for container images",
            evidence="GetFunction reference: a link to the package",
        ),
        "CodeSigningConfigArn": Prop(
            at="signing.CodeSigningConfigArn",
            write=_FUNCTION_CODE_SIGNING_CONFIG,
            remove=_DELETE_FUNCTION_CODE_SIGNING_CONFIG,
            warn=Caution("unsigned code can be deployed", _unprotected),
        ),
        "DeadLetterConfig": Prop(
            holding("TargetArn"),
            at="DeadLetterConfig.TargetArn",
            users_own=True,
            write=_FUNCTION_CONFIGURATION,
            send=as_is,
            unset={"TargetArn": ""},
            evidence=RECORDED,
        ),
        "Description": Prop(empty="", users_own=True, write=_FUNCTION_CONFIGURATION, evidence=RECORDED),
        "DurableConfig": Prop(
            if_any(pick("ExecutionTimeout", "RetentionPeriodInDays")),
            uncaptured=if_any(as_is),
            write=_FUNCTION_CONFIGURATION,
            send=as_is,
            refuse=Caution(
                "it cannot be added to or removed from an existing function",
                lambda desired, live: not (isinstance(desired, dict) and isinstance(live, dict)),
            ),
        ),
        "Environment": Prop(
            _environment,
            at="Environment",
            empty={"Variables": {}},
            users_own=True,
            write=_FUNCTION_CONFIGURATION,
            send=as_is,
            evidence=RECORDED,
        ),
        "Environment.Variables": Prop(users_own=True, evidence=RECORDED),
        "EphemeralStorage": Prop(
            holding("Size"),
            at="EphemeralStorage.Size",
            write=_FUNCTION_CONFIGURATION,
            send=as_is,
            unset={"Size": 512},
        ),
        "FileSystemConfigs": Prop(
            non_empty(each(pick("Arn", "LocalMountPath"))),
            uncaptured=non_empty(),
            write=_FUNCTION_CONFIGURATION,
            send=as_is,
            unset=[],
        ),
        "FunctionName": Prop(),
        "FunctionScalingConfig": Prop(
            if_any(pick("MaxExecutionEnvironments", "MinExecutionEnvironments")), at="scaling"
        ),
        "Handler": Prop(write=_FUNCTION_CONFIGURATION),
        "ImageConfig": Prop(
            if_any(pick("EntryPoint", "Command", "WorkingDirectory")),
            at="ImageConfigResponse.ImageConfig",
            write=_FUNCTION_CONFIGURATION,
            send=as_is,
            unset={},
        ),
        "KmsKeyArn": Prop(at="KMSKeyArn", write=_FUNCTION_CONFIGURATION, to="KMSKeyArn", unset=""),
        "Layers": Prop(
            every("Arn"),
            empty=[],
            kind=Kind.ORDERED,
            users_own=True,
            write=_FUNCTION_CONFIGURATION,
            send=as_is,
            warn="the deployed code may be incompatible with these layers",
            evidence="Lambda Developer Guide: of a file in several layers, the last one counts",
        ),
        "LoggingConfig": Prop(
            _logging, write=_FUNCTION_CONFIGURATION, send=as_is, unset={"LogFormat": "Text"}
        ),
        "MemorySize": Prop(default=128, write=_FUNCTION_CONFIGURATION),
        "PackageType": Prop(default="Zip"),
        "RecursiveLoop": Prop(
            at="recursion.RecursiveLoop", write=_FUNCTION_RECURSION_CONFIG, unset="Terminate"
        ),
        "ReservedConcurrentExecutions": Prop(
            at="concurrency.ReservedConcurrentExecutions",
            users_own=True,
            write=_FUNCTION_CONCURRENCY,
            remove=_DELETE_FUNCTION_CONCURRENCY,
            warn=Caution(
                "reserved concurrency changes to or from 0, which stops or resumes all invocations",
                _stops_or_starts,
            ),
            evidence=RECORDED,
        ),
        "Role": Prop(write=_FUNCTION_CONFIGURATION, warn="the function's permissions change"),
        "Runtime": Prop(write=_FUNCTION_CONFIGURATION, warn="the deployed code may not support this runtime"),
        "RuntimeManagementConfig": Prop(_runtime_management, at="runtime"),
        "RuntimeManagementConfig.RuntimeVersionArn": Prop(
            write=_RUNTIME_MANAGEMENT_CONFIG, to="RuntimeVersionArn"
        ),
        "RuntimeManagementConfig.UpdateRuntimeOn": Prop(
            write=_RUNTIME_MANAGEMENT_CONFIG, to="UpdateRuntimeOn", unset="Auto"
        ),
        "SnapStart": Prop(
            holding("ApplyOn"),
            at="SnapStart.ApplyOn",
            write=_FUNCTION_CONFIGURATION,
            send=as_is,
            unset={"ApplyOn": "None"},
        ),
        "Tags": Prop(tag_list, empty=[], write=_FUNCTION_TAGS),
        "TenancyConfig": Prop(pick("TenantIsolationMode")),
        "Timeout": Prop(default=3, write=_FUNCTION_CONFIGURATION),
        "TracingConfig": Prop(
            holding("Mode"),
            at="TracingConfig.Mode",
            empty={"Mode": "PassThrough"},
            write=_FUNCTION_CONFIGURATION,
            send=as_is,
        ),
        "TracingConfig.Mode": Prop(default="PassThrough"),
        "VpcConfig": Prop(
            completed(_NO_VPC),
            empty=_NO_VPC,
            write=_FUNCTION_CONFIGURATION,
            send=as_is,
            unset={"SubnetIds": [], "SecurityGroupIds": []},
            warn="networking is interrupted for up to a minute, and the subnets need free IP addresses",
        ),
        "VpcConfig.SubnetIds": Prop(users_own=True, evidence=RECORDED),
    },
    beside={"CodeSha256": "main.CodeSha256"},
    writes=(
        _FUNCTION_CONFIGURATION,
        _FUNCTION_RECURSION_CONFIG,
        _FUNCTION_CONCURRENCY,
        _DELETE_FUNCTION_CONCURRENCY,
        _FUNCTION_CODE_SIGNING_CONFIG,
        _DELETE_FUNCTION_CODE_SIGNING_CONFIG,
        _RUNTIME_MANAGEMENT_CONFIG,
        _FUNCTION_TAGS,
    ),
)

LAYER_VERSION = ResourceType(
    name="AWS::Lambda::LayerVersion",
    service="lambda",
    gone=_GONE,
    calls=(Call("GetLayerVersionByArn", {"Arn": "{id}"}),),
    properties={
        "CompatibleArchitectures": Prop(non_empty()),
        "CompatibleRuntimes": Prop(non_empty()),
        "Description": Prop(non_empty()),
        "LayerName": Prop(read=lambda reading: (reading.id.split(":") + [ABSENT] * 7)[6]),
        "LicenseInfo": Prop(non_empty()),
    },
)

_MICROVM_IMAGE_TAGS = Tags("TagResource", "UntagResource", {"Resource": "{id}"}, pairs=tag_map)

MICROVM_IMAGE = ResourceType(
    name="AWS::Lambda::MicrovmImage",
    service="lambda-microvms",
    lowercase=True,
    gone=_GONE,
    calls=(
        Call("GetMicrovmImage", {"imageIdentifier": "{id}"}),
        Call("ListTags", {"Resource": "{id}"}, at="Tags", into="tags"),
    ),
    properties={"Name": Prop(), "Tags": Prop(tag_list, at="tags", empty=[], write=_MICROVM_IMAGE_TAGS)},
    writes=(_MICROVM_IMAGE_TAGS,),
)
