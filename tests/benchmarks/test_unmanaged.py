"""An hour with 2,000 creations outside any stack, under the scanner's rate limits.

One process runs the coordinator, the scanner and the in-memory account, so its memory is an upper bound.
"""

import json
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import Any, Final

import pytest

from driftwarden.cloudtrail import event_history
from tests.benchmarks.figures import Record, measure
from tests.benchmarks.sizes import choose
from tests.support.memory.fixtures import memory_environment  # noqa: F401
from tests.support.memory.unmanaged import TERRAFORM, CreationFleet
from tests.support.paths import ROOT

CREATIONS: Final = choose(tiny=12, full=2_000)
LOW_FINDINGS: Final = min(CREATIONS - 1, 500)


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
    measured = measure(fleet.run_hours)
    # The in-memory account omits the pause between pages of event history.
    seconds = measured.seconds + page_seconds * fleet.account.operations.count("LookupEvents")
    (kilobytes,) = re.findall(r"VmHWM:\s+(\d+)", Path("/proc/self/status").read_text(encoding="utf-8"))
    return {
        "megabytes": int(kilobytes) // 1024,
        "seconds": round(seconds),
        "cpu_seconds": measured.cpu_seconds,
        "requests": len(fleet.account.operations),
        "alerts": [alert["severity"] for alert in measured.result],
        "findings": Counter(fleet.levels.values()),
    }


@pytest.mark.skipif(sys.platform != "linux", reason="reads the peak memory from /proc")
def test_flood_of_creations(record: Record) -> None:
    command = [sys.executable, "-m", "tests.benchmarks.test_unmanaged"]
    result = json.loads(subprocess.check_output(command, cwd=ROOT).splitlines()[-1])
    record("2,000 creations outside any stack", **result)
    # A resource that was not read in time would add a finding.
    assert (result["alerts"], result["findings"]) == (["critical"], {"critical": 1, "low": LOW_FINDINGS})


if __name__ == "__main__":
    print(json.dumps(run_flood()))
