"""Infrastructure for scans triggered by CloudTrail write events."""

import json
from collections.abc import Iterator, Sequence

import aws_cdk as cdk
from aws_cdk import aws_events as events
from aws_cdk import aws_events_targets as targets
from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from driftwarden.core.arns import parse_arn
from driftwarden.storage.keys import RESOURCE_INDEXES, build_fleet_key

from ..assets.settings_layer import add_settings
from ..config.tables import ScheduledFleet, WatchedStack
from ..iam.nag import XRAY_JUSTIFICATION, suppress_all_resources, suppress_wildcard_arns
from ..iam.organization import FORWARDER_ROLE_PREFIX, get_member_role_arn
from ..iam.principals import allow_key_use
from ..iam.scanner import NESTED_STACK_JUSTIFICATION, get_changes_queue_name, get_event_bus_arn, get_queue_arn
from ..shared.context import FunctionResources
from ..shared.function import HandlerFunction
from ..shared.logical_ids import allocate_logical_id, override_logical_id
from .event_pattern import build_event_pattern
from .scan_queue import get_scan_queue_name

TIMEOUT_MINUTES = 3
"""Enough for a new function instance to load the resource indexes of 10,000 stacks."""
BATCH_WINDOW_SECONDS = 60
BATCH_SIZE = 1000
_MAX_RECEIVE_COUNT = 5


