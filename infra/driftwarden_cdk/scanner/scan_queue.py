"""The queue through which change events start a fleet's partial scans."""

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from ..config.defaults import DeploymentDefaults
from ..iam.nag import suppress_findings
from ..shared.context import FunctionResources
from ..shared.function import HandlerFunction

_MAX_RECEIVE_COUNT = 3
_MIN_CONCURRENCY = 2
"""The lowest `MaximumConcurrency` that an event source mapping accepts."""


def get_scan_queue_name(defaults: DeploymentDefaults) -> str:
    """Return the queue's fixed name. Its sender is in a stack that is deployed earlier."""
    return f"{defaults.deployment}-scans.fifo"


class ScanQueue(Construct):
    """FIFO queue with one message group per account, so that a burst of events shares no quota between scans.

    Lambda runs one invocation per message group at a time (Lambda Developer Guide, "Configuring scaling
    behavior for SQS event source mappings").
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        shared: FunctionResources,
        scanner: HandlerFunction,
        max_concurrency: int,
    ) -> None:
        super().__init__(scope, construct_id)
        # A FIFO queue needs a FIFO dead-letter queue, so the deployment's own cannot be used. It has no
        # alarm: the scanner's errors have one, and the next run scans what a lost message named.
        failures = sqs.Queue(
            self,
            "Failures",
            queue_name=f"{shared.defaults.deployment}-failed-scans.fifo",
            fifo=True,
            encryption_master_key=shared.key,
            enforce_ssl=True,
            retention_period=cdk.Duration.days(14),
        )
        suppress_findings(failures, "This queue is the dead-letter queue.", "AwsSolutions-SQS3")
        queue = sqs.Queue(
            self,
            "Queue",
            queue_name=get_scan_queue_name(shared.defaults),
            fifo=True,
            encryption_master_key=shared.key,
            enforce_ssl=True,
            retention_period=cdk.Duration.days(1),
            # Just above the scanner's timeout: until then, a crashed scan blocks its account.
            visibility_timeout=cdk.Duration.minutes(16),
            dead_letter_queue=sqs.DeadLetterQueue(queue=failures, max_receive_count=_MAX_RECEIVE_COUNT),
        )
        scanner.role.add_to_policy(
            iam.PolicyStatement(
                actions=["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"],
                resources=[queue.queue_arn],
            )
        )
        lambda_.EventSourceMapping(
            self,
            "Feed",
            target=scanner.function,
            event_source_arn=queue.queue_arn,
            batch_size=1,
            max_concurrency=max(max_concurrency, _MIN_CONCURRENCY),
        )
