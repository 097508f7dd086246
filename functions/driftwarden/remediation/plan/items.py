"""Turn differences into the redacted, rated items of a plan.

The severity of an item rates the drift. Its risks rate the write that undoes the drift.

An item shows each field that its write changes. That can be more than the edit changed: a list element is
written as declared, so it loses the fields that the template omits.

An item also lists the steps that someone must take before the reverted value has an effect, such as deploying
an API.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, Final, NamedTuple, TypeVar

from driftwarden.compare import ComparisonContext
from driftwarden.compare.changed_fields import add_fields
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.rules.elements import get_element
from driftwarden.compare.severity.classify import StackClassifier
from driftwarden.compare.severity.risks import classify_update
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import fits_in_excerpt, format_json
from driftwarden.core.model import ABSENT, UNKNOWN, ResourceState, SeverityLevel
from driftwarden.remediation.model.hashes import compute_values_hash
from driftwarden.remediation.model.items import (
    DependentChange,
    PlanItem,
    PlannedChange,
    PlannedRemoval,
    RemovalMethod,
)
from driftwarden.remediation.model.plan import PlanRisk, sort_by_severity
from driftwarden.remediation.plan.checks import ResourceChecks
from driftwarden.remediation.safeguards.masked_values import loses_masked_value
from driftwarden.remediation.safeguards.model import Safeguard
from driftwarden.remediation.safeguards.snapshot_values import SNAPSHOT_LABEL, is_from_snapshot
from driftwarden.remediation.safeguards.target_values import has_replacement
from driftwarden.remediation.write.dependents import Dependent, list_known_changes
from driftwarden.reports.description import describe_reason
from driftwarden.reports.sentence import build_summary
from driftwarden.resources.registry import get_declaration
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets import MASK
from driftwarden.secrets.output.findings import strip_fingerprints
from driftwarden.secrets.output.physical_ids import mask_physical_id

_Item = TypeVar("_Item", bound=PlanItem)

_LOST_VALUE: Final = "a masked value is lost, because no copy of it is kept; save it first if it is needed"


class _Consequence(NamedTuple):
    """What a write may cause, such as a weakened protection."""

    level: SeverityLevel
    reason: str


class _WriteRisks(NamedTuple):
    """What a write may cause.

    Attributes:
        ratings: What the severity rules say about the written value alone.
        consequences: The other reasons for a warning.
        safeguards: Those that keep the write out of a revert of a whole stack.
        effects: The consequences that need no warning.
    """

    ratings: Sequence[_Consequence]
    consequences: Sequence[_Consequence]
    safeguards: Sequence[Safeguard]
    effects: Sequence[str]


class ItemBuilder:
    """Builds the plan items of one resource.

    The `_describe` methods return fields of `PlanItem`, by name. They omit empty ones, because the plan id
    covers each field that is set.
    """

    def __init__(self, checks: ResourceChecks) -> None:
        self._checks = checks
        self._result = checks.result
        self._accounts: list[str] = []
        if account := checks.scanner.context.account_id:
            self._accounts.append(account)

    def build_refused(self, differences: Iterable[Difference]) -> tuple[PlannedChange, ...]:
        """Build the items for differences that are not reverted."""
        items = []
        for difference in differences:
            fields = self._describe_drift(self._result.redact(difference))
            items.append(PlannedChange.from_finding(self._redact_values(difference), **fields))
        return sort_by_severity(items)

    def _redact_values(self, difference: Difference) -> Finding:
        """A write restores no undeclared field of an element, so leave out those that the snapshot has."""
        return self._result.redact(replace(difference, snapshot_change=None))

    def build_change(
        self, difference: Difference, written: Any, dependents: Sequence[Dependent]
    ) -> tuple[PlannedChange, list[PlanRisk]]:
        """Build the item for a revert, and its risks. `written` is the new top-level property."""
        finding = self._result.redact(difference)
        assessment = _assess_write(self._checks, difference, written, dependents)
        fields, consequences = self._describe_write(finding, difference, assessment, dependents)
        restores_attachment = not difference.path
        if restores_attachment and not fits_in_excerpt(finding.expected):
            # Nothing else shows an approver to whom a restored policy grants what.
            fields["details"] = (f"writes {format_json(strip_fingerprints(finding.expected))}",)

        write = None
        if difference.path:
            write = self._redact_values(_compare_with_written(self._checks, difference, written))
        change = self._hash_masked_values(
            PlannedChange.from_finding(finding, write, **fields), difference, dependents
        )
        return change, self._build_risks(difference, consequences, removal=False)

    def build_removal(
        self, difference: Difference, method: RemovalMethod, dependents: Sequence[Dependent]
    ) -> tuple[PlannedRemoval, list[PlanRisk]]:
        """Build the item for a removal, and its risks. `method` must be redacted."""
        if method.cannot:
            return self._build_refused_removal(difference, method, dependents)

        finding = self._result.redact(difference)
        # A removal either writes an earlier or initial value, or leaves none.
        if has_replacement(difference):
            removed = difference
        else:
            removed = replace(difference, expected=ABSENT)
        shown = self._redact_values(removed)

        assessment = _assess_write(self._checks, removed, removed.expected, dependents)
        assessment = assessment._replace(effects=(*assessment.effects, *method.effects))
        fields, consequences = self._describe_write(finding, removed, assessment, dependents)
        shown_as_risks = {safeguard.consequence for safeguard in assessment.safeguards}
        warnings = tuple(text for text in method.warnings if text not in shown_as_risks)
        removal = PlannedRemoval.from_finding(shown, how=method.how, cannot="", warnings=warnings, **fields)
        risks = self._build_risks(difference, consequences, removal=True)
        return self._hash_masked_values(removal, difference, dependents), risks

    def _build_refused_removal(
        self, difference: Difference, method: RemovalMethod, dependents: Sequence[Dependent]
    ) -> tuple[PlannedRemoval, list[PlanRisk]]:
        finding = self._result.redact(difference)
        risks = []
        # The quarantine of a leaked key is never removed. Someone may do that by hand, so show the risks.
        if finding.severity.is_leaked_key:
            assessment = _assess_write(self._checks, replace(difference, expected=ABSENT), ABSENT, ())
            consequences = (*assessment.ratings, *assessment.consequences)
            risks = self._build_risks(difference, consequences, removal=True)

        fields = self._describe_drift(finding) | self._describe_dependents(dependents)
        fields.update(how=method.how, cannot=method.cannot, warnings=method.warnings)
        shown = self._redact_values(replace(difference, expected=ABSENT))
        removal = PlannedRemoval.from_finding(shown, **fields)
        return self._hash_masked_values(removal, difference, dependents), risks

    def _describe_write(
        self,
        finding: Finding,
        difference: Difference,
        assessment: _WriteRisks,
        dependents: Sequence[Dependent],
    ) -> tuple[dict[str, Any], list[_Consequence]]:
        """Return the fields of an item that can be applied, and all consequences of applying it."""
        fields = self._describe_drift(finding)
        if assessment.safeguards and not self._checks.only.names(finding.logical_id, finding.path):
            fields["safeguard"] = assessment.safeguards[0].reason
        if concern := self._checks.find_concern(difference, assessment.safeguards, dependents):
            fields.update(concern=concern.reason, reopens_access=concern.reopens_access)
        fields |= self._describe_dependents(dependents)
        if follow_ups := _list_follow_ups(self._checks.scanner, self._result.record, difference):
            fields["follow_ups"] = follow_ups
        if assessment.effects:
            fields["effects"] = tuple(assessment.effects)

        consequences = list(assessment.consequences)
        # Only a concern considers an element's list: narrowing a range adds a rule, but allows nothing more.
        if concern or not difference.parent or difference.kind is Kind.ADDITION:
            consequences += assessment.ratings
        if rating := _rate_snapshot_value(self._checks, difference, self._accounts):
            if concern or rating.level.is_at_least(SeverityLevel.HIGH):
                consequences.append(rating)
            fields["details"] = (SNAPSHOT_LABEL,)
            is_worse_than_drift = rating.level.rank < finding.severity.level.rank
            if is_worse_than_drift:
                fields.update(severity=rating.level, reason=rating.reason, rates_write=True)
        return fields, consequences

    def _describe_drift(self, finding: Finding) -> dict[str, Any]:
        summary = build_summary(finding)
        fields: dict[str, Any] = {
            "severity": finding.severity.level,
            "rule": finding.severity.rule,
            "reason": finding.severity.reason,
            "summary": summary.text,
        }
        if summary.lead:
            fields["summary_lead"] = summary.lead
        if finding.severity.is_stricter:
            fields["is_stricter"] = True
        return fields

    def _describe_dependents(self, dependents: Sequence[Dependent]) -> dict[str, Any]:
        changes = []
        for dependent in dependents:
            if dependent.value is UNKNOWN:
                finding = self._result.redact(Difference(path=dependent.path))
            else:
                finding = self._result.redact(dependent.to_difference())
            changes.append(DependentChange.from_finding(finding, dependent.reason))
        if not changes:
            return {}
        return {"dependents": tuple(changes)}

    def _hash_masked_values(
        self, item: _Item, difference: Difference, dependents: Sequence[Dependent]
    ) -> _Item:
        """Add a hash of the real values if the item shows a mask, so that a later edit is noticed."""
        if MASK not in str(item.model_dump(include={"path", "from_", "dependents"})):
            return item
        changes = [difference, *(dependent.to_difference() for dependent in dependents)]
        return item.set_masked_hash(compute_values_hash(changes))

    def _build_risks(
        self, difference: Difference, consequences: Iterable[_Consequence], *, removal: bool
    ) -> list[PlanRisk]:
        logical_id = self._result.record.logical_id
        path = format_path(difference.printed_path)
        return [
            PlanRisk(logical_id=logical_id, path=path, removal=removal, severity=level, reason=reason)
            for level, reason in consequences
        ]


def _assess_write(
    checks: ResourceChecks, difference: Difference, written: Any, dependents: Sequence[Dependent]
) -> _WriteRisks:
    """Rate the write that undoes a difference with the value `written`, and also changes `dependents`."""
    if difference.path:
        changes = [difference]
    else:
        # A deleted attachment is put back with all its properties.
        changes = [Difference(path=(name,), expected=value) for name, value in written.items()]
    changes += list_known_changes(dependents)

    ratings = []
    for change in changes:
        for severity in classify_update(checks.result.record, change.path, change.live, change.expected):
            ratings.append(_Consequence(severity.level, severity.reason))

    found = checks.safeguards.list_all(difference)
    safeguards = [safeguard for safeguard in found if not safeguard.is_note]
    notes = [safeguard.consequence for safeguard in found if safeguard.is_note]
    consequences = [_Consequence(safeguard.level, safeguard.consequence) for safeguard in safeguards]
    if loses_masked_value(checks.result, difference, written):
        consequences.append(_Consequence(SeverityLevel.MEDIUM, _LOST_VALUE))
    return _WriteRisks(
        ratings, consequences, safeguards, (*checks.safeguards.list_effects(difference), *notes)
    )


def _rate_snapshot_value(
    checks: ResourceChecks, difference: Difference, own_accounts: list[str]
) -> _Consequence | None:
    """Rate a write whose value comes from the snapshot. Return None for any other.

    A compromised scanner could have chosen that value, so the write is rated like a manual edit.
    """
    if not is_from_snapshot(checks.result, difference):
        return None

    record = checks.result.record
    edit = Difference(path=difference.path, expected=difference.live, live=difference.expected)
    classifier = StackClassifier(checks.scanner.state.records, own_accounts)
    rating = classifier.classify(edit, record.resource_type, record.baseline)
    reason = SNAPSHOT_LABEL
    if effect := describe_reason(rating):
        reason += f"; as an edit: {effect}"
    return _Consequence(rating.level, checks.scanner.resolver.redactor.redact_text(reason))


def _compare_with_written(checks: ResourceChecks, difference: Difference, written: Any) -> Difference:
    """Return the difference of the live value from the written one. The edit's own fields come first."""
    result = checks.result.select_copy(difference.target)
    record = result.record
    live = result.live or {}
    after = {**live, str(difference.path[0]): written}
    values = [get_element(record.resource_type, side, difference.path) for side in (after, live)]
    if ABSENT in values:
        return difference

    # A capture is complete, so the differ also reports the live fields that the written value lacks.
    differ = ResourceDiffer.from_record(
        replace(record, cdkd_capture=after, template_paths=()), after, checks.scanner.context
    )
    write = replace(difference, expected=values[0], live=values[1])
    write = add_fields(differ, live, write)
    ranks = {field.live: rank for rank, field in enumerate(difference.fields)}
    return write.with_fields(sorted(write.fields, key=lambda field: ranks.get(field.live, len(ranks))))


def _list_follow_ups(
    scanner: ResourceScanner, record: ResourceState, difference: Difference
) -> tuple[str, ...]:
    """Return the redacted steps that the resource's type declares for the reverted property."""
    declaration = get_declaration(record.resource_type)
    if declaration is None or declaration.follow_up is None or not difference.path:
        return ()

    stack = _MaskedLookup(scanner.context)
    property_name = str(difference.path[0])
    steps = declaration.follow_up.list_steps(property_name, stack.mask(record), stack, scanner.context.region)
    return tuple(map(scanner.resolver.redactor.redact_text, steps))


class _MaskedLookup(NamedTuple):
    """Looks up the stack's resources without the physical ids that were built from a secret."""

    context: ComparisonContext

    def mask(self, record: ResourceState) -> ResourceState:
        return replace(record, physical_id=mask_physical_id(record, self.context.siblings))

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        return map(self.mask, self.context.find_by_type(*type_names))
