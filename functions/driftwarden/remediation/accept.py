"""Accept drift by writing live values to the stack's state."""

from __future__ import annotations

import copy
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import Any

from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.rules import get_root_context
from driftwarden.compare.siblings import remove_sibling_values
from driftwarden.core.errors import StateConflict, StateUnreadable
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import (
    ABSENT,
    Acceptance,
    AcceptanceTarget,
    Change,
    ChangeKind,
    Finding,
    Outcome,
    ResourceState,
    StackRef,
    StateOrigin,
)
from driftwarden.core.property_paths import replace_value
from driftwarden.remediation.child_removal import list_additions
from driftwarden.remediation.revert import format_unreadable_state
from driftwarden.scan.resource import ResourceScanner, ResourceScanResult
from driftwarden.scan.stack import StackScanDetails, rescan_resource
from driftwarden.secrets import Redactor, ResolvedBaseline, mask_changes
from driftwarden.secrets.aliases import get_aliases
from driftwarden.secrets.mask import get_nested_value
from driftwarden.secrets.state_policy import check_state_write
from driftwarden.state import LockOperation, StateStore
from driftwarden.state.schema import read_document


@dataclass(frozen=True, slots=True, kw_only=True)
class StateEdit:
    """One live value that `--accept` records as expected.

    Attributes:
        path: Property path of the value.
        redacted: The change with secrets masked; safe to print.
        value: The live value, which may be secret. ABSENT removes the key.
        target: The kind of baseline to update. Only "state" can also change `state.json`.
    """

    path: tuple[str, ...]
    redacted: Change
    value: Any = field(repr=False)
    target: AcceptanceTarget = "state"


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceAcceptance:
    """The state edits for one resource.

    Attributes:
        replan: Reads the resource again and returns the edits that apply now.
        refused: Redacted changes that cannot be accepted, each with the reason.
    """

    logical_id: str
    resource_type: str
    edits: tuple[StateEdit, ...]
    replan: Callable[[], ResourceAcceptance] = field(repr=False, compare=False)
    refused: tuple[tuple[Change, str], ...] = ()

    @property
    def is_current(self) -> bool:
        """Whether AWS still has the values that would be written."""
        if not self.edits:
            return True
        current = self.replan().edits
        return [(edit.path, edit.value) for edit in current] == [
            (edit.path, edit.value) for edit in self.edits
        ]


@dataclass(frozen=True, slots=True, kw_only=True)
class AcceptPlan:
    """The state edits for one stack. `deleted` resources stay in the state."""

    ref: StackRef
    origin: StateOrigin
    acceptances: tuple[ResourceAcceptance, ...]
    deleted: tuple[Finding, ...]
    accepted_by: str

    @property
    def edit_count(self) -> int:
        """The number of values to write."""
        return sum(len(acceptance.edits) for acceptance in self.acceptances)


def plan_accept(stack_scan: StackScanDetails) -> AcceptPlan:
    """Plan the state edits for all drifted resources of a stack. Makes no AWS requests.

    Returns:
        The input of `accept`. It contains unmasked live values, so never store it.
    """
    findings = {finding.logical_id: finding for finding in stack_scan.report.findings}
    acceptances = [
        _plan_acceptance(resource, stack_scan, findings[resource.record.logical_id])
        for resource in stack_scan.results
        if findings[resource.record.logical_id].outcome is Outcome.DRIFTED
        or has_acceptable_extras(findings[resource.record.logical_id])
    ]
    return AcceptPlan(
        ref=stack_scan.report.ref,
        origin=stack_scan.scanner.state.origin,
        acceptances=tuple(sorted(acceptances, key=lambda resource: resource.logical_id)),
        deleted=tuple(f for f in stack_scan.report.findings if f.outcome is Outcome.DELETED),
        accepted_by=stack_scan.scanner.access.clients.caller_arn,
    )


