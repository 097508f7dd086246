"""A write repeats its bucket's encryption in the headers that service control policies demand."""

from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.aws.bucket_encryption import read_encryption_params
from driftwarden.aws.clients import Clients
from driftwarden.state.bucket import StateBucket
from driftwarden.storage.s3 import ReportBucket
from tests.support.state.bucket import S3FaultInjector

BUCKET = "cdkd-state-123456789012"
KEY = "arn:aws:kms:us-east-1:123456789012:key/1234abcd-12ab-34cd-56ef-1234567890ab"
HEADER = "x-amz-server-side-encryption"
WITH_KEY = {HEADER: "aws:kms", f"{HEADER}-aws-kms-key-id": KEY, f"{HEADER}-bucket-key-enabled": "true"}


@pytest.fixture
def sent(clients: Clients, s3: Any) -> list[tuple[str, dict[str, str]]]:
    """The operation and the encryption headers of each request."""
    requests = []

    def record(model: Any, params: dict[str, Any], **_: Any) -> None:
        headers = {name: value for name, value in params["headers"].items() if name.startswith(HEADER)}
        requests.append((model.name, headers))

    for client in (clients.retrying_client("s3"), clients.single_attempt_client("s3")):
        client.meta.events.register("before-call.s3", record)
    return requests


def set_encryption(s3: Any, **default: str) -> None:
    rule = {"ApplyServerSideEncryptionByDefault": default, "BucketKeyEnabled": True}
    s3.put_bucket_encryption(Bucket=BUCKET, ServerSideEncryptionConfiguration={"Rules": [rule]})


def test_own_buckets_get_the_deployments_key_without_another_request(
    clients: Clients, s3: Any, sent: list[Any]
) -> None:
    ReportBucket(clients, BUCKET, key_arn=KEY).put("report", b"{}")
    StateBucket(clients, BUCKET, key_arn=KEY).put("lock", b"{}", etag=None)

    assert sent == [("PutObject", WITH_KEY)] * 2
    assert [s3.head_object(Bucket=BUCKET, Key=key)["SSEKMSKeyId"] for key in ("report", "lock")] == [KEY] * 2


@pytest.mark.parametrize(
    ("default", "headers"),
    [
        ({"SSEAlgorithm": "AES256"}, {HEADER: "AES256"}),
        ({"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": KEY}, WITH_KEY),
        ({"SSEAlgorithm": "aws:kms"}, {HEADER: "aws:kms", f"{HEADER}-bucket-key-enabled": "true"}),
        (
            {"SSEAlgorithm": "aws:kms:dsse", "KMSMasterKeyID": KEY},
            {HEADER: "aws:kms:dsse", f"{HEADER}-aws-kms-key-id": KEY},
        ),
    ],
)
def test_setting_of_another_bucket_is_read_once_and_repeated(
    clients: Clients, s3: Any, sent: list[Any], default: dict[str, str], headers: dict[str, str]
) -> None:
    set_encryption(s3, **default)
    bucket = StateBucket(clients, BUCKET)

    bucket.get("lock")
    bucket.put("lock", b"{}", etag=None)
    bucket.put("state", b"{}", etag=None)

    assert sent == [("GetObject", {}), ("GetBucketEncryption", {}), *[("PutObject", headers)] * 2]


def test_response_without_a_configuration_gives_no_header() -> None:
    assert read_encryption_params(Mock(get_bucket_encryption=lambda **_: {}), {}) == {}


def test_setting_that_cannot_be_read_is_not_guessed(clients: Clients, s3: Any, sent: list[Any]) -> None:
    set_encryption(s3, SSEAlgorithm="aws:kms", KMSMasterKeyID=KEY)
    S3FaultInjector(clients).return_error("GetBucketEncryption", 403, "AccessDenied")

    StateBucket(clients, BUCKET).put("lock", b"{}", etag=None)

    assert sent == [("GetBucketEncryption", {}), ("PutObject", {})]
    assert s3.head_object(Bucket=BUCKET, Key="lock")["SSEKMSKeyId"] == KEY
