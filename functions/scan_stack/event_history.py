"""Opens CloudTrail event history for a scan. A fleet's scans share its pages, and their time for authors."""

from contextlib import suppress
from functools import cache, partial
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.cloudtrail.record_cache import RecordCache, open_shared_cache
from driftwarden.core.errors import PublishError
from scan_stack.context import ScanContext

_CACHE_SECONDS: Final = 10 * 60
"""Between runs. It is shorter than the delay of a scan that looks for a late record."""


def open_event_history(context: ScanContext, clients: Clients, deadline: float) -> EventHistory:
    """Return the event history of the stack's account. `deadline` is a `time.monotonic` value."""
    event = context.event
    started = context.metadata.started
    if not event.fleet:
        return EventHistory(clients, deadline)
    # Imported lazily: the scanners of listed stacks do not need it.
    from runtime.inventory_cache import load_cached_inventory

    load_inventory = cache(partial(load_cached_inventory, context.bucket, event.fleet))

    def open_cache() -> RecordCache:
        with suppress(PublishError):
            if version := load_inventory().run_id:
                if not event.is_part_of_run:
                    version += f" {started.timestamp() // _CACHE_SECONDS}"
                key = (context.stack.account, event.role_arn, event.fleet, event.is_part_of_run)
                return open_shared_cache(key, version)
        return RecordCache()

    is_late = event.author_deadline is not None and started > event.author_deadline
    return EventHistory(
        clients, deadline, lambda: load_inventory().marks, open_cache=open_cache, postpones_lookups=is_late
    )
