"""Converts the arguments of `revert request` to the input of the `revert` state machine."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from driftwarden.core.construct_paths import contains_construct, is_construct_path
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.model import StackId
from driftwarden.findings.store import load_history
from driftwarden.remediation.approval.client import ApprovalClient
from driftwarden.remediation.approval.notification_fields import build_stack_fields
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
        return {"findings": names}
    account, name = names[0].split("/", 1) if re.match(r"\d{12}/", names[0]) else ("", names[0])
    bucket = ReportBucket(client.clients, client.gate_resources.reports)
    stacks = [
        stack
        for stack in (bucket.list_stacks(HISTORIES) if is_construct_path(name) or not region else ())
        if options["source"] in (None, stack.source)
        and account in ("", stack.account)
        and region in (None, stack.region)
    ]
    if not is_construct_path(name):
        region = _find_region(stacks, name, options["default_region"])
        return {"stack": name, "region": region} | selection | ({"account": account} if account else {})
    stack = _find_stack(bucket, stacks, name)
    return build_stack_fields(stack) | {"constructPath": name, "removals": removals}


def _find_region(stacks: Sequence[StackId], name: str, default: str) -> str:
    """Return the caller's region, unless the scanners know the stack only elsewhere."""
    regions = sorted({stack.region for stack in stacks if stack.name == name})
    if not regions or default in regions:
        return default
    if len(regions) > 1:
        raise UsageError(f"{name} is in several regions. Add --stack-region with one: {', '.join(regions)}.")
    return regions[0]


def _find_stack(bucket: ReportBucket, stacks: Sequence[StackId], path: str) -> StackId:
    """Use the scanners' histories, because a requester may have no access to the stack's template."""

    def list_findings(stack: StackId) -> list[object]:
        findings = load_history(bucket, stack).record.open_findings
        return [finding for finding in findings if contains_construct(path, finding.construct_path)]

    found = search_stacks(stacks, path, list_findings)
    if not found:
        raise UsageError(f"The scanners have no open finding in {path}.")
    if len(found) > 1:
        choices = ", ".join(f"{stack.account}/{stack.name} ({stack.region})" for stack in found)
        raise UsageError(f"{path} has findings in several stacks. Request one at a time: {choices}.")
    return next(iter(found))
