"""Tests for the gate's documents and their JSON Schemas."""

import json
from collections.abc import Callable
from importlib.resources import files
from typing import Any

import jsonschema
import pytest

from driftwarden.core.stacks import SourceKind
from driftwarden.gate.documents import (
    ApprovalRequest,
    Decision,
    PlanDocument,
    ResourceRevertResult,
    RunOutcome,
    RunStatus,
    Verification,
    VerificationStatus,
)
from scripts.generate.json_schemas import DOCUMENT_MODELS, render_schema


@pytest.mark.parametrize("name", sorted(DOCUMENT_MODELS))
def test_published_schema_matches_model(name: str) -> None:
    published = (
        files("driftwarden.gate").joinpath("schemas", f"{name}.schema.json").read_text(encoding="utf-8")
    )
    assert published == render_schema(DOCUMENT_MODELS[name]), "run: make schemas"


def test_documents_validate_and_round_trip(
    plan: PlanDocument,
    approval: Callable[..., ApprovalRequest],
    decision: Decision,
    result: Callable[..., ResourceRevertResult],
    verification: Callable[..., Verification],
) -> None:
    verified = verification(Orders=VerificationStatus.IN_SYNC)
    results = [result("Orders", remaining=[{"path": "P", "from": 1}])]
    outcome = RunOutcome(
        schema_version=1,
        ending=RunStatus.PARTIALLY_REVERTED,
        stack="Shop",
        region="eu-central-1",
        source=SourceKind.CDKD,
        plan_id=plan.plan_id,
        number=1,
        execution="arn",
        ended_at="2025-01-31T08:22:00Z",
        requested_by=None,
        reason="undo",
        decision=decision,
        results=results,
        verification=verified,
        error=None,
    )
    built = {
        "plan": plan,
        "approval": approval(),
        "decision": decision,
        "result": results[0],
        "verification": verified,
        "outcome": outcome,
    }
    assert set(built) == set(DOCUMENT_MODELS)
    for name, document in built.items():
        stored: dict[str, Any] = json.loads(document.to_json_bytes())
        jsonschema.validate(stored, json.loads(render_schema(DOCUMENT_MODELS[name])))
        assert DOCUMENT_MODELS[name].model_validate(stored) == document


def test_absent_value_is_omitted(result: Callable[..., ResourceRevertResult]) -> None:
    built = result("Orders", remaining=[{"path": "P", "to": None}])
    assert json.loads(built.to_json_bytes())["remaining"] == [{"path": "P", "to": None}]
