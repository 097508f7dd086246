"""DynamoDB global tables."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, ReadFailure
from tests.support.memory.memory_aws import build_client_error
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

NAME = "orders"
ARN = f"arn:aws:dynamodb:eu-central-1:111122223333:table/{NAME}"
TABLE = "AWS::DynamoDB::GlobalTable"

LOCAL_REGION = "eu-central-1"
REMOTE_REGION = "eu-west-1"


@pytest.fixture
def table(responses: StubResponses) -> Any:
    """Stub a table with a local and a remote replica. The stubs distinguish regions only by ARN."""
    replicas = [{"RegionName": LOCAL_REGION}, {"RegionName": REMOTE_REGION, "KMSMasterKeyId": "alias/there"}]
    responses["dynamodb:DescribeTable"] = {
        "Table": {
            "TableName": NAME,
            "TableArn": ARN,
            "Replicas": replicas,
            "GlobalSecondaryIndexes": [
                {
                    "IndexName": "by-date",
                    "OnDemandThroughput": {"MaxReadRequestUnits": 1, "MaxWriteRequestUnits": 2},
                    "ProvisionedThroughput": {"ReadCapacityUnits": 3, "WriteCapacityUnits": 4},
                }
            ],
            "OnDemandThroughput": {"MaxReadRequestUnits": 5, "MaxWriteRequestUnits": 6},
            "ProvisionedThroughput": {"ReadCapacityUnits": 7, "WriteCapacityUnits": 8},
        }
    }
    responses["dynamodb:DescribeTimeToLive"] = {}
    responses["dynamodb:DescribeContributorInsights"] = {"ContributorInsightsStatus": "DISABLED"}
    responses["dynamodb:DescribeContinuousBackups"] = {}
    responses["dynamodb:DescribeKinesisStreamingDestination"] = {}
    responses["dynamodb:ListTagsOfResource"] = lambda params: {
        "Tags": [{"Key": "region", "Value": params["ResourceArn"].split(":")[3]}]
    }
    return responses


@pytest.fixture
def provisioned_table(table: Any) -> Any:
    table["dynamodb:DescribeTable"]["Table"]["BillingModeSummary"] = {"BillingMode": "PROVISIONED"}
    table["application-autoscaling:DescribeScalableTargets"] = {"ScalableTargets": []}
    table["application-autoscaling:DescribeScalingPolicies"] = {"ScalingPolicies": []}
    return table


def test_on_demand_limits_are_divided_between_table_index_and_replica(
    table: Any, read: ResourceReader
) -> None:
    assert assert_live(read(TABLE, NAME)) == {
        "TableName": NAME,
        "WriteOnDemandThroughputSettings": {"MaxWriteRequestUnits": 6},
        "WriteProvisionedThroughputSettings": {},
        "GlobalSecondaryIndexes": [
            {"IndexName": "by-date", "WriteOnDemandThroughputSettings": {"MaxWriteRequestUnits": 2}}
        ],
        "Replicas": [
            {
                "Region": LOCAL_REGION,
                "ContributorInsightsSpecification": {"Enabled": False},
                "Tags": [{"Key": "region", "Value": LOCAL_REGION}],
                "ReadOnDemandThroughputSettings": {"MaxReadRequestUnits": 5},
                "GlobalSecondaryIndexes": [
                    {"IndexName": "by-date", "ReadOnDemandThroughputSettings": {"MaxReadRequestUnits": 1}}
                ],
            },
            {
                "Region": REMOTE_REGION,
                "KMSMasterKeyId": "alias/there",
                "ContributorInsightsSpecification": {"Enabled": False},
                "Tags": [{"Key": "region", "Value": REMOTE_REGION}],
            },
        ],
    }


def build_replica_template(region: str, **settings: Any) -> dict[str, Any]:
    return {"Replicas": [{"Region": region, **settings}]}


@pytest.mark.parametrize("region", [LOCAL_REGION, REMOTE_REGION])
@pytest.mark.parametrize(
    ("setting", "response", "value"),
    [
        ("DeletionProtectionEnabled", {"DeletionProtectionEnabled": False}, False),
        ("TableClass", {"TableClassSummary": {"TableClass": "OTHER"}}, "OTHER"),
        ("TableClass", {}, "STANDARD"),
        ("SSESpecification", {"SSEDescription": {"KMSMasterKeyArn": "arn:k"}}, {"KMSMasterKeyId": "arn:k"}),
        ("SSESpecification", {}, None),
        ("ReadProvisionedThroughputSettings", {}, {"ReadCapacityUnits": 7}),
    ],
)
def test_reads_uncaptured_replica_setting_if_declared(
    table: Any, read: ResourceReader, region: str, setting: str, response: dict[str, Any], value: Any
) -> None:
    table["dynamodb:DescribeTable"]["Table"] |= response

    replicas = assert_live(read(TABLE, NAME, build_replica_template(region, **{setting: "x"})))["Replicas"]

    assert [(replica["Region"], replica[setting]) for replica in replicas if setting in replica] == [
        (region, value)
    ]


def test_missing_declared_policy_reads_as_none(table: Any, read: ResourceReader) -> None:
    policy: dict[str, Any] = {"PolicyDocument": {"Statement": []}}
    requested = build_replica_template(
        REMOTE_REGION, ResourcePolicy=policy, ReplicaStreamSpecification={"ResourcePolicy": policy}
    )
    table["dynamodb:DescribeTable"]["Table"]["LatestStreamArn"] = f"{ARN}/stream/1"
    table["dynamodb:GetResourcePolicy"] = {"Policy": '{"Statement": []}'}
    result = assert_live(read(TABLE, NAME, requested))["Replicas"][1]
    assert result["ResourcePolicy"] == policy
    assert result["ReplicaStreamSpecification"] == {"ResourcePolicy": policy}

    table.add_error("dynamodb:GetResourcePolicy", "PolicyNotFoundException")
    result = assert_live(read(TABLE, NAME, requested))["Replicas"][1]
    assert result["ResourcePolicy"] is None
    assert result["ReplicaStreamSpecification"] == {"ResourcePolicy": None}


def test_reads_nested_fields_only_if_declared(table: Any, read: ResourceReader) -> None:
    recovery = {"PointInTimeRecoveryStatus": "ENABLED", "RecoveryPeriodInDays": 7}
    table["dynamodb:DescribeContinuousBackups"] = {
        "ContinuousBackupsDescription": {
            "ContinuousBackupsStatus": "ENABLED",
            "PointInTimeRecoveryDescription": recovery,
        }
    }
    table["dynamodb:DescribeContributorInsights"] = {
        "ContributorInsightsStatus": "ENABLED",
        "ContributorInsightsMode": "THROTTLED_KEYS",
    }
    requested = build_replica_template(
        LOCAL_REGION,
        PointInTimeRecoverySpecification={"RecoveryPeriodInDays": 9},
        ContributorInsightsSpecification={"Mode": "x"},
    )
    local, remote = assert_live(read(TABLE, NAME, requested))["Replicas"]
    assert local["PointInTimeRecoverySpecification"]["RecoveryPeriodInDays"] == 7
    assert local["ContributorInsightsSpecification"]["Mode"] == "THROTTLED_KEYS"
    assert remote["PointInTimeRecoverySpecification"] == {"PointInTimeRecoveryEnabled": True}
    assert remote["ContributorInsightsSpecification"] == {"Enabled": True}


@pytest.mark.parametrize("region", [LOCAL_REGION, REMOTE_REGION])
def test_reads_index_insights_only_if_declared(table: Any, read: ResourceReader, region: str) -> None:
    index = {"IndexName": "by-date", "ContributorInsightsSpecification": {"Enabled": True}}
    result = assert_live(read(TABLE, NAME, build_replica_template(region, GlobalSecondaryIndexes=[index])))[
        "Replicas"
    ]
    replica = next(item for item in result if item["Region"] == region)
    assert [index["ContributorInsightsSpecification"] for index in replica["GlobalSecondaryIndexes"]] == [
        {"Enabled": False}
    ]
    requested = table.get_requests("dynamodb:DescribeContributorInsights")
    assert [params.get("IndexName") for params in requested] == [None, None, "by-date"]


def test_uncaptured_table_includes_local_replica(table: Any, read: ResourceReader) -> None:
    table["dynamodb:DescribeTable"]["Table"]["Replicas"] = [{"RegionName": REMOTE_REGION}]
    result = assert_live(read(TABLE, NAME, captured=False))["Replicas"]
    assert [replica["Region"] for replica in result] == [REMOTE_REGION, LOCAL_REGION]


def test_remote_replica_not_found_is_not_deletion(table: Any, read: ResourceReader) -> None:
    described = table["dynamodb:DescribeTable"]
    table["dynamodb:DescribeTable"] = [
        described,
        build_client_error("ResourceNotFoundException", "DescribeTable", message="no"),
    ]
    assert isinstance(
        read(TABLE, NAME, build_replica_template(REMOTE_REGION, TableClass="STANDARD")), ReadFailure
    )


def test_table_without_replicas_has_local_replica(table: Any, read: ResourceReader) -> None:
    del table["dynamodb:DescribeTable"]["Table"]["Replicas"]
    assert [replica["Region"] for replica in assert_live(read(TABLE, NAME))["Replicas"]] == [LOCAL_REGION]


def test_reads_fixed_capacity_without_auto_scaling(provisioned_table: Any, read: ResourceReader) -> None:
    result = assert_live(read(TABLE, NAME))
    assert result["WriteProvisionedThroughputSettings"] == {"WriteCapacityUnits": 8}
    assert result["GlobalSecondaryIndexes"] == [
        {"IndexName": "by-date", "WriteProvisionedThroughputSettings": {"WriteCapacityUnits": 4}}
    ]
    assert result["Replicas"][0]["GlobalSecondaryIndexes"] == [
        {"IndexName": "by-date", "ReadProvisionedThroughputSettings": {"ReadCapacityUnits": 3}}
    ]


def test_auto_scaling_settings_replace_current_capacity(provisioned_table: Any, read: ResourceReader) -> None:
    provisioned_table["application-autoscaling:DescribeScalableTargets"] = {
        "ScalableTargets": [{"MinCapacity": 0, "MaxCapacity": 9, "RoleARN": "x"}]
    }
    provisioned_table["application-autoscaling:DescribeScalingPolicies"] = {
        "ScalingPolicies": [
            {"PolicyType": "StepScaling"},
            {
                "PolicyType": "TargetTrackingScaling",
                "TargetTrackingScalingPolicyConfiguration": {
                    "TargetValue": 70.0,
                    "PredefinedMetricSpecification": {"PredefinedMetricType": "x"},
                },
            },
        ]
    }
    scaling = {
        "MinCapacity": 0,
        "MaxCapacity": 9,
        "TargetTrackingScalingPolicyConfiguration": {"TargetValue": 70.0},
    }

    result = assert_live(read(TABLE, NAME))

    assert result["WriteProvisionedThroughputSettings"] == {"WriteCapacityAutoScalingSettings": scaling}
    reads = {"ReadCapacityAutoScalingSettings": scaling}
    assert [replica["ReadProvisionedThroughputSettings"] for replica in result["Replicas"]] == [reads, reads]


@pytest.mark.parametrize(
    "operation",
    ["DescribeContributorInsights", "DescribeContinuousBackups", "DescribeKinesisStreamingDestination"],
)
def test_setting_not_found_is_unconfigured(table: Any, read: ResourceReader, operation: str) -> None:
    table.add_error(f"dynamodb:{operation}", "ResourceNotFoundException")
    assert assert_live(read(TABLE, NAME))["TableName"] == NAME


def test_remote_tags_not_found_is_not_deletion(table: Any, read: ResourceReader) -> None:
    replica = [{"RegionName": REMOTE_REGION}]
    table["dynamodb:DescribeTable"]["Table"]["Replicas"] = replica
    table.add_error("dynamodb:ListTagsOfResource", "ResourceNotFoundException")
    assert assert_live(read(TABLE, NAME))["Replicas"][0]["Tags"] == []


def test_local_table_not_found_is_deleted(table: Any, read: ResourceReader) -> None:
    table.add_error("dynamodb:DescribeTable", "ResourceNotFoundException")
    assert read(TABLE, NAME) == DeletedResource()


def test_local_tags_not_found_is_unreadable(table: Any, read: ResourceReader) -> None:
    table.add_error("dynamodb:ListTagsOfResource", "ResourceNotFoundException")
    result = read(TABLE, NAME)
    assert isinstance(result, ReadFailure)
    assert result.operation == "dynamodb:ListTagsOfResource"


@pytest.mark.parametrize("operation", ["DescribeScalableTargets", "DescribeScalingPolicies"])
def test_denied_auto_scaling_call_is_unreadable(
    provisioned_table: Any, read: ResourceReader, operation: str
) -> None:
    provisioned_table["application-autoscaling:DescribeScalableTargets"] = {
        "ScalableTargets": [{"MinCapacity": 0, "MaxCapacity": 9}]
    }
    provisioned_table.add_error(f"application-autoscaling:{operation}", "AccessDeniedException")
    result = read(TABLE, NAME)
    assert isinstance(result, ReadFailure)
    assert result.action == f"application-autoscaling:{operation}"


def test_reads_replica_stream_tags(table: Any, read: ResourceReader) -> None:
    table["dynamodb:DescribeTable"]["Table"]["LatestStreamArn"] = f"{ARN}/stream/1"
    stream_tag = {"Key": "of", "Value": "the stream"}
    table["dynamodb:ListTagsOfResource"] = lambda params: {
        "Tags": [stream_tag] if params["ResourceArn"].endswith("/stream/1") else []
    }
    requested = build_replica_template(
        REMOTE_REGION, ReplicaStreamSpecification={"Tags": [{"Key": "of", "Value": "another"}]}
    )
    result = assert_live(read(TABLE, NAME, requested))["Replicas"][1]
    assert result["ReplicaStreamSpecification"] == {"Tags": [stream_tag]}
    assert result["Tags"] == []
