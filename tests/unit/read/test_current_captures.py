"""Captures in which current cdkd releases differ from the recorded ones. Their shapes follow its readers."""

from typing import Any

import pytest

from driftwarden.compare.split import find_differences
from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from tests.support.reverts.requests import stub_update

READ_UNITS = {"ReadUnitsPerSecond": 13_000}
WARM = {"WarmThroughput": READ_UNITS | {"WriteUnitsPerSecond": 4000}}
SCALING = {"MinExecutionEnvironments": 3}
ZONES = {"AvailabilityZoneAddresses": [{"AvailabilityZoneId": "use1-az1", "AllocationIds": ["eipalloc-1"]}]}
ADDRESS = {"AllocationId": "eipalloc-1", "AvailabilityZone": "us-east-1a", "AvailabilityZoneId": "use1-az1"}


@pytest.mark.parametrize(
    ("resource_type", "is_declared", "captured", "responses"),
    [
        (
            "AWS::S3::Bucket",
            False,
            {"AbacStatus": "Enabled"},
            {"GetBucketAbac": {"AbacStatus": {"Status": "Enabled"}}},
        ),
        (
            "AWS::Lambda::Function",
            False,
            {"FunctionScalingConfig": SCALING},
            {
                "GetFunction": {"Configuration": {"FunctionName": "subject"}},
                "GetFunctionScalingConfig": {"AppliedFunctionScalingConfig": SCALING},
            },
        ),
        (
            "AWS::DynamoDB::Table",
            True,
            {
                "WarmThroughput": READ_UNITS,
                "GlobalSecondaryIndexes": [{"IndexName": "i", "WarmThroughput": READ_UNITS}],
            },
            {"DescribeTable": {"Table": WARM | {"GlobalSecondaryIndexes": [WARM | {"IndexName": "i"}]}}},
        ),
        (
            "AWS::EC2::NatGateway",
            True,
            ZONES,
            {
                "DescribeNatGateways": {
                    "NatGateways": [{"AvailabilityMode": "regional", "NatGatewayAddresses": [ADDRESS]}]
                }
            },
        ),
    ],
)
def test_untouched_resource_matches_its_capture(
    resource_type: str, is_declared: bool, captured: dict[str, Any], responses: dict[str, Any]
) -> None:
    record = ResourceState(
        logical_id="Subject",
        resource_type=resource_type,
        physical_id="subject",
        properties=captured if is_declared else {},
        cdkd_capture=captured,
    )
    with stub_update(record, responses, {}) as (update, _):
        live = update.live
    context = ComparisonContext(region="us-east-1", account_id=None, siblings={})
    assert [
        item.path for item in find_differences(record, captured, live, context) if item.path[0] in captured
    ] == []
