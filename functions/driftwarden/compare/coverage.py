"""Account for each declared property: it is compared, cannot be edited, or is a gap.

A value that the read did not return is a gap unless something shows that it was compared.

A field can also be missing inside a property. For example, if a template has
`{"Users": [{"Name": "a", "Password": "x"}]}` and AWS returns only the name, then `Users.0.Password` is
missing.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cache
from itertools import chain
from typing import Any, Final, NamedTuple, TypeAlias

from driftwarden.compare.declared.template import is_declared
from driftwarden.compare.values.equivalence import SERVICE_MASK
from driftwarden.core.findings import Gap
from driftwarden.core.model import Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import is_within, iter_leaves, overlaps, truncate_at_list
from driftwarden.core.unknown_values import has_unknown
from driftwarden.properties.canonical.scalars import stringify_scalar
from driftwarden.properties.rules.blocks import is_disabled, is_empty, is_false_or_empty
from driftwarden.properties.rules.name_rules import CREDENTIAL, DEPLOY_INPUT
from driftwarden.properties.rules.properties import PropertyContext, get_record_context, to_wildcard_path
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.schema.store import get_schema, list_editable_paths

NOT_RETURNED_REASON: Final = "AWS did not return this value"
WRITE_ONLY_REASON: Final = "the property is write-only, so AWS never returns it"
NOT_READ_REASON: Final = "Driftwarden's requests to AWS do not return this value"
"""For a property that is write-only in the schema. Some API of the service may return it all the same."""
MASKED_REASON: Final = "AWS returns asterisks in place of this credential"
UNSUPPORTED_REASON: Final = "this version of Driftwarden cannot read it"
_READABLE_PASSWORDS: Final = ("AWS::Events::Connection", "AWS::Lightsail::Database")
"""Secrets Manager has a connection's password. Lightsail has GetRelationalDatabaseMasterUserPassword."""

_DeclaredValues: TypeAlias = Sequence[tuple[PropertyPath, Any]]
"""The declared values at one schema path. There can be several inside a list."""


class _MissingField(NamedTuple):
    """A declared value that the read lacks. Unlike `prop.path`, `path` has list indexes."""

    prop: PropertyContext
    path: PropertyPath
    value: Any


def find_gaps(
    record: ResourceState, live: Properties, differing: Collection[PropertyPath] = ()
) -> tuple[Gap, ...]:
    """Return the declared values, at any depth, that were not compared. The user can clear none of them.

    Args:
        record: The resource's state.
        live: Properties read from AWS, in CloudFormation format.
        differing: The paths of the differences. A value that was reported as removed was compared.

    Returns:
        The outermost path of each value with the reason, sorted by path. List elements have their indexes.
    """
    gaps = {}
    for prop, path, value in _iter_missing_fields(record, live):
        if not is_editable(record.resource_type, prop.schema_path):
            continue
        if reason := _explain_unreadable(record, prop):
            # The read lacks this field, so a difference in its parent says nothing about it.
            if not any(is_within(other, [path]) for other in differing):
                # A function's code is not returned either, but it can be downloaded.
                write_only = prop.never_read_back and path[0] != "Code"
                gaps[path] = Gap(
                    path=path, reason=reason, write_only=write_only, is_unsupported=not prop.never_read_back
                )
        elif not _is_reported(path, differing) and not _is_implied_by_absence(record, prop, value):
            gaps[path] = Gap(path=path, reason=NOT_RETURNED_REASON, is_omitted=True)
    for path in _iter_masked_credentials(record, live):
        if not overlaps(path, gaps) and not _is_reported(path, differing):
            gaps[path] = Gap(path=path, reason=MASKED_REASON, write_only=True)
    return tuple(gaps[path] for path in sorted(gaps, key=str))


def _iter_masked_credentials(record: ResourceState, live: Properties) -> Iterator[PropertyPath]:
    """Yield where the live form of a declared property has asterisks, which match any declared credential."""
    changed = {name: value for name, value in live.items() if record.properties.get(name, value) != value}
    for path, leaf in iter_leaves(changed):
        is_mask = isinstance(leaf, str) and SERVICE_MASK.fullmatch(leaf)
        if is_mask and CREDENTIAL.search(str(path[-1])) and is_editable(record.resource_type, path):
            yield path


