"""Complete a request for findings, so that it undoes the whole edit.

A rule that is widened gives two findings: a wide rule was added, and the declared one is missing. To undo
only the first leaves no rule. The second is its partner. A partner is one of:

1. An expected value that the requested one may have replaced (see `safeguards/replacements.py`).
2. A value that the resource's type couples with it, such as a table's capacity with its billing mode.
3. A value that the same switch took away, such as the authorizer and the scopes of a route that was opened.

A partner joins the request unless it may be containment or another person's change. The partners of a partner
do not join. `coverage.py` words the result for the approver.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, TypeAlias

from driftwarden.compare.severity.concerns import ConcernKind
from driftwarden.core.errors import PublishError
from driftwarden.core.fallback import fall_back_to
from driftwarden.core.findings import Finding, SuppressionKind
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, UNKNOWN, Properties
from driftwarden.core.property_paths import overlaps
from driftwarden.core.selector import ResourceSelector
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.remediation.model.items import ItemKey, PlannedChange
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.plan.selection import PlanIndex, select_paths, select_resources
from driftwarden.remediation.safeguards.replacements import find_required_put_backs
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.types import ResourceType
from driftwarden.scan.stack import StackScanDetails

Planner: TypeAlias = Callable[[StackScanDetails], PlanContent]

NOT_WRITABLE: Final = "this revert cannot write it"
REQUEST_REFUSED: Final = "the requested value cannot be written"

_FOUND_EARLIER: Final = "it was found earlier, and an author is not known"
_SUPPRESSION_REASONS: Final = {
    SuppressionKind.ACCEPTANCE: "it is accepted",
    SuppressionKind.RULE: "an ignore rule covers it",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Partner:
    """A finding that may belong to the same edit as a requested one.

    Attributes:
        is_coupled: The two values only work together. Otherwise, `requested` may have replaced this one.
        exclusion: Why it does not join the request, as a clause that follows "because". Empty if it joins.
    """

    finding: Finding
    requested: Finding
    is_coupled: bool
    exclusion: str = ""


@dataclass(frozen=True, slots=True)
class CompletedRequest:
    """The requested findings with their partners. A finding can be the partner of several."""

    requested: Sequence[Finding]
    partners: Sequence[Partner] = ()

    @property
    def added(self) -> list[Finding]:
        """The findings that join the request, sorted by id."""
        by_id = {partner.finding.id: partner.finding for partner in self.partners if not partner.exclusion}
        return [by_id[finding_id] for finding_id in sorted(by_id)]

    @property
    def findings(self) -> list[Finding]:
        """All findings to revert."""
        return [*self.requested, *self.added]


def complete_request(
    requested: Sequence[Finding],
    scan: StackScanDetails,
    create_plan: Planner,
    load_history: Callable[[], FindingHistory],
) -> CompletedRequest:
    """Find the partners of the requested findings, and decide which of them join.

    Args:
        requested: Findings of `scan`.
        scan: A fresh scan of the whole stack, without a selection.
        create_plan: Plans the revert of a scan. No text of its dry runs is kept.
        load_history: Returns the stack's history. Scanners write it, so it can only exclude a partner. If it
            raises `PublishError`, none joins.
    """
    partners = list(_iter_partners(requested, scan))
    if not partners:
        return CompletedRequest(requested)

    partners = _exclude(partners, lambda partner: _check_finding(partner, scan))
    try:
        history = load_history()
    except PublishError:
        partners = _exclude(
            partners, lambda _: "the finding history, which has its author, could not be read"
        )
    else:
        tracked = {history.get_id(finding): finding for finding in history.open_findings}
        partners = _exclude(partners, lambda partner: _check_history(partner, tracked))
    return _check_writes(CompletedRequest(requested, partners), scan, create_plan)


def _exclude(partners: Sequence[Partner], find_reason: Callable[[Partner], str]) -> list[Partner]:
    return [replace(partner, exclusion=partner.exclusion or find_reason(partner)) for partner in partners]


def _iter_partners(requested: Sequence[Finding], scan: StackScanDetails) -> Iterator[Partner]:
    """Yield the partners that are not requested themselves, including the suppressed ones."""
    ids = {finding.id for finding in requested}
    others = [finding for finding in scan.report.findings if finding.id not in ids]
    restorable = [finding for finding in others if finding.expected is not ABSENT or not finding.path]
    items = ((finding.logical_id, _build_item(finding, scan)) for finding in (*requested, *restorable))
    put_backs = find_required_put_backs(scan.scanner.context, items)

    for finding in requested:
        coupled = {other.id for other in list_coupled(finding, others, scan)}
        replaced = set(put_backs.get(ItemKey(finding.logical_id, finding.path), ()))
        for other in others:
            if other.id in coupled:
                yield Partner(finding=other, requested=finding, is_coupled=True)
            elif (other.logical_id, other.path) in replaced and not _is_other_setting(finding, other):
                yield Partner(finding=other, requested=finding, is_coupled=False)


def _build_item(finding: Finding, scan: StackScanDetails) -> PlannedChange:
    """Return the write that undoes a finding. It is only compared, and never shown."""
    record = scan.state.records.get(finding.logical_id)
    if record and not finding.path:
        return PlannedChange.model_validate({"path": "", "to": record.properties})
    return PlannedChange.from_finding(finding)


def _is_other_setting(requested: Finding, other: Finding) -> bool:
    """Return whether two findings merely share a top-level property, as two variables of a function do."""
    if (requested.logical_id, requested.path[:1]) != (other.logical_id, other.path[:1]):
        return False
    return requested.path[:-1] != other.path[:-1] or isinstance(other.live, str | int | float)


@fall_back_to(lambda *_: [])
def list_coupled(finding: Finding, others: Iterable[Finding], scan: StackScanDetails) -> list[Finding]:
    """Return those of `others` that only work together with a finding. All are findings of `scan`."""
    declaration = get_declaration(finding.resource_type)
    live = next((item.live for item in scan.results if item.record.logical_id == finding.logical_id), None)
    if not declaration or live is None:
        return []

    paths = []
    for own, coupled in _iter_couplings(declaration, live):
        if overlaps(finding.path, [tuple(path.split(".")) for path in own]):
            paths += [tuple(path.split(".")) for path in coupled]
    return [
        other for other in others if other.logical_id == finding.logical_id and overlaps(other.path, paths)
    ]


def _iter_couplings(
    declaration: ResourceType, live: Properties
) -> Iterator[tuple[Sequence[str], Sequence[str]]]:
    """Yield dotted paths, with those that are coupled to them."""
    # A value that AWS derives needs no write.
    dependencies = [item for item in declaration.dependencies if item.on and item.value is not UNKNOWN]
    for item in dependencies:
        yield item.on, item.paths
        yield item.paths, item.on

    in_force = [item for item in dependencies if item.when(live)]
    for same_switch in group_by(in_force, lambda item: item.on).values():
        taken_away = [path for item in same_switch for path in item.paths]
        yield taken_away, taken_away

    for group in declaration.reverted_together:
        for path in group:
            yield [path], [other for other in group if other != path]


def _check_finding(partner: Partner, scan: StackScanDetails) -> str:
    finding = partner.finding
    if finding.suppression:
        return _SUPPRESSION_REASONS.get(finding.suppression.kind, "a deploy set its value")
    if scan.state.acceptances_error:
        return "the accepted values could not be loaded, and it may be one of them"
    if partner.is_coupled:
        return ""
    # A responder's detachment beside an intruder's attachment looks the same as a replacement.
    if finding.path[:1] == ("ManagedPolicyArns",):
        return "a managed policy is attached again only on request"
    if finding.live not in (ABSENT, []):
        return "it was changed rather than removed"
    return ""


def _check_history(partner: Partner, tracked: Mapping[str, TrackedFinding]) -> str:
    """Return why the history suggests two edits, or ""."""
    own = tracked.get(partner.finding.id)
    if own is None:
        return ""

    requested = tracked.get(partner.requested.id)
    if requested is None:
        return _FOUND_EARLIER

    first = own.attribution.author
    second = requested.attribution.author
    if first and second and first.identities and second.identities:
        # An earlier writer counts where no write is known to have set the value.
        writers = (*(first.writers or first.identities), *(second.writers or second.identities))
        if len({writer.key for writer in writers}) > 1:
            return "it may have another author"
        if all(author.writers and not author.has_gaps for author in (first, second)):
            return ""
    # The requested finding can be as old as its partner, and have the value of a later edit.
    is_value_older = own.timeline.found_at < requested.timeline.found_at
    if is_value_older or own.timeline.first_seen < requested.timeline.first_seen:
        return _FOUND_EARLIER
    return ""


def _check_writes(
    request: CompletedRequest, scan: StackScanDetails, create_plan: Planner
) -> CompletedRequest:
    """Exclude the partners that a trial plan refuses or guards."""
    if not request.added:
        return request

    only = ResourceSelector().with_findings(request.findings)
    limited = select_paths(select_resources(scan, only), only)
    # A selector in the settings would clear the safeguards of the paths that it names. Without one, only what
    # counts as drift is planned.
    settings = replace(scan.settings, strict=True, undeclared="drift")
    trial = PlanIndex(create_plan(replace(limited, settings=settings)))
    checked = replace(request, partners=_exclude(request.partners, lambda item: _check_write(item, trial)))
    if len(checked.added) == len(request.added):
        return checked
    # The remaining writes may have needed an excluded one.
    return _check_writes(checked, scan, create_plan)


def _check_write(partner: Partner, trial: PlanIndex) -> str:
    item = trial.find_item(partner.finding)
    if item is None:
        return NOT_WRITABLE
    if not trial.undoes(partner.requested):
        return REQUEST_REFUSED
    guard = item.safeguard or item.concern
    is_only_unknown = item.concern_kind is ConcernKind.UNKNOWN and not item.safeguard
    if not guard or (partner.is_coupled and is_only_unknown):
        return ""
    return f"its revert needs a review ({guard})"
