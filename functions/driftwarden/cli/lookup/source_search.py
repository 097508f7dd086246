"""Runs a query in both sources of stacks, cdkd and CloudFormation, and in each selected region.

It records where it searched, what it skipped and what it could not read. The output names all three, so that
a stack which was never seen does not look clean.

cdkd deploys CDK apps without CloudFormation, and keeps the stacks of all regions in one S3 state bucket.
CloudFormation needs a query in each region.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, TypeAlias

from driftwarden.aws.regions import list_enabled_regions
from driftwarden.cli.session import CommandSession
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import StateBucketNotFound, StateError, StateNotFound, UsageError
from driftwarden.core.formatting.names import format_count
from driftwarden.core.model import SourceKind, StackRef
from driftwarden.core.stack_query import ALL_REGIONS, is_pattern
from driftwarden.scan.sources import open_source
from driftwarden.state.source import StackSource

SOURCE_NAMES: Final = {SourceKind.CDKD: "cdkd", SourceKind.CLOUDFORMATION: "CloudFormation"}
SourceQuery: TypeAlias = Callable[[StackSource, str | None], Sequence[StackRef]]
"""Returns the matching stacks of a source in one region, or in all if it is None."""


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
        failures: Why a source could not be searched, by (source, region).
        other_regions: Where the deployment's records located stacks that the default region lacks.
    """

    def __init__(self, session: CommandSession, *, has_id_or_path: bool) -> None:
        self._session = session
        self._skip_reasons: dict[SourceKind, str] = {}
        self._searched_places: dict[SourceKind, str] = {}
        self.regions: Sequence[str] = session.regions or ()
        self.failures: dict[tuple[SourceKind, str], str] = {}
        self.other_regions: list[str] = []

        options = session.options
        if source := options.source:
            self._skip_reasons = {kind: f"--source is {source}" for kind in SourceKind if kind != source}
        elif options.state_bucket and not has_id_or_path:
            self._skip_reasons = {
                SourceKind.CLOUDFORMATION: "a state bucket is named; use --source cloudformation"
            }
        if options.control_bucket and self.is_limited_to_cdkd:
            raise UsageError("--control-bucket requires --source cloudformation.")
        self.stores = {
            SourceKind.CDKD: session.store,
            SourceKind.CLOUDFORMATION: open_source(SourceKind.CLOUDFORMATION, session.clients),
        }

    @property
    def is_limited_to_cdkd(self) -> bool:
        """Whether the options exclude CloudFormation."""
        return SourceKind.CLOUDFORMATION in self._skip_reasons

    def search(self, query: SourceQuery) -> list[StackRef]:
        """Run a query in each source and region. Errors are recorded in `failures`."""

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
                self.failures[kind, region or _WHOLE_SOURCE] = str(result)
            else:
                refs |= dict.fromkeys(result)
        if gaps := self.stores[SourceKind.CLOUDFORMATION].warnings:
            self.failures[SourceKind.CLOUDFORMATION, _WHOLE_SOURCE] = " ".join(dict.fromkeys(gaps))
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
        self.other_regions = sorted(found_regions.union(self.other_regions))
        return refs

    def list_suggestions(self) -> list[StackRef]:
        """Return the stacks to suggest. A source that cannot be listed is not a failure of the search."""

        def list_stacks(store: StackSource, region: str | None) -> Sequence[StackRef]:
            if store.kind is SourceKind.CDKD:
                return store.select("*", None)
            return store.select("*", region)

        failures = dict(self.failures)
        refs = self.search(list_stacks)
        self.failures = failures
        return refs

    def downgrade_failures(self, kind: SourceKind) -> None:
        """Only warn about an unreadable source, because the named stacks were found without it."""
        for source, region in list(self.failures):
            if source is kind:
                reason = self.failures.pop((source, region))
                self._session.out.warn(f"{SOURCE_NAMES[kind]} was not fully searched. {reason}")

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
            message = " ".join(self.failures.values())
            if not self._skip_reasons:
                message += f" {purpose} needs every source to be readable. {advice}"
            raise StateError(message)
        if len({ref.source for ref in refs}) > 1:
            raise UsageError(f"{purpose} applies to one source, but both have selected stacks. {advice}")
        if refs:
            return refs[0].source
        return next(kind for kind in SourceKind if kind not in self._skip_reasons)

    def print_coverage(self, refs: Sequence[StackRef]) -> None:
        """Print to stderr how many stacks each source contributed, and where it was searched."""
        parts = []
        for kind, name in SOURCE_NAMES.items():
            if kind in self._skip_reasons:
                if why := self._explain_skip(kind):
                    parts.append(f"{name}: not searched ({why})")
                continue
            count = sum(ref.source is kind for ref in refs)
            place = self._searched_places.get(kind, "state bucket")
            if kind is SourceKind.CLOUDFORMATION:
                place = ", ".join([place, *self.other_regions])
            if any(source is kind for source, _ in self.failures):
                place += "; NOT fully readable"
            parts.append(f"{name}: {format_count(count, 'stack')} ({place})")
        self._session.out.print_note(f"Covered {', '.join(parts)}")

    def build_not_found_error(self, problem: str) -> StateNotFound:
        """Return an error that also says where the search did and did not look."""
        messages = [*self.failures.values(), problem]
        if places := [f"{SOURCE_NAMES[kind]} ({place})" for kind, place in self._searched_places.items()]:
            messages.append(f"Searched {' and '.join(places)}.")

        has_regions_option = self._session.regions is not None
        if self._uses_default_region and has_regions_option:
            messages.append(f"To search every region, add --stack-region {ALL_REGIONS}.")
        for kind, name in SOURCE_NAMES.items():
            if why := self._explain_skip(kind):
                messages.append(f"{name} was not searched: {why}.")
        return StateNotFound(" ".join(messages))

    @property
    def _uses_default_region(self) -> bool:
        """Whether CloudFormation is searched, but only in the default region."""
        return not self.regions and not self.is_limited_to_cdkd

    def _explain_skip(self, kind: SourceKind) -> str:
        """Return why a source was not searched. Only `--verbose` names cdkd, which most users do not have."""
        if kind is not SourceKind.CDKD or self._session.options.verbose:
            return self._skip_reasons.get(kind, "")
        return ""

    def _prepare_source(self, kind: SourceKind) -> Sequence[str | None]:
        """Record where a source is searched, and return those regions. A skipped or unreadable one has none.

        What a missing state bucket means depends on the options. If the user named the bucket, it is recorded
        as a failure. Otherwise, it is raised with `--source cdkd`. Without either option, cdkd is skipped.
        """
        if kind in self._skip_reasons:
            return ()
        if kind is SourceKind.CLOUDFORMATION:
            return self._prepare_cloudformation()
        try:
            return self._prepare_cdkd()
        except StateBucketNotFound as error:
            if self._session.options.state_bucket:
                self.failures[kind, _WHOLE_SOURCE] = str(error)
            elif self._session.options.source:
                raise
            else:
                self._skip_reasons[kind] = "the account has no state bucket"
        except StateError as error:
            self.failures[kind, _WHOLE_SOURCE] = str(error)
        return ()

    def _prepare_cloudformation(self) -> list[str]:
        clients = self._session.clients
        if ALL_REGIONS in self.regions:
            regions = set(list_enabled_regions(clients))
        else:
            regions = set(self.regions or [clients.region])
        self._searched_places[SourceKind.CLOUDFORMATION] = ", ".join(sorted(regions))
        return sorted(regions)

    def _prepare_cdkd(self) -> Sequence[str | None]:
        """Return the regions to search in the state bucket. `[None]` searches all with one query."""
        store = self.stores[SourceKind.CDKD]
        if SourceKind.CDKD not in self._searched_places:
            for warning in store.warnings:
                self._session.out.warn(warning)

        bucket = f"state bucket {store.control.bucket.name}"
        if ALL_REGIONS in self.regions:
            self._searched_places[SourceKind.CDKD] = bucket
            regions = {ref.region for ref in store.list_stacks()}
        else:
            self._searched_places[SourceKind.CDKD] = ", ".join([bucket, *self.regions])
            regions = set(self.regions)
        if not regions:
            return [None]
        return sorted(regions)
