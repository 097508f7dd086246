"""Generate docs/reference/configuration.md."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from infra.config.common import CommonSettings
from infra.config.models import DeploymentDefaults, ScheduledFleet, WatchedStack

TARGET = Path(__file__).resolve().parents[2] / "docs/reference/configuration.md"
INTRODUCTION = """# Configuration reference

<!-- Generated from infra/config by `make schemas`. -->

`make deploy` reads `infra/watched-stacks.toml`, or the file named by `CONFIG=`. `driftwarden init` writes a
minimal one. See [infra/examples](../../infra/examples) for larger files."""
TABLES: dict[str, type[BaseModel]] = {
    "Common settings": CommonSettings,
    "`[defaults]`": DeploymentDefaults,
    "`[[stacks]]`": WatchedStack,
    "`[[fleets]]`": ScheduledFleet,
}


def describe_value(schema: dict[str, Any], definitions: dict[str, Any]) -> str:
    """Describe the values that a setting's JSON Schema allows. `definitions` are the document's `$defs`."""
    schema = find_definition(schema, definitions) | schema
    match schema:
        case {"enum": choices}:
            return ", ".join(f"`{json.dumps(choice)}`" for choice in choices)
        case {"anyOf": [value, {"type": "null"}]}:
            return describe_value(value, definitions)
        case {"items": item}:
            return f"list: {describe_value(item, definitions)}"
        case {"additionalProperties": item}:
            return f"table: {describe_value(item, definitions)}"
        case {"minimum": low}:
            if "maximum" in schema:
                return f"{low} to {schema['maximum']}"
            return f"at least {low}"
    return str(schema.get("format", schema["type"]))


def describe_default(schema: dict[str, Any]) -> str:
    if "default" not in schema:
        return "required"
    if schema["default"] is None:
        return "unset"
    return f"`{json.dumps(schema['default'])}`"


def find_definition(schema: dict[str, Any], definitions: dict[str, Any]) -> dict[str, Any]:
    """Return the definition that the schema's `$ref` names, or an empty one."""
    name = schema.get("$ref", "").rpartition("/")[2]
    return dict(definitions.get(name, {}))


def render_table(header: str, model: type[BaseModel]) -> Iterator[str]:
    yield f"\n## {header}\n\n{model.__doc__}\n"
    yield "| Setting | Default | Description | Value |\n| --- | --- | --- | --- |"
    document = model.model_json_schema()
    for name, field in document["properties"].items():
        if name in CommonSettings.model_fields and model is not CommonSettings:
            continue
        # An optional setting is `anyOf` its value and null.
        value_schema = field.get("anyOf", [field])[0]
        schema = find_definition(value_schema, document.get("$defs", {})) | field
        if "description" not in schema:
            raise SystemExit(f"{model.__name__}.{name} needs a docstring")
        text = " ".join(schema["description"].split())
        value = describe_value(schema, document.get("$defs", {}))
        yield f"| `{name}` | {describe_default(schema)} | {text} | {value} |"


def render_page() -> str:
    lines = [line for header, model in TABLES.items() for line in render_table(header, model)]
    return "\n".join([INTRODUCTION, *lines, ""])


def generate() -> dict[Path, bytes]:
    return {TARGET: render_page().encode()}
