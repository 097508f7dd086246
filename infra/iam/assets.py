"""IAM statements for comparing function code and definitions with their assets."""

from __future__ import annotations

from collections.abc import Iterable

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.remediation.permissions.actions import ASSET_READS, list_s3_sources

from ..config.grants import ReadGrants
from ..config.models import WatchedStack
from .nag import suppress_wildcard_arns
from .reads import get_resource_types

_CODE_SUFFIXES = ("zip",)
_DEFINITION_SUFFIXES = ("graphql", "js", "json", "vtl", "yaml", "yml")


def grant_asset_reads(
    role: iam.Role,
    grants: Iterable[ReadGrants],
    suffixes: Iterable[str] = _CODE_SUFFIXES + _DEFINITION_SUFFIXES,
) -> None:
    """Allow reading the default asset buckets of the CDK, cdkd and SAM, and those in `asset_buckets`.

    The CDK and cdkd keep an asset's file name extension, so only those in `suffixes` are allowed.
    """
    patterns = (
        *(f"cdk*-assets-{cdk.Aws.ACCOUNT_ID}-*/*.{suffix}" for suffix in suffixes),
        "aws-sam-cli-managed-default-samclisourcebucket-*/*",
        *sorted({f"{name}/*" for grant in grants for name in grant.asset_buckets}),
    )
    arns = [f"arn:{cdk.Aws.PARTITION}:s3:::{pattern}" for pattern in patterns]
    role.add_to_policy(iam.PolicyStatement(sid="ReadAssets", actions=list(ASSET_READS), resources=arns))
    suppress_wildcard_arns(role, "Asset keys change with each deploy.", *arns)


def grant_stack_asset_reads(role: iam.Role, stacks: Iterable[WatchedStack]) -> None:
    """Grant asset reads if one of the stacks is in this account and may have code or a definition in S3."""
    needed = [(watched, _list_suffixes(watched)) for watched in stacks if not watched.role_arn]
    if grants := [watched for watched, suffixes in needed if suffixes]:
        grant_asset_reads(role, grants, sorted({suffix for _, suffixes in needed for suffix in suffixes}))


def _list_suffixes(watched: WatchedStack) -> tuple[str, ...]:
    types = get_resource_types(watched)
    code = _CODE_SUFFIXES if "AWS::Lambda::Function" in types else ()
    return code + (_DEFINITION_SUFFIXES if any(map(list_s3_sources, types)) else ())
