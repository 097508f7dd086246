"""The stacks, edits and responses that `make demo-ui` shows."""

import json
import tomllib
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final

from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.core.text_files import read_text
from driftwarden.gate.documents import RunStatus
from scripts.demo.cli import run_cli
from scripts.demo.sample_stack import SampleStack
from scripts.demo.sandbox import open_ssh, raise_timeout
from scripts.demo.ui.past import PastFleet
from scripts.demo.walkthrough import CheckFailed, Inbox, ProgressPrinter
from scripts.emulator.deployment import Deployment
from scripts.emulator.event_history import ALICE, BOB
from scripts.emulator.server import ACCOUNT, REGION, Emulator

_FOLDER: Final = Path(__file__).parent
_CONFIGURATION: Final = _FOLDER / "watched-stacks.toml"
_TEMPLATES: Final = {
    "Webshop": "webshop.yaml",
    "Payments": "payments.yaml",
    "Orders": "service.yaml",
    "Search": "service.yaml",
    "Shipping": "service.yaml",
    "Newsletter": "service.yaml",
    "LegacyReports": "service.yaml",
}
_CAROL: Final = "carol@example.com"
_ON_CALL_ROLE: Final = "OnCall"
_BUCKET: Final = "payments-invoices"
_WORKER_ROLE: Final = "payments-worker"
_OPEN_DATABASE: Final = {
    "IpProtocol": "tcp",
    "FromPort": 5432,
    "ToPort": 5432,
    "IpRanges": [{"CidrIp": "0.0.0.0/0"}],
}


