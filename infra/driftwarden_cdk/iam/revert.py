"""IAM statements that let the revert role update watched resources."""

import json
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.core.arns import parse_arn
from driftwarden.core.stacks import SourceKind
from driftwarden.gate.iam.arn_formats import WILDCARD
from driftwarden.gate.iam.permission_check import RevertGrants
from driftwarden.remediation.permissions.actions import MULTI_REGION_TYPES, list_write_actions
from driftwarden.remediation.permissions.write_permissions import PASS_ROLE, list_revert_role_actions

from ..config.tables import ScheduledFleet, StackTable, WatchedStack
from .cloudformation import get_state_unconfirmed_arn
from .fleet_reader import DECRYPT_JUSTIFICATION, allow_state_decryption
from .nag import suppress_all_resources, suppress_wildcard_arns
from .reads import deny_parameter_decryption, get_resource_types
from .regions import GLOBAL_SERVICES, build_region_condition, get_global_regions
from .self_protection import deny_bucket_changes
from .statements import compact_statements, create_managed_policies

WRITE_JUSTIFICATION = {
    "Revert": "The resources are known only at run time. The update actions are listed "
    "individually and restricted by region, and Driftwarden's own resources are denied."
}
"""Justification for `Resource: *`, by Sid prefix."""
_ACCOUNT_JUSTIFICATION = {
    "Revert": "The role updates every stack that may be reverted: the actions are those of the declared "
    "updates. Each update has a session of its own, and Driftwarden's own roles are denied.",
}


def build_write_statements(stacks: Sequence[WatchedStack]) -> Iterator[iam.PolicyStatement]:
    """Yield statements that allow updating the stacks' resource types in their regions."""
    replica_actions: set[str] = set()
    for watched in stacks:
        replicated_types = MULTI_REGION_TYPES.intersection(get_resource_types(watched))
        replica_actions.update(list_write_actions(replicated_types))

    # Actions with the same regions share a statement.
    groups: defaultdict[frozenset[str], list[str]] = defaultdict(list)
    for action, stack_regions in sorted(_collect_regions_by_action(stacks).items()):
        if action in replica_actions:
            # A replica can be in any region, so the statement gets no region condition.
            groups[frozenset()].append(action)
        else:
            groups[frozenset(stack_regions)].append(action)

    statements = [
        iam.PolicyStatement(actions=actions, resources=[WILDCARD], conditions=build_region_condition(regions))
        for regions, actions in groups.items()
    ]
    for watched in stacks:
        if PASS_ROLE in watched.extra_write_actions:
            statements.append(_allow_pass_role(watched))
    yield from compact_statements(statements, "Revert")


def _collect_regions_by_action(stacks: Sequence[WatchedStack]) -> dict[str, set[str]]:
    """Return the regions in which the stacks need each action, except for `iam:PassRole`."""
    regions: defaultdict[str, set[str]] = defaultdict(set)
    for watched in stacks:
        actions = {*list_revert_role_actions(watched.resource_types or ()), *watched.extra_write_actions}
        for action in actions - {PASS_ROLE}:
            service = action.partition(":")[0]
            if service in GLOBAL_SERVICES:
                regions[action].update(get_global_regions(watched.region))
            else:
                regions[action].add(watched.region)
    return regions


def grant_account_writes(
    scope: Construct, role: iam.Role, tables: Sequence[WatchedStack | ScheduledFleet], *bucket_arns: str
) -> list[iam.ManagedPolicy]:
    """Allow a role to lock and revert any stack of its account. Session policies narrow it per resource.

    The role cannot scan. The read policies of all types nearly fill IAM's quota, so a reader role has them.

    Args:
        scope: Parent of the managed policies.
        role: The revert role of a member account, or that of the fleets in the deployment's own.
        tables: The stacks and fleets whose `extra_write_actions` it gets.
        *bucket_arns: cdkd state buckets, which hold the locks. Without `needs_state_access` they are only
            protected.

    Returns:
        The managed policies that were attached.
    """
    writes = iam.PolicyStatement(actions=sorted(list_revert_role_actions(())), resources=[WILDCARD])
    policies = create_managed_policies(scope, "Revert", [writes], _ACCOUNT_JUSTIFICATION)
    for policy in policies:
        role.add_managed_policy(policy)

    if needs_state_access(tables):
        _grant_state_locks(role, bucket_arns)
    for statement in (
        *compact_statements(_build_extra_statements(tables), "RevertExtra"),
        deny_parameter_decryption(()),
        deny_bucket_changes(bucket_arns, "DenyLockBucketChanges"),
    ):
        role.add_to_policy(statement)

    suppress_all_resources(role, _ACCOUNT_JUSTIFICATION | DECRYPT_JUSTIFICATION)
    return policies


