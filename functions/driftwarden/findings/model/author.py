"""What event history shows about the author of a finding's value."""

from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Annotated, Final, Literal

from driftwarden.core.finding_status import Certainty, ChangeActor, MissingAuthor, append_earlier_writers
from driftwarden.core.formatting.timestamps import format_optional_timestamp, format_timestamp
from driftwarden.core.json_model import OptionalTime, Time
from driftwarden.core.stored_dataclasses import StoredDataclass

CLOUDFORMATION_TOOL: Final = "CloudFormation"
"""The `Writer.tool` of a request that CloudFormation made for its caller."""
SDK_TOOL: Final = "an AWS SDK"
"""The `Writer.tool` of a program that names only its SDK. cdkd uses the SDK for JavaScript."""


class AuthorState(StrEnum):
    """The result of the test for a confirmed author."""

    CONFIRMED = "confirmed"
    """One role wrote the value, and no other identity can have."""
    PENDING = "pending"
    """Event history may still confirm a role."""
    UNCONFIRMED = "unconfirmed"


@dataclass(frozen=True, slots=True, kw_only=True)
class AuthorQuery:
    """What a lookup needs to know about a value, which may no longer be live.

    Attributes:
        after: Start of the last scan that did not show the value. If None, the last deploy is used.
        seen_at: When a scan first showed it.
        scalar_hashes: Of a scalar's spellings, or of the scalars in a list or map. None of a masked value.
        is_removed: The property or element no longer exists.
        key_parts: For a tag, a list element or a child: hashes of what a request needs to name it.
        added: Hashes of the terms that the expected value lacks (see `queries.py`).
        removed: If no term was added, hashes of those that only the expected value has.
        is_policy: The terms are those of policy statements.
        skipped_after: For a revision that does not follow the one that it replaced: when that one was
            released. A revision that was registered since then may have been copied.
    """

    after: OptionalTime = None
    seen_at: Time
    scalar_hashes: tuple[str, ...] = ()
    is_scalar: bool = False
    is_removed: bool = False
    key_parts: tuple[str, ...] = ()
    added: tuple[str, ...] = ()
    removed: tuple[str, ...] = ()
    is_policy: bool = False
    skipped_after: OptionalTime = None

    def starts_before(self, event_time: str) -> bool:
        """Return whether CloudTrail's `eventTime`, which can be malformed, is later than `after`."""
        return format_optional_timestamp(self.after) < event_time

    def ends_before(self, event_time: str) -> bool:
        """Return whether CloudTrail's `eventTime` is later than `seen_at`."""
        return format_timestamp(self.seen_at) < event_time


