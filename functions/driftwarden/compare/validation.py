"""Make a model conform to its registry schema, and find what still violates it.

A model is the properties of a Cloud Control request. `ModelValidator` checks the model of a revert, and is
lenient where AWS is:

- The bundled schemas come from cfn-lint, which adds limits that Cloud Control does not enforce. A limit is
  not applied where AWS itself returned a value that exceeds it, unless that value is empty.
- Enums and field names are not checked, because AWS extends them between our releases.
- Alternatives (`oneOf`) are not checked. A type's `dependencies` keep a revert from combining them.

`list_template_violations` checks a template, and makes none of these exceptions.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.rules import WILDCARD
from driftwarden.core.model import ABSENT, Properties
from driftwarden.core.property_paths import is_within
from driftwarden.core.unknown_values import is_hidden
from driftwarden.resources.scalars import parse_scalar
from driftwarden.resources.schema import SchemaPath, Shape, TypeSchema
from driftwarden.resources.spec.converters import tag_map
from driftwarden.resources.spec.tags import is_tag_property
from driftwarden.resources.spec.update_handler import Model, UpdateHandler

_JSON_TYPES: Final[Mapping[type, tuple[str, ...]]] = {
    bool: ("boolean",),
    int: ("integer", "number"),
    float: ("number",),
    str: ("string",),
    list: ("array",),
    dict: ("object",),
    type(None): ("null",),
}
_LIMITS: Final[Mapping[type, tuple[str, str]]] = {
    int: ("minimum", "maximum"),
    float: ("minimum", "maximum"),
    str: ("minLength", "maxLength"),
    list: ("minItems", "maxItems"),
    dict: ("minProperties", "maxProperties"),
}
_EMPTY_VALUES: Final[tuple[Any, ...]] = (None, "", 0, [], {})


class ModelValidator:
    """Checks the models of one resource. `stored` is the model that AWS returned."""

    def __init__(self, schema: TypeSchema, handler: UpdateHandler, stored: Properties) -> None:
        self._schema = schema
        self._rejected_if_empty = {tuple(path.split(".")) for path in handler.rejected_if_empty}
        # The values that AWS returned at each path. Lists and maps are not hashable, so `repr` is the key.
        self._returned: defaultdict[SchemaPath, dict[str, Any]] = defaultdict(dict)
        for path, _, value in _iter_nodes(self.remove_rejected(dict(stored)), schema.root, ()):
            self._returned[path][repr(value)] = value

    def convert_types(self, model: Model) -> Model:
        """Convert new values to the schema's types, as a deployment does with a template's values."""

        def convert(path: SchemaPath, shape: Shape, value: Any) -> Any:
            if _has_type(value, shape) or repr(value) in self._returned[path]:
                return value
            return _convert_type(value, shape, path)

        return dict(_transform(model, self._schema.root, (), convert))

    def remove_rejected(self, model: Model) -> Model:
        """Remove the nulls and invalid empty values that AWS returns for optional fields that are unset."""

        def remove(path: SchemaPath, shape: Shape, value: Any) -> Any:
            if (
                not path
                or shape.required
                or is_within(path, self._schema.create_only + self._schema.read_only)
            ):
                return value
            # An empty list element or map entry is data, not an unset field.
            is_entry = path[-1] == WILDCARD and value is not None
            if value not in _EMPTY_VALUES or is_entry:
                return value
            is_invalid = _list_missing_fields(value, shape) or _list_violated_keywords(value, shape)
            if is_invalid or path in self._rejected_if_empty:
                return ABSENT
            return value

        return dict(_transform(model, self._schema.root, (), remove))

    def find_problems(self, model: Model) -> dict[str, str]:
        """Return, by top-level name, why AWS would reject the model. No value is quoted."""
        return {path[0]: f"{'.'.join(path)} {problem}" for path, problem in self._iter_problems(model)}

    def _iter_problems(self, model: Model) -> Iterator[tuple[SchemaPath, str]]:
        """Yield each missing field and violated limit, with its path.

        A violation is excused if a value that AWS returned at the same path has it too. Two are never
        excused: a missing write-only field, and a create-only list that is empty but must not be.
        """
        schema = self._schema
        for path, shape, value in _iter_nodes(model, schema.root, ()):
            returned = self._returned[path].values()
            for name in _list_missing_fields(value, shape):
                if (*path, name) in schema.write_only:
                    yield (*path, name), "is required, but is write-only and cannot be sent again"
                elif not any(name in _list_missing_fields(other, shape) for other in returned):
                    yield (*path, name), "is required"
            if value == [] and shape.get_limit("minItems") and is_within(path, schema.create_only):
                yield path, "is an empty list that the registry schema rejects and no update can remove"
            elif path and repr(value) not in self._returned[path]:
                for keyword in _list_violated_keywords(value, shape):
                    if not any(keyword in _list_violated_keywords(other, shape) for other in returned):
                        yield path, f"violates the `{keyword}` of the registry schema"


def list_template_violations(schema: TypeSchema, properties: Properties) -> list[str]:
    """Return every way in which a template's resolved properties violate the schema. No value is quoted."""

    def convert(path: SchemaPath, shape: Shape, value: Any) -> Any:
        if not path or isinstance(value, Mapping | list) or _has_type(value, shape):
            return value
        return _convert_type(value, shape, path)

    model = _transform(properties, schema.root, (), convert)  # CloudFormation converts only scalars.
    violations = []
    for path, shape, value in _iter_nodes(model, schema.root, ()):
        if isinstance(value, str) and is_hidden(value):
            continue
        for problem in _iter_template_problems(value, shape):
            subject = ".".join(path) or "the resource"
            violations.append(f"{subject} {problem}")
    return violations


