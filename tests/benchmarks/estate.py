"""A sample of a fleet on the emulator: the real handlers, a simulated clock and request counts."""

import json
import threading
import uuid
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any, Final, TypeAlias

import pytest
from botocore.client import BaseClient

from coordinate_fleet.handler import handler as coordinate
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.storage.keys import HISTORIES, LATEST
from process_change_events.handler import handler as route
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from tests.benchmarks.sizes import choose
from tests.support import clock
from tests.support.handlers.deployed import DeployedHandlers

ESTATE_STACKS: Final = 10_000
ESTATE_REGIONS: Final = 200
SAMPLE_STACKS: Final = choose(tiny=1, full=10)
STACK_WEIGHT: Final = ESTATE_STACKS // SAMPLE_STACKS
KNOWN_RECORDS_PER_HOUR: Final = choose(tiny=60, full=5_000)

_SHARDS: Final = 10
"""An upper bound for the invocations that list the accounts, and for the pages of a listing."""
_STACK_PREFIXES: Final = (HISTORIES, LATEST)
_WAITER: Final = {"Delay": 0.1, "MaxAttempts": 1_200}

Handler: TypeAlias = Callable[[Any, Any], dict[str, Any]]


@dataclass(slots=True)
class Usage:
    """The estate's invocations by kind, and requests by (service, operation) to the hub and the accounts."""

    invocations: Counter[str] = field(default_factory=Counter)
    hub: Counter[tuple[str, str]] = field(default_factory=Counter)
    watched: Counter[tuple[str, str]] = field(default_factory=Counter)

    @property
    def requests(self) -> int:
        return self.hub.total() + self.watched.total()


