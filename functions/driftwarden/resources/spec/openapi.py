"""Derives what API Gateway creates from the OpenAPI definition of a REST or HTTP API.

Sources: API Gateway Developer Guide, "OpenAPI extensions", and the responses that LocalStack's
`test_apigateway_import` recorded from AWS. Definitions and responses pass through the same `convert_*`
functions, which take a definition's field names.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final
from urllib.parse import urlsplit

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import ABSENT, Properties
from driftwarden.core.property_paths import get_value
from driftwarden.core.unknown_values import format_unknown, has_unknown, is_hidden
from driftwarden.resources.spec.expansion import ExpansionInput
from driftwarden.resources.spec.partition import get_partition
from driftwarden.resources.spec.responses import get_path

EXTENSION: Final = "x-amazon-apigateway-"
REIMPORT: Final = (
    "the OpenAPI definition sets it, and a deploy imports that only if it changed; restore it by hand, "
    "or change the definition (for example `info.version`) and deploy"
)

_OPERATIONS: Final = {
    **{name: name.upper() for name in ("delete", "get", "head", "options", "patch", "post", "put")},
    f"{EXTENSION}any-method": "ANY",
}
_AUTHORIZATION_TYPES: Final = {"TOKEN": "CUSTOM", "REQUEST": "CUSTOM"}
_ENUM_FIELDS: Final = (
    "connectionType",
    "contentHandling",
    "httpMethod",
    "passthroughBehavior",
    "responseTransferMode",
    "type",
)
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
_TOP_LEVEL_SECURITY: Final = format_unknown("API Gateway may ignore or apply the top-level security")
_MAX_SHARED_CHARACTERS: Final = 4_000_000
"""Limits the parts that operations share, through which a small document can define a huge API."""
_MAX_REASON_LENGTH: Final = 300


class OpenApiDefinition:
    """A definition with its AWS variables replaced. Methods raise ValueUnavailable for an unusable part.

    Attributes:
        root: The document.
        skipped: Names the parts that API Gateway imports but a scan does not compare.
    """

    def __init__(self, source: ExpansionInput) -> None:
        self.skipped: set[str] = set()
        self._source = source
        self._budget = _MAX_SHARED_CHARACTERS
        self._variables = {
            "${AWS::AccountId}": source.account,
            "${AWS::Partition}": get_partition(source.region),
            "${AWS::Region}": source.region,
        }
        self.root = as_map(self._prepare(source.read_document()))
        self._schemes = {
            **as_map(self.root.get("securityDefinitions")),
            **as_map(as_map(self.root.get("components")).get("securitySchemes")),
        }

    def _prepare(self, value: Any) -> Any:
        if isinstance(value, Mapping):
            if is_hidden(list(value)):
                raise ValueUnavailable("a key of the definition is a reference or an unknown value")
            if any(key.startswith("Fn::") for key in value) or list(value) == ["Ref"]:
                return format_unknown("the definition contains an unresolved function or transform")
            return {key: self._prepare(item) for key, item in value.items() if item is not None}
        if isinstance(value, list):
            return list(map(self._prepare, value))
        for variable, text in self._variables.items() if isinstance(value, str) else ():
            value = value.replace(variable, text)
        return value

    def resolve(self, value: Any) -> Properties:
        """Return an object, following a `$ref` within the document."""
        if "$ref" not in (fields := as_map(value)):
            return fields
        document, *steps = str(fields["$ref"]).split("/")
        target = get_value(self.root, tuple(step.replace("~1", "/").replace("~0", "~") for step in steps))
        if document != "#" or target is ABSENT or "$ref" in as_map(self._share(target)):
            raise ValueUnavailable("the definition has a reference that a scan cannot follow")
        return as_map(target)

    def _share(self, value: Any) -> Any:
        self._budget -= len(repr(value)) if self._budget > 0 else 0
        if self._budget <= 0:
            raise ValueUnavailable("the definition is too large after its references are expanded")
        return value

    def iter_operations(self, base_mode: Any) -> Iterator[tuple[str, str, Any]]:
        """Yield (HTTP method, path, operation). A path without operations has the method ""."""
        base = self._get_base_path(base_mode)
        for name, value in as_map(self.root.get("paths")).items():
            path = "/" + "/".join(filter(None, f"{base}/{name}".split("/")))
            item = get_or_unknown(self.resolve, value)
            item = dict.fromkeys(_OPERATIONS, item) if isinstance(item, str) else item
            operations = {_OPERATIONS[key.lower()]: item[key] for key in item if key.lower() in _OPERATIONS}
            if not name.startswith("x-"):
                yield from ((method, path, fields) for method, fields in (operations or {"": {}}).items())

    def _get_base_path(self, mode: Any) -> str:
        """Source: API Gateway Developer Guide, "Set the OpenAPI basePath property"."""
        if mode == "ignore":
            return ""
        fields = ("basePath", "servers.0.variables.basePath.default", "servers.0.url")
        base = str(next((found for name in fields if (found := get_path(self.root, name)) is not ABSENT), ""))
        if is_hidden(base) or (base and mode not in ("prepend", "split")):
            raise ValueUnavailable("the base path of the definition cannot be determined")
        base = urlsplit(base).path.strip("/")
        return base if mode == "prepend" else base.partition("/")[2]

    def list_authorizers(self) -> dict[str, Any]:
        """Return the authorizers by name, including those that no operation uses."""
        found = {name: get_or_unknown(self._convert_scheme, scheme) for name, scheme in self._schemes.items()}
        return {name: authorizer for name, authorizer in found.items() if authorizer}

    def _convert_scheme(self, value: Any) -> Properties:
        scheme = self.resolve(value)
        fields = dict(as_map(scheme.get(f"{EXTENSION}authorizer")))
        if str(fields.get("type")).lower() in ("token", "cognito_user_pools"):
            fields["identitySource"] = f"method.request.header.{as_text(scheme.get('name'))}"
        return convert_authorizer(fields) if fields else {}

    def get_authorization(self, operation: Properties) -> dict[str, Any]:
        """Return an operation's `AuthorizationType`, `ApiKeyRequired`, and authorizer with its scopes.

        The Developer Guide ("Important notes") says that an import ignores the top-level security, but
        recorded imports apply some of it. The fields that it would set are therefore unknown.
        """
        result = self._convert_security(operation.get("security"))
        inherited = [] if "AuthorizationType" in result else self._share(self.root.get("security"))
        if kind := as_map(operation.get(f"{EXTENSION}auth")).get("type"):
            result.setdefault("AuthorizationType", as_text(kind).upper())
        unknown = dict.fromkeys(self._convert_security(inherited), _TOP_LEVEL_SECURITY)
        return {"AuthorizationType": "NONE", "ApiKeyRequired": False} | unknown | result

    def _convert_security(self, requirements: Any) -> dict[str, Any]:
        """A name without a scheme, such as SAM's `NONE`, has no effect. The first authorizer is used."""
        result: dict[str, Any] = {}
        for name, scopes in (pair for item in as_list(requirements) for pair in as_map(item).items()):
            scheme = self.resolve(self._schemes.get(name))
            if authorizer := as_map(scheme.get(f"{EXTENSION}authorizer")):
                kind = as_text(authorizer.get("type")).upper()
                found = convert_authorization(_AUTHORIZATION_TYPES.get(kind, kind), name, scopes)
            elif as_text(scheme.get(f"{EXTENSION}authtype", "")).lower() == "awssigv4":
                found = {"AuthorizationType": "AWS_IAM"}
            else:
                if scheme.get("type") == "apiKey":
                    is_standard = as_text(scheme.get("name")).lower() == "x-api-key"
                    result["ApiKeyRequired"] = is_standard or format_unknown("the API key has another header")
                continue
            result = result if "AuthorizationType" in result else result | found
        return result

    def skip_extensions(self, fields: Properties, *compared: str) -> None:
        """Add the API Gateway extensions of an object to `skipped`, except for the `compared` ones."""
        self.skipped |= {k for k in fields if k.startswith(EXTENSION) and k[len(EXTENSION) :] not in compared}

    def get_info(self, name: str) -> Any:
        """Return a field of the `info` object, or None."""
        return get_or_unknown(lambda: as_map(self.root.get("info")).get(name))

    def get_endpoint_configuration(self) -> Properties:
        """Return the extension, which is at the top level in OpenAPI 2 and in a server in OpenAPI 3."""
        parents = (self.root, *map(as_map, as_list(self.root.get("servers"))))
        found = (as_map(parent.get(f"{EXTENSION}endpoint-configuration")) for parent in parents)
        return next(filter(None, found), {})

    def finish(self, **defined: Any) -> dict[str, Any]:
        """Report the skipped parts, and return the values that are set and that the template omits."""
        if self.skipped:
            names = shorten(", ".join(sorted(self.skipped)), _MAX_REASON_LENGTH)
            self._source.add_gap((self._source.source,), f"these parts are not compared: {names}")
        declared = self._source.record.properties
        return {name: value for name, value in defined.items() if _is_set(value) and name not in declared}


