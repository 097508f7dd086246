"""AWS App Mesh."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

GATEWAY_ROUTE = ResourceType(
    name="AWS::AppMesh::GatewayRoute",
    properties={
        "Spec.Http2Route.Match.QueryParameters": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "Spec.HttpRoute.Match.QueryParameters": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


ROUTE = ResourceType(
    name="AWS::AppMesh::Route",
    properties={
        "Spec.Http2Route.Match.QueryParameters": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "Spec.HttpRoute.Match.QueryParameters": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)
