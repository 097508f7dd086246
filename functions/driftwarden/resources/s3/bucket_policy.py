"""S3 bucket policies, including the canonical user principals that S3 rewrites."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.regex import regex
from driftwarden.resources.answers import dig
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import json_document
from driftwarden.resources.spec import Call, Prop, ResourceType, Write

_ORIGIN_ACCESS_IDENTITY: Final = regex(
    r"arn:aws[a-z-]*:iam::cloudfront:user/CloudFront Origin Access Identity (\w+)"
)
_UNIQUE_ID: Final = regex(r"A[A-Z0-9]{15,}")


def _document(reading: Reading) -> Any:
    document = json_document(reading.get("main"))
    statements = document.get("Statement") if isinstance(document, dict) else None
    if isinstance(statements, dict):
        return {**document, "Statement": _repaired(statements, reading)}
    if isinstance(statements, list):
        return {**document, "Statement": [_repaired(s, reading) for s in statements]}
    return document


def _repaired(statement: Mapping[str, Any], reading: Reading) -> Mapping[str, Any]:
    """Undo S3's rewrite of a canonical user to an ARN, or to a unique id after deletion."""
    principal = dig(statement, "Principal.AWS")
    if not isinstance(principal, str):
        return statement
    identity = _ORIGIN_ACCESS_IDENTITY.fullmatch(principal)
    user: Any = ABSENT
    if identity:
        user = _canonical_user_of(identity.group(1), reading)
    elif _UNIQUE_ID.fullmatch(principal):
        user = _canonical_user_in_template(statement, reading)
    if user is ABSENT:
        return statement
    others = {kind: value for kind, value in statement["Principal"].items() if kind != "AWS"}
    return {**statement, "Principal": {**others, "CanonicalUser": user}}


_CANONICAL_USERS: Final[dict[str, str]] = {}
"""Cache by origin access identity. Canonical users never change, and CloudFront's rate limit is low."""


def _canonical_user_of(identity: str, reading: Reading) -> Any:
    for sibling in reading.siblings.values():
        if (
            sibling.resource_type == "AWS::CloudFront::CloudFrontOriginAccessIdentity"
            and sibling.physical_id == identity
            and sibling.attributes.get("S3CanonicalUserId")
        ):
            return sibling.attributes["S3CanonicalUserId"]
    if identity in _CANONICAL_USERS:
        return _CANONICAL_USERS[identity]
    answer = reading.call(
        "GetCloudFrontOriginAccessIdentity",
        {"Id": identity},
        absent=("NoSuchCloudFrontOriginAccessIdentity",),
    )
    user = dig(answer, "CloudFrontOriginAccessIdentity.S3CanonicalUserId")
    if user is not ABSENT:
        _CANONICAL_USERS[identity] = user
    return user


def _canonical_user_in_template(statement: Mapping[str, Any], reading: Reading) -> Any:
    declared = reading.get("props.PolicyDocument.Statement", [])
    users = [
        dig(candidate, "Principal.CanonicalUser")
        for candidate in ([declared] if isinstance(declared, dict) else declared)
        if all(candidate.get(part) == statement.get(part) for part in ("Effect", "Action", "Resource"))
    ]
    known = [user for user in users if user is not ABSENT]
    return known[0] if len(known) == 1 else ABSENT


_BUCKET_POLICY = Write("PutBucketPolicy", {"Bucket": "{id}"})

BUCKET_POLICY = ResourceType(
    name="AWS::S3::BucketPolicy",
    service="s3",
    gone=("NoSuchBucket", "NoSuchBucketPolicy"),
    calls=(Call("GetBucketPolicy", {"Bucket": "{id}"}, at="Policy"),),
    more=(Call("GetCloudFrontOriginAccessIdentity", service="cloudfront"),),
    properties={
        "Bucket": Prop(read=lambda reading: reading.id),
        "PolicyDocument": Prop(
            read=_document,
            write=_BUCKET_POLICY,
            to="Policy",
            send=json_document,
            warn="access to the bucket changes",
        ),
    },
    writes=(_BUCKET_POLICY,),
)
