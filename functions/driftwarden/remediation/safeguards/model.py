"""The safeguard, which keeps a value out of a bulk revert: one that selects a whole stack or resource."""

from __future__ import annotations

from dataclasses import dataclass

from driftwarden.core.severity import SeverityLevel


@dataclass(frozen=True, slots=True)
class Safeguard:
    """A reason for caution about reverting one value.

    Attributes:
        kind: A stable name, which plans store. A new kind voids an approval, but new wording does not.
        reason: Why the value is left out of a bulk revert. If empty, the plan only notes the consequence.
        level: The severity of the consequence.
        consequence: What may happen if the value is reverted.
        reopens_access: Whether the revert may allow access that is now blocked.
        restates: Ids of the severity rules that say the same as `consequence`.
    """

    kind: str
    reason: str
    level: SeverityLevel
    consequence: str
    reopens_access: bool = False
    restates: tuple[str, ...] = ()

    @property
    def is_note(self) -> bool:
        """Whether a bulk revert still changes the value."""
        return not self.reason
