"""Turn differences into the redacted, rated items of a plan.

The severity of an item rates the drift. Its risks rate the write that undoes the drift.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any, TypeVar

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import fits_in_excerpt, format_json
from driftwarden.core.model import ABSENT, UNKNOWN, SeverityLevel
from driftwarden.core.redacted import NO_VALUE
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
from driftwarden.remediation.plan.details import list_details
from driftwarden.remediation.plan.follow_ups import list_follow_ups
from driftwarden.remediation.plan.item_risks import Consequence, WriteRisks, assess_write, rate_snapshot_value
from driftwarden.remediation.safeguards.snapshot_values import SNAPSHOT_LABEL
from driftwarden.remediation.safeguards.target_values import has_replacement
from driftwarden.remediation.write.dependents import Dependent
from driftwarden.secrets import MASK
from driftwarden.secrets.findings import strip_fingerprints

_Item = TypeVar("_Item", bound=PlanItem)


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
        findings = map(self._result.redact, differences)
        return sort_by_severity(PlannedChange.from_finding(f, **self._describe_drift(f)) for f in findings)

    def build_change(
        self, difference: Difference, written: Any, dependents: Sequence[Dependent]
    ) -> tuple[PlannedChange, list[PlanRisk]]:
        """Build the item for a revert, and its risks. `written` is the new top-level property."""
        finding = self._result.redact(difference)
        assessment = assess_write(self._checks, difference, written, dependents)
        fields, consequences = self._describe_write(finding, difference, assessment, dependents)
        restores_attachment = not difference.path
        if restores_attachment and not fits_in_excerpt(finding.expected):
            # Nothing else shows an approver to whom a restored policy grants what.
            fields["details"] = (f"writes {format_json(strip_fingerprints(finding.expected))}",)

        change = self._hash_masked_values(
            PlannedChange.from_finding(finding, **fields), difference, dependents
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
            shown = finding
        else:
            removed = replace(difference, expected=ABSENT)
            shown = replace(finding, expected=NO_VALUE)

        assessment = assess_write(self._checks, removed, removed.expected, dependents)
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
            assessment = assess_write(self._checks, replace(difference, expected=ABSENT), ABSENT, ())
            risks = self._build_risks(difference, assessment.consequences, removal=True)

        fields = self._describe_drift(finding) | self._describe_dependents(dependents) | method._asdict()
        removal = PlannedRemoval.from_finding(replace(finding, expected=NO_VALUE), **fields)
        return self._hash_masked_values(removal, difference, dependents), risks

    def _describe_write(
        self,
        finding: Finding,
        difference: Difference,
        assessment: WriteRisks,
        dependents: Sequence[Dependent],
    ) -> tuple[dict[str, Any], list[Consequence]]:
        """Return the fields of an item that can be applied, and all consequences of applying it."""
        fields = self._describe_drift(finding)
        if assessment.safeguards and not self._checks.only.names(finding.logical_id, finding.path):
            fields["safeguard"] = assessment.safeguards[0].reason
        if concern := self._checks.find_concern(difference, assessment.safeguards, dependents):
            fields.update(concern=concern.reason, reopens_access=concern.reopens_access)
        fields |= self._describe_dependents(dependents)
        if follow_ups := list_follow_ups(self._checks.scanner, self._result.record, difference):
            fields["follow_ups"] = follow_ups

        consequences = list(assessment.consequences)
        if rating := rate_snapshot_value(self._checks, difference, self._accounts):
            consequences.append(rating)
            fields["details"] = (SNAPSHOT_LABEL, *fields.get("details", ()))
            is_worse_than_drift = rating.level.rank < finding.severity.level.rank
            if is_worse_than_drift:
                fields.update(severity=rating.level, reason=rating.reason)
        return fields, consequences

    def _describe_drift(self, finding: Finding) -> dict[str, Any]:
        fields: dict[str, Any] = {"severity": finding.severity.level, "reason": finding.severity.reason}
        is_long = finding.live is not ABSENT and not fits_in_excerpt(finding.live)
        if is_long and finding.severity.level.is_at_least(SeverityLevel.HIGH):
            fields["details"] = list_details(finding, self._accounts)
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
        self, difference: Difference, consequences: Iterable[Consequence], *, removal: bool
    ) -> list[PlanRisk]:
        logical_id = self._result.record.logical_id
        path = format_path(difference.printed_path)
        return [
            PlanRisk(logical_id=logical_id, path=path, removal=removal, severity=level, reason=reason)
            for level, reason in consequences
        ]
