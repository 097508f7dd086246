"""Queues the updates that need no alert for the next digest."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import chain, islice

from driftwarden.core.model import SeverityLevel
from driftwarden.notifications.causes import Route, Update
from driftwarden.notifications.digest.queue import MAX_BATCH_SIZE, QueuedChange, queue_changes
from driftwarden.reports.storage.s3 import ReportBucket


def queue_updates(bucket: ReportBucket, updates: Sequence[Update]) -> None:
    """Store the changes of the updates for the topic. The digest sends them to chat too.

    Raises:
        PublishError: s3:PutObject failed.
    """
    deleted = {update.stack for update in updates if update.cause.kind == "destroyed"}
    changes = chain.from_iterable(
        _iter_changes(update, is_deleted=update.stack in deleted)
        for update in updates
        if update.route is Route.TOPIC
    )
    while batch := list(islice(changes, MAX_BATCH_SIZE)):
        queue_changes(bucket, batch)


def _iter_changes(update: Update, *, is_deleted: bool) -> Iterator[QueuedChange]:
    stack = update.stack
    if stack is None:
        return
    create = partial(
        QueuedChange,
        account=stack.account,
        region=stack.region,
        stack=stack.name,
        source=stack.source,
        owner=update.owner,
    )
    changes = update.changes
    if changes is None:
        seen_at = update.first_seen or update.alert_record.at
        yield create(id=seen_at, seen_at=seen_at, action="stackDeleted", severity=SeverityLevel.LOW)
        return

    for change in changes.items:
        action = change.action
        if is_deleted and action == "ended":
            action = "stackDeleted"
        is_news = update.change != "attributed" or change.is_named_late
        if is_news and not change.is_hidden:
            yield create(
                id=f"{update.id}-{change.revision}",
                seen_at=change.seen_at,
                action=action,
                severity=change.level,
                finding_id=changes.finding_id,
                logical_id=changes.logical_id,
                resource_type=changes.resource_type,
                path=changes.path,
                authors=list(change.names),
                summary=change.summary,
            )
