"""An ECS service whose revert starts a deployment, which completes or fails."""

from scripts.emulator.sample_stacks import Stack
from scripts.emulator.server import Emulator


def add_service(emulator: Emulator, stack: Stack) -> None:
    """Create the service `Web` as a deploy does."""
    ecs = emulator.client("ecs")
    cluster = ecs.create_cluster(clusterName="shop")["cluster"]["clusterArn"]
    definition = _register_definition(emulator)
    service = ecs.create_service(
        cluster=cluster, serviceName="web", taskDefinition=definition, desiredCount=1
    )
    properties = {"Cluster": cluster, "ServiceName": "web", "TaskDefinition": definition, "DesiredCount": 1}
    stack.add("Web", "AWS::ECS::Service", service["service"]["serviceArn"], properties)


def release_new_revision(emulator: Emulator) -> None:
    """Point the service at a task definition that its stack does not declare."""
    definition = _register_definition(emulator)
    emulator.client("ecs").update_service(cluster="shop", service="web", taskDefinition=definition)


def break_declared_revision(emulator: Emulator, stack: Stack) -> None:
    """Make each deployment of the declared task definition fail. See `start_emulator.py`."""
    definition = stack.resources["Web"]["properties"]["TaskDefinition"]
    emulator.client("ecs").tag_resource(resourceArn=definition, tags=[{"key": "cannot-start", "value": ""}])


def _register_definition(emulator: Emulator) -> str:
    container = {"name": "web", "image": "web", "memory": 128}
    response = emulator.client("ecs").register_task_definition(family="web", containerDefinitions=[container])
    return str(response["taskDefinition"]["taskDefinitionArn"])
