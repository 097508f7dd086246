"""Find the stack that a revert request means.

Listed stacks, which the configuration file names, come first. The stacks of fleets are known only by the keys
of their reports. Scanners write those, so a match does not mean that the stack allows reverts.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from driftwarden.core.errors import GateError, StateBucketNotFound, StateNotFound, UsageError
from driftwarden.core.finding_ids import describe_unknown_id, find_stack
from driftwarden.core.stack_query import StackQuery, require_unique
from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.storage.keys import LATEST
from runtime.gate_events import RevertRequest
from runtime.nested_stacks import list_descendants
from runtime.revert_settings import RevertEnvironment


def find_stack_by_name(environment: RevertEnvironment, request: RevertRequest) -> StackId:
    """Return the stack of a request that may omit the account and the source.

    Raises:
        UsageError: Several stacks match.
    """
    sources = [source for source in SourceKind if request.source in (None, source)]
    refs = [StackRef(request.stack, request.region, source) for source in sources]

    matches = _match_listed(environment, refs, request)
    is_fully_named = request.account and request.source
    if not matches and not is_fully_named:
        matches = _match_scanned(environment, refs, request)
    require_unique(matches)
    if matches:
        return matches[0]

    # A fleet can revert a stack before its first scan, so prefer a source that a fleet reverts.
    preferred = [ref for ref in refs if _is_reverted_by_fleet(environment, ref)] or refs
    return StackId.from_ref(preferred[0], request.account or environment.clients.account_id)


@contextmanager
def suggest_known_stacks(environment: RevertEnvironment, stack: StackId) -> Iterator[None]:
    """Add the known stacks that a requester may mean to an error about an unknown stack."""
    try:
        yield
    except (GateError, StateNotFound, StateBucketNotFound) as error:
        known = {*environment.listed_stacks, *_list_scanned(environment)}
        if stack in known or not known:
            raise
        raise type(error)(f"{error} {StackQuery.from_stack(stack).suggest(known)}") from error


def find_stack_by_findings(environment: RevertEnvironment, ids: list[str]) -> StackId:
    """Return the stack whose name hashes to the ids. Raises UsageError unless exactly one does."""

    def list_nested(parent: StackId) -> list[StackId]:
        refs = list_descendants(environment.get_revertible_stack(parent).open_store(), parent.ref)
        return [StackId.from_ref(ref, parent.account) for ref in refs]

    listed = (stack for stack, table in environment.listed_stacks.items() if table.revert)
    if stack := find_stack(ids, listed, list_nested) or find_stack(ids, _list_scanned(environment)):
        return stack
    raise UsageError(
        f"{describe_unknown_id(ids[0])} It belongs to no stack that allows reverts in this Driftwarden "
        "deployment. Check the id, that this is the right deployment, and that the stack has `revert = "
        "true`."
    )


def _list_scanned(environment: RevertEnvironment) -> list[StackId]:
    """Return the stacks that have a report, if a fleet allows reverts. Scanners can add to this list."""
    if not any(table.fleet and table.revert for table in environment.tables.values()):
        return []
    return list(environment.bucket.list_stacks(LATEST))


def _is_listed_for_reverts(environment: RevertEnvironment, stack: StackId) -> bool:
    table = environment.find_listed_table(stack)
    return table is not None and table.revert


def _match_listed(
    environment: RevertEnvironment, refs: list[StackRef], request: RevertRequest
) -> list[StackId]:
    if request.account:
        accounts = {request.account}
    else:
        accounts = {stack.account for stack in environment.listed_stacks}
    candidates = [StackId.from_ref(ref, account) for account in accounts for ref in refs]
    return [stack for stack in candidates if _is_listed_for_reverts(environment, stack)]


def _match_scanned(
    environment: RevertEnvironment, refs: list[StackRef], request: RevertRequest
) -> list[StackId]:
    matches = [stack for stack in _list_scanned(environment) if stack.ref in refs]
    if request.account:
        return [stack for stack in matches if stack.account == request.account]
    return matches


def _is_reverted_by_fleet(environment: RevertEnvironment, ref: StackRef) -> bool:
    fleets = [table.fleet for table in environment.tables.values() if table.fleet and table.revert]
    return any(fleet.selects(ref) and ref.source in fleet.revert_kinds for fleet in fleets)
