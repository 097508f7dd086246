"""The CDK app of a smoke test: that of `make deploy`, with a permissions boundary on the revert role."""

from __future__ import annotations

# Import before the CDK: this selects the Node.js binary.
from infra.app import main  # isort: skip

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from infra.approval.writer_role import RevertRole
from infra.iam.nag import suppress_all_resources, suppress_findings, suppress_wildcard_arns
from scripts.smoke.names import RunNames


def restrict_revert_role(stack: cdk.Stack) -> None:
    """Let the revert role in the main stack write only to the samples of the same run."""
    sample = RunNames(stack.stack_name.rpartition("-")[2]).sample
    samples = [
        stack.format_arn(service="sqs", resource=f"{sample}*"),
        stack.format_arn(service="logs", resource=f"log-group:{sample}*"),
    ]
    scoped = ["logs:*", "sqs:*"]
    # Cloud Control has no resource-level permissions, but its handlers are subject to the same boundary.
    unscoped = ["cloudformation:GetResource*", "cloudformation:UpdateResource", "logs:Describe*"]
    boundary = iam.ManagedPolicy(
        stack,
        "SmokeRevertBoundary",
        statements=[
            iam.PolicyStatement(actions=scoped, resources=samples),
            iam.PolicyStatement(actions=unscoped, resources=["*"]),
        ],
    )
    (writer,) = (item for item in stack.node.find_all() if isinstance(item, RevertRole))
    iam.PermissionsBoundary.of(writer.role).apply(boundary)

    reason = "A boundary grants nothing."
    suppress_findings(boundary, reason, *(f"AwsSolutions-IAM5[Action::{name}]" for name in scoped + unscoped))
    suppress_wildcard_arns(boundary, reason, *samples)
    suppress_all_resources(boundary, {unscoped[0]: reason})


if __name__ == "__main__":
    main(restrict_revert_role)
