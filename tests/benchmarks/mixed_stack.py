"""The benchmark stack: 300 resources of seven types, or a multiple of that."""

from __future__ import annotations

import json
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any, Final

from driftwarden.clients import Clients
from driftwarden.model import Live, Record, StackRef, StackState, StateOrigin
from driftwarden.read.api import read_record
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access
from tests.e2e.emulator import REGION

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


def _queue(client: Callable[[str], Any], name: str) -> str:
    return str(client("sqs").create_queue(QueueName=name)["QueueUrl"])


def _topic(client: Callable[[str], Any], name: str) -> str:
    return str(client("sns").create_topic(Name=name)["TopicArn"])


def _parameter(client: Callable[[str], Any], name: str) -> str:
    client("ssm").put_parameter(Name=f"/{name}", Value="v", Type="String")
    return f"/{name}"


def _log_group(client: Callable[[str], Any], name: str) -> str:
    client("logs").create_log_group(logGroupName=name)
    return name


def _role(client: Callable[[str], Any], name: str) -> str:
    client("iam").create_role(RoleName=name, AssumeRolePolicyDocument=_TRUST)
    client("iam").put_role_policy(RoleName=name, PolicyName="inline", PolicyDocument=_POLICY)
    return name


def _table(client: Callable[[str], Any], name: str) -> str:
    client("dynamodb").create_table(
        TableName=name,
        KeySchema=[{"AttributeName": "k", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "k", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    return name


def _bucket(client: Callable[[str], Any], name: str) -> str:
    client("s3").create_bucket(Bucket=name)
    return name


_MIX: Final = (
    ("AWS::SQS::Queue", 60, _queue),
    ("AWS::SNS::Topic", 50, _topic),
    ("AWS::SSM::Parameter", 70, _parameter),
    ("AWS::Logs::LogGroup", 50, _log_group),
    ("AWS::IAM::Role", 30, _role),
    ("AWS::DynamoDB::Table", 20, _table),
    ("AWS::S3::Bucket", 20, _bucket),
)


def build(client: Callable[[str], Any], *, times: int = 1) -> StackState:
    """Create `300 * times` resources and return their state."""
    records: dict[str, Record] = {}
    access = Access(region=REGION, clients=Clients(region=REGION), limits=Limits())
    for resource_type, count, create in _MIX:
        service = resource_type.split("::")[1].lower()
        for number in range(count * times):
            logical_id = f"{service}{number}"
            physical_id = create(client, f"bench-{service}-{number}")
            record = Record(
                logical_id=logical_id,
                resource_type=resource_type,
                physical_id=physical_id,
                properties={},
                observed={},
            )
            live = read_record(record, access, {})
            assert isinstance(live, Live)
            records[logical_id] = replace(record, observed=dict(live.properties))
    origin = StateOrigin(bucket="bench", key="bench", etag="bench")
    return StackState(ref=StackRef("Bench", REGION), version=8, records=records, origin=origin)


class FarAwayClients(Clients):
    """Clients that delay each request by `delay` seconds and count requests by operation."""

    def __init__(self, delay: float) -> None:
        super().__init__(region=REGION)
        self.requests: Counter[tuple[str, str]] = Counter()
        self._delay = delay
        self._far: set[Any] = set()

    def reader(self, service: str, region: str | None = None) -> Any:
        client = super().reader(service, region)
        if client not in self._far:
            self._far.add(client)
            client.meta.events.register("before-send", partial(self._travel, service), unique_id="travel")
        return client

    def _travel(self, service: str, event_name: str, **_: Any) -> None:
        self.requests[service, event_name.rpartition(".")[2]] += 1
        time.sleep(self._delay)
