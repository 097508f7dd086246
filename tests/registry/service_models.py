"""Shape lookup in botocore's service models, and responses generated from them."""

from __future__ import annotations

from datetime import UTC, datetime
from functools import cache
from random import Random
from typing import Any

import pytest
from botocore import loaders
from botocore.model import ListShape, MapShape, OperationModel, ServiceModel, Shape, StructureShape
from botocore.session import Session

_SESSION = Session()

_NOT_A_STRUCTURE = {
    "integer": 1,
    "long": 1,
    "float": 1.5,
    "double": 1.5,
    "boolean": True,
    "timestamp": datetime(2024, 1, 2, tzinfo=UTC),
    "blob": b"x",
}
_DEPTH = 8
_WHOLE, _ALONE = 0.5, 0.8
_OTHERS = 0.6


@cache
def service_model(service: str) -> ServiceModel:
    return _SESSION.get_service_model(service)


@cache
def paginators(service: str) -> dict[str, Any]:
    try:
        found: dict[str, Any] = _SESSION.get_paginator_model(service)._paginator_config
    except loaders.UnknownServiceError:
        return {}
    return found


def operation_model(service: str, operation: str) -> OperationModel:
    """Return an operation's model, failing the test if it does not exist."""
    names = service_model(service).operation_names
    if operation not in names:
        pytest.fail(f"{service} has no operation {operation}")
    return service_model(service).operation_model(operation)


def shape_at(shape: Shape | None, path: str) -> Shape | None:
    """Return the shape at a dotted path, or None if the model has no such field."""
    for segment in path.split(".") if path else ():
        if isinstance(shape, StructureShape):
            shape = shape.members.get(segment)
        elif isinstance(shape, ListShape):
            shape = shape.member if segment.isdigit() else None
        elif isinstance(shape, MapShape):
            shape = shape.value
        else:
            return None
    return shape


def full_answer(shape: Shape | None, text: str, depth: int = 0) -> Any:
    """Build a response with every field in the model, using `text` for all strings."""
    if depth > _DEPTH:
        return None
    if isinstance(shape, StructureShape):
        members = {name: full_answer(member, text, depth + 1) for name, member in shape.members.items()}
        return {name: value for name, value in members.items() if value is not None}
    if isinstance(shape, ListShape):
        element = full_answer(shape.member, text, depth + 1)
        return None if element is None else [element]
    if isinstance(shape, MapShape):
        value = full_answer(shape.value, text, depth + 1)
        return None if value is None else {text: value}
    return {} if shape is None else _NOT_A_STRUCTURE.get(shape.type_name, text)


def some_answer(shape: Shape | None, pick: Random, texts: tuple[str, ...], seen: tuple[str, ...] = ()) -> Any:
    """Build a random response that the model allows.

    Strings favor the first of `texts`, which also supplies map keys. Structures sometimes get a single field,
    to cover mutually exclusive fields.
    """
    if isinstance(shape, StructureShape):
        if shape.name in seen:
            return None
        members = {
            name: some_answer(shape.members[name], pick, texts, (*seen, shape.name))
            for name in _some_members(list(shape.members), pick)
        }
        return {name: value for name, value in members.items() if value is not None}
    if isinstance(shape, ListShape):
        elements = [some_answer(shape.member, pick, texts, seen) for _ in range(2)]
        return [element for element in elements if element is not None] or None
    if isinstance(shape, MapShape):
        entries = {key: some_answer(shape.value, pick, texts, seen) for key in shape.key.enum or texts}
        return {key: value for key, value in entries.items() if value is not None}
    if shape is None or shape.type_name != "string":
        return {} if shape is None else _NOT_A_STRUCTURE.get(shape.type_name, texts[0])
    choices = tuple(shape.enum) or texts
    return pick.choice(choices) if pick.random() < _OTHERS else texts[0]


def _some_members(names: list[str], pick: Random) -> list[str]:
    chance = pick.random()
    if not names or chance < _WHOLE:
        return names
    return [pick.choice(names)] if chance < _ALONE else [name for name in names if pick.random() < _OTHERS]
