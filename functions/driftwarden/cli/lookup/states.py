"""Loads the state of the selected stacks. A stack that cannot be loaded becomes a report that says so."""

from collections.abc import Sequence
from typing import Final

from driftwarden.cli.session import CommandSession
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import StateError
from driftwarden.core.findings import StackReport
from driftwarden.core.model import StackState
from driftwarden.core.stacks import StackRef
from driftwarden.scan.stack import build_unreadable_report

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
            return build_unreadable_report(ref, str(error), session.redactor)

    return map_concurrently(load_one, refs, MAX_CONCURRENT_LOADS)


def list_logical_ids(state: StackState) -> dict[str, str]:
    """Return a stack's logical ids, including those of malformed records, each with its construct path."""
    paths = {name: record.construct_path for name, record in state.records.items()}
    return paths | {row.logical_id: "" for row in state.unreadable}
