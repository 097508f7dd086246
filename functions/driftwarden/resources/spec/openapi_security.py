"""Derive an API's authorizers, and the authorization of each operation, from its OpenAPI definition.

A definition names security schemes, to which its operations refer. A scheme defines an authorizer, IAM
authorization or an API key. `format_unknown` marks a value that a scan reports as not compared.
"""

from typing import Any, Final

from driftwarden.core.model import Properties
from driftwarden.core.unknown_values import format_unknown
from driftwarden.resources.spec.openapi import EXTENSION_PREFIX, OpenApiDefinition
from driftwarden.resources.spec.openapi_fields import (
    LAMBDA_AUTHORIZER_TYPES,
    as_list,
    as_map,
    as_text,
    convert_authorization,
    convert_authorizer,
    get_or_unknown,
)

_TOP_LEVEL_SECURITY: Final = format_unknown("API Gateway may ignore or apply the top-level security")


def list_authorizers(definition: OpenApiDefinition) -> dict[str, Any]:
    """Return the authorizers by name, including those that no operation uses."""
    found = {
        name: get_or_unknown(_convert_scheme, definition, scheme)
        for name, scheme in definition.security_schemes.items()
    }
    return {name: authorizer for name, authorizer in found.items() if authorizer}


def _convert_scheme(definition: OpenApiDefinition, value: Any) -> Properties:
    """Return the authorizer that a scheme defines, or `{}` if it defines none."""
    scheme = definition.resolve(value)
    fields = dict(as_map(scheme.get(f"{EXTENSION_PREFIX}authorizer")))
    if str(fields.get("type")).lower() in ("token", "cognito_user_pools"):
        fields["identitySource"] = f"method.request.header.{as_text(scheme.get('name'))}"
    if not fields:
        return {}
    return convert_authorizer(fields)


def get_authorization(definition: OpenApiDefinition, operation: Properties) -> dict[str, Any]:
    """Return an operation's `AuthorizationType`, `ApiKeyRequired`, and authorizer with its scopes.

    Each field comes from the first of these that sets it:

    1. The operation's `security`.
    2. The operation's `auth` extension, which sets only the type.
    3. The top-level `security`, unless step 1 set the type. Its fields get unknown values: the Developer
       Guide ("Important notes") says that an import ignores it, but recorded imports apply some of it.
    4. The defaults: no authorization and no API key.
    """
    result = _convert_security(definition, operation.get("security"))
    inherited = []
    if "AuthorizationType" not in result:
        inherited = definition.count_toward_size_limit(definition.root.get("security"))
    if kind := as_map(operation.get(f"{EXTENSION_PREFIX}auth")).get("type"):
        result.setdefault("AuthorizationType", as_text(kind).upper())
    unknown = dict.fromkeys(_convert_security(definition, inherited), _TOP_LEVEL_SECURITY)
    return {"AuthorizationType": "NONE", "ApiKeyRequired": False} | unknown | result


def _convert_security(definition: OpenApiDefinition, requirements: Any) -> dict[str, Any]:
    """Return the fields that a `security` list, `[{scheme name: scopes}]`, sets.

    A name without a scheme, such as SAM's `NONE`, has no effect. The first authorizer is used.
    """
    result: dict[str, Any] = {}
    for requirement in as_list(requirements):
        for name, scopes in as_map(requirement).items():
            scheme = definition.resolve(definition.security_schemes.get(name))
            if authorization := _convert_scheme_authorization(scheme, name, scopes):
                if "AuthorizationType" not in result:
                    result |= authorization
            elif scheme.get("type") == "apiKey":
                result["ApiKeyRequired"] = _convert_api_key_scheme(scheme)
    return result


def _convert_scheme_authorization(scheme: Properties, name: str, scopes: Any) -> dict[str, Any]:
    """Return the fields that a scheme with an authorizer or with IAM sets. Other schemes give `{}`."""
    if authorizer := as_map(scheme.get(f"{EXTENSION_PREFIX}authorizer")):
        kind = as_text(authorizer.get("type")).upper()
        return convert_authorization(LAMBDA_AUTHORIZER_TYPES.get(kind, kind), name, scopes)
    if as_text(scheme.get(f"{EXTENSION_PREFIX}authtype", "")).lower() == "awssigv4":
        return {"AuthorizationType": "AWS_IAM"}
    return {}


def _convert_api_key_scheme(scheme: Properties) -> bool | str:
    """Return `ApiKeyRequired`: True for the standard header, otherwise an unknown value."""
    if as_text(scheme.get("name")).lower() == "x-api-key":
        return True
    return format_unknown("the API key has another header")
