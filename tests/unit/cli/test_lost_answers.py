"""Inject a network fault at each write request of a revert or accept."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import boto3
import botocore.endpoint
import pytest
from botocore.endpoint import Endpoint
from botocore.exceptions import ConnectionClosedError

from tests.caller import Done
from tests.faults.outcomes import outcomes
from tests.unit.cli.conftest import BUCKET, REGION, Run, put_state, queue, record

STACK, NUMBER = "Shop", 10
LOCK = f"cdkd/{STACK}/{REGION}/lock.json"
STATE = f"cdkd/{STACK}/{REGION}/state.json"
READS = ("Describe", "Get", "Head", "List")


Sent = tuple[Any, Exception | None]


def lost_before(line: Line, send: Callable[[], Sent], url: str) -> Sent:
    """Close the connection before the request is sent."""
    return None, ConnectionClosedError(endpoint_url=url)


def lost_after(line: Line, send: Callable[[], Sent], url: str) -> Sent:
    """Apply the request, then lose the response."""
    send()
    return None, ConnectionClosedError(endpoint_url=url)


def signed_in(line: Line, send: Callable[[], Sent], url: str) -> Sent:
    """Apply the request, then return a proxy's sign-in page."""
    with line.answering(200, {"content-type": "text/html"}, b"<html><body>Sign in</body></html>"):
        return send()


def empty(line: Line, send: Callable[[], Sent], url: str) -> Sent:
    """Apply the request, then return an empty response."""
    with line.answering(200, {}, b""):
        return send()


FAULTS = {lost_before: "lost before it took effect", lost_after: "the answer is lost"}


