"""Accept findings. `drift --accept` also writes their live values to cdkd's state, as cdkd does.

An acceptance suppresses a finding while it has one value. A `StateEdit` also changes cdkd's baseline: its
capture (`observedProperties`, read after the deploy) or, without one, the declared `properties`. A property
is uncaptured if cdkd did not read it, and unsettled if a failed deploy may have changed it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from typing import Any, Final

from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.elements import (
    get_property,
    replace_element,
)
from driftwarden.compare.rules import get_record_context, get_root_context
from driftwarden.core.difference import Difference
from driftwarden.core.errors import StateConflict, StateUnreadable
from driftwarden.core.findings import Finding, Kind, Source
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import (
    ABSENT,
    Path,
    ResourceState,
    SourceKind,
    StackState,
)
from driftwarden.core.property_paths import get_value
from driftwarden.remediation.apply.revert import format_unreadable_state
from driftwarden.remediation.write.scope import is_requested
from driftwarden.scan.evaluate.unsettled import clear_unsettled, find_settled
from driftwarden.scan.resource.policy_copies import has_unequal_copies
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import StackScanDetails, rescan_resource
from driftwarden.secrets import Redactor, ResolvedBaseline, mask_value
from driftwarden.secrets.aliases import get_aliases
from driftwarden.secrets.findings import strip_fingerprints
from driftwarden.secrets.mask import get_nested_value
from driftwarden.secrets.state_policy import check_state_write
from driftwarden.state import LockOperation
from driftwarden.state.acceptances import AcceptanceEntry, digest_scope
from driftwarden.state.lock import StackLock
from driftwarden.state.source import StackSource

_LAST_VERSION_WITH_EDITED_PROPERTIES: Final = 11
"""Later releases of cdkd never accept into `properties`, because the next deploy would delete the value."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StateEdit:
    """One live value for cdkd's state. It may be secret, and ABSENT removes the key."""

    path: Path
    value: Any = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceAcceptance:
    """The findings to accept in one resource.

    Attributes:
        edits: The values of those findings that cdkd's state can store.
        replan: Reads the resource again and returns the edits that apply now.
        refused: Findings that cannot be accepted, each with the reason.
        settled: The unsettled properties whose differences the edits cover.
    """

    logical_id: str
    resource_type: str
    findings: tuple[Finding, ...]
    edits: tuple[StateEdit, ...]
    replan: Callable[[], ResourceAcceptance] = field(repr=False, compare=False)
    refused: tuple[tuple[Finding, str], ...] = ()
    settled: Collection[str] = ()

    @property
    def is_current(self) -> bool:
        """Whether AWS still has the values that would be written."""
        return not self.edits or self.replan().edits == self.edits


@dataclass(frozen=True, slots=True, kw_only=True)
class AcceptPlan:
    """The findings to accept in one stack. `deleted` resources stay in the state."""

    state: StackState = field(repr=False)
    acceptances: tuple[ResourceAcceptance, ...]
    deleted: tuple[Finding, ...]
    accepted_by: str
    reason: str = ""
    expires: str = ""

    @property
    def count(self) -> int:
        """The number of findings to accept."""
        return sum(len(acceptance.findings) for acceptance in self.acceptances)


def plan_accept(stack_scan: StackScanDetails, *, reason: str = "", expires: str = "") -> AcceptPlan:
    """Plan the acceptance of all findings of a stack. Makes no AWS requests.

    Args:
        stack_scan: The findings to accept.
        reason: Shown with them in reports. Known secrets are removed.
        expires: The last day on which they are accepted (ISO 8601, UTC), or "".

    Returns:
        The input of `accept`. It contains unmasked live values, so never store it.
    """
    planned = (_plan_acceptance(result, stack_scan) for result in stack_scan.results)
    acceptances = [resource for resource in planned if resource.findings or resource.refused]
    return AcceptPlan(
        state=stack_scan.scanner.state,
        acceptances=tuple(sorted(acceptances, key=lambda resource: resource.logical_id)),
        deleted=tuple(f for f in stack_scan.report.findings if f.kind is Kind.DELETED),
        accepted_by=stack_scan.scanner.access.clients.caller_arn,
        reason=stack_scan.scanner.resolver.redactor.sanitize_text(reason),
        expires=expires,
    )


