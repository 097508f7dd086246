"""Passes the settings of the revertible stacks to the planner and the executor."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct
from pydantic.alias_generators import to_camel

from driftwarden.core.model import SourceKind
from infra.assets.settings_layer import MAX_ENV_SETTINGS_CHARS, create_settings_layer
from infra.config.models import DeploymentDefaults, WatchedStack
from infra.iam.cloudformation import ANY_STACK, grant_control_read, grant_control_writes
from infra.iam.revert import describe_grants
from infra.iam.scanner import ALERT_ACTIONS, get_chat_topic_arn, get_state_bucket_name
from infra.shared.context import FunctionResources
from infra.shared.function import HandlerFunction


def configure_stacks(
    scope: Construct,
    handler: HandlerFunction,
    stacks: Sequence[WatchedStack],
    shared: FunctionResources,
    *,
    can_write: bool,
) -> None:
    """Give a function the settings of the stacks, and access to the control bucket if they need it.

    Args:
        scope: Parent of the layer that holds the settings if they do not fit the environment.
        handler: The planner or the executor.
        stacks: The stacks that allow reverts.
        shared: The deployment's shared resources and defaults.
        can_write: Whether the function locks stacks and assumes the revert role of other accounts.
    """
    function, defaults = handler.function, shared.defaults
    _add_settings(
        scope, handler, [(watched, _build_overrides(watched, defaults, can_write)) for watched in stacks]
    )
    function.add_environment("STATE_BUCKET", defaults.state_bucket or f"cdkd-state-{cdk.Aws.ACCOUNT_ID}")
    function.add_environment("STATE_PREFIX", defaults.state_prefix)
    function.add_environment("UNDECLARED", defaults.undeclared)
    if any(watched.source == SourceKind.CLOUDFORMATION for watched in stacks):
        function.add_environment("CONTROL_BUCKET", shared.control.bucket_name)
        grant_control_read(handler.role, shared.control.bucket_arn, ANY_STACK)
        if can_write:
            grant_control_writes(handler.role, shared.control.bucket_arn)


def configure_chat(
    scope: Construct, handler: HandlerFunction, stacks: Sequence[WatchedStack], defaults: DeploymentDefaults
) -> None:
    """Let the function that notifies approvers send the requests of stacks with `chat` to the chat topic."""
    if any(watched.chat for watched in stacks):
        topic = get_chat_topic_arn(defaults)
        handler.function.add_environment("CHAT_TOPIC_ARN", topic)
        handler.role.add_to_policy(iam.PolicyStatement(actions=[*ALERT_ACTIONS], resources=[topic]))
        _add_settings(scope, handler, [(watched, {"chat": watched.chat}) for watched in stacks])


def _add_settings(
    scope: Construct, handler: HandlerFunction, overrides: Sequence[tuple[WatchedStack, Mapping[str, object]]]
) -> None:
    settings = {f"{watched.region}/{watched.ref.qualified_name}": values for watched, values in overrides}
    text = json.dumps(settings, separators=(",", ":"))
    if len(text) > MAX_ENV_SETTINGS_CHARS:
        handler.function.add_layers(create_settings_layer(scope, f"SettingsOf{handler.node.id}", text))
    else:
        handler.function.add_environment("REVERTIBLE_STACKS", text)


def _build_overrides(
    watched: WatchedStack, defaults: DeploymentDefaults, can_write: bool
) -> dict[str, object]:
    settings = {
        "stateBucket": get_state_bucket_name(watched) if watched.role_arn else watched.state_bucket,
        "statePrefix": watched.state_prefix,
        "roleArn": watched.revert_role_arn if can_write else watched.role_arn,
        "undeclared": watched.undeclared,
        "grants": {
            to_camel(name): items for name, items in asdict(describe_grants(watched)).items() if items
        },
    }
    # The environment has these values, and its size is limited.
    in_environment = {
        "stateBucket": defaults.state_bucket,
        "statePrefix": defaults.state_prefix,
        "undeclared": defaults.undeclared,
    }
    return {key: value for key, value in settings.items() if value and value != in_environment.get(key)}