def build_template(name: str, timeout: int) -> str:
    """Return an application of 12 resources. Those with an even number use IAM, and the others Lambda."""
    trust = {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
    alarm = {
        "Namespace": name,
        "MetricName": "Errors",
        "Statistic": "Sum",
        "Period": 60,
        "EvaluationPeriods": 1,
    }
    resources: dict[str, tuple[str, dict[str, Any]]] = {
        "Alarm": (
            "CloudWatch::Alarm",
            alarm | {"ComparisonOperator": "GreaterThanThreshold", "Threshold": 1},
        ),
        "Bucket": ("S3::Bucket", {}),
        "Parameter": ("SSM::Parameter", {"Name": f"/{name}", "Type": "String", "Value": "1"}),
        "Table": (
            "DynamoDB::Table",
            {
                "BillingMode": "PAY_PER_REQUEST",
                "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
            },
        ),
    }
    for part in "AB":
        function = {"Runtime": "python3.12", "Handler": "index.handler", "Code": {"ZipFile": "pass"}}
        resources |= {
            f"Queue{part}": ("SQS::Queue", {"QueueName": f"{name}-{part}", "VisibilityTimeout": timeout}),
            f"Log{part}": ("Logs::LogGroup", {"LogGroupName": f"/{name}/{part}", "RetentionInDays": 7}),
            f"Topic{part}": ("SNS::Topic", {}),
            f"Marked{part}": ("Lambda::Function", function | {"Role": f"arn:aws:iam::{ACCOUNT}:role/reader"})
            if int(name[-1]) % 2
            else ("IAM::Role", {"AssumeRolePolicyDocument": {"Statement": [trust]}}),
        }
    rows = {key: {"Type": f"AWS::{kind}", "Properties": values} for key, (kind, values) in resources.items()}
    return json.dumps({"Resources": rows})


def build_write_event(account: str, region: str, queue_url: str, at: datetime) -> dict[str, Any]:
    """Return the SQS record of a CloudTrail event that changes a queue."""
    detail = {
        "eventSource": "sqs.amazonaws.com",
        "eventName": "SetQueueAttributes",
        "eventTime": format_timestamp(at),
        "awsRegion": region,
        "recipientAccountId": account,
        "readOnly": False,
        "requestParameters": {"queueUrl": queue_url},
    }
    return {"body": json.dumps({"account": account, "detail": detail})}


def invoke(handler: Handler, event: dict[str, Any]) -> dict[str, Any]:
    """Call a handler as Lambda does."""
    context = SimpleNamespace(
        function_name="bench",
        memory_limit_in_mb=512,
        invoked_function_arn=f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:bench",
        aws_request_id=uuid.uuid4().hex,
        get_remaining_time_in_millis=lambda: 900_000,
    )
    return handler(event, context)


class Region:
    """CloudFormation stacks with an event history, and the deployment's bucket and queues.

    Each request counts as often as the estate would send it. In discovery and the summary, that is per stack
    for a stack's objects, per shard for the fleet's, and per region for a request to an account.
    """

    def __init__(self, emulator: Emulator, patch: pytest.MonkeyPatch) -> None:
        self.names = [f"app{number}" for number in range(SAMPLE_STACKS)]
        self._handlers = DeployedHandlers(patch)
        self._weight, self._lock = 0, threading.Lock()
        # The time of day decides whether a deploy coincides with a stack's daily scan, so it is fixed. The
        # date follows the real one, with which the emulator dates the stacks.
        self.now = datetime.combine(datetime.now(UTC) + timedelta(days=1), clock.START.timetz())
        self.usage = Usage()
        self._sqs, self._stacks = emulator.client("sqs"), emulator.client("cloudformation")
        self._s3 = emulator.client("s3")
        self._writes: list[tuple[datetime, str]] = []
        for name, value in self._create_hub(emulator).items():
            patch.setenv(name, value)
        patch.setattr("driftwarden.cloudtrail.event_history.REQUEST_INTERVAL_SECONDS", 0)
        for name in self.names:
            self._stacks.create_stack(
                StackName=name, TemplateBody=build_template(name, 30), Capabilities=["CAPABILITY_IAM"]
            )
            self._stacks.get_waiter("stack_create_complete").wait(StackName=name, WaiterConfig=_WAITER)
        queue = self._stacks.describe_stack_resource(StackName=self.names[0], LogicalResourceId="QueueA")
        self._queue_prefix = queue["StackResourceDetail"]["PhysicalResourceId"].rpartition("/")[0]
        clock.freeze(self.now)
        send, own_key = BaseClient._make_api_call, emulator.environment["AWS_ACCESS_KEY_ID"]

        def count(client: Any, operation: str, parameters: Any) -> Any:
            if client not in (self._sqs, self._stacks, self._s3):
                is_hub = client._get_credentials().access_key == own_key and operation != "AssumeRole"
                counter = self.usage.hub if is_hub else self.usage.watched
                is_stack = parameters.get("Key", "").startswith(_STACK_PREFIXES)
                weight = STACK_WEIGHT if is_stack else _SHARDS if is_hub else ESTATE_REGIONS
                with self._lock:
                    counter[client.meta.service_model.service_name, operation] += self._weight or weight
            if operation == "LookupEvents":
                return self._look_up(parameters)
            response = send(client, operation, parameters)
            if operation == "AssumeRole":
                # The emulator dates credentials with the real time, which the simulated clock has passed.
                response["Credentials"]["Expiration"] = self.now + timedelta(hours=1)
            return response

        patch.setattr(BaseClient, "_make_api_call", count)

    def _look_up(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return a page of the known traffic. The first page also has the writes."""
        start, offset = request["StartTime"], int(request.get("NextToken", 0))
        total = int((self.now - start) / timedelta(hours=1) * KNOWN_RECORDS_PER_HOUR)
        calls = [(self.now, "logs", "CreateLogStream")] * min(request["MaxResults"], total - offset)
        calls += [(at, service, "Update") for at, service in self._writes if at >= start and not offset]
        records = (
            {
                "eventID": f"{service} {at}",
                "eventTime": format_timestamp(at),
                "eventSource": f"{service}.amazonaws.com",
                "eventName": name,
            }
            for at, service, name in calls
        )
        offset += request["MaxResults"]
        events = [{"CloudTrailEvent": json.dumps(record)} for record in records]
        return {"Events": events} | ({"NextToken": str(offset)} if offset < total else {})

    def pass_hour(self, services: Sequence[str] = ()) -> None:
        """Advance the clock. Each of the services gets a write every ten minutes."""
        times = [self.now + timedelta(minutes=minute) for minute in range(5, 60, 10)]
        self._writes += [(at, service) for at in times for service in services]
        self.now += timedelta(hours=1)
        clock.freeze(self.now)

    def _create_hub(self, emulator: Emulator) -> dict[str, str]:
        for bucket in ("reports", "control"):
            self._s3.create_bucket(Bucket=bucket)
        sns = emulator.client("sns")
        topic = sns.create_topic(Name="alerts")["TopicArn"]
        for queue in ("inbox", "changes", "alerts"):
            self._sqs.create_queue(QueueName=queue)
        # The handler caches a queue's URL by name, so this name must differ from that in the tests on moto.
        self._queue = self._sqs.create_queue(QueueName="bench.fifo", Attributes={"FifoQueue": "true"})[
            "QueueUrl"
        ]
        sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=f"arn:aws:sqs:{REGION}:{ACCOUNT}:inbox")
        trust = {
            "Effect": "Allow",
            "Principal": {"Service": "lambda.amazonaws.com"},
            "Action": "sts:AssumeRole",
        }
        role = emulator.client("iam").create_role(
            RoleName="reader", AssumeRolePolicyDocument=json.dumps({"Statement": [trust]})
        )
        return {
            "REPORTS_BUCKET": "reports",
            "REPORTS_BUCKET_OWNER": ACCOUNT,
            "CONTROL_BUCKET": "control",
            "ALERTS_TOPIC_ARN": topic,
            "SNAPSHOT_KEY_ARN": emulator.client("kms").create_key()["KeyMetadata"]["Arn"],
            "OWN_READER_ARN": role["Role"]["Arn"],
            "METRICS": "none",
            "WATCHED_FLEETS": '["all"]',
            "SCAN_QUEUE": "bench.fifo",
        }

    def _invoke(self, handler: Handler, event: dict[str, Any], kind: str, weight: int) -> dict[str, Any]:
        """Invoke a handler that the estate invokes `weight` times."""
        self.usage.invocations[kind] += weight
        self._weight = weight
        try:
            return invoke(handler, event)
        finally:
            self._weight = 0

    def take_usage(self) -> Usage:
        """Return the usage since the previous call."""
        usage, self.usage = self.usage, Usage()
        return usage

    def run_fleet(self, *, is_scheduled: bool = True) -> list[str]:
        """Run the fleet as its state machine does, and return the names of the fully scanned stacks."""
        event = {
            "run": uuid.uuid4().hex,
            "started": format_timestamp(self.now),
            "executionInput": {"scheduledTime": format_timestamp(self.now)} if is_scheduled else {},
            "fleet": {"name": "all", "regions": [REGION]},
            "undeclared": "drift",
            "connections": {"changesQueue": "changes", "alertsQueue": "alerts"},
        }
        regions = self._read_lines(invoke(self._handlers.coordinate, event | {"step": "discover"})["regions"])
        requests = [item for region in regions for item in self._read_lines(region["key"])]
        for item in requests:
            self._invoke(
                self._handlers.scan, item, "marked scan" if "services" in item else "full scan", STACK_WEIGHT
            )
        totals = invoke(self._handlers.coordinate, event | {"step": "summarize"})["totals"]
        assert (totals["stacks"], totals["notScanned"]) == (len(self.names), 0)
        self.usage.invocations["coordinator"] += _SHARDS + 3
        return [item["stack"] for item in requests if "services" not in item]

    def _read_lines(self, key: str) -> list[dict[str, Any]]:
        return [*map(json.loads, self._s3.get_object(Bucket="reports", Key=key)["Body"].read().splitlines())]

    def deploy(self, name: str, timeout: int) -> None:
        """Update a stack."""
        self._stacks.update_stack(
            StackName=name, TemplateBody=build_template(name, timeout), Capabilities=["CAPABILITY_IAM"]
        )
        self._stacks.get_waiter("stack_update_complete").wait(StackName=name, WaiterConfig=_WAITER)

    def edit(self, queue: str) -> None:
        """Change a queue by hand."""
        url = self._sqs.get_queue_url(QueueName=queue)["QueueUrl"]
        self._sqs.set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "99"})

    def send_events(self, *queues: str, weight: int) -> None:
        """Deliver a batch that the estate has `weight` times, and run its scans."""
        urls = (f"{self._queue_prefix}/{queue}" for queue in queues)
        batch = {"Records": [build_write_event(ACCOUNT, REGION, url, self.now) for url in urls]}
        for _ in range(self._invoke(route, batch, "batch", weight)["scans"]):
            (message,) = self._sqs.receive_message(QueueUrl=self._queue)["Messages"]
            request = {"Records": [{"body": message["Body"]}]}
            self._invoke(self._handlers.scan, request, "event scan", weight)
            self._sqs.delete_message(QueueUrl=self._queue, ReceiptHandle=message["ReceiptHandle"])

    def deliver_requested_alerts(self) -> list[dict[str, Any]]:
        """Serve the requests in the alerts queue, and return the alerts that they caused."""
        self._receive("inbox")
        invoke(coordinate, {"Records": [{"body": body} for body in self._receive("alerts")]})
        return [json.loads(json.loads(body)["Message"]) for body in self._receive("inbox")]

    def _receive(self, queue: str) -> list[str]:
        url, bodies = self._sqs.get_queue_url(QueueName=queue)["QueueUrl"], []
        while messages := self._sqs.receive_message(QueueUrl=url).get("Messages"):
            bodies.append(messages[0]["Body"])
            self._sqs.delete_message(QueueUrl=url, ReceiptHandle=messages[0]["ReceiptHandle"])
        return bodies
