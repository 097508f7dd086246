"""Find undeclared values that a severity rule calls unsafe, such as `PubliclyAccessible: true`.

They are reported even if cdkd captured them after a deploy, because the template never asked for them.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

from driftwarden.compare.declared.template import mark_unknown_values
from driftwarden.compare.differ.undeclared import is_renamed_field
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.controllers import apply_controllers
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, is_within, overlaps
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import get_property, index_elements, unwrap_pair
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.severity.unsafe import is_unsafe_value

_KEYWORD: Final = re.compile(r"[\w:.*/-]{1,32}")
"""The rules name flags, enum values and address ranges. Longer text is the user's own."""


def add_unsafe_values(
    differences: list[Difference],
    record: ResourceState,
    baseline: Properties,
    live: Properties,
    context: ComparisonContext,
) -> list[Difference]:
    """Return the differences of a resource with its unsafe undeclared values added.

    A change away from an unsafe value that cdkd captured is dropped, so that a revert does not restore it.
    Without declared properties, the capture is the only baseline and every change counts. `baseline` and
    `live` are those of `compare`.
    """
    if context.ignore_undeclared:
        return differences
    if differences and record.cdkd_capture is not None and record.properties:
        unsafe_paths = _list_unsafe_captured_paths(record, baseline, context)
        differences = [
            item
            for item in differences
            if not (is_within(item.path, unsafe_paths) and _matches_template(record, item, live, context))
        ]
    reported = [item.path for item in differences]
    unsafe = find_unsafe_values(record, live, context)
    return differences + [item for item in unsafe if not overlaps(item.path, reported)]


def find_unsafe_values(
    record: ResourceState, values: Properties, context: ComparisonContext
) -> list[Difference]:
    """Return the unsafe parts of live or captured values that no template or stack explains.

    A value inside a list is reported as the whole list.
    """
    template_record = replace(record, cdkd_capture=None)

    def find(state: ResourceState, template: Properties) -> Iterator[Difference]:
        differ = ResourceDiffer.from_record(state, template, context)
        return _UnsafeValueFinder(differ, values).find(differ.root, template, values)

    if not any(find(template_record, record.properties)):
        return []
    # A custom resource of the stack may have set the value, so search again with such values declared.
    found = find(*apply_controllers(template_record, mark_unknown_values(record.properties), values, context))
    return [replace(item, kind=Kind.UNDECLARED) for item in found]


def _list_unsafe_captured_paths(
    record: ResourceState, capture: Properties, context: ComparisonContext
) -> list[PropertyPath]:
    configured = {}
    for name, value in capture.items():
        # A reader's placeholder for a missing object, such as Block Public Access, is not a configured value.
        placeholder = get_property(record.resource_type, (name,)).spec.empty
        if not (isinstance(value, Mapping) and value == placeholder):
            configured[name] = value
    return [item.path for item in find_unsafe_values(record, configured, context)]


def _matches_template(
    record: ResourceState, difference: Difference, live: Properties, context: ComparisonContext
) -> bool:
    path = (difference.parent or difference).path
    declared = mark_unknown_values(get_value(record.properties, path))
    differ = ResourceDiffer.from_record(record, {}, context)
    prop = get_property(record.resource_type, path)
    return declared is ABSENT or differ.matches_template(prop, declared, get_value(live, path))


