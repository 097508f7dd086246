"""What subscribers and sinks have received. Only `notifications` adds to it."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import Annotated, Final, Self

from pydantic import Field

from driftwarden.core.json_model import LenientModel, OptionalTime, Time
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stored_dataclasses import StoredDataclass

IN_DIGEST: Final = "digest"
"""The `SentAlert.grouping` of a change that was queued for the digest."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SentAlert:
    """The last alert about a finding, problem or notice.

    Attributes:
        revision: The revision that it described.
        level: The severity; None for an end or a notice. Use `is_open` to tell.
        live_hash: See `TrackedFinding`.
        is_digest_only: The finding has had no alert since it last opened.
        pending_revisions: Those that had an alert while their author was pending.
        grouping: Why it had no message of its own, such as `cause` or `inventory`; or "".
        digest_reason: If it went to the digest, the value of its `DigestReason`. Version 0.11.0 stored none.
        incident: The name of the incident that an urgent message opened.
        masked_id: The `TrackedFinding.masked_id` that it showed.
    """

    revision: int
    at: Time
    level: SeverityLevel | None = None
    live_hash: str = ""
    is_digest_only: bool = False
    pending_revisions: tuple[int, ...] = ()
    grouping: str = ""
    digest_reason: str = ""
    incident: str = ""
    masked_id: str = ""

    @property
    def is_open(self) -> bool:
        """Whether it said that the finding or problem is open."""
        return self.level is not None

    @property
    def awaits_end(self) -> bool:
        """Whether the finding is open, and has had an alert since it opened."""
        return self.is_open and not self.is_digest_only

    def has_outdated_id(self, masked_id: str) -> bool:
        """Return whether it showed an id of a masked path, and that is not the finding's `masked_id` now."""
        return self.awaits_end and self.masked_id not in ("", masked_id)

    def as_ended(self) -> Self:
        """Return the alert as one that needs no reminder, and no message about an end."""
        return replace(self, level=None)

    def is_open_at_least(self, level: SeverityLevel) -> bool:
        """Return whether it said that the finding is open, with this severity or a higher one."""
        return self.level is not None and self.level.is_at_least(level)


class IncidentMember(LenientModel):
    """A finding, problem or notice that keeps an incident open.

    Attributes:
        stack: As `build_stack_path` formats it; "" for a problem of a fleet or an account.
        id: Its key in `SentLog.urgent`.
        value_id: Identifies the value that the pager got.
        is_brief: It was already undone or hidden when it was sent, so it ends with the next run.
        is_pending: Its message has not been published yet, or the topic had no confirmed subscriber.
    """

    stack: str
    id: str
    value_id: str
    is_brief: bool = False
    is_pending: bool = False


class Incident(LenientModel):
    """An urgent message that was sent at `paged_at`, and whose end has not been sent."""

    paged_at: Time
    members: list[IncidentMember]

    def merge(self, later: Self) -> Self:
        """Return the incident with the members of a repeated message."""
        members = {(member.stack, member.id): member for member in (*self.members, *later.members)}
        return later.model_copy(update={"members": list(members.values())})


class SentLog(LenientModel):
    """The alerts about the facts of one stored object.

    The fields from `known_authors` on concern all stacks of a fleet, so its stacks leave them empty.

    Attributes:
        alerts: The last alert on the owner's or the shared topic, by the id of its subject.
        urgent: The same for the urgent topic.
        chat: The same for chat. None while it equals `alerts`, so a new channel gets no old alerts.
        incidents: The open incidents, by name. A fleet's stack has one only until the fleet has stored it.
        sinks: Fingerprint of the last delivered update, by sink name and finding key.
        known_authors: When each author last edited, by scope (see `notifications/known_authors.py`).
        recent_causes: When each cause was last sent, for a few minutes.
        notice_times: When the messages of the last hour with notices about no stack were sent.
        claimed_at: When a sender began to deliver. Other senders then leave the delivery to it.
    """

    alerts: dict[str, Annotated[SentAlert, StoredDataclass()]] = Field(default={})
    urgent: dict[str, Annotated[SentAlert, StoredDataclass()]] = Field(default={})
    chat: dict[str, Annotated[SentAlert, StoredDataclass()]] | None = None
    incidents: dict[str, Incident] = Field(default={})
    sinks: dict[str, dict[str, str]] = Field(default={})
    known_authors: dict[str, dict[str, Time]] = Field(default={})
    recent_causes: dict[str, Time] = Field(default={})
    notice_times: list[Time] = Field(default=[])
    claimed_at: OptionalTime = None

    def forget(self, names: Collection[str]) -> Self:
        """Return the log without what any route or sink has received under these ids and finding keys."""

        def omit(entries: Mapping[str, object]) -> dict[str, object]:
            return {name: entry for name, entry in entries.items() if name not in names}

        return self.model_copy(
            update={
                "alerts": omit(self.alerts),
                "urgent": omit(self.urgent),
                "chat": self.chat and omit(self.chat),
                "sinks": {sink: omit(entries) for sink, entries in self.sinks.items()},
            }
        )
