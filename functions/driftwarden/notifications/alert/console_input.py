"""Builds the inputs of the `revert` state machine that an alert has, for those who do not use the CLI.

For example, Bob grants administrator access and raises a timeout. One command reverts both, and so does the
JSON's `revertRequest`, which programs read. A person pastes the email's input after reading only the subject,
so that input reverts only the grant. The stack's page has the other inputs.
"""

from collections.abc import Sequence

from driftwarden.core.formatting.names import format_count
from driftwarden.core.grouping import group_by
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import StackId
from driftwarden.findings.revert_groups import RevertGroup, describe_tracked, list_open_drift
from driftwarden.notifications.alert.edit_names import count_severe_edits
from driftwarden.notifications.alert.model import AlertRevertRequest
from driftwarden.notifications.alert.outline import Outline
from driftwarden.reports.stack_commands import StackCommands, format_gate_input
from driftwarden.wording.description import describe_edits
from driftwarden.wording.next_steps import NextStep


def build_revert_request(group: RevertGroup, subject: StackCommands | None) -> AlertRevertRequest:
    """Return a command's input for one stack: `subject` if the command covers it, or else its first."""
    stacks = group_by(group.candidates, lambda item: item.commands)
    commands = subject if subject in stacks else group.commands
    ids = [item.view.id for item in stacks[commands]]
    return AlertRevertRequest.model_validate_json(format_gate_input(*ids))


def build_input_step(outline: Outline, stack: StackId, group: RevertGroup) -> NextStep:
    """Return the input for the subject's edit in `stack`, as an alternative to the command above it.

    `group` is that command, whose label has any caution.
    """
    findings = map(outline.loader.load_finding, outline.leading_edit)
    edit = group.select_edit({finding.get_id(stack) for finding in findings if finding})
    ids = [item.view.id for item in edit]

    clauses = []
    if len(outline.stacks) > 1:
        place = f"stack {stack.name} ({stack.region}, account {stack.account})"
        clauses.append(f"for only the subject's edit in {place}")
    elif len(ids) < len(group.ids):
        clauses.append("for only the subject's edit")
    if count := _count_remaining(outline, stack, ids):
        clauses.append(f"leaving {format_count(count, 'high or critical edit')}")
    text = "Or"
    if clauses:
        text = f"Or, {', '.join(clauses)},"
    if group.caution:
        text += " make that check, and then"
    return NextStep(f"{text} start an execution at {edit[0].commands.gate_url} with", format_gate_input(*ids))


def _count_remaining(outline: Outline, stack: StackId, ids: Sequence[str]) -> int:
    """Count the stack's other open edits that are high or critical, and the alert's in other stacks."""
    history = outline.loader.load_history(stack)
    tracked = list_open_drift(history) if history else {}
    edits = describe_edits(view for view in describe_tracked(tracked) if view.id not in ids)
    elsewhere = (update for update in outline.open_drift if update.stack != stack)
    return sum(edit.level.is_at_least(SeverityLevel.HIGH) for edit in edits) + count_severe_edits(elsewhere)
