"""EventBridge Scheduler schedules and roles."""

from __future__ import annotations

import json
from typing import Any, Protocol

from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_scheduler as scheduler
from constructs import Construct

from infra.config import Defaults, WatchedStack
from infra.cron import longest_gap
from infra.scanner import Common
from infra.trust import on_our_behalf, with_key


class SchedulerRole(Construct):
    """Role that EventBridge Scheduler uses to invoke the scanners of one CloudFormation stack."""

    def __init__(self, scope: Construct, construct_id: str, *, shared: Common) -> None:
        super().__init__(scope, construct_id)
        self.role = starting_role(self, "Role", "starts the scans", shared)

    def may_start(self, scanner: lambda_.IFunction) -> iam.Role:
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
        shared: Common,
        scanner: lambda_.IFunction,
        starter: SchedulerRole,
    ) -> None:
        super().__init__(scope, construct_id)
        repeat(
            self,
            "Schedule",
            what=f"Scans {watched.name} in {watched.region}",
            timed=watched,
            shared=shared,
            arn=scanner.function_arn,
            given=json.dumps(event(watched, shared.defaults)),
            role=starter.may_start(scanner),
        )


class Timed(Protocol):
    """A stack or fleet configuration that can override the default schedule."""

    @property
    def schedule(self) -> str | None: ...

    @property
    def timezone(self) -> str | None: ...


def starting_role(scope: Construct, construct_id: str, what: str, shared: Common) -> iam.Role:
    """Create an EventBridge Scheduler role with access to the dead-letter queue only."""
    role = iam.Role(
        scope, construct_id, description=f"Driftwarden: {what}", assumed_by=on_our_behalf("scheduler")
    )
    role.add_to_policy(
        iam.PolicyStatement(actions=["sqs:SendMessage"], resources=[shared.failures.queue_arn])
    )
    role.add_to_policy(with_key(shared.key.key_arn, "sqs"))
    return role


def repeat(
    scope: Construct,
    construct_id: str,
    *,
    what: str,
    timed: Timed,
    shared: Common,
    arn: str,
    given: str,
    role: iam.Role,
) -> None:
    """Create a recurring schedule that invokes `arn` with `input_json`."""
    defaults = shared.defaults
    when = expression(timed, defaults)
    schedule = scheduler.CfnSchedule(
        scope,
        construct_id,
        description=what,
        schedule_expression=when,
        schedule_expression_timezone=timed.timezone or defaults.timezone,
        flexible_time_window=window(when, defaults),
        target=scheduler.CfnSchedule.TargetProperty(
            arn=arn,
            role_arn=role.role_arn,
            input=given,
            dead_letter_config=scheduler.CfnSchedule.DeadLetterConfigProperty(arn=shared.failures.queue_arn),
            retry_policy=scheduler.CfnSchedule.RetryPolicyProperty(
                maximum_event_age_in_seconds=3600, maximum_retry_attempts=3
            ),
        ),
    )
    # Otherwise the first invocation can happen before the role has its policy.
    schedule.node.add_dependency(role.node.find_child("DefaultPolicy"))


def event(watched: WatchedStack, defaults: Defaults) -> dict[str, Any]:
    """Build the Lambda event for a scheduled scan."""
    return {
        "stack": watched.name,
        "region": watched.region,
        "undeclared": watched.undeclared or defaults.undeclared,
        **({"owner": watched.owner} if watched.owner else {}),
        **({"shardResources": watched.shard_resources} if watched.shard_resources else {}),
        **({"ownerTag": defaults.owner_tag} if defaults.owner_tag else {}),
    }


def expression(timed: Timed, defaults: Defaults) -> str:
    """Return the schedule of a stack or fleet, falling back to the default."""
    return timed.schedule or defaults.schedule


def window_minutes(schedule: str, defaults: Defaults) -> int:
    """Return the flexible time window in minutes, capped at half the schedule interval.

    Staggered scans compete less for API quotas.
    """
    return min(defaults.spread_minutes, longest_gap(schedule) // 2)


def window(schedule: str, defaults: Defaults) -> scheduler.CfnSchedule.FlexibleTimeWindowProperty:
    """Build the `FlexibleTimeWindow` property for a schedule expression."""
    minutes = window_minutes(schedule, defaults)
    if not minutes:
        return scheduler.CfnSchedule.FlexibleTimeWindowProperty(mode="OFF")
    return scheduler.CfnSchedule.FlexibleTimeWindowProperty(
        mode="FLEXIBLE", maximum_window_in_minutes=minutes
    )
