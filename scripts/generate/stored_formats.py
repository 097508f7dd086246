"""List the fields of each stored model, and refuse a change that old objects would not survive.

Each line of a list has a field's path, whether it is required or else its default, and the types or values
that it allows. The committed list describes the objects that users may already have.
"""

import importlib
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, Literal, NamedTuple, TypeAlias, get_origin

import click

from driftwarden.core.migrations.registry import CACHES, STEPS
from driftwarden.core.versioned import VersionedModel

_ROOT: Final = Path(__file__).parents[2]
DIRECTORY: Final = _ROOT / "tests/support/formats"
_REQUIRED: Final = "required"
_LIMITS: Final = ("pattern", "minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems")
_ADVICE: Final = """\
Increase its schema_version, and add a step to STEPS in functions/driftwarden/core/migrations/registry.py.
If no release has stored such a field, or a repair converts it, correct its line in {path} by hand.
Then run `python -m scripts.generate stored_formats`. See docs/contributing/stored-objects.md."""


class Field(NamedTuple):
    """Whether a field is required or else its default, and its types or values."""

    presence: str
    allowed: frozenset[str]


Format: TypeAlias = dict[str, Field]
"""By path, such as `findings[].severity.level`. A `*` stands for the keys of a map."""


def generate() -> dict[Path, bytes]:
    files = {}
    for name, model in find_record_models().items():
        path = DIRECTORY / f"{name}.tsv"
        current = describe_model(model)
        if path.exists() and (faults := list_faults(name, parse_format(path.read_text("utf-8")), current)):
            heading = f"{name} changed, so that stored objects may not load or may lose data:"
            advice = _ADVICE.format(path=path.relative_to(_ROOT))
            raise click.ClickException("\n  ".join([heading, *faults]) + f"\n{advice}")
        files[path] = render_format(current).encode()
    return files


def find_record_models() -> dict[str, type[VersionedModel]]:
    """Return each model with a `schemaVersion` that is stored and is not a cache, by class name."""
    for path in (_ROOT / "functions").rglob("*.py"):
        if "schema_version: Literal[" in path.read_text("utf-8"):
            importlib.import_module(".".join(path.relative_to(_ROOT / "functions").with_suffix("").parts))
    return {
        model.__name__: model
        for model in _iter_leaves(VersionedModel)
        if get_origin(model.model_fields["schema_version"].annotation) is Literal
        and model.__name__ not in CACHES
    }


def _iter_leaves(model: type[VersionedModel]) -> Iterator[type[VersionedModel]]:
    subclasses = [item for item in model.__subclasses__() if not item.__module__.startswith("test")]
    if not subclasses:
        yield model
    for subclass in subclasses:
        yield from _iter_leaves(subclass)


def describe_model(model: type[VersionedModel]) -> Format:
    """Flatten a model's JSON Schema, so that the names of classes and their docstrings do not matter."""
    schema = model.model_json_schema(by_alias=True)
    fields: Format = {}

    def visit(node: dict[str, Any], path: str, presence: str, parents: tuple[str, ...]) -> None:
        if reference := node.get("$ref"):
            if reference not in parents:
                visit(schema["$defs"][reference.rpartition("/")[2]], path, presence, (*parents, reference))
            return
        if options := node.get("anyOf") or node.get("oneOf"):
            for option in options:
                visit(option, path, presence, parents)
            return
        known = fields.get(path, Field(presence, frozenset()))
        fields[path] = Field(presence, known.allowed | _list_allowed(node))
        for name, child in node.get("properties", {}).items():
            child_presence = _describe_presence(child, is_required=name in node.get("required", ()))
            visit(child, f"{path}.{name}".removeprefix("."), child_presence, parents)
        children = {"[]": node.get("items"), ".*": node.get("additionalProperties")}
        children |= {f"[{index}]": item for index, item in enumerate(node.get("prefixItems", ()))}
        for suffix, child in children.items():
            if child and isinstance(child, dict):
                visit(child, path + suffix, "optional", parents)

    visit(schema, "", _REQUIRED, ())
    del fields[""]
    return fields


def _describe_presence(node: dict[str, Any], *, is_required: bool) -> str:
    if is_required:
        return _REQUIRED
    # Defaults are not stored, so another default changes what an old object means.
    default = node.get("default")
    if default and not isinstance(default, dict):  # The fields of an object have their own lines.
        return f"default {json.dumps(default)}"
    return "optional"


def _list_allowed(node: dict[str, Any]) -> set[str]:
    if "const" in node:
        return {json.dumps(node["const"])}
    if "enum" in node:
        return set(map(json.dumps, node["enum"]))
    return {" ".join([node.get("type", "any"), *(f"{key}={node[key]}" for key in _LIMITS if key in node)])}


def list_faults(name: str, stored: Format, current: Format) -> list[str]:
    """Return why an object of the `stored` format might not open whole."""
    old, new = (int(min(fields["schemaVersion"].allowed)) for fields in (stored, current))
    if new > old:
        missing = [version for version in range(old, new) if version not in STEPS.get(name, {})]
        return [f"No step converts version {version}." for version in missing]
    faults = [f"{path} was removed or renamed." for path in stored if path not in current]
    for path, field in current.items():
        before = stored.get(path)
        parent = path.rpartition(".")[0]
        if before is None:
            if field.presence == _REQUIRED and (not parent or parent in stored):
                faults.append(f"{path} is new and has no default.")
        elif lost := before.allowed - field.allowed:
            faults.append(f"{path} no longer allows {', '.join(sorted(lost))}.")
        elif before.presence not in (field.presence, _REQUIRED):
            faults.append(f"{path} was {before.presence}, and is now {field.presence}.")
    return faults


def render_format(fields: Format) -> str:
    rows = ((path, field.presence, *sorted(field.allowed)) for path, field in sorted(fields.items()))
    return "".join("\t".join(row) + "\n" for row in rows)


def parse_format(text: str) -> Format:
    rows = (line.split("\t") for line in text.splitlines())
    return {path: Field(presence, frozenset(allowed)) for path, presence, *allowed in rows}
