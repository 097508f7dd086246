"""Methods, resources, stages, authorizers and API keys of a REST API."""

from collections.abc import Iterator
from operator import itemgetter
from typing import Final

from driftwarden.core.model import ResourceState
from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    Removal,
    join_properties,
    list_call,
)
from driftwarden.resources.spec.converters import pick
from driftwarden.resources.spec.expansion import is_defined_in
from driftwarden.resources.spec.obstacles import Obstacle, build_authorizer_obstacle
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.value_pairs import pair_fields
from driftwarden.resources.spec.writes import Write

_API: Final = {"restApiId": "{id}"}
_ARN: Final = "arn:{partition}:apigateway:{region}::/restapis/{id}"
LIST_RESOURCES = list_call("GetResources", {**_API, "limit": 500, "embed": ["methods"]}, "items")
LIST_AUTHORIZERS = list_call("GetAuthorizers", _API, "items")
_GET_METHOD = Call("GetMethod", _API)
_LIST_USAGE_PLANS = list_call("GetUsagePlans", {"limit": 500}, "items")
# If these cannot be listed, the stage is still reported, and API Gateway itself keeps a mapped one.
_UNLISTED: Final = ("AccessDeniedException", "BadRequestException", "NotFoundException")
_LIST_DOMAINS = list_call("GetDomainNames", {"limit": 500}, "items", *_UNLISTED)
_LIST_MAPPINGS = list_call("GetBasePathMappings", {"limit": 500}, "items", *_UNLISTED)
_LIST_PLAN_KEYS = list_call("GetUsagePlanKeys", {"limit": 500}, "items")


def _list_methods(read: ChildRead) -> Iterator[Child]:
    for resource in read.fetch(LIST_RESOURCES):
        for method in resource.get("resourceMethods", ()):
            yield {"resourceId": resource["id"], "path": resource["path"], "httpMethod": method}


def _identify_method(method: Child) -> str:
    return f"{method['httpMethod']}:{method['path']}"


def _is_implicit_resource(resource: Child, read: ChildRead) -> bool:
    """Recognize the root, and the paths that lead to a method of the OpenAPI definition."""
    paths = (key.partition(":")[2] for key in read.record.properties.get("DefinedMethods", ()))
    return resource["path"] == "/" or any(f"{path}/".startswith(f"{resource['path']}/") for path in paths)


def _list_api_keys(read: ChildRead) -> Iterator[Child]:
    """List the keys of the usage plans that include a stage of the API, without their secret values."""
    for plan in read.fetch(_LIST_USAGE_PLANS):
        if any(stage.get("apiId") == read.id for stage in plan.get("apiStages", ())):
            for key in read.fetch(_LIST_PLAN_KEYS, usagePlanId=plan["id"]):
                yield {"usagePlanId": plan["id"], "id": key["id"], "name": key.get("name", "")}


def _has_methods_or_subresources(resource: Child, read: ChildRead) -> bool:
    for other in read.fetch(LIST_RESOURCES):
        if other.get("parentId") == resource["id"]:
            return True
        if other["id"] == resource["id"] and other.get("resourceMethods"):
            return True
    return False


def _list_authorized_methods(authorizer: Child, read: ChildRead) -> Iterator[Obstacle]:
    declared = {
        (other.properties.get("ResourceId"), other.properties.get("HttpMethod")): other.logical_id
        for other in read.siblings.values()
        if other.resource_type == "AWS::ApiGateway::Method"
    }
    for resource in read.fetch(LIST_RESOURCES):
        for verb, method in resource.get("resourceMethods", {}).items():
            is_authorized = method.get("authorizationType") in ("COGNITO_USER_POOLS", "CUSTOM")
            if is_authorized and method.get("authorizerId") == authorizer["id"]:
                name = _identify_method({"httpMethod": verb, "path": resource["path"]})
                owner = declared.get((resource["id"], verb), "")
                yield build_authorizer_obstacle("Methods", name, owner, read)


def _describe_stage(stage: Child, read: ChildRead) -> Child:
    """Find the custom domains that map to a stage. A revert can move the stack's own mappings back."""
    name = stage["stageName"]
    misdirected = {
        (other.properties.get("DomainName"), other.properties.get("BasePath") or "(none)")
        for other in read.siblings.values()
        if other.resource_type == "AWS::ApiGateway::BasePathMapping" and other.properties.get("Stage") != name
    }
    domains = {
        domain["domainName"]
        for domain in read.fetch(_LIST_DOMAINS)
        for mapping in read.fetch(_LIST_MAPPINGS, **pick("domainName", "domainNameId")(domain))
        if (mapping.get("restApiId"), mapping.get("stage")) == (read.id, name)
        and (domain["domainName"], mapping.get("basePath")) not in misdirected
    }
    return {"mappedDomains": sorted(domains)}


def _get_stage_refusal(stage: Child) -> str:
    if domains := ", ".join(stage.get("mappedDomains", ())):
        return (
            "API Gateway does not delete a stage that has a base path mapping. Remove the mapping from "
            f"{domains}, and revert again"
        )
    return ""


def _get_id_parts(record: ResourceState) -> list[str]:
    return record.physical_id.split("|")


