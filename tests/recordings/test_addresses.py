"""Dynamic references in identifying properties are resolved before the resource is read."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import pytest

from driftwarden.clients import Clients
from driftwarden.compare import Context
from driftwarden.examine import Examiner
from driftwarden.model import Cause, Finding, Outcome, Record, StackRef, StackState, StateOrigin
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access
from driftwarden.secrets import Redactor
from driftwarden.secrets.resolve import Answer, Resolved, Unresolved, record_tokens
from tests.recordings.conftest import REGION, Answers

TOKEN = "{{resolve:ssm:/shop/api}}"


class Table:
    """Resolver that returns the same result for every reference."""

    def __init__(self, answer: Answer) -> None:
        self.redactor = Redactor()
        self._answer = answer

    def resolve_all(self, record: Record, state: StackState) -> Mapping[str, Answer]:
        return dict.fromkeys(record_tokens(record), self._answer)


def verdict(api: str, answer: Answer, **more: Any) -> Finding:
    record = Record(
        logical_id="Route",
        resource_type="AWS::ApiGatewayV2::Route",
        physical_id="r1",
        properties={"ApiId": api, "RouteKey": "GET /"},
        **more,
    )
    state = StackState(
        ref=StackRef("Shop", REGION),
        version=11,
        records={"Route": record},
        origin=StateOrigin(bucket="b", key="k", etag="e"),
    )
    return Examiner(
        state=state,
        access=Access(region=REGION, clients=Clients(region=REGION), limits=Limits()),
        resolver=Table(answer),
        context=Context(region=REGION, account_id="111122223333", siblings=state.records),
        undeclared="report",
    ).examine(record)


@pytest.mark.parametrize("secret", [True, False])
@pytest.mark.parametrize("observed", [None, {"ApiId": TOKEN, "RouteKey": "GET /"}])
def test_request_uses_resolved_value(answers: Answers, secret: bool, observed: Any) -> None:
    answers["apigatewayv2:GetRoute"] = {"RouteId": "r1", "RouteKey": "GET /"}
    finding = verdict(TOKEN, Resolved(text="a1b2c3d4", secret=secret), observed=observed)
    assert (finding.outcome, finding.changes) == (Outcome.CLEAN, ())
    assert {params["ApiId"] for params in answers.asked("apigatewayv2:GetRoute")} == {"a1b2c3d4"}


@pytest.mark.parametrize(
    ("api", "more"), [("***", {}), ("***", {"no_echo_leaves": (("ApiId",),)}), (TOKEN, {}), (f"x{TOKEN}", {})]
)
def test_unresolvable_identifier_is_not_read_or_reported_deleted(
    answers: Answers, api: str, more: dict[str, Any]
) -> None:
    answers.fails("apigatewayv2:GetRoute", "NotFoundException", status=404)
    finding = verdict(api, Unresolved(cause=Cause.REFUSED, reason="refused"), **more)
    assert finding.outcome in (Outcome.NOT_SUPPORTED, Outcome.NOT_COMPARED)
    assert "lacks a parameter" in finding.reason
    assert answers.calls == []
