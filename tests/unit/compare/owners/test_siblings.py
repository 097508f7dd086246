"""Values managed by sibling resources or by auto scaling."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonResult
from tests.support.compare.siblings import SIBLING_CASES

Diff = Callable[..., ComparisonResult]
MakeSibling = Callable[..., ResourceState]


LIST_CASES = [case_name for case_name, case in SIBLING_CASES.items() if case.manual_element is not None]


@pytest.mark.parametrize("case_name", SIBLING_CASES)
def test_sibling_owned_element_is_ignored(diff: Diff, make_sibling: MakeSibling, case_name: str) -> None:
    case = SIBLING_CASES[case_name]
    sibling = make_sibling(case.owner, properties=case.properties)
    result = diff(
        case.subject, {}, case.wrap(case.live), observed=case.build_observed(), neighbours=(sibling,)
    )
    assert result.changes == result.undeclared == ()


@pytest.mark.parametrize("case_name", LIST_CASES)
def test_manually_added_element_is_reported(diff: Diff, make_sibling: MakeSibling, case_name: str) -> None:
    case = SIBLING_CASES[case_name]
    sibling = make_sibling(case.owner, properties=case.properties)
    (result,) = diff(
        case.subject,
        {},
        case.wrap(case.live_with_manual),
        observed=case.build_observed(),
        neighbours=(sibling,),
    ).undeclared
    assert result.live == case.reported_value


@pytest.mark.parametrize("case_name", SIBLING_CASES)
def test_sibling_of_another_resource_does_not_apply(
    diff: Diff, make_sibling: MakeSibling, case_name: str
) -> None:
    case = SIBLING_CASES[case_name]
    sibling = make_sibling(case.owner, properties=case.properties)
    context: Any = {"neighbours": (sibling,), "physical_id": "somebody-else"}
    result = diff(case.subject, {}, case.wrap(case.live), observed=case.build_observed(), **context)
    assert result.undeclared or result.changes


@pytest.mark.parametrize("case_name", LIST_CASES)
def test_sibling_owned_element_is_ignored_alongside_captured_elements(
    diff: Diff, make_sibling: MakeSibling, case_name: str
) -> None:
    case = SIBLING_CASES[case_name]
    sibling = make_sibling(case.owner, properties=case.properties)
    context: Any = {"observed": case.build_observed(case.manual_element), "neighbours": (sibling,)}
    assert diff(case.subject, {}, case.wrap(case.live_with_manual), **context).changes == ()
    assert diff(case.subject, {}, case.wrap(case.live), **context).changes


def test_targets_registered_by_ecs_are_ignored(diff: Diff, make_sibling: MakeSibling) -> None:
    kind, live = "AWS::ElasticLoadBalancingV2::TargetGroup", {"Targets": [{"Id": "10.0.0.7"}]}
    service = make_sibling("AWS::ECS::Service", properties={"LoadBalancers": [{"TargetGroupArn": "subject"}]})
    for captured in ([], [{"Id": "10.0.0.3"}]):
        result = diff(kind, {}, live, observed={"Targets": captured}, neighbours=(service,))
        assert result.changes == result.undeclared == ()
        alone = diff(kind, {}, live, observed={"Targets": captured})
        assert alone.changes or alone.undeclared
    declared = {"Targets": [{"Id": "10.0.0.3"}]}
    assert diff(kind, declared, live, observed=declared, neighbours=(service,)).changes


def test_cdk_bucket_notifications_are_ignored(diff: Diff, make_sibling: MakeSibling) -> None:
    function = "arn:aws:lambda:eu-west-1:111122223333:function:f"
    desired = {
        "LambdaFunctionConfigurations": [{"LambdaFunctionArn": function, "Events": ["s3:ObjectCreated:*"]}]
    }
    cdk = make_sibling(
        "Custom::S3BucketNotifications",
        properties={"BucketName": "subject", "NotificationConfiguration": desired},
    )
    live = [{"Event": "s3:ObjectCreated:*", "Function": function}]
    captured: dict[str, Any] = {"NotificationConfiguration": {"LambdaConfigurations": []}}

    def changes(configurations: Any) -> Any:
        after = {"NotificationConfiguration": {"LambdaConfigurations": configurations}}
        return diff("AWS::S3::Bucket", {}, after, observed=captured, neighbours=(cdk,)).changes

    assert changes(live) == ()
    assert changes([*live, {"Event": "s3:ObjectCreated:*", "Function": f"{function}-2"}])


class TestScaling:
    def build_target(self, neighbour: MakeSibling, namespace: str, dimension: str, resource: str) -> Any:
        return neighbour(
            "AWS::ApplicationAutoScaling::ScalableTarget",
            physical_id=f"{resource}|{dimension}|{namespace}",
            properties={
                "ServiceNamespace": namespace,
                "ScalableDimension": dimension,
                "ResourceId": resource,
                "MinCapacity": 2,
                "MaxCapacity": 8,
            },
        )

    @pytest.mark.parametrize(("count", "drifts"), [(2, False), (8, False), (1, True), (9, True), (0, True)])
    def test_desired_count_drifts_only_outside_scaling_range(
        self, diff: Diff, make_sibling: MakeSibling, count: int, drifts: bool
    ) -> None:
        target = self.build_target(make_sibling, "ecs", "ecs:service:DesiredCount", "service/jobs/ledger")
        before = {"ServiceName": "ledger", "Cluster": "jobs", "DesiredCount": 3}
        after = {**before, "DesiredCount": count}
        result = diff("AWS::ECS::Service", before, after, observed=before, neighbours=(target,))
        assert bool(result.changes) is drifts

    def test_scaling_range_applies_only_to_its_service(self, diff: Diff, make_sibling: MakeSibling) -> None:
        before = {"ServiceName": "ledger", "Cluster": "jobs", "DesiredCount": 3}
        for resource in ("service/jobs/other", "service/elsewhere/ledger"):
            target = self.build_target(make_sibling, "ecs", "ecs:service:DesiredCount", resource)
            after = {**before, "DesiredCount": 5}
            assert diff("AWS::ECS::Service", before, after, neighbours=(target,)).changes

    def test_table_and_index_capacity_use_scaling_range(self, diff: Diff, make_sibling: MakeSibling) -> None:
        def table(units: int, index_units: int) -> Any:
            throughput = {"ReadCapacityUnits": units, "WriteCapacityUnits": 5}
            index = {"IndexName": "i", "ProvisionedThroughput": {"ReadCapacityUnits": index_units}}
            return {"ProvisionedThroughput": throughput, "GlobalSecondaryIndexes": [index]}

        own = self.build_target(make_sibling, "dynamodb", "dynamodb:table:ReadCapacityUnits", "table/subject")
        index = self.build_target(
            make_sibling, "dynamodb", "dynamodb:index:ReadCapacityUnits", "table/subject/index/i"
        )
        kind, context = "AWS::DynamoDB::Table", {"neighbours": (own, index)}
        assert diff(kind, table(3, 3), table(7, 8), **context).changes == ()
        assert len(diff(kind, table(3, 3), table(9, 9), **context).changes) == 2

    def test_provisioned_concurrency_uses_scaling_range(self, diff: Diff, make_sibling: MakeSibling) -> None:
        def alias(count: int) -> Any:
            concurrency = {"ProvisionedConcurrentExecutions": count}
            return {"FunctionName": "f", "Name": "live", "ProvisionedConcurrencyConfig": concurrency}

        dimension = "lambda:function:ProvisionedConcurrency"
        target = self.build_target(make_sibling, "lambda", dimension, "function:f:live")
        assert diff("AWS::Lambda::Alias", alias(3), alias(6), neighbours=(target,)).changes == ()
        assert diff("AWS::Lambda::Alias", alias(3), alias(60), neighbours=(target,)).changes

    def test_group_capacity_may_vary_only_with_scaling_policy(
        self, diff: Diff, make_sibling: MakeSibling
    ) -> None:
        kind = "AWS::AutoScaling::AutoScalingGroup"
        before = {"MinSize": "1", "MaxSize": "4", "DesiredCapacity": "1"}
        policy = make_sibling(
            "AWS::AutoScaling::ScalingPolicy", properties={"AutoScalingGroupName": "subject"}
        )
        for size, drifts in (("3", False), ("5", True)):
            after = {**before, "DesiredCapacity": size}
            assert bool(diff(kind, before, after, neighbours=(policy,)).changes) is drifts
        assert diff(kind, before, {**before, "DesiredCapacity": "3"}).changes

    def test_storage_grows_up_to_its_limit_and_never_shrinks(self, diff: Diff) -> None:
        before = {"AllocatedStorage": "20", "MaxAllocatedStorage": 100}
        for size, drifts in (("50", False), ("200", True), ("10", True)):
            after = {**before, "AllocatedStorage": size}
            assert bool(diff("AWS::RDS::DBInstance", before, after).changes) is drifts


def test_eventbridge_flag_set_by_custom_resource_is_ignored(diff: Diff, make_sibling: MakeSibling) -> None:
    live = {"NotificationConfiguration": {"EventBridgeConfiguration": {"EventBridgeEnabled": True}}}
    before: dict[str, Any] = {"NotificationConfiguration": {}}
    cases: Any = (({"EventBridgeConfiguration": {}}, 0), ({}, 1))
    for desired, count in cases:
        setter = make_sibling(
            "Custom::S3BucketNotifications",
            properties={"BucketName": "subject", "NotificationConfiguration": desired},
        )
        result = diff("AWS::S3::Bucket", {}, live, observed=before, neighbours=(setter,))
        assert (result.changes, len(result.undeclared)) == ((), count)


def test_eip_instance_must_match_its_association(diff: Diff, make_sibling: MakeSibling) -> None:
    before, after = ({"Domain": "vpc", "InstanceId": held} for held in ("", "i-0aaaaaaaaaaaaaaaa"))
    for instance, drifted in (("i-0aaaaaaaaaaaaaaaa", False), ("i-0bbbbbbbbbbbbbbbb", True)):
        binding = make_sibling(
            "AWS::EC2::EIPAssociation", properties={"EIP": "subject", "InstanceId": instance}
        )
        result = diff("AWS::EC2::EIP", {"Domain": "vpc"}, after, observed=before, neighbours=(binding,))
        assert bool(result.changes) is drifted


@pytest.mark.parametrize(
    ("live", "drifted"), [("30", False), ("100", False), ("27", True), ("19", True), ("101", True)]
)
def test_storage_grows_by_ten_gibibytes_at_least(diff: Diff, live: str, drifted: bool) -> None:
    template = {"AllocatedStorage": "20", "MaxAllocatedStorage": 100}
    result = diff("AWS::RDS::DBInstance", template, {**template, "AllocatedStorage": live})
    assert bool(result.changes) is drifted


@pytest.mark.parametrize(
    ("kind", "block", "low", "high", "desired"),
    [
        ("AWS::Batch::ComputeEnvironment", "ComputeResources", "MinvCpus", "MaxvCpus", "DesiredvCpus"),
        ("AWS::EKS::Nodegroup", "ScalingConfig", "MinSize", "MaxSize", "DesiredSize"),
    ],
)
def test_desired_size_within_bounds_is_clean(
    diff: Diff, kind: str, block: str, low: str, high: str, desired: str
) -> None:
    before = {block: {low: 1, high: 8, desired: 2}}
    assert diff(kind, before, {block: {low: 1, high: 8, desired: 8}}).changes == ()
    for size, top in ((9, 8), (2, 16)):
        assert diff(kind, before, {block: {low: 1, high: top, desired: size}}).changes


def test_on_demand_shard_count_is_ignored(diff: Diff) -> None:
    for mode, drifted in (("ON_DEMAND", False), ("PROVISIONED", True)):
        before = {"StreamModeDetails": {"StreamMode": mode}, "ShardCount": 4}
        after = {**before, "ShardCount": 8}
        assert bool(diff("AWS::Kinesis::Stream", {}, after, observed=before).changes) is drifted


@pytest.mark.parametrize(("live", "drifted"), [(9, False), (11, True)])
def test_emr_managed_scaling_is_ignored_within_limits(diff: Diff, live: int, drifted: bool) -> None:
    limits = {"UnitType": "Instances", "MinimumCapacityUnits": 2, "MaximumCapacityUnits": 10}
    policy = {"ManagedScalingPolicy": {"ComputeLimits": limits}}
    nodes, result = (
        {
            "CoreInstanceGroup": {"InstanceCount": core},
            "TaskInstanceGroups": [{"Name": "t", "InstanceCount": task}],
        }
        for core, task in ((2, 0), (3, live))
    )
    kind = "AWS::EMR::Cluster"
    assert (
        bool(diff(kind, {**policy, "Instances": nodes}, {**policy, "Instances": result}).changes) is drifted
    )
    assert diff(kind, {"Instances": nodes}, {"Instances": result}).changes


def test_instances_attached_by_auto_scaling_group_are_ignored(diff: Diff, make_sibling: MakeSibling) -> None:
    kind, live = "AWS::ElasticLoadBalancing::LoadBalancer", {"Instances": ["i-0aaaaaaaaaaaaaaaa"]}
    for name, is_reported in (("subject", False), ("another", True)):
        group = make_sibling("AWS::AutoScaling::AutoScalingGroup", properties={"LoadBalancerNames": [name]})
        assert bool(diff(kind, {}, live, neighbours=(group,)).undeclared) is is_reported


SCALING_CASES = [
    ("AWS::ElastiCache::ReplicationGroup", {"NumNodeGroups": 2}, "replication-group/subject",
     "elasticache:replication-group:NodeGroups"),
    ("AWS::Cassandra::Table",
     {"KeyspaceName": "k", "TableName": "t",
      "BillingMode": {"ProvisionedThroughput": {"ReadCapacityUnits": 2}}},
     "keyspace/k/table/t", "cassandra:table:ReadCapacityUnits"),
    ("AWS::AppStream::Fleet", {"Name": "f", "ComputeCapacity": {"DesiredInstances": 2}}, "fleet/f",
     "appstream:fleet:DesiredCapacity"),
    ("AWS::MSK::Cluster",
     {"BrokerNodeGroupInfo": {"StorageInfo": {"EBSStorageInfo": {"VolumeSize": 2}}}},
     "subject", "kafka:broker-storage:VolumeSize"),
    ("AWS::EMR::InstanceGroupConfig", {"InstanceCount": 2}, "instancegroup/j-1/subject",
     "elasticmapreduce:instancegroup:InstanceCount"),
    ("AWS::SageMaker::InferenceComponent", {"InferenceComponentName": "m", "RuntimeConfig": {"CopyCount": 2}},
     "inference-component/m", "sagemaker:inference-component:DesiredCopyCount"),
]  # fmt: skip


def replace_numbers(value: Any, number: int) -> Any:
    if isinstance(value, dict):
        return {key: replace_numbers(item, number) for key, item in value.items()}
    return number if isinstance(value, int) else value


@pytest.mark.parametrize(("resource_type", "template", "resource", "dimension"), SCALING_CASES)
def test_scaled_property_drifts_only_outside_its_range(
    diff: Diff, make_sibling: MakeSibling, resource_type: str, template: Any, resource: str, dimension: str
) -> None:
    target = make_sibling(
        "AWS::ApplicationAutoScaling::ScalableTarget",
        properties={
            "ResourceId": resource,
            "ScalableDimension": dimension,
            "MinCapacity": 1,
            "MaxCapacity": 5,
        },
    )
    for number, drifted in ((5, False), (6, True)):
        result = diff(resource_type, template, replace_numbers(template, number), neighbours=(target,))
        assert bool(result.changes) is drifted


def test_upgrade_within_declared_version_is_clean(diff: Diff) -> None:
    before, template = {"EngineVersion": "15.4"}, {"EngineVersion": "15"}
    for live, drifted in (("15.6", False), ("16.1", True)):
        result = diff("AWS::RDS::DBInstance", template, {"EngineVersion": live}, observed=before)
        assert bool(result.changes) is drifted


@pytest.mark.parametrize(
    ("before", "after", "drifted"),
    [
        ("16.3", "16.6", False),
        ("8.0.35", "8.0.40", False),
        ("8.0.40", "8.0.35", True),
        ("16.6", "17.1", True),
    ],
)
def test_minor_upgrade_is_clean_unless_auto_upgrade_is_disabled(
    diff: Diff, before: str, after: str, drifted: bool
) -> None:
    for kind in ("AWS::RDS::DBInstance", "AWS::DMS::ReplicationInstance"):
        for setting in ({}, {"AutoMinorVersionUpgrade": True}):
            template = {"EngineVersion": before, **setting}
            for observed in (None, template):
                result = diff(kind, template, {**template, "EngineVersion": after}, observed=observed)
                assert bool(result.changes) is drifted
        held = {"EngineVersion": before, "AutoMinorVersionUpgrade": False}
        assert diff(kind, held, {**held, "EngineVersion": after}).changes
    docs = {"EngineVersion": before}
    assert diff("AWS::OpenSearchService::Domain", docs, {"EngineVersion": after}).changes
