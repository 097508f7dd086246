"""Runs a query in both sources of stacks, cdkd and CloudFormation, and in each selected region.

cdkd keeps the stacks of all regions in one S3 state bucket. CloudFormation needs a query in each region.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cached_property
from typing import Final, TypeAlias

from driftwarden.aws.client_config import MAX_CONNECTIONS
from driftwarden.aws.errors import is_aws_unavailable
from driftwarden.aws.regions import list_enabled_regions
from driftwarden.cli.lookup.coverage import SearchCoverage
from driftwarden.cli.session import CommandSession
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import StateBucketNotFound, StateError, StateNotFound, UsageError
from driftwarden.core.stack_query import ALL_REGIONS, is_pattern
from driftwarden.core.stacks import SOURCE_NAMES, SourceKind, StackRef
from driftwarden.scan.sources import open_source
from driftwarden.state.cloudformation.api import StackApi
from driftwarden.state.cloudformation.source import CloudFormationSource
from driftwarden.state.selection import select_stacks
from driftwarden.state.source import StackSource

SourceQuery: TypeAlias = Callable[[StackSource, str | None], Sequence[StackRef]]
"""Returns the matching stacks of a source in one region, or in all if it is None."""

MANY_STACKS: Final = 10
"""From this many on, reading a whole region's list takes less time than a request for each stack."""
_WHOLE_SOURCE: Final = ""
"""Takes the place of the region in a failure that is not limited to one."""


