"""Base class and helpers for the CloudFormation stacks of a deployment."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import fields, replace

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_kms as kms
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_s3 as s3
from aws_cdk import aws_sns as sns
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from infra.accepted import accept
from infra.bundling import Dependencies, Sources, code
from infra.config import Defaults
from infra.scanner import Common, Shared


class DeploymentStack(cdk.Stack):
    """Base stack with tags, termination protection and the optional permissions boundary.

    The CDK's resource limit is disabled because `infra.stacks.quotas` gives a more useful error.
    """

    def __init__(self, scope: cdk.App, construct_id: str, *, defaults: Defaults, description: str) -> None:
        super().__init__(
            scope,
            construct_id,
            description=description,
            termination_protection=True,
            suppress_template_indentation=True,
            tags=defaults.tags_of_everything,
        )
        accept(
            self,
            "Driftwarden checks this quota itself and names the setting to change.",
            "CloudFormation-Validate::F0007",
        )
        self.node.set_context("@aws-cdk/core:stackResourceLimit", 0)
        tag_and_bound(self, defaults)

    def by_name(self, common: Common, arns: Mapping[str, str]) -> Common:
        """Import the main stack's resources by ARN, so that grants here cannot modify their policies."""
        return replace(
            common,
            key=kms.Key.from_key_arn(self, "Key", arns["Key"]),
            reports=s3.Bucket.from_bucket_arn(self, "Reports", arns["Reports"]),
            alerts=sns.Topic.from_topic_arn(self, "Alerts", arns["Alerts"]),
            failures=sqs.Queue.from_queue_arn(self, "Failures", arns["Failures"]),
        )


def tag_and_bound(scope: Construct, defaults: Defaults) -> None:
    """Apply the configured tags and permissions boundary to everything in `scope`."""
    for name, value in defaults.tags_of_everything.items():
        cdk.Tags.of(scope).add(name, value)
    if defaults.permissions_boundary:
        boundary = iam.ManagedPolicy.from_managed_policy_arn(scope, "Boundary", defaults.permissions_boundary)
        iam.PermissionsBoundary.of(scope).apply(boundary)


def within(scope: Construct) -> str:
    """Return the prefix of the logical ids in `scope`, which also appears in generated resource names."""
    parts: list[str] = []
    for each in scope.node.path[len(cdk.Stack.of(scope).node.path) :].split("/"):
        part = re.sub(r"[^A-Za-z0-9]", "", each)
        if part != "Default" and not (parts and parts[-1].endswith(part)):
            parts.append(part)
    return "".join(parts)


def with_code(scope: Construct, common: Common) -> Shared:
    """Add the code asset and dependency layer to the stack of `scope`; stacks cannot share assets."""
    target = common.target
    layer = lambda_.LayerVersion(
        scope,
        "Dependencies",
        description="Driftwarden: locked dependencies",
        code=code(Dependencies(target)),
        compatible_runtimes=[target.runtime],
        compatible_architectures=[target.processor],
    )
    shared = {field.name: getattr(common, field.name) for field in fields(Common)}
    return Shared(**shared, sources=code(Sources(target)), dependencies=layer)
