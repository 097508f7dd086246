"""Make a model conform to its registry schema, and find what still violates it.

A model is the properties of a Cloud Control request. `ModelValidator` checks the model of a revert, and is
lenient where AWS is:

- The bundled schemas come from cfn-lint, which adds limits that Cloud Control does not enforce. A limit is
  not applied where AWS itself returned a value that exceeds it, unless that value is empty.
- Enums and field names are not checked, because AWS extends them between our releases.
- Alternatives (`oneOf`) are not checked. A type's `dependencies` keep a revert from combining them.
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.compare.declared.schema_values import (
    convert_type,
    has_type,
    iter_schema_nodes,
    list_missing_fields,
    list_violated_keywords,
    map_schema_nodes,
)
from driftwarden.core.model import ABSENT, Properties
from driftwarden.core.property_paths import is_within
from driftwarden.properties.rules.properties import WILDCARD
from driftwarden.resources.schema.types import SchemaPath, Shape, TypeSchema
from driftwarden.resources.spec.update_handler import Model, UpdateHandler

_EMPTY_VALUES: Final[tuple[Any, ...]] = (None, "", 0, [], {})


class ModelValidator:
    """Checks the models of one resource. `stored` is the model that AWS returned."""

    def __init__(self, schema: TypeSchema, handler: UpdateHandler, stored: Properties) -> None:
        self._schema = schema
        self._rejected_if_empty = {tuple(path.split(".")) for path in handler.rejected_if_empty}
        # The values that AWS returned at each path. Lists and maps are not hashable, so `repr` is the key.
        self._returned: defaultdict[SchemaPath, dict[str, Any]] = defaultdict(dict)
        for path, _, value in iter_schema_nodes(self.remove_rejected(dict(stored)), schema.root, ()):
            self._returned[path][repr(value)] = value

    def convert_types(self, model: Model) -> Model:
        """Convert new values to the schema's types, as a deploy does with a template's values."""

        def convert(path: SchemaPath, shape: Shape, value: Any) -> Any:
            if has_type(value, shape) or repr(value) in self._returned[path]:
                return value
            return convert_type(value, shape, path)

        return dict(map_schema_nodes(model, self._schema.root, (), convert))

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
            if is_entry:
                return value
            if self._is_emptied(path, shape, value):
                return ABSENT
            if value not in _EMPTY_VALUES:
                return value
            is_invalid = list_missing_fields(value, shape) or list_violated_keywords(value, shape)
            if is_invalid or path in self._rejected_if_empty:
                return ABSENT
            return value

        return dict(map_schema_nodes(model, self._schema.root, (), remove))

    def _is_emptied(self, path: SchemaPath, shape: Shape, value: Any) -> bool:
        """Return whether a revert left an object with only empty lists, although one needs an element."""
        if not isinstance(value, dict) or repr(value) in self._returned[path]:
            return False
        has_only_empty_lists = all(item == [] for item in value.values())
        return has_only_empty_lists and any(shape.get_field(name).get_limit("minItems") for name in value)

    def find_problems(self, model: Model) -> dict[str, str]:
        """Return, by top-level name, why AWS would reject the model. No value is quoted."""
        return {path[0]: f"{'.'.join(path)} {problem}" for path, problem in self._iter_problems(model)}

    def _iter_problems(self, model: Model) -> Iterator[tuple[SchemaPath, str]]:
        """Yield each missing field and violated limit, with its path.

        A violation is excused if a value that AWS returned at the same path has it too. Two are never
        excused: a missing write-only field, and a create-only list that is empty but must not be.
        """
        schema = self._schema
        for path, shape, value in iter_schema_nodes(model, schema.root, ()):
            returned = self._returned[path].values()
            for name in list_missing_fields(value, shape):
                if (*path, name) in schema.write_only:
                    yield (*path, name), "is required, but is write-only and cannot be sent again"
                elif not any(name in list_missing_fields(other, shape) for other in returned):
                    yield (*path, name), "is required"
            if value == [] and shape.get_limit("minItems") and is_within(path, schema.create_only):
                yield path, "is an empty list that the registry schema rejects and no update can remove"
            elif path and repr(value) not in self._returned[path]:
                for keyword in list_violated_keywords(value, shape):
                    if not any(keyword in list_violated_keywords(other, shape) for other in returned):
                        yield path, f"violates the `{keyword}` constraint of the registry schema"
