"""Turn differences into the redacted, rated items of a plan.

The severity of an item rates the drift. These describe the write that undoes it:

    risk: A rated consequence, which the plan shows as a warning.
    safeguard: Why the item is applied only if its own path is selected, such as "it denies access".
    concern: Why the gate leaves the item out of a request for a whole stack, such as "it loses data".
    dependent: Another value that has to change together with the item.
    follow-up: A step that someone must take before the reverted value has an effect.

A difference without a path stands for a deleted attachment, such as a bucket policy, which is put back whole.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final, NamedTuple, TypeVar

from driftwarden.compare import ComparisonContext
from driftwarden.compare.severity.classify import StackClassifier
from driftwarden.compare.severity.concerns import UNKNOWN_EFFECT, UNREAD_GROUP, Concern
from driftwarden.compare.severity.policies import extract_statements
from driftwarden.compare.severity.revert_concerns import iter_concerns
from driftwarden.compare.severity.risks import classify_update
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import fits_in_excerpt, format_json
from driftwarden.core.model import ABSENT, UNKNOWN, ResourceState, SeverityLevel
from driftwarden.core.redacted import NO_VALUE
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.digest import compute_values_digest
from driftwarden.remediation.model.items import (
    DependentChange,
    PlanItem,
    PlannedChange,
    PlannedRemoval,
    RemovalMethod,
)
from driftwarden.remediation.model.plan import PlanRisk, sort_by_severity
from driftwarden.remediation.plan.details import list_details
from driftwarden.remediation.safeguards.deleted_resources import DeletionChecker
from driftwarden.remediation.safeguards.imported import find_import_refusal
from driftwarden.remediation.safeguards.masked_values import loses_masked_value, restores_masked_value
from driftwarden.remediation.safeguards.model import Safeguard
from driftwarden.remediation.safeguards.rules import SafeguardFinder
from driftwarden.remediation.safeguards.snapshot_values import SNAPSHOT_LABEL, is_from_snapshot
from driftwarden.remediation.safeguards.target_values import has_replacement
from driftwarden.remediation.write.dependents import Dependent
from driftwarden.resources.registry import find_recreation, get_declaration
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import SnapshotComparer
from driftwarden.secrets import MASK
from driftwarden.secrets.findings import strip_fingerprints
from driftwarden.secrets.physical_ids import mask_physical_id

_LOST_VALUE: Final = "a masked value is lost, because no copy of it is kept; save it first if it is needed"
_LOSES_DATA: Final = Concern("it loses data")
_ACCESS_TAG_RULE: Final = "C-TAGABAC"
"""The severity rule for a tag on which access control or backups depend."""
_Item = TypeVar("_Item", bound=PlanItem)


class ItemBuilder:
    """Builds the plan items of one resource. `risks` collects the consequences of applying them.

    An item gets no safeguard if the scan's selector `only` already has its path. The `_describe` methods
    return fields of `PlanItem`, by name. They omit empty ones, because the plan id covers each field that
    is set.
    """

    def __init__(
        self,
        result: ResourceScanResult,
        scanner: ResourceScanner,
        only: ResourceSelector,
        compare_snapshot: SnapshotComparer | None = None,
    ) -> None:
        self.deletions = DeletionChecker(scanner, compare_snapshot)
        self.risks: list[PlanRisk] = []
        self._result = result
        self._only = only
        self._scanner = scanner
        self._accounts: list[str] = []
        if scanner.context.account_id:
            self._accounts.append(scanner.context.account_id)
        self._safeguards = SafeguardFinder(result, scanner, self.deletions)

    def is_named(self, difference: Difference) -> bool:
        """Return whether the scan selects a difference by its own path."""
        return self._only.names(self._result.record.logical_id, difference.printed_path)

    def find_unattached(self) -> str:
        """Return a refusal if a write needs a deleted attachment that is not selected too, or ""."""
        recreation = find_recreation(self._result.record.resource_type)
        if recreation is None:
            return ""
        for other in recreation.requires(self._result.record, self._scanner.context):
            if not self._only.names(other.logical_id, ()) and self.deletions.is_deleted(other.logical_id):
                return f"it needs {other.logical_id}, which was deleted; select both, or restore that first"
        return ""

    def find_undeployed_grant(self, difference: Difference) -> str:
        """Return a refusal if a write grants access that only an import declared, or ""."""
        return find_import_refusal(self._scanner, self._result.record, difference, self._may_grant)

    def _may_grant(self, difference: Difference) -> bool:
        if not difference.path or any(item.reopens_access for item in self._safeguards.list_all(difference)):
            return True
        # Any value with a concern, such as code or a trust anchor, can give access if it is written.
        is_written = difference.expected is not ABSENT
        concerns = (item for item in self._iter_concerns(difference) if item != _LOSES_DATA)
        return any(is_written or item.reopens_access for item in concerns)

    def build_refused(self, differences: Iterable[Difference]) -> tuple[PlannedChange, ...]:
        """Build the items for differences that are not reverted."""
        findings = map(self._result.redact, differences)
        return sort_by_severity(PlannedChange.from_finding(f, **self._describe(f)) for f in findings)

    def build_change(
        self, difference: Difference, written: Any, dependents: Sequence[Dependent]
    ) -> PlannedChange:
        """Build the item for a revert. `written` is the new value of its top-level property."""
        finding = self._result.redact(difference)
        safeguards = self._record_risks(difference, written, dependents, removal=False)
        fields = self._describe(finding, safeguards)
        fields |= self._describe_concern(difference, safeguards, dependents)
        fields |= self._describe_dependents(dependents)
        fields |= self._describe_follow_ups(difference)
        fields |= self._rate_snapshot_value(difference, fields, removal=False)
        if not difference.path and not fits_in_excerpt(finding.expected):
            # Nothing else shows an approver to whom a restored policy grants what.
            fields["details"] = (f"writes {format_json(strip_fingerprints(finding.expected))}",)

        change = PlannedChange.from_finding(finding, **fields)
        return self._digest_masked_values(change, difference, dependents)

    def build_removal(
        self, difference: Difference, method: RemovalMethod, dependents: Sequence[Dependent]
    ) -> PlannedRemoval:
        """Build the item for a removal. `method` must be redacted."""
        finding = self._result.redact(difference)
        # A removal either writes an earlier or initial value, or leaves none.
        if has_replacement(difference) and not method.cannot:
            removed = difference
            shown = finding
        else:
            removed = replace(difference, expected=ABSENT)
            shown = replace(finding, expected=NO_VALUE)

        safeguards = []
        if not method.cannot:
            safeguards = self._record_risks(removed, removed.expected, dependents, removal=True)
        # The quarantine of a leaked key is never removed. Someone may do that by hand, so show the risks.
        if finding.severity.is_leaked_key:
            self._record_risks(removed, ABSENT, (), removal=True)

        shown_as_risks = {safeguard.consequence for safeguard in safeguards}
        warnings = tuple(text for text in method.warnings if text not in shown_as_risks)
        fields = self._describe(finding, safeguards) | self._describe_dependents(dependents)
        if not method.cannot:
            fields |= self._describe_concern(removed, safeguards, dependents)
            fields |= self._describe_follow_ups(difference)
            fields |= self._rate_snapshot_value(removed, fields, removal=True)

        removal = PlannedRemoval.from_finding(
            shown,
            how=method.how,
            cannot=method.cannot,
            warnings=warnings,
            **fields,
        )
        return self._digest_masked_values(removal, difference, dependents)

    def _digest_masked_values(
        self, item: _Item, difference: Difference, dependents: Sequence[Dependent]
    ) -> _Item:
        """Add a digest of the real values if the item shows a mask, so that a later edit is noticed."""
        if MASK not in str(item.model_dump(include={"path", "from_", "dependents"})):
            return item
        changes = [difference, *(dependent.to_difference() for dependent in dependents)]
        return item.set_masked_digest(compute_values_digest(changes))

    def _rate_snapshot_value(
        self, difference: Difference, fields: Mapping[str, Any], *, removal: bool
    ) -> dict[str, Any]:
        """Add a risk for a write whose value comes from the snapshot, and return the fields to override.

        A compromised scanner could have chosen that value, so the write is rated like a manual edit. If that
        rating is more severe than the drift's, it replaces the item's severity and reason.
        """
        if not is_from_snapshot(self._result, difference):
            return {}
        record = self._result.record
        state = self._scanner.state
        edit = Difference(path=difference.path, expected=difference.live, live=difference.expected)
        classifier = StackClassifier(state.records, self._accounts)
        rating = classifier.classify(edit, record.resource_type, record.baseline)
        reason = self._scanner.resolver.redactor.redact_text(f"{SNAPSHOT_LABEL}; as an edit: {rating.reason}")
        path = format_path(difference.printed_path)
        self.risks.append(
            PlanRisk(
                logical_id=record.logical_id, path=path, removal=removal, severity=rating.level, reason=reason
            )
        )

        overrides: dict[str, Any] = {"details": (SNAPSHOT_LABEL, *fields.get("details", ()))}
        if rating.level.rank < fields["severity"].rank:
            overrides.update(severity=rating.level, reason=reason)
        return overrides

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

    def _describe_follow_ups(self, difference: Difference) -> dict[str, Any]:
        record = self._result.record
        context = self._scanner.context
        declaration = get_declaration(record.resource_type)
        if declaration is None or declaration.follow_up is None or not difference.path:
            return {}
        stack = _MaskedLookup(context)
        name = str(difference.path[0])
        steps = declaration.follow_up.list_steps(name, stack.mask(record), stack, context.region)
        if not steps:
            return {}
        return {"follow_ups": tuple(map(self._scanner.resolver.redactor.redact_text, steps))}

    def _record_risks(
        self, difference: Difference, written: Any, dependents: Sequence[Dependent], *, removal: bool
    ) -> list[Safeguard]:
        """Add the consequences of a write to `risks`. Return the safeguards that do more than warn."""
        record = self._result.record
        path = format_path(difference.printed_path)
        if difference.path:
            changes = [difference]
        else:
            # A deleted attachment is put back with all its properties.
            changes = [Difference(path=(name,), expected=value) for name, value in written.items()]
        changes += _list_known_changes(dependents)

        rated = [
            (severity.level, severity.reason)
            for change in changes
            for severity in classify_update(record, change.path, change.live, change.expected)
        ]
        safeguards = self._safeguards.list_all(difference)
        rated += ((safeguard.level, safeguard.consequence) for safeguard in safeguards)
        if loses_masked_value(self._result, difference, written):
            rated.append((SeverityLevel.MEDIUM, _LOST_VALUE))

        self.risks += (
            PlanRisk(logical_id=record.logical_id, path=path, removal=removal, severity=level, reason=reason)
            for level, reason in rated
        )
        return [safeguard for safeguard in safeguards if safeguard.reason]

    def _describe_concern(
        self, difference: Difference, safeguards: Sequence[Safeguard], dependents: Sequence[Dependent]
    ) -> dict[str, Any]:
        """Describe one concern: the first that reopens access, or else the first of all."""
        # Only a safeguard that reopens access counts. The others can stop applying during a run, and the
        # item must then still equal the approved one.
        concerns = [Concern(item.reason, reopens_access=True) for item in safeguards if item.reopens_access]
        for change in (difference, *_list_known_changes(dependents)):
            if change.path:
                concerns += self._iter_concerns(change)
        if not concerns:
            return {}

        worst = max(concerns, key=lambda concern: concern.reopens_access)
        return {"concern": worst.reason, "reopens_access": worst.reopens_access}

    def _iter_concerns(self, difference: Difference) -> Iterator[Concern]:
        result = self._result
        if restores_masked_value(result, difference):
            yield Concern("it restores a credential", reopens_access=True)
        is_lost = loses_masked_value(result, difference, difference.expected)
        if is_lost or self._safeguards.list_data_losses(difference):
            yield _LOSES_DATA
        if difference.severity and difference.severity.rule == _ACCESS_TAG_RULE:
            yield Concern(difference.severity.reason)

        if difference.kind is not Kind.ADDITION or extract_statements(difference.live):
            yield from iter_concerns(difference, result.record.resource_type, result.live or {})
        elif difference.path[0] == "Members":
            # A user was added to a group, whose policies may deny access as well as grant it.
            yield UNREAD_GROUP
        elif not (difference.severity and difference.severity.highest_level.is_at_least(SeverityLevel.HIGH)):
            # An added child that is rated high is a grant. Any other may be a limit or a schedule.
            yield UNKNOWN_EFFECT

    def _describe(self, finding: Finding, safeguards: Sequence[Safeguard] = ()) -> dict[str, Any]:
        fields: dict[str, Any] = {"severity": finding.severity.level, "reason": finding.severity.reason}
        if safeguards and not self._only.names(finding.logical_id, finding.path):
            fields["safeguard"] = safeguards[0].reason
        is_long = finding.live is not ABSENT and not fits_in_excerpt(finding.live)
        if is_long and finding.severity.level.is_at_least(SeverityLevel.HIGH):
            fields["details"] = list_details(finding, self._accounts)
        return fields


def _list_known_changes(dependents: Sequence[Dependent]) -> list[Difference]:
    """Return the dependent changes, except for those whose new value AWS chooses."""
    return [dependent.to_difference() for dependent in dependents if dependent.value is not UNKNOWN]


class _MaskedLookup(NamedTuple):
    """Looks up the stack's resources without the physical ids that were built from a secret."""

    context: ComparisonContext

    def mask(self, record: ResourceState) -> ResourceState:
        return replace(record, physical_id=mask_physical_id(record, self.context.siblings))

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        return map(self.mask, self.context.find_by_type(*type_names))
