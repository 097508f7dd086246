"""Tells a stack's bucket from another account's bucket of the same name.

Bucket names are global, so any account can take the name of a deleted bucket, and allow us to read and write
its own (aws/aws-cdk#31885). Every request for a stack's bucket therefore names the expected owner. S3 answers
403 if the owner is another account, but also if a policy denies the request (HeadBucket reference), so
`OWNER_CHECK` looks for other evidence.
"""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.answer import NO, YES, Answer
from driftwarden.core.errors import ReadError
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call, OwnerCheck

ANY_BUCKET: Final = {"Bucket": "{id}"}
OWN_BUCKET: Final = {**ANY_BUCKET, "ExpectedBucketOwner": "{owner_id}"}
"""The parameters of each request that reads or writes a bucket that the stack declares."""


def _check_owner(read: ResourceRead) -> Answer:
    if not _is_denied(read, OWN_BUCKET):
        return YES
    listed = _find_in_account(read)
    if not listed.is_unknown:
        return listed
    # The request with the owner is repeated, because the first denial may have been temporary.
    if not _is_denied(read, ANY_BUCKET) and _is_denied(read, OWN_BUCKET):
        return NO
    return Answer.unknown(
        "S3 also denies the request if the bucket was deleted and another account took its name. To tell, "
        f"Driftwarden needs s3:ListAllMyBuckets. Check that account {read.account} still has the bucket."
    )


def _is_denied(read: ResourceRead, params: Mapping[str, Any]) -> bool:
    try:
        read.call("HeadBucket", read.fill(params), not_configured_codes=("404", "NoSuchBucket"))
    except ReadError as error:
        if not error.action:  # Only a denial names an IAM action.
            raise
        return True
    return False


def _find_in_account(read: ResourceRead) -> Answer:
    """Look for the bucket in the list of the account's own buckets, which no bucket policy can deny."""
    try:
        response = read.call("ListBuckets", {"Prefix": read.id})
    except ReadError as error:
        return Answer.unknown(str(error))
    if any(bucket["Name"] == read.id for bucket in response.get("Buckets", ())):
        return YES
    if "Owner" not in response or response.get("ContinuationToken"):
        return Answer.unknown("ListBuckets did not return an account's complete list")
    return NO


OWNER_CHECK: Final = OwnerCheck(
    is_own=_check_owner,
    calls=(Call("HeadBucket"), Call("ListBuckets", action="s3:ListAllMyBuckets")),
)