class _UnknownPartError(ValueUnavailable):
    """The template gives a part of the definition an unknown value, which is the message."""


def _reject(value: Any) -> ValueUnavailable:
    if isinstance(value, str) and has_unknown(value):
        return _UnknownPartError(value)
    return ValueUnavailable("a part of the definition is masked or has an unexpected form")


def as_map(value: Any) -> Properties:
    """Return an object, which is empty if it is missing. Raises ValueUnavailable for other values."""
    if value is None or isinstance(value, Mapping):
        return value or {}
    raise _reject(value)


def as_list(value: Any) -> list[Any]:
    """Return a list, which is empty if it is missing. Raises ValueUnavailable for other values."""
    if value is None or isinstance(value, list):
        return value or []
    raise _reject(value)


def as_text(value: Any) -> str:
    """Return a known scalar as text. Raises ValueUnavailable for other values."""
    if isinstance(value, str | int | float) and not is_hidden(value):
        return str(value)
    raise _reject(value)


def get_or_unknown(convert: Callable[..., Any], *arguments: Any) -> Any:
    """Return the result of a conversion, or an unknown value if it fails, so that the rest is compared."""
    try:
        return convert(*arguments)
    except ValueUnavailable as error:
        return str(error) if isinstance(error, _UnknownPartError) else format_unknown(str(error))


