"""The `driftwarden revert` commands, which operate a deployed approval gate."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeVar

import click

from driftwarden.cli.console import Output
from driftwarden.clients import Clients
from driftwarden.secrets import Redactor

if TYPE_CHECKING:
    from driftwarden.gate.desk import Desk

F = TypeVar("F", bound=Callable[..., Any])


def _connected(function: F) -> F:
    for option in (
        click.option("--json", "as_json", is_flag=True, help="Print only JSON on stdout."),
        click.option("--profile", help="AWS profile."),
        click.option(
            "--deployment",
            default="Driftwarden",
            show_default=True,
            help="CloudFormation stack of the deployment.",
        ),
    ):
        function = option(function)
    return function


reason_option = click.option("--reason", required=True, help="Reason to store in the audit record.")


@click.group()
def revert() -> None:
    """Request, approve and reject reverts of watched stacks."""


@revert.command()
@click.argument("stack")
@click.option("--stack-region", metavar="REGION", help="The stack's region; the deployment's by default.")
@reason_option
@_connected
@click.pass_obj
def request(
    redactor: Redactor, /, *, stack: str, stack_region: str | None, reason: str, **options: Any
) -> int:
    """Request a revert of a stack. Nothing changes until it is approved."""
    desk, out = _desk(options), Output(json=options["as_json"], redactor=redactor)
    answer = desk.request(stack, stack_region or desk.clients.region, reason)
    if out.json:
        out.payload(answer)
        return 0
    outcome, plan_id = answer["outcome"], answer["planId"]
    if outcome == "nothingToRevert":
        out.say("Nothing to revert: all recorded values match AWS.")
    elif outcome == "alreadyOpen":
        out.say(f"The same plan is already awaiting approval: {plan_id}")
    else:
        counts = f"{answer['resources']} resources to revert, {answer['removals']} with undeclared values"
        out.say(f"Plan {plan_id} is awaiting approval ({counts}).")
    out.say(f"Review it: driftwarden revert show {plan_id}")
    return 0


@revert.command()
@click.argument("plan_id")
@_connected
@click.pass_obj
def show(redactor: Redactor, /, *, plan_id: str, **options: Any) -> int:
    """Print a plan and its status."""
    from driftwarden.gate.record_text import record_lines, record_object

    desk, out = _desk(options), Output(json=options["as_json"], redactor=redactor)
    standing = desk.show(plan_id)
    if out.json:
        out.payload(record_object(standing))
    else:
        for line in record_lines(standing):
            out.say(line)
    return 0


@revert.command()
@click.argument("plan_id")
@click.option(
    "--resource",
    "resources",
    multiple=True,
    metavar="LOGICAL_ID[:PATH]",
    help="Approve only this resource, or this change of it; may be repeated.",
)
@click.option(
    "--remove",
    "removals",
    multiple=True,
    metavar="LOGICAL_ID[:PATH]",
    help="Remove the undeclared values of this resource or path; may be repeated.",
)
@click.option("--remove-all", is_flag=True, help="Remove all undeclared values that can be removed.")
@click.option("--only-removals", is_flag=True, help="Approve the removals only; revert nothing.")
@click.option("--digest", help="Repeat the plan id; required if the notification omitted warnings.")
@reason_option
@_connected
@click.pass_obj
def approve(
    redactor: Redactor,
    /,
    *,
    plan_id: str,
    resources: tuple[str, ...],
    removals: tuple[str, ...],
    remove_all: bool,
    only_removals: bool,
    digest: str | None,
    reason: str,
    **options: Any,
) -> int:
    """Approve all or part of a plan. Undeclared values are removed only with --remove or --remove-all."""
    from driftwarden.gate.chosen import ALL, named

    if only_removals and resources:
        raise click.UsageError("--only-removals cannot be combined with --resource.")
    out = Output(json=options["as_json"], redactor=redactor)
    answer = _desk(options).decide(
        plan_id,
        "approve",
        reason=reason,
        resources=named(resources) if resources or only_removals else None,
        removals=ALL if remove_all else named(removals),
        digest=digest,
    )
    if out.json:
        out.payload(answer)
    else:
        counts = f"{answer['resources']} resources to revert, {answer['removals']} with values to remove"
        more = f" {answer['missing']} more matching approval(s) needed." if answer["missing"] else ""
        out.say(f"Approved: {counts}.{more} Follow it: driftwarden revert show {plan_id}")
    return 0


@revert.command()
@click.argument("plan_id")
@reason_option
@_connected
@click.pass_obj
def cancel(redactor: Redactor, /, *, plan_id: str, reason: str, **options: Any) -> int:
    """Cancel a pending revert request."""
    out = Output(json=options["as_json"], redactor=redactor)
    answer = _desk(options).cancel(plan_id, reason)
    if out.json:
        out.payload(answer)
    else:
        out.say(f"Cancelled: plan {plan_id}. Nothing was changed.")
    return 0


@revert.command()
@click.argument("plan_id")
@reason_option
@_connected
@click.pass_obj
def reject(redactor: Redactor, /, *, plan_id: str, reason: str, **options: Any) -> int:
    """Reject an entire plan."""
    out = Output(json=options["as_json"], redactor=redactor)
    answer = _desk(options).decide(plan_id, "reject", reason=reason)
    if out.json:
        out.payload(answer)
    else:
        out.say(f"Rejected: plan {plan_id}. Nothing was changed.")
    return 0


def _desk(options: dict[str, Any]) -> Desk:
    # Imported lazily: it is slow to load and only these commands need it.
    from driftwarden.gate.desk import Desk

    return Desk.find(Clients(profile=options["profile"]), options["deployment"])
