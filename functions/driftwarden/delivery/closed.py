"""Sends one alert per account, instead of one per stack, when its role cannot be assumed.

A conditional write to the reports bucket decides which of several concurrent scans sends the alert.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Final

from pydantic import ValidationError

from driftwarden.alert.message import Alert
from driftwarden.clients import Clients
from driftwarden.delivery.topic import publish_alert
from driftwarden.errors import PublishError
from driftwarden.frozen import dataclass
from driftwarden.reports_bucket.bucket import ReportBucket
from driftwarden.reports_bucket.conditional import held, removed, replaced
from driftwarden.reports_bucket.keys import account_key
from driftwarden.wording.excerpt import shorten
from driftwarden.wording.json_model import LenientModel
from driftwarden.wording.moments import parsed_time, timestamp
from driftwarden.wording.plain_json import dumps

REMINDER: Final = timedelta(days=1)
_PROSE: Final = 1_200


class _Note(LenientModel):
    told_at: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Door:
    """Alerts when a cross-account scan role stops or starts working. Methods raise `PublishError`."""

    clients: Clients
    bucket: ReportBucket
    topic_arn: str
    role_arn: str

    def found_shut(self, why: str, now: datetime) -> None:
        """Alert that the role cannot be assumed, at most once a day. `reason` must already be redacted."""
        key = account_key(self.role_arn)
        found = held(self.bucket, key)
        if found.body and now - _told_at(found.body, now) < REMINDER:
            return
        note = _Note(told_at=timestamp(now)).model_dump(by_alias=True)
        if not replaced(self.bucket, key, dumps(note), found.etag):
            return
        try:
            self._tell("its stacks cannot be scanned", shorten(why, _PROSE), "new")
        except PublishError:
            # The marker would otherwise suppress an alert that was never sent.
            removed(self.bucket, key, None)
            raise

    def found_open(self) -> None:
        """Publish a recovery alert if the role was previously reported as inaccessible."""
        key = account_key(self.role_arn)
        found = held(self.bucket, key)
        if found.etag and removed(self.bucket, key, found.etag):
            self._tell(
                "its stacks are scanned again", f"The role {self.role_arn} can be assumed again.", "resolved"
            )

    def _tell(self, what: str, why: str, change: str) -> None:
        account = self.role_arn.split(":")[4]
        told = {"schemaVersion": 1, "kind": "account", "account": account, "change": change, "reason": why}
        again = "" if change == "resolved" else " This alert covers all of them and repeats daily."
        alert = Alert(
            subject=f"[account] {account}: {what}",
            text=f"Account {account}: {what}.{again}\n\n{why}",
            json=dumps(told).decode(),
            attributes={"kind": "account", "account": account, "change": change},
        )
        publish_alert(self.clients, self.topic_arn, alert)


def _told_at(body: bytes, now: datetime) -> datetime:
    try:
        return parsed_time(_Note.model_validate_json(body).told_at)
    except (ValidationError, ValueError):
        return now - REMINDER
