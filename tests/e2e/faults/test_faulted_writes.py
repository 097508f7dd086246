"""A revert or accept reports real connection faults, and a second run completes it."""

import zlib
from typing import Any

import pytest

from scripts.emulator.server import REGION
from tests.support.faults.harness import FaultHarness
from tests.support.faults.kinds import KINDS, inject_at
from tests.support.faults.proxy import Exchange

QUEUE_COUNT = 10


@pytest.fixture
def stack(harness: FaultHarness, request: pytest.FixtureRequest) -> str:
    """A stack of ten queues, each of them edited."""
    name = f"Shop{zlib.crc32(request.node.name.encode())}"
    queues = harness.create_queues(name, QUEUE_COUNT)
    rows = {
        f"Q{n}": {
            "physicalId": url,
            "resourceType": "AWS::SQS::Queue",
            "properties": {"VisibilityTimeout": 60},
        }
        for n, url in enumerate(queues)
    }
    harness.save_state(name, rows)
    for url in queues:
        harness.client("sqs").set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "77"})
    return name


def get_visibility_timeouts(line: FaultHarness, stack: str) -> set[str]:
    sqs = line.client("sqs")
    urls = [row["physicalId"] for row in line.load_state(stack)["resources"].values()]
    return {
        sqs.get_queue_attributes(QueueUrl=u, AttributeNames=["All"])["Attributes"]["VisibilityTimeout"]
        for u in urls
    }


def is_write(exchange: Exchange) -> bool:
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
    kind: str, number: int, stack: str, harness: FaultHarness, run: Any
) -> None:
    before = harness.load_state(stack)
    harness.proxy.set_plan(inject_at(KINDS[kind], number, matches=is_write))
    result = run("drift", stack, "--revert", "--yes", "--concurrency", "1")
    assert len(harness.proxy.faulted) == 1
    assert "Traceback" not in result.output
    assert "internal error" not in result.output
    assert get_visibility_timeouts(harness, stack) <= {"60", "77"}
    assert harness.load_state(stack) == before
    assert (result.status == 0) <= (get_visibility_timeouts(harness, stack) == {"60"})
    assert kind == "expired credentials" or result.status == 0 or reports_unknown_outcome(result.output)
    harness.proxy.set_plan()
    harness.expire_lock(stack)
    assert run("drift", stack, "--revert", "--yes").status == 0
    assert get_visibility_timeouts(harness, stack) == {"60"}
    second_run_writes = harness.proxy.seen.count("sqs:SetQueueAttributes")
    assert second_run_writes == QUEUE_COUNT if number == 1 else second_run_writes <= 1


def reports_unknown_outcome(output: str) -> bool:
    return "may or may not have taken effect" in output or "not known whether" in output


@pytest.mark.parametrize(
    ("kind", "number"), [("reset before the response", 1), ("reset after it took effect", 2)]
)
def test_faulted_accept_keeps_state_valid_and_can_be_rerun(
    kind: str, number: int, stack: str, harness: FaultHarness, run: Any
) -> None:
    harness.proxy.set_plan(inject_at(KINDS[kind], number, matches=is_write))
    result = run("drift", stack, "--accept", "--yes")
    assert len(harness.proxy.faulted) == 1
    assert "Traceback" not in result.output
    assert "internal error" not in result.output
    state = harness.load_state(stack)
    assert (state["stackName"], state["region"]) == (stack, REGION)
    assert len({row["properties"]["VisibilityTimeout"] for row in state["resources"].values()}) == 1
    harness.proxy.set_plan()
    harness.expire_lock(stack)
    assert run("drift", stack, "--accept", "--yes").status == 0
    assert run("drift", stack).status == 0
    assert get_visibility_timeouts(harness, stack) == {"77"}


@pytest.mark.parametrize("kind", ["HTML", "another operation's response", "clock skew"])
def test_unreadable_resource_is_not_reverted(kind: str, stack: str, harness: FaultHarness, run: Any) -> None:
    harness.proxy.set_plan(
        lambda exchange: KINDS[kind] if exchange.operation == "GetQueueAttributes" else None
    )
    result = run("drift", stack, "--revert", "--yes")
    assert "Traceback" not in result.output
    assert "NOT a clean" in result.output
    assert "sqs:SetQueueAttributes" not in harness.proxy.seen
    assert get_visibility_timeouts(harness, stack) == {"77"}
