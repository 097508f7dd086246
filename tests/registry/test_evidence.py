"""Check that every declared fact that no schema states cites a source."""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator
from typing import Final

from botocore.model import ListShape, MapShape, Shape, StructureShape

from driftwarden.model import ABSENT
from driftwarden.resources.registry import all_types
from driftwarden.resources.sources import EXPERIENCE
from driftwarden.resources.spec import Prop, ResourceType
from tests.checks import Checks
from tests.registry.service_models import operation_model, service_model

NOTHING_WRITTEN: Final = 26
"""Limit on facts without a known source. Lower it when you find one."""

_REFERENCE: Final = re.compile(r"\b([A-Z]\w+) reference\b")

each_type = Checks()
each_type_of_a_service = Checks()


def facts_of(spec: ResourceType, path: str, prop: Prop) -> Iterator[str]:
    """Yield the names of the `Prop` attributes that need evidence.

    `owned_by` is backed by the owning type's schema, and `empty` is checked against recordings.
    """
    for word in ("kind", "stores", "users_own", "rewritten", "alternate", "substitutions", "successor"):
        if getattr(prop, word):
            yield word
    for word in ("default", "filled"):
        if getattr(prop, word) is not ABSENT:
            yield word
    if prop.moved_by and not dimension_of(prop):
        yield "moved_by"
    if prop.unread and not unanswered(spec, path):
        yield "unread"


def dimension_of(prop: Prop) -> str:
    found: str = inspect.getclosurevars(prop.moved_by).nonlocals.get("dimension", "") if prop.moved_by else ""
    return found


def unanswered(spec: ResourceType, path: str) -> bool:
    name = path.rpartition(".")[2].lower()
    answers = [operation_model(call.service or spec.service, call.operation) for call in spec.calls]
    return bool(answers) and not any(name in members_in(answer.output_shape) for answer in answers)


def members_in(shape: Shape | None, seen: frozenset[str] = frozenset()) -> set[str]:
    """Return the lower-cased field names at every depth."""
    if shape is None or shape.name in seen:
        return set()
    seen |= {shape.name}
    if isinstance(shape, StructureShape):
        inner = [members_in(member, seen) for member in shape.members.values()]
        return {name.lower() for name in shape.members}.union(*inner)
    if isinstance(shape, ListShape):
        return members_in(shape.member, seen)
    return members_in(shape.value, seen) if isinstance(shape, MapShape) else set()


def sources_of(spec: ResourceType) -> Iterator[tuple[str, str]]:
    """Yield (fact, source) for each fact of a type. The source is empty if none is cited."""
    for path, prop in spec.properties.items():
        for word in facts_of(spec, path, prop):
            yield f"{spec.name} {path}: {word}", prop.evidence or (spec.evidence if word == "default" else "")


@each_type
def test_every_fact_cites_evidence(spec: ResourceType) -> None:
    assert [fact for fact, source in sources_of(spec) if not source] == []


def test_undocumented_facts_do_not_increase() -> None:
    unfounded = [fact for spec in all_types() for fact, source in sources_of(spec) if source == EXPERIENCE]
    assert len(unfounded) <= NOTHING_WRITTEN, "\n".join(unfounded)


@each_type_of_a_service
def test_cited_references_exist(spec: ResourceType) -> None:
    model = service_model(spec.service)
    known = {*model.operation_names, *model.shape_names}
    texts = [spec.evidence, *(prop.evidence for prop in spec.properties.values())]
    assert {name for text in texts for name in _REFERENCE.findall(text)} <= known


@each_type_of_a_service
def test_cited_reference_mentions_default(spec: ResourceType) -> None:
    for path, prop in spec.properties.items():
        source = prop.evidence or spec.evidence
        if prop.default is not ABSENT and (named := _REFERENCE.findall(source)):
            written = " ".join(text for name in named for text in texts_of(spec.service, name))
            assert str(prop.default).lower() in written or "default" in written, f"{path}: {source}"


def texts_of(service: str, name: str) -> Iterator[str]:
    """Yield botocore's documentation of an operation or structure and its fields."""
    model = service_model(service)
    shapes = [model.shape_for(name)] if name in model.shape_names else []
    if name in model.operation_names:
        yield model.operation_model(name).documentation.lower()
        shapes = [shape] if (shape := model.operation_model(name).input_shape) else []
    for shape in shapes:
        yield from (member.documentation.lower() for member in shape.members.values())


def test_scalable_dimensions_exist() -> None:
    known = service_model("application-autoscaling").shape_for("ScalableDimension").enum
    moved = {dimension_of(prop) for spec in all_types() for prop in spec.properties.values()} - {""}
    assert moved <= set(known)
    assert len(moved) > 1


test_each_type = each_type.over({spec.name: (spec,) for spec in all_types()})
test_each_type_of_a_service = each_type_of_a_service.over(
    {spec.name: (spec,) for spec in all_types() if spec.service}
)
