"""Write the approved update of one resource, and verify it.

A difference has two paths. The job selects it by its redacted `printed_path`, and the verifier finds its
value by its real `path`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from driftwarden.aws.clients import Clients
from driftwarden.core.model import Path, Properties, ResourceState
from driftwarden.remediation.apply.notes import add_withheld
from driftwarden.remediation.apply.sending import ConvergenceWaiter, send_update
from driftwarden.remediation.apply.verification import WriteVerifier
from driftwarden.remediation.model.items import ItemKey
from driftwarden.remediation.model.jobs import RevertJob, RevertResult
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.safeguards.put_backs import PutBackTracker
from driftwarden.remediation.safeguards.rules import SafeguardFinder
from driftwarden.remediation.safeguards.snapshot_values import is_from_snapshot
from driftwarden.remediation.write.dependents import CompleteUpdate
from driftwarden.remediation.write.sender import LiveSender, RevertTimeouts
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets.resolve_baseline import unwrap_secrets


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceWriter:
    """Writes the properties of a resource, through `get_write_clients` if it is set, or else `clients`."""

    scanner: ResourceScanner
    clients: Clients
    get_write_clients: Callable[[ResourceState, Properties], Clients] | None
    timeouts: RevertTimeouts
    pause: Callable[[float], None]
    check_stack: Callable[[], None]
    before_write: Callable[[str], None]
    put_backs: PutBackTracker

    def write(
        self,
        job: RevertJob,
        scanned: ResourceScanResult,
        complete: CompleteUpdate,
        removed_paths: frozenset[Path],
    ) -> RevertResult:
        """Send an update, and read the resource until it shows the new values.

        Args:
            job: The selected plan items.
            scanned: The read from before the update.
            complete: The properties to write, with those that must change along with them.
            removed_paths: The printed paths of the undeclared values that the update removes.
        """
        if scanned.read_context is None or scanned.live is None or scanned.resolved_baseline is None:
            return job.build_result(RevertStatus.FAILED, "it could not be read")
        desired = complete.desired
        target = replace(scanned.record, properties={**scanned.record.properties, **desired.values})
        clients = self.clients
        if self.get_write_clients:
            clients = self.get_write_clients(target, scanned.live)
        update = UpdateContext(
            scanned.read_context,
            sender=LiveSender(clients, self.timeouts, self.pause, self.check_stack),
            desired=unwrap_secrets(desired.values),
            live=scanned.live,
            drifted=desired.drifted,
            omitted=complete.omitted,
            safe_after_failure=self._list_safe_after_failure(job, scanned),
        )

        self.before_write(job.logical_id)
        sent = send_update(job, update, scanned.resolved_baseline)
        if sent.status is RevertStatus.UPDATE_NOT_SUPPORTED:
            return sent

        verifier = WriteVerifier(
            record=scanned.record,
            baseline=scanned.resolved_baseline,
            context=self.scanner.context,
            before=scanned.live,
            desired=complete.expected,
            sent=update.drifted,
            dependents=complete.dependents,
            drifted=frozenset(item.path for item in scanned.differences),
            removed=frozenset(
                item.path for item in scanned.differences if item.printed_path in removed_paths
            ),
            from_snapshot=tuple(
                item
                for item in scanned.differences
                if item.printed_path in job.paths and is_from_snapshot(scanned, item)
            ),
        )
        waiter = ConvergenceWaiter(self.scanner, self.timeouts.verify_delays, self.pause)
        result = waiter.wait(job, verifier, sent, scanned.read_context.skipped_targets)
        return add_withheld(result, update.withheld)

    def _list_safe_after_failure(self, job: RevertJob, scanned: ResourceScanResult) -> frozenset[str]:
        """Return the lists that are safe to write even after another write has failed.

        They only lose elements which replace nothing and protect nothing.
        """
        safeguards = SafeguardFinder(scanned, self.scanner)
        selected = [item for item in scanned.differences if item.path and item.printed_path in job.paths]
        names = {str(item.path[0]) for item in selected}
        for item in selected:
            is_element = item.parent is not None
            replaces_nothing = self.put_backs.is_independent_removal(
                ItemKey(job.logical_id, item.printed_path)
            )
            if not is_element or not replaces_nothing or safeguards.find(item):
                names.discard(str(item.path[0]))
        return frozenset(names)