def accept(store: StateStore, plan: AcceptPlan, redactor: Redactor) -> StateOrigin:
    """Write the planned values to the state and record them as accepted, while holding the stack lock.

    Args:
        store: State store of the stack.
        plan: Result of `plan_accept`.
        redactor: The scan's redactor, used to keep resolved secrets out of the state.

    Returns:
        The location and ETag of the new state object.

    Raises:
        LockHeld: Another process holds the lock.
        StateConflict: The state or the live values changed since the scan.
        StateError: The state cannot be read or written.
    """
    with store.lock(plan.ref, LockOperation.ACCEPT) as lock:
        loaded = store.load_document(plan.ref)
        if loaded.state.unreadable:
            raise StateUnreadable(format_unreadable_state(loaded.state))
        if loaded.state.origin.etag != plan.origin.etag:
            raise StateConflict(
                f"The state of stack {plan.ref.name} changed since it was scanned; nothing was written. "
                "Run the command again."
            )
        if changed := [acceptance.logical_id for acceptance in plan.acceptances if not acceptance.is_current]:
            raise StateConflict(
                f"{', '.join(changed)} of stack {plan.ref.name} changed in AWS since the scan; nothing was "
                "written. Run the command again."
            )
        document = _apply_edits(loaded.document, loaded.state.records, plan)
        origin = loaded.state.origin
        if document != loaded.document:
            origin = store.save(loaded, document, lock=lock, redactor=redactor)
        # If this write fails, the values remain findings and can be accepted again.
        store.add_acceptances(read_document(document, plan.ref, origin), _build_acceptances(plan), lock=lock)
        return origin


def _build_acceptances(plan: AcceptPlan) -> dict[str, list[Acceptance]]:
    now = format_timestamp(datetime.now(UTC))
    return {
        resource.logical_id: [
            Acceptance(
                path=edit.path,
                value=edit.value,
                target=edit.target,
                accepted_by=plan.accepted_by,
                accepted_at=now,
            )
            for edit in resource.edits
        ]
        for resource in plan.acceptances
    }


def _plan_acceptance(
    resource: ResourceScanResult, stack_scan: StackScanDetails, finding: Finding
) -> ResourceAcceptance:
    scanner = stack_scan.scanner
    edits: list[StateEdit] = []
    refused: list[tuple[Change, str]] = []
    for change, redacted, baseline in _iter_changes(resource, scanner, finding):
        path, value = _locate_edit(resource, scanner, change)
        reason = _find_refusal_reason(baseline, Change(path=path, aws=value), resource)
        if reason:
            refused.append((redacted, reason))
        else:
            edits.append(StateEdit(path=path, redacted=redacted, value=value))
    return ResourceAcceptance(
        logical_id=resource.record.logical_id,
        resource_type=resource.record.resource_type,
        edits=(
            *_merge_removals(resource.record, edits),
            *_plan_additions(resource, scanner, finding),
            *_plan_snapshot_edits(resource, finding),
        ),
        replan=lambda: _plan_acceptance(
            rescan_resource(scanner, resource.record, stack_scan.settings), stack_scan, finding
        ),
        refused=tuple(refused),
    )


def has_acceptable_extras(finding: Finding) -> bool:
    """Return whether a resource has additions or snapshot changes to accept that do not count as drift."""
    snapshot_paths = {entry.path for entry in finding.snapshot_changes}
    return any(c.kind is ChangeKind.ADDITION or c.path in snapshot_paths for c in finding.appeared)


def _plan_snapshot_edits(resource: ResourceScanResult, finding: Finding) -> Iterator[StateEdit]:
    """Accept values that only the snapshot records, such as a code hash. Secrets are already hashed."""
    for change in finding.differences:
        if change.path in resource.snapshot_values:
            value = resource.snapshot_values[change.path]
            yield StateEdit(
                path=tuple(map(str, change.path)), redacted=change, value=value, target="snapshot"
            )


def _plan_additions(
    resource: ResourceScanResult, scanner: ResourceScanner, finding: Finding
) -> Iterator[StateEdit]:
    """Accept the redacted definition of each added child. `state.json` has no place for it."""
    for addition in list_additions(resource, finding):
        change = scanner.resolver.redactor.redact_change(addition.change)
        yield StateEdit(
            path=tuple(map(str, change.path)), redacted=change, value=change.aws, target="addition"
        )


def _iter_changes(
    resource: ResourceScanResult, scanner: ResourceScanner, finding: Finding
) -> Iterator[tuple[Change, Change, ResolvedBaseline]]:
    """Yield (raw change, redacted change, baseline) for each change that is not ignored."""
    if resource.resolved_baseline is None or resource.live is None:
        return
    redactor = resource.resolved_baseline.redactor
    ignored = {entry.change.path for entry in finding.ignored}
    comparison = scanner.compare(resource.record, resource.resolved_baseline.values, resource.live)
    absorbed = {entry.path for entry in finding.snapshot_changes}
    changes = [*comparison.changes, *(change for change in comparison.undeclared if change.path in absorbed)]
    for change, masked in zip(
        changes, mask_changes(changes, resource.resolved_baseline, resource.record), strict=True
    ):
        if masked.path not in ignored:
            yield change, redactor.redact_change(masked), resource.resolved_baseline


