"""Keeps two senders from delivering the same record at once.

For example, the scanners of all listed stacks share the record of a rule file. The first one to store its
time in `SentRecord.claimed_at` sends the file's changes. `deliver` clears that time when it ends.
"""

from __future__ import annotations

import logging
from datetime import timedelta
from typing import Final, TypeVar

from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.findings.model.facts import FactRecord
from driftwarden.findings.model.sent import SentRecord
from driftwarden.findings.storage.store import StoredRecord

CLAIM_TIMEOUT: Final = timedelta(minutes=5)
"""After this time, another sender takes over, because the first one may have crashed."""
R = TypeVar("R", bound=FactRecord)

log = logging.getLogger(__name__)


def claim_record(stored: StoredRecord[R], now: str, *, takes_over: bool = False) -> StoredRecord[R] | None:
    """Become the only sender for a record until `deliver` ends, or return None if another sender is.

    If S3 fails, the record is returned without a claim, because a duplicate alert is better than none.
    """
    if not stored.is_saved:
        return stored
    is_claimed = False

    def claim(record: R) -> R:
        nonlocal is_claimed
        is_claimed = takes_over or not _has_active_claim(record.sent, now)
        if not is_claimed:
            return record
        sent = record.sent.model_copy(update={"claimed_at": now})
        return record.model_copy(update={"sent": sent})

    try:
        stored = stored.update(claim)
    except PublishError as error:
        log.warning("%s", error)
        return stored
    if not is_claimed:
        return None
    return stored


def _has_active_claim(sent: SentRecord, now: str) -> bool:
    if not sent.claimed_at:
        return False
    return not has_elapsed(sent.claimed_at, now, CLAIM_TIMEOUT)
