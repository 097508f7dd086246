"""Generate and edit property values from resource schemas."""

import copy
import random
from collections.abc import Iterator
from typing import Any

from driftwarden.resources.schema.types import Shape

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
