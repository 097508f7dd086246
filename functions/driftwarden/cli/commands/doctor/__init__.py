"""The `doctor` command: its options and help. `run.py` does the work."""

from dataclasses import dataclass

import click

from driftwarden.cli.help import DocumentedCommand
from driftwarden.cli.options import DeploymentOptions, deployment_options, pass_options


@dataclass(frozen=True, kw_only=True)
class DoctorOptions(DeploymentOptions):
    """The arguments and options of `doctor`."""

    send_test: bool


@click.command(
    cls=DocumentedCommand,
    examples={
        "doctor": "Check the deployment named Driftwarden",
        "doctor --send-test": "Also send a test message to each SNS topic",
        "doctor --deployment Staging --json": "Check the deployment named Staging, from a script",
    },
    exit_statuses={
        0: "No check failed. Warnings and drift are not failures.",
        1: "A check failed, or an error occurred.",
    },
)
@click.option(
    "--send-test",
    is_flag=True,
    help="Also publish a test message to each SNS topic, including the topic that pages on-call. You need "
    "sns:Publish.",
)
@deployment_options
@pass_options(DoctorOptions)
def doctor(options: DoctorOptions) -> int:
    """Check that the Driftwarden deployment is scanning and can send alerts.

    The checks change nothing. Each warning or failure says how to fix it.
    """
    from driftwarden.cli.commands.doctor.run import run_doctor

    return run_doctor(options)
