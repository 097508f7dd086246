"""Read the properties that are write-only for Cloud Control from a service's API."""

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.schema.types import Shape
from driftwarden.resources.spec.converters import iso_time
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.siblings import mapping_or_empty


def build_object_reader(name: str) -> Prop:
    """Declare an object that the main response has under the property's name, with the schema's fields.

    A declared field that the response lacks is None. Otherwise an object without fields would look unread.
    """

    def read(context: ResourceRead) -> Any:
        shape = get_root_shape(context.record.resource_type).get_field(name)
        fields = to_schema_spelling(context.get(f"main.{name}", {}), shape)
        declared = mapping_or_empty(context.properties.get(name))
        return {**dict.fromkeys(declared), **fields}

    return Prop(read=read)


def get_root_shape(type_name: str) -> Shape:
    """Return the shape of a type's properties. It is empty for an unknown type."""
    if schema := get_schema(type_name):
        return schema.root
    return Shape()


def to_schema_spelling(value: Any, shape: Shape) -> Any:
    """Give fields the schema's spelling, and drop those that no template can declare."""
    if isinstance(value, list):
        return [to_schema_spelling(item, shape.element) for item in value]
    if not (isinstance(value, Mapping) and shape.properties):
        return iso_time(value)

    names = {name.lower(): name for name in shape.properties}
    fields = {}
    for key, item in value.items():
        if name := names.get(key.lower()):
            fields[name] = to_schema_spelling(item, shape.get_field(name))
    return fields
