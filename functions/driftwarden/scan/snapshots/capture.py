"""Captures the values that a template does not declare, and compares later reads with that capture.

cdkd captures most properties itself, and the scan compares those. The scanner captures all others: every
property of a CloudFormation resource, and those that cdkd's state lacks.

A mask in a capture stands for a value that could not be captured yet. The next complete read supplies it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from typing import Any, NamedTuple

from driftwarden.compare import ComparisonContext
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.coverage import is_deeply_empty
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.explain import Decision, Verdict
from driftwarden.compare.kms import is_resolved_alias
from driftwarden.compare.name_rules import AWS_MANAGED_FIELDS
from driftwarden.compare.objects import is_new_field
from driftwarden.compare.rules import PropertyContext, get_root_context
from driftwarden.compare.split import find_differences
from driftwarden.compare.template import mark_unknown_values
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.model import ABSENT, UNKNOWN, Path, Properties, ResourceState
from driftwarden.core.property_paths import (
    get_value,
    iter_differing_paths,
    map_leaves,
    overlaps,
    replace_value,
)
from driftwarden.core.unknown_values import has_unknown
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.scan.resource.hashing import ValueEncoder, is_hashed
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.secrets import MASK
from driftwarden.secrets.aliases import get_aliases, get_ignoring_case


def read_capture(result: ResourceScanResult, record: ResourceState) -> dict[str, Any]:
    """Return the live values that neither the template nor cdkd's capture records, including secrets."""
    declared = _get_declared(result, record)
    captured = record.observed or {}
    root = get_root_context(record.resource_type)
    values = {}
    for name, value in (result.live or {}).items():
        names = (name, *get_aliases(record.resource_type, name))
        if any(alias in captured for alias in names):
            continue
        if name not in root.rules.defined_children and not is_policy(declared.get(name)):
            values[name] = value
    undeclared = _drop_managed(root, drop_declared(values, declared), declared)

    # Some values are no CloudFormation property, such as a function's `CodeSha256`.
    if read := result.read_context:
        for name, path in read.spec.non_schema_fields.items():
            if (value := read.get(path)) is not ABSENT:
                undeclared[name] = value
    return undeclared


def _get_declared(result: ResourceScanResult, record: ResourceState) -> Properties:
    """Return the declared properties, with those defined indirectly, and under each name that AWS may use."""
    declared = dict(record.properties)
    if spec := get_declaration(record.resource_type):
        expanded = result.record.properties
        for expansion in spec.expansions:
            declared |= {name: expanded[name] for name in expansion.targets if name in expanded}

    aliases = {alias: name for name in declared for alias in get_aliases(record.resource_type, name)}
    return {alias: declared[name] for alias, name in aliases.items()} | declared


def drop_declared(captured: Properties, declared: Properties) -> dict[str, Any]:
    """Drop the values that the template determines. A list of objects can have undeclared fields."""
    remaining: dict[str, Any] = {}
    for name, value in captured.items():
        template = get_ignoring_case(declared, name)
        if isinstance(value, Mapping) and isinstance(template, Mapping):
            remaining[name] = drop_declared(value, template)
        elif value is UNKNOWN or (isinstance(template, str) and has_unknown(template)):
            remaining[name] = UNKNOWN
        elif not _is_determined_by(template, value):
            remaining[name] = value
    return remaining


def _is_determined_by(template: Any, value: Any) -> bool:
    if template is ABSENT or is_resolved_alias(template, value):
        return False
    return not _is_object_list(template) or bool(value == template)


def is_externally_managed(prop: PropertyContext) -> bool:
    """Return whether AWS, auto scaling or other resources change the property."""
    managed = (prop.rules.service_written, prop.rules.autoscaled_by, prop.rules.owned_by)
    if prop.read_only or prop.versioned:
        return True
    if any(prop.pattern in patterns for patterns in managed):
        return True
    return prop.name in AWS_MANAGED_FIELDS and not prop.free


def _drop_managed(parent: PropertyContext, values: Properties, declared: Any) -> dict[str, Any]:
    """Drop the tags, of which AWS sets none, and the values that AWS or other resources change.

    A list that other resources add to is kept if the template declares objects in it.
    """
    kept = {}
    for name, value in values.items():
        prop = parent.get_child(name)
        template = get_value(declared, (name,))
        if prop.is_resource_tags:
            continue
        if not _is_object_list(template) and is_externally_managed(prop):
            continue
        if isinstance(value, Mapping):
            kept[name] = _drop_managed(prop, value, template)
        else:
            kept[name] = value
    return kept


