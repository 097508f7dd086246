"""Policies for roles that read all stacks of an account. Session policies narrow them per scan."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Final

from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.remediation.permissions import CLOUD_CONTROL_READ, list_batch_actions, list_read_actions
from driftwarden.resources.registry import list_types
from infra.iam.nag import suppress_all_resources, suppress_wildcard_arns
from infra.iam.scanner import (
    ATTRIBUTION_JUSTIFICATION,
    allow_read_actions,
    compact_statements,
    get_security_hub_product_arn,
)

_RESOURCE_JUSTIFICATIONS: Final = {
    "Read": "The role reads every stack of the account: the actions are read-only and listed individually.",
    "Revert": "The role updates every stack that may be reverted: the actions are those of the declared "
    "updates. Each update has a session of its own, and Driftwarden's own roles are denied.",
}
_STATE_JUSTIFICATIONS: Final = {
    "ListBuckets": "Needed to find unwatched state buckets. The action has no resource-level permissions.",
    "DecryptState": "The state bucket's key is not known in advance. "
    "Use is restricted to that bucket's objects, through S3.",
}


def create_managed_policies(
    scope: Construct, name: str, statements: Iterable[iam.PolicyStatement]
) -> list[iam.ManagedPolicy]:
    """Create one managed policy per compacted statement, to stay within IAM's policy size quota."""
    created = []
    for statement in compact_statements(statements, name):
        policy = iam.ManagedPolicy(
            scope,
            str(statement.sid),
            description="Driftwarden: part of an account-wide role's permissions",
            statements=[statement],
        )
        suppress_all_resources(policy, _RESOURCE_JUSTIFICATIONS)
        created.append(policy)
    return created


def create_read_policies(scope: Construct, extra_types: Iterable[str] = ()) -> list[iam.ManagedPolicy]:
    """Create managed policies for reading all types that have a reader, plus `extra_types`."""
    actions = {
        *collect_actions_for_all_types(list_read_actions),
        *collect_actions_for_all_types(list_batch_actions),
        CLOUD_CONTROL_READ,
    }
    actions |= {*list_read_actions(extra_types)}
    return create_managed_policies(scope, "Read", allow_read_actions(actions))


def grant_account_read(role: iam.Role, reads: Iterable[iam.ManagedPolicy], *bucket_arns: str) -> None:
    """Attach the read policies to `role` and allow it to read and decrypt the state buckets."""
    for policy in reads:
        role.add_managed_policy(policy)
    records = [f"{bucket}/*" for bucket in bucket_arns]
    for sid, actions, resources in (
        ("LookUpCloudTrailEvents", ["cloudtrail:LookupEvents"], ["*"]),
        ("ListBuckets", ["s3:ListAllMyBuckets"], ["*"]),
        ("ListStateBucket", ["s3:GetBucketLocation", "s3:ListBucket"], [*bucket_arns]),
        ("ReadState", ["s3:GetObject"], records),
    ):
        role.add_to_policy(iam.PolicyStatement(sid=sid, actions=actions, resources=resources))
    conditions = {"kms:ViaService": "s3.*", "kms:EncryptionContext:aws:s3:arn": [*bucket_arns, *records]}
    role.add_to_policy(
        iam.PolicyStatement(
            sid="DecryptState",
            actions=["kms:Decrypt"],
            resources=["*"],
            conditions={"StringLike": conditions},
        )
    )
    suppress_all_resources(role, ATTRIBUTION_JUSTIFICATION | _STATE_JUSTIFICATIONS)
    suppress_wildcard_arns(role, "The role reads the records of all stacks of the account.", *records)


def grant_security_hub_import(scope: Construct, role: iam.Role) -> iam.Policy:
    """Allow `role` to import findings into its account's Security Hub in any region."""
    product = get_security_hub_product_arn("*")
    statement = iam.PolicyStatement(actions=["securityhub:BatchImportFindings"], resources=[product])
    policy = iam.Policy(scope, "ImportSecurityHubFindings", statements=[statement], roles=[role])
    suppress_wildcard_arns(
        policy, "Findings are imported in the stack's region, which can be any region.", product
    )
    return policy


def collect_actions_for_all_types(actions: Callable[[Iterable[str]], Sequence[str]]) -> Sequence[str]:
    """Call `actions` with the names of all resource types that have a reader."""
    return actions(resource_type.name for resource_type in list_types() if resource_type.has_reader)
