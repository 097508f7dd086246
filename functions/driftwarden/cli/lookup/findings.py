"""Finds the stack of a finding or a resource, among the scanned stacks or else in this account."""

from collections.abc import Iterable

from driftwarden.cli.lookup.resources import find_resource_stack
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.session import CommandSession
from driftwarden.core.finding_ids import find_stack, is_finding_id
from driftwarden.core.stacks import StackId
from driftwarden.findings.storage.store import load_history
from driftwarden.responses.stored import HistoryRead, StoredFinding, load_stored_finding
from driftwarden.storage.keys import HISTORIES
from driftwarden.storage.s3 import ReportBucket


def find_finding(
    session: CommandSession,
    bucket: ReportBucket | None,
    target: str,
    resource: str = "",
    load: HistoryRead = load_history,
) -> StoredFinding:
    """Return the stack of a finding or resource, with what `bucket` has. The finding may not be stored.

    An id is looked up in all watched accounts first. `load` reads the stack's history.
    See `find_resource_stack` for the other arguments and errors.

    Raises:
        PublishError: The bucket could not be read.
    """
    scanned = bucket.list_stacks(HISTORIES) if bucket and is_finding_id(target) else ()
    stack = find_finding_stack(session, scanned, target, resource)
    if bucket is None:
        return StoredFinding(stack)
    return load_stored_finding(session.out, bucket, stack, resource or target, load)


def find_finding_stack(
    session: CommandSession, scanned: Iterable[StackId], target: str, resource: str = ""
) -> StackId:
    """Like `find_finding`, but return only the stack. `scanned` has the stacks with a finding history."""
    stack = find_stack([target], scanned) if is_finding_id(target) else None
    if stack is None:
        ref = find_resource_stack(StackSearch(session, [target, resource]), target, resource)
        stack = StackId.from_ref(ref, session.clients.account_id)
    return stack
