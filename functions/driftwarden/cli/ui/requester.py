"""The page of an edit for the requester and approver policies, which can read histories but no reports."""

from werkzeug import Response

from driftwarden.cli.ui.failures import UnknownFindingError
from driftwarden.cli.ui.frame import PageMessage, Site
from driftwarden.cli.ui.stored_edits import complete_known_id, format_request_command, require_history
from driftwarden.core.finding_ids import find_stack
from driftwarden.findings.storage.store import load_history
from driftwarden.findings.tracking.old_values import forget_free_text
from driftwarden.pages.stacks import StackView
from driftwarden.status.edits import StackEdit
from driftwarden.status.rows import build_finding_row, build_row
from driftwarden.storage.keys import HISTORIES


def show_edit_to_requester(site: Site, finding_id: str, message: PageMessage | None) -> Response:
    """Show an edit from its stack's finding history, with the commands that request its revert.

    Each value has its own command. Only a report shows which values belong in one request, and an id in a
    request lifts the planner's guard against undoing containment.

    Raises:
        UnknownFindingError: No history has the finding.
        PublishError: The history cannot be read.
    """
    bucket = site.workspace.open_reports()
    stack_id = find_stack([finding_id], bucket.list_stacks(HISTORIES))
    if stack_id is None:
        raise UnknownFindingError(finding_id)
    history = forget_free_text(require_history(stack_id, load_history(bucket, stack_id).content))
    finding_id = complete_known_id(finding_id, history.findings_by_id)
    tracked = history.findings_by_id[finding_id]
    stack = StackView(build_row(history))
    edit = stack.edits_by_id.get(finding_id) or StackEdit(stack.row, [build_finding_row(history, tracked)])

    session, _ = site.workspace.open_session()
    commands = {}
    if tracked.is_open and stack.row.has_gate:
        commands = {
            row.path: format_request_command(session, [row.id]) for row in edit.findings if row.revertible
        }
    return site.render(
        "ui/requester.html.j2", "", None, message, edit=edit, tracked=tracked, commands=commands
    )
