"""The names of the resources that one smoke test creates."""

from __future__ import annotations

import re
import secrets
from dataclasses import dataclass, field
from typing import Final

from driftwarden.core.errors import UsageError
from driftwarden.fleet.deployment import INITIAL_SCANNER_STACKS

DEPLOYMENT_PREFIX: Final = "dwsmoke-"


@dataclass(frozen=True, slots=True)
class RunNames:
    """Names derived from a random id. The cleanup deletes nothing that these names do not identify.

    Raises:
        UsageError: The id is malformed.
    """

    run_id: str = field(default_factory=lambda: secrets.token_hex(5))

    def __post_init__(self) -> None:
        if not re.fullmatch(r"[0-9a-f]{10}", self.run_id):
            raise UsageError(f"{self.run_id} is not the id of a smoke test, which has 10 hexadecimal digits.")

    @property
    def deployment(self) -> str:
        return f"{DEPLOYMENT_PREFIX}{self.run_id}"

    @property
    def scanners(self) -> list[str]:
        """The possible names of the one scanner stack, whose number depends on the region."""
        return [f"{self.deployment}-scanners-{number}" for number in range(1, INITIAL_SCANNER_STACKS + 1)]

    @property
    def sample(self) -> str:
        """Has another prefix, because a deployment never reverts resources that are named after it."""
        return f"dwsample-{self.run_id}"

    @property
    def inbox(self) -> str:
        return f"{self.deployment}-inbox"

    @property
    def stacks(self) -> tuple[str, ...]:
        """All stacks, in an order in which they can be deleted."""
        return *self.scanners, self.deployment, self.sample

    @property
    def cleanup_command(self) -> str:
        return f'make smoke ARGS="--cleanup {self.run_id}"'
