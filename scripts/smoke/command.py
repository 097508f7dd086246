"""The command line of the smoke test: confirmation, interruption and exit status."""

from __future__ import annotations

import os
import signal
import sys
import traceback
from contextlib import suppress
from pathlib import Path
from types import FrameType
from typing import Final

import click

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.reports.storage.s3 import AWS_ERRORS
from scripts.smoke.checks import require_bootstrap, run_checks
from scripts.smoke.cleanup import Cleanup
from scripts.smoke.names import RunNames
from scripts.smoke.summary import format_summary, list_logged_errors
from scripts.walkthrough import ProgressPrinter

SUMMARY: Final = Path("smoke-summary.md")
_PASSED: Final = "passed"
_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
_INTRODUCTION: Final = """
The smoke test creates:
  {names.sample}  a stack with an unused queue
  {names.deployment}   a deployment that watches only that stack: functions, state machines, buckets,
                       a KMS key and IAM roles. One role can update any queue in this region.
It edits the queue's delay and visibility timeout, reverts both, and deletes what it created.
If it is killed before that, run: {names.cleanup_command}
"""


class InterruptGuard:
    """Turns the first signal into a KeyboardInterrupt, and ignores signals from then on or once disarmed."""

    def __init__(self) -> None:
        self.is_armed = True

    def __enter__(self) -> InterruptGuard:
        self._previous = {number: signal.signal(number, self._handle) for number in _SIGNALS}
        return self

    def __exit__(self, *_: object) -> None:
        for number, handler in self._previous.items():
            signal.signal(number, handler)

    def _handle(self, number: int, frame: FrameType | None) -> None:
        if self.is_armed:
            self.is_armed = False
            raise KeyboardInterrupt
        with suppress(OSError):
            os.write(2, b"\nThe cleanup continues. To abandon it, press Ctrl-\\.\n")


@click.command()
@click.option("--target", type=click.Choice(["lambda", "local"]), default="lambda", hidden=True)
@click.option("--cleanup", "run_id", metavar="ID", help="Only delete what an earlier run left behind.")
@click.option("-y", "--yes", is_flag=True, help="Skip the confirmation.")
def smoke(target: str, run_id: str | None, yes: bool) -> None:
    """Check alert, approval, revert and resolution in the account of AWS_PROFILE and AWS_REGION."""
    clients, progress = Clients(), ProgressPrinter()
    try:
        names = RunNames() if run_id is None else RunNames(run_id)
        click.echo(f"Account {clients.account_id}, region {clients.region}, as {clients.caller_arn}")
        if not run_id:
            require_bootstrap(clients)
    except DriftwardenError as error:
        raise click.ClickException(str(error)) from error
    deletion = f"This deletes the deployment {names.deployment} and the stack {names.sample}."
    click.echo(deletion if run_id else _INTRODUCTION.format(names=names))
    if not yes:
        click.confirm(f"Continue in account {clients.account_id}?", abort=True)
    cleanup = Cleanup(clients, names, progress)
    if run_id:
        cleanup.run()
        if not (cleanup.was_found or cleanup.failures):
            raise click.ClickException(
                f"No stack of test {run_id} was found. Use the AWS_PROFILE and AWS_REGION that it ran with."
            )
        sys.exit(1 if cleanup.failures else 0)
    with InterruptGuard() as guard:
        try:
            result = _check(clients, names, target, progress)
            guard.is_armed = False
        except KeyboardInterrupt:
            result = f"interrupted in step {len(progress.steps)}"
        cleanup.run()
        result += ", and the cleanup is incomplete" if cleanup.failures else ""
        location = "the emulator" if target == "local" else f"AWS, {clients.region}"
        SUMMARY.write_text(format_summary(result, location, progress.transcript), encoding="utf-8")
    progress.print_text(f"\nResult: {result}. Read {SUMMARY}, which is redacted, before you share it.")
    sys.exit(0 if result == _PASSED else 1)


def _check(clients: Clients, names: RunNames, target: str, progress: ProgressPrinter) -> str:
    """Run the checks and return the result. No error may prevent the cleanup."""
    try:
        run_checks(clients, names, target, progress)
    except (DriftwardenError, *AWS_ERRORS) as error:
        progress.print_detail(f"FAILED: {error}")
    except Exception:
        progress.print_detail(f"FAILED: {traceback.format_exc()}")
    else:
        return _PASSED
    for line in list_logged_errors(clients, names):
        progress.print_detail(line)
    return f"failed in step {len(progress.steps)}"
