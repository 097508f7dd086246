"""Converts the arguments of `revert request` to the input of the `revert` state machine."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from driftwarden.cli.commands.revert import RequestOptions
from driftwarden.core.construct_paths import contains_construct, is_construct_path
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import is_finding_id, require_full_id
from driftwarden.core.model import StackId
from driftwarden.core.stack_query import StackQuery, format_choices, is_pattern
from driftwarden.findings.store import load_supported_history
from driftwarden.gate.client import ApprovalClient
from driftwarden.gate.messages.fields import build_stack_fields
from driftwarden.reports.storage.keys import HISTORIES
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.state.selection import search_stacks

_CONFLICTING_ARGUMENTS: Final = (
    "Name either finding ids, or one stack or construct path. Ids do not take --stack-region, "
    "--source and --remove-undeclared."
)


def build_selection(client: ApprovalClient, options: RequestOptions, caller_region: str) -> dict[str, Any]:
    """Return the findings, the stack or the construct to revert.

    Raises:
        UsageError: The arguments conflict, or a construct path does not select findings of one stack.
    """
    if all(is_finding_id(name) for name in options.names):
        return _select_findings(options)
    if len(options.names) > 1:
        raise UsageError(_CONFLICTING_ARGUMENTS)

    regions = []
    if options.stack_region:
        regions.append(options.stack_region)
    query = StackQuery.parse(options.names[0], regions=regions, source=options.source)
    bucket = ReportBucket(client.clients, client.gate_resources.reports)
    if is_construct_path(query.name):
        stack = _find_stack(bucket, _list_scanned_stacks(bucket, query), query.name)
        return build_stack_fields(stack) | {
            "constructPath": query.name,
            "removals": options.remove_undeclared,
        }
    return _select_stack(bucket, query, options, caller_region)


def _select_findings(options: RequestOptions) -> dict[str, Any]:
    if options.stack_region or options.source or options.remove_undeclared:
        raise UsageError(_CONFLICTING_ARGUMENTS)
    for finding_id in options.names:
        require_full_id(finding_id)
    return {"findings": options.names}


def _select_stack(
    bucket: ReportBucket, query: StackQuery, options: RequestOptions, caller_region: str
) -> dict[str, Any]:
    if is_pattern(query.name):
        raise UsageError("A request is for one stack. Name it without a pattern.")
    region = options.stack_region
    if not region:
        stacks = [stack for stack in _list_scanned_stacks(bucket, query) if stack.name == query.name]
        region = _find_region(stacks, query, caller_region)

    # The gate also knows the stacks that have no scan yet, so it chooses the account and refuses a name.
    selection: dict[str, Any] = {"stack": query.name, "region": region}
    if options.source:
        selection["source"] = options.source.value
    if options.remove_undeclared:
        selection["removals"] = True
    if query.account:
        selection["account"] = query.account
    return selection


def _list_scanned_stacks(bucket: ReportBucket, query: StackQuery) -> list[StackId]:
    """Return the scanned stacks in the query's account, region and source, whatever their names."""
    return [stack for stack in bucket.list_stacks(HISTORIES) if query.allows(stack)]


def _find_region(stacks: Sequence[StackId], query: StackQuery, default: str) -> str:
    """Return the caller's region, unless the scanners know the stack only elsewhere."""
    by_region = {stack.region: stack for stack in stacks}
    if stacks and default not in by_region:
        return query.select(by_region.values())[0].region
    return default


def _find_stack(bucket: ReportBucket, stacks: Sequence[StackId], path: str) -> StackId:
    """Use the scanners' histories, because a requester may have no access to the stack's template."""

    def list_findings(stack: StackId) -> list[object]:
        findings = load_supported_history(bucket, stack).record.open_findings
        return [finding for finding in findings if contains_construct(path, finding.resource.construct_path)]

    found = search_stacks(stacks, path, list_findings)
    if not found:
        raise UsageError(f"The scanners have no open finding in {path}.")
    if len(found) > 1:
        raise UsageError(f"{path} has findings in several stacks: {format_choices(list(found))}")
    return next(iter(found))
