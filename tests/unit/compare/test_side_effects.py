"""What a stack asks AWS or a custom resource to set is expected. A lookalike is not."""

import json
from typing import Any

import pytest

from driftwarden.compare.owners.children import ChildMatcher
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.registry import find_parent_type
from tests.support.compare.deployed import ACCOUNT, REGION, Deployed
from tests.support.scanners import make_record


def call(service: str, action: str, **parameters: Any) -> dict[str, Any]:
    return {
        "Custom::AWS": {
            "Create": json.dumps({"service": service, "action": action, "parameters": parameters})
        }
    }


def allow(principal: Any, action: str, **fields: Any) -> dict[str, Any]:
    return {
        "Version": "2012-10-17",
        "Statement": [{"Effect": "Allow", "Principal": principal, "Action": action, **fields}],
    }


def allow_pull(account: str) -> dict[str, Any]:
    condition = {"StringLike": {"aws:sourceArn": f"arn:aws:lambda:{REGION}:{account}:function:*"}}
    return allow(
        {"Service": "lambda.amazonaws.com"},
        "ecr:BatchGetImage",
        Sid="LambdaECRImageRetrievalPolicy",
        Condition=condition,
    )


SEARCH = allow({"AWS": f"arn:aws:iam::{ACCOUNT}:role/search"}, "es:ESHttp*")
SET_POLICY = call("OpenSearch", "updateDomainConfig", DomainName="app", AccessPolicies=json.dumps(SEARCH))
CORS = {"AllowedMethods": ["GET"], "AllowedOrigins": ["https://example.com"]}
EVENTS = {"EventBridgeConfiguration": {"EventBridgeEnabled": True}}
NODES = {"IpProtocol": "udp", "FromPort": 0, "ToPort": 65535}
CASES: list[tuple[str, dict[str, Any], Any, Any, Any]] = [
    ("OpenSearchService::Domain AccessPolicies", SET_POLICY, None, SEARCH, allow("*", "es:ESHttp*")),
    (
        "Logs::LogGroup RetentionInDays",
        call("CloudWatchLogs", "putRetentionPolicy", logGroupName="app", retentionInDays=90),
        30,
        90,
        1,
    ),
    (
        "SQS::Queue VisibilityTimeout",
        call(
            "@aws-sdk/client-sqs",
            "SetQueueAttributesCommand",
            QueueUrl="app",
            Attributes={"VisibilityTimeout": "90"},
        ),
        60,
        90,
        1,
    ),
    (
        "SNS::Topic DisplayName",
        call("SNS", "setTopicAttributes", TopicArn="app", AttributeName="DisplayName", AttributeValue="b"),
        "a",
        "b",
        "c",
    ),
    (
        "Lambda::Function Environment",
        call(
            "Lambda", "updateFunctionConfiguration", FunctionName="app", Environment={"Variables": {"A": "2"}}
        ),
        {"Variables": {"A": "1"}},
        {"Variables": {"A": "2"}},
        {"Variables": {"A": "2", "B": "3"}},
    ),
    (
        "S3::Bucket CorsConfiguration",
        call("S3", "putBucketCors", Bucket="app", CORSConfiguration={"CORSRules": [CORS]}),
        None,
        {"CorsRules": [CORS]},
        {"CorsRules": [{**CORS, "AllowedOrigins": ["*"]}]},
    ),
    (
        "EC2::Subnet Tags",
        call("EC2", "createTags", Resources=["app"], Tags=[{"Key": "b", "Value": "2"}]),
        [{"Key": "a", "Value": "1"}],
        [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "2"}],
        [{"Key": "b", "Value": "2"}],
    ),
    (
        "Logs::LogGroup RetentionInDays",
        call("cloudwatch-logs", "deleteRetentionPolicy", logGroupName="app"),
        30,
        0,
        1,
    ),
    (
        "S3::Bucket Tags",
        call("S3", "putBucketTagging", Bucket="app", Tagging={"TagSet": [{"Key": "a", "Value": "1"}]}),
        None,
        [{"Key": "a", "Value": "1"}],
        [{"Key": "a", "Value": "2"}],
    ),
    ("ECR::Repository RepositoryPolicyText", {}, None, allow_pull(ACCOUNT), allow_pull("*")),
    (
        "S3::Bucket NotificationConfiguration",
        {"Backup::BackupSelection": {"BackupSelection": {"Resources": ["arn:aws:s3:::*"]}}},
        None,
        EVENTS,
        {**EVENTS, "QueueConfigurations": [{"Event": "s3:ObjectCreated:*", "Queue": "copy"}]},
    ),
    (
        "SSM::Parameter Value",
        {
            "ImageBuilder::DistributionConfiguration": {
                "Distributions": [{"SsmParameterConfigurations": [{"ParameterName": "app"}]}]
            }
        },
        "ami-01",
        "ami-02",
        "other",
    ),
    (
        "EC2::SecurityGroup SecurityGroupIngress",
        {"EMR::Cluster": {"Instances": {"EmrManagedSlaveSecurityGroup": "app"}}},
        None,
        [{**NODES, "SourceSecurityGroupId": "app"}],
        [{**NODES, "SourceSecurityGroupId": "sg-2"}],
    ),
]


