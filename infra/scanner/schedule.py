"""EventBridge Scheduler schedules and roles."""

from __future__ import annotations

import json
from typing import Any, Protocol

from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_scheduler as scheduler
from constructs import Construct

from infra.config.cron import compute_max_interval
from infra.config.models import DeploymentDefaults, WatchedStack
from infra.iam.principals import allow_key_use, create_service_principal
from infra.shared.context import DeploymentResources


class SchedulerRole(Construct):
    """Role that EventBridge Scheduler uses to invoke the scanners of one CloudFormation stack."""

    def __init__(self, scope: Construct, construct_id: str, *, shared: DeploymentResources) -> None:
        super().__init__(scope, construct_id)
        self.role = create_scheduler_role(self, "Role", "starts the scans", shared)

    def grant_invoke(self, scanner: lambda_.IFunction) -> iam.Role:
        """Allow the role to invoke a scanner, and return the role."""
        self.role.add_to_policy(
            iam.PolicyStatement(actions=["lambda:InvokeFunction"], resources=[scanner.function_arn])
        )
        return self.role


class ScanSchedule(Construct):
    """Schedule that invokes one scanner. Undeliverable events go to the dead-letter queue."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        watched: WatchedStack,
        shared: DeploymentResources,
        scanner: lambda_.IFunction,
        scheduler_role: SchedulerRole,
    ) -> None:
        super().__init__(scope, construct_id)
        create_schedule(
            self,
            "Schedule",
            description=f"Scans {watched.name} in {watched.region}",
            settings=watched,
            shared=shared,
            arn=scanner.function_arn,
            input_json=json.dumps(build_scan_event(watched, shared.defaults)),
            role=scheduler_role.grant_invoke(scanner),
        )


class ScheduleSettings(Protocol):
    """A stack or fleet configuration that can override the default schedule."""

    @property
    def schedule(self) -> str | None: ...

    @property
    def timezone(self) -> str | None: ...


def create_scheduler_role(
    scope: Construct, construct_id: str, description: str, shared: DeploymentResources
) -> iam.Role:
    """Create an EventBridge Scheduler role with access to the dead-letter queue only."""
    role = iam.Role(
        scope,
        construct_id,
        description=f"Driftwarden: {description}",
        assumed_by=create_service_principal("scheduler"),
    )
    role.add_to_policy(
        iam.PolicyStatement(actions=["sqs:SendMessage"], resources=[shared.dead_letter_queue.queue_arn])
    )
    role.add_to_policy(allow_key_use(shared.key.key_arn, "sqs"))
    return role


def create_schedule(
    scope: Construct,
    construct_id: str,
    *,
    description: str,
    settings: ScheduleSettings,
    shared: DeploymentResources,
    arn: str,
    input_json: str,
    role: iam.Role,
) -> None:
    """Create a recurring schedule that invokes `arn` with `input_json`."""
    defaults = shared.defaults
    schedule_expression = get_schedule_expression(settings, defaults)
    schedule = scheduler.CfnSchedule(
        scope,
        construct_id,
        description=description,
        schedule_expression=schedule_expression,
        schedule_expression_timezone=settings.timezone or defaults.timezone,
        flexible_time_window=build_flexible_window(schedule_expression, defaults),
        target=scheduler.CfnSchedule.TargetProperty(
            arn=arn,
            role_arn=role.role_arn,
            input=input_json,
            dead_letter_config=scheduler.CfnSchedule.DeadLetterConfigProperty(
                arn=shared.dead_letter_queue.queue_arn
            ),
            retry_policy=scheduler.CfnSchedule.RetryPolicyProperty(
                maximum_event_age_in_seconds=3600, maximum_retry_attempts=3
            ),
        ),
    )
    # Otherwise the first invocation can happen before the role has its policy.
    schedule.node.add_dependency(role.node.find_child("DefaultPolicy"))


def build_scan_event(watched: WatchedStack, defaults: DeploymentDefaults) -> dict[str, Any]:
    """Build the Lambda event for a scheduled scan."""
    return {
        "stack": watched.name,
        "region": watched.region,
        "undeclared": watched.undeclared or defaults.undeclared,
        **({"owner": watched.owner} if watched.owner else {}),
        **({"shardResources": watched.shard_resources} if watched.shard_resources else {}),
        **({"ownerTag": defaults.owner_tag} if defaults.owner_tag else {}),
    }


def get_schedule_expression(settings: ScheduleSettings, defaults: DeploymentDefaults) -> str:
    """Return the schedule of a stack or fleet, falling back to the default."""
    return settings.schedule or defaults.schedule


def compute_window_minutes(schedule: str, defaults: DeploymentDefaults) -> int:
    """Return the flexible time window in minutes, capped at half the schedule interval.

    Staggered scans compete less for API quotas.
    """
    return min(defaults.flexible_window_minutes, compute_max_interval(schedule) // 2)


def build_flexible_window(
    schedule: str, defaults: DeploymentDefaults
) -> scheduler.CfnSchedule.FlexibleTimeWindowProperty:
    """Build the `FlexibleTimeWindow` property for a schedule expression."""
    minutes = compute_window_minutes(schedule, defaults)
    if not minutes:
        return scheduler.CfnSchedule.FlexibleTimeWindowProperty(mode="OFF")
    return scheduler.CfnSchedule.FlexibleTimeWindowProperty(
        mode="FLEXIBLE", maximum_window_in_minutes=minutes
    )
