"""DynamoDB tables."""

from typing import Any

import pytest

from driftwarden.core.model import ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

NAME = "orders"
ARN = f"arn:aws:dynamodb:eu-central-1:111122223333:table/{NAME}"
TABLE = "AWS::DynamoDB::Table"

KEY = [{"AttributeName": "pk", "KeyType": "HASH"}]
ATTRIBUTES = [{"AttributeName": "pk", "AttributeType": "S"}]
ALL = {"ProjectionType": "ALL"}


@pytest.fixture
def table(responses: StubResponses) -> Any:
    responses["dynamodb:DescribeTable"] = {
        "Table": {
            "TableName": NAME,
            "TableArn": ARN,
            "KeySchema": KEY,
            "AttributeDefinitions": ATTRIBUTES,
            "ProvisionedThroughput": {
                "ReadCapacityUnits": 5,
                "WriteCapacityUnits": 6,
                "NumberOfDecreasesToday": 1,
            },
        }
    }
    responses["dynamodb:ListTagsOfResource"] = {"Tags": []}
    responses["dynamodb:DescribeContinuousBackups"] = {
        "ContinuousBackupsDescription": {"ContinuousBackupsStatus": "ENABLED"}
    }
    responses["dynamodb:DescribeTimeToLive"] = {"TimeToLiveDescription": {"TimeToLiveStatus": "DISABLED"}}
    responses.add_error("dynamodb:GetResourcePolicy", "PolicyNotFoundException")
    responses["dynamodb:DescribeKinesisStreamingDestination"] = {"KinesisDataStreamDestinations": []}
    responses["dynamodb:DescribeContributorInsights"] = {"TableName": NAME}
    return responses


def test_reads_minimal_table(table: Any, read: ResourceReader) -> None:
    assert assert_live(read(TABLE, NAME)) == {
        "TableName": NAME,
        "KeySchema": KEY,
        "AttributeDefinitions": ATTRIBUTES,
        "ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 6},
        "Tags": [],
    }


def test_reads_settings_from_secondary_calls(table: Any, read: ResourceReader) -> None:
    table["dynamodb:DescribeContinuousBackups"] = {
        "ContinuousBackupsDescription": {
            "ContinuousBackupsStatus": "ENABLED",
            "PointInTimeRecoveryDescription": {
                "PointInTimeRecoveryStatus": "ENABLED",
                "RecoveryPeriodInDays": 7,
            },
        }
    }
    table["dynamodb:DescribeTimeToLive"] = {
        "TimeToLiveDescription": {"TimeToLiveStatus": "ENABLED", "AttributeName": "expires"}
    }
    table["dynamodb:GetResourcePolicy"] = {"Policy": '{"Statement": []}'}
    table["dynamodb:DescribeKinesisStreamingDestination"] = {
        "KinesisDataStreamDestinations": [
            {"StreamArn": "old", "DestinationStatus": "DISABLED"},
            {"StreamArn": "new", "DestinationStatus": "ENABLING"},
        ]
    }
    table["dynamodb:DescribeContributorInsights"] = {
        "ContributorInsightsStatus": "ENABLED",
        "ContributorInsightsMode": "THROTTLED_KEYS",
    }

    result = assert_live(read(TABLE, NAME))

    assert result["PointInTimeRecoverySpecification"] == {
        "PointInTimeRecoveryEnabled": True,
        "RecoveryPeriodInDays": 7,
    }
    assert result["TimeToLiveSpecification"] == {"Enabled": True, "AttributeName": "expires"}
    assert result["ResourcePolicy"] == {"PolicyDocument": {"Statement": []}}
    assert result["KinesisStreamSpecification"] == {"StreamArn": "new"}
    assert result["ContributorInsightsSpecification"] == {"Enabled": True, "Mode": "THROTTLED_KEYS"}


def test_disabled_settings_omit_details(table: Any, read: ResourceReader) -> None:
    table["dynamodb:DescribeContinuousBackups"]["ContinuousBackupsDescription"][
        "PointInTimeRecoveryDescription"
    ] = {"PointInTimeRecoveryStatus": "DISABLED", "RecoveryPeriodInDays": 35}
    table["dynamodb:DescribeContributorInsights"] = {
        "ContributorInsightsStatus": "DISABLED",
        "ContributorInsightsMode": "THROTTLED_KEYS",
    }
    table["dynamodb:DescribeTable"]["Table"].update(
        StreamSpecification={"StreamEnabled": False}, SSEDescription={"Status": "UPDATING"}
    )

    result = assert_live(read(TABLE, NAME))

    assert result["PointInTimeRecoverySpecification"] == {"PointInTimeRecoveryEnabled": False}
    assert result["ContributorInsightsSpecification"] == {"Enabled": False}
    assert not {"StreamSpecification", "SSESpecification", "KinesisStreamSpecification"} & set(result)


