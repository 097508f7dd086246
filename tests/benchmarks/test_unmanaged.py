"""An hour with 2,000 creations outside any stack, under the scanner's rate limits.

One process runs the coordinator, the scanner and the in-memory account, so its memory is an upper bound.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path
from typing import Any, Final

import pytest

from driftwarden.cloudtrail import event_history
from tests.support.memory.fixtures import memory_environment  # noqa: F401
from tests.support.memory.unmanaged import TERRAFORM, CreationFleet

CREATIONS: Final = 2_000
MAX_MEGABYTES: Final = 512


def run_flood() -> dict[str, Any]:
    """Create queues, 10% roles and one administrator, and run the fleet twice."""
    page_seconds = event_history.REQUEST_INTERVAL_SECONDS
    fleet = CreationFleet(pytest.MonkeyPatch())
    for number in range(CREATIONS):
        if number == CREATIONS // 2:
            fleet.create_admin_user("backup")
        elif number % 10:
            fleet.create_queue(f"flood-{number}", TERRAFORM)
        else:
            fleet.create_role(f"flood-{number}", TERRAFORM)
        fleet.wait(1 / CREATIONS)

    fleet.account.operations.clear()
    started = time.monotonic()
    alerts = fleet.run_hours()
    # The in-memory account omits the pause between pages of event history.
    seconds = time.monotonic() - started + page_seconds * fleet.account.operations.count("LookupEvents")
    (kilobytes,) = re.findall(r"VmHWM:\s+(\d+)", Path("/proc/self/status").read_text(encoding="utf-8"))
    return {
        "megabytes": int(kilobytes) // 1024,
        "seconds": round(seconds),
        "requests": len(fleet.account.operations),
        "alerts": [alert["severity"] for alert in alerts],
        "findings": Counter(fleet.levels.values()),
    }


@pytest.mark.skipif(sys.platform != "linux", reason="reads the peak memory from /proc")
def test_flood_of_creations(benchmark: Any, capsys: pytest.CaptureFixture[str]) -> None:
    command = [sys.executable, "-m", "tests.benchmarks.test_unmanaged"]
    output = benchmark.pedantic(subprocess.check_output, (command,), rounds=1, iterations=1)
    result = json.loads(output.splitlines()[-1])
    benchmark.extra_info.update(result)
    with capsys.disabled():
        print(f"\n{CREATIONS:,} creations: {result}")
    # A resource that was not read in time would add a finding.
    assert (result["alerts"], result["findings"]) == (["critical"], {"critical": 1, "low": 500})
    assert result["megabytes"] < MAX_MEGABYTES


if __name__ == "__main__":
    print(json.dumps(run_flood()))
