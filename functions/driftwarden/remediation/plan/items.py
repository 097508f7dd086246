"""Turn differences into the redacted, rated items of a plan."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final, NamedTuple, TypeVar

from driftwarden.compare import ComparisonContext
from driftwarden.compare.severity.classify import StackClassifier
from driftwarden.compare.severity.concerns import UNKNOWN_EFFECT, UNREAD_GROUP, Concern, iter_concerns
from driftwarden.compare.severity.leaf_changes import split_change
from driftwarden.compare.severity.policies import extract_statements
from driftwarden.compare.severity.risks import classify_update
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import fits_in_excerpt, format_json, shorten
from driftwarden.core.model import ABSENT, UNKNOWN, ResourceState, SeverityLevel
from driftwarden.core.redacted import NO_VALUE
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.digest import compute_values_digest
from driftwarden.remediation.model.plan import (
    DependentChange,
    PlanItem,
    PlannedChange,
    PlannedRemoval,
    PlanRisk,
    RemovalMethod,
    sort_by_severity,
)
from driftwarden.remediation.safeguards.deleted_resources import DeletionChecker
from driftwarden.remediation.safeguards.imported import find_import_refusal
from driftwarden.remediation.safeguards.rules import (
    Safeguard,
    SafeguardFinder,
    loses_masked_value,
    restores_masked_value,
)
from driftwarden.remediation.safeguards.snapshot_values import SNAPSHOT_LABEL, is_from_snapshot
from driftwarden.remediation.safeguards.target_values import has_replacement
from driftwarden.remediation.write.dependents import Dependent
from driftwarden.resources.registry import find_recreation, get_declaration
from driftwarden.scan.resource.scanner import ResourceScanner, ResourceScanResult
from driftwarden.scan.stack import SnapshotComparer
from driftwarden.secrets import MASK
from driftwarden.secrets.findings import strip_fingerprints
from driftwarden.secrets.physical_ids import mask_physical_id

_LOST_VALUE: Final = "a masked value is lost, because no copy of it is kept; save it first if it is needed"
_LOSES_DATA: Final = Concern("it loses data")
_MAX_DETAILS: Final = 20
_MAX_FIELD_LENGTH: Final = 400
_Item = TypeVar("_Item", bound=PlanItem)


class ItemBuilder:
    """Builds the plan items of one resource. `risks` collects the consequences of applying them.

    An item that the scan's selector `only` names needs no second selection.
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
        self._account = scanner.context.account_id or ""
        self._safeguards = SafeguardFinder(result, scanner, self.deletions)

    def is_named(self, difference: Difference) -> bool:
        """Return whether the scan selects a difference by its own path."""
        return self._only.names(self._result.record.logical_id, difference.printed_path)

    def find_unattached(self) -> str:
        """Return a refusal if a write needs a deleted attachment that is not selected too, or ""."""
        recreation = find_recreation(self._result.record.resource_type)
        for other in recreation.requires(self._result.record, self._scanner.context) if recreation else ():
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
        safeguards = self._assess(difference, written, dependents, removal=False)
        fields = self._describe(finding, safeguards) | self._describe_concern(
            difference, safeguards, dependents
        )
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
        is_replaced = has_replacement(difference) and not method.cannot
        finding = self._result.redact(difference)
        removed = difference if is_replaced else replace(difference, expected=ABSENT)
        safeguards = (
            [] if method.cannot else self._assess(removed, removed.expected, dependents, removal=True)
        )
        if finding.severity.is_leaked_key:  # It is refused, but someone may detach it by hand.
            self._assess(removed, ABSENT, (), removal=True)
        warnings = tuple(text for text in method.warnings if all(text != s.consequence for s in safeguards))
        fields = self._describe(finding, safeguards) | self._describe_dependents(dependents)
        if not method.cannot:
            fields |= self._describe_concern(removed, safeguards, dependents)
            fields |= self._describe_follow_ups(difference)
            fields |= self._rate_snapshot_value(removed, fields, removal=True)
        removal = PlannedRemoval.from_finding(
            finding if is_replaced else replace(finding, expected=NO_VALUE),
            how=method.how,
            cannot=method.cannot,
            warnings=warnings,
            **fields,
        )
        return self._digest_masked_values(removal, difference, dependents)

    def _digest_masked_values(
        self, item: _Item, difference: Difference, dependents: Sequence[Dependent]
    ) -> _Item:
        if MASK not in str(item.model_dump(include={"path", "from_", "dependents"})):
            return item
        return item.set_masked_digest(compute_values_digest([difference, *map(_to_difference, dependents)]))

    def _rate_snapshot_value(
        self, difference: Difference, fields: Mapping[str, Any], *, removal: bool
    ) -> dict[str, Any]:
        """Label a write that relies on the snapshot, and rate it as if the scanner made this edit."""
        if not is_from_snapshot(self._result, difference):
            return {}
        record, state = self._result.record, self._scanner.state
        edit = Difference(path=difference.path, expected=difference.live, live=difference.expected)
        classifier = StackClassifier(state.records, [self._account] if self._account else ())
        rating = classifier.classify(edit, record.resource_type, record.baseline)
        reason = self._scanner.resolver.redactor.redact_text(f"{SNAPSHOT_LABEL}; as an edit: {rating.reason}")
        path = format_path(difference.printed_path)
        self.risks.append(
            PlanRisk(
                logical_id=record.logical_id, path=path, removal=removal, severity=rating.level, reason=reason
            )
        )
        worse = (
            {"severity": rating.level, "reason": reason}
            if rating.level.rank < fields["severity"].rank
            else {}
        )
        return {**worse, "details": (SNAPSHOT_LABEL, *fields.get("details", ()))}

    def _describe_dependents(self, dependents: Sequence[Dependent]) -> dict[str, Any]:
        changes = []
        for dependent in dependents:
            is_known = dependent.value is not UNKNOWN
            finding = self._result.redact(
                _to_difference(dependent) if is_known else Difference(path=dependent.path)
            )
            changes.append(DependentChange.from_finding(finding, dependent.reason))
        return {"dependents": tuple(changes)} if changes else {}

    def _describe_follow_ups(self, difference: Difference) -> dict[str, Any]:
        record, context = self._result.record, self._scanner.context
        declaration = get_declaration(record.resource_type)
        if declaration is None or declaration.follow_up is None or not difference.path:
            return {}
        stack, name = _MaskedLookup(context), str(difference.path[0])
        steps = declaration.follow_up.list_steps(name, stack.mask(record), stack, context.region)
        return {"follow_ups": tuple(map(self._scanner.resolver.redactor.redact_text, steps))} if steps else {}

    def _assess(
        self, difference: Difference, written: Any, dependents: Sequence[Dependent], *, removal: bool
    ) -> list[Safeguard]:
        record, path = self._result.record, format_path(difference.printed_path)
        own = (
            [difference]
            if difference.path
            else [Difference(path=(k,), expected=v) for k, v in written.items()]
        )
        changes = [*own, *(_to_difference(item) for item in dependents if item.value is not UNKNOWN)]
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
        # The other safeguards can end during a run, and the item must then still equal the approved one.
        concerns = [Concern(item.reason, reopens_access=True) for item in safeguards if item.reopens_access]
        for change in (difference, *(_to_difference(d) for d in dependents if d.value is not UNKNOWN)):
            concerns += self._iter_concerns(change) if change.path else ()
        first = max(concerns, key=lambda concern: concern.reopens_access, default=None)
        return {"concern": first.reason, "reopens_access": first.reopens_access} if first else {}

    def _iter_concerns(self, difference: Difference) -> Iterator[Concern]:
        result = self._result
        if restores_masked_value(result, difference):
            yield Concern("it restores a credential", reopens_access=True)
        is_lost = loses_masked_value(result, difference, difference.expected)
        if is_lost or self._safeguards.list_data_losses(difference):
            yield _LOSES_DATA
        if difference.severity and difference.severity.rule == "C-TAGABAC":
            yield Concern(difference.severity.reason)
        if difference.kind is Kind.ADDITION and not extract_statements(difference.live):
            if difference.path[0] == "Members":
                yield UNREAD_GROUP
            # An added child that is rated high is a grant. Any other may be a limit or a schedule.
            elif not (
                difference.severity and difference.severity.highest_level.is_at_least(SeverityLevel.HIGH)
            ):
                yield UNKNOWN_EFFECT
        else:
            yield from iter_concerns(difference, result.record.resource_type, result.live or {})

    def _describe(self, finding: Finding, safeguards: Sequence[Safeguard] = ()) -> dict[str, Any]:
        fields: dict[str, Any] = {"severity": finding.severity.level, "reason": finding.severity.reason}
        if safeguards and not self._only.names(finding.logical_id, finding.path):
            fields["safeguard"] = safeguards[0].reason
        is_long = finding.live is not ABSENT and not fits_in_excerpt(finding.live)
        if is_long and finding.severity.level.is_at_least(SeverityLevel.HIGH):
            fields["details"] = _list_details(finding, self._account)
        return fields


