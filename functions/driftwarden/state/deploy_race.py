"""Avoids false drift, and unmasked secrets, when a deploy during a scan makes the loaded state stale."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from driftwarden.core.findings import Finding, StackReport, SuppressionKind
from driftwarden.core.model import SourceKind, StackState
from driftwarden.state.source import StackSource

_MAX_RESCANS: Final = 3


def rescan_if_deployed(
    state: StackState, report: StackReport, store: StackSource, rescan: Callable[[StackState], StackReport]
) -> tuple[StackState, StackReport]:
    """Scan again if the report has findings and the state changed during the scan.

    Args:
        state: The state that was scanned.
        report: The result of that scan.
        store: Source of the stack's lock and current state.
        rescan: Scans a newly loaded state.

    Returns:
        The final state and its report. `during_deployment` is set if the stack is locked or its state keeps
        changing.

    Raises:
        StateError: The new state could not be loaded.
    """
    for _ in range(_MAX_RESCANS):
        if not any(map(_may_come_from_deploy, report.findings)):
            return state, report
        # Check the lock first: a deployment writes its state before it releases the lock.
        if lock_description := store.get_lock_status(state.ref).activity:
            # CloudFormation shows its new template at once. Only that says which new values are secret.
            has_new_template = store.kind is SourceKind.CLOUDFORMATION and state.is_stable
            if not (has_new_template and store.is_stale(state)):
                return state, replace(report, during_deployment=lock_description)
        elif not store.is_stale(state):
            return state, report
        state = store.load(state.ref)
        report = rescan(state)
    return state, replace(report, during_deployment="it was deployed during every scan attempt")


def _may_come_from_deploy(finding: Finding) -> bool:
    """A report also has the value of an ignored finding, which can be a secret of the new state."""
    return finding.suppression is None or finding.suppression.kind is SuppressionKind.RULE
