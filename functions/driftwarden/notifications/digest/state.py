"""Tracks in S3 what each recipient (an SNS topic, or chat) has received, so that it gets one digest a day.

The digest function can be retried, or run twice at once. So it first claims the recipient's day with a
conditional write, then publishes, and then records which changes it sent. For example, it crashes on Monday
just after publishing. The retry finds Monday claimed and sends nothing. Monday's changes were not recorded,
so Tuesday's digest has them again, and none is lost.
"""

from collections.abc import Callable, Collection
from datetime import date, datetime, timedelta
from typing import Annotated, Final, Literal, NamedTuple
from uuid import uuid4

from pydantic import AfterValidator, Field

from driftwarden.core.errors import PublishError
from driftwarden.core.json_model import LenientModel, OptionalTime
from driftwarden.core.versioned import InvalidObjectError, VersionedModel
from driftwarden.storage.conditional import put_if_unchanged
from driftwarden.storage.keys import DIGEST_STATE_KEY
from driftwarden.storage.s3 import ReportBucket

MAX_DIGEST_INTERVAL: Final = timedelta(hours=30)
"""The longest normal time between two runs of the digest function.

It is a day, plus a margin for the schedule's flexible window, retries and the end of daylight saving time.
"""
_MAX_ATTEMPTS: Final = 5
_WEEK: Final = timedelta(days=7)
_Day = Annotated[str, AfterValidator(lambda text: date.fromisoformat(text).isoformat())]


class BatchPart(NamedTuple):
    """The changes for one owner (team) in one S3 object of the digest's queue.

    Receipt is tracked per part and not per object, because a recipient can later need another part of the
    same object. For example, an owner's SNS topic is removed, and its changes now go to the shared SNS topic.
    """

    batch_id: str
    owner: str = ""

    @property
    def name(self) -> str:
        """The text that identifies this part in `RecipientLog.batches`."""
        return f"{self.batch_id} {self.owner}".removesuffix(" ")


class RecipientLog(LenientModel):
    """What one recipient of the digest, an SNS topic or chat, has received.

    Attributes:
        claimed_on: The last day, as `YYYY-MM-DD`, on which a digest may have been published to it.
        claimed_by: A random id of the Lambda invocation that claimed that day.
        batches: The parts of the digest's queue that it has received (see `BatchPart`).
        critical_values: Hashes of the critical findings that its last digest knew (see `hash_value`),
            so that the next digest can tell which are new.
    """

    claimed_on: _Day | None = None
    claimed_by: str = ""
    batches: list[str] = Field(default=[])
    critical_values: list[str] = Field(default=[])


class DigestState(VersionedModel):
    """The S3 object in which the digest function keeps its progress between days.

    Attributes:
        next_weekly_on: The day of the next weekly digest, which also lists all open findings.
        weekly_due: The recipients that have not yet received the latest weekly digest.
        finished_at: When an invocation last finished, even if it had nothing to send.
        problems: What that invocation could not read or deliver, redacted.
    """

    schema_version: Literal[2] = 2
    recipients: dict[str, RecipientLog] = Field(default={})
    next_weekly_on: _Day | None = None
    weekly_due: list[str] = Field(default=[])
    finished_at: OptionalTime = None
    problems: list[str] = Field(default=[])

    def get_recipient(self, name: str) -> RecipientLog:
        """Return a recipient's log, which is empty before its first digest."""
        return self.recipients.get(name, RecipientLog())

    def update_recipient(self, name: str, **fields: object) -> DigestState:
        """Return a copy of the state in which these fields of one recipient's `RecipientLog` are replaced."""
        log = self.get_recipient(name).model_copy(update=fields)
        return self.model_copy(update={"recipients": self.recipients | {name: log}})


class DigestStateStore:
    """Loads the digest's state from S3, and updates it during one day's invocation with conditional writes.

    All methods raise `PublishError` if S3 fails, or if a newer Driftwarden release wrote the state.

    Attributes:
        was_corrupt: The stored state was corrupt, so an empty state is used and changes may be repeated. A
            state in an outdated format is replaced too, but does not set this.
    """

    def __init__(self, bucket: ReportBucket, day: date) -> None:
        self.day = day
        self.was_corrupt = False
        self._bucket = bucket
        self._invocation = uuid4().hex
        self.state, self._etag = self._load()

    def schedule_weekly(self, recipients: Collection[str]) -> None:
        """Every seventh day, note that these recipients must get the weekly list of all that is open.

        Pass the recipients that have open findings or problems. Any other recipient no longer gets the list.
        """

        def schedule(state: DigestState) -> DigestState:
            due = set(state.weekly_due).intersection(recipients)
            next_day = self.day + _WEEK - timedelta(days=1)
            if state.next_weekly_on:
                next_day = date.fromisoformat(state.next_weekly_on)
            if next_day <= self.day:
                due = set(recipients)
                next_day = self.day + _WEEK
            return state.model_copy(
                update={"next_weekly_on": next_day.isoformat(), "weekly_due": sorted(due)}
            )

        self._update(schedule)

    def claim(self, recipient: str) -> bool:
        """Reserve today's digest for a recipient. Return False if another invocation has already done so."""
        day = self.day.isoformat()

        def add_claim(state: DigestState) -> DigestState:
            if state.get_recipient(recipient).claimed_on == day:
                return state
            return state.update_recipient(recipient, claimed_on=day, claimed_by=self._invocation)

        self._update(add_claim)
        return self.state.get_recipient(recipient).claimed_by == self._invocation

    def release(self, recipient: str) -> None:
        """Give up today's claim after publishing failed, so that a retry can send the recipient's digest."""
        self._update(lambda state: state.update_recipient(recipient, claimed_on=None))

    def record_delivery(
        self, recipient: str, batches: Collection[str], critical_values: Collection[str]
    ) -> None:
        """Record that a recipient got its digest, including any weekly list (see `RecipientLog`)."""

        def change(state: DigestState) -> DigestState:
            due = [name for name in state.weekly_due if name != recipient]
            state = state.update_recipient(
                recipient, batches=sorted(batches), critical_values=sorted(critical_values)
            )
            return state.model_copy(update={"weekly_due": due})

        self._update(change)

    def record_finish(self, now: datetime, problems: list[str]) -> None:
        """Record when this invocation finished and what went wrong, which `driftwarden doctor` reports."""
        self._update(lambda state: state.model_copy(update={"finished_at": now, "problems": problems}))

    def _load(self) -> tuple[DigestState, str | None]:
        stored = self._bucket.get(DIGEST_STATE_KEY)
        if stored is None:
            return DigestState(), None
        body, etag = stored
        try:
            return DigestState.parse(body), etag
        except InvalidObjectError as error:
            error.raise_if_newer(self._bucket.name, DIGEST_STATE_KEY)
            self.was_corrupt = True
            return DigestState(), etag

    def _update(self, change: Callable[[DigestState], DigestState]) -> None:
        for _ in range(_MAX_ATTEMPTS):
            state = change(self.state)
            if state == self.state:
                return
            if etag := put_if_unchanged(self._bucket, DIGEST_STATE_KEY, state.to_json_bytes(), self._etag):
                self.state = state
                self._etag = etag
                return
            self.state, self._etag = self._load()
        raise PublishError(
            f"s3://{self._bucket.name}/{DIGEST_STATE_KEY} was not saved because every write conflicted. "
            "Check that the digest function's role has s3:GetObject on that object."
        )