class ChangeEventPipeline(Construct):
    """EventBridge rules, SQS queue and Lambda function that rescan a resource after a write event.

    Applies to stacks with `watch_events = true`, and to the fleets that are passed to `add_fleets`.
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
        self._target = self._create_target()
        self._create_rule("Rule1")
        self.watcher = self._create_watcher()
        self.ignore_revert_roles([])
        self._add_event_source()

    def ignore_revert_roles(self, role_arns: Sequence[str]) -> None:
        """Ignore events from these roles and from the configured cross-account revert roles."""
        roles_json = cdk.Stack.of(self).to_json_string(
            [*role_arns, *_list_cross_account_revert_roles(self._stacks)]
        )
        self.watcher.function.add_environment("OWN_ROLES", roles_json)

    def add_fleets(self, fleets: Sequence[ScheduledFleet]) -> None:
        """Route events to the stacks of these fleets, and accept the events of those that forward them."""
        names = [fleet.name for fleet in fleets]
        queue = get_scan_queue_name(self._shared.defaults)
        self.watcher.function.add_environment("WATCHED_FLEETS", json.dumps(names))
        self.watcher.function.add_environment("SCAN_QUEUE", queue)

        bucket = self._shared.reports.bucket_arn
        keys = [build_fleet_key(name, "inventory.json") for name in names]
        for statement in (
            iam.PolicyStatement(
                sid="ReadInventories", actions=["s3:GetObject"], resources=[f"{bucket}/{key}" for key in keys]
            ),
            iam.PolicyStatement(
                sid="QueueFleetScans",
                actions=["sqs:GetQueueUrl", "sqs:SendMessage"],
                resources=[get_queue_arn(queue)],
            ),
            allow_key_use(self._shared.key.key_arn, "sqs", sid="EncryptFleetScans"),
        ):
            self.watcher.role.add_to_policy(statement)
        if forwarding := [fleet for fleet in fleets if fleet.forward_events]:
            self._create_rule("ForwardedRule", self._create_bus(forwarding))

    def _create_bus(self, fleets: Sequence[ScheduledFleet]) -> events.IEventBus:
        """Create the bus for forwarded events, so that no other account needs access to the default bus."""
        roles = [role for table in (*self._stacks, *fleets) for role in table.reader_role_arns]
        accounts = sorted({parse_arn(role).account for role in roles})
        conditions_by_sid: dict[str, object] = {}
        if accounts:
            conditions_by_sid["Accounts"] = {"StringEquals": {"aws:PrincipalAccount": accounts}}
        for organization_id in {fleet.organization_id for fleet in fleets} - {None}:
            conditions_by_sid["Organization"] = {
                "StringEquals": {"aws:PrincipalOrgID": organization_id},
                "ArnLike": {"aws:PrincipalArn": get_member_role_arn(f"{FORWARDER_ROLE_PREFIX}*")},
            }

        name = get_changes_queue_name(self._shared.defaults)
        allow = {"Effect": "Allow", "Action": "events:PutEvents", "Resource": get_event_bus_arn(name)}
        # PutTargets in another region can check the bus policy even within one account
        # (ministryofjustice/modernisation-platform-environments, pull request 19002).
        statements: list[dict[str, object]] = [
            {"Sid": "OwnRegions", **allow, "Principal": {"AWS": iam.AccountRootPrincipal().arn}}
        ]
        for sid, condition in conditions_by_sid.items():
            statements.append({"Sid": sid, **allow, "Principal": "*", "Condition": condition})

        policy = {"Version": "2012-10-17", "Statement": statements}
        bus = events.CfnEventBus(self, "Bus", name=name, policy=policy)
        return events.EventBus.from_event_bus_name(self, "ImportedBus", bus.ref)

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
                queue=self._shared.dead_letter_queue, max_receive_count=_MAX_RECEIVE_COUNT
            ),
        )

    def _create_target(self) -> targets.SqsQueue:
        self._shared.key.add_to_resource_policy(
            iam.PolicyStatement(
                sid="EventsToQueue",
                principals=[iam.ServicePrincipal("events.amazonaws.com")],
                actions=["kms:Decrypt", "kms:GenerateDataKey*"],
                resources=["*"],
                conditions={"StringEquals": {"aws:SourceAccount": cdk.Aws.ACCOUNT_ID}},
            )
        )
        # An imported queue stops the CDK from adding a grant that is wider than that of `_create_rule`.
        # There is no dead-letter queue. The rule exists before the queue's policy, which names it, so the
        # deployment's own events would set off that queue's alarm. A scheduled scan covers a lost event.
        return targets.SqsQueue(
            sqs.Queue.from_queue_arn(self, "Target", self.queue.queue_arn),
            max_event_age=cdk.Duration.hours(1),
            retry_attempts=10,
        )

    def _create_rule(self, name: str, bus: events.IEventBus | None = None) -> None:
        logical_id = allocate_logical_id(self, name)
        rule = events.Rule(
            self,
            name,
            description="Driftwarden: CloudTrail write events",
            event_bus=bus,
            event_pattern=build_event_pattern(),
            targets=[self._target],
        )
        override_logical_id(rule, logical_id)
        self.queue.add_to_resource_policy(_allow_rule_delivery(self.queue, rule))

    def _create_watcher(self) -> HandlerFunction:
        watcher = HandlerFunction(
            self,
            "Watcher",
            module="process_change_events",
            description="starts scans of changed resources",
            shared=self._shared,
            statements=self._build_statements(),
            memory_size=self._shared.memory.fleet_wide,
            timeout_minutes=TIMEOUT_MINUTES,
            environment={},
        )
        add_settings(watcher.function, "WATCHED_STACKS", ["/".join(stack.identity) for stack in self._stacks])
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
        yield _allow_listing(self._shared.reports.bucket_arn, [f"{RESOURCE_INDEXES}*"], "ListResourceIndexes")
        if self._stacks:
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
            batch_size=BATCH_SIZE,
            max_batching_window=cdk.Duration.seconds(BATCH_WINDOW_SECONDS),
            max_concurrency=2,
        )


def _list_cross_account_revert_roles(stacks: Sequence[WatchedStack]) -> list[str]:
    return sorted({watched.revert_role_arn for watched in stacks if watched.revert_role_arn})


def _allow_listing(bucket_arn: str, prefixes: list[str], sid: str) -> iam.PolicyStatement:
    conditions = {"StringLike": {"s3:prefix": prefixes}}
    return iam.PolicyStatement(
        sid=sid, actions=["s3:ListBucket"], resources=[bucket_arn], conditions=conditions
    )


def _allow_rule_delivery(queue: sqs.IQueue, rule: events.Rule) -> iam.PolicyStatement:
    return iam.PolicyStatement(
        principals=[iam.ServicePrincipal("events.amazonaws.com")],
        actions=["sqs:SendMessage"],
        resources=[queue.queue_arn],
        conditions={"ArnEquals": {"aws:SourceArn": rule.rule_arn}},
    )
