"""Canonical form of GraphQL schemas.

Comments, layout and the order of definitions, fields, arguments and directives are ignored. `extend type` is
merged into its type, and default root type names need no `schema` block (GraphQL specification, "Type
System").
"""

from __future__ import annotations

import json
from typing import Any, Final

LIST_LITERAL_KIND: Final = "list_value"
"""AST node kind of list literals, whose order is significant."""

DEFAULT_ROOT_TYPES: Final = {"query": "Query", "mutation": "Mutation", "subscription": "Subscription"}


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
    definitions: dict[str, dict[str, Any]] = {}
    for definition in document["definitions"]:
        kind = definition["kind"].replace("_extension", "_definition")
        merged = definitions.setdefault(f"{kind} {_get_name(definition)}", {})
        for field, value in filter(_has_value, definition.items()):
            merged[field] = [*merged.get(field, ()), *value] if isinstance(value, list | tuple) else value
        merged["kind"] = kind
    operations = definitions.pop("schema_definition ", {"kind": "schema_definition", "operation_types": []})
    definitions["schema_definition "] = operations | {
        "operation_types": _get_root_types(operations, definitions)
    }
    return _serialize(_normalize_node(definitions, omitted_keys))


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


def _has_value(field: tuple[str, Any]) -> bool:
    return field[1] not in (None, [], ())


def _get_name(node: dict[str, Any]) -> str:
    return str((node.get("name") or {}).get("value", ""))


def _normalize_node(value: Any, omitted_keys: frozenset[str]) -> Any:
    if isinstance(value, dict):
        fields = {key: item for key, item in filter(_has_value, value.items()) if key not in omitted_keys}
        if value.get("kind") == LIST_LITERAL_KIND:
            return fields | {"values": [_normalize_node(item, omitted_keys) for item in value["values"]]}
        return {key: _normalize_node(item, omitted_keys) for key, item in fields.items()}
    if isinstance(value, list | tuple):
        return sorted((_normalize_node(item, omitted_keys) for item in value), key=_serialize)
    return value


def _serialize(value: Any) -> str:
    return json.dumps(value, sort_keys=True)
