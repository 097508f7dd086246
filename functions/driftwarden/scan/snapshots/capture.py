"""Captures the values that a template does not declare, and compares later reads with that capture.

cdkd captures most properties itself, and the scan compares those. The scanner captures all others: every
property of a CloudFormation resource, and those that cdkd's state lacks.

A mask in a capture stands for a value that could not be captured yet. The next complete read supplies it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from typing import Any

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
    read = result.read_context
    root = get_root_context(record.resource_type)
    values = {
        name: value
        for name, value in (result.live or {}).items()
        if captured.keys().isdisjoint((name, *get_aliases(record.resource_type, name)))
        and not (name in root.rules.defined_children or is_policy(declared.get(name)))
    }
    fields = {name: read.get(path) for name, path in read.spec.non_schema_fields.items()} if read else {}
    undeclared = _drop_managed(root, drop_declared(values, declared), declared)
    return undeclared | {name: value for name, value in fields.items() if value is not ABSENT}


def _get_declared(result: ResourceScanResult, record: ResourceState) -> Properties:
    """Return the declared properties, with those defined indirectly, and under each name that AWS may use."""
    spec = get_declaration(record.resource_type)
    expanded = result.record.properties
    defined = {name for item in (spec.expansions if spec else ()) for name in item.targets}
    declared = {**record.properties, **{name: expanded[name] for name in defined & expanded.keys()}}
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
        elif (
            template is ABSENT
            or is_resolved_alias(template, value)
            or (_is_object_list(template) and value != template)
        ):
            remaining[name] = value
    return remaining


def is_externally_managed(prop: PropertyContext) -> bool:
    """Return whether AWS, auto scaling or other resources change the property."""
    managed = (prop.rules.service_written, prop.rules.autoscaled_by, prop.rules.owned_by)
    return (
        prop.read_only
        or any(prop.pattern in patterns for patterns in managed)
        or prop.versioned
        or (prop.name in AWS_MANAGED_FIELDS and not prop.free)
    )


def _drop_managed(parent: PropertyContext, values: Properties, declared: Any) -> dict[str, Any]:
    """Tags need no capture, because AWS sets none. A shared list is kept for its declared elements."""
    kept = {}
    for name, value in values.items():
        prop = parent.get_child(name)
        template = get_value(declared, (name,))
        if not prop.is_resource_tags and (_is_object_list(template) or not is_externally_managed(prop)):
            kept[name] = _drop_managed(prop, value, template) if isinstance(value, Mapping) else value
    return kept


def _is_object_list(value: Any) -> bool:
    return isinstance(value, list) and any(isinstance(item, Mapping) for item in value)


def _iter_unchanged(path: Path, stored: Any, live: Any) -> Iterator[Path]:
    if live and isinstance(live, Mapping):
        for name, item in live.items():
            yield from _iter_unchanged((*path, name), get_value(stored, (name,)), item)
    elif live and isinstance(live, list) and isinstance(stored, list):
        for index, item in enumerate(live):
            yield from _iter_unchanged((*path, index), item, item) if item in stored else ()
    elif path and stored == live != MASK:
        yield path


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
        expected = live = {**self._current, **(self._result.live or {})}
        for path in paths:
            expected = replace_value(expected, path, get_value(self._expected, path))
        # A property that a baseline lacks is judged by heuristics, but one that it has as None is not.
        expected = dict.fromkeys(live) | expected
        record = replace(self._record, observed=expected)
        for item in find_differences(record, expected, live, self._context):
            if overlaps(item.path, paths):
                before = ABSENT if item.expected is None else item.expected
                yield self._encoder.encode_difference(replace(item, expected=before))

    def iter_decisions(self, earlier: Properties) -> Iterator[Decision]:
        """Yield a decision for each value that is as in the capture that an earlier scan stored."""
        for path in _iter_unchanged((), earlier, self._encoder.encode(self._current)):
            yield Decision(path, Verdict.EQUAL, "The live value equals the one in the scanner's snapshot.")

    def update_capture(self) -> dict[str, Any]:
        """Return the capture with the values that became available, but none that the scan reported."""
        values = self._stored if self._expected == self._stored else self._encoder.encode(self._expected)
        for item in self._result.differences:
            if item.kind is Kind.ADDITION or (item.parent and item.is_expected and item.expected is ABSENT):
                continue  # A child or another stack's element is never compared with the capture.
            path: Path = self._result.mask_path(item.parent or item)
            while path[1:] and not isinstance(get_value(values, path[:-1]), Mapping):
                path = path[:-1]
            if path and path[0] not in (self._record.observed or ()):
                stored, current = (get_value(side, path) for side in (self._stored, self._current))
                is_read = current is not ABSENT or get_value(self._record.properties, path) is not ABSENT
                is_captured = is_read and self._encoder.restore(stored, current) == current
                values = replace_value(values, path, MASK if is_captured else stored)
        return {name: value for name, value in self._capture.items() if name not in self._stored} | values

    def _merge(self, prop: PropertyContext, stored: Any, live: Any, declared: Any) -> Any:
        """Return the value to expect: the stored one, except where the live one cannot be an edit of it."""
        if stored == live or live is UNKNOWN:
            return stored
        if self._encoder.restore(stored, live) == live:
            return live
        is_declared = declared is not ABSENT and not is_resolved_alias(declared, live)
        if _is_object_list(declared) and not prop.is_resource_tags:
            before, after = (declared if side is ABSENT else side for side in (stored, live))
            if isinstance(before, list) and isinstance(after, list):
                merged = self._merge_elements(prop, before, after, declared)
                if merged == after:
                    return live
                return merged
        if prop.path and (prop.is_resource_tags or is_externally_managed(prop)):
            return live
        if isinstance(live, Mapping) and isinstance(declared if is_declared else stored, Mapping):
            return self._merge_fields(prop, stored, live, declared if is_declared else {})
        if is_declared:
            return live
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
            if before != after and not (
                template is ABSENT and self._is_filled_in(prop, name, before, {**declared, **live})
            ):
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
            return (name == "Id" and not parent.is_list) or (prop.create_only and is_deeply_empty(stored))
        if prop.create_only or is_deeply_empty(live) or is_new_field(parent, name, self._record.schema_date):
            return True
        default = prop.get_default(fields, self._result.live)
        is_object = default is ABSENT and isinstance(live, Mapping) and prop.shape.properties
        if is_object and all(self._is_filled_in(prop, key, ABSENT, live) for key in live):
            return True
        # A schema's default can apply only if its object is set, as with `EventBridgeEnabled`.
        is_default = default == live and prop.has_applicable_default
        return is_default or default is UNKNOWN or live == prop.declaration.reset_value

    def _merge_elements(
        self, prop: PropertyContext, stored: list[Any], live: list[Any], declared: list[Any]
    ) -> list[Any]:
        """Pair the stored and live elements that match the same declaration. The scan reports all others."""
        templates = sorted(map(mark_unknown_values, declared), key=lambda item: -len(str(item)))

        def find_template(element: Any) -> Any:
            known = map_leaves(element, lambda leaf: UNKNOWN if is_hashed(leaf) else leaf)
            return next((t for t in templates if self._differ.matches_template(prop.element, t, known)), None)

        missing = [(find_template(item), item) for item in stored if item not in live]
        # The service adds elements to these lists, so the scan reports no undeclared ones.
        has_extras = prop.declared_kind in (ComparisonKind.AT_LEAST, ComparisonKind.ATTRIBUTES)
        merged = []
        for item in live:
            template = ABSENT if item in stored else find_template(item)
            pair = next((pair for pair in missing if template and pair[0] is template), None)
            if pair:
                missing.remove(pair)
                merged.append(self._merge(prop.element, pair[1], item, template))
            elif template is not None or not has_extras:
                merged.append(item)
        return merged + [item for template, item in missing if has_extras and template is None]

    @cached_property
    def _differ(self) -> ResourceDiffer:
        return ResourceDiffer.from_record(self._record, self._record.properties, self._context)
