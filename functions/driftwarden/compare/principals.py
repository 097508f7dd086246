"""Map principal ids in policies to the ARNs of the stack's resources."""

from __future__ import annotations

from driftwarden.compare.context import ComparisonContext

ORIGIN_IDENTITY_TYPE = "AWS::CloudFront::CloudFrontOriginAccessIdentity"
ORIGIN_IDENTITY_ARN_PREFIX = "arn:aws:iam::cloudfront:user/CloudFront Origin Access Identity "
ID_ATTRIBUTES = {
    "AWS::IAM::Role": "RoleId",
    "AWS::IAM::User": "UserId",
    ORIGIN_IDENTITY_TYPE: "S3CanonicalUserId",
}


def get_principal_aliases(context: ComparisonContext) -> dict[str, str]:
    """Return ARNs by unique id (roles, users) or canonical user id (origin access identities).

    IAM shows a principal's unique id briefly after creation and permanently after deletion. Only the recorded
    principal's id is equivalent to its ARN (IAM User Guide, "Unique identifiers").
    """
    aliases = {}
    for record in context.find_by_type(*ID_ATTRIBUTES):
        alias = record.attributes.get(ID_ATTRIBUTES[record.resource_type])
        arn = record.attributes.get("Arn")
        if record.resource_type == ORIGIN_IDENTITY_TYPE:
            arn = ORIGIN_IDENTITY_ARN_PREFIX + record.physical_id
        if isinstance(alias, str) and isinstance(arn, str):
            aliases[alias] = arn
    return aliases