def test_encryption_and_streams_have_cloudformation_names(table: Any, read: ResourceReader) -> None:
    table["dynamodb:DescribeTable"]["Table"].update(
        BillingModeSummary={"BillingMode": "PAY_PER_REQUEST"},
        TableClassSummary={"TableClass": "STANDARD"},
        SSEDescription={"Status": "ENABLED", "SSEType": "KMS", "KMSMasterKeyArn": "arn:aws:kms:::key/1"},
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
    )

    result = assert_live(read(TABLE, NAME))

    assert result["BillingMode"] == "PAY_PER_REQUEST"
    assert result["TableClass"] == "STANDARD"
    assert result["SSESpecification"] == {
        "SSEEnabled": True,
        "SSEType": "KMS",
        "KMSMasterKeyId": "arn:aws:kms:::key/1",
    }
    assert result["StreamSpecification"] == {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}


@pytest.fixture
def indexed_table(table: Any) -> Any:
    table["dynamodb:DescribeTable"]["Table"].update(
        WarmThroughput={"ReadUnitsPerSecond": 12000, "WriteUnitsPerSecond": 4000, "Status": "ACTIVE"},
        GlobalSecondaryIndexes=[
            {
                "IndexName": "by-date",
                "IndexStatus": "ACTIVE",
                "KeySchema": KEY,
                "Projection": ALL,
                "ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 2},
                "WarmThroughput": {"ReadUnitsPerSecond": 3, "WriteUnitsPerSecond": 4, "Status": "ACTIVE"},
            }
        ],
        LocalSecondaryIndexes=[{"IndexName": "local", "ItemCount": 3, "KeySchema": KEY, "Projection": ALL}],
    )
    return table


INDEX = {"IndexName": "by-date", "KeySchema": KEY, "Projection": ALL}


def test_indexes_omit_status_fields(indexed_table: Any, read: ResourceReader) -> None:
    result = assert_live(read(TABLE, NAME, {"TableName": NAME}))
    assert result["GlobalSecondaryIndexes"] == [INDEX]
    assert result["LocalSecondaryIndexes"] == [{"IndexName": "local", "KeySchema": KEY, "Projection": ALL}]


