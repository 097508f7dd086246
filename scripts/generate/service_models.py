"""Shape lookup in botocore's service models, and responses generated from them."""

from datetime import UTC, datetime
from functools import cache
from random import Random
from typing import Any

import pytest
from botocore import loaders
from botocore.model import ListShape, MapShape, OperationModel, ServiceModel, Shape, StructureShape
from botocore.session import Session

_SESSION = Session()

_SCALAR_SAMPLES = {
    "integer": 1,
    "long": 1,
    "float": 1.5,
    "double": 1.5,
    "boolean": True,
    "timestamp": datetime(2024, 1, 2, tzinfo=UTC),
    "blob": b"x",
}
_MAX_DEPTH = 8
_ALL_FIELDS_THRESHOLD = 0.5
_SINGLE_FIELD_THRESHOLD = 0.8
_VARIATION_PROBABILITY = 0.6


@cache
def load_service_model(service: str) -> ServiceModel:
    return _SESSION.get_service_model(service)


@cache
def load_paginators(service: str) -> dict[str, Any]:
    try:
        result: dict[str, Any] = _SESSION.get_paginator_model(service)._paginator_config
    except loaders.UnknownServiceError:
        return {}
    return result


def get_operation_model(service: str, operation: str) -> OperationModel:
    """Return an operation's model, failing the test if it does not exist."""
    names = load_service_model(service).operation_names
    if operation not in names:
        pytest.fail(f"{service} has no operation {operation}")
    return load_service_model(service).operation_model(operation)


def find_shape(shape: Shape | None, path: str) -> Shape | None:
    """Return the shape at a dotted path, or None if the model has no such field."""
    if not path:
        return shape
    for segment in path.split("."):
        if isinstance(shape, StructureShape):
            shape = shape.members.get(segment)
        elif isinstance(shape, ListShape) and segment.isdigit():
            shape = shape.member
        elif isinstance(shape, MapShape):
            shape = shape.value
        else:
            return None
    return shape


def build_full_response(shape: Shape | None, text: str, depth: int = 0) -> Any:
    """Build a response with every field in the model, using `text` for all strings."""
    if depth > _MAX_DEPTH:
        return None
    if isinstance(shape, StructureShape):
        fields = {name: build_full_response(field, text, depth + 1) for name, field in shape.members.items()}
        fields.pop("DeletedDate", None)  # The response describes an existing resource.
        return {name: value for name, value in fields.items() if value is not None}
    if isinstance(shape, ListShape):
        element = build_full_response(shape.member, text, depth + 1)
        if element is None:
            return None
        return [element]
    if isinstance(shape, MapShape):
        value = build_full_response(shape.value, text, depth + 1)
        if value is None:
            return None
        return {text: value}
    if shape is None:
        return {}
    return _SCALAR_SAMPLES.get(shape.type_name, text)


def build_random_response(
    shape: Shape | None, rng: Random, texts: tuple[str, ...], seen: tuple[str, ...] = ()
) -> Any:
    """Build a random response that the model allows.

    Strings favor the first of `texts`, which also supplies map keys. Structures sometimes get a single field,
    to cover mutually exclusive fields.
    """
    if isinstance(shape, StructureShape):
        if shape.name in seen:
            return None
        fields = {
            name: build_random_response(shape.members[name], rng, texts, (*seen, shape.name))
            for name in _choose_fields(list(shape.members), rng)
        }
        return {name: value for name, value in fields.items() if value is not None}
    if isinstance(shape, ListShape):
        elements = [build_random_response(shape.member, rng, texts, seen) for _ in range(2)]
        return [element for element in elements if element is not None] or None
    if isinstance(shape, MapShape):
        entries = {
            key: build_random_response(shape.value, rng, texts, seen) for key in shape.key.enum or texts
        }
        return {key: value for key, value in entries.items() if value is not None}
    if shape is None:
        return {}
    if shape.type_name != "string":
        return _SCALAR_SAMPLES.get(shape.type_name, texts[0])
    choices = tuple(shape.enum) or texts
    if rng.random() < _VARIATION_PROBABILITY:
        return rng.choice(choices)
    return texts[0]


def _choose_fields(names: list[str], rng: Random) -> list[str]:
    chance = rng.random()
    if not names or chance < _ALL_FIELDS_THRESHOLD:
        return names
    if chance < _SINGLE_FIELD_THRESHOLD:
        return [rng.choice(names)]
    return [name for name in names if rng.random() < _VARIATION_PROBABILITY]
