"""An emulator behind a proxy that adds latency, and the resources that a command uses against it."""

import copy
import json
import os
import re
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from socket import create_connection, socket
from typing import Any, Final

import pytest

from driftwarden.core.model import ResourceState
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from tests.benchmarks.mixed_stack import build
from tests.support.paths import SHARED

PROXY: Final = SHARED / "tools" / "latency_proxy.py"
DRIFTWARDEN: Final = Path(sys.executable).parent / "driftwarden"


@dataclass(frozen=True, slots=True, kw_only=True)
class Usage:
    """Resource usage of one run. `megabytes` is the peak memory."""

    seconds: float
    cpu_seconds: float
    requests: int
    megabytes: int


class ProxiedEmulator:
    """An emulator behind the latency proxy. Its stacks are named after their size, as in `Mixed300`."""

    def __init__(self, emulator: Emulator, port: int) -> None:
        self.emulator = copy.copy(emulator)
        # Queue URLs contain the endpoint that created the queue.
        self.emulator.endpoint = f"http://127.0.0.1:{port}"
        self.records: Sequence[ResourceState] = ()

    def deploy(self) -> None:
        """Make the resources, and record them in two states."""
        with self.emulator.as_environment():
            self.records = [*build(self.emulator.client, times=5).records.values()]
        self.save_state(self.records)
        self.save_state(self.records[::5])

    def save_state(self, records: Sequence[ResourceState]) -> None:
        """Record resources in the cdkd stack `Mixed{count}`."""
        name, rows = f"Mixed{len(records)}", {record.logical_id: _build_row(record) for record in records}
        state = {"version": 8, "stackName": name, "region": REGION, "resources": rows}
        key = f"cdkd/{name}/{REGION}/state.json"
        self.emulator.client("s3").put_object(Bucket=f"cdkd-state-{ACCOUNT}", Key=key, Body=json.dumps(state))

    def call_proxy(self, path: str) -> dict[str, Any]:
        """Send a control request to the proxy and return its counters."""
        with urllib.request.urlopen(f"{self.emulator.endpoint}/_px{path}", timeout=10) as response:  # noqa: S310 - our own
            return dict(json.load(response))

    def scan(self, resources: int, *options: str) -> Usage:
        """Scan a clean stack with the CLI."""
        return self.measure([str(DRIFTWARDEN), "drift", f"Mixed{resources}", "--json", *options])

    def measure(self, command: Sequence[str], exit_status: int = 0) -> Usage:
        """Run a command against the emulator."""
        self.call_proxy("/reset")
        started = time.perf_counter()
        memory = 0
        with subprocess.Popen(command, env=self.emulator.environment, stdout=subprocess.DEVNULL) as process:
            while not os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
                memory = max(memory, _read_peak_memory(process.pid))
                time.sleep(0.01)
            _, status, used = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        seconds = time.perf_counter() - started
        assert process.returncode == exit_status
        return Usage(
            seconds=round(seconds, 2),
            cpu_seconds=round(used.ru_utime + used.ru_stime, 2),
            requests=self.call_proxy("")["req"],
            megabytes=memory,
        )


def _read_peak_memory(process: int) -> int:
    """Return peak memory in MB. `wait4` can report the parent's peak instead."""
    match = re.search(r"VmHWM:\s+(\d+) kB", Path(f"/proc/{process}/status").read_text(encoding="ascii"))
    return int(match[1]) // 1024 if match else 0


def _build_row(record: ResourceState) -> dict[str, Any]:
    return {
        "resourceType": record.resource_type,
        "physicalId": record.physical_id,
        "properties": record.properties,
        "observedProperties": record.cdkd_capture,
    }


@contextmanager
def start_proxy(emulator: Emulator) -> Iterator[ProxiedEmulator]:
    """Put the latency proxy in front of an emulator, and create an empty state bucket."""
    if not PROXY.exists():
        pytest.skip("there is no latency proxy beside the checkout")
    with ExitStack() as stack:
        with closing(socket()) as probe:
            probe.bind(("127.0.0.1", 0))
            port = int(probe.getsockname()[1])
        command = [sys.executable, str(PROXY), str(port), str(emulator.port), "0"]
        proxy = stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL))
        stack.callback(proxy.terminate)
        _wait_for(port)
        emulator.client("s3").create_bucket(Bucket=f"cdkd-state-{ACCOUNT}")
        yield ProxiedEmulator(emulator, port)


def _wait_for(port: int) -> None:
    for _ in range(600):
        with suppress(OSError), create_connection(("127.0.0.1", port), timeout=1):
            return
        time.sleep(0.1)
    raise RuntimeError("the latency proxy does not respond")
