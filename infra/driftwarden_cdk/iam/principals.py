"""Service principals and KMS statements with confused-deputy conditions."""

from collections.abc import Iterable, Mapping

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.core.arns import parse_arn

_SERVICES_WITH_SOURCE_ACCOUNT = frozenset({"scheduler", "states"})
"""Services documented to send `aws:SourceAccount`. Lambda does not guarantee it."""


def create_service_principal(service: str) -> iam.ServicePrincipal:
    """Create a service principal restricted to this account by `aws:SourceAccount`.

    Services that may omit the key get `StringEqualsIfExists`. This is safe for Lambda, which cannot use an
    execution role from another account.
    """
    if service in _SERVICES_WITH_SOURCE_ACCOUNT:
        operator = "StringEquals"
    else:
        operator = "StringEqualsIfExists"
    return iam.ServicePrincipal(
        f"{service}.amazonaws.com", conditions={operator: {"aws:SourceAccount": cdk.Aws.ACCOUNT_ID}}
    )


def create_hub_principal(
    account: str, deployment: str, purposes: Iterable[str], conditions: Mapping[str, str]
) -> iam.IPrincipal:
    """Match the deployment's roles in `account` that may assume the role by their own policy.

    Their session names must be for one of `purposes`. `conditions` are further keys and their exact values.
    """
    hub = f"arn:{cdk.Aws.PARTITION}:iam::{account}"
    return iam.ArnPrincipal(f"{hub}:root").with_conditions(
        {
            "StringEquals": conditions,
            "ArnLike": {"aws:PrincipalArn": f"{hub}:role/{deployment}-*"},
            "StringLike": {"sts:RoleSessionName": [f"driftwarden-{purpose}-*" for purpose in purposes]},
        }
    )


def via_service_condition(*services: str, region: str = cdk.Aws.REGION) -> dict[str, dict[str, list[str]]]:
    """Build a `kms:ViaService` condition that allows key use only through these services."""
    # The suffix is the same in all partitions (KMS Developer Guide, "kms:ViaService").
    endpoints = [f"{service}.{region}.amazonaws.com" for service in services]
    return {"StringEquals": {"kms:ViaService": endpoints}}


def allow_key_use(
    key: str, *services: str, write: bool = True, sid: str | None = None
) -> iam.PolicyStatement:
    """Build a statement that allows using a KMS key through the given services.

    Args:
        key: Key ARN, which also determines the region.
        *services: Service names such as `s3`.
        write: Allow `kms:GenerateDataKey` in addition to `kms:Decrypt`.
        sid: Statement id.
    """
    if cdk.Token.is_unresolved(key):
        region = cdk.Aws.REGION
    else:
        region = parse_arn(key).region

    actions = ["kms:Decrypt"]
    if write:
        actions.insert(0, "kms:GenerateDataKey")
    return iam.PolicyStatement(
        sid=sid,
        actions=actions,
        resources=[key],
        conditions=via_service_condition(*services, region=region),
    )
