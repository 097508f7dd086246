"""Plan the removal of undeclared values. Reads no live resources.

A value that is missing from the baseline may still be needed, so removals are a separate part of the plan and
require explicit approval.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

from driftwarden.compare import compare
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.rules import PropertyContext, get_root_context
from driftwarden.core.errors import log_internal_error
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.ignored_values import keep_ignored
from driftwarden.core.model import ABSENT, Change, Finding, Outcome, Path, Properties, ResourceState
from driftwarden.core.property_paths import is_within
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.child_removal import list_additions, plan_child_removal
from driftwarden.remediation.desired import DesiredProperties, build_desired
from driftwarden.remediation.digest import compute_live_digest
from driftwarden.remediation.plan_models import PlannedRemoval, RemovableResource
from driftwarden.remediation.preconditions import find_blockers, list_data_losses, list_warnings
from driftwarden.remediation.scope import mask_path
from driftwarden.remediation.update import is_unset, list_write_operations
from driftwarden.resources.registry import select_reader
from driftwarden.resources.spec.tags import is_aws_managed_tag, is_tag_property
from driftwarden.resources.spec.types import Prop, TagWrite, Write
from driftwarden.scan.additions import Addition
from driftwarden.scan.resource import ResourceScanner, ResourceScanResult
from driftwarden.secrets import ResolvedBaseline, mask_changes
from driftwarden.secrets.mask import get_nested_value
from driftwarden.secrets.physical_ids import mask_physical_id

log = logging.getLogger(__name__)

_SERVICE_SID_PREFIXES: Final = ("AWSLogDelivery", "AWSCloudTrail", "AWSConfigBucket", "AWSConsole-")
"""Sid prefixes of the statements that log delivery, CloudTrail, Config and the console add to policies.

