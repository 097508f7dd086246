"""Publish scans of a stack that has all sinks enabled."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta
from types import SimpleNamespace
from typing import Any

from tests.support.findings.timelines import START
from tests.support.notifications.publishing import PublishResult
from tests.support.reports.builders import ScannedResource


@dataclass
class SinkHarness:
    """Publishes one scan per call, an hour apart by default."""

    destinations: SimpleNamespace
    document: Callable[..., Any]
    publish: Callable[..., PublishResult]
    now: datetime = START

    def __call__(
        self, *findings: ScannedResource, after: timedelta = timedelta(hours=1), **more: Any
    ) -> PublishResult:
        self.now += after
        return self.publish(self.document(*findings, finished=self.now, **more))

    def get_hub_findings(self) -> list[dict[str, Any]]:
        items: list[dict[str, Any]] = self.destinations.clients.retrying_client("securityhub").get_findings()[
            "Findings"
        ]
        return items

    def drain_queue(self, name: str) -> list[Any]:
        url = self.destinations.sqs.get_queue_url(QueueName=name)["QueueUrl"]
        items = []
        while messages := self.destinations.sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get(
            "Messages"
        ):
            for message in messages:
                self.destinations.sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
                items.append(json.loads(message["Body"]))
        return items

    def receive_alerts(self) -> list[dict[str, Any]]:
        return [json.loads(envelope["Message"]) for envelope in self.drain_queue("inbox")]
