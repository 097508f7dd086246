"""Merge an expected value into a live value, so that a revert changes as little as possible.

Writing the expected value as it is could destroy data. For example, the expected tags are `team=a`, and AWS
has `team=b` and a tag that an AWS service wrote. The merged value has `team=a` and keeps the service's tag.
Where the expected value is only a mask, the live value stays.

What happens to a key that only AWS has depends on where the expected values come from. cdkd's "capture" has
everything that AWS returned after the last stack update, so an extra key is drift and is removed. A template
omits AWS's defaults, so an extra key may be a default and is usually kept.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from driftwarden.compare.declared.template import mark_unknown_values
from driftwarden.compare.differ.objects import selects_other_variant
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, UNKNOWN, PropertyPath, ResourceState
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.canonical.tags import TAG_FIELD_NAMES
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.remediation.write.element_matching import LiveElementFinder, replace_masks_with_unknown
from driftwarden.resources.scalars import parse_scalar
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.tags import is_aws_managed_tag
from driftwarden.secrets.by_path.mask import get_nested_value
from driftwarden.secrets.output.findings import mask_value
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.text.references import MASK


@dataclass(frozen=True, slots=True)
class MergeNotes:
    """The values that a merge did not revert, by reason, so that the plan can mention them.

    Attributes:
        service_tags: Keys of the tags that AWS services wrote.
        possible_defaults: Redacted paths of the live values that the template omits. They are kept because
            they may be AWS defaults.
        unknown_paths: Paths that keep their live value, because the expected value is masked or unresolved.
        unrecoverable: Paths with neither a known expected value nor a live value.
    """

    service_tags: list[str] = field(default_factory=list)
    possible_defaults: list[str] = field(default_factory=list)
    unknown_paths: list[PropertyPath] = field(default_factory=list)
    unrecoverable: list[PropertyPath] = field(default_factory=list)


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class ValueMerger:
    """Merges an expected value into a live value recursively, and records in `notes` what it leaves alone.

    The `path` argument of its methods locates a value in the baseline (the expected values).

    Attributes:
        ignored: The paths that keep their live value.
        has_capture: Whether the expected value is what AWS returned after the last stack update, as cdkd
            recorded it. Such a value is complete, so extra live keys are removed.
        drop_extra_pairs: Whether a key-value list loses its extra elements even if `has_capture` is false.
        is_in_list: Whether the value is, or is inside, a list element.
    """

    record: ResourceState
    baseline: ResolvedBaseline
    differ: ResourceDiffer
    notes: MergeNotes
    ignored: frozenset[PropertyPath]
    has_capture: bool
    drop_extra_pairs: bool
    is_in_list: bool = False

    def merge(self, prop: PropertyContext, expected: Any, actual: Any, path: PropertyPath) -> Any:
        """Return the value to write.

        The live value, `actual`, stays if the path is ignored, the expected value is unknown, or both are
        equivalent. Otherwise maps and lists are merged part by part, and a scalar gets the expected value.
        """
        if prop.path in self.ignored:
            return actual
        if expected is UNKNOWN or (isinstance(expected, str) and expected == MASK):
            if actual is ABSENT and prop.is_credential:
                return ABSENT  # AWS never returns it. The writer knows whether an update can do without it.
            # Readers return "" for an unset top-level property, so that is no value to put in place of a
            # mask.
            if expected is not UNKNOWN and actual == "" and len(path) == 1:
                return self._keep_live_value(ABSENT, path)
            return self._keep_live_value(actual, path)
        if self._is_equivalent(prop, expected, actual):
            return actual
        if isinstance(expected, Mapping):
            return self._merge_map(prop, expected, actual, path)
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

    def _keep_live_value(self, actual: Any, path: PropertyPath) -> Any:
        """Return the live value, and record in `notes` that the expected value at `path` is unknown."""
        if actual is ABSENT:
            self.notes.unrecoverable.append(path)
        else:
            self.notes.unknown_paths.append(path)
        return actual

    def _merge_map(
        self, prop: PropertyContext, expected: Mapping[str, Any], actual: Any, path: PropertyPath
    ) -> dict[str, Any]:
        live: Mapping[str, Any] = {}
        if isinstance(actual, Mapping) and not selects_other_variant(expected, actual):
            live = actual

        merged: dict[str, Any] = {}
        for key, value in expected.items():
            name = self._select_key(prop, key, live)
            live_value = live.get(name, ABSENT)
            item = self.merge(prop.get_child(name), value, live_value, (*path, key))
            if item is not ABSENT:
                merged[name] = item

        for name, value in live.items():
            if name not in merged and name not in expected:
                item = self._merge_extra_key(prop, expected, name, value, path)
                if item is not ABSENT:
                    merged[name] = item
        return merged

    def _merge_extra_key(
        self, prop: PropertyContext, expected: Mapping[str, Any], name: str, value: Any, path: PropertyPath
    ) -> Any:
        """Return the value for a key that only the live map has, or ABSENT to remove it."""
        if _may_have_service_tags(prop) and is_aws_managed_tag(name, self.record):
            self.notes.service_tags.append(name)
            return value
        if self._keeps_extra_keys(prop, expected):
            printed_path = self.baseline.redactor.redact_path((*prop.path, name))
            self.notes.possible_defaults.append(format_path(printed_path))
            return value
        if self.differ.is_equivalent(prop.get_child(name), ABSENT, value):
            return value  # It is no drift, for example because it is the default.
        return self._merge_from_template(prop.get_child(name), value, (*path, name))

    def _select_key(self, prop: PropertyContext, key: str, live: Mapping[str, Any]) -> str:
        """Return the spelling of an expected key to write: as given, or with the casing of the type's schema.

        cdkd may have recorded the key with another casing than the schema's. The given key is kept if the
        live map has it, or if cdkd recorded it and the live map does not have the schema's spelling either.
        """
        name = prop.get_schema_name(key)
        if key in live or (self.has_capture and name not in live):
            return key
        return name

    def _merge_from_template(self, prop: PropertyContext, actual: Any, path: PropertyPath) -> Any:
        """Return the value to write for a field that the template declares, but that cdkd did not read back.

        The template's value is merged into the live value, `actual`. Returns ABSENT if the template has no
        such value, or if the expected values already come from the template.
        """
        if not self.has_capture:
            return ABSENT
        declared = self.differ.template.get_value(prop)
        if declared is ABSENT:
            return ABSENT

        merger = replace(self, differ=self.differ.template_differ, has_capture=False, is_in_list=False)
        return merger.merge(prop, mark_unknown_values(declared), actual, path)

    def _keeps_extra_keys(self, prop: PropertyContext, expected: Any) -> bool:
        """Return whether to keep the keys that only AWS has, because they may be defaults.

        That is possible only if the expected value comes from a template. AWS adds no defaults to a policy,
        or to a document that it stores verbatim (`prop.has_exact_types`). List elements never keep extra
        keys.
        """
        if self.has_capture or self.is_in_list:
            return False
        return not prop.has_exact_types and not is_policy(expected)

    def _merge_list(
        self, prop: PropertyContext, expected: list[Any], actual: Any, path: PropertyPath
    ) -> list[Any]:
        live = list_or_empty(actual)
        finder = LiveElementFinder(self.differ, prop, expected, live)
        merged = []
        for index, value in enumerate(expected):
            differ = self.differ.narrow_to_element(prop, index, replace_masks_with_unknown(value))
            live_element = finder.find(differ, index)
            merger = replace(self, differ=differ, is_in_list=True)
            item = merger.merge(prop.element, value, live_element, (*path, index))
            if item is not ABSENT:
                merged.append(item)
        return [*merged, *self._find_preserved_elements(prop, expected, live)]

    def _find_preserved_elements(
        self, prop: PropertyContext, expected: list[Any], live: list[Any]
    ) -> list[Any]:
        """Return the live list elements to keep although they are not expected.

        These are elements that other resources declare, tags that AWS services wrote, and key-value pairs
        that may be AWS defaults.
        """
        own_elements = self.differ.remove_sibling_values(prop, expected, live)
        own_ids = set(map(id, own_elements))
        kept = [item for item in live if id(item) not in own_ids]
        key_field = _find_key_field(expected, live)
        if key_field is None:
            return kept

        known = {item.get(key_field) for item in expected}
        may_have_service_tags = _may_have_service_tags(prop)
        keep_extra = not (self.has_capture or self.drop_extra_pairs)
        for item in own_elements:
            key = item[key_field]
            if key in known:
                continue
            if may_have_service_tags and is_aws_managed_tag(key, self.record):
                self.notes.service_tags.append(key)
                kept.append(item)
            elif keep_extra:
                self.notes.possible_defaults.append(self._format_element_path(prop, item, key_field))
                kept.append(item)
        return kept

    def _format_element_path(self, prop: PropertyContext, element: Any, key_field: str) -> str:
        masked = mask_value(prop.path, [element], self.baseline, self.record)
        key = get_nested_value(masked, (0, key_field))
        if not isinstance(key, str):
            key = MASK
        return format_path((*prop.path, key))


def _coerce_to_schema_type(prop: PropertyContext, text: str) -> Any:
    """Convert to the schema's number or boolean type. Dynamic references always resolve to strings."""
    kinds = set(prop.shape.json_types)
    # Text stays text in a free-form map or document, and where the schema allows text or a structure.
    if prop.is_free_form or kinds & {"string", "object", "array"}:
        return text
    return parse_scalar(text, kinds)


def _may_have_service_tags(prop: PropertyContext) -> bool:
    """Return whether a property is the resource's own tags, where tags of AWS services must be kept.

    Nested tag lists do not count, so they are reverted in full.
    """
    return len(prop.path) == 1 and prop.is_resource_tags


def _find_key_field(expected: list[Any], live: list[Any]) -> str | None:
    """Return the key field, such as `Key`, if the lists hold key-value pairs like tags, or else None."""
    for key, value in TAG_FIELD_NAMES:
        if live and all(isinstance(item, Mapping) and key in item for item in (*expected, *live)):
            if all(value in item for item in live):
                return key
            return None
    return None
