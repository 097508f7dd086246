"""Measure how soon `drift --all` prints the first of 40 small serverless stacks.

The emulator enforces no quota. The waits come from our rate limiter, mostly for Lambda's 15 calls a second.
"""

import io
import json
import time
from contextlib import redirect_stdout
from dataclasses import asdict, dataclass
from typing import Any, Final

import pytest
from botocore.client import BaseClient

from driftwarden.cli.main import main
from scripts.emulator.server import Emulator
from tests.benchmarks.figures import Record
from tests.benchmarks.sizes import choose

STACKS: Final = [f"Service{number:03}" for number in range(choose(tiny=2, full=40))]
FUNCTIONS_PER_STACK: Final = choose(tiny=1, full=5)


@dataclass(frozen=True, slots=True)
class Timing:
    """The seconds until the first stack was printed and until the end, the CPU time and the requests."""

    first: float
    seconds: float
    cpu_seconds: float
    requests: int


class TimedPipe(io.BytesIO):
    """Records when the name of a stack first arrives."""

    first_stack_at = 0.0

    def write(self, data: Any) -> int:
        if not self.first_stack_at and b"Service0" in data:
            self.first_stack_at = time.perf_counter()
        return super().write(data)


def build_template() -> str:
    """Return a queue, a bucket, a table, and functions that each have a role and a log group."""
    resources = {}

    def add(name: str, resource_type: str, **properties: Any) -> None:
        resources[name] = {"Type": resource_type, "Properties": properties}

    add("Queue", "AWS::SQS::Queue")
    add("Bucket", "AWS::S3::Bucket")
    add(
        "Table",
        "AWS::DynamoDB::Table",
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
    )
    trust = {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
    for number in range(FUNCTIONS_PER_STACK):
        role = f"Role{number}"
        add(role, "AWS::IAM::Role", AssumeRolePolicyDocument={"Version": "2012-10-17", "Statement": [trust]})
        add(f"Logs{number}", "AWS::Logs::LogGroup", RetentionInDays=30)
        add(
            f"Function{number}",
            "AWS::Lambda::Function",
            Runtime="python3.13",
            Handler="index.handle",
            Role={"Fn::GetAtt": [role, "Arn"]},
            Code={"ZipFile": "def handle(event, context): pass"},
        )
    return json.dumps({"Resources": resources})


def time_scan(*options: str) -> Timing:
    """Run `drift --all` in this process, so the time of its imports is not included."""
    operations: list[str] = []
    send = BaseClient._make_api_call

    def count_and_send(client: BaseClient, operation: str, parameters: Any) -> Any:
        operations.append(operation)
        return send(client, operation, parameters)

    pipe = TimedPipe()
    started, cpu_before = time.perf_counter(), time.process_time()
    with pytest.MonkeyPatch.context() as patch, redirect_stdout(io.TextIOWrapper(pipe, encoding="utf-8")):
        patch.setattr(BaseClient, "_make_api_call", count_and_send)
        with pytest.raises(SystemExit, match=r"^0$"):
            main(["drift", "--all", *options])
        assert pipe.getvalue().count(b"Service0") >= len(STACKS)
    return Timing(
        first=round(pipe.first_stack_at - started, 1),
        seconds=round(time.perf_counter() - started, 1),
        cpu_seconds=round(time.process_time() - cpu_before, 1),
        requests=len(operations),
    )


def test_first_result(record: Record, emulator: Emulator) -> None:
    with emulator.as_environment():
        client = emulator.client("cloudformation")
        for name in STACKS:
            client.create_stack(
                StackName=name, TemplateBody=build_template(), Capabilities=["CAPABILITY_IAM"]
            )
            client.get_waiter("stack_create_complete").wait(
                StackName=name, WaiterConfig={"Delay": 0.2, "MaxAttempts": 600}
            )
        record("drift --all, 40 serverless stacks", **asdict(time_scan()))
        record("drift --all --json, 40 serverless stacks", **asdict(time_scan("--json")))
