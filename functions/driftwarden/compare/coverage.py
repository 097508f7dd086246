"""Account for each declared property: it is compared, cannot be edited, or is a gap.

A gap is a declared value that someone could edit without a scan noticing, such as a write-only password. A
value that the read did not return is a gap unless something shows that it was compared.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cache
from itertools import chain, takewhile
from typing import Any, Final, TypeAlias

from driftwarden.compare.blocks import is_disabled, is_empty
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.canonical.scalars import stringify_scalar
from driftwarden.compare.name_rules import DEPLOY_INPUT
from driftwarden.compare.rules import PropertyContext, get_record_context, to_wildcard_path
from driftwarden.compare.template import is_declared
from driftwarden.core.findings import Gap
from driftwarden.core.model import UNKNOWN, Path, Properties, ResourceState
from driftwarden.core.property_paths import is_within, overlaps
from driftwarden.core.unknown_values import has_unknown
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.schema import get_schema, list_editable_paths

NOT_RETURNED_REASON: Final = "AWS did not return it"
WRITE_ONLY_REASON: Final = "write-only: the read never returns it"
UNSUPPORTED_REASON: Final = "this version of Driftwarden cannot read it"

_Values: TypeAlias = Sequence[tuple[Path, Any]]
"""The declared values at one schema path. There can be several inside a list."""


def find_gaps(record: ResourceState, live: Properties, differing: Collection[Path] = ()) -> tuple[Gap, ...]:
    """Return the declared values, at any depth, that were not compared. The user can clear none of them.

    Args:
        record: The resource's state.
        live: Properties read from AWS, in CloudFormation format.
        differing: The paths of the differences. A value that was reported as removed was compared.

    Returns:
        The outermost path of each value with the reason, sorted by path. List elements have their indexes.
    """
    gaps = {}
    for prop, path, value in _iter_missing(get_record_context(record), [((), record.properties)], [live]):
        if not is_editable(record.resource_type, prop.schema_path):
            continue
        if reason := _explain_uncovered(record, prop):
            # The read lacks this field, so a difference in its parent says nothing about it.
            is_compared = any(is_within(other, [path]) for other in differing)
        else:
            # A list is reported as a whole, so look for a difference at the path before any index.
            outside_lists = tuple(takewhile(lambda step: isinstance(step, str), path))
            is_compared = overlaps(outside_lists, differing) or _is_implied_by_absence(record, prop, value)
        if not is_compared:
            # A function's code is not returned either, but it can be downloaded.
            write_only = bool(reason) and prop.never_read_back and path[0] != "Code"
            gaps[path] = Gap(path=path, reason=reason or NOT_RETURNED_REASON, write_only=write_only)
    return tuple(gaps[path] for path in sorted(gaps, key=str))


def is_editable(resource_type: str, path: Path) -> bool:
    """Return False for a value that cannot change or is only an input to the deploy: it is no gap."""
    return not is_within(to_wildcard_path(path), _list_uneditable(resource_type))


@cache
def _list_uneditable(resource_type: str) -> list[Path]:
    spec = get_declaration(resource_type)
    schema = get_schema(resource_type)
    paths: list[Path] = []
    if spec:
        paths += (tuple(path.split(".")) for path in (*spec.deploy_inputs, *spec.immutable))
    if schema:
        editable = (*schema.conditional_create_only, *list_editable_paths(resource_type))
        paths += (path for path in schema.create_only if not overlaps(path, editable))
        paths += (path for path in schema.write_only if DEPLOY_INPUT.fullmatch(path[-1]))
    return paths


def list_unneeded_paths(record: ResourceState, live: Properties) -> list[Path]:
    """Return the declared paths whose values neither the read nor the comparison needs.

    Args:
        record: The resource's state.
        live: Properties read from AWS, or {} before the read. AWS returns some write-only values after all.
    """
    spec = get_declaration(record.resource_type)
    expanded: set[str] = set()
    if spec:
        for expansion in spec.expansions:
            expanded.update(expansion.inputs)

    unneeded = []
    for prop, path, value in _iter_missing(get_record_context(record), [((), record.properties)], [live]):
        if not _explain_uncovered(record, prop) or path[0] in expanded:
            continue
        # A reader may put an input in a request, such as the name of the hosted zone of a record.
        if isinstance(value, str) and prop.schema_path in prop.rules.deploy_inputs:
            continue
        unneeded.append(path)
    return unneeded


def _iter_missing(
    prop: PropertyContext, declared: _Values, live: Sequence[Any]
) -> Iterator[tuple[PropertyContext, Path, Any]]:
    """Yield the outermost declared fields that `live` lacks, and the unreadable fields inside them.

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
                yield from ((child, path, value) for path, value in values)
                continue
            # AWS omits the other fields of a disabled object.
            if objects and not all(map(is_disabled, objects)):
                yield from ((child, path, value) for path, value in values)
        yield from _iter_missing(child, values, returned)


