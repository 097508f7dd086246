"""Fixtures for an emulator behind a fault-injecting proxy."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any

import pytest
from botocore.config import Config
from botocore.session import Session

from driftwarden import clients as clients_module
from driftwarden.clients import Clients
from driftwarden.model import Live, Record, StackRef, StackReport
from driftwarden.read.api import read_record
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access
from driftwarden.scan import scan
from driftwarden.state import StateStore
from tests.caller import command_line
from tests.e2e.emulator import ACCOUNT, REGION, Emulator
from tests.faults.kinds import PATIENCE
from tests.faults.proxy import Proxy

BUCKET = f"cdkd-state-{ACCOUNT}"
ATTEMPTS = 3
"""Read attempts in these tests; production uses ten."""


class Line:
    """The emulator and its proxy, with helpers to set up and scan stacks."""

    def __init__(self, emulator: Emulator, proxy: Proxy) -> None:
        self.emulator, self.proxy = emulator, proxy
        self.s3 = emulator.client("s3")
        self.s3.create_bucket(Bucket=BUCKET)

    def client(self, service: str) -> Any:
        """Return a client that bypasses the proxy."""
        return self.emulator.client(service)

    def save(self, stack: str, rows: Mapping[str, Any]) -> None:
        document = {"version": 8, "stackName": stack, "region": REGION, "resources": rows}
        body = json.dumps(document, default=str).encode()
        self.s3.put_object(Bucket=BUCKET, Key=f"cdkd/{stack}/{REGION}/state.json", Body=body)

    def state(self, stack: str) -> Any:
        key = f"cdkd/{stack}/{REGION}/state.json"
        return json.loads(self.s3.get_object(Bucket=BUCKET, Key=key)["Body"].read())

    def captured(self, rows: dict[str, dict[str, Any]]) -> dict[str, dict[str, Any]]:
        """Set each row's `observedProperties` to its live properties."""
        access = Access(region=REGION, clients=Clients(region=REGION), limits=Limits())
        for name, row in rows.items():
            record = Record(
                logical_id=name,
                resource_type=row["resourceType"],
                physical_id=row["physicalId"],
                properties=row["properties"],
            )
            found = read_record(record, access, {})
            assert isinstance(found, Live), (name, found)
            row["observedProperties"] = dict(found.properties)
        return rows

    def scan(self, stack: str) -> StackReport:
        """Scan with new clients, so that no connections or throttle counts carry over."""
        clients = Clients(region=REGION)
        (report,) = scan([StateStore(clients).load(StackRef(stack, REGION))], clients)
        return report

    def queues(self, prefix: str, number: int) -> list[str]:
        sqs = self.client("sqs")
        return [
            str(
                sqs.create_queue(QueueName=f"{prefix}-{n}", Attributes={"VisibilityTimeout": "60"})[
                    "QueueUrl"
                ]
            )
            for n in range(number)
        ]

    def outlive_the_lock(self, stack: str) -> None:
        key = f"cdkd/{stack}/{REGION}/lock.json"
        if self.s3.list_objects_v2(Bucket=BUCKET, Prefix=key)["KeyCount"]:
            lock = json.loads(self.s3.get_object(Bucket=BUCKET, Key=key)["Body"].read())
            self.s3.put_object(Bucket=BUCKET, Key=key, Body=json.dumps({**lock, "expiresAt": 1}).encode())


@pytest.fixture(scope="package")
def world() -> Iterator[Line]:
    with Emulator() as emulator, Proxy(emulator.port).running() as proxy:
        yield Line(emulator, proxy)


@pytest.fixture
def line(world: Line, monkeypatch: pytest.MonkeyPatch) -> Iterator[Line]:
    """Route clients through the proxy, with short timeouts and no retry backoff."""
    configured = clients_module._config

    def hasty(session: Session, *, max_attempts: int, **_: int) -> Config:
        made = configured(session, max_attempts=max_attempts)
        return made.merge(Config(read_timeout=PATIENCE, connect_timeout=5))

    monkeypatch.setattr(clients_module, "_config", hasty)
    monkeypatch.setitem(clients_module._ATTEMPTS, "read", ATTEMPTS)
    monkeypatch.setattr(time, "sleep", lambda seconds: None)
    world.proxy.plan()
    world.proxy.still = False
    with world.emulator.as_environment():
        os.environ["AWS_ENDPOINT_URL"] = world.proxy.endpoint
        yield world
    world.proxy.plan()


@pytest.fixture
def run(line: Line, capsys: pytest.CaptureFixture[str]) -> Any:
    """Run the CLI in this process: `run("drift", "Shop")`."""

    return partial(command_line, capsys)
