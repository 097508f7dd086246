"""Commands that list and scan stacks across all state buckets of a fleet."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

from driftwarden.cli.commands.detect import Presentation, tell
from driftwarden.cli.commands.session import FAILED, Session, ignore_rules
from driftwarden.cli.commands.sweep import Stacks
from driftwarden.errors import DriftwardenError, StateNotFound
from driftwarden.exit_status import CLEAN
from driftwarden.fleet.places import Place, unmatched
from driftwarden.frozen import dataclass
from driftwarden.model import StackId, StackRef
from driftwarden.read.limits import Limits
from driftwarden.scan import ScanSettings
from driftwarden.state.selection import suggestion
from driftwarden.wording.names import s3_uri, shown

_AT_ONCE: Final = 16


@dataclass(frozen=True, slots=True, kw_only=True)
class Fleet:
    """A fleet's state sources, the session used for output, and a factory for per-source sessions."""

    places: Sequence[Place]
    session: Session
    session_of: Callable[[Place], Session]


@dataclass(frozen=True, slots=True, kw_only=True)
class Opened:
    """The result of listing one state bucket.

    Attributes:
        names: Names of all stacks in the bucket.
        refs: Stacks that match the source's filters, sorted by name.
        error: Why the bucket could not be listed; empty on success.
    """

    place: Place
    session: Session
    names: frozenset[str] = frozenset()
    refs: tuple[StackRef, ...] = ()
    problem: str = ""

    def id_of(self, ref: StackRef) -> StackId:
        """Return the account-qualified id of a stack in this bucket."""
        return StackId.of(ref, self.session.clients.account_id)

    @property
    def records(self) -> str:
        """S3 URI of the state prefix."""
        return s3_uri(self.session.store.bucket.name, self.place.state_prefix)


def drift_fleet(
    fleet: Fleet,
    names: Sequence[str],
    settings: ScanSettings,
    *,
    ignore_file: Path | None = None,
    presentation: Presentation | None = None,
) -> int:
    """Scan the stacks of every state source in order and return the exit code.

    An unreadable source prints a warning and fails the run; the others are still scanned. Without
    `ignore_file`, each source uses the ignore rules in its own bucket.
    """
    found = open_places(fleet)
    faults = list(problems(found))
    for fault in faults:
        fleet.session.out.warn(fault)
    accounts = [
        Stacks(
            session=one.session,
            refs=one.refs,
            settings=replace(settings, ignore=ignore_rules(one.session, ignore_file)),
            account=one.session.clients.account_id,
        )
        for one in chosen_stacks(found, names)
        if one.refs
    ]
    if not accounts:
        raise StateNotFound("The fleet has no stacks to scan. Check the fleet file.")
    status = tell(fleet.session, accounts, presentation or Presentation())
    return FAILED if faults else status


def list_fleet(fleet: Fleet, names: Sequence[str]) -> int:
    """Print the fleet's stacks, one per line or as a JSON array of {stack, region, account, owner}."""
    found = open_places(fleet)
    faults = list(problems(found))
    for fault in faults:
        fleet.session.out.warn(fault)
    out, rows = fleet.session.out, []
    for one in chosen_stacks(found, names):
        account = one.session.clients.account_id
        for ref in one.refs:
            owner = one.place.owner_of(ref.name)
            rows.append({"stack": ref.name, "region": ref.region, "account": account, "owner": owner})
            if not out.json:
                whose = f", {shown(owner)}" if owner else ""
                out.say(f"{shown(ref.name)} ({shown(ref.region)}, account {account}{whose})")
    if out.json:
        out.payload(rows)
    return FAILED if faults else CLEAN


def open_places(fleet: Fleet) -> list[Opened]:
    """List all state buckets concurrently, recording failures in the results instead of raising."""

    def opened(place: Place) -> Opened:
        session = fleet.session_of(place)
        try:
            found = session.store.list_stacks()
        except DriftwardenError as error:
            return Opened(place=place, session=session, problem=str(error))
        names = frozenset(ref.name for ref in found)
        return Opened(place=place, session=session, names=names, refs=tuple(filter(place.takes, found)))

    with ThreadPoolExecutor(_AT_ONCE) as pool:
        return list(pool.map(opened, fleet.places))


def problems(found: Sequence[Opened]) -> Iterator[str]:
    """Yield a message for each unreadable source, unmatched stack pattern and duplicate stack."""
    for one in found:
        if one.problem:
            yield f"{one.place}: none of its stacks was scanned. {one.problem}"
    readable = [one for one in found if not one.problem]
    for name in unmatched([(one.place, one.refs) for one in readable]):
        yield _no_such(name, found)
    yield from _recorded_twice(readable)


def _recorded_twice(found: Sequence[Opened]) -> Iterator[str]:
    first: dict[StackId, Opened] = {}
    for one in found:
        for stack in map(one.id_of, one.refs):
            other = first.setdefault(stack, one)
            if other.records != one.records:
                yield (
                    f"Stack {shown(stack.name)} ({stack.region}, account {stack.account}) is recorded in "
                    f"{other.records} and in {one.records}: only the first is scanned. Omit the wrong one "
                    "with `exclude`."
                )


def chosen_stacks(found: Sequence[Opened], names: Sequence[str]) -> list[Opened]:
    """Filter listings by the glob patterns in `names` (empty means all) and remove duplicate stacks.

    The first source that contains a stack wins. Sources in the same account share rate limits.

    Raises:
        StateNotFound: A pattern matches no stack.
    """
    seen: set[StackId] = set()
    limits: dict[str, Limits] = {}
    chosen = []
    for one in found:
        if one.problem:
            continue
        named = (ref for ref in one.refs if not names or any(fnmatchcase(ref.name, name) for name in names))
        refs = tuple(ref for ref in named if one.id_of(ref) not in seen)
        seen.update(map(one.id_of, refs))
        shared = limits.setdefault(one.session.clients.account_id, one.session.limits)
        chosen.append(replace(one, refs=refs, session=replace(one.session, limits=shared)))
    for name in names:
        if not any(fnmatchcase(stack.name, name) for stack in seen):
            raise StateNotFound(_no_such(name, found))
    return chosen


def _no_such(name: str, found: Sequence[Opened]) -> str:
    known = frozenset[str]().union(*(one.names for one in found))
    return f"The fleet has no stack {shown(name)}. {suggestion(name, known, 'There is state for')}"
