"""Settings, credentials and planning for a stack that allows reverts."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import Final

from driftwarden.aws.clients import Clients, build_session_name, get_default_clients
from driftwarden.core.errors import GateError
from driftwarden.core.findings import UndeclaredMode
from driftwarden.core.model import Properties, ResourceState
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.deployment.reverts import is_role_missing
from driftwarden.gate.iam.permission_check import RevertGrants, advise_on_denial, check_access
from driftwarden.gate.iam.resource_arns import ArnScope
from driftwarden.gate.iam.session_policy import build_removal_policy, build_session_policy
from driftwarden.gate.plan_limits import limit_plan
from driftwarden.read.quotas import RateLimiter
from driftwarden.remediation.apply.revert import Reverter
from driftwarden.remediation.model.jobs import build_all_jobs
from driftwarden.remediation.model.plan import PlanContent, PlanScope
from driftwarden.remediation.plan.planner import plan_stack
from driftwarden.remediation.plan.settle import settle_plan
from driftwarden.remediation.write.dry_run import AccessCheck
from driftwarden.remediation.write.sender import RevertTimeouts
from driftwarden.resources.spec.partition import get_partition
from driftwarden.scan.settings import MemoryLoader, ScanSettings
from driftwarden.scan.sources import open_source
from driftwarden.scan.stack import StackScanDetails, scan_stacks
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.state.bucket import find_bucket
from driftwarden.state.control import ControlStore
from driftwarden.state.keys import StateKeys
from driftwarden.state.lock import LockOperation
from driftwarden.state.ownership.lookup import FUNCTION_TIMEOUT, OwnershipOptions
from driftwarden.state.source import StackSource
from driftwarden.wording.display import format_location

# Must fit within Lambda's 15-minute timeout.
_TIMEOUTS: Final = RevertTimeouts(poll_delays=(1, 2, 3, 5, *([10.0] * 45)))


@dataclass(frozen=True, kw_only=True)
class RevertibleStack:
    """A stack that allows reverts, bound to one invocation's redactor."""

    ref: StackRef
    state_bucket: str | None
    state_prefix: str
    control_bucket: str | None
    reader_arn: str | None
    """Role that reads the stack. Without one, the function's own role reads and locks it."""
    writer_arn: str | None
    """Role that is assumed once per resource to write."""
    grants: RevertGrants
    """What that role is allowed to do."""
    undeclared: UndeclaredMode
    redactor: Redactor
    load_memory: MemoryLoader | None = None
    control_key_arn: str | None = None

    @property
    def _access_check(self) -> AccessCheck | None:
        if not self.writer_arn:
            return None
        return partial(check_access, self.grants)

    def create_plan(self, scan: StackScanDetails) -> PlanContent:
        """Plan a revert of the drift in `scan`.

        Raises the errors of `StackSource.confirm_current` and `OtherStacks.require_finished`.
        """
        plan = self.create_unconfirmed_plan(scan)
        self._confirm(scan)
        return plan

    def settle_plan(self, plan: PlanContent, scan: StackScanDetails, scope: PlanScope) -> PlanContent:
        """Return the plan to approve: the items of `plan` that the scope allows, and that work together.

        Raises like `create_plan`.
        """
        settled = settle_plan(
            plan, scan, lambda draft: build_all_jobs(limit_plan(draft, scope)), self._access_check
        )
        if settled is not plan:
            self._confirm(scan)
        return limit_plan(settled, scope)

    def _confirm(self, scan: StackScanDetails) -> None:
        scan.state.other_stacks.require_finished()
        scan.confirm_current(self._store)

    def create_unconfirmed_plan(self, scan: StackScanDetails) -> PlanContent:
        """Plan without a check for a deploy, to learn what is drifted. Do not show its dry runs' texts."""
        plan = plan_stack(scan, self._access_check)
        masked_ids = {format_location(f): f.id for f in scan.report.findings if f.masked_id}
        if not masked_ids:
            return plan
        return plan.model_copy(update={"masked_ids": masked_ids})

    def scan(self) -> StackScanDetails:
        """Scan the stack with the deployed scanner's settings.

        Raises:
            StateError: The stack's state could not be loaded.
            ConfigurationError: The credentials are not valid.
        """
        settings = self._build_scan_settings()
        self._store.get_other_stacks(self.ref, refresh=True)  # A second scan must list them again.
        return self._scan(self, settings)

    def scan_nested(self, nested: RevertibleStack, own_scan: StackScanDetails) -> StackScanDetails:
        """Scan a nested stack like `scan`. Concurrent scans stay within this stack's share of a quota."""
        if nested.reader_arn != self.reader_arn:
            return nested.scan()
        settings = replace(own_scan.settings, undeclared=nested.undeclared)
        return self._scan(nested, settings, own_scan.scanner.access.rate_limiter)

    def _scan(
        self, stack: RevertibleStack, settings: ScanSettings, rate_limiter: RateLimiter | None = None
    ) -> StackScanDetails:
        (scan,) = scan_stacks(
            [self._store.load(stack.ref)],
            self._store,
            self._clients,
            settings=settings,
            redactor=stack.redactor,
            rate_limiter=rate_limiter,
        )
        return scan

    def scan_for_revert(self) -> StackScanDetails:
        """Scan like `scan`, but refuse a stack that allows no revert before or after the reads.

        Raises:
            LockHeld: The stack is being deployed.
            StateConflict: Its last deploy has failed.
        """
        self._store.check_writable(self.ref)
        scan = self.scan()
        if scan.report.during_deploy or not scan.state.is_stable:
            self._store.check_writable(self.ref, scan.state.origin.etag)
        return scan

    def open_store(self) -> StackSource:
        """Return the source that contains the stack."""
        return self._store

    @cached_property
    def _store(self) -> StackSource:
        """All steps share one source, and with it a rate limit and the templates that it has read."""
        return self._create_store()

    def create_reverter(self) -> Reverter:
        """Create the reverter that applies a plan to the stack's resources."""
        return Reverter(
            store=self._locking_store,
            clients=self._clients,
            redactor=self.redactor,
            settings=self._build_scan_settings(),
            timeouts=_TIMEOUTS,
            check_access=self._access_check,
            advise=partial(advise_on_denial, self.grants),
            get_write_clients=partial(self._create_update_clients, self._clients.account_id),
            get_removal_clients=self._create_removal_clients,
        )

    def _create_update_clients(self, account: str, record: ResourceState, live: Properties) -> Clients:
        """Return clients that may update only one resource."""
        scope = ArnScope(partition=get_partition(self.ref.region), region=self.ref.region, account=account)
        policy = build_session_policy(replace(record, cdkd_capture=live), scope, self.grants.extra_actions)
        return self._assume(self.writer_arn, ("revert", self.ref.name, record.logical_id), policy)

    def _create_removal_clients(
        self, parent: ResourceState, actions: Sequence[str], arns: Sequence[str]
    ) -> Clients:
        policy = build_removal_policy(actions, arns)
        return self._assume(self.writer_arn, ("revert", self.ref.name, parent.logical_id), policy)

    def check_writer_exists(self) -> None:
        """Raise GateError if the stack's account has no revert role."""
        role = self.writer_arn
        if role and self.reader_arn and is_role_missing(self._clients, role.rpartition("/")[2]):
            raise GateError(
                f"The account of stack {self.ref.name} does not allow reverts: it has no role {role}. Deploy "
                "the member template there with AllowReverts=yes, or use `driftwarden drift --revert`."
            )

    def check_unlocked(self) -> None:
        """Check that the stack lock is free by acquiring and releasing it.

        Raises:
            LockHeld: A deploy or an earlier revert attempt holds the lock.
        """
        with self._locking_store.control.lock(self.ref, LockOperation.REVERT):
            pass

    @cached_property
    def _clients(self) -> Clients:
        return self._assume(self.reader_arn, ("gate", self.ref.name))

    def _assume(self, role: str | None, name: Sequence[str], policy: str | None = None) -> Clients:
        """Return the clients of a session of the role, or the function's own if there is no role."""
        own = get_default_clients(self.ref.region)
        return own.assume_role(role, session_policy=policy, session_name=build_session_name(*name))

    @cached_property
    def _locking_store(self) -> StackSource:
        """A store that can lock. A reader role cannot write to cdkd's state bucket."""
        if not (self.reader_arn and self.writer_arn and self.ref.source == SourceKind.CDKD):
            return self._store
        store = self._create_store()
        bucket = find_bucket(self._assume(self.writer_arn, ("gate", self.ref.name)), self.state_bucket)
        store.control = ControlStore(lambda: bucket, StateKeys(self.state_prefix))
        return store

    def _create_store(self) -> StackSource:
        return open_source(
            self.ref.source,
            self._clients,
            state_bucket=self.state_bucket,
            state_prefix=self.state_prefix,
            control_bucket=self.control_bucket,
            control_clients=get_default_clients(),
            control_key_arn=self.control_key_arn,
            ownership=OwnershipOptions(timeout=FUNCTION_TIMEOUT),
        )

    def _build_scan_settings(self) -> ScanSettings:
        """Use the scanner's settings, so that ignored drift is not reverted."""
        return ScanSettings(
            undeclared=self.undeclared,
            strict=True,
            keeps_details=True,
            load_memory=self.load_memory,
            # Only the reader role can read the last valid version of the rule file.
            ignore=self._store.control.load_rule_file().require_known().rules,
        )
