"""Measure concurrent scans of 1,000 stacks under the API quotas of one account.

A proxy throttles the requests. Time is simulated, so results do not depend on the machine.
"""

import json
import os
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Any, Final

import botocore.endpoint
import pytest

from driftwarden.core.stacks import SourceKind
from driftwarden.read import quotas
from driftwarden.reports.document import ScanReport
from runtime.scan_event import ScanEvent
from scan_stack.comparison import Comparison
from scan_stack.context import LambdaInvocation, create_context
from scan_stack.pipeline import run_scan
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from tests.benchmarks.figures import Record, measure
from tests.benchmarks.sizes import choose
from tests.support.faults.proxy import FaultProxy
from tests.support.faults.quotas import AccountThrottler, VirtualClock
from tests.support.notifications.publishing import load_environment, publish_comparison

STACKS: Final = choose(tiny=2, full=1_000)
MAX_CONCURRENCY: Final = 20
"""Matches the concurrency of the Distributed Map."""

_TRUST: Final = {"Version": "2012-10-17", "Statement": []}


class Fleet:
    """Stacks with one queue and one role each. Every fiftieth queue has drifted."""

    def __init__(self, emulator: Emulator) -> None:
        self.names = [f"Stack{number:04}" for number in range(STACKS)]
        self.drifted = set(self.names[::50])
        self._client = {name: emulator.client(name) for name in ("s3", "sqs", "sns", "iam")}
        for bucket in (f"cdkd-state-{ACCOUNT}", "reports"):
            self._client["s3"].create_bucket(Bucket=bucket)
        self.topic = self._client["sns"].create_topic(Name="alerts")["TopicArn"]
        self._inbox = self._client["sqs"].create_queue(QueueName="inbox")["QueueUrl"]
        arn = f"arn:aws:sqs:{REGION}:{ACCOUNT}:inbox"
        self._client["sns"].subscribe(TopicArn=self.topic, Protocol="sqs", Endpoint=arn)
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(self._deploy, self.names))

    def _deploy(self, name: str) -> None:
        timeout = "77" if name in self.drifted else "60"
        queue = self._client["sqs"].create_queue(QueueName=name, Attributes={"VisibilityTimeout": timeout})
        rows: dict[str, Any] = {
            "Queue": _build_row(
                "AWS::SQS::Queue", queue["QueueUrl"], {"QueueName": name, "VisibilityTimeout": 60}
            )
        }
        self._client["iam"].create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(_TRUST))
        properties = {"RoleName": name, "AssumeRolePolicyDocument": _TRUST}
        rows["Role"] = _build_row("AWS::IAM::Role", name, properties)
        state = {"version": 8, "stackName": name, "region": REGION, "resources": rows}
        self._client["s3"].put_object(
            Bucket=f"cdkd-state-{ACCOUNT}", Key=f"cdkd/{name}/{REGION}/state.json", Body=json.dumps(state)
        )

    def count_alerts(self) -> Counter[str]:
        found: Counter[str] = Counter()
        while (
            messages := self._client["sqs"]
            .receive_message(QueueUrl=self._inbox, MaxNumberOfMessages=10)
            .get("Messages")
        ):
            for message in messages:
                self._client["sqs"].delete_message(
                    QueueUrl=self._inbox, ReceiptHandle=message["ReceiptHandle"]
                )
                alert = json.loads(json.loads(message["Body"])["Message"])
                found[alert["stack"]] += 1
        return found


def _build_row(kind: str, physical_id: str, properties: dict[str, Any]) -> dict[str, Any]:
    return {"resourceType": kind, "physicalId": physical_id, "properties": properties}


def _scan(stack: str, topic: str) -> ScanReport:
    """Scan one stack as the scanner function does."""
    # The scan's deadline is in real time, and the quotas use simulated time.
    invocation = LambdaInvocation(
        request_id=f"scan-{stack}", account=ACCOUNT, function="", remaining=timedelta(days=1)
    )
    context = create_context(
        ScanEvent(stack=stack, region=REGION, source=SourceKind.CDKD),
        invocation,
        load_environment(topic),
        stack,
    )
    comparison = run_scan(context)
    assert isinstance(comparison, Comparison)
    assert publish_comparison(context, comparison).problems == ()
    return comparison.document


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> VirtualClock:
    """Use simulated time for scans and quotas."""
    simulated = VirtualClock(per_second=500)
    monkeypatch.setattr(botocore.endpoint, "time", simulated)
    monkeypatch.setattr(quotas, "time", simulated)
    return simulated


@pytest.fixture
def fleet(clock: VirtualClock, emulator: Emulator) -> Iterator[tuple[Fleet, AccountThrottler]]:
    with FaultProxy(emulator.port).running() as proxy, emulator.as_environment():
        stacks, account = Fleet(emulator), AccountThrottler(clock=clock.tick)
        proxy.set_plan(account)
        os.environ["AWS_ENDPOINT_URL"] = proxy.endpoint
        yield stacks, account


def test_a_thousand_stacks_under_the_quotas_of_one_account(
    record: Record,
    clock: VirtualClock,
    fleet: tuple[Fleet, AccountThrottler],
) -> None:
    stacks, account = fleet

    def run() -> list[ScanReport]:
        with ThreadPoolExecutor(MAX_CONCURRENCY) as pool:
            return list(pool.map(lambda name: _scan(name, stacks.topic), stacks.names))

    measured = measure(run)
    alerts = stacks.count_alerts()
    lost = sum(document.summary.not_compared for document in measured.result)
    record(
        "1,000 stacks under the quotas of one account",
        # The number of retries depends on the order of the threads.
        requests=account.requests.total() - account.throttled.total(),
        throttled=account.throttled.total(),
        cpu_seconds=measured.cpu_seconds,
        simulated_seconds=round(clock.monotonic(), 1),
        quota_floor=round(account.min_seconds, 1),
    )
    assert lost == 0
    assert alerts == Counter(stacks.drifted)
