"""The planner and the executor are two processes, and Python orders a set differently in each."""

import json
import os
import subprocess
import sys
from typing import Any

from tests.support.paths import ROOT
from tests.support.reverts.random_drift import WRITABLE


def run_process(seed: int, plans: dict[str, str]) -> dict[str, Any]:
    process = subprocess.run(
        [sys.executable, "-m", "tests.support.reverts.seeded_process"],
        input=json.dumps(plans),
        env=os.environ | {"PYTHONHASHSEED": str(seed)},
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert process.returncode == 0, process.stderr
    output: dict[str, Any] = json.loads(process.stdout)
    return output


def test_plan_of_each_type_is_executed_by_another_process() -> None:
    plans = {name: output["plan"] for name, output in run_process(1, {}).items()}
    executed = run_process(2, plans)

    assert executed.keys() == WRITABLE.keys()
    assert [name for name in plans if executed[name]["plan"] != plans[name]] == [], "the plan id differs"
    assert {name: output["skipped"] for name, output in executed.items() if output["skipped"]} == {}
    assert [name for name, output in executed.items() if not output["isWritten"]] == []
