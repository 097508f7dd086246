"""Requests follow the rules of order, completeness and clearing that AWS enforces and emulators do not."""

from typing import Any

import pytest

from driftwarden.resources.services.s3.rules import lifecycle_rule, replication_rule
from tests.support.reverts.stubs import Requests, RunUpdate

SUBSCRIPTION = "AWS::SNS::Subscription"
DATABASE = "AWS::RDS::DBInstance"
AVAILABLE = {"DescribeDBInstances": {"DBInstances": [{"DBInstanceStatus": "available"}]}}
UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
ACTIVE_TABLE = {"DescribeTable": {"Table": {"TableStatus": "ACTIVE"}}}


def list_writes(requests: Requests) -> Requests:
    return [request for request in requests if not request[0].startswith(("Describe", "Get"))]


@pytest.mark.parametrize(
    ("scope", "order"),
    [
        ("MessageBody", ["FilterPolicyScope", "FilterPolicy"]),
        ("MessageAttributes", ["FilterPolicy", "FilterPolicyScope"]),
    ],
)
def test_nested_filter_policy_never_has_the_attributes_scope(
    run_update: RunUpdate, scope: str, order: list[str]
) -> None:
    desired = {"FilterPolicy": {"a": ["b"]}, "FilterPolicyScope": scope}
    requests = run_update(SUBSCRIPTION, "arn", live={}, desired=desired)
    assert [request["AttributeName"] for _, request in requests] == order


def test_dead_letter_queue_of_a_subscription_is_cleared_without_a_value(run_update: RunUpdate) -> None:
    live = {"RedrivePolicy": {"deadLetterTargetArn": "q"}}
    ((_, request),) = run_update(SUBSCRIPTION, "arn", live=live, desired={"RedrivePolicy": None})
    assert request == {"SubscriptionArn": "arn", "AttributeName": "RedrivePolicy"}


def test_queue_changes_its_encryption_in_one_request(run_update: RunUpdate) -> None:
    live = {"KmsMasterKeyId": "k", "KmsDataKeyReusePeriodSeconds": 60, "SqsManagedSseEnabled": False}
    ((_, request),) = run_update("AWS::SQS::Queue", "url", live=live, desired={"SqsManagedSseEnabled": True})
    assert request["Attributes"] == {"KmsMasterKeyId": "", "SqsManagedSseEnabled": "true"}


@pytest.mark.parametrize(
    ("mode", "operation"), [("provisioned", "DisableHttpEndpoint"), ("serverless", "ModifyDBCluster")]
)
def test_data_api_has_its_own_operation(run_update: RunUpdate, mode: str, operation: str) -> None:
    main = {"EngineMode": mode, "DBClusterArn": "arn"}
    requests = run_update(
        "AWS::RDS::DBCluster",
        "db",
        live={"EnableHttpEndpoint": True},
        desired={"EnableHttpEndpoint": False},
        main=main,
    )
    assert [name for name, _ in requests] == [operation]


@pytest.mark.parametrize(
    ("live", "desired", "fields"),
    [
        (
            {"StorageType": "io1", "AllocatedStorage": 100, "Iops": 3000},
            {"Iops": 1000},
            {"AllocatedStorage": 100, "Iops": 1000},
        ),
        (
            {"StorageType": "gp3", "AllocatedStorage": 400, "Iops": 12000},
            {"StorageThroughput": 500},
            {"AllocatedStorage": 400, "Iops": 12000, "StorageThroughput": 500},
        ),
        (
            {"StorageType": "gp2", "AllocatedStorage": 20},
            {"StorageType": "gp3", "Iops": 3000, "StorageThroughput": 125},
            {"StorageType": "gp3"},
        ),
        (
            {"EnablePerformanceInsights": True},
            {"PerformanceInsightsRetentionPeriod": 7},
            {"EnablePerformanceInsights": True, "PerformanceInsightsRetentionPeriod": 7},
        ),
    ],
)
def test_database_request_has_exactly_the_fields_that_go_together(
    run_update: RunUpdate, live: dict[str, Any], desired: dict[str, Any], fields: dict[str, Any]
) -> None:
    ((_, request),) = list_writes(run_update(DATABASE, "db", live=live, desired=desired, responses=AVAILABLE))
    request.pop("ApplyImmediately", None)
    assert request == {"DBInstanceIdentifier": "db", **fields}


@pytest.mark.parametrize(
    ("kind", "desired", "sent"),
    [
        (
            "AutoScaling::AutoScalingGroup",
            {"MaxSize": "4", "CapacityRebalance": "true"},
            {"MaxSize": 4, "CapacityRebalance": True},
        ),
        (
            "ElasticLoadBalancingV2::TargetGroup",
            {"Matcher": {"HttpCode": 200}},
            {"Matcher": {"HttpCode": "200"}},
        ),
        (
            "ApiGatewayV2::Stage",
            {"StageVariables": {"a": 1, "b": True}},
            {"StageVariables": {"a": "1", "b": "true"}},
        ),
    ],
)
def test_template_scalars_get_the_types_of_the_api(
    run_update: RunUpdate, kind: str, desired: dict[str, Any], sent: dict[str, Any]
) -> None:
    ((_, request),) = run_update(f"AWS::{kind}", "id", live={}, desired=desired, properties={"ApiId": "a"})
    assert {name: request[name] for name in sent} == sent


