"""Sends requests to SQS queues, and postpones scans through the change event queue."""

import json
from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.core.errors import PublishError
from driftwarden.storage.s3 import AWS_ERRORS

POSTPONE_MINUTES: Final = (2, 5, 10, 15, 15, 15)
"""Delay of each successive postponement. SQS allows at most 15 minutes.

Each attempt invokes two functions, and Lambda drops a chain of requests after about 16 invocations (Lambda
Developer Guide, "Use Lambda recursive loop detection to prevent infinite loops").
"""
POSTPONED_KEY: Final = "postponed"
"""The message field that contains the postponed scan request."""


def send_to_queue(clients: Clients, queue: str, body: Mapping[str, Any], delay: timedelta) -> None:
    """Send a JSON message to the named SQS queue. Raises `PublishError` if that fails."""
    sqs = clients.retrying_client("sqs")
    try:
        sqs.send_message(
            QueueUrl=sqs.get_queue_url(QueueName=queue)["QueueUrl"],
            MessageBody=json.dumps(body),
            DelaySeconds=int(delay.total_seconds()),
        )
    except AWS_ERRORS as error:
        raise PublishError(
            f"SendMessage to the queue {queue} failed ({format_aws_error(error)}), "
            "so the change waits for the next scheduled scan. "
            "Check that the queue exists, and that the role may use it and its KMS key."
        ) from error