def _to_difference(dependent: Dependent) -> Difference:
    return Difference(path=dependent.path, expected=dependent.value, live=dependent.live)


class _MaskedLookup(NamedTuple):
    """Looks up the stack's resources without the physical ids that were built from a secret."""

    context: ComparisonContext

    def mask(self, record: ResourceState) -> ResourceState:
        return replace(record, physical_id=mask_physical_id(record, self.context.siblings))

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        return map(self.mask, self.context.find_by_type(*type_names))


def _list_details(finding: Finding, account: str) -> tuple[str, ...]:
    """Return the most severe of the statements or fields in which a long value differs."""
    whole = Difference(
        path=finding.path,
        expected=strip_fingerprints(finding.expected),
        live=strip_fingerprints(finding.live),
    )
    parts = _split_statements(whole) or _split_fields(whole)
    classifier = StackClassifier({}, [account] if account else ())
    ranks = {
        text: classifier.classify(part, finding.resource_type, {}).level.rank for text, part in parts.items()
    }
    highest = min(ranks.values())
    # If no part explains the rating alone, any of them may contribute to it.
    is_explained = highest <= finding.severity.level.rank
    texts = [
        text for text in sorted(ranks, key=ranks.__getitem__) if ranks[text] == highest or not is_explained
    ]
    return tuple(texts[:_MAX_DETAILS])


