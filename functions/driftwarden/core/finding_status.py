"""What the finding history adds to a finding."""

from dataclasses import dataclass, field
from typing import Any, Final, Literal, TypeAlias

Certainty: TypeAlias = Literal["exact", "operation", "resource only"]

CERTAINTIES: Final[tuple[Certainty, ...]] = ("exact", "operation", "resource only")
_QUALIFIERS: Final = {"exact": "", "operation": "probably ", "resource only": "possibly "}


@dataclass(frozen=True, slots=True, kw_only=True)
class ChangeActor:
    """The principal and CloudTrail event that most likely caused a change.

    Attributes:
        certainty: `exact` if the event sets the property to its live value, and `operation` if it sets the
            property. `resource only` for any other write, for several writers, and for incomplete history.
        others: The other principals who may have made the change.
    """

    person: str
    role: str = ""
    tool: str
    event: str
    time: str
    certainty: Certainty
    url: str
    others: tuple[str, ...] = ()
    unknown_fields: dict[str, Any] | None = field(default=None, compare=False)

    @property
    def summary(self) -> str:
        """The names with any doubt, such as `alice`, `probably alice` or `possibly alice or bob`."""
        return _QUALIFIERS[self.certainty] + " or ".join((self.person, *self.others))

    @property
    def description(self) -> str:
        """A one-line summary such as `alice (role Admin): PutRolePolicy at ..., console [exact]`."""
        actor = self.person
        if self.role:
            actor += f" (role {self.role})"
        text = f"{actor}: {self.event} at {self.time}, {self.tool} [{self.certainty}]"
        return _QUALIFIERS[self.certainty] + ", or ".join((text, *self.others))


@dataclass(frozen=True, slots=True, kw_only=True)
class FindingStatus:
    """A finding's lifecycle state, its times (ISO 8601, UTC) and the number of scans that reported it.

    `tool_role` is the role to offer for `ignore --by`, if only that role is known to have written the value.
    """

    state: str
    since: str
    first_seen: str
    count: int
    who: ChangeActor | None = None
    tool_role: str = ""
