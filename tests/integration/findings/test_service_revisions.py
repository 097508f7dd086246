"""Which revisions of an ECS service are drift, if its stack leaves the releases to someone else."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from driftwarden.reports.document import ScanReport
from tests.support.memory.tool_estate import MemoryAccount, build_service, build_task_definition
from tests.support.tables import table

SUBNETS = ["subnet-0123456789abcdef0"]
EXPRESS = "AWS::ECS::ExpressGatewayService"


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch) -> MemoryAccount:
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
    return MemoryAccount(monkeypatch)


def deploy(account: MemoryAccount, controller: str, own: int | None, **others: Any) -> dict[str, Any]:
    """Deploy a service that names only a family, and return its live properties."""
    kind, arn, service = build_service("web")
    declared = service | {"TaskDefinition": "web", "DeploymentController": {"Type": controller}}
    if own:
        others["Task"] = ("AWS::ECS::TaskDefinition", build_task_definition("web", own), {"Family": "web"})
    account.deploy("Shop", Service=(kind, arn, declared), **others)
    live = account.get("Shop", "Service")
    live.update(
        DeploymentController={"type": controller}, TaskDefinition=build_task_definition("web", own or 1)
    )
    return live


def list_drift(account: MemoryAccount, logical_id: str = "Service") -> list[str]:
    findings = [
        item for alert in account.scan("Shop") if alert["kind"] == "drift" for item in alert["findings"]
    ]
    return [item["path"] for item in findings if item["logicalId"] == logical_id]


def build_task_set(number: int, status: str, hours: float, tasks: int = 2) -> dict[str, Any]:
    counts = {"computedDesiredCount": tasks, "runningCount": tasks, "pendingCount": 0}
    created_at = datetime.now(UTC) + timedelta(hours=hours)
    revision = build_task_definition("web", number)
    return {"status": status, "taskDefinition": revision, "createdAt": created_at, **counts}


@table("own", {"a family of the stack": 1, "a family that no stack has": None})
def test_revision_that_the_stack_did_not_register_is_drift(account: MemoryAccount, own: int | None) -> None:
    live = deploy(account, "ECS", own)
    assert list_drift(account) == []
    live["TaskDefinition"] = build_task_definition("web", 2)
    assert list_drift(account) == ["TaskDefinition"]


@table(
    "task_sets, is_drift",
    {
        "pending or rolled-back release": ([(2, "PRIMARY", -5)], False),
        "late release": ([(2, "PRIMARY", 0.5)], False),
        "return to an older revision": ([(2, "PRIMARY", 5)], True),
        "new task set of the stack's release": ([(2, "PRIMARY", -5), (3, "ACTIVE", 0)], False),
        "old task set of a release": ([(3, "PRIMARY", 0), (9, "ACTIVE", -5)], False),
        "old task set that outlasts the release": ([(3, "PRIMARY", -50), (9, "ACTIVE", -60)], True),
        "task set before the old one": ([(3, "PRIMARY", 0), (2, "ACTIVE", -5), (9, "ACTIVE", -9)], True),
        "added task set": ([(3, "PRIMARY", -5), (4, "ACTIVE", 0)], True),
        "added task set with an older revision": ([(3, "PRIMARY", 0), (1, "ACTIVE", 5)], True),
        "task set without tasks": ([(3, "PRIMARY", -5), (4, "ACTIVE", 0, 0)], False),
        "draining task set": ([(3, "PRIMARY", -5), (4, "DRAINING", 0)], False),
    },
)
def test_task_sets(account: MemoryAccount, task_sets: list[Any], is_drift: bool) -> None:
    live = deploy(account, "EXTERNAL", 3)
    live["TaskSets"] = [build_task_set(*item) for item in task_sets]
    live["TaskDefinition"] = live["TaskSets"][0]["taskDefinition"]
    assert list_drift(account) == ["TaskDefinition"] * is_drift


@table(
    "task_sets, is_named",
    {
        "the stack's revision": ([(3, "PRIMARY", 0)], False),
        "return to the declared revision during the update": ([(1, "PRIMARY", 0.5)], True),
        "old task set of a release": ([(3, "PRIMARY", 0), (9, "ACTIVE", -5)], True),
    },
)
def test_revision_that_only_a_release_explains_is_passed_over(
    account: MemoryAccount, task_sets: list[Any], is_named: bool
) -> None:
    kind, arn, service = build_service("web")
    task = ("AWS::ECS::TaskDefinition", build_task_definition("web", 3), {"Family": "web"})
    declared = service | {"DeploymentController": {"Type": "CODE_DEPLOY"}}
    account.deploy("Shop", Service=(kind, arn, declared), Task=task)
    live = account.get("Shop", "Service")
    live.update(DeploymentController={"type": "CODE_DEPLOY"})
    live["TaskSets"] = [build_task_set(*item) for item in task_sets]
    live["TaskDefinition"] = live["TaskSets"][0]["taskDefinition"]
    assert list_drift(account) == []
    (body,) = (body for key, body in account.objects.items() if key.startswith("latest/"))
    (result,) = (item for item in ScanReport.parse(body).resources if item.logical_id == "Service")
    assert ("TaskDefinition" in result.passed_over) is is_named


@table("subnets, paths", {"declared": (SUBNETS, []), "other": (["subnet-0bad"], ["NetworkConfiguration"])})
def test_service_shows_the_network_of_its_task_set(
    account: MemoryAccount, subnets: list[str], paths: list[str]
) -> None:
    task_set = {"Service": "web", "NetworkConfiguration": {"AwsVpcConfiguration": {"Subnets": SUBNETS}}}
    live = deploy(account, "EXTERNAL", 1, Set=("AWS::ECS::TaskSet", "shop|web|ecs-svc/1", task_set))
    network = {"subnets": SUBNETS, "assignPublicIp": "DISABLED"}
    live["NetworkConfiguration"] = {"awsvpcConfiguration": network}
    assert list_drift(account) == []
    network["subnets"] = subnets
    assert [path.partition(".")[0] for path in list_drift(account)] == paths


@table(
    "image, role, paths",
    {
        "new tag": ("registry:5000/web:2", "web", []),
        "digest": ("registry:5000/web@sha256:ab", "web", []),
        "other repository": ("registry:5000/miner:1", "web", ["PrimaryContainer.Image"]),
        "other role": ("registry:5000/web:1", "admin", ["TaskRoleArn"]),
    },
)
def test_express_service(account: MemoryAccount, image: str, role: str, paths: list[str]) -> None:
    def build(image: str, role: str) -> dict[str, Any]:
        return {"PrimaryContainer": {"Image": image}, "TaskRoleArn": f"arn:aws:iam::111122223333:role/{role}"}

    declared = build("registry:5000/web:1", "web")
    account.deploy("Shop", Service=(EXPRESS, build_service("web")[1], declared))
    live = account.get("Shop", "Service")
    live.clear()
    live["ActiveConfigurations"] = [declared | {"CreatedAt": "2026-01-01T00:00:00Z"}]
    assert list_drift(account) == []
    live["ActiveConfigurations"].append(build(image, role) | {"CreatedAt": "2026-02-01T00:00:00Z"})
    assert list_drift(account) == paths
