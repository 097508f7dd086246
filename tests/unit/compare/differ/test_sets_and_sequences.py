"""Comparison of ordered, unordered, keyed and partly declared lists."""

from collections.abc import Callable
from typing import Any, ClassVar

import pytest

from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]


SUBNETS = ["subnet-0706a713159293eeb", "subnet-024caa6a688f4b709"]

UNORDERED_CASES = {
    "a set by its schema": ("AWS::IAM::Role", {"ManagedPolicyArns": ["arn:a", "arn:b"]}),
    "lists of EC2 ids": ("AWS::Lambda::Function", {"VpcConfig": {"SubnetIds": SUBNETS}}),
    "HTTP methods": (
        "AWS::CloudFront::Distribution",
        {"DistributionConfig": {"DefaultCacheBehavior": {"AllowedMethods": ["GET", "HEAD"]}}},
    ),
    "names and values": (
        "AWS::Amplify::App",
        {"EnvironmentVariables": [{"Name": "A", "Value": "1"}, {"Name": "B", "Value": "2"}]},
    ),
    "elements with an identity": (
        "AWS::Events::Rule",
        {"Targets": [{"Id": "1", "Arn": "a"}, {"Id": "2", "Arn": "b"}]},
    ),
    "elements with a rank of their own": (
        "AWS::WAFv2::WebACL",
        {"Rules": [{"Name": "a", "Priority": 2}, {"Name": "b", "Priority": 1}]},
    ),
    "security group rules": (
        "AWS::EC2::SecurityGroup",
        {
            "SecurityGroupIngress": [
                {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": "10.0.0.0/8"}
                for port in (22, 443)
            ]
        },
    ),
    "values of DNS records": ("AWS::Route53::RecordSet", {"ResourceRecords": ["192.0.2.1", "192.0.2.2"]}),
}

UNORDERED_CASES |= {
    "countries": (
        "AWS::CloudFront::Distribution",
        {"DistributionConfig": {"Restrictions": {"GeoRestriction": {"Locations": ["CA", "US"]}}}},
    ),
    "conditions that all have to hold": (
        "AWS::Budgets::Budget",
        {
            "Budget": {
                "FilterExpression": {"And": [{"Tags": {"Key": "team"}}, {"Dimensions": {"Key": "SERVICE"}}]}
            }
        },
    ),
    "functions at the edge": (
        "AWS::CloudFront::Distribution",
        {
            "DistributionConfig": {
                "DefaultCacheBehavior": {
                    "LambdaFunctionAssociations": [
                        {"EventType": "viewer-request", "LambdaFunctionARN": "a"},
                        {"EventType": "origin-request", "LambdaFunctionARN": "b"},
                    ]
                }
            }
        },
    ),
    "responses of a method": (
        "AWS::ApiGateway::Method",
        {"MethodResponses": [{"StatusCode": "200"}, {"StatusCode": "404"}]},
    ),
    "event filters": (
        "AWS::Lambda::EventSourceMapping",
        {"FilterCriteria": {"Filters": [{"Pattern": '{"a": [1]}'}, {"Pattern": '{"b": [1]}'}]}},
    ),
    "recorded types": (
        "AWS::Config::ConfigurationRecorder",
        {"RecordingGroup": {"ResourceTypes": ["AWS::S3::Bucket", "AWS::EC2::VPC"]}},
    ),
    "storage transitions": (
        "AWS::S3::Bucket",
        {
            "LifecycleConfiguration": {
                "Rules": [
                    {
                        "Status": "Enabled",
                        "Transitions": [
                            {"StorageClass": "GLACIER", "TransitionInDays": 90},
                            {"StorageClass": "STANDARD_IA", "TransitionInDays": 30},
                        ],
                    }
                ]
            }
        },
    ),
    "listeners of a classic load balancer": (
        "AWS::ElasticLoadBalancing::LoadBalancer",
        {
            "Listeners": [
                {"LoadBalancerPort": "443", "InstancePort": "80", "Protocol": "HTTPS"},
                {"LoadBalancerPort": "80", "InstancePort": "80", "Protocol": "HTTP"},
            ]
        },
    ),
    "queues in a service's own document": (
        "AWS::SQS::Queue",
        {"RedriveAllowPolicy": {"redrivePermission": "byQueue", "sourceQueueArns": ["arn:a", "arn:b"]}},
    ),
    "values at any depth of a filter": (
        "AWS::Budgets::Budget",
        {"Budget": {"FilterExpression": {"Not": {"Dimensions": {"Key": "REGION", "Values": ["a", "b"]}}}}},
    ),
    "target groups of a listener": (
        "AWS::ElasticLoadBalancingV2::Listener",
        {
            "DefaultActions": [
                {
                    "Type": "forward",
                    "ForwardConfig": {
                        "TargetGroups": [
                            {"TargetGroupArn": "arn:a", "Weight": 90},
                            {"TargetGroupArn": "arn:b", "Weight": 10},
                        ]
                    },
                }
            ]
        },
    ),
}

ORDERED_CASES = {
    "the columns of a file": ("AWS::Glue::Classifier", {"CsvClassifier": {"Header": ["id", "total"]}}),
    "values for the places in a query": (
        "AWS::CloudTrail::Dashboard",
        {"Widgets": [{"QueryStatement": "q", "QueryParameters": ["$StartTime$", "$EndTime$"]}]},
    ),
    "directions of a sort, which are no ranks": (
        "AWS::CustomerProfiles::SegmentDefinition",
        {"SegmentSort": {"Attributes": [{"Name": "a", "Order": "ASC"}, {"Name": "b", "Order": "DESC"}]}},
    ),
    "clustering columns": (
        "AWS::Cassandra::Table",
        {"ClusteringKeyColumns": [{"Column": {"ColumnName": "a"}}, {"Column": {"ColumnName": "b"}}]},
    ),
    "upstream repositories": ("AWS::CodeArtifact::Repository", {"Upstreams": ["first", "second"]}),
    "firewall rules in strict order": (
        "AWS::NetworkFirewall::RuleGroup",
        {"RuleGroup": {"RulesSource": {"StatefulRules": [{"Action": "PASS"}, {"Action": "DROP"}]}}},
    ),
    "classifiers": ("AWS::Glue::Crawler", {"Classifiers": ["mine", "fallback"]}),
    "Lambda layers": ("AWS::Lambda::Function", {"Layers": ["base:4", "overrides:2"]}),
    "pipeline functions": (
        "AWS::AppSync::Resolver",
        {"PipelineConfig": {"Functions": ["authorise", "fetch"]}},
    ),
    "command lines": (
        "AWS::ECS::TaskDefinition",
        {"ContainerDefinitions": [{"Name": "c", "Command": ["sleep", "60"]}]},
    ),
    "an entry point whose schema calls it unordered": (
        "AWS::SageMaker::ProcessingJob",
        {"AppSpecification": {"ContainerEntrypoint": ["python3", "run.py"]}},
    ),
    "containers of an inference pipeline": (
        "AWS::SageMaker::Model",
        {"Containers": [{"Image": "clean"}, {"Image": "predict"}]},
    ),
    "conditions of which the first one counts": (
        "AWS::Batch::JobDefinition",
        {"RetryStrategy": {"EvaluateOnExit": [{"Action": "RETRY"}, {"Action": "EXIT"}]}},
    ),
    "cache behaviours": (
        "AWS::CloudFront::Distribution",
        {"DistributionConfig": {"CacheBehaviors": [{"PathPattern": "/a/*"}, {"PathPattern": "/*"}]}},
    ),
    "resolvers queried in order": (
        "AWS::EC2::DHCPOptions",
        {"DomainNameServers": ["10.0.0.2", "10.0.0.3"]},
    ),
    "key schemas": (
        "AWS::DynamoDB::Table",
        {
            "KeySchema": [
                {"AttributeName": "a", "KeyType": "HASH"},
                {"AttributeName": "b", "KeyType": "RANGE"},
            ]
        },
    ),
    "placement strategies": (
        "AWS::ECS::Service",
        {"PlacementStrategies": [{"Type": "spread", "Field": "zone"}, {"Type": "binpack", "Field": "cpu"}]},
    ),
}


def reverse_lists(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: reverse_lists(item) for key, item in value.items()}
    if isinstance(value, list):
        return [reverse_lists(item) for item in reversed(value)]
    return value


def edit_one_value(value: Any) -> Any:
    if isinstance(value, dict):
        first, *rest = value
        return {first: edit_one_value(value[first]), **{key: value[key] for key in rest}}
    if isinstance(value, list):
        return [*value[:-1], edit_one_value(value[-1])]
    return f"{value}-edited"


@pytest.mark.parametrize("kind", UNORDERED_CASES)
def test_unordered_list_ignores_order_but_detects_edits(diff: Diff, kind: str) -> None:
    resource_type, properties = UNORDERED_CASES[kind]
    for observed in (None, properties):
        assert diff(resource_type, properties, reverse_lists(properties), observed=observed).changes == ()
        assert diff(
            resource_type, properties, edit_one_value(reverse_lists(properties)), observed=observed
        ).changes


@pytest.mark.parametrize("kind", ORDERED_CASES)
def test_reordering_an_ordered_list_is_drift(diff: Diff, kind: str) -> None:
    resource_type, properties = ORDERED_CASES[kind]
    for observed in (None, properties):
        assert diff(resource_type, properties, reverse_lists(properties), observed=observed).changes


def test_numeric_keys_match_their_string_form(diff: Diff) -> None:
    def listeners(*ports: Any) -> dict[str, Any]:
        return {"Listeners": [{"LoadBalancerPort": port, "InstancePort": 8080} for port in ports]}

    kind = "AWS::ElasticLoadBalancing::LoadBalancer"
    assert diff(kind, listeners(80, 443), listeners("443", "80")).changes == ()
    for other in (listeners("443", "81"), listeners("443"), listeners("443", "80", "22")):
        assert diff(kind, listeners(80, 443), other).changes


def test_set_detects_added_removed_and_duplicate_elements(diff: Diff) -> None:
    template = {"ManagedPolicyArns": ["arn:a", "arn:b"]}
    for live in (["arn:a"], ["arn:a", "arn:b", "arn:c"], ["arn:a", "arn:a"]):
        assert diff("AWS::IAM::Role", template, {"ManagedPolicyArns": live}).changes


def test_each_live_element_matches_only_once(diff: Diff) -> None:
    loose, strict = {"IpProtocol": "tcp", "CidrIp": "10.0.0.0/8"}, {"IpProtocol": "tcp", "FromPort": 22}
    both = {"IpProtocol": "tcp", "CidrIp": "10.0.0.0/8", "FromPort": 22}
    template = {"SecurityGroupIngress": [loose, strict]}
    kind = "AWS::EC2::SecurityGroup"
    assert diff(kind, template, {"SecurityGroupIngress": [both, loose]}).changes == ()
    assert diff(kind, template, {"SecurityGroupIngress": [loose, loose]}).changes


def test_subset_list_must_contain_declared_elements(diff: Diff) -> None:
    declared, more = {"Device": "/dev/sdf", "VolumeId": "vol-1"}, {"Device": "/dev/xvda", "VolumeId": "vol-0"}
    assert diff("AWS::EC2::Instance", {"Volumes": [declared]}, {"Volumes": [more, declared]}).changes == ()
    assert diff("AWS::EC2::Instance", {"Volumes": [declared]}, {"Volumes": [more]}).changes


class TestLoadBalancerAttributes:
    KIND = "AWS::ElasticLoadBalancingV2::LoadBalancer"
    TIMEOUT: ClassVar[dict[str, str]] = {"Key": "idle_timeout.timeout_seconds", "Value": "60"}
    HTTP2: ClassVar[dict[str, str]] = {"Key": "routing.http2.enabled", "Value": "true"}

    def get_changes(self, diff: Diff, live: Any, observed: list[dict[str, str]] | None = None) -> Any:
        template = {"LoadBalancerAttributes": [self.TIMEOUT]}
        baseline = None if observed is None else {"LoadBalancerAttributes": observed}
        return diff(self.KIND, template, {"LoadBalancerAttributes": live}, observed=baseline).changes

    def test_undeclared_attribute_is_compared_only_if_captured(self, diff: Diff) -> None:
        off = {**self.HTTP2, "Value": "false"}
        assert self.get_changes(diff, [self.HTTP2, self.TIMEOUT]) == ()
        assert self.get_changes(diff, [self.HTTP2, self.TIMEOUT], observed=[self.TIMEOUT]) == ()
        assert self.get_changes(diff, [off, self.TIMEOUT], observed=[self.TIMEOUT, self.HTTP2])

    def test_only_undeclared_attributes_may_disappear(self, diff: Diff) -> None:
        assert self.get_changes(diff, [self.TIMEOUT], observed=[self.HTTP2, self.TIMEOUT]) == ()
        assert self.get_changes(diff, [self.HTTP2], observed=[self.HTTP2, self.TIMEOUT])

    def test_declared_attribute_is_compared(self, diff: Diff) -> None:
        assert self.get_changes(diff, [{**self.TIMEOUT, "Value": "900"}])
