"""Compares what was read of one resource with what its stack declares. `scanner.py` sends the requests.

`prepare_comparison` decides which values to expect, and `build_result` adds to the differences what was not
compared. Between the two, the scanner settles the differences that need another request.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from driftwarden.compare.coverage import find_gaps, is_editable
from driftwarden.compare.passed_over import list_passed_over
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Gap, GapCause, Kind, ResourceResult
from driftwarden.core.model import (
    DeletedResource,
    NotComparedCause,
    Outcome,
    Properties,
    ReadFailure,
    ResourceState,
)
from driftwarden.core.property_paths import is_within, iter_strings
from driftwarden.properties.rules.explain import PathDecision
from driftwarden.read.context import ReadContext
from driftwarden.read.unmodeled import list_unmodeled_gaps
from driftwarden.read.unread_fields import drop_unread_fields
from driftwarden.scan.resource.current_outputs import confirm_outputs
from driftwarden.scan.resource.expansion import expand_record
from driftwarden.scan.resource.expected import ExpectedState, ExpectedStateBuilder
from driftwarden.scan.resource.inherited_tags import add_present_tags
from driftwarden.scan.resource.late_updates import update_early_capture
from driftwarden.scan.resource.pending import exclude_pending
from driftwarden.scan.resource.result import (
    ComparedResource,
    build_uncompared_result,
)
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.resource.sibling_secrets import mask_sibling_secrets
from driftwarden.scan.resource.watched import WatchedValues
from driftwarden.scan.resource.withheld import is_withheld_read, list_denied_gaps, list_withheld_paths
from driftwarden.secrets.by_path.mask import SecretMask, merge_masks
from driftwarden.secrets.output.collect import register_live_secrets
from driftwarden.secrets.output.moved import mask_moved_secrets
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.baseline import resolve_baseline


class LiveSecrets(NamedTuple):
    """The values at a read's secret paths, and the paths that only its `secret_versions` mark as secret."""

    values: tuple[str, ...]
    version_mask: SecretMask | None


class PreparedComparison(NamedTuple):
    """The two sides of a comparison.

    Attributes:
        dropped: The declared fields that the read cannot return.
        decisions: Receives why a value is no difference, if the scan `records_decisions`.
    """

    expected: ExpectedState
    live: Properties
    secrets: LiveSecrets
    dropped: Sequence[Gap]
    decisions: list[PathDecision] | None


def prepare_comparison(
    scope: StackScope,
    record: ResourceState,
    resolved: ResolvedBaseline,
    live: Properties,
    read_context: ReadContext,
) -> PreparedComparison:
    """Decide which values to expect, some of which depend on the read, and register its secrets.

    Raises:
        ValueUnavailable: An output located the resource, and the read may be of another one.
    """
    resolve = partial(resolve_baseline, state=scope.state, resolver=scope.resolver, live=live)
    if resolved.is_provisional:
        resolved = resolve(record)
    secrets = collect_secrets(scope, record, resolved, live)
    read_context.record = confirm_outputs(record, live, scope.context, resolve)
    record, dropped = drop_unread_fields(read_context, live)
    record = add_present_tags(record, read_context.inherited_tags or {}, live)
    early = record
    record = update_early_capture(early, live, scope.context)
    if dropped or record.current_outputs or read_context.inherited_tags or record is not early:
        resolved = resolve(record)
    if read_release_time := read_context.spec.read_release_time:
        record = replace(record, released_at=read_release_time(read_context))
    accepted = scope.accepted_captures.get(record.logical_id, ())
    builder = ExpectedStateBuilder(
        live=live,
        context=scope.context,
        resolve=resolve,
        accepted=accepted,
        ambiguous=read_context.ambiguous_elements,
    )
    decisions: list[PathDecision] | None = [] if scope.records_decisions else None
    return PreparedComparison(builder.build(record, resolved), live, secrets, dropped, decisions)


