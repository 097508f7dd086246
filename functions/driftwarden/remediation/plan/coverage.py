"""Make a plan say what it adds to a request, and which drift it leaves.

Not every coupling of two values is declared. A plan for findings therefore warns of all other drift on its
resources and on linked ones, and not only of the partners that did not join.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Sequence
from itertools import filterfalse
from typing import Final

from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.names import truncate_list
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT
from driftwarden.properties.rules.elements import replace_element
from driftwarden.remediation.model.items import ItemKey, RefusalStep
from driftwarden.remediation.model.plan import PlanContent, RefusalKind, ScopeWarning, sort_by_severity
from driftwarden.remediation.plan.checks import ResourceChecks
from driftwarden.remediation.plan.items import ItemBuilder
from driftwarden.remediation.plan.links import find_linked_resources
from driftwarden.remediation.plan.partners import (
    CompletedRequest,
    Partner,
    PartnerExclusion,
    list_coupled,
    list_unguarded_put_backs,
)
from driftwarden.remediation.plan.selection import PlanIndex
from driftwarden.remediation.plan.step import build_refusal
from driftwarden.remediation.safeguards.replacements import list_alternatives, list_suppliers
from driftwarden.remediation.write.dry_run import Blocker
from driftwarden.scan.stack import StackScanDetails
from driftwarden.severity.revert_concerns import is_plain_weakening
from driftwarden.wording.display import format_location

_MAX_LISTED: Final = 10
_MAX_NAME_LENGTH: Final = 255
_CONTAINMENT_ADVICE: Final = ". Check that nobody removed it to contain an incident"
_STAYS: Final = "other drift stays, so check that it works with the reverted values"
_CHANGES_TOO: Final = "a value must change too, but does not become the expected one"


def add_scope_warnings(plan: PlanContent, request: CompletedRequest, scan: StackScanDetails) -> PlanContent:
    """Warn of the partners that stay, of those that joined, and of drift on the same or linked resources.

    Args:
        plan: The final plan of the request.
        request: The requested findings with their partners.
        scan: The scan that completed the request.
    """
    index = PlanIndex(plan)
    # The partners of written values that have no item of their own.
    left = {
        p.finding.id: p
        for p in request.partners
        if index.undoes(p.requested) and not index.find_item(p.finding)
    }
    blocking = {
        p.finding.id: p.finding
        for p in request.partners
        if p.exclusion is PartnerExclusion.REQUEST_REFUSED and not index.undoes(p.finding)
    }
    written = [finding for finding in request.findings if index.undoes(finding)]
    resources = {finding.logical_id for finding in written}
    # A requested finding that is not written has a refusal.
    named = left.keys() | blocking.keys() | {finding.id for finding in request.requested}
    others = [
        finding
        for finding in scan.report.findings
        if finding.logical_id in resources and finding.id not in named and _stays_open(finding, index)
    ]

    # The order is part of the plan id.
    warnings = (
        *_warn_of_partners(list(left.values()), scan, index),
        *_warn_of_added(request, index),
        *_warn_of_put_backs(
            item for item in list_unguarded_put_backs(plan, scan) if item in request.requested
        ),
        *_warn(
            "the refused value may need another. Unless that is containment or a fix, revert it first",
            blocking.values(),
        ),
        *_warn(_CHANGES_TOO, filter(index.overwrites, others)),
        *_warn(_STAYS, filterfalse(index.overwrites, others)),
        *_warn_of_linked(scan, index, named.union(finding.id for finding in others)),
    )
    return _add_warnings(plan, warnings)


def add_put_back_warnings(plan: PlanContent, scan: StackScanDetails) -> PlanContent:
    """Warn of each value that a stack's plan puts back without a concern, although it may be containment."""
    return _add_warnings(plan, tuple(_warn_of_put_backs(list_unguarded_put_backs(plan, scan))))


def _add_warnings(plan: PlanContent, warnings: tuple[ScopeWarning, ...]) -> PlanContent:
    if not warnings:
        return plan  # The plan id covers each field that is set.
    return plan.model_copy(update={"scope_warnings": (*plan.scope_warnings, *warnings)})


