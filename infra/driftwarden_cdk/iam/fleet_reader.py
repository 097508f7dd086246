"""Policies for roles that read all stacks of an account."""

from collections.abc import Iterable, Sequence
from typing import Final

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.remediation.permissions.actions import list_default_types, list_update_read_actions
from driftwarden.state.keys import StateKeys

from ..config.grants import ReadGrants
from ..config.tables import ScheduledFleet
from .assets import grant_asset_reads
from .cloudformation import ALL_STACKS_ARN, allow_rule_version_reads, allow_stack_reads
from .nag import suppress_all_resources, suppress_wildcard_arns
from .reads import (
    READ_JUSTIFICATIONS,
    allow_configured_reads,
    deny_parameter_decryption,
    list_default_actions,
    suppress_secret_patterns,
)
from .scanner import ATTRIBUTION_JUSTIFICATION, get_security_hub_product_arn

DECRYPT_JUSTIFICATION: Final = {
    "DecryptState": "The state bucket's key is not known in advance. "
    "Use is restricted to that bucket's objects, through S3.",
}
_STATE_JUSTIFICATIONS: Final = DECRYPT_JUSTIFICATION | {
    "ListBuckets": "Needed to find unwatched state buckets. The action has no resource-level permissions.",
}


def grant_account_read(
    role: iam.Role, reads: Iterable[iam.ManagedPolicy], grants: Sequence[ReadGrants], *bucket_arns: str
) -> None:
    """Allow a role to scan every stack of its account.

    Args:
        role: The role that reads state and resources.
        reads: Managed read policies to attach.
        grants: Additional reads from the configuration.
        *bucket_arns: State buckets. The role can read and decrypt all of their objects.
    """
    grant_asset_reads(role, grants)
    for policy in reads:
        role.add_managed_policy(policy)
    for statement in (
        *allow_stack_reads(),
        *allow_configured_reads(grants),
        deny_parameter_decryption(grants),
    ):
        role.add_to_policy(statement)
    suppress_secret_patterns(role, grants)

    records = [f"{bucket}/*" for bucket in bucket_arns]
    for sid, actions, resources in (
        ("LookUpCloudTrailEvents", ["cloudtrail:LookupEvents"], ["*"]),
        ("ReadEnabledRegions", ["ec2:DescribeRegions"], ["*"]),
        (
            "ReadUpdateStatus",
            sorted(list_update_read_actions(list_default_types()) - list_default_actions()),
            ["*"],
        ),
        ("ListBuckets", ["s3:ListAllMyBuckets"], ["*"]),
        (
            "ListStateBucket",
            ["s3:GetBucketLocation", "s3:ListBucket", "s3:ListBucketVersions"],
            [*bucket_arns],
        ),
        ("ReadState", ["s3:GetObject"], records),
    ):
        role.add_to_policy(iam.PolicyStatement(sid=sid, actions=actions, resources=resources))

    rule_files = [f"{bucket}/{StateKeys('*').ignore_rules}" for bucket in bucket_arns]
    role.add_to_policy(allow_rule_version_reads(rule_files))
    role.add_to_policy(allow_state_decryption(*bucket_arns))

    suppress_all_resources(role, READ_JUSTIFICATIONS | ATTRIBUTION_JUSTIFICATION | _STATE_JUSTIFICATIONS)
    suppress_wildcard_arns(
        role,
        "The role reads the records of all stacks of the account.",
        ALL_STACKS_ARN,
        *records,
        *rule_files,
    )


def allow_state_decryption(*bucket_arns: str) -> iam.PolicyStatement:
    """Allow decrypting the objects of state buckets, through S3."""
    objects = [*bucket_arns, *(f"{bucket}/*" for bucket in bucket_arns)]
    conditions = {"kms:ViaService": "s3.*", "kms:EncryptionContext:aws:s3:arn": objects}
    return iam.PolicyStatement(
        sid="DecryptState", actions=["kms:Decrypt"], resources=["*"], conditions={"StringLike": conditions}
    )


def list_local_bucket_arns(fleets: Iterable[ScheduledFleet]) -> list[str]:
    """Return the ARNs of the state buckets of fleets in the deployment's own account."""
    default = f"cdkd-state-{cdk.Aws.ACCOUNT_ID}"
    buckets = sorted({fleet.state_bucket or default for fleet in fleets})
    if default in buckets:
        # Without the default bucket, discovery tries cdkd's deprecated name.
        buckets.append(f"{default}-{cdk.Aws.REGION}")
    return [f"arn:{cdk.Aws.PARTITION}:s3:::{bucket}" for bucket in buckets]


def grant_security_hub_import(scope: Construct, role: iam.Role) -> iam.Policy:
    """Allow `role` to import findings into its account's Security Hub in any region."""
    product = get_security_hub_product_arn("*")
    statement = iam.PolicyStatement(actions=["securityhub:BatchImportFindings"], resources=[product])
    policy = iam.Policy(scope, "ImportSecurityHubFindings", statements=[statement], roles=[role])
    suppress_wildcard_arns(
        policy, "Findings are imported in the stack's region, which can be any region.", product
    )
    return policy
