"""Settings, credentials and planning for a stack that allows reverts."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from driftwarden.aws.clients import Clients, build_session_name, get_default_clients
from driftwarden.core.findings import UndeclaredMode
from driftwarden.core.model import Properties, ResourceState, StackRef
from driftwarden.remediation.approval.permission_check import RevertGrants, check_access
from driftwarden.remediation.approval.resource_arns import ArnScope
from driftwarden.remediation.approval.session_policy import build_removal_policy, build_session_policy
from driftwarden.remediation.dry_run import AccessCheck
from driftwarden.remediation.plan_models import PlanContent
from driftwarden.remediation.planner import plan_stack
from driftwarden.remediation.revert import Reverter
from driftwarden.remediation.update import RevertTimeouts
from driftwarden.scan.sources import open_source
from driftwarden.scan.stack import ScanSettings, SnapshotComparer, StackScanDetails, scan_with_details
from driftwarden.secrets import Redactor
from driftwarden.state import LockOperation
from driftwarden.state.keys import DEFAULT_PREFIX
from driftwarden.state.ownership.lookup import FUNCTION_TIMEOUT, OwnershipOptions
from driftwarden.state.source import StackSource

# Must fit within Lambda's 15-minute timeout.
_TIMEOUTS: Final = RevertTimeouts(poll_delays=(1, 2, 3, 5, *([10.0] * 45)))


@dataclass(frozen=True, slots=True, kw_only=True)
class StackRevertSettings:
    """One stack's revert configuration. `role_arn` is the role to assume in another account."""

    state_bucket: str | None = None
    state_prefix: str = DEFAULT_PREFIX
    control_bucket: str | None = None
    role_arn: str | None = None
    undeclared: UndeclaredMode = "drift"
    writer_arn: str | None = None
    """Role in this account that is assumed once per resource to write. `role_arn` takes precedence."""
    grants: RevertGrants = field(default_factory=RevertGrants)
    """What that role is allowed to do."""

    @property
    def access_check(self) -> AccessCheck | None:
        """The check of a dry run against that role, or None if there is no such role."""
        grants = replace(self.grants, reads_all_types=bool(self.role_arn))
        return partial(check_access, grants) if self.role_arn or self.writer_arn else None


@dataclass(frozen=True, slots=True, kw_only=True)
class RevertibleStack:
    """A stack that allows reverts, bound to one invocation's redactor."""

    ref: StackRef
    settings: StackRevertSettings
    redactor: Redactor
    compare_snapshot: SnapshotComparer | None = None
    timeouts: RevertTimeouts = field(default=_TIMEOUTS)

    def create_plan(self, scan: StackScanDetails | None = None) -> PlanContent:
        """Plan a revert of the drift in `scan`, or in a new scan. Raises the errors of `scan`."""
        return plan_stack(scan or self.scan(), self.settings.access_check)

    def scan(self) -> StackScanDetails:
        """Scan the stack with the deployed scanner's settings.

        Raises:
            StateError: The stack's state could not be loaded.
            ConfigurationError: The credentials are not valid.
        """
        clients = self._get_clients()
        store = self._create_store(clients)
        settings = self._build_scan_settings(store)
        (scan_result,) = scan_with_details(
            [store.load(self.ref)], clients, settings=settings, redactor=self.redactor
        )
        return scan_result

    def open_store(self) -> StackSource:
        """Return the source that contains the stack."""
        return self._create_store(self._get_clients())

    def is_empty(self) -> bool:
        """Return whether the stack's state contains no resources."""
        return not self.open_store().load(self.ref).records

    def create_reverter(self) -> Reverter:
        """Create the reverter that applies a plan to the stack's resources."""
        clients = self._get_clients()
        store = self._create_store(clients)
        return Reverter(
            store=store,
            clients=clients,
            redactor=self.redactor,
            settings=self._build_scan_settings(store),
            timeouts=self.timeouts,
            check_access=self.settings.access_check,
            get_write_clients=self._create_scoped_client_factory(clients.account_id),
            get_removal_clients=self._create_removal_clients,
        )

    def _create_removal_clients(
        self, parent: ResourceState, actions: Sequence[str], arns: Sequence[str]
    ) -> Clients:
        role = self.settings.role_arn or self.settings.writer_arn
        if role is None:
            return self._get_clients()
        return Clients(
            region=self.ref.region,
            role_arn=role,
            session_policy=build_removal_policy(actions, arns),
            session_name=build_session_name("revert", self.ref.name, parent.logical_id),
        )

    def _create_scoped_client_factory(
        self, account: str
    ) -> Callable[[ResourceState, Properties], Clients] | None:
        """Return a factory of clients that may update only one resource, or None without a role."""
        role = self.settings.role_arn or self.settings.writer_arn
        if role is None:
            return None
        scope = ArnScope(partition=role.split(":")[1], region=self.ref.region, account=account)

        def create_scoped_clients(record: ResourceState, live: Properties) -> Clients:
            policy = build_session_policy(
                replace(record, observed=live), scope, self.settings.grants.extra_actions
            )
            return Clients(
                region=self.ref.region,
                role_arn=role,
                session_policy=policy,
                session_name=build_session_name("revert", self.ref.name, record.logical_id),
            )

        return create_scoped_clients

    def check_writable(self) -> None:
        """Check the stack's status. Raises like `StackSource.check_writable`."""
        self.open_store().check_writable(self.ref)

    def check_unlocked(self) -> None:
        """Check that the stack lock is free by acquiring and releasing it.

        Raises:
            LockHeld: A deployment or an earlier revert attempt holds the lock.
        """
        with self.open_store().lock(self.ref, LockOperation.REVERT):
            pass

    def _get_clients(self) -> Clients:
        region, role = self.ref.region, self.settings.role_arn
        if role is None:
            return get_default_clients(region)
        return Clients(region=region, role_arn=role, session_name=build_session_name("gate", self.ref.name))

    def _create_store(self, clients: Clients) -> StackSource:
        return open_source(
            self.ref.source,
            clients,
            state_bucket=self.settings.state_bucket,
            state_prefix=self.settings.state_prefix,
            control_bucket=self.settings.control_bucket,
            control_clients=get_default_clients(),
            ownership=OwnershipOptions(timeout=FUNCTION_TIMEOUT),
        )

    def _build_scan_settings(self, store: StackSource) -> ScanSettings:
        """Use the scanner's settings, so that ignored drift is not reverted."""
        return ScanSettings(
            undeclared=self.settings.undeclared,
            strict=True,
            compare_snapshot=self.compare_snapshot,
            ignore=store.load_ignore_rules(),
        )