def _stays_open(finding: Finding, index: PlanIndex) -> bool:
    return not (finding.suppression or index.undoes(finding))


def _warn(text: str, findings: Iterable[Finding]) -> Iterator[ScopeWarning]:
    for name, members in sorted(group_by(findings, lambda finding: finding.logical_id).items()):
        yield ScopeWarning(name, f"{text}: {_format_findings(members, name)}")


def _warn_of_added(request: CompletedRequest, index: PlanIndex) -> Iterator[ScopeWarning]:
    """A source that a responder has just closed can look replaced, so a put-back asks for a check."""
    put_backs = {p.finding.logical_id for p in request.partners if not (p.is_coupled or p.exclusion)}
    added = filter(index.undoes, request.added)
    for name, text in _warn("also reverted, because it seems to belong to the same edit", added):
        advice = ""
        if name in put_backs:
            advice = _CONTAINMENT_ADVICE
        yield ScopeWarning(name, text + advice)


def _warn_of_put_backs(findings: Iterable[Finding]) -> Iterator[ScopeWarning]:
    for name, text in _warn("a removed value is put back", findings):
        yield ScopeWarning(name, text + _CONTAINMENT_ADVICE)


def _warn_of_linked(
    scan: StackScanDetails, index: PlanIndex, named: Container[str] = ()
) -> list[ScopeWarning]:
    """Warn once of each finding that stays on a linked resource, unless its id is already `named`."""
    reverted = {finding.logical_id for finding in scan.report.findings if index.undoes(finding)}
    links = find_linked_resources(reverted, scan)
    staying = [
        finding
        for finding in scan.report.findings
        if finding.logical_id in links and finding.id not in named and _stays_open(finding, index)
    ]
    text = "drift stays on a linked resource, so check that it works with the reverted values"
    return [
        ScopeWarning(name, f"{text}: {_format_findings(members, name)}")
        for name, members in sorted(group_by(staying, lambda finding: links[finding.logical_id]).items())
    ]


def _warn_of_partners(
    partners: Sequence[Partner], scan: StackScanDetails, index: PlanIndex
) -> tuple[ScopeWarning, ...]:
    """Warn of the partners that did not join. Each stays, unless AWS rejects it beside the reverted value."""
    warnings = list(_warn_of_halves((p for p in partners if not index.overwrites(p.finding)), scan, index))
    overwritten = [p for p in partners if index.overwrites(p.finding)]
    for reason, members in group_by(overwritten, lambda p: p.reason).items():
        findings = [partner.finding for partner in members]
        if members[0].exclusion in (None, PartnerExclusion.NOT_WRITABLE):
            drifted = [finding for finding in findings if not index.undoes(finding)]
            warnings += _warn(_CHANGES_TOO, drifted)
        else:
            warnings += _warn(f"a value must change too, although {reason}", findings)
    return tuple(sorted(warnings))


def _warn_of_halves(
    partners: Iterable[Partner], scan: StackScanDetails, index: PlanIndex
) -> Iterator[ScopeWarning]:
    """These warnings have no command, because an id in a request lifts the guard for containment."""
    groups = group_by(partners, lambda p: (p.requested.logical_id, p.is_coupled, p.reason))
    for (name, is_coupled, reason), members in groups.items():
        findings = [partner.finding for partner in members]
        listed = _format_findings(findings, name)
        sentences = ["this may undo only half of an edit"]
        if is_coupled:
            sentences.append(f"The reverted value may not work with {listed}, which stays because {reason}")
        else:
            if emptied := _list_emptied(members[0].requested, scan, index):
                sentences.append(f"The resource is left with no {' and no '.join(emptied)}")
            sentences.append(
                f"What is removed may have replaced {listed}, which is not put back because {reason}"
            )

        if all(map(is_plain_weakening, findings)):
            sentences.append("That edit does not look like containment")
        else:
            sentences.append("That edit may be containment or a fix, so ask its author before you revert it")
        yield ScopeWarning(name, ". ".join(sentences))


