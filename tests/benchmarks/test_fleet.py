"""Measure concurrent scans of 1,000 stacks under the API quotas of one account.

A proxy throttles the requests. Time is simulated (see `Clock`), so results do not depend on the machine. Set
FLEET_STACKS to change the number of stacks.
"""

from __future__ import annotations

import json
import os
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from typing import Any, Final

import botocore.endpoint
import pytest

from driftwarden.clients import Clients
from driftwarden.delivery.courier import Courier
from driftwarden.memory import Keeper
from driftwarden.read import limits
from driftwarden.report.document import Document, ScanId, completed
from driftwarden.reports_bucket.bucket import ReportBucket
from driftwarden.secrets import Redactor
from scan_stack.event import ScanEvent
from scan_stack.pipeline import Scanned, scan_one
from tests.e2e.emulator import ACCOUNT, REGION, Emulator
from tests.faults.proxy import Proxy
from tests.faults.quotas import Account, Clock

STACKS: Final = int(os.environ.get("FLEET_STACKS", "1000"))
AT_ONCE: Final = 20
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
            "Queue": _row("AWS::SQS::Queue", queue["QueueUrl"], {"QueueName": name, "VisibilityTimeout": 60})
        }
        self._client["iam"].create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(_TRUST))
        properties = {"RoleName": name, "AssumeRolePolicyDocument": _TRUST}
        rows["Role"] = _row("AWS::IAM::Role", name, properties)
        state = {"version": 8, "stackName": name, "region": REGION, "resources": rows}
        self._client["s3"].put_object(
            Bucket=f"cdkd-state-{ACCOUNT}", Key=f"cdkd/{name}/{REGION}/state.json", Body=json.dumps(state)
        )

    def alerts(self) -> Counter[str]:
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


def _row(kind: str, physical_id: str, properties: dict[str, Any]) -> dict[str, Any]:
    return {"resourceType": kind, "physicalId": physical_id, "properties": properties}


def _scan(stack: str, topic: str) -> Document:
    """Scan one stack as the scanner function does."""
    clients, redactor = Clients(region=REGION), Redactor()
    bucket = ReportBucket(clients, "reports")
    event = ScanEvent(stack=stack, region=REGION)
    started = datetime.now(UTC)
    scanned = scan_one(event, redactor, Keeper(clients, bucket, None), clients)
    assert isinstance(scanned, Scanned)
    scan = ScanId(scan_id=f"scan-{stack}", account=ACCOUNT, started=started)
    document = completed(scanned.report, scan=scan, finished=datetime.now(UTC), redactor=redactor)
    assert Courier(clients, bucket, topic, redactor).deliver(document).problems == ()
    return document


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    """Use simulated time for scans and quotas."""
    made = Clock(per_second=500)
    monkeypatch.setattr(botocore.endpoint, "time", made)
    monkeypatch.setattr(limits, "time", made)
    return made


@pytest.fixture
def fleet(clock: Clock) -> Iterator[tuple[Fleet, Account]]:
    with Emulator() as emulator, Proxy(emulator.port).running() as proxy, emulator.as_environment():
        made, account = Fleet(emulator), Account(clock=clock.tick)
        proxy.plan(account)
        os.environ["AWS_ENDPOINT_URL"] = proxy.endpoint
        yield made, account


def test_a_thousand_stacks_under_the_quotas_of_one_account(
    benchmark: Any, clock: Clock, fleet: tuple[Fleet, Account], capsys: pytest.CaptureFixture[str]
) -> None:
    stacks, account = fleet

    def run() -> list[Document]:
        with ThreadPoolExecutor(AT_ONCE) as pool:
            return list(pool.map(lambda name: _scan(name, stacks.topic), stacks.names))

    documents = benchmark.pedantic(run, rounds=1, iterations=1)
    alerts = stacks.alerts()
    lost = sum(document.summary.not_compared for document in documents)
    figures = {
        "seconds": round(clock.monotonic(), 1),
        "quota floor": round(account.floor, 1),
        "requests": account.asked.total(),
        "throttled": account.throttled.total(),
        "reads lost": lost,
        "alerts": alerts.total(),
    }
    benchmark.extra_info.update(figures)
    with capsys.disabled():
        print(f"\n{STACKS:,} stacks: " + ", ".join(f"{name} {n:,}" for name, n in figures.items()))
    assert lost == 0
    assert alerts == Counter(stacks.drifted)
