"""Compares the stacks that a run has listed with the fleet's previous inventory.

A missing stack counts as destroyed only if its region could be listed. For example, the stacks of an account
stay in the inventory while its reader role cannot be assumed.

The inventory's stacks are its members. A source is one account's CloudFormation, or one cdkd state bucket.

The result also describes the accounts, state buckets, regions and stacks that discovery could not use.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from driftwarden.core.arns import parse_arn
from driftwarden.core.grouping import group_by
from driftwarden.core.stacks import StackId, StackRef
from driftwarden.fleet.discovery.inventory import (
    DiscoveryFailure,
    FleetMember,
    MemberAccounts,
    StackInventory,
)
from driftwarden.fleet.discovery.listing import WHOLE_SOURCE, StackListing, is_valid_ref
from driftwarden.fleet.discovery.sources import StateSource
from driftwarden.reports.document import Notice


@dataclass(frozen=True, slots=True, kw_only=True)
class InventoryChanges:
    """A new inventory and its differences from the previous one.

    `discovered` lists the stacks to scan. `destroyed` lists the removed stacks that the configuration still
    selects; one last scan closes their findings. `unselected` lists the other removed stacks.
    """

    inventory: StackInventory
    discovered: tuple[FleetMember, ...]
    new: tuple[StackId, ...]
    unselected: tuple[StackId, ...]
    destroyed: tuple[FleetMember, ...] = ()
    notices: Sequence[Notice] = ()


def refresh_inventory(
    listings: Mapping[StateSource, StackListing],
    previous: StackInventory,
    accounts: MemberAccounts,
    now: datetime,
    *,
    has_new_selection: bool = False,
) -> InventoryChanges:
    """Compare the listed stacks with the previous inventory.

    Args:
        listings: The stacks of each state source, with redacted problems. Each source has a role ARN.
        previous: Inventory of the previous run. Its stacks are retained where there is a problem.
        accounts: The organization's accounts.
        now: When the run started.
        has_new_selection: The fleet's `source`, `include` or `regions` differ from those of the previous run.
            A stack that is listed for the first time may then be old.
    """
    builder = _MemberBuilder(previous, now, has_new_selection=has_new_selection)
    members, stack_failures = _collect_members(listings, builder)
    failures = [*accounts.failures, *_list_unreadable_places(listings, previous, accounts), *stack_failures]

    # The start of an outage later dates the stacks that appear, but a new selection can add older ones.
    outage_start = None if has_new_selection else now
    retained, destroyed = _split_missing_members(listings, previous, members, outage_start)

    current = set(members)
    current.update(member.stack_id for member in (*retained, *destroyed))
    inventory = StackInventory(
        fleet=previous.fleet,
        accounts=accounts,
        members=[*members.values(), *retained],
        gaps=failures,
        listed_accounts=_list_readable_accounts(listings),
    )
    return InventoryChanges(
        inventory=inventory,
        discovered=tuple(members.values()),
        new=tuple(sorted(members.keys() - builder.known.keys())),
        unselected=tuple(sorted({member.stack_id for member in previous.members} - current)),
        destroyed=tuple(destroyed),
    )


class _MemberBuilder:
    """Builds the member for a listed stack, with the times that earlier runs recorded."""

    def __init__(self, previous: StackInventory, now: datetime, *, has_new_selection: bool) -> None:
        self.known = {member.stack_id: member for member in (*previous.excluded, *previous.members)}
        self._now = now
        self._has_new_selection = has_new_selection
        self._readable_accounts = set(previous.listed_accounts)
        self._failed_places = {failure.location for failure in previous.gaps}
        self._outage_starts: dict[object, datetime | None] = {}
        for member in previous.members:
            if member.is_unlisted:
                self._outage_starts[member.source_key, member.region] = member.unlisted_since

    def build(self, source: StateSource, ref: StackRef, listing: StackListing) -> FleetMember:
        if previous := self.known.get(StackId.from_ref(ref, source.account)):
            due_since = previous.due_since
            appeared_at = previous.appeared_at
        else:
            due_since = None
            appeared_at = self._estimate_creation_time(source, ref.region)
        return FleetMember(
            account=source.account,
            region=ref.region,
            stack=ref.name,
            source=ref.source,
            role_arn=source.role_arn or "",
            state_bucket=source.state_bucket,
            state_prefix=source.state_prefix,
            owner=source.get_owner(ref.name),
            revision=listing.revisions.get(ref.region, {}).get(ref.name, ""),
            due_since=due_since,
            appeared_at=appeared_at,
        )

    def _estimate_creation_time(self, source: StateSource, region: str) -> datetime | None:
        """Return when a new stack appeared. That is unknown if it may be older than the watch of its region.

        If the previous run listed the region, the stack appeared about now. After an outage, it can have
        appeared at any time since the outage began, so that time is used.
        """
        if self._has_new_selection:
            return None
        if (
            source.account in self._readable_accounts
            and _describe_region(source, region) not in self._failed_places
        ):
            return self._now
        return self._outage_starts.get((source.key, region))


def _collect_members(
    listings: Mapping[StateSource, StackListing], builder: _MemberBuilder
) -> tuple[dict[StackId, FleetMember], list[DiscoveryFailure]]:
    """Return the listed stacks that can be scanned, and a failure for each of the others."""
    members: dict[StackId, FleetMember] = {}
    failures = []
    for source, listing in listings.items():
        if listing.invalid:
            failures.append(
                DiscoveryFailure(
                    location=f"{source}, invalid names", reason=listing.invalid, account=source.account
                )
            )
        for ref in filter(source.includes, listing.refs):
            member = builder.build(source, ref, listing)
            if not ref.region:
                failures.append(_build_missing_region_failure(source, ref))
            elif member.stack_id in members:
                failures.append(_build_duplicate_failure(members[member.stack_id], member))
            else:
                members[member.stack_id] = member
    return members, failures


def _split_missing_members(
    listings: Mapping[StateSource, StackListing],
    previous: StackInventory,
    listed: Mapping[StackId, FleetMember],
    outage_start: datetime | None,
) -> tuple[list[FleetMember], list[FleetMember]]:
    """Return the known stacks that could not be listed, and those that were destroyed.

    A stack that the configuration no longer selects is in neither list. One that an earlier run found
    destroyed stays in the second list while its last scan is due.
    """
    sources = {source.key: source for source in listings}

    def is_missing(member: FleetMember) -> bool:
        return member.stack_id not in listed and member.source_key in sources

    retained = []
    destroyed = list(filter(is_missing, previous.destroyed))
    for member in filter(is_missing, previous.members):
        source = sources[member.source_key]
        listing = listings[source]
        if listing.has_failed or member.region in listing.problems:
            retained.append(_mark_unlisted(member, outage_start))
        elif source.includes(member.stack_id.ref) and is_valid_ref(member.stack_id.ref):
            destroyed.append(member.model_copy(update={"due_since": None}))
    return retained, destroyed


def _mark_unlisted(member: FleetMember, outage_start: datetime | None) -> FleetMember:
    since = member.unlisted_since if member.is_unlisted else outage_start
    return member.model_copy(update={"is_unlisted": True, "unlisted_since": since})


def _list_readable_accounts(listings: Mapping[StateSource, StackListing]) -> list[str]:
    roles = {source.role_arn for source in listings}
    roles -= {source.role_arn for source, listing in listings.items() if listing.has_failed}
    return sorted(parse_arn(role).account for role in roles if role)


def _list_unreadable_places(
    listings: Mapping[StateSource, StackListing], previous: StackInventory, accounts: MemberAccounts
) -> list[DiscoveryFailure]:
    """Return one failure per unreadable source or region. A role that fails for both sources counts once."""
    failures: dict[tuple[str | None, str, str], DiscoveryFailure] = {}
    by_source: Mapping[Any, list[FleetMember]] = group_by(previous.members, lambda member: member.source_key)
    for source, listing in listings.items():
        members = by_source.get(source.key, ())
        for region, reason in listing.problems.items():
            stacks = sum(region in (WHOLE_SOURCE, member.region) for member in members)
            key = (source.role_arn, region, reason)
            if key in failures:
                stacks += failures[key].stacks
            failure = _build_listing_failure(source, listing, region, accounts)
            failures[key] = failure.model_copy(update={"stacks": stacks})
    return [*failures.values(), *_retain_regional_failures(listings, previous)]


def _retain_regional_failures(
    listings: Mapping[StateSource, StackListing], previous: StackInventory
) -> Iterator[DiscoveryFailure]:
    """Keep the denied regions of an unreadable source, so that they do not alert again when it recovers."""
    unreadable = {str(source) for source, listing in listings.items() if listing.has_failed}
    for failure in previous.gaps:
        if failure.region_of in unreadable:
            yield failure


def _build_listing_failure(
    source: StateSource, listing: StackListing, region: str, accounts: MemberAccounts
) -> DiscoveryFailure:
    """Return the failure for the problem that a listing has under a region or `WHOLE_SOURCE`."""
    failure = DiscoveryFailure(
        location=str(source),
        reason=listing.problems[region],
        account=source.account,
        is_denied=region in listing.denied,
    )
    if region != WHOLE_SOURCE:
        update = {
            "location": _describe_region(source, region),
            "region": region,
            "region_of": str(source),
            "is_blocked": region in listing.blocked_regions,
        }
        return failure.model_copy(update=update)
    if source.role_arn in accounts.added_at:
        return failure.model_copy(update={"location": f"{source} (new account)", "is_new_account": True})
    return failure


def _describe_region(source: StateSource, region: str) -> str:
    """Return the `DiscoveryFailure.location` of one region."""
    return f"{source}, region {region}"


def _build_missing_region_failure(source: StateSource, ref: StackRef) -> DiscoveryFailure:
    """Return the failure for a cdkd stack whose legacy state names no region."""
    return DiscoveryFailure(
        location=f"{source}, stack {ref.name}",
        reason="Its state file has no region. Deploy a change to migrate it.",
        account=source.account,
    )


def _build_duplicate_failure(first: FleetMember, second: FleetMember) -> DiscoveryFailure:
    """Return the failure for a cdkd stack that has state in two locations."""
    locations = (
        f"{member.state_bucket or 'the default bucket'}/{member.state_prefix}" for member in (first, second)
    )
    return DiscoveryFailure(
        location=f"stack {second.stack} in {second.region} of account {second.account}",
        reason=f"The stack has cdkd state in both {' and '.join(locations)}. Only the first state file is "
        "compared. Delete the state file that cdkd no longer uses.",
        account=second.account,
    )
