"""Add a resource's write-only values to a Cloud Control update, so that the update does not erase them.

`GetResource` omits write-only values from the model (the document with all properties), so an update handler
would treat them as removed. For example, a template declares a write-only API token, and only the resource's
description is reverted. The update must still send the token.

For each write-only value that the template declares, the first case that applies decides:

1. It must not be sent again, or the service keeps it, like a database's password: it is left out.
2. It contains a create-only value, or is a login password that the service may keep: it is left out, with a
   warning.
3. A service API returned it: that value is sent.
4. The template's value is known: it is sent, with a warning.
5. Otherwise it goes into `ModelNotes.unknown`, which blocks the update.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final, NamedTuple

from driftwarden.compare.declared.lossy_text import may_be_damaged
from driftwarden.compare.declared.template import is_declared
from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, ResourceState
from driftwarden.core.property_paths import get_value, is_within
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.properties.rules.name_rules import CREDENTIAL
from driftwarden.properties.rules.properties import WILDCARD, PropertyContext, get_root_context
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.resources.schema.types import SchemaPath, Shape, TypeSchema
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, warn_of_resent
from driftwarden.resources.spec.warnings import UpdateWarning
from driftwarden.secrets.by_path.placeholders import find_new_placeholder

_PASSWORD: Final = re.compile(r"Passwords?$")
_KEEP_PASSWORDS: Final = frozenset(
    {
        # The references of these types' update operations say that what a request omits stays as it is.
        "AWS::DMS::Endpoint",
        "AWS::DocDB::DBCluster",
        "AWS::KinesisFirehose::DeliveryStream",
        "AWS::RDS::DBCluster",
        "AWS::RDS::DBInstance",
        "AWS::Redshift::Cluster",
        # Of Connect's operations, only CreateUser takes a password.
        "AWS::Connect::User",
    }
)
"""The types that keep an optional password if an update leaves it out."""
_MAY_KEEP_PASSWORDS: Final = frozenset(
    {
        "AWS::BackupGateway::Hypervisor",
        "AWS::DocDBElastic::Cluster",
        "AWS::ElastiCache::User",
        "AWS::FSx::StorageVirtualMachine",
        "AWS::Lightsail::Database",
        "AWS::RedshiftServerless::Namespace",
    }
)
"""The types whose update takes an optional new password, and whose references do not say that the current one
stays without it. To send the template's would be certain to undo a rotation."""


@dataclass(slots=True)
class ModelNotes:
    """The warnings and obstacles found while building the properties of a Cloud Control update.

    Attributes:
        warnings: Side effects that the plan must show, such as a write-only value that is sent again.
        unknown: The reason, by top-level property, for each write-only value that is needed but unknown.
    """

    warnings: list[UpdateWarning] = field(default_factory=list)
    unknown: dict[str, str] = field(default_factory=dict)


class _WriteOnlyPaths(NamedTuple):
    """The write-only values that an update should send again, by whether it can do so without harm."""

    sendable: list[SchemaPath]
    unsendable: list[SchemaPath]
    passwords: list[SchemaPath]


