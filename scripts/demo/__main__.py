"""`make demo`: detect, report, revert and keep drift on a local AWS emulator."""

from __future__ import annotations

import json
import sys
from datetime import UTC, datetime
from typing import Final

from scripts.demo.sample_stack import SampleStack
from scripts.demo.walkthrough import CheckFailed, Inbox, ProgressPrinter, Walkthrough, format_message
from scripts.emulator.deployment import Deployment
from scripts.emulator.edits import EDITS, apply_edits
from scripts.emulator.orders import ORDERS, deploy_orders, set_variables
from scripts.emulator.sample_stacks import SampleStacks
from scripts.emulator.server import ROOT, Emulator

REPORT_DIRECTORY: Final = ROOT / "demo-report"


def main() -> None:
    """Run the demo.

    Raises:
        CheckFailed: A step did not have the expected result.
    """
    progress = ProgressPrinter()
    progress.print_step("Start a local AWS emulator (MiniStack, with IAM enforced)")
    with Emulator() as emulator:
        samples = SampleStacks(emulator)
        deployment = Deployment(emulator)
        _deploy_and_edit(emulator, samples, deployment, progress)
        inbox = Inbox(emulator.client("sqs"), deployment.alerts_queue, deployment.approvals_queue)
        walkthrough = Walkthrough(progress=progress, inbox=inbox, environment=emulator.environment)

        progress.print_step("Run the scanners now instead of waiting for their schedule")
        walkthrough.scan([ORDERS, *samples.stacks], has_drift=True)

        progress.print_step("List what is drifted now")
        progress.print_detail("The demo never runs the scanners of Archive and the fleet, and status says so")
        progress.print_detail(walkthrough.run_cli("status"))

        progress.print_step("Save the HTML report")
        walkthrough.run_cli("status", "--format", "html", "-o", f"{REPORT_DIRECTORY}/")

        _revert_whole_stack(walkthrough)
        _revert_one_finding(walkthrough)

        progress.print_step("Read what happened in the event log")
        log = walkthrough.run_cli("history", ORDERS)
        progress.print_detail(log)
        if not all(event in log for event in ("opened", "requested", "approved", "reverted", "ended")):
            raise CheckFailed("The event log lacks a step of the revert.")

        _show_digest(emulator, deployment, walkthrough)

        progress.print_step("Create the stack Sample from a YAML template, and make a hotfix to its queue")
        sample = SampleStack("Sample", emulator.client)
        sample.create()
        sample.edit()
        walkthrough.keep_edits(sample)
    print(f"\nOpen the report from before the reverts: {(REPORT_DIRECTORY / 'index.html').as_uri()}")


def _deploy_and_edit(
    emulator: Emulator, samples: SampleStacks, deployment: Deployment, progress: ProgressPrinter
) -> None:
    progress.print_step("Deploy Driftwarden with the CDK (the slowest step)")
    progress.print_detail("One scanner per stack, a reports bucket, an alerts topic and the approval gate")
    deployment.deploy()
    # Otherwise its repeated edits would wait 15 minutes for their author, and miss the digest.
    deployment.disable_author_lookup(ORDERS)

    progress.print_step("Create sample stacks")
    deploy_orders(emulator)
    progress.print_detail(f"{ORDERS} (CloudFormation, by cdk deploy): a function, a queue and a nested stack")
    samples.build()
    for stack in samples.stacks.values():
        progress.print_detail(f"{stack.name} (cdkd): {', '.join(stack.resources)}")

    progress.print_step("Change live resources by hand")
    set_variables(emulator, LOG_LEVEL="debug")
    progress.print_detail(f"{ORDERS}/Worker: set LOG_LEVEL to debug")
    apply_edits(emulator, samples)
    for edit in EDITS:
        progress.print_detail(f"{edit.stack}/{edit.logical_id}: {edit.description}")


def _revert_whole_stack(walkthrough: Walkthrough) -> None:
    paths = ["Environment.Variables.LOG_LEVEL"]
    walkthrough.read_alert(ORDERS, paths)
    walkthrough.approve(walkthrough.request_revert(ORDERS))
    walkthrough.confirm_resolution(ORDERS, paths)


def _revert_one_finding(walkthrough: Walkthrough) -> None:
    progress = walkthrough.progress
    progress.print_step("Check the cdkd stack Network from the command line, which needs no deployment")
    progress.print_detail(walkthrough.run_cli("drift", "Network", status=1))
    lines = walkthrough.run_cli("drift", "Network", "--format", "jsonl", status=1).splitlines()
    entries = [json.loads(line) for line in lines]
    findings = [entry["id"] for entry in entries if "id" in entry and entry["logicalId"] == "WebGroup"]
    walkthrough.approve(walkthrough.request_revert(*findings))

    progress.print_step("Check again. Only PrivateSubnet, which was not requested, still has drift")
    output = walkthrough.run_cli("drift", "Network", status=1)
    progress.print_detail(output)
    if "WebGroup" in output or "PrivateSubnet" not in output:
        raise CheckFailed("The revert did not change exactly the requested finding.")


def _show_digest(emulator: Emulator, deployment: Deployment, walkthrough: Walkthrough) -> None:
    progress = walkthrough.progress
    progress.print_step(f"Edit {ORDERS} before each of three scheduled scans. Only the first edit alerts")
    for level in ("debug", "trace", "error"):
        set_variables(emulator, LOG_LEVEL=level)
        progress.print_detail(f"{ORDERS}/Worker: set LOG_LEVEL to {level}")
        deployment.scan(ORDERS, scheduledTime=datetime.now(UTC).isoformat())

    progress.print_step("Send the daily digest now. It has the other edits, and open critical findings")
    response = deployment.send_digest()
    if not response.get("sent"):
        raise CheckFailed(f"No digest was sent: {response}")
    digest = walkthrough.inbox.wait_for("The digest", lambda body: body.get("kind") == "digest")
    text = format_message(digest)
    progress.print_detail(f"Subject: {digest['subject']}\n\n{text}")
    if "LOG_LEVEL" not in text:
        raise CheckFailed("The digest lacks the edits.")


if __name__ == "__main__":
    try:
        main()
    except CheckFailed as error:
        sys.exit(f"\nThe demo failed. {error}")
