"""Discovery of a fleet's stacks, and comparison with the previous run."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from itertools import chain, zip_longest
from typing import Any, Final, Literal, TypeVar

from pydantic import Field

from driftwarden.core.errors import DriftwardenError
from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.core.grouping import group_by
from driftwarden.core.json_model import Timestamp
from driftwarden.core.model import SeverityLevel, SourceKind, StackId, StackRef
from driftwarden.core.rules.exclusions import Exclusion
from driftwarden.core.stacks import StackFieldsMixin
from driftwarden.core.versioned import ExtensibleModel, VersionedModel
from driftwarden.fleet.listing import DENIED_REGION, StackListing, is_valid_ref
from driftwarden.fleet.sources import StateSource
from driftwarden.scan.cloudtrail.marks import RegionMarks

_ROLE_DEPLOYMENT_TIME: Final = timedelta(minutes=30)
"""Time that the stack set gets to create the reader role in a new account, before a failure is alerted."""
_NEW_ACCOUNT: Final = " (new account)"
_REGION: Final = ", region "

T = TypeVar("T")


class FleetMember(ExtensibleModel, StackFieldsMixin):
    """A stack in a fleet and the location of its state.

    Attributes:
        is_unlisted: Whether its account, bucket or region could not be listed in the last run.
        unlisted_since: The first of the consecutive runs in which that happened.
        revision: Changes with every deployment; empty if unknown.
        due_since: When a run first found the scan due that the last run requested or left over, if any.
        appeared_at: About when it was created; "" if it may be older than the fleet's watch of its region.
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
    is_unlisted: bool = False
    unlisted_since: Timestamp | Literal[""] = ""
    revision: str = ""
    due_since: Timestamp | Literal[""] = ""
    appeared_at: Timestamp | Literal[""] = ""

    @property
    def source_key(self) -> tuple[SourceKind, str, str | None, str]:
        """The kind, role, bucket and prefix that identify the stack's state source."""
        return self.source, self.role_arn, self.state_bucket, self.state_prefix


class DiscoveryFailure(ExtensibleModel):
    """An account, region, bucket or state file that discovery could not use, and the reason.

    Attributes:
        stacks: Number of watched stacks that are not scanned because of it.
    """

    key_fields = ("source",)

    source: str
    reason: str
    stacks: int = 0

    @property
    def is_expected(self) -> bool:
        """Whether the account is so new that its reader role may not exist yet."""
        return self.source.endswith(_NEW_ACCOUNT) and not self.stacks

    @property
    def denied_region(self) -> str:
        """The region, if a service control policy denies it and no watched stack is in it. Otherwise ""."""
        is_denied = self.reason.startswith(DENIED_REGION) and not self.stacks
        return self.source.partition(_REGION)[2] if is_denied else ""


class MemberAccounts(ExtensibleModel):
    """The accounts of the organization, identified by their reader role ARNs.

    Attributes:
        roles: Role ARNs by the id of the organization or unit. They are retained while listing it fails.
        added_at: When each new role was first listed. The entry ends when the role is expected to exist.
        failures: The organizations and units that could not be listed.
    """

    roles: dict[str, list[str]] = Field(default={})
    added_at: dict[str, Timestamp] = Field(default={})
    failures: list[DiscoveryFailure] = Field(default=[])

    def get_roles(self, parent: str) -> list[str]:
        """Return the role ARNs of an organization or unit."""
        return self.roles.get(parent, [])


