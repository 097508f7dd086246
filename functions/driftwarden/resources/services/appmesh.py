"""AWS App Mesh."""

from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType

_QUERY_PARAMETERS = {
    "Spec.Http2Route.Match.QueryParameters": TERRAFORM_SET,
    "Spec.HttpRoute.Match.QueryParameters": TERRAFORM_SET,
}

GATEWAY_ROUTE = ResourceType(
    name="AWS::AppMesh::GatewayRoute",
    properties=_QUERY_PARAMETERS,
)


ROUTE = ResourceType(
    name="AWS::AppMesh::Route",
    properties=_QUERY_PARAMETERS,
)
