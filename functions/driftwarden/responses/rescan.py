"""Runs the deployed scanners after a response, so that `status` shows it at once."""

from collections.abc import Iterable
from itertools import chain
from typing import Final

from driftwarden.core.advice import format_stack_command
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import DeploymentNotFound, DriftwardenError, StackNotWatched
from driftwarden.core.grouping import group_by
from driftwarden.core.stacks import StackId
from driftwarden.deployment.lookup import Deployment
from driftwarden.deployment.scanners import find_stack_scanner, invoke_scanner
from driftwarden.deployment.watched import WatchedStacks
from driftwarden.responses.session import ResponseSession

_MAX_CONCURRENT_SCANS: Final = 8


def rescan_stacks(session: ResponseSession, stacks: Iterable[StackId]) -> list[StackId]:
    """Run the scanners of the stacks that have one, and return the scanned stacks. A failure only warns."""
    try:
        deployment = session.find_deployment()
    except DeploymentNotFound:
        return []
    except DriftwardenError as error:
        session.out.warn(
            "the stack was not scanned again, so `status` will show your change only after the next scan. "
            f"{error}"
        )
        return []
    watched = WatchedStacks(deployment.reports, deployment)

    def scan(stack: StackId) -> bool:
        try:
            problem = run_scanner(deployment, watched, stack)
        except StackNotWatched:
            return False
        except DriftwardenError as error:
            problem = str(error)
        if problem:
            command = format_stack_command(session.deployment_name, "scan", stack)
            session.out.warn(
                "a new scan could not be confirmed, so `status` may show your change only after the next "
                f"scan, or after `{command}`. {problem}"
            )
        return not problem

    # A listed stack's scanner also scans its nested stacks, and skips a stack that is being scanned.
    trees = group_by(sorted(set(stacks)), lambda stack: stack.with_ancestors[-1])
    scanned = map_concurrently(lambda tree: list(filter(scan, tree)), trees.values(), _MAX_CONCURRENT_SCANS)
    return list(chain.from_iterable(scanned))


def run_scanner(deployment: Deployment, watched: WatchedStacks, stack: StackId) -> str:
    """Run a stack's scanner, and return why it skipped the stack, or "". Raises DriftwardenError."""
    reason: str = invoke_scanner(deployment, find_stack_scanner(watched, stack)).get("skipped", "")
    return reason
