"""`make demo`: find drift on a local AWS emulator, and revert, accept, ignore and keep it."""

from __future__ import annotations

import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final

from scripts.demo.sample_stack import EDITED_VALUES, SampleStack
from scripts.demo.walkthrough import CheckFailed, Inbox, ProgressPrinter, Walkthrough, format_message
from scripts.emulator.deployment import Deployment
from scripts.emulator.edits import EDITS, apply_edits
from scripts.emulator.event_history import ALICE, BOB, TAGGING_JOB
from scripts.emulator.orders import ORDERS, deploy_orders, set_tags, set_variables
from scripts.emulator.sample_stacks import SampleStacks
from scripts.emulator.server import ROOT, Emulator

CONFIGURATION: Final = Path(__file__).with_name("watched-stacks.toml")
REPORT_DIRECTORY: Final = ROOT / "demo-report"
LOG_LEVEL_PATH: Final = "Environment.Variables.LOG_LEVEL"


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
        progress.print_detail(
            f"{ORDERS} has a NoEcho parameter. AWS masks its value, so that is not compared."
        )

        progress.print_step("List what is drifted now")
        progress.print_detail(walkthrough.run_cli("status"))

        progress.print_step("Save the HTML report")
        walkthrough.run_cli("status", "--format", "html", "-o", f"{REPORT_DIRECTORY}/")

        finding_ids = walkthrough.read_alert(ORDERS, [LOG_LEVEL_PATH], ALICE)
        _revert_whole_stack(walkthrough)
        _revert_one_finding(walkthrough)
        _show_digest(emulator, deployment, walkthrough)
        _accept_and_ignore(walkthrough, finding_ids)
        _keep_hotfix(emulator, walkthrough)
    print(f"\nOpen the report from before the reverts: {(REPORT_DIRECTORY / 'index.html').as_uri()}")


def _deploy_and_edit(
    emulator: Emulator, samples: SampleStacks, deployment: Deployment, progress: ProgressPrinter
) -> None:
    progress.print_step("Deploy Driftwarden with the CDK (the slowest step)")
    progress.print_detail(
        "It has a Lambda function that scans each stack, and a workflow for approving reverts."
    )
    assembly = emulator.folder / "cdk.out"
    deployment.synthesize(assembly, CONFIGURATION)
    deployment.deploy(assembly)

    progress.print_step("Create sample stacks")
    deploy_orders(emulator)
    progress.print_detail(f"{ORDERS} (CloudFormation, by cdk deploy): a function, a queue and a nested stack")
    samples.build()
    for stack in samples.stacks.values():
        progress.print_detail(f"{stack.name} (cdkd): {', '.join(stack.resources)}")
    progress.print_detail("cdkd is a tool that deploys CDK apps without CloudFormation.")

    progress.print_step("Edit live resources by hand")
    progress.print_detail("On AWS, CloudTrail records who made an edit. Here, the demo writes those records.")
    _set_log_level(emulator, progress, "debug")
    apply_edits(emulator.for_author(BOB), samples)
    for edit in EDITS:
        progress.print_detail(f"{BOB} edits {edit.stack}/{edit.logical_id}: {edit.description}")


def _set_log_level(emulator: Emulator, progress: ProgressPrinter, level: str) -> None:
    set_variables(emulator.for_author(ALICE), LOG_LEVEL=level)
    progress.print_detail(f"{ALICE} edits {ORDERS}/Worker: set LOG_LEVEL to {level}")


def _revert_whole_stack(walkthrough: Walkthrough) -> None:
    walkthrough.approve(walkthrough.request_revert(ORDERS))
    walkthrough.confirm_resolution(ORDERS, [LOG_LEVEL_PATH])

    walkthrough.progress.print_step(f"Read what happened in {ORDERS}")
    history = walkthrough.run_cli("history", ORDERS)
    walkthrough.progress.print_detail(history)
    if not all(event in history for event in ("opened", "requested", "approved", "reverted", "ended")):
        raise CheckFailed("The history lacks a step of the revert.")


