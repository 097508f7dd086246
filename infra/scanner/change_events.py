"""Infrastructure for scans triggered by CloudTrail write events."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence

import aws_cdk as cdk
from aws_cdk import aws_events as events
from aws_cdk import aws_events_targets as targets
from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from driftwarden.reports.storage.keys import RESOURCE_INDEXES
from infra.assets.settings_layer import MAX_ENV_SETTINGS_CHARS, create_settings_layer
from infra.config.models import WatchedStack
from infra.iam.nag import XRAY_JUSTIFICATION, suppress_all_resources, suppress_wildcard_arns
from infra.iam.principals import allow_key_use
from infra.iam.scanner import (
    NESTED_STACK_JUSTIFICATION,
    get_changes_queue_name,
)
from infra.scanner.event_pattern import build_event_pattern
from infra.shared.context import FunctionResources
from infra.shared.function import HandlerFunction
from infra.shared.logical_ids import allocate_logical_id, override_logical_id

TIMEOUT_MINUTES = 1
_BATCH_SIZE = 1000
_MAX_RECEIVE_COUNT = 5


class ChangeEventPipeline(Construct):
    """EventBridge rules, SQS queue and Lambda function that rescan a resource after a write event.

    Applies to stacks with `watch_events = true`.
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        stacks: Sequence[WatchedStack],
        shared: FunctionResources,
        scanners: Sequence[str],
    ) -> None:
        """Create the pipeline. `scanners` are ARNs or ARN patterns of the scanner functions."""
        super().__init__(scope, construct_id)
        self._stacks = stacks
        self._shared = shared
        self._scanners = scanners
        self.queue = self._create_queue()
        self._create_rule()
        self.watcher = self._create_watcher()
        self.ignore_revert_roles([])
        self._add_event_source()

    def ignore_revert_roles(self, role_arns: Sequence[str]) -> None:
        """Ignore events from these roles and from the configured cross-account revert roles."""
        roles_json = cdk.Stack.of(self).to_json_string(
            [*role_arns, *_list_cross_account_revert_roles(self._stacks)]
        )
        self.watcher.function.add_environment("OWN_ROLES", roles_json)

    def _create_queue(self) -> sqs.Queue:
        """Create the queue with a fixed name, so that scanners in other stacks can requeue events."""
        return sqs.Queue(
            self,
            "Queue",
            queue_name=get_changes_queue_name(self._shared.defaults),
            encryption=sqs.QueueEncryption.KMS,
            encryption_master_key=self._shared.key,
            enforce_ssl=True,
            retention_period=cdk.Duration.days(1),
            # Six times the function's timeout (Lambda Developer Guide, "Using Lambda with Amazon SQS").
            visibility_timeout=cdk.Duration.minutes(6 * TIMEOUT_MINUTES),
            dead_letter_queue=sqs.DeadLetterQueue(
                queue=self._dead_letter_queue, max_receive_count=_MAX_RECEIVE_COUNT
            ),
        )

    @property
    def _dead_letter_queue(self) -> sqs.IQueue:
        return self._shared.dead_letter_queue

    def _create_rule(self) -> None:
        # Imported queues stop the CDK from adding grants that are wider than the ones below.
        target = targets.SqsQueue(
            sqs.Queue.from_queue_arn(self, "Target", self.queue.queue_arn),
            dead_letter_queue=sqs.Queue.from_queue_arn(self, "Failures", self._dead_letter_queue.queue_arn),
            max_event_age=cdk.Duration.hours(1),
            retry_attempts=10,
        )
        logical_id = allocate_logical_id(self, "Rule1")
        rule = events.Rule(
            self,
            "Rule1",
            description="Driftwarden: CloudTrail write events",
            event_pattern=build_event_pattern(),
            targets=[target],
        )
        override_logical_id(rule, logical_id)
        for queue in (self.queue, self._dead_letter_queue):
            queue.add_to_resource_policy(_allow_rule_delivery(queue, rule))
        self._shared.key.add_to_resource_policy(
            iam.PolicyStatement(
                sid="EventsToQueue",
                principals=[iam.ServicePrincipal("events.amazonaws.com")],
                actions=["kms:Decrypt", "kms:GenerateDataKey*"],
                resources=["*"],
                conditions={"StringEquals": {"aws:SourceAccount": cdk.Aws.ACCOUNT_ID}},
            )
        )

    def _create_watcher(self) -> HandlerFunction:
        text = json.dumps(build_watcher_settings(self._stacks), separators=(",", ":"))
        watcher = HandlerFunction(
            self,
            "Watcher",
            module="process_change_events",
            description="starts scans of changed resources",
            shared=self._shared,
            statements=self._build_statements(),
            environment={
                **({"WATCHED_STACKS": text} if len(text) <= MAX_ENV_SETTINGS_CHARS else {}),
                "DEPLOYERS": json.dumps(self._shared.defaults.deployers),
            },
            timeout_minutes=TIMEOUT_MINUTES,
        )
        if len(text) > MAX_ENV_SETTINGS_CHARS:
            watcher.function.add_layers(create_settings_layer(self, "Settings", text))
        suppress_all_resources(watcher.role, XRAY_JUSTIFICATION)
        suppress_wildcard_arns(watcher.role, NESTED_STACK_JUSTIFICATION, self._index_arn)
        return watcher

    @property
    def _index_arn(self) -> str:
        """The pattern of all resource indexes. Only scanners with `watch_events` write one."""
        return f"{self._shared.reports.bucket_arn}/{RESOURCE_INDEXES}*"

    def _build_statements(self) -> Iterator[iam.PolicyStatement]:
        yield iam.PolicyStatement(
            sid="ReceiveChangeEvents",
            actions=["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"],
            resources=[self.queue.queue_arn],
        )
        yield iam.PolicyStatement(
            sid="ReadResourceIndex", actions=["s3:GetObject"], resources=[self._index_arn]
        )
        yield iam.PolicyStatement(
            sid="StartScans", actions=["lambda:InvokeFunction"], resources=list(self._scanners)
        )
        yield allow_key_use(self._shared.key.key_arn, "s3", "sqs", write=False, sid="DecryptInput")

    def _add_event_source(self) -> None:
        lambda_.EventSourceMapping(
            self,
            "Feed",
            target=self.watcher.function,
            event_source_arn=self.queue.queue_arn,
            batch_size=_BATCH_SIZE,
            max_batching_window=cdk.Duration.seconds(60),
            max_concurrency=2,
        )


def build_watcher_settings(stacks: Sequence[WatchedStack]) -> dict[str, str]:
    """Map each `account/region/stack` to its `undeclared` mode."""
    return {"/".join(watched.identity): watched.undeclared for watched in stacks}


def _list_cross_account_revert_roles(stacks: Sequence[WatchedStack]) -> list[str]:
    return sorted({watched.revert_role_arn for watched in stacks if watched.revert_role_arn})


def _allow_rule_delivery(queue: sqs.IQueue, rule: events.Rule) -> iam.PolicyStatement:
    return iam.PolicyStatement(
        sid="Events",
        principals=[iam.ServicePrincipal("events.amazonaws.com")],
        actions=["sqs:SendMessage"],
        resources=[queue.queue_arn],
        conditions={"ArnEquals": {"aws:SourceArn": rule.rule_arn}},
    )
