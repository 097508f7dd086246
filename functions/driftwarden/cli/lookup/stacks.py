"""Finds the stacks that a command line names, in both sources and in the selected regions."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, TypeAlias

from driftwarden.aws.regions import list_enabled_regions
from driftwarden.cli.lookup.sources import switch_source
from driftwarden.cli.session import CommandSession
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.construct_paths import contains_construct, find_selector, is_construct_path
from driftwarden.core.errors import StateBucketNotFound, StateError, StateNotFound, UsageError
from driftwarden.core.finding_ids import find_stack, is_finding_id
from driftwarden.core.formatting.names import format_count, format_stack_name, join_names
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.model import SourceKind, StackId, StackRef
from driftwarden.core.stack_query import ALL_REGIONS, StackQuery, format_choices, is_pattern
from driftwarden.scan.sources import open_source
from driftwarden.state.selection import search_stacks
from driftwarden.state.source import StackSource

_MAX_LISTED: Final = 20
SOURCE_NAMES: Final = {SourceKind.CDKD: "cdkd", SourceKind.CLOUDFORMATION: "CloudFormation"}

_Query: TypeAlias = Callable[[StackSource, str | None], Sequence[StackRef]]
"""Returns the matching stacks of a source in one region, or in all if it is None."""


class StackSearch:
    """The stacks of one command. `--source` limits it to one source, and a named state bucket to cdkd.

    Args:
        session: The command's session, with the `connection_options`, and `regions` for `--stack-region`.
        targets: The command's stack and resource arguments. A finding id or a construct path identifies its
            own source, so a named state bucket does not limit the search for one.

    Attributes:
        failures: Why a source could not be searched, by (source, region). The region may be empty.
        other_regions: Where the deployment's records located stacks that the default region lacks.
    """

    def __init__(self, session: CommandSession, targets: Sequence[str] = ()) -> None:
        self._session = session
        self._options = options = session.options
        self._regions: Sequence[str] = options.get("regions", ())
        self._skipped: dict[SourceKind, str] = {}
        self._searched: dict[SourceKind, str] = {}
        self.failures: dict[tuple[SourceKind, str], str] = {}
        self.other_regions: list[str] = []
        if source := options["source"]:
            self._skipped = {kind: f"--source is {source}" for kind in SourceKind if kind != source}
        elif options["state_bucket"] and not any(map(identifies_stack, targets)):
            self._skipped = {
                SourceKind.CLOUDFORMATION: "a state bucket is named; use --source cloudformation"
            }
        if options["control_bucket"] and self.is_limited_to_cdkd:
            raise UsageError("--control-bucket requires --source cloudformation.")
        self._stores = {
            SourceKind.CDKD: session.store,
            SourceKind.CLOUDFORMATION: open_source(SourceKind.CLOUDFORMATION, session.clients),
        }

    @property
    def is_limited_to_cdkd(self) -> bool:
        """Whether the options exclude CloudFormation."""
        return SourceKind.CLOUDFORMATION in self._skipped

    def get_store(self, kind: SourceKind) -> StackSource:
        """Return a source for lookups. It may lack the acceptances and ignore rules."""
        return self._stores[kind]

    def open_session(self, kind: SourceKind) -> CommandSession:
        """Return the session that loads the stacks of one source."""
        return self._session if kind is SourceKind.CDKD else switch_source(self._session, kind)

    def select(
        self, names: Sequence[str], *, all_stacks: bool = False, nested: bool = True
    ) -> list[StackRef]:
        """Return the stacks that these `StackQuery` arguments name. Without any, the only root stack.

        With `all_stacks`, the result is empty if no source could be read. Check `failures`.

        Raises:
            StateNotFound: A name matches no stack, or there are no stacks.
            UsageError: The arguments conflict or are ambiguous.
        """
        if names and all_stacks:
            raise UsageError("Stack names and --all are mutually exclusive.")
        if names:
            refs = [ref for name in names for ref in self._select_by_name(name, nested=nested)]
            has_pattern = any(is_pattern(StackQuery.parse(name, {}).name) for name in names)
            if not (has_pattern or any(ref.source is SourceKind.CLOUDFORMATION for ref in refs)):
                self._downgrade_failures(SourceKind.CLOUDFORMATION)
            return list(dict.fromkeys(refs))
        refs = self._search(_list_stacks)
        if not refs and not (all_stacks and self.failures):
            raise self._build_not_found_error("No stack was found.")
        return refs if all_stacks else self._select_by_name(_get_only_name(refs), nested=nested)

    def select_one(self, name: str) -> StackRef:
        """Return the one stack that a name selects. Raises like `select`."""
        refs = self.select([name], nested=False)
        if len(refs) > 1:
            raise UsageError(f"{name} matches {len(refs)} stacks. Specify one of them.")
        for kind in SourceKind:
            self._downgrade_failures(kind)
        return refs[0]

    def require_one_source(self, refs: Sequence[StackRef], purpose: str) -> SourceKind:
        """Return the source of the stacks, for an operation that must not guess it.

        Args:
            refs: The selected stacks.
            purpose: The command or flag, for the error message.

        Raises:
            StateError: A source could not be read.
            UsageError: The stacks belong to both sources.
        """
        advice = "Select one with --source cdkd or --source cloudformation."
        if self.failures:
            hint = "" if self._skipped else f" {purpose} needs every source to be readable. {advice}"
            raise StateError(" ".join(self.failures.values()) + hint)
        if len({ref.source for ref in refs}) > 1:
            raise UsageError(f"{purpose} applies to one source, but both have selected stacks. {advice}")
        searched = (kind for kind in SourceKind if kind not in self._skipped)
        return refs[0].source if refs else next(searched)

    def find_owner(self, targets: Sequence[str], names: Sequence[str] = ()) -> StackRef:
        """Return the stack of some finding ids or resource construct paths.

        Args:
            targets: At least one id or path. Ids are searched in every region unless regions are selected.
            names: Search only these stacks.

        Raises:
            StateNotFound: There is no such stack.
            UsageError: Several stacks match.
        """
        refs = self.select(names) if names else self._search(_list_stacks)
        if ids := list(filter(is_finding_id, targets)):
            account = self._session.clients.account_id
            if stack := find_stack(ids, (StackId.from_ref(ref, account) for ref in refs)):
                return stack.ref
            if not names and not self._regions:
                self._regions = (ALL_REGIONS,)
                return self.find_owner(ids)
            raise self._build_not_found_error(StackQuery(ids[0]).describe_unknown(()))
        path, stores = targets[0], self._stores
        refs = list(
            search_stacks(refs, path, lambda r: find_selector(path, stores[r.source].get_construct_paths(r)))
        )
        if len(refs) > 1:
            raise UsageError(f"{path} is in several stacks. Name one of: {format_choices(_identify(refs))}")
        if not refs:
            raise self._build_not_found_error(f"No stack has a resource with the construct path {path}.")
        return refs[0]

    def print_coverage(self, refs: Sequence[StackRef]) -> None:
        """Print to stderr how many stacks each source contributed, and where it was searched."""
        parts = []
        for kind, name in SOURCE_NAMES.items():
            if kind in self._skipped:
                parts += [f"{name}: not searched ({why})"] if (why := self._explain_skip(kind)) else []
                continue
            count = sum(ref.source is kind for ref in refs)
            problem = "; NOT fully readable" if any(kind is source for source, _ in self.failures) else ""
            place = self._searched.get(kind, "state bucket")
            if kind is SourceKind.CLOUDFORMATION:
                place = ", ".join([place, *self.other_regions])
            parts.append(f"{name}: {format_count(count, 'stack')} ({place}{problem})")
        self._session.out.print_note(f"Covered {', '.join(parts)}")

    def _explain_skip(self, kind: SourceKind) -> str:
        """Return why a source was not searched. Only `--verbose` names cdkd, which most users do not have."""
        return self._skipped.get(kind, "") if kind is not SourceKind.CDKD or self._options["verbose"] else ""

    def _select_by_name(self, text: str, *, nested: bool) -> list[StackRef]:
        query = StackQuery.parse(text, self._options)
        if query.account and query.account != self._session.clients.account_id:
            raise UsageError(f"{text} is in another account. Add --role-arn with a role there.")
        name, query = query.name, replace(query, account="")
        if is_finding_id(text):
            return [self.find_owner([text])]

        def select(store: StackSource, region: str | None) -> Sequence[StackRef]:
            return store.select(name, region, nested=nested)

        if is_construct_path(name):
            refs = self._search(partial(_select_by_path, name, nested))
        else:
            refs = self._search(select) or self._search_recorded_regions(name, select)
        if not refs:
            hint = " To select a resource, use --only." if is_construct_path(name) else ""
            raise self._build_not_found_error(query.describe_unknown(self._list_known()) + hint)
        # A name selects its stack in each region that the user or the deployment's records name.
        has_regions = self._regions or self.other_regions
        if len({ref.source for ref in refs}) > 1 or not has_regions:
            query.select(_identify(refs))
        return refs

    def _list_known(self) -> list[StackId]:
        """Return the stacks to suggest. A source that cannot be listed is not a failure of the search."""
        failures = dict(self.failures)
        refs = self._search(lambda s, region: s.select("*", None if s.kind is SourceKind.CDKD else region))
        self.failures = failures
        return _identify(refs)

    def _search_recorded_regions(self, name: str, query: _Query) -> list[StackRef]:
        """Run a query in the other regions in which the deployment has scanned a stack of this name."""
        if self._regions or self.is_limited_to_cdkd or is_pattern(name) or "deployment" not in self._options:
            return []
        from driftwarden.cli.lookup.scanner_data import list_recorded_regions

        regions = list_recorded_regions(self._session, name)
        refs = [ref for region in regions for ref in query(self._stores[SourceKind.CLOUDFORMATION], region)]
        self.other_regions = sorted({*self.other_regions, *(ref.region for ref in refs)})
        return refs

    def _search(self, query: _Query) -> list[StackRef]:
        """Run a query in each source and region. Errors are recorded in `failures`."""

        def run(kind: SourceKind, region: str | None) -> Sequence[StackRef] | StateError:
            try:
                return query(self._stores[kind], region)
            except StateError as error:
                return error

        places = [(kind, region) for kind in SourceKind for region in self._list_regions(kind)]
        results = map_concurrently(lambda place: run(*place), places)
        refs: dict[StackRef, None] = {}
        for (kind, region), result in zip(places, results, strict=True):
            if isinstance(result, StateError):
                self.failures[kind, region or ""] = str(result)
            else:
                refs |= dict.fromkeys(result)
        if gaps := self._stores[SourceKind.CLOUDFORMATION].warnings:
            self.failures[SourceKind.CLOUDFORMATION, ""] = " ".join(dict.fromkeys(gaps))
        return list(refs)

    def _list_regions(self, kind: SourceKind) -> Sequence[str | None]:
        """Return the regions to search in a source, or nothing if it is skipped or unreadable."""
        clients, store = self._session.clients, self._stores[kind]
        if kind in self._skipped:
            return ()
        is_all = ALL_REGIONS in self._regions
        if kind is SourceKind.CLOUDFORMATION:
            regions = set(list_enabled_regions(clients) if is_all else self._regions or [clients.region])
            self._searched[kind] = ", ".join(sorted(regions))
            return sorted(regions)
        try:
            for warning in () if kind in self._searched else store.warnings:
                self._session.out.warn(warning)
            limit = "" if is_all else "".join(f", {name}" for name in self._regions)
            self._searched[kind] = f"state bucket {store.control.bucket.name}{limit}"
            regions = {ref.region for ref in store.list_stacks()} if is_all else set(self._regions)
        except StateBucketNotFound as error:
            if self._options["state_bucket"]:
                self.failures[kind, ""] = str(error)
            elif self._options["source"]:
                raise
            else:
                self._skipped[kind] = "the account has no state bucket"
        except StateError as error:
            self.failures[kind, ""] = str(error)
        else:
            return [*sorted(regions)] or [None]
        return ()

    def _downgrade_failures(self, kind: SourceKind) -> None:
        """Only warn about an unreadable source, because the named stacks were found without it."""
        for place in [place for place in self.failures if place[0] is kind]:
            self._session.out.warn(f"{SOURCE_NAMES[kind]} was not fully searched. {self.failures.pop(place)}")

    def _build_not_found_error(self, problem: str) -> StateNotFound:
        places = " and ".join(f"{SOURCE_NAMES[kind]} ({place})" for kind, place in self._searched.items())
        messages = [*self.failures.values(), problem, *([f"Searched {places}."] if places else [])]
        if not (self._regions or self.is_limited_to_cdkd) and "regions" in self._options:
            messages.append(f"To search every region, add --stack-region {ALL_REGIONS}.")
        messages += (
            f"{name} was not searched: {why}."
            for kind, name in SOURCE_NAMES.items()
            if (why := self._explain_skip(kind))
        )
        return StateNotFound(" ".join(messages))


def identifies_stack(target: str) -> bool:
    """Return whether an argument is a finding id or a construct path, which need no stack name."""
    name = StackQuery.parse(target, {}).name
    return is_finding_id(name) or is_construct_path(name)


def _identify(refs: Sequence[StackRef]) -> list[StackId]:
    return [StackId.from_ref(ref, "") for ref in refs]


def _get_only_name(stacks: Sequence[StackRef]) -> str:
    """Return the name of the only root stack, apart from managed ones. Raises UsageError for several."""
    known = {ref for ref in stacks if not find_managing_tool(ref)} or set(stacks)
    roots = sorted(r for r in known if known.isdisjoint(replace(r, name=name) for name in r.lineage[1:]))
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
    return [ref for root in roots for ref in (root, *(store.list_nested(root) if nested else ()))]
