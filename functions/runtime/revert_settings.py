"""Which stacks allow reverts, according to the function's deployed configuration.

Nothing that a scanner can write decides that. The keys of stored reports only help to find the stack that a
request means.

Terms:
    table: One entry of the configuration file, with its roles and settings.
    listed stack: A stack that a `[[stacks]]` table names. That table also covers its nested stacks, and takes
        precedence over any fleet.
    fleet: The stacks that a `[[fleets]]` table discovers, such as all stacks of an account.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import cached_property
from typing import Final

from pydantic import BaseModel, ConfigDict, Field, Json
from pydantic.alias_generators import to_camel

from driftwarden.aws.clients import Clients, get_default_clients
from driftwarden.core.arns import get_arn_account
from driftwarden.core.errors import GateError, StateBucketNotFound, StateNotFound, UsageError
from driftwarden.core.finding_ids import describe_unknown_id, find_stack
from driftwarden.core.findings import UndeclaredMode
from driftwarden.core.installation import Installation, get_installation
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.model import SourceKind, StackId, StackRef
from driftwarden.core.rules.exclusions import Exclusion, drop_expired, find_exclusion
from driftwarden.core.stack_query import StackQuery, require_unique
from driftwarden.fleet.organization import READER_ROLE_NAME
from driftwarden.fleet.reverts import REVERT_ROLE_NAME, is_protected, list_parents
from driftwarden.fleet.sources import FleetDefinition
from driftwarden.gate.iam.permission_check import RevertGrants
from driftwarden.gate.stack_settings import RevertibleStack
from driftwarden.reports.storage.keys import LATEST
from driftwarden.resources.spec.partition import get_partition
from driftwarden.scan.snapshots.reader import SnapshotReader
from driftwarden.state.control import open_control_store
from driftwarden.state.keys import DEFAULT_PREFIX
from runtime.environment import FunctionEnvironment
from runtime.function import logger, redactor
from runtime.nested_stacks import list_descendants
from runtime.settings_layer import read_settings_layer

_STACK_PATTERN: Final = re.compile(r"\d{12}/[a-z]{2,4}(-[a-z]+)+-\d{1,2}/[^/:]+")
"""A request or a forged key must not turn into another role, endpoint or stack, as a stack ARN would."""


class _Table(BaseModel):
    """A `[[stacks]]` or `[[fleets]]` table. An omitted location or mode is the function's own setting."""

    model_config = ConfigDict(frozen=True, extra="forbid", alias_generator=to_camel, defer_build=True)

    fleet: FleetDefinition | None = None
    revert: bool = True
    state_bucket: str | None = None
    state_prefix: str | None = None
    role_arn: str | None = None
    revert_role_arn: str | None = None
    undeclared: UndeclaredMode | None = None
    grants: RevertGrants = RevertGrants()
    chat: bool = False

    def allows(self, source: SourceKind) -> bool:
        """Return whether the table allows reverting a stack of this source that it selects."""
        return self.revert and (self.fleet is None or source in self.fleet.revert_kinds)


