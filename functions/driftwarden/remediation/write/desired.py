"""Compute a resource's properties after a revert by merging drifted baseline values into the live ones.

Equivalent values keep their live representation. Reads no live resources.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from driftwarden.compare import ComparisonContext
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.canonical.tags import TAG_FIELD_NAMES
from driftwarden.compare.canonical.unordered import find_unmatched
from driftwarden.compare.controllers import apply_controllers
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.elements import replace_element
from driftwarden.compare.objects import selects_other_variant
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.siblings.other_stacks import list_shared_properties
from driftwarden.compare.template import mark_unknown_values
from driftwarden.core.advice import DEPLOY_CHANGE, RESTORE_BY_HAND
from driftwarden.core.difference import Difference
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.keyed_lists import KEY_FIELDS
from driftwarden.core.model import ABSENT, UNKNOWN, Path, Properties, ResourceState, SecretText
from driftwarden.core.property_paths import iter_nodes, map_leaves
from driftwarden.remediation.write.scope import limit_to_paths
from driftwarden.resources.scalars import parse_scalar
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.tags import is_aws_managed_tag
from driftwarden.secrets import MASK, ResolvedBaseline, mask_value
from driftwarden.secrets.mask import get_nested_value
from driftwarden.secrets.placeholders import Placeholder, find_new_placeholder
from driftwarden.secrets.resolve_baseline import unwrap_secrets


@dataclass(slots=True, kw_only=True)
class DesiredProperties:
    """All properties of a resource as they should be after a revert.

    Attributes:
        values: The properties, including resolved secrets.
        drifted: Names of the top-level properties to write.
        preserved: Tag keys written by AWS services.
        left_alone: Live-only values that are kept because there is no observed baseline.
        kept: Paths that keep their live value because the baseline value is masked or unresolved.
        unrecoverable: Masked or unresolved paths that have no live value either.
        refused: Reason, by top-level name, for each property whose write would lose or corrupt a secret.
    """

    values: dict[str, Any] = field(default_factory=dict, repr=False)
    drifted: frozenset[str] = frozenset()
    preserved: list[str] = field(default_factory=list)
    left_alone: list[str] = field(default_factory=list)
    kept: list[Path] = field(default_factory=list)
    unrecoverable: list[Path] = field(default_factory=list)
    refused: dict[str, str] = field(default_factory=dict)


def replace_masks_with_unknown(value: Any) -> Any:
    """Return a copy of a baseline value with each `***` replaced by UNKNOWN."""
    return map_leaves(value, lambda leaf: UNKNOWN if leaf == MASK else leaf)


def build_desired(
    record: ResourceState,
    baseline: ResolvedBaseline,
    live: Properties,
    context: ComparisonContext,
    paths: Collection[Path],
    ignored: frozenset[Path] = frozenset(),
    *,
    strict: bool = False,
) -> DesiredProperties:
    """Build the desired properties. Only `paths` are reverted; `ignored` paths keep their live value.

    With `strict`, live-only list elements are dropped even if there is no observed baseline.
    """
    record, expected = apply_controllers(record, baseline.values, live, context)
    baseline = replace(baseline, values=expected)
    merger = _BaselineMerger(record, baseline, context, ignored, strict=strict)
    desired = merger.desired
    desired.values = dict(live)
    alternates = merger.differ.root.rules.alternates
    keys = dict.fromkeys(str(path[0]) for path in paths)
    for key in keys:
        state = merger.load_baseline_value(key, baseline)
        live_value = live.get(key, live.get(alternates.get(key, ""), ABSENT))
        parsed_live = try_parse_json(live_value) if isinstance(state, Mapping | list) else live_value
        merged = merger.merge(merger.differ.root.get_child(key), state, parsed_live, (key,))
        selected = [path for path in paths if path[0] == key]
        limited = limit_to_paths(record.resource_type, {key: parsed_live}, {key: merged}, selected)
        merged = limited.get(key, ABSENT)
        value = (
            live_value
            if merged is parsed_live
            else _serialize_like_baseline(record.baseline.get(key, ABSENT), merged)
        )
        reason = baseline.unwritable.get(key) or _find_refusal_reason(
            key, value, live_value, desired.unrecoverable
        )
        if reason:
            desired.refused[key] = reason
        elif value is ABSENT:
            desired.values.pop(key, None)
        else:
            desired.values[key] = value
    for shared in list_shared_properties(merger.differ, paths):
        desired.values = dict(shared.preserve(desired.values, live))
    desired.drifted = frozenset(
        key for key in keys if desired.values.get(key, ABSENT) != live.get(key, ABSENT)
    )
    return desired


def add_expected_values(
    desired: DesiredProperties,
    record: ResourceState,
    baseline: ResolvedBaseline,
    context: ComparisonContext,
    differences: Collection[Difference],
    ignored: frozenset[Path],
) -> None:
    """Also undo `differences`, whose expected values are not in the baseline. Updates `desired` in place."""
    values = desired.values
    for item in differences:
        values = replace_element(record.resource_type, values, item.path, item.expected)
    record, baseline = replace(record, observed=values), replace(baseline, values=values)
    added = build_desired(record, baseline, desired.values, context, [d.path for d in differences], ignored)
    desired.values = added.values
    desired.drifted |= added.drifted
    desired.refused |= added.refused


def _serialize_like_baseline(raw: Any, value: Any) -> Any:
    """Serialize a document to JSON if the baseline stores it as a string."""
    if not isinstance(raw, str) or not isinstance(value, Mapping | list):
        return value
    return SecretText(json.dumps(unwrap_secrets(value), ensure_ascii=False, separators=(",", ":")))


def _find_refusal_reason(key: str, value: Any, live: Any, unrecoverable: Iterable[Path]) -> str:
    """Return why a desired value must not be written, or ""."""
    missing = [format_path(path) for path in unrecoverable if path[0] == key]
    if missing:
        return (
            f"{', '.join(missing)} is recorded only as a mask or an unresolvable reference, and has no live "
            f"value to keep; {DEPLOY_CHANGE} (if the value comes from a custom resource, force that "
            "resource to update too)"
        )
    placeholder = find_new_placeholder(unwrap_secrets(value), live)
    return format_placeholder_refusal(key, placeholder) if placeholder else ""


def format_placeholder_refusal(key: str, placeholder: Placeholder) -> str:
    """Explain why a property that contains a placeholder is not written, without quoting its value."""
    path = format_path(placeholder.path)
    location = f"{key} (at {path})" if path else key
    return (
        f"{location} would be written with {placeholder.kind} in it instead of the value; {RESTORE_BY_HAND}"
    )


class _BaselineMerger:
    """Merges a baseline into live properties. `path` arguments are paths in the baseline."""

    def __init__(
        self,
        record: ResourceState,
        baseline: ResolvedBaseline,
        context: ComparisonContext,
        ignored: frozenset[Path],
        *,
        strict: bool,
    ) -> None:
        self.desired = DesiredProperties()
        self.differ = ResourceDiffer.from_record(record, replace_masks_with_unknown(baseline.values), context)
        self._record = record
        self._baseline = baseline
        self._ignored = ignored
        self._observed = record.observed is not None
        self._strict = strict

    def load_baseline_value(self, key: str, baseline: ResolvedBaseline) -> Any:
        """Return a property's baseline value, falling back to the template if it was not captured."""
        captured = key in baseline.values
        # Tags have no defaults, so the template describes them as completely as a capture does.
        is_complete = captured or self.differ.root.get_child(key).is_resource_tags
        self._observed = self._record.observed is not None and is_complete
        if captured or key not in self._record.properties:
            return baseline.values.get(key, ABSENT)
        return mark_unknown_values(self._record.properties[key])

    def merge(
        self, prop: PropertyContext, state: Any, aws: Any, path: Path, *, keep_extra: bool = True
    ) -> Any:
        """Return the desired value. `keep_extra` keeps live-only keys if there is no observed baseline."""
        if prop.path in self._ignored:
            return aws
        if state is UNKNOWN or (isinstance(state, str) and state == MASK):
            # Readers return "" for an unset top-level property.
            is_unset = state is not UNKNOWN and aws == "" and len(path) == 1
            return self._keep_live_value(ABSENT if is_unset else aws, path)
        if aws is not ABSENT and self.differ.is_equivalent(prop, replace_masks_with_unknown(state), aws):
            return aws
        if isinstance(state, Mapping):
            return self._merge_map(prop, state, aws, path, keep_extra=keep_extra)
        if isinstance(state, list):
            merged = self._merge_list(prop, state, aws, path)
            # A list that differs only in the order of preserved elements needs no write. A list that is
            # missing in AWS is always written, even if it is empty.
            ordered = aws is not ABSENT and self.differ.is_equivalent(
                prop, replace_masks_with_unknown(merged), aws
            )
            return aws if ordered else merged
        return _coerce_to_schema_type(prop, state) if isinstance(state, str) else state

    def _keep_live_value(self, aws: Any, path: Path) -> Any:
        (self.desired.unrecoverable if aws is ABSENT else self.desired.kept).append(path)
        return aws

    def _merge_map(
        self, prop: PropertyContext, state: Mapping[str, Any], aws: Any, path: Path, *, keep_extra: bool
    ) -> dict[str, Any]:
        live = aws if isinstance(aws, Mapping) and not selects_other_variant(state, aws) else {}
        merged: dict[str, Any] = {}
        for key, value in state.items():
            name = self._select_key(prop, key, live)
            live_value = live.get(name, ABSENT)
            item = self.merge(prop.get_child(name), value, live_value, (*path, key), keep_extra=keep_extra)
            if item is not ABSENT:
                merged[name] = item
        tags = _may_have_service_tags(prop)
        for name, value in live.items():
            if name in merged or name in state:
                continue
            if tags and is_aws_managed_tag(name, self._record):
                self.desired.preserved.append(name)
            elif self._keeps_extra_keys(prop, state, keep_extra=keep_extra):
                self.desired.left_alone.append(
                    format_path(self._baseline.redactor.redact_path((*prop.path, name)))
                )
            elif not self.differ.is_equivalent(prop.get_child(name), ABSENT, value):
                declared = self._merge_from_template(prop.get_child(name), value, (*path, name))
                if declared is not ABSENT:
                    merged[name] = declared
                continue
            merged[name] = value
        return merged

    def _select_key(self, prop: PropertyContext, key: str, live: Mapping[str, Any]) -> str:
        """Return a baseline key as the reader spells it. A captured key need not have the schema's casing."""
        name = prop.get_schema_name(key)
        return key if key in live or (self._observed and name not in live) else name

    def _merge_from_template(self, prop: PropertyContext, aws: Any, path: Path) -> Any:
        """Use the template's value for a field that was not captured. Return ABSENT if there is none."""
        declared = self.differ.template.get_value(prop) if self._observed else ABSENT
        if declared is ABSENT:
            return ABSENT
        outer_differ, self.differ, self._observed = self.differ, self.differ.template_differ, False
        merged = self.merge(prop, mark_unknown_values(declared), aws, path)
        self.differ, self._observed = outer_differ, True
        return merged

    def _keeps_extra_keys(self, prop: PropertyContext, state: Any, *, keep_extra: bool) -> bool:
        """Return whether to keep live-only keys. Without an observed baseline, they may be AWS defaults."""
        return keep_extra and not self._observed and not prop.literal and not is_policy(state)

    def _merge_list(self, prop: PropertyContext, state: list[Any], aws: Any, path: Path) -> list[Any]:
        live = aws if isinstance(aws, list) else []
        merged = []
        outer_differ = self.differ
        for index, value in enumerate(state):
            self.differ = outer_differ.narrow_to_element(prop, index, replace_masks_with_unknown(value))
            live_element = self._find_live_element(prop, value, index, state, live)
            item = self.merge(prop.element, value, live_element, (*path, index), keep_extra=False)
            if item is not ABSENT:
                merged.append(item)
        self.differ = outer_differ
        return [*merged, *self._find_preserved_elements(prop, state, live)]

    def _find_live_element(
        self, prop: PropertyContext, value: Any, index: int, state: list[Any], live: list[Any]
    ) -> Any:
        """Return the live element that corresponds to a baseline element, or ABSENT."""
        rule = prop.declared_kind
        members = rule.key_fields if isinstance(rule, KeyedList) else ()
        for name in (*members, *KEY_FIELDS):
            if isinstance(value, Mapping) and isinstance(value.get(name), str):
                return next(
                    (e for e in live if isinstance(e, Mapping) and e.get(name) == value[name]), ABSENT
                )

        def matches(declared: Any, element: Any) -> bool:
            return self.differ.is_equivalent(prop.element, replace_masks_with_unknown(declared), element)

        candidates = [element for element in live if matches(value, element)]
        aligned = live[index] if len(state) == len(live) else ABSENT
        if not (candidates and _has_hidden_part(value)):
            return candidates[0] if candidates else aligned
        # An unknown part matches anything, so it must not take the live element of another entry.
        _, unclaimed = find_unmatched(
            [item for item in state if not _has_hidden_part(item)], candidates, matches
        )
        if len(unclaimed) == state.count(value):
            return unclaimed[state[:index].count(value)]
        return aligned if aligned in unclaimed else ABSENT

    def _find_preserved_elements(self, prop: PropertyContext, state: list[Any], live: list[Any]) -> list[Any]:
        """Return the extra live elements added by siblings, by AWS services, or by an unknown author."""
        rest = self.differ.remove_sibling_values(prop, state, live)
        kept = [item for item in live if not any(item is other for other in rest)]
        key_field = _find_key_field(state, live)
        if key_field is None:
            return kept
        known = {item.get(key_field) for item in state}
        tags, keep_extra = _may_have_service_tags(prop), not (self._observed or self._strict)
        for item in rest:
            key = item[key_field]
            if key in known:
                continue
            if tags and is_aws_managed_tag(key, self._record):
                self.desired.preserved.append(key)
                kept.append(item)
            elif keep_extra:
                self.desired.left_alone.append(self._format_element_path(prop, item, key_field))
                kept.append(item)
        return kept

    def _format_element_path(self, prop: PropertyContext, element: Any, key_field: str) -> str:
        masked = mask_value(prop.path, [element], self._baseline, self._record)
        key = get_nested_value(masked, (0, key_field))
        return format_path((*prop.path, key if isinstance(key, str) else MASK))


def _has_hidden_part(value: Any) -> bool:
    return any(node is UNKNOWN or node == MASK for node in iter_nodes(value))


def _coerce_to_schema_type(prop: PropertyContext, text: str) -> Any:
    """Convert to the schema's number or boolean type. Dynamic references always resolve to strings."""
    kinds = set(prop.shape.json_types)
    return text if prop.free or kinds & {"string", "object", "array"} else parse_scalar(text, kinds)


def _may_have_service_tags(prop: PropertyContext) -> bool:
    """Match top-level tags, among which those of AWS services are preserved. Nested tags revert in full."""
    return len(prop.path) == 1 and prop.is_resource_tags


def _find_key_field(state: list[Any], live: list[Any]) -> str | None:
    """Return the key field of a key-value list, or None for other lists."""
    for key, value in TAG_FIELD_NAMES:
        if live and all(isinstance(item, Mapping) and key in item for item in (*state, *live)):
            return key if all(value in item for item in live) else None
    return None
