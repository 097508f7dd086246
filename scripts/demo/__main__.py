"""`make demo`: follow one edit from its alert to a verified revert, on a local AWS emulator.

It shows what each user sees. On-call gets the SNS alert, a security reviewer reads the JSON report in S3, and
an operator approves the revert with the input for the Step Functions console. On-call then accepts a second
edit without the CLI.
"""

import json
import re
import shlex
import sys
from pathlib import Path
from textwrap import indent
from typing import Any, Final

import click

from driftwarden.gate.documents import RunStatus
from scripts.demo.cli import run_cli
from scripts.demo.console import find_machine, list_inputs, open_page, read_output, run_execution
from scripts.demo.excerpts import format_excerpt, shorten_links
from scripts.demo.sample_stack import SampleStack
from scripts.demo.sandbox import STACK, open_ssh, raise_timeout
from scripts.demo.walkthrough import CheckFailed, Inbox, ProgressPrinter, format_message
from scripts.emulator.deployment import Deployment
from scripts.emulator.event_history import ALICE, BOB
from scripts.emulator.sample_stacks import STATE_BUCKET, SampleStacks, Stack
from scripts.emulator.server import ROOT, Emulator

_CONFIGURATION: Final = Path(__file__).with_name("watched-stacks.toml")
_CDKD_STACK: Final = "Billing"
_REPORT_KEYS: Final = (
    *("stack", "exitStatus", "findings"),
    *("logicalId", "type", "path", "live", "severity", "status"),
    *("IpProtocol", "FromPort", "ToPort", "CidrIp", "level", "reason", "who", "person", "role"),
)
_OPERATOR_FIELDS: Final = {"decidedBy": "carol@example.com", "reason": "SSH must stay closed"}
_ON_CALL_FIELDS: Final = {"name": "dana@example.com", "reason": "invoices take longer since the import"}


