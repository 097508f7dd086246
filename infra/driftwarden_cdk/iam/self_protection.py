"""Deny statements that stop reverts from modifying Driftwarden's own resources and administrative roles."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.gate.iam.admin_roles import ADMIN_ROLE_NAMES
from driftwarden.state.cloudformation.api import STACK_READ_ACTIONS

from .cloudformation import (
    get_control_locks_arn,
    get_control_unconfirmed_arn,
    get_state_unconfirmed_arn,
)
from .names import build_name_pattern
from .organization import FORWARDING_RULE
from .reads import READ_POLICY_NAME

_OWN_ARN_PATTERNS = (
    "lambda:{region_account}:function:{generated}",
    "lambda:{region_account}:layer:{name}*",
    "sqs:{region_account}:{generated}",
    "events:{region_account}:rule/{generated}",
    "events:{region_account}:event-bus/{generated}",
    "iam::{account}:policy/{generated}",
    "scheduler:{region_account}:schedule/*/{generated}",
    "cloudwatch:{region_account}:alarm:{generated}",
    "cloudwatch::{account}:dashboard/{name}*",
)
"""Generated resource names start with the stack name, which starts with the deployment name."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProtectedResources:
    """Name of the deployment, and ARNs of its buckets and key."""

    name: str
    reports: str
    control: str
    key: str


def deny_own_resources(protected: ProtectedResources) -> Iterator[iam.PolicyStatement]:
    """Yield statements that deny access to the deployment's own resources.

    The exceptions are what the executor needs: its documents, locks, logs and key, assuming the revert role,
    checking ownership, verifying the calling execution and notifying approvers.
    """
    yield _deny("DenyOwnResources", protected, list(_OWN_ARN_PATTERNS), actions=["*"])
    yield _deny(
        "DenyOwnStacks",
        protected,
        [
            "cloudformation:{region_account}:stack/{name}/*",
            "cloudformation:{region_account}:stack/{name}-*/*",
        ],
        not_actions=[*STACK_READ_ACTIONS],
    )
    yield _deny("DenyOwnTopics", protected, ["sns:{region_account}:{generated}"], not_actions=["sns:Publish"])
    yield _deny(
        "DenyOwnRoles", protected, ["iam::{account}:role/{generated}"], not_actions=["sts:AssumeRole"]
    )
    yield _deny(
        "DenyOwnLogs",
        protected,
        [
            "logs:{region_account}:log-group:{generated}",
            "logs:{region_account}:log-group:/aws/vendedlogs/states/{compact}",
        ],
        not_actions=["logs:CreateLogStream", "logs:PutLogEvents"],
    )
    yield _deny(
        "DenyOwnStateMachines",
        protected,
        ["states:{region_account}:stateMachine:{name}-*", "states:{region_account}:execution:{name}-*:*"],
        not_actions=["states:DescribeExecution", "states:GetExecutionHistory"],
    )
    yield iam.PolicyStatement(
        sid="DenyOwnBuckets",
        effect=iam.Effect.DENY,
        not_actions=[
            "s3:GetObject",
            "s3:GetObjectVersion",
            "s3:ListBucket",
            "s3:ListBucketVersions",
            "s3:PutObject",
            "s3:DeleteObject",
        ],
        resources=[
            protected.reports,
            f"{protected.reports}/*",
            protected.control,
            f"{protected.control}/*",
            *_list_other_bucket_arns(protected),
        ],
    )
    locks = [f"arn:{cdk.Aws.PARTITION}:s3:::*/lock.json", get_control_locks_arn(protected.control)]
    yield iam.PolicyStatement(
        sid="DenyOtherObjectWrites",
        effect=iam.Effect.DENY,
        actions=["s3:PutObject"],
        not_resources=[
            f"{protected.reports}/results/*",
            *locks,
            get_control_unconfirmed_arn(protected.control),
            get_state_unconfirmed_arn(f"arn:{cdk.Aws.PARTITION}:s3:::*", prefix=""),
        ],
    )
    yield iam.PolicyStatement(
        sid="DenyOtherObjectDeletes", effect=iam.Effect.DENY, actions=["s3:DeleteObject"], not_resources=locks
    )
    yield iam.PolicyStatement(
        sid="DenyOwnKey",
        effect=iam.Effect.DENY,
        not_actions=["kms:Decrypt", "kms:DescribeKey", "kms:GenerateDataKey"],
        resources=[protected.key],
    )


def deny_member_resources(policies: Iterable[iam.ManagedPolicy] = ()) -> iam.PolicyStatement:
    """Deny changes to the member roles, their read policies, `policies` and the rule that forwards events."""
    roles = f"arn:{cdk.Aws.PARTITION}:iam::{cdk.Aws.ACCOUNT_ID}:role/driftwarden-*"
    # The reader role can be in another stack. CloudFormation puts the logical id into a policy's name.
    reads = f"arn:{cdk.Aws.PARTITION}:iam::{cdk.Aws.ACCOUNT_ID}:policy/*-{READ_POLICY_NAME}*"
    rule = f"arn:{cdk.Aws.PARTITION}:events:*:{cdk.Aws.ACCOUNT_ID}:rule/{FORWARDING_RULE}"
    return iam.PolicyStatement(
        sid="DenyMemberResources",
        effect=iam.Effect.DENY,
        actions=["events:*", "iam:*"],
        resources=[roles, reads, rule, *(policy.managed_policy_arn for policy in policies)],
    )


def deny_admin_roles() -> iam.PolicyStatement:
    """Deny changing or passing the roles that administer the account, with or without a path."""
    names = [name.format(account=cdk.Aws.ACCOUNT_ID) for name in ADMIN_ROLE_NAMES]
    return iam.PolicyStatement(
        sid="DenyAdminRoles",
        effect=iam.Effect.DENY,
        actions=["iam:*"],
        resources=[
            f"arn:{cdk.Aws.PARTITION}:iam::*:role/{path}{name}" for name in names for path in ("", "*/")
        ],
    )


def _list_other_bucket_arns(protected: ProtectedResources) -> list[str]:
    """Match the access logs, and the buckets that an earlier deployment left behind."""
    return [f"arn:{cdk.Aws.PARTITION}:s3:::{build_name_pattern(f'{protected.name.lower()}-')}"]


def deny_bucket_changes(
    bucket_arns: Iterable[str], sid: str = "DenyStateBucketChanges"
) -> iam.PolicyStatement:
    """Deny changing the policy or any other setting of the buckets that hold the expected values."""
    return iam.PolicyStatement(
        sid=sid,
        effect=iam.Effect.DENY,
        # A wildcard in a bucket's name also matches its objects, such as the locks.
        not_actions=["s3:Get*", "s3:List*", "s3:DeleteObject", "s3:PutObject"],
        resources=sorted(set(bucket_arns)),
    )


def _deny(
    sid: str,
    protected: ProtectedResources,
    resources: list[str],
    *,
    actions: list[str] | None = None,
    not_actions: list[str] | None = None,
) -> iam.PolicyStatement:
    region_account = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
    names = {
        "name": protected.name,
        "generated": build_name_pattern(f"{protected.name}-"),
        # `Names.unique_resource_name` drops hyphens.
        "compact": build_name_pattern(protected.name.replace("-", "")),
    }
    arns = [
        f"arn:{cdk.Aws.PARTITION}:"
        + pattern.format(region_account=region_account, account=cdk.Aws.ACCOUNT_ID, **names)
        for pattern in resources
    ]
    return iam.PolicyStatement(
        sid=sid, effect=iam.Effect.DENY, actions=actions, not_actions=not_actions, resources=arns
    )
