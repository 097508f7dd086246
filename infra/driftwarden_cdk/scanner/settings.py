"""Delivers the settings of listed stacks and fleets to the functions that scan them."""

from collections.abc import Mapping, Sequence
from typing import Any

from aws_cdk import aws_lambda as lambda_

from driftwarden.fleet.settings import LISTED_STACK_KEY, SETTINGS_ENV_VAR, ScannerSettings

from ..assets.settings_layer import add_settings
from ..config.defaults import DeploymentDefaults
from ..config.tables import ScheduledFleet, WatchedStack
from ..iam.scanner import (
    get_alerts_queue_name,
    get_changes_queue_name,
    get_chat_topic_arn,
    get_state_bucket_name,
    get_urgent_topic_arn,
)
from .schedule import compute_scan_interval


def add_stack_settings(
    function: lambda_.Function,
    watched: WatchedStack,
    defaults: DeploymentDefaults,
    others: Sequence[WatchedStack],
) -> None:
    """Configure the scanner of a listed stack. It skips the nested stacks that are among `others`."""
    settings = _build_settings(
        watched,
        defaults,
        scan_target=watched.name,
        target_region=watched.region,
        excluded_nested_stacks=sorted(other.name for other in others if other.is_nested_in(watched)),
        source=watched.source,
        role_arn=watched.role_arn,
        state_bucket=get_state_bucket_name(watched),
        state_prefix=watched.state_prefix,
        owner=watched.owner,
    )
    _add(function, {LISTED_STACK_KEY: settings})


def add_fleet_settings(
    function: lambda_.Function, fleets: Sequence[ScheduledFleet], defaults: DeploymentDefaults
) -> None:
    """Configure the scanner or the coordinator of the fleets."""
    queue = get_alerts_queue_name(defaults)
    _add(function, {fleet.name: _build_settings(fleet, defaults, alerts_queue=queue) for fleet in fleets})


def _build_settings(
    table: WatchedStack | ScheduledFleet, defaults: DeploymentDefaults, **fields: Any
) -> ScannerSettings:
    if table.watch_events:
        fields["changes_queue"] = get_changes_queue_name(defaults)

    # Not validated, because the ARNs and the bucket's name contain CDK tokens.
    return ScannerSettings.model_construct(
        owner_tag=defaults.owner_tag,
        undeclared=table.undeclared,
        scan_interval_minutes=compute_scan_interval(table),
        has_gate=table.revert,
        revert_sources=list(table.revert_kinds),
        security_hub=table.security_hub,
        event_bus=table.event_bus,
        chat_topic_arn=get_chat_topic_arn(defaults),
        urgent_topic_arn=get_urgent_topic_arn(defaults),
        **fields,
    )


def _add(function: lambda_.Function, tables: Mapping[str, ScannerSettings]) -> None:
    document = {
        name: settings.model_dump(mode="json", by_alias=True, exclude_defaults=True)
        for name, settings in tables.items()
    }
    add_settings(function, SETTINGS_ENV_VAR, document)
