"""Postpones scan requests through the change event queue."""

from __future__ import annotations

import json
from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final

from driftwarden.clients import Clients
from driftwarden.errors import PublishError
from driftwarden.refusals import describe
from driftwarden.reports_bucket.bucket import AWS_FAILURES

PAUSE: Final = timedelta(minutes=5)
"""Must not exceed the maximum SQS delay of 15 minutes."""
POSTPONED: Final = "postponed"
"""The message field that contains the postponed scan request."""


def postpone(clients: Clients, queue: str, request: Mapping[str, Any]) -> None:
    """Enqueue a scan request to run after `POSTPONE_DELAY`.

    Args:
        clients: Clients for the queue's account and region.
        queue: Name of the SQS queue.
        request: A serialized `ScanEvent`.

    Raises:
        PublishError: sqs:GetQueueUrl or sqs:SendMessage failed.
    """
    sqs = clients.reader("sqs")
    try:
        sqs.send_message(
            QueueUrl=sqs.get_queue_url(QueueName=queue)["QueueUrl"],
            MessageBody=json.dumps({POSTPONED: dict(request)}),
            DelaySeconds=int(PAUSE.total_seconds()),
        )
    except AWS_FAILURES as error:
        raise PublishError(
            f"SendMessage to the queue {queue} failed ({describe(error)}), so the change waits for the "
            "next scheduled scan. Check that the queue exists, and that the role may use it and its KMS key."
        ) from error
