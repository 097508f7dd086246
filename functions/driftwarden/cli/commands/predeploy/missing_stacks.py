"""Say what `predeploy` makes of a stack that is not deployed.

A new stack passes, because it has no edits. A mistyped name or a wrong region looks the same, so the result
says where the stack was looked for, and names the stacks that may be meant.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from driftwarden.cli.lookup.scanner_data import list_recorded_regions
from driftwarden.cli.lookup.source_search import SourceSearch
from driftwarden.cli.lookup.sources import switch_source
from driftwarden.cli.session import CommandSession
from driftwarden.core.errors import StateError
from driftwarden.core.formatting.names import find_similar, format_stack_name
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.predeploy.report import StackPrediction
from driftwarden.state.cloudformation.api import StackApi


def describe_missing_stacks(session: CommandSession, missing: Sequence[StackRef]) -> list[StackPrediction]:
    """Return a result for each stack. It has a problem if the stack is probably not new."""
    if not missing:
        return []
    regions = sorted({session.clients.region, *(ref.region for ref in missing)})
    unselected = switch_source(session, SourceKind.CDKD)  # A search starts from cdkd's store.
    search = SourceSearch(replace(unselected, regions=regions), has_id_or_path=False)
    deployed = search.search(lambda store, region: store.select("*", region, nested=False))
    is_complete = not search.coverage.failures
    return [_describe(session, ref, deployed, is_complete=is_complete) for ref in missing]


def _describe(
    session: CommandSession, ref: StackRef, deployed: Sequence[StackRef], *, is_complete: bool
) -> StackPrediction:
    if problem := _find_mistake(session, ref, deployed):
        return StackPrediction(ref=ref, problems=(problem,))

    warnings = [
        f"Account {session.clients.account_id} has no stack {ref.name} in {ref.region}, so it is taken as a "
        "new stack, and nothing was checked."
    ]
    names = find_similar(ref.name, (other.name for other in deployed))
    similar = [other for name in names for other in deployed if other.name == name]
    if session.uses_deployment:
        similar += [replace(ref, region=region) for region in list_recorded_regions(session, ref.name)]
    if choices := dict.fromkeys(format_stack_name(other) for other in similar if other != ref):
        warnings.append(f"If you meant another stack, check its name and region: {', '.join(choices)}.")
    if not is_complete:
        warnings.append("The account's stacks could not all be listed, so one may have a similar name.")
    return StackPrediction(ref=ref, is_new=True, warnings=tuple(warnings))


def _find_mistake(session: CommandSession, ref: StackRef, deployed: Sequence[StackRef]) -> str:
    for other in deployed:
        is_same_name = other.name.casefold() == ref.name.casefold()
        if is_same_name and other.name != ref.name and other.region == ref.region:
            return (
                f"There is no stack {ref.name} in {ref.region}, but there is {other.name}. Stack names are "
                "case-sensitive, so correct the name."
            )
    if ref.source is SourceKind.CDKD:
        with suppress(StateError):
            StackApi(session.clients, ref.region).describe(ref.name)
            return "The stack has no cdkd state, but exists in CloudFormation. Use --source cloudformation."
    return ""
