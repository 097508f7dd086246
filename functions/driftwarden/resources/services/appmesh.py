"""AWS App Mesh."""

from driftwarden.resources.spec.types import TERRAFORM_SET, ResourceType

GATEWAY_ROUTE = ResourceType(
    name="AWS::AppMesh::GatewayRoute",
    properties={
        "Spec.Http2Route.Match.QueryParameters": TERRAFORM_SET,
        "Spec.HttpRoute.Match.QueryParameters": TERRAFORM_SET,
    },
)


ROUTE = ResourceType(
    name="AWS::AppMesh::Route",
    properties={
        "Spec.Http2Route.Match.QueryParameters": TERRAFORM_SET,
        "Spec.HttpRoute.Match.QueryParameters": TERRAFORM_SET,
    },
)
