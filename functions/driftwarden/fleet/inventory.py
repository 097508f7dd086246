"""Discovery of a fleet's stacks, and comparison with the previous run."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import Final, Literal, Self, TypeAlias

from pydantic import Field

from driftwarden.core.errors import DriftwardenError
from driftwarden.core.model import SourceKind, StackId, StackRef
from driftwarden.core.versioned import ExtensibleModel, VersionedModel
from driftwarden.fleet.listing import StackListing
from driftwarden.fleet.sources import StateSource

_MAX_WORKERS: Final = 16

StackLister: TypeAlias = Callable[[StateSource], StackListing]
"""Lists the stacks in a state source, or raises DriftwardenError."""


class FleetMember(ExtensibleModel):
    """A stack in a fleet and the location of its state.

    Attributes:
        revision: Changes with every deployment; empty if unknown.
        event_problem: Why its change events may not arrive, or "". None if the fleet does not use them.
    """

    key_fields = ("account", "region", "stack", "source")

    account: str
    region: str
    stack: str
    source: SourceKind = SourceKind.CDKD
    role_arn: str
    state_bucket: str | None = None
    state_prefix: str
    owner: str = ""
    revision: str = ""
    event_problem: str | None = None

    @property
    def has_events(self) -> bool:
        """Whether an edit of the stack starts a scan."""
        return self.event_problem == ""

    @property
    def stack_id(self) -> StackId:
        """The stack's account, region and name."""
        return StackId(account=self.account, region=self.region, name=self.stack, source=self.source)

    @property
    def source_key(self) -> tuple[SourceKind, str, str | None, str]:
        """The kind, role, bucket and prefix that identify the stack's state source."""
        return self.source, self.role_arn, self.state_bucket, self.state_prefix


class DiscoveryFailure(ExtensibleModel):
    """An account, bucket or state file that discovery could not use, and the reason."""

    key_fields = ("source",)

    source: str
    reason: str


class StackInventory(VersionedModel):
    """The stacks of a fleet. Known stacks are retained while their source is unreadable.

    Attributes:
        pending_removals: Removed stacks whose alert is still due.
        pending_gaps: The `source` of each gap whose alert is still due.
    """

    schema_version: Literal[1] = 1
    fleet: str
    members: list[FleetMember] = Field(default=[])
    gaps: list[DiscoveryFailure] = Field(default=[])
    pending_removals: list[FleetMember] = Field(default=[])
    pending_gaps: list[str] = Field(default=[])

    def mark_alerted(self) -> Self:
        """Return a copy in which no alert is due."""
        return self.model_copy(update={"pending_removals": [], "pending_gaps": []})


@dataclass(frozen=True, slots=True, kw_only=True)
class _SourceListing:
    """The stacks in one state source. `was_read` is false if listing failed, even in part."""

    members: tuple[FleetMember, ...] = ()
    failures: tuple[DiscoveryFailure, ...] = ()
    was_read: bool = True


@dataclass(frozen=True, slots=True, kw_only=True)
class InventoryChanges:
    """A new inventory and its differences from the previous one.

    `discovered` lists the stacks to scan. `destroyed` lists the removed stacks that the configuration still
    selects; one last scan closes their findings.
    """

    inventory: StackInventory
    discovered: tuple[FleetMember, ...]
    new: tuple[StackId, ...]
    removed: tuple[StackId, ...]
    new_failures: tuple[DiscoveryFailure, ...]
    destroyed: tuple[FleetMember, ...] = ()

    @property
    def needs_notification(self) -> bool:
        """Whether stacks were removed or new failures occurred. New stacks need no notification."""
        return bool(self.removed or self.new_failures)


