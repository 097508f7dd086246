"""IAM statements for comparing function code and definitions with their assets."""

from collections.abc import Iterable

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.remediation.permissions.actions import ASSET_READS, list_s3_properties

from ..config.grants import ReadGrants
from ..config.tables import WatchedStack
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
    stacks_with_assets = []
    all_suffixes: set[str] = set()
    for watched in stacks:
        if watched.role_arn:
            continue
        if suffixes := _list_suffixes(watched):
            stacks_with_assets.append(watched)
            all_suffixes.update(suffixes)

    if stacks_with_assets:
        grant_asset_reads(role, stacks_with_assets, sorted(all_suffixes))


def _list_suffixes(watched: WatchedStack) -> list[str]:
    """Return the file name extensions of the assets that the stack's resource types can have."""
    types = get_resource_types(watched)
    suffixes: list[str] = []
    if "AWS::Lambda::Function" in types:
        suffixes.extend(_CODE_SUFFIXES)
    if any(list_s3_properties(name) for name in types):
        suffixes.extend(_DEFINITION_SUFFIXES)
    return suffixes
