"""Make sure that a revert changes what was approved, and nothing else.

An API often replaces a whole property, although only a part of it was approved. Suppose that `Tags.team` and
`Tags.env` have drifted, and Alice approves only `Tags.team`. `limit_to_paths` keeps the live `env` in the
request. Before the write, `find_plan_mismatch` checks that only `team` would change. After the write,
`find_side_effects` reports anything else that did change.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind, counts_as_drift
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import is_within, overlaps
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import (
    EntryIndex,
    get_element,
    get_property,
    has_elements,
    has_pairs,
    iter_differing_elements,
    replace_elements,
)
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.scan.resource.result import EvaluatedResource
from driftwarden.scan.settings import ScanSettings
from driftwarden.secrets.resolve.baseline import unwrap_secrets


def is_removal(difference: Difference, record: ResourceState) -> bool:
    """Return whether reverting a difference counts as a removal, which must be approved separately.

    That applies to values that the template does not declare, and to added child resources. It also applies
    to extra tags and attributes if cdkd recorded no values after the last stack update (`record.cdkd_capture`
    is None), because they may have been there before that update.
    """
    if difference.kind in (Kind.UNDECLARED, Kind.ADDITION):
        return difference.live is not ABSENT
    return (
        record.cdkd_capture is None
        and difference.expected is ABSENT
        and has_pairs(get_property(record.resource_type, difference.path[:-1]))
    )


def is_requested(finding: Finding, settings: ScanSettings) -> bool:
    """Return whether an accept or revert with these settings applies to a finding.

    It does if the finding counts as drift, whatever its severity. Any other unsuppressed finding is included
    if the user selected paths of its resource.
    """
    is_selected = bool(settings.only.paths.get(finding.logical_id)) and not finding.suppression
    return is_selected or counts_as_drift(finding, replace(settings.policy, fail_on=None))


def limit_to_paths(
    resource_type: str, live: Properties, desired: Properties, paths: Collection[PropertyPath]
) -> Properties:
    """Return the live properties, with only the values and elements at `paths` taken from `desired`."""
    # A path that names an element, such as one tag, is replaced within its collection. Any other is copied
    # from `desired`.
    index = EntryIndex(resource_type)
    elements = {
        path: get_element(resource_type, desired, path, index)
        for path in paths
        if has_elements(get_property(resource_type, path[:-1]))
    }
    limited: Properties = _limit_value(live, desired, (), [path for path in paths if path not in elements])
    return replace_elements(resource_type, limited, elements, desired)


def _limit_value(live: Any, desired: Any, path: PropertyPath, selected: Collection[PropertyPath]) -> Any:
    """Return `desired` at and below the selected paths, and `live` everywhere else."""
    if desired is live or is_within(path, selected):
        return desired
    if not (overlaps(path, selected) and isinstance(live, Mapping) and isinstance(desired, Mapping)):
        return live
    members = {
        key: _limit_value(live.get(key, ABSENT), desired.get(key, ABSENT), (*path, key), selected)
        for key in {**desired, **live}
    }
    return {key: value for key, value in members.items() if value is not ABSENT}


def list_written_paths(record: ResourceState, live: Properties, desired: Properties) -> list[PropertyPath]:
    """Return the paths of the values and list elements in which `desired` differs from `live`.

    The comparison is literal. The rules by which a scan tolerates a difference are not applied, so that they
    cannot conceal a write.
    """
    alternates = get_type_rules(record.resource_type).alternate_names
    paths: list[PropertyPath] = []
    for key in {**live, **desired}:
        before = live.get(key, live.get(alternates.get(key, ""), ABSENT))
        after = unwrap_secrets(desired.get(key, ABSENT))
        if isinstance(before, Mapping):
            after = try_parse_json(after)
        paths.extend(iter_differing_elements(record.resource_type, before, after, (key,)))
    return paths


def is_written(difference: Difference, written: Collection[PropertyPath]) -> bool:
    """Return whether an update that changes the `written` paths touches every path of a difference."""
    return all(overlaps(path, written) for path in difference.property_paths)


def find_plan_mismatch(
    scanned: EvaluatedResource, desired: Properties, approved: Collection[PropertyPath]
) -> str:
    """Return "" if writing `desired` would change exactly the `approved` paths, or else a refusal.

    The update must neither change another path nor miss an approved one. `approved` has redacted paths.
    """
    record = scanned.record
    live = scanned.compared.live or {}

    def describe(path: PropertyPath) -> str:
        value = get_element(record.resource_type, live, path)
        if value is ABSENT:
            value = get_element(record.resource_type, desired, path)
        return format_path(scanned.compared.mask_path(Difference(path=path, live=value)))

    selected = [item for item in scanned.differences if item.printed_path in approved]
    paths = [path for item in selected for path in item.property_paths]
    written = list_written_paths(record, live, desired)
    if extra := [describe(path) for path in written if not is_within(path, paths)]:
        return format_unplanned(extra)

    changed = {item.printed_path for item in scanned.differences if is_written(item, written)}
    if missing := sorted(format_path(path) for path in approved if path not in changed):
        return f"the update would not change {', '.join(missing)}, which the selected plan entries show"
    return ""


def format_unplanned(paths: Collection[str]) -> str:
    """Return the reason not to send an update that changes these redacted paths."""
    return f"the update would also change {', '.join(paths)}, which the selected plan entries do not show"


def find_side_effects(
    record: ResourceState,
    context: ComparisonContext,
    before: Properties,
    after: Properties,
    written: Collection[PropertyPath],
) -> list[Difference]:
    """Return what changed between the reads `before` and `after` a write, apart from the `written` paths.

    The differences are not redacted. They are found as in a scan, so timestamps, revision ids and reordered
    sets do not count. Nor does an empty text or list in place of a missing value, which a read can return as
    soon as the write makes a field applicable again.
    """
    alternates = get_type_rules(record.resource_type).alternate_names
    expected = list(written)
    for name, *rest in written:
        # AWS can return a written property under its alternate name.
        expected.append((alternates.get(str(name), name), *rest))

    differ = ResourceDiffer.from_record(replace(record, cdkd_capture=before), before, context)
    changes: list[Difference] = []
    for key in {**before, **after}:
        old = before.get(key, ABSENT)
        new = after.get(key, ABSENT)
        if not (old is ABSENT and new in ("", [])):
            changes += differ.diff_property(key, old, new)
    return [change for change in changes if not overlaps(change.path, expected)]
