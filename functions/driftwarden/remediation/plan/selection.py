"""Narrow a finished scan to the requested findings, and look up what a plan does with a finding.

A revert request is planned from a scan of the whole stack, because related drift must be visible. For
example, if only a queue's `DelaySeconds` is requested, `select_resources` and `select_paths` reduce that scan
to this value without reading AWS again. `PlanIndex` then tells which findings the resulting plan undoes.
"""

from collections.abc import Container, Iterable
from dataclasses import replace

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import parse_printed_path
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import is_within, overlaps
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.items import DependentChange, ItemKey, PlanItem, PlannedRemoval
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.scan.evaluate.evaluation import apply_selection
from driftwarden.scan.resource.result import EvaluatedDifference
from driftwarden.scan.stack import StackScanDetails


def select_paths(scan: StackScanDetails, only: ResourceSelector) -> StackScanDetails:
    """Return a copy of the scan in which the differences that `only` does not select are suppressed.

    A plan then skips them, as with `--only`. Only `results` and `settings` change, and `report` does not.
    """
    results = []
    for result in scan.results:
        pairs = []
        for difference, finding in result.pairs:
            selected = apply_selection(only, result.record.logical_id, difference)
            suppression = finding.suppression or selected.suppression
            pairs.append(EvaluatedDifference(selected, replace(finding, suppression=suppression)))
        results.append(replace(result, pairs=tuple(pairs)))
    return replace(scan, settings=replace(scan.settings, only=only), results=tuple(results))


def select_resources(scan: StackScanDetails, only: ResourceSelector) -> StackScanDetails:
    """Drop the resources that are not selected, from the results and from the report."""
    report = replace(
        scan.report,
        findings=tuple(item for item in scan.report.findings if only.includes(item.logical_id)),
        resources=tuple(item for item in scan.report.resources if only.includes(item.logical_id)),
    )
    results = tuple(result for result in scan.results if only.includes(result.record.logical_id))
    return replace(scan, results=results, report=report)


class PlanIndex:
    """Looks up whether a plan undoes, overwrites or leaves a finding's value.

    The items in `skipped` count as not planned.
    """

    def __init__(self, plan: PlanContent, skipped: Container[ItemKey] = ()) -> None:
        self._items: dict[ItemKey, PlanItem] = {}
        self._dependents: dict[str, list[DependentChange]] = {}
        for logical_id, item in plan.list_items():
            key = ItemKey(logical_id, item.path_segments)
            if key not in skipped and not (isinstance(item, PlannedRemoval) and item.cannot):
                self._items[key] = item
                self._dependents.setdefault(logical_id, []).extend(item.dependents)

    def find_item(self, finding: Finding) -> PlanItem | None:
        """Return a finding's own item, or None if it is refused or not planned."""
        return self._items.get(ItemKey(finding.logical_id, finding.path))

    def undoes(self, finding: Finding) -> bool:
        """Return whether the plan undoes a finding, by its own item or as a dependent change of another."""
        dependents = self._dependents.get(finding.logical_id, ())
        return bool(self.find_item(finding)) or any(_restores(change, finding) for change in dependents)

    def overwrites(self, finding: Finding) -> bool:
        """Return whether a dependent change of an item overwrites a finding's value, with any new value."""
        dependents = self._dependents.get(finding.logical_id, ())
        return overlaps(finding.path, [parse_printed_path(change.path) for change in dependents])


def is_undone_by(items: Iterable[PlanItem], finding: Finding) -> bool:
    """Return whether one of a resource's plan items undoes its finding, directly or by a dependent change."""
    return any(
        item.path_segments == finding.path or any(_restores(change, finding) for change in item.dependents)
        for item in items
    )


def _restores(change: DependentChange, finding: Finding) -> bool:
    """Return whether a dependent change undoes a finding.

    A dependent change writes a value that AWS accepts with the reverted value, which need not be the expected
    value. If AWS chooses the new value itself, the finding counts as undone.
    """
    if not is_within(finding.path, [parse_printed_path(change.path)]):
        return False
    is_derived = not {"from_", "to"} & change.model_fields_set
    return is_derived or finding.expected in (ABSENT, change.to)
