"""An emulated stack with two queues, and the programs that can run against it concurrently."""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from botocore.exceptions import ClientError
from moto import mock_aws

from driftwarden.cli.main import main
from tests.support.cli.runner import use_fake_credentials
from tests.support.clients import get_client
from tests.support.state.stepped_program import SteppedProgram, enable_stepping

REGION = "us-east-1"
BUCKET = "cdkd-state-123456789012"
STATE_PREFIX = f"cdkd/Shop/{REGION}"
NAMES = ("Orders", "Returns")


class QueueStack:
    """The stack: `recorded` and `live` are the visibility timeouts of its queues, by logical id."""

    def __init__(self, *, recorded: int, live: int) -> None:
        self._s3, self._sqs = (get_client(name) for name in ("s3", "sqs"))
        self._s3.create_bucket(Bucket=BUCKET)
        attributes = {"VisibilityTimeout": str(live)}
        self._urls = {
            name: str(self._sqs.create_queue(QueueName=name, Attributes=attributes)["QueueUrl"])
            for name in NAMES
        }
        self._s3.put_object(Bucket=BUCKET, Key=f"{STATE_PREFIX}/state.json", Body=self._build_state(recorded))

    def _build_state(self, seconds: int) -> bytes:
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

    def command(self, *arguments: str) -> SteppedProgram:
        """Create a program that runs the CLI."""
        return SteppedProgram(f"driftwarden {' '.join(arguments)}", lambda: main(arguments))

    def deploy(self, seconds: int) -> SteppedProgram:
        """Create a program that deploys a new timeout as cdkd does. It returns "deployed" or "locked"."""
        return SteppedProgram("deploy", lambda: self._deploy(seconds))

    def _deploy(self, seconds: int) -> str:
        s3, sqs = (get_client(name) for name in ("s3", "sqs"))
        lock = json.dumps({"owner": "ci", "timestamp": 1, "expiresAt": 9e12, "operation": "deploy"})
        try:
            s3.put_object(Bucket=BUCKET, Key=f"{STATE_PREFIX}/lock.json", Body=lock, IfNoneMatch="*")
        except ClientError as error:
            assert error.response["Error"]["Code"] == "PreconditionFailed"
            return "locked"
        read = s3.get_object(Bucket=BUCKET, Key=f"{STATE_PREFIX}/state.json")
        for url in self._urls.values():
            sqs.set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": str(seconds)})
        s3.put_object(
            Bucket=BUCKET,
            Key=f"{STATE_PREFIX}/state.json",
            Body=self._build_state(seconds),
            IfMatch=read["ETag"],
        )
        s3.delete_object(Bucket=BUCKET, Key=f"{STATE_PREFIX}/lock.json")
        return "deployed"

    @property
    def recorded(self) -> dict[str, int]:
        document = json.loads(
            self._s3.get_object(Bucket=BUCKET, Key=f"{STATE_PREFIX}/state.json")["Body"].read()
        )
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
        return bool(self._s3.list_objects_v2(Bucket=BUCKET, Prefix=f"{STATE_PREFIX}/lock.json")["KeyCount"])

    def expire_lock(self) -> None:
        """Expire the lock that a killed program left."""
        if self.locked:
            key = f"{STATE_PREFIX}/lock.json"
            lock = json.loads(self._s3.get_object(Bucket=BUCKET, Key=key)["Body"].read())
            self._s3.put_object(Bucket=BUCKET, Key=key, Body=json.dumps({**lock, "expiresAt": 1}))


QueueStackFactory = Callable[..., Any]


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Iterator[QueueStackFactory]:
    """Yield a context manager factory that creates the stack in a fresh emulator."""
    use_fake_credentials(monkeypatch, REGION)

    @contextmanager
    def make(*, recorded: int = 60, live: int = 60) -> Iterator[QueueStack]:
        with mock_aws():
            yield QueueStack(recorded=recorded, live=live)

    with enable_stepping():
        yield make