def _is_reported(path: PropertyPath, differing: Collection[PropertyPath]) -> bool:
    # A list is reported as a whole, so look for a difference at the path before any index.
    return overlaps(truncate_at_list(path), differing)


def is_editable(resource_type: str, path: PropertyPath) -> bool:
    """Return False for a value that cannot change or is only an input to the deploy: it is no gap."""
    return not is_within(to_wildcard_path(path), _list_uneditable(resource_type))


@cache
def _list_uneditable(resource_type: str) -> list[PropertyPath]:
    spec = get_declaration(resource_type)
    schema = get_schema(resource_type)
    paths: list[PropertyPath] = []
    if spec:
        paths += (tuple(path.split(".")) for path in (*spec.deploy_inputs, *spec.immutable))
    if schema:
        editable = (*schema.conditional_create_only, *list_editable_paths(resource_type))
        paths += (path for path in schema.create_only if not overlaps(path, editable))
        paths += (path for path in schema.write_only if DEPLOY_INPUT.fullmatch(path[-1]))
    return paths


def list_unneeded_paths(record: ResourceState, live: Properties) -> list[PropertyPath]:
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
    for prop, path, value in _iter_missing_fields(record, live):
        if not _explain_unreadable(record, prop) or path[0] in expanded:
            continue
        # A reader may put an input in a request, such as the name of the hosted zone of a record.
        if isinstance(value, str) and prop.schema_path in prop.rules.deploy_inputs:
            continue
        unneeded.append(path)
    return unneeded


def _explain_unreadable(record: ResourceState, prop: PropertyContext) -> str:
    """Return why the read cannot return a property, or "" if it can or another property stands for it."""
    if prop.schema_path[0] in prop.rules.substitutions.values() or prop.spec.successor:
        return ""
    if prop.never_read_back:
        is_password = prop.is_credential and prop.name.lower().endswith("password")
        is_never_returned = is_password and record.resource_type not in _READABLE_PASSWORDS
        reason = WRITE_ONLY_REASON if is_never_returned else NOT_READ_REASON
        return prop.spec.unreadable_reason or reason
    is_unknown = prop.is_unknown_field and not is_declared(record.cdkd_capture, prop.schema_path)
    if prop.is_unread or is_unknown:
        return UNSUPPORTED_REASON
    return ""


def _is_implied_by_absence(record: ResourceState, prop: PropertyContext, value: Any) -> bool:
    """Return whether a response without the property shows that it has this value.

    For example, AWS omits a flag that is false, or a value that is the default.
    """
    spec = prop.spec
    # These values are compared in a converted form, or as a part of another property.
    if spec.successor or spec.normalize or prop.schema_path[0] in prop.rules.substitutions.values():
        return True
    if spec.may_be_omitted or (spec.ignored_if and spec.ignored_if(record.properties)):
        return True
    # An unknown value is reported as such, and a controller may unset an optional one.
    is_optional = not (prop.shape.required or prop.create_only or prop.deprecated)
    is_controlled = is_optional and is_within(prop.schema_path, prop.rules.controlled_by)
    if is_false_or_empty(value) or has_unknown(value) or is_controlled:
        return True
    if isinstance(value, Mapping):
        fields = (_is_implied_by_absence(record, prop.get_child(name), item) for name, item in value.items())
        if is_disabled(value) or all(fields):
            return True

    parent = None
    if len(prop.schema_path) == 1:
        parent = record.properties
    defaults = (prop.get_default(parent), spec.reset_value)
    return stringify_scalar(value) in map(stringify_scalar, defaults)


def _iter_missing_fields(record: ResourceState, live: Properties) -> Iterator[_MissingField]:
    """Yield the outermost declared fields that `live` lacks, and the unreadable fields inside them."""
    return _iter_missing(get_record_context(record), [((), record.properties)], [live])


def _iter_missing(
    prop: PropertyContext, declared: _DeclaredValues, live: Sequence[Any]
) -> Iterator[_MissingField]:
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
                yield from (_MissingField(child, path, value) for path, value in values)
                continue
            # AWS omits the other fields of a disabled object.
            if objects and not all(map(is_disabled, objects)):
                yield from (_MissingField(child, path, value) for path, value in values)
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