@pytest.mark.parametrize("captured", [True, False])
@pytest.mark.parametrize("case", CASES, ids=lambda case: case[0])
def test_requested_value_is_quiet_and_kept_but_another_is_reported(case: Any, *, captured: bool) -> None:
    target, siblings, declared, requested, edited = case
    kind, name = target.split()
    template = {} if declared is None else {name: declared}
    resource, capture = Deployed(kind, template, siblings), template if captured else None
    assert resource.scan(capture, {name: requested}) == (set(), {name: requested})
    assert resource.scan(capture, {name: edited})[0] == {name}


@pytest.mark.parametrize(
    ("service", "action", "name"),
    [("SSM", "putParameter", "other"), ("SSM", "getParameter", "app"), ("Glue", "putParameter", "app")],
)
def test_unrelated_call_explains_nothing(service: str, action: str, name: str) -> None:
    resource = Deployed("SSM::Parameter", {"Value": "a"}, call(service, action, Name=name, Value="b"))
    assert resource.scan(None, {"Value": "b"})[0] == {"Value"}


def test_revert_restores_the_policy_of_a_call() -> None:
    resource = Deployed("OpenSearchService::Domain", {}, SET_POLICY)
    assert resource.scan({}, {"AccessPolicies": allow("*", "es:*")})[1] == {"AccessPolicies": SEARCH}


@pytest.mark.parametrize(
    ("names", "properties", "child", "edit"),
    [
        (
            "Route53::HostedZone Amplify::Domain",
            {"DomainName": "example.com", "SubDomainSettings": [{"Prefix": "www"}]},
            {
                "Name": "www.example.com.",
                "Type": "CNAME",
                "ResourceRecords": [{"Value": "d1.cloudfront.net"}],
            },
            {"ResourceRecords": [{"Value": "example.org"}]},
        ),
        (
            "EC2::RouteTable FSx::FileSystem",
            {"OpenZFSConfiguration": {"RouteTableIds": ["app"]}},
            {"DestinationCidrBlock": "10.0.255.1/32", "NetworkInterfaceId": "eni-1"},
            {"DestinationCidrBlock": "10.0.0.0/8"},
        ),
        (
            "SecretsManager::Secret MSK::BatchScramSecret",
            {"SecretArnList": ["app"]},
            allow({"Service": "kafka.amazonaws.com"}, "secretsmanager:getSecretValue"),
            allow("*", "secretsmanager:getSecretValue"),
        ),
        (
            "AutoScaling::AutoScalingGroup AutoScalingPlans::ScalingPlan",
            {"ScalingInstructions": [{"ResourceId": "autoScalingGroup/app"}]},
            {
                "AutoScalingGroupName": "app",
                "PolicyName": "AutoScaling-1",
                "PolicyType": "TargetTrackingScaling",
            },
            {"PolicyType": "SimpleScaling"},
        ),
        (
            "ACMPCA::CertificateAuthority RAM::ResourceShare",
            {"ResourceArns": ["app"], "Principals": [f"arn:aws:organizations::{ACCOUNT}:organization/o-abc"]},
            allow("*", "acm-pca:*", Condition={"StringEquals": {"aws:PrincipalOrgID": "o-abc"}}),
            allow("*", "acm-pca:*"),
        ),
        (
            "EKS::Cluster EKS::Nodegroup",
            {"ClusterName": "app", "NodeRole": "node"},
            {"principalArn": "node", "type": "EC2_LINUX"},
            {"type": "STANDARD"},
        ),
    ],
)
def test_child_that_a_service_creates_is_declared_but_a_lookalike_is_not(
    names: str, properties: Any, child: Any, edit: Any
) -> None:
    parent, creator = (f"AWS::{name}" for name in names.split())
    owner, spec = (
        make_record(creator, properties, logical_id="Owner", physical_id="owner"),
        find_parent_type(parent),
    )
    stack = ComparisonContext(region=REGION, account_id=ACCOUNT, siblings={"Owner": owner})
    assert spec
    owners = ChildMatcher(
        spec.children[0], make_record(parent, logical_id="App", physical_id="app"), stack, REGION
    ).find_declarations([child, child | edit])
    assert owners == [owner, None]