def _locate_edit(
    resource: ResourceScanResult, scanner: ResourceScanner, change: Change
) -> tuple[tuple[str, ...], Any]:
    """Return the baseline path to edit and the live value to store there.

    A change can be inside a JSON string or below a missing key. The edit then replaces the nearest ancestor
    that the baseline can store.
    """
    path: tuple[str, ...] = ()
    properties: Any = resource.record.baseline
    for step in change.path:
        if not isinstance(properties, Mapping) or not isinstance(step, str):
            break
        name = (
            step if step in properties else next((k for k in properties if k.lower() == step.lower()), step)
        )
        path = (*path, name)
        properties = properties.get(name, ABSENT)
    if len(path) == len(change.path):
        return path, _drop_sibling_elements(resource, scanner, change)
    top = str(change.path[0])
    names = (top, *get_aliases(resource.record.resource_type, top))
    live: Any = next(
        (resource.live[name] for name in names if resource.live and name in resource.live), ABSENT
    )
    for step in change.path[1 : len(path)]:
        live = live.get(step, ABSENT) if isinstance(live, Mapping) else ABSENT
    return path, live


def _drop_sibling_elements(resource: ResourceScanResult, scanner: ResourceScanner, change: Change) -> Any:
    if not isinstance(change.aws, list) or resource.resolved_baseline is None:
        return change.aws
    differ = ResourceDiffer.from_record(resource.record, resource.resolved_baseline.values, scanner.context)
    prop = differ.root
    for step in change.path:
        prop = prop.get_child(str(step))
    return remove_sibling_values(
        resource.record, scanner.context, prop, change.state, change.aws, differ.matches_template
    )


def _find_refusal_reason(baseline: ResolvedBaseline, change: Change, resource: ResourceScanResult) -> str:
    """Return why a live value must not be stored in the state, or ""."""
    recorded = get_nested_value(resource.record.baseline, change.path)
    if reason := check_state_write(resource.record, change.path, recorded, change.aws, baseline.redactor):
        return reason
    (masked,) = mask_changes([change], baseline, resource.record)
    if baseline.redactor.redact(masked.aws) != change.aws:
        return "the value in AWS may be a secret; put a reference into the template and deploy"
    return ""


def _apply_edits(
    original: Mapping[str, Any], records: Mapping[str, ResourceState], plan: AcceptPlan
) -> dict[str, Any]:
    document = copy.deepcopy(dict(original))
    for resource in plan.acceptances:
        record = records[resource.logical_id]
        row = document["resources"][resource.logical_id]
        name = "properties" if record.observed is None else "observedProperties"
        for edit in resource.edits:
            if edit.target == "state":
                row[name] = replace_value(row[name], edit.path, _get_stored_value(record, edit))
    return document


def _get_stored_value(record: ResourceState, edit: StateEdit) -> Any:
    """Return the value for `state.json`, or ABSENT if only the acceptance records it.

    `cdkd drift` compares every property in the baseline, and reports one that it does not read as removed.
    """
    name = edit.path[0]
    cdkd_may_not_read = (
        record.provisioned_by != "cc-api" and record.observed is not None and name not in record.observed
    )
    is_emptied = edit.path == (name,) and _is_empty_and_uncaptured(record, name, edit.value)
    return ABSENT if edit.value is ABSENT or cdkd_may_not_read or is_emptied else to_json_value(edit.value)


def _merge_removals(record: ResourceState, edits: list[StateEdit]) -> Iterator[StateEdit]:
    """Turn edits that remove all entries of an uncaptured property into edits of the property itself."""
    accepted = record.baseline
    for edit in edits:
        accepted = replace_value(accepted, edit.path, edit.value)
    for edit in edits:
        name, value = edit.path[0], accepted.get(edit.path[0])
        is_emptied = _is_empty_and_uncaptured(record, name, value)
        yield replace(edit, path=(name,), value=value) if is_emptied else edit


def _is_empty_and_uncaptured(record: ResourceState, name: str, value: Any) -> bool:
    root = get_root_context(record.resource_type, by_service=record.provisioned_by != "cc-api")
    return value in ({}, []) and name in root.rules.uncaptured
