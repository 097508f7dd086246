"""Validate batch declarations against botocore's service models."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any

from botocore.model import ListShape, Shape, StructureShape

from driftwarden.model import ABSENT
from driftwarden.resources import registry
from driftwarden.resources.actions import action_for
from driftwarden.resources.answers import dig
from driftwarden.resources.spec import ResourceType
from driftwarden.resources.together import Batch
from tests.checks import Checks
from tests.registry.service_models import full_answer, operation_model, shape_at
from tests.registry.test_declarations import iam_actions, kept_shape, unknown_members

EACH = [(spec, batch) for spec in registry.all_types() for batch in spec.batches]

each_batch = Checks()


def service_of(spec: ResourceType, batch: Batch) -> str:
    return batch.service or spec.service


def item_shape(spec: ResourceType, batch: Batch) -> Shape:
    shape = shape_at(operation_model(service_of(spec, batch), batch.operation).output_shape, batch.at)
    if not batch.at:
        assert shape is not None
        return shape
    assert isinstance(shape, ListShape), f"{batch.operation} lists nothing at {batch.at}"
    return shape.member


def strangers(shape: Shape | None, answer: Any) -> list[str]:
    if isinstance(answer, Mapping) and isinstance(shape, StructureShape):
        unknown = [name for name in answer if name not in shape.members]
        known = [name for name in answer if name in shape.members]
        return unknown + [bad for name in known for bad in strangers(shape.members[name], answer[name])]
    if isinstance(answer, list) and isinstance(shape, ListShape):
        return [bad for value in answer for bad in strangers(shape.member, value)]
    return []


def members(shape: Shape | None) -> tuple[str, ...]:
    element = shape.member if isinstance(shape, ListShape) else shape
    assert isinstance(element, StructureShape)
    return tuple(element.members)


@each_batch
def test_request_matches_service_model(spec: ResourceType, batch: Batch) -> None:
    shape = operation_model(service_of(spec, batch), batch.operation).input_shape
    assert unknown_members(shape, batch.params) == []
    assert shape is not None
    assert set(shape.required_members) <= set(batch.params)


@each_batch
def test_item_name_path_exists(spec: ResourceType, batch: Batch) -> None:
    if isinstance(batch.named, str):
        assert shape_at(item_shape(spec, batch), batch.named) is not None


@each_batch
def test_prefetched_operations_are_declared_once(spec: ResourceType, batch: Batch) -> None:
    made = Counter(call.operation for call in (*spec.calls, *spec.more))
    assert {made[operation] for operation in batch.answers or (batch.operation,)} == {1}


@each_batch
def test_built_response_matches_service_model(spec: ResourceType, batch: Batch) -> None:
    item = full_answer(item_shape(spec, batch), "name")
    services = {call.operation: call.service or spec.service for call in (*spec.calls, *spec.more)}
    for operation, answer in batch.answers.items():
        request = dict.fromkeys(operation_model(services[operation], operation).input_shape.members, "name")
        said = answer(item, request)
        assert said is not ABSENT
        assert strangers(operation_model(services[operation], operation).output_shape, said) == []


@each_batch
def test_built_response_covers_every_property(spec: ResourceType, batch: Batch) -> None:
    """Drift in a property that the batch omits would go undetected."""
    item = full_answer(item_shape(spec, batch), "name")
    calls = {call.into or "main": call for call in spec.calls}
    for name, prop in spec.sourced.items():
        head, _, rest = spec.source(name).partition(".")
        call, rest = (calls[head], rest) if head in calls else (calls["main"], spec.source(name))
        if prop.read or head in ("id", "props") or callable(call.at) or call.operation not in batch.answers:
            continue
        part = dig(batch.answers[call.operation](item, {}), call.at)
        assert dig(part, rest) is not ABSENT, f"{name} is at {spec.source(name)}"


@each_batch
def test_iam_action_exists(spec: ResourceType, batch: Batch) -> None:
    action = batch.action or action_for(service_of(spec, batch), batch.operation)
    assert action.lower() in iam_actions()


def test_cached_path_has_same_shape_as_call_result() -> None:
    held = [(spec, call) for spec in registry.all_types() for call in spec.calls if call.held]
    assert held
    for spec, call in held:
        head, _, rest = call.held.partition(".")
        assert head == "main"
        main = spec.calls[0]
        answer = operation_model(main.service or spec.service, main.operation).output_shape
        there = shape_at(answer if callable(main.at) else kept_shape(spec, main), rest)
        assert members(kept_shape(spec, call)) == members(there), f"{spec.name}: {call.held}"


test_each_batch = each_batch.over({f"{spec.name}-{batch.operation}": (spec, batch) for spec, batch in EACH})
