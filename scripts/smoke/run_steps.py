"""The steps that the smoke test's checks need, such as the installation or the edit of a sample.

A step runs once, when the first check needs it. If it fails, only the checks that need it are left out.
"""

import shlex
import sys
import tempfile
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.deployment.lookup import Deployment, FleetScanTarget, describe_deployment
from driftwarden.deployment.scanners import find_stack_scanner, invoke_scanner
from driftwarden.deployment.watched import WatchedStacks
from driftwarden.gate.plan_status import PlanStatus
from driftwarden.reports.document import ScanReport
from driftwarden.storage.latest import load_latest_report
from driftwarden_cdk.config.models import load_config
from driftwarden_cdk.manage.cdk_cli import CdkCli, CdkFailed
from driftwarden_cdk.manage.commands import DeployOptions, run_deploy
from scripts.demo.walkthrough import CheckFailed, Inbox, ProgressPrinter
from scripts.polling import poll, retry, subtract_elapsed
from scripts.smoke import probes, samples
from scripts.smoke.checks import messages, reverts, scans
from scripts.smoke.names import RunNames
from scripts.smoke.sample_types import ALL_TYPES, NETWORK_TYPES, QUEUE, SampleType
from scripts.smoke.stacks import Stack
from scripts.smoke.steps import StepFailed, step

_APP: Final = f"PYTHONPATH=.. {shlex.quote(sys.executable)} -m scripts.interruptible scripts.smoke.app"
_BOUNDARY_NOTE: Final = "The summary below omits the boundary that limits the revert role to the samples."
WAIT_SECONDS: Final = 300
"""For a message, a log line or a running scan."""
_CONSISTENCY_SECONDS: Final = 180
"""Until reads show a write. SQS needs up to a minute (SetQueueAttributes reference)."""
_RUN_SECONDS: Final = 1800
_HISTORY_SECONDS: Final = 1200
"""CloudTrail usually needs about five minutes."""
FLEET_RUN: Final = "smoke"


