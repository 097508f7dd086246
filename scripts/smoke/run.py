"""The order of the smoke test's checks, and the steps that they need.

A step runs once, when the first check needs it. If it fails, only the checks that need it are left out.
"""

from __future__ import annotations

import shlex
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.deployment.lookup import Deployment, FleetScanTarget, describe_deployment
from driftwarden.deployment.scanners import find_stack_scanner, invoke_scanner
from driftwarden.deployment.watched import WatchedStacks
from driftwarden.gate.client import PlanStatus
from driftwarden.reports.document import ScanReport
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.sources import open_source
from driftwarden.scan.stack import scan_stacks
from driftwarden.storage.latest import load_latest_report
from infra.config.models import load_config
from infra.manage.cdk_cli import CdkCli, CdkFailed
from infra.manage.commands import DeployOptions, run_deploy
from scripts.demo.walkthrough import Inbox, ProgressPrinter
from scripts.polling import poll
from scripts.smoke import samples
from scripts.smoke.checks import deployment as deployment_checks
from scripts.smoke.checks import events, messages, reverts, workflows
from scripts.smoke.names import RunNames
from scripts.smoke.recording import record_scan
from scripts.smoke.report import list_logged_errors
from scripts.smoke.results import Result, Verdict, combine_results
from scripts.smoke.stacks import Stack, StackFailed
from scripts.smoke.steps import StepFailed, describe_error, step

_APP: Final = f"PYTHONPATH=.. {shlex.quote(sys.executable)} -m scripts.interruptible scripts.smoke.app"
_WAIT_SECONDS: Final = 300
"""For a message, a log line or a changed value."""
_RUN_SECONDS: Final = 1800
_HISTORY_SECONDS: Final = 1200
"""CloudTrail usually needs about five minutes."""
_SCHEDULE_SECONDS: Final = 1200
"""A rate schedule is due as soon as it exists (EventBridge Scheduler User Guide, "Schedule types").

Ours then has a flexible window of 15 minutes.
"""
_UNBREAKABLE_ON_EMULATOR: Final = {
    "start": "The emulator runs neither arm64 nor the shipped layer.",
    "maps": "The emulator ignores the role of a map.",
    "log": "The emulator ignores the key of a log group.",
    "alarm": "The emulator ignores the key of a topic.",
    "other alarms": "The emulator publishes few of the alarms' metrics.",
    "lifecycle": "The emulator accepts any lifecycle rules.",
    "Cloud Control": "The emulator runs no Cloud Control handler.",
}


