"""The depth of a feature counts the round trips that follow one another, whatever else its threads do."""

import boto3
import pytest
from botocore.exceptions import ClientError

from driftwarden.core.concurrency import map_concurrently
from tests.benchmarks.features import deploy
from tests.benchmarks.round_trips import observe


@pytest.mark.parametrize(("threads", "depth"), [(1, 12), (5, 3), (16, 1)])
def test_concurrent_requests_share_a_round_trip(threads, depth):
    with deploy():
        s3 = boto3.client("s3")

        def write(number):
            sum(range(number * 50_000))
            s3.put_object(Bucket="reports", Key=str(number), Body=b"")

        traffic = observe(lambda: map_concurrently(write, range(12), threads))
    assert traffic.figures == {"requests": 12, "depth": depth}


def test_listing_has_a_round_trip_for_each_page():
    with deploy() as deployment:
        deployment.account.objects |= {f"logs/{number}": b"" for number in range(2_001)}
        pages = boto3.client("s3").get_paginator("list_objects_v2").paginate(Bucket="reports", Prefix="logs/")
        traffic = observe(pages.build_full_result)
    assert len(traffic.result["Contents"]) == 2_001
    assert traffic.rounds == [["ListObjectsV2 logs/"]] * 3


def test_error_reaches_the_caller():
    with deploy(), pytest.raises(ClientError, match="NoSuchKey"):
        observe(lambda: boto3.client("s3").get_object(Bucket="reports", Key="missing"))
