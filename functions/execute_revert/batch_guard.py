"""Stops the executor between batches if the execution was stopped or Lambda is near its timeout."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

from driftwarden.core.errors import DeadlineExceededError, GateError, UnverifiedInvocationError
from driftwarden.gate.execution_verifier import EXECUTE_STATES
from runtime.gate import GateEnvironment

MAX_BATCH_MILLISECONDS: Final = 540_000
"""The longest wait for a service update, plus a margin."""


@dataclass(slots=True)
class BatchGuard:
    """Check that runs before each batch. `milliseconds_left` returns the invocation's remaining time."""

    environment: GateEnvironment
    execution: str
    milliseconds_left: Callable[[], int]
    batches_started: int = field(default=0)

    def __call__(self) -> None:
        """Raise DeadlineExceededError if time is short, or GateError if the execution was stopped."""
        # Always start the first batch, so that a plan that is slow to validate still makes progress.
        if self.batches_started and self.milliseconds_left() < MAX_BATCH_MILLISECONDS:
            raise DeadlineExceededError(
                "This invocation is near its timeout. The next one continues the revert."
            )
        self.batches_started += 1
        try:
            self.environment.verifier.require_running(self.execution, self.environment.run_arn)
            self.environment.verifier.require_state(self.execution, *EXECUTE_STATES)
        except UnverifiedInvocationError as error:
            # The invocation was verified at its start, so this is a stopped run and not a forgery.
            raise GateError(
                f"{self.execution} was stopped. Remaining resources were not reverted."
            ) from error
