"""Checks of the reports bucket, which has a KMS key and Object Lock."""

from collections import Counter
from typing import Final

from driftwarden.storage.conditional import delete_if_unchanged, put_if_unchanged
from driftwarden.storage.keys import DIGEST_STATE_KEY, HISTORIES
from driftwarden.storage.s3 import ReportBucket
from scripts.smoke.results import Result, Verdict

_KEY: Final = "smoke/conditional.json"
_MAP_COUNT: Final = 2
"""A run has one map over regions, and one over the stacks of the test's only region."""


def check_locked_results(bucket: ReportBucket, run_prefix: str) -> Result:
    """Check that both maps of a fleet's run, whose files are below `run_prefix`, wrote locked results."""
    keys = [item["Key"] for item in bucket.list_objects(run_prefix) if item["Key"].endswith("/manifest.json")]
    if len(keys) < _MAP_COUNT:
        return Result(Verdict.FAILS, f"Only {len(keys)} of {_MAP_COUNT} maps wrote their results.")
    heads = (bucket.client.head_object(**bucket.bucket_params, Key=key) for key in keys)
    if any(head.get("ObjectLockMode") != "GOVERNANCE" for head in heads):
        return Result(Verdict.NOT_CHECKED, "The maps wrote their results, but S3 did not lock them.")
    return Result(Verdict.HOLDS, "Both maps wrote their results, and S3 locked them in governance mode.")


def check_conditions(bucket: ReportBucket) -> Result:
    """Write and delete an object as a scanner does, with its current ETag and with an outdated ETag."""
    outdated = put_if_unchanged(bucket, _KEY, b"1", None)
    stored = bucket.client.head_object(**bucket.bucket_params, Key=_KEY)
    if not outdated or stored.get("ServerSideEncryption") != "aws:kms":
        return Result(Verdict.NOT_CHECKED, "The test could not create an object with the bucket's KMS key.")
    if not (current := put_if_unchanged(bucket, _KEY, b"2", stored["ETag"])):
        return Result(Verdict.FAILS, "S3 refused a write with the current ETag.")
    if put_if_unchanged(bucket, _KEY, b"3", outdated):
        return Result(Verdict.FAILS, "S3 accepted a write with an outdated ETag.")
    delete_if_unchanged(bucket, _KEY, outdated)
    if not bucket.get(_KEY):
        return Result(Verdict.FAILS, "S3 accepted a deletion with an outdated ETag.")
    delete_if_unchanged(bucket, _KEY, current)
    if bucket.get(_KEY):
        return Result(Verdict.FAILS, "S3 refused a deletion with the current ETag.")
    return Result(Verdict.HOLDS, "S3 accepted the current ETag, and refused an outdated ETag.")


def check_replaced_objects(bucket: ReportBucket) -> Result:
    """Check that a scanner and the digest function replaced an object, which they do only with If-Match."""
    paginator = bucket.clients.get_paginator("s3", "list_object_versions")
    missing = []
    for prefix in (HISTORIES, DIGEST_STATE_KEY):
        keys = paginator.paginate(**bucket.bucket_params, Prefix=prefix).search("Versions[].Key")
        if not any(count > 1 for count in Counter(filter(None, keys)).values()):
            missing.append(prefix)
    if missing:
        return Result(Verdict.FAILS, f"No object was replaced in {' or '.join(missing)}.")
    return Result(Verdict.HOLDS, "The deployed roles replaced a finding history and the digest's state.")
