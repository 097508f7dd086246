"""Finds the resources and properties that `--only` selects."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from driftwarden.cli.lookup.scans import run_scan
from driftwarden.cli.lookup.stacks import identifies_stack
from driftwarden.cli.lookup.states import list_logical_ids
from driftwarden.cli.session import CommandSession
from driftwarden.core.construct_paths import find_selector, is_construct_path
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.findings import Finding, StackReport
from driftwarden.core.formatting.names import suggest_names
from driftwarden.core.model import StackState
from driftwarden.core.selector import SELECT_ALL, ResourceSelector
from driftwarden.core.stacks import StackRef
from driftwarden.scan.evaluate.finding_ids import select_findings
from driftwarden.scan.settings import ScanSettings
from driftwarden.wording.display import format_location

if TYPE_CHECKING:
    from driftwarden.findings.model.history import FindingHistory


def parse_selectors(
    session: CommandSession,
    ref: StackRef,
    texts: Sequence[str],
    settings: ScanSettings,
    *,
    skips_suppressed: bool = False,
) -> ResourceSelector:
    """Parse `--only`. Finding ids and construct paths are looked up in the stack `ref`.

    Of several ids, an ended one is skipped with a warning. With `skips_suppressed`, so is an accepted one.
    """
    selectors = [text for text in texts if not identifies_stack(text)]
    if ids := list(filter(is_finding_id, texts)):
        report = scan_whole_stack(session, ref, settings)
        findings = select_open_findings(session, ids, report, skips_suppressed=skips_suppressed)
        selectors += [format_location(finding) for finding in findings]
    for text in filter(is_construct_path, texts):
        selector = find_selector(text, session.store.get_construct_paths(ref))
        if not selector:
            raise UsageError(f"--only: {text} is not in {ref.name}. Select within one stack at a time.")
        selectors.append(selector)
    return ResourceSelector.parse(selectors)


def select_open_findings(
    session: CommandSession, ids: Sequence[str], report: StackReport, *, skips_suppressed: bool = False
) -> list[Finding]:
    """Like `select_findings`, but warn of the ids of `list_skipped_ids`, and leave them out."""
    # Imported here, because a plain scan of a cdkd stack needs no deployment.
    from driftwarden.cli.lookup.scanner_data import load_stack_history
    from driftwarden.scan.evaluate.skipped_ids import list_skipped_ids

    def find_history() -> FindingHistory | None:
        history = load_stack_history(session, report.ref)
        if not history.updated_at:
            return None
        return history

    skipped = list_skipped_ids(ids, report, find_history, skips_suppressed=skips_suppressed)
    for item in skipped:
        session.out.warn(str(item))
    return select_findings(set(ids).difference(item.id for item in skipped), report.findings)


def scan_whole_stack(session: CommandSession, ref: StackRef, settings: ScanSettings) -> StackReport:
    """Scan a stack without any selection, in order to look up an id."""
    state = session.store.load(ref)
    (scan,) = run_scan(session, [state], replace(settings, only=SELECT_ALL))
    return scan.report


def apply_selector(
    only: ResourceSelector, loaded: list[StackState | StackReport]
) -> tuple[ResourceSelector, list[StackState | StackReport]]:
    """Match `--only` against the loaded stacks.

    Returns:
        The selector with full logical ids, and the stacks that have a selected resource or unreadable state.

    Raises:
        UsageError: A selected logical id is ambiguous, or exists in none of the stacks.
    """
    known: set[str] = set()
    for stack in loaded:
        if isinstance(stack, StackState):
            known.update(list_logical_ids(stack))

    only = only.expand(known)
    if unknown := sorted(only.paths.keys() - known):
        hint = suggest_names(unknown[0], sorted(known), "They have")
        raise UsageError(f"--only: not found in any selected stack: {', '.join(unknown)}. {hint}")

    return only, [stack for stack in loaded if _is_selected(stack, only)]


def _is_selected(stack: StackState | StackReport, only: ResourceSelector) -> bool:
    if not only or isinstance(stack, StackReport):
        return True
    return any(logical_id in only.paths for logical_id in list_logical_ids(stack))


def warn_unmatched_paths(
    session: CommandSession, only: ResourceSelector, reports: Iterable[StackReport]
) -> None:
    """Warn about `--only` paths that match no difference."""
    for report in reports:
        expanded = only.expand({resource.logical_id for resource in report.resources})
        for text in expanded.describe_unmatched(report.findings):
            session.out.warn(f"--only: {text}")