def _is_set(value: Any) -> bool:
    return value not in (None, ABSENT, "", [], {})


def select_fields(fields: Properties, *names: str) -> dict[str, Any]:
    """Return the named fields that are set, capitalized like properties, with enums in upper case."""
    selected = {}
    for name in filter(fields.__contains__, names):
        value = fields[name]
        if isinstance(value, Mapping):
            value = {key: item for key, item in value.items() if _is_set(item)}
        elif name in _ENUM_FIELDS and isinstance(value, str) and not is_hidden(value):
            value = value.upper()
        elif name.endswith("ayloadFormatVersion") and str(value) in ("1", "2", "1.0", "2.0"):
            value = f"{float(value):.1f}"
        if _is_set(value):
            selected[name[0].upper() + name[1:]] = value
    return selected


def convert_authorization(kind: str, authorizer: Any, scopes: Any) -> dict[str, Any]:
    """Return the fields that apply to an authorization type. AWS can return stale values for the others."""
    fields = {
        "authorizationType": kind,
        "authorizer": None if kind in ("NONE", "AWS_IAM") else authorizer,
        "authorizationScopes": scopes if kind in ("COGNITO_USER_POOLS", "JWT") else None,
    }
    return select_fields(fields, *fields)


def convert_authorizer(fields: Properties) -> dict[str, Any]:
    """Return an authorizer's compared fields. `IdentitySource` is always a list."""
    result = select_fields(fields, *_AUTHORIZER_FIELDS)
    sources = result.get("IdentitySource")
    if isinstance(sources, str) and not (has_unknown(sources) or sources == "***"):
        result["IdentitySource"] = [source.strip() for source in sources.split(",")]
    if result.get("Type") == "JWT":
        result["JwtConfiguration"] = {
            "Issuer": format_unknown("API Gateway discovers the issuer"),
            **select_fields(as_map(fields.get("jwtConfiguration")), "audience", "issuer"),
        }
    if result.get("Type") not in _AUTHORIZATION_TYPES:  # Only Lambda authorizers have these settings.
        return {name: value for name, value in result.items() if name not in (_TTL, "EnableSimpleResponses")}
    return {"EnableSimpleResponses": False} | result if "AuthorizerPayloadFormatVersion" in result else result


def select_authorizers(live: list[Properties], expected: Properties, default_ttl: int) -> dict[str, Any]:
    """Return the expected ones of the live authorizers, given in the format of a definition, by name.

    API Gateway may omit or fill in a cache time that was not set, so 0 and 300 are not undeclared values.
    """
    found = {item["name"]: convert_authorizer(item) for item in live if item.get("name") in expected}
    for name, authorizer in found.items():
        if get_value(expected, (name, _TTL)) is not ABSENT:
            authorizer.setdefault(_TTL, default_ttl)
        elif authorizer.get(_TTL) in (0, 300):
            del authorizer[_TTL]
    return found


def convert_integration(fields: Properties, defaults: Properties) -> dict[str, Any]:
    """Return an integration's compared fields, which are the keys of `defaults`."""
    result = select_fields(defaults, *defaults) | select_fields(fields, *defaults)
    if result.get("Type") == "MOCK" or "IntegrationSubtype" in result:
        return {name: value for name, value in result.items() if name not in ("HttpMethod", "Uri")}
    return {"HttpMethod": "POST"} | result if result.get("Type") == "AWS_PROXY" else result