Source: the CloudWatch Logs, CloudTrail and Config user guides.
"""

_REMOVAL_VERBS: Final = ("Delete", "Detach", "Disassociate", "Remove", "Revoke")


@dataclass(frozen=True, slots=True, kw_only=True)
class ResolvedRemoval:
    """A planned removal with its unredacted edits. Never stored."""

    removal: RemovableResource
    edits: Mapping[Path, _RemovalEdit] = field(repr=False)

    def select_paths(self, selector: ResourceSelector) -> tuple[Path, ...]:
        """Return the removable property paths that `selector` covers."""
        name = self.removal.logical_id
        return tuple(
            item.path_segments
            for item in self.removal.removable
            if item.path_segments in self.edits and selector.covers(name, item.path_segments)
        )

    def apply(self, desired: DesiredProperties, paths: Iterable[Path]) -> DesiredProperties:
        """Return a copy of `desired` without the undeclared values at `paths`."""
        values = dict(desired.values)
        names = set()
        for path in paths:
            self.edits[path].apply(values)
            names.add(str(path[0]))
        return replace(desired, values=values, drifted=desired.drifted | names)


def plan_removal(
    scan_result: ResourceScanResult, scanner: ResourceScanner, finding: Finding
) -> ResolvedRemoval | None:
    """Plan the removals for one resource. Return None if it has no undeclared values or they are ignored."""
    record, baseline, live = scan_result.record, scan_result.resolved_baseline, scan_result.live
    comparable = finding.outcome not in (Outcome.DELETED, Outcome.SKIPPED, Outcome.NOT_SUPPORTED)
    if baseline is None or live is None or not comparable or scanner.undeclared == "ignore":
        return None
    try:
        return _RemovalPlanner(record, baseline, live, scanner, finding).plan(
            list_additions(scan_result, finding)
        )
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        # One malformed value must not block the revert of other resources.
        fault = log_internal_error(
            log, f"planning removals of {record.logical_id} ({record.resource_type}) failed", error
        )
        reason = f"a value has an unexpected shape ({fault}); remove undeclared values manually"
        removal = RemovableResource(
            logical_id=record.logical_id,
            type=record.resource_type,
            physical_id=baseline.redactor.redact_text(mask_physical_id(record, scanner.state.records)),
            items=(PlannedRemoval(path="*", how="", cannot=reason, warnings=()),),
            live_digest="",
        )
        return ResolvedRemoval(removal=removal, edits={})


@dataclass(frozen=True, slots=True)
class _RemovalEdit:
    """Removes elements from a list or map, or any other value entirely."""

    path: Path
    removed: Any
    replacement: Any = ABSENT

    def apply(self, values: dict[str, Any]) -> None:
        top = str(self.path[0])
        remaining = self._remove_at(values.get(top, ABSENT), self.path[1:])
        if remaining is ABSENT:
            values.pop(top, None)
        else:
            values[top] = remaining

    def _remove_at(self, value: Any, path: Path) -> Any:
        if path:
            if not isinstance(value, Mapping):
                return value
            remaining = {**value, path[0]: self._remove_at(value.get(path[0], ABSENT), path[1:])}
            return {key: item for key, item in remaining.items() if item is not ABSENT}
        rest = _subtract(value, self.removed)
        if rest is not ABSENT and rest != []:
            return rest
        return rest if self.replacement is ABSENT else self.replacement


def _subtract(value: Any, removed: Any) -> Any:
    """Return `value` without `removed`. If nothing remains, return [] for a list and ABSENT otherwise."""
    if isinstance(value, list) and isinstance(removed, list):
        return [item for item in value if item not in removed]
    if not (isinstance(value, Mapping) and isinstance(removed, Mapping)) or value == removed:
        return ABSENT
    remaining = {
        key: _subtract(item, removed[key]) if key in removed else item for key, item in value.items()
    }
    return {
        key: item
        for key, item in remaining.items()
        if item is not ABSENT and (key not in removed or item != [])
    }


class _RemovalPlanner:
    """Plans the removal of one resource's undeclared values."""

    def __init__(
        self,
        record: ResourceState,
        baseline: ResolvedBaseline,
        live: Properties,
        scanner: ResourceScanner,
        finding: Finding,
    ) -> None:
        self.record = record
        self.baseline = baseline
        self.live = live
        self.context = scanner.context
        self.ignored = frozenset(mask_path(entry.change.path, record, baseline) for entry in finding.ignored)
        self.protected = finding.protected_paths
        self.comparison = compare(record, baseline.values, live, self.context)

    def plan(self, additions: Iterable[Addition]) -> ResolvedRemoval | None:
        changes = list(self._exclude_ignored(self._iter_undeclared()))
        children = [addition for addition in additions if addition.change.aws is not ABSENT]
        if not changes and not children:
            return None
        redactor = self.baseline.redactor
        edits: dict[Path, _RemovalEdit] = {}
        items = []
        redacted = map(redactor.redact_change, mask_changes(changes, self.baseline, self.record))
        for change, safe in zip(changes, redacted, strict=True):
            edits[change.path], item = self._plan_item(change, safe)
            items.append(item)
        items += (plan_child_removal(child, redactor.redact_change(child.change)) for child in children)
        removal = RemovableResource(
            logical_id=self.record.logical_id,
            type=self.record.resource_type,
            physical_id=redactor.redact_text(mask_physical_id(self.record, self.context.siblings)),
            items=tuple(items),
            live_digest=compute_live_digest(self.record, self.baseline, self.live, self.context),
        )
        return ResolvedRemoval(removal=removal, edits=edits)

    def _exclude_ignored(self, changes: Iterable[Change]) -> Iterator[Change]:
        for change in changes:
            if self._is_ignored(change.path):
                continue
            kept = keep_ignored(ABSENT, change.aws, change.path, self.protected)
            if kept is ABSENT:
                yield change
            elif kept != change.aws:
                yield replace(change, aws=_subtract(change.aws, kept))

    def _iter_undeclared(self) -> Iterator[Change]:
        """Yield undeclared values, including extra elements of lists that have no observed baseline."""
        appeared = {change.path: change for change in self.comparison.undeclared}
        yield from appeared.values()
        captured = self.record.observed or {}
        keys = [str(change.path[0]) for change in self.comparison.changes if len(change.path) == 1]
        named = [key for key in dict.fromkeys(keys) if key not in captured and (key,) not in appeared]
        lax, strict = (self._build_desired_values(named, strict=strict) for strict in (False, True))
        for key in named:
            kept, declared = lax.get(key), strict.get(key)
            if isinstance(kept, list) and isinstance(declared, list):
                extra = [item for item in kept if item not in declared]
                if extra:
                    yield Change(path=(key,), aws=extra)

    def _build_desired_values(self, keys: list[str], *, strict: bool) -> dict[str, Any]:
        paths = [(key,) for key in keys]
        desired = build_desired(
            self.record, self.baseline, self.live, self.context, paths, self.ignored, strict=strict
        )
        return desired.values

    def _plan_item(self, change: Change, redacted: Change) -> tuple[_RemovalEdit, PlannedRemoval]:
        prop = self._get_property_context(change.path)
        removed = _drop_service_tags(change.aws, self.record) if is_tag_property(prop.name) else change.aws
        edit = _RemovalEdit(change.path, removed)
        trial, reason = self._simulate(edit)
        default = prop.get_default(self._get_live_parent(change.path))
        if reason and default is not ABSENT:
            fallback = _RemovalEdit(change.path, removed, default)
            fallback_trial, fallback_reason = self._simulate(fallback)
            if not fallback_reason:
                edit, trial, reason = fallback, fallback_trial, ""
        reason = self._find_refusal_reason(prop, change, removed, trial) or reason
        redact = self.baseline.redactor.redact_text
        return edit, PlannedRemoval.from_change(
            redacted,
            change.path,
            how="" if reason else redact(self._describe_method(edit, trial)),
            cannot=redact(reason),
            warnings=() if reason else tuple(map(redact, self._iter_warnings(prop, trial))),
        )

    def _simulate(self, edit: _RemovalEdit) -> tuple[DesiredProperties, str]:
        values = dict(self.live)
        edit.apply(values)
        top = str(edit.path[0])
        trial = DesiredProperties(values=values, drifted=frozenset((top,)))
        blocker = find_blockers(self.record, trial, self.live, self.context).get(top)
        return trial, blocker[1] if blocker else ""

    def _find_refusal_reason(
        self, prop: PropertyContext, change: Change, removed: Any, trial: DesiredProperties
    ) -> str:
        if lost := list_data_losses(self.record, trial, self.live):
            return f"it holds data: {lost[0]}"
        if is_unset(removed):
            return "AWS services wrote these tags"
        if isinstance(change.state, list) and change.state:
            return "it is nested in a list element that the template declares; remove it by hand"
        if is_policy(try_parse_json(change.aws)) and _is_service_policy(try_parse_json(change.aws)):
            return "an AWS service wrote this policy"
        if prop.create_only:
            return f"{format_path(change.path)} can only be set when the resource is created"
        return ""

    def _describe_method(self, edit: _RemovalEdit, trial: DesiredProperties) -> str:
        top = str(edit.path[0])
        if edit.replacement is not ABSENT:
            return f"set to the documented default, {to_json_value(edit.replacement)!r}"
        prop = self._get_declaration((top,))
        remaining = trial.values.get(top, ABSENT)
        if prop is None:
            return "a Cloud Control update that removes the property"
        if prop.remove is not None and is_unset(remaining):
            return prop.remove.operation
        for write in prop.writes:
            if isinstance(write, TagWrite):
                return write.untag
            if isinstance(write, Write) and is_unset(remaining) and prop.reset_value is not ABSENT:
                return f"{write.operation} with {to_json_value(prop.reset_value)!r} (the unset value)"
        operations = [
            call.operation for write in prop.writes if write for call in list_write_operations(write)
        ]
        # Removing a whole property needs only the delete operations.
        removal_operations = (
            [name for name in operations if name.startswith(_REMOVAL_VERBS)] if len(edit.path) == 1 else []
        )
        return " or ".join(dict.fromkeys(removal_operations or operations)) or "an update without it"

    def _iter_warnings(self, prop: PropertyContext, trial: DesiredProperties) -> Iterator[str]:
        warnings = list_warnings(self.record, trial, self.live)
        yield from warnings
        if not warnings and not is_tag_property(prop.name):
            yield f"{prop.name}: anything that depends on this undeclared value may stop working"

    def _get_declaration(self, path: Path) -> Prop | None:
        return select_reader(self.record).properties.get(str(path[0]))

    def _get_live_parent(self, path: Path) -> Mapping[str, Any]:
        """Return the live object that contains `path`, or {} if the parent is a list."""
        parent = get_nested_value(self.live, path[:-1])
        return parent if isinstance(parent, Mapping) else {}

    def _get_property_context(self, path: Path) -> PropertyContext:
        prop = get_root_context(self.record.resource_type)
        for step in path:
            prop = prop.get_child(str(step))
        return prop

    def _is_ignored(self, path: Path) -> bool:
        return is_within(mask_path(path, self.record, self.baseline), self.ignored)


def _drop_service_tags(tags: Any, record: ResourceState) -> Any:
    if isinstance(tags, Mapping):
        return {key: value for key, value in tags.items() if not is_aws_managed_tag(key, record)}
    if isinstance(tags, list):
        return [tag for tag in tags if not is_aws_managed_tag(_get_tag_key(tag), record)]
    return tags


def _get_tag_key(tag: Any) -> str:
    return str(tag.get("Key", tag.get("key", ""))) if isinstance(tag, Mapping) else ""


def _is_service_policy(policy: Any) -> bool:
    statements = policy.get("Statement") if isinstance(policy, Mapping) else None
    listed = statements if isinstance(statements, list) else [statements]
    return all(
        isinstance(statement, Mapping) and str(statement.get("Sid", "")).startswith(_SERVICE_SID_PREFIXES)
        for statement in listed
    )
