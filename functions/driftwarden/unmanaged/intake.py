"""Decides which of the created and retained resources join a watchlist, and which ones a stack has taken."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from driftwarden.cloudtrail.attribution.operations import get_field
from driftwarden.cloudtrail.event_history import EventHistory, EventHistoryError
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import Window, format_timestamp, shift_timestamp
from driftwarden.findings.model.history import FindingHistory
from driftwarden.reports.document import Notice
from driftwarden.unmanaged.creations import CREATED_TYPES, Creation, join_windows, list_creations
from driftwarden.unmanaged.ownership import OwnerSearch
from driftwarden.unmanaged.watchlist import UnmanagedResource, Watchlist

MAX_ADMITTED: Final = 2_000
"""About this many resources join in one scan. That limits its memory; the others wait for the next run."""


@dataclass
class _Search:
    """The creations in some windows, and the parts that a `problem` left `unread`."""

    creations: list[Creation] = field(default_factory=list)
    unread: list[Window] = field(default_factory=list)
    problem: str = ""


def admit_resources(
    watchlist: Watchlist, events: EventHistory, owners: OwnerSearch, redact: Callable[[str], str]
) -> Watchlist:
    """Return the list with the new resources that no stack has, and without those that one has imported.

    What cannot be decided stays in `windows` and `retained`, and `problem` says why. A resource waits only
    once for a stack that is unreadable or being deployed, because an intruder can cause both. It then joins
    with `may_be_in_stack`. A creation without an id adds a notice.
    """
    search = _search_windows(watchlist, events, owners.access.region)
    resources = {resource.logical_id: resource for resource in watchlist.resources}
    new = {item.logical_id: item for item in watchlist.retained if item.logical_id not in resources}
    created = list(_iter_created(search, events.clients.account_id, redact))
    for resource in created:
        name = resource.logical_id
        if resource.physical_id and _replaces(resource, new.get(name) or resources.get(name)):
            new[name] = resource
    owners.run(list(new.values()), watchlist.resources, set(watchlist.checked_revisions))

    unowned = {name: resource for name, resource in new.items() if name not in owners.owners}
    doubts = _find_first_doubts(unowned, owners, watchlist.waited_until)
    waited_until = max([watchlist.waited_until, *(unowned[name].since for name in doubts)])
    decided = [resource for name, resource in unowned.items() if name not in doubts]
    doubts |= dict.fromkeys(_list_postponed(decided), "More resources were created than a scan can read.")
    waiting = [resource for name, resource in unowned.items() if name in doubts]
    problem = search.problem or owners.failure or max(doubts.values(), default="")

    joined = {name: resource for name, resource in unowned.items() if name not in doubts}
    resources |= joined
    for name, resource in resources.items():
        if name in joined or resource.may_be_in_stack:
            resources[name] = resource.model_copy(
                update={"may_be_in_stack": bool(owners.find_doubt(resource))}
            )

    windows = [(item.since, shift_timestamp(item.since)) for item in waiting if item.creator]
    update = {
        "windows": join_windows([*search.unread, *windows]),
        "retained": [resource for resource in waiting if not resource.creator],
        "resources": [resource for name, resource in resources.items() if name not in owners.owners],
        "checked_revisions": sorted(owners.revisions),
        "waited_until": waited_until,
        "problem": redact(problem),
    }
    return watchlist.model_copy(update=update).add_notices(_describe_unnamed(created))


def restore_resources(watchlist: Watchlist, history: FindingHistory) -> Watchlist:
    """Return the list with every resource that has an open finding.

    One is missing if the list was lost, or if the end of its finding could not be saved.
    """
    resources = {resource.logical_id: resource for resource in watchlist.resources}
    for finding in history.open_findings:
        resource = UnmanagedResource(
            type=finding.type,
            physical_id=finding.resource.physical_id,
            since=format_timestamp(finding.timeline.first_seen),
        )
        if resource.logical_id == finding.logical_id:
            resources.setdefault(finding.logical_id, resource)
    if len(resources) == len(watchlist.resources):
        return watchlist
    return watchlist.model_copy(update={"resources": list(resources.values()), "checked_revisions": []})


def _find_first_doubts(
    resources: Mapping[str, UnmanagedResource], owners: OwnerSearch, waited_until: str
) -> dict[str, str]:
    """Return why a stack may have a resource that has not waited yet, by logical id."""
    doubts = {}
    for name, resource in resources.items():
        if resource.since > waited_until and (doubt := owners.find_doubt(resource)):
            doubts[name] = doubt
    return doubts


def _list_postponed(resources: Sequence[UnmanagedResource]) -> list[str]:
    """List the logical ids beyond `MAX_ADMITTED`.

    The oldest resources join, so that the next search is shorter. So do some of the most harmful types.
    """
    if len(resources) <= MAX_ADMITTED:
        return []
    cutoff = sorted(resource.since for resource in resources)[MAX_ADMITTED - 1]
    later = sorted((item for item in resources if item.since > cutoff), key=lambda item: item.rank)
    return [resource.logical_id for resource in later[MAX_ADMITTED // 4 :]]


def _search_windows(watchlist: Watchlist, events: EventHistory, region: str) -> _Search:
    search = _Search()
    for start, end in reversed(join_windows(watchlist.windows)):
        unread_until = end
        try:
            for trail_record in events.iter_records(region, (start, end)):
                at = get_field(trail_record, "eventTime")
                if start <= at < end:
                    search.creations += list_creations(trail_record, is_global_only=watchlist.is_global_only)
                    unread_until = shift_timestamp(at)  # The newest record comes first.
        except EventHistoryError as error:
            search.unread.append((start, unread_until))
            search.problem = f"{error}."
    return search


def _iter_created(search: _Search, account: str, redact: Callable[[str], str]) -> Iterator[UnmanagedResource]:
    for creation in sorted(search.creations, key=lambda creation: creation.event.time):
        yield UnmanagedResource(
            type=creation.type,
            physical_id=creation.physical_id,
            since=creation.event.time,
            creator=creation.event.to_writer(account, redact),
            user_id=creation.user_id,
        )


def _describe_unnamed(created: Sequence[UnmanagedResource]) -> list[Notice]:
    """Return one notice about the creations whose records have no id, if there are any."""
    unnamed = [(item.type, item.creator) for item in created if item.creator and not item.physical_id]
    if not unnamed:
        return []
    resource_type, creator = unnamed[0]
    message = (
        f"CloudTrail omitted the name of {format_count(len(unnamed), 'new IAM resource')}, so no scan can "
        "rate them. An intruder can cause that with a very large request. "
        f"Look in IAM for the {resource_type} that {creator.name} created at {creator.time}."
    )
    return [Notice(kind="coverageLost", message=message)]


def _replaces(created: UnmanagedResource, known: UnmanagedResource | None) -> bool:
    """Return whether a creation made another resource than the known one of that name."""
    if known is None:
        return True
    if known.creator is None and not known.former_stack:
        return True  # `restore_resources` has only guessed when it was created.
    if known.user_id and not created.user_id:
        return False  # The user was renamed, and a scan has already followed it to this name.
    return created.since > known.since and not CREATED_TYPES[created.type].is_idempotent
