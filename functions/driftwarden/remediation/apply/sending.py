"""Send the update of one resource, and wait until AWS shows the new values."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from driftwarden.core.advice import RESTORE_BY_HAND
from driftwarden.core.errors import ReadError, UpdateFailed, UpdateInProgress, UpdateNotSupported
from driftwarden.core.model import DeletedResource, LiveResource
from driftwarden.remediation.apply.verification import WriteCheck, WriteVerifier
from driftwarden.remediation.model.jobs import RevertJob, RevertResult
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.write.dry_run import redact_update_text
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.remediation.write.writes import apply_update
from driftwarden.resources.spec.responses import ResourceDeletedError
from driftwarden.scan.read.api import create_read_context, run_read
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets import ResolvedBaseline


def send_update(job: RevertJob, update: UpdateContext, baseline: ResolvedBaseline) -> RevertResult:
    """Send the requests of an update.

    Returns:
        The result before any read. If all went well, it is UNCONFIRMED and has no reason.
    """
    sent = job.build_result(RevertStatus.UNCONFIRMED)
    try:
        apply_update(update)
    except UpdateNotSupported as error:
        reason = redact_update_text(str(error), update, baseline)
        return job.build_result(RevertStatus.UPDATE_NOT_SUPPORTED, reason)
    except UpdateInProgress as error:
        sent = replace(sent, reason=str(error), is_in_progress=True)
    except (UpdateFailed, ReadError) as error:
        return job.build_result(RevertStatus.FAILED, redact_update_text(str(error), update, baseline))
    except ResourceDeletedError:
        return job.build_result(RevertStatus.FAILED, "the resource was deleted")

    if not update.requests and not update.withheld:
        # Without a request there is nothing to wait for.
        reason = f"no request can make this change, so nothing was sent; {RESTORE_BY_HAND}"
        return job.build_result(RevertStatus.NOT_CONVERGED, reason)
    return sent


@dataclass(frozen=True, slots=True)
class ConvergenceWaiter:
    """Reads a resource until it has the values that were sent. `delays` are the seconds before each read."""

    scanner: ResourceScanner
    delays: tuple[float, ...]
    pause: Callable[[float], None]

    def wait(
        self, job: RevertJob, verifier: WriteVerifier, sent: RevertResult, skipped_targets: frozenset[str]
    ) -> RevertResult:
        """Return the final result of a write.

        The first read that shows all values gives REVERTED, even if a request failed. Otherwise the last
        successful read decides. A failed read only replaces a result that is still UNCONFIRMED.

        Args:
            job: The resource's job.
            verifier: Compares each read with the expected values.
            sent: The result of `send_update`.
            skipped_targets: The targets of a policy whose copies were not written.
        """
        access = self.scanner.access
        records = self.scanner.state.records
        delays = self.delays
        if sent.reason:
            # The write failed or its own wait timed out, so one read is enough.
            delays = delays[:1]

        result = sent
        for delay in delays:
            self.pause(delay)
            read = create_read_context(verifier.record, access, records, verifier.baseline.template_values)
            read.skipped_targets = skipped_targets
            after = run_read(read)

            if isinstance(after, DeletedResource):
                existed_before = bool(verifier.before)
                if existed_before:
                    result = job.build_result(RevertStatus.FAILED, "the resource was deleted")
                else:
                    # An attachment that was just put back may not be visible yet.
                    result = sent
            elif isinstance(after, LiveResource):
                check = verifier.verify(after.properties)
                if not check.remaining:
                    return job.build_result(RevertStatus.REVERTED, check.side_effects)
                result = _add_remaining(sent, check)
            elif result.status is RevertStatus.UNCONFIRMED:
                cause = getattr(after, "reason", "") or "AWS did not respond"
                result = sent.add_note(sent.status, f"it could not be read again: {cause}")
        return result


def _add_remaining(sent: RevertResult, check: WriteCheck) -> RevertResult:
    result = replace(sent, remaining=check.remaining)
    if check.is_contradicted:
        note = check.side_effects or "AWS returns a value that was not sent"
        return result.add_note(RevertStatus.NOT_CONVERGED, note)
    return result.add_note(sent.status, check.side_effects)
