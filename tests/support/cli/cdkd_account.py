"""An emulated account with the stack `Shop`, and builders for its resources."""

import io
import json
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import pytest

from tests.support.cli.runner import CliResult, invoke_cli
from tests.support.clients import get_client
from tests.support.memory.memory_aws import build_client_error

REGION = "us-east-1"
BUCKET = "cdkd-state-123456789012"
STATE_KEY = f"cdkd/Shop/{REGION}/state.json"
LOCK_KEY = f"cdkd/Shop/{REGION}/lock.json"
QUEUE = "AWS::SQS::Queue"
SECRET = "plum-walnut-otter"
REFERENCE = "{{resolve:secretsmanager:db}}"
SSM_SECURE = "{{resolve:ssm-secure:/db}}"
MODES = ("--accept", "--revert")

Row = dict[str, Any]


@dataclass
class Account:
    """Runs the CLI. `calls` has the requests of the last run; `errors` maps operations to error codes."""

    capsys: pytest.CaptureFixture[str]
    monkeypatch: pytest.MonkeyPatch
    calls: list[tuple[str, Row]] = field(default_factory=list)
    errors: dict[str, str] = field(default_factory=lambda: {"GetResource": "UnsupportedActionException"})
    hooks: dict[str, Callable[[], None]] = field(default_factory=dict)

    def intercept(self, operation: str, params: Row) -> None:
        self.calls.append((operation, dict(params)))
        if hook := self.hooks.get(operation):
            hook()
        if code := self.errors.get(operation):
            raise build_client_error(code, operation, message="injected")

    def drift(self, *arguments: str, stdin: str = "") -> CliResult:
        """Run `driftwarden drift`, and check that it does not print the planted secret."""
        self.calls.clear()
        self.monkeypatch.setattr("sys.stdin", io.StringIO(stdin))
        result = invoke_cli(self.capsys, "drift", *arguments)
        assert SECRET not in result.output
        return result

    @property
    def writes(self) -> list[str]:
        """The S3 key, or else the operation, of each request that was not a read."""
        assert self.calls, "no request was intercepted"
        reads = ("Get", "List", "Describe", "Head", "BatchGet")
        return [params.get("Key", name) for name, params in self.calls if not name.startswith(reads)]


def put_state(resources: Row, key: str = STATE_KEY, bucket: str = BUCKET, **fields: Any) -> None:
    _, stack, region, _ = key.split("/")
    document = {"version": 11, "stackName": stack, "region": region, "resources": resources, **fields}
    get_client("s3").put_object(Bucket=bucket, Key=key, Body=json.dumps(document))


def get_state() -> Any:
    return json.load(get_client("s3").get_object(Bucket=BUCKET, Key=STATE_KEY)["Body"])


def build_row(resource_type: str, physical_id: str, properties: Row, *, observed: bool = True) -> Row:
    row = {"physicalId": physical_id, "resourceType": resource_type, "properties": properties}
    return row | ({"observedProperties": dict(properties)} if observed else {})


def create_queue(name: str, recorded: Row, live: Row, *, observed: bool = True) -> Row:
    attributes: Any = {key: str(value) for key, value in live.items() if key != "Tags"}
    queue = get_client("sqs").create_queue(QueueName=name, Attributes=attributes, tags=live.get("Tags", {}))
    return build_row(QUEUE, queue["QueueUrl"], recorded, observed=observed)


def get_attributes(row: Row) -> Any:
    response = get_client("sqs").get_queue_attributes(QueueUrl=row["physicalId"], AttributeNames=["All"])
    return response["Attributes"]


_QUEUES: dict[str, tuple[Row, Row]] = {
    "clean": ({"DelaySeconds": 5}, {"DelaySeconds": 5}),
    "drifted": ({"DelaySeconds": 5}, {"DelaySeconds": 9}),
    "immutable": ({"QueueName": "another"}, {}),
    "refused": ({"KmsMasterKeyId": REFERENCE}, {"KmsMasterKeyId": SECRET}),
    "unresolvedToken": ({"KmsMasterKeyId": SSM_SECURE}, {"KmsMasterKeyId": SECRET}),
}
_MISSING_RESOURCES = {
    "deleted": (QUEUE, f"https://sqs.{REGION}.amazonaws.com/123456789012/deleted"),
    "readFailed": ("AWS::SNS::Topic", f"arn:aws:sns:{REGION}:123456789012:denied"),
    "notSupported": ("AWS::Example::Widget", "widget"),
    "skipped": ("Custom::Seed", "seed"),
}


def deploy(account: Account, *outcomes: str) -> Row:
    """Record one resource per outcome, with the outcome as its logical id."""
    account.errors["GetTopicAttributes"] = "AuthorizationError"
    rows = {
        name: create_queue(name, *_QUEUES[name])
        if name in _QUEUES
        else build_row(*_MISSING_RESOURCES[name], {})
        for name in outcomes
    }
    put_state(rows)
    return rows


def create_stage(recorded: Row, live: Row, *, drifted: bool = False, **fields: Any) -> Row:
    """Create an API stage with the given variables. With `drifted`, its description differs too."""
    client = get_client("apigateway")
    api = client.create_rest_api(name="shop")
    method: Any = {"restApiId": api["id"], "resourceId": api["rootResourceId"], "httpMethod": "GET"}
    client.put_method(**method, authorizationType="NONE")
    client.put_integration(**method, type="MOCK")
    client.create_stage(
        restApiId=api["id"],
        stageName="prod",
        deploymentId=client.create_deployment(restApiId=api["id"])["id"],
        description="edited" if drifted else "deployed",
        variables=live,
    )
    properties = {"RestApiId": api["id"], "Description": "deployed", "Variables": recorded}
    return build_row("AWS::ApiGateway::Stage", "prod", properties) | fields


def get_stage(row: Row) -> tuple[str, Row]:
    """Return the live description and variables."""
    stage = get_client("apigateway").get_stage(restApiId=row["properties"]["RestApiId"], stageName="prod")
    return stage["description"], stage.get("variables", {})
