"""Compute the reverted value of a top-level property."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from typing import Any

from driftwarden.compare import ComparisonContext
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.template import mark_unknown_values
from driftwarden.core.model import ABSENT, Path, ResourceState, SecretText
from driftwarden.remediation.write.element_matching import replace_masks_with_unknown
from driftwarden.remediation.write.scope import limit_to_paths
from driftwarden.remediation.write.value_merge import MergeNotes, ValueMerger
from driftwarden.secrets import ResolvedBaseline
from driftwarden.secrets.resolve_baseline import unwrap_secrets


class BaselineMerger:
    """Merges a baseline into the live properties of one resource. `notes` collects what is not reverted."""

    def __init__(
        self,
        record: ResourceState,
        baseline: ResolvedBaseline,
        context: ComparisonContext,
        ignored: frozenset[Path],
        *,
        drop_extra_pairs: bool,
    ) -> None:
        self.notes = MergeNotes()
        self.differ = ResourceDiffer.from_record(record, replace_masks_with_unknown(baseline.values), context)
        self._record = record
        self._baseline = baseline
        self._ignored = ignored
        self._drop_extra_pairs = drop_extra_pairs

    def merge_property(self, key: str, live_value: Any, paths: Collection[Path]) -> Any:
        """Return the live value of a top-level property, with the values at `paths` reverted."""
        # Tags have no defaults, so the template describes them as completely as a capture does.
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
        """Return a property's baseline value, falling back to the template if it was not captured."""
        if key in self._baseline.values or key not in self._record.properties:
            return self._baseline.values.get(key, ABSENT)
        return mark_unknown_values(self._record.properties[key])


def _serialize_like_baseline(raw: Any, value: Any) -> Any:
    """Serialize a document to JSON if the baseline stores it as a string."""
    if not isinstance(raw, str) or not isinstance(value, Mapping | list):
        return value
    return SecretText(json.dumps(unwrap_secrets(value), ensure_ascii=False, separators=(",", ":")))
