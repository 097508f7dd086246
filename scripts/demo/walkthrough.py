"""The steps of `make demo`. `make smoke` shares its progress output and its inbox."""

from __future__ import annotations

import json
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from textwrap import indent
from typing import Any, Final

from driftwarden.core.errors import DriftwardenError
from driftwarden.gate.documents import RunStatus
from driftwarden.gate.messages.approval_text import render_approval_text
from driftwarden.gate.messages.outcome_text import render_outcome_text
from driftwarden.notifications.alert.model import AlertDocument
from driftwarden.notifications.alert.text import format_alert_text
from scripts.demo.sample_stack import EDITED_VALUES, TEMPLATE, SampleStack
from scripts.polling import poll

_CLI: Final = Path(sys.executable).with_name("driftwarden")
_MESSAGE_TIMEOUT_SECONDS: Final = 600


class CheckFailed(DriftwardenError):
    """A step did not have the expected result."""


@dataclass(slots=True)
class ProgressPrinter:
    """Prints numbered steps with the elapsed time, and keeps what it printed in `transcript`."""

    transcript: list[str] = field(default_factory=list)
    steps: list[str] = field(default_factory=list)
    _start: float = field(default_factory=time.monotonic)

    def print_step(self, text: str) -> None:
        """Print the heading of the next step."""
        self.steps.append(text)
        self.print_text(f"\n[{time.monotonic() - self._start:5.0f} s] {len(self.steps)}. {text}")

    def print_detail(self, text: str) -> None:
        """Print indented output below the current step."""
        self.print_text(indent(text.rstrip(), " " * 10))

    def print_text(self, text: str) -> None:
        """Print text as it is. A closed terminal or pipe is ignored, so that it cannot stop a cleanup."""
        self.transcript.append(text)
        with suppress(OSError):
            print(text, flush=True)


def format_message(body: dict[str, Any]) -> str:
    """Return the text of an alert, an approval request or the outcome of a revert."""
    if body["kind"] == "approvalRequested":
        return render_approval_text(body)
    if "causes" in body:
        return format_alert_text(AlertDocument.model_validate(body))
    return render_outcome_text(body)


class Inbox:
    """The JSON messages that SNS delivered to one or more SQS queues."""

    def __init__(self, sqs: Any, *urls: str) -> None:
        self._sqs = sqs
        self._urls = urls
        self._unread: list[dict[str, Any]] = []

    def find(self, matches: Callable[[dict[str, Any]], bool], seconds: float) -> dict[str, Any] | None:
        """Remove and return the first matching message, or return None if none arrives in time.

        SQS does not keep the order, so other messages stay unread.
        """

        def receive_match() -> dict[str, Any] | None:
            if not any(matches(body) for body in self._unread):
                for url in self._urls:
                    self._receive(url)
            return next(filter(matches, self._unread), None)

        if found := poll(receive_match, seconds):
            self._unread.remove(found)
        return found

    def wait_for(self, description: str, matches: Callable[[dict[str, Any]], bool]) -> dict[str, Any]:
        """Like `find`, but raise CheckFailed if no such message arrives in ten minutes."""
        if found := self.find(matches, _MESSAGE_TIMEOUT_SECONDS):
            return found
        others = [body.get("kind") or body.get("AlarmName") for body in self._unread]
        raise CheckFailed(f"{description} did not arrive. Other messages: {others}")

    def _receive(self, url: str) -> None:
        response = self._sqs.receive_message(QueueUrl=url, WaitTimeSeconds=1, MaxNumberOfMessages=10)
        for message in response.get("Messages", []):
            self._sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
            self._unread.append(json.loads(json.loads(message["Body"])["Message"]))


