"""Avoids false drift when a deployment runs during a scan and makes the loaded state stale."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from driftwarden.model import Outcome, StackReport, StackState
from driftwarden.state import StateStore

_LOOKS: Final = 3


def settled(
    state: StackState, report: StackReport, store: StateStore, look: Callable[[StackState], StackReport]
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
    for _ in range(_LOOKS):
        if not _found_something(report):
            return state, report
        # Check the lock first: a deployment writes its state before it releases the lock.
        if under_way := store.under_way(state.ref):
            return state, replace(report, during_deployment=under_way)
        if not store.replaced(state):
            return state, report
        state = store.load(state.ref)
        report = look(state)
    return state, replace(report, during_deployment="its state was replaced during every scan attempt")


def _found_something(report: StackReport) -> bool:
    return any(one.appeared or one.outcome in (Outcome.DRIFTED, Outcome.DELETED) for one in report.findings)