def build_result(
    scope: StackScope,
    prepared: PreparedComparison,
    read_context: ReadContext,
    live: Properties,
    differences: Sequence[Difference],
    gaps: Sequence[Gap],
) -> ComparedResource:
    """Return a resource's `differences`, with what was not compared. `live` has the filled-in fields."""
    expected = prepared.expected
    differing = [item.path for item in differences]
    passed_over = list_passed_over(
        expected.record, expected.baseline.values, prepared.live, scope.context, differing
    )
    unread = [*gaps, *find_gaps(expected.record, live, differing)]
    unread += list_unmodeled_gaps(read_context)
    unread += [gap for gap in prepared.dropped if not is_within(gap.path, (other.path for other in unread))]
    if scope.policy.undeclared == "ignore":
        differences = [item for item in differences if item.kind is not Kind.UNDECLARED]
    baseline = mask_moved_secrets(expected.baseline, expected.record.resource_type, live)
    baseline = mask_sibling_secrets(baseline, expected.record, live, differing, scope)
    resource = _summarize_coverage(expected.record, expected.baseline, live, read_context, unread)
    watched = WatchedValues(read_context, scope.context)
    result = ComparedResource(
        record=expected.record,
        resource=replace(resource, passed_over=(*passed_over, *watched.iter_presumed())),
        differences=tuple(differences),
        resolved_baseline=replace(baseline, mask=merge_masks(baseline.mask, prepared.secrets.version_mask)),
        secret_values=prepared.secrets.values,
        live=live,
        read_context=read_context,
        watched=watched,
        decisions=tuple(prepared.decisions or ()),
        code_hash=read_context.get("main.CodeSha256", ""),
    )
    return exclude_pending(result, expected, scope.context)


def collect_secrets(
    scope: StackScope, record: ResourceState, resolved: ResolvedBaseline, live: Properties
) -> LiveSecrets:
    """Register what is secret in a read, according to each declaration that the resource may have."""
    values = register_live_secrets(live, record, resolved)
    mask = None
    for recorded in record.secret_versions:
        version, _ = expand_record(recorded, scope.context, download=None)
        baseline = resolve_baseline(version, scope.state, scope.resolver, live=live)
        values += register_live_secrets(live, version, baseline, set(iter_strings(record.properties)))
        mask = merge_masks(mask, mask_moved_secrets(baseline, record.resource_type, live).mask)
    return LiveSecrets(values, mask)


def merge_gaps(result: ComparedResource, gaps: Sequence[Gap]) -> ComparedResource:
    """Add gaps to a result. Of two gaps at one path, keep the fixable one."""
    fixable_last = sorted((*result.resource.gaps, *gaps), key=lambda gap: gap.fixable)
    by_path = {gap.path: gap for gap in fixable_last}
    return replace(result, resource=replace(result.resource, gaps=tuple(by_path.values())))


def _summarize_coverage(
    record: ResourceState,
    resolved: ResolvedBaseline,
    live: Properties,
    read_context: ReadContext,
    unread: Sequence[Gap],
) -> ResourceResult:
    """Return a resource's gaps, and its outcome before the differences are evaluated."""
    denied = list_denied_gaps(live, read_context)
    rejected = [
        Gap(path=(name,), reason=str(error))
        for name, error in sorted(read_context.optional_failures.items())
        if error.is_permanent
    ]
    masked = [
        Gap(path=path, cause=GapCause.MASKED)
        for path in resolved.masked
        if is_editable(record.resource_type, path)
    ]

    cause = resolved.cause
    if denied:
        cause = NotComparedCause.REFUSED
    outcome = Outcome.CLEAN
    if cause is not None:
        outcome = Outcome.NOT_COMPARED
    reasons = [gap.reason for gap in denied]
    if resolved.reason:
        reasons.insert(0, resolved.reason)

    return ResourceResult(
        logical_id=record.logical_id,
        resource_type=record.resource_type,
        outcome=outcome,
        cause=cause,
        reason="; ".join(reasons),
        references_unresolved=resolved.cause is not None,
        withheld_paths=list_withheld_paths(read_context),
        unknown_paths=resolved.list_unknown_paths(),
        gaps=(*masked, *resolved.gaps, *denied, *rejected, *unread),
    )


def describe_deletion(record: ResourceState, deleted: DeletedResource) -> ComparedResource:
    """Return the result for a resource that no longer exists."""
    deletion = Difference(
        path=(),
        kind=Kind.DELETED,
        expected_from=ExpectedFrom.TEMPLATE,
        revertible=False,
        is_name_taken=deleted.is_name_taken,
        is_scheduled=deleted.is_scheduled,
    )
    result = build_uncompared_result(record, Outcome.DELETED)
    return replace(result, differences=(deletion,), live_parent=deleted.parent)


def describe_failed_read(record: ResourceState, failure: ReadFailure) -> ComparedResource:
    """Return the result for a resource that could not be read."""
    result = build_uncompared_result(record, NotComparedCause.READ_FAILED, failure.reason, failure.fault)
    result = replace(result, resource=replace(result.resource, error_code=failure.code))
    if is_withheld_read(failure, record.resource_type):
        whole_resource = ()
        return replace(result, resource=replace(result.resource, withheld_paths=(whole_resource,)))
    return result