def _is_object_list(value: Any) -> bool:
    return isinstance(value, list) and any(isinstance(item, Mapping) for item in value)


def _may_be_lists(*values: Any) -> bool:
    return all(value is ABSENT or isinstance(value, list) for value in values)


def _iter_unchanged(path: Path, stored: Any, live: Any) -> Iterator[Path]:
    if live and isinstance(live, Mapping):
        for name, item in live.items():
            yield from _iter_unchanged((*path, name), get_value(stored, (name,)), item)
    elif live and isinstance(live, list) and isinstance(stored, list):
        for index, item in enumerate(live):
            if item in stored:
                yield from _iter_unchanged((*path, index), item, item)
    elif path and stored == live and live != MASK:
        yield path


def _replace_hash_with_unknown(leaf: Any) -> Any:
    if is_hashed(leaf):
        return UNKNOWN
    return leaf


class _Element(NamedTuple):
    """An element of a stored list, and the declared element that it matches, or None."""

    value: Any
    template: Any


class CaptureComparison:
    """Compares one read of a resource with the scanner's part of its capture.

    Args:
        capture: `DeploymentSnapshot.observed`.
        record: The resource's state. Its observed properties are left to the scan.
        result: The scan's result for `record`.
        encoder: The resource's encoder.
        context: The resource's stack.
    """

    def __init__(
        self,
        capture: Properties,
        record: ResourceState,
        result: ResourceScanResult,
        encoder: ValueEncoder,
        context: ComparisonContext,
    ) -> None:
        self._capture = capture
        self._record = record
        self._result = result
        self._encoder = encoder
        self._context = context
        self._stored = {name: value for name, value in capture.items() if name not in (record.observed or ())}
        self._current = read_capture(result, record)
        root = get_root_context(record.resource_type)
        self._expected = self._merge(root, self._stored, self._current, _get_declared(result, record))

    def iter_changes(self) -> Iterator[Difference]:
        """Yield the differences from the capture. Their values are in the stored form."""
        differing = iter_differing_paths(self._expected, self._current, ())
        # `UnresolvedValueTracker` follows a value that became unknown, as when its S3 object expired.
        paths = [path for path in differing if get_value(self._current, path) is not UNKNOWN]
        if not paths:
            return

        live = {**self._current, **(self._result.live or {})}
        expected = live
        for path in paths:
            expected = replace_value(expected, path, get_value(self._expected, path))
        # A property that a baseline lacks is judged by heuristics, but one that it has as None is not.
        expected = dict.fromkeys(live) | expected
        record = replace(self._record, observed=expected)
        for item in find_differences(record, expected, live, self._context):
            if overlaps(item.path, paths):
                before = item.expected
                if before is None:
                    before = ABSENT
                yield self._encoder.encode_difference(replace(item, expected=before))

    def iter_decisions(self, earlier: Properties) -> Iterator[Decision]:
        """Yield a decision for each value that is as in the capture that an earlier scan stored."""
        for path in _iter_unchanged((), earlier, self._encoder.encode(self._current)):
            yield Decision(path, Verdict.EQUAL, "The live value equals the one in the scanner's snapshot.")

    def update_capture(self) -> dict[str, Any]:
        """Return the capture with the values that became available, but none that the scan reported."""
        values = self._stored
        if self._expected != self._stored:
            values = self._encoder.encode(self._expected)

        for item in self._result.differences:
            # A child or another stack's element is never compared with the capture.
            is_foreign_element = item.parent is not None and item.is_expected and item.expected is ABSENT
            if item.kind is not Kind.ADDITION and not is_foreign_element:
                values = self._exclude_reported(values, item)
        captured_by_cdkd = {name: value for name, value in self._capture.items() if name not in self._stored}
        return captured_by_cdkd | values

    def _exclude_reported(self, values: dict[str, Any], item: Difference) -> Any:
        """Keep the stored value where the scan reports a difference. Mask it if it already is that edit."""
        path: Path = self._result.mask_path(item.parent or item)
        while len(path) > 1 and not isinstance(get_value(values, path[:-1]), Mapping):
            path = path[:-1]
        if not path or path[0] in (self._record.observed or ()):
            return values

        stored = get_value(self._stored, path)
        current = get_value(self._current, path)
        is_read = current is not ABSENT or get_value(self._record.properties, path) is not ABSENT
        if is_read and self._encoder.restore(stored, current) == current:
            return replace_value(values, path, MASK)
        return replace_value(values, path, stored)

    def _merge(self, prop: PropertyContext, stored: Any, live: Any, declared: Any) -> Any:
        """Return the value to expect: the stored one, except where the live one cannot be an edit of it."""
        if stored == live or live is UNKNOWN:
            return stored
        if self._encoder.restore(stored, live) == live:
            return live
        if _is_object_list(declared) and not prop.is_resource_tags and _may_be_lists(stored, live):
            return self._merge_list(prop, stored, live, declared)
        if prop.path and (prop.is_resource_tags or is_externally_managed(prop)):
            return live

        if declared is not ABSENT and not is_resolved_alias(declared, live):
            if isinstance(live, Mapping) and isinstance(declared, Mapping):
                return self._merge_fields(prop, stored, live, declared)
            return live  # The scan compares it with the template.
        if isinstance(live, Mapping) and isinstance(stored, Mapping):
            return self._merge_fields(prop, stored, live, {})
        return self._encoder.restore(stored, live)

    def _merge_fields(
        self, prop: PropertyContext, stored: Any, live: Properties, declared: Properties
    ) -> dict[str, Any]:
        if not isinstance(stored, Mapping):
            stored = {}
        fields = {}
        for name in {**live, **stored}:
            before = stored.get(name, ABSENT)
            after = live.get(name, ABSENT)
            template = get_ignoring_case(declared, name)
            if before != after:
                neighbours = {**declared, **live}
                is_filled_in = template is ABSENT and self._is_filled_in(prop, name, before, neighbours)
                if not is_filled_in:
                    after = self._merge(prop.get_child(name), before, after, template)
            if after is not ABSENT:
                fields[name] = after
        return fields

    def _is_filled_in(self, parent: PropertyContext, name: str, stored: Any, fields: Properties) -> bool:
        """Return whether the service, rather than a person, set an undeclared field."""
        prop = parent.get_child(name)
        live = fields.get(name, UNKNOWN)
        if live is UNKNOWN:
            return False
        if stored is not ABSENT:
            # S3 generates an id for each rule that has none, whenever the list is written.
            is_generated_id = name == "Id" and not parent.is_list
            return is_generated_id or (prop.create_only and is_deeply_empty(stored))
        if prop.create_only or is_deeply_empty(live) or is_new_field(parent, name, self._record.schema_date):
            return True

        default = prop.get_default(fields, self._result.live)
        is_object = default is ABSENT and isinstance(live, Mapping) and prop.shape.properties
        if is_object and all(self._is_filled_in(prop, key, ABSENT, live) for key in live):
            return True
        # A schema's default can apply only if its object is set, as with `EventBridgeEnabled`.
        is_default = default == live and prop.has_applicable_default
        return is_default or default is UNKNOWN or live == prop.declaration.reset_value

    def _merge_list(self, prop: PropertyContext, stored: Any, live: Any, declared: list[Any]) -> Any:
        """Merge a declared list of objects. A capture omits one that equals the template."""
        before = declared if stored is ABSENT else stored
        after = declared if live is ABSENT else live
        merged = self._merge_elements(prop, before, after, declared)
        if merged == after:
            return live
        return merged

    def _merge_elements(
        self, prop: PropertyContext, stored: list[Any], live: list[Any], declared: list[Any]
    ) -> list[Any]:
        """Pair the stored and live elements that match the same declaration. The scan reports all others."""
        # The longest declaration is the most specific one, so try it first.
        templates = sorted(map(mark_unknown_values, declared), key=lambda item: -len(str(item)))
        missing = [
            _Element(item, self._find_template(prop, templates, item)) for item in stored if item not in live
        ]
        # The service adds elements to these lists, so the scan reports no undeclared ones.
        has_extras = prop.declared_kind in (ComparisonKind.AT_LEAST, ComparisonKind.ATTRIBUTES)

        merged = []
        for item in live:
            if item in stored:
                merged.append(item)
                continue
            template = self._find_template(prop, templates, item)
            earlier = next((old for old in missing if template and old.template is template), None)
            if earlier:
                missing.remove(earlier)
                merged.append(self._merge(prop.element, earlier.value, item, template))
            elif template is not None or not has_extras:
                merged.append(item)
        if has_extras:
            merged += [old.value for old in missing if old.template is None]
        return merged

    def _find_template(self, prop: PropertyContext, templates: list[Any], element: Any) -> Any:
        """Return the first declared element that matches, or None. A hash matches any declared value."""
        known = map_leaves(element, _replace_hash_with_unknown)
        for template in templates:
            if self._differ.matches_template(prop.element, template, known):
                return template
        return None

    @cached_property
    def _differ(self) -> ResourceDiffer:
        return ResourceDiffer.from_record(self._record, self._record.properties, self._context)
