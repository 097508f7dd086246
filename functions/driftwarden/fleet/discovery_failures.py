"""Describes the accounts, state buckets, regions and stacks that a fleet's discovery could not use."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.core.grouping import group_by
from driftwarden.core.model import StackRef
from driftwarden.fleet.inventory import (
    NEW_ACCOUNT_SUFFIX,
    REGION_SEPARATOR,
    DiscoveryFailure,
    FleetMember,
    MemberAccounts,
    StackInventory,
)
from driftwarden.fleet.listing import WHOLE_SOURCE, StackListing
from driftwarden.fleet.sources import StateSource


def list_unreadable_places(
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
            name = _describe_place(source, region, accounts)
            failures[key] = DiscoveryFailure(source=name, reason=reason, stacks=stacks)
    return [*failures.values(), *_retain_regional_failures(listings, previous)]


def _retain_regional_failures(
    listings: Mapping[StateSource, StackListing], previous: StackInventory
) -> Iterator[DiscoveryFailure]:
    """Keep the denied regions of an unreadable source, so that they do not alert again when it recovers."""
    unreadable = {str(source) for source, listing in listings.items() if listing.has_failed}
    for failure in previous.gaps:
        source, has_region, _ = failure.source.partition(REGION_SEPARATOR)
        if has_region and source in unreadable:
            yield failure


def _describe_place(source: StateSource, region: str, accounts: MemberAccounts) -> str:
    if region != WHOLE_SOURCE:
        return describe_region(source, region)
    if source.role_arn in accounts.added_at:
        return f"{source}{NEW_ACCOUNT_SUFFIX}"
    return str(source)


def describe_region(source: StateSource, region: str) -> str:
    """Return the `DiscoveryFailure.source` of one region."""
    return f"{source}{REGION_SEPARATOR}{region}"


def build_missing_region_failure(source: StateSource, ref: StackRef) -> DiscoveryFailure:
    """Return the failure for a cdkd stack whose legacy state names no region."""
    return DiscoveryFailure(
        source=f"{source}, stack {ref.name}",
        reason="Its state file has no region. Deploy a change to migrate it.",
    )


def build_duplicate_failure(first: FleetMember, second: FleetMember) -> DiscoveryFailure:
    """Return the failure for a cdkd stack that has state in two locations."""
    locations = (
        f"{member.state_bucket or 'the default bucket'}/{member.state_prefix}" for member in (first, second)
    )
    return DiscoveryFailure(
        source=f"stack {second.stack} in {second.region} of account {second.account}",
        reason=f"It is recorded in {' and '.join(locations)}. Only the first is compared; delete the other.",
    )
