"""Finds the stacks that a command line names, in both sources and in the selected regions.

A root stack is one that is not nested in another.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from driftwarden.cli.lookup.source_search import MANY_STACKS, SourceSearch
from driftwarden.cli.lookup.sources import switch_source
from driftwarden.cli.session import CommandSession
from driftwarden.core.construct_paths import contains_construct, find_selector, is_construct_path
from driftwarden.core.errors import DriftwardenError, StateError, UsageError
from driftwarden.core.finding_ids import find_stack, is_finding_id, is_id_part, is_stack_of
from driftwarden.core.formatting.names import format_stack_name, join_names
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.stack_query import ALL_REGIONS, StackQuery, format_choices, is_pattern
from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.core.unmanaged import UNMANAGED_ADVICE, UNMANAGED_STACK
from driftwarden.state.selection import search_stacks
from driftwarden.state.source import StackSource

_MAX_LISTED: Final = 20


class StackSearch:
    """Selects stacks by name, pattern, construct path or finding id.

    Args:
        session: The command's session.
        targets: The command's stack and resource arguments.

    Attributes:
        sources: Where the stacks are searched.
        coverage: What was searched, skipped or unreadable so far.
    """

    def __init__(self, session: CommandSession, targets: Sequence[str] = ()) -> None:
        self._session = session
        self.sources = SourceSearch(session, has_id_or_path=any(map(identifies_stack, targets)))
        self.coverage = self.sources.coverage

    def open_session(self, kind: SourceKind) -> CommandSession:
        """Return the session that loads the stacks of one source."""
        if kind is SourceKind.CDKD:
            return self._session
        return switch_source(self._session, kind)

    def select(
        self, names: Sequence[str], *, all_stacks: bool = False, nested: bool = True
    ) -> list[StackRef]:
        """Return the stacks that these `StackQuery` arguments name. Without any, the only root stack.

        With `all_stacks`, the result is empty if no source could be read. Check `coverage.failures`.

        Raises:
            StateNotFound: A name matches no stack, or there are no stacks.
            UsageError: The arguments conflict or are ambiguous.
        """
        if names and all_stacks:
            raise UsageError("Stack names and --all are mutually exclusive.")
        if names:
            return self._select_by_names(names, nested=nested)

        refs = self.list_all()
        if all_stacks and self.coverage.failures:
            return refs
        if not refs:
            raise self.sources.build_not_found_error("No stack was found.")
        if all_stacks:
            return refs
        return self._select_by_name(_get_only_root_name(refs), nested=nested)

    def list_all(self) -> list[StackRef]:
        """Return every stack, including nested ones. Check `coverage.failures`."""
        return self.sources.search(_list_stacks)

    def select_one(self, name: str) -> StackRef:
        """Return the one stack that a name selects. Raises like `select`."""
        refs = self.select([name], nested=False)
        if len(refs) > 1:
            raise UsageError(f"{name} matches {len(refs)} stacks. Specify one of them.")
        for kind in SourceKind:
            self.coverage.downgrade_failures(kind)
        return refs[0]

    def find_owner(self, targets: Sequence[str], names: Sequence[str] = ()) -> StackRef:
        """Return the stack of some finding ids or resource construct paths.

        Args:
            targets: At least one id or path. Ids are searched in every region unless regions are selected.
            names: Search only these stacks.

        Raises:
            StateNotFound: There is no such stack.
            UsageError: Several stacks match.
        """
        self._refuse_unmanaged(targets)
        if names:
            refs = self.select(names)
        else:
            refs = self.list_all()
        ids = [target for target in targets if is_finding_id(target)]
        if not ids:
            return self._find_owner_of_path(targets[0], refs)

        account = self._session.clients.account_id
        if stack := find_stack(ids, (StackId.from_ref(ref, account) for ref in refs)):
            return stack.ref
        if not names and not self.sources.regions:
            # An id does not show its region, so search once more in all of them.
            self.sources.regions = (ALL_REGIONS,)
            return self.find_owner(ids)
        raise self.sources.build_not_found_error(StackQuery(ids[0]).describe_unknown(()))

    def _refuse_unmanaged(self, targets: Sequence[str]) -> None:
        """Raise UsageError for a placeholder stack's finding. Only the deployment's records have it."""
        clients = self._session.clients
        for finding_id in filter(is_finding_id, targets):
            for region in clients.list_known_regions("cloudtrail"):
                if is_stack_of(finding_id, StackId.for_unmanaged(clients.account_id, region)):
                    raise UsageError(f"{UNMANAGED_ADVICE}.")

    def _find_owner_of_path(self, path: str, refs: Sequence[StackRef]) -> StackRef:
        def has_resource(ref: StackRef) -> bool:
            construct_paths = self.sources.stores[ref.source].get_construct_paths(ref)
            return bool(find_selector(path, construct_paths))

        owners = list(search_stacks(refs, path, has_resource))
        if len(owners) > 1:
            choices = format_choices(_to_stack_ids(owners))
            raise UsageError(f"{path} is in several stacks. Name one of: {choices}")
        if not owners:
            raise self.sources.build_not_found_error(
                f"No stack has a resource with the construct path {path}."
            )
        return owners[0]

    def _select_by_names(self, names: Sequence[str], *, nested: bool) -> list[StackRef]:
        if len(names) >= MANY_STACKS:
            self.sources.prepare_many_names()
        refs = []
        for name in names:
            refs += self._select_by_name(name, nested=nested)

        has_pattern = any(is_pattern(StackQuery.parse(name).name) for name in names)
        are_all_cdkd = all(ref.source is SourceKind.CDKD for ref in refs)
        # A cdkd user may have no access to CloudFormation. If each name was found, that is only a warning.
        if are_all_cdkd and not has_pattern:
            self.coverage.downgrade_failures(SourceKind.CLOUDFORMATION)
        return list(dict.fromkeys(refs))

    def _select_by_name(self, text: str, *, nested: bool) -> list[StackRef]:
        """Return the stacks of one argument: a finding id, a construct path, or a name or pattern."""
        query = self._parse_query(text)
        if is_finding_id(text):
            return [self.find_owner([text])]

        if is_construct_path(query.name):
            refs = self.sources.search(partial(_select_by_path, query.name, nested))
        else:
            refs = self._search_name(query.name, nested=nested)
        if not refs and query.name == UNMANAGED_STACK:
            raise UsageError(
                f"{UNMANAGED_ADVICE}. `driftwarden status {UNMANAGED_STACK}` lists the findings."
            )
        if not refs:
            raise self._build_unknown_error(query)
        self._check_unambiguous(query, refs)
        return refs

    def _parse_query(self, text: str) -> StackQuery:
        """Parse a stack argument. Raises UsageError if it names another account."""
        session = self._session
        query = StackQuery.parse(text, regions=session.regions or (), source=session.options.source)
        if query.account and query.account != session.clients.account_id:
            raise UsageError(f"{text} is in another account. Add --role-arn with a role in that account.")
        # The account is checked now, and the ids from `_to_stack_ids` have none to match.
        return replace(query, account="")

    def _search_name(self, name: str, *, nested: bool) -> list[StackRef]:
        """Search the selected regions, or else those in which Driftwarden's scanners have seen the name."""
        select = partial(self.sources.select_name, name, nested=nested)
        return self.sources.search(select) or self.sources.search_recorded_regions(name, select)

    def _build_unknown_error(self, query: StackQuery) -> DriftwardenError:
        known = _to_stack_ids(self.sources.list_suggestions())
        if self.coverage.failures and any(map(query.matches, known)):  # It can be listed, but not read.
            error = StateError(self.coverage.describe_failures())
            error.__cause__ = self.coverage.find_denial()
            return error
        problem = query.describe_unknown(known)
        if is_id_part(query.name):
            return UsageError(problem)
        if is_construct_path(query.name):
            problem += " To select a resource, use --only."
        return self.sources.build_not_found_error(problem)

    def _check_unambiguous(self, query: StackQuery, refs: Sequence[StackRef]) -> None:
        has_several_sources = len({ref.source for ref in refs}) > 1
        # A name selects its stack in each region that the user or the deployment's records name.
        has_named_regions = self.sources.regions or self.coverage.other_regions
        if has_several_sources or not has_named_regions:
            query.select(_to_stack_ids(refs))  # Raises UsageError if the name is ambiguous.


