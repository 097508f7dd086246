"""Define `Safeguard`, a reason to leave one value out of a bulk revert.

A bulk revert selects a whole stack or resource, so the user may not have looked at each value. For example,
it keeps a `Deny` statement that was added to a role. To remove the statement, the user selects its own path.
"""

from dataclasses import dataclass

from driftwarden.core.severity import SeverityLevel


@dataclass(frozen=True, slots=True)
class Safeguard:
    """A reason to revert a value only if the user selects it by its own path.

    Attributes:
        kind: A stable name, which plans store. If an item gains a kind after its approval, the approval no
            longer applies. The texts are not compared, so they can be reworded.
        reason: Why a revert of a whole stack or resource skips the value, as a clause that follows "because".
            If empty, the value is not skipped, and the plan only mentions the consequence.
        level: The severity of the consequence.
        consequence: The warning about what may happen if the value is reverted.
        reopens_access: Whether the revert may allow access that is now blocked.
        restates: Ids of the severity rules that say the same as `consequence`, to deduplicate the warnings.
    """

    kind: str
    reason: str
    level: SeverityLevel
    consequence: str
    reopens_access: bool = False
    restates: tuple[str, ...] = ()

    @property
    def is_note(self) -> bool:
        """Whether this safeguard only notes a side effect in the plan. The value is reverted as usual."""
        return not self.reason
