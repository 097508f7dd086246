"""EventBridge Scheduler schedules and roles."""

import zlib
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Final

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_scheduler as scheduler
from aws_cdk import aws_scheduler_targets as targets
from constructs import Construct

from driftwarden.deployment.lookup import ScanTarget, StackScanTarget

from ..config.common import CommonSettings
from ..config.cron import MAX_WINDOW_MINUTES, compute_intervals, compute_max_interval
from ..config.tables import WatchedStack
from ..iam.principals import allow_key_use, create_service_principal
from ..iam.scanner import get_stack_id, get_state_bucket_name
from ..shared.context import DeploymentResources
from ..shared.logical_ids import allocate_logical_id, override_logical_id

_WINDOW_PERCENTAGE: Final = 25
"""Part of the interval in which a scan starts. With more, an hourly scan could not wait for an author."""
_CRON_WINDOW_MINUTES: Final = 60
"""A cron expression names a time, so its scans stay close to that time."""
_MINUTES_PER_HOUR: Final = 60
_MAX_STACKS_PER_WINDOW: Final = 25
"""This many stacks of 30 functions use a third of Lambda's API quota if they start within 15 minutes."""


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
        manual_arn: str,
        scheduler_role: SchedulerRole,
    ) -> None:
        super().__init__(scope, construct_id)
        create_schedule(
            self,
            "Schedule",
            description=f"Scans {watched.name} in {watched.region}",
            settings=watched,
            shared=shared,
            create_target=partial(targets.LambdaInvoke, scanner),
            event={"stack": watched.name, "region": watched.region},
            role=scheduler_role.grant_invoke(scanner),
        )
        target = StackScanTarget(
            name=watched.name,
            arn=scanner.function_arn,
            manual_arn=manual_arn,
            interval_minutes=compute_scan_interval(watched),
            account=get_stack_id(watched).account,
            region=watched.region,
            source=watched.require_source(),
            state_bucket=get_state_bucket_name(watched),
            state_prefix=watched.state_prefix,
            role_arn=watched.role_arn,
        )
        publish_scan_target(self, target)


def create_scheduler_role(
    scope: Construct, construct_id: str, description: str, shared: DeploymentResources
) -> iam.Role:
    """Create an EventBridge Scheduler role with access to the dead-letter queue only.

    Args:
        scope: Parent construct.
        construct_id: Id within `scope`.
        description: Role description, after the prefix "Driftwarden: ".
        shared: Supplies the dead-letter queue and its KMS key.
    """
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
    settings: CommonSettings,
    shared: DeploymentResources,
    create_target: Callable[..., scheduler.IScheduleTarget],
    event: dict[str, Any],
    role: iam.Role,
) -> None:
    """Create a recurring EventBridge Scheduler schedule.

    Args:
        scope: Parent construct.
        construct_id: Id within `scope`.
        description: Schedule description.
        settings: Provides the expression and time zone.
        shared: The deployment's shared resources and defaults.
        create_target: Builds the target from `ScheduleTargetBaseProps` keyword arguments.
        event: The target's input, to which `scheduledTime` is added.
        role: Execution role. The caller must allow it to invoke the target.
    """
    time_window = None
    if minutes := compute_window_minutes(settings):
        time_window = scheduler.TimeWindow.flexible(cdk.Duration.minutes(minutes))

    logical_id = allocate_logical_id(scope, construct_id)
    schedule = scheduler.Schedule(
        scope,
        construct_id,
        description=description,
        schedule=scheduler.ScheduleExpression.expression(
            settings.schedule, cdk.TimeZone.of(settings.timezone)
        ),
        time_window=time_window,
        target=create_target(
            # The CDK's own grant would also cover every version and alias of a function.
            role=role.without_policy_updates(),
            input=scheduler.ScheduleTargetInput.from_object(
                event | {"scheduledTime": scheduler.ContextAttribute.scheduled_time}
            ),
            dead_letter_queue=shared.dead_letter_queue,
            max_event_age=cdk.Duration.hours(1),
            retry_attempts=3,
        ),
    )
    override_logical_id(schedule, logical_id)
    # Otherwise the first invocation can happen before the role has its policy.
    schedule.node.add_dependency(role.node.find_child("DefaultPolicy"))


def compute_window_minutes(settings: CommonSettings) -> int:
    """Return the flexible time window in minutes. Scans that are spread out compete less for API quotas."""
    shortest_interval = min(compute_intervals(settings.schedule))
    window = shortest_interval * _WINDOW_PERCENTAGE // 100
    if settings.schedule.startswith("cron"):
        return min(window, _CRON_WINDOW_MINUTES)
    return min(window, MAX_WINDOW_MINUTES)


def stagger_schedule(watched: WatchedStack, all_watched: Sequence[WatchedStack]) -> WatchedStack:
    """Give an hourly stack a fixed minute, if too many stacks share its account and region for one window.

    A `rate` schedule starts when it is created, so those of one deploy would have the same window.
    """
    account, region, name = watched.identity
    neighbours = sum(other.identity[:2] == (account, region) for other in all_watched)
    is_hourly = (
        watched.schedule.startswith("rate") and compute_max_interval(watched.schedule) == _MINUTES_PER_HOUR
    )
    if not is_hourly or neighbours <= _MAX_STACKS_PER_WINDOW:
        return watched
    minute = zlib.crc32(name.encode()) % _MINUTES_PER_HOUR
    return watched.model_copy(update={"schedule": f"cron({minute} * * * ? *)", "timezone": "UTC"})


def compute_scan_interval(settings: CommonSettings) -> int:
    """Return the maximum minutes between two scans, including the flexible time window."""
    schedule = settings.schedule
    return compute_max_interval(schedule) + compute_window_minutes(settings)


def publish_scan_target(scope: Construct, target: ScanTarget) -> None:
    """Add the stack output from which `driftwarden scan` and `driftwarden doctor` learn about a schedule."""
    value = cdk.Stack.of(scope).to_json_string(target.model_dump(mode="json", exclude_defaults=True))
    output = cdk.CfnOutput(scope, f"Target-{target.name}", value=value)
    output.override_logical_id(f"{type(target).__name__}{output.node.addr[-12:]}")
