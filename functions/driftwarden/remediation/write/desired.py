"""Compute all properties that a resource should have after a revert.

Many update APIs replace a whole property or resource, so a request must also have the values that are not
reverted. The result therefore starts from the live properties, and takes only the selected paths from the
baseline (the expected values). For example, AWS has `{A: 9, B: 9}` and the baseline `{A: 1, B: 2}`. A revert
of the path `A` gives `{A: 1, B: 9}`.

A value that is equivalent to the expected value keeps its live spelling. Nothing is read from AWS.
"""

import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from driftwarden.compare.declared.template import mark_unknown_values
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.controllers import apply_controllers
from driftwarden.compare.owners.preserve import preserve_foreign_values
from driftwarden.compare.owners.shared_property import list_shared_properties
from driftwarden.core.advice import DEPLOY_CHANGE, RESTORE_BY_HAND
from driftwarden.core.difference import Difference
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState, SecretText
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import replace_element
from driftwarden.remediation.write.element_matching import replace_masks_with_unknown
from driftwarden.remediation.write.scope import limit_to_paths
from driftwarden.remediation.write.value_merge import MergeNotes, ValueMerger
from driftwarden.secrets.by_path.placeholders import Placeholder, find_new_placeholder
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.baseline import unwrap_secrets


@dataclass(slots=True, kw_only=True)
class DesiredProperties:
    """All properties of a resource as they should be after a revert.

    Attributes:
        values: The properties, including resolved secrets.
        drifted: Names of the top-level properties to write.
        service_tags: Keys of the tags that AWS services wrote, which are kept.
        possible_defaults: Paths of the live-only values that stay, because they may be AWS defaults.
        unknown_paths: Paths that keep their live value because the expected value is masked or unresolved.
        unrecoverable: Paths whose expected value is masked or unresolved, and that have no live value.
        refused: Reason, by top-level name, for each property whose write would lose or corrupt a secret.
    """

    values: dict[str, Any] = field(default_factory=dict, repr=False)
    drifted: frozenset[str] = frozenset()
    service_tags: list[str] = field(default_factory=list)
    possible_defaults: list[str] = field(default_factory=list)
    unknown_paths: list[PropertyPath] = field(default_factory=list)
    unrecoverable: list[PropertyPath] = field(default_factory=list)
    refused: dict[str, str] = field(default_factory=dict)


def build_desired(
    record: ResourceState,
    baseline: ResolvedBaseline,
    live: Properties,
    context: ComparisonContext,
    paths: Collection[PropertyPath],
    ignored: frozenset[PropertyPath] = frozenset(),
    *,
    drop_extra_pairs: bool = False,
) -> DesiredProperties:
    """Return the live properties with the expected values merged in at `paths`.

    Args:
        record: The resource's state.
        baseline: Its expected values, with secrets resolved.
        live: The properties that AWS returns now.
        context: The other resources of the stack, and other stacks. Values that they declare are kept.
        paths: The paths to revert.
        ignored: Paths that keep their live value, even if they are inside one of `paths`.
        drop_extra_pairs: Whether to remove the elements of a key-value list that only AWS has, even if the
            baseline is a template. By default they stay in that case, because they may be AWS defaults.
    """
    record, expected = apply_controllers(record, baseline.values, live, context)
    baseline = replace(baseline, values=expected)
    merger = _BaselineMerger(record, baseline, context, ignored, drop_extra_pairs=drop_extra_pairs)
    desired = DesiredProperties(values=dict(live))

    # AWS returns some properties under another name than the template uses.
    alternates = merger.differ.root.rules.alternate_names
    keys = dict.fromkeys(str(path[0]) for path in paths)
    for key in keys:
        live_value = live.get(key, live.get(alternates.get(key, ""), ABSENT))
        value = merger.merge_property(key, live_value, [path for path in paths if path[0] == key])
        reason = baseline.unwritable.get(key) or _find_refusal_reason(
            key, value, live_value, merger.notes.unrecoverable
        )
        if reason:
            desired.refused[key] = reason
        elif value is ABSENT:
            desired.values.pop(key, None)
        else:
            desired.values[key] = value

    for shared in list_shared_properties(merger.differ, paths):
        desired.values = dict(preserve_foreign_values(shared, desired.values, live))
    desired.drifted = frozenset(
        key for key in keys if desired.values.get(key, ABSENT) != live.get(key, ABSENT)
    )
    return replace(
        desired,
        service_tags=merger.notes.service_tags,
        possible_defaults=merger.notes.possible_defaults,
        unknown_paths=merger.notes.unknown_paths,
        unrecoverable=merger.notes.unrecoverable,
    )


