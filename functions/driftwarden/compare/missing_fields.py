"""Find the declared fields that a read did not return.

For example, if a template has `{"Users": [{"Name": "a", "Password": "x"}]}` and AWS returns only the name,
then `Users.0.Password` is missing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import Any, NamedTuple, TypeAlias

from driftwarden.compare.blocks import is_disabled, is_empty
from driftwarden.compare.rules import PropertyContext, get_record_context
from driftwarden.core.model import Path, Properties, ResourceState

_DeclaredValues: TypeAlias = Sequence[tuple[Path, Any]]
"""The declared values at one schema path. There can be several inside a list."""


class MissingField(NamedTuple):
    """A declared value that the read lacks. Unlike `prop.path`, `path` has list indexes."""

    prop: PropertyContext
    path: Path
    value: Any


def iter_missing_fields(record: ResourceState, live: Properties) -> Iterator[MissingField]:
    """Yield the outermost declared fields that `live` lacks, and the unreadable fields inside them."""
    return _iter_missing(get_record_context(record), [((), record.properties)], [live])


def _iter_missing(
    prop: PropertyContext, declared: _DeclaredValues, live: Sequence[Any]
) -> Iterator[MissingField]:
    """Compare all declared values at one schema path with all live values at that path.

    The elements of a list are not paired. A field is missing if fewer live than declared elements have it.
    """
    if prop.aws_adds_no_keys or prop.is_resource_tags or [value for _, value in declared] == live:
        return

    if elements := _list_nested_elements(declared):
        live_lists = (value for value in live if isinstance(value, list))
        yield from _iter_missing(prop.element, elements, list(chain.from_iterable(live_lists)))

    objects = [value for value in live if isinstance(value, Mapping)]
    if live and not objects:
        return  # It is returned in another form, such as JSON text, and is compared as a whole.
    for name, values in _group_fields(declared).items():
        child = prop.get_child(prop.get_schema_name(name))
        returned = _list_returned(child, name, objects)
        # Removed elements must not make the field look missing, so expect at most one per live object.
        expected_count = min(len(values), max(len(objects), 1))
        if len(returned) < expected_count:
            if child.never_read_back or child.is_unread or child.is_unknown_field:
                yield from (MissingField(child, path, value) for path, value in values)
                continue
            # AWS omits the other fields of a disabled object.
            if objects and not all(map(is_disabled, objects)):
                yield from (MissingField(child, path, value) for path, value in values)
        yield from _iter_missing(child, values, returned)


def _list_nested_elements(declared: _DeclaredValues) -> _DeclaredValues:
    """Return the elements of the declared lists that are objects or lists themselves."""
    elements = []
    for path, value in declared:
        if not isinstance(value, list):
            continue
        for index, item in enumerate(value):
            if isinstance(item, Mapping | list):
                elements.append(((*path, index), item))
    return elements


def _group_fields(declared: _DeclaredValues) -> Mapping[str, _DeclaredValues]:
    """Return the fields of the declared objects by name. A name with a reference in it is left out."""
    fields = defaultdict(list)
    for path, value in declared:
        if not isinstance(value, Mapping):
            continue
        for name, item in value.items():
            if item is not None and "{{" not in name:
                fields[name].append(((*path, name), item))
    return fields


def _list_returned(prop: PropertyContext, name: str, objects: Sequence[Properties]) -> list[Any]:
    """Return a field's live values, under any of its names. Readers fill in empty write-only values."""
    names = [name, str(prop.path[-1])]
    if len(prop.schema_path) == 1 and name in prop.rules.alternate_names:
        names.append(prop.rules.alternate_names[name])

    returned = []
    for item in objects:
        for key in names:
            if item.get(key) is not None:
                returned.append(item[key])
                break
    if prop.never_read_back:
        return [value for value in returned if not is_empty(value)]
    return returned
