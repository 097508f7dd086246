"""Deny statements that stop reverts from modifying Driftwarden's own resources."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

_NAMED = (
    "lambda:{here}:function:{name}-*",
    "lambda:{here}:layer:{name}*",
    "sqs:{here}:{name}-*",
    "events:{here}:rule/{name}-*",
    "iam::{account}:policy/{name}-*",
    "scheduler:{here}:schedule/*/{name}-*",
    "cloudwatch:{here}:alarm:{name}-*",
    "cloudwatch::{account}:dashboard/{name}*",
    "cloudformation:{here}:stack/{name}/*",
    "cloudformation:{here}:stack/{name}-*/*",
)
"""Generated resource names start with the stack name, which starts with the deployment name."""

_OTHERS_DOCUMENTS = (
    "plans",
    "approvals",
    "decisions",
    "outcomes",
    "verifications",
    "reports",
    "findings",
    "memory",
    "names",
    "latest",
    "pages",
    "running",
    "fleets",
    "runs",
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Deployment:
    """Name of the deployment, and ARNs of its bucket and key."""

    name: str
    reports: str
    key: str


def hands_off(own: Deployment) -> Iterator[iam.PolicyStatement]:
    """Yield statements that deny access to the deployment's own resources.

    The exceptions are what the executor needs: its documents, logs and key, assuming the revert role,
    verifying the calling execution and notifying approvers.
    """
    yield _deny("OwnResources", own, list(_NAMED), actions=["*"])
    yield _deny("OwnTopics", own, ["sns:{here}:{name}-*"], but=["sns:Publish"])
    yield _deny("OwnRoles", own, ["iam::{account}:role/{name}-*"], but=["sts:AssumeRole"])
    yield _deny(
        "OwnLogs",
        own,
        ["logs:{here}:log-group:{name}-*", "logs:{here}:log-group:/aws/vendedlogs/states/{name}*"],
        but=["logs:CreateLogStream", "logs:PutLogEvents"],
    )
    yield _deny(
        "OwnMachines",
        own,
        ["states:{here}:stateMachine:{name}-*", "states:{here}:execution:{name}-*:*"],
        but=["states:DescribeExecution", "states:GetExecutionHistory"],
    )
    yield iam.PolicyStatement(
        sid="OwnBuckets",
        effect=iam.Effect.DENY,
        not_actions=["s3:GetObject", "s3:GetObjectVersion", "s3:ListBucket", "s3:PutObject"],
        resources=[own.reports, f"{own.reports}/*", f"arn:{cdk.Aws.PARTITION}:s3:::{own.name.lower()}-*"],
    )
    yield iam.PolicyStatement(
        sid="OthersDocuments",
        effect=iam.Effect.DENY,
        actions=["s3:PutObject"],
        resources=[f"{own.reports}/{kind}/*" for kind in _OTHERS_DOCUMENTS],
    )
    yield iam.PolicyStatement(
        sid="OwnKey",
        effect=iam.Effect.DENY,
        not_actions=["kms:Decrypt", "kms:GenerateDataKey"],
        resources=[own.key],
    )


def _deny(
    sid: str,
    own: Deployment,
    resources: list[str],
    *,
    actions: list[str] | None = None,
    but: list[str] | None = None,
) -> iam.PolicyStatement:
    here = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
    arns = [
        f"arn:{cdk.Aws.PARTITION}:{pattern.format(here=here, account=cdk.Aws.ACCOUNT_ID, name=own.name)}"
        for pattern in resources
    ]
    return iam.PolicyStatement(
        sid=sid, effect=iam.Effect.DENY, actions=actions, not_actions=but, resources=arns
    )
