"""Limits the alerts of a fleet's event scans. An alert that is held stays due, and the next run groups it.

Conditional writes to one object per fleet decide which of several concurrent scans alert.
"""

from __future__ import annotations

import hashlib
import logging
from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from typing import Final, Literal

from pydantic import Field

from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.json_model import Timestamp
from driftwarden.core.versioned import ExtensibleModel, InvalidObjectError, VersionedModel
from driftwarden.findings.alert_policy import AlertableChanges
from driftwarden.findings.model import FindingHistory
from driftwarden.notifications.causes import Update, list_updates
from driftwarden.reports.storage.conditional import get_versioned, put_if_unchanged
from driftwarden.reports.storage.keys import BURSTS, build_fleet_key, build_stack_path
from driftwarden.reports.storage.s3 import ReportBucket

ALERTS_PER_CAUSE: Final = 3
"""Alerts of one cause for an owner. That leaves two of five messages for the runs during a burst."""
STACKS_PER_ACCOUNT: Final = 10
"""Stacks of one account that alert with any cause below critical."""
QUIET_PERIOD: Final = timedelta(hours=1)
"""A count restarts when no alert has been due for this long."""
_RENEWAL_INTERVAL: Final = timedelta(minutes=5)
_MAX_ATTEMPTS: Final = 8

log = logging.getLogger(__name__)


class _Counter(ExtensibleModel):
    """The variant of each alert by `{stack} {finding key}`, and the other accounts that their values name."""

    last_seen: Timestamp
    alerts: dict[str, str] = Field(default={})
    accounts: list[str] = Field(default=[])


class BurstRecord(VersionedModel):
    """The recent alerts of a fleet's event scans, by account and by a hash of the owner and the cause."""

    schema_version: Literal[1] = 1
    counters: dict[str, _Counter] = Field(default={})


def admit_alert(bucket: ReportBucket, fleet: str, history: FindingHistory, changes: AlertableChanges) -> bool:
    """Return whether an event scan may publish its alert now, and count the alert if so.

    Args:
        bucket: The reports bucket. If it fails, the alert is admitted.
        fleet: The fleet's name.
        history: The stack's finding history after the scan.
        changes: What the alert is about.
    """
    # The run that first scanned the stack sends these, possibly in an inventory.
    updates = [update for update in list_updates(history, changes) if not update.is_initial]
    key = build_fleet_key(fleet, BURSTS)
    try:
        for _ in range(_MAX_ATTEMPTS):
            stored, before = get_versioned(bucket, key), BurstRecord()
            with suppress(InvalidObjectError):  # The counts last only an hour.
                before = BurstRecord.parse(stored.body) if stored.body else before
            is_admitted, counters = _count_alert(before.counters, history, updates)
            body = before.model_copy(update={"counters": counters}).to_json_bytes()
            if counters == before.counters or put_if_unchanged(bucket, key, body, stored.etag):
                return is_admitted
            if not is_admitted:
                return False
    except PublishError as error:
        log.warning("Could not check for a burst of alerts: %s", error)
        return True
    return any(update.is_critical for update in updates)


def _count_alert(
    stored: dict[str, _Counter], history: FindingHistory, updates: Sequence[Update]
) -> tuple[bool, dict[str, _Counter]]:
    """Return whether the alert is admitted, and the counters after that decision."""
    now, stack = history.updated_at, build_stack_path(history.stack_id)

    def get_age(counter: _Counter) -> timedelta:
        # A concurrent scan may have written a slightly later time.
        return abs(parse_timestamp(now) - parse_timestamp(counter.last_seen))

    counters = {key: counter for key, counter in stored.items() if get_age(counter) < QUIET_PERIOD}
    empty = _Counter(last_seen=now)
    account = counters.get(history.account, empty).alerts
    has_room = stack in account or len(account) < STACKS_PER_ACCOUNT
    keys = [_hash_cause(history.owner, update) for update in updates]
    admitted = {
        key: update
        for key, update in zip(keys, updates, strict=True)
        if (has_room or update.is_critical) and _is_news(update, stack, counters.get(key, empty))
    }
    for key in counters.keys() & keys:
        if get_age(counters[key]) >= _RENEWAL_INTERVAL:
            counters[key] = counters[key].model_copy(update={"last_seen": now})
    for key, update in admitted.items():
        old = counters.get(key, empty)
        alerts = old.alerts | {_get_name(update): update.variant}
        accounts = sorted({*old.accounts, *update.other_accounts})
        counters[key] = old.model_copy(update={"last_seen": now, "alerts": alerts, "accounts": accounts})
    if admitted and has_room:
        old = counters.get(history.account, empty)
        counters[history.account] = old.model_copy(update={"last_seen": now, "alerts": account | {stack: ""}})
    return bool(admitted), counters


def _is_news(update: Update, stack: str, counter: _Counter) -> bool:
    if _get_name(update) in counter.alerts or len(counter.alerts) < ALERTS_PER_CAUSE:
        return True
    if update.is_critical and set(update.other_accounts).difference(counter.accounts):
        return True
    # Another value is another change, unless every stack of the burst has a value of its own.
    variants, stacks = set(counter.alerts.values()), {name.rpartition(" ")[0] for name in counter.alerts}
    is_urgent = update.is_critical and (stack in stacks or len(variants) < ALERTS_PER_CAUSE)
    return update.variant not in variants and (is_urgent or stacks == {stack})


def _get_name(update: Update) -> str:
    return f"{build_stack_path(update.history.stack_id)} {update.finding.key if update.finding else ''}"


def _hash_cause(owner: str, update: Update) -> str:
    return hashlib.sha256(ascii((owner, *map(str, update.cause))).encode()).hexdigest()[:16]
