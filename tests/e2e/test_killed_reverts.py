"""Interrupt a revert of ten resources with a signal."""

import json
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from scripts.emulator.server import ACCOUNT, REGION, Emulator

BUCKET = f"cdkd-state-{ACCOUNT}"
KEY = f"cdkd/Shop/{REGION}/state.json"
LOCK = f"cdkd/Shop/{REGION}/lock.json"
QUEUE_COUNT = 10
TIMEOUT_SECONDS = 60

PROGRAM = """
import signal, sys, time
from pathlib import Path
from botocore.client import BaseClient
from driftwarden.cli.main import main

# A job in the background of a shell is born with the interrupt ignored, and so are its children.
signal.signal(signal.SIGINT, signal.default_int_handler)
original, written = BaseClient._make_api_call, []

def call(client, operation, params):
    if operation == "SetQueueAttributes":
        written.append(params)
        if len(written) == 4:
            Path(sys.argv[1]).touch()
            time.sleep(2)
    return original(client, operation, params)

BaseClient._make_api_call = call
main(["drift", "Shop", "--revert", "--yes", "--concurrency", "1"])
"""
"""Creates a marker file before the fourth write, then waits for the signal."""


class DriftedQueues:
    """An emulated AWS that outlives the process under test."""

    def __init__(self, emulator: Emulator) -> None:
        self.environment = emulator.environment
        self.s3, self.sqs = emulator.client("s3"), emulator.client("sqs")
        self.s3.create_bucket(Bucket=BUCKET)
        self.urls = [self._create_queue(index) for index in range(QUEUE_COUNT)]
        resources = {
            f"Q{index}": {
                "physicalId": url,
                "resourceType": "AWS::SQS::Queue",
                "properties": {"VisibilityTimeout": 60},
            }
            for index, url in enumerate(self.urls)
        }
        self.document = {"version": 8, "stackName": "Shop", "region": REGION, "resources": resources}
        self.s3.put_object(Bucket=BUCKET, Key=KEY, Body=json.dumps(self.document).encode())

    def _create_queue(self, index: int) -> str:
        response = self.sqs.create_queue(QueueName=f"q{index}", Attributes={"VisibilityTimeout": "77"})
        return str(response["QueueUrl"])

    def count_reverted(self) -> int:
        return sum(self._get_timeout(url) == "60" for url in self.urls)

    def _get_timeout(self, url: str) -> str:
        response = self.sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["VisibilityTimeout"])
        return str(response["Attributes"]["VisibilityTimeout"])

    def load_state(self) -> Any:
        return json.loads(self.s3.get_object(Bucket=BUCKET, Key=KEY)["Body"].read())

    def is_locked(self) -> bool:
        return bool(self.s3.list_objects_v2(Bucket=BUCKET, Prefix=LOCK)["KeyCount"])

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        program = "from driftwarden.cli.main import main; main()"
        return subprocess.run(
            [sys.executable, "-c", program, *arguments],
            env=self.environment,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_SECONDS * 2,
            check=False,
        )

    def interrupt_revert(self, number: int, marker: Path) -> tuple[int, str]:
        """Send a signal to a running revert, and return its exit status and output."""
        process = subprocess.Popen(
            [sys.executable, "-c", PROGRAM, str(marker)],
            env=self.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not marker.exists():
            assert process.poll() is None, process.communicate()[0]
            assert time.monotonic() < deadline
            time.sleep(0.05)
        process.send_signal(number)
        output, _ = process.communicate(timeout=TIMEOUT_SECONDS)
        return process.returncode, output


@pytest.fixture(scope="module")
def emulator() -> Iterator[Emulator]:
    with Emulator() as emulator:
        yield emulator


@pytest.fixture
def queues(emulator: Emulator) -> DriftedQueues:
    emulator.reset()
    return DriftedQueues(emulator)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_releases_the_lock_and_a_second_run_finishes(
    queues: DriftedQueues, tmp_path: Path, number: int
) -> None:
    status, output = queues.interrupt_revert(number, tmp_path / "fourth")
    assert (status, "interrupted" in output) == (130, True)
    assert 3 <= queues.count_reverted() < QUEUE_COUNT
    assert not queues.is_locked()
    assert queues.load_state() == queues.document
    again = queues.run("drift", "Shop", "--revert", "--yes")
    assert again.returncode == 0, again.stdout + again.stderr
    assert queues.count_reverted() == QUEUE_COUNT


def test_after_a_kill_the_state_is_whole_and_the_lock_can_be_taken_over(
    queues: DriftedQueues, tmp_path: Path
) -> None:
    status, _ = queues.interrupt_revert(signal.SIGKILL, tmp_path / "fourth")
    assert status == -signal.SIGKILL
    assert queues.count_reverted() < QUEUE_COUNT
    assert queues.load_state() == queues.document
    assert queues.is_locked()
    blocked = queues.run("drift", "Shop", "--revert", "--yes")
    assert blocked.returncode == 1
    assert "drift-revert" in blocked.stderr
    assert "aws s3 rm" in blocked.stderr
    lock = json.loads(queues.s3.get_object(Bucket=BUCKET, Key=LOCK)["Body"].read())
    queues.s3.put_object(Bucket=BUCKET, Key=LOCK, Body=json.dumps({**lock, "expiresAt": 1}).encode())
    assert queues.run("drift", "Shop", "--revert", "--yes").returncode == 0
    assert queues.count_reverted() == QUEUE_COUNT
    assert not queues.is_locked()
