"""Decides which scanners and fleets `scan` starts, so that no stack is scanned twice.

A listed stack is named in the configuration, and its scanner also scans its nested stacks. A discovered stack
belongs to a fleet. For example, `scan Shop` starts one scan if Shop is listed. If Shop is discovered, it also
starts one for the nested stack `Shop~Network`.
"""

from __future__ import annotations

from collections.abc import Sequence
from fnmatch import fnmatchcase

from driftwarden.core.finding_ids import complete_id, is_finding_id
from driftwarden.core.model import StackId
from driftwarden.core.stack_query import StackQuery
from driftwarden.findings.store import load_supported_history
from driftwarden.fleet.deployment import FleetScanTarget
from driftwarden.fleet.watched import WatchedStacks
from driftwarden.reports.storage.keys import HISTORIES


def select_targets(watched: WatchedStacks, queries: Sequence[StackQuery]) -> list[StackId | FleetScanTarget]:
    """Return the fleets to run, and the stacks that neither these nor the scan of a parent covers."""
    stacks = set[StackId]()
    fleets = dict[str, FleetScanTarget]()
    for query in queries:
        named_fleets = _find_fleets(watched, query)
        found = _find_stacks(watched, query)
        if not (found or named_fleets):
            raise watched.build_unknown_error(query)
        if is_finding_id(query.name):
            history = load_supported_history(watched.reports, found[0]).record
            complete_id(query.name, history.findings_by_id)  # Raises UsageError for an unknown id.
        stacks.update(found)
        fleets.update(named_fleets)

    def has_selected_parent(stack: StackId) -> bool:
        return not stacks.isdisjoint(stack.with_ancestors[1:])

    # A fleet scans each nested stack separately. The scanner of a listed stack scans them all.
    stacks |= set(filter(has_selected_parent, watched.discovered))
    covered = {stack for stack, fleet in watched.discovered.items() if fleet.name in fleets}
    without_own_scanner = stacks.difference(watched.discovered, watched.listed)
    covered.update(stack for stack in without_own_scanner if has_selected_parent(stack))
    return [*sorted(stacks - covered), *fleets.values()]


def _find_fleets(watched: WatchedStacks, query: StackQuery) -> dict[str, FleetScanTarget]:
    # A run scans the whole fleet, so it cannot be limited to an account, a region or a source.
    if query.account or query.regions or query.source:
        return {}
    return {name: fleet for name, fleet in watched.fleets.items() if fnmatchcase(name, query.name)}


def _find_stacks(watched: WatchedStacks, query: StackQuery) -> list[StackId]:
    # Only its history shows that a stack, such as `Shop~Network`, is nested in a listed one.
    scanned = []
    if is_finding_id(query.name) or "~" in query.name:
        scanned = list(watched.reports.list_stacks(HISTORIES))
    candidates = (*watched.listed, *watched.discovered, *scanned)
    return query.select(stack for stack in candidates if watched.find_target(stack))