def _iter_template_problems(value: Any, shape: Shape) -> Iterator[str]:
    yield from (f"lacks {name}" for name in _list_missing_fields(value, shape))
    yield from (f"violates `{keyword}`" for keyword in _list_violated_keywords(value, shape))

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


def _list_missing_fields(value: Any, shape: Shape) -> list[str]:
    """Return the required fields that an object lacks."""
    if not isinstance(value, Mapping):
        return []
    return [name for name in shape.properties if name not in value and shape.get_field(name).required]


def _list_violated_keywords(value: Any, shape: Shape) -> list[str]:
    """Return the schema keywords that a value violates, without descending into it."""
    if not _has_type(value, shape):
        return ["type"]
    if type(value) not in _LIMITS:
        return []

    if isinstance(value, int | float):
        size = value
    else:
        size = len(value)
    lower, upper = _LIMITS[type(value)]
    checks = {lower: size >= shape.get_limit(lower, size), upper: size <= shape.get_limit(upper, size)}
    if isinstance(value, str):
        pattern = shape.get_limit("pattern")
        checks["pattern"] = pattern is None or bool(re.search(pattern, value))
    return [keyword for keyword, is_met in checks.items() if not is_met]


def _has_type(value: Any, shape: Shape) -> bool:
    if shape.has_type_variants or not shape.json_types or type(value) not in _JSON_TYPES:
        return True
    kind = type(value)
    if isinstance(value, float) and value.is_integer():
        kind = int
    return any(name in shape.json_types for name in _JSON_TYPES[kind])


def _convert_type(value: Any, shape: Shape, path: SchemaPath) -> Any:
    """Return the first equivalent of a value that has the schema's type, or else the value itself."""
    for form in _iter_forms(value, path):
        if _has_type(form, shape):
            return form
    return value


def _iter_forms(value: Any, path: SchemaPath) -> Iterator[Any]:
    """Yield the equivalents of a value in other JSON types."""
    if is_tag_property(path[-1]) and isinstance(value, list):
        yield tag_map.read(value)
    elif is_tag_property(path[-1]) and isinstance(value, Mapping):
        yield [{"Key": key, "Value": text} for key, text in value.items()]
    elif isinstance(value, str):
        yield try_parse_json(value)
        yield parse_scalar(value, ("boolean", "number"))
    elif value is not None:
        yield json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def _get_member(shape: Shape, path: SchemaPath, key: str) -> tuple[Shape, SchemaPath]:
    """Return the shape and path of a field. The key of a map is left out, because it can be a secret."""
    if key in shape.properties:
        return shape.get_field(key), (*path, key)
    return shape.get_field(key), (*path, WILDCARD)


def _iter_nodes(value: Any, shape: Shape, path: SchemaPath) -> Iterator[tuple[SchemaPath, Shape, Any]]:
    """Yield (schema path, shape, value) for a value and for each nested value that the schema describes."""
    if not shape.known:
        return
    yield path, shape, value
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from _iter_nodes(item, *_get_member(shape, path, key))
    elif isinstance(value, list):
        for item in value:
            yield from _iter_nodes(item, shape.element, (*path, WILDCARD))


def _transform(
    value: Any, shape: Shape, path: SchemaPath, change: Callable[[SchemaPath, Shape, Any], Any]
) -> Any:
    """Return a copy with `change` applied to each value that the schema describes, innermost first.

    ABSENT removes a value. A list that loses all of its elements is passed to `change` as None.
    """
    if not shape.known:
        return value
    if isinstance(value, Mapping):
        members = {
            key: _transform(item, *_get_member(shape, path, key), change) for key, item in value.items()
        }
        value = {key: item for key, item in members.items() if item is not ABSENT}
    elif isinstance(value, list) and value:
        items = (_transform(item, shape.element, (*path, WILDCARD), change) for item in value)
        value = [item for item in items if item is not ABSENT] or None
    return change(path, shape, value)
