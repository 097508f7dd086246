"""Lists the stacks in all state sources of a fleet file, for `drift --fleet`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from functools import partial
from typing import Any, Final

from driftwarden.aws.clients import Clients, build_session_name
from driftwarden.cli.commands.session import CommandSession
from driftwarden.cli.source_selection import locate_control_bucket
from driftwarden.core.errors import DriftwardenError, StateNotFound
from driftwarden.core.formatting.names import format_s3_uri, format_untrusted
from driftwarden.core.model import SourceKind, StackId, StackRef
from driftwarden.fleet.listing import list_source_stacks
from driftwarden.fleet.organization import list_member_roles
from driftwarden.fleet.sources import StateSource, find_unmatched_patterns, read_sources
from driftwarden.scan.read.quotas import RateLimiter
from driftwarden.scan.sources import open_source
from driftwarden.state.selection import suggest_names

_MAX_CONCURRENT_LISTINGS: Final = 16


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceListing:
    """The result of listing one state source.

    Attributes:
        names: Names of all stacks in the source.
        refs: Stacks that match the source's filters, sorted by name.
        error: Why the source could not be listed; empty on success.
        gaps: Why some of its regions or nested stacks could not be listed.
    """

    source: StateSource
    session: CommandSession
    names: frozenset[str] = frozenset()
    refs: tuple[StackRef, ...] = ()
    error: str = ""
    gaps: Sequence[str] = ()

    def get_stack_id(self, ref: StackRef) -> StackId:
        """Return the account-qualified id of a stack in this source."""
        return StackId.from_ref(ref, self.session.clients.account_id)

    @property
    def state_uri(self) -> str:
        """S3 URI of the state prefix."""
        return format_s3_uri(self.session.store.control.bucket.name, self.source.state_prefix)


def list_sources(session: CommandSession, options: Mapping[str, Any]) -> list[SourceListing]:
    """List the sources of the fleet file concurrently, recording failures in the results instead of raising.

    Sources without a profile or role use those from the command line.
    """
    sources = read_sources(options["fleet_file"], partial(list_member_roles, session.clients))
    control_bucket, control_clients = None, None
    if any(source.kind == SourceKind.CLOUDFORMATION for source in sources):
        control_bucket, control_clients = locate_control_bucket(session.clients, options, session.out)

    def list_source(source: StateSource) -> SourceListing:
        clients = Clients(
            region=options["region"],
            profile=source.profile or options["profile"],
            role_arn=source.role_arn or options["role_arn"],
            session_name=build_session_name("scan", source.fleet or "fleet"),
        )
        try:
            store = open_source(
                source.kind,
                clients,
                state_bucket=source.state_bucket,
                state_prefix=source.state_prefix,
                control_bucket=control_bucket,
                control_clients=control_clients,
            )
            found = list_source_stacks(source, clients)
        except DriftwardenError as error:
            return SourceListing(source=source, session=session, error=str(error))
        return SourceListing(
            source=source,
            session=replace(session, store=store, clients=clients, limits=RateLimiter()),
            names=frozenset(ref.name for ref in found.refs),
            refs=tuple(filter(source.includes, found.refs)),
            gaps=found.errors,
        )

    with ThreadPoolExecutor(_MAX_CONCURRENT_LISTINGS) as pool:
        return list(pool.map(list_source, sources))


def find_listing_errors(listings: Sequence[SourceListing]) -> Iterator[str]:
    """Yield a message for each unreadable source, unmatched stack pattern and duplicate stack."""
    for listing in listings:
        if listing.error:
            yield f"{listing.source}: none of its stacks was scanned. {listing.error}"
        yield from (f"{listing.source}: some stacks may not have been scanned. {gap}" for gap in listing.gaps)
    readable = [listing for listing in listings if not listing.error]
    for name in find_unmatched_patterns([(listing.source, listing.refs) for listing in readable]):
        yield _format_unknown_stack(name, listings)
    yield from _find_duplicate_stacks(readable)


def _find_duplicate_stacks(listings: Sequence[SourceListing]) -> Iterator[str]:
    first: dict[StackId, SourceListing] = {}
    for listing in listings:
        for stack in map(listing.get_stack_id, listing.refs):
            other = first.setdefault(stack, listing)
            if stack.source == SourceKind.CDKD and other.state_uri != listing.state_uri:
                yield (
                    f"Stack {format_untrusted(stack.name)} ({stack.region}, account {stack.account}) is "
                    f"recorded in {other.state_uri} and in {listing.state_uri}: only the first is scanned. "
                    "Omit the wrong one with `exclude`."
                )


def select_fleet_stacks(listings: Sequence[SourceListing], names: Sequence[str]) -> list[SourceListing]:
    """Filter listings by the glob patterns in `names` (empty means all) and remove duplicate stacks.

    The first source that contains a stack wins. Sources in the same account share rate limits.

    Raises:
        StateNotFound: A pattern matches no stack.
    """
    seen: set[StackId] = set()
    limits: dict[str, RateLimiter] = {}
    selected = []
    for listing in listings:
        if listing.error:
            continue
        matching = (
            ref for ref in listing.refs if not names or any(fnmatchcase(ref.name, name) for name in names)
        )
        refs = tuple(ref for ref in matching if listing.get_stack_id(ref) not in seen)
        seen.update(map(listing.get_stack_id, refs))
        account_limits = limits.setdefault(listing.session.clients.account_id, listing.session.limits)
        selected.append(replace(listing, refs=refs, session=replace(listing.session, limits=account_limits)))
    for name in names:
        if not any(fnmatchcase(stack.name, name) for stack in seen):
            raise StateNotFound(_format_unknown_stack(name, listings))
    return selected


def _format_unknown_stack(name: str, listings: Sequence[SourceListing]) -> str:
    known = frozenset[str]().union(*(listing.names for listing in listings))
    return (
        f"The fleet has no stack {format_untrusted(name)}. {suggest_names(name, known, 'There is state for')}"
    )