@dataclass(frozen=True, slots=True, kw_only=True)
class Walkthrough:
    """Operates a deployment with the CLI, as a user does. Each step raises CheckFailed if it goes wrong.

    Attributes:
        environment: Environment variables of the CLI.
    """

    progress: ProgressPrinter
    inbox: Inbox
    environment: Mapping[str, str]

    def run_cli(self, *arguments: str, status: int = 0) -> str:
        """Print a command, run it, check its exit status and return its standard output."""
        self.progress.print_detail(f"$ driftwarden {shlex.join(arguments)}")
        return self._capture_output(arguments, status)

    def _capture_output(self, arguments: Sequence[str], status: int) -> str:
        result = subprocess.run(  # noqa: S603
            [_CLI, *arguments], env=self.environment, capture_output=True, encoding="utf-8", check=False
        )
        if result.returncode != status:
            output = f"{result.stdout}{result.stderr}"
            raise CheckFailed(f"The exit status was {result.returncode} instead of {status}:\n{output}")
        return result.stdout

    def scan(self, stacks: Sequence[str], *, has_drift: bool) -> None:
        """Run the scanners of the stacks, and print their summary lines, without those of nested stacks."""
        output = self.run_cli("scan", *stacks, status=int(has_drift))
        # A failed scan has the same exit status as drift.
        if has_drift and " drifted" not in output:
            raise CheckFailed(f"The scan reported no drift:\n{output}")
        for line in output.splitlines():
            if " — " in line and line.split()[1] in stacks:
                self.progress.print_detail(line)

    def find_ids(self, stack: str, logical_id: str) -> list[str]:
        """Return the ids of a resource's findings, which a user would copy from the alert."""
        lines = self._capture_output(["drift", stack, "--format", "jsonl"], status=1).splitlines()
        entries = [json.loads(line) for line in lines]
        return [entry["id"] for entry in entries if "id" in entry and entry["logicalId"] == logical_id]

    def print_message(self, recipients: str, body: dict[str, Any]) -> None:
        """Print a message from the inbox, set apart from the output of commands."""
        self.progress.print_detail(f"\nMessage to {recipients}:")
        self.progress.print_detail(indent(format_message(body).rstrip(), "| ", lambda _: True))

    def read_alert(self, stack: str, paths: Collection[str], author: str) -> list[str]:
        """Wait for a drift alert that names the author and each property path, and return the finding ids."""
        self.progress.print_step(f"Read the alert for {stack}. Its links would open the AWS console")
        alert = self._print_alert(stack, "drift", "findings", paths)
        if author not in format_message(alert):
            raise CheckFailed(f"The alert does not name {author}.")
        return [finding["id"] for finding in alert["findings"] if finding["path"] in paths]

    def request_revert(self, *names: str) -> str:
        """Request a revert of findings or a stack, wait for the notification, and return the plan id."""
        self.progress.print_step(f"Request a revert of {', '.join(names)}. The approvers receive the plan")
        response = json.loads(self.run_cli("revert", "request", *names, "--reason", "undo edits", "--json"))
        if response["outcome"] != "planned":
            raise CheckFailed(f"No revert was planned: {response}")
        request = self._wait_for_notification(response["planId"], {"approvalRequested"})
        self.print_message("the approvers", request)
        return str(response["planId"])

    def approve(self, plan_id: str) -> None:
        """Approve a plan and wait for its outcome."""
        self.progress.print_step(
            "Approve the plan. Driftwarden applies it, and checks the result with a scan"
        )
        self.run_cli("revert", "approve", plan_id[:12], "--reason", "reviewed")
        outcome = self._wait_for_notification(plan_id, set(RunStatus))
        self.print_message("the approvers", outcome)
        # SQS can return the old value for a minute. The scan that follows confirms the revert.
        if outcome["kind"] not in (RunStatus.REVERTED, RunStatus.UNCONFIRMED):
            raise CheckFailed(f"The revert ended as {outcome['kind']}.")

    def confirm_resolution(self, stack: str, paths: Collection[str]) -> None:
        """Scan a reverted stack, and wait for the alert that closes the findings."""
        self.progress.print_step(f"Scan {stack} again. On-call is told that the drift has ended")
        self.scan([stack], has_drift=False)
        self._print_alert(stack, "resolved", "closed", paths)

    def keep_edits(self, sample: SampleStack) -> None:
        """Write the sample stack's edits into a copy of its template, deploy that, and check for drift."""
        self.progress.print_step(
            f"Keep the edits of {sample.name}: write them into its template, and deploy it"
        )
        with tempfile.TemporaryDirectory() as folder:
            template = Path(shutil.copy(TEMPLATE, folder))
            output = self.run_cli("keep", sample.name, "--template", str(template), "--write", "--yes")
            self.progress.print_detail(output)
            if not all(f"+      {name}: {value}" in output for name, value in EDITED_VALUES.items()):
                raise CheckFailed("The diff lacks an edit.")
            sample.update(template)
        self.progress.print_detail(self.run_cli("drift", sample.name))

    def _print_alert(self, stack: str, kind: str, section: str, paths: Collection[str]) -> dict[str, Any]:
        def matches(body: dict[str, Any]) -> bool:
            if body.get("stack") != stack or body.get("kind") != kind:
                return False
            reported_paths = {entry["path"] for entry in body[section]}
            return reported_paths.issuperset(paths)

        alert = self.inbox.wait_for(f"The {kind} alert for {', '.join(paths)}", matches)
        self.print_message("on-call", alert)
        return alert

    def _wait_for_notification(self, plan_id: str, kinds: Collection[str]) -> dict[str, Any]:
        return self.inbox.wait_for(
            f"The notification for plan {plan_id}",
            lambda body: body.get("planId") == plan_id and body["kind"] in kinds,
        )
