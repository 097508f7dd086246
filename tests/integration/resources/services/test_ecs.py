"""Reverts of ECS clusters and services."""

from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ResourceState
from driftwarden.remediation.model.plan import RefusalKind
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, Sandbox
from tests.support.scanners import make_record

PREFIX = f"arn:aws:ecs:us-east-1:{ACCOUNT}"
CLUSTER = f"{PREFIX}:cluster/shop"
SERVICE = f"{PREFIX}:service/shop/web"
TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]
ECS_TAGS = [{"key": "Stage", "value": "prod"}, {"key": "Team", "value": "shop"}]
EDITED = [{"key": "Stage", "value": "test"}, {"key": "Owner", "value": "me"}]


class Containers:
    """A cluster with a service in it."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.ecs = sandbox.client("ecs")
        self.ecs.create_cluster(
            clusterName="shop",
            settings=[{"name": "containerInsights", "value": "enabled"}],
            capacityProviders=["FARGATE"],
            tags=ECS_TAGS,
        )
        self.register_task("1")
        result = self.ecs.create_service(
            cluster="shop",
            serviceName="web",
            taskDefinition="web:1",
            desiredCount=2,
            launchType="FARGATE",
            tags=ECS_TAGS,
        )
        self.service = result["service"]["serviceArn"]

    def register_task(self, image: str) -> str:
        container = {"name": "web", "image": image, "memory": 128}
        result = self.ecs.register_task_definition(family="web", containerDefinitions=[container])
        return str(result["taskDefinition"]["taskDefinitionArn"])

    def update(self, **fields: Any) -> None:
        self.ecs.update_service(cluster="shop", service="web", **fields)

    def record_service(self) -> None:
        template = {"Cluster": CLUSTER, "ServiceName": "web", "Tags": TAGS}
        self.sandbox.record("Web", "AWS::ECS::Service", self.service, template)


@pytest.fixture
def containers(sandbox: Sandbox) -> Containers:
    return Containers(sandbox)


def test_reverts_container_insights(containers: Containers) -> None:
    containers.sandbox.record("Cluster", "AWS::ECS::Cluster", "shop", {"Tags": TAGS})

    def edit() -> None:
        settings = [{"name": "containerInsights", "value": "disabled"}]
        containers.ecs.update_cluster(cluster="shop", settings=settings)

    calls = containers.sandbox.assert_round_trip("Cluster", edit, expect=["ClusterSettings"])
    settings = [{"name": "containerInsights", "value": "enabled"}]
    assert calls == [("UpdateCluster", {"cluster": CLUSTER, "settings": settings})]


@pytest.mark.parametrize("kind", ["cluster", "service"])
def test_sends_only_tag_difference(containers: Containers, kind: str) -> None:
    if kind == "cluster":
        containers.sandbox.record("Web", "AWS::ECS::Cluster", "shop", {"Tags": TAGS})
    else:
        containers.record_service()
    arn = CLUSTER if kind == "cluster" else containers.service

    def edit() -> None:
        containers.ecs.tag_resource(resourceArn=arn, tags=EDITED)
        containers.ecs.untag_resource(resourceArn=arn, tagKeys=["Team"])

    calls = containers.sandbox.assert_round_trip("Web", edit, expect=["Tags"])
    assert calls == [
        ("UntagResource", {"resourceArn": arn, "tagKeys": ["Owner"]}),
        ("TagResource", {"resourceArn": arn, "tags": ECS_TAGS}),
    ]


def stub_cluster(**fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    result = {"clusterArn": CLUSTER, "clusterName": "shop", "status": "ACTIVE", **fields}
    return make_record("ECS::Cluster", physical_id="shop"), {"DescribeClusters": {"clusters": [result]}}


def test_capacity_providers_and_strategy_are_put_together() -> None:
    strategy = [{"capacityProvider": "FARGATE", "weight": 1, "base": 0}]
    record, responses = stub_cluster(capacityProviders=["FARGATE"], defaultCapacityProviderStrategy=strategy)
    assert capture_writes(record, responses, {"CapacityProviders": ["FARGATE", "FARGATE_SPOT"]}) == [
        (
            "PutClusterCapacityProviders",
            {
                "cluster": CLUSTER,
                "capacityProviders": ["FARGATE", "FARGATE_SPOT"],
                "defaultCapacityProviderStrategy": strategy,
            },
        )
    ]


def test_unsets_undeclared_cluster_settings() -> None:
    record, responses = stub_cluster(
        settings=[{"name": "containerInsights", "value": "enhanced"}],
        serviceConnectDefaults={"namespace": "arn:of:a:namespace"},
        capacityProviders=["FARGATE"],
    )
    desired: dict[str, Any] = {"ClusterSettings": [], "ServiceConnectDefaults": {}, "CapacityProviders": []}
    assert capture_writes(record, responses, desired) == [
        (
            "PutClusterCapacityProviders",
            {"cluster": CLUSTER, "capacityProviders": [], "defaultCapacityProviderStrategy": []},
        ),
        (
            "UpdateCluster",
            {
                "cluster": CLUSTER,
                "settings": [{"name": "containerInsights", "value": "disabled"}],
                "serviceConnectDefaults": {"namespace": ""},
            },
        ),
    ]


def test_reverts_execute_command_configuration() -> None:
    record, responses = stub_cluster(configuration={"executeCommandConfiguration": {"logging": "NONE"}})
    desired = {"ExecuteCommandConfiguration": {"Logging": "DEFAULT"}}
    configuration = {"executeCommandConfiguration": {"logging": "DEFAULT"}}
    assert capture_writes(record, responses, {"Configuration": desired}) == [
        ("UpdateCluster", {"cluster": CLUSTER, "configuration": configuration})
    ]


def test_keeps_sibling_owned_capacity_providers(containers: Containers) -> None:
    sandbox = containers.sandbox
    sandbox.record("Cluster", "AWS::ECS::Cluster", "shop")
    associated = {"Cluster": "shop", "CapacityProviders": ["FARGATE_SPOT"]}
    sandbox.record(
        "Association",
        "AWS::ECS::ClusterCapacityProviderAssociations",
        "shop",
        associated,
        observed=False,
        provisionedBy="cc-api",
    )
    put = containers.ecs.put_cluster_capacity_providers
    put(cluster="shop", capacityProviders=["FARGATE", "FARGATE_SPOT"], defaultCapacityProviderStrategy=[])
    assert "Cluster" not in sandbox.find_drift()

    put(cluster="shop", capacityProviders=["FARGATE_SPOT"], defaultCapacityProviderStrategy=[])
    sandbox.clear_calls()
    sandbox.revert()
    ((_, request),) = sandbox.calls
    assert request["capacityProviders"] == ["FARGATE", "FARGATE_SPOT"]


def test_reverts_unscaled_desired_count(containers: Containers) -> None:
    containers.record_service()
    calls = containers.sandbox.assert_round_trip(
        "Web", lambda: containers.update(desiredCount=5), expect=["DesiredCount"]
    )
    request = {"cluster": CLUSTER, "service": containers.service, "desiredCount": 2}
    assert calls == [("UpdateService", request)]


def scale(containers: Containers, minimum: int = 1) -> None:
    """Let Application Auto Scaling set the count of the service, from outside of the stack."""
    containers.sandbox.client("application-autoscaling").register_scalable_target(
        ServiceNamespace="ecs",
        ResourceId="service/shop/web",
        ScalableDimension="ecs:service:DesiredCount",
        MinCapacity=minimum,
        MaxCapacity=9,
    )


def test_scaled_desired_count_is_never_sent(containers: Containers) -> None:
    containers.record_service()
    scale(containers)
    containers.update(desiredCount=5, enableExecuteCommand=True)
    containers.sandbox.clear_calls()

    plan = containers.sandbox.plan()

    assert "Application Auto Scaling" in plan.refused[0].reason
    containers.sandbox.revert(plan)
    assert not any("desiredCount" in request for _, request in containers.sandbox.calls)


def test_zero_that_auto_scaling_allows_is_never_reverted(containers: Containers) -> None:
    containers.record_service()
    scale(containers, minimum=0)
    containers.update(desiredCount=0)

    assert "Application Auto Scaling" in containers.sandbox.plan().refused[0].reason


def test_tag_drift_sends_no_count(containers: Containers) -> None:
    containers.record_service()
    scale(containers)
    containers.ecs.untag_resource(resourceArn=containers.service, tagKeys=["Team"])
    containers.sandbox.clear_calls()
    containers.sandbox.revert()
    assert containers.sandbox.list_writes() == ["TagResource"]


def test_task_definition_rollback_warns(containers: Containers) -> None:
    containers.record_service()
    newer = containers.register_task("2")
    calls = containers.sandbox.assert_round_trip(
        "Web", lambda: containers.update(taskDefinition=newer), expect=["TaskDefinition"]
    )
    assert [(operation, sorted(params)) for operation, params in calls] == [
        ("UpdateService", ["cluster", "service", "taskDefinition"])
    ]
    containers.update(taskDefinition=newer)
    assert "undoes a later release or rollback" in " ".join(containers.sandbox.list_warnings())


def stub_service(**fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    result = {
        "serviceArn": SERVICE,
        "clusterArn": CLUSTER,
        "serviceName": "web",
        "status": "ACTIVE",
        "launchType": "FARGATE",
        **fields,
    }
    return make_record("ECS::Service", physical_id=SERVICE), {"DescribeServices": {"services": [result]}}


def test_reverts_service_in_one_request() -> None:
    record, responses = stub_service()
    desired = {
        "NetworkConfiguration": {
            "AwsvpcConfiguration": {"Subnets": ["subnet-1"], "AssignPublicIp": "DISABLED"}
        },
        "DeploymentConfiguration": {
            "DeploymentCircuitBreaker": {"Enable": True, "Rollback": True},
            "MaximumPercent": 200,
        },
        "EnableExecuteCommand": False,
    }
    assert capture_writes(record, responses, desired) == [
        (
            "UpdateService",
            {
                "cluster": CLUSTER,
                "service": SERVICE,
                "networkConfiguration": {
                    "awsvpcConfiguration": {"subnets": ["subnet-1"], "assignPublicIp": "DISABLED"}
                },
                "deploymentConfiguration": {
                    "deploymentCircuitBreaker": {"enable": True, "rollback": True},
                    "maximumPercent": 200,
                },
                "enableExecuteCommand": False,
            },
        )
    ]


@pytest.mark.parametrize(
    ("name", "desired", "field", "value"),
    [
        ("PlatformVersion", "", "platformVersion", "LATEST"),
        ("HealthCheckGracePeriodSeconds", "", "healthCheckGracePeriodSeconds", 0),
        ("PropagateTags", "", "propagateTags", "NONE"),
        ("LoadBalancers", [], "loadBalancers", []),
        ("PlacementConstraints", [], "placementConstraints", []),
        ("PlacementStrategies", [], "placementStrategy", []),
    ],
)
def test_unset_properties_send_reset_values(name: str, desired: Any, field: str, value: Any) -> None:
    record, responses = stub_service()
    ((_, request),) = capture_writes(record, responses, {name: desired})
    assert request[field] == value


def test_capacity_strategy_change_forces_deployment() -> None:
    record, responses = stub_service(launchType="")
    ((_, request),) = capture_writes(
        record, responses, {"CapacityProviderStrategy": [{"CapacityProvider": "FARGATE"}]}
    )
    assert request["capacityProviderStrategy"] == [{"capacityProvider": "FARGATE"}]
    assert request["forceNewDeployment"] is True


@pytest.mark.parametrize("controller", ["CODE_DEPLOY", "EXTERNAL"])
def test_refuses_changes_owned_by_external_controller(controller: str) -> None:
    record, responses = stub_service(deploymentController={"type": controller})
    with pytest.raises(UpdateFailed, match=controller):
        capture_writes(record, responses, {"TaskDefinition": "web:1", "EnableExecuteCommand": True})


def test_refuses_launch_type_change(containers: Containers) -> None:
    containers.record_service()
    baseline = containers.sandbox.read("Web") | {"LaunchType": "EC2"}
    containers.sandbox.record(
        "Web", "AWS::ECS::Service", containers.service, baseline, observedProperties=baseline
    )
    (refused,) = containers.sandbox.plan().refused
    assert refused.kind is RefusalKind.UPDATE_NOT_SUPPORTED


def test_a_task_definition_itself_is_never_updated(containers: Containers) -> None:
    arn = f"{PREFIX}:task-definition/web:1"
    containers.sandbox.record("Task", "AWS::ECS::TaskDefinition", arn)
    baseline = containers.sandbox.read("Task") | {"Cpu": "256"}
    containers.sandbox.record("Task", "AWS::ECS::TaskDefinition", arn, baseline, observedProperties=baseline)
    (refused,) = containers.sandbox.plan().refused
    assert refused.kind is RefusalKind.UPDATE_NOT_SUPPORTED
