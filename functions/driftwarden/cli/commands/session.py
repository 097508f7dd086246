"""Session, stack selection and state loading shared by the commands."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import field
from pathlib import Path
from typing import Final

from driftwarden.choice import Choice
from driftwarden.cli.console import Output
from driftwarden.clients import Clients
from driftwarden.errors import ConfigurationError, StateBucketError, StateError, UsageError
from driftwarden.frozen import dataclass
from driftwarden.ignore import FileRule, parse_rules
from driftwarden.model import Cause, Finding, Outcome, StackRef, StackReport, StackState
from driftwarden.read.limits import Limits
from driftwarden.secrets import Redactor
from driftwarden.state.store import StateStore

FAILED: Final = 1
"""Exit code for both drift and errors, as in `cdkd drift`."""

LOADS_AT_ONCE: Final = 16


@dataclass(frozen=True, slots=True, kw_only=True)
class Session:
    """The state store, AWS clients, redactor and output streams of one command."""

    store: StateStore
    clients: Clients
    redactor: Redactor
    out: Output
    limits: Limits = field(default_factory=Limits)
    """API rate limits shared by all scans of the account."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Selection:
    """Stacks given on the command line. An empty selection means the only stack in the bucket."""

    names: Sequence[str]
    every: bool = False
    region: str | None = None


def selected(session: Session, selection: Selection) -> tuple[StackRef, ...]:
    """Resolve a selection to stack references and print any state bucket warnings."""
    refs = session.store.select(selection.names, every=selection.every, stack_region=selection.region)
    for warning in session.store.warnings:
        session.out.warn(warning)
    return refs


def load(session: Session, refs: Sequence[StackRef], *, alone: bool) -> list[StackState | StackReport]:
    """Load stack states concurrently.

    An unreadable state yields a not-compared report instead, or raises StateError if `raise_errors` is set.
    """

    def load_one(ref: StackRef) -> StackState | StackReport:
        try:
            return session.store.load(ref)
        except StateError as error:
            if alone:
                raise
            return _unusable(ref, error)

    with ThreadPoolExecutor(LOADS_AT_ONCE) as pool:
        return list(pool.map(load_one, refs))


def chosen(only: Choice, loaded: list[StackState | StackReport]) -> list[StackState | StackReport]:
    """Keep the stacks that contain a resource selected by `--only`, and those with unreadable state.

    Raises:
        UsageError: A selected logical id exists in none of the stacks.
    """
    names = [_names(one) if isinstance(one, StackState) else set() for one in loaded]
    if unknown := sorted(only.paths.keys() - set[str]().union(*names)):
        raise UsageError(f"--only: not found in any selected stack: {', '.join(unknown)}.")
    return [
        one
        for one, mine in zip(loaded, names, strict=True)
        if not only or isinstance(one, StackReport) or mine & only.paths.keys()
    ]


def _names(state: StackState) -> set[str]:
    return {*state.records, *(row.logical_id for row in state.unreadable)}


def tell_missed(session: Session, only: Choice, reports: Iterable[StackReport]) -> None:
    """Warn about `--only` paths that match no difference."""
    for report in reports:
        for text in only.missed(report.findings):
            session.out.warn(f"--only: {text}")


def ignore_rules(session: Session, file: Path | None) -> tuple[FileRule, ...]:
    """Load ignore rules from `file`, or from the state bucket if it is None.

    If the rules in the bucket cannot be read, a warning is printed and nothing is ignored.

    Raises:
        ConfigurationError: The file is unreadable or a rule is invalid.
        StateError: The state bucket does not exist.
    """
    if file is not None:
        try:
            return parse_rules(file.read_text(encoding="utf-8"), str(file))
        except (OSError, UnicodeDecodeError) as error:
            raise ConfigurationError(f"{file} cannot be read as text ({type(error).__name__}).") from error
    _ = session.store.bucket  # A missing bucket must raise here, not become the warning below.
    try:
        return session.store.ignore_rules()
    except StateBucketError as error:
        session.out.warn(f"no ignore rule is applied: {error}")
        return ()


def _unusable(ref: StackRef, error: StateError) -> StackReport:
    nothing = Finding(
        logical_id="(state record)",
        resource_type="",
        outcome=Outcome.NOT_COMPARED,
        cause=Cause.UNREADABLE_MAP,
        reason=str(error),
    )
    return StackReport(ref=ref, findings=(nothing,))
