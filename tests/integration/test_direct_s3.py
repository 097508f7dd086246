"""The shortcut for S3 requests answers as moto does over HTTP, and steps aside when a request should fail."""

from collections.abc import Iterator
from typing import Any

import boto3
import pytest
from botocore.exceptions import ClientError
from moto import mock_aws

from tests.support import direct_s3
from tests.support.caches import ENABLED

pytestmark = pytest.mark.skipif(not ENABLED, reason="The shortcut is turned off")

OBJECT = {"Bucket": "reports", "Key": "latest/shop.json"}


@pytest.fixture
def s3() -> Iterator[Any]:
    with mock_aws():
        client = boto3.Session(region_name="us-east-1").client("s3")
        client.create_bucket(Bucket="reports")
        client.put_object(**OBJECT, Body=b"{}", ContentType="application/json")
        yield client


@pytest.mark.parametrize(
    ("operation", "parameters"), [("GetObject", OBJECT), ("ListObjectsV2", {"Bucket": "reports"})]
)
def test_each_field_equals_that_of_the_http_response(
    s3: Any, operation: str, parameters: dict[str, str]
) -> None:
    # botocore adds to the parameters that it is given.
    direct = s3._make_api_call(operation, dict(parameters))
    over_http = direct_s3._send_over_http(s3, operation, dict(parameters))

    assert direct.pop("ResponseMetadata")["HTTPHeaders"] == {}, "The request did not take the shortcut"
    if "Body" in direct:
        assert direct.pop("Body").read() == over_http["Body"].read() == b"{}"
    for item, expected in zip(direct.pop("Contents", []), over_http.get("Contents", []), strict=True):
        assert item.items() <= expected.items()
    assert direct.items() <= over_http.items()


@pytest.mark.parametrize("condition", [{"IfNoneMatch": "*"}, {"IfMatch": '"stale"'}])
def test_write_with_a_failed_condition_is_refused(s3: Any, condition: dict[str, str]) -> None:
    with pytest.raises(ClientError, match="PreconditionFailed"):
        s3.put_object(**OBJECT, Body=b"[]", **condition)

    assert s3.get_object(**OBJECT)["Body"].read() == b"{}"


def test_injected_fault_reaches_the_caller(s3: Any) -> None:
    def fail(**_: Any) -> None:
        raise RuntimeError("injected")

    s3.meta.events.register_first("before-send.s3.GetObject", fail)

    with pytest.raises(RuntimeError, match="injected"):
        s3.get_object(**OBJECT)