class StackInventory(VersionedModel):
    """The stacks of a fleet. Known stacks are retained while their source is unreadable.

    Attributes:
        listed_accounts: The accounts whose state sources could all be listed, even if they have no stack.
        destroyed: Removed stacks whose last scan is still due.
        marks: What event history has shown, for each account and region.
        global_regions: The regions that log the global services of each account's stacks.
        exclusions: Those that the last run applied.
        reminder_seconds: The reminder intervals that the rule file set then.
        excluded: The members that they took out. One is reported as removed only when its exclusion ends.
        listed_at: When the last run discovered the stacks; empty before the first run.
        selection: The fleet's `source`, `include` and `regions` in that run.
    """

    schema_version: Literal[1] = 1
    fleet: str
    accounts: MemberAccounts = Field(default_factory=MemberAccounts)
    members: list[FleetMember] = Field(default=[])
    gaps: list[DiscoveryFailure] = Field(default=[])
    listed_accounts: list[str] = Field(default=[])
    destroyed: list[FleetMember] = Field(default=[])
    marks: list[RegionMarks] = Field(default=[])
    global_regions: dict[str, list[str]] = Field(default={})
    exclusions: list[Exclusion] = Field(default=[])
    reminder_seconds: dict[SeverityLevel, int] = Field(default={})
    excluded: list[FleetMember] = Field(default=[])
    listed_at: Timestamp | Literal[""] = ""
    selection: dict[str, Any] = Field(default={})

    @property
    def reminders(self) -> dict[SeverityLevel, timedelta]:
        """`reminder_seconds` as intervals."""
        return {level: timedelta(seconds=seconds) for level, seconds in self.reminder_seconds.items()}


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


def build_scan_request(fleet: str, stack: StackId) -> dict[str, Any]:
    """Return the scanner's event for a full scan of a fleet's stack."""
    place = {"account": stack.account, "region": stack.region, "source": stack.source.value}
    return {"fleet": fleet, "stack": stack.name, **place}


def refresh_accounts(
    parents: Iterable[str],
    list_roles: Callable[[str, list[str]], list[str]],
    previous: MemberAccounts,
    now: datetime,
    redact: Callable[[str], str],
) -> MemberAccounts:
    """List the accounts of each organization or unit. `list_roles` also gets its previous roles."""
    roles, failures = {parent: previous.get_roles(parent) for parent in parents}, []
    for parent, expected in roles.items():
        try:
            roles[parent] = list_roles(parent, expected)
        except DriftwardenError as error:
            failures.append(DiscoveryFailure(source=f"the accounts of {parent}", reason=redact(str(error))))
    added = set(chain(*roles.values())) - set(chain(*previous.roles.values()))
    added_at = previous.added_at | dict.fromkeys(sorted(added), format_timestamp(now))
    recent = {role: at for role, at in added_at.items() if now - parse_timestamp(at) < _ROLE_DEPLOYMENT_TIME}
    return MemberAccounts(roles=roles, added_at=recent, failures=failures)


def refresh_inventory(
    listings: Mapping[StateSource, StackListing],
    previous: StackInventory,
    accounts: MemberAccounts,
    now: str = "",
) -> InventoryChanges:
    """Compare the listed stacks with the previous inventory.

    Args:
        listings: The stacks of each state source, with redacted problems. Each source has a role ARN.
        previous: Inventory of the previous run. Its stacks are retained where there is a problem.
        accounts: The organization's accounts.
        now: The `appeared_at` of a stack that the previous run would have listed. After an outage,
            that time is the start of the outage.
    """
    members: dict[StackId, FleetMember] = {}
    failures = [*accounts.failures, *_list_gaps(listings, previous, accounts)]
    known = {member.stack_id: member for member in (*previous.excluded, *previous.members)}
    gaps = {gap.source for gap in previous.gaps}
    outages: dict[object, str] = {
        (m.source_key, m.region): m.unlisted_since for m in previous.members if m.is_unlisted
    }
    for source, listing in listings.items():
        if listing.invalid:
            failures.append(DiscoveryFailure(source=f"{source}, invalid names", reason=listing.invalid))
        for ref in filter(source.includes, listing.refs):
            was_listed = (
                source.account in previous.listed_accounts and f"{source}{_REGION}{ref.region}" not in gaps
            )
            appeared_at = (
                now if was_listed else now and outages.get((_get_source_key(source), ref.region), "")
            )
            member = _build_member(source, ref, listing, known, appeared_at)
            if not ref.region:
                failures.append(_build_missing_region_failure(source, ref))
            elif (first := members.setdefault(member.stack_id, member)) is not member:
                failures.append(_build_duplicate_failure(first, member))
    sources = {_get_source_key(source): source for source in listings}
    retained = []
    destroyed = [m for m in previous.destroyed if m.stack_id not in members and m.source_key in sources]
    for member in previous.members:
        if member.stack_id in members or (origin := sources.get(member.source_key)) is None:
            continue
        if listings[origin].problems.keys() & {"", member.region}:
            since = member.unlisted_since if member.is_unlisted else now
            retained.append(member.model_copy(update={"is_unlisted": True, "unlisted_since": since}))
        elif origin.includes(member.stack_id.ref) and is_valid_ref(member.stack_id.ref):
            destroyed.append(member.model_copy(update={"due_since": ""}))
    current = {*members, *(member.stack_id for member in (*retained, *destroyed))}
    inventory = StackInventory(
        fleet=previous.fleet,
        accounts=accounts,
        members=[*members.values(), *retained],
        gaps=failures,
        listed_accounts=_list_readable_accounts(listings),
    )
    return InventoryChanges(
        inventory=inventory.keep_unknown_fields(previous),
        discovered=tuple(members.values()),
        new=tuple(sorted(members.keys() - known.keys())),
        unselected=tuple(sorted({member.stack_id for member in previous.members} - current)),
        destroyed=tuple(destroyed),
    )