class SourceSearch:
    """The sources and regions of one command.

    `--source` limits the search to one source, and a named state bucket limits it to cdkd.

    Args:
        session: The command's session.
        has_id_or_path: The command names a finding id or a construct path. These identify their own source,
            so a named state bucket does not limit the search.

    Attributes:
        regions: The selected regions. Empty means the default region, and every region for cdkd.
        stores: The sources, for lookups. They may lack the acceptances and ignore rules.
        coverage: What the searches have covered so far.
    """

    def __init__(self, session: CommandSession, *, has_id_or_path: bool) -> None:
        self._session = session
        self.regions: Sequence[str] = session.regions or ()
        self.coverage = SearchCoverage(session, _get_skip_reasons(session, has_id_or_path=has_id_or_path))
        if session.options.control_bucket and self.coverage.is_limited_to_cdkd:
            raise UsageError("--control-bucket requires --source cloudformation.")
        self.stores = {
            SourceKind.CDKD: session.store,
            SourceKind.CLOUDFORMATION: open_source(SourceKind.CLOUDFORMATION, session.clients),
        }
        self._cdkd_stacks: Sequence[StackRef] | None = None

    def prepare_many_names(self) -> None:
        """Read each source's stacks once, for `select_name`. If that fails, it requests each name."""
        if self._prepare_source(SourceKind.CDKD):
            with suppress(StateError):
                self._cdkd_stacks = self.stores[SourceKind.CDKD].list_stacks()
        regions = self._prepare_source(SourceKind.CLOUDFORMATION)
        self.stores[SourceKind.CLOUDFORMATION].pin_stacks(filter(None, regions))

    def select_name(
        self, name: str, store: StackSource, region: str | None, *, nested: bool
    ) -> Sequence[StackRef]:
        """Run `StackSource.select` as a query."""
        if store.kind is SourceKind.CDKD and self._cdkd_stacks is not None:
            return select_stacks(self._cdkd_stacks, name, region, nested=nested)
        return store.select(name, region, nested=nested)

    def search(self, query: SourceQuery) -> list[StackRef]:
        """Run a query in each source and region. Errors are recorded in `coverage`."""

        def run(kind: SourceKind, region: str | None) -> Sequence[StackRef] | StateError:
            try:
                return query(self.stores[kind], region)
            except StateError as error:
                return error

        places = [(kind, region) for kind in SourceKind for region in self._prepare_source(kind)]
        results = map_concurrently(lambda place: run(*place), places)
        refs: dict[StackRef, None] = {}
        for (kind, region), result in zip(places, results, strict=True):
            if isinstance(result, StateError):
                self.coverage.failures[kind, region or _WHOLE_SOURCE] = result
            else:
                refs |= dict.fromkeys(result)
        source = self.stores[SourceKind.CLOUDFORMATION]
        if isinstance(source, CloudFormationSource) and source.warnings:
            failure = StateError(" ".join(dict.fromkeys(source.warnings)))
            failure.__cause__ = source.denial
            self.coverage.failures[SourceKind.CLOUDFORMATION, _WHOLE_SOURCE] = failure
        return list(refs)

    def search_recorded_regions(self, name: str, query: SourceQuery) -> list[StackRef]:
        """Run a query in the other regions in which the deployment has scanned a stack of this name."""
        if not self._uses_default_region or is_pattern(name) or not self._session.uses_deployment:
            return []
        # Imported here, because it is slow to load and most searches succeed without it.
        from driftwarden.cli.lookup.scanner_data import list_recorded_regions

        refs: list[StackRef] = []
        for region in list_recorded_regions(self._session, name):
            refs += query(self.stores[SourceKind.CLOUDFORMATION], region)
        found_regions = {ref.region for ref in refs}
        self.coverage.other_regions = sorted(found_regions.union(self.coverage.other_regions))
        return refs

    def list_suggestions(self) -> list[StackRef]:
        """Return the stacks to suggest. A source that cannot be listed is not a failure of the search."""

        def list_stacks(store: StackSource, region: str | None) -> Sequence[StackRef]:
            if store.kind is SourceKind.CDKD:
                return store.select("*", None)
            return store.select("*", region)

        failures = dict(self.coverage.failures)
        refs = self.search(list_stacks)
        self.coverage.failures = failures
        return refs

    def build_not_found_error(self, problem: str) -> StateNotFound:
        """Return an error that also says where the search did and did not look."""
        messages = [*map(str, self.coverage.failures.values()), problem]
        places = [f"{SOURCE_NAMES[kind]} ({place})" for kind, place in self.coverage.searched_places.items()]
        if places:
            messages.append(f"Searched {' and '.join(places)}.")

        has_regions_option = self._session.regions is not None
        if self._uses_default_region and has_regions_option:
            messages.append(f"To search every region, add --stack-region {ALL_REGIONS}.")
        elif self.regions and ALL_REGIONS not in self.regions:
            # This names `drift`, because `predeploy` takes only one region.
            messages.append(
                f"Check the region. With --stack-region {ALL_REGIONS}, `drift` searches every region."
            )
        for kind, name in SOURCE_NAMES.items():
            if why := self.coverage.explain_skip(kind):
                messages.append(f"{name} was not searched: {why}.")
        error = StateNotFound(" ".join(messages))
        error.__cause__ = self.coverage.find_denial()
        return error

    @property
    def _uses_default_region(self) -> bool:
        """Whether CloudFormation is searched, but only in the default region."""
        return not self.regions and not self.coverage.is_limited_to_cdkd

    def _prepare_source(self, kind: SourceKind) -> Sequence[str | None]:
        """Record where a source is searched, and return those regions. A skipped or unreadable one has none.

        What a missing state bucket means depends on the options. If the user named the bucket, it is recorded
        as a failure. Otherwise, it is raised with `--source cdkd`. Without either option, cdkd is skipped.
        """
        if kind in self.coverage.skip_reasons:
            return ()
        if kind is SourceKind.CLOUDFORMATION:
            return self._prepare_cloudformation()
        try:
            return self._prepare_cdkd()
        except StateBucketNotFound as error:
            if self._session.options.state_bucket:
                self.coverage.failures[kind, _WHOLE_SOURCE] = error
            elif self._session.options.source:
                raise
            else:
                self.coverage.skip_reasons[kind] = "the account has no state bucket"
        except StateError as error:
            self.coverage.failures[kind, _WHOLE_SOURCE] = error
        return ()

    def _prepare_cloudformation(self) -> list[str]:
        if ALL_REGIONS in self.regions:
            outages = self._outages_by_region
        else:
            outages = dict.fromkeys(self.regions or [self._session.clients.region])
        self.coverage.searched_places[SourceKind.CLOUDFORMATION] = ", ".join(sorted(outages))

        reachable = []
        for region in sorted(outages):
            if outage := outages[region]:
                self.coverage.failures[SourceKind.CLOUDFORMATION, region] = outage
            else:
                reachable.append(region)
        return reachable

    @cached_property
    def _outages_by_region(self) -> dict[str, StateError | None]:
        """Each enabled region, with its error if it is down. A query would wait a minute for that region."""
        clients = self._session.clients

        def find_outage(region: str) -> StateError | None:
            try:
                StackApi(clients, region).probe()
            except StateError as error:
                if is_aws_unavailable(error):
                    return error
            return None

        regions = list_enabled_regions(clients)
        return dict(zip(regions, map_concurrently(find_outage, regions, MAX_CONNECTIONS), strict=True))

    def _prepare_cdkd(self) -> Sequence[str | None]:
        """Return the regions to search in the state bucket. `[None]` searches all with one query."""
        store = self.stores[SourceKind.CDKD]
        if SourceKind.CDKD not in self.coverage.searched_places:
            for warning in store.warnings:
                self._session.out.warn(warning)

        bucket = f"state bucket {store.control.bucket.name}"
        if ALL_REGIONS in self.regions:
            self.coverage.searched_places[SourceKind.CDKD] = bucket
            regions = {ref.region for ref in store.list_stacks()}
        else:
            self.coverage.searched_places[SourceKind.CDKD] = ", ".join([bucket, *self.regions])
            regions = set(self.regions)
        if not regions:
            return [None]
        return sorted(regions)


def _get_skip_reasons(session: CommandSession, *, has_id_or_path: bool) -> dict[SourceKind, str]:
    """Return the sources that the options exclude, each with the reason."""
    if source := session.options.source:
        return {kind: f"--source is {source}" for kind in SourceKind if kind != source}
    # The folder in which a command happens to run must not hide CloudFormation's stacks.
    is_bucket_named = session.options.state_bucket and not session.is_bucket_from_file
    if is_bucket_named and not has_id_or_path:
        return {SourceKind.CLOUDFORMATION: "a state bucket is named; use --source cloudformation"}
    return {}
