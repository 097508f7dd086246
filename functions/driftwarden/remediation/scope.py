"""Keep a revert within its plan: limit the desired values, check them, and detect side effects."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any

from driftwarden.compare import ComparisonContext
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.rules import get_type_rules
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Change, Path, Properties, ResourceState
from driftwarden.core.property_paths import is_within, iter_differing_paths, overlaps
from driftwarden.secrets import ResolvedBaseline, mask_changes
from driftwarden.secrets.resolve_baseline import unwrap_secrets


def mask_path(path: Path, record: ResourceState, baseline: ResolvedBaseline) -> Path:
    """Return a path as plans and findings show it. A map key can contain a secret."""
    (masked,) = mask_changes([Change(path=path)], baseline, record)
    return baseline.redactor.redact_path(masked.path)


def limit_to_paths(live: Any, desired: Any, path: Path, selected: Collection[Path]) -> Any:
    """Return the `live` value at `path`, with only the `selected` paths taken from `desired`."""
    if desired is live or is_within(path, selected):
        return desired
    if not (overlaps(path, selected) and isinstance(live, Mapping) and isinstance(desired, Mapping)):
        return live
    members = {
        key: limit_to_paths(live.get(key, ABSENT), desired.get(key, ABSENT), (*path, key), selected)
        for key in {**desired, **live}
    }
    return {key: value for key, value in members.items() if value is not ABSENT}


def list_written_paths(record: ResourceState, live: Properties, desired: Properties) -> list[Path]:
    """Return the paths at which `desired` differs from `live`. A list counts as one value.

    No comparison rule is applied, so a rule that hides a difference cannot also hide a write.
    """
    alternates = get_type_rules(record.resource_type).alternates
    paths: list[Path] = []
    for key in {**live, **desired}:
        before = live.get(key, live.get(alternates.get(key, ""), ABSENT))
        after = unwrap_secrets(desired.get(key, ABSENT))
        paths.extend(
            iter_differing_paths(
                before, try_parse_json(after) if isinstance(before, Mapping) else after, (key,)
            )
        )
    return paths


def find_plan_mismatch(
    record: ResourceState,
    baseline: ResolvedBaseline,
    live: Properties,
    desired: Properties,
    approved: Collection[Path],
) -> str:
    """Return why writing `desired` would not change exactly the `approved` (masked) paths, or ""."""
    written = [mask_path(path, record, baseline) for path in list_written_paths(record, live, desired)]
    if extra := [format_path(path) for path in written if not is_within(path, approved)]:
        return f"the update would also change {', '.join(extra)}, which the selected plan entries do not show"
    if missing := sorted(format_path(path) for path in approved if not overlaps(path, written)):
        return f"the update would not change {', '.join(missing)}, which the selected plan entries show"
    return ""


def find_side_effects(
    record: ResourceState,
    context: ComparisonContext,
    before: Properties,
    after: Properties,
    written: Collection[Path],
) -> list[Change]:
    """Return the unmasked differences between two reads, outside the `written` paths.

    Comparison rules apply, so timestamps, revision ids and reordered sets are not side effects.
    """
    alternates = get_type_rules(record.resource_type).alternates
    expected = [*written, *((alternates.get(str(path[0]), path[0]), *path[1:]) for path in written)]
    differ = ResourceDiffer.from_record(replace(record, observed=before), before, context)
    return [
        change
        for key in {**before, **after}
        for change in differ.diff_property(key, before.get(key, ABSENT), after.get(key, ABSENT))
        if not overlaps(change.path, expected)
    ]
