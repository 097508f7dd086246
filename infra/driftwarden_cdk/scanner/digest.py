"""The function that sends the daily digest, with its schedule and alarms."""

import json
from collections.abc import Sequence
from datetime import timedelta
from functools import partial
from typing import Final

import aws_cdk as cdk
from aws_cdk import aws_cloudwatch as cloudwatch
from aws_cdk import aws_iam as iam
from aws_cdk import aws_scheduler_targets as targets
from constructs import Construct

from driftwarden.core.deployment_outputs import DIGEST_OUTPUT
from driftwarden.notifications.digest.state import MAX_DIGEST_INTERVAL
from driftwarden.storage.keys import (
    DIGEST_PAGES,
    DIGEST_QUEUE,
    DIGEST_STATE_KEY,
    FLEETS,
    HISTORIES,
    build_stack_path,
)

from ..assets.settings_layer import add_settings
from ..config.common import CommonSettings
from ..config.tables import ScheduledFleet, WatchedStack
from ..iam.nag import XRAY_JUSTIFICATION, suppress_all_resources, suppress_wildcard_arns
from ..iam.scanner import (
    ALERT_ACTIONS,
    OWNER_TOPIC_JUSTIFICATION,
    build_owner_topic_environment,
    get_chat_topic_arn,
    get_owner_topic_arns,
    get_stack_id,
)
from ..shared.context import FunctionResources
from ..shared.function import HandlerFunction
from .function import QueueDestination
from .monitoring import MISSING, create_alarm
from .schedule import create_schedule, create_scheduler_role

_SCHEDULE: Final = "cron(0 7 * * ? *)"
"""With its flexible window, the digest arrives by 08:00 in the default time zone."""


class DailyDigest(Construct):
    """Sends the digest for listed stacks and fleets. It can neither read their resources nor page."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        stacks: Sequence[WatchedStack],
        shared: FunctionResources,
    ) -> None:
        super().__init__(scope, construct_id)
        self._shared = shared
        defaults = shared.defaults
        handler = HandlerFunction(
            self,
            "Sender",
            module="send_digest",
            description="sends the daily digest",
            shared=shared,
            statements=[],
            environment={
                "ALERTS_TOPIC_ARN": shared.alerts.topic_arn,
                "CHAT_TOPIC_ARN": get_chat_topic_arn(defaults),
                **build_owner_topic_environment(defaults),
            },
            key_services=("s3", "sns", "sqs"),
            memory_size=shared.memory.fleet_wide,
        )
        self._function = handler.function
        self._role = handler.role
        settings = {
            "stacks": [build_stack_path(get_stack_id(watched)) for watched in stacks],
            "owners": sorted(defaults.alert_owners),
        }
        add_settings(self._function, "DIGEST_SETTINGS", settings)
        self._grant_access()
        self._create_schedule()
        self._create_alarms()
        cdk.CfnOutput(
            self,
            DIGEST_OUTPUT,
            key=DIGEST_OUTPUT,
            value=self._function.function_arn,
            description="Lambda function that sends the daily digest.",
        )

    def add_fleets(self, fleets: Sequence[ScheduledFleet]) -> None:
        """Include the stacks of all the deployment's fleets. Call it once."""
        self._function.add_environment("DIGEST_FLEETS", json.dumps([fleet.name for fleet in fleets]))
        self._allow_objects(["s3:GetObject"], f"{FLEETS}*/inventory.json")
        self._allow_objects(["s3:GetObject"], f"{FLEETS}*/alerts.json")

    def _grant_access(self) -> None:
        shared = self._shared
        self._role.add_to_policy(
            iam.PolicyStatement(
                actions=["s3:ListBucket"],
                resources=[shared.reports.bucket_arn],
                conditions={"StringLike": {"s3:prefix": [f"{DIGEST_QUEUE}*", f"{HISTORIES}*", f"{FLEETS}*"]}},
            )
        )
        self._allow_objects(["s3:GetObject"], f"{HISTORIES}*")
        self._allow_objects(["s3:GetObject", "s3:DeleteObject"], f"{DIGEST_QUEUE}*")
        self._allow_objects(["s3:GetObject", "s3:PutObject"], DIGEST_STATE_KEY)
        self._allow_objects(["s3:PutObject"], f"{DIGEST_PAGES}*")

        owner_topics = get_owner_topic_arns(shared.defaults)
        self._allow(
            ALERT_ACTIONS, shared.alerts.topic_arn, get_chat_topic_arn(shared.defaults), *owner_topics
        )
        self._allow(["sqs:SendMessage"], shared.dead_letter_queue.queue_arn)
        suppress_wildcard_arns(self._role, OWNER_TOPIC_JUSTIFICATION, *owner_topics)
        suppress_all_resources(self._role, XRAY_JUSTIFICATION)

    def _allow_objects(self, names: Sequence[str], pattern: str) -> None:
        arn = self._shared.reports.arn_for_objects(pattern)
        self._allow(names, arn)
        if "*" in pattern:
            reason = "The digest covers all stacks. Each pattern covers one document type."
            suppress_wildcard_arns(self._role, reason, arn)

    def _allow(self, names: Sequence[str], *resources: str) -> None:
        self._role.add_to_policy(iam.PolicyStatement(actions=list(names), resources=list(resources)))

    def _create_schedule(self) -> None:
        shared = self._shared
        # A retry publishes only to the topics that failed.
        self._function.configure_async_invoke(
            retry_attempts=2,
            max_event_age=cdk.Duration.hours(1),
            on_failure=QueueDestination(shared.dead_letter_queue),
        )
        role = create_scheduler_role(self, "Starter", "starts the daily digest", shared)
        role.add_to_policy(
            iam.PolicyStatement(actions=["lambda:InvokeFunction"], resources=[self._function.function_arn])
        )
        create_schedule(
            self,
            "Schedule",
            description="Sends the daily digest",
            settings=CommonSettings(schedule=_SCHEDULE, timezone=shared.defaults.timezone),
            shared=shared,
            create_target=partial(targets.LambdaInvoke, self._function),
            event={},
            role=role,
        )

    def _create_alarms(self) -> None:
        topic = self._shared.alarms
        create_alarm(
            self,
            "Failed",
            metric=self._function.metric_errors(period=cdk.Duration.minutes(5), statistic="Sum"),
            description="The daily digest failed. The next digest will include the unsent changes. Run "
            "`driftwarden doctor`.",
            topic=topic,
        )
        # As in `create_missed_scan_alarm`, a new deployment starts without data, and does not notify.
        create_alarm(
            self,
            "Silent",
            metric=self._function.metric_invocations(period=cdk.Duration.hours(1), statistic="SampleCount"),
            description="The daily digest has not run for more than a day. Check that its EventBridge "
            "Scheduler schedule is enabled.",
            topic=topic,
            comparison=cloudwatch.ComparisonOperator.LESS_THAN_THRESHOLD,
            periods=MAX_DIGEST_INTERVAL // timedelta(hours=1),
            missing=MISSING,
        )
