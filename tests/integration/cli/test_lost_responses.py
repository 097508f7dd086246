"""Inject a network fault at each write request of a revert or accept."""

import json
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import botocore.endpoint
import pytest
from botocore.endpoint import Endpoint
from botocore.exceptions import ConnectionClosedError

from tests.support.cli.runner import CliResult
from tests.support.cli.stacks import BUCKET, REGION, CliRunner, build_queue_state, create_queue, put_state
from tests.support.clients import get_client
from tests.support.faults.outcomes import load_documented_outcomes

STACK, QUEUE_COUNT = "Shop", 10
LOCK = f"cdkd/{STACK}/{REGION}/lock.json"
STATE = f"cdkd/{STACK}/{REGION}/state.json"
READS = ("Describe", "Get", "Head", "List")


SendResult = tuple[Any, Exception | None]


def drop_request(injector: FaultInjector, send: Callable[[], SendResult], url: str) -> SendResult:
    """Close the connection before the request is sent."""
    return None, ConnectionClosedError(endpoint_url=url)


def drop_response(injector: FaultInjector, send: Callable[[], SendResult], url: str) -> SendResult:
    """Apply the request, then lose the response."""
    send()
    return None, ConnectionClosedError(endpoint_url=url)


def return_sign_in_page(injector: FaultInjector, send: Callable[[], SendResult], url: str) -> SendResult:
    """Apply the request, then return a proxy's sign-in page."""
    with injector.replace_responses(200, {"content-type": "text/html"}, b"<html><body>Sign in</body></html>"):
        return send()


def return_empty_body(injector: FaultInjector, send: Callable[[], SendResult], url: str) -> SendResult:
    """Apply the request, then return an empty response."""
    with injector.replace_responses(200, {}, b""):
        return send()


FAULTS = {drop_request: "Request lost", drop_response: "Response lost"}


