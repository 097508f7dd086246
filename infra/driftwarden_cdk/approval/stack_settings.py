"""Passes the settings of the revertible stacks and fleets to the planner and the executor."""

from dataclasses import asdict

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from pydantic.alias_generators import to_camel

from driftwarden.core.stacks import SourceKind

from ..assets.settings_layer import add_settings
from ..config.defaults import DeploymentDefaults
from ..config.models import DeploymentConfig
from ..config.tables import ScheduledFleet, WatchedStack
from ..iam.cloudformation import ANY_STACK, grant_control_read, grant_control_writes
from ..iam.organization import grant_organization_role
from ..iam.revert import describe_grants
from ..iam.scanner import get_state_bucket_name
from ..shared.context import FunctionResources
from ..shared.function import HandlerFunction


def configure_stacks(
    handler: HandlerFunction,
    config: DeploymentConfig,
    shared: FunctionResources,
    *,
    can_write: bool,
) -> None:
    """Give a function the settings of the stacks and fleets, and access to the control bucket if needed.

    Args:
        handler: The planner or the executor.
        config: The deployment's stacks and fleets.
        shared: The deployment's shared resources.
        can_write: Whether the function locks stacks.
    """
    function = handler.function
    defaults = config.defaults
    _add_settings(handler, config)
    function.add_environment("STATE_BUCKET", defaults.state_bucket or f"cdkd-state-{cdk.Aws.ACCOUNT_ID}")
    function.add_environment("STATE_PREFIX", defaults.state_prefix)
    function.add_environment("UNDECLARED", defaults.undeclared)

    if any(table.revert and SourceKind.CLOUDFORMATION in table.revert_kinds for table in config.tables):
        function.add_environment("CONTROL_BUCKET", shared.control.bucket_name)
        grant_control_read(handler.role, shared.control.bucket_arn, ANY_STACK)
        if can_write:
            grant_control_writes(handler.role, shared.control.bucket_arn)
    elif any(fleet.revert for fleet in config.fleets):
        function.add_environment("CONTROL_BUCKET", shared.control.bucket_name)
        grant_control_read(handler.role, shared.control.bucket_arn)


def _add_settings(handler: HandlerFunction, config: DeploymentConfig) -> None:
    """Pass the tables in the form of `RevertEnvironment.tables`.

    If a fleet allows reverts, the tables that do not are passed too, because they can take precedence.
    """
    fleets = []
    if any(fleet.revert for fleet in config.fleets):
        fleets = config.fleets_by_precedence

    settings = {}
    for watched in config.stacks:
        key = "/".join(part for part in watched.identity if part)
        if watched.revert:
            settings[key] = _build_settings(watched, config.defaults)
        elif fleets:
            settings[key] = {"revert": False}
    for fleet in fleets:
        own = {"fleet": fleet.discovery_settings, "revert": fleet.revert}
        settings[fleet.name] = _build_settings(fleet, config.defaults) | own
    add_settings(handler.function, "REVERTIBLE_STACKS", settings)

    if fleets and config.organization_id:
        grant_organization_role(handler.role, config.organization_id)
        handler.role.add_to_policy(
            iam.PolicyStatement(sid="ListParents", actions=["organizations:ListParents"], resources=["*"])
        )


def _build_settings(table: WatchedStack | ScheduledFleet, defaults: DeploymentDefaults) -> dict[str, object]:
    settings: dict[str, object] = {
        "stateBucket": table.state_bucket,
        "statePrefix": table.state_prefix,
        "undeclared": table.undeclared,
        "grants": {to_camel(name): items for name, items in asdict(describe_grants(table)).items() if items},
    }

    # The environment has these values, and its size is limited.
    in_environment = {"statePrefix": defaults.state_prefix, "undeclared": defaults.undeclared}
    if isinstance(table, WatchedStack) and table.role_arn:
        roles = {"roleArn": table.role_arn, "revertRoleArn": table.revert_role_arn}
        settings |= {"stateBucket": get_state_bucket_name(table), **roles}
    elif isinstance(table, WatchedStack) and defaults.state_bucket:
        in_environment["stateBucket"] = defaults.state_bucket
    return {key: value for key, value in settings.items() if value and value != in_environment.get(key)}
