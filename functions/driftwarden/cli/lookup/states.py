"""Loads the state of the selected stacks. A stack that cannot be loaded becomes a report that says so."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from driftwarden.cli.session import CommandSession
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import StateError
from driftwarden.core.findings import ResourceResult, StackReport
from driftwarden.core.model import NotComparedCause, Outcome, StackRef, StackState

MAX_CONCURRENT_LOADS: Final = 16


def load_states(
    session: CommandSession, refs: Sequence[StackRef], *, raise_errors: bool
) -> list[StackState | StackReport]:
    """Load stack states concurrently.

    An unreadable state yields a not-compared report instead, or raises StateError if `raise_errors` is set.
    """

    def load_one(ref: StackRef) -> StackState | StackReport:
        try:
            return session.store.load(ref)
        except StateError as error:
            if raise_errors:
                raise
            return build_unreadable_report(ref, str(error), session)

    return map_concurrently(load_one, refs, MAX_CONCURRENT_LOADS)


def list_logical_ids(state: StackState) -> dict[str, str]:
    """Return a stack's logical ids, including those of malformed records, each with its construct path."""
    paths = {name: record.construct_path for name, record in state.records.items()}
    return paths | {row.logical_id: "" for row in state.unreadable}


def build_unreadable_report(ref: StackRef, reason: str, session: CommandSession) -> StackReport:
    """Return a report that lists a stack as not compared, so that no output format shows it as clean."""
    resource = ResourceResult(
        logical_id="(state record)",
        resource_type="",
        outcome=Outcome.NOT_COMPARED,
        cause=NotComparedCause.UNREADABLE_MAP,
        reason=reason,
    )
    return StackReport(ref=ref, resources=(session.redactor.redact_resource(resource),))
