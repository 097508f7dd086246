"""Create cdkd stacks with queues on moto, for tests of the CLI."""

import json
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

import pytest
from moto import mock_aws

from tests.support.cli.runner import CliResult, invoke_cli, use_fake_credentials
from tests.support.clients import get_client

REGION = "us-east-1"
ACCOUNT = "123456789012"
BUCKET = f"cdkd-state-{ACCOUNT}"
SECRET = "tr0ub4dor-and-3"
CliRunner = Callable[..., CliResult]


def create_queue(name: str, **attributes: str) -> str:
    return str(get_client("sqs").create_queue(QueueName=name, Attributes=attributes)["QueueUrl"])


def build_queue_state(url: str, **properties: Any) -> dict[str, Any]:
    return {"physicalId": url, "resourceType": "AWS::SQS::Queue", "properties": properties}


def put_state(
    stack: str, resources: Any, *, version: Any = 8, region: str = REGION, body: bytes = b""
) -> None:
    document = {"version": version, "stackName": stack, "region": region, "resources": resources}
    get_client("s3").put_object(
        Bucket=BUCKET, Key=f"cdkd/{stack}/{region}/state.json", Body=body or json.dumps(document).encode()
    )


@pytest.fixture
def aws(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    use_fake_credentials(monkeypatch, REGION)
    with mock_aws():
        get_client("s3").create_bucket(Bucket=BUCKET)
        yield


@pytest.fixture
def run(aws: None, capsys: pytest.CaptureFixture[str]) -> CliRunner:
    return partial(invoke_cli, capsys)