def test_reads_throughput_only_if_declared(indexed_table: Any, read: ResourceReader) -> None:
    declared = {"IndexName": "by-date", "ProvisionedThroughput": {"ReadCapacityUnits": 1}}
    result = assert_live(read(TABLE, NAME, {"GlobalSecondaryIndexes": [declared]}))
    assert result["GlobalSecondaryIndexes"] == [
        {**INDEX, "ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 2}}
    ]
    assert "WarmThroughput" not in result


def test_a_warm_throughput_without_a_number_is_not_declared(indexed_table: Any, read: ResourceReader) -> None:
    declared = {"IndexName": "by-date", "WarmThroughput": {}}
    template = {"GlobalSecondaryIndexes": [declared], "WarmThroughput": {"ReadUnitsPerSecond": 1}}
    result = assert_live(read(TABLE, NAME, template))
    assert result["GlobalSecondaryIndexes"] == [INDEX]
    assert result["WarmThroughput"] == {"ReadUnitsPerSecond": 12000, "WriteUnitsPerSecond": 4000}


def test_without_a_template_every_throughput_is_read(indexed_table: Any, read: ResourceReader) -> None:
    result = assert_live(read(TABLE, NAME))
    assert result["GlobalSecondaryIndexes"][0]["WarmThroughput"] == {
        "ReadUnitsPerSecond": 3,
        "WriteUnitsPerSecond": 4,
    }
    assert result["WarmThroughput"] == {"ReadUnitsPerSecond": 12000, "WriteUnitsPerSecond": 4000}


def test_tags_are_read_to_the_last_page(table: Any, read: ResourceReader) -> None:
    table["dynamodb:ListTagsOfResource"] = [
        {"Tags": [{"Key": "b", "Value": "1"}], "NextToken": "more"},
        {"Tags": [{"Key": "a", "Value": "2"}, {"Key": "aws:x", "Value": "3"}]},
    ]
    assert assert_live(read(TABLE, NAME))["Tags"] == [
        {"Key": "a", "Value": "2"},
        {"Key": "b", "Value": "1"},
    ]


def test_tags_not_found_is_not_deletion(table: Any, read: ResourceReader) -> None:
    table.add_error("dynamodb:ListTagsOfResource", "ResourceNotFoundException")
    result = read(TABLE, NAME)
    assert isinstance(result, ReadFailure)
    assert result.operation == "dynamodb:ListTagsOfResource"


SUB_CALLS = [
    "DescribeContinuousBackups",
    "DescribeTimeToLive",
    "GetResourcePolicy",
    "DescribeKinesisStreamingDestination",
    "DescribeContributorInsights",
]


@pytest.mark.parametrize("operation", SUB_CALLS)
def test_throttled_secondary_call_is_unreadable(table: Any, read: ResourceReader, operation: str) -> None:
    table.add_error(f"dynamodb:{operation}", "ThrottlingException")
    assert isinstance(read(TABLE, NAME), ReadFailure)


@pytest.mark.parametrize("operation", SUB_CALLS)
def test_setting_not_found_is_unconfigured(table: Any, read: ResourceReader, operation: str) -> None:
    table.add_error(f"dynamodb:{operation}", "ResourceNotFoundException")
    assert assert_live(read(TABLE, NAME))["TableName"] == NAME


@pytest.mark.parametrize("operation", SUB_CALLS)
def test_empty_secondary_response_omits_setting(table: Any, read: ResourceReader, operation: str) -> None:
    table[f"dynamodb:{operation}"] = {}
    assert not any(name.endswith("Specification") for name in assert_live(read(TABLE, NAME)))


def test_reads_stream_policy_only_if_declared(table: Any, read: ResourceReader) -> None:
    view = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
    policies = {ARN: '{"Statement": []}', f"{ARN}/stream/1": '{"Statement": [{"Effect": "Deny"}]}'}
    table["dynamodb:DescribeTable"]["Table"] |= {
        "StreamSpecification": view,
        "LatestStreamArn": f"{ARN}/stream/1",
    }
    table["dynamodb:GetResourcePolicy"] = lambda params: {"Policy": policies[params["ResourceArn"]]}
    declared = {"StreamSpecification": {**view, "ResourcePolicy": {"PolicyDocument": {}}}}

    result = assert_live(read(TABLE, NAME, declared))["StreamSpecification"]
    assert result == {**view, "ResourcePolicy": {"PolicyDocument": {"Statement": [{"Effect": "Deny"}]}}}
    assert assert_live(read(TABLE, NAME))["StreamSpecification"] == view

    table.add_error("dynamodb:GetResourcePolicy", "PolicyNotFoundException")
    assert assert_live(read(TABLE, NAME, declared))["StreamSpecification"]["ResourcePolicy"] is None


def test_reads_declared_index_insights(indexed_table: Any, read: ResourceReader) -> None:
    insights = {"Enabled": True, "Mode": "THROTTLED_KEYS"}
    indexed_table["dynamodb:DescribeContributorInsights"] = {
        "ContributorInsightsStatus": "ENABLED",
        "ContributorInsightsMode": "THROTTLED_KEYS",
    }
    name = indexed_table["dynamodb:DescribeTable"]["Table"]["GlobalSecondaryIndexes"][0]["IndexName"]
    index = {"IndexName": name, "ContributorInsightsSpecification": {"Enabled": False}}

    result = assert_live(read(TABLE, NAME, {"GlobalSecondaryIndexes": [index]}))["GlobalSecondaryIndexes"]

    assert result[0]["ContributorInsightsSpecification"] == insights
    assert {"TableName": NAME, "IndexName": name} in indexed_table.get_requests(
        "dynamodb:DescribeContributorInsights"
    )


def test_reads_stream_tags_only_if_declared(table: Any, read: ResourceReader) -> None:
    view = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
    tags = {ARN: [], f"{ARN}/stream/1": [{"Key": "team", "Value": "shop"}]}
    table["dynamodb:DescribeTable"]["Table"] |= {
        "StreamSpecification": view,
        "LatestStreamArn": f"{ARN}/stream/1",
    }
    table["dynamodb:ListTagsOfResource"] = lambda params: {"Tags": tags[params["ResourceArn"]]}
    declared = {"StreamSpecification": {**view, "Tags": [{"Key": "team", "Value": "other"}]}}

    result = assert_live(read(TABLE, NAME, declared))
    assert result["StreamSpecification"] == {**view, "Tags": [{"Key": "team", "Value": "shop"}]}
    assert result["Tags"] == []
    assert assert_live(read(TABLE, NAME))["StreamSpecification"] == view
