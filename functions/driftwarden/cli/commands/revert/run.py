"""The `revert` commands, which operate a deployed approval gate. Each returns its exit code."""

from __future__ import annotations

import sys
from collections.abc import Iterable

from driftwarden.cli.commands.revert import DecisionOptions, PlanOptions, RequestOptions
from driftwarden.cli.commands.revert.selection import build_selection
from driftwarden.cli.exit_codes import FAILED, SUCCESS
from driftwarden.cli.invocation import get_invocation
from driftwarden.cli.options import DeploymentOptions
from driftwarden.core.advice import format_cli_command
from driftwarden.core.formatting.names import format_count
from driftwarden.gate.client import ApprovalClient
from driftwarden.gate.documents import SHORT_ID_LENGTH
from driftwarden.gate.record_text import render_plan_record, render_requests, serialize_plan_record


def request_revert(options: RequestOptions) -> int:
    """Ask the gate for a plan, and print its id."""
    gate = _GateSession(options)
    selection = build_selection(gate.client, options, gate.caller_region)
    response = gate.client.request(selection, options.reason)

    plan_id = response["planId"][:SHORT_ID_LENGTH]
    lines = []
    if "account" in response:
        lines.append(f"Stack {response['stack']} in {response['region']} of account {response['account']}")
    if response["outcome"] == "nothingToRevert":
        lines.append("Nothing to revert: AWS has the expected values.")
    elif response["outcome"] == "alreadyOpen":
        lines.append(f"The same plan is already awaiting approval: {plan_id}")
    else:
        resources = format_count(response["resources"], "resource")
        counts = f"{resources} to revert, {response['removals']} with values to remove"
        lines.append(f"Plan {plan_id} is awaiting approval ({counts}, {response['refused']} left out).")
    lines.append(f"Review it: {_format_show_command(plan_id, options)}")
    gate.print_result(response, lines)
    return SUCCESS


def show_plan(options: PlanOptions) -> int:
    """Print a plan and its status."""
    gate = _GateSession(options)
    record = gate.client.get_plan_record(options.plan_id)
    gate.print_result(serialize_plan_record(record), render_plan_record(record))
    return SUCCESS


def print_requests(options: DeploymentOptions) -> int:
    """Print the open and the recent requests."""
    gate = _GateSession(options)
    requests = gate.client.list_requests()
    gate.print_result([request.to_dict() for request in requests], render_requests(requests))
    return SUCCESS


def approve_plan(options: DecisionOptions) -> int:
    """Print a plan and approve it, unless the user declines in a terminal."""
    gate = _GateSession(options)
    record = gate.client.get_plan_record(options.plan_id)
    for line in render_plan_record(record):
        gate.out.print_line(line)
    if sys.stdin.isatty() and not gate.out.confirm("Approve this plan?"):
        gate.out.print_line("No decision was sent.")
        return FAILED

    response = gate.client.decide(record.plan.plan_id, "approve", reason=options.reason)
    message = "Approved."
    if response["missing"]:
        message += f" {response['missing']} more approval(s) needed."
    message += f" Follow it: {_format_show_command(options.plan_id, options)}"
    gate.print_result(response, [message])
    return SUCCESS


def cancel_request(options: DecisionOptions) -> int:
    """Cancel a request that is waiting for approval."""
    gate = _GateSession(options)
    response = gate.client.cancel(options.plan_id, options.reason)
    gate.print_result(response, [f"Cancelled: plan {options.plan_id}. Nothing was changed."])
    return SUCCESS


def reject_plan(options: DecisionOptions) -> int:
    """Reject a plan."""
    gate = _GateSession(options)
    response = gate.client.decide(options.plan_id, "reject", reason=options.reason)
    gate.print_result(response, [f"Rejected: plan {options.plan_id}. Nothing was changed."])
    return SUCCESS


class _GateSession:
    """The client of the deployment's gate, and the command's output."""

    def __init__(self, options: DeploymentOptions) -> None:
        clients = get_invocation().get_clients(options.profile)
        self.out = get_invocation().create_output(json=options.as_json)
        self.client = ApprovalClient.from_deployment(clients, options.deployment, self.out.print_note)
        self.caller_region = clients.region

    def print_result(self, value: object, lines: Iterable[str]) -> None:
        """Print `value` with `--json`, and otherwise the lines."""
        if self.out.json:
            self.out.print_json(value)
            return
        for line in lines:
            self.out.print_line(line)


def _format_show_command(plan_id: str, options: DeploymentOptions) -> str:
    arguments = ["revert", "show", plan_id]
    if options.profile:
        arguments += ["--profile", options.profile]
    return format_cli_command(options.deployment, *arguments)