class Demo:
    """The steps of the demo. Each raises CheckFailed if it does not have the expected result."""

    def __init__(self, emulator: Emulator, progress: ProgressPrinter) -> None:
        self._emulator = emulator
        self._progress = progress
        self._deployment = Deployment(emulator)

    def run(self, page_folder: Path) -> None:
        group, queue = self._deploy()
        self._edit(group, queue)
        deployment = self._deployment
        inbox = Inbox(self._emulator.client("sqs"), deployment.alerts_queue, deployment.approvals_queue)
        alert, lesser = self._read_alerts(inbox)
        self._read_report(alert["report"]["uri"])
        self._request_revert(alert["revertRequest"]["findings"])
        self._approve(inbox)
        self._read_outcome(inbox)
        self._check_port(group)
        self._save_page(page_folder)
        self._accept(format_message(lesser), page_folder)

    def _deploy(self) -> tuple[str, str]:
        """Return the physical ids of the security group and of the queue."""
        emulator = self._emulator
        webshop = SampleStack(STACK, emulator.client)
        webshop.create(ROOT / "docs" / "tutorial.yaml")
        self._progress.print_detail(f"{STACK} is a CloudFormation stack, with a security group.")

        queue = emulator.client("sqs").create_queue(QueueName="invoices")["QueueUrl"]
        billing = Stack(_CDKD_STACK)
        billing.add("Invoices", "AWS::SQS::Queue", queue, {"QueueName": "invoices", "VisibilityTimeout": 30})
        emulator.client("s3").create_bucket(Bucket=STATE_BUCKET)
        SampleStacks(emulator).add(billing)
        self._progress.print_detail(
            f"{_CDKD_STACK} is a cdkd stack, with a queue. cdkd deploys CDK apps without CloudFormation."
        )

        assembly = emulator.folder / "cdk.out"
        self._deployment.synthesize(assembly, _CONFIGURATION)
        self._deployment.install(assembly)
        self._progress.print_detail(
            "Driftwarden has a scanner for each, and a workflow that approves reverts."
        )
        return webshop.get_physical_id("WebGroup"), queue

    def _edit(self, group: str, queue: str) -> None:
        self._progress.print_step("Two people edit resources manually")
        open_ssh(self._emulator, group)
        self._progress.print_detail(f"{ALICE} opens port 22 in {STACK}.")
        raise_timeout(self._emulator, queue)
        self._progress.print_detail(f"{BOB} raises the queue's timeout in {_CDKD_STACK}.")
        self._progress.print_detail(
            "On AWS, CloudTrail records who did that. Here, the demo writes the records."
        )

    def _read_alerts(self, inbox: Inbox) -> tuple[dict[str, Any], dict[str, Any]]:
        self._progress.print_step("The scanners run, and on-call gets an SNS alert for each stack")
        self._run_command("scan", STACK, _CDKD_STACK, status=1)
        alert = inbox.wait_for("The first alert", lambda body: body.get("stack") == STACK)
        lesser = inbox.wait_for("The second alert", lambda body: body.get("stack") == _CDKD_STACK)
        self._print_quote(f"Subject: {alert['subject']}\n\n{format_message(alert)}")
        self._print_quote(f"Subject: {lesser['subject']}\n...")
        self._progress.print_detail(
            f"\nEach SNS message also has the scan's exit status, here {alert['exitStatus']}.\n"
            "1 means drift or a failed scan, and 2 means an incomplete scan."
        )
        if "revertRequest" not in alert:
            raise CheckFailed("The alert offers no revert.")
        return alert, lesser

    def _read_report(self, uri: str) -> None:
        self._progress.print_step("A security reviewer reads the JSON report in S3")
        bucket, _, key = uri.removeprefix("s3://").partition("/")
        report = json.load(self._emulator.client("s3").get_object(Bucket=bucket, Key=key)["Body"])
        self._progress.print_detail(uri)
        self._print_quote(format_excerpt(report, _REPORT_KEYS))

    def _request_revert(self, ids: list[str]) -> None:
        self._progress.print_step("On-call requests a revert, with the alert's command")
        self._run_command("revert", "request", *ids, "--reason", "undo drift")

    def _approve(self, inbox: Inbox) -> None:
        self._progress.print_step("An operator gets the plan, and approves it in the Step Functions console")
        request = inbox.wait_for("The approval request", lambda body: body.get("kind") == "approvalRequested")
        message = format_message(request)
        self._print_quote(message)

        found = re.search(r"/view/(arn:\S+)\nApprove: (.+)", message)
        if not found:
            raise CheckFailed("The approval request has no input for the Step Functions console.")
        machine, offered_input = found.groups()
        decision = json.loads(offered_input) | _OPERATOR_FIELDS
        self._progress.print_detail(
            "\nOn AWS, the operator must not be the requester. The emulator has no console, so the demo\n"
            f"starts {machine.rpartition(':')[2]} through the API, with the Approve input filled in:"
        )
        self._paste_input(machine, decision, "summary")

    def _paste_input(self, machine: str, execution_input: dict[str, Any], field: str) -> None:
        """Start a state machine, and print the field of its output that is meant for people."""
        self._print_quote(json.dumps(execution_input))
        output = read_output(run_execution(self._emulator.client("stepfunctions"), machine, execution_input))
        self._progress.print_detail("\nThe execution's output says:")
        self._print_quote(output[field])

    def _read_outcome(self, inbox: Inbox) -> None:
        self._progress.print_step("A separate function reverts the edit, and the operator gets the outcome")
        outcome = inbox.wait_for("The outcome of the revert", lambda body: body.get("kind") in set(RunStatus))
        self._print_quote(format_message(outcome))
        if outcome["kind"] != RunStatus.REVERTED:
            raise CheckFailed(f"The revert ended as {outcome['kind']}.")

    def _check_port(self, group: str) -> None:
        (live,) = self._emulator.client("ec2").describe_security_groups(GroupIds=[group])["SecurityGroups"]
        ports = [rule["FromPort"] for rule in live["IpPermissions"]]
        if ports != [443]:
            raise CheckFailed(f"The group should allow only port 443, but allows {ports}.")

    def _save_page(self, folder: Path) -> None:
        self._progress.print_step("The status page shows what is still open: the queue's timeout")
        self._run_command("status", "--format", "html", "-o", f"{folder}/")
        self._progress.print_detail(f"Open {(folder / 'index.html').resolve().as_uri()}")

    def _accept(self, email: str, folder: Path) -> None:
        self._progress.print_step("On-call accepts the timeout, with only the email and the AWS console")
        page = open_page(self._emulator.client("s3"), email)
        file = folder / "respond.html"
        file.write_text(page, encoding="utf-8")
        self._progress.print_detail(
            f"The alert links this page, with the stack's values: {file.resolve().as_uri()}\n"
            "On-call copies its Accept input, fills in a name and a reason, and starts the execution:"
        )
        (offered,) = list_inputs(page, "accept")
        self._paste_input(find_machine(page, "respond"), offered | _ON_CALL_FIELDS, "message")
        self._progress.print_detail("\nNo edit is open now:")
        self._run_command("scan", STACK, _CDKD_STACK)

    def _print_quote(self, text: str) -> None:
        self._progress.print_detail("\n" + indent(shorten_links(text).rstrip(), "| ", lambda _: True))

    def _run_command(self, *arguments: str, status: int = 0) -> None:
        self._progress.print_detail(f"$ driftwarden {shlex.join(arguments)}")
        run_cli(self._emulator, *arguments, status=status)


@click.command()
@click.argument("page_folder", type=Path, default="demo-report")
def main(page_folder: Path) -> None:
    """Run the demo, and save its pages in PAGE_FOLDER."""
    progress = ProgressPrinter()
    progress.print_step("Deploy two stacks and Driftwarden to a local AWS emulator (the slowest step)")
    try:
        with Emulator() as emulator:
            Demo(emulator, progress).run(page_folder)
    except CheckFailed as error:
        sys.exit(f"\nThe demo failed. {error}")
    progress.print_text("\nTo review and respond to edits in your browser, run `make demo-ui`.")
    progress.print_text("To try this, and to accept, ignore or keep an edit, follow docs/tutorial.md.")


if __name__ == "__main__":
    main()
