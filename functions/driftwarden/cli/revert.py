"""The `driftwarden revert` commands, which operate a deployed approval gate."""

from __future__ import annotations

import sys
from collections.abc import Callable
from functools import wraps
from typing import TYPE_CHECKING, Any

import click

from driftwarden.aws.clients import Clients
from driftwarden.cli.options import deployment_options, source_option, stack_region_option
from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.core.advice import format_cli_command
from driftwarden.core.formatting.names import format_count
from driftwarden.secrets import Redactor

if TYPE_CHECKING:
    from driftwarden.gate.client import ApprovalClient


reason_option = click.option("--reason", required=True, help="Reason to store in the audit record.")


def pass_gate(command: Callable[..., int]) -> Callable[..., int]:
    """Add the deployment's options to a command, and pass it the gate's client and the output."""

    @deployment_options
    @click.pass_obj
    @wraps(command)
    def run(redactor: Redactor, /, **options: Any) -> int:
        # Imported lazily: it is slow to load and only these commands need it.
        from driftwarden.gate.client import ApprovalClient

        clients, out = (
            Clients(profile=options["profile"]),
            ConsoleOutput(json=options["as_json"], redactor=redactor),
        )
        client = ApprovalClient.from_deployment(clients, options["deployment"], out.print_note)
        return command(client, out, default_region=clients.region, **options)

    return run


@click.group()
def revert() -> None:
    """Undo edits after a second person approves.

    One person requests a revert, and a second person approves its plan. Driftwarden then makes the writes.
    This works only if you allowed reverts when you installed it. To revert with your own credentials instead,
    use `drift --revert`.

    PLAN_ID is the id that `revert request` prints. The first 12 characters are enough.
    """


@revert.command()
@click.argument("names", nargs=-1, required=True, metavar="ID...|[ACCOUNT/]STACK")
@click.option("--remove-undeclared", is_flag=True, help="With a stack: also remove what was added by hand.")
@stack_region_option
@source_option
@reason_option
@pass_gate
def request(client: ApprovalClient, out: ConsoleOutput, /, *, names: tuple[str, ...], **options: Any) -> int:
    """Request a revert of findings, or of a whole stack.

    Nothing changes until the plan is approved. The plan leaves out a write that may reopen access or lose
    data, unless you name its finding's id. A CDK construct path in place of STACK selects that construct.
    """
    from driftwarden.cli.commands.revert.selection import build_selection
    from driftwarden.gate.documents import SHORT_ID_LENGTH

    response = client.request(build_selection(client, names, options), options["reason"])
    outcome, plan_id = response["outcome"], response["planId"][:SHORT_ID_LENGTH]
    lines = []
    if "account" in response:
        lines.append(f"Stack {response['stack']} in {response['region']} of account {response['account']}")
    if outcome == "nothingToRevert":
        lines.append("Nothing to revert: AWS has the expected values.")
    elif outcome == "alreadyOpen":
        lines.append(f"The same plan is already awaiting approval: {plan_id}")
    else:
        resources = format_count(response["resources"], "resource")
        counts = f"{resources} to revert, {response['removals']} with values to remove"
        lines.append(f"Plan {plan_id} is awaiting approval ({counts}, {response['refused']} left out).")
    return _print_result(out, response, *lines, f"Review it: {_format_show_command(plan_id, options)}")


@revert.command()
@click.argument("plan_id")
@pass_gate
def show(client: ApprovalClient, out: ConsoleOutput, /, *, plan_id: str, **_: Any) -> int:
    """Print a plan and its status."""
    from driftwarden.gate.record_text import render_plan_record, serialize_plan_record

    record = client.get_plan_record(plan_id)
    return _print_result(out, serialize_plan_record(record), *render_plan_record(record))


@revert.command(name="list")
@pass_gate
def list_requests(client: ApprovalClient, out: ConsoleOutput, /, **_: Any) -> int:
    """List the open requests and the 50 most recent ones."""
    from driftwarden.gate.record_text import render_requests

    requests = client.list_requests()
    return _print_result(out, [request.to_dict() for request in requests], *render_requests(requests))


@revert.command()
@click.argument("plan_id")
@reason_option
@pass_gate
def approve(
    client: ApprovalClient, out: ConsoleOutput, /, *, plan_id: str, reason: str, **options: Any
) -> int:
    """Print a plan and approve all of it. In a terminal, it asks first."""
    from driftwarden.gate.record_text import render_plan_record

    record = client.get_plan_record(plan_id)
    for line in render_plan_record(record):
        out.print_line(line)
    if sys.stdin.isatty() and not out.confirm("Approve this plan?"):
        out.print_line("No decision was sent.")
        return 1
    response = client.decide(record.plan.plan_id, "approve", reason=reason)
    pending = f" {response['missing']} more approval(s) needed." if response["missing"] else ""
    return _print_result(
        out, response, f"Approved.{pending} Follow it: {_format_show_command(plan_id, options)}"
    )


@revert.command()
@click.argument("plan_id")
@reason_option
@pass_gate
def cancel(client: ApprovalClient, out: ConsoleOutput, /, *, plan_id: str, reason: str, **_: Any) -> int:
    """Cancel a request that is waiting for approval."""
    response = client.cancel(plan_id, reason)
    return _print_result(out, response, f"Cancelled: plan {plan_id}. Nothing was changed.")


@revert.command()
@click.argument("plan_id")
@reason_option
@pass_gate
def reject(client: ApprovalClient, out: ConsoleOutput, /, *, plan_id: str, reason: str, **_: Any) -> int:
    """Reject a plan, so that none of its writes is made."""
    response = client.decide(plan_id, "reject", reason=reason)
    return _print_result(out, response, f"Rejected: plan {plan_id}. Nothing was changed.")


def _print_result(out: ConsoleOutput, value: object, *lines: str) -> int:
    """Print `value` with `--json`, and otherwise the lines. Returns exit code 0."""
    if out.json:
        out.print_json(value)
    for line in () if out.json else lines:
        out.print_line(line)
    return 0


def _format_show_command(plan_id: str, options: dict[str, Any]) -> str:
    profile = ("--profile", options["profile"]) if options["profile"] else ()
    return format_cli_command(options["deployment"], "revert", "show", plan_id, *profile)
