"""Canonical form of GraphQL schemas.

Comments, layout and the order of definitions, fields, arguments and directives are ignored. `extend type` is
merged into its type, and default root type names need no `schema` block (GraphQL specification, "Type
System").
"""

import json
from typing import Any, Final

LIST_LITERAL_KIND: Final = "list_value"
"""AST node kind of list literals, whose order is significant."""

DEFAULT_ROOT_TYPES: Final = {"query": "Query", "mutation": "Mutation", "subscription": "Subscription"}
_SCHEMA_KEY: Final = "schema_definition "
"""Definitions are indexed by `<kind> <name>`, and the `schema` block has no name."""
_EMPTY_VALUES: Final[tuple[Any, ...]] = (None, [], ())


def normalize_schema(text: str) -> str:
    """Return the canonical form of a schema, or the input if it does not parse."""
    return _normalize(text, frozenset())


def normalize_without_descriptions(text: str) -> str:
    """Normalize a schema and drop its descriptions, which a service may omit or return as comments."""
    return _normalize(text, frozenset({"description"}))


def _normalize(text: str, omitted_keys: frozenset[str]) -> str:
    from graphql import GraphQLError, parse
    from graphql.utilities import ast_to_dict

    try:
        document: Any = ast_to_dict(parse(text, no_location=True))
    except GraphQLError:
        return text

    definitions = _merge_extensions(document["definitions"])
    schema = definitions.pop(_SCHEMA_KEY, {"kind": "schema_definition", "operation_types": []})
    definitions[_SCHEMA_KEY] = schema | {"operation_types": _get_root_types(schema, definitions)}
    return _serialize(_normalize_node(definitions, omitted_keys))


def _merge_extensions(nodes: list[dict[str, Any]]) -> dict[str, dict[str, Any]]:
    """Return the definitions by kind and name, each with the fields of its `extend` blocks."""
    definitions: dict[str, dict[str, Any]] = {}
    for node in nodes:
        kind = node["kind"].replace("_extension", "_definition")
        merged = definitions.setdefault(f"{kind} {_get_name(node)}", {})
        for field, value in node.items():
            if value in _EMPTY_VALUES:
                continue
            if isinstance(value, list | tuple):
                merged[field] = [*merged.get(field, ()), *value]
            else:
                merged[field] = value
        merged["kind"] = kind
    return definitions


def _get_root_types(declared: dict[str, Any], definitions: dict[str, Any]) -> dict[str, str]:
    explicit = {
        operation["operation"]: _get_name(operation["type"])
        for operation in declared.get("operation_types", ())
    }
    defaults = {
        operation: name
        for operation, name in DEFAULT_ROOT_TYPES.items()
        if f"object_type_definition {name}" in definitions
    }
    return explicit or defaults


def _get_name(node: dict[str, Any]) -> str:
    return str((node.get("name") or {}).get("value", ""))


def _normalize_node(value: Any, omitted_keys: frozenset[str]) -> Any:
    if isinstance(value, dict):
        fields = {
            key: item for key, item in value.items() if item not in _EMPTY_VALUES and key not in omitted_keys
        }
        if value.get("kind") == LIST_LITERAL_KIND:
            return fields | {"values": [_normalize_node(item, omitted_keys) for item in value["values"]]}
        return {key: _normalize_node(item, omitted_keys) for key, item in fields.items()}
    if isinstance(value, list | tuple):
        return sorted((_normalize_node(item, omitted_keys) for item in value), key=_serialize)
    return value


def _serialize(value: Any) -> str:
    return json.dumps(value, sort_keys=True)
