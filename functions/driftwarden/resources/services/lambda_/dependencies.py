"""The settings of functions and aliases that depend on each other."""

from typing import Final

from driftwarden.core.model import Properties
from driftwarden.resources.spec.citations import ERROR_MESSAGE
from driftwarden.resources.spec.dependencies import Dependency, only_with, required_by
from driftwarden.resources.spec.responses import get_list

FUNCTION_DEPENDENCIES: Final = (
    only_with(
        "LoggingConfig.LogFormat",
        "JSON",
        paths=("LoggingConfig.ApplicationLogLevel", "LoggingConfig.SystemLogLevel"),
        evidence=ERROR_MESSAGE,
    ),
    only_with(
        "RuntimeManagementConfig.UpdateRuntimeOn",
        "Manual",
        paths=("RuntimeManagementConfig.RuntimeVersionArn",),
        evidence="PutRuntimeManagementConfig reference",
    ),
    required_by(
        "RuntimeManagementConfig.UpdateRuntimeOn",
        "Manual",
        path="RuntimeManagementConfig.RuntimeVersionArn",
        evidence="PutRuntimeManagementConfig reference",
    ),
    only_with(
        "VpcConfig.SubnetIds",
        paths=("FileSystemConfigs", "VpcConfig.SecurityGroupIds"),
        value=[],
        evidence=ERROR_MESSAGE,
    ),
    only_with(
        "VpcConfig.SubnetIds",
        paths=("VpcConfig.Ipv6AllowedForDualStack",),
        value=False,
        evidence="Terraform's aws_lambda_function",
    ),
)

_WEIGHTS: Final = "RoutingConfig.AdditionalVersionWeights"


def _routes_to_own_version(alias: Properties) -> bool:
    weights = get_list(alias, _WEIGHTS)
    return any(str(weight.get("FunctionVersion")) == str(alias.get("FunctionVersion")) for weight in weights)


ALIAS_DEPENDENCIES: Final = (
    Dependency(
        (_WEIGHTS,),
        on=("FunctionVersion",),
        when=_routes_to_own_version,
        reason="an alias cannot route additional traffic to its own version",
        value=[],
        evidence=ERROR_MESSAGE,
    ),
    Dependency(
        (_WEIGHTS,),
        on=("FunctionVersion",),
        when=lambda alias: alias.get("FunctionVersion") == "$LATEST",
        reason="an alias of $LATEST cannot route traffic to another version",
        value=[],
        evidence=ERROR_MESSAGE,
    ),
)