def accept(store: StackSource, plan: AcceptPlan, redactor: Redactor) -> None:
    """Store the acceptances of a plan. Unless they expire, also write the values to cdkd's state.

    Args:
        store: Source of the stack.
        plan: Result of `plan_accept`.
        redactor: The scan's redactor, used to keep resolved secrets out of the state.

    Raises:
        LockHeld: Another process holds cdkd's lock.
        StateConflict: cdkd's state or the live values changed since the scan.
        StateError: The state or the acceptances cannot be read or written.
    """
    state = plan.state
    added = {resource.logical_id: _build_entries(resource, plan) for resource in plan.acceptances}

    # A value in the state would outlast an acceptance that expires.
    if state.ref.source is not SourceKind.CDKD or plan.expires:
        store.control.add_acceptances(state.ref, state.origin.stack_arn, added)
        return

    with store.control.lock(state.ref, LockOperation.ACCEPT) as lock:
        _write_state(store, plan, lock, redactor)
        # If this write fails, the values remain findings and can be accepted again.
        store.control.add_acceptances(state.ref, state.origin.stack_arn, added)


def _build_entries(resource: ResourceAcceptance, plan: AcceptPlan) -> list[AcceptanceEntry]:
    entries = []
    for finding in resource.findings:
        scope = digest_scope(plan.state.records[resource.logical_id], finding.path)
        entry = build_entry(
            finding,
            finding.value_hash,
            scope,
            accepted_by=plan.accepted_by,
            reason=plan.reason,
            expires=plan.expires,
        )
        entries.append(entry)
    return entries


def build_entry(finding: Finding, value_hash: str, scope: str, **fields: Any) -> AcceptanceEntry:
    """Return the acceptance of a finding's redacted value, dated now.

    Args:
        finding: The finding to accept.
        value_hash: The hash that identifies its live value, or "" if there is none.
        scope: The digest of the resource's identity and its declaration at the path, from `digest_scope`.
        **fields: `accepted_by`, `reason` and optionally `expires`.
    """
    if finding.live is not ABSENT:
        fields["value"] = strip_fingerprints(to_json_value(finding.live))
    now = format_timestamp(datetime.now(UTC))
    return AcceptanceEntry(
        path=finding.path,
        hash=value_hash,
        kind=finding.kind.value,
        declaration_digest=scope,
        accepted_at=now,
        **fields,
    )


def find_refusal(finding: Finding, value_hash: str) -> str:
    """Return why a finding with this hash of its live value cannot be accepted, or ""."""
    if not finding.path:
        return "its resource was deleted. Remove the resource from the template"
    if finding.is_masked and not value_hash:
        return (
            "the value in AWS may be a secret, which can be accepted only after a scanner has reported it; "
            "put a reference into the template and deploy, or add an ignore rule"
        )
    if finding.is_masked and finding.evidence and finding.evidence.has_new_hash:
        return "the masked value has changed since the last scan; run `driftwarden scan` and review its alert"
    return ""


def _write_state(store: StackSource, plan: AcceptPlan, lock: StackLock, redactor: Redactor) -> None:
    ref = plan.state.ref
    state = store.load(ref)
    if state.unreadable:
        raise StateUnreadable(format_unreadable_state(state))
    if state.origin.etag != plan.state.origin.etag:
        raise StateConflict(
            f"The state of stack {ref.name} changed since it was scanned; nothing was written. "
            "Run the command again."
        )
    if changed := [acceptance.logical_id for acceptance in plan.acceptances if not acceptance.is_current]:
        raise StateConflict(
            f"{', '.join(changed)} of stack {ref.name} changed in AWS since the scan; nothing was "
            "written. Run the command again."
        )
    if state.acceptances_error:
        # Adding nothing raises if the stored acceptances may not be replaced, before the state changes.
        store.control.add_acceptances(ref, "", {})
    store.check_writable(ref, state.origin.etag)
    store.update_baselines(state, partial(_apply_edits, records=state.records, plan=plan), lock, redactor)


