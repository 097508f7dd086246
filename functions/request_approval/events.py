"""Conversion of state machine events to approval request and outcome documents."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Annotated, Any

from pydantic import BeforeValidator, ConfigDict, Field

from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import SourceKind, StackRef
from driftwarden.remediation.approval.audit_store import AuditStore, compute_decision_digest
from driftwarden.remediation.approval.documents import (
    OUTDATED_MESSAGE,
    PLAN_ID_PATTERN,
    SCHEMA_VERSION,
    ApprovalRequest,
    ResourceResult,
    RunOutcome,
    RunStatus,
)
from driftwarden.remediation.approval.rules import determine_run_status, reconcile_results
from runtime.function import redactor
from runtime.gate import GateEvent, RunInput, get_current_time


class ApprovalRequestEvent(GateEvent):
    """The event from the `WaitForApproval` state, which carries the task token."""

    model_config = ConfigDict(extra="ignore")

    task_token: str = Field(min_length=1)


def build_approval_request(
    run: RunInput,
    execution: str,
    *,
    token: str = "",
    requested_at: datetime,
    timeout_seconds: int,
    hidden_warnings: int = 0,
) -> ApprovalRequest:
    """Build an approval request that expires `timeout_seconds` after `requested_at`."""
    return ApprovalRequest(
        schema_version=SCHEMA_VERSION,
        plan_id=run.plan_id,
        number=run.number,
        stack=run.stack,
        region=run.region,
        source=run.source,
        task_token=token,
        execution=execution,
        requested_by=run.requested_by,
        reason=redactor.redact_text(run.reason),
        requested_at=format_timestamp(requested_at),
        expires_at=format_timestamp(requested_at + timedelta(seconds=timeout_seconds)),
        hidden_warnings=hidden_warnings,
    )


def _coerce_text(value: Any) -> str:
    return value if isinstance(value, str) and value else "unknown"


def _coerce_optional_text(value: Any) -> str | None:
    return value if isinstance(value, str) else None


def _coerce_source(value: Any) -> SourceKind:
    return next((kind for kind in SourceKind if kind == value), SourceKind.CDKD)


def _coerce_plan_id(value: Any) -> str | None:
    return value if isinstance(value, str) and re.fullmatch(PLAN_ID_PATTERN, value) else None


def _coerce_number(value: Any) -> int | None:
    return value if isinstance(value, int) and value > 0 else None


class PartialRunInput(GateEvent):
    """A run's input, parsed leniently because invalid input may be the reason that it failed."""

    model_config = ConfigDict(extra="ignore")

    stack: Annotated[str, BeforeValidator(_coerce_text)] = "unknown"
    region: Annotated[str, BeforeValidator(_coerce_text)] = "unknown"
    source: Annotated[SourceKind, BeforeValidator(_coerce_source)] = SourceKind.CDKD
    reason: Annotated[str | None, BeforeValidator(_coerce_optional_text)] = None
    requested_by: Annotated[str | None, BeforeValidator(_coerce_optional_text)] = None
    plan_id: Annotated[str | None, BeforeValidator(_coerce_plan_id)] = None
    number: Annotated[int | None, BeforeValidator(_coerce_number)] = None
    error: dict[str, Any] | None = None
    requester: str | None = None
    approver: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class OutcomeEvent:
    """The end of a run. For the status `executed`, the stored results determine the final status."""

    status: str
    run: PartialRunInput
    execution: str
    name: str
    scope: dict[str, Any] | None
    digest: str | None = None
    """Digest of the decision that the run received, if any."""

    def build_outcome(self, audit_store: AuditStore) -> RunOutcome:
        """Build the outcome document from the stored decision, results and verification."""
        run = self.run
        ref = StackRef(run.stack, run.region, run.source)
        decision = verification = None
        results: list[ResourceResult] = []
        if run.plan_id is not None and run.number is not None:
            decision = audit_store.get_decision(run.plan_id, run.number)
            verification = audit_store.get_verification(ref, run.plan_id, run.number)
            results = list(audit_store.get_results(decision).values()) if decision else []
        if verification:
            results, verification = reconcile_results(results, verification)
        genuine = decision is None or compute_decision_digest(decision) == self.digest
        status = RunStatus.FAILED if self.status == "executed" else RunStatus(self.status)
        if self.status == "executed" and decision is not None and genuine:
            status = determine_run_status(decision, results, verification)
        return RunOutcome(
            schema_version=SCHEMA_VERSION,
            ending=status,
            stack=run.stack,
            region=run.region,
            source=run.source,
            plan_id=run.plan_id,
            number=run.number,
            execution=self.execution,
            ended_at=format_timestamp(get_current_time()),
            requested_by=run.requested_by,
            reason=redactor.redact_text(run.reason or ""),
            decision=decision if genuine else None,
            results=results,
            verification=verification,
            requester=run.requester,
            approver=run.approver,
            scope=self.scope,
            error=self._get_error_message(status, genuine=genuine),
        )

    def _get_error_message(self, status: RunStatus, *, genuine: bool) -> str | None:
        if not genuine:
            return (
                "The stored decision was not received by the run: either delivery failed or it was forged. "
                "Check the object's version history to find who wrote it."
            )
        if self.scope is None and status in (RunStatus.CANCELLED, RunStatus.EXPIRED):
            return OUTDATED_MESSAGE
        return (
            format_execution_error(self.run.error)
            if status in (RunStatus.FAILED, RunStatus.STOPPED)
            else None
        )


def format_execution_error(error: dict[str, Any] | None) -> str | None:
    """Format a Step Functions `{Error, Cause}` object as redacted text, unwrapping Lambda errors."""
    if error is None:
        return None
    name, cause = str(error.get("Error", "Error")), str(error.get("Cause", ""))
    try:
        message = json.loads(cause)["errorMessage"]
    except (ValueError, KeyError, TypeError):
        message = cause
    return redactor.redact_text(f"{name}: {message}")