class RevertEnvironment(FunctionEnvironment):
    """The environment variables that select the revertible stacks and their roles.

    `tables` has the listed stacks by `{region}/{qualified name}`, with `{account}/` before it for another
    account. The fleets follow by name, in the order of their precedence.
    """

    state_bucket: str | None = Field(alias="STATE_BUCKET", default=None)
    state_prefix: str = Field(alias="STATE_PREFIX", default=DEFAULT_PREFIX)
    undeclared: UndeclaredMode = Field(alias="UNDECLARED", default="drift")
    writer_arn: str | None = Field(alias="WRITER_ROLE_ARN", default=None)
    fleet_reader_arn: str | None = Field(alias="FLEET_READER_ARN", default=None)
    fleet_writer_arn: str | None = Field(alias="FLEET_WRITER_ARN", default=None)
    chat_topic_arn: str | None = Field(alias="CHAT_TOPIC_ARN", default=None)
    tables: Json[dict[str, _Table]] = Field(
        alias="REVERTIBLE_STACKS", default_factory=read_settings_layer, validate_default=True
    )

    @cached_property
    def clients(self) -> Clients:
        """Clients with the function's own role."""
        return get_default_clients()

    def get_revertible_stack(self, stack: StackId) -> RevertibleStack:
        """Return the stack with the settings of the table that selects it.

        Raises:
            GateError: The stack is protected or excluded, reverts are off, or the account lookup failed.
        """
        if tool := find_managing_tool(stack.ref):
            raise GateError(f"Stack {stack.description} is protected from reverts. {tool.note}.")
        tables = self._find_tables(stack)
        is_in_fleet = any(table.fleet for table in tables)
        if is_in_fleet and is_protected(stack.ref, self.deployment):
            raise GateError(
                f"Stack {stack.description} is protected. A fleet never reverts the stacks of Driftwarden."
            )

        candidates = [self._create_stack(stack.ref, table) for table in tables if table.allows(stack.source)]
        if not candidates:
            fix = _advise_allowing_reverts(stack, tables)
            raise GateError(
                f"Stack {stack.description} does not allow reverts here. Correct the request, or {fix}."
            )
        if is_in_fleet:
            self._check_exclusions(stack)

        # Fleets with different state buckets can select the same name. Use the first that has the stack.
        for candidate in candidates[:-1]:
            if stack.ref in candidate.open_store().list_stacks():
                return candidate
        return candidates[-1]

    def _check_exclusions(self, stack: StackId) -> None:
        if exclusion := find_exclusion(self._exclusions, stack):
            raise GateError(
                f"Stack {stack.description} is not reverted, because the rule file excludes "
                f"{exclusion.scope}. See `driftwarden rules show`."
            )

    def _create_stack(self, ref: StackRef, table: _Table) -> RevertibleStack:
        own_bucket = None
        if not table.role_arn and not table.fleet:
            # The function's state bucket is that of the listed stacks in this account.
            own_bucket = self.state_bucket

        writer_arn = self.writer_arn
        if table.role_arn:
            writer_arn = table.revert_role_arn

        snapshots = SnapshotReader(bucket=self.bucket, warn=logger.warning, key_clients=self.clients)
        return RevertibleStack(
            ref=ref,
            state_bucket=table.state_bucket or own_bucket,
            state_prefix=table.state_prefix or self.state_prefix,
            control_bucket=self.control_bucket,
            reader_arn=table.role_arn,
            writer_arn=writer_arn,
            undeclared=table.undeclared or self.undeclared,
            grants=table.grants,
            redactor=redactor,
            compare_snapshot=snapshots.compare,
        )

    def get_chat_topic(self, stack: StackId) -> str | None:
        """Return the ARN of the chat topic if the stack's messages go there."""
        uses_chat = self.chat_topic_arn and any(table.chat for table in self._find_tables(stack))
        if not uses_chat:
            return None
        return self.chat_topic_arn

    def find_stack_by_name(self, name: str, region: str, source: SourceKind | None, account: str) -> StackId:
        """Return the stack that a request means. Without `account`, a listed stack takes precedence.

        Raises:
            UsageError: Several stacks match.
        """
        refs = [StackRef(name, region, kind) for kind in SourceKind if source in (None, kind)]
        if account:
            accounts = {account}
        else:
            accounts = {stack.account for stack in self._listed}
        candidates = [StackId.from_ref(ref, number) for number in accounts for ref in refs]

        matches = [stack for stack in candidates if self._is_listed_for_reverts(stack)]
        if not matches and not (account and source):
            matches = [s for s in self._list_scanned() if s.ref in refs and account in ("", s.account)]
        require_unique(matches)
        if matches:
            return matches[0]

        # A fleet can revert a stack before its first scan, so use a source that a fleet reverts.
        fleets = [table.fleet for table in self.tables.values() if table.fleet and table.revert]
        allowed = [
            ref for ref in refs if any(f.selects(ref) and ref.source in f.revert_kinds for f in fleets)
        ]
        return StackId.from_ref((allowed or refs)[0], account or self.clients.account_id)

    @contextmanager
    def suggest_known_stacks(self, stack: StackId) -> Iterator[None]:
        """Add the known stacks that a requester may mean to an error about an unknown stack."""
        try:
            yield
        except (GateError, StateNotFound, StateBucketNotFound) as error:
            known = {*self._listed, *self._list_scanned()}
            if stack in known or not known:
                raise
            raise type(error)(f"{error} {StackQuery.from_stack(stack).suggest(known)}") from error

    def find_stack_by_findings(self, ids: list[str]) -> StackId:
        """Return the stack whose name hashes to the ids. Raises UsageError unless exactly one does."""

        def list_nested(parent: StackId) -> list[StackId]:
            refs = list_descendants(self.get_revertible_stack(parent).open_store(), parent.ref)
            return [StackId.from_ref(ref, parent.account) for ref in refs]

        listed = (stack for stack, table in self._listed.items() if table.revert)
        if stack := find_stack(ids, listed, list_nested) or find_stack(ids, self._list_scanned()):
            return stack
        raise UsageError(
            f"{describe_unknown_id(ids[0])} It belongs to no stack that allows reverts here. Check the id, "
            "the deployment, and whether the deployment allows reverts of the stack."
        )

    @cached_property
    def _exclusions(self) -> list[Exclusion]:
        file = open_control_store(self.clients, self.control_bucket).load_rule_file().require_known()
        return drop_expired(file.exclusions, datetime.now(UTC))

    @cached_property
    def _listed(self) -> dict[StackId, _Table]:
        def parse(key: str) -> StackId:
            # The function's account is used only if the key has none.
            account, region, name = f"{self.clients.account_id}/{key}".split("/")[-3:]
            return StackId.from_ref(StackRef.from_qualified_name(name, region), account)

        return {parse(key): table for key, table in self.tables.items() if not table.fleet}

    def _list_scanned(self) -> list[StackId]:
        """Return the stacks that have a report, if a fleet allows reverts. Scanners can add to this list."""
        if not any(table.fleet and table.revert for table in self.tables.values()):
            return []
        return list(self.bucket.list_stacks(LATEST))

    def _find_listed(self, stack: StackId) -> _Table | None:
        for member in stack.with_ancestors:
            if member in self._listed:
                return self._listed[member]
        return None

    def _is_listed_for_reverts(self, stack: StackId) -> bool:
        table = self._find_listed(stack)
        return table is not None and table.revert

    def _find_tables(self, stack: StackId) -> list[_Table]:
        """Return the tables that select a stack, whether or not they allow reverts.

        That is the table of the stack or its nearest listed ancestor, or else the first fleet that covers it.
        cdkd stacks in different state locations can share a name, so each location has its own first fleet.
        """
        key = f"{stack.account}/{stack.region}/{stack.name}"
        if not (stack.ref.has_unique_key and _STACK_PATTERN.fullmatch(key)):
            return []
        if listed := self._find_listed(stack):
            return [listed]

        tables: dict[object, _Table | None] = {}
        for table in self.tables.values():
            location = None  # A CloudFormation stack is the same for every fleet.
            if stack.source == SourceKind.CDKD:
                bucket = table.state_bucket or f"cdkd-state-{stack.account}"
                location = (bucket, table.state_prefix or self.state_prefix)
            if table.fleet and table.fleet.selects(stack.ref) and not tables.get(location):
                tables[location] = self._apply_to_account(table, table.fleet, stack.account)
        return [table for table in tables.values() if table]

    def _apply_to_account(self, table: _Table, fleet: FleetDefinition, account: str) -> _Table | None:
        """Return a fleet's table with its roles in an account, or None if it does not cover the account.

        A local fleet uses the deployment's roles in its own account. Any other account must have a reader in
        `role_arns`, or else be in the fleet's organization and units. In the last case, reverts are allowed
        only within `revert_units`.
        """
        roles = f"arn:{get_partition(self.clients.region)}:iam::{account}:role"
        reader = next((arn for arn in fleet.role_arns if get_arn_account(arn) == account), None)
        writer: str | None = f"{roles}/{REVERT_ROLE_NAME}"
        revert = table.revert
        if not fleet.is_remote and account == self.clients.account_id:
            reader = self.fleet_reader_arn
            writer = self.fleet_writer_arn
        elif not reader:
            if not fleet.organization_id:
                return None
            parents = list_parents(self.clients, account, logger.warning)
            # A fleet without `units` covers each account of the organization.
            if not parents.intersection(fleet.units or parents):
                return None
            reader = f"{roles}/{READER_ROLE_NAME}"
            revert = revert and not parents.isdisjoint(fleet.revert_units)
        return table.model_copy(update={"role_arn": reader, "revert_role_arn": writer, "revert": revert})


def _advise_allowing_reverts(stack: StackId, tables: list[_Table]) -> str:
    installation = get_installation(Installation.CONFIG_FILE)
    if any(table.revert for table in tables):
        return installation.advise(
            f'add "{stack.source}" to revert_sources of its fleet',
            installation.advise_value("revert", "yes-with-cdkd"),
        )
    return installation.advise(
        "set revert = true for it or its fleet", installation.advise_additions({"regions": [stack.region]})
    )