class WriteOnlyRestorer:
    """Adds a resource's write-only values to the properties of a Cloud Control update, unless that is unsafe.

    AWS never returns write-only values, so an update that is built from a read would drop them.
    """

    def __init__(
        self, record: ResourceState, schema: TypeSchema, handler: UpdateHandler, template: Properties
    ) -> None:
        self._declared = _mark_unknown(record.properties, template, is_lossy=record.has_lossy_text)
        self._kept_if = handler.kept_if
        self._paths = _select_write_only_paths(record, schema, handler)

    def restore(
        self, model: Model, current: Properties, notes: ModelNotes, *, live: Properties, stored: Properties
    ) -> None:
        """Add the write-only values to `model` in place, and record warnings and unknown values in `notes`.

        A value in `current`, which a service API returned, takes precedence over the template's value.
        `live` has the properties that the scan read, and `stored` those from `GetResource`.
        """
        for path in self._paths.unsendable:
            notes.warnings.append(
                UpdateWarning(
                    f"{'.'.join(path)} cannot be read or sent again, so the update leaves it out. Check its "
                    "value after the revert"
                )
            )
        for path in self._paths.passwords:
            notes.warnings.append(
                UpdateWarning(
                    f"the update leaves out {'.'.join(path)}, because the template's value could undo a "
                    "rotation. AWS does not document that the current password then stays, so test the login "
                    "after the revert"
                )
            )

        from_template = []
        for path in self._paths.sendable:
            name = ".".join(path)
            if name in self._kept_if and self._kept_if[name](model, stored):
                continue
            # A list or object that is reverted as a whole already has the template's value.
            is_reverted = is_declared(model, path) and not (
                is_declared(stored, path) or is_declared(live, path)
            )
            self._add_omitted_parent(model, path[:-1])
            try:
                if _restore_path(model, self._declared, path, get_value(current, path)) or (
                    is_reverted and CREDENTIAL.search(path[-1])
                ):
                    from_template.append(name)
            except _UnknownValueError:
                notes.unknown[path[0]] = f"{name} is write-only and its value is unknown"
        if from_template:
            notes.warnings.append(warn_of_resent(from_template))

    def _add_omitted_parent(self, model: Model, path: SchemaPath) -> None:
        """Add an empty object at `path` to `model` if all its declared fields are write-only.

        AWS omits such an object from reads, and the write-only values need it as their parent.
        """
        declared = get_value(self._declared, path)
        outer = get_value(model, path[:-1])
        is_all_write_only = isinstance(declared, Mapping) and all(
            (*path, key) in self._paths.sendable for key in declared
        )
        if path and is_all_write_only and isinstance(outer, dict):
            outer.setdefault(path[-1], {})


class _UnknownValueError(Exception):
    """A write-only value, or the list element that it belongs to, is unknown."""


def _restore_path(target: Any, declared: Any, path: SchemaPath, service_value: Any) -> bool:
    """Follow `path` in both the model (`target`) and the template, and fill in the field at its end.

    A `*` in the path, as in `Users.*.Token`, stands for each element of a list.

    Returns:
        Whether anything was taken from the template.

    Raises:
        _UnknownValueError: A value is needed but unknown.
    """
    if declared is UNKNOWN:
        raise _UnknownValueError

    name = path[0]
    rest = path[1:]
    if name == WILDCARD and isinstance(declared, list) and isinstance(target, list):
        return _restore_elements(target, declared, rest, service_value)
    if not (isinstance(target, dict) and isinstance(declared, Mapping) and name in declared):
        return False
    if rest:
        return _restore_path(target.get(name), declared[name], rest, service_value)

    live_value = _fill_missing(target.get(name, ABSENT), fallback=service_value)
    complete_value = _fill_missing(live_value, fallback=declared[name])
    if find_new_placeholder(complete_value, live_value):
        raise _UnknownValueError
    target[name] = complete_value
    return bool(complete_value != live_value)


def _restore_elements(elements: list[Any], declared: list[Any], path: SchemaPath, service_value: Any) -> bool:
    """Fill in the write-only field at `path` in each list element for which the template declares it.

    Returns whether any value was taken from the template.
    """
    items = [item for item in declared if item is UNKNOWN or is_declared(item, path)]
    # Pair all elements first, because restoring one changes how well it matches.
    pairs = [(_find_element(item, declared, elements), item) for item in items]

    used_template = False
    for element, item in pairs:
        used_template |= _restore_path(element, item, path, service_value)
    return used_template


def _mark_unknown(declared: Any, resolved: Any, *, is_lossy: bool) -> Any:
    """Return `resolved` with UNKNOWN in place of the declared values that it omits.

    `is_lossy` means that the template was returned with `?` in place of non-ASCII characters. Text with a `?`
    is then unknown too, because no live value shows which character was deployed.
    """
    mark = partial(_mark_unknown, is_lossy=is_lossy)
    if isinstance(declared, Mapping) and isinstance(resolved, Mapping):
        return {key: mark(item, resolved.get(key, UNKNOWN)) for key, item in declared.items()}
    if isinstance(declared, list) and isinstance(resolved, list):
        if len(declared) != len(resolved):
            return UNKNOWN
        return list(map(mark, declared, resolved))
    if is_lossy and may_be_damaged(declared, ABSENT):
        return UNKNOWN
    # The template has JSON text here. If a part of it is unknown, the parsed document may be incomplete.
    is_parsed = isinstance(declared, str) and isinstance(resolved, Mapping | list)
    if is_parsed and has_unknown_or_masked(declared):
        return UNKNOWN
    return resolved