def interleave(items: Iterable[T], get_account: Callable[[T], str]) -> list[T]:
    """Order items so that the accounts take turns. For example, `a1 a2 a3 b1` becomes `a1 b1 a2 a3`."""
    turns = zip_longest(*group_by(items, get_account).values())
    return [item for turn in turns for item in turn if item is not None]


def _list_gaps(
    listings: Mapping[StateSource, StackListing], previous: StackInventory, accounts: MemberAccounts
) -> list[DiscoveryFailure]:
    """Return one gap per unreadable source or region. A role that fails for both sources is one gap."""
    gaps: dict[tuple[str | None, str, str], DiscoveryFailure] = {}
    by_source: Mapping[Any, list[FleetMember]] = group_by(previous.members, lambda member: member.source_key)
    for source, listing in listings.items():
        for region, reason in listing.problems.items():
            new = _NEW_ACCOUNT if source.role_arn in accounts.added_at else ""
            name = f"{source}{_REGION}{region}" if region else f"{source}{new}"
            key, own = (source.role_arn, region, reason), by_source.get(_get_source_key(source), ())
            stacks = sum(region in ("", member.region) for member in own) + (
                gaps[key].stacks if key in gaps else 0
            )
            gaps[key] = DiscoveryFailure(source=name, reason=reason, stacks=stacks)
    # A denied region is not alerted again when its account is readable again.
    unreadable = {f"{source}{_REGION}" for source, listing in listings.items() if "" in listing.problems}
    regional = (gap for gap in previous.gaps if "".join(gap.source.partition(_REGION)[:2]) in unreadable)
    return [*gaps.values(), *regional]


def _list_readable_accounts(listings: Mapping[StateSource, StackListing]) -> list[str]:
    roles = {source.role_arn for source in listings}
    roles -= {source.role_arn for source, listing in listings.items() if "" in listing.problems}
    return sorted(role.split(":")[4] for role in roles if role)


def _get_source_key(source: StateSource) -> tuple[SourceKind, str | None, str | None, str]:
    return source.kind, source.role_arn, source.state_bucket, source.state_prefix


def _build_member(
    source: StateSource, ref: StackRef, listing: StackListing, known: Mapping[StackId, FleetMember], now: str
) -> FleetMember:
    previous = known.get(StackId.from_ref(ref, source.account))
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
        due_since=previous.due_since if previous else "",
        appeared_at=previous.appeared_at if previous else now,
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
        reason=f"It is recorded in {' and '.join(locations)}. Only the first is compared; delete the other.",
    )
