"""Run the revert of each resource, and guard it against errors and concurrent stack updates.

The CLI and the approval gate both revert through this module. It checks the stack lock before each resource,
and turns any error into a redacted result, so that one failure does not stop the other resources.

Afterwards, it checks whether the stack was updated in the meantime, because the stack's state is what says
which values are secret. For example, a pipeline deploys a new secret variable to a function during the
revert. The old state would not mask that variable, so the result is FAILED and quotes no live value.
If nothing was sent by then, the job is postponed instead, and the gate leaves it to its retry.
"""

import logging
import threading
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Final

from driftwarden.core.errors import (
    DeadlineExceededError,
    DriftwardenError,
    LockHeld,
    StateConflict,
    StateError,
    log_internal_error,
)
from driftwarden.core.model import OtherStacks
from driftwarden.core.property_paths import overlaps
from driftwarden.remediation.apply.resource import ResourceReverter
from driftwarden.remediation.model.jobs import RevertJob, RevertResult
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.secrets.output.findings import redact_again
from driftwarden.state.lock import StackLock

log = logging.getLogger(__name__)

_CONCURRENT_UPDATE: Final = "a stack update may have overlapped this revert, so check the resource."


@dataclass(frozen=True, slots=True, kw_only=True)
class RevertWorker:
    """Reverts the resources of one stack. Thread-safe."""

    reverter: ResourceReverter
    lock: StackLock | None
    confirm_no_deploy: Callable[[], None]
    """Raises unless it is certain that the stack was not updated since its state was loaded."""
    refresh_other_stacks: Callable[[], OtherStacks]

    def run(self, job: RevertJob) -> RevertResult:
        """Revert one resource. An error becomes a FAILED result, so other resources continue."""
        has_sent = threading.Event()
        result = self._try_revert(job, has_sent)
        conflict = ""
        if error := self._detect_stack_update():
            if has_sent.is_set():
                conflict = f"{_CONCURRENT_UPDATE} {error}"
                result = result.add_note(RevertStatus.FAILED, conflict)
            else:
                result = job.postpone(error)
        # Later jobs must not remove the replacement of a value that this job failed to restore.
        remaining = [item.path for item in result.remaining]
        self.reverter.put_backs.record(result.logical_id, result.status, remaining)

        if conflict:
            return _omit_live_values(job, result, conflict)
        return result

    def _try_revert(self, job: RevertJob, has_sent: threading.Event) -> RevertResult:
        try:
            if self.lock:
                self.lock.check(self.reverter.scanner.state.ref)
            return self._redact(self._refresh_reverter(has_sent).revert(job))
        except DriftwardenError as error:
            if isinstance(error, DeadlineExceededError | LockHeld) and not has_sent.is_set():
                return self._redact(job.postpone(error))
            return self._redact(job.build_result(RevertStatus.FAILED, str(error)))
        except Exception as error:
            fault = log_internal_error(log, f"reverting {job.logical_id} ({job.resource_type}) failed", error)
            reason = (
                f"Driftwarden had an internal error ({fault}). The resource may have been changed, so check "
                "it before you retry"
            )
            return job.build_result(RevertStatus.FAILED, reason)

    def _detect_stack_update(self) -> StateError | None:
        """Return an error if the stack may have been updated since its state was loaded.

        It quotes no error text from AWS, because that could contain a secret.
        """
        try:
            self.confirm_no_deploy()
        except (LockHeld, StateConflict) as error:
            return error
        except Exception as error:
            return StateError(
                f"The check for a stack update failed ({type(error).__name__}). Run a scan to see why."
            )
        return None

    def _refresh_reverter(self, has_sent: threading.Event) -> ResourceReverter:
        reverter = self.reverter

        def check_stack() -> None:
            reverter.writer.check_stack()
            has_sent.set()  # This check is the last step before each write.

        # The lock does not stop other stacks from deploying, so check again which values they declare.
        others = self.refresh_other_stacks()
        state = replace(reverter.scanner.state, other_stacks=others)
        context = replace(reverter.scanner.context, other_stacks=others)
        scanner = replace(reverter.scanner, state=state, context=context)
        writer = replace(reverter.writer, scanner=scanner, check_stack=check_stack)
        return replace(reverter, scanner=scanner, writer=writer)

    def _redact(self, result: RevertResult) -> RevertResult:
        """Redact a result's reason and remaining findings once more, with all secrets that are known by now.

        A thread that reverts another resource may have resolved a secret since they were first redacted.
        """
        redactor = self.reverter.scanner.resolver.redactor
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
