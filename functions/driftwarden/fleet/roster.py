"""Discovery of a fleet's stacks, and comparison with the previous run."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import chain, zip_longest
from typing import Final, TypeAlias

from pydantic import Field

from driftwarden.errors import DriftwardenError
from driftwarden.fleet.places import Place
from driftwarden.frozen import dataclass
from driftwarden.model import StackId, StackRef
from driftwarden.wording.json_model import LenientModel
from driftwarden.wording.plain_json import dumps

_AT_ONCE: Final = 16

Lister: TypeAlias = Callable[[Place], Sequence[StackRef]]
"""Lists the stacks in a state source, or raises DriftwardenError."""


class Member(LenientModel):
    """A stack in a fleet and the location of its state."""

    account: str
    region: str
    stack: str
    role_arn: str
    state_bucket: str | None = None
    state_prefix: str
    owner: str = ""

    @property
    def stack_id(self) -> StackId:
        """The stack's account, region and name."""
        return StackId(account=self.account, region=self.region, name=self.stack)

    @property
    def place(self) -> tuple[str, str | None, str]:
        """The role, bucket and prefix that identify the stack's state source."""
        return self.role_arn, self.state_bucket, self.state_prefix


class Gap(LenientModel):
    """An account, bucket or state file that discovery could not use, and the reason."""

    place: str
    reason: str


class Roster(LenientModel):
    """The stacks of a fleet. Known stacks are retained while their source is unreadable."""

    fleet: str
    members: list[Member] = Field(default=[])
    gaps: list[Gap] = Field(default=[])

    def json_bytes(self) -> bytes:
        """Serialize as compact JSON, omitting default values."""
        return dumps(self.model_dump(by_alias=True, exclude_defaults=True, mode="json")) + b"\n"


@dataclass(frozen=True, slots=True, kw_only=True)
class _Look:
    """The stacks in one state source. `was_read` is false if listing failed."""

    members: tuple[Member, ...] = ()
    gaps: tuple[Gap, ...] = ()
    was_read: bool = True


@dataclass(frozen=True, slots=True, kw_only=True)
class Changes:
    """A new inventory and its differences from the previous one. `discovered` lists the stacks to scan."""

    roster: Roster
    found: tuple[Member, ...]
    new: tuple[StackId, ...]
    vanished: tuple[StackId, ...]
    new_gaps: tuple[Gap, ...]

    @property
    def worth_telling(self) -> bool:
        """Whether stacks were removed or new failures occurred. New stacks need no notification."""
        return bool(self.vanished or self.new_gaps)


def taken(
    fleet: str,
    places: Sequence[Place],
    list_stacks: Lister,
    before: Roster,
    *,
    safe: Callable[[str], str] = str,
) -> Changes:
    """List all state sources concurrently and compare the result with the previous inventory.

    Args:
        fleet: Name of the fleet.
        sources: State sources, each with a role ARN.
        list_stacks: Lists one source. If it fails, that source's previous stacks are retained.
        previous: Inventory of the previous run.
        redact: Applied to error messages.
    """
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        looks = list(pool.map(partial(_look, list_stacks, safe), places))
    members: dict[StackId, Member] = {}
    gaps = [gap for look in looks for gap in look.gaps]
    for one in chain.from_iterable(look.members for look in looks):
        first = members.setdefault(one.stack_id, one)
        if first is not one:
            gaps.append(_twice(first, one))
    unread = {_key(place) for place, look in zip(places, looks, strict=True) if not look.was_read}
    kept = [one for one in before.members if one.place in unread and one.stack_id not in members]
    roster = Roster(fleet=fleet, members=[*members.values(), *kept], gaps=gaps)
    known = {one.stack_id for one in before.members}
    told = {gap.place for gap in before.gaps}
    return Changes(
        roster=roster,
        found=tuple(members.values()),
        new=tuple(sorted(members.keys() - known)),
        vanished=tuple(sorted(known - {one.stack_id for one in roster.members})),
        new_gaps=tuple(gap for gap in gaps if gap.place not in told),
    )


def in_turn(members: Iterable[Member]) -> Iterator[Member]:
    """Order stacks round-robin by account and region, so that concurrent scans share few API quotas."""
    shared: dict[tuple[str, str], list[Member]] = {}
    for one in members:
        shared.setdefault((one.account, one.region), []).append(one)
    rounds = chain.from_iterable(zip_longest(*shared.values()))
    return (one for one in rounds if one is not None)


def _look(list_stacks: Lister, safe: Callable[[str], str], place: Place) -> _Look:
    try:
        refs = [ref for ref in list_stacks(place) if place.takes(ref)]
    except DriftwardenError as error:
        return _Look(gaps=(Gap(place=str(place), reason=safe(str(error))),), was_read=False)
    return _Look(
        members=tuple(_member(place, ref) for ref in refs if ref.region),
        gaps=tuple(_without_region(place, ref) for ref in refs if not ref.region),
    )


def _key(place: Place) -> tuple[str | None, str | None, str]:
    return place.role_arn, place.state_bucket, place.state_prefix


def _member(place: Place, ref: StackRef) -> Member:
    role = place.role_arn or ""
    return Member(
        account=role.split(":")[4],
        region=ref.region,
        stack=ref.name,
        role_arn=role,
        state_bucket=place.state_bucket,
        state_prefix=place.state_prefix,
        owner=place.owner_of(ref.name),
    )


def _without_region(place: Place, ref: StackRef) -> Gap:
    return Gap(
        place=f"{place}, stack {ref.name}", reason="Its record names no region. Deploy the stack again."
    )


def _twice(first: Member, second: Member) -> Gap:
    where = (f"{one.state_bucket or 'the default bucket'}/{one.state_prefix}" for one in (first, second))
    return Gap(
        place=f"stack {second.stack} in {second.region} of account {second.account}",
        reason=f"It is recorded in {' and '.join(where)}. Only the first is compared; exclude the other.",
    )
