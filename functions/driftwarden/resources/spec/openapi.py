"""Reads the OpenAPI definition of a REST or HTTP API, to derive what API Gateway creates from it.

A part that cannot be determined is replaced with an unknown value: a marker string that a scan reports as not
compared. `get_or_unknown` turns a ValueUnavailable error into such a marker.

Sources: API Gateway Developer Guide, "OpenAPI extensions", and the responses that LocalStack's
`test_apigateway_import` recorded from AWS.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final
from urllib.parse import urlsplit

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import ABSENT, Properties
from driftwarden.core.property_paths import get_value
from driftwarden.core.unknown_values import format_unknown, has_unknown_or_masked
from driftwarden.resources.spec.expansion import ExpansionInput
from driftwarden.resources.spec.openapi_fields import (
    as_list,
    as_map,
    get_or_unknown,
    is_set,
)
from driftwarden.resources.spec.partition import get_partition
from driftwarden.resources.spec.responses import get_path

EXTENSION_PREFIX: Final = "x-amazon-apigateway-"
REIMPORT: Final = (
    "the OpenAPI definition sets this value, and a stack update imports the definition only if the "
    "definition changed. Restore the value manually, or change the definition (for example `info.version`) "
    "and deploy the stack"
)
"""The advice for drift in a part that the definition creates."""

_OPERATIONS: Final = {
    **{name: name.upper() for name in ("delete", "get", "head", "options", "patch", "post", "put")},
    f"{EXTENSION_PREFIX}any-method": "ANY",
}
_MAX_SHARED_CHARACTERS: Final = 4_000_000
"""Limits the parts that operations share, through which a small document can define a huge API."""
_MAX_REASON_LENGTH: Final = 300


class OpenApiDefinition:
    """A definition with its AWS variables replaced. Methods raise ValueUnavailable for an unusable part.

    Attributes:
        root: The document.
        security_schemes: By name, from where OpenAPI 2 or 3 has them.
    """

    def __init__(self, given: ExpansionInput) -> None:
        self._remaining_characters = _MAX_SHARED_CHARACTERS
        self._variables = {
            "${AWS::AccountId}": given.account,
            "${AWS::Partition}": get_partition(given.region),
            "${AWS::Region}": given.region,
        }
        self.root = as_map(self._substitute_variables(given.read_document()))
        self.security_schemes = {
            **as_map(self.root.get("securityDefinitions")),
            **as_map(as_map(self.root.get("components")).get("securitySchemes")),
        }

    def _substitute_variables(self, value: Any) -> Any:
        """Replace variables such as `${AWS::Region}`, drop null fields, and make functions unknown."""
        if isinstance(value, Mapping):
            if has_unknown_or_masked(list(value)):
                raise ValueUnavailable("a key of the definition is a reference or an unknown value")
            if any(key.startswith("Fn::") for key in value) or list(value) == ["Ref"]:
                return format_unknown("the definition contains an unresolved function or transform")
            return {key: self._substitute_variables(item) for key, item in value.items() if item is not None}
        if isinstance(value, list):
            return list(map(self._substitute_variables, value))

        if isinstance(value, str):
            for variable, text in self._variables.items():
                value = value.replace(variable, text)
        return value

    def resolve(self, value: Any) -> Properties:
        """Return an object, following a `$ref` within the document.

        An example is `{"$ref": "#/components/x"}`. A reference to another file, to a missing part or to a
        second reference raises ValueUnavailable.
        """
        fields = as_map(value)
        if "$ref" not in fields:
            return fields
        document, *steps = str(fields["$ref"]).split("/")
        # A JSON pointer writes "/" as "~1" and "~" as "~0".
        target = get_value(self.root, tuple(step.replace("~1", "/").replace("~0", "~") for step in steps))
        if document != "#" or target is ABSENT or "$ref" in as_map(self.count_toward_size_limit(target)):
            raise ValueUnavailable("the definition has a reference that a scan cannot follow")
        return as_map(target)

    def count_toward_size_limit(self, value: Any) -> Any:
        """Count one use of a shared part against `_MAX_SHARED_CHARACTERS`, and return the part."""
        if self._remaining_characters > 0:
            self._remaining_characters -= len(repr(value))
        if self._remaining_characters <= 0:
            raise ValueUnavailable("the definition is too large after its references are expanded")
        return value

    def iter_paths(self, base_mode: Any) -> Iterator[tuple[str, dict[str, Any]]]:
        """Yield each path with its operations by HTTP method, such as `("/pets", {"GET": {...}})`.

        `base_mode` is the import's base path option: "ignore", "prepend" or "split".
        """
        base = self._get_base_path(base_mode)
        for name, value in as_map(self.root.get("paths")).items():
            path = "/" + "/".join(filter(None, f"{base}/{name}".split("/")))
            item = get_or_unknown(self.resolve, value)
            if isinstance(item, str):
                # The path item is unknown, so it may have any operation.
                item = dict.fromkeys(_OPERATIONS, item)
            operations = {_OPERATIONS[key.lower()]: item[key] for key in item if key.lower() in _OPERATIONS}
            is_extension = name.startswith("x-")
            if not is_extension:
                yield path, operations

    def _get_base_path(self, mode: Any) -> str:
        """Return the prefix that the import adds to every path.

        For the base path `/a/b`, "ignore" gives no prefix, "prepend" gives `a/b`, and "split" gives `b` (API
        Gateway Developer Guide, "Set the OpenAPI basePath property").
        """
        if mode == "ignore":
            return ""

        base = self._find_declared_base_path()
        if has_unknown_or_masked(base) or (base and mode not in ("prepend", "split")):
            raise ValueUnavailable("the base path of the definition cannot be determined")

        base = urlsplit(base).path.strip("/")
        if mode == "prepend":
            return base
        return base.partition("/")[2]

    def _find_declared_base_path(self) -> str:
        for field in ("basePath", "servers.0.variables.basePath.default", "servers.0.url"):
            value = get_path(self.root, field)
            if value is not ABSENT:
                return str(value)
        return ""

    def get_info(self, name: str) -> Any:
        """Return a field of the `info` object, or None."""
        return get_or_unknown(lambda: as_map(self.root.get("info")).get(name))

    def get_endpoint_configuration(self) -> Properties:
        """Return the extension, which is at the top level in OpenAPI 2 and in a server in OpenAPI 3."""
        parents = (self.root, *map(as_map, as_list(self.root.get("servers"))))
        for parent in parents:
            if configuration := as_map(parent.get(f"{EXTENSION_PREFIX}endpoint-configuration")):
                return configuration
        return {}


def find_skipped_extensions(fields: Properties, *, compared: Collection[str]) -> set[str]:
    """Return the API Gateway extensions of an object, except those that `compared` names without a prefix."""
    extensions = [name for name in fields if name.startswith(EXTENSION_PREFIX)]
    return {name for name in extensions if name.removeprefix(EXTENSION_PREFIX) not in compared}


def report_skipped_parts(given: ExpansionInput, skipped: Collection[str]) -> None:
    """Report the parts that API Gateway imports but a scan does not compare."""
    if skipped:
        names = shorten(", ".join(sorted(skipped)), _MAX_REASON_LENGTH)
        given.add_gap((given.document_property,), f"these parts are not compared: {names}")


def select_undeclared(defined: Properties, declared: Properties) -> dict[str, Any]:
    """Return the non-empty properties of the definition that the template does not declare itself."""
    return {name: value for name, value in defined.items() if is_set(value) and name not in declared}
