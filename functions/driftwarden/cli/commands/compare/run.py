"""The `compare --jsonl` command: compare recorded and live properties without calling AWS.

Each input line has one resource, and gives one output line.
"""

import logging
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

import orjson

from driftwarden.compare.coverage import find_gaps
from driftwarden.compare.passed_over import list_passed_over
from driftwarden.core.difference import Difference
from driftwarden.core.errors import log_internal_error
from driftwarden.core.findings import Gap, GapCause, Kind, ResourceResult
from driftwarden.core.managed_stacks import ValueChange, find_managing_tool
from driftwarden.core.model import ABSENT, Outcome, PropertyPath, ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.core.stored_dataclasses import dump_dataclass
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.explain import PathDecision
from driftwarden.reports.formats.cdkd import serialize_change
from driftwarden.resources.skipped import NESTED_STACK_TYPE, should_read
from driftwarden.scan.decisions import explain_result
from driftwarden.scan.resource.expansion import expand_record
from driftwarden.scan.resource.expected import ExpectedStateBuilder
from driftwarden.scan.resource.result import ComparedResource, ReconciledResource
from driftwarden.secrets.output.collect import register_live_secrets, register_recorded_secrets
from driftwarden.secrets.output.findings import build_finding
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.baseline import resolve_baseline
from driftwarden.secrets.resolve.resolvers import OfflineResolver

log = logging.getLogger(__name__)

_GROUPS = {
    Kind.MODIFIED: "changes",
    Kind.UNDECLARED: "appeared",
    Kind.TEMPLATE_MISMATCH: "templateMismatches",
}


class _InvalidRequestError(ValueError):
    """An input line is invalid. The message never quotes the line, which may contain secrets."""


def compare_lines(lines: Iterable[str | bytes], *, why: bool = False) -> Iterator[dict[str, Any]]:
    """Compare each non-empty JSON line. Dynamic references are treated as unresolvable.

    Args:
        lines: JSON objects with `id`, the fields of a state entry, and `aws` (live properties or null).
        why: Add `"why": [{"path", "decision", "accepted", "rule", "declared"?, "evidence"?}]`.

    Returns:
        `{"id", "outcome", "changes", "appeared"?, "templateMismatches"?, "cause"?, "gaps"?}` per line, in
        order. An invalid line gives `{"id", "outcome": "error", "error"}` and does not stop processing.
    """
    return (_compare_line(line, why) for line in lines if line.strip())


def _compare_line(line: str | bytes, why: bool) -> dict[str, Any]:
    try:
        request = orjson.loads(line)
    except orjson.JSONDecodeError:
        return {"id": None, "outcome": "error", "error": "the line is not JSON"}
    if not isinstance(request, Mapping) or "id" not in request:
        return {"id": None, "outcome": "error", "error": "the line is not an object with an id"}
    try:
        return {"id": request["id"], **_compare_request(request, why)}
    except _InvalidRequestError as error:
        problem = str(error)
    except Exception as error:
        problem = f"the line cannot be compared: {log_internal_error(log, 'comparing a line failed', error)}"
    return {"id": request["id"], "outcome": "error", "error": problem}


def _compare_request(request: Mapping[str, Any], why: bool) -> dict[str, Any]:
    record = _parse_resource(request, str(request.get("logicalId", "")))
    if not should_read(record.resource_type):
        return {"outcome": "skipped", "changes": []}
    live = request.get("aws", ABSENT)
    if live is None:
        return {"outcome": "deleted", "changes": []}
    if not isinstance(live, Mapping):
        raise _InvalidRequestError("aws must be an object, or null for a deleted resource")
    if record.resource_type == NESTED_STACK_TYPE:
        return {"outcome": "unsupported", "changes": []}
    return _compare_properties(request, record, live, why)


