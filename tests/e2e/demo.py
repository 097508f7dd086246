"""`make demo`: watch Driftwarden find drift in real stacks, from the edit in the console to the alert.

Everything runs on this machine, on an AWS emulator that is started for it and stopped afterwards.
"""

from __future__ import annotations

import json
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from driftwarden.notifications.alert.text import format_alert_text, format_counts
from tests.e2e.deployment import Deployment
from tests.e2e.edits import EDITS, apply_edits
from tests.e2e.emulator import ACCOUNT, REGION, Emulator
from tests.e2e.gate import GateDriver
from tests.e2e.sample_stacks import SampleStacks


class ProgressPrinter:
    """Says what happens, with the seconds since the start."""

    def __init__(self) -> None:
        self._start = time.monotonic()
        self._step = 0

    def print_step(self, text: str) -> None:
        """The next step, in plain words."""
        self._step += 1
        print(f"\n[{time.monotonic() - self._start:5.1f} s] {self._step}. {text}", flush=True)

    def print_detail(self, text: str) -> None:
        """Something that belongs to the step."""
        for line in text.splitlines():
            print(f"          {line}", flush=True)


def main() -> int:
    """Run the demonstration; answers the exit status."""
    progress = ProgressPrinter()
    progress.print_step(
        "Starting an AWS emulator on this machine (MiniStack, IAM enforced; nothing leaves this machine)"
    )
    with Emulator() as emulator:
        progress.print_detail(f"it answers at {emulator.endpoint}")
        return _show(emulator, progress)


def _show(emulator: Emulator, progress: ProgressPrinter) -> int:
    progress.print_step("Creating three stacks, with the state records that the deploy tool would write")
    world = SampleStacks(emulator)
    world.build()
    for stack in world.stacks.values():
        progress.print_detail(f"{stack.name}: {', '.join(stack.resources)}")

    progress.print_step(
        "Deploying Driftwarden itself with the CDK: a scanner Lambda per stack, on a schedule of one minute"
    )
    deployment = Deployment(emulator)
    deployment.deploy()
    deployment.scan_every_minute(world.stacks)
    progress.print_detail("and the approval gate: two state machines, four functions, a topic of its own")
    progress.print_detail("reports go to S3, alerts to an SNS topic that a queue is subscribed to")

    progress.print_step("Changing live resources by hand, behind the state's back")
    apply_edits(emulator, world)
    for edit in EDITS:
        progress.print_detail(f"{edit.stack}/{edit.logical_id}: {edit.description}")

    progress.print_step(
        "Waiting for the schedule to start the scanners, and for their alerts (a minute or two)"
    )
    alerts = deployment.wait_for_alerts({edit.stack for edit in EDITS})
    progress.print_step("The alerts: what the mail says, and the JSON that the on-call queue received")
    for name in sorted(alerts):
        progress.print_detail(
            f"{format_alert_text(alerts[name].body)}\n\n{json.dumps(alerts[name].body)[:300]}...\n\n"
        )

    progress.print_step("The reports in S3")
    for name in world.stacks:
        report = deployment.get_latest_report(name)
        progress.print_detail(
            f"s3://{deployment.outputs['ReportsBucket']}/latest/{ACCOUNT}/{REGION}/{name}.json"
        )
        progress.print_detail(f"    exit status {report['exitStatus']}: {_format_summary(report['summary'])}")

    progress.print_step("The same on the command line: driftwarden drift --all")
    result = subprocess.run(
        ["driftwarden", "drift", "--all"],
        env=emulator.environment,
        capture_output=True,
        text=True,
        check=False,
    )
    progress.print_detail(result.stdout + result.stderr)
    progress.print_detail(f"exit status {result.returncode} (1 means drift)")
    undone = _revert(GateDriver(emulator=emulator, deployment=deployment), progress)
    progress.print_step("Stopping the emulator. Everything that was started is gone.")
    return 0 if result.returncode == 1 and undone else 1


def _format_summary(summary: dict[str, int]) -> str:
    found = format_counts(summary) or "no drift"
    return f"{summary['checked']} of {summary['resources']} resources checked, {found}"


def _revert(operators: GateDriver, progress: ProgressPrinter) -> bool:
    """Through the approval gate: one of two changes in the stack Network is undone, and the other is not."""
    progress.print_step(
        "Asking for a revert of Network: the state machine `revert` plans, and asks for approval"
    )
    run = operators.open("Network")
    progress.print_detail(f"plan {run.plan_id}, held by {run.execution}")
    progress.print_step("The approval notice, as the approvers received it")
    progress.print_detail(operators.render_notification("approvalWanted", run))

    progress.print_step(
        "Approving one resource of the two, as the notice says: `decide` is started with this input"
    )
    decision = {
        "planId": run.plan_id,
        "decision": "approve",
        "resources": ["WebGroup"],
        "reason": "close ssh",
    }
    progress.print_detail(json.dumps(decision))
    decided = operators.wait_for_execution(operators.start("DecideStateMachineArn", decision))
    progress.print_detail(f"{decided['status']}: {decided.get('output') or decided.get('cause')}")

    progress.print_step("Execution, and verification by reading once more")
    ended = operators.wait_for_execution(run.execution)
    progress.print_detail(f"the execution went through: {' -> '.join(operators.list_states(run.execution))}")
    progress.print_detail(operators.render_notification("reverted", run))

    progress.print_step("The record of it: driftwarden revert show")
    progress.print_detail(operators.run_cli("revert", "show", run.plan_id).out)
    progress.print_step(
        "A second scan: what was approved is as recorded again, and exactly the other one is left"
    )
    progress.print_detail(operators.run_cli("drift", "Network", "--undeclared", "drift").out)
    return bool(ended["status"] == "SUCCEEDED" and operators.list_drifted("Network") == ["PrivateSubnet"])


if __name__ == "__main__":
    sys.exit(main())