@dataclass(frozen=True)
class _UnsafeValueFinder:
    """Walks a resource's live or captured properties (`values`) beside its template."""

    differ: ResourceDiffer
    values: Properties

    def find(
        self, prop: PropertyContext, declared: Any, value: Any, default: Any = ABSENT
    ) -> Iterator[Difference]:
        """Yield the unsafe parts of `value` that `declared` omits.

        `default` is ABSENT if it is not known, and UNKNOWN if AWS chooses the value. Values that AWS
        chooses, that cannot be edited, or that are former or inherited defaults are never reported.
        """
        if declared == value or default is UNKNOWN or prop.create_only or prop.read_only:
            return
        if prop.spec.may_start_as(value, self.differ.record.properties):
            return
        if isinstance(value, Mapping):
            if declared is ABSENT:
                yield from self._find_in_undeclared_object(prop, value, default)
            elif isinstance(declared, Mapping):
                yield from self._find_in_object(prop, declared, value, default)
        elif isinstance(value, list) and prop.spec.kind is ComparisonKind.ATTRIBUTES:
            yield from self._find_in_attributes(prop, declared, value, default)
        elif isinstance(value, list):
            if any(self._is_unsafe_element(prop, declared, item, default) for item in value):
                yield Difference(path=prop.path, expected=declared, live=value)
        elif declared is ABSENT and self._is_unsafe(prop, prop.schema_path, default, value):
            yield Difference(path=prop.path, live=value)

    def _find_in_undeclared_object(
        self, prop: PropertyContext, value: Properties, default: Any
    ) -> list[Difference]:
        """Report the whole object if the unsafe field is required, because no revert can remove only that."""
        found = list(self._find_in_object(prop, {}, value, default))
        required = [(*prop.path, key) for key in value if prop.shape.get_field(key).required]
        is_whole = any(item.path in required for item in found)
        if not is_whole:
            return found
        return [Difference(path=prop.path, live=value)]

    def _find_in_object(
        self, prop: PropertyContext, declared: Properties, value: Properties, default: Any
    ) -> Iterator[Difference]:
        for key, item in value.items():
            if key not in declared and not prop.path and prop.shape.get_field(key).required:
                continue  # The deployed template must have declared it.
            is_setting = key in prop.shape.properties and (*prop.schema_path, key) not in prop.rules.owned_by
            if not is_setting:
                continue
            if key not in declared and is_renamed_field(prop, declared, key):
                continue

            child = prop.get_child(key)
            child_default = self._get_field_default(child, value, default)
            yield from self.find(child, declared.get(key, ABSENT), item, child_default)

    def _get_field_default(self, field: PropertyContext, parent: Properties, parent_default: Any) -> Any:
        """Return a field's default from its spec, else from its parent's default, else from the schema."""
        default = field.get_initial_value(parent, self.values)
        if field.spec.has_default:
            return default
        if isinstance(parent_default, Mapping):
            return parent_default.get(field.name, default)
        # The schema's default is uncertain. It can explain a value, but cannot prove an edit.
        if isinstance(default, list) or default == parent[field.name]:
            return default
        return ABSENT

    def _find_in_attributes(
        self, prop: PropertyContext, declared: Any, value: list[Any], default: Any
    ) -> Iterator[Difference]:
        """Yield each unsafe, undeclared element of a list of `Key` and `Value` pairs."""
        declared_by_key = index_elements(prop, declared)
        if declared_by_key is None:
            return
        live_by_key = index_elements(prop, value) or {}
        defaults_by_key = index_elements(prop, default) or {}

        whole = Difference(path=prop.path, expected=declared, live=value, kind=Kind.UNDECLARED)
        for key, item in live_by_key.items():
            if key in declared_by_key:
                continue
            item_default = unwrap_pair(defaults_by_key.get(key, ABSENT))
            if self._is_unsafe(prop.element, (*prop.schema_path, key), item_default, unwrap_pair(item)):
                yield Difference(path=(*prop.path, key), live=item, parent=whole)

    def _is_unsafe_element(self, prop: PropertyContext, declared: Any, item: Any, default: Any) -> bool:
        if item in list_or_empty(default) or not any(self.find(prop.element, ABSENT, item)):
            return False
        if declared is ABSENT:
            return True
        # An element that matches no declared one is already reported as drift, so it is skipped here.
        matching = [own for own in list_or_empty(declared) if self._matches(prop.element, own, item)]
        return bool(matching) and all(any(self.find(prop.element, own, item)) for own in matching)

    def _matches(self, prop: PropertyContext, declared: Any, value: Any) -> bool:
        return self.differ.matches_template(prop, mark_unknown_values(declared), value)

    def _is_unsafe(self, prop: PropertyContext, path: tuple[str, ...], default: Any, value: Any) -> bool:
        """Match a flag or keyword that a severity rule calls unsafe, unless it is a default or AWS's own."""
        if not isinstance(default, str | int):
            default = ABSENT
        if value == default:
            return False

        # Zero can switch a feature off, as in a retention period of 0 days.
        is_flag = isinstance(value, bool) or (value == 0 and default is not ABSENT)
        is_keyword = isinstance(value, str) and _KEYWORD.fullmatch(value)
        if not (is_flag or is_keyword):
            return False

        if not is_unsafe_value(self.differ.record.resource_type, path, default, value):
            return False
        if self.differ.is_aws_managed(prop, ABSENT):
            return False
        return default is ABSENT or not self._matches(prop, default, value)
