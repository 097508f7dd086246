"""Finds the resources and properties that `--only` selects."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from driftwarden.cli.lookup.scans import run_scan
from driftwarden.cli.lookup.stacks import identifies_stack
from driftwarden.cli.lookup.states import list_logical_ids
from driftwarden.cli.options import DriftAction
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
    from driftwarden.scan.evaluate.skipped_ids import SkippedId


class ParsedSelectors(NamedTuple):
    """What `--only` selects. With `leaves_drift`, a requested finding was skipped although it may be open."""

    only: ResourceSelector
    leaves_drift: bool


def parse_selectors(
    session: CommandSession,
    ref: StackRef,
    texts: Sequence[str],
    settings: ScanSettings,
    action: DriftAction = DriftAction.REPORT,
) -> ParsedSelectors:
    """Parse `--only`. Finding ids and construct paths are looked up in the stack `ref`.

    Of several ids, an ended one is skipped with a warning. An `action` that writes skips more of them.
    """
    selectors = [text for text in texts if not identifies_stack(text)]
    skipped: list[SkippedId] = []
    if ids := list(filter(is_finding_id, texts)):
        findings, skipped = select_open_findings(
            session, ids, scan_whole_stack(session, ref, settings), action
        )
        selectors += [format_location(finding) for finding in findings]
    for text in filter(is_construct_path, texts):
        selector = find_selector(text, session.store.get_construct_paths(ref))
        if not selector:
            raise UsageError(f"--only: {text} is not in {ref.name}. Select within one stack at a time.")
        selectors.append(selector)
    return ParsedSelectors(ResourceSelector.parse(selectors), any(item.is_open for item in skipped))


def select_open_findings(
    session: CommandSession, ids: Sequence[str], report: StackReport, action: DriftAction = DriftAction.REPORT
) -> tuple[list[Finding], list[SkippedId]]:
    """Return the findings of the ids, and the ids that are skipped, each with a warning."""
    # Imported here, because a plain scan of a cdkd stack needs no deployment.
    from driftwarden.cli.lookup.scanner_data import load_stack_history
    from driftwarden.scan.evaluate.skipped_ids import list_skipped_ids, list_skipped_reverts

    def find_history() -> FindingHistory | None:
        history = load_stack_history(session, report.ref)
        if not history.updated_at:
            return None
        return history

    if action is DriftAction.REVERT:
        skipped = list_skipped_reverts(ids, report, find_history)
    else:
        skipped = list_skipped_ids(ids, report, find_history, skips_suppressed=action is DriftAction.ACCEPT)
    for item in skipped:
        session.out.warn(str(item))
    return select_findings(set(ids).difference(item.id for item in skipped), report.findings), skipped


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
