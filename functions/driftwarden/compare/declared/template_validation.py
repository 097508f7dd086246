"""Check a template's properties strictly against the CloudFormation registry schema."""

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.compare.declared.schema_values import (
    convert_type,
    has_type,
    iter_schema_nodes,
    list_missing_fields,
    list_violated_keywords,
    map_schema_nodes,
)
from driftwarden.core.model import Properties
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.resources.schema.types import SchemaPath, Shape, TypeSchema


def list_template_violations(schema: TypeSchema, properties: Properties) -> list[str]:
    """Return every way in which a template's resolved properties violate the schema. No value is quoted."""

    def convert(path: SchemaPath, shape: Shape, value: Any) -> Any:
        if not path or isinstance(value, Mapping | list) or has_type(value, shape):
            return value
        return convert_type(value, shape, path)

    model = map_schema_nodes(properties, schema.root, (), convert)  # CloudFormation converts only scalars.
    violations = []
    for path, shape, value in iter_schema_nodes(model, schema.root, ()):
        if isinstance(value, str) and has_unknown_or_masked(value):
            continue
        for problem in _iter_template_problems(value, shape):
            subject = ".".join(path) or "the resource"
            violations.append(f"{subject} {problem}")
    return violations


def _iter_template_problems(value: Any, shape: Shape) -> Iterator[str]:
    yield from (f"lacks {name}" for name in list_missing_fields(value, shape))
    yield from (f"violates `{keyword}`" for keyword in list_violated_keywords(value, shape))

    if isinstance(value, str):
        choices = shape.enum
    else:
        choices = shape.get_limit("enum")
    if choices and value not in choices:
        yield "violates `enum`"
    if not isinstance(value, Mapping):
        return
    for name in value:
        if shape.properties and name not in shape.properties:
            yield f"has no field {name}"
        excluded = shape.get_limit("dependentExcluded", {}).get(name, ())
        needed = shape.get_limit("dependentRequired", {}).get(name, ())
        yield from (f"has both {name} and {other}" for other in excluded if other in value)
        yield from (f"has {name} without {other}" for other in needed if other not in value)
    for keyword in ("anyOf", "oneOf"):
        alternatives = shape.get_limit(keyword, ())
        count = sum(value.keys() >= set(names) for names in alternatives)
        has_too_many = keyword == "oneOf" and count > 1
        if alternatives and (count == 0 or has_too_many):
            yield f"needs one of {', '.join(map('+'.join, alternatives))}"