@dataclass(slots=True)
class RunSteps:
    """What one smoke test has created, edited and requested so far.

    Attributes:
        target: `lambda` for AWS, or `local` for the emulator.
        steps: The value or the StepFailed of each step that has run.
        installed_at: The time at which the schedule existed.
        uploaded_at: That of the code upload. Waits count from these, so that they overlap other checks.
        email: The address of a tester who takes part, or "".
    """

    clients: Clients
    names: RunNames
    target: str
    progress: ProgressPrinter
    _: KW_ONLY
    steps: dict[object, Any] = field(default_factory=dict)
    installed_at: datetime = field(default_factory=lambda: datetime.now(UTC))
    uploaded_at: datetime = field(default_factory=lambda: datetime.now(UTC))
    email: str = ""

    @property
    def is_emulated(self) -> bool:
        return self.target == "local"

    @step("Creating the sample stack")
    def _create_sample(self) -> samples.Sample:
        self.progress.print_step(f"Create and update the stack {self.names.sample}")
        sample = samples.Sample(self._open_stack(self.names.sample))
        sample.create()
        return sample

    @step("Creating the network stack")
    def _create_network(self) -> None:
        self.progress.print_step(f"Create the stack {self.names.network}")
        samples.create_network(self._open_stack(self.names.network))

    def _list_sample_stacks(self) -> list[str]:
        """Leave out a network that was not created, whose failed scans would set off an alarm."""
        try:
            self._create_network()
        except StepFailed:
            return [self.names.sample]
        return [self.names.sample, self.names.network]

    @step("The installation")
    def _install(self) -> Deployment:
        listed = self._list_sample_stacks()
        self.progress.print_step(f"Deploy {self.names.deployment} from a configuration file")
        self.progress.print_detail(_BOUNDARY_NOTE)
        # After an interruption, the CDK's app can still be writing to the folder.
        with tempfile.TemporaryDirectory(prefix="driftwarden-", ignore_cleanup_errors=True) as folder:
            path = Path(folder, "watched-stacks.toml")
            text = self.names.format_config(self.clients.caller_arn, self.clients.region, listed, self.email)
            path.write_text(text, encoding="utf-8")
            options = DeployOptions(
                context={"config": str(path), "target": self.target},
                assembly=Path(folder, "cdk.out"),
                yes=True,
                app=_APP,
                cdk_arguments=["--progress=errors-only", "--no-color"],
            )
            try:
                run_deploy(CdkCli(self.clients, log=self.progress.print_detail), load_config(path), options)
            except CdkFailed:
                for name in self.names.deployment_stacks:
                    self._open_stack(name).check_created()
                raise
        self.installed_at = datetime.now(UTC)
        return describe_deployment(self.clients, self.names.deployment)

    @step("The first run")
    def _run_fleet(self) -> str:
        """Return the ARN of the execution, which has ended, but may have failed."""
        (fleet,) = self._install().list_targets(FleetScanTarget)
        self.progress.print_step("Run the first scan of the fleet")
        client = self.clients.retrying_client("stepfunctions")
        running: Any = {"stateMachineArn": fleet.arn, "statusFilter": "RUNNING"}
        # A new schedule can start a run at once.
        poll(lambda: not client.list_executions(**running)["executions"], _RUN_SECONDS)
        arn = client.start_execution(stateMachineArn=fleet.arn, name=FLEET_RUN, input="{}")["executionArn"]
        if not poll(lambda: client.describe_execution(executionArn=arn)["status"] != "RUNNING", _RUN_SECONDS):
            raise DriftwardenError(f"It is still running after {_RUN_SECONDS} s.")
        self.progress.print_detail(f"The run is {client.describe_execution(executionArn=arn)['status']}")
        return arn

    @step("Creating the queue and roles")
    def _create_access(self) -> Inbox:
        outputs = self._install().main.outputs
        self.progress.print_step(f"Create the stack {self.names.access}, with a queue and roles")
        return samples.create_access(self._open_stack(self.names.access), outputs, self.names.sample)

    @step("The edit")
    def _edit(self, sample: SampleType) -> samples.Edit:
        if sample in NETWORK_TYPES:
            self._create_network()
        else:
            self._create_sample()
        stack = self._open_stack(self._get_stack_name(sample))
        return samples.edit_resource(stack, sample, self._consistency_seconds)

    @step("The edit through Cloud Control")
    def _edit_through_cloud_control(self) -> datetime:
        return probes.edit_through_cloud_control(self.clients, self.names.control)

    @step("Creating the schedule")
    def _create_denied_schedule(self) -> None:
        self._install()
        original = self._find_resource(self.names.fleets, "AWS::Scheduler::Schedule", "")
        messages.create_denied_schedule(self.clients, self.names.denied, original)

    @step("Uploading the code")
    def _upload_code(self) -> str:
        self._create_access()
        code_hash = self._create_sample().upload_code(self.names.release)
        self.uploaded_at = datetime.now(UTC)
        return code_hash

    @step("Finding the edit")
    def _find_edit(self, sample: SampleType) -> list[str]:
        """Return the ids of the edit's findings. Scan again only if the latest report lacks one."""
        edit = self._edit(sample)
        stack = self._get_stack_name(sample)
        if report := self._load_report(stack):
            with suppress(CheckFailed):
                return scans.select_finding_ids(report, sample)
        seconds = subtract_elapsed(self._consistency_seconds, edit.time)
        return retry(lambda: scans.select_finding_ids(self._scan(stack), sample), CheckFailed, seconds)

    @step("Waiting for the alert")
    def _receive_alert(self) -> dict[str, Any]:
        inbox = self._create_access()
        self.progress.print_step("Scan the sample, and wait for the alert")
        return messages.receive_alert(inbox, self._find_edit(QUEUE)[0], WAIT_SECONDS)

    @step("Assuming the requester and approver roles")
    def _connect_gate(self) -> reverts.Gate:
        self._create_access()
        return reverts.Gate(self.clients, self.names)

    @step("The alert's command")
    def _run_alert_command(self) -> str:
        """Return the id of the approved plan."""
        gate = self._connect_gate()
        command = reverts.find_revert_command(self._receive_alert(), self._find_edit(QUEUE)[0])
        self.progress.print_step("Run the alert's command and approve it, which waits minutes for CloudTrail")
        self.progress.print_detail(f"$ {command}")
        plan_id = gate.request_by_command(command)
        gate.approve(plan_id)
        return plan_id

    def _has_command_plan(self, sample: SampleType) -> bool:
        """If the alert or its command failed, the queue is requested by id like the others."""
        try:
            return sample is QUEUE and bool(self._run_alert_command())
        except StepFailed:
            return False

    @step("The request by id")
    def _request_by_id(self, stack: str) -> str:
        """Request the edits that were found in a stack, and return the id of the approved plan."""
        gate = self._connect_gate()
        self.progress.print_step(f"Request and approve a revert of the edits in {stack}")
        findings = []
        for sample in ALL_TYPES:
            if self._get_stack_name(sample) == stack and not self._has_command_plan(sample):
                with suppress(StepFailed):  # The type's own check reports it.
                    findings += self._find_edit(sample)
        if not findings:
            raise DriftwardenError("The scanner found nothing to revert.")
        plan_id = gate.request_by_id(findings)
        gate.approve(plan_id)
        return plan_id

    @step("Waiting for the revert")
    def _wait_for_outcome(self, plan_id: str) -> PlanStatus:
        return self._connect_gate().wait_for_outcome(plan_id)

    def _get_stack_name(self, sample: SampleType) -> str:
        if sample in NETWORK_TYPES:
            return self.names.network
        return self.names.sample

    def _limit(self, seconds: float) -> float:
        """Shorten a wait for something that the emulator does at once, or never."""
        if self.is_emulated:
            return 0
        return seconds

    @property
    def _consistency_seconds(self) -> float:
        return self._limit(_CONSISTENCY_SECONDS)

    @property
    def _history_seconds(self) -> float:
        return self._limit(_HISTORY_SECONDS)

    @property
    def _functions(self) -> list[str]:
        return self._install().list_resources()["AWS::Lambda::Function"]

    @property
    def _alarms(self) -> list[str]:
        return self._install().list_resources()["AWS::CloudWatch::Alarm"]

    def _open_stack(self, name: str) -> Stack:
        return Stack(self.clients, name, self.progress.print_detail)

    def _find_resource(self, stack: str, resource_type: str, prefix: str) -> str:
        """Return the physical id of the stack's resource whose logical id starts with `prefix`."""
        (row,) = (
            row
            for row in self._open_stack(stack).list_resources()
            if row["ResourceType"] == resource_type and row["LogicalResourceId"].startswith(prefix)
        )
        return str(row["PhysicalResourceId"])

    def _identify_stack(self, name: str) -> StackId:
        return StackId(self.clients.account_id, self.clients.region, name, SourceKind.CLOUDFORMATION)

    def _load_report(self, stack: str) -> ScanReport | None:
        return load_latest_report(self._install().reports, self._identify_stack(stack))

    def _scan(self, stack: str) -> ScanReport:
        """Invoke the deployed scanner. It skips a stack that it is already scanning."""
        deployment = self._install()
        scanner = find_stack_scanner(
            WatchedStacks(deployment.reports, deployment), self._identify_stack(stack)
        )
        has_run = poll(lambda: "skipped" not in invoke_scanner(deployment, scanner), WAIT_SECONDS)
        report = None
        if has_run:
            report = self._load_report(stack)
        if not report:
            raise DriftwardenError(f"The scanner stored no report of {stack}.")
        return report
