"""A company's guardrail on the emulator, which has no service control policies."""

import json

from scripts.emulator.server import Emulator


def demand_encryption_header(account: Emulator, bucket: str) -> None:
    """Add a statement to a bucket's policy that denies a role's or a user's PutObject without the header."""
    s3 = account.client("s3")
    try:
        policy = json.loads(s3.get_bucket_policy(Bucket=bucket)["Policy"])
    except s3.exceptions.from_code("NoSuchBucketPolicy"):
        policy = {"Version": "2012-10-17", "Statement": []}
    statement = {
        "Effect": "Deny",
        "Principal": "*",
        "Action": "s3:PutObject",
        "Resource": f"arn:aws:s3:::{bucket}/*",
        "Condition": {
            "Null": {"s3:x-amz-server-side-encryption": "true"},
            # The test itself, and the `ResultWriter` of a Distributed Map, which we cannot give a header.
            "ArnNotLike": {"aws:PrincipalArn": ["arn:aws:iam::*:root", "arn:aws:iam::*:role/*-fleets-Role*"]},
        },
    }
    policy["Statement"].append(statement)
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps(policy))
