"""Scans stacks, from their recorded state to their redacted reports.

1. Read each resource and compare it with its expected values (`scan_resources`).
2. Add the changes since the snapshot that earlier scans stored, and check function code
   (`_finish_comparison`).
3. Collect the secrets of all stacks, apply the rules, and redact the findings (`_build_reports`).

`scan_stacks` and `BatchScan` return only reports. `scan_with_details`, `scan_single_resource` and
`rescan_resource` return unredacted results, for callers that revert, accept or explain a change.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final, TypeAlias

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import StackReport
from driftwarden.core.model import Outcome, ResourceState, StackState
from driftwarden.core.rules.ignore_rules import RuleUsage
from driftwarden.core.selector import ResourceSelector
from driftwarden.resources.skipped import is_skipped
from driftwarden.scan.evaluate.evaluation import StackEvaluator
from driftwarden.scan.read.quotas import RateLimiter
from driftwarden.scan.resource.code import verify_code
from driftwarden.scan.resource.jobs import ProgressCallback, scan_resources
from driftwarden.scan.resource.result import ResourceScanResult, build_uncompared_result
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.resource.secret_sources import read_other_sources, register_unneeded_secrets
from driftwarden.scan.resource.unread_secrets import UNREAD_SECRETS_WARNING, mask_unread_secrets
from driftwarden.scan.resource.unsettled import exclude_unsettled
from driftwarden.scan.scanner_factory import create_scanners
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.snapshots.deploys.failed_stacks import exclude_failure_effects, has_uncertain_values
from driftwarden.secrets import LiveResolver, Redactor

PARTIAL_SCAN_WARNING: Final = "this report covers only the selection; the rest of the stack was not scanned"


PreviewCallback: TypeAlias = Callable[[StackReport], None]
"""Called with a stack's provisional report, while other stacks are still being read.

The report can contain a secret that only a later stack identifies. Show it only with `format_preview`.
"""

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class StackScanDetails:
    """A stack's report, with the scan result of every resource that was read."""

    scanner: ResourceScanner
    settings: ScanSettings = field(default_factory=ScanSettings)
    results: tuple[ResourceScanResult, ...]
    report: StackReport


class BatchScan:
    """A scan of stacks whose reports are redacted together, because one can contain another's secret.

    Call `compare` for each group of stacks, and then `build_reports`. See `scan_stacks` for the arguments.
    """

    def __init__(
        self,
        clients: Clients,
        settings: ScanSettings,
        redactor: Redactor | None,
        rate_limiter: RateLimiter | None,
    ) -> None:
        self._clients = clients
        self._settings = replace(settings, allows_partial_reads=True)
        self._resolver = LiveResolver(clients, redactor)
        self._rate_limiter = rate_limiter
        self._scanners: list[ResourceScanner] = []
        self._results: list[list[ResourceScanResult]] = []

    def compare(
        self,
        states: Sequence[StackState],
        progress: ProgressCallback | None,
        preview: PreviewCallback | None = None,
    ) -> None:
        """Read and compare stacks concurrently. `preview` is called for each as soon as it is done."""
        settings = self._settings
        scanners = create_scanners(states, self._clients, self._resolver, settings, self._rate_limiter)
        # `detect_drift` drops unchanged live values to save memory, but a snapshot needs them.
        scan_one = ResourceScanner.detect_drift
        if settings.compare_snapshot:
            scan_one = ResourceScanner.scan_resource

        if preview:
            compared: list[list[ResourceScanResult]] = [[] for _ in scanners]

            def preview_stack(number: int, results: list[ResourceScanResult]) -> None:
                scanner = scanners[number]
                compared[number] = _finish_comparison([scanner], [results], self._resolver, settings)[0]
                # A new RuleUsage, so that only the final report records which rules matched.
                preview(_evaluate_stack(scanner, compared[number], settings, RuleUsage()).report)

            scan_resources(scanners, scan_one, progress, settings.only, preview_stack)
        else:
            found = scan_resources(scanners, scan_one, progress, settings.only)
            compared = _finish_comparison(scanners, found, self._resolver, settings)
        self._scanners += scanners
        self._results += compared

    def build_reports(self) -> list[StackReport]:
        """Return a redacted report for each stack, in the order in which `compare` received them."""
        stacks = _build_reports(self._scanners, self._results, self._resolver, self._settings)
        return [stack.report for stack in stacks]