class Line:
    """Counter of write requests that injects a fault into one of them."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.writes: list[str] = []
        self._number, self._fault = 0, lost_before
        self._instead: tuple[int, dict[str, str], bytes] | None = None
        send_any, convert = Endpoint._do_get_response, botocore.endpoint.convert_to_response_dict

        def answer(endpoint: Endpoint, request: Any, model: Any, context: Any) -> Sent:
            def send() -> Sent:
                sent: Sent = send_any(endpoint, request, model, context)
                return sent

            if model.name.startswith(READS):
                return send()
            self.writes.append(model.name)
            meets = len(self.writes) == self._number
            return self._fault(self, send, request.url) if meets else send()

        def converted(http: Any, model: Any) -> Any:
            if self._instead:
                names = ("status_code", "headers", "body")
                return {**dict(zip(names, self._instead, strict=True)), "context": {}}
            return convert(http, model)

        monkeypatch.setattr(Endpoint, "_do_get_response", answer)
        monkeypatch.setattr("botocore.endpoint.convert_to_response_dict", converted)

    def breaks(self, number: int, fault: Any = lost_before) -> None:
        """Reset the count and fail the write with this 1-based number; 0 disables faults."""
        self.writes, self._number, self._fault = [], number, fault

    @contextmanager
    def answering(self, status: int, headers: dict[str, str], body: bytes) -> Iterator[None]:
        """Replace every response within the context."""
        self._instead = status, headers, body
        try:
            yield
        finally:
            self._instead = None


@pytest.fixture
def line(monkeypatch: pytest.MonkeyPatch) -> Line:
    monkeypatch.setattr(time, "sleep", lambda seconds: None)
    return Line(monkeypatch)


def urls() -> list[str]:
    return [queue(f"q{index}", VisibilityTimeout="60") for index in range(NUMBER)]


def drift(queues: list[str]) -> None:
    for url in queues:
        boto3.client("sqs").set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "77"})


def put_back(queues: list[str]) -> int:
    sqs = boto3.client("sqs")
    found = [
        sqs.get_queue_attributes(QueueUrl=u, AttributeNames=["All"])["Attributes"]["VisibilityTimeout"]
        for u in queues
    ]
    assert {*found} <= {"60", "77"}
    return found.count("60")


def state() -> Any:
    return json.loads(boto3.client("s3").get_object(Bucket=BUCKET, Key=STATE)["Body"].read())


def outlive_the_lock() -> None:
    s3 = boto3.client("s3")
    if s3.list_objects_v2(Bucket=BUCKET, Prefix=LOCK)["KeyCount"]:
        lock = json.loads(s3.get_object(Bucket=BUCKET, Key=LOCK)["Body"].read())
        s3.put_object(Bucket=BUCKET, Key=LOCK, Body=json.dumps({**lock, "expiresAt": 1}).encode())


REVERT = ("drift", STACK, "--revert", "--yes", "--concurrency", "1")
ACCEPT = ("drift", STACK, "--accept", "--yes")
WRITES = NUMBER + 2
"""Acquire the lock, update each queue, release the lock."""


def drifted(run: Run) -> list[str]:
    queues = urls()
    put_state(STACK, {f"Q{index}": record(url, VisibilityTimeout=60) for index, url in enumerate(queues)})
    drift(queues)
    return queues


def told(done: Done) -> str:
    if not done.status:
        return "said to be done"
    unsure = "may or may not have taken effect" in done.out or "not known whether" in done.err
    return "said to be unknown" if unsure else "said to have failed"


@pytest.mark.parametrize("fault", [lost_before, lost_after])
@pytest.mark.parametrize("number", range(1, WRITES + 1))
def test_revert_reports_lost_write_and_rerun_completes(number: int, fault: Any, run: Run, line: Line) -> None:
    queues = drifted(run)
    before = state()
    line.breaks(number, fault)
    done = run(*REVERT)
    assert len(line.writes) >= number
    back = put_back(queues)
    assert state() == before
    assert "Traceback" not in done.err
    assert "internal error" not in done.err + done.out
    line.breaks(0)
    outlive_the_lock()
    assert run(*REVERT).status == 0
    assert put_back(queues) == NUMBER
    came = f"{back} put back, {told(done)}; the next run writes {line.writes.count('SetQueueAttributes')}"
    step = {1: "takes the lock", WRITES: "gives the lock back"}.get(number, "puts a value back")
    assert came == outcomes("A revert of ten resources")[step, FAULTS[fault]]


@pytest.mark.parametrize("fault", [signed_in, empty])
@pytest.mark.parametrize("number", [1, 2, WRITES])
def test_revert_treats_proxy_response_as_unknown(number: int, fault: Any, run: Run, line: Line) -> None:
    queues = drifted(run)
    line.breaks(number, fault)
    done = run(*REVERT)
    assert "internal error" not in done.err + done.out
    assert (done.status == 0) == (put_back(queues) == NUMBER)
    assert number == 2 or "not known whether the write took effect" in done.err
    line.breaks(0)
    outlive_the_lock()
    assert run(*REVERT).status == 0
    assert put_back(queues) == NUMBER


@pytest.mark.parametrize("fault", [lost_before, lost_after, signed_in, empty])
@pytest.mark.parametrize("number", [1, 2, 3])
def test_accept_is_atomic_and_rerun_completes(number: int, fault: Any, run: Run, line: Line) -> None:
    queues = drifted(run)
    line.breaks(number, fault)
    done = run(*ACCEPT)
    assert len(line.writes) >= number
    assert "internal error" not in done.err + done.out
    (written,) = {str(row["properties"]["VisibilityTimeout"]) for row in state()["resources"].values()}
    came = f"{'all' if written == '77' else 'nothing'} accepted, {told(done)}"
    step = ("takes the lock", "writes the state", "gives the lock back")[number - 1]
    assert came == outcomes("An accept of ten resources")[step, FAULTS.get(fault, FAULTS[lost_after])]
    line.breaks(0)
    outlive_the_lock()
    assert run(*ACCEPT).status == 0
    assert run("drift", STACK).status == 0
    assert put_back(queues) == 0
