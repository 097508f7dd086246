"""Run the revert of each resource, and guard it against errors and concurrent stack updates.

The CLI and the approval gate both revert through this module. It checks the stack lock before each resource,
and turns any error into a redacted result, so that one failure does not stop the other resources.

Afterwards, it checks whether the stack was updated in the meantime, because the stack's state is what says
which values are secret. For example, a pipeline deploys a new secret variable to a function during the
revert. The old state would not mask that variable, so the result is FAILED and quotes no live value.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.denials import WriteAdvisor
from driftwarden.core.errors import DriftwardenError, LockHeld, StateConflict, log_internal_error
from driftwarden.core.model import OtherStacks, Properties, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.remediation.apply.child_removal import RemovalClientFactory
from driftwarden.remediation.apply.resource import ResourceReverter
from driftwarden.remediation.apply.writer import ResourceWriter
from driftwarden.remediation.model.jobs import RevertJob, RevertResult
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.safeguards.put_backs import PutBackTracker
from driftwarden.remediation.write.dry_run import AccessCheck
from driftwarden.remediation.write.sender import RevertTimeouts
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.secrets.output.findings import redact_again
from driftwarden.state.lock import StackLock

log = logging.getLogger(__name__)

_CONCURRENT_UPDATE: Final = "a stack update may have overlapped this revert, so check the resource."


@dataclass(frozen=True, slots=True, kw_only=True)
class RevertWorker:
    """Reverts the resources of one stack. Thread-safe."""

    scanner: ResourceScanner
    settings: ScanSettings
    clients: Clients
    get_write_clients: Callable[[ResourceState, Properties], Clients] | None
    get_removal_clients: RemovalClientFactory
    lock: StackLock | None
    check_stack: Callable[[], None]
    """Raises StateError if a stack update has started despite the lock, which CloudFormation ignores."""
    confirm_no_deploy: Callable[[], None]
    """Raises unless it is certain that the stack was not updated since its state was loaded."""
    timeouts: RevertTimeouts
    pause: Callable[[float], None]
    before_write: Callable[[str], None]
    state_changed: bool
    """Whether the stack's state was written since the plan was made."""
    refresh_other_stacks: Callable[[], OtherStacks]
    put_backs: PutBackTracker
    advise: WriteAdvisor
    check_access: AccessCheck | None = None

    def run(self, job: RevertJob) -> RevertResult:
        """Revert one resource. An error becomes a FAILED result, so other resources continue."""
        result = self._try_revert(job)
        conflict = self._detect_stack_update()
        if conflict:
            result = result.add_note(RevertStatus.FAILED, conflict)
        # Later jobs must not remove the replacement of a value that this job failed to restore.
        self.put_backs.record(result.logical_id, result.status, [item.path for item in result.remaining])

        if conflict:
            return _omit_live_values(job, result, conflict)
        return result

    def _try_revert(self, job: RevertJob) -> RevertResult:
        try:
            if self.lock:
                self.lock.check(self.scanner.state.ref)
            return self._redact(self._create_reverter().revert(job))
        except DriftwardenError as error:
            return self._redact(job.build_result(RevertStatus.FAILED, str(error)))
        except Exception as error:
            fault = log_internal_error(log, f"reverting {job.logical_id} ({job.resource_type}) failed", error)
            reason = (
                f"Driftwarden had an internal error ({fault}). The resource may have been changed, so check "
                "it before you retry"
            )
            return job.build_result(RevertStatus.FAILED, reason)

    def _detect_stack_update(self) -> str:
        """Return a message if the stack may have been updated since its state was loaded, or else "".

        The message quotes no error text from AWS, because that could contain a secret.
        """
        try:
            self.confirm_no_deploy()
        except (LockHeld, StateConflict) as error:
            return f"{_CONCURRENT_UPDATE} {error}"
        except Exception as error:
            return (
                f"{_CONCURRENT_UPDATE} The check for a stack update failed ({type(error).__name__}). "
                "Run a scan to see why."
            )
        return ""

    def _create_reverter(self) -> ResourceReverter:
        # The lock does not stop other stacks from deploying, so check again which values they declare.
        context = replace(self.scanner.context, other_stacks=self.refresh_other_stacks())
        scanner = replace(self.scanner, context=context)
        writer = ResourceWriter(
            scanner=scanner,
            clients=self.clients,
            get_write_clients=self.get_write_clients,
            timeouts=self.timeouts,
            pause=self.pause,
            check_stack=self.check_stack,
            advise=self.advise,
            before_write=self.before_write,
            put_backs=self.put_backs,
        )

        return ResourceReverter(
            scanner=scanner,
            settings=self.settings,
            writer=writer,
            get_removal_clients=self.get_removal_clients,
            put_backs=self.put_backs,
            check_access=self.check_access,
            state_changed=self.state_changed,
        )

    def _redact(self, result: RevertResult) -> RevertResult:
        """Redact a result's reason and remaining findings once more, with all secrets that are known by now.

        A thread that reverts another resource may have resolved a secret since they were first redacted.
        """
        redactor = self.scanner.resolver.redactor
        remaining = [redact_again(finding, redactor) for finding in result.remaining]
        return replace(result, reason=redactor.redact_text(result.reason), remaining=tuple(remaining))


def _omit_live_values(job: RevertJob, result: RevertResult, reason: str) -> RevertResult:
    """Return the result without anything that was read from AWS, and with `reason` as its only message.

    After a concurrent stack update, a live value, path or error may contain a secret that the loaded state
    does not mask. Only the paths of the plan, which were redacted earlier, are kept.
    """
    paths = [finding.path for finding in result.remaining]
    unverified = tuple(item.path for item in job.items if overlaps(item.path_segments, paths))
    return replace(result, reason=reason, remaining=(), unverified_paths=unverified)
