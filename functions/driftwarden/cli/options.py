"""Options shared between commands, and session construction from their values."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any, Final, TypeVar

import click
from click.core import ParameterSource

from driftwarden.aws.clients import Clients
from driftwarden.cli.deployment_lookup import DeploymentLookup
from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.cli.session import CommandSession
from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.errors import UsageError
from driftwarden.core.model import REGION_PATTERN, SeverityLevel, SourceKind
from driftwarden.core.stack_query import ALL_REGIONS
from driftwarden.reports.formats import FORMATS
from driftwarden.scan.sources import open_source

F = TypeVar("F", bound=Callable[..., Any])

_SCAN_OPTIONS: Final = (
    "source", "profile", "role_arn", "region", "state_bucket", "state_prefix", "control_bucket",
    "reports_bucket", "deployment", "ignore_file",
)  # fmt: skip


def _combine_options(*options: Callable[[F], F]) -> Callable[[F], F]:

    def decorate(function: F) -> F:
        for option in reversed(options):
            function = option(function)
        return function

    return decorate


def _check_region(context: click.Context, parameter: click.Parameter, region: str | None) -> str | None:
    if region is not None and not re.fullmatch(REGION_PATTERN, region):
        choice = f", or `{ALL_REGIONS}`" if parameter.multiple else ""
        raise click.BadParameter(f"use the name of a region, such as eu-west-1{choice}.")
    return region


def _check_regions(context: click.Context, parameter: click.Parameter, regions: Sequence[str]) -> list[Any]:
    """Validate the values of a repeatable `--stack-region`."""
    if {ALL_REGIONS, "*"} & set(regions):
        return [ALL_REGIONS]
    return [_check_region(context, parameter, region) for region in dict.fromkeys(regions)]


stack_region_option = click.option(
    "--stack-region",
    metavar="REGION",
    callback=_check_region,
    help="The stack's region. Default: AWS_REGION.",
)

_regions_option = partial(
    click.option, "--stack-region", "regions", multiple=True, metavar="REGION", callback=_check_regions
)
stack_regions_option = _regions_option(
    help="Region of the stacks, or `all`; may be repeated. Default: AWS_REGION, or all regions for cdkd."
)
region_filter_option = _regions_option(help="Only the stacks in this region; may be repeated.")

account_option = click.option(
    "--account",
    default="",
    metavar="ID",
    help="Account of the stack, if several watched stacks have its name.",
)

reports_option = click.option(
    "--reports-bucket",
    envvar=["DRIFTWARDEN_REPORTS_BUCKET", "REPORTS_BUCKET"],
    metavar="NAME",
    help="Bucket with the reports and snapshots. Default: the deployment's.",
)


json_option = click.option("--json", "as_json", is_flag=True, help="Print only JSON on stdout.")

source_option = click.option(
    "--source",
    type=click.Choice([kind.value for kind in SourceKind]),
    help="Only the stacks that this tool deploys. Default: both, or cdkd if you name a state bucket.",
)

_profile_option = click.option("--profile", metavar="NAME", help="AWS profile to use.")

connection_options = _combine_options(
    click.option(
        "--control-bucket",
        metavar="NAME",
        help="Bucket with the acceptances and the rule file. Default: the deployment's.",
    ),
    _profile_option,
    click.option(
        "--role-arn",
        envvar="CDKD_ROLE_ARN",
        metavar="ARN",
        help="IAM role to assume, for example in another account.",
    ),
    click.option("--region", hidden=True),
    click.option("--verbose", is_flag=True, help="Also list what was not compared, and print debug lines."),
    source_option,
    click.option(
        "--state-bucket",
        envvar="CDKD_STATE_BUCKET",
        metavar="NAME",
        help="Only for cdkd: its state bucket. Default: cdkd-state-ACCOUNT.",
    ),
    click.option(
        "--state-prefix",
        default="cdkd",
        show_default=True,
        help="Only for cdkd: the key prefix of its state.",
    ),
)

deployment_option = click.option(
    "--deployment",
    default=DEFAULT_DEPLOYMENT,
    show_default=True,
    metavar="NAME",
    help="Name of the stack in which Driftwarden is installed, in any region.",
)

deployment_options = _combine_options(
    deployment_option,
    _profile_option,
    json_option,
)

scanner_data_options = _combine_options(reports_option, deployment_option, connection_options)
"""For a command that reads the snapshots, reports or histories of a deployment."""

output_option = click.option(
    "-o",
    "--output",
    "output_file",
    type=click.Path(dir_okay=False, writable=True, path_type=Path),
    help="Write the result to a file.",
)

fail_on_option = click.option(
    "--fail-on",
    type=click.Choice([level.value for level in SeverityLevel]),
    callback=lambda context, parameter, value: value and SeverityLevel(value),
    help="Lowest severity that causes exit status 1.",
)

ignore_file_option = click.option(
    "--ignore-file",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="Use this rule file instead of the stored one.",
)

_OUTPUT_FORMATS: Final = ("text", "json", *FORMATS)

detection_options = _combine_options(
    click.option(
        "--format",
        "output_format",
        type=click.Choice(_OUTPUT_FORMATS),
        metavar="NAME",
        help=f"Output format: {', '.join(_OUTPUT_FORMATS)}.",
    ),
    output_option,
    fail_on_option,
    reports_option,
)


def _parse_expiry(context: click.Context, parameter: click.Parameter, value: datetime | None) -> str:
    if value and value.date() < datetime.now(UTC).date():
        raise click.BadParameter("the date is in the past.")
    return value.date().isoformat() if value else ""


remediation_options = _combine_options(
    click.option(
        "--accept", is_flag=True, help="Accept the live values as correct. The template stays as it is."
    ),
    click.option(
        "--reason", default="", help="With --accept: why the values are correct. Reports and alerts show it."
    ),
    click.option(
        "--expires",
        type=click.DateTime(["%Y-%m-%d"]),
        metavar="YYYY-MM-DD",
        callback=_parse_expiry,
        help="With --accept: the last day (UTC) on which the values are accepted.",
    ),
    click.option("--revert", is_flag=True, help="Set the live values back to the expected values."),
    click.option(
        "--remove-undeclared",
        is_flag=True,
        help="With --revert: also remove undeclared values and additions.",
    ),
    click.option("--dry-run", is_flag=True, help="With --accept or --revert: only print the plan."),
    click.option(
        "--concurrency",
        type=click.IntRange(min=1),
        default=4,
        show_default=True,
        metavar="N",
        help="With --revert: how many resources to update at once.",
    ),
    click.option("-y", "--yes", is_flag=True, help="With --accept or --revert: skip confirmation."),
)


def create_session(options: dict[str, Any], *, trusts_absence: bool = False) -> CommandSession:
    """Create a session from the parsed `connection_options`, without a request to AWS.

    Its source is cdkd. Use `StackSearch` to find the source of the command's stacks.
    Its option `output_format` is never None. For `trusts_absence`, see `find_deployment`.
    """
    output_format = _resolve_format(options.get("output_format"), as_json=options.get("as_json", False))
    redactor = click.get_current_context().obj
    out = ConsoleOutput(json=output_format != "text", redactor=redactor)
    if options["verbose"]:
        out.enable_debug_logging()
    if options["region"]:
        out.warn("--region is deprecated; set AWS_REGION or use a profile.")
    own = Clients(region=options["region"], profile=options["profile"])
    clients = own.assume_role(options["role_arn"])
    store = open_source(
        SourceKind.CDKD, clients, state_bucket=options["state_bucket"], state_prefix=options["state_prefix"]
    )
    name, accounts = options.get("deployment", DEFAULT_DEPLOYMENT), [*dict.fromkeys((clients, own))]
    return CommandSession(
        options=options | {"output_format": output_format},
        store=store,
        clients=clients,
        redactor=redactor,
        out=out,
        deployment=DeploymentLookup(name, accounts, out.print_note, trusts_absence),
    )


def _resolve_format(output_format: str | None, *, as_json: bool) -> str:
    """Return the output format that `--format` and `--json` select."""
    if as_json and output_format not in (None, "json"):
        raise UsageError(f"--json and --format {output_format} are mutually exclusive.")
    return "json" if as_json else output_format or "text"


def list_scan_arguments(names: Sequence[str] = _SCAN_OPTIONS) -> tuple[str, ...]:
    """Return the options of the running command that select the account, the storage and the rules."""
    context = click.get_current_context()
    given = [name for name in names if context.get_parameter_source(name) is ParameterSource.COMMANDLINE]
    return tuple(f"--{name.replace('_', '-')}={context.params[name]}" for name in given)
