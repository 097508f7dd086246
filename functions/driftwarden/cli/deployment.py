"""Argument parsing for the `init`, `scan` and `doctor` commands."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from driftwarden.aws.clients import Clients
from driftwarden.cli.options import (
    account_option,
    connection_options,
    create_session,
    deployment_options,
    region_filter_option,
    source_option,
    stack_regions_option,
)
from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.core.stack_query import StackQuery

if TYPE_CHECKING:
    from driftwarden.secrets import Redactor


@click.command()
@click.argument("stacks", nargs=-1, metavar="[STACK]...")
@click.option(
    "--subscribe",
    multiple=True,
    metavar="ADDRESS",
    help="Email address, HTTPS URL or SQS queue ARN for alerts; may be repeated.",
)
@click.option("--allow-reverts", is_flag=True, help="Add the approval gate, which reverts approved edits.")
@click.option(
    "-o",
    "--output",
    type=click.Path(dir_okay=False, path_type=Path),
    help="File to create. Default: watched-stacks.toml, in infra/ if that exists.",
)
@stack_regions_option
@connection_options
def init(**options: Any) -> int:
    """Write a configuration file, from which `make deploy` creates a deployment.

    Without names, the deployment will watch all current and future stacks. With names, it will watch only
    those, each with its own Lambda function. You do not need this command if you use the single template.

    The file lists the secrets that the stacks reference, for you to review. The command reads no secret
    value, and never overwrites a file.
    """
    from driftwarden.cli.commands.init.run import write_config

    path = options["output"] or Path("infra" if Path("infra").is_dir() else ".", "watched-stacks.toml")
    write_config(create_session(options), path)
    return 0


@click.command()
@click.argument("names", nargs=-1, metavar="[STACK|FLEET]...")
@account_option
@region_filter_option
@source_option
@deployment_options
@click.pass_obj
def scan(redactor: Redactor, /, *, names: tuple[str, ...], deployment: str, **options: Any) -> int:
    """Make the deployment scan now, and print the results.

    Name the stacks to scan, in any account and region. Without names, all watched stacks are scanned.
    To scan with your own credentials instead, use `drift`.

    `status` shows the results at once. Alerts follow within a few minutes.
    """
    from driftwarden.cli.commands.scan.run import scan_now
    from driftwarden.fleet.deployment import find_deployment

    out = ConsoleOutput(json=options["as_json"], redactor=redactor)
    found = find_deployment(Clients(profile=options["profile"]), deployment, out.print_note)
    return scan_now(found, [StackQuery.parse(name, options) for name in names or ["*"]], out)


@click.command()
@click.option(
    "--send-test",
    is_flag=True,
    help="Also publish a test message to each topic, including the pager's. You need sns:Publish.",
)
@deployment_options
@click.pass_obj
def doctor(
    redactor: Redactor, /, *, deployment: str, send_test: bool, profile: str | None, as_json: bool
) -> int:
    """Check that a deployment scans and can send alerts.

    It changes nothing. Each warning or failure is followed by its fix.
    """
    from driftwarden.cli.commands.doctor.run import print_checks, run_checks

    checks = run_checks(Clients(profile=profile), deployment, send_test=send_test)
    return print_checks(checks, ConsoleOutput(json=as_json, redactor=redactor))
