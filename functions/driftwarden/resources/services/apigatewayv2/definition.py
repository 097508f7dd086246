"""The routes, authorizers and settings that the OpenAPI definition of an HTTP API creates.

The `_expand*` functions derive the expected values from the definition, and the `_read*` functions return the
live ones in the same shape. Routes are compared under the synthetic property `DefinedRoutes`, with keys such
as `GET:/pets`. Unknown and skipped parts are reported as not compared.
"""

from typing import Any, Final

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import Properties
from driftwarden.core.property_paths import get_value
from driftwarden.core.unknown_values import format_unknown
from driftwarden.resources.services.apigatewayv2.children import LIST_AUTHORIZERS, LIST_ROUTES, identify_route
from driftwarden.resources.spec.children import ChildRead, list_call
from driftwarden.resources.spec.converters import to_camel_case
from driftwarden.resources.spec.expansion import DefinedChildren, Expansion, ExpansionInput
from driftwarden.resources.spec.openapi import (
    EXTENSION_PREFIX,
    REIMPORT,
    OpenApiDefinition,
    find_skipped_extensions,
    report_skipped_parts,
    select_undeclared,
)
from driftwarden.resources.spec.openapi_fields import (
    as_list,
    as_map,
    as_text,
    convert_authorization,
    convert_integration,
    get_or_unknown,
    select_authorizers,
    select_fields,
)
from driftwarden.resources.spec.openapi_security import get_authorization, list_authorizers

_LIST_INTEGRATIONS = list_call("GetIntegrations", {"ApiId": "{id}"}, "Items")
_INTEGRATION_DEFAULTS: Final = {
    **dict.fromkeys(("type", "uri", "httpMethod", "credentials", "connectionId", "integrationSubtype")),
    **dict.fromkeys(("requestParameters", "responseParameters", "tlsConfig")),
    "connectionType": "INTERNET",
    "payloadFormatVersion": "1.0",
    "timeoutInMillis": 30000,
}
"""The compared fields with their defaults (CreateIntegration reference). An import ignores the others."""
_DEFINITION_NAMES: Final = {
    "AuthorizerCredentialsArn": "authorizerCredentials",
    "AuthorizerType": "type",
    "CredentialsArn": "credentials",
    "IntegrationMethod": "httpMethod",
    "IntegrationType": "type",
    "IntegrationUri": "uri",
}
_CORS: Final = ("allowCredentials", "allowHeaders", "allowMethods", "allowOrigins", "exposeHeaders", "maxAge")


def _expand_integration(definition: OpenApiDefinition, value: Any) -> dict[str, Any]:
    integration = convert_integration(definition.resolve(value), _INTEGRATION_DEFAULTS)
    if as_text(integration.get("Type")) not in ("AWS_PROXY", "HTTP_PROXY"):
        raise ValueUnavailable("the OpenAPI definition has an integration type that HTTP APIs do not support")
    return integration


def _expand_route(definition: OpenApiDefinition, value: Any) -> dict[str, Any]:
    operation = definition.resolve(value)
    route = get_authorization(definition, operation)
    del route["ApiKeyRequired"]  # HTTP APIs have no API keys.
    if integration := operation.get(f"{EXTENSION_PREFIX}integration"):
        route["Integration"] = get_or_unknown(_expand_integration, definition, integration)
    return route


def _add_tags(declared: Any, defined: Any) -> dict[str, Any]:
    """A tag without the extension gets an empty value (Developer Guide, "x-amazon-apigateway-tag-value")."""
    tags = {}
    for item in as_list(defined):
        tag = as_map(item)
        tags[as_text(tag.get("name"))] = tag.get(f"{EXTENSION_PREFIX}tag-value", "")
    return {**tags, **as_map(declared)}


