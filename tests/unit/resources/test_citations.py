"""Check that every declared fact that no schema states cites a source."""

import inspect
import re
from collections.abc import Iterator
from typing import Final

from botocore.model import ListShape, MapShape, Shape, StructureShape

from driftwarden.core.model import ABSENT
from driftwarden.resources.registry import list_types
from driftwarden.resources.spec.citations import UNDOCUMENTED
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.service_models import get_operation_model, load_service_model
from tests.support.resources.guide_example import parametrize_types

MAX_UNDOCUMENTED_FACTS: Final = 26
"""Limit on facts without a known source. Lower it when you find one."""

_REFERENCE: Final = re.compile(r"\b([A-Z]\w+) reference\b")

each_type = parametrize_types(list_types())
each_type_of_a_service = parametrize_types([spec for spec in list_types() if spec.service])


def iter_facts(spec: ResourceType, path: str, prop: Prop) -> Iterator[str]:
    """Yield the names of the `Prop` attributes that need evidence.

    `owned_by` is backed by the owning type's schema, and `empty` is checked against recordings.
    """
    for attribute in (
        "kind",
        "normalize",
        "never_defaulted",
        "earlier_defaults",
        "inherited_from",
        "rewritten_reason",
        "alternate",
        "substitutions",
        "successor",
    ):
        if getattr(prop, attribute):
            yield attribute
    for attribute in ("default", "initial_value"):
        if getattr(prop, attribute) is not ABSENT:
            yield attribute
    if prop.autoscaled_by and not get_scalable_dimension(prop):
        yield "autoscaled_by"
    if prop.unreadable_reason and not is_never_returned(spec, path):
        yield "unreadable_reason"


def get_scalable_dimension(prop: Prop) -> str:
    result: str = (
        inspect.getclosurevars(prop.autoscaled_by).nonlocals.get("dimension", "")
        if prop.autoscaled_by
        else ""
    )
    return result


def is_never_returned(spec: ResourceType, path: str) -> bool:
    name = path.rpartition(".")[2].lower()
    responses = [get_operation_model(call.service or spec.service, call.operation) for call in spec.calls]
    return bool(responses) and not any(
        name in collect_field_names(response.output_shape) for response in responses
    )


def collect_field_names(shape: Shape | None, seen: frozenset[str] = frozenset()) -> set[str]:
    """Return the lower-cased field names at every depth."""
    if shape is None or shape.name in seen:
        return set()
    seen |= {shape.name}
    if isinstance(shape, StructureShape):
        inner = [collect_field_names(field, seen) for field in shape.members.values()]
        return {name.lower() for name in shape.members}.union(*inner)
    if isinstance(shape, ListShape):
        return collect_field_names(shape.member, seen)
    return collect_field_names(shape.value, seen) if isinstance(shape, MapShape) else set()


def iter_sources(spec: ResourceType) -> Iterator[tuple[str, str]]:
    """Yield (fact, source) for each fact of a type. The source is empty if none is cited."""
    for path, prop in spec.properties.items():
        for attribute in iter_facts(spec, path, prop):
            yield (
                f"{spec.name} {path}: {attribute}",
                prop.evidence or (spec.evidence if attribute == "default" else ""),
            )


@each_type
def test_every_fact_cites_evidence(spec: ResourceType) -> None:
    assert [fact for fact, source in iter_sources(spec) if not source] == []


def test_undocumented_facts_do_not_increase() -> None:
    unfounded = [
        fact for spec in list_types() for fact, source in iter_sources(spec) if source == UNDOCUMENTED
    ]
    assert len(unfounded) <= MAX_UNDOCUMENTED_FACTS, "\n".join(unfounded)


@each_type_of_a_service
def test_cited_references_exist(spec: ResourceType) -> None:
    model = load_service_model(spec.service)
    known = {*model.operation_names, *model.shape_names}
    texts = [spec.evidence, *(prop.evidence for prop in spec.properties.values())]
    assert {name for text in texts for name in _REFERENCE.findall(text)} <= known


@each_type_of_a_service
def test_cited_reference_mentions_default(spec: ResourceType) -> None:
    for path, prop in spec.properties.items():
        source = prop.evidence or spec.evidence
        if prop.default is not ABSENT and (references := _REFERENCE.findall(source)):
            documentation = " ".join(
                text for name in references for text in iter_documentation(spec.service, name)
            )
            assert str(prop.default).lower() in documentation or "default" in documentation, (
                f"{path}: {source}"
            )


def iter_documentation(service: str, name: str) -> Iterator[str]:
    """Yield botocore's documentation of an operation or structure and its fields."""
    model = load_service_model(service)
    shapes = [model.shape_for(name)] if name in model.shape_names else []
    if name in model.operation_names:
        yield model.operation_model(name).documentation.lower()
        shapes = [shape] if (shape := model.operation_model(name).input_shape) else []
    for shape in shapes:
        yield from (field.documentation.lower() for field in shape.members.values())


def test_scalable_dimensions_exist() -> None:
    known = load_service_model("application-autoscaling").shape_for("ScalableDimension").enum
    dimensions = {
        get_scalable_dimension(prop) for spec in list_types() for prop in spec.properties.values()
    } - {""}
    assert dimensions <= set(known)
    assert len(dimensions) > 1