def scan_stacks(
    states: Sequence[StackState],
    clients: Clients,
    *,
    settings: ScanSettings | None = None,
    progress: ProgressCallback | None = None,
    redactor: Redactor | None = None,
    rate_limiter: RateLimiter | None = None,
) -> list[StackReport]:
    """Compare the resources of each stack with AWS.

    Args:
        states: The stacks to scan.
        clients: Clients for the stacks' account.
        settings: Selection and ignore rules.
        progress: Called with (finished, total) after each resource.
        redactor: Collects the secrets that the scan resolves.
        rate_limiter: Shared with other scans in the same account.

    Returns:
        One redacted report per state, in order. A failed read marks only that resource as `notCompared`.

    Raises:
        ConfigurationError: The credentials do not work.
    """
    scan = BatchScan(clients, settings or ScanSettings(), redactor, rate_limiter)
    scan.compare(states, progress)
    return scan.build_reports()


def rescan_resource(
    scanner: ResourceScanner, record: ResourceState, settings: ScanSettings
) -> ResourceScanResult:
    """Read one resource directly, and compare it as a scan of its stack does.

    Args:
        scanner: The scanner of the resource's stack.
        record: Selects the resource by logical id. The scanner's own state entry is compared.
        settings: The snapshot, rules and selection of the stack's scan.

    Returns:
        The result, which contains secrets.
    """
    result = scanner.scan_resource(scanner.state.records[record.logical_id])
    (result,) = _compare_with_snapshot(scanner, [result], settings)
    (result,) = _verify_results(scanner, [result])
    mask_unread_secrets(scanner.state, [result], scanner.resolver.redactor)
    if not settings.includes_unsettled:
        result = exclude_unsettled(result, strict=settings.strict)
    return _create_evaluator(scanner, settings, RuleUsage()).evaluate(result)


def scan_with_details(
    states: Sequence[StackState],
    clients: Clients,
    *,
    settings: ScanSettings | None = None,
    progress: ProgressCallback | None = None,
    redactor: Redactor | None = None,
) -> list[StackScanDetails]:
    """Scan like `scan_stacks`, with the same arguments, and keep the data that remediation needs.

    Returns:
        One entry per state, in order. Its `report` is redacted, but its `results` contain secrets.

    Raises:
        ConfigurationError: The credentials do not work.
    """
    settings = settings or ScanSettings()
    resolver = LiveResolver(clients, redactor, for_writes=True)
    scanners = create_scanners(states, clients, resolver, settings)
    found = scan_resources(scanners, ResourceScanner.scan_resource, progress, settings.only)
    compared = _finish_comparison(scanners, found, resolver, settings)
    return _build_reports(scanners, compared, resolver, settings)


def scan_single_resource(
    state: StackState, record: ResourceState, clients: Clients, *, settings: ScanSettings, redactor: Redactor
) -> StackScanDetails:
    """Scan one resource as a full scan does, and record the decision about each value.

    Args:
        state: The resource's stack.
        record: The resource to scan.
        clients: Clients for the stack's account.
        settings: Scan settings. Their resource selection is replaced.
        redactor: Collects the secrets that the scan resolves.
    """
    only = ResourceSelector(paths={record.logical_id: ()})
    settings = replace(settings, only=only, records_decisions=True, allows_partial_reads=True)
    return scan_with_details([state], clients, settings=settings, redactor=redactor)[0]


def _finish_comparison(
    scanners: Sequence[ResourceScanner],
    found: Sequence[Sequence[ResourceScanResult]],
    resolver: LiveResolver,
    settings: ScanSettings,
) -> list[list[ResourceScanResult]]:
    """Compare the stacks with their snapshots, and the code of their functions with the templates."""
    for scanner in scanners:
        # Fetch the secrets that a comparison needs, and the others only if a result could show one.
        resolver.register_stack_secrets(scanner.state, only_needed=True)
    register_unneeded_secrets(resolver, scanners, found)
    found = [
        _compare_with_snapshot(scanner, results, settings)
        for scanner, results in zip(scanners, found, strict=True)
    ]
    return [_verify_results(scanner, results) for scanner, results in zip(scanners, found, strict=True)]


def _verify_results(
    scanner: ResourceScanner, results: Sequence[ResourceScanResult]
) -> list[ResourceScanResult]:
    """Check function code, and remove the differences that a failed stack operation explains.

    Both steps skip a result that the comparison with a snapshot has already checked.
    """
    return [exclude_failure_effects(scanner, result) for result in verify_code(scanner, results, earlier={})]


