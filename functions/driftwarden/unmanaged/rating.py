"""Rates unmanaged resources with the ordinary scan, as if a template declared only their ids.

Every setting then counts as added, and a harmless trust policy is already high. So only critical differences
are findings. A resource without one has a single finding, which says that it exists. A new user always has
that finding.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Final, TypeAlias

from driftwarden.core.difference import Difference
from driftwarden.core.evidence import Evidence, Expectation, Observation
from driftwarden.core.findings import Kind, ResourceResult, StackReport
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import NotComparedCause, Outcome, ResourceState, StackState
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import StackRef, StateOrigin
from driftwarden.core.unmanaged import UNMANAGED_PATH, UNMANAGED_STACK
from driftwarden.findings.model.author import CLOUDFORMATION_TOOL, SDK_TOOL
from driftwarden.findings.model.finding import FindingState, ProvedClosure
from driftwarden.findings.model.history import FindingHistory
from driftwarden.scan.resource.rating import DifferenceRater
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.severity.unmanaged import CREATED, NEW_TRUST, NEW_USER, RETAINED
from driftwarden.state.acceptances import hash_scope
from driftwarden.unmanaged.attachments import AttachmentRater
from driftwarden.unmanaged.creations import CREATED_TYPES
from driftwarden.unmanaged.service_accounts import rate_service_accounts
from driftwarden.unmanaged.watchlist import REVISION, UnmanagedResource

Resources: TypeAlias = Mapping[str, UnmanagedResource]
"""By logical id."""

MAX_HARMLESS: Final = 500
"""The most resources without a critical finding that stay listed. A CloudFormation stack has as many."""
_SAFE_VALUES: Final = {"AWS::RDS::DBInstance": {"PubliclyAccessible": False}}
"""Declared because AWS's default can be unsafe, and an undeclared default is no difference."""
_DOUBT: Final = "this resource may belong to a stack, because not every stack could be checked"

_DELETED: Final = ProvedClosure(FindingState.REMOVED, "the resource was deleted")
_OMITTED: Final = ProvedClosure(
    FindingState.REMOVED, "the list of unmanaged resources is full, so the resource is no longer scanned"
)
_NOW_CRITICAL: Final = ProvedClosure(FindingState.REPLACED, "the resource now has a critical finding")
_NOW_HARMLESS: Final = ProvedClosure(FindingState.RESOLVED, "the value is gone, or is no longer critical")


def build_state(ref: StackRef, resources: Resources) -> StackState:
    """Return the placeholder stack. Unread resources come first, in case the scan runs out of time."""
    records = {}
    for name, resource in sorted(resources.items(), key=lambda item: (item[1].is_rated, item[1].rank)):
        records[name] = ResourceState(
            logical_id=name,
            resource_type=resource.type,
            physical_id=resource.physical_id,
            properties=_SAFE_VALUES.get(resource.type, {}),
            # An acceptance must not cover a later resource of the same name.
            stack_instance_id=resource.since,
        )
    origin = StateOrigin(etag=REVISION, stack_arn=UNMANAGED_STACK)
    return StackState(ref=ref, version=0, records=records, origin=origin)


def select_differences(
    resources: Resources, scanner: ResourceScanner, results: Sequence[ComparedResource]
) -> list[ComparedResource]:
    """Return the results with only the differences that become findings."""
    rater = DifferenceRater(scanner)
    selected = []
    attachments = AttachmentRater(scanner, rater)
    for scanned in results:
        # In this order, because an unreadable policy is retried only if nothing else is critical.
        result = attachments.rate(rate_service_accounts(scanned, rater, scanner.context.account_id))
        record = scanner.state.records[result.record.logical_id]
        resource = resources[record.logical_id]
        differences = []
        for item in _list_differences(resource, result, rater):
            severity = item.severity
            if resource.may_be_in_stack:
                severity = rater.rate_finding(result, item)
                severity = severity.add_note(_DOUBT)
            expectation = Expectation(acceptance_scope=hash_scope(record, result.mask_path(item)))
            evidence = Evidence(expectation=expectation, observation=Observation())
            differences.append(
                replace(item, severity=severity, revertible=False, parent=None, evidence=evidence)
            )
        selected.append(replace(result, differences=tuple(differences), duplicate_paths=frozenset()))
    return selected


