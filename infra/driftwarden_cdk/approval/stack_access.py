"""The access of the planner and the executor to the stacks that allow reverts."""

from collections.abc import Iterator, Sequence

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct

from ..config.models import DeploymentConfig
from ..config.tables import WatchedStack
from ..iam import approval as approval_iam
from ..iam.assets import grant_stack_asset_reads
from ..iam.cloudformation import ALL_STACKS_ARN
from ..iam.nag import suppress_wildcard_arns
from ..iam.reads import create_shared_read_policies, suppress_secret_patterns
from ..iam.scanner import STATE_JUSTIFICATION, get_state_arns
from ..iam.self_protection import (
    ProtectedResources,
    deny_admin_roles,
    deny_member_resources,
    deny_own_resources,
)
from ..shared.context import DeploymentResources, FunctionResources
from ..shared.function import HandlerFunction
from .fleet_access import FleetAccess
from .stack_settings import configure_stacks
from .writer_role import RevertRole


def grant_stack_access(
    scope: Construct,
    planner: HandlerFunction,
    executor: HandlerFunction,
    config: DeploymentConfig,
    shared: FunctionResources,
) -> str | None:
    """Let both functions read the stacks, and the executor lock them and assume their revert roles.

    Returns:
        The ARN of the revert role of the listed stacks in this account, or None if there are none.
    """
    stacks = [watched for watched in config.stacks if watched.revert]
    reads = create_shared_read_policies(scope, stacks)
    for handler in (planner, executor):
        for statement in approval_iam.build_stack_read_statements(stacks):
            handler.role.add_to_policy(statement)
        grant_stack_asset_reads(handler.role, stacks)
        suppress_secret_patterns(handler.role, stacks)
        for policy in reads:
            policy.attach_to_role(handler.role)
        configure_stacks(handler, config, shared, can_write=handler is executor)

    name = cdk.Stack.of(scope).stack_name
    for statement in (*approval_iam.build_lock_statements(stacks), *_deny_deployment(name, shared)):
        executor.role.add_to_policy(statement)

    denied = build_revert_denies(name, shared, config)
    if fleets := [fleet for fleet in config.fleets if fleet.revert]:
        planner.role.add_to_policy(approval_iam.allow_report_listing(shared.reports.bucket_arn))
        FleetAccess(scope, "Fleets", fleets=fleets, planner=planner, executor=executor, denied=denied)

    local_stacks = [watched for watched in stacks if not watched.role_arn]
    if not local_stacks:
        return None
    _suppress_nag_findings(planner.role, executor.role, local_stacks)
    writer = RevertRole(scope, "Writer", executor=executor, stacks=local_stacks, denied=denied)
    # The planner cannot assume the role. It only checks plans against the role's grants.
    planner.function.add_environment("WRITER_ROLE_ARN", writer.role.role_arn)
    return writer.role.role_arn


def build_revert_denies(
    name: str, resources: DeploymentResources, config: DeploymentConfig
) -> list[iam.PolicyStatement]:
    """Return the denies of every revert role in the deployment's account. `name` is the gate's stack."""
    local_tables = [table for table in config.tables if not table.is_remote]
    return [
        *_deny_deployment(name, resources),
        deny_member_resources(),
        deny_admin_roles(),
        approval_iam.deny_state_changes(local_tables, config.defaults),
    ]


def _deny_deployment(name: str, resources: DeploymentResources) -> Iterator[iam.PolicyStatement]:
    protected = ProtectedResources(
        name=name,
        reports=resources.reports.bucket_arn,
        control=resources.control.bucket_arn,
        key=resources.key.key_arn,
    )
    return deny_own_resources(protected)


def _suppress_nag_findings(
    planner: iam.Role, executor: iam.Role, local_stacks: Sequence[WatchedStack]
) -> None:
    suppress_wildcard_arns(
        executor,
        "The patterns cover only locks: those of nested stacks, or of more stacks than a role can list.",
        *(arn for arn in approval_iam.list_lock_arns(local_stacks) if "*" in arn),
    )
    suppress_wildcard_arns(
        executor,
        "The patterns cover only the records of unconfirmed reverts, which hide no finding.",
        *approval_iam.list_unconfirmed_arns(local_stacks),
    )
    for watched in local_stacks:
        records = get_state_arns(watched)
        for role in (planner, executor):
            suppress_wildcard_arns(role, STATE_JUSTIFICATION, ALL_STACKS_ARN, *records)
