"""The responses that apply to a finding, and the command line of each."""

import os
import shlex
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import Enum
from functools import partial

from driftwarden.cli.options import list_scan_arguments
from driftwarden.cli.walkthrough.items import Item, Subject
from driftwarden.core.advice import format_cli_command
from driftwarden.core.findings import Finding
from driftwarden.reports.offers import can_accept_with_another
from driftwarden.reports.stack_commands import StackCommands, format_revert_request


@dataclass(frozen=True)
class _Wording:
    """The texts of a choice. The first letter of `label` is its key, and the summary counts its `result`."""

    label: str
    description: str
    result: str = ""


class Choice(_Wording, Enum):
    """What the user can enter."""

    REVERT = "revert", "set it back with your own permissions, after you see the plan", "reverted"
    REQUEST = "request revert", "ask an approver to set it back", "sent for approval"
    KEEP = "keep", "put the live value into the template", "kept in a template that is not deployed yet"
    ACCEPT = "accept", "stop the alerts until the value changes again", "accepted"
    IGNORE = "ignore", "add an ignore rule that suppresses this edit, now and later", "ignored"
    SPLIT = "one by one", "ask about each of these values separately"
    DETAILS = "details", "show who made the edit, and a link to the resource"
    SKIP = "skip", "leave it open, and show the next edit"
    QUIT = "quit", "leave it and all further findings open"

    @property
    def key(self) -> str:
        return self.label[0]


@dataclass(frozen=True, slots=True)
class Response:
    """A choice that runs a command.

    Attributes:
        format_command: Returns the command line for the answer to `question`.
        question: Asks for the one value that the command needs, if any. An empty answer cancels.
        confirmation: Asked before a command that has no confirmation of its own.
    """

    format_command: Callable[[str], str]
    question: str = ""
    confirmation: str = ""


def list_responses(item: Item, subject: Subject, others: Sequence[Finding]) -> dict[Choice, Response]:
    """Return the responses that apply to a finding, in the order to offer them.

    The revert and `accept` also cover `others`, which the prompt shows with it.
    """
    commands = subject.commands
    finding = subject.finding
    responses = {}
    if finding:
        responses = _list_reverts(item, subject, finding, others) | _list_alternatives(
            subject, finding, others
        )
    location = ("--stack-region", item.stack.region)
    details = format_cli_command(commands.deployment, "explain", item.id, *location, *commands.options)
    return responses | {Choice.DETAILS: Response(lambda _: details)}


def explain_missing_revert(item: Item, subject: Subject) -> str:
    """Return why a finding cannot be reverted from here, or "" if it can be or is not about a resource."""
    if subject.finding is None:
        return ""
    if advice := subject.commands.find_revert_advice(subject.finding):
        return advice
    if item.request:
        return f"A revert is already awaiting approval: {item.request}"
    if not (subject.commands.gate or subject.is_local):
        return f"To revert or keep this edit, use credentials of account {item.stack.account}"
    return ""


def _list_reverts(
    item: Item, subject: Subject, finding: Finding, others: Sequence[Finding]
) -> dict[Choice, Response]:
    commands = subject.commands
    if explain_missing_revert(item, subject):
        return {}
    ids = [finding.id, *(other.id for other in others)]
    if commands.gate:
        request = partial(_format_request, commands.gate, ids)
        scope = f"these {len(ids)} findings" if others else "this finding"
        confirmation = f"Send the approvers a request to revert {scope}?"
        return {Choice.REQUEST: Response(request, "Reason, for the approvers", confirmation)}
    return {Choice.REVERT: Response(lambda _: commands.format_revert_of_ids(ids))}


def _list_alternatives(
    subject: Subject, finding: Finding, others: Sequence[Finding]
) -> dict[Choice, Response]:
    commands = subject.commands
    responses = {}
    if commands.can_keep(finding) and subject.is_local:
        question = "" if subject.is_from_app else "Template file"
        responses[Choice.KEEP] = Response(partial(_format_keep, commands, finding), question)
    if commands.can_accept(finding):
        ids = [other.id for other in others if can_accept_with_another(commands, other)]
        accept = partial(commands.format_suppress_command, "accept", finding, others=ids)
        responses[Choice.ACCEPT] = Response(accept, "Why is the value correct")
    if commands.can_ignore(finding):
        ignore = partial(commands.format_suppress_command, "ignore", finding)
        responses[Choice.IGNORE] = Response(ignore, "Why is the edit expected")
    return responses


def _format_request(gate: str, ids: Sequence[str], reason: str) -> str:
    """`revert request` addresses only the deployment, so it lacks the options that select stacks."""
    command = format_revert_request(gate, *ids, reason=reason)
    return shlex.join((*shlex.split(command), *list_scan_arguments(["profile", "region"])))


def _format_keep(commands: StackCommands, finding: Finding, template: str) -> str:
    arguments: tuple[str, ...] = ()
    if template:
        arguments = ("--template", os.path.expanduser(template), "--write")  # noqa: PTH111 - Path raises for an unknown user
    return commands.format_keep(finding, *arguments)
