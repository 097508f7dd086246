"""Find what normal operation has changed, and a deploy can reset.

Suppose that a template declares `DesiredCount: 1`, and auto scaling has raised it to 6. That is no drift, so
a scan does not report it. But an update of the service sends 1 again.
"""

from collections.abc import Iterator
from dataclasses import replace

from driftwarden.compare.split import find_differences
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.keep.template.changes import Action, ResourceChange
from driftwarden.predeploy.report import DeployVerdict, ExplainedVerdict
from driftwarden.properties.rules.elements import get_element
from driftwarden.properties.rules.properties import get_record_context
from driftwarden.resources.spec.sdk_calls import list_sdk_calls
from driftwarden.scan.resource.comparison import collect_secrets
from driftwarden.scan.resource.rating import DifferenceRater
from driftwarden.scan.resource.result import ComparedResource, EvaluatedDifference, EvaluatedResource
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.stack import StackScanDetails
from driftwarden.secrets.by_path.mask import merge_masks
from driftwarden.secrets.output.moved import mask_moved_secrets
from driftwarden.secrets.resolve.baseline import resolve_baseline


def report_operation[ScopeT: StackScope](scope: ScopeT) -> ScopeT:
    """Return a scope whose comparisons do not expect the changes of normal operation."""
    return replace(scope, context=replace(scope.context, reports_operation=True))


def iter_operation_results(scan: StackScanDetails) -> Iterator[EvaluatedResource]:
    """Yield a result for each resource that normal operation has changed, with only those differences."""
    scope = scan.scanner
    rater = DifferenceRater(scope)
    has_sdk_calls = any(list_sdk_calls(scope.context))
    for scanned in scan.results:
        rules = get_record_context(scanned.record).rules
        if scanned.compared.live is None or not (has_sdk_calls or rules.controlled_by or rules.autoscaled_by):
            continue
        compared = _compare_with_template(scope, scanned)
        pairs = []
        for item in compared.differences:
            rated = replace(item, severity=rater.rate(compared, item), printed_path=compared.mask_path(item))
            pairs.append(EvaluatedDifference(rated, compared.redact(rated)))
        if pairs:
            yield replace(scanned, compared=compared, pairs=tuple(pairs))


def _compare_with_template(scope: StackScope, scanned: EvaluatedResource) -> ComparedResource:
    """Keep the differences that only a controller explains. A deploy sends the template, not a capture."""
    live = scanned.compared.live or {}
    record = replace(scanned.record, cdkd_capture=None, template_paths=())
    baseline = resolve_baseline(record, scope.state, scope.resolver, live=live)
    edits = (*scanned.differences, *find_differences(record, baseline.values, live, scope.context))
    edited_paths = [item.path for item in edits]

    differences = []
    for item in find_differences(record, baseline.values, live, report_operation(scope).context):
        if not overlaps(item.path, edited_paths) and _is_written_by_deploy(record, item):
            differences.append(replace(item, expected_from=ExpectedFrom.TEMPLATE))
    baseline = mask_moved_secrets(baseline, record.resource_type, live)
    mask = merge_masks(baseline.mask, collect_secrets(scope, record, baseline, live).version_mask)
    return replace(
        scanned.compared,
        record=record,
        resolved_baseline=replace(baseline, mask=mask),
        differences=tuple(differences),
        copies={},
    )


def _is_written_by_deploy(record: ResourceState, difference: Difference) -> bool:
    """Match a declared value, or an undeclared one that a controller added, such as a canary's weights."""
    if difference.kind is Kind.MODIFIED:
        return True
    return overlaps(difference.path, get_record_context(record).rules.controlled_by)


def explain_reset(
    old: ResourceState, difference: Difference, change: ResourceChange | None, decision: ExplainedVerdict
) -> ExplainedVerdict | None:
    """Return the decision about a change of normal operation, or None if the deploy does not reset it.

    Args:
        old: The deployed resource.
        difference: What normal operation has changed.
        change: What the deploy does to the resource. None if that is unknown.
        decision: What the deploy would do to a manual edit of the value.
    """
    if decision.verdict in (DeployVerdict.ADOPTED, DeployVerdict.STAYS):
        return None
    if change and _is_given_up(old, difference, change):
        return None
    reason = f"the live value comes from normal operation, not from an edit, and {decision.reason}"
    return decision._replace(reason=reason)


def _is_given_up(old: ResourceState, difference: Difference, change: ResourceChange) -> bool:
    """Return whether the new template omits the resource, or now leaves the value to its controller."""
    if change.record is None:
        return True
    before, after = (
        get_element(old.resource_type, record.properties, difference.path) for record in (old, change.record)
    )
    return change.action is Action.UPDATE and before is not ABSENT and after is ABSENT
