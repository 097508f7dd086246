"""Check that no resource type's rules hide an edit to a declared value."""

from __future__ import annotations

import copy
import random
from collections.abc import Iterator
from typing import Any

import pytest

from driftwarden.compare import ComparisonContext, compare
from driftwarden.core.model import ResourceState
from driftwarden.resources.schema import Shape, get_schema, list_known_types

SERVICES = sorted({name.split("::")[1] for name in list_known_types()})
TEXTS = (
    *("alpha", "12", "007", "true", "8.0", "tcp", "default", "$LATEST", "ENABLED", "1700000000"),
    *("arn:aws:iam::111122223333:role/team/r", "arn:aws:logs:eu-west-1:111122223333:log-group:/g:*"),
    *("alias/aws/sns", "10.0.0.0/16", "rate(1 hour)", "s3://bucket/path", "example.org.", "1 vCPU"),
    *("2030-01-01T00:00:00Z", '{"a": 1}', "-----BEGIN KEY-----\nQUJD", "ssh-rsa AAAA comment"),
)
STATEMENT = {
    "Sid": "Read",
    "Effect": "Allow",
    "Action": ["s3:GetObject"],
    "Principal": {"AWS": "111122223333"},
}
DOCUMENTS = ({"name": "text", "count": 5, "on": True, "list": ["x", "y"]}, {"Statement": [STATEMENT]})
IDENTITIES = ("Key", "Name", "Id", "Priority")
MAX_DEPTH = 5


def generate_value(shape: Shape, rng: random.Random, depth: int = 0) -> Any:
    """Generate a value for a schema shape, or None beyond the depth limit."""
    if depth > MAX_DEPTH:
        return None
    if shape.properties:
        members = {name: generate_value(shape.get_field(name), rng, depth + 1) for name in shape.properties}
        return {name: value for name, value in members.items() if value is not None} or None
    if "array" in shape.json_types:
        items = [generate_value(shape.element, rng, depth + 1) for _ in range(2)]
        return make_identities_unique([item for item in items if item is not None]) or None
    if "object" in shape.json_types or shape.is_map:
        return {"Some.key": "text", "Other": "12"} if shape.is_map else copy.deepcopy(rng.choice(DOCUMENTS))
    return generate_scalar(shape.json_types, rng)


def generate_scalar(kinds: tuple[str, ...], rng: random.Random) -> Any:
    if "boolean" in kinds:
        return rng.choice((True, False))
    return rng.choice((0, 5, 443, -1)) if {"integer", "number"} & set(kinds) else rng.choice(TEXTS)


def make_identities_unique(items: list[Any]) -> list[Any]:
    for number, item in enumerate(items):
        for name in IDENTITIES if isinstance(item, dict) else ():
            if name in item:
                item[name] = number if isinstance(item[name], int) else f"{name.lower()}{number}"
    return items


def iter_leaf_paths(value: Any, path: tuple[Any, ...] = ()) -> Iterator[tuple[Any, ...]]:
    if isinstance(value, dict | list):
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from iter_leaf_paths(item, (*path, key))
    else:
        yield path


def edit_scalar(value: Any) -> Any:
    if isinstance(value, bool):
        return not value
    if isinstance(value, int):
        return value + 7
    if value.isdigit():
        return str(int(value) + 7)
    return "false" if value == "true" else f"{value}-edited-by-hand"


def apply_edit(properties: Any, path: tuple[Any, ...]) -> Any:
    live = copy.deepcopy(properties)
    node = live
    for step in path[:-1]:
        node = node[step]
    node[path[-1]] = edit_scalar(node[path[-1]])
    return live


@pytest.mark.parametrize("service", SERVICES)
def test_an_edit_of_a_declared_value_is_reported(service: str) -> None:
    rng = random.Random(service)  # noqa: S311
    missed: list[str] = []
    for name in sorted(list_known_types()):
        schema = get_schema(name)
        if not name.startswith(f"AWS::{service}::") or schema is None:
            continue
        properties = generate_value(schema.root, rng) or {}
        record = ResourceState(logical_id="R", resource_type=name, physical_id="r", properties=properties)
        context = ComparisonContext(region="eu-west-1", account_id="111122223333", siblings={"R": record})
        # An edit raises a number, as DynamoDB itself does with warm throughput.
        paths = [path for path in iter_leaf_paths(properties) if "WarmThroughput" not in path]
        for path in rng.sample(paths, min(8, len(paths))):
            result = compare(record, properties, apply_edit(properties, path), context)
            if path[0] not in {change.path[0] for change in result.changes}:
                missed.append(f"{name}: {path}")
    assert missed == []