def _fill_missing(value: Any, *, fallback: Any) -> Any:
    """Return `value`, with its missing and masked parts taken from `fallback`."""
    if isinstance(fallback, Mapping) and isinstance(value, Mapping):
        return {
            key: _fill_missing(value.get(key, ABSENT), fallback=fallback.get(key, ABSENT))
            for key in {**fallback, **value}
        }
    if value is ABSENT or (fallback is not ABSENT and has_unknown_or_masked(value)):
        return fallback
    return value


def _find_element(item: Any, declared: list[Any], elements: list[Any]) -> Any:
    """Return the element of `elements` that corresponds to the declared `item`, or None if it was deleted.

    Elements without a name are paired if each is the other's best match.

    Raises:
        _UnknownValueError: Several elements may correspond to it.
    """
    if (name := get_element_name(item)) is not None:
        return next((element for element in elements if get_element_name(element) == name), None)

    scores = [_count_equal_values(item, element) for element in elements]
    best = max(scores, default=0)
    if item is UNKNOWN or scores.count(best) > 1:
        raise _UnknownValueError
    if not elements:
        return None

    element = elements[scores.index(best)]
    if any(_count_equal_values(other, element) > best for other in declared):
        return None
    return element


def _count_equal_values(declared: Any, value: Any) -> int:
    if isinstance(declared, Mapping) and isinstance(value, Mapping):
        return sum(_count_equal_values(item, value.get(key, ABSENT)) for key, item in declared.items())
    return int(str(declared) == str(value))


def _select_write_only_paths(
    record: ResourceState, schema: TypeSchema, handler: UpdateHandler
) -> _WriteOnlyPaths:
    """Return the paths of the write-only values in the template, split by whether an update can send them.

    Values that should not be sent again are in no list, such as create-only values and the passwords that the
    service is known to keep.
    """
    create_only = [path for path in schema.create_only if is_declared(record.properties, path)]
    paths = _WriteOnlyPaths(sendable=[], unsendable=[], passwords=[])
    # A schema does not mark each credential that a read omits.
    credentials = _iter_credentials(record.properties, get_root_context(schema.name))
    kept = (tuple(path.split(".")) for path in handler.kept_if)
    for path in dict.fromkeys((*schema.write_only, *credentials, *kept)):
        if not is_declared(record.properties, path) or _is_excluded(path, schema, handler):
            continue
        if is_within(path[:-1], schema.write_only):
            continue  # A field of a write-only object is sent together with that object.

        if any(is_within(inner, [path]) for inner in create_only):
            paths.unsendable.append(path)  # AWS rejects any operation that adds a create-only value.
        elif schema.name in _MAY_KEEP_PASSWORDS and _is_optional_password(path, schema.root):
            paths.passwords.append(path)
        else:
            paths.sendable.append(path)
    return paths


def _iter_credentials(declared: Any, prop: PropertyContext) -> Iterator[SchemaPath]:
    if prop.is_credential:
        yield prop.schema_path
    elif isinstance(declared, list):
        for item in declared:
            yield from _iter_credentials(item, prop.element)
    elif isinstance(declared, Mapping):
        for name, item in declared.items():
            yield from _iter_credentials(item, prop.get_child(name))


def _is_excluded(path: SchemaPath, schema: TypeSchema, handler: UpdateHandler) -> bool:
    rules = get_type_rules(schema.name)
    not_resent = [tuple(name.split(".")) for name in handler.not_resent]
    if is_within(path, (*schema.create_only, *schema.conditional_create_only, *not_resent)):
        return True

    changes_at_run_time = path in {*rules.service_written, *rules.autoscaled_by, *rules.controlled_by}
    is_returned_under_other_name = path[0] in rules.alternate_names
    is_kept = schema.name in _KEEP_PASSWORDS and _is_optional_password(path, schema.root)
    return changes_at_run_time or is_returned_under_other_name or is_kept


def _is_optional_password(path: SchemaPath, root: Shape) -> bool:
    """Return whether `path` is named like a password, and is optional in the schema."""
    shape = root
    for name in path:
        if name == WILDCARD:
            shape = shape.element
        else:
            shape = shape.get_field(name)
    return bool(_PASSWORD.search(path[-1])) and not shape.required