def _list_nested_elements(declared: _Values) -> _Values:
    """Return the elements of the declared lists that are objects or lists themselves."""
    elements = []
    for path, value in declared:
        if not isinstance(value, list):
            continue
        for index, item in enumerate(value):
            if isinstance(item, Mapping | list):
                elements.append(((*path, index), item))
    return elements


def _group_fields(declared: _Values) -> Mapping[str, _Values]:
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


def _explain_uncovered(record: ResourceState, prop: PropertyContext) -> str:
    """Return why the read cannot return a property, or "" if it can or another property stands for it."""
    if prop.schema_path[0] in prop.rules.substitutions.values() or prop.spec.successor:
        return ""
    if prop.never_read_back:
        return prop.spec.unreadable_reason or WRITE_ONLY_REASON
    is_unknown = prop.is_unknown_field and not is_declared(record.observed, prop.schema_path)
    if prop.is_unread or is_unknown:
        return UNSUPPORTED_REASON
    return ""


def _is_implied_by_absence(record: ResourceState, prop: PropertyContext, value: Any) -> bool:
    """Return whether a response without the property shows that it has this value.

    For example, AWS omits a flag that is false, or a value that is the default.
    """
    declaration = prop.spec
    # These values are compared in a converted form, or as a part of another property.
    if (
        declaration.successor
        or declaration.normalize
        or prop.schema_path[0] in prop.rules.substitutions.values()
    ):
        return True
    # An unknown value is reported as such, and a controller may unset an optional one.
    is_optional = not (prop.shape.required or prop.create_only or prop.deprecated)
    is_controlled = is_optional and is_within(prop.schema_path, prop.rules.controlled_by)
    if _is_false_or_empty(value) or has_unknown(value) or is_controlled:
        return True
    if isinstance(value, Mapping):
        fields = (_is_implied_by_absence(record, prop.get_child(name), item) for name, item in value.items())
        if is_disabled(value) or all(fields):
            return True

    parent = None
    if len(prop.schema_path) == 1:
        parent = record.properties
    defaults = (prop.get_default(parent), declaration.reset_value)
    return stringify_scalar(value) in map(stringify_scalar, defaults)


def find_removed(record: ResourceState, live: Properties) -> list[str]:
    """Return the names of the declared properties that `live` lacks although AWS returns them when set."""
    root = get_record_context(record)
    removed = []
    for name, value in record.properties.items():
        if name in live or name in root.rules.never_captured or root.rules.alternate_names.get(name) in live:
            continue
        if _is_removable(root.get_child(name), value):
            removed.append(name)
    return removed


def _is_removable(prop: PropertyContext, value: Any) -> bool:
    """Return whether the property can be unset, and the reader returns it whenever it is set."""
    rules = prop.rules
    if prop.shape.required or _is_false_or_empty(value):
        return False
    if prop.name in rules.never_captured or prop.is_resource_tags or is_policy(try_parse_json(value)):
        # `service_readable` is empty for Cloud Control, which is assumed to return all of these.
        return prop.name in rules.service_readable or not rules.service_readable
    return prop.name in rules.service_readable and prop.spec.never_defaulted


def is_deeply_empty(value: Any) -> bool:
    """Return whether a value is None, empty or UNKNOWN, or contains only such values."""
    if isinstance(value, Mapping):
        return all(map(is_deeply_empty, value.values()))
    if isinstance(value, list):
        return all(map(is_deeply_empty, value))
    return value is None or value == "" or value is UNKNOWN


def _is_false_or_empty(value: Any) -> bool:
    return value is False or str(value).lower() == "false" or is_deeply_empty(value)
