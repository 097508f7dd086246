"""Settings, credentials and planning for a stack that allows reverts."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import field, replace
from typing import Final

from driftwarden.clients import Clients, own_clients, session_name
from driftwarden.errors import StateError
from driftwarden.examine import Undeclared
from driftwarden.frozen import dataclass
from driftwarden.gate.session_policy import Premises, sessions
from driftwarden.model import Properties, Record, StackRef, StackState
from driftwarden.permissions import through_cloud_control
from driftwarden.remedy.plan import plan_stack
from driftwarden.remedy.revert import Reverter
from driftwarden.remedy.steps import PlanContent
from driftwarden.remedy.update import Patience
from driftwarden.scan import ScanSettings, examine_all
from driftwarden.secrets import Redactor
from driftwarden.state import LockOperation
from driftwarden.state.keys import DEFAULT_PREFIX
from driftwarden.state.store import StateStore

log = logging.getLogger(__name__)

_SIDE_BY_SIDE: Final = 8

# Must fit within Lambda's 15-minute timeout.
_PATIENCE: Final = Patience(polls=(1, 2, 3, 5, *([10.0] * 45)))


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """One stack's revert configuration. `role_arn` is the role to assume in another account."""

    state_bucket: str | None = None
    state_prefix: str = DEFAULT_PREFIX
    role_arn: str | None = None
    undeclared: Undeclared = "drift"
    writer_arn: str | None = None
    """Role in this account that is assumed once per resource to write. `role_arn` takes precedence."""
    extra_actions: tuple[str, ...] = ()
    """Additional IAM actions for Cloud Control handlers, and iam:PassRole."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Watched:
    """A stack that allows reverts, bound to one invocation's redactor."""

    ref: StackRef
    settings: Settings
    redactor: Redactor
    neighbours: tuple[StackRef, ...] = ()
    """Other stacks that allow reverts in the same region, account and state bucket."""
    patience: Patience = field(default=_PATIENCE)

    def plan(self) -> PlanContent:
        """Scan the stack and plan a revert of its current drift.

        Raises:
            StateError: The stack's state could not be loaded.
            ConfigurationError: The credentials are not valid.
        """
        clients = self._clients()
        store = self._store(clients)
        settings = self._scan(store)
        (examined,) = examine_all([store.load(self.ref)], clients, settings=settings, redactor=self.redactor)
        return plan_stack(examined, self._others(store))

    def _others(self, store: StateStore) -> Iterator[StackState]:
        """Load the states lazily, because only a plan with changes needs them."""

        def state(ref: StackRef) -> StackState | None:
            try:
                return store.load(ref)
            except StateError as error:
                # These states only add warnings, so a failure must not block the plan.
                log.warning("Failed to load the state of %s: %s", ref.name, error)
                return None

        with ThreadPoolExecutor(max_workers=_SIDE_BY_SIDE) as pool:
            yield from filter(None, pool.map(state, self.neighbours))

    def records_nothing(self) -> bool:
        """Return whether the stack's state contains no resources."""
        return not self._store(self._clients()).load(self.ref).records

    def reverter(self) -> Reverter:
        """Create the reverter that applies a plan to the stack's resources."""
        clients = self._clients()
        store = self._store(clients)
        return Reverter(
            store=store,
            clients=clients,
            redactor=self.redactor,
            settings=self._scan(store),
            patience=self.patience,
            narrow=self._narrow(clients.account_id),
        )

    def _narrow(self, account: str) -> Callable[[Record, Properties], Clients] | None:
        """Return a factory of clients that may update only one resource, or None without a role."""
        role = self.settings.role_arn or self.settings.writer_arn
        if role is None:
            return None
        premises = Premises(partition=role.split(":")[1], region=self.ref.region, account=account)

        def narrowed(record: Record, live: Properties) -> Clients:
            elsewhere = bool(self.settings.role_arn and through_cloud_control([record.resource_type]))
            # Only the other account's role defines which actions its Cloud Control handlers need.
            policy = None if elsewhere else self._policy(replace(record, observed=live), premises)
            return Clients(
                region=self.ref.region,
                role_arn=role,
                session_policy=policy,
                session_name=session_name("revert", self.ref.name, record.logical_id),
            )

        return narrowed

    def _policy(self, record: Record, premises: Premises) -> str:
        (session,) = sessions([record], premises, extra=self.settings.extra_actions)
        return session.policy

    def check_unlocked(self) -> None:
        """Check that the stack lock is free by acquiring and releasing it.

        Raises:
            LockHeld: A deployment or an earlier revert attempt holds the lock.
        """
        with self._store(self._clients()).lock(self.ref, LockOperation.REVERT):
            pass

    def _clients(self) -> Clients:
        region, role = self.ref.region, self.settings.role_arn
        if role is None:
            return own_clients(region)
        return Clients(region=region, role_arn=role, session_name=session_name("gate", self.ref.name))

    def _store(self, clients: Clients) -> StateStore:
        return StateStore(clients, bucket=self.settings.state_bucket, prefix=self.settings.state_prefix)

    def _scan(self, store: StateStore) -> ScanSettings:
        """Use the scanner's settings, so that ignored drift is not reverted."""
        return ScanSettings(undeclared=self.settings.undeclared, ignore=store.ignore_rules())
