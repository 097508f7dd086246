"""Collect the comparison rules of a resource type from its registry schema and its declaration."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any

from driftwarden.resources.read_coverage import list_covered, list_write_only
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.schema.store import get_schema, list_unread_paths
from driftwarden.resources.schema.types import SchemaPath, Shape, TypeSchema
from driftwarden.resources.spec.controllers import Controller
from driftwarden.resources.spec.expansion import DefinedChildren
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.siblings import OwnedElementsFinder, ScalingRangesFinder


@dataclass(frozen=True, slots=True, kw_only=True)
class TypeRules:
    """The comparison rules of one resource type. A `str` key is the name of a top-level property.

    Attributes:
        schema: The CloudFormation registry schema.
        property_specs: Our own rules for each property.
        never_read_back: Paths that no read returns, such as passwords.
        deploy_inputs: Paths that only control a deploy or address the resource.
        immutable: Paths that nobody can change or remove, even by creating the resource again.
        has_service_reader: Whether the resource is read through its service API instead of Cloud Control.
        covered: The properties that the reader can return. None if it returns a whole model.
        newer_than_reader: Paths that a schema refresh added, and that the service reader does not read.
        supplemented: Properties that Cloud Control omits and an additional reader supplies.
        alternate_names: Another name under which AWS may return a property.
        field_converters: Converts a deprecated or API-only field to the fields that replace it.
        service_written: Paths that the service changes at run time.
        substitutions: For a document, the property that supplies its `${name}` variables.
        owned_by: Finds the elements that other resources add, such as a group's ingress rules.
        detachable: The `owned_by` lists to which only users and stacks add.
        autoscaled_by: Finds the ranges within which auto scaling may change a number.
        controlled_by: Updates an expected value with intended changes, such as those of a schedule.
        defined_children: Child resources that are compared as a property of their parent.
        service_readable: The properties that the service reader returns. Empty for Cloud Control.
        never_captured: Removable properties that cdkd never records after a deploy.
    """

    schema: TypeSchema
    property_specs: Mapping[SchemaPath, Prop]
    never_read_back: frozenset[SchemaPath]
    deploy_inputs: frozenset[SchemaPath]
    immutable: frozenset[SchemaPath]
    has_service_reader: bool
    covered: frozenset[str] | None
    newer_than_reader: frozenset[SchemaPath]
    supplemented: frozenset[str]
    alternate_names: Mapping[str, str]
    field_converters: Mapping[SchemaPath, Callable[[Any], Mapping[str, Any]]]
    service_written: frozenset[SchemaPath]
    substitutions: Mapping[str, str]
    owned_by: Mapping[SchemaPath, OwnedElementsFinder]
    detachable: frozenset[SchemaPath]
    autoscaled_by: Mapping[SchemaPath, ScalingRangesFinder]
    controlled_by: Mapping[SchemaPath, Controller]
    defined_children: Mapping[str, DefinedChildren]
    service_readable: frozenset[str]
    never_captured: frozenset[str]


def _select_paths(
    property_specs: Mapping[SchemaPath, Prop], predicate: Callable[[Prop], object]
) -> frozenset[SchemaPath]:
    return frozenset(path for path, prop in property_specs.items() if predicate(prop))


@cache
def get_type_rules(type_name: str, *, by_service: bool = False) -> TypeRules:
    """Return the comparison rules of a resource type. They are empty for an unknown type.

    Args:
        type_name: CloudFormation type name, such as `AWS::S3::Bucket`.
        by_service: Whether the resource is read through its service API, which returns some properties that
            Cloud Control does not.
    """
    schema = get_schema(type_name) or TypeSchema(name=type_name, root=Shape())
    spec = get_declaration(type_name)

    property_specs: dict[SchemaPath, Prop] = {}
    inputs: frozenset[SchemaPath] = frozenset()
    immutable: frozenset[SchemaPath] = frozenset()
    defined: Mapping[str, DefinedChildren] = {}
    supplemented: frozenset[str] = frozenset()
    if spec:
        property_specs = {tuple(path.split(".")): prop for path, prop in spec.properties.items()}
        inputs = frozenset(tuple(path.split(".")) for path in spec.deploy_inputs)
        immutable = frozenset(tuple(path.split(".")) for path in spec.immutable)
        defined = spec.defined_children
        if spec.supplement:
            supplemented = frozenset(spec.supplement.properties)

    reader = None
    newer_than_reader: frozenset[SchemaPath] = frozenset()
    service_readable: frozenset[str] = frozenset()
    never_captured: frozenset[str] = frozenset()
    if spec and by_service:
        service_readable = frozenset(spec.readable_properties)
        never_captured = frozenset(spec.uncaptured)
        if spec.has_reader:
            reader = spec
            newer_than_reader = frozenset(list_unread_paths(type_name))

    substitutions = {
        path[0]: prop.substitutions for path, prop in property_specs.items() if prop.substitutions
    }
    unreadable = _select_paths(property_specs, lambda prop: prop.unreadable_reason) | inputs
    return TypeRules(
        schema=schema,
        property_specs=property_specs,
        # Documents with substitutions are write-only in the schema, but the service returns them.
        never_read_back=(unreadable | list_write_only(schema, reader)) - {(name,) for name in substitutions},
        deploy_inputs=inputs,
        immutable=immutable,
        has_service_reader=reader is not None,
        covered=list_covered(reader),
        newer_than_reader=newer_than_reader,
        supplemented=supplemented,
        alternate_names={path[0]: prop.alternate for path, prop in property_specs.items() if prop.alternate},
        field_converters={path: prop.successor for path, prop in property_specs.items() if prop.successor},
        service_written=_select_paths(property_specs, lambda prop: prop.rewritten_reason),
        substitutions=substitutions,
        owned_by={path: prop.owned_by for path, prop in property_specs.items() if prop.owned_by},
        detachable=_select_paths(property_specs, lambda prop: prop.detachable),
        autoscaled_by={
            path: prop.autoscaled_by for path, prop in property_specs.items() if prop.autoscaled_by
        },
        controlled_by={
            path: prop.controlled_by for path, prop in property_specs.items() if prop.controlled_by
        }
        | {(name,): item.controlled_by for name, item in defined.items() if item.controlled_by},
        defined_children=defined,
        service_readable=service_readable,
        never_captured=never_captured,
    )
