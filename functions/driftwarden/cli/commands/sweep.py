"""Scan many stacks with bounded memory: in batches, and several accounts concurrently."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from driftwarden.cli.commands.session import LOADS_AT_ONCE, Session, chosen, load
from driftwarden.cli.side_by_side import side_by_side
from driftwarden.frozen import dataclass
from driftwarden.model import StackRef, StackReport, StackState
from driftwarden.scan import Progress, ScanSettings, scan
from driftwarden.state.settled import settled

PART: Final = 2_000
"""Large enough to keep every service busy, small enough to fit in memory."""

_ACCOUNTS_AT_ONCE: Final = 4
"""Quotas are per account, so the limit is local CPU."""

_AHEAD: Final = 500
"""Reports buffered per account while earlier accounts are still being printed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Stacks:
    """The stacks to scan in one account, in order. `account` is copied to each report."""

    session: Session
    refs: Sequence[StackRef]
    settings: ScanSettings
    account: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Swept:
    """One stack's report, with the session that produced it."""

    session: Session
    report: StackReport
    usable: bool


def sweep(accounts: Sequence[Stacks], progress: Progress | None = None, *, of: int = 0) -> Iterator[Swept]:
    """Scan all accounts and yield one result per stack, in input order.

    Args:
        accounts: Stacks to scan, grouped by account.
        progress: Called with (resources read, total). The total is an estimate until all states are loaded.
        selected_count: Number of stacks the user selected, including skipped ones.

    Raises:
        StateError: Exactly one stack was selected and its state is unreadable.
    """
    stacks = sum(len(one.refs) for one in accounts)
    count = _Count(stacks, of or stacks, progress)
    lanes = [_scanned(stacks, count) for stacks in accounts]
    if len(lanes) == 1:
        # Stay on the calling thread, which receives Ctrl-C.
        yield from lanes[0]
        return
    yield from side_by_side(lanes, at_once=_ACCOUNTS_AT_ONCE, ahead=_AHEAD, over=count.over)


def _scanned(stacks: Stacks, count: _Count) -> Iterator[Swept]:
    session = stacks.session
    for loaded in _parts(stacks, alone=count.of == 1):
        part = chosen(stacks.settings.only, loaded)
        # With a single batch, the scan itself can report unused ignore rules.
        settings = stacks.settings
        if len(loaded) == count.of:
            settings = replace(settings, rule_use=None)
        states = [one for one in part if isinstance(one, StackState)]
        look = partial(
            scan, clients=session.clients, settings=settings, redactor=session.redactor, limits=session.limits
        )
        reports = iter(look(states, progress=count.of_part(len(part))))
        for one in part:
            usable = isinstance(one, StackState)
            report = _settled(one, next(reports), session, look) if isinstance(one, StackState) else one
            yield Swept(session=session, report=replace(report, account=stacks.account), usable=usable)


def _settled(
    state: StackState, report: StackReport, session: Session, look: Callable[..., list[StackReport]]
) -> StackReport:
    _, report = settled(state, report, session.store, lambda newer: look([newer])[0])
    if not report.during_deployment:
        return report
    doubt = f"the differences may be caused by a deployment: {report.during_deployment}"
    return replace(report, warnings=(*report.warnings, doubt))


def _parts(stacks: Stacks, *, alone: bool) -> Iterator[list[StackState | StackReport]]:
    """Yield loaded states in batches of about `RESOURCES_PER_BATCH` resources.

    With `--only` there is a single batch, so that an unknown logical id fails before any scan starts.
    """
    part: list[StackState | StackReport] = []
    for start in range(0, len(stacks.refs), LOADS_AT_ONCE):
        part += load(stacks.session, stacks.refs[start : start + LOADS_AT_ONCE], alone=alone)
        full = sum(len(one.records) for one in part if isinstance(one, StackState)) >= PART
        if full and not stacks.settings.only:
            yield part
            part = []
    if part:
        yield part


class _Count:
    """Thread-safe count of the resources read across all batches and accounts."""

    def __init__(self, stacks: int, of: int, progress: Progress | None) -> None:
        self.of = of
        self._stacks = stacks
        self.over = threading.Event()
        self._progress = progress
        self._lock = threading.Lock()
        self._loaded = self._known = self._done = 0

    def of_part(self, stacks: int) -> Progress:
        """Return a progress callback for a batch with the given number of stacks."""
        before = 0

        def tell(done: int, total: int) -> None:
            nonlocal before
            if self.over.is_set():
                raise InterruptedError("the scan was cancelled")
            with self._lock:
                if not before:
                    self._loaded += stacks
                    self._known += total
                self._done += done - before
                before = done
                if self._progress:
                    self._progress(self._done, self._known * self._stacks // self._loaded)

        return tell