@dataclass(frozen=True, slots=True, kw_only=True)
class Writer:
    """An identity that wrote a property, with the write that explains the value best. All texts are redacted.

    Attributes:
        key: Identifies the identity in all stacks and accounts (see `WriteEvent.identity`). Use nothing else
            to compare two writers.
        person: The most specific name in the CloudTrail record. A caller can choose it.
        role: The caller's role as it is written for the stack (see `core/roles.py`), or "".
        is_tool: The role is not in a person's session, so it can be confirmed, and match a `by` rule.
        is_service: An AWS service made the write for a resource of its own, as EMR does for a cluster.
        is_from_change_event: Only a change event shows the write. Event history does not have it yet.
        time: The text of the record's `eventTime`.
        certainty: See `ChangeActor`.
        is_earlier: The write did not set the live value. A later write may have copied from it.
    """

    key: str = ""
    person: str
    role: str = ""
    is_tool: bool = False
    is_service: bool = False
    is_from_change_event: bool = False
    tool: str = ""
    event: str = ""
    time: str = ""
    url: str = ""
    certainty: Certainty = "resource only"
    is_earlier: bool = False

    @property
    def name(self) -> str:
        """For example `role Release` for a tool, and `alice (role Admin)` or `alice` for a person."""
        if self.is_tool:
            return f"role {self.role}"
        return self.to_actor().name

    @property
    def is_manual(self) -> bool:
        """Whether it is neither a tool, nor an AWS service, nor CloudFormation on behalf of its caller."""
        return not (self.is_tool or self.key.startswith("service/") or self.tool == CLOUDFORMATION_TOOL)

    def to_actor(self) -> ChangeActor:
        """Return the form that reports and alerts have."""
        return ChangeActor(
            person=self.person,
            role=self.role,
            tool=self.tool,
            event=self.event,
            time=self.time,
            certainty=self.certainty,
            url=self.url,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Author:
    """Who wrote one value. Alerts, rules, `explain` and plans all use this. All texts are redacted.

    Attributes:
        role: The confirmed role, or the only one that can still be confirmed (see `core/roles.py`).
        identities: Everyone who wrote the property since the last scan, the likeliest author first.
        has_gaps: Someone else may have written it, because some writes were not read or name no resource.
        doubt: Why no author is confirmed.
        lookup_error: Set if event history could not be read. `doubt` then has the cause and the remedy.
        query: Set while a later lookup can change the result. Without it, the author is final.
    """

    state: AuthorState
    role: str = ""
    identities: tuple[Annotated[Writer, StoredDataclass()], ...] = ()
    has_gaps: bool = False
    doubt: str = ""
    lookup_error: Literal["", "denied", "failed", "postponed"] = ""
    query: Annotated[AuthorQuery, StoredDataclass()] | None = None

    @property
    def confirmed_role(self) -> str:
        """The role if it is confirmed, otherwise ""."""
        if self.state is AuthorState.CONFIRMED:
            return self.role
        return ""

    @property
    def is_postponed(self) -> bool:
        """Whether the lookup was left to a later scan, so that other stacks' alerts would not wait for it."""
        return self.lookup_error == "postponed"

    @property
    def writers(self) -> tuple[Writer, ...]:
        """The identities that can have set the live value."""
        return tuple(writer for writer in self.identities if not writer.is_earlier)

    @property
    def earlier_writers(self) -> tuple[str, ...]:
        """The names of the other identities."""
        return tuple(writer.name for writer in self.identities if writer.is_earlier)

    @property
    def who(self) -> ChangeActor | None:
        """The likeliest write, as reports and alerts have it. None if no known write explains the value."""
        if not self.writers:
            return None
        first, *others = self.writers
        actor = replace(first.to_actor(), others=tuple(writer.name for writer in others))
        if others or self.has_gaps:
            return replace(actor, certainty="resource only")
        return actor

    @property
    def lacks_trail_record(self) -> bool:
        """Whether a later lookup may find the write, because CloudTrail shows none of the property yet."""
        has_trail_record = any(writer.certainty != "resource only" for writer in self.writers)
        return self.state is AuthorState.PENDING and not has_trail_record and self.lookup_error != "denied"

    @property
    def predates_scans(self) -> bool:
        """Whether the lookup is for a value that the first scan of its resource already showed."""
        return self.query is not None and not self.query.after

    def explain_missing(self, *, is_recent: bool, is_initial: bool = False) -> MissingAuthor | None:
        """Return why there is no `who`, or None if there is one.

        Args:
            is_recent: The value was found so shortly before the lookup that CloudTrail can be late.
            is_initial: The stack's first scan showed the value. A final author no longer knows that.
        """
        if self.writers:
            return None
        if self.lookup_error:
            return MissingAuthor(reason=self.doubt, is_late=self.is_postponed)
        if is_initial or self.predates_scans:
            return MissingAuthor(reason="the edit was made before the first scan")
        if is_recent and self.lacks_trail_record:
            return MissingAuthor(reason="CloudTrail can be 15 minutes late", is_late=True)
        return MissingAuthor(reason=self.doubt)

    @property
    def description(self) -> str:
        """For example `role Release (confirmed)`, or `unknown, because event history shows no write`."""
        if self.confirmed_role:
            return f"role {self.role} (confirmed)"
        text = f"unknown, because {self.doubt}"
        if self.lacks_trail_record:
            text = f"not known yet, because {self.doubt}"
        if self.writers:
            names = sorted(writer.name for writer in self.writers)
            text = f"{' or '.join(names)} (not confirmed, because {self.doubt})"
        return append_earlier_writers(text, self.earlier_writers)
