"""Why an edit is not written into a template."""

from collections.abc import Sequence

from driftwarden.core.errors import DriftwardenError
from driftwarden.core.model import PropertyPath


class Refusal(DriftwardenError):
    """An edit cannot be kept safely. The message gives the reason and the next step, and quotes no value.

    Attributes:
        side_effects: The other values that the patch would change, as paths in the expanded template.
    """

    def __init__(
        self, reason: str, step: str = "Edit the file manually", side_effects: Sequence[PropertyPath] = ()
    ) -> None:
        super().__init__(f"{reason}. {step}.")
        self.side_effects = side_effects
