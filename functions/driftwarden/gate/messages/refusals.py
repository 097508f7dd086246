"""Adds the next steps to the explanation of a request for which nothing can be written."""

from collections.abc import Sequence

from driftwarden.core.advice import format_cli_command
from driftwarden.notifications.alert.text import format_status_link
from driftwarden.remediation.model.items import RefusalStep
from driftwarden.remediation.model.plan import ANY_OWN_REVERT, RefusedResource
from driftwarden.reports.stack_commands import StackCommands


def add_next_steps(
    why: str, refused: Sequence[RefusedResource], ids: Sequence[str], commands: StackCommands, status_url: str
) -> str:
    """Return an explanation with its commands.

    Args:
        why: The explanation, which quotes the reasons of `refused`.
        refused: The refusals of the plan.
        ids: The requested findings, if any. No command names another, because an id lifts its safeguards.
        commands: Builds the commands for the stack.
        status_url: The console link of the status page.
    """
    details = format_cli_command(commands.deployment, "status", commands.ref.name)
    own_revert = ANY_OWN_REVERT
    if ids:
        own_revert = commands.format_revert_of_ids(ids)
        details = format_cli_command(commands.deployment, "explain", ids[0])

    steps = list(dict.fromkeys(item.format_next_step(own_revert) for item in refused))
    if any(item.next_step is RefusalStep.BY_HAND for item in refused):
        steps.append(
            f". Unless another step is given above, review the edit with `{details}`, and then undo it in "
            "the AWS console or CLI, or accept it"
        )
        if not ids:
            steps.append(f". {format_status_link(status_url)}")
    if not any(steps):
        return why
    return why.rstrip(".") + "".join(steps)
