"""Scan many stacks with bounded memory, in batches.

The reports of a batch are built together, once all its secrets are known. Until then, a stack can get a
preview, which has no text values and so is safe to print.

A report also accounts for a revert that may still be changing the stack's resources.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime

from driftwarden.cli.commands.drift.batches import SourceStacks, load_groups
from driftwarden.cli.lookup.selectors import apply_selector
from driftwarden.cli.session import CommandSession
from driftwarden.core.errors import StateError
from driftwarden.core.findings import StackReport
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackState
from driftwarden.scan.resource.jobs import ProgressCallback
from driftwarden.scan.stack import BatchScan, PreviewCallback
from driftwarden.wording.display import format_location


def scan_sources(
    sources: Sequence[SourceStacks],
    progress: ProgressCallback | None = None,
    preview: PreviewCallback | None = None,
) -> Iterator[StackReport]:
    """Scan all sources and yield one report per stack, in input order. An unreadable one has no `origin`.

    Args:
        sources: Stacks to scan, grouped by source.
        progress: Called after each resource. The total is an estimate until all states are loaded.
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
    is_only_stack = tracker.stack_count == 1
    for group in load_groups(stacks, has_previews=bool(preview), raise_errors=is_only_stack):
        only, selected = apply_selector(stacks.settings.only, group.stacks)
        settings = replace(stacks.settings, only=only)
        if scan is None:
            scan = BatchScan(session.store, session.clients, settings, session.redactor, session.limits)

        states = [stack for stack in selected if isinstance(stack, StackState)]
        scan.compare(states, tracker.create_callback(len(selected)), preview)
        batch += selected

        if group.ends_batch:
            yield from _finish_batch(batch, scan, session)
            scan = None
            batch = []


def _finish_batch(
    batch: Sequence[StackState | StackReport], scan: BatchScan, session: CommandSession
) -> Iterator[StackReport]:
    reports = iter(scan.build_reports())
    for stack in batch:
        if isinstance(stack, StackReport):
            yield stack  # Its state is unreadable, so it was not scanned.
        else:
            yield _note_unconfirmed_reverts(next(reports), session)


class _ProgressTracker:
    """Count of the resources read across all batches and sources, which run one after another."""

    def __init__(self, stack_count: int, progress: ProgressCallback | None) -> None:
        self.stack_count = stack_count
        self._progress = progress
        self._loaded_stacks = 0
        self._done = 0

    def create_callback(self, stacks: int) -> ProgressCallback:
        """Return a progress callback for a group with the given number of stacks."""
        self._loaded_stacks += stacks
        earlier = self._done

        def on_progress(done: int, total: int, wait: str) -> None:
            self._done = earlier + done
            if self._progress:
                # Assume that the remaining stacks are as large as the loaded ones.
                estimated_total = (earlier + total) * self.stack_count // self._loaded_stacks
                self._progress(self._done, estimated_total, wait)

        return on_progress


def _note_unconfirmed_reverts(report: StackReport, session: CommandSession) -> StackReport:
    """Add a warning for each finding whose revert was applied but not confirmed."""
    if not report.findings:
        return report
    try:
        reverts = session.store.control.load_unconfirmed(report.ref)
    except StateError as error:
        return replace(
            report,
            warnings=(
                *report.warnings,
                f"the CLI could not check whether earlier reverts have taken effect: {error}",
            ),
        )
    now = format_timestamp(datetime.now(UTC))
    warnings = []
    for revert in reverts:
        finding = revert.find_remaining(report.findings)
        if finding is None:
            continue
        subject = f"the revert of {format_location(finding)} that AWS accepted at {revert.applied_at}"
        if now < revert.due_at:
            warnings.append(f"{subject} is not visible yet")
        else:
            warnings.append(f"{subject} did not take effect, or was undone")
    return replace(report, warnings=(*report.warnings, *warnings))
