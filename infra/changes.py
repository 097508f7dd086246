"""Infrastructure for scans triggered by CloudTrail write events."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence

import aws_cdk as cdk
from aws_cdk import aws_events as events
from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from driftwarden.attribution.events import event_source
from driftwarden.reports_bucket.keys import names_key
from infra.accepted import TRACING, accept_open
from infra.config import Defaults, WatchedStack
from infra.gate import MOST_ENVIRONMENT
from infra.gate_function import GateFunction
from infra.permissions import changes_queue, stack_id, types_of
from infra.scanner import Shared
from infra.settings import settings_layer
from infra.trust import with_key

MOST_SOURCES = 40
"""Keeps an event pattern within EventBridge's limit of 2,048 characters."""
MINUTES = 1
_BATCH = 1000
_TRIES = 5


class Changes(Construct):
    """EventBridge rules, SQS queue and Lambda function that rescan a resource after a write event.

    Applies to stacks with `watch_events = true`.
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        stacks: Sequence[WatchedStack],
        shared: Shared,
        scanners: Sequence[str],
    ) -> None:
        """Create the pipeline. `scanners` are ARNs or ARN patterns of the scanner functions."""
        super().__init__(scope, construct_id)
        self._stacks = stacks
        self._shared = shared
        self._scanners = scanners
        self.queue = self._queue()
        self._rules()
        self.watcher = self._watcher()
        self.leave_out([])
        self._feed()

    def leave_out(self, writers: Sequence[str]) -> None:
        """Ignore events from these roles and from the configured cross-account revert roles."""
        own = cdk.Stack.of(self).to_json_string([*writers, *_writers_elsewhere(self._stacks)])
        self.watcher.function.add_environment("OWN_ROLES", own)

    def _queue(self) -> sqs.Queue:
        """Create the queue with a fixed name, so that scanners in other stacks can requeue events."""
        return sqs.Queue(
            self,
            "Queue",
            queue_name=changes_queue(self._shared.defaults),
            encryption=sqs.QueueEncryption.KMS,
            encryption_master_key=self._shared.key,
            enforce_ssl=True,
            retention_period=cdk.Duration.days(1),
            # Six times the function's timeout (Lambda Developer Guide, "Using Lambda with Amazon SQS").
            visibility_timeout=cdk.Duration.minutes(6 * MINUTES),
            dead_letter_queue=sqs.DeadLetterQueue(queue=self._failures, max_receive_count=_TRIES),
        )

    @property
    def _failures(self) -> sqs.IQueue:
        return self._shared.failures

    def _rules(self) -> None:
        for number, sources in enumerate(_chunks(sources_of(self._stacks)), 1):
            rule = events.CfnRule(
                self,
                f"Rule{number}",
                description="Driftwarden: CloudTrail write events",
                event_pattern=pattern(sources),
                targets=[
                    events.CfnRule.TargetProperty(
                        id="Changes",
                        arn=self.queue.queue_arn,
                        dead_letter_config=events.CfnRule.DeadLetterConfigProperty(
                            arn=self._failures.queue_arn
                        ),
                        retry_policy=events.CfnRule.RetryPolicyProperty(
                            maximum_event_age_in_seconds=3600, maximum_retry_attempts=10
                        ),
                    )
                ],
            )
            for queue in (self.queue, self._failures):
                queue.add_to_resource_policy(_delivering(queue, rule, number))
        self._shared.key.add_to_resource_policy(
            iam.PolicyStatement(
                sid="EventsToQueue",
                principals=[iam.ServicePrincipal("events.amazonaws.com")],
                actions=["kms:Decrypt", "kms:GenerateDataKey*"],
                resources=["*"],
                conditions={"StringEquals": {"aws:SourceAccount": cdk.Aws.ACCOUNT_ID}},
            )
        )

    def _watcher(self) -> GateFunction:
        text = json.dumps(settings(self._stacks, self._shared.defaults), separators=(",", ":"))
        made = GateFunction(
            self,
            "Watcher",
            module="notice_changes",
            what="starts scans of changed resources",
            shared=self._shared,
            statements=self._statements(),
            environment={
                **({"WATCHED_STACKS": text} if len(text) <= MOST_ENVIRONMENT else {}),
                "DEPLOYERS": json.dumps(self._shared.defaults.deployers),
            },
            minutes=MINUTES,
        )
        if len(text) > MOST_ENVIRONMENT:
            made.function.add_layers(settings_layer(self, "Settings", text))
        accept_open(made.role, TRACING)
        return made

    def _statements(self) -> Iterator[iam.PolicyStatement]:
        reports = self._shared.reports.bucket_arn
        names = sorted(f"{reports}/{names_key(stack_id(watched))}" for watched in self._stacks)
        yield iam.PolicyStatement(
            sid="TakeChanges",
            actions=["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"],
            resources=[self.queue.queue_arn],
        )
        yield iam.PolicyStatement(sid="ReadNames", actions=["s3:GetObject"], resources=names)
        yield iam.PolicyStatement(
            sid="StartScans", actions=["lambda:InvokeFunction"], resources=list(self._scanners)
        )
        yield with_key(self._shared.key.key_arn, "s3", "sqs", write=False, sid="DecryptInput")

    def _feed(self) -> None:
        lambda_.EventSourceMapping(
            self,
            "Feed",
            target=self.watcher.function,
            event_source_arn=self.queue.queue_arn,
            batch_size=_BATCH,
            max_batching_window=cdk.Duration.seconds(self._shared.defaults.fold_seconds),
            max_concurrency=2,
        )


def sources_of(stacks: Sequence[WatchedStack]) -> list[str]:
    """Return the sorted CloudTrail `eventSource` values for the resource types of the stacks."""
    return sorted({event_source(name) for watched in stacks for name in types_of(watched)})


def pattern(sources: Sequence[str]) -> dict[str, object]:
    """Build the EventBridge pattern for successful management writes in any account and region.

    Only AWS can publish events whose source starts with `aws.`.
    """
    return {
        "source": [{"prefix": "aws."}],
        "detail-type": ["AWS API Call via CloudTrail"],
        "detail": {
            "eventSource": list(sources),
            "eventCategory": ["Management"],
            "readOnly": [False],
            "errorCode": [{"exists": False}],
        },
    }


def settings(stacks: Sequence[WatchedStack], defaults: Defaults) -> dict[str, str]:
    """Map each `account/region/stack` to its `undeclared` mode."""
    return {"/".join(watched.identity): watched.undeclared or defaults.undeclared for watched in stacks}


def _writers_elsewhere(stacks: Sequence[WatchedStack]) -> list[str]:
    return sorted({watched.revert_role_arn for watched in stacks if watched.revert_role_arn})


def _delivering(queue: sqs.IQueue, rule: events.CfnRule, number: int) -> iam.PolicyStatement:
    return iam.PolicyStatement(
        sid=f"Events{number}",
        principals=[iam.ServicePrincipal("events.amazonaws.com")],
        actions=["sqs:SendMessage"],
        resources=[queue.queue_arn],
        conditions={"ArnEquals": {"aws:SourceArn": rule.attr_arn}},
    )


def _chunks(sources: Sequence[str]) -> Iterator[Sequence[str]]:
    for start in range(0, len(sources), MOST_SOURCES):
        yield sources[start : start + MOST_SOURCES]
