"""The stacks, edits and responses that `make demo-ui` shows."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.stacks import SourceKind, StackId
from scripts.demo.cli import run_cli
from scripts.demo.sample_stack import SampleStack
from scripts.demo.sandbox import open_ssh, raise_timeout
from scripts.demo.walkthrough import Inbox, ProgressPrinter
from scripts.emulator.deployment import Deployment
from scripts.emulator.event_history import ALICE, BOB
from scripts.emulator.server import ACCOUNT, REGION, Emulator

_FOLDER: Final = Path(__file__).parent
_TEMPLATES: Final = {
    "Webshop": "webshop.yaml",
    "Payments": "payments.yaml",
    "Orders": "service.yaml",
    "Search": "service.yaml",
    "Shipping": "service.yaml",
    "Newsletter": "service.yaml",
}


class DemoAccount:
    """Six stacks in one fleet. Only `Newsletter` is never edited."""

    def __init__(self, emulator: Emulator) -> None:
        self._emulator = emulator
        self._deployment = Deployment(emulator)
        self._alice = emulator.for_author(ALICE)
        self._bob = emulator.for_author(BOB)
        self._carol = emulator.for_author("carol@example.com", role="Developer")
        self._tool = emulator.for_author("nightly", role="CostOptimizer")

    def create(self, progress: ProgressPrinter) -> None:
        """Deploy, edit, scan and respond. Raises CheckFailed if a command fails."""
        progress.print_step("Deploy six stacks and Driftwarden to a local AWS emulator (the slowest step)")
        self._deploy()
        run_cli(self._emulator, "scan")

        progress.print_step("Three people and a tool edit resources, and the scanner finds the edits")
        self._edit_webshop()
        self._edit_payments()
        self._edit_services()
        run_cli(self._emulator, "scan", status=1)

        progress.print_step("One edit is undone, one is accepted, and the revert of another is requested")
        self._respond()

    def _deploy(self) -> None:
        assembly = self._emulator.folder / "cdk.out"
        with ThreadPoolExecutor() as pool:
            synthesis = pool.submit(self._deployment.synthesize, assembly, _FOLDER / "watched-stacks.toml")
            for name, template in _TEMPLATES.items():
                SampleStack(name, self._emulator.client).create(_FOLDER / template)
            synthesis.result()
        self._deployment.install(assembly)

    def _edit_webshop(self) -> None:
        open_ssh(self._emulator, self._get_physical_id("Webshop", "WebGroup"))
        raise_timeout(self._emulator, self._get_physical_id("Webshop", "CartQueue"))
        self._carol.client("ssm").put_parameter(
            Name="/webshop/checkout-mode", Type="String", Value="maintenance", Overwrite=True
        )

    def _edit_payments(self) -> None:
        statement = {
            "Effect": "Allow",
            "Action": ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"],
            "Resource": "arn:aws:s3:::payments-invoices/*",
        }
        self._carol.client("iam").put_role_policy(
            RoleName="payments-worker",
            PolicyName="read-invoices",
            PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [statement]}),
        )
        self._bob.client("iam").attach_role_policy(
            RoleName="payments-worker", PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess"
        )
        self._alice.client("s3").put_bucket_versioning(
            Bucket="payments-invoices", VersioningConfiguration={"Status": "Suspended"}
        )

    def _edit_services(self) -> None:
        logs = self._tool.client("logs")
        for stack in ("Orders", "Search", "Shipping"):
            logs.put_retention_policy(logGroupName=f"/services/{stack}", retentionInDays=30)
        self._edit_queue(self._bob, "Orders", DelaySeconds="30", VisibilityTimeout="900")
        self._edit_queue(self._carol, "Search", VisibilityTimeout="120")
        self._edit_queue(self._alice, "Shipping", DelaySeconds="600")
        self._carol.client("sqs").tag_queue(
            QueueUrl=self._get_physical_id("Shipping", "Jobs"), Tags={"ticket": "OPS-1432"}
        )

    def _respond(self) -> None:
        self._edit_queue(self._alice, "Shipping", DelaySeconds="5")
        timeout = _build_finding_id("Search", "Jobs", "VisibilityTimeout")
        run_cli(self._emulator, "accept", timeout, "--reason", "Indexing takes longer now", "--yes")
        run_cli(self._emulator, "scan", "Shipping", status=1)

        versioning = _build_finding_id("Payments", "Invoices", "VersioningConfiguration.Status")
        run_cli(self._emulator, "revert", "request", versioning, "--reason", "Auditors need every version")
        inbox = Inbox(self._emulator.client("sqs"), self._deployment.approvals_queue)
        inbox.wait_for("The approval request", lambda body: body.get("kind") == "approvalRequested")

    def _edit_queue(self, author: Emulator, stack: str, **attributes: str) -> None:
        queue = self._get_physical_id(stack, "Jobs")
        author.client("sqs").set_queue_attributes(QueueUrl=queue, Attributes=attributes)

    def _get_physical_id(self, stack: str, logical_id: str) -> str:
        return SampleStack(stack, self._emulator.client).get_physical_id(logical_id)


def _build_finding_id(stack: str, logical_id: str, path: str) -> str:
    stack_id = StackId(account=ACCOUNT, region=REGION, name=stack, source=SourceKind.CLOUDFORMATION)
    return compute_finding_id(stack_id, logical_id, path)
