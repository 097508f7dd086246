"""Changes that a declared controller can make are quiet and survive a revert. Other changes are reported."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

import pytest

from driftwarden.compare.comparison import compare
from driftwarden.core.answer import NO, YES, Answer
from driftwarden.core.model import ForeignResource, OtherStacks, ResourceState
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.properties.rules.context import ComparisonContext
from tests.support.compare.deployed import ACCOUNT, REGION, Deployed

GROUP = f"arn:aws:elasticloadbalancing:{REGION}:{ACCOUNT}:targetgroup/{{}}/1".format
CLUSTER = f"arn:aws:rds:{{}}:{ACCOUNT}:cluster:{{}}".format
PLATFORM = "64bit Amazon Linux 2023 v{} running Python {}".format


@dataclass(frozen=True)
class Case:
    """Property `name` goes from `before` to `normal` through a controller, or to `edited` by hand."""

    kind: str
    name: str
    before: Any
    normal: Any
    edited: Any = None
    settings: dict[str, Any] = field(default_factory=dict)
    siblings: dict[str, Any] = field(default_factory=dict)
    declared: bool = True

    def build(self, value: Any) -> dict[str, Any]:
        return {**self.settings, self.name: value}

    @property
    def resource(self) -> Deployed:
        return Deployed(self.kind, self.build(self.before) if self.declared else self.settings, self.siblings)


def forward(*, sticky: bool = False, **weights: int) -> list[Any]:
    groups = [{"TargetGroupArn": GROUP(name), "Weight": weight} for name, weight in weights.items()]
    config = {"TargetGroups": groups, "TargetGroupStickinessConfig": {"Enabled": sticky}}
    return [{"Type": "forward", "ForwardConfig": config}]


def build_indexes(**reads: int) -> list[Any]:
    return [
        {"IndexName": name, "ProvisionedThroughput": {"ReadCapacityUnits": n}} for name, n in reads.items()
    ]


def build_shield_rule(owner: str) -> list[Any]:
    arn = f"arn:aws:wafv2:{REGION}:{owner}:regional/rulegroup/ShieldMitigationRuleGroup_{ACCOUNT}_a/b"
    return [{"Priority": 10_000_000, "Statement": {"RuleGroupReferenceStatement": {"Arn": arn}}}]


def build_encryption(blocked: str) -> dict[str, Any]:
    rule = {
        "ServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"},
        "BlockedEncryptionTypes": {"EncryptionType": [blocked]},
    }
    return {"ServerSideEncryptionConfiguration": [rule]}


def build_table(*columns: str, location: str = "s3://lake", **parameters: str) -> dict[str, Any]:
    storage = {"Columns": [{"Name": name} for name in columns], "Location": location}
    return {"StorageDescriptor": storage, "Parameters": parameters}


def build_members(**roles: str) -> list[Any]:
    return [{"ReplicationGroupId": name, "Role": role} for name, role in roles.items()]


CRAWLED = {"UPDATED_BY_CRAWLER": "other", "typeOfData": "file"}
ADVANCED = {"AlternateTargetGroupArn": GROUP("green"), "ProductionListenerRule": "app"}
ECS = {
    "ECS::Service": {"LoadBalancers": [{"TargetGroupArn": GROUP("blue"), "AdvancedConfiguration": ADVANCED}]}
}
PAIR = {"TargetGroups": [{"Name": "blue"}, {"Name": "green"}], "ProdTrafficRoute": {"ListenerArns": ["app"]}}
CODEDEPLOY = {
    "CodeDeploy::DeploymentGroup": {
        "LoadBalancerInfo": {"TargetGroupPairInfoList": [PAIR]},
        "AutoScalingGroups": ["app"],
    }
}
NIGHT = {"ScheduledActions": [{"ScalableTargetAction": {"MinCapacity": 0, "MaxCapacity": 0}}]}
GROUP_NIGHT = {"AutoScaling::ScheduledAction": {"AutoScalingGroupName": "app", "MinSize": 0, "MaxSize": 0}}
TARGET, BOUNDS = "ApplicationAutoScaling::ScalableTarget", {"MinCapacity": 2, "MaxCapacity": 9}
ASG, RULE, DB = "AutoScaling::AutoScalingGroup", "ElasticLoadBalancingV2::ListenerRule", "RDS::DBInstance"


def build_bucket_policy(*log_actions: str, account: str = ACCOUNT) -> dict[str, Any]:
    own = {"Effect": "Deny", "Principal": "*", "Action": "s3:DeleteBucket", "Resource": "arn:aws:s3:::app"}
    delivery = {
        "Sid": "AWSLogDeliveryWrite",
        "Effect": "Allow",
        "Principal": {"Service": "delivery.logs.amazonaws.com"},
        "Resource": "arn:aws:s3:::app/*",
        "Condition": {"StringEquals": {"aws:SourceAccount": account}},
    }
    return {"Version": "2012-10-17", "Statement": [own, *({**delivery, "Action": a} for a in log_actions)]}


CASES = {
    "flow log delivery": Case(
        "S3::BucketPolicy",
        "PolicyDocument",
        build_bucket_policy(),
        build_bucket_policy("s3:PutObject"),
        build_bucket_policy("s3:*"),
        siblings={"EC2::FlowLog": {"LogDestination": "arn:aws:s3:::app/vpc"}},
    ),
    "firewall log delivery": Case(
        "S3::BucketPolicy",
        "PolicyDocument",
        build_bucket_policy(),
        build_bucket_policy("s3:PutObject"),
        build_bucket_policy("s3:PutObject", account="999999999999"),
        siblings={"WAFv2::LoggingConfiguration": {"LogDestinationConfigs": ["arn:aws:s3:::app"]}},
    ),
    "ECS traffic shift": Case(
        RULE,
        "Actions",
        [{"Type": "forward", "TargetGroupArn": GROUP("blue")}],
        forward(blue=0, green=100),
        forward(blue=0, third=100),
        siblings=ECS,
    ),
    "CodeDeploy traffic shift": Case(
        "ElasticLoadBalancingV2::Listener",
        "DefaultActions",
        forward(blue=1),
        forward(blue=90, green=10),
        forward(blue=0, green=0),
        siblings=CODEDEPLOY,
    ),
    "released target group": Case(
        "ECS::Service",
        "LoadBalancers",
        [{"TargetGroupArn": GROUP("blue")}],
        [{"TargetGroupArn": GROUP("green")}],
        [{"TargetGroupArn": GROUP("third")}],
        siblings=CODEDEPLOY,
    ),
    "daemon": Case(
        "ECS::Service", "DesiredCount", 2, 7, None, {"SchedulingStrategy": "DAEMON"}, declared=False
    ),
    "scheduled bound": Case(TARGET, "MaxCapacity", 9, 0, 5, NIGHT),
    "scheduled count": Case(
        "ECS::Service",
        "DesiredCount",
        2,
        0,
        10,
        siblings={
            TARGET: {
                "ResourceId": "service/c/app",
                "ScalableDimension": "ecs:service:DesiredCount",
                **BOUNDS,
                **NIGHT,
            }
        },
    ),
    "scheduled size": Case(ASG, "MaxSize", "8", 0, 4, siblings=GROUP_NIGHT),
    "scheduled capacity": Case(ASG, "DesiredCapacity", 2, 0, 5, {"MinSize": 1, "MaxSize": 8}, GROUP_NIGHT),
    "next run": Case(
        "AutoScaling::ScheduledAction",
        "StartTime",
        "2030-01-01T09:00:00Z",
        "2030-03-01T09:00:00Z",
        None,
        {"Recurrence": "0 9 * * *"},
    ),
    "scaled index": Case(
        "DynamoDB::Table",
        "GlobalSecondaryIndexes",
        build_indexes(a=5, b=5),
        build_indexes(b=5, a=9),
        build_indexes(a=5, b=9),
        siblings={
            TARGET: {
                "ResourceId": "table/app/index/a",
                "ScalableDimension": "dynamodb:index:ReadCapacityUnits",
                **BOUNDS,
            }
        },
    ),
    "warm index": Case(
        "DynamoDB::Table",
        "GlobalSecondaryIndexes",
        [{"IndexName": "a", "WarmThroughput": {"ReadUnitsPerSecond": 12000}}],
        [{"IndexName": "a", "WarmThroughput": {"ReadUnitsPerSecond": 24000}}],
        [],
    ),
    "MariaDB upgrade": Case(DB, "EngineVersion", "10.6.14", "10.6.20", "10.11.9", {"Engine": "mariadb"}),
    "SQL Server upgrade": Case(DB, "EngineVersion", "15.00.4316.3.v1", "15.00.4420.2.v1", "16.00.4175.1.v1"),
    "Aurora upgrade": Case(
        "RDS::DBCluster",
        "EngineVersion",
        "8.0.mysql_aurora.3.04.0",
        "8.0.mysql_aurora.3.08.2",
        "8.4.mysql_aurora.8.4.0",
    ),
    "Neptune upgrade": Case("Neptune::DBCluster", "EngineVersion", "1.3.1.0", "1.3.4.0", "1.4.0.0"),
    "Redis upgrade": Case(
        "ElastiCache::ReplicationGroup", "EngineVersion", "6.0", "6.2.6", "7.0", {"Engine": "redis"}
    ),
    "platform update": Case(
        "ElasticBeanstalk::Environment",
        "SolutionStackName",
        PLATFORM("4.0.1", "3.11"),
        PLATFORM("4.3.0", "3.11"),
        PLATFORM("4.3.0", "3.12"),
        {"OptionSettings": [{"OptionName": "ManagedActionsEnabled", "Value": "true"}]},
    ),
    "extended support release": Case(
        DB, "EngineVersion", "11.22", "11.22-rds.20240418", "12.22-rds.20250220", {"Engine": "postgres"}
    ),
    "crawler": Case(
        "Glue::Table",
        "TableInput",
        build_table("a"),
        build_table("b", **CRAWLED),
        build_table("b", location="s3://x", **CRAWLED),
        siblings={"Glue::Crawler": {}},
    ),
    "crawler that only adds columns": Case(
        "Glue::Table",
        "TableInput",
        build_table("a"),
        build_table("a", "b", **CRAWLED),
        build_table("b", **CRAWLED),
        siblings={
            "Glue::Crawler": {
                "Configuration": '{"CrawlerOutput":{"Tables":{"AddOrUpdateBehavior":"MergeNewColumns"}}}'
            }
        },
    ),
    "crawler that only logs": Case(
        "Glue::Table",
        "TableInput",
        build_table("a"),
        build_table("a", **CRAWLED),
        build_table("a", "b", **CRAWLED),
        siblings={"Glue::Crawler": {"SchemaChangePolicy": {"UpdateBehavior": "LOG"}}},
    ),
    "scheduled resize": Case(
        "Redshift::Cluster",
        "NumberOfNodes",
        2,
        4,
        3,
        siblings={
            "Redshift::ScheduledAction": {
                "TargetAction": {"ResizeCluster": {"ClusterIdentifier": "app", "NumberOfNodes": 4}}
            }
        },
    ),
    "managed scaling of a fleet": Case(
        "EMR::InstanceFleetConfig",
        "TargetSpotCapacity",
        1,
        4,
        10,
        {"ClusterId": "other"},
        {"EMR::Cluster": {"ManagedScalingPolicy": {"ComputeLimits": {"MaximumCapacityUnits": 9}}}},
    ),
    "suspended scaling": Case(
        "ECS::Service",
        "DesiredCount",
        1,
        2,
        3,
        {"Cluster": "c"},
        {
            "ApplicationAutoScaling::ScalableTarget": {
                "ScalableDimension": "ecs:service:DesiredCount",
                "ResourceId": "service/c/app",
                "MinCapacity": 2,
                "MaxCapacity": 5,
                "SuspendedState": {"DynamicScalingInSuspended": True, "DynamicScalingOutSuspended": True},
            }
        },
    ),
    "postponed schedule": Case(
        "AutoScaling::ScheduledAction",
        "StartTime",
        "2024-01-01T00:00:00Z",
        "2024-01-02T00:00:00Z",
        "2999-01-01T00:00:00Z",
        {"Recurrence": "0 0 * * *"},
    ),
    "malware scanning": Case(
        "S3::Bucket",
        "NotificationConfiguration",
        {"EventBridgeConfiguration": {"EventBridgeEnabled": False}},
        {"EventBridgeConfiguration": {"EventBridgeEnabled": True}},
        siblings={
            "GuardDuty::MalwareProtectionPlan": {"ProtectedResource": {"S3Bucket": {"BucketName": "app"}}}
        },
        declared=False,
    ),
    "SAML certificate": Case(
        "Cognito::UserPoolIdentityProvider",
        "ProviderDetails",
        {"MetadataURL": "a"},
        {"MetadataURL": "a", "ActiveEncryptionCertificate": "MII"},
        {"MetadataURL": "b"},
    ),
    "node total": Case(
        "ElastiCache::ReplicationGroup",
        "NumCacheClusters",
        4,
        6,
        5,
        {"NumNodeGroups": 3, "ReplicasPerNodeGroup": 1},
        declared=False,
    ),
    "global datastore member": Case(
        "ElastiCache::ReplicationGroup",
        "AutomaticFailoverEnabled",
        before=False,
        normal=True,
        settings={"GlobalReplicationGroupId": "other"},
        siblings={"ElastiCache::GlobalReplicationGroup": {"Members": build_members(app="PRIMARY")}},
        declared=False,
    ),
    "global datastore failover": Case(
        "ElastiCache::GlobalReplicationGroup",
        "Members",
        build_members(a="PRIMARY", b="SECONDARY"),
        build_members(b="PRIMARY", a="SECONDARY"),
        build_members(a="PRIMARY", c="SECONDARY"),
    ),
    "replication instance failover": Case(
        "DMS::ReplicationInstance", "AvailabilityZone", "a", "b", None, {"MultiAZ": True}, declared=False
    ),
    "zone failover": Case(DB, "AvailabilityZone", "a", "b", None, {"MultiAZ": True}, declared=False),
    "node failover": Case(
        "ElastiCache::ReplicationGroup",
        "PrimaryClusterId",
        "app-001",
        "app-002",
        "x-001",
        {"AutomaticFailoverEnabled": True},
    ),
    "switchover": Case(
        "RDS::GlobalCluster",
        "SourceDBClusterIdentifier",
        CLUSTER(REGION, "a"),
        CLUSTER("us-east-1", "b"),
        CLUSTER(REGION, "b"),
    ),
    "switchover from a cluster that is declared by name": Case(
        "RDS::GlobalCluster",
        "SourceDBClusterIdentifier",
        "a",
        CLUSTER("us-east-1", "b"),
        CLUSTER(REGION, "b"),
    ),
    "first writer of an empty global cluster": Case(
        "RDS::GlobalCluster", "SourceDBClusterIdentifier", "", CLUSTER(REGION, "a"), "not-an-arn"
    ),
    "switchover back to the stack's region": Case(
        "RDS::GlobalCluster",
        "SourceDBClusterIdentifier",
        CLUSTER("us-east-1", "b"),
        CLUSTER(REGION, "a"),
        CLUSTER("us-east-1", "c"),
    ),
    "writer that is declared by name": Case(
        "RDS::GlobalCluster", "SourceDBClusterIdentifier", "Orders", CLUSTER(REGION, "orders")
    ),
    "cluster member": Case(
        DB,
        "MonitoringInterval",
        10,
        60,
        0,
        {"DBClusterIdentifier": "other"},
        {"RDS::DBCluster": {"MonitoringInterval": 60}},
        declared=False,
    ),
    "attached volume": Case(
        "EC2::Instance",
        "BlockDeviceMappings",
        [],
        [{"DeviceName": "f"}],
        [{"DeviceName": "g"}],
        siblings={"EC2::VolumeAttachment": {"InstanceId": "app", "Device": "f"}},
    ),
    "CodeDeploy hook": Case(
        ASG,
        "LifecycleHookSpecificationList",
        [],
        [{"LifecycleHookName": "CodeDeploy-managed-automatic-launch-deployment-hook-x"}],
        [{"LifecycleHookName": "x"}],
        siblings=CODEDEPLOY,
    ),
    "draining hook": Case(
        ASG,
        "LifecycleHookSpecificationList",
        [],
        [{"LifecycleHookName": "ecs-managed-draining-termination-hook"}],
        siblings={"ECS::CapacityProvider": {"AutoScalingGroupProvider": {"AutoScalingGroupArn": "app"}}},
    ),
    "Shield rule": Case(
        "WAFv2::WebACL", "Rules", [], build_shield_rule("444455556666"), build_shield_rule(ACCOUNT)
    ),
    "new default": Case(
        "S3::Bucket", "BucketEncryption", build_encryption("NONE"), build_encryption("SSE-C"), declared=False
    ),
    "new feature": Case(
        "GuardDuty::Detector",
        "Features",
        [{"Name": "A", "Status": "ENABLED"}],
        [{"Name": name, "Status": "ENABLED"} for name in "AB"],
        [{"Name": "A", "Status": "DISABLED"}],
        declared=False,
    ),
    "service tag": Case(
        "KinesisFirehose::DeliveryStream",
        "Tags",
        [],
        [{"Key": "LogDeliveryEnabled", "Value": "true"}],
        [{"Key": "eks:cluster-name", "Value": "a"}],
    ),
    "automatic deployment": Case(
        "ApiGatewayV2::Stage", "DeploymentId", "a", "b", None, {"AutoDeploy": True}, declared=False
    ),
}


@pytest.mark.parametrize("name", CASES)
def test_controller_change_is_quiet_before_and_after_the_next_deploy(name: str) -> None:
    case = CASES[name]
    live = case.build(case.normal)
    for capture in (None, case.build(case.before), live):
        assert case.resource.scan(capture, live) == (set(), live)


@pytest.mark.parametrize("name", [name for name, case in CASES.items() if case.edited is not None])
def test_value_that_the_controller_cannot_produce_is_reported(name: str) -> None:
    case = CASES[name]
    assert case.resource.scan(case.build(case.before), case.build(case.edited))[0] == {case.name}


@pytest.mark.parametrize(
    "name", [name for name, case in CASES.items() if case.siblings or case.settings.keys() - {"Engine"}]
)
def test_same_change_without_the_controller_is_reported(name: str) -> None:
    case = CASES[name]
    capture = {case.name: case.before}
    resource = Deployed(case.kind, capture if case.declared else {})
    assert resource.scan(capture, {case.name: case.normal})[0] == {case.name}


def test_revert_of_another_field_keeps_shifted_traffic() -> None:
    template = {"Actions": forward(blue=1)}
    _, reverted = Deployed(RULE, template, ECS).scan(template, {"Actions": forward(green=1, sticky=True)})
    assert reverted == {"Actions": forward(green=1)}


def test_upgrade_is_reported_if_aws_or_a_member_says_that_upgrades_are_off() -> None:
    old, new, off = {"EngineVersion": "16.3"}, {"EngineVersion": "16.4"}, {"AutoMinorVersionUpgrade": False}
    assert "EngineVersion" in Deployed(DB, old).scan(old, new | off)[0]
    cluster = Deployed("RDS::DBCluster", old, {DB: {"DBClusterIdentifier": "app", **off}})
    assert cluster.scan(old, new)[0] == {"EngineVersion"}


@pytest.mark.parametrize(("units", "reported"), [(500, set()), (501, {"WarmThroughput"})])
def test_warm_throughput_grows_only_to_a_fixed_capacity(units: int, reported: set[str]) -> None:
    table = {
        "ProvisionedThroughput": {"ReadCapacityUnits": 500},
        "WarmThroughput": {"ReadUnitsPerSecond": 100},
    }
    live = table | {"WarmThroughput": {"ReadUnitsPerSecond": units}}
    assert Deployed("DynamoDB::Table", table).scan(table, live)[0] == reported


def test_kubernetes_upgrade_is_reported_even_after_the_end_of_support() -> None:
    old = {"Version": "1.24"}
    assert Deployed("EKS::Cluster", old).scan(old, {"Version": "1.25"})[0] == {"Version"}


@pytest.mark.parametrize(
    ("crawler", "is_reported"),
    [
        ({"DatabaseName": "Lake"}, False),
        ({"DatabaseName": "logs"}, True),
        ({"Targets": {"CatalogTargets": [{"DatabaseName": "lake", "Tables": ["orders"]}]}}, False),
        ({"Targets": {"CatalogTargets": [{"DatabaseName": "lake", "Tables": ["users"]}]}}, True),
    ],
)
def test_crawler_explains_only_its_own_tables(crawler: Any, *, is_reported: bool) -> None:
    template, live = (
        {"DatabaseName": "lake", "TableInput": {"Name": "orders", **table}}
        for table in (build_table("a"), build_table("b", **CRAWLED))
    )
    reported, _ = Deployed("Glue::Table", template, {"Glue::Crawler": crawler}).scan(template, live)
    assert bool(reported) == is_reported


DEPLOYING = Answer.unknown("it is being deployed", awaits_deployment=True)


@pytest.mark.parametrize("name", ["MaxSize", "DesiredCapacity"])
@pytest.mark.parametrize(
    ("is_deployed", "size", "owners"),
    [
        (YES, 9, []),
        (DEPLOYING, 9, [DEPLOYING]),
        (DEPLOYING, 50, [NO]),
        (Answer.unknown("it failed"), 9, [NO]),
    ],
)
def test_controller_of_another_stack_explains_a_value_only_once_it_is_deployed(
    name: str, is_deployed: Answer, size: int, owners: list[Answer]
) -> None:
    action = ForeignResource(
        stack=StackRef("Team", REGION, SourceKind.CDKD),
        logical_id="Night",
        resource_type="AWS::AutoScaling::ScheduledAction",
        physical_id="night",
        properties={"AutoScalingGroupName": "app", name: 9},
        is_deployed=is_deployed,
    )

    class Team(OtherStacks):
        def find_by_type(self, *type_names: str) -> Iterator[ForeignResource]:
            return iter([action] if action.resource_type in type_names else [])

    group = ResourceState(
        logical_id="App",
        resource_type="AWS::AutoScaling::AutoScalingGroup",
        physical_id="app",
        properties={name: 2},
    )
    context = ComparisonContext(
        region=REGION, account_id=ACCOUNT, siblings={"App": group}, other_stacks=Team()
    )
    assert [
        item.is_foreign for item in compare(group, group.properties, {name: size}, context).changes
    ] == owners