@dataclass(slots=True)
class SmokeRun:
    """One smoke test, without its cleanup. The attributes keep what was found before an interruption.

    Attributes:
        target: `lambda` for AWS, or `local` for the emulator.
        results: By the name of the check in `ASSUMPTIONS`.
        steps: The value or the StepFailed of each step that has run.
    """

    clients: Clients
    names: RunNames
    target: str
    progress: ProgressPrinter
    results: dict[str, Result] = field(default_factory=dict)
    recordings: list[dict[str, Any]] = field(default_factory=list)
    logged_errors: list[str] = field(default_factory=list)
    steps: dict[str, Any] = field(default_factory=dict)

    @property
    def is_emulated(self) -> bool:
        return self.target == "local"

    def run(self) -> None:
        """Run all checks. No failure stops the others."""
        self._check_stack_events()
        self._check_deployment()
        # Before the test's queue subscribes, which would be an addition to the topics.
        self._record(self._install, self.names.deployment)
        self._check_edits()
        self._check("author", self._check_author)
        self._check("schedule", self._check_schedule)
        # Late, so that a fault has had time to show, but before the test sets off an alarm itself.
        self._check("other alarms", lambda: deployment_checks.check_no_alarm(self.clients, self._alarms))
        self._check("alarm", self._check_alarm)
        self.logged_errors += list_logged_errors(self.clients, self.names)
        # Last, because the handlers log errors about the empty event.
        self._check("start", lambda: deployment_checks.check_functions_start(self.clients, self._functions))

    def _check_stack_events(self) -> None:
        def check_update() -> Result:
            sample = self._create_sample()
            expected = {"RetentionInDays": samples.UPDATED_RETENTION}
            sample.update()
            return events.check_event_properties(sample.stack.list_events(), "UPDATE_COMPLETE", expected)

        def check_import() -> Result:
            self.progress.print_step(f"Import a log group into the stack {self.names.imported}")
            stack = self._open_stack(self.names.imported)
            samples.import_log_group(stack)
            expected = {"LogGroupName": stack.name}
            return events.check_event_properties(stack.list_events(), "IMPORT_COMPLETE", expected)

        self._check("update", check_update)
        self._check("import", check_import)

    def _check_deployment(self) -> None:
        def check_deploy() -> Result:
            try:
                self._install()
            except StepFailed as error:
                cause = error.__cause__
                if isinstance(cause, StackFailed | CdkFailed):
                    return Result(Verdict.FAILS, str(cause))
                raise
            count = sum(map(len, self._install().list_resources().values()))
            return Result(Verdict.HOLDS, f"CloudFormation created {count} resources.")

        def check_lifecycle() -> Result:
            stack = self._open_stack(self.names.deployment)
            response = self.clients.retrying_client("cloudformation").get_template(StackName=stack.name)
            return deployment_checks.check_lifecycle_rules(stack.list_events(), response["TemplateBody"])

        def check_log() -> Result:
            self._run_fleet()
            coordinator = self._find_resource(self.names.fleets, "AWS::Lambda::Function", "Coordinator")
            return deployment_checks.check_log_line(self.clients, coordinator, _WAIT_SECONDS)

        self._check("deploy", check_deploy)
        self._check("lifecycle", check_lifecycle)
        self._check("maps", lambda: workflows.check_maps(self.clients, self._run_fleet()))
        self._check("log", check_log)
        self._check("own stack", self._check_own_stacks)

    def _check_own_stacks(self) -> Result:
        self._run_fleet()
        results = []
        for stack in self._install().stacks:
            report = self._load_report(stack.name)
            if not report or report.during_deploy:
                report = self._scan(stack.name)
            results.append(deployment_checks.check_own_scan(report))
        return combine_results(results)

    def _check_edits(self) -> None:
        def check_alert() -> Result:
            inbox = self._create_access()
            if not (finding := self._find_edits().get("Queue")):
                return Result(Verdict.FAILS, "The deployed scanner did not find the edit of the queue.")
            return messages.check_alert(inbox, finding, _WAIT_SECONDS)

        def check_queue() -> Result:
            record = self._revert()
            read = self._create_sample().read_delay
            return reverts.check_reverted(record, "Queue", read, samples.DEPLOYED_DELAY, _WAIT_SECONDS)

        def check_filter() -> Result:
            self._edit_filter()
            if "Filter" not in self._find_edits():
                return Result(Verdict.NOT_CHECKED, "The scanner did not find the edit of the metric filter.")
            record = self._revert()
            read = self._create_sample().read_pattern
            return reverts.check_reverted(record, "Filter", read, samples.DEPLOYED_PATTERN, _WAIT_SECONDS)

        def check_identities() -> Result:
            history = workflows.read_history(self.clients, self._revert().execution)
            return workflows.check_identities(history, self.names.requester, self.names.approver)

        seconds = self._history_seconds
        for prepare in (
            self._scan_unedited_sample,
            self._create_access,
            self._edit_queue,
            self._edit_role,
            self._edit_filter,
            self._upload_code,
        ):
            with suppress(StepFailed):
                prepare()
        self._check(
            "regional edit", lambda: events.check_event_history(self.clients, self._edit_queue(), seconds)
        )
        self._check("IAM edit", lambda: events.check_event_history(self.clients, self._edit_role(), seconds))
        self._check("alert", check_alert)
        self._record(self._create_sample, self.names.sample)
        self._check("same scan", self._check_same_scan)
        self._check("revert", check_queue)
        self._check("Cloud Control", check_filter)
        self._check("identities", check_identities)

    def _check_same_scan(self) -> Result:
        self._find_edits()
        ref = self._identify_stack(self.names.sample).ref
        source = open_source(ref.source, self.clients)
        settings = ScanSettings(strict=True, undeclared="drift", allows_partial_reads=True)
        (own,) = scan_stacks([source.load(ref)], source, self.clients, settings=settings)
        return deployment_checks.check_same_scan(self._scan(self.names.sample), own.report)

    def _check_author(self) -> Result:
        code_hash = self._upload_code()
        self.progress.print_step("Look up the author of the code upload")
        return events.check_author(
            self.clients,
            self.names.sample,
            code_hash=code_hash,
            role=self.names.release,
            seconds=self._history_seconds,
        )

    def _check_alarm(self) -> Result:
        inbox = self._create_access()
        self.progress.print_step("Set off an alarm")
        alarm = self._find_resource(self.names.deployment, "AWS::CloudWatch::Alarm", "MonitoringEventsLost")
        return messages.check_alarm(self.clients, alarm, inbox, _WAIT_SECONDS)

    def _check_schedule(self) -> Result:
        (fleet,) = self._install().list_targets(FleetScanTarget)
        if self.is_emulated:
            return Result(Verdict.NOT_CHECKED, "The emulator starts an hourly schedule only after an hour.")
        self.progress.print_step("Wait for a run that the schedule started")
        return workflows.check_schedule(self.clients, fleet.arn, _SCHEDULE_SECONDS)

    def _check(self, name: str, check: Callable[[], Result]) -> None:
        try:
            result = check()
        except Exception as error:
            result = Result(Verdict.NOT_CHECKED, describe_error(error))
        if self.is_emulated and result.verdict is Verdict.HOLDS and name in _UNBREAKABLE_ON_EMULATOR:
            result = Result(Verdict.NOT_CHECKED, f"{result.evidence} {_UNBREAKABLE_ON_EMULATOR[name]}")
        self.results[name] = result
        self.progress.print_detail(f"Check of {name}: {result.verdict}")

    def _record(self, create: Callable[[], object], stack: str) -> None:
        try:
            create()
            self.progress.print_step(f"Record the responses of a scan of {stack}")
            self.recordings.append(record_scan(self.clients, stack))
        except Exception as error:
            self.progress.print_detail(f"{stack} was not recorded. {describe_error(error)}")

    @step("Creating the sample stack")
    def _create_sample(self) -> samples.Sample:
        self.progress.print_step(f"Create and update the stack {self.names.sample}")
        sample = samples.Sample(self._open_stack(self.names.sample))
        sample.create()
        return sample

    @step("The installation")
    def _install(self) -> Deployment:
        self.progress.print_step(f"Deploy {self.names.deployment} from a configuration file")
        # After an interruption, the CDK's app can still be writing to the folder.
        with tempfile.TemporaryDirectory(prefix="driftwarden-", ignore_cleanup_errors=True) as folder:
            path = Path(folder, "watched-stacks.toml")
            text = self.names.format_config(self.clients.caller_arn, self.clients.region)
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
        arn = client.start_execution(stateMachineArn=fleet.arn, name="smoke", input="{}")["executionArn"]
        if not poll(lambda: client.describe_execution(executionArn=arn)["status"] != "RUNNING", _RUN_SECONDS):
            raise DriftwardenError(f"It is still running after {_RUN_SECONDS} s.")
        self.progress.print_detail(f"The run is {client.describe_execution(executionArn=arn)['status']}")
        return arn

    @step("The first scan of the sample")
    def _scan_unedited_sample(self) -> None:
        self._scan(self.names.sample)

    @step("Creating the queue and roles")
    def _create_access(self) -> Inbox:
        outputs = self._install().main.outputs
        self.progress.print_step(f"Create the stack {self.names.access}, with a queue and roles")
        return samples.create_access(self._open_stack(self.names.access), outputs)

    @step("Editing the queue")
    def _edit_queue(self) -> samples.Edit:
        sample = self._create_sample()
        self.progress.print_step("Edit the sample, and wait for event history, which takes some minutes")
        return sample.edit_queue()

    @step("Editing the role")
    def _edit_role(self) -> samples.Edit:
        return self._create_sample().edit_role()

    @step("Editing the metric filter")
    def _edit_filter(self) -> None:
        self._create_sample().edit_filter()

    @step("Uploading the code")
    def _upload_code(self) -> str:
        self._create_access()
        return self._create_sample().upload_code(self.names.release)

    @step("The scan of the edits")
    def _find_edits(self) -> dict[str, str]:
        """Return the ids of the findings that are to be reverted, by logical id."""
        self._scan_unedited_sample()
        self._edit_queue()
        self.progress.print_step("Scan the sample, and wait for the alert")
        edited = {("Queue", ("DelaySeconds",)), ("Filter", ("FilterPattern",))}
        found: dict[str, str] = {}

        def has_found_queue() -> bool:
            findings = self._scan(self.names.sample).findings
            found.update({f.logical_id: f.id for f in findings if (f.logical_id, f.path) in edited})
            return "Queue" in found

        poll(has_found_queue, _WAIT_SECONDS)
        return found

    @step("The request or its approval")
    def _revert(self) -> PlanStatus:
        self._create_access()
        if not (findings := list(self._find_edits().values())):
            raise DriftwardenError("The scanner found nothing to revert.")
        self.progress.print_step("Request and approve a revert, which waits some minutes for CloudTrail")
        return reverts.revert_findings(self.clients, self.names, findings)

    @property
    def _history_seconds(self) -> float:
        if self.is_emulated:
            return 0
        return _HISTORY_SECONDS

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
        has_run = poll(lambda: "skipped" not in invoke_scanner(deployment, scanner), _WAIT_SECONDS)
        report = None
        if has_run:
            report = self._load_report(stack)
        if not report:
            raise DriftwardenError(f"The scanner stored no report of {stack}.")
        return report