def needs_state_access(tables: Sequence[WatchedStack | ScheduledFleet]) -> bool:
    """Return False if the tables revert only CloudFormation stacks, whose locks are in the control bucket.

    A member template can be built before any table allows reverts. Its role then serves both sources.
    """
    kinds: set[SourceKind] = set()
    for table in tables:
        if table.revert:
            kinds.update(table.revert_kinds)
    return kinds != {SourceKind.CLOUDFORMATION}


def _grant_state_locks(role: iam.Role, bucket_arns: Sequence[str]) -> None:
    locks = [f"{bucket}/*/lock.json" for bucket in bucket_arns]
    unconfirmed = [get_state_unconfirmed_arn(bucket) for bucket in bucket_arns]
    controls = [f"{bucket}/*/_driftwarden/*" for bucket in bucket_arns]
    for sid, actions, resources in (
        ("ListStateBucket", ["s3:GetEncryptionConfiguration", "s3:ListBucket"], [*bucket_arns]),
        ("ReadControlObjects", ["s3:GetObject"], [*locks, *controls]),
        ("LockStacks", ["s3:PutObject", "s3:DeleteObject"], locks),
        ("RecordReverts", ["s3:PutObject"], unconfirmed),
    ):
        role.add_to_policy(iam.PolicyStatement(sid=sid, actions=actions, resources=resources))
    role.add_to_policy(allow_state_decryption(*bucket_arns))
    reason = (
        "A revert locks whichever stack it works on, reads its acceptances and records unconfirmed writes."
    )
    suppress_wildcard_arns(role, reason, *locks, *controls, *unconfirmed)


def _build_extra_statements(tables: Sequence[StackTable]) -> Iterator[iam.PolicyStatement]:
    """Yield the `extra_write_actions`, each valid only in the accounts of its tables.

    Tables with the same setting share a statement, because all member accounts use one template.
    """
    groups: defaultdict[tuple[str, str], list[StackTable]] = defaultdict(list)
    for table in tables:
        for action in table.extra_write_actions:
            groups[action, _describe_pass_limits(table) if action == PASS_ROLE else ""].append(table)

    for (action, _), group in groups.items():
        for operator, condition in _build_account_conditions(group):
            if action == PASS_ROLE:
                statement = _allow_pass_role(group[0])
                statement.add_resources(*(role for table in group[1:] for role in table.pass_roles))
            else:
                statement = iam.PolicyStatement(actions=[action], resources=[WILDCARD])
            statement.add_condition(operator, condition)
            yield statement


def _describe_pass_limits(table: StackTable) -> str:
    """Return what tables must have in common to share an `iam:PassRole` statement.

    IAM passes a role only within its own account. So a role of the table's account gives other accounts
    nothing, and needs no statement of its own, which would soon exceed the quota.
    """
    accounts = {parse_arn(arn).account for arn in table.reader_role_arns}
    others = [role for role in table.pass_roles if parse_arn(role).account not in accounts]
    return json.dumps([describe_grants(table).service_principals, others])


def _build_account_conditions(tables: Sequence[StackTable]) -> Iterator[tuple[str, dict[str, list[str]]]]:
    """Yield IAM conditions, one of which holds for a role in any account of the tables."""
    accounts = {parse_arn(arn).account for table in tables for arn in table.reader_role_arns}
    if any(not table.is_remote for table in tables):
        accounts.add(cdk.Aws.ACCOUNT_ID)
    if accounts:
        yield "StringEquals", {"aws:PrincipalAccount": sorted(accounts)}

    fleets = [table for table in tables if isinstance(table, ScheduledFleet)]
    if paths := {f"{fleet.organization_id}/*{unit}/*" for fleet in fleets for unit in fleet.revert_units}:
        yield "ForAnyValue:StringLike", {"aws:PrincipalOrgPaths": sorted(paths)}


def describe_grants(table: StackTable) -> RevertGrants:
    """Describe a table's write permissions, so that the planner can check a plan against them."""
    grants = RevertGrants(
        extra_actions=tuple(table.extra_write_actions),
        pass_roles=tuple(table.pass_roles),
        pass_roles_to=tuple(table.pass_roles_to),
    )
    if not isinstance(table, WatchedStack):
        return grants

    return replace(grants, resource_types=tuple(table.resource_types or ()))


def _allow_pass_role(table: StackTable) -> iam.PolicyStatement:
    grants = describe_grants(table)
    return iam.PolicyStatement(
        actions=[PASS_ROLE],
        resources=table.pass_roles,
        conditions={"StringEquals": {"iam:PassedToService": list(grants.service_principals)}},
    )