def _split_statements(whole: Difference) -> dict[str, Difference]:
    expected, live = extract_statements(whole.expected), extract_statements(whole.live)
    path = whole.path[:1]
    added = {
        f"added statement {_format_statement(s)}": Difference(path=path, live={"Statement": [s]})
        for s in live
        if s not in expected
    }
    return added | {
        f"removed statement {_format_statement(s)}": Difference(path=path, expected={"Statement": [s]})
        for s in expected
        if s not in live
    }


def _split_fields(whole: Difference) -> dict[str, Difference]:
    parts = {}
    for leaf in split_change(whole):
        name = format_path(tuple(step for step in leaf.path[len(whole.path) :] if step != "*")) or "value"
        value = "is not set" if leaf.after is ABSENT else f"is {format_json(leaf.after)}"
        parts[shorten(f"{name} {value}", _MAX_FIELD_LENGTH)] = Difference(
            path=leaf.path, expected=leaf.before, live=leaf.after
        )
    return parts


def _format_statement(statement: Any) -> str:
    """Only resources are shortened: the one that raises a rating is `*`, which sorts first."""
    texts = {name: format_json(value) for name, value in statement.items()}
    return ", ".join(
        f"{name}: {shorten(text, _MAX_FIELD_LENGTH) if name == 'Resource' else text}"
        for name, text in texts.items()
    )