def is_acceptable(finding: Finding, settings: ScanSettings) -> bool:
    """Return whether `--accept` covers a finding. Additions and snapshot changes need no option."""
    is_unrecorded = finding.kind is Kind.ADDITION or finding.source is Source.SNAPSHOT
    return is_requested(finding, settings) or (is_unrecorded and not finding.suppression)


def _plan_acceptance(result: ResourceScanResult, stack_scan: StackScanDetails) -> ResourceAcceptance:
    scanner = stack_scan.scanner
    settings = stack_scan.settings
    baseline = result.resolved_baseline
    findings: list[Finding] = []
    edits: dict[Path, StateEdit] = {}
    refused: list[tuple[Finding, str]] = []
    for item, finding in zip(result.differences, result.findings, strict=True):
        if baseline is None or not is_acceptable(finding, settings):
            continue
        edit = _plan_edit(result, scanner, item)
        state_refusal = ""
        if edit:
            state_refusal = _find_state_refusal(scanner.state.records[finding.logical_id], baseline, edit)
        if reason := state_refusal or find_refusal(finding, finding.value_hash):
            refused.append((finding, reason))
        else:
            findings.append(finding)
            if edit:
                edits[finding.path] = edit
    return ResourceAcceptance(
        logical_id=result.record.logical_id,
        resource_type=result.record.resource_type,
        findings=tuple(findings),
        edits=tuple(_merge_removals(result.record, [*edits.values()])),
        replan=lambda: _plan_acceptance(rescan_resource(scanner, result.record, settings), stack_scan),
        refused=tuple(refused),
        settled=find_settled(result, edits),
    )


def _plan_edit(result: ResourceScanResult, scanner: ResourceScanner, item: Difference) -> StateEdit | None:
    """Return the edit of cdkd's state. It has no additions, and no values that only a snapshot shows."""
    is_in_state = item.revertible and item.kind is not Kind.ADDITION and not item.hides_values
    if scanner.state.ref.source is not SourceKind.CDKD or not is_in_state:
        return None
    if item.target and has_unequal_copies(result):
        return None  # The state has one document for all roles of a policy, but their copies differ.
    if item.parent:
        return StateEdit(path=item.path, value=item.live)
    return _locate_edit(result, scanner, item)


def _locate_edit(resource: ResourceScanResult, scanner: ResourceScanner, change: Difference) -> StateEdit:
    """Return the baseline path to edit and the live value to store there.

    A change can be inside a JSON string or below a missing key. The edit then replaces the nearest ancestor
    that the baseline can store.
    """
    path: tuple[str, ...] = ()
    properties: Any = resource.record.baseline
    for step in change.path:
        if not isinstance(properties, Mapping) or not isinstance(step, str):
            break
        name = _find_key_ignoring_case(properties, step)
        path = (*path, name)
        properties = properties.get(name, ABSENT)
    if len(path) == len(change.path):
        return StateEdit(path=path, value=_drop_sibling_elements(resource, scanner, change))

    live = _get_live_property(resource, str(change.path[0]))
    for step in change.path[1 : len(path)]:
        if not isinstance(live, Mapping):
            return StateEdit(path=path, value=ABSENT)
        live = live.get(step, ABSENT)
    return StateEdit(path=path, value=live)


def _find_key_ignoring_case(properties: Mapping[str, Any], name: str) -> str:
    if name in properties:
        return name
    return next((key for key in properties if key.lower() == name.lower()), name)


