"""A revert or accept reports real connection faults, and a second run completes it."""

from __future__ import annotations

import zlib
from typing import Any

import pytest

from tests.e2e.emulator import REGION
from tests.faults.conftest import Line
from tests.faults.kinds import KINDS, numbers
from tests.faults.proxy import Exchange

pytestmark = pytest.mark.e2e

NUMBER = 10


@pytest.fixture
def stack(line: Line, request: pytest.FixtureRequest) -> str:
    """A stack of ten queues, each of them edited."""
    name = f"Shop{zlib.crc32(request.node.name.encode())}"
    queues = line.queues(name, NUMBER)
    rows = {
        f"Q{n}": {
            "physicalId": url,
            "resourceType": "AWS::SQS::Queue",
            "properties": {"VisibilityTimeout": 60},
        }
        for n, url in enumerate(queues)
    }
    line.save(name, rows)
    for url in queues:
        line.client("sqs").set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "77"})
    return name


def timeouts(line: Line, stack: str) -> set[str]:
    sqs = line.client("sqs")
    urls = [row["physicalId"] for row in line.state(stack)["resources"].values()]
    return {
        sqs.get_queue_attributes(QueueUrl=u, AttributeNames=["All"])["Attributes"]["VisibilityTimeout"]
        for u in urls
    }


def writes(exchange: Exchange) -> bool:
    return exchange.operation == "SetQueueAttributes" or exchange.method in ("PUT", "DELETE")


@pytest.mark.parametrize(
    ("kind", "number"),
    [
        ("reset after it took effect", 1),
        ("reset before the response", 2),
        ("HTML", 2),
        ("empty", 6),
        ("time-out", 2),
        ("expired credentials", 6),
    ],
)
def test_faulted_revert_is_reported_and_can_be_rerun(
    kind: str, number: int, stack: str, line: Line, run: Any
) -> None:
    before = line.state(stack)
    line.proxy.plan(numbers(KINDS[kind], number, at=writes))
    done = run("drift", stack, "--revert", "--yes", "--concurrency", "1")
    assert len(line.proxy.met) == 1
    assert "Traceback" not in done.said
    assert "internal error" not in done.said
    assert timeouts(line, stack) <= {"60", "77"}
    assert line.state(stack) == before
    assert (done.status == 0) <= (timeouts(line, stack) == {"60"})
    assert kind == "expired credentials" or done.status == 0 or tells_of_doubt(done.said)
    line.proxy.plan()
    line.outlive_the_lock(stack)
    assert run("drift", stack, "--revert", "--yes").status == 0
    assert timeouts(line, stack) == {"60"}
    again = line.proxy.seen.count("sqs:SetQueueAttributes")
    assert again == NUMBER if number == 1 else again <= 1


def tells_of_doubt(said: str) -> bool:
    return "may or may not have taken effect" in said or "not known whether" in said


@pytest.mark.parametrize(
    ("kind", "number"), [("reset before the response", 1), ("reset after it took effect", 2)]
)
def test_faulted_accept_keeps_state_valid_and_can_be_rerun(
    kind: str, number: int, stack: str, line: Line, run: Any
) -> None:
    line.proxy.plan(numbers(KINDS[kind], number, at=writes))
    done = run("drift", stack, "--accept", "--yes")
    assert len(line.proxy.met) == 1
    assert "Traceback" not in done.said
    assert "internal error" not in done.said
    state = line.state(stack)
    assert (state["stackName"], state["region"]) == (stack, REGION)
    assert len({row["properties"]["VisibilityTimeout"] for row in state["resources"].values()}) == 1
    line.proxy.plan()
    line.outlive_the_lock(stack)
    assert run("drift", stack, "--accept", "--yes").status == 0
    assert run("drift", stack).status == 0
    assert timeouts(line, stack) == {"77"}


@pytest.mark.parametrize("kind", ["HTML", "another operation's response", "clock skew"])
def test_unreadable_resource_is_not_reverted(kind: str, stack: str, line: Line, run: Any) -> None:
    line.proxy.plan(lambda exchange: KINDS[kind] if exchange.operation == "GetQueueAttributes" else None)
    done = run("drift", stack, "--revert", "--yes")
    assert "Traceback" not in done.said
    assert "NOT a clean" in done.said
    assert "sqs:SetQueueAttributes" not in line.proxy.seen
    assert timeouts(line, stack) == {"77"}
