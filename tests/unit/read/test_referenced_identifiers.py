"""Dynamic references in identifying properties are resolved before the resource is read."""

from collections.abc import Mapping
from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import DriftPolicy
from driftwarden.core.model import NotComparedCause, Outcome, ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.read.access import ReadAccess
from driftwarden.read.quotas import RateLimiter
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets.resolve.fetch import Resolution, ResolvedReference, UnresolvedReference
from driftwarden.secrets.resolve.required_reads import get_record_tokens
from driftwarden.secrets.resolve.resolvers import OfflineResolver
from tests.support.resources.responses import REGION, StubResponses

TOKEN = "{{resolve:ssm:/shop/api}}"


class ConstantResolver(OfflineResolver):
    """Resolver that returns the same result for every reference."""

    def __init__(self, resolution: Resolution) -> None:
        super().__init__()
        self._resolution = resolution

    def resolve_all(
        self, record: ResourceState, state: StackState, unneeded: object = ()
    ) -> Mapping[str, Resolution]:
        return dict.fromkeys(get_record_tokens(record), self._resolution)


def scan_route(api: str, resolution: Resolution, **extra: Any) -> ComparedResource:
    record = ResourceState(
        logical_id="Route",
        resource_type="AWS::ApiGatewayV2::Route",
        physical_id="r1",
        properties={"ApiId": api, "RouteKey": "GET /"},
        **extra,
    )
    state = StackState(
        ref=StackRef("Shop", REGION, SourceKind.CDKD),
        version=11,
        records={"Route": record},
        origin=StateOrigin(bucket="b", key="k", etag="e"),
    )
    return ResourceScanner(
        state=state,
        access=ReadAccess(region=REGION, clients=Clients(region=REGION), rate_limiter=RateLimiter()),
        resolver=ConstantResolver(resolution),
        context=ComparisonContext(region=REGION, account_id="111122223333", siblings=state.records),
        policy=DriftPolicy(strict=False),
    ).detect_drift(record)


@pytest.mark.parametrize("secret", [True, False])
@pytest.mark.parametrize("cdkd_capture", [None, {"ApiId": TOKEN, "RouteKey": "GET /"}])
def test_request_uses_resolved_value(responses: StubResponses, secret: bool, cdkd_capture: Any) -> None:
    responses["apigatewayv2:GetRoute"] = {"RouteId": "r1", "RouteKey": "GET /"}
    result = scan_route(TOKEN, ResolvedReference(text="a1b2c3d4", secret=secret), cdkd_capture=cdkd_capture)
    assert (result.resource.outcome, result.differences) == (Outcome.CLEAN, ())
    assert {params["ApiId"] for params in responses.get_requests("apigatewayv2:GetRoute")} == {"a1b2c3d4"}


@pytest.mark.parametrize(
    ("api", "extra"),
    [("***", {}), ("***", {"no_echo_leaves": (("ApiId",),)}), (TOKEN, {}), (f"x{TOKEN}", {})],
)
def test_unresolvable_identifier_is_not_read_or_reported_deleted(
    responses: StubResponses, api: str, extra: dict[str, Any]
) -> None:
    responses.add_error("apigatewayv2:GetRoute", "NotFoundException", status=404)
    result = scan_route(api, UnresolvedReference(cause=NotComparedCause.REFUSED, reason="refused"), **extra)
    assert result.resource.outcome in (Outcome.NOT_SUPPORTED, Outcome.NOT_COMPARED)
    assert "lacks a parameter" in result.resource.reason
    assert responses.calls == []