def _expand(given: ExpansionInput) -> Properties:
    definition = OpenApiDefinition(given)
    declared = given.record.properties
    routes = {}
    for path, operations in definition.iter_paths(declared.get("BasePath", "ignore")):
        for method, operation in operations.items():
            key = f"{method}:{path}"
            if method == "ANY" and path.endswith("/$default"):
                key = "$default"
            routes[key] = get_or_unknown(_expand_route, definition, operation)

    root = definition.root
    authorizers = list_authorizers(definition)
    for name in authorizers.keys() - {get_value(route, ("Authorizer",)) for route in routes.values()}:
        authorizers[name] = format_unknown("an import may skip an authorizer that no route names")

    skipped = find_skipped_extensions(
        root, compared=("cors", "endpoint-configuration", "importexport-version")
    )
    defined = {
        "CorsConfiguration": get_or_unknown(
            lambda: select_fields(as_map(root.get(f"{EXTENSION_PREFIX}cors")), *_CORS)
        ),
        "DefinedAuthorizers": authorizers,
        "DefinedRoutes": routes,
        "Description": definition.get_info("description"),
        "DisableExecuteApiEndpoint": definition.get_endpoint_configuration().get("disableExecuteApiEndpoint"),
        "Name": definition.get_info("title"),
        "Version": definition.get_info("version"),
    }
    report_skipped_parts(given, skipped)

    values = select_undeclared(defined, declared)
    if root.get("tags"):
        values["Tags"] = get_or_unknown(_add_tags, declared.get("Tags"), root["tags"])
    return values


def _to_definition_format(item: Properties) -> dict[str, Any]:
    fields = {}
    for name, value in item.items():
        key = _DEFINITION_NAMES.get(name, to_camel_case(name))
        if name in ("JwtConfiguration", "TlsConfig"):
            fields[key] = _to_definition_format(value)
        else:
            fields[key] = value
    return fields


def _read_route(read: ChildRead, route: Properties) -> dict[str, Any]:
    kind = route.get("AuthorizationType", "NONE")
    authorizer = route.get("AuthorizerId")
    # The definition knows authorizers only by name, which is unique within an API.
    names = {}
    if authorizer:
        names = {item["AuthorizerId"]: item["Name"] for item in read.fetch(LIST_AUTHORIZERS)}

    result = convert_authorization(kind, names.get(authorizer, authorizer), route.get("AuthorizationScopes"))
    if not route.get("Target"):
        return result

    for integration in read.fetch(_LIST_INTEGRATIONS):
        if route["Target"] == f"integrations/{integration['IntegrationId']}":
            result["Integration"] = convert_integration(
                _to_definition_format(integration), _INTEGRATION_DEFAULTS
            )
    return result


def _read_routes(read: ChildRead, expected: Properties) -> Properties:
    routes = {identify_route(route): route for route in read.fetch(LIST_ROUTES)}
    return {key: _read_route(read, route) for key, route in routes.items() if key in expected}


def _read_authorizers(read: ChildRead, expected: Properties) -> Properties:
    live = [_to_definition_format(authorizer) for authorizer in read.fetch(LIST_AUTHORIZERS)]
    return select_authorizers(live, expected, default_ttl=0)


DEFINITION = Expansion(
    document_properties=("Body", "BodyS3Location"),
    options=("BasePath",),
    expand=_expand,
    targets=("CorsConfiguration", "Description", "DisableExecuteApiEndpoint", "Name", "Tags", "Version"),
    children={
        "DefinedAuthorizers": DefinedChildren(
            resource_type="AWS::ApiGatewayV2::Authorizer",
            calls=(LIST_AUTHORIZERS,),
            read=_read_authorizers,
            advice=REIMPORT,
        ),
        "DefinedRoutes": DefinedChildren(
            resource_type="AWS::ApiGatewayV2::Route",
            calls=(LIST_ROUTES, LIST_AUTHORIZERS, _LIST_INTEGRATIONS),
            read=_read_routes,
            advice=REIMPORT,
        ),
    },
    collections=("Authorizers", "Routes"),
)
