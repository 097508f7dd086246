"""An emulated stack with two queues, and the programs that can run against it concurrently."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import boto3
import pytest
from botocore.exceptions import ClientError
from moto import mock_aws

from driftwarden.cli.main import main
from tests.caller import from_nowhere
from tests.interleavings.steps import Program, stepping

REGION = "us-east-1"
BUCKET = "cdkd-state-123456789012"
FOLDER = f"cdkd/Shop/{REGION}"
NAMES = ("Orders", "Returns")


class Shop:
    """The stack: `recorded` and `live` are the visibility timeouts of its queues, by logical id."""

    def __init__(self, *, recorded: int, live: int) -> None:
        self._s3, self._sqs = (boto3.client(name, region_name=REGION) for name in ("s3", "sqs"))
        self._s3.create_bucket(Bucket=BUCKET)
        attributes = {"VisibilityTimeout": str(live)}
        self._urls = {
            name: str(self._sqs.create_queue(QueueName=name, Attributes=attributes)["QueueUrl"])
            for name in NAMES
        }
        self._s3.put_object(Bucket=BUCKET, Key=f"{FOLDER}/state.json", Body=self._document(recorded))

    def _document(self, seconds: int) -> bytes:
        rows = {
            name: {
                "physicalId": url,
                "resourceType": "AWS::SQS::Queue",
                "properties": {"VisibilityTimeout": seconds},
            }
            for name, url in self._urls.items()
        }
        document = {"version": 8, "stackName": "Shop", "region": REGION, "resources": rows}
        return json.dumps(document).encode()

    def command(self, *arguments: str) -> Program:
        """Create a program that runs the CLI."""
        return Program(f"driftwarden {' '.join(arguments)}", lambda: main(arguments))

    def deploy(self, seconds: int) -> Program:
        """Create a program that deploys a new timeout as cdkd does. It returns "deployed" or "locked"."""
        return Program("deploy", lambda: self._deploy(seconds))

    def _deploy(self, seconds: int) -> str:
        s3, sqs = (boto3.client(name, region_name=REGION) for name in ("s3", "sqs"))
        lock = json.dumps({"owner": "ci", "timestamp": 1, "expiresAt": 9e12, "operation": "deploy"})
        try:
            s3.put_object(Bucket=BUCKET, Key=f"{FOLDER}/lock.json", Body=lock, IfNoneMatch="*")
        except ClientError as held:
            assert held.response["Error"]["Code"] == "PreconditionFailed"
            return "locked"
        read = s3.get_object(Bucket=BUCKET, Key=f"{FOLDER}/state.json")
        for url in self._urls.values():
            sqs.set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": str(seconds)})
        s3.put_object(
            Bucket=BUCKET, Key=f"{FOLDER}/state.json", Body=self._document(seconds), IfMatch=read["ETag"]
        )
        s3.delete_object(Bucket=BUCKET, Key=f"{FOLDER}/lock.json")
        return "deployed"

    @property
    def recorded(self) -> dict[str, int]:
        document = json.loads(self._s3.get_object(Bucket=BUCKET, Key=f"{FOLDER}/state.json")["Body"].read())
        return {
            name: int(row["properties"]["VisibilityTimeout"]) for name, row in document["resources"].items()
        }

    @property
    def live(self) -> dict[str, int]:
        return {
            name: int(
                self._sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"][
                    "VisibilityTimeout"
                ]
            )
            for name, url in self._urls.items()
        }

    @property
    def locked(self) -> bool:
        return bool(self._s3.list_objects_v2(Bucket=BUCKET, Prefix=f"{FOLDER}/lock.json")["KeyCount"])

    def outlive_the_lock(self) -> None:
        """Expire the lock that a killed program left."""
        if self.locked:
            key = f"{FOLDER}/lock.json"
            lock = json.loads(self._s3.get_object(Bucket=BUCKET, Key=key)["Body"].read())
            self._s3.put_object(Bucket=BUCKET, Key=key, Body=json.dumps({**lock, "expiresAt": 1}))


MakeShop = Callable[..., Any]


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Iterator[MakeShop]:
    """Yield a context manager factory that creates the stack in a fresh emulator."""
    from_nowhere(monkeypatch, REGION)

    @contextmanager
    def make(*, recorded: int = 60, live: int = 60) -> Iterator[Shop]:
        with mock_aws():
            yield Shop(recorded=recorded, live=live)

    with stepping():
        yield make