def _revert_one_finding(walkthrough: Walkthrough) -> None:
    progress = walkthrough.progress
    progress.print_step("Compare the stack Network from your own computer, which needs no deployment")
    progress.print_detail(walkthrough.run_cli("drift", "Network", status=1))
    walkthrough.approve(walkthrough.request_revert(*walkthrough.find_ids("Network", "WebGroup")))

    progress.print_step("Compare it again. Only PrivateSubnet, which was not requested, still has drift")
    output = walkthrough.run_cli("drift", "Network", status=1)
    progress.print_detail(output)
    if "WebGroup" in output or "PrivateSubnet" not in output:
        raise CheckFailed("The revert did not change exactly the requested finding.")


def _show_digest(emulator: Emulator, deployment: Deployment, walkthrough: Walkthrough) -> None:
    progress = walkthrough.progress
    progress.print_step(
        f"Edit {ORDERS} before each of three scheduled scans. Only a tool's repeat sends no alert"
    )
    _set_log_level(emulator, progress, "debug")
    alerts = [_run_scheduled_scan(deployment)]
    for value in ("41", "42"):
        set_tags(emulator.for_author(TAGGING_JOB), CostCenter=value)
        progress.print_detail(f"{TAGGING_JOB} edits {ORDERS}/Worker: set the tag CostCenter to {value}")
        alerts.append(_run_scheduled_scan(deployment))
    if alerts != [True, True, False]:
        raise CheckFailed(f"Only the first two scans should have alerted: {alerts}")

    progress.print_step("Send the daily digest now. It has that repeat, and open critical findings")
    response = deployment.send_digest()
    if not response.get("sent"):
        raise CheckFailed(f"No digest was sent: {response}")
    digest = walkthrough.inbox.wait_for("The digest", lambda body: body.get("kind") == "digest")
    walkthrough.print_message("on-call", digest)
    if "CostCenter" not in format_message(digest):
        raise CheckFailed("The digest lacks the repeated edit.")


def _run_scheduled_scan(deployment: Deployment) -> bool:
    """Return whether the scan alerted."""
    return bool(deployment.scan(ORDERS, scheduledTime=datetime.now(UTC).isoformat())["alerted"])


def _accept_and_ignore(walkthrough: Walkthrough, orders_ids: list[str]) -> None:
    progress = walkthrough.progress
    progress.print_step("Accept Shop's log level for a week. Any other value would alert again")
    expires = f"{datetime.now(UTC) + timedelta(weeks=1):%Y-%m-%d}"
    shop_ids = walkthrough.find_ids("Shop", "Worker")
    options = ("--expires", expires, "--reason", "debugging a ticket", "--yes")
    progress.print_detail(walkthrough.run_cli("accept", *shop_ids, *options))

    progress.print_step(f"Ignore the log level of {ORDERS}, whatever its value")
    progress.print_detail(walkthrough.run_cli("ignore", *orders_ids, "--reason", "changed daily", "--yes"))

    progress.print_step("List what is still drifted. Both log levels are gone")
    output = walkthrough.run_cli("status")
    progress.print_detail(output)
    if "LOG_LEVEL" in output:
        raise CheckFailed("An accepted or ignored finding is still open.")


def _keep_hotfix(emulator: Emulator, walkthrough: Walkthrough) -> None:
    walkthrough.progress.print_step("Create the stack Sample from a YAML template, and edit its queue")
    sample = SampleStack("Sample", emulator.client)
    sample.create()
    sample.edit()
    for name, value in EDITED_VALUES.items():
        walkthrough.progress.print_detail(f"Sample/Queue: set {name} to {value}")
    walkthrough.keep_edits(sample)


if __name__ == "__main__":
    try:
        main()
    except CheckFailed as error:
        sys.exit(f"\nThe demo failed. {error}")
