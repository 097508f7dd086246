"""Gate document fixtures, based on a plan with two revertible resources and a refused one."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.gate.documents import (
    SCHEMA_VERSION,
    ApprovalRequest,
    Decision,
    PlanDocument,
    ResourceRevertResult,
    Verification,
    VerificationStatus,
    VerifiedResource,
)
from driftwarden.gate.messages.notification import NotificationLinks
from driftwarden.gate.rules import DecisionRequest, build_decision, build_plan_document
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.storage.location import ReportLocation
from tests.support.gate.message_schema import check_message_schema
from tests.support.gate.plans import EXECUTION, NOW, make_refusal, make_resource

__all__ = ["check_message_schema"]


@pytest.fixture
def content() -> Callable[..., PlanContent]:
    def make(**overrides: Any) -> PlanContent:
        return PlanContent.model_validate(
            {
                "account": "111122223333",
                "stack": "Shop",
                "region": "eu-central-1",
                "source": "cdkd",
                "state": {"bucket": "state", "key": "k", "etag": '"e"', "versionId": None},
                "resources": [make_resource("Orders"), make_resource("Returns")],
                "refused": [make_refusal("Events")],
                **overrides,
            }
        )

    return make


@pytest.fixture
def plan(content: Callable[..., PlanContent]) -> PlanDocument:
    return build_plan_document(content(), now=NOW)


@pytest.fixture
def approval(plan: PlanDocument) -> Callable[..., ApprovalRequest]:
    def make(**overrides: Any) -> ApprovalRequest:
        defaults = {
            "schema_version": SCHEMA_VERSION,
            "plan_id": plan.plan_id,
            "number": 1,
            "stack": "Shop",
            "region": "eu-central-1",
            "source": "cdkd",
            "task_token": "the-task-token",
            "execution": EXECUTION,
            "requested_by": "arn:aws:iam::111122223333:user/ann",
            "reason": "undo",
            "requested_at": "2025-01-31T08:15:00Z",
            "expires_at": "2025-02-01T08:15:00Z",
        }
        return ApprovalRequest.model_validate(defaults | overrides)

    return make


@pytest.fixture
def decision_request(plan: PlanDocument) -> Callable[..., DecisionRequest]:
    def make(decision: Any = "approve", digits: int = 12) -> DecisionRequest:
        return DecisionRequest(
            decision=decision,
            plan_id=plan.plan_id[:digits],
            reason="fine",
            decided_by="bob",
            execution=EXECUTION,
        )

    return make


@pytest.fixture
def decision(
    approval: Callable[..., ApprovalRequest],
    plan: PlanDocument,
    decision_request: Callable[..., DecisionRequest],
) -> Decision:
    return build_decision(approval(), plan, decision_request(), now=NOW)


@pytest.fixture
def result(decision: Decision) -> Callable[..., ResourceRevertResult]:
    def make(
        name: str, status: RevertStatus = RevertStatus.REVERTED, **overrides: Any
    ) -> ResourceRevertResult:
        defaults: dict[str, Any] = {
            "reason": "",
            "remaining": [],
            "at": "2025-01-31T08:20:00Z",
            "execution": EXECUTION,
        }
        return ResourceRevertResult.model_validate(
            {
                **_get_run_fields(decision),
                "logicalId": name,
                "type": "AWS::SQS::Queue",
                "status": status,
                **defaults,
                **overrides,
            }
        )

    return make


@pytest.fixture
def verification(decision: Decision) -> Callable[..., Verification]:
    def make(**statuses: VerificationStatus) -> Verification:
        resources = [VerifiedResource(logical_id=n, proof=p, reason="") for n, p in statuses.items()]
        return Verification.model_validate(
            {**_get_run_fields(decision), "verifiedAt": "2025-01-31T08:21:00Z", "resources": resources}
        )

    return make


@pytest.fixture
def links() -> NotificationLinks:
    return NotificationLinks(
        document=ReportLocation(bucket="reports", key="plans/Shop/p.json", region="eu-central-1"),
        decide="arn:aws:states:eu-central-1:111122223333:stateMachine:Driftwarden-decide",
    )


def _get_run_fields(decision: Decision) -> dict[str, Any]:
    names = ("schemaVersion", "planId", "number", "stack", "region", "source")
    return {name: value for name, value in decision.to_dict().items() if name in names}
