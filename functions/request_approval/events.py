"""Conversion of state machine events to approval request and outcome documents."""

from __future__ import annotations

import json
import re
from datetime import datetime, timedelta
from typing import Annotated, Any

from pydantic import BeforeValidator, ConfigDict, Field

from driftwarden.frozen import dataclass
from driftwarden.gate.archive import Archive, digest
from driftwarden.gate.documents import PLAN_ID, SCHEMA_VERSION, Approval, Ending, RunOutcome
from driftwarden.gate.rules import ending
from driftwarden.model import StackRef
from driftwarden.wording.moments import timestamp
from runtime.function import redactor
from runtime.gate import Event, Run, now


class Question(Event):
    """The event from the `WaitForApproval` state, which carries the task token."""

    model_config = ConfigDict(extra="ignore")

    task_token: str = Field(min_length=1)


def approval_of(
    run: Run, execution: str, *, token: str = "", asked_at: datetime, seconds: int, hidden_warnings: int = 0
) -> Approval:
    """Build an approval request that expires `timeout_seconds` after `requested_at`."""
    return Approval(
        schema_version=SCHEMA_VERSION,
        plan_id=run.plan_id,
        number=run.number,
        stack=run.stack,
        region=run.region,
        task_token=token,
        execution=execution,
        requested_by=run.requested_by,
        reason=redactor.redact_text(run.reason),
        requested_at=timestamp(asked_at),
        expires_at=timestamp(asked_at + timedelta(seconds=seconds)),
        hidden_warnings=hidden_warnings,
    )


def _text(value: Any) -> str:
    return value if isinstance(value, str) and value else "unknown"


def _optional_text(value: Any) -> str | None:
    return value if isinstance(value, str) else None


def _plan_id(value: Any) -> str | None:
    return value if isinstance(value, str) and re.fullmatch(PLAN_ID, value) else None


def _number(value: Any) -> int | None:
    return value if isinstance(value, int) and value > 0 else None


class Known(Event):
    """A run's input, parsed leniently because invalid input may be the reason that it failed."""

    model_config = ConfigDict(extra="ignore")

    stack: Annotated[str, BeforeValidator(_text)] = "unknown"
    region: Annotated[str, BeforeValidator(_text)] = "unknown"
    reason: Annotated[str | None, BeforeValidator(_optional_text)] = None
    requested_by: Annotated[str | None, BeforeValidator(_optional_text)] = None
    plan_id: Annotated[str | None, BeforeValidator(_plan_id)] = None
    number: Annotated[int | None, BeforeValidator(_number)] = None
    error: dict[str, Any] | None = None
    requester: str | None = None
    approver: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Telling:
    """The end of a run. For the status `executed`, the stored results determine the final status."""

    ending: str
    run: Known
    execution: str
    name: str
    digest: str | None = None
    """Digest of the decision that the run received, if any."""

    def outcome(self, archive: Archive) -> RunOutcome:
        """Build the outcome document from the stored decision, results and verification."""
        run = self.run
        ref = StackRef(run.stack, run.region)
        decision = verification = None
        results = []
        if run.plan_id is not None and run.number is not None:
            decision = archive.decision(run.plan_id, run.number)
            verification = archive.verification(ref, run.plan_id, run.number)
            results = list(archive.results(decision).values()) if decision else []
        genuine = decision is None or digest(decision) == self.digest
        verdict = Ending.FAILED if self.ending == "executed" else Ending(self.ending)
        if self.ending == "executed" and decision is not None and genuine:
            verdict = ending(decision, results, verification)
        return RunOutcome(
            schema_version=SCHEMA_VERSION,
            ending=verdict,
            stack=run.stack,
            region=run.region,
            plan_id=run.plan_id,
            number=run.number,
            execution=self.execution,
            ended_at=timestamp(now()),
            requested_by=run.requested_by,
            reason=redactor.redact_text(run.reason or ""),
            decision=decision if genuine else None,
            results=results,
            verification=verification,
            requester=run.requester,
            approver=run.approver,
            error=self._error(verdict, genuine=genuine),
        )

    def _error(self, verdict: Ending, *, genuine: bool) -> str | None:
        if not genuine:
            return (
                "The stored decision was not received by the run: either delivery failed or it was forged. "
                "Check the object's version history to find who wrote it."
            )
        return message_of(self.run.error) if verdict in (Ending.FAILED, Ending.STOPPED) else None


def message_of(error: dict[str, Any] | None) -> str | None:
    """Format a Step Functions `{Error, Cause}` object as redacted text, unwrapping Lambda errors."""
    if error is None:
        return None
    name, cause = str(error.get("Error", "Error")), str(error.get("Cause", ""))
    try:
        told = json.loads(cause)["errorMessage"]
    except (ValueError, KeyError, TypeError):
        told = cause
    return redactor.redact_text(f"{name}: {told}")
