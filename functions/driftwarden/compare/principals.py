"""Map principal ids in policies to the ARNs of the stack's resources."""

from __future__ import annotations

from collections.abc import Iterator

from driftwarden.compare.context import ComparisonContext
from driftwarden.core.model import ResourceState

UNIQUE_ID_ATTRIBUTES = {"AWS::IAM::Role": "RoleId", "AWS::IAM::User": "UserId"}
OAI = "AWS::CloudFront::CloudFrontOriginAccessIdentity"
OAI_ARN = "arn:aws:iam::cloudfront:user/CloudFront Origin Access Identity "


def get_principal_aliases(context: ComparisonContext) -> dict[str, str]:
    """Return ARNs by unique id (roles, users) or canonical user id (origin access identities).

    IAM shows a principal's unique id briefly after creation and permanently after deletion. Only the recorded
    principal's id is equivalent to its ARN (IAM User Guide, "Unique identifiers").
    """
    return {
        alias: arn
        for record in context.find_by_type(*UNIQUE_ID_ATTRIBUTES, OAI)
        for alias, arn in _iter_aliases(record)
    }


def _iter_aliases(record: ResourceState) -> Iterator[tuple[str, str]]:
    attributes = record.attributes
    if (name := UNIQUE_ID_ATTRIBUTES.get(record.resource_type)) is not None:
        unique_id, arn = attributes.get(name), attributes.get("Arn")
        if isinstance(unique_id, str) and isinstance(arn, str):
            yield unique_id, arn
    elif record.resource_type == OAI:
        canonical_id = attributes.get("S3CanonicalUserId")
        if isinstance(canonical_id, str):
            yield canonical_id, OAI_ARN + record.physical_id