def _get_live_property(resource: ResourceScanResult, name: str) -> Any:
    """Return a top-level live property by its name or an alias, or ABSENT."""
    live = resource.live or {}
    for key in (name, *get_aliases(resource.record.resource_type, name)):
        if key in live:
            return live[key]
    return ABSENT


def _drop_sibling_elements(resource: ResourceScanResult, scanner: ResourceScanner, change: Difference) -> Any:
    if not isinstance(change.live, list) or resource.resolved_baseline is None:
        return change.live
    differ = ResourceDiffer.from_record(resource.record, resource.resolved_baseline.values, scanner.context)
    prop = get_property(resource.record.resource_type, change.path)
    return differ.remove_sibling_values(prop, change.expected, change.live)


def _find_state_refusal(record: ResourceState, baseline: ResolvedBaseline, edit: StateEdit) -> str:
    """Return why a live value must not be stored in the state, or ""."""
    path = edit.path
    value = edit.value
    siblings = get_value(replace_element(record.resource_type, record.baseline, path, value), path[:-1])
    writes = {path: value}
    if isinstance(siblings, list):
        # The state stores a list as a whole.
        writes = {path[:-1]: siblings, path: ABSENT}
    for target, written in writes.items():
        recorded = get_nested_value(record.baseline, target)
        if reason := check_state_write(record, target, recorded, written, baseline.redactor):
            return reason
    if mask_value(path, value, baseline, record) != value:
        return "the value in AWS may be a secret; put a reference into the template and deploy"
    return ""


def _apply_edits(
    original: Mapping[str, Any], records: Mapping[str, ResourceState], plan: AcceptPlan
) -> dict[str, Any]:
    document = clear_unsettled(original, {item.logical_id: item.settled for item in plan.acceptances})
    for resource in plan.acceptances:
        record = records[resource.logical_id]
        if record.observed is None and document.get("version", 1) > _LAST_VERSION_WITH_EDITED_PROPERTIES:
            continue
        row = document["resources"][resource.logical_id]
        name = "properties" if record.observed is None else "observedProperties"
        for edit in resource.edits:
            value = _get_stored_value(record, edit)
            row[name] = replace_element(record.resource_type, row[name], edit.path, value)
    return document


def _get_stored_value(record: ResourceState, edit: StateEdit) -> Any:
    """Return the value for `state.json`, or ABSENT if only the acceptance records it.

    `cdkd drift` compares every property in the baseline, and reports one that it does not read as removed.
    """
    name = str(edit.path[0])
    parent = edit.path[:-1]
    if get_value(record.baseline, parent) is ABSENT and get_value(record.properties, parent) is not ABSENT:
        return ABSENT  # A list of only this element would lack the declared ones.

    is_child = name in get_root_context(record.resource_type).rules.defined_children
    is_uncaptured = record.observed is not None and name not in record.observed
    cdkd_may_not_read = is_child or (is_uncaptured and record.provisioned_by != "cc-api")
    is_emptied = edit.path == (name,) and _is_empty_and_uncaptured(record, name, edit.value)
    if edit.value is ABSENT or cdkd_may_not_read or is_emptied:
        return ABSENT
    return to_json_value(edit.value)


def _merge_removals(record: ResourceState, edits: list[StateEdit]) -> Iterator[StateEdit]:
    """Turn edits that remove all entries of an uncaptured property into edits of the property itself."""
    accepted = record.baseline
    for edit in edits:
        accepted = replace_element(record.resource_type, accepted, edit.path, edit.value)
    for edit in edits:
        name = str(edit.path[0])
        value = accepted.get(name)
        if _is_empty_and_uncaptured(record, name, value):
            yield StateEdit(path=(name,), value=value)
        else:
            yield edit


def _is_empty_and_uncaptured(record: ResourceState, name: str, value: Any) -> bool:
    root = get_record_context(record)
    return value in ({}, []) and name in root.rules.uncaptured
