"""Plan and carry out the removal of added policies and child resources, one at a time."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import TypeAlias

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError, UpdateFailed
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Change, Finding, ResourceState
from driftwarden.remediation.plan_models import PlannedRemoval, RevertStatus
from driftwarden.remediation.revert_jobs import RevertJob, RevertResult
from driftwarden.remediation.update import RevertTimeouts, UpdateContext
from driftwarden.resources.spec.children import Child, Removal
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.scan.additions import SUMMARY, Addition
from driftwarden.scan.read.children import ChildReadContext
from driftwarden.scan.resource import ResourceScanResult

RemovalClientFactory: TypeAlias = Callable[[ResourceState, Sequence[str], Sequence[str]], Clients]
"""Returns clients for a parent that may call only the given IAM actions on the given ARNs."""


def list_additions(scanned: ResourceScanResult, finding: Finding) -> list[Addition]:
    """Return the resource's additions, except for those that `finding` has as ignored or not selected."""
    if scanned.children is None or scanned.resolved_baseline is None:
        return []
    redact = scanned.resolved_baseline.redactor.redact_path
    ignored = {redact(entry.change.path) for entry in finding.ignored}
    return [
        addition for addition in scanned.children.additions if redact(addition.change.path) not in ignored
    ]


def select_removals(job: RevertJob, scanned: ResourceScanResult, finding: Finding) -> list[Addition]:
    """Return the additions that the job's plan shows and its selector covers, in removal order."""
    if job.removal is None or job.removal_selector is None:
        return []
    planned = {item.path_segments for item in job.removal.removable}
    selected = [
        addition
        for addition in list_additions(scanned, finding)
        if addition.change.path in planned
        and job.removal_selector.covers(job.logical_id, addition.change.path)
    ]
    # Reversed within a collection, so that the API path /a/b is removed before /a.
    return [
        addition
        for _, group in groupby(selected, lambda item: item.collection)
        for addition in reversed([*group])
    ]


def plan_child_removal(addition: Addition, redacted: Change) -> PlannedRemoval:
    """Return the plan entry of an addition. The entry keeps its definition for the audit record."""
    removal, path = addition.collection.removal, addition.change.path
    if isinstance(removal, str):
        refusal = f"it is only reported, because {removal}"
    elif path[-1] == SUMMARY:
        refusal = "there are too many additions to review in a plan; remove them in the service"
    elif addition.child is None:
        refusal = "its definition could not be read"
    elif not (refusal := removal.refuse(addition.child) if removal.refuse else ""):
        condition = ", if nothing is attached to it by then" if removal.has_dependents else ""
        how = " and ".join(write.operation for write in removal.writes) + condition
        accepted = (
            () if redacted.state is ABSENT else ("it was accepted earlier; it is removed, not restored",)
        )
        return PlannedRemoval.from_change(
            redacted, path, how=how, cannot="", warnings=(removal.warning, *accepted)
        )
    return PlannedRemoval.from_change(redacted, path, how="", cannot=refusal, warnings=())


@dataclass(frozen=True, slots=True, kw_only=True)
class ChildRemover:
    """Removes added policies and child resources from one parent resource."""

    read: ChildReadContext
    get_clients: RemovalClientFactory
    timeouts: RevertTimeouts
    pause: Callable[[float], None]

    def remove_all(self, additions: Iterable[Addition], result: RevertResult) -> RevertResult:
        """Remove and verify each addition, and add every failure to the parent's `result`."""
        for addition in additions:
            try:
                if self._remove(addition):
                    continue
                status, problem = RevertStatus.NOT_CONVERGED, "AWS still lists it"
            except DriftwardenError as error:
                status, problem = RevertStatus.FAILED, str(error)
            result = replace(
                result,
                status=result.status if result.status is RevertStatus.FAILED else status,
                reason="; ".join(
                    filter(None, (result.reason, f"{format_path(addition.change.path)}: {problem}"))
                ),
                remaining=(*result.remaining, addition.change),
            )
        return result

    def _remove(self, addition: Addition) -> bool:
        """Send the removal and return whether the child then disappears from the listing."""
        collection, child = addition.collection, addition.child
        if child is None or isinstance(collection.removal, str):
            raise UpdateFailed("it cannot be removed")
        self.pause(0)  # Raises if the revert was interrupted.
        self._send(collection.removal, child)
        for delay in self.timeouts.verify_delays:
            self.pause(delay)
            if collection.identify(child) not in map(
                collection.identify, self.read.refresh().list_children(collection)
            ):
                return True
        return False

    def _send(self, removal: Removal, child: Child) -> None:
        read = self.read.refresh()
        if removal.has_dependents and removal.has_dependents(child, read):
            raise UpdateFailed("it was kept, because AWS would also delete what is still attached to it")
        read.responses["child"] = child
        actions = [
            write.action or get_iam_action(read.spec.service, write.operation) for write in removal.writes
        ]
        update = UpdateContext(
            read,
            clients=self.get_clients(read.record, actions, read.fill(removal.resources)),
            desired={},
            live={},
            drifted=frozenset(),
            timeouts=self.timeouts,
            pause=self.pause,
        )
        for write in removal.writes:
            request = read.fill(write.params)
            if request is not ABSENT:
                update.call(write.operation, request, already_applied_codes=write.already_applied_codes)