def identifies_stack(target: str) -> bool:
    """Return whether an argument is a finding id or a construct path, which need no stack name."""
    name = StackQuery.parse(target).name
    return is_finding_id(name) or is_construct_path(name)


def _to_stack_ids(refs: Sequence[StackRef]) -> list[StackId]:
    return [StackId.from_ref(ref, "") for ref in refs]


def _get_only_root_name(stacks: Sequence[StackRef]) -> str:
    """Return the name of the only root stack, apart from managed ones. Raises UsageError for several."""
    candidates = {ref for ref in stacks if not find_managing_tool(ref)} or set(stacks)
    roots = []
    for ref in sorted(candidates):
        ancestors = {replace(ref, name=name) for name in ref.lineage[1:]}
        if candidates.isdisjoint(ancestors):
            roots.append(ref)

    if len({ref.name for ref in roots}) > 1:
        listing = join_names(list(map(format_stack_name, roots)), _MAX_LISTED)
        raise UsageError(f"There are several stacks: {listing}. Specify stack names or --all.")
    return roots[0].name


def _list_stacks(store: StackSource, region: str | None) -> Sequence[StackRef]:
    return store.select("*", region)


def _select_by_path(scope: str, nested: bool, store: StackSource, region: str | None) -> Sequence[StackRef]:
    """Select whole stacks only, so that the path of one resource never reverts its neighbours."""

    def is_inside(ref: StackRef) -> bool:
        paths = list(filter(None, store.get_construct_paths(ref).values()))
        return bool(paths) and all(contains_construct(scope, path) for path in paths)

    refs = search_stacks(_list_stacks(store, region), scope, is_inside)
    roots = [ref for ref in refs if not any(map(ref.is_nested_in, refs))]
    selected = []
    for root in roots:
        selected.append(root)
        if nested:
            selected += store.list_nested(root)
    return selected