def test_capacity_that_aws_limits_is_not_sent(run_update: RunUpdate) -> None:
    live = {"MinSize": 1, "MaxSize": 9, "DesiredCapacity": 8}
    requests = run_update("AWS::AutoScaling::AutoScalingGroup", "g", live=live, desired={"MaxSize": 4})
    assert requests == [("UpdateAutoScalingGroup", {"AutoScalingGroupName": "g", "MaxSize": 4})]


@pytest.mark.parametrize(("live", "steps"), [(9, [5, 3, 2]), (1, [2]), (2, [])])
def test_shard_count_at_most_doubles_or_halves(run_update: RunUpdate, live: int, steps: list[int]) -> None:
    active = {"DescribeStream": {"StreamDescription": {"StreamStatus": "ACTIVE"}}}
    requests = run_update(
        "AWS::Kinesis::Stream",
        "s",
        live={},
        desired={"ShardCount": 2},
        responses=active,
        summary={"OpenShardCount": live},
    )
    assert [request["TargetShardCount"] for _, request in list_writes(requests)] == steps


def test_extra_index_is_deleted_before_the_table_gets_provisioned_capacity(run_update: RunUpdate) -> None:
    live = {"BillingMode": "PAY_PER_REQUEST", "GlobalSecondaryIndexes": [{"IndexName": "extra"}]}
    desired = {"BillingMode": "PROVISIONED", "ProvisionedThroughput": UNITS, "GlobalSecondaryIndexes": []}
    requests = run_update("AWS::DynamoDB::Table", "t", live=live, desired=desired, responses=ACTIVE_TABLE)
    assert [request for _, request in list_writes(requests)] == [
        {"TableName": "t", "GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "extra"}}]},
        {"TableName": "t", "BillingMode": "PROVISIONED", "ProvisionedThroughput": UNITS},
    ]


def test_added_limit_of_an_index_is_cleared_explicitly(run_update: RunUpdate) -> None:
    index = {"IndexName": "index"}
    live = {
        "BillingMode": "PAY_PER_REQUEST",
        "GlobalSecondaryIndexes": [{**index, "OnDemandThroughput": {"MaxReadRequestUnits": 9}}],
    }
    requests = run_update(
        "AWS::DynamoDB::Table",
        "t",
        live=live,
        desired={"GlobalSecondaryIndexes": [index]},
        responses=ACTIVE_TABLE,
    )
    ((_, request),) = list_writes(requests)
    assert request["GlobalSecondaryIndexUpdates"][0]["Update"]["OnDemandThroughput"] == {
        "MaxReadRequestUnits": -1,
        "MaxWriteRequestUnits": -1,
    }


def test_archiving_ends_before_elastic_throughput(run_update: RunUpdate) -> None:
    live = {"ThroughputMode": "elastic", "LifecyclePolicies": [{"TransitionToArchive": "AFTER_90_DAYS"}]}
    desired = {"ThroughputMode": "bursting", "LifecyclePolicies": []}
    available = {"DescribeFileSystems": {"FileSystems": [{"LifeCycleState": "available"}]}}
    requests = run_update("AWS::EFS::FileSystem", "fs", live=live, desired=desired, responses=available)
    assert [name for name, _ in list_writes(requests)] == ["PutLifecycleConfiguration", "UpdateFileSystem"]


def test_second_factor_is_disabled_before_its_sender_is_replaced(run_update: RunUpdate) -> None:
    live = {
        "UserPoolName": "p",
        "MfaConfiguration": "ON",
        "EnabledMfas": ["SMS_MFA"],
        "SmsConfiguration": {"SnsCallerArn": "r"},
    }
    desired = {"MfaConfiguration": "OFF", "SmsConfiguration": {"SnsCallerArn": "declared"}}
    requests = run_update(
        "AWS::Cognito::UserPool", "pool", live=live, desired=desired, main={"MfaConfiguration": "ON"}
    )
    assert [(name, request["MfaConfiguration"]) for name, request in requests] == [
        ("SetUserPoolMfaConfig", "OFF"),
        ("UpdateUserPool", "OFF"),
    ]


def test_removed_deployment_alarms_are_disabled_explicitly(run_update: RunUpdate) -> None:
    main = {"clusterArn": "c", "serviceArn": "s", "deploymentConfiguration": {"alarms": {"enable": True}}}
    desired = {"DeploymentConfiguration": {"MaximumPercent": 200}}
    ((_, request),) = run_update("AWS::ECS::Service", "s", live={}, desired=desired, main=main)
    assert request["deploymentConfiguration"]["alarms"]["enable"] is False


def test_removed_failure_destination_is_sent_empty(run_update: RunUpdate) -> None:
    live = {"DestinationConfig": {"OnFailure": {"Destination": "q"}}}
    enabled = {"GetEventSourceMapping": {"State": "Enabled"}}
    requests = run_update(
        "AWS::Lambda::EventSourceMapping",
        "0" * 36,
        live=live,
        desired={"DestinationConfig": {}},
        responses=enabled,
    )
    assert requests[0][1]["DestinationConfig"] == {"OnFailure": {"Destination": ""}}


def test_integration_loses_its_last_template_and_gains_a_parameter(run_update: RunUpdate) -> None:
    live = {"Integration": {"requestTemplates": {"a/b": "{}"}, "contentHandling": "CONVERT_TO_TEXT"}}
    desired = {"Integration": {"requestParameters": {"p": "'1'"}}}
    ((_, request),) = run_update("AWS::ApiGateway::Method", "a|r|GET", live=live, desired=desired)
    assert request["patchOperations"] == [
        {"op": "replace", "path": "/contentHandling", "value": ""},
        {"op": "add", "path": "/requestParameters/p", "value": "'1'"},
        {"op": "remove", "path": "/requestTemplates/a~1b"},
    ]


def test_method_parameter_exists_while_the_integration_maps_it(run_update: RunUpdate) -> None:
    live, desired = (
        {"RequestParameters": {name: True}, "Integration": {"requestParameters": {"p": name}}}
        for name in ("old", "new")
    )
    requests = run_update("AWS::ApiGateway::Method", "a|r|GET", live=live, desired=desired)
    assert [(name, request["patchOperations"]) for name, request in requests] == [
        ("UpdateMethod", [{"op": "add", "path": "/requestParameters/new", "value": "true"}]),
        ("UpdateIntegration", [{"op": "replace", "path": "/requestParameters/p", "value": "new"}]),
        ("UpdateMethod", [{"op": "remove", "path": "/requestParameters/old"}]),
    ]


def test_removed_query_limit_is_cleared_explicitly(run_update: RunUpdate) -> None:
    live = {"Name": "api", "AuthenticationType": "AWS_IAM", "QueryDepthLimit": 5}
    ((_, request),) = run_update(
        "AWS::AppSync::GraphQLApi", "a", live=live, desired={"QueryDepthLimit": None}
    )
    assert request["queryDepthLimit"] == 0


def test_subnets_change_together_with_the_address_type(run_update: RunUpdate) -> None:
    live, desired = (
        {"IpAddressType": "dualstack", "Subnets": ["a"]},
        {"IpAddressType": "ipv4", "Subnets": ["b"]},
    )
    requests = run_update("AWS::ElasticLoadBalancingV2::LoadBalancer", "arn", live=live, desired=desired)
    assert requests[0] == ("SetSubnets", {"LoadBalancerArn": "arn", **desired})


def test_restored_cache_policy_is_not_mixed_with_legacy_settings(run_update: RunUpdate) -> None:
    behavior = {"PathPattern": "/a", "TargetOriginId": "o", "ViewerProtocolPolicy": "allow-all"}
    origins = {"Quantity": 1, "Items": [{"Id": "o", "DomainName": "d"}]}
    current = {
        "CallerReference": "r",
        "Comment": "",
        "Enabled": True,
        "Origins": origins,
        "DefaultCacheBehavior": {"TargetOriginId": "o", "ViewerProtocolPolicy": "allow-all"},
        "CacheBehaviors": {"Quantity": 1, "Items": [{**behavior, "MinTTL": 0, "Compress": True}]},
    }
    requests = run_update(
        "AWS::CloudFront::Distribution",
        "E1",
        live={"DistributionConfig": {"Origins": [{"Id": "o"}]}},
        desired={
            "DistributionConfig": {
                "CacheBehaviors": [{**behavior, "CachePolicyId": "p", "MinTTL": 0}],
                "Origins": [{"Id": "o"}],
            }
        },
        responses={"GetDistributionConfig": {"ETag": "e", "DistributionConfig": current}},
    )
    (sent,) = requests[-1][1]["DistributionConfig"]["CacheBehaviors"]["Items"]
    assert (sent["CachePolicyId"], sent["Compress"]) == ("p", False)
    assert "MinTTL" not in sent


@pytest.mark.parametrize(
    ("rule", "sent"),
    [
        ({"Priority": 1}, {"Priority": 1, "Filter": {}}),
        ({"Prefix": "a"}, {"Prefix": "a"}),
        ({}, {"Prefix": ""}),
    ],
)
def test_replication_rule_has_a_filter_or_a_prefix(rule: dict[str, Any], sent: dict[str, Any]) -> None:
    assert replication_rule.write(rule) == sent


def test_deprecated_lifecycle_fields_are_restored() -> None:
    rule = {
        "Transition": {"StorageClass": "GLACIER", "TransitionInDays": 9},
        "NoncurrentVersionExpirationInDays": 3,
    }
    assert lifecycle_rule.write(rule) == {
        "Filter": {},
        "Transitions": [{"StorageClass": "GLACIER", "Days": 9}],
        "NoncurrentVersionExpiration": {"NoncurrentDays": 3},
    }