def _is_public_method(method: Child) -> bool:
    is_open = method.get("authorizationType") == "NONE" and not method.get("apiKeyRequired")
    return is_open and method["httpMethod"] != "OPTIONS"


REST_API_CHILDREN = (
    ChildCollection(
        name="Methods",
        calls=(LIST_RESOURCES, _GET_METHOD),
        list_children=_list_methods,
        identity=_identify_method,
        describe=lambda method, read: (
            read.fetch(_GET_METHOD, resourceId=method["resourceId"], httpMethod=method["httpMethod"]) or {}
        ),
        declared_by=(
            DeclaredBy(
                "AWS::ApiGateway::Method",
                parent="RestApiId",
                keys=join_properties("ResourceId", "HttpMethod"),
                child_key=lambda method: f"{method['resourceId']}:{method['httpMethod']}",
                values=pair_fields(AuthorizationType="authorizationType", AuthorizerId="authorizerId"),
            ),
        ),
        is_implicit=is_defined_in("DefinedMethods", _identify_method),
        created_by="PutMethod",
        effect="An added method exposes another operation",
        public=("an API method without authorization was added", _is_public_method),
        removal=Removal(
            Write(
                "DeleteMethod",
                {**_API, "resourceId": "{child.resourceId}", "httpMethod": "{child.httpMethod}"},
            ),
            resources=(_ARN + "/resources/{child.resourceId}/methods/{child.httpMethod}",),
            warning="deployed stages keep serving the method until the API is deployed again",
        ),
    ),
    ChildCollection(
        name="Resources",
        calls=(LIST_RESOURCES,),
        identity="path",
        omit=("resourceMethods",),
        declared_by=(
            DeclaredBy("AWS::ApiGateway::Resource", parent="RestApiId", keys=_get_id_parts, child_key="id"),
        ),
        is_implicit=_is_implicit_resource,
        created_by="CreateResource",
        level=SeverityLevel.LOW,
        effect="The API has an added path",
        removal=Removal(
            Write("DeleteResource", {**_API, "resourceId": "{child.id}"}),
            resources=(_ARN + "/resources/{child.id}",),
            warning="the path is no longer served after the next deployment of the API",
            has_dependents=_has_methods_or_subresources,
        ),
    ),
    ChildCollection(
        name="ApiKeys",
        calls=(_LIST_USAGE_PLANS, _LIST_PLAN_KEYS),
        list_children=_list_api_keys,
        identity=lambda key: f"{key['usagePlanId']}:{key['id']}",
        declared_by=(
            DeclaredBy("AWS::ApiGateway::UsagePlanKey", keys=join_properties("UsagePlanId", "KeyId")),
        ),
        created_by="CreateUsagePlanKey",
        effect="An added API key can call the API through a usage plan",
        removal=Removal(
            Write(
                "DeleteUsagePlanKey",
                {"usagePlanId": "{child.usagePlanId}", "keyId": "{child.id}"},
                # Several APIs of the stack can share the usage plan.
                already_applied_codes=("NotFoundException",),
            ),
            resources=(
                "arn:{partition}:apigateway:{region}::/usageplans/{child.usagePlanId}/keys/{child.id}",
            ),
            warning="the key is kept, but loses access to every API in the usage plan",
            allows_bulk_revert=True,
        ),
    ),
    ChildCollection(
        name="Stages",
        calls=(Call("GetStages", _API, result_path="item"), _LIST_DOMAINS, _LIST_MAPPINGS),
        identity="stageName",
        describe=_describe_stage,
        # A tool that owns the stage, such as Zappa, gives it a new deployment at each release.
        omit=("createdDate", "lastUpdatedDate", "cacheClusterStatus", "deploymentId", "mappedDomains"),
        declared_by=(
            DeclaredBy("AWS::ApiGateway::Stage", parent="RestApiId"),
            DeclaredBy("AWS::ApiGateway::Stage", parent="RestApiId", keys="StageName"),
            DeclaredBy("AWS::ApiGateway::Deployment", parent="RestApiId", keys="StageName"),
        ),
        created_by="CreateStage",
        effect="An added stage serves the API with its own logging, throttling and firewall settings",
        removal=Removal(
            Write("DeleteStage", {**_API, "stageName": "{child.stageName}"}),
            resources=(_ARN + "/stages/{child.stageName}",),
            warning="requests to the stage fail",
            refuse=_get_stage_refusal,
        ),
    ),
    ChildCollection(
        name="Authorizers",
        calls=(LIST_AUTHORIZERS,),
        identity="id",
        declared_by=(
            DeclaredBy(
                "AWS::ApiGateway::Authorizer",
                parent="RestApiId",
                keys=_get_id_parts,
                values=pair_fields(AuthorizerUri="authorizerUri"),
            ),
        ),
        is_implicit=is_defined_in("DefinedAuthorizers", itemgetter("name")),
        created_by="CreateAuthorizer",
        effect="An added authorizer can admit other callers",
        removal=Removal(
            Write("DeleteAuthorizer", {**_API, "authorizerId": "{child.id}"}),
            resources=(_ARN + "/authorizers/{child.id}",),
            warning="methods can no longer use the authorizer",
            list_obstacles=_list_authorized_methods,
        ),
    ),
)
