"""Loads the edits that a URL names."""

from collections.abc import Iterable, Sequence

from driftwarden.cli.lookup.response_session import CallerSession
from driftwarden.cli.session import CommandSession
from driftwarden.cli.ui.failures import UnknownFindingError
from driftwarden.core.errors import PublishError
from driftwarden.core.finding_ids import complete_id
from driftwarden.core.stacks import StackId
from driftwarden.findings.model.history import FindingHistory
from driftwarden.pages.stacks import StackView
from driftwarden.reports.stack_commands import (
    format_revert_request,
)
from driftwarden.responses.choices import StoredEdit, build_edits
from driftwarden.responses.stored import (
    load_stored_stack,
    select_findings,
)
from driftwarden.storage.s3 import ReportBucket


def load_edits(
    session: CommandSession, bucket: ReportBucket, stack: StackView, finding_ids: Sequence[str]
) -> list[StoredEdit]:
    """Return the edits of some findings of a stack, each once. The history and each report are read once.

    Raises:
        UnknownFindingError: The history lacks one of the findings.
        UsageError: An id is cut off, and several findings start with it.
        PublishError: S3 failed, or the history cannot be read.
    """
    stored = load_stored_stack(session.out, bucket, stack.row.stack_id)
    known = require_history(stored.stack, stored.history).findings_by_id
    # The page of a cut id has the complete one in its fingerprint.
    named = list(dict.fromkeys(complete_known_id(text, known) for text in finding_ids))
    ids = []
    for finding_id in named:
        if listed := stack.edits_by_id.get(finding_id):
            ids += [row.id for row in listed.findings]
        ids.append(finding_id)
    return build_edits(CallerSession(session), stack, select_findings(bucket, stored, ids).values(), named)


def format_request_command(session: CommandSession, ids: Sequence[str]) -> str:
    """Return the command that asks the gate to revert findings."""
    if profile := session.options.profile:
        return format_revert_request(session.deployment.name, *ids, f"--profile={profile}")
    return format_revert_request(session.deployment.name, *ids)


def require_history(stack: StackId, history: FindingHistory | None) -> FindingHistory:
    """Raise PublishError for a corrupt or denied history. It loads as empty, as if all edits had ended."""
    if history and history.updated_at:
        return history
    raise PublishError(
        f"The record of the findings of {stack.description} is missing or cannot be read, so this edit may "
        "still be open. Check that you may read the reports bucket, or scan the stack."
    )


def complete_known_id(text: str, known: Iterable[str]) -> str:
    """Return the id that starts with a text. Raises UnknownFindingError, or UsageError if several do."""
    matches = [finding_id for finding_id in known if finding_id.startswith(text)]
    if not matches:
        raise UnknownFindingError(text)
    return complete_id(text, matches)
