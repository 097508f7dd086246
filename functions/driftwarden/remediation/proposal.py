"""Prepare the acceptance of one finding, so that a caller who cannot read the resource can store it.

A scanner can read resources but cannot write acceptances. A responder can do the opposite.
"""

from __future__ import annotations

from dataclasses import replace

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import UsageError
from driftwarden.core.findings import Finding
from driftwarden.core.json_model import JsonModel
from driftwarden.core.model import StackState
from driftwarden.core.property_paths import is_within
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.accept import build_acceptances, plan_accept
from driftwarden.reports.display import format_location
from driftwarden.reports.records import StoredFinding
from driftwarden.scan.finding_ids import select_findings
from driftwarden.scan.stack import ScanSettings, StackScanDetails, scan_with_details
from driftwarden.secrets import Redactor
from driftwarden.state.acceptances import AcceptanceEntry


class AcceptanceRequest(JsonModel):
    """The finding to accept. Without its `logical_id`, the whole stack is read."""

    finding_id: str
    logical_id: str = ""
    reason: str


class AcceptanceProposal(JsonModel):
    """A finding as it is now, and the entry that accepts it. It contains no secret."""

    stack_arn: str
    finding: StoredFinding
    entry: AcceptanceEntry


def propose_acceptance(
    request: AcceptanceRequest,
    state: StackState,
    clients: Clients,
    settings: ScanSettings,
    redactor: Redactor,
) -> AcceptanceProposal:
    """Read a finding's resource, and return the entry that accepts its live value. Writes nothing.

    Raises:
        UsageError: The finding no longer exists, or cannot be accepted.
    """
    only = ResourceSelector(paths={request.logical_id: ()} if request.logical_id else {})
    (scan,) = scan_with_details([state], clients, settings=replace(settings, only=only), redactor=redactor)
    (finding,) = select_findings([request.finding_id], scan.report.findings)
    if not finding.path:
        raise _refuse(finding, "its resource was deleted. Remove the resource from the template")
    if finding.suppression:
        raise _refuse(finding, "it is already accepted, ignored or declared by another stack")
    plan = plan_accept(_limit_to(scan, finding), reason=request.reason)
    (resource,) = plan.acceptances
    if resource.refused:
        raise _refuse(finding, resource.refused[0][1])
    (acceptance,) = build_acceptances(plan, state.records)[finding.logical_id]
    if others := [
        other.id
        for other in scan.report.findings
        if other.logical_id == finding.logical_id and other != finding and not other.suppression
        if is_within(other.path, [acceptance.path])
    ]:
        raise _refuse(
            finding,
            f"the same value also contains {', '.join(others)}. Undo that first, or accept all with "
            f"`driftwarden drift --accept --only {finding.id}`",
        )
    entry = AcceptanceEntry.from_acceptance(acceptance, state.records[finding.logical_id])
    return AcceptanceProposal(
        stack_arn=state.origin.stack_arn,
        finding=finding,
        entry=entry.model_copy(update={"edits_state": False}),
    )


def _limit_to(scan: StackScanDetails, finding: Finding) -> StackScanDetails:
    """Return the scan with one finding, selected by its path so that any kind can be accepted."""
    (result,) = (item for item in scan.results if item.record.logical_id == finding.logical_id)
    difference = result.differences[result.findings.index(finding)]
    return replace(
        scan,
        results=(replace(result, differences=(difference,), findings=(finding,)),),
        settings=replace(scan.settings, only=ResourceSelector(paths={finding.logical_id: (finding.path,)})),
    )


def _refuse(finding: Finding, reason: str) -> UsageError:
    return UsageError(f"{format_location(finding)} cannot be accepted: {reason}.")