def _list_differences(
    resource: UnmanagedResource, result: ComparedResource, rater: DifferenceRater
) -> list[Difference]:
    if result.resource.outcome is Outcome.DELETED:
        return []
    if result.live is None and resource.is_rated:
        return []  # A failed read leaves the earlier findings as they are.

    value = {"Id": resource.physical_id, "Since": resource.since}
    severity = CREATED
    if resource.former_stack:
        value["RetainedBy"] = resource.former_stack
        severity = RETAINED
    elif resource.type in CREATED_TYPES and CREATED_TYPES[resource.type].grants_trust:
        severity = NEW_TRUST
    elif resource.type == "AWS::IAM::User":
        severity = NEW_USER
    existence = Difference(path=(UNMANAGED_PATH,), live=value, kind=Kind.UNDECLARED, severity=severity)
    if severity is NEW_TRUST:
        return [existence]
    critical = [item for item in result.differences if rater.is_critical(result, item)]
    if _may_have_unknown_secrets(resource):
        critical = [replace(item, hides_values=True) for item in critical]
    if severity is NEW_USER:
        return [*critical, existence]
    return critical or [existence]


def _may_have_unknown_secrets(resource: UnmanagedResource) -> bool:
    """Return whether only a former or an unchecked stack could say which of its values are secret."""
    creator = resource.creator
    may_be_deployed = creator is not None and creator.tool in (CLOUDFORMATION_TOOL, SDK_TOOL)
    return resource.has_secrets or (resource.may_be_in_stack and may_be_deployed)


def was_read(resource: ResourceResult) -> bool:
    """Return whether a scan has rated a resource. A denied secondary call only leaves a gap."""
    return resource.cause is not NotComparedCause.READ_FAILED


def list_surplus(resources: Resources, report: StackReport) -> list[str]:
    """List the harmless resources beyond `MAX_HARMLESS`. One that is critical or unread always stays.

    Ignored and accepted ones go first, then those of the least harmful type, and of these the newest.
    """
    read = {resource.logical_id for resource in report.resources if was_read(resource)}
    harmless = [
        (
            bool(item.suppression),
            resources[item.logical_id].rank,
            resources[item.logical_id].since,
            item.logical_id,
        )
        for item in report.findings
        if item.logical_id in read and item.severity.highest_level is not SeverityLevel.CRITICAL
    ]
    return [name for *_, name in sorted(harmless)[MAX_HARMLESS:]]


def find_departures(
    report: StackReport,
    owners: Mapping[str, str],
    surplus: Collection[str],
    listed: Sequence[UnmanagedResource],
) -> dict[str, ProvedClosure]:
    """Return why resources leave the watchlist, by logical id.

    Args:
        report: The scan's result.
        owners: The names of the stacks that have some resources, by logical id.
        surplus: The result of `list_surplus`.
        listed: The watchlist's resources before the scan.
    """
    departures = dict.fromkeys(surplus, _OMITTED)
    doubted = {resource.logical_id for resource in listed if resource.may_be_in_stack}
    for name, stack in owners.items():
        verb = "was found in" if name in doubted else "was imported into"
        departures[name] = ProvedClosure(FindingState.DECLARED, f"the resource {verb} stack {stack}")
    for resource in report.resources:
        if resource.outcome is Outcome.DELETED:
            departures[resource.logical_id] = _DELETED
    return departures


def find_ends(
    history: FindingHistory, report: StackReport, departures: Mapping[str, ProvedClosure]
) -> dict[str, ProvedClosure]:
    """Return the proved ends of the findings that a scan no longer reports, by key."""
    read = {resource.logical_id: resource for resource in report.resources if was_read(resource)}
    reported = {(finding.logical_id, tuple(finding.path)) for finding in report.findings}
    ends = {}
    for finding in history.list_live_findings():
        name = finding.logical_id
        path = parse_path(finding.path)
        if name in departures:
            ends[finding.key] = departures[name]
        elif name not in read or (name, path) in reported:
            continue
        elif finding.path == UNMANAGED_PATH:
            ends[finding.key] = _NOW_CRITICAL
        elif not any(gap.hides(path) for gap in read[name].gaps):
            ends[finding.key] = _NOW_HARMLESS
    return ends
