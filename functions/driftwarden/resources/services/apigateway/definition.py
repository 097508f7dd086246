"""The methods, authorizers and settings that the OpenAPI definition of a REST API creates.

The `_expand*` functions derive the expected values from the definition, and the `_read*` functions return the
live ones in the same shape. Methods are compared under the synthetic property `DefinedMethods`, with keys
such as `GET:/pets`. Unknown and skipped parts are reported as not compared.
"""

from typing import Any, Final

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import Properties
from driftwarden.resources.services.apigateway.children import LIST_AUTHORIZERS, LIST_RESOURCES
from driftwarden.resources.spec.children import ChildRead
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

_INTEGRATION_DEFAULTS: Final = {
    **dict.fromkeys(("type", "uri", "httpMethod", "credentials", "connectionId", "integrationTarget")),
    **dict.fromkeys(("cacheKeyParameters", "contentHandling", "requestParameters", "requestTemplates")),
    "connectionType": "INTERNET",
    "passthroughBehavior": "WHEN_NO_MATCH",
    "responseTransferMode": "BUFFERED",
    "timeoutInMillis": 29000,
    "tlsConfig": {"insecureSkipVerification": False},
}
"""The compared fields with their defaults (PutIntegration reference)."""
_RESPONSE: Final = ("contentHandling", "responseParameters", "responseTemplates", "selectionPattern")
_SETTINGS: Final = (
    "api-key-source",
    "binary-media-types",
    "endpoint-configuration",
    "minimum-compression-size",
)


def _convert_integration(fields: Properties, responses: Properties) -> dict[str, Any]:
    by_status = {status: select_fields(response, *_RESPONSE) for status, response in responses.items()}
    integration = convert_integration(fields, _INTEGRATION_DEFAULTS)
    if by_status:
        integration["IntegrationResponses"] = by_status
    return integration


def _expand_integration(definition: OpenApiDefinition, value: Any, skipped: set[str]) -> dict[str, Any]:
    """Return the expected integration, and add the names of its uncompared parts to `skipped`."""
    fields = definition.resolve(value)
    responses = {}
    # A REST API ignores the payload format version.
    others = fields.keys() - {*_INTEGRATION_DEFAULTS, "payloadFormatVersion", "responses"}
    skipped.update(f"{name} of integrations" for name in others)
    for pattern, item in as_map(fields.get("responses")).items():
        response = definition.resolve(item)
        status = as_text(response.get("statusCode", 200))
        if status in responses:
            raise ValueUnavailable("several integration responses have the same status code")
        selection_pattern = "" if pattern == "default" else pattern
        responses[status] = {**response, "selectionPattern": selection_pattern}

    # The import drops a mapping that is not text, with a warning.
    parameters = {
        name: value
        for name, value in as_map(fields.get("requestParameters")).items()
        if isinstance(value, str)
    }
    return _convert_integration({**fields, "requestParameters": parameters}, responses)


def _expand_method(definition: OpenApiDefinition, value: Any, skipped: set[str]) -> dict[str, Any]:
    """Return the expected method, and add the names of its uncompared parts to `skipped`."""
    operation = definition.resolve(value)
    skipped.update(find_skipped_extensions(operation, compared=("auth", "integration")))
    for name in ("parameters", "requestBody", "responses"):
        if operation.get(name):
            skipped.add(f"{name} of methods")

    method = get_authorization(definition, operation)
    if integration := operation.get(f"{EXTENSION_PREFIX}integration"):
        method["Integration"] = get_or_unknown(_expand_integration, definition, integration, skipped)
    return method


def _get_base_mode(properties: Properties) -> Any:
    """Return how the import treats the base path: "ignore", "prepend", "split" or "unknown".

    Only the parameter `basepath` is documented (ImportRestApi reference), so another spelling has an unknown
    effect.
    """
    parameters = as_map(properties.get("Parameters"))
    if "basepath" in parameters:
        return parameters["basepath"]
    if any(name.lower() == "basepath" for name in parameters):
        return "unknown"
    return "ignore"


def _add_media_types(declared: Any, defined: Any) -> list[Any]:
    """Return the types of the property, which writes `/` as `~1`, and those of the definition."""
    names = (*as_list(declared), *as_list(defined))
    return list(dict.fromkeys(str(name).replace("~1", "/") for name in names))