class DemoAccount:
    """Six stacks in one fleet, and `LegacyReports`, which is not watched. `Newsletter` is never edited."""

    def __init__(self, emulator: Emulator) -> None:
        self._emulator = emulator
        self._deployment = Deployment(emulator)
        self._alice = emulator.for_author(ALICE)
        self._bob = emulator.for_author(BOB)
        self._carol = emulator.for_author(_CAROL, role="Developer")
        self._tool = emulator.for_author("nightly", role="CostOptimizer")
        self._intruder = emulator.for_author("build-4711", role="CiDeploy")

    def create(self, progress: ProgressPrinter) -> None:
        """Deploy, edit, scan and respond. Raises CheckFailed if a command or a scan fails."""
        progress.print_step("Deploy seven stacks and Driftwarden to a local AWS emulator")
        self._deploy()

        progress.print_step("For a month, three people, a job and an intruder edit resources")
        progress.print_detail("The scans are real. Their clock is moved back, to give you a history.")
        self._play_month()

        progress.print_step("Today, someone opens port 22, and the scanner finds it")
        open_ssh(self._emulator, self._get_physical_id("Webshop", "WebGroup"))
        run_cli(self._emulator, "scan", status=1)

        progress.print_step("One edit is accepted, one is ignored, one is reverted, and one awaits approval")
        self._create_on_call_role()
        self._silence_edits()
        self._revert_edits()

    def _deploy(self) -> None:
        assembly = self._emulator.folder / "cdk.out"
        with ThreadPoolExecutor() as pool:
            synthesis = pool.submit(self._deployment.synthesize, assembly, _CONFIGURATION)
            for name, template in _TEMPLATES.items():
                SampleStack(name, self._emulator.client).create(_FOLDER / template)
            synthesis.result()
        self._deployment.install(assembly)

    def _play_month(self) -> None:
        """Only the edited stacks are scanned, because a daily scan of all would take minutes."""
        (table,) = tomllib.loads(read_text(_CONFIGURATION))["fleets"]
        fleet = PastFleet(self._emulator, table)
        fleet.start(29)
        with fleet.visit(27, "Search"):
            self._edit_queue(self._carol, "Search", VisibilityTimeout="120")
        with fleet.visit(24, "Orders", "Search", "Shipping"):
            logs = self._tool.client("logs")
            for stack in ("Orders", "Search", "Shipping"):
                logs.put_retention_policy(logGroupName=f"/services/{stack}", retentionInDays=30)
        with fleet.visit(21, "Shipping"):
            self._edit_queue(self._alice, "Shipping", DelaySeconds="600")
        with fleet.visit(20, "Shipping"):
            self._edit_queue(self._alice, "Shipping", DelaySeconds="5")
            self._carol.client("sqs").tag_queue(
                QueueUrl=self._get_physical_id("Shipping", "Jobs"), Tags={"ticket": "OPS-1432"}
            )
        with fleet.visit(17, "Payments"):
            self._intrude()
        with fleet.visit(16, "Payments"):  # Bob closes the port, and overlooks the other two edits.
            self._bob.client("ec2").revoke_security_group_ingress(
                GroupId=self._get_physical_id("Payments", "DatabaseGroup"), IpPermissions=[_OPEN_DATABASE]
            )
        with fleet.visit(12, "Webshop"):
            self._carol.client("ssm").put_parameter(
                Name="/webshop/checkout-mode", Type="String", Value="maintenance", Overwrite=True
            )
        with fleet.visit(9, "Payments"):
            self._widen_worker_policy()
        with fleet.visit(6, "Orders", "Webshop"):
            self._edit_queue(self._bob, "Orders", DelaySeconds="30", VisibilityTimeout="900")
            raise_timeout(self._emulator, self._get_physical_id("Webshop", "CartQueue"))
        with fleet.visit(3, "Payments"):
            self._alice.client("s3").put_bucket_versioning(
                Bucket=_BUCKET, VersioningConfiguration={"Status": "Suspended"}
            )

    def _intrude(self) -> None:
        """Make three edits with the stolen credentials of a pipeline."""
        policy = _format_policy(Principal="*", Action="s3:GetObject", Resource=f"arn:aws:s3:::{_BUCKET}/*")
        self._intruder.client("s3").put_bucket_policy(Bucket=_BUCKET, Policy=policy)
        self._intruder.client("iam").attach_role_policy(
            RoleName=_WORKER_ROLE, PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess"
        )
        self._intruder.client("ec2").authorize_security_group_ingress(
            GroupId=self._get_physical_id("Payments", "DatabaseGroup"), IpPermissions=[_OPEN_DATABASE]
        )

    def _widen_worker_policy(self) -> None:
        actions = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"]
        self._carol.client("iam").put_role_policy(
            RoleName=_WORKER_ROLE,
            PolicyName="read-invoices",
            PolicyDocument=_format_policy(Action=actions, Resource=f"arn:aws:s3:::{_BUCKET}/*"),
        )

    def _silence_edits(self) -> None:
        timeout = _build_finding_id("Search", "Jobs", "VisibilityTimeout")
        expiry = f"--expires={datetime.now(UTC).date() + timedelta(days=45)}"
        self._run_as(_CAROL, "accept", timeout, "--reason=Indexing takes longer now", expiry, "--yes")
        tag = _build_finding_id("Shipping", "Jobs", "Tags.ticket")
        self._run_as(BOB, "ignore", tag, "--reason=Support tags queues with its tickets", "--yes")

    def _revert_edits(self) -> None:
        """Revert in the present, because the emulator's Step Functions use the real clock."""
        inbox = Inbox(self._emulator.client("sqs"), self._deployment.approvals_queue)
        policy = _build_finding_id("Payments", "Invoices", "BucketPolicy")
        self._run_as(BOB, "revert", "request", policy, "--reason=INC-204: the invoices are public")
        plan_id = inbox.wait_for("The approval request", _is_request)["decide"]["approve"]["planId"]
        self._run_as(ALICE, "revert", "approve", plan_id, "--reason=No pipeline does this")
        outcome = inbox.wait_for("The outcome of the revert", lambda body: body.get("kind") in set(RunStatus))
        if outcome["kind"] != RunStatus.REVERTED:
            raise CheckFailed(f"The revert ended as {outcome['kind']}.")

        versioning = _build_finding_id("Payments", "Invoices", "VersioningConfiguration.Status")
        self._run_as(_CAROL, "revert", "request", versioning, "--reason=Auditors need every version")
        inbox.wait_for("The approval request", _is_request)

    def _create_on_call_role(self) -> None:
        trust = _format_policy(Principal={"AWS": f"arn:aws:iam::{ACCOUNT}:root"}, Action="sts:AssumeRole")
        self._emulator.client("iam").create_role(RoleName=_ON_CALL_ROLE, AssumeRolePolicyDocument=trust)

    def _run_as(self, person: str, *arguments: str) -> None:
        """Run `driftwarden` in a person's session of the on-call role, so that the records have a name."""
        role = f"arn:aws:iam::{ACCOUNT}:role/{_ON_CALL_ROLE}"
        keys = self._emulator.client("sts").assume_role(RoleArn=role, RoleSessionName=person)["Credentials"]
        credentials = {
            "AWS_ACCESS_KEY_ID": keys["AccessKeyId"],
            "AWS_SECRET_ACCESS_KEY": keys["SecretAccessKey"],
            "AWS_SESSION_TOKEN": keys["SessionToken"],
        }
        run_cli(self._emulator, *arguments, credentials=credentials)

    def _edit_queue(self, author: Emulator, stack: str, **attributes: str) -> None:
        queue = self._get_physical_id(stack, "Jobs")
        author.client("sqs").set_queue_attributes(QueueUrl=queue, Attributes=attributes)

    def _get_physical_id(self, stack: str, logical_id: str) -> str:
        return SampleStack(stack, self._emulator.client).get_physical_id(logical_id)


def _format_policy(**statement: Any) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})


def _is_request(body: dict[str, Any]) -> bool:
    return body.get("kind") == "approvalRequested"


def _build_finding_id(stack: str, logical_id: str, path: str) -> str:
    stack_id = StackId(account=ACCOUNT, region=REGION, name=stack, source=SourceKind.CLOUDFORMATION)
    return compute_finding_id(stack_id, logical_id, path)