def add_expected_values(
    desired: DesiredProperties,
    record: ResourceState,
    baseline: ResolvedBaseline,
    context: ComparisonContext,
    differences: Collection[Difference],
    ignored: frozenset[PropertyPath],
) -> None:
    """Also revert `differences` to their own `expected` values. Updates `desired` in place.

    `build_desired` can restore only what the baseline has. This function is for expected values from
    elsewhere, such as the snapshot of undeclared values.
    """
    # Make a baseline that has those values, and merge it like any other.
    values = desired.values
    for item in differences:
        values = replace_element(record.resource_type, values, item.path, item.expected)
    record = replace(record, cdkd_capture=values)
    baseline = replace(baseline, values=values)
    added = build_desired(record, baseline, desired.values, context, [d.path for d in differences], ignored)
    desired.values = added.values
    desired.drifted |= added.drifted
    desired.refused |= added.refused


def _find_refusal_reason(key: str, value: Any, live: Any, unrecoverable: Iterable[PropertyPath]) -> str:
    """Return why the property `key` must not be written, or "" if it may be.

    It is refused if a part of its value is known only as a mask (`***`) or an unresolved reference.
    """
    missing = [format_path(path) for path in unrecoverable if path[0] == key]
    if missing:
        return (
            f"the expected value of {', '.join(missing)} is recorded only as a mask or an unresolvable "
            f"reference, and there is no live value to keep. To restore the value, {DEPLOY_CHANGE} (if the "
            "value comes from a custom resource, force that resource to update too)"
        )
    placeholder = find_new_placeholder(unwrap_secrets(value), live)
    if not placeholder:
        return ""
    return format_placeholder_refusal(key, placeholder)


def format_placeholder_refusal(key: str, placeholder: Placeholder) -> str:
    """Return the refusal for a property that has a mask or an unresolved reference in place of a real value.

    The message names the property and the kind of placeholder, but does not quote the value.
    """
    location = key
    if path := format_path(placeholder.path):
        location += f" (at {path})"
    return (
        f"{location} would be written with {placeholder.kind} in it instead of the real value. To avoid "
        f"that, {RESTORE_BY_HAND}"
    )


class _BaselineMerger:
    """Merges a baseline into the live properties of one resource. `notes` collects what is not reverted."""

    def __init__(
        self,
        record: ResourceState,
        baseline: ResolvedBaseline,
        context: ComparisonContext,
        ignored: frozenset[PropertyPath],
        *,
        drop_extra_pairs: bool,
    ) -> None:
        self.notes = MergeNotes()
        self.differ = ResourceDiffer.from_record(record, replace_masks_with_unknown(baseline.values), context)
        self._record = record
        self._baseline = baseline
        self._ignored = ignored
        self._drop_extra_pairs = drop_extra_pairs

    def merge_property(self, key: str, live_value: Any, paths: Collection[PropertyPath]) -> Any:
        """Return the live value of a top-level property, with the values at `paths` reverted."""
        # Tags have no defaults, so the template lists them as completely as cdkd's recorded values do.
        prop = self.differ.root.get_child(key)
        is_described = key in self._baseline.values or prop.is_resource_tags
        merger = ValueMerger(
            record=self._record,
            baseline=self._baseline,
            differ=self.differ,
            notes=self.notes,
            ignored=self._ignored,
            has_capture=self._record.cdkd_capture is not None and is_described,
            drop_extra_pairs=self._drop_extra_pairs,
        )

        expected = self._get_baseline_value(key)
        parsed_live = live_value
        if isinstance(expected, Mapping | list):
            parsed_live = try_parse_json(live_value)

        merged = merger.merge(prop, expected, parsed_live, (key,))
        limited = limit_to_paths(self._record.resource_type, {key: parsed_live}, {key: merged}, paths)
        value = limited.get(key, ABSENT)
        if value is parsed_live:
            return live_value
        return _serialize_like_baseline(self._record.baseline.get(key, ABSENT), value)

    def _get_baseline_value(self, key: str) -> Any:
        """Return a property's expected value, or the template's value if cdkd did not record the property."""
        if key in self._baseline.values or key not in self._record.properties:
            return self._baseline.values.get(key, ABSENT)
        return mark_unknown_values(self._record.properties[key])


def _serialize_like_baseline(raw: Any, value: Any) -> Any:
    """Serialize a document to JSON if the baseline stores it as a string."""
    if not isinstance(raw, str) or not isinstance(value, Mapping | list):
        return value
    return SecretText(json.dumps(unwrap_secrets(value), ensure_ascii=False, separators=(",", ":")))
