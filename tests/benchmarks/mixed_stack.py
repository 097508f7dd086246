"""The benchmark stack: 300 resources of seven types, or a multiple of that. A tiny run has seven."""

import json
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final, TypeAlias

from driftwarden.aws.clients import Clients
from driftwarden.core.model import LiveResource, ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import read_resource
from driftwarden.read.quotas import RateLimiter
from scripts.emulator.server import REGION
from tests.benchmarks.sizes import choose

_TRUST: Final = json.dumps(
    {
        "Version": "2012-10-17",
        "Statement": [
            {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
        ],
    }
)
_POLICY: Final = json.dumps(
    {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}
)
_POLICIES: Final = [{"PolicyName": "inline", "PolicyDocument": json.loads(_POLICY)}]


def _create_queue(client: Callable[[str], Any], name: str) -> str:
    return str(client("sqs").create_queue(QueueName=name)["QueueUrl"])


def _create_topic(client: Callable[[str], Any], name: str) -> str:
    return str(client("sns").create_topic(Name=name)["TopicArn"])


def _create_parameter(client: Callable[[str], Any], name: str) -> str:
    client("ssm").put_parameter(Name=f"/{name}", Value="v", Type="String")
    return f"/{name}"


def create_log_group(client: Callable[[str], Any], name: str) -> str:
    client("logs").create_log_group(logGroupName=name)
    return name


def _create_role(client: Callable[[str], Any], name: str) -> str:
    client("iam").create_role(RoleName=name, AssumeRolePolicyDocument=_TRUST)
    client("iam").put_role_policy(RoleName=name, PolicyName="inline", PolicyDocument=_POLICY)
    return name


def _create_table(client: Callable[[str], Any], name: str) -> str:
    client("dynamodb").create_table(
        TableName=name,
        KeySchema=[{"AttributeName": "k", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "k", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    return name


def _create_bucket(client: Callable[[str], Any], name: str) -> str:
    client("s3").create_bucket(Bucket=name)
    return name


ResourceGroup: TypeAlias = tuple[str, int, Callable[[Callable[[str], Any], str], str]]
"""A type, the number of its resources, and the function that creates one and returns its physical id."""

_MIX: Final = (
    ("AWS::SQS::Queue", choose(tiny=1, full=60), _create_queue),
    ("AWS::SNS::Topic", choose(tiny=1, full=50), _create_topic),
    ("AWS::SSM::Parameter", choose(tiny=1, full=70), _create_parameter),
    ("AWS::Logs::LogGroup", choose(tiny=1, full=50), create_log_group),
    ("AWS::IAM::Role", choose(tiny=1, full=30), _create_role),
    ("AWS::DynamoDB::Table", choose(tiny=1, full=20), _create_table),
    ("AWS::S3::Bucket", choose(tiny=1, full=20), _create_bucket),
)
RESOURCES: Final = sum(count for _, count, _ in _MIX)


def build(client: Callable[[str], Any], *, times: int = 1, mix: Sequence[ResourceGroup] = _MIX) -> StackState:
    """Create the resources of `mix`, `times` over, and return their state."""
    records: dict[str, ResourceState] = {}
    access = create_unlimited_access()
    for resource_type, count, create in mix:
        service = resource_type.split("::")[1].lower()
        for number in range(count * times):
            logical_id = f"{service}{number}"
            physical_id = create(client, f"bench-{service}-{number}")
            record = ResourceState(
                logical_id=logical_id,
                resource_type=resource_type,
                physical_id=physical_id,
                # An inline policy that only the capture has is a finding, which makes a scan read again.
                properties={"Policies": _POLICIES} if service == "iam" else {},
                cdkd_capture={},
            )
            records[logical_id] = capture(record, access)
    origin = StateOrigin(bucket="bench", key="bench", etag="bench")
    return StackState(
        ref=StackRef("Bench", REGION, SourceKind.CDKD), version=8, records=records, origin=origin
    )


def create_unlimited_access() -> ReadAccess:
    """Return access for setting up a benchmark, which need not wait for quotas."""
    return ReadAccess(region=REGION, clients=Clients(region=REGION), rate_limiter=RateLimiter(share=1000))


def capture(record: ResourceState, access: ReadAccess) -> ResourceState:
    """Return the record with its live values captured, as after a cdkd deploy."""
    live = read_resource(record, access, {})
    assert isinstance(live, LiveResource)
    return replace(record, cdkd_capture=dict(live.properties))


def build_template() -> dict[str, Any]:
    """Return a CloudFormation template with the same resources."""
    resources = {}
    for resource_type, count, _ in _MIX:
        service = resource_type.split("::")[1].lower()
        for number in range(count):
            name = {"Fn::Sub": f"bench-{service}-{number}-${{AWS::Region}}"}
            resources[f"{service}{number}"] = {
                "Type": resource_type,
                "Properties": _build_properties(name)[service],
            }
    return {"Resources": resources}


def _build_properties(name: Any) -> dict[str, Any]:
    return {
        "sqs": {"QueueName": name},
        "sns": {"TopicName": name},
        "ssm": {"Name": name, "Type": "String", "Value": {"Fn::GetAtt": ["sqs0", "Arn"]}},
        "logs": {"LogGroupName": name},
        "iam": {
            "RoleName": name,
            "AssumeRolePolicyDocument": json.loads(_TRUST),
            "Policies": _POLICIES,
        },
        "dynamodb": {
            "TableName": name,
            "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "S"}],
            "BillingMode": "PAY_PER_REQUEST",
        },
        "s3": {"BucketName": name},
    }


class DelayedClients(Clients):
    """Clients that delay each request by `delay` seconds and count requests by operation."""

    def __init__(self, delay: float) -> None:
        super().__init__(region=REGION)
        self.requests: Counter[tuple[str, str]] = Counter()
        self._delay = delay
        self._instrumented: set[Any] = set()

    def retrying_client(self, service: str, region: str | None = None) -> Any:
        client = super().retrying_client(service, region)
        if client not in self._instrumented:
            self._instrumented.add(client)
            client.meta.events.register(
                "before-send", partial(self._delay_request, service), unique_id="travel"
            )
        return client

    def _delay_request(self, service: str, event_name: str, **_: Any) -> None:
        self.requests[service, event_name.rpartition(".")[2]] += 1
        time.sleep(self._delay)
