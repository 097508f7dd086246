"""Check the requests that scans really send against the output of `driftwarden permissions`.

The policy is built from the calls that resource types declare. Only the requests show a call that no type
declares.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from functools import wraps
from typing import Any

import pytest

from driftwarden.core.model import StackState
from driftwarden.core.unmanaged import UNMANAGED_STACK
from driftwarden.read.access import ReadAccess
from driftwarden.remediation.permissions.actions import list_read_actions
from driftwarden.resources.registry import find_parent_type, get_declaration
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.reads import Call
from driftwarden.scan import stack

_SCAN_STEPS = ("scan_resources", "_finish_comparison", "_collect_secrets")
"""The functions that send a scan's reads. The first argument of each is the scanners."""


def list_named_actions(policy: dict[str, Any], notes: Iterable[str]) -> set[str]:
    """Return the actions that a policy allows or its notes name, and the one that needs no permission."""
    allowed = {action for statement in policy["Statement"] for action in statement["Action"]}
    return allowed | {*re.findall(r"[a-z0-9-]+:[A-Z]\w+", " ".join(notes)), "sts:GetCallerIdentity"}


def _identify(access: ReadAccess) -> int:
    """Identify the stack. Each resource is read through a copy of its access, which shares this set."""
    return id(access.unsupported_operations)


class ScanRequests:
    """The reads of resources during one test's scans, by stack. It leaves out those of a revert."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self._scans: list[tuple[StackState, set[tuple[str, str]]]] = []
        self._running: dict[int, set[tuple[str, str]]] = {}
        wait_for_quota = ReadAccess.wait_for_quota

        def record(access: ReadAccess, service: str, operation: str, *arguments: Any) -> None:
            self._running.get(_identify(access), set()).add((service, operation))
            wait_for_quota(access, service, operation, *arguments)

        monkeypatch.setattr(ReadAccess, "wait_for_quota", record)
        for name in _SCAN_STEPS:
            monkeypatch.setattr(stack, name, self._record_step(getattr(stack, name)))

    def _record_step(self, step: Callable[..., Any]) -> Callable[..., Any]:
        @wraps(step)
        def run(scanners: Sequence[Any], *args: Any, **kwargs: Any) -> Any:
            # A preview runs one step inside another.
            new = [scanner for scanner in scanners if _identify(scanner.access) not in self._running]
            for scanner in new:
                self._running[_identify(scanner.access)] = set()
            try:
                return step(scanners, *args, **kwargs)
            finally:
                for scanner in new:
                    if requests := self._running.pop(_identify(scanner.access), None):
                        self._scans.append((scanner.state, requests))

        return run

    def list_denied(self) -> list[str]:
        """Describe each request that the permissions of its stack do not cover."""
        # Imported lazily, because most tests scan nothing.
        from driftwarden.cli.commands.permissions.run import describe_permissions

        denied = set()
        scanned = {state.ref: state for state, _ in self._scans}
        for state, requests in self._scans:
            # The command prints one policy for a stack and its nested stacks.
            related = [scanned[ref] for ref in scanned if ref != state.ref and ref.root == state.ref.root]
            named = list_named_actions(*describe_permissions([state, *related], revert=False))
            if state.ref.name == UNMANAGED_STACK:
                # Only a fleet has it. Its role reads every type, also a user's groups and policies.
                named.update(list_read_actions(["AWS::IAM::Group", "AWS::IAM::ManagedPolicy"]))
            for service, operation in requests:
                if named.isdisjoint(_list_possible_actions(state, service, operation)):
                    denied.add(f"{service}:{operation} in a scan of {state.ref.name}")
        return sorted(denied)


def _list_possible_actions(state: StackState, service: str, operation: str) -> set[str]:
    """Return the operation's usual action, and those that the stack's types give it, such as `s3express:`."""
    actions = {get_iam_action(service, operation)}
    for name in {record.resource_type for record in state.records.values()}:
        specs = [get_declaration(name)]
        if specs[0]:
            specs += (specs[0].supplement, specs[0].pending_reader)
        if parent := find_parent_type(name):
            specs.append(parent.child_spec)
        for spec in filter(None, specs):
            calls: list[Call | BatchRead] = [*spec.calls, *spec.extra_read_calls, *spec.batches]
            actions.update(call.action for call in calls if call.operation == operation)
    return actions
