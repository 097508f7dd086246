"""State which paths the read of a resource type covers, from its schema and its declaration."""

from driftwarden.resources.schema.types import SchemaPath, TypeSchema
from driftwarden.resources.spec.types import ResourceType


def list_write_only(schema: TypeSchema, reader: ResourceType | None) -> set[SchemaPath]:
    """Return the schema's write-only paths, except those that a service `reader` returns at least in part."""
    if reader is None:
        return set(schema.write_only)

    returned: set[SchemaPath] = {(name,) for name in reader.readable_properties}
    for dotted_path, prop in reader.properties.items():
        if prop.unreadable_reason:
            continue
        # A reader that returns `Code.ImageUri` also returns a part of `Code`.
        path = tuple(dotted_path.split("."))
        for length in range(1, len(path) + 1):
            returned.add(path[:length])
    return set(schema.write_only) - returned


def list_covered(reader: ResourceType | None) -> frozenset[str] | None:
    """Return the top-level properties that a read can return, or None if it returns a whole model."""
    if reader is None or (reader.custom_reader and reader.properties):
        return None
    renamed = (name for name, prop in reader.properties.items() if prop.alternate)
    return frozenset((*reader.readable_properties, *renamed, *reader.defined_children))
