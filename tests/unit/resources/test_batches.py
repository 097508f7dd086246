"""Validate batch declarations against botocore's service models."""

from collections import Counter
from collections.abc import Mapping
from typing import Any

import pytest
from botocore.model import ListShape, Shape, StructureShape

from driftwarden.core.model import ABSENT
from driftwarden.resources import registry
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.service_models import build_full_response, find_shape, get_operation_model
from tests.support.resources.declarations import find_unknown_fields, get_result_shape, load_iam_actions

BATCHES = [(spec, batch) for spec in registry.list_types() for batch in spec.batches]

each_batch = pytest.mark.parametrize(
    ("spec", "batch"), BATCHES, ids=[f"{spec.name}-{batch.operation}" for spec, batch in BATCHES]
)


def get_service(spec: ResourceType, batch: BatchRead) -> str:
    return batch.service or spec.service


def get_item_shape(spec: ResourceType, batch: BatchRead) -> Shape:
    shape = find_shape(
        get_operation_model(get_service(spec, batch), batch.operation).output_shape, batch.items_path
    )
    if not batch.items_path:
        assert shape is not None
        return shape
    assert isinstance(shape, ListShape), f"{batch.operation} lists nothing at {batch.items_path}"
    return shape.member


def find_unknown_response_fields(shape: Shape | None, response: Any) -> list[str]:
    if isinstance(response, Mapping) and isinstance(shape, StructureShape):
        unknown = [name for name in response if name not in shape.members]
        known = [name for name in response if name in shape.members]
        return unknown + [
            bad for name in known for bad in find_unknown_response_fields(shape.members[name], response[name])
        ]
    if isinstance(response, list) and isinstance(shape, ListShape):
        return [bad for value in response for bad in find_unknown_response_fields(shape.member, value)]
    return []


def list_field_names(shape: Shape | None) -> tuple[str, ...]:
    element = shape.member if isinstance(shape, ListShape) else shape
    assert isinstance(element, StructureShape)
    return tuple(element.members)


@each_batch
def test_request_matches_service_model(spec: ResourceType, batch: BatchRead) -> None:
    shape = get_operation_model(get_service(spec, batch), batch.operation).input_shape
    assert find_unknown_fields(shape, batch.params) == []
    assert shape is not None
    assert set(shape.required_members) <= set(batch.params)


@each_batch
def test_item_name_path_exists(spec: ResourceType, batch: BatchRead) -> None:
    if isinstance(batch.item_name, str):
        assert find_shape(get_item_shape(spec, batch), batch.item_name) is not None


@each_batch
def test_prefetched_operations_are_declared_once(spec: ResourceType, batch: BatchRead) -> None:
    call_counts = Counter(call.operation for call in (*spec.calls, *spec.extra_read_calls))
    assert {call_counts[operation] for operation in batch.response_builders or (batch.operation,)} == {1}


@each_batch
def test_built_response_matches_service_model(spec: ResourceType, batch: BatchRead) -> None:
    item = build_full_response(get_item_shape(spec, batch), "name")
    services = {
        call.operation: call.service or spec.service for call in (*spec.calls, *spec.extra_read_calls)
    }
    for operation, response in batch.response_builders.items():
        request = dict.fromkeys(
            get_operation_model(services[operation], operation).input_shape.members, "name"
        )
        built = response(item, request)
        assert built is not ABSENT
        assert (
            find_unknown_response_fields(
                get_operation_model(services[operation], operation).output_shape, built
            )
            == []
        )


@each_batch
def test_built_response_covers_every_property(spec: ResourceType, batch: BatchRead) -> None:
    """Drift in a property that the batch omits would go undetected."""
    item = build_full_response(get_item_shape(spec, batch), "name")
    calls = {call.result_key or "main": call for call in spec.calls}
    for name, prop in spec.readable_properties.items():
        head, _, rest = spec.get_response_path(name).partition(".")
        call, rest = (calls[head], rest) if head in calls else (calls["main"], spec.get_response_path(name))
        if (
            prop.read
            or head in ("id", "props")
            or callable(call.result_path)
            or call.operation not in batch.response_builders
        ):
            continue
        part = get_path(batch.response_builders[call.operation](item, {}), call.result_path)
        assert get_path(part, rest) is not ABSENT, f"{name} is at {spec.get_response_path(name)}"


@each_batch
def test_iam_action_exists(spec: ResourceType, batch: BatchRead) -> None:
    action = batch.action or get_iam_action(get_service(spec, batch), batch.operation)
    assert action.lower() in load_iam_actions()


def test_cached_path_has_same_shape_as_call_result() -> None:
    cached_calls = [(spec, call) for spec in registry.list_types() for call in spec.calls if call.cached_path]
    assert cached_calls
    for spec, call in cached_calls:
        head, _, rest = call.cached_path.partition(".")
        assert head == "main"
        main = spec.calls[0]
        response = get_operation_model(main.service or spec.service, main.operation).output_shape
        cached_shape = find_shape(
            response if callable(main.result_path) else get_result_shape(spec, main), rest
        )
        assert list_field_names(get_result_shape(spec, call)) == list_field_names(cached_shape), (
            f"{spec.name}: {call.cached_path}"
        )