class FaultInjector:
    """Counter of write requests that injects a fault into one of them."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.writes: list[str] = []
        self._number, self._fault = 0, drop_request
        self._replacement: tuple[int, dict[str, str], bytes] | None = None
        send_any, convert = Endpoint._do_get_response, botocore.endpoint.convert_to_response_dict

        def get_response(endpoint: Endpoint, request: Any, model: Any, context: Any) -> SendResult:
            def send() -> SendResult:
                sent: SendResult = send_any(endpoint, request, model, context)
                return sent

            if model.name.startswith(READS):
                return send()
            self.writes.append(model.name)
            is_target = len(self.writes) == self._number
            return self._fault(self, send, request.url) if is_target else send()

        def convert_response(http: Any, model: Any) -> Any:
            if self._replacement:
                names = ("status_code", "headers", "body")
                return {**dict(zip(names, self._replacement, strict=True)), "context": {}}
            return convert(http, model)

        monkeypatch.setattr(Endpoint, "_do_get_response", get_response)
        monkeypatch.setattr("botocore.endpoint.convert_to_response_dict", convert_response)

    def inject_at(self, number: int, fault: Any = drop_request) -> None:
        """Reset the count and fail the write with this 1-based number; 0 disables faults."""
        self.writes, self._number, self._fault = [], number, fault

    @contextmanager
    def replace_responses(self, status: int, headers: dict[str, str], body: bytes) -> Iterator[None]:
        """Replace every response within the context."""
        self._replacement = status, headers, body
        try:
            yield
        finally:
            self._replacement = None


@pytest.fixture
def injector(monkeypatch: pytest.MonkeyPatch) -> FaultInjector:
    monkeypatch.setattr(time, "sleep", lambda seconds: None)
    return FaultInjector(monkeypatch)


def create_queues() -> list[str]:
    return [create_queue(f"q{index}", VisibilityTimeout="60") for index in range(QUEUE_COUNT)]


def modify_queues(queues: list[str]) -> None:
    for url in queues:
        get_client("sqs").set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "77"})


def count_reverted(queues: list[str]) -> int:
    sqs = get_client("sqs")
    actual = [
        sqs.get_queue_attributes(QueueUrl=u, AttributeNames=["All"])["Attributes"]["VisibilityTimeout"]
        for u in queues
    ]
    assert {*actual} <= {"60", "77"}
    return actual.count("60")


def read_state() -> Any:
    return json.loads(get_client("s3").get_object(Bucket=BUCKET, Key=STATE)["Body"].read())


def expire_lock() -> None:
    s3 = get_client("s3")
    if s3.list_objects_v2(Bucket=BUCKET, Prefix=LOCK)["KeyCount"]:
        lock = json.loads(s3.get_object(Bucket=BUCKET, Key=LOCK)["Body"].read())
        s3.put_object(Bucket=BUCKET, Key=LOCK, Body=json.dumps({**lock, "expiresAt": 1}).encode())


REVERT = ("drift", STACK, "--revert", "--yes", "--concurrency", "1")
ACCEPT = ("drift", STACK, "--accept", "--yes")
WRITES = QUEUE_COUNT + 2
"""Acquire the lock, update each queue, release the lock."""


def create_drifted_stack(run: CliRunner) -> list[str]:
    queues = create_queues()
    put_state(
        STACK, {f"Q{index}": build_queue_state(url, VisibilityTimeout=60) for index, url in enumerate(queues)}
    )
    modify_queues(queues)
    return queues


def describe_outcome(result: CliResult) -> str:
    if not result.status:
        return "reported as successful"
    unsure = "may or may not have taken effect" in result.out or "not known whether" in result.err
    return "reported as unknown" if unsure else "reported as failed"


@pytest.mark.parametrize("fault", [drop_request, drop_response])
@pytest.mark.parametrize("number", range(1, WRITES + 1))
def test_revert_reports_lost_write_and_rerun_completes(
    number: int, fault: Any, run: CliRunner, injector: FaultInjector
) -> None:
    queues = create_drifted_stack(run)
    before = read_state()
    injector.inject_at(number, fault)
    result = run(*REVERT)
    assert len(injector.writes) >= number
    reverted = count_reverted(queues)
    assert read_state() == before
    assert "Traceback" not in result.err
    assert "internal error" not in result.err + result.out
    injector.inject_at(0)
    expire_lock()
    assert run(*REVERT).status == 0
    assert count_reverted(queues) == QUEUE_COUNT
    outcome = (
        f"{reverted} reverted, {describe_outcome(result)}; "
        f"the next run writes {injector.writes.count('SetQueueAttributes')}"
    )
    step = {1: "acquire lock", WRITES: "release lock"}.get(number, "update resource")
    assert outcome == load_documented_outcomes("A revert of ten resources")[step, FAULTS[fault]]


@pytest.mark.parametrize("fault", [return_sign_in_page, return_empty_body])
@pytest.mark.parametrize("number", [1, 2, WRITES])
def test_revert_treats_proxy_response_as_unknown(
    number: int, fault: Any, run: CliRunner, injector: FaultInjector
) -> None:
    queues = create_drifted_stack(run)
    injector.inject_at(number, fault)
    result = run(*REVERT)
    assert "internal error" not in result.err + result.out
    assert (result.status == 0) == (count_reverted(queues) == QUEUE_COUNT)
    assert number == 2 or "not known whether the write took effect" in result.err
    injector.inject_at(0)
    expire_lock()
    assert run(*REVERT).status == 0
    assert count_reverted(queues) == QUEUE_COUNT


@pytest.mark.sampled(4)
@pytest.mark.parametrize("fault", [drop_request, drop_response, return_sign_in_page, return_empty_body])
@pytest.mark.parametrize("number", [1, 2, 3, 4])
def test_accept_is_atomic_and_rerun_completes(
    number: int, fault: Any, run: CliRunner, injector: FaultInjector
) -> None:
    queues = create_drifted_stack(run)
    injector.inject_at(number, fault)
    result = run(*ACCEPT)
    assert len(injector.writes) >= number
    assert "internal error" not in result.err + result.out
    (written,) = {str(row["properties"]["VisibilityTimeout"]) for row in read_state()["resources"].values()}
    outcome = f"state {'updated' if written == '77' else 'unchanged'}, {describe_outcome(result)}"
    step = ("acquire lock", "write state", "write acceptances", "release lock")[number - 1]
    assert (
        outcome
        == load_documented_outcomes("An accept of ten resources")[
            step, FAULTS.get(fault, FAULTS[drop_response])
        ]
    )
    injector.inject_at(0)
    expire_lock()
    assert run(*ACCEPT).status == 0
    assert run("drift", STACK).status == 0
    assert count_reverted(queues) == 0