def _build_reports(
    scanners: Sequence[ResourceScanner],
    found: Sequence[Sequence[ResourceScanResult]],
    resolver: LiveResolver,
    settings: ScanSettings,
) -> list[StackScanDetails]:
    """Collect the remaining secrets of all stacks, and only then create the findings."""
    register_unneeded_secrets(resolver, scanners, found)
    for scanner, results in zip(scanners, found, strict=True):
        read_other_sources(scanner, settings.only, results)
    usage = settings.rule_use or RuleUsage()
    stacks = [
        _evaluate_stack(scanner, results, settings, usage)
        for scanner, results in zip(scanners, found, strict=True)
    ]
    for stack in stacks:
        _log_outcomes(stack.report.ref.name, stack.results)
    return stacks


def _compare_with_snapshot(
    scanner: ResourceScanner, results: Sequence[ResourceScanResult], settings: ScanSettings
) -> Sequence[ResourceScanResult]:
    """Add the changes since the snapshot.

    A compromised scanner could forge a snapshot. The fields from which a revert builds its requests therefore
    keep the values that they had before this step.
    """
    if settings.compare_snapshot is None:
        return results
    merged = []
    for before, after in zip(results, settings.compare_snapshot(scanner, results), strict=True):
        result = replace(after, without_snapshot=before.differences)
        if before.resolved_baseline and after.resolved_baseline:
            result = replace(
                result,
                record=before.record,
                resolved_baseline=before.resolved_baseline,
                read_context=before.read_context,
                copies=before.copies,
            )
        merged.append(result)
    return merged


def _create_evaluator(scanner: ResourceScanner, settings: ScanSettings, usage: RuleUsage) -> StackEvaluator:
    find_author = None
    if settings.find_author:
        find_author = partial(settings.find_author, scanner.state)
    return StackEvaluator(scanner, settings.ignore, settings.only, usage, find_author)


def _evaluate_stack(
    scanner: ResourceScanner, found: Sequence[ResourceScanResult], settings: ScanSettings, usage: RuleUsage
) -> StackScanDetails:
    """Rate a stack's differences, apply the rules, and build its redacted report."""
    state = scanner.state
    only = settings.only
    redactor = scanner.resolver.redactor
    evaluator = _create_evaluator(scanner, settings, usage)
    masks_more = mask_unread_secrets(state, found, redactor)

    included = found
    if not settings.includes_unsettled:
        # A failed cdkd update may have changed these properties, so list them as not compared.
        included = [exclude_unsettled(result, strict=settings.strict) for result in found]
    results = tuple(map(evaluator.evaluate, included))
    unread = [evaluator.evaluate(r) for r in _iter_unread(state) if only.includes(r.record.logical_id)]
    ordered = sorted((*results, *unread), key=lambda result: result.record.logical_id)

    warnings = list(state.warnings)
    if only:
        warnings.append(PARTIAL_SCAN_WARNING)
    if masks_more:
        warnings.append(UNREAD_SECRETS_WARNING)
    warnings += evaluator.iter_warnings(ordered)

    report = StackReport(
        ref=state.ref,
        findings=tuple(finding for result in ordered for finding in result.findings),
        resources=tuple(redactor.redact_resource(result.resource) for result in ordered),
        policy=settings.policy,
        origin=state.origin,
        is_unsettled=_is_unsettled(state, found, strict=settings.strict),
        warnings=tuple(map(redactor.redact_text, warnings)),
    )
    return StackScanDetails(scanner=scanner, settings=settings, results=results, report=report)


def _iter_unread(state: StackState) -> Iterable[ResourceScanResult]:
    """Yield the results that need no read: invalid state entries and skipped types."""
    for row in state.unreadable:
        record = ResourceState(
            logical_id=row.logical_id, resource_type=row.resource_type, physical_id="", properties={}
        )
        yield build_uncompared_result(record, row.cause, row.reason)
    for record in state.records.values():
        if is_skipped(record.resource_type):
            yield build_uncompared_result(record, Outcome.SKIPPED)


def _is_unsettled(state: StackState, results: Sequence[ResourceScanResult], *, strict: bool) -> bool:
    """Return whether a stack is empty or not fully deployed, so that a clean scan proves nothing."""
    if operation := state.failed_operation:
        return bool(operation.unrecorded) or any(map(has_uncertain_values, results))
    # `cdkd drift` exits 0 for a state without resources.
    is_empty = strict and not state.records and not state.unreadable
    return is_empty or not state.is_stable


def _log_outcomes(stack_name: str, results: Sequence[ResourceScanResult]) -> None:
    """Log one debug line for each resource."""
    for result in results:
        record = result.record
        outcome: str = result.resource.outcome
        if result.differences:
            outcome = f"{len(result.differences)} differences"
        log.debug("%s/%s (%s): %s", stack_name, record.logical_id, record.resource_type, outcome)