def _list_emptied(removed: Finding, scan: StackScanDetails, index: PlanIndex) -> Sequence[str]:
    """Return the name of the list that loses an element, and those of its alternatives, if all end empty."""
    result = next(item for item in scan.results if item.record.logical_id == removed.logical_id)
    values = result.live or {}
    if not isinstance(values.get(str(removed.path[0])), list):
        return ()

    names = list_alternatives(result.record, str(removed.path[0]))
    for difference, finding in zip(result.differences, result.findings, strict=True):
        if index.find_item(finding):
            values = replace_element(removed.resource_type, values, difference.path, difference.expected)
    # A read can omit the elements that other resources of the stack declare.
    deleted = {item.logical_id for item in scan.report.findings if not (item.path or index.undoes(item))}
    if any(map(values.get, names)) or list_suppliers(scan.scanner.context, result.record, names) - deleted:
        return ()
    return names


def _format_findings(findings: Iterable[Finding], logical_id: str) -> str:
    """Format `Timeout (medium, ID)` for each. A finding of another resource also gets its logical id."""
    labels = []
    for finding in sorted(findings, key=lambda item: (item.severity.level.rank, format_location(item))):
        name = format_location(finding)
        if not finding.path:
            name = f"the deleted {finding.resource_type} {name}"
        elif finding.logical_id == logical_id:
            name = format_path(finding.path)
        labels.append(f"{shorten(name, _MAX_NAME_LENGTH)} ({finding.severity.level}, {finding.id})")
    return ", ".join(truncate_list(labels, _MAX_LISTED))


def add_unplanned_findings(plan: PlanContent, scan: StackScanDetails) -> PlanContent:
    """List each open finding of `scan` as not reverted, unless its stack's plan writes or refuses it.

    One that is coupled with a written value, or is on a linked resource, also gets a warning.
    """
    index = PlanIndex(plan)
    refused = list(plan.refused)
    listed = {ItemKey(entry.logical_id, item.path_segments) for entry in refused for item in entry.changes}
    listed |= {ItemKey(entry.logical_id, ()) for entry in refused if entry.kind is RefusalKind.DELETED}
    resources = {resource.logical_id: resource for resource in scan.report.resources}

    for result in scan.results:
        unplanned = [
            (difference, finding)
            for difference, finding in zip(result.differences, result.findings, strict=True)
            if _stays_open(finding, index) and (finding.logical_id, finding.path) not in listed
        ]
        if not unplanned:
            continue
        differences, findings = zip(*unplanned, strict=True)
        items = ItemBuilder(ResourceChecks(result, scan.scanner, scan.settings.only)).build_refused(
            differences
        )
        resource = resources[result.record.logical_id]
        blocker = Blocker(RefusalKind.LEFT_ALONE, _explain_unplanned(findings), RefusalStep.IN_REASON)
        refused.append(build_refusal(resource, resource.physical_id, blocker, items))
    plan = plan.model_copy(update={"refused": sort_by_severity(refused)})
    halves = _warn_of_partners(_list_unplanned_partners(scan, index), scan, index)
    return _add_warnings(plan, (*halves, *_warn_of_linked(scan, index)))


def _list_unplanned_partners(scan: StackScanDetails, index: PlanIndex) -> list[Partner]:
    staying = [finding for finding in scan.report.findings if _stays_open(finding, index)]
    partners = {
        other.id: Partner(
            finding=other, requested=written, is_coupled=True, exclusion=PartnerExclusion.LEFT_OUT
        )
        for written in filter(index.find_item, scan.report.findings)
        for other in list_coupled(written, staying, scan)
    }
    return list(partners.values())


def _explain_unplanned(findings: Sequence[Finding]) -> str:
    cause = "a request for a stack does not write it"
    if all(item.kind is Kind.UNDECLARED or item.expected is ABSENT for item in findings):
        cause = "the template does not declare it"
    ordered = sorted(findings, key=lambda item: (item.severity.level.rank, format_path(item.path)))
    ids = " ".join(truncate_list([item.id for item in ordered], _MAX_LISTED))
    noun = "finding" if len(findings) == 1 else "findings"
    return f"left out because {cause}; to revert it, request the {noun} {ids}"