def _compare_properties(
    request: Mapping[str, Any], record: ResourceState, live: Mapping[str, Any], why: bool
) -> dict[str, Any]:
    """Run the steps of a scan that follow the read, and return the result for one line."""
    state = _build_state(request, record)
    context = ComparisonContext(
        region=state.ref.region,
        account_id=request.get("accountId"),
        stack=state.ref.name,
        siblings=state.records,
    )
    record, _ = expand_record(record, context, None)
    resolver = OfflineResolver()
    baseline = resolve_baseline(record, state, resolver, live=live)
    register_live_secrets(live, record, baseline)
    expected = ExpectedStateBuilder(
        live=live,
        context=context,
        resolve=lambda variant: resolve_baseline(variant, state, resolver, live=live),
    ).build(record, baseline)
    record = expected.record
    baseline = expected.baseline

    decisions: list[PathDecision] | None = None
    if why:
        decisions = []
    differences = expected.compare(live, context, decisions)
    if differences or why:
        register_recorded_secrets(state.records.values(), baseline.redactor)
    response = _build_response(_exclude_routine(differences, state.ref, record, live), baseline, record)

    differing = [item.path for item in differences]
    if passed_over := list_passed_over(record, baseline.values, live, context, differing):
        response["passedOver"] = list(passed_over)
    gaps = find_gaps(record, live, differing) + baseline.gaps
    gaps += tuple(Gap(path=path, cause=GapCause.MASKED) for path in baseline.masked)
    resource = ResourceResult(
        logical_id="", resource_type="", outcome=Outcome.CLEAN, gaps=gaps, passed_over=passed_over
    )
    if gaps:
        response["gaps"] = list(map(dump_dataclass, baseline.redactor.redact_resource(resource).gaps))
    if decisions is not None:
        result = ComparedResource(
            record=record,
            resource=resource,
            differences=tuple(differences),
            resolved_baseline=baseline,
            live=live,
            decisions=tuple(decisions),
        )
        response["why"] = [row.to_json() for row in explain_result(ReconciledResource.from_compared(result))]
    return response


def _exclude_routine(
    differences: list[Difference], ref: StackRef, record: ResourceState, live: Mapping[str, Any]
) -> list[Difference]:
    """Drop the changes that a stack's managing tool makes. Only the stack's name identifies the tool here.

    The input lacks the content of a revision, so each one of the same family counts as an ordinary release.
    """
    tool = find_managing_tool(replace(ref, source=SourceKind.CLOUDFORMATION))
    if tool is None:
        return differences
    return [
        item
        for item in differences
        if not tool.find_routine_change(
            record.resource_type,
            item.path,
            ValueChange(item.expected, item.live, record.properties, live, is_ordinary_release=True),
        )
    ]


def _build_response(
    differences: list[Difference], baseline: ResolvedBaseline, record: ResourceState
) -> dict[str, Any]:
    """Group the differences by kind, with whole lists as in `drift --json`."""
    response: dict[str, Any] = {"outcome": "clean", "changes": []}
    for kind, group in _GROUPS.items():
        whole_values = [item.parent or item for item in differences if item.kind is kind]
        by_path = {item.path: item for item in whole_values}
        if findings := [build_finding(item, baseline, record) for item in by_path.values()]:
            response[group] = [serialize_change(finding) for finding in findings]

    if baseline.cause is not None:
        response["outcome"] = "notCompared"
        response["cause"] = str(baseline.cause)
    if response["changes"]:
        response["outcome"] = "drifted"
    return response


def _build_state(request: Mapping[str, Any], record: ResourceState) -> StackState:
    siblings = _get_object(request, "siblings")
    records = {name: _parse_resource(sibling, name) for name, sibling in siblings.items()}
    records[record.logical_id] = record
    ref = StackRef(str(request.get("stack", "")), str(request.get("region", "")), SourceKind.CDKD)
    return StackState(ref=ref, version=1, records=records, origin=StateOrigin(etag=""))


def _parse_resource(request: Any, logical_id: str) -> ResourceState:
    if not isinstance(request, Mapping):
        raise _InvalidRequestError("a resource must be an object")
    if not isinstance(request.get("resourceType"), str):
        raise _InvalidRequestError("resourceType must be a string")
    capture = request.get("observedProperties")
    if capture is not None and not isinstance(capture, Mapping):
        raise _InvalidRequestError("observedProperties must be an object")
    return ResourceState(
        logical_id=logical_id,
        resource_type=request["resourceType"],
        physical_id=str(request.get("physicalId", "")),
        properties=_get_object(request, "properties"),
        cdkd_capture=capture,
        attributes=_get_object(request, "attributes"),
        provisioned_by=str(request.get("provisionedBy", "sdk")),
        no_echo_leaves=tuple(_parse_paths(request.get("noEchoLeaves"))),
    )


def _get_object(request: Mapping[str, Any], key: str) -> Mapping[str, Any]:
    value = request.get(key)
    if value is None:
        return {}
    if not isinstance(value, Mapping):
        raise _InvalidRequestError(f"{key} must be an object")
    return value


def _parse_paths(value: Any) -> Iterator[PropertyPath]:
    if not isinstance(value, list):
        return
    for leaf in value:
        if isinstance(leaf, list) and leaf and all(isinstance(part, str | int) for part in leaf):
            yield tuple(leaf)
