"""Scan many stacks with bounded memory, in batches.

Terms:
- Group: stacks whose resources are read together.
- Batch: one or two groups whose reports are built together, once all their secrets are known.
- Preview: a short result without text values, which is safe to print before the batch ends.

A stack whose state cannot be loaded passes through as a `StackReport`, in place of its `StackState`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Final

from driftwarden.cli.commands.drift.recent_writes import note_unconfirmed_reverts, recheck_after_deploy
from driftwarden.cli.lookup.selectors import apply_selector
from driftwarden.cli.lookup.states import MAX_CONCURRENT_LOADS, load_states
from driftwarden.cli.session import CommandSession
from driftwarden.core.findings import StackReport
from driftwarden.core.model import StackRef, StackState
from driftwarden.scan.resource.jobs import ProgressCallback
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import BatchScan, PreviewCallback

RESOURCES_PER_BATCH: Final = 2_000
"""Large enough to keep every service busy, small enough to fit in memory."""

_EARLY_SHARE: Final = 1 / 16
"""With previews, this share of the stacks is read before the others are loaded.

CloudFormation's quota allows about five loads a second, which would delay the first result. The share is
small, because the reads of these stacks cannot overlap with those of the others.
"""
_MAX_EARLY_STACKS: Final = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceStacks:
    """The stacks to scan of one source, in order."""

    session: CommandSession
    refs: Sequence[StackRef]
    settings: ScanSettings


@dataclass(frozen=True, slots=True)
class _LoadedGroup:
    """Stacks that are read together. One with unreadable state is already a report."""

    stacks: list[StackState | StackReport]
    ends_batch: bool


def scan_sources(
    sources: Sequence[SourceStacks],
    progress: ProgressCallback | None = None,
    preview: PreviewCallback | None = None,
) -> Iterator[StackReport]:
    """Scan all sources and yield one report per stack, in input order. An unreadable one has no `origin`.

    Args:
        sources: Stacks to scan, grouped by source.
        progress: Called with (resources read, total). The total is an estimate until all states are loaded.
        preview: Called for each readable stack when it is compared. Its report follows when its batch ends.

    Raises:
        StateError: Exactly one stack was selected and its state is unreadable.
    """
    tracker = _ProgressTracker(sum(len(stacks.refs) for stacks in sources), progress)
    for stacks in sources:
        yield from _scan_source(stacks, tracker, preview)


def _scan_source(
    stacks: SourceStacks, tracker: _ProgressTracker, preview: PreviewCallback | None
) -> Iterator[StackReport]:
    session = stacks.session
    scan: BatchScan | None = None
    batch: list[StackState | StackReport] = []
    for group in _load_groups(stacks, starts_early=bool(preview), raise_errors=tracker.stack_count == 1):
        only, selected = apply_selector(stacks.settings.only, group.stacks)
        settings = replace(stacks.settings, only=only)
        if scan is None:
            scan = BatchScan(session.clients, settings, session.redactor, session.limits)
        states = [stack for stack in selected if isinstance(stack, StackState)]
        scan.compare(states, tracker.create_callback(len(selected)), preview)
        batch += selected
        if group.ends_batch:
            yield from _finish_batch(batch, scan, session, settings)
            scan = None
            batch = []


def _finish_batch(
    batch: Sequence[StackState | StackReport],
    scan: BatchScan,
    session: CommandSession,
    settings: ScanSettings,
) -> Iterator[StackReport]:
    reports = iter(scan.build_reports())
    for stack in batch:
        if isinstance(stack, StackReport):
            yield stack
        else:
            report = recheck_after_deploy(stack, next(reports), session, settings)
            yield note_unconfirmed_reverts(report, session)


def _load_groups(stacks: SourceStacks, *, starts_early: bool, raise_errors: bool) -> Iterator[_LoadedGroup]:
    """Load the states, and end a batch after about `RESOURCES_PER_BATCH` resources.

    Each batch is one group. With `starts_early`, the first few stacks of the first batch are another.
    """
    refs = stacks.refs
    if stacks.settings.only:
        # An unknown logical id must fail before any scan starts.
        yield _LoadedGroup(load_states(stacks.session, refs, raise_errors=raise_errors), ends_batch=True)
        return
    early_count = 0
    if starts_early:
        early_count = min(int(len(refs) * _EARLY_SHARE), _MAX_EARLY_STACKS)
    # For 40 stacks with 2 early ones, the boundaries are 0, 2, 16, 32 and 40.
    boundaries = sorted({*range(0, len(refs), MAX_CONCURRENT_LOADS), early_count, len(refs)})
    group: list[StackState | StackReport] = []
    resources = 0
    for start, end in pairwise(boundaries):
        loaded = load_states(stacks.session, refs[start:end], raise_errors=raise_errors)
        group += loaded
        resources += sum(len(stack.records) for stack in loaded if isinstance(stack, StackState))
        if end == early_count:
            yield _LoadedGroup(group, ends_batch=False)
            group = []
        elif resources >= RESOURCES_PER_BATCH or end == len(refs):
            yield _LoadedGroup(group, ends_batch=True)
            group = []
            resources = 0


class _ProgressTracker:
    """Count of the resources read across all batches and sources, which run one after another."""

    def __init__(self, stacks: int, progress: ProgressCallback | None) -> None:
        self.stack_count = stacks
        self._progress = progress
        self._loaded_stacks = 0
        self._done = 0

    def create_callback(self, stacks: int) -> ProgressCallback:
        """Return a progress callback for a group with the given number of stacks."""
        self._loaded_stacks += stacks
        earlier = self._done

        def on_progress(done: int, total: int) -> None:
            self._done = earlier + done
            if self._progress:
                # Assume that the remaining stacks are as large as the loaded ones.
                estimated_total = (earlier + total) * self.stack_count // self._loaded_stacks
                self._progress(self._done, estimated_total)

        return on_progress
