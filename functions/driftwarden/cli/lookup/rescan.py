"""Runs the deployed scanners after a response, so that `status` shows it at once."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import chain
from typing import Final

from driftwarden.cli.lookup.scanner_data import require_reports_bucket
from driftwarden.cli.lookup.selection import SelectedFinding
from driftwarden.cli.session import CommandSession
from driftwarden.core.advice import format_cli_command, format_stack_command
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import DeploymentNotFound, DriftwardenError, StackNotWatched
from driftwarden.core.grouping import group_by
from driftwarden.core.model import StackId
from driftwarden.findings.storage.store import load_history
from driftwarden.fleet.deployment.scanners import find_stack_scanner, invoke_scanner
from driftwarden.fleet.deployment.watched import WatchedStacks

_MAX_CONCURRENT_SCANS: Final = 8


def rescan_stacks(session: CommandSession, stacks: Iterable[StackId]) -> list[StackId]:
    """Run the scanners of the stacks that have one, and return the scanned stacks. A failure only warns."""
    try:
        deployment = session.deployment.find()
    except DeploymentNotFound:
        return []
    except DriftwardenError as error:
        session.out.warn(f"`status` shows this after the next scan. {error}")
        return []
    watched = WatchedStacks(deployment.reports, deployment)

    def scan(stack: StackId) -> bool:
        try:
            problem = invoke_scanner(deployment, find_stack_scanner(watched, stack)).get("skipped")
        except StackNotWatched:
            return False
        except DriftwardenError as error:
            problem = error
        if problem:
            command = format_stack_command(session.deployment.name, "scan", stack)
            session.out.warn(f"`status` shows this after the next scan, or after `{command}`. {problem}")
        return not problem

    # A listed stack's scanner also scans its nested stacks, and skips a stack that is being scanned.
    trees = group_by(sorted(set(stacks)), lambda stack: stack.with_ancestors[-1])
    scanned = map_concurrently(lambda tree: list(filter(scan, tree)), trees.values(), _MAX_CONCURRENT_SCANS)
    return list(chain.from_iterable(scanned))


def confirm_hidden(session: CommandSession, findings: Sequence[SelectedFinding]) -> None:
    """Run the scanners of findings that were just accepted or ignored, and warn of each that stays open."""
    by_stack = group_by(findings, lambda item: item.stack)
    for stack in rescan_stacks(session, by_stack):
        history = load_history(require_reports_bucket(session), stack).content
        open_ids = set(map(history.get_id, history.open_findings))
        for item in by_stack[stack]:
            if item.id in open_ids:
                command = format_cli_command(session.deployment.name, "explain", item.id)
                session.out.warn(f"{item.location} is still open. `{command}` shows its present value.")
