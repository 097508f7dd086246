"""Converts the arguments of `revert request` to the input of the `revert` state machine."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from driftwarden.core.construct_paths import contains_construct, is_construct_path
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import is_finding_id, require_full_id
from driftwarden.core.model import StackId
from driftwarden.core.stack_query import StackQuery, format_choices, is_pattern
from driftwarden.findings.store import load_history
from driftwarden.gate.client import ApprovalClient
from driftwarden.gate.messages.fields import build_stack_fields
from driftwarden.reports.storage.keys import HISTORIES
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.state.selection import search_stacks


def build_selection(
    client: ApprovalClient, names: Sequence[str], options: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the findings, the stack or the construct to revert.

    Raises:
        UsageError: The arguments conflict, or a construct path does not select findings of one stack.
    """
    region, removals = options["stack_region"], options["remove_undeclared"]
    given = {"region": region, "source": options["source"], "removals": removals}
    selection = {name: value for name, value in given.items() if value}
    has_ids = all(map(is_finding_id, names))
    if selection if has_ids else len(names) > 1:
        raise UsageError(
            "Name either finding ids, or one stack or construct path. Ids do not take --stack-region, "
            "--source and --remove-undeclared."
        )
    if has_ids:
        for text in names:
            require_full_id(text)
        return {"findings": names}
    query = StackQuery.parse(names[0], {**options, "regions": [region] if region else ()})
    is_path = is_construct_path(query.name)
    if is_pattern(query.name) and not is_path:
        raise UsageError("A request is for one stack. Name it without a pattern.")
    bucket = ReportBucket(client.clients, client.gate_resources.reports)
    stacks = list(filter(query.allows, bucket.list_stacks(HISTORIES))) if is_path or not region else []
    if is_path:
        stack = _find_stack(bucket, stacks, query.name)
        return build_stack_fields(stack) | {"constructPath": query.name, "removals": removals}
    # The gate also knows the stacks that have no scan yet, so it chooses the account and refuses a name.
    region = _find_region([s for s in stacks if s.name == query.name], query, options["default_region"])
    account = {"account": query.account} if query.account else {}
    return {"stack": query.name, "region": region} | selection | account


def _find_region(stacks: Sequence[StackId], query: StackQuery, default: str) -> str:
    """Return the caller's region, unless the scanners know the stack only elsewhere."""
    by_region = {stack.region: stack for stack in stacks}
    return query.select(by_region.values())[0].region if stacks and default not in by_region else default


def _find_stack(bucket: ReportBucket, stacks: Sequence[StackId], path: str) -> StackId:
    """Use the scanners' histories, because a requester may have no access to the stack's template."""

    def list_findings(stack: StackId) -> list[object]:
        findings = load_history(bucket, stack).record.open_findings
        return [finding for finding in findings if contains_construct(path, finding.construct_path)]

    found = search_stacks(stacks, path, list_findings)
    if not found:
        raise UsageError(f"The scanners have no open finding in {path}.")
    if len(found) > 1:
        raise UsageError(f"{path} has findings in several stacks: {format_choices(list(found))}")
    return next(iter(found))
