"""A fleet of similar stacks in the in-memory account, and helpers for its alerts."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import Any

import pytest

from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.memory_fleet import Alert, MemoryFleet
from tests.support.memory.tool_estate import ARCHIVE, MemoryAccount, build_log_group, build_queue

STACKS = [f"Shop{number}" for number in range(6)]
PUBLIC = json.dumps(
    {"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "sqs:*", "Resource": "*"}]}
)
RULE = b'[[ignore]]\ntype = "AWS::Logs::LogGroup"\npath = "SubscriptionFilters"\nreason = "archive"\n'
EVERY_SCAN = b"[alerts]\nevery_scan = true\n"
SECRET = "correct-horse/battery+staple"


class Shops(MemoryFleet):
    """Stacks that each have a `Queue` and a `Logs` group. Their daily scans are due 24 hours from now."""

    def __init__(self, account: MemoryAccount, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(account, monkeypatch)
        # Otherwise each stack's name decides at which hour its daily scan falls into a test.
        start = datetime.now(UTC).replace(microsecond=0)
        monkeypatch.setattr(
            "driftwarden.findings.schedule._get_day_number",
            lambda _, time: (time - start).days,
        )

    def deploy(self, *names: str) -> None:
        for name in names:
            self.account.deploy(name, Queue=build_queue(f"{name}-orders"), Logs=build_log_group(f"/{name}"))

    def edit(self, *stacks: str, **values: Any) -> None:
        for stack in stacks:
            self.account.get(stack, "Queue").update(values)

    def subscribe(self, *stacks: str, destination: str = ARCHIVE) -> None:
        for stack in stacks:
            entry = {"filterName": f"/{stack}", "filterPattern": "", "destinationArn": destination}
            self.account.get(stack, "Logs")["SubscriptionFilters"] = [entry]

    def connect_topics(self) -> None:
        """Give the fleet the topics `chat` and `urgent`."""
        prefix = f"arn:aws:sns:us-east-1:{ACCOUNT}:"
        self.fields["connections"] |= {"chatTopicArn": f"{prefix}chat", "urgentTopicArn": f"{prefix}urgent"}


@pytest.fixture
def new_fleet(monkeypatch: pytest.MonkeyPatch) -> Shops:
    for name in ("STATE_BUCKET", "CDKD_STATE_BUCKET", "CHANGES_QUEUE"):
        monkeypatch.delenv(name)
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    shops = Shops(MemoryAccount(monkeypatch), monkeypatch)
    shops.deploy(*STACKS)
    return shops


@pytest.fixture
def fleet(new_fleet: Shops) -> Shops:
    assert new_fleet.run() == [], "a clean first run sends nothing"
    return new_fleet


def summarize(alerts: list[Alert]) -> list[tuple[str, str, int]]:
    """Return the kind, severity and number of stacks of each alert."""
    return [(alert["kind"], alert.get("severity", ""), alert["stackCount"]) for alert in alerts]


def get_body(alert: Alert) -> dict[str, Any]:
    """Return an alert's JSON without the fields that the harness adds."""
    return {name: value for name, value in alert.items() if name not in ("text", "topic", "attributes")}


@contextmanager
def reject_topic(fleet: Shops, topic: str) -> Iterator[None]:
    def check(operation: str, request: dict[str, Any]) -> None:
        if operation == "Publish" and request["TopicArn"].endswith(topic):
            raise build_client_error("InternalError")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(fleet.account, "_check_fault", check)
        yield
