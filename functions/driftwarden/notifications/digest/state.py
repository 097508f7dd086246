"""What each recipient of the digest has received.

A recipient's day is claimed before its digest is published, and its changes are recorded afterwards. A crash
between the two therefore causes no second digest that day, and the next day's has those changes.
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
"""A day, with a margin for the flexible window, retries and the end of daylight saving time."""
_MAX_ATTEMPTS: Final = 5
_WEEK: Final = timedelta(days=7)
_Day = Annotated[str, AfterValidator(lambda text: date.fromisoformat(text).isoformat())]


class BatchPart(NamedTuple):
    """One owner's changes in one object of the queue.

    A recipient that has one part may still need another, for example after an owner's topic was removed.
    """

    batch_id: str
    owner: str = ""

    @property
    def name(self) -> str:
        """The stored form."""
        return f"{self.batch_id} {self.owner}".removesuffix(" ")


class RecipientLog(LenientModel):
    """The deliveries to one topic, or to chat.

    Attributes:
        claimed_on: The last day on which a digest may have been published.
        claimed_by: Identifies the invocation that claimed that day.
        batches: The names of the parts of the queue that it has received (see `BatchPart`).
        critical_values: The open critical findings of its last digest (see `hash_value`).
    """

    claimed_on: _Day | None = None
    claimed_by: str = ""
    batches: list[str] = Field(default=[])
    critical_values: list[str] = Field(default=[])


class DigestState(VersionedModel):
    """The stored state of the digest.

    Attributes:
        next_weekly_on: When all open findings are next listed.
        weekly_due: The recipients that have not received the last such list.
        finished_at: When an invocation last ended, even if it had nothing to send.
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

    def update_recipient(self, name: str, **fields: object) -> "DigestState":
        """Return the state with other values in a recipient's log."""
        log = self.get_recipient(name).model_copy(update=fields)
        return self.model_copy(update={"recipients": self.recipients | {name: log}})


class DigestStateStore:
    """Loads the state, and updates it for one day with conditional writes.

    All methods raise `PublishError` if S3 fails, or if a newer release wrote the state.

    Attributes:
        was_corrupt: The stored state was corrupt. An empty one replaces it, as it does an outdated one.
    """

    def __init__(self, bucket: ReportBucket, day: date) -> None:
        self.day = day
        self.was_corrupt = False
        self._bucket = bucket
        self._invocation = uuid4().hex
        self.state, self._etag = self._load()

    def schedule_weekly(self, recipients: Collection[str]) -> None:
        """On every seventh day, make the list of all that is open due for the recipients that have some."""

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
        """Return whether this invocation may publish the recipient's digest of the day."""
        day = self.day.isoformat()

        def add_claim(state: DigestState) -> DigestState:
            if state.get_recipient(recipient).claimed_on == day:
                return state
            return state.update_recipient(recipient, claimed_on=day, claimed_by=self._invocation)

        self._update(add_claim)
        return self.state.get_recipient(recipient).claimed_by == self._invocation

    def release(self, recipient: str) -> None:
        """Let a retry publish the digest that this invocation could not."""
        self._update(lambda state: state.update_recipient(recipient, claimed_on=None))

    def record_delivery(
        self, recipient: str, batches: Collection[str], critical_values: Collection[str]
    ) -> None:
        """Record what a recipient has received (see `RecipientLog`), and any weekly list that was due."""

        def change(state: DigestState) -> DigestState:
            due = [name for name in state.weekly_due if name != recipient]
            state = state.update_recipient(
                recipient, batches=sorted(batches), critical_values=sorted(critical_values)
            )
            return state.model_copy(update={"weekly_due": due})

        self._update(change)

    def record_finish(self, now: datetime, problems: list[str]) -> None:
        """Record the invocation's result for `doctor`."""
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
            self.was_corrupt = error.condition == "corrupt"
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
