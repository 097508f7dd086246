"""Publishes and records the messages that are due. `deliver` is the only place that sends an alert.

The scope of a delivery is the sender's own record: that of a fleet, a listed stack, an account or a rule
file. A fleet also sends the updates of its stacks, and records each in that stack's history.

A message is recorded after it is published, so a crash can repeat an alert, but cannot lose it. A page is a
message to the urgent topic. It opens an incident (see `incidents.py`).

Terms:
    Update: A finding, problem or notice, compared with its last alert. An `open` one is only a reminder.
    Silent: An update is recorded as sent without a message. A held one waits for a later delivery.
    Claim: A mark in a shared record, which keeps other senders from sending the same updates.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import TypeVar

from driftwarden.findings.facts import FactRecord
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.store import StoredRecord
from driftwarden.notifications.causes import Update
from driftwarden.notifications.claims import claim_record
from driftwarden.notifications.context import SenderContext
from driftwarden.notifications.outcome import DeliveryOutcome
from driftwarden.notifications.policy import decide
from driftwarden.notifications.publisher import Publisher
from driftwarden.notifications.saving import Recorder
from driftwarden.notifications.situation import Situation
from driftwarden.notifications.updates import list_updates

R = TypeVar("R", bound=FactRecord)


def deliver_shared(
    stored: StoredRecord[R], situation: Situation, context: SenderContext
) -> DeliveryOutcome[R]:
    """Deliver what is due in the record of a rule file or an account, which many senders share."""
    record = stored.record
    now = situation.now
    updates = list_updates(record, now, routes=context.topics)
    decision = decide(updates, record.sent, _complete_situation(situation, stored, context))
    is_due = decision.messages or decision.silent or decision.ended_members
    if not is_due:
        return DeliveryOutcome(scope=stored)
    claimed = claim_record(stored, now)
    if claimed is None:
        return DeliveryOutcome(scope=stored)
    # The claim may have loaded a newer record.
    updates = list_updates(claimed.record, now, routes=context.topics)
    return deliver(claimed, updates, situation, context)


def deliver(
    scope: StoredRecord[R],
    updates: Iterable[Update],
    situation: Situation,
    context: SenderContext,
) -> DeliveryOutcome[R]:
    """Decide what is due, publish it on each route and record it. One failure does not stop the rest.

    Args:
        scope: The record of the fleet, listed stack, account or rule file. Its claim is released.
        updates: Its own updates, and those of a fleet's stacks.
        situation: See `decide`. `context` and `scope` supply its `routes` and `is_saved`. Only a fleet
            sets `loaded`.
        context: The topics, and the loaders of what the messages are about.
    """
    situation = _complete_situation(situation, scope, context)
    decision = decide(updates, scope.record.sent, situation)
    outcome = DeliveryOutcome(scope=scope, held=decision.held)

    publisher = Publisher(outcome, context, situation.now)
    publisher.store_incidents(decision.messages)
    publisher.publish(decision.messages)
    publisher.close_incidents(decision.ended_members)

    Recorder(publisher, outcome, context, situation.now).record(decision)
    return outcome


def _complete_situation(situation: Situation, scope: StoredRecord[R], context: SenderContext) -> Situation:
    """Add the routes, and what is known to be stored."""
    incidents = scope.record.sent.incidents.values()
    is_pending = any(member.is_pending for incident in incidents for member in incident.members)
    situation = replace(situation, routes=context.topics, retries_pages=is_pending and context.has_pager())
    if not scope.is_saved:
        # A fleet that cannot store its own record still has the stored histories, but not its incidents.
        return replace(situation, is_saved=bool(situation.fleet), loaded=())
    if situation.fleet:
        return situation
    if isinstance(scope.record, FindingHistory):
        return replace(situation, loaded={scope.record.stack_id})
    return replace(situation, loaded={None})