def _find_skipped_outside_methods(root: Properties) -> set[str]:
    skipped = find_skipped_extensions(root, compared=("policy", *_SETTINGS))
    if root.get("definitions") or as_map(root.get("components")).get("schemas"):
        skipped.add("models")

    paths = as_map(root.get("paths")).values()
    if any(isinstance(item, dict) and item.get("parameters") for item in paths):
        skipped.add("parameters of methods")
    return skipped


def _get_api_key_source(definition: OpenApiDefinition) -> Any:
    key_source = definition.root.get(f"{EXTENSION_PREFIX}api-key-source")
    if not key_source:
        return key_source
    return get_or_unknown(lambda: as_text(key_source).upper())


def _expand(given: ExpansionInput) -> Properties:
    """Return the properties that the definition sets.

    A property in the template takes precedence, except that `BinaryMediaTypes` and `EndpointConfiguration`
    combine both sources.
    """
    definition = OpenApiDefinition(given)
    declared = given.record.properties
    methods = {}
    skipped: set[str] = set()
    for path, operations in definition.iter_paths(_get_base_mode(declared)):
        if not operations and path != "/":
            given.add_gap(("Resources",), "the OpenAPI definition has a path without methods")
        for method, operation in operations.items():
            methods[f"{method}:{path}"] = get_or_unknown(_expand_method, definition, operation, skipped)

    root = definition.root
    endpoint = definition.get_endpoint_configuration()
    skipped.update(_find_skipped_outside_methods(root))
    defined = {
        "ApiKeySourceType": _get_api_key_source(definition),
        "DefinedAuthorizers": list_authorizers(definition),
        "DefinedMethods": methods,
        "DisableExecuteApiEndpoint": endpoint.get("disableExecuteApiEndpoint"),
        "MinimumCompressionSize": root.get(f"{EXTENSION_PREFIX}minimum-compression-size"),
        "Name": definition.get_info("title"),
        "Policy": root.get(f"{EXTENSION_PREFIX}policy"),
    }
    report_skipped_parts(given, skipped)

    values = select_undeclared(defined, declared)
    if media_types := root.get(f"{EXTENSION_PREFIX}binary-media-types"):
        values["BinaryMediaTypes"] = get_or_unknown(
            _add_media_types, declared.get("BinaryMediaTypes"), media_types
        )

    types = as_map(declared.get("Parameters")).get("endpointConfigurationTypes")
    if types:
        types = [types]
    if endpoints := select_fields({**endpoint, "types": types}, "types", "vpcEndpointIds"):
        values["EndpointConfiguration"] = endpoints | dict(as_map(declared.get("EndpointConfiguration")))
    return values


def _read_method(read: ChildRead, method: Properties) -> dict[str, Any]:
    kind = method.get("authorizationType", "NONE")
    authorizer = method.get("authorizerId")
    # The definition knows authorizers only by name, which is unique within an API.
    names = {}
    if authorizer:
        names = {item["id"]: item["name"] for item in read.fetch(LIST_AUTHORIZERS)}

    result = convert_authorization(kind, names.get(authorizer, authorizer), method.get("authorizationScopes"))
    if integration := method.get("methodIntegration"):
        result["Integration"] = _convert_integration(integration, integration.get("integrationResponses", {}))
    return result | {"ApiKeyRequired": method.get("apiKeyRequired", False)}


def _read_methods(read: ChildRead, expected: Properties) -> Properties:
    methods = {}
    for resource in read.fetch(LIST_RESOURCES):
        for http_method, method in resource.get("resourceMethods", {}).items():
            key = f"{http_method}:{resource['path']}"
            if key in expected:
                methods[key] = _read_method(read, method)
    return methods


DEFINITION = Expansion(
    document_properties=("Body", "BodyS3Location"),
    expand=_expand,
    targets=(
        "ApiKeySourceType",
        "BinaryMediaTypes",
        "DisableExecuteApiEndpoint",
        "EndpointConfiguration",
        "MinimumCompressionSize",
        "Name",
        "Policy",
    ),
    children={
        "DefinedAuthorizers": DefinedChildren(
            resource_type="AWS::ApiGateway::Authorizer",
            calls=(LIST_AUTHORIZERS,),
            read=lambda read, expected: select_authorizers(
                read.fetch(LIST_AUTHORIZERS), expected, default_ttl=300
            ),
            advice=REIMPORT,
        ),
        "DefinedMethods": DefinedChildren(
            resource_type="AWS::ApiGateway::Method",
            calls=(LIST_RESOURCES, LIST_AUTHORIZERS),
            read=_read_methods,
            advice=REIMPORT,
        ),
    },
    collections=("Authorizers", "Methods", "Resources"),
)
