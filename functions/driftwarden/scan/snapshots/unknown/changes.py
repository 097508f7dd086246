"""Detects changes to a resource's unknown values, by comparing hashes of what scans read at their paths.

A declared value is unknown if we cannot know what was deployed. For example, a function's `API_URL` variable
comes from a `NoEcho` parameter, so it matches anything in the comparison with the template. When Alice
changes the variable, only the hash from an earlier scan reveals it.

A value that depends on a dynamic reference, a lookup or an S3 object can become unknown at any time, for
example when a read is denied. So it is hashed even while it is known.

This module selects the values, and `HashChecker` judges each of them.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap, ResourceResult
from driftwarden.core.model import ABSENT, UNKNOWN, NotComparedCause, Properties, PropertyPath, ResourceState
from driftwarden.core.policy_copies import is_in_document
from driftwarden.core.property_paths import overlaps, truncate_at_list
from driftwarden.core.unknown_values import contains_unknown
from driftwarden.resources.registry import get_declaration
from driftwarden.scan.resource.policy_copies import NO_TARGET, assign_target, isolate_copy
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.snapshots.storage.document import UnresolvedSnapshot
from driftwarden.scan.snapshots.unknown.hashes import HashChecker
from driftwarden.scan.snapshots.unknown.values import (
    UnknownValuePair,
    has_live_value,
    index_unknown_values,
    is_removed,
)
from driftwarden.secrets.output.declaration_hashes import hash_value
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.baseline import resolve_baseline
from driftwarden.secrets.resolve.required_reads import get_record_tokens
from driftwarden.secrets.resolve.resolvers import OfflineResolver


@dataclass(frozen=True)
class UnknownValueChanges:
    """The result of comparing one resource's unknown values, such as `NoEcho` parameters, by their hashes.

    Attributes:
        entries: The hashes to store, by the hash of their path.
        hashed_paths: The paths for which an earlier scan stored a hash of the value. This scan checked the
            live value against that hash, unless the path already has a difference. In that case the hash is
            only kept for later scans, so that the edit is not reported twice.
        detects_edit: For each unknown value, whether the next scan will notice an edit.
        gaps: The changed values that this scan adopts without knowing who set them.
    """

    differences: list[Difference] = field(default_factory=list)
    entries: dict[str, UnresolvedSnapshot] = field(default_factory=dict)
    hashed_paths: list[PropertyPath] = field(default_factory=list)
    detects_edit: dict[PropertyPath, bool] = field(default_factory=dict)
    gaps: list[Gap] = field(default_factory=list)


def find_unknown_value_changes(
    result: ComparedResource, stored: Mapping[str, UnresolvedSnapshot], checker: HashChecker
) -> UnknownValueChanges:
    """Compare the live values whose declared value is unknown with the hashes that were `stored`."""
    if result.copies:
        return _compare_policy_copies(result, stored, checker)
    return _compare_values(result, stored, checker)


def _compare_policy_copies(
    result: ComparedResource, stored: Mapping[str, UnresolvedSnapshot], checker: HashChecker
) -> UnknownValueChanges:
    """Compare the unknown values of an inline policy with their hashes, in each role, user or group.

    IAM keeps a separate copy of the policy in each of those targets, but all copies should be equal. So one
    copy, unedited if possible, supplies the hashes to store, and every copy is then compared with those
    hashes.
    """
    edited = {item.target for item in result.differences}
    original = min(result.copies, key=lambda target: target in edited)
    reported = tuple(item for item in result.differences if item.target in (NO_TARGET, original))
    of_original = _compare_values(
        replace(result.select_copy(original), differences=reported), stored, checker
    )

    differences = [item for item in of_original.differences if not is_in_document(item.path)]
    for target in result.copies:
        of_copy = _compare_values(isolate_copy(result, target), of_original.entries, checker)
        differences += assign_target(of_copy.differences, target)
    return replace(of_original, differences=differences)


def _compare_values(
    result: ComparedResource, stored: Mapping[str, UnresolvedSnapshot], checker: HashChecker
) -> UnknownValueChanges:
    unknown_now = _index_unknown(result, checker.encoder.baseline.values, checker.scope)
    values = _add_possibly_unknown(unknown_now, result, checker.encoder.record, checker.scope)
    reported_paths = [item.path for item in result.differences]
    keys = {path: hash_value(result.mask_path(Difference(path=path))) for path in values}
    unmatched_keys = stored.keys() - keys.values()

    changes = UnknownValueChanges()
    for path, value in values.items():
        key = keys[path]
        changes.detects_edit[path] = False
        if old := stored.get(key):
            changes.entries[key] = old

        if overlaps(path, reported_paths):
            # Only keep the hash, so that the edit is not reported twice. Values inside a missing object have
            # other keys, so keep the unmatched ones too.
            if old or (value.change.live is ABSENT and unmatched_keys):
                for kept_key in sorted(stored.keys() & {key, *unmatched_keys}):
                    changes.entries[kept_key] = _clear_update_flag(stored[kept_key])
                changes.hashed_paths.append(path)
                changes.detects_edit[path] = True
        elif has_live_value(value) or (old and is_removed(value, result)):
            is_known = not overlaps(path, unknown_now)
            check = checker.check(value, old, result, was_compared_with_template=is_known)
            changes.detects_edit[path] = check.is_hashable
            if check.entry:
                changes.entries[key] = check.entry
            if check.used_earlier_hash:
                changes.hashed_paths.append(path)
            changes.gaps.extend(check.gaps)
            if check.difference:
                changes.differences.append(check.difference)
    return changes


def _clear_update_flag(entry: UnresolvedSnapshot) -> UnresolvedSnapshot:
    """Return a stored hash without its `follows_update` flag, for a path that already has a difference.

    With the flag, a later scan would attribute the next change of the value to a past stack update.
    """
    return entry.model_copy(update={"follows_update": False})


def _add_possibly_unknown(
    unknown_now: dict[PropertyPath, UnknownValuePair],
    result: ComparedResource,
    record: ResourceState,
    scope: StackScope,
) -> dict[PropertyPath, UnknownValuePair]:
    """Return `unknown_now`, plus the values that would become unknown if a request to AWS failed.

    They come from a dynamic reference, a lookup or a definition in S3. Hashing them while they are known lets
    a later scan notice an edit even if that request is then denied.
    """
    values = unknown_now
    if record.without_lookups or get_record_tokens(record):
        offline = resolve_baseline(record.without_lookups or record, scope.state, OfflineResolver())
        values = _index_unknown(result, offline.values, scope)
        values |= {path: item for path, item in unknown_now.items() if not overlaps(path, values)}

    spec = get_declaration(record.resource_type)
    if spec is None:
        return values
    # A definition in S3 supplies properties (`targets`), and its object can become unreadable.
    for expansion in spec.expansions:
        if not record.properties.keys().isdisjoint(expansion.s3_properties):
            defined = {name: UNKNOWN for name in expansion.targets if name not in record.properties}
            values = _index_unknown(result, defined, scope) | values
    return values


def _index_unknown(
    result: ComparedResource, declared: Properties, scope: StackScope
) -> dict[PropertyPath, UnknownValuePair]:
    """Return the live value at each path where `declared` is unknown."""
    if not contains_unknown(declared):
        return {}
    differ = ResourceDiffer.from_record(result.record, declared, scope.context)
    return index_unknown_values(differ, declared, result.live)


def excuse_unavailable(
    resource: ResourceResult, baseline: ResolvedBaseline, changes: UnknownValueChanges
) -> ResourceResult:
    """Keep a denied or deleted dynamic reference from making the scan incomplete, if edits are still noticed.

    The referenced value cannot be compared with the template, and stays listed as not compared (a `Gap`). But
    if the snapshot has hashes of all the live values at that path, an edit would change one. The `Gap` then
    loses its `fixable` flag, which is what makes a scan incomplete.
    """

    def is_watched(path: PropertyPath) -> bool:
        # A gap has list indexes where a hash has the keys of elements, so compare up to the first index.
        start = truncate_at_list(path)
        flags = [flag for other, flag in changes.detects_edit.items() if overlaps(start, [other])]
        return bool(flags) and all(flags)

    excused = [gap for gap in baseline.gaps if gap.path in baseline.unavailable and is_watched(gap.path)]
    gaps = list(resource.gaps)
    for index, gap in enumerate(gaps):
        if gap in excused:
            gaps[index] = replace(gap, fixable=False)
    if excused and not any(gap.fixable for gap in gaps):
        resource = replace(resource, cause=NotComparedCause.UNRESOLVED_TOKEN)
    return replace(resource, gaps=tuple(gaps))
