"""The `driftwarden revert` commands, which operate a deployed approval gate."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

import click

from driftwarden.aws.clients import Clients
from driftwarden.cli.console import ConsoleOutput
from driftwarden.cli.options import deployment_options
from driftwarden.core.advice import format_cli_command
from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.model import SourceKind
from driftwarden.secrets import Redactor

if TYPE_CHECKING:
    from driftwarden.remediation.approval.client import ApprovalClient


reason_option = click.option("--reason", required=True, help="Reason to store in the audit record.")


@click.group()
def revert() -> None:
    """Request, approve and reject reverts of watched stacks.

    PLAN_ID is the id of a plan, or at least its first 12 digits.
    """


@revert.command()
@click.argument("names", nargs=-1, required=True, metavar="ID...|[ACCOUNT/]STACK")
@click.option("--remove-undeclared", is_flag=True, help="With a stack: also remove its undeclared values.")
@click.option("--stack-region", metavar="REGION", help="The stack's region; the deployment's by default.")
@click.option(
    "--source",
    type=click.Choice([kind.value for kind in SourceKind]),
    help="Needed if both sources have such a stack.",
)
@reason_option
@deployment_options
@click.pass_obj
def request(redactor: Redactor, /, *, names: tuple[str, ...], reason: str, **options: Any) -> int:
    """Request a revert of findings, or of a whole stack. Nothing changes until it is approved."""
    from driftwarden.remediation.approval.documents import SHORT_ID_LENGTH

    given = {
        "region": options["stack_region"],
        "source": options["source"],
        "removals": options["remove_undeclared"],
    }
    selection = {name: value for name, value in given.items() if value}
    has_ids = all(map(is_finding_id, names))
    if selection if has_ids else len(names) > 1:
        raise click.UsageError(
            "Name either finding ids, or one stack. Only a stack takes --stack-region, --source and "
            "--remove-undeclared."
        )
    client, out = _create_approval_client(options), ConsoleOutput(json=options["as_json"], redactor=redactor)
    account, _, stack = names[0].rpartition("/")
    whole = {"stack": stack, "region": client.clients.region} | ({"account": account} if account else {})
    target = {"findings": names} if has_ids else whole
    response = client.request(target | selection, reason)
    if out.json:
        out.print_json(response)
        return 0
    outcome, plan_id = response["outcome"], response["planId"][:SHORT_ID_LENGTH]
    if "account" in response:
        out.print_line(f"Stack {response['stack']} in {response['region']} of account {response['account']}")
    if outcome == "nothingToRevert":
        out.print_line("Nothing to revert: all recorded values match AWS.")
    elif outcome == "alreadyOpen":
        out.print_line(f"The same plan is already awaiting approval: {plan_id}")
    else:
        counts = f"{response['resources']} resources to revert, {response['removals']} with values to remove"
        out.print_line(f"Plan {plan_id} is awaiting approval ({counts}, {response['refused']} refused).")
    out.print_line(f"Review it: {_format_show_command(plan_id, options)}")
    return 0


@revert.command()
@click.argument("plan_id")
@deployment_options
@click.pass_obj
def show(redactor: Redactor, /, *, plan_id: str, **options: Any) -> int:
    """Print a plan and its status."""
    from driftwarden.remediation.approval.record_text import render_plan_record, serialize_plan_record

    client, out = _create_approval_client(options), ConsoleOutput(json=options["as_json"], redactor=redactor)
    plan_status = client.get_plan_record(plan_id)
    if out.json:
        out.print_json(serialize_plan_record(plan_status))
    else:
        for line in render_plan_record(plan_status):
            out.print_line(line)
    return 0


@revert.command(name="list")
@deployment_options
@click.pass_obj
def list_requests(redactor: Redactor, /, **options: Any) -> int:
    """List the open requests and the 50 most recent ones."""
    from driftwarden.remediation.approval.record_text import render_requests

    client, out = _create_approval_client(options), ConsoleOutput(json=options["as_json"], redactor=redactor)
    requests = client.list_requests()
    if out.json:
        out.print_json([request.to_dict() for request in requests])
    else:
        out.print_lines(map(StyledLine, render_requests(requests)))
    return 0


@revert.command()
@click.argument("plan_id")
@reason_option
@deployment_options
@click.pass_obj
def approve(redactor: Redactor, /, *, plan_id: str, reason: str, **options: Any) -> int:
    """Print a plan and approve all of it. In a terminal, ask first."""
    from driftwarden.remediation.approval.record_text import render_plan_record

    client, out = _create_approval_client(options), ConsoleOutput(json=options["as_json"], redactor=redactor)
    record = client.get_plan_record(plan_id)
    out.print_lines(map(StyledLine, render_plan_record(record)))
    if sys.stdin.isatty() and not out.confirm("Approve this plan?"):
        out.print_line("No decision was sent.")
        return 1
    response = client.decide(record.plan.plan_id, "approve", reason=reason)
    if out.json:
        out.print_json(response)
    else:
        pending = f" {response['missing']} more approval(s) needed." if response["missing"] else ""
        out.print_line(f"Approved.{pending} Follow it: {_format_show_command(plan_id, options)}")
    return 0


@revert.command()
@click.argument("plan_id")
@reason_option
@deployment_options
@click.pass_obj
def cancel(redactor: Redactor, /, *, plan_id: str, reason: str, **options: Any) -> int:
    """Cancel a pending revert request."""
    out = ConsoleOutput(json=options["as_json"], redactor=redactor)
    response = _create_approval_client(options).cancel(plan_id, reason)
    if out.json:
        out.print_json(response)
    else:
        out.print_line(f"Cancelled: plan {plan_id}. Nothing was changed.")
    return 0


@revert.command()
@click.argument("plan_id")
@reason_option
@deployment_options
@click.pass_obj
def reject(redactor: Redactor, /, *, plan_id: str, reason: str, **options: Any) -> int:
    """Reject an entire plan."""
    out = ConsoleOutput(json=options["as_json"], redactor=redactor)
    response = _create_approval_client(options).decide(plan_id, "reject", reason=reason)
    if out.json:
        out.print_json(response)
    else:
        out.print_line(f"Rejected: plan {plan_id}. Nothing was changed.")
    return 0


def _format_show_command(plan_id: str, options: dict[str, Any]) -> str:
    profile = ("--profile", options["profile"]) if options["profile"] else ()
    return format_cli_command(options["deployment"], "revert", "show", plan_id, *profile)


def _create_approval_client(options: dict[str, Any]) -> ApprovalClient:
    # Imported lazily: it is slow to load and only these commands need it.
    from driftwarden.remediation.approval.client import ApprovalClient

    return ApprovalClient.from_deployment(Clients(profile=options["profile"]), options["deployment"])
