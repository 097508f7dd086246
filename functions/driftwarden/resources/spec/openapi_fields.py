"""Converts API Gateway authorizers and integrations to the fields that a scan compares.

The parts of an OpenAPI definition and the live responses pass through the same `convert_*` functions, so that
both sides get the same spelling and defaults. The input has a definition's field names.

A definition can contain anything, so the `as_*` functions check each part. `get_or_unknown` replaces a part
that fails with an unknown value: a marker string that a scan reports as not compared.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ABSENT, Properties
from driftwarden.core.property_paths import get_value
from driftwarden.core.unknown_values import format_unknown, has_unknown, has_unknown_or_masked

LAMBDA_AUTHORIZER_TYPES: Final = {"TOKEN": "CUSTOM", "REQUEST": "CUSTOM"}
"""The types of Lambda authorizers, with the `AuthorizationType` of an operation that uses one."""
_ENUM_FIELDS: Final = (
    "connectionType",
    "contentHandling",
    "httpMethod",
    "passthroughBehavior",
    "responseTransferMode",
    "type",
)
_VERSION_FIELDS: Final = ("authorizerPayloadFormatVersion", "payloadFormatVersion")
_AUTHORIZER_FIELDS: Final = (
    "authorizerCredentials",
    "authorizerPayloadFormatVersion",
    "authorizerResultTtlInSeconds",
    "authorizerUri",
    "enableSimpleResponses",
    "identitySource",
    "identityValidationExpression",
    "providerARNs",
    "type",
)
_TTL: Final = "AuthorizerResultTtlInSeconds"
_IMPLICIT_TTLS: Final = (0, 300)


class _UnknownPartError(ValueUnavailable):
    """The template gives a part of the definition an unknown value, which is the message."""


def _build_error(value: Any) -> ValueUnavailable:
    if isinstance(value, str) and has_unknown(value):
        return _UnknownPartError(value)
    return ValueUnavailable("a part of the definition is masked or has an unexpected form")


def as_map(value: Any) -> Properties:
    """Return an object, which is empty if it is missing. Raises ValueUnavailable for other values."""
    if value is None or isinstance(value, Mapping):
        return value or {}
    raise _build_error(value)


def as_list(value: Any) -> list[Any]:
    """Return a list, which is empty if it is missing. Raises ValueUnavailable for other values."""
    if value is None or isinstance(value, list):
        return value or []
    raise _build_error(value)


def as_text(value: Any) -> str:
    """Return a known scalar as text. Raises ValueUnavailable for other values."""
    if isinstance(value, str | int | float) and not has_unknown_or_masked(value):
        return str(value)
    raise _build_error(value)


def get_or_unknown(convert: Callable[..., Any], *arguments: Any) -> Any:
    """Return the result of a conversion, or an unknown value if it fails, so that the rest is compared."""
    try:
        return convert(*arguments)
    except ValueUnavailable as error:
        if isinstance(error, _UnknownPartError):
            return str(error)
        return format_unknown(str(error))


def is_set(value: Any) -> bool:
    """Return whether a value is neither missing nor empty. False and 0 are set."""
    return value not in (None, ABSENT, "", [], {})


def select_fields(fields: Properties, *names: str) -> dict[str, Any]:
    """Return the named fields that are set, capitalized like properties, with enums in upper case.

    For example, `{"type": "mock", "uri": "", "payloadFormatVersion": 2}` becomes `{"Type": "MOCK",
    "PayloadFormatVersion": "2.0"}`.
    """
    selected = {}
    for name in names:
        value: Any = fields.get(name)
        if isinstance(value, Mapping):
            value = {key: item for key, item in value.items() if is_set(item)}
        elif name in _ENUM_FIELDS and isinstance(value, str) and not has_unknown_or_masked(value):
            value = value.upper()
        elif name in _VERSION_FIELDS and str(value) in ("1", "2", "1.0", "2.0"):
            value = f"{float(value):.1f}"
        if is_set(value):
            selected[name[0].upper() + name[1:]] = value
    return selected


def convert_authorization(kind: str, authorizer: Any, scopes: Any) -> dict[str, Any]:
    """Return the fields that apply to an authorization type. AWS can return stale values for the others."""
    fields: dict[str, Any] = {"authorizationType": kind}
    if kind not in ("NONE", "AWS_IAM"):
        fields["authorizer"] = authorizer
    if kind in ("COGNITO_USER_POOLS", "JWT"):
        fields["authorizationScopes"] = scopes
    return select_fields(fields, *fields)


def convert_authorizer(fields: Properties) -> dict[str, Any]:
    """Return an authorizer's compared fields. `IdentitySource` is always a list."""
    result = select_fields(fields, *_AUTHORIZER_FIELDS)
    sources = result.get("IdentitySource")
    # An unknown value or a mask (`***`) stands for the whole list, so it is not split.
    if isinstance(sources, str) and not (has_unknown(sources) or sources == "***"):
        result["IdentitySource"] = [source.strip() for source in sources.split(",")]
    if result.get("Type") == "JWT":
        result["JwtConfiguration"] = {
            "Issuer": format_unknown("API Gateway discovers the issuer"),
            **select_fields(as_map(fields.get("jwtConfiguration")), "audience", "issuer"),
        }
    if result.get("Type") not in LAMBDA_AUTHORIZER_TYPES:  # Only Lambda authorizers have these settings.
        return {name: value for name, value in result.items() if name not in (_TTL, "EnableSimpleResponses")}
    if "AuthorizerPayloadFormatVersion" not in result:
        return result
    return {"EnableSimpleResponses": False} | result


def select_authorizers(live: Iterable[Properties], expected: Properties, default_ttl: int) -> dict[str, Any]:
    """Return the compared fields of the live authorizers that `expected` names, by name.

    `live` must use a definition's field names. API Gateway may omit or fill in a cache time that was not set.
    So if one is expected, a missing one counts as `default_ttl`. If none is, `_IMPLICIT_TTLS` are dropped.
    """
    found = {item["name"]: convert_authorizer(item) for item in live if item.get("name") in expected}
    for name, authorizer in found.items():
        if get_value(expected, (name, _TTL)) is not ABSENT:
            authorizer.setdefault(_TTL, default_ttl)
        elif authorizer.get(_TTL) in _IMPLICIT_TTLS:
            del authorizer[_TTL]
    return found


def convert_integration(fields: Properties, defaults: Properties) -> dict[str, Any]:
    """Return an integration's compared fields, which are the keys of `defaults`.

    `HttpMethod` and `Uri` are not compared for a mock or for an integration with a subtype. For other
    `AWS_PROXY` integrations, a missing `HttpMethod` counts as POST.
    """
    result = select_fields(defaults, *defaults) | select_fields(fields, *defaults)
    if result.get("Type") == "MOCK" or "IntegrationSubtype" in result:
        return {name: value for name, value in result.items() if name not in ("HttpMethod", "Uri")}
    if result.get("Type") != "AWS_PROXY":
        return result
    return {"HttpMethod": "POST"} | result
