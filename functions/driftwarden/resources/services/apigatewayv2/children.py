"""Routes, stages and authorizers of an HTTP or WebSocket API."""

from collections.abc import Iterator
from operator import itemgetter
from typing import Final

from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    Removal,
    list_call,
)
from driftwarden.resources.spec.expansion import is_defined_in
from driftwarden.resources.spec.obstacles import Obstacle, build_authorizer_obstacle
from driftwarden.resources.spec.value_pairs import pair_fields
from driftwarden.resources.spec.writes import Write

_API: Final = {"ApiId": "{id}"}
_ARN: Final = "arn:{partition}:apigateway:{region}::/apis/{id}"
LIST_ROUTES = list_call("GetRoutes", _API, "Items")
LIST_AUTHORIZERS = list_call("GetAuthorizers", _API, "Items")


def identify_route(route: Child) -> str:
    """Return a route's key in the form `GET:/orders`."""
    return str(route["RouteKey"]).replace(" ", ":")


def _is_implicit_route(route: Child, read: ChildRead) -> bool:
    """Recognize the route of a quick-create API and the routes of an OpenAPI definition."""
    return bool(route.get("ApiGatewayManaged")) or is_defined_in("DefinedRoutes", identify_route)(route, read)


def _is_public_route(route: Child) -> bool:
    # A WebSocket API authorizes callers on $connect only, and CORS preflight requests carry no credentials.
    key = route["RouteKey"]
    is_entry = key in ("$connect", "$default") or (" /" in key and not key.startswith("OPTIONS "))
    return is_entry and route.get("AuthorizationType", "NONE") == "NONE" and not route.get("ApiKeyRequired")


def _list_authorized_routes(authorizer: Child, read: ChildRead) -> Iterator[Obstacle]:
    declared = {
        other.physical_id.replace("/", "|").rpartition("|")[2]: other.logical_id
        for other in read.siblings.values()
        if other.resource_type == "AWS::ApiGatewayV2::Route"
    }
    for route in read.fetch(LIST_ROUTES):
        is_authorized = route.get("AuthorizationType") in ("CUSTOM", "JWT")
        if is_authorized and route.get("AuthorizerId") == authorizer["AuthorizerId"]:
            owner = declared.get(route["RouteId"], "")
            yield build_authorizer_obstacle("Routes", identify_route(route), owner, read)


API_CHILDREN = (
    ChildCollection(
        name="Routes",
        calls=(LIST_ROUTES,),
        identity=identify_route,
        declared_by=(
            DeclaredBy(
                "AWS::ApiGatewayV2::Route",
                parent="ApiId",
                child_key="RouteId",
                values=pair_fields("AuthorizationType", "AuthorizerId", "RouteKey", "Target"),
            ),
        ),
        is_implicit=_is_implicit_route,
        created_by="CreateRoute",
        effect="An added route exposes another operation",
        public=("an API route without authorization was added", _is_public_route),
        removal=Removal(
            Write("DeleteRoute", {**_API, "RouteId": "{child.RouteId}"}),
            resources=(_ARN + "/routes/{child.RouteId}",),
            warning="requests to the route fail once the API is deployed",
        ),
    ),
    ChildCollection(
        name="Stages",
        calls=(list_call("GetStages", _API, "Items"),),
        identity="StageName",
        omit=("CreatedDate", "LastUpdatedDate", "DeploymentId", "LastDeploymentStatusMessage"),
        declared_by=(DeclaredBy("AWS::ApiGatewayV2::Stage", parent="ApiId", keys="StageName"),),
        is_implicit=lambda stage, _: bool(stage.get("ApiGatewayManaged")),
        created_by="CreateStage",
        effect="An added stage serves the API with its own logging and throttling settings",
        removal=Removal(
            Write("DeleteStage", {**_API, "StageName": "{child.StageName}"}),
            resources=(_ARN + "/stages/*",),
            warning="requests to the stage fail",
        ),
    ),
    ChildCollection(
        name="Authorizers",
        calls=(LIST_AUTHORIZERS,),
        identity="AuthorizerId",
        declared_by=(
            DeclaredBy(
                "AWS::ApiGatewayV2::Authorizer",
                parent="ApiId",
                keys=lambda record: record.physical_id.split("|"),
                values=pair_fields("AuthorizerUri", "JwtConfiguration.Issuer"),
            ),
        ),
        is_implicit=is_defined_in("DefinedAuthorizers", itemgetter("Name")),
        created_by="CreateAuthorizer",
        effect="An added authorizer can admit other callers",
        removal=Removal(
            Write("DeleteAuthorizer", {**_API, "AuthorizerId": "{child.AuthorizerId}"}),
            resources=(_ARN + "/authorizers/{child.AuthorizerId}",),
            warning="routes can no longer use the authorizer",
            list_obstacles=_list_authorized_routes,
        ),
    ),
)
