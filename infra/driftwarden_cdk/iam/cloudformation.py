"""IAM statements for reading CloudFormation stacks and for using the control bucket."""

from collections.abc import Iterator
from typing import Final

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.state.cloudformation.api import STACK_LIST_ACTIONS, STACK_READ_ACTIONS
from driftwarden.state.keys import ControlKeys, StateKeys

from .nag import suppress_wildcard_arns
from .principals import allow_key_use

ALL_STACKS_ARN: Final = f"arn:{cdk.Aws.PARTITION}:cloudformation:*:{cdk.Aws.ACCOUNT_ID}:stack/*"
ANY_STACK: Final = StackId("*", "*", "*", SourceKind.CLOUDFORMATION)


def allow_stack_reads() -> Iterator[iam.PolicyStatement]:
    """Allow reading the account's CloudFormation stacks, which ownership checks need for either source."""
    yield iam.PolicyStatement(sid="ReadStacks", actions=[*STACK_READ_ACTIONS], resources=[ALL_STACKS_ARN])
    yield iam.PolicyStatement(sid="ReadStackLists", actions=[*STACK_LIST_ACTIONS], resources=["*"])


def allow_own_environment_reads(key_arn: str) -> iam.PolicyStatement:
    """Allow comparing the environment variables of Driftwarden's functions, which its key encrypts."""
    return allow_key_use(key_arn, "lambda", write=False, sid="DecryptOwnEnvironments")


def allow_rule_version_reads(file_arns: list[str]) -> iam.PolicyStatement:
    """Allow reading earlier versions of cdkd's rule files, but not of state, which can hold old secrets."""
    return iam.PolicyStatement(sid="ReadRuleVersions", actions=["s3:GetObjectVersion"], resources=file_arns)


def grant_control_read(role: iam.Role, bucket_arn: str, *stacks: StackId) -> None:
    """Allow reading the ignore rules, and the objects of `stacks`, which may be patterns."""
    keys = [ControlKeys.ignore_rules]
    for stack in stacks:
        layout = ControlKeys(stack.account)
        builders = (layout.build_acceptances_key, layout.build_lock_key, layout.build_unconfirmed_key)
        keys += [build_key(stack.ref) for build_key in builders]
    if ANY_STACK in stacks:
        # The bucket has no other objects, and the executor's role is near IAM's size quota.
        keys = ["*"]
    arns = [f"{bucket_arn}/{key}" for key in keys]

    # Without ListBucket, S3 reports a missing object as denied.
    role.add_to_policy(
        iam.PolicyStatement(
            sid="ListControlBucket",
            actions=["s3:ListBucket", "s3:ListBucketVersions"],
            resources=[bucket_arn],
        )
    )
    role.add_to_policy(
        iam.PolicyStatement(
            sid="ReadControlObjects", actions=["s3:GetObject", "s3:GetObjectVersion"], resources=arns
        )
    )
    suppress_wildcard_arns(
        role, "Nested and discovered stacks are known only at run time.", *(arn for arn in arns if "*" in arn)
    )


def grant_control_writes(role: iam.Role, bucket_arn: str) -> None:
    """Allow locking stacks and recording unconfirmed reverts. Acceptances and rules stay read-only."""
    locks = get_control_locks_arn(bucket_arn)
    unconfirmed = get_control_unconfirmed_arn(bucket_arn)
    role.add_to_policy(
        iam.PolicyStatement(
            sid="ManageControlLocks", actions=["s3:PutObject", "s3:DeleteObject"], resources=[locks]
        )
    )
    role.add_to_policy(
        iam.PolicyStatement(sid="RecordControlReverts", actions=["s3:PutObject"], resources=[unconfirmed])
    )
    suppress_wildcard_arns(role, "These objects affect no deploy and hide no finding.", locks, unconfirmed)


def get_control_locks_arn(bucket_arn: str) -> str:
    """Return the ARN pattern of all locks in the control bucket."""
    return f"{bucket_arn}/{ControlKeys(ANY_STACK.account).build_lock_key(ANY_STACK.ref)}"


def get_control_unconfirmed_arn(bucket_arn: str) -> str:
    """Return the ARN pattern of all unconfirmed reverts in the control bucket."""
    return f"{bucket_arn}/{ControlKeys(ANY_STACK.account).build_unconfirmed_key(ANY_STACK.ref)}"


def get_state_unconfirmed_arn(bucket_arn: str, prefix: str = "*") -> str:
    """Return the ARN pattern of all unconfirmed reverts under a prefix of a cdkd state bucket."""
    return f"{bucket_arn}/{StateKeys(prefix).build_unconfirmed_key(ANY_STACK.ref)}"
