"""DynamoDB global tables."""

from __future__ import annotations

from typing import Any

import pytest
from botocore.exceptions import ClientError

from driftwarden.model import Gone, Live, Unreadable

NAME = "orders"
ARN = f"arn:aws:dynamodb:eu-central-1:111122223333:table/{NAME}"
TABLE = "AWS::DynamoDB::GlobalTable"

HERE = "eu-central-1"
THERE = "eu-west-1"


@pytest.fixture
def table(answers: Any) -> Any:
    """Stub a table with a local and a remote replica. The stubs distinguish regions only by ARN."""
    replicas = [{"RegionName": HERE}, {"RegionName": THERE, "KMSMasterKeyId": "alias/there"}]
    answers["dynamodb:DescribeTable"] = {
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
    answers["dynamodb:DescribeTimeToLive"] = {}
    answers["dynamodb:DescribeContributorInsights"] = {"ContributorInsightsStatus": "DISABLED"}
    answers["dynamodb:DescribeContinuousBackups"] = {}
    answers["dynamodb:DescribeKinesisStreamingDestination"] = {}
    answers["dynamodb:ListTagsOfResource"] = lambda params: {
        "Tags": [{"Key": "region", "Value": params["ResourceArn"].split(":")[3]}]
    }
    return answers


@pytest.fixture
def provisioned_table(table: Any) -> Any:
    table["dynamodb:DescribeTable"]["Table"]["BillingModeSummary"] = {"BillingMode": "PROVISIONED"}
    table["application-autoscaling:DescribeScalableTargets"] = {"ScalableTargets": []}
    table["application-autoscaling:DescribeScalingPolicies"] = {"ScalingPolicies": []}
    return table


def properties(result: Any) -> Any:
    assert isinstance(result, Live), result
    return result.properties


def test_on_demand_limits_are_divided_between_table_index_and_replica(table: Any, read: Any) -> None:
    assert properties(read(TABLE, NAME)) == {
        "TableName": NAME,
        "WriteOnDemandThroughputSettings": {"MaxWriteRequestUnits": 6},
        "WriteProvisionedThroughputSettings": {},
        "GlobalSecondaryIndexes": [
            {"IndexName": "by-date", "WriteOnDemandThroughputSettings": {"MaxWriteRequestUnits": 2}}
        ],
        "Replicas": [
            {
                "Region": HERE,
                "ContributorInsightsSpecification": {"Enabled": False},
                "Tags": [{"Key": "region", "Value": HERE}],
                "ReadOnDemandThroughputSettings": {"MaxReadRequestUnits": 5},
                "GlobalSecondaryIndexes": [
                    {"IndexName": "by-date", "ReadOnDemandThroughputSettings": {"MaxReadRequestUnits": 1}}
                ],
            },
            {
                "Region": THERE,
                "KMSMasterKeyId": "alias/there",
                "ContributorInsightsSpecification": {"Enabled": False},
                "Tags": [{"Key": "region", "Value": THERE}],
            },
        ],
    }


def declared(region: str, **settings: Any) -> dict[str, Any]:
    return {"Replicas": [{"Region": region, **settings}]}


@pytest.mark.parametrize("region", [HERE, THERE])
@pytest.mark.parametrize(
    ("setting", "answer", "value"),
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
    table: Any, read: Any, region: str, setting: str, answer: dict[str, Any], value: Any
) -> None:
    table["dynamodb:DescribeTable"]["Table"] |= answer

    replicas = properties(read(TABLE, NAME, declared(region, **{setting: "x"})))["Replicas"]

    assert [(one["Region"], one[setting]) for one in replicas if setting in one] == [(region, value)]


def test_missing_declared_policy_reads_as_none(table: Any, read: Any) -> None:
    policy: dict[str, Any] = {"PolicyDocument": {"Statement": []}}
    asked = declared(THERE, ResourcePolicy=policy, ReplicaStreamSpecification={"ResourcePolicy": policy})
    table["dynamodb:DescribeTable"]["Table"]["LatestStreamArn"] = f"{ARN}/stream/1"
    table["dynamodb:GetResourcePolicy"] = {"Policy": '{"Statement": []}'}
    found = properties(read(TABLE, NAME, asked))["Replicas"][1]
    assert found["ResourcePolicy"] == policy
    assert found["ReplicaStreamSpecification"] == {"ResourcePolicy": policy}

    table.fails("dynamodb:GetResourcePolicy", "PolicyNotFoundException")
    found = properties(read(TABLE, NAME, asked))["Replicas"][1]
    assert found["ResourcePolicy"] is None
    assert found["ReplicaStreamSpecification"] == {"ResourcePolicy": None}


def test_reads_nested_fields_only_if_declared(table: Any, read: Any) -> None:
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
    asked = declared(
        HERE,
        PointInTimeRecoverySpecification={"RecoveryPeriodInDays": 9},
        ContributorInsightsSpecification={"Mode": "x"},
    )
    here, there = properties(read(TABLE, NAME, asked))["Replicas"]
    assert here["PointInTimeRecoverySpecification"]["RecoveryPeriodInDays"] == 7
    assert here["ContributorInsightsSpecification"]["Mode"] == "THROTTLED_KEYS"
    assert there["PointInTimeRecoverySpecification"] == {"PointInTimeRecoveryEnabled": True}
    assert there["ContributorInsightsSpecification"] == {"Enabled": True}


@pytest.mark.parametrize("region", [HERE, THERE])
def test_reads_index_insights_only_if_declared(table: Any, read: Any, region: str) -> None:
    index = {"IndexName": "by-date", "ContributorInsightsSpecification": {"Enabled": True}}
    found = properties(read(TABLE, NAME, declared(region, GlobalSecondaryIndexes=[index])))["Replicas"]
    replica = next(one for one in found if one["Region"] == region)
    assert [one["ContributorInsightsSpecification"] for one in replica["GlobalSecondaryIndexes"]] == [
        {"Enabled": False}
    ]
    asked = table.asked("dynamodb:DescribeContributorInsights")
    assert [params.get("IndexName") for params in asked] == [None, None, "by-date"]


def test_uncaptured_table_includes_local_replica(table: Any, read: Any) -> None:
    table["dynamodb:DescribeTable"]["Table"]["Replicas"] = [{"RegionName": THERE}]
    found = properties(read(TABLE, NAME, captured=False))["Replicas"]
    assert [replica["Region"] for replica in found] == [THERE, HERE]


def test_remote_replica_not_found_is_not_deletion(table: Any, read: Any) -> None:
    described = table["dynamodb:DescribeTable"]
    table["dynamodb:DescribeTable"] = [
        described,
        ClientError({"Error": {"Code": "ResourceNotFoundException", "Message": "no"}}, "DescribeTable"),
    ]
    assert isinstance(read(TABLE, NAME, declared(THERE, TableClass="STANDARD")), Unreadable)


def test_table_without_replicas_has_local_replica(table: Any, read: Any) -> None:
    del table["dynamodb:DescribeTable"]["Table"]["Replicas"]
    assert [replica["Region"] for replica in properties(read(TABLE, NAME))["Replicas"]] == [HERE]


def test_reads_fixed_capacity_without_auto_scaling(provisioned_table: Any, read: Any) -> None:
    found = properties(read(TABLE, NAME))
    assert found["WriteProvisionedThroughputSettings"] == {"WriteCapacityUnits": 8}
    assert found["GlobalSecondaryIndexes"] == [
        {"IndexName": "by-date", "WriteProvisionedThroughputSettings": {"WriteCapacityUnits": 4}}
    ]
    assert found["Replicas"][0]["GlobalSecondaryIndexes"] == [
        {"IndexName": "by-date", "ReadProvisionedThroughputSettings": {"ReadCapacityUnits": 3}}
    ]


def test_auto_scaling_settings_replace_current_capacity(provisioned_table: Any, read: Any) -> None:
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

    found = properties(read(TABLE, NAME))

    assert found["WriteProvisionedThroughputSettings"] == {"WriteCapacityAutoScalingSettings": scaling}
    reads = {"ReadCapacityAutoScalingSettings": scaling}
    assert [replica["ReadProvisionedThroughputSettings"] for replica in found["Replicas"]] == [reads, reads]


@pytest.mark.parametrize(
    "operation",
    ["DescribeContributorInsights", "DescribeContinuousBackups", "DescribeKinesisStreamingDestination"],
)
def test_setting_not_found_is_unconfigured(table: Any, read: Any, operation: str) -> None:
    table.fails(f"dynamodb:{operation}", "ResourceNotFoundException")
    assert properties(read(TABLE, NAME))["TableName"] == NAME


def test_remote_tags_not_found_is_not_deletion(table: Any, read: Any) -> None:
    replica = [{"RegionName": THERE}]
    table["dynamodb:DescribeTable"]["Table"]["Replicas"] = replica
    table.fails("dynamodb:ListTagsOfResource", "ResourceNotFoundException")
    assert properties(read(TABLE, NAME))["Replicas"][0]["Tags"] == []


def test_local_table_not_found_is_deleted(table: Any, read: Any) -> None:
    table.fails("dynamodb:DescribeTable", "ResourceNotFoundException")
    assert read(TABLE, NAME) == Gone()


def test_local_tags_not_found_is_unreadable(table: Any, read: Any) -> None:
    table.fails("dynamodb:ListTagsOfResource", "ResourceNotFoundException")
    found = read(TABLE, NAME)
    assert isinstance(found, Unreadable)
    assert found.operation == "dynamodb:ListTagsOfResource"


@pytest.mark.parametrize("operation", ["DescribeScalableTargets", "DescribeScalingPolicies"])
def test_denied_auto_scaling_call_is_unreadable(provisioned_table: Any, read: Any, operation: str) -> None:
    provisioned_table["application-autoscaling:DescribeScalableTargets"] = {
        "ScalableTargets": [{"MinCapacity": 0, "MaxCapacity": 9}]
    }
    provisioned_table.fails(f"application-autoscaling:{operation}", "AccessDeniedException")
    result = read(TABLE, NAME)
    assert isinstance(result, Unreadable)
    assert result.action == f"application-autoscaling:{operation}"


def test_reads_replica_stream_tags(table: Any, read: Any) -> None:
    table["dynamodb:DescribeTable"]["Table"]["LatestStreamArn"] = f"{ARN}/stream/1"
    own = {"Key": "of", "Value": "the stream"}
    table["dynamodb:ListTagsOfResource"] = lambda params: {
        "Tags": [own] if params["ResourceArn"].endswith("/stream/1") else []
    }
    asked = declared(THERE, ReplicaStreamSpecification={"Tags": [{"Key": "of", "Value": "another"}]})
    found = properties(read(TABLE, NAME, asked))["Replicas"][1]
    assert found["ReplicaStreamSpecification"] == {"Tags": [own]}
    assert found["Tags"] == []
