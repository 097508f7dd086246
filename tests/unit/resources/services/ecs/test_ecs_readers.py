"""ECS clusters, services and task definitions."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses

ARN = "arn:aws:ecs:eu-central-1:111122223333"
SERVICE = f"{ARN}:service/main/web"
TASK = f"{ARN}:task-definition/web:3"


def stub_service(responses: StubResponses, **fields: Any) -> None:
    result = {"serviceName": "web", "clusterArn": f"{ARN}:cluster/main", **fields}
    responses["ecs:DescribeServices"] = {"services": [result], "failures": []}


def stub_task_definition(responses: StubResponses, **fields: Any) -> None:
    responses["ecs:DescribeTaskDefinition"] = {
        "taskDefinition": {"family": "web", "status": "ACTIVE", **fields}
    }


def get_properties(result: Any) -> Any:
    assert isinstance(result, LiveResource)
    return result.properties


def test_cluster_has_capitalized_keys_and_empty_lists(responses: StubResponses, read: ResourceReader) -> None:
    cluster = {
        "clusterName": "main",
        "status": "ACTIVE",
        "settings": [{"name": "containerInsights", "value": "enabled"}],
        "configuration": {"executeCommandConfiguration": {"logging": "DEFAULT"}},
        "serviceConnectDefaults": {"namespace": "ns"},
        "tags": [{"key": "team", "value": "a"}],
    }
    responses["ecs:DescribeClusters"] = {"clusters": [cluster]}

    assert read("AWS::ECS::Cluster", "main") == LiveResource(
        {
            "ClusterName": "main",
            "CapacityProviders": [],
            "DefaultCapacityProviderStrategy": [],
            "ClusterSettings": [{"Name": "containerInsights", "Value": "enabled"}],
            "Configuration": {"ExecuteCommandConfiguration": {"Logging": "DEFAULT"}},
            "ServiceConnectDefaults": {"Namespace": "ns"},
            "Tags": [{"Key": "team", "Value": "a"}],
        }
    )


@pytest.mark.parametrize(
    ("resource_type", "operation", "member"),
    [
        ("AWS::ECS::Cluster", "DescribeClusters", "clusters"),
        ("AWS::ECS::Service", "DescribeServices", "services"),
    ],
)
class TestDescribeFailures:
    """An entry in `failures` means deletion only if its reason is MISSING."""

    def test_missing_is_deleted(
        self, responses: StubResponses, read: ResourceReader, resource_type: str, operation: str, member: str
    ) -> None:
        responses[f"ecs:{operation}"] = {member: [], "failures": [{"arn": "x", "reason": "MISSING"}]}
        assert read(resource_type, "main") == DeletedResource()

    def test_any_other_failure_is_unreadable(
        self, responses: StubResponses, read: ResourceReader, resource_type: str, operation: str, member: str
    ) -> None:
        responses[f"ecs:{operation}"] = {member: [], "failures": [{"arn": "x", "reason": "ACCESS_DENIED"}]}
        result = read(resource_type, "main")
        assert isinstance(result, ReadFailure)
        assert (result.operation, result.code) == (f"ecs:{operation}", "ACCESS_DENIED")

    def test_inactive_is_deleted(
        self, responses: StubResponses, read: ResourceReader, resource_type: str, operation: str, member: str
    ) -> None:
        name = f"{member[:-1]}Name"
        responses[f"ecs:{operation}"] = {member: [{name: "main", "status": "INACTIVE"}]}
        assert read(resource_type, "main") == DeletedResource()

    def test_empty_response_is_unreadable(
        self, responses: StubResponses, read: ResourceReader, resource_type: str, operation: str, member: str
    ) -> None:
        responses[f"ecs:{operation}"] = {}
        result = read(resource_type, "main")
        assert isinstance(result, ReadFailure)
        assert result.empty_response

    def test_denied_call_is_unreadable(
        self, responses: StubResponses, read: ResourceReader, resource_type: str, operation: str, member: str
    ) -> None:
        responses.add_error(f"ecs:{operation}", "AccessDeniedException", status=403)
        result = read(resource_type, "main")
        assert isinstance(result, ReadFailure)
        assert result.action == f"ecs:{operation}"

    def test_cluster_not_found_is_deleted(
        self, responses: StubResponses, read: ResourceReader, resource_type: str, operation: str, member: str
    ) -> None:
        responses.add_error(f"ecs:{operation}", "ClusterNotFoundException")
        assert read(resource_type, "main") == DeletedResource()


@pytest.mark.parametrize(
    ("physical_id", "template", "cluster", "name"),
    [
        ("main|web", {}, "main", "web"),
        (SERVICE, {}, "main", SERVICE),
        (f"{ARN}:service/web", {"Cluster": "main"}, "main", f"{ARN}:service/web"),
        ("web", {"Cluster": "main"}, "main", "web"),
        ("web", {}, "default", "web"),
    ],
)
def test_resolves_service_cluster(
    responses: StubResponses,
    read: ResourceReader,
    physical_id: str,
    template: dict[str, Any],
    cluster: str,
    name: str,
) -> None:
    stub_service(responses)

    assert isinstance(read("AWS::ECS::Service", physical_id, template), LiveResource)
    assert responses.get_requests("ecs:DescribeServices") == [
        {"cluster": cluster, "services": [name], "include": ["TAGS"]}
    ]


def test_unconfigured_service_has_empty_values(responses: StubResponses, read: ResourceReader) -> None:
    stub_service(responses)

    assert read("AWS::ECS::Service", SERVICE) == LiveResource(
        {
            "ServiceName": "web",
            "Cluster": f"{ARN}:cluster/main",
            "DeploymentController": {"Type": "ECS"},
            "LoadBalancers": [],
            "PlacementConstraints": [],
            "ServiceRegistries": [],
            "CapacityProviderStrategy": [],
            "Tags": [],
        }
    )


def test_strategies_depend_on_launch_type(responses: StubResponses, read: ResourceReader) -> None:
    stub_service(responses, launchType="EC2")
    on_ec2 = get_properties(read("AWS::ECS::Service", SERVICE))
    stub_service(responses, launchType="FARGATE", placementStrategy=[{"type": "spread"}])
    on_fargate = get_properties(read("AWS::ECS::Service", SERVICE))

    assert on_ec2["PlacementStrategies"] == on_ec2["PlacementStrategy"] == []
    assert "CapacityProviderStrategy" not in on_ec2
    assert on_fargate["PlacementStrategies"] == on_fargate["PlacementStrategy"] == [{"Type": "spread"}]


def test_preserves_hook_detail_keys(responses: StubResponses, read: ResourceReader) -> None:
    hook = {"hookTargetArn": "arn", "hookDetails": {"myKey": {"inner": 1}}}
    stub_service(responses, deploymentConfiguration={"maximumPercent": 200, "lifecycleHooks": [hook]})

    assert get_properties(read("AWS::ECS::Service", SERVICE))["DeploymentConfiguration"] == {
        "MaximumPercent": 200,
        "LifecycleHooks": [{"HookTargetArn": "arn", "HookDetails": {"myKey": {"inner": 1}}}],
    }


def test_container_omits_defaults_and_preserves_user_maps(
    responses: StubResponses, read: ResourceReader
) -> None:
    container = {
        "name": "web",
        "image": "web:1",
        "cpu": 0,
        "memory": 0,
        "versionConsistency": "enabled",
        "essential": False,
        "environment": [],
        "dockerLabels": {"my.label": "x"},
        "logConfiguration": {"logDriver": "awslogs", "options": {"awslogs-group": "g"}},
        "linuxParameters": {
            "capabilities": {"add": [], "drop": []},
            "devices": [],
            "initProcessEnabled": True,
        },
    }
    stub_task_definition(responses, containerDefinitions=[container])

    assert get_properties(read("AWS::ECS::TaskDefinition", TASK))["ContainerDefinitions"] == [
        {
            "Name": "web",
            "Image": "web:1",
            "Memory": 0,
            "Essential": False,
            "DockerLabels": {"my.label": "x"},
            "LogConfiguration": {"LogDriver": "awslogs", "Options": {"awslogs-group": "g"}},
            "LinuxParameters": {"InitProcessEnabled": True},
        }
    ]


def test_volumes_and_proxy_have_cloudformation_names(responses: StubResponses, read: ResourceReader) -> None:
    volumes = [
        {
            "name": "efs",
            "efsVolumeConfiguration": {"fileSystemId": "fs-1", "authorizationConfig": {"iam": "ENABLED"}},
        },
        {"name": "fsx", "fsxWindowsFileServerVolumeConfiguration": {"fileSystemId": "fs-2"}},
        {"name": "docker", "dockerVolumeConfiguration": {"driverOpts": {"o": "1"}, "labels": {"a": "b"}}},
    ]
    stub_task_definition(
        responses, volumes=volumes, proxyConfiguration={"properties": [{"name": "AppPorts", "value": "80"}]}
    )

    result = get_properties(read("AWS::ECS::TaskDefinition", TASK))

    assert result["Volumes"] == [
        {
            "Name": "efs",
            "EFSVolumeConfiguration": {"FilesystemId": "fs-1", "AuthorizationConfig": {"IAM": "ENABLED"}},
        },
        {"Name": "fsx", "FSxWindowsFileServerVolumeConfiguration": {"FileSystemId": "fs-2"}},
        {"Name": "docker", "DockerVolumeConfiguration": {"DriverOpts": {"o": "1"}, "Labels": {"a": "b"}}},
    ]
    assert result["ProxyConfiguration"] == {
        "ProxyConfigurationProperties": [{"Name": "AppPorts", "Value": "80"}]
    }


def test_reads_task_definition_tags(responses: StubResponses, read: ResourceReader) -> None:
    stub_task_definition(responses, cpu="256", ephemeralStorage={"sizeInGiB": 30})
    responses["ecs:DescribeTaskDefinition"]["tags"] = [{"key": "team", "value": "a"}]

    assert read("AWS::ECS::TaskDefinition", TASK) == LiveResource(
        {
            "Family": "web",
            "Cpu": "256",
            "EphemeralStorage": {"SizeInGiB": 30},
            "RequiresCompatibilities": [],
            "PlacementConstraints": [],
            "ContainerDefinitions": [],
            "Volumes": [],
            "Tags": [{"Key": "team", "Value": "a"}],
        }
    )


def test_deregistered_task_definition_is_deleted(responses: StubResponses, read: ResourceReader) -> None:
    stub_task_definition(responses, status="INACTIVE")

    assert read("AWS::ECS::TaskDefinition", TASK) == DeletedResource()


@pytest.mark.parametrize(
    ("message", "is_deleted"),
    [("Unable to describe task definition.", True), ("You may not do this.", False)],
)
def test_client_error_message_decides_deletion(
    responses: StubResponses, read: ResourceReader, message: str, is_deleted: bool
) -> None:
    responses.add_error("ecs:DescribeTaskDefinition", "ClientException")
    responses["ecs:DescribeTaskDefinition"].response["Error"]["Message"] = message

    result = read("AWS::ECS::TaskDefinition", TASK)

    assert result == DeletedResource() if is_deleted else isinstance(result, ReadFailure)
