"""Canonical form of GraphQL schemas.

Comments, layout and the order of definitions, fields, arguments and directives are ignored. `extend type` is
merged into its type, and default root type names need no `schema` block (GraphQL specification, "Type
System").
"""

from __future__ import annotations

import json
from typing import Any, Final

LITERAL: Final = "list_value"
"""AST node kind of list literals, whose order is significant."""

USUAL: Final = {"query": "Query", "mutation": "Mutation", "subscription": "Subscription"}


def schema(text: str) -> str:
    """Return the canonical form of a schema, or the input if it does not parse."""
    return _canonical(text, frozenset())


def undescribed(text: str) -> str:
    """Normalize a schema and drop its descriptions, which a service may omit or return as comments."""
    return _canonical(text, frozenset({"description"}))


def _canonical(text: str, without: frozenset[str]) -> str:
    from graphql import GraphQLError, parse
    from graphql.utilities import ast_to_dict

    try:
        document: Any = ast_to_dict(parse(text, no_location=True))
    except GraphQLError:
        return text
    found: dict[str, dict[str, Any]] = {}
    for definition in document["definitions"]:
        kind = definition["kind"].replace("_extension", "_definition")
        known = found.setdefault(f"{kind} {_name(definition)}", {})
        for member, value in filter(_is_said, definition.items()):
            known[member] = [*known.get(member, ()), *value] if isinstance(value, list | tuple) else value
        known["kind"] = kind
    operations = found.pop("schema_definition ", {"kind": "schema_definition", "operation_types": []})
    found["schema_definition "] = operations | {"operation_types": _operations(operations, found)}
    return _text(_plain(found, without))


def _operations(declared: dict[str, Any], found: dict[str, Any]) -> dict[str, str]:
    named = {one["operation"]: _name(one["type"]) for one in declared.get("operation_types", ())}
    usual = {one: name for one, name in USUAL.items() if f"object_type_definition {name}" in found}
    return named or usual


def _is_said(member: tuple[str, Any]) -> bool:
    return member[1] not in (None, [], ())


def _name(node: dict[str, Any]) -> str:
    return str((node.get("name") or {}).get("value", ""))


def _plain(value: Any, without: frozenset[str]) -> Any:
    if isinstance(value, dict):
        kept = {key: item for key, item in filter(_is_said, value.items()) if key not in without}
        if value.get("kind") == LITERAL:
            return kept | {"values": [_plain(item, without) for item in value["values"]]}
        return {key: _plain(item, without) for key, item in kept.items()}
    if isinstance(value, list | tuple):
        return sorted((_plain(item, without) for item in value), key=_text)
    return value


def _text(value: Any) -> str:
    return json.dumps(value, sort_keys=True)
