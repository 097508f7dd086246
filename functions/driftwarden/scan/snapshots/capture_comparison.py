"""Finds edits of undeclared values, by comparing a read with the capture of an earlier scan.

Not every change is an edit: AWS also fills in defaults and adds new fields. So we first merge the harmless
changes into the stored values. What still differs is an edit. For example:

    stored:   {"Size": 10}
    live:     {"Size": 20, "NewFeature": "off"}
    expected: {"Size": 10, "NewFeature": "off"}, so only `Size` is reported

Terms:
    capture: The undeclared values that a resource had after its last deploy. cdkd captures some properties
        itself (`record.observed`). This module compares only the others.
    the scan: The comparison with the template and with cdkd's capture, which has already run.
    stored form: A value with hashes in place of its secrets. `encoder.restore` puts the live value back
        wherever a hash matches it.
    mask: In a capture, a placeholder that matches any value. A later read supplies the real one.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from typing import Any, NamedTuple

from driftwarden.compare import ComparisonContext
from driftwarden.compare.blocks import is_deeply_empty
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.explain import Decision, Verdict
from driftwarden.compare.kms import is_resolved_alias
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
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.scan.resource.hashing import ValueEncoder, is_hashed
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.snapshots.capture import (
    get_template_values,
    is_externally_managed,
    is_object_list,
    read_capture,
)
from driftwarden.secrets import MASK
from driftwarden.secrets.aliases import get_ignoring_case


def _may_be_lists(*values: Any) -> bool:
    return all(value is ABSENT or isinstance(value, list) for value in values)


def _iter_unchanged(path: Path, stored: Any, live: Any) -> Iterator[Path]:
    """Yield the paths of the innermost live values that are as stored. The order of lists is ignored."""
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
        capture: The capture from the snapshot, in the stored form.
        record: The resource's state. Its observed properties are left to the scan.
        result: The scan's result for `record`.
        encoder: Converts the resource's values to and from the stored form.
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
        self._expected = self._merge(root, self._stored, self._current, get_template_values(result, record))

    def iter_changes(self) -> Iterator[Difference]:
        """Yield the differences from the capture. Their values are in the stored form."""
        differing = iter_differing_paths(self._expected, self._current, ())
        # `find_hidden_changes` follows a value that became unknown, as when its S3 object expired.
        paths = [path for path in differing if get_value(self._current, path) is not UNKNOWN]
        if not paths:
            return

        # Let the usual comparison judge these paths, so that a mere change of format is not reported.
        live = {**self._current, **(self._result.live or {})}
        expected = live
        for path in paths:
            expected = replace_value(expected, path, get_value(self._expected, path))
        # The comparison guesses whether a property without an expected value is a default. We know that it
        # was unset, and None tells it so.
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
        """Return `values` without the live value of a difference, so that the edit is never expected.

        The stored value is kept. If it already is the edited value, as in a first scan, it is masked.
        Otherwise undoing the edit would be a new finding.
        """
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
        """Return the value to expect: `live` to adopt a change, or `stored` to report it.

        A change is adopted if no person made it, or if the scan judges that value. Objects, and declared
        lists of objects, are decided part by part.
        """
        if stored == live or live is UNKNOWN:
            return stored
        if self._encoder.restore(stored, live) == live:
            return live  # Unchanged, but stored as a hash or mask.
        if is_object_list(declared) and not prop.is_resource_tags and _may_be_lists(stored, live):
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
        """Merge an object field by field. A field that the service filled in is adopted."""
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
            # The field had a value. The service replaces only an empty immutable value, or an id: S3
            # generates one for each rule that has none, whenever the list is written.
            is_generated_id = name == "Id" and not parent.is_named_property
            return is_generated_id or (prop.create_only and is_deeply_empty(stored))

        # The field has appeared. That is no edit if it is immutable, empty, new in AWS, or a default.
        if prop.create_only or is_deeply_empty(live) or is_new_field(parent, name, self._record.schema_date):
            return True

        default = prop.get_initial_value(fields, self._result.live)
        is_object = default is ABSENT and isinstance(live, Mapping) and prop.shape.properties
        if is_object and all(self._is_filled_in(prop, key, ABSENT, live) for key in live):
            return True
        # Some defaults apply only once a person sets their object, as with `EventBridgeEnabled`, so they
        # explain nothing. An UNKNOWN default means that the service chooses the value.
        is_default = default == live and prop.has_applicable_default
        return is_default or default is UNKNOWN or live == prop.spec.reset_value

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
        """Return the expected elements of a declared list of objects.

        A live element that is not stored is merged with its earlier version: the missing stored element that
        matches the same declared one. Added and removed elements are adopted, because the scan reports them.
        The exception is a list in which the scan allows undeclared elements. Those stay as stored.
        """
        # The longest declaration is the most specific one, so try it first.
        templates = sorted(map(mark_unknown_values, declared), key=lambda item: -len(str(item)))
        missing = [
            _Element(item, self._find_template(prop, templates, item)) for item in stored if item not in live
        ]
        # The service adds elements to these lists, such as a load balancer's attributes.
        allows_undeclared = prop.spec.kind in (ComparisonKind.AT_LEAST, ComparisonKind.ATTRIBUTES)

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
            elif template is not None or not allows_undeclared:
                merged.append(item)
        if allows_undeclared:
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
