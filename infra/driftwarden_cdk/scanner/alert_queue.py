"""The queue through which scans make the coordinator send a fleet's alerts between runs."""

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from ..iam.scanner import get_alerts_queue_name
from ..shared.context import FunctionResources
from ..shared.function import HandlerFunction

ALERT_WINDOW_SECONDS = 15
_MAX_RECEIVE_COUNT = 5
"""The lowest count that Lambda recommends ("Creating and configuring an Amazon SQS event source mapping")."""


class AlertQueue(Construct):
    """Standard queue that invokes the coordinator with large batches, so that it can group a burst of scans.

    The scanner and the coordinator may send to it. Both roles also need to use the key through SQS.
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        shared: FunctionResources,
        scanner: HandlerFunction,
        coordinator: HandlerFunction,
    ) -> None:
        super().__init__(scope, construct_id)
        queue = sqs.Queue(
            self,
            "Queue",
            queue_name=get_alerts_queue_name(shared.defaults),
            encryption_master_key=shared.key,
            enforce_ssl=True,
            # Just above the coordinator's timeout and the batching window: a failed batch waits this long.
            visibility_timeout=cdk.Duration.minutes(16),
            dead_letter_queue=sqs.DeadLetterQueue(
                queue=shared.dead_letter_queue, max_receive_count=_MAX_RECEIVE_COUNT
            ),
        )
        send = ["sqs:GetQueueUrl", "sqs:SendMessage"]
        receive = ["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"]
        for handler, actions in ((scanner, send), (coordinator, [*send, *receive])):
            handler.role.add_to_policy(iam.PolicyStatement(actions=actions, resources=[queue.queue_arn]))
        lambda_.EventSourceMapping(
            self,
            "Feed",
            target=coordinator.function,
            event_source_arn=queue.queue_arn,
            batch_size=1000,
            max_batching_window=cdk.Duration.seconds(ALERT_WINDOW_SECONDS),
            # The lowest value that Lambda accepts.
            max_concurrency=2,
        )
