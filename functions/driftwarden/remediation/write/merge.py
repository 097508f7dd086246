"""Merge an expected value into a live value, so that a revert changes as little as possible.

For example, the baseline has the tag `team=a`. AWS has `team=b` and a tag that an AWS service wrote. The
result has `team=a` and the service's tag. Where the baseline has only a mask, the live value stays.

The baseline is the source of the expected values: a capture if the resource has one, or else the template.
A capture (`record.observed`) lists all that AWS returned after the deploy, so an extra live key is drift and
is removed. A template omits the defaults, so against a template an extra key is usually left alone.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from typing import Any

from driftwarden.compare import ComparisonContext
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.canonical.tags import TAG_FIELD_NAMES
from driftwarden.compare.canonical.unordered import find_unmatched
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.objects import selects_other_variant
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.template import mark_unknown_values
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.keyed_lists import KEY_FIELDS
from driftwarden.core.model import ABSENT, UNKNOWN, Path, ResourceState, SecretText
from driftwarden.core.property_paths import iter_nodes, map_leaves
from driftwarden.remediation.write.scope import limit_to_paths
from driftwarden.resources.scalars import parse_scalar
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.tags import is_aws_managed_tag
from driftwarden.secrets import MASK, ResolvedBaseline, mask_value
from driftwarden.secrets.mask import get_nested_value
from driftwarden.secrets.resolve_baseline import unwrap_secrets


class BaselineMerger:
    """Merges a baseline into live properties. `path` arguments are paths in the baseline.

    Values at `ignored` paths stay as they are. With `strict`, the extra elements of a key-value list are
    dropped even without a capture. Four lists collect what a merge does not revert.

    Attributes:
        service_tags: Keys of the tags that AWS services wrote.
        possible_defaults: Redacted paths of the extra live values that stay, because there is no capture.
        unknown_paths: Paths that keep their live value, because the expected one is masked or unresolved.
        unrecoverable: Paths with neither a known expected value nor a live one.
    """

    def __init__(
        self,
        record: ResourceState,
        baseline: ResolvedBaseline,
        context: ComparisonContext,
        ignored: frozenset[Path],
        *,
        strict: bool,
    ) -> None:
        self.service_tags: list[str] = []
        self.possible_defaults: list[str] = []
        self.unknown_paths: list[Path] = []
        self.unrecoverable: list[Path] = []
        self.differ = ResourceDiffer.from_record(record, replace_masks_with_unknown(baseline.values), context)
        self._record = record
        self._baseline = baseline
        self._ignored = ignored
        # This and `differ` describe the value that is being merged, so they change during a merge.
        self._has_capture = record.observed is not None
        self._strict = strict

    def merge_property(self, key: str, live_value: Any, paths: Collection[Path]) -> Any:
        """Return the live value of a top-level property, with the values at `paths` reverted."""
        # Tags have no defaults, so the template describes them as completely as a capture does.
        prop = self.differ.root.get_child(key)
        is_described = key in self._baseline.values or prop.is_resource_tags
        self._has_capture = self._record.observed is not None and is_described

        expected = self._get_baseline_value(key)
        parsed_live = live_value
        if isinstance(expected, Mapping | list):
            parsed_live = try_parse_json(live_value)

        merged = self.merge(prop, expected, parsed_live, (key,))
        limited = limit_to_paths(self._record.resource_type, {key: parsed_live}, {key: merged}, paths)
        value = limited.get(key, ABSENT)
        if value is parsed_live:
            return live_value
        return _serialize_like_baseline(self._record.baseline.get(key, ABSENT), value)

    def _get_baseline_value(self, key: str) -> Any:
        """Return a property's baseline value, falling back to the template if it was not captured."""
        if key in self._baseline.values or key not in self._record.properties:
            return self._baseline.values.get(key, ABSENT)
        return mark_unknown_values(self._record.properties[key])

    def merge(
        self, prop: PropertyContext, expected: Any, actual: Any, path: Path, *, keep_extra: bool = True
    ) -> Any:
        """Return the value to write. `keep_extra` keeps live-only keys if there is no capture.

        The live value, `actual`, stays if the path is ignored, the expected value is unknown, or both are
        equivalent. Otherwise maps and lists are merged part by part, and a scalar gets the expected value.
        """
        if prop.path in self._ignored:
            return actual
        if expected is UNKNOWN or (isinstance(expected, str) and expected == MASK):
            # Readers return "" for an unset top-level property, so that is no value to put in place of a
            # mask.
            if expected is not UNKNOWN and actual == "" and len(path) == 1:
                return self._keep_live_value(ABSENT, path)
            return self._keep_live_value(actual, path)
        if self._is_equivalent(prop, expected, actual):
            return actual
        if isinstance(expected, Mapping):
            return self._merge_map(prop, expected, actual, path, keep_extra=keep_extra)
        if isinstance(expected, list):
            merged = self._merge_list(prop, expected, actual, path)
            # A list that differs only in the order of preserved elements needs no write. A list that is
            # missing in AWS is always written, even if it is empty.
            if self._is_equivalent(prop, merged, actual):
                return actual
            return merged
        if not isinstance(expected, str):
            return expected
        return _coerce_to_schema_type(prop, expected)

    def _is_equivalent(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        if actual is ABSENT:
            return False
        return self.differ.is_equivalent(prop, replace_masks_with_unknown(expected), actual)

    def _keep_live_value(self, actual: Any, path: Path) -> Any:
        """Record that the baseline has no usable value at `path`, and return the live one."""
        if actual is ABSENT:
            self.unrecoverable.append(path)
        else:
            self.unknown_paths.append(path)
        return actual

    def _merge_map(
        self, prop: PropertyContext, expected: Mapping[str, Any], actual: Any, path: Path, *, keep_extra: bool
    ) -> dict[str, Any]:
        live: Mapping[str, Any] = {}
        if isinstance(actual, Mapping) and not selects_other_variant(expected, actual):
            live = actual

        merged: dict[str, Any] = {}
        for key, value in expected.items():
            name = self._select_key(prop, key, live)
            live_value = live.get(name, ABSENT)
            item = self.merge(prop.get_child(name), value, live_value, (*path, key), keep_extra=keep_extra)
            if item is not ABSENT:
                merged[name] = item

        # Decide what happens to each key that only the live value has.
        may_have_service_tags = _may_have_service_tags(prop)
        for name, value in live.items():
            if name in merged or name in expected:
                continue
            if may_have_service_tags and is_aws_managed_tag(name, self._record):
                self.service_tags.append(name)
                merged[name] = value
            elif self._keeps_extra_keys(prop, expected, keep_extra=keep_extra):
                self.possible_defaults.append(
                    format_path(self._baseline.redactor.redact_path((*prop.path, name)))
                )
                merged[name] = value
            elif self.differ.is_equivalent(prop.get_child(name), ABSENT, value):
                merged[name] = value  # It is no drift, for example because it is the default.
            else:
                declared = self._merge_from_template(prop.get_child(name), value, (*path, name))
                if declared is not ABSENT:
                    merged[name] = declared
        return merged

    def _select_key(self, prop: PropertyContext, key: str, live: Mapping[str, Any]) -> str:
        """Return a baseline key as the reader spells it. A captured key need not have the schema's casing."""
        name = prop.get_schema_name(key)
        if key in live or (self._has_capture and name not in live):
            return key
        return name

    def _merge_from_template(self, prop: PropertyContext, actual: Any, path: Path) -> Any:
        """Use the template's value for a field that was not captured. Return ABSENT if there is none."""
        if not self._has_capture:
            return ABSENT
        declared = self.differ.template.get_value(prop)
        if declared is ABSENT:
            return ABSENT

        outer_differ = self.differ
        self.differ = self.differ.template_differ
        self._has_capture = False
        merged = self.merge(prop, mark_unknown_values(declared), actual, path)
        self.differ = outer_differ
        self._has_capture = True
        return merged

    def _keeps_extra_keys(self, prop: PropertyContext, expected: Any, *, keep_extra: bool) -> bool:
        """Return whether to keep live-only keys. Without a capture, they may be AWS defaults.

        AWS adds no defaults to a policy, or to a document that it stores verbatim (`prop.has_exact_types`).
        """
        return keep_extra and not self._has_capture and not prop.has_exact_types and not is_policy(expected)

    def _merge_list(self, prop: PropertyContext, expected: list[Any], actual: Any, path: Path) -> list[Any]:
        live = list_or_empty(actual)
        merged = []
        outer_differ = self.differ
        for index, value in enumerate(expected):
            self.differ = outer_differ.narrow_to_element(prop, index, replace_masks_with_unknown(value))
            live_element = self._find_live_element(prop, value, index, expected, live)
            item = self.merge(prop.element, value, live_element, (*path, index), keep_extra=False)
            if item is not ABSENT:
                merged.append(item)
        self.differ = outer_differ
        return [*merged, *self._find_preserved_elements(prop, expected, live)]

    def _find_live_element(
        self, prop: PropertyContext, value: Any, index: int, expected: list[Any], live: list[Any]
    ) -> Any:
        """Return the live element that corresponds to a baseline element, or ABSENT."""
        rule = prop.spec.kind
        key_fields: list[str] = list(KEY_FIELDS)
        if isinstance(rule, KeyedList):
            key_fields = [*rule.key_fields, *KEY_FIELDS]
        for name in key_fields:
            if isinstance(value, Mapping) and isinstance(value.get(name), str):
                return next(
                    (e for e in live if isinstance(e, Mapping) and e.get(name) == value[name]), ABSENT
                )
        return self._find_by_content(prop, value, index, expected, live)

    def _find_by_content(
        self, prop: PropertyContext, value: Any, index: int, expected: list[Any], live: list[Any]
    ) -> Any:
        """Match an element that has no key by its content, or else by its position."""

        def matches(declared: Any, element: Any) -> bool:
            return self.differ.is_equivalent(prop.element, replace_masks_with_unknown(declared), element)

        candidates = [element for element in live if matches(value, element)]
        at_same_index = ABSENT
        if len(expected) == len(live):
            at_same_index = live[index]
        if not candidates:
            return at_same_index
        if not _has_hidden_part(value):
            return candidates[0]

        # An unknown part matches anything, so it must not take the live element of another entry.
        _, unclaimed = find_unmatched(
            [item for item in expected if not _has_hidden_part(item)], candidates, matches
        )
        if len(unclaimed) == expected.count(value):
            # Identical entries take the unclaimed elements in order.
            occurrence = expected[:index].count(value)
            return unclaimed[occurrence]
        if at_same_index in unclaimed:
            return at_same_index
        return ABSENT

    def _find_preserved_elements(
        self, prop: PropertyContext, expected: list[Any], live: list[Any]
    ) -> list[Any]:
        """Return the extra live elements added by siblings, by AWS services, or by an unknown author."""
        own_elements = self.differ.remove_sibling_values(prop, expected, live)
        kept = [item for item in live if not any(item is own for own in own_elements)]
        key_field = _find_key_field(expected, live)
        if key_field is None:
            return kept

        known = {item.get(key_field) for item in expected}
        may_have_service_tags = _may_have_service_tags(prop)
        keep_extra = not (self._has_capture or self._strict)
        for item in own_elements:
            key = item[key_field]
            if key in known:
                continue
            if may_have_service_tags and is_aws_managed_tag(key, self._record):
                self.service_tags.append(key)
                kept.append(item)
            elif keep_extra:
                self.possible_defaults.append(self._format_element_path(prop, item, key_field))
                kept.append(item)
        return kept

    def _format_element_path(self, prop: PropertyContext, element: Any, key_field: str) -> str:
        masked = mask_value(prop.path, [element], self._baseline, self._record)
        key = get_nested_value(masked, (0, key_field))
        if not isinstance(key, str):
            key = MASK
        return format_path((*prop.path, key))


def _has_hidden_part(value: Any) -> bool:
    return any(node is UNKNOWN or node == MASK for node in iter_nodes(value))


def _coerce_to_schema_type(prop: PropertyContext, text: str) -> Any:
    """Convert to the schema's number or boolean type. Dynamic references always resolve to strings."""
    kinds = set(prop.shape.json_types)
    # Text stays text in a free-form map or document, and where the schema allows text or a structure.
    if prop.is_free_form or kinds & {"string", "object", "array"}:
        return text
    return parse_scalar(text, kinds)


def _may_have_service_tags(prop: PropertyContext) -> bool:
    """Match top-level tags, among which those of AWS services are preserved. Nested tags revert in full."""
    return len(prop.path) == 1 and prop.is_resource_tags


def _find_key_field(expected: list[Any], live: list[Any]) -> str | None:
    """Return the key field of a key-value list, or None for other lists."""
    for key, value in TAG_FIELD_NAMES:
        if live and all(isinstance(item, Mapping) and key in item for item in (*expected, *live)):
            if all(value in item for item in live):
                return key
            return None
    return None


def replace_masks_with_unknown(value: Any) -> Any:
    """Return a copy of a baseline value with each `***` replaced by UNKNOWN."""

    def replace_mask(leaf: Any) -> Any:
        if leaf == MASK:
            return UNKNOWN
        return leaf

    return map_leaves(value, replace_mask)


def _serialize_like_baseline(raw: Any, value: Any) -> Any:
    """Serialize a document to JSON if the baseline stores it as a string."""
    if not isinstance(raw, str) or not isinstance(value, Mapping | list):
        return value
    return SecretText(json.dumps(unwrap_secrets(value), ensure_ascii=False, separators=(",", ":")))
