"""The pre-deploy check: scan the deployed stacks, then decide what a deployment does to each finding.

Suppose that someone changed a queue's `DelaySeconds` from 1 to 9. The scan finds that edit. If the new
template has 5, the edit is overwritten, and if it has 9, the edit is adopted. `verdicts.py` has all cases.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.core.difference import Difference
from driftwarden.core.errors import StateConflict, StateError
from driftwarden.core.exit_codes import get_not_compared_cause
from driftwarden.core.findings import ResourceResult, SuppressionKind
from driftwarden.core.model import NotComparedCause, Outcome, Properties, ResourceState, StackRef, StackState
from driftwarden.keep.adoption import AdoptionChecker
from driftwarden.keep.changes import ResourceChange
from driftwarden.keep.no_echo import register_no_echo
from driftwarden.predeploy.deployed import AccountAccess
from driftwarden.predeploy.deployment import PlannedDeploy
from driftwarden.predeploy.new_stack import AssetFinder, NewStack, find_no_asset
from driftwarden.predeploy.operation import explain_reset, iter_operation_results, report_operation
from driftwarden.predeploy.other_declarations import WrittenResources
from driftwarden.predeploy.predictions import build_prediction
from driftwarden.predeploy.report import DeployVerdict, ExplainedVerdict, Prediction, StackPrediction
from driftwarden.predeploy.verdicts import VerdictRules
from driftwarden.reports.display import format_resource
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.scan.resource.jobs import ProgressCallback
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import StackScanDetails, scan_with_details
from driftwarden.secrets import LiveResolver, Redactor, register_live_secrets, resolve_baseline
from driftwarden.state.source import StackSource
from driftwarden.state.template.unknowns import UnknownReasons

_UNFINISHED: Final = "A failed operation is unfinished, so a deploy can also update unchanged resources."


@dataclass(frozen=True, slots=True)
class _EvaluatedStack:
    """A scanned stack, with the change of each resource or the `error` that left those unknown.

    `operation` has what normal operation changed (see `operation.py`).
    """

    scan: StackScanDetails
    operation: Sequence[ResourceScanResult]
    changes: Mapping[str, ResourceChange]
    error: str = ""

    def get_new_record(self, result: ResourceScanResult) -> ResourceState | None:
        """Return a scanned resource as the new template declares it, if it does."""
        if change := self.changes.get(result.record.logical_id):
            return change.record
        return None


def check_deployment(
    roots: Mapping[StackRef, NewStack],
    states: Sequence[StackState],
    source: StackSource,
    clients: Clients,
    *,
    settings: ScanSettings,
    redactor: Redactor,
    progress: ProgressCallback | None = None,
) -> list[StackPrediction]:
    """Predict what deploying `roots` does to the manual edits in their stacks.

    Args:
        roots: What the deployment sends to each root stack.
        states: Those stacks and their nested stacks, as far as they are deployed.
        source: Where the states were loaded from.
        clients: Clients for the stacks' account.
        settings: The snapshot and the rules of the scan. It should be strict, to see every edit.
        redactor: Collects the secrets of the stacks and of the new templates.
        progress: Called with (finished, total) after each resource.

    Returns:
        One redacted result per state, in order.
    """
    for new in roots.values():
        register_no_echo(new.template, new.parameters, redactor)
    scans = scan_with_details(states, clients, settings=settings, progress=progress, redactor=redactor)

    secrets = LiveResolver(clients, redactor)
    deployment = PlannedDeploy(
        access=AccountAccess(source=source, clients=clients, secrets=secrets, reasons=UnknownReasons()),
        roots=roots,
        states={state.ref: state for state in states},
        live={scan.report.ref: _get_live_properties(scan) for scan in scans},
    )
    # Every stack is evaluated before any output is built, because one can reveal another's secret.
    stacks = [_evaluate_stack(scan, deployment) for scan in scans]
    return [_build_result(stack, deployment) for stack in stacks]


def _get_live_properties(scan: StackScanDetails) -> dict[str, Properties]:
    return {result.record.logical_id: result.live or {} for result in scan.results}


def _evaluate_stack(scan: StackScanDetails, deployment: PlannedDeploy) -> _EvaluatedStack:
    """Evaluate the new template and register its secrets, if a deploy could undo anything."""
    operation = list(iter_operation_results(scan))
    if not (scan.report.findings or operation or _list_uncompared(scan)):
        return _EvaluatedStack(scan, operation, changes={})
    try:
        stack = _EvaluatedStack(scan, operation, deployment.list_changes(scan.report.ref))
    except StateError as error:
        stack = _EvaluatedStack(scan, operation, changes={}, error=str(error))
    _register_secrets(scan, stack.changes)
    return stack


def _build_result(stack: _EvaluatedStack, deployment: PlannedDeploy) -> StackPrediction:
    """Return the verdicts, and name the resources that may change but were not fully compared.

    Such a resource is a problem, which makes the check incomplete. If it can never be compared, for example
    because its type is unsupported, it is only a warning.
    """
    scan = stack.scan
    problems = list(_iter_stack_problems(scan.scanner.state, deployment.access.source))
    warnings = list(scan.report.warnings)
    for resource in _list_uncompared(scan):
        change = stack.changes.get(resource.logical_id)
        if change and change.is_untouched:
            continue
        message = f"{format_resource(resource)} may change, but was not fully compared: {resource.reason}"
        is_permanent = get_not_compared_cause(resource) in (None, NotComparedCause.UNRESOLVED_TOKEN)
        if is_permanent:
            warnings.append(message)
        else:
            problems.append(message)

    redact = deployment.access.secrets.redactor.redact_text
    return StackPrediction(
        ref=scan.report.ref,
        predictions=tuple(_list_predictions(stack, deployment)),
        problems=tuple(map(redact, problems)),
        warnings=tuple(map(redact, warnings)),
    )


def _list_uncompared(scan: StackScanDetails) -> list[ResourceResult]:
    uncompared: list[ResourceResult] = []
    for resource in scan.report.resources:
        is_uncompared = get_not_compared_cause(resource) or resource.outcome is Outcome.NOT_SUPPORTED
        if is_uncompared and resource.resource_type != NESTED_STACK_TYPE:
            uncompared.append(resource)
    return uncompared


def _register_secrets(scan: StackScanDetails, changes: Mapping[str, ResourceChange]) -> None:
    """A hotfix can put a secret in plaintext where only the new template shows that it is one."""
    scanner = scan.scanner
    records = {name: change.record for name, change in changes.items() if change.record}
    if isinstance(scanner.resolver, LiveResolver):
        scanner.resolver.register_stack_secrets(replace(scanner.state, records=records))
    for result in scan.results:
        record = records.get(result.record.logical_id)
        if result.live and record:
            baseline = resolve_baseline(record, scanner.state, scanner.resolver)
            register_live_secrets(result.live, record, baseline)


def _iter_stack_problems(state: StackState, source: StackSource) -> Iterator[str]:
    if state.acceptances_error:
        yield f"Accepted values were not checked: {state.acceptances_error}"
    try:
        if activity := source.get_lock_status(state.ref).activity:
            yield f"The stack is being changed ({activity}). Check again when that has finished."
        elif source.is_stale(state):
            yield "The stack was deployed during the check. Check again."
        elif any(record.unsettled for record in state.records.values()):
            yield _UNFINISHED
        elif state.records:
            source.check_writable(state.ref)  # Raises StateConflict for a failed CloudFormation stack.
    except StateConflict:
        yield _UNFINISHED
    except StateError as error:
        yield str(error)


def _list_predictions(stack: _EvaluatedStack, deployment: PlannedDeploy) -> list[Prediction]:
    find_asset: AssetFinder = find_no_asset  # A removed or unreadable stack has no update.
    if any(change.record for change in stack.changes.values()):
        find_asset = deployment.get_update(stack.scan.report.ref).new.find_asset
    predictions = [*_predict_edits(stack, find_asset), *_predict_resets(stack, find_asset)]
    return sorted(predictions, key=lambda item: item.rank)


def _predict_edits(stack: _EvaluatedStack, find_asset: AssetFinder) -> Iterator[Prediction]:
    scanner = stack.scan.scanner
    for result, difference, decision in _decide_all(stack, scanner, stack.scan.results, find_asset):
        suppression = difference.suppression
        is_foreign = suppression and suppression.kind is SuppressionKind.OTHER_STACK
        # What another stack attaches is not an edit, so it must not fail every update.
        if not is_foreign or decision.verdict is DeployVerdict.OVERWRITTEN:
            yield build_prediction(scanner, result, difference, stack.get_new_record(result), decision)


def _predict_resets(stack: _EvaluatedStack, find_asset: AssetFinder) -> Iterator[Prediction]:
    """Yield the changes of normal operation that are at risk. The others are no edits, so none is listed."""
    scanner = report_operation(stack.scan.scanner)
    for result, difference, decision in _decide_all(stack, scanner, stack.operation, find_asset):
        logical_id = result.record.logical_id
        old = scanner.state.records[logical_id]
        if reset := explain_reset(old, difference, stack.changes.get(logical_id), decision):
            yield build_prediction(scanner, result, difference, stack.get_new_record(result), reset)


def _decide_all(
    stack: _EvaluatedStack,
    scanner: ResourceScanner,
    results: Sequence[ResourceScanResult],
    find_asset: AssetFinder,
) -> Iterator[tuple[ResourceScanResult, Difference, ExplainedVerdict]]:
    rules = VerdictRules(
        scanner,
        stack.changes,
        AdoptionChecker(scanner, stack.changes, find_asset),
        WrittenResources(stack.changes, scanner.state.ref),
    )
    for result in results:
        for difference in result.differences:
            if result.record.logical_id in stack.changes:
                decision = rules.decide(result.select_copy(difference.target), difference)
            else:
                decision = ExplainedVerdict(DeployVerdict.UNDETERMINED, stack.error)
            yield result, difference, decision
