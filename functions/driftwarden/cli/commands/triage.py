"""Implementation of the `history` command."""

from __future__ import annotations

from driftwarden.cli.commands.session import CommandSession
from driftwarden.cli.stack_search import StackSearch
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.model import StackId, StackRef
from driftwarden.reports.history.model import FindingHistory
from driftwarden.reports.history.store import load_history
from driftwarden.reports.history.text import format_history
from driftwarden.reports.storage.s3 import ReportBucket


def print_history(
    session: CommandSession, stack: str, search: StackSearch, reports_bucket: ReportBucket
) -> int:
    """Print the finding history of a stack, or of one finding if `stack` is its id."""
    stack_history = _load_history(
        session,
        search.find_owner([stack]) if is_finding_id(stack) else search.select_one(stack),
        reports_bucket,
    )
    if is_finding_id(stack):
        findings = [tracked for tracked in stack_history.findings if stack_history.get_id(tracked) == stack]
        if not findings:
            raise UsageError(f"The history of stack {stack_history.stack} has no finding {stack}.")
        stack_history = stack_history.model_copy(update={"findings": findings})
    if session.out.json:
        document = stack_history.model_dump(by_alias=True, mode="json")
        for entry, tracked in zip(document["findings"], stack_history.findings, strict=True):
            entry["id"] = stack_history.get_id(tracked)
        session.out.print_json(document)
    else:
        session.out.print_lines(format_history(stack_history))
    return 0


def _load_history(session: CommandSession, ref: StackRef, reports_bucket: ReportBucket) -> FindingHistory:
    stored = load_history(reports_bucket, StackId.from_ref(ref, session.clients.account_id))
    if stored.error:
        session.out.warn(f"the finding history {stored.error}. It is shown as empty.")
    return stored.history
