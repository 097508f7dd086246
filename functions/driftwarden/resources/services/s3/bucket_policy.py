"""S3 bucket policies, including the canonical user principals that S3 rewrites.

A template can name a CloudFront origin access identity as `{"CanonicalUser": ID}`, which S3 returns as
`{"AWS": ARN}`. The reader converts it back, so that the rewrite is not drift.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import iter_strings
from driftwarden.resources.services.s3.log_delivery import resolve_log_delivery
from driftwarden.resources.services.s3.owner import ANY_BUCKET, OWN_BUCKET, OWNER_CHECK
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import Recreation, Write

_ORIGIN_ACCESS_IDENTITY: Final = re.compile(
    r"arn:aws[a-z-]*:iam::cloudfront:user/CloudFront Origin Access Identity (\w+)"
)
_UNIQUE_ID: Final = re.compile(r"A[A-Z0-9]{15,}")


def _read_document(context: ResourceRead) -> Any:
    document = json_document(context.get("main"))
    statements = get_path(document, "Statement")
    if isinstance(statements, dict):
        return {**document, "Statement": _restore_canonical_user(statements, context)}
    if isinstance(statements, list):
        return {
            **document,
            "Statement": [_restore_canonical_user(statement, context) for statement in statements],
        }
    return document


def _restore_canonical_user(statement: Mapping[str, Any], context: ResourceRead) -> Mapping[str, Any]:
    """Undo S3's rewrite of a canonical user to an ARN, or to a unique id after deletion."""
    principal = get_path(statement, "Principal.AWS")
    if not isinstance(principal, str):
        return statement

    identity = _ORIGIN_ACCESS_IDENTITY.fullmatch(principal)
    user: Any = ABSENT
    if identity:
        user = _resolve_canonical_user(identity.group(1), context)
    elif _UNIQUE_ID.fullmatch(principal):
        user = _find_canonical_user_in_template(statement, context)
    if user is ABSENT:
        return statement

    others = {kind: value for kind, value in statement["Principal"].items() if kind != "AWS"}
    if "CanonicalUser" in others:
        user = [user, *iter_strings(others["CanonicalUser"])]
    return {**statement, "Principal": {**others, "CanonicalUser": user}}


_CANONICAL_USERS: Final[dict[str, str]] = {}
"""Cache by origin access identity. Canonical users never change, and CloudFront's rate limit is low."""


def _resolve_canonical_user(identity: str, context: ResourceRead) -> Any:
    for sibling in context.siblings.values():
        if (
            sibling.resource_type == "AWS::CloudFront::CloudFrontOriginAccessIdentity"
            and sibling.physical_id == identity
            and sibling.attributes.get("S3CanonicalUserId")
        ):
            return sibling.attributes["S3CanonicalUserId"]
    if identity in _CANONICAL_USERS:
        return _CANONICAL_USERS[identity]

    response = context.call(
        "GetCloudFrontOriginAccessIdentity",
        {"Id": identity},
        not_configured_codes=("NoSuchCloudFrontOriginAccessIdentity",),
    )
    user = get_path(response, "CloudFrontOriginAccessIdentity.S3CanonicalUserId")
    if user is not ABSENT:
        _CANONICAL_USERS[identity] = user
    return user


def _find_canonical_user_in_template(statement: Mapping[str, Any], context: ResourceRead) -> Any:
    """Return the user of the only declared statement with this effect, action and resource, or ABSENT."""
    declared = context.get("props.PolicyDocument.Statement", [])
    if isinstance(declared, dict):
        declared = [declared]

    users = []
    for candidate in declared:
        is_same = all(candidate.get(part) == statement.get(part) for part in ("Effect", "Action", "Resource"))
        user = get_path(candidate, "Principal.CanonicalUser")
        if is_same and user is not ABSENT:
            users.append(user)

    if len(users) != 1:
        return ABSENT
    return users[0]


def _is_bucket_in_stack(context: ResourceRead) -> bool:
    return any(
        sibling.resource_type == "AWS::S3::Bucket" and sibling.physical_id == context.id
        for sibling in context.siblings.values()
    )


def _identify_bucket(context: ResourceRead) -> Any:
    """Name the expected owner only if the stack declares the bucket. Otherwise, it can be any account."""
    if _is_bucket_in_stack(context):
        return context.fill(OWN_BUCKET)
    return context.fill(ANY_BUCKET)


_BUCKET_POLICY = Write("PutBucketPolicy", _identify_bucket)

BUCKET_POLICY = ResourceType(
    name="AWS::S3::BucketPolicy",
    reader_id="{props.Bucket}",
    console_page="s3/buckets/{props.Bucket}?tab=permissions",
    not_found_codes=("NoSuchBucket", "NoSuchBucketPolicy"),
    owner_check=replace(OWNER_CHECK, applies=_is_bucket_in_stack),
    calls=(Call("GetBucketPolicy", _identify_bucket, result_path="Policy"),),
    extra_read_calls=(Call("GetCloudFrontOriginAccessIdentity", service="cloudfront"),),
    properties={
        "Bucket": Prop(read=lambda context: context.id),
        "PolicyDocument": Prop(
            read=_read_document,
            write=_BUCKET_POLICY,
            request_path="Policy",
            serialize=json_document,
            effect="access to the bucket changes",
            controlled_by=resolve_log_delivery,
            evidence="CloudWatch Logs User Guide: Logs sent to Amazon S3",
        ),
    },
    recreation=Recreation((_BUCKET_POLICY,)),
)
