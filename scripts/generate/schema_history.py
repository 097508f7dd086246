"""Record what a refresh adds to the registry schemas: when each property appeared, and what is not read."""

import json
from collections.abc import Collection, Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from driftwarden.resources.registry import find_service_reader
from driftwarden.resources.schema import store
from driftwarden.resources.schema.types import SchemaPath, Shape, TypeSchema

UNREAD_FILE = Path(store.__file__).with_name("unread.json")

Json = dict[str, Any]


def record_introduction_dates(entry: Json, previous: Json, date: str) -> None:
    """Add `since`, a map from property name to date, to each object of `entry` that has gained properties.

    The two entries are walked together, so renaming a definition introduces nothing. A property that stops
    being write-only counts as new, because AWS did not return it before.
    """
    now_returned = [path for path in previous.get("writeOnly", ()) if path not in entry.get("writeOnly", ())]
    visited: set[tuple[int, int]] = set()

    def visit(node: Json, old: Json, path: list[str]) -> None:
        node = _resolve(node, entry)
        old = _resolve(old, previous)
        leads_to_returned = any(found[: len(path)] == path for found in now_returned)
        if (id(node), id(old)) in visited and not leads_to_returned:
            return
        visited.add((id(node), id(old)))

        for key in ("items", "map"):
            if key in node and key in old:
                visit(node[key], old[key], [*path, "*"])

        for name, child in node.get("properties", {}).items():
            since = date
            if name in old.get("properties", {}) and [*path, name] not in now_returned:
                since = old.get("since", {}).get(name)
                visit(child, old["properties"][name], [*path, name])
            if since:
                dates = node.setdefault("since", {})
                dates[name] = max(since, dates.get(name, ""))

    visit(entry, previous, [])


def _resolve(node: Json, entry: Json) -> Json:
    """Follow references to the node that describes the value's structure."""
    seen = set()
    while "ref" in node and node["ref"] not in seen and not node.keys() & {"properties", "items"}:
        seen.add(node["ref"])
        node = entry.get("definitions", {}).get(node["ref"], {})
    return node


def iter_leaf_paths(
    shape: Shape, path: SchemaPath = (), ancestors: tuple[int, ...] = ()
) -> Iterator[SchemaPath]:
    """Yield every leaf path, visiting recursive shapes once."""
    fields = shape.properties
    if id(fields) in ancestors:
        return
    if fields:
        for name in fields:
            yield from iter_leaf_paths(shape.get_field(name), (*path, name), (*ancestors, id(fields)))
    elif "array" in shape.json_types and shape.element.known:
        yield from iter_leaf_paths(shape.element, (*path, "*"), ancestors)
    elif shape.is_map:
        yield from iter_leaf_paths(shape.get_field("*"), (*path, "*"), ancestors)
    else:
        yield path


def is_below(path: SchemaPath, prefixes: Collection[SchemaPath]) -> bool:
    return any(path[:depth] in prefixes for depth in range(1, len(path) + 1))


def list_returned_paths(schema: TypeSchema) -> set[SchemaPath]:
    """Return the leaf paths that a template can set and that are not write-only."""
    hidden = {*schema.read_only, *schema.write_only}
    return {path for path in iter_leaf_paths(schema.root) if not is_below(path, hidden)}


def list_unread_fields(
    entries: Mapping[str, Json], previous: Mapping[str, Json]
) -> dict[str, set[SchemaPath]]:
    """Return the stored unread fields by type, and the new fields of each type that has a service reader.

    Nothing else adds to the list, so it cannot hide a field that a reader has lost.
    `scripts.generate.field_coverage` then removes the fields that the readers do return.
    """
    unread = {
        name: {tuple(path.split(".")) for path in paths}
        for name, paths in json.loads(UNREAD_FILE.read_text(encoding="utf-8")).items()
    }
    for name, entry in entries.items():
        if name in previous and entry != previous[name] and find_service_reader(name):
            new = list_returned_paths(TypeSchema.from_entry(name, entry))
            old = list_returned_paths(TypeSchema.from_entry(name, previous[name]))
            unread[name] = unread.get(name, set()) | (new - old)
    return unread


def render_unread_fields(unread: Mapping[str, Iterable[SchemaPath]]) -> bytes:
    """Return the content of `unread.json`."""
    document = {name: sorted(".".join(path) for path in paths) for name, paths in unread.items() if paths}
    return json.dumps(document, indent=2, sort_keys=True).encode() + b"\n"