def refresh_inventory(
    fleet: str,
    sources: Sequence[StateSource],
    list_stacks: StackLister,
    previous: StackInventory,
    *,
    redact: Callable[[str], str] = str,
) -> InventoryChanges:
    """List all state sources concurrently and compare the result with the previous inventory.

    Args:
        fleet: Name of the fleet.
        sources: State sources, each with a role ARN.
        list_stacks: Lists one source. If it fails, that source's previous stacks are retained.
        previous: Inventory of the previous run.
        redact: Applied to error messages.
    """
    with ThreadPoolExecutor(_MAX_WORKERS) as pool:
        listings = list(pool.map(partial(_list_source, list_stacks, redact), sources))
    members: dict[StackId, FleetMember] = {}
    failures = [failure for listing in listings for failure in listing.failures]
    for member in chain.from_iterable(listing.members for listing in listings):
        first = members.setdefault(member.stack_id, member)
        if first is not member:
            failures.append(_build_duplicate_failure(first, member))
    unreadable = {
        _get_source_key(source)
        for source, listing in zip(sources, listings, strict=True)
        if not listing.was_read
    }
    retained = [
        member
        for member in previous.members
        if member.source_key in unreadable and member.stack_id not in members
    ]
    current = {*members, *(member.stack_id for member in retained)}
    known = {member.stack_id: member for member in (*previous.pending_removals, *previous.members)}
    removed = sorted(known.keys() - current)
    already_reported = {failure.source for failure in previous.gaps} - set(previous.pending_gaps)
    new_failures = [failure for failure in failures if failure.source not in already_reported]
    inventory = StackInventory(
        fleet=fleet,
        members=[*members.values(), *retained],
        gaps=failures,
        pending_removals=[known[stack] for stack in removed],
        pending_gaps=[failure.source for failure in new_failures],
    )
    destroyed = (
        member
        for member in previous.members
        if member.stack_id not in current
        and any(
            _get_source_key(source) == member.source_key and source.includes(member.stack_id.ref)
            for source in sources
        )
    )
    return InventoryChanges(
        inventory=inventory.keep_unknown_fields(previous),
        discovered=tuple(members.values()),
        new=tuple(sorted(members.keys() - known.keys())),
        removed=tuple(removed),
        destroyed=tuple(destroyed),
        new_failures=tuple(new_failures),
    )


def group_by_region(members: Iterable[FleetMember]) -> dict[tuple[str, str], list[FleetMember]]:
    """Group stacks by the (account, region) whose API quotas they share.

    The largest group comes first, because it takes longest to scan.
    """
    groups: dict[tuple[str, str], list[FleetMember]] = {}
    for member in members:
        groups.setdefault((member.account, member.region), []).append(member)
    return dict(sorted(groups.items(), key=lambda group: -len(group[1])))


def _list_source(
    list_stacks: StackLister, redact: Callable[[str], str], source: StateSource
) -> _SourceListing:
    try:
        listing = list_stacks(source)
    except DriftwardenError as error:
        listing = StackListing((), [str(error)])
    refs = [ref for ref in listing.refs if source.includes(ref)]
    return _SourceListing(
        members=tuple(_build_member(source, ref, listing) for ref in refs if ref.region),
        failures=(
            *(DiscoveryFailure(source=str(source), reason=redact(error)) for error in listing.errors),
            *(_build_missing_region_failure(source, ref) for ref in refs if not ref.region),
        ),
        was_read=not listing.errors,
    )


def _get_source_key(source: StateSource) -> tuple[SourceKind, str | None, str | None, str]:
    return source.kind, source.role_arn, source.state_bucket, source.state_prefix


def _build_member(source: StateSource, ref: StackRef, listing: StackListing) -> FleetMember:
    role = source.role_arn or ""
    return FleetMember(
        account=role.split(":")[4],
        region=ref.region,
        stack=ref.name,
        source=ref.source,
        role_arn=role,
        state_bucket=source.state_bucket,
        state_prefix=source.state_prefix,
        owner=source.get_owner(ref.name),
        revision=listing.revisions.get(ref.region, {}).get(ref.name, ""),
        event_problem=listing.event_problems.get(ref.region),
    )


def _build_missing_region_failure(source: StateSource, ref: StackRef) -> DiscoveryFailure:
    return DiscoveryFailure(
        source=f"{source}, stack {ref.name}",
        reason="Its state file has no region. Deploy a change to migrate it.",
    )


def _build_duplicate_failure(first: FleetMember, second: FleetMember) -> DiscoveryFailure:
    locations = (
        f"{member.state_bucket or 'the default bucket'}/{member.state_prefix}" for member in (first, second)
    )
    return DiscoveryFailure(
        source=f"stack {second.stack} in {second.region} of account {second.account}",
        reason=f"It is recorded in {' and '.join(locations)}. Only the first is compared; exclude the other.",
    )
