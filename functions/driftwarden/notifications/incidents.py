"""Decides which incident a page opens, and when an incident ends, without I/O.

The updates of one page are the members of one incident. The sender stores the incident before it publishes
the page. If it then fails to record the page, it repeats it under the same name, which opens no other.

Terms:
    Page: A message to the urgent topic.
    Update: A finding, problem or notice, compared with its last alert. An `open` update is unchanged.
    Pending member: Its page was not published, or the topic had no confirmed subscriber.
    Brief member: Its value was already undone or hidden when it paged. It ends with the next run.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Final

from driftwarden.core.model import StackId
from driftwarden.findings.sent import Incident, IncidentMember
from driftwarden.notifications.causes import Route, Update, compute_id
from driftwarden.notifications.grouping import Grouping, Message
from driftwarden.reports.storage.keys import build_stack_path, encode_segment

_MAX_LABEL_LENGTH: Final = 100
"""With the deployment's name and the hash, an alarm name stays within CloudWatch's 255 characters."""


def split_repeated_pages(
    updates: Sequence[Update],
    incidents: Mapping[str, Incident],
    loaded: Collection[StackId | None],
    *,
    retries_pages: bool,
) -> tuple[list[Message], list[Update]]:
    """Return the pages whose incident already has a name, and the other updates that are due.

    Args:
        updates: All updates for the urgent topic.
        incidents: The sender's open incidents, by name.
        loaded: The stacks whose facts are all among the updates. None stands for the fleet or account.
        retries_pages: The urgent topic now has a subscriber, so pending members page again.
    """
    name_by_value = {}
    members = set()
    pending = set()
    for name, incident in incidents.items():
        for member in incident.members:
            name_by_value[member.stack, member.value_id] = name
            members.add((member.stack, member.id))
            if retries_pages and member.is_pending:
                pending.add((name, member.stack, member.id))

    repeated: dict[str, list[Update]] = {}
    others = []
    for update in updates:
        stack = _get_path(update.stack)
        if update.change == "open":
            # An unchanged update pages again only if nobody received it, or if its incident is missing. That
            # happens when its stack returns to the fleet, or when the fleet's record was lost.
            lacks_incident = update.stack in loaded and (stack, update.id) not in members
            is_pending = (update.status.incident, stack, update.id) in pending
            if is_pending or (lacks_incident and update.status.incident):
                repeated.setdefault(update.status.incident, []).append(replace(update, change="new"))
        elif (stack, update.value_id) in name_by_value:
            repeated.setdefault(name_by_value[stack, update.value_id], []).append(update)
        else:
            others.append(update)
    return [_build_repeated_page(name, group) for name, group in repeated.items()], others


def name_page(message: Message, fleet: str) -> Message:
    """Return a page with the name of its new incident, such as `Shop-3f0c6b5d6a1e4d0f`.

    The name depends only on the values, so that it is the same on a retry even if nothing could be stored.
    """
    first = message.updates[0]
    stacks = {update.stack for update in message.updates}
    if len(stacks) > 1:
        label = f"{len(stacks)}-stacks"
    elif first.stack:
        label = first.stack.name
    else:
        # Outside a fleet, such a problem is that of an account, whose id is its key.
        label = fleet or first.id
    values = sorted(f"{_get_path(update.stack)} {update.value_id}" for update in message.updates)
    return _set_name(message, f"{encode_segment(label)[:_MAX_LABEL_LENGTH]}-{compute_id(*values)}")


def build_incident(page: Message, now: str, *, is_pending: bool) -> Incident:
    """Return the incident that a page opens."""
    members = [
        IncidentMember(
            stack=_get_path(update.stack),
            id=update.id,
            value_id=update.value_id,
            is_brief=not update.status.is_open,
            is_pending=is_pending,
        )
        for update in page.updates
    ]
    return Incident(paged_at=now, members=members)


def find_ended_members(
    incidents: Mapping[str, Incident],
    updates: Sequence[Update],
    loaded: Collection[StackId | None],
    run_started: str,
) -> dict[str, list[IncidentMember]]:
    """Return the members that no longer keep their incident open, by its name.

    Args:
        incidents: The sender's open incidents.
        updates: All updates for the urgent topic.
        loaded: The stacks whose facts are all among the updates. Only their members can end.
        run_started: When this run started; "" after an event.
    """
    known = {_get_path(stack) for stack in loaded}
    current = {(_get_path(update.stack), update.id): update for update in updates}
    ended: dict[str, list[IncidentMember]] = {}
    for name, incident in incidents.items():
        for member in incident.members:
            if member.stack not in known:
                continue
            update = current.get((member.stack, member.id))
            if update and _keeps_open(update, member):
                continue
            if member.is_brief and run_started < incident.paged_at:
                continue
            ended.setdefault(name, []).append(member)
    return ended


def select_members(incidents: Mapping[str, Incident], stack: StackId) -> dict[str, Incident]:
    """Return the incidents that have members in a stack, each with only those."""
    path = build_stack_path(stack)
    selected = {}
    for name, incident in incidents.items():
        if members := [member for member in incident.members if member.stack == path]:
            selected[name] = incident.model_copy(update={"members": members})
    return selected


def _keeps_open(update: Update, member: IncidentMember) -> bool:
    if update.value_id == member.value_id:
        return True
    # If a brief member's finding returns, only its new incident stays open.
    return update.status.is_open and not member.is_brief


def _build_repeated_page(name: str, updates: list[Update]) -> Message:
    stacks = {update.stack for update in updates}
    grouping: Grouping = ""
    if len(stacks) > 1 or None in stacks:
        grouping = "cause"
    return _set_name(Message(Route.URGENT, "", grouping, updates), name)


def _set_name(page: Message, name: str) -> Message:
    updates = [replace(update, status=replace(update.status, incident=name)) for update in page.updates]
    return replace(page, updates=updates, incident=name)


def _get_path(stack: StackId | None) -> str:
    if stack is None:
        return ""
    return build_stack_path(stack)
