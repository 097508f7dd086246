"""The smoke test's checks of the plan's page and of `respond` fail at each step that can go wrong."""

import html
import json
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.storage.s3 import ReportBucket
from scripts.smoke.checks.responses import check_acceptance, check_plan_page
from scripts.smoke.results import Verdict

STACK = StackId("111122223333", "us-east-1", "Shop", SourceKind.CLOUDFORMATION)
PAGE_KEY = "values/reports/111122223333/us-east-1/cfn.Shop/respond.html"
MACHINE = "arn:aws:states:us-east-1:111122223333:stateMachine:Driftwarden-respond"


def store(monkeypatch: pytest.MonkeyPatch, objects: dict[str, bytes]) -> None:
    monkeypatch.setattr(ReportBucket, "get_body", lambda _, key: objects.get(key))


def build_page(finding_id: str) -> bytes:
    text = html.escape(json.dumps({"name": "", "findings": [finding_id]}))
    return f'<a href="/view/{MACHINE}"></a><pre class="input" data-action="accept">{text}</pre>'.encode()


@pytest.mark.parametrize(("number", "verdict"), [(1, Verdict.HOLDS), (2, Verdict.FAILS)])
def test_approver_must_get_the_page_of_that_run(
    monkeypatch: pytest.MonkeyPatch, number: int, verdict: Verdict
) -> None:
    store(monkeypatch, {f"values/requests/{'a' * 64}-1.html": b"<html>"})
    record: Any = SimpleNamespace(plan=SimpleNamespace(plan_id="a" * 64), number=number)
    assert check_plan_page(Mock(), "reports", record).verdict is verdict


@pytest.mark.parametrize(
    ("page", "status", "is_suppressed", "verdict", "evidence"),
    [
        (build_page("1a"), "SUCCEEDED", True, Verdict.HOLDS, "suppressed the edit"),
        (b"", "SUCCEEDED", True, Verdict.FAILS, "page is missing"),
        (build_page("other"), "SUCCEEDED", True, Verdict.FAILS, "has no input"),
        (build_page("1a"), "FAILED", True, Verdict.FAILS, "is FAILED"),
        (build_page("1a"), "SUCCEEDED", False, Verdict.FAILS, "did not suppress"),
    ],
    ids=["accepted", "no page", "no input", "refused", "no effect"],
)
def test_acceptance_must_suppress_the_edit(
    monkeypatch: pytest.MonkeyPatch,
    page: bytes,
    status: str,
    is_suppressed: bool,
    verdict: Verdict,
    evidence: str,
) -> None:
    store(monkeypatch, {PAGE_KEY: page})
    states = Mock()
    states.start_execution.return_value = {"executionArn": "arn"}
    states.describe_execution.return_value = {"status": status, "cause": "Planted name"}
    report: Any = SimpleNamespace(findings=[SimpleNamespace(id="1a", suppression=is_suppressed)])
    result = check_acceptance(Mock(retrying_client=lambda _: states), "reports", STACK, "1a", lambda: report)
    assert (result.verdict, evidence in result.evidence) == (verdict, True)
    assert "Planted" not in result.evidence
