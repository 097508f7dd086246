"""Stacks that tools manage: routine changes are quiet, others alert, and no output offers a revert."""

import json
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.reports.document import ScanReport
from driftwarden.reports.formats.asff import _format_recommendation
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cloudformation.fake import NESTED
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.tool_estate import (
    BEANSTALK,
    CLUSTER,
    REGION,
    MemoryAccount,
    ToolEstate,
    build_queue,
    build_service,
    build_task_definition,
    get_service_arn,
    get_service_stack,
)
from tests.support.tables import table

TILL = get_service_stack("till")
NODES, GROUP = "eksctl-shop-nodegroup-web", "eksctl-shop-nodegroup-batch"
SOURCE = ("--source", "cloudformation")


@pytest.fixture
def estate(monkeypatch: pytest.MonkeyPatch) -> ToolEstate:
    return ToolEstate(monkeypatch)


def load_report(account: MemoryAccount, stack: str) -> ScanReport:
    return ScanReport.parse(account.objects[f"latest/{ACCOUNT}/{REGION}/cfn.{stack}.json"])


def release(account: MemoryAccount, family: str, revision: int) -> list[dict[str, Any]]:
    account.resources[get_service_arn("till")]["TaskDefinition"] = build_task_definition(family, revision)
    return account.scan(TILL)


def read_objects(account: MemoryAccount, part: str) -> str:
    return "".join(body.decode() for key, body in account.objects.items() if part in key)


@pytest.mark.parametrize(
    ("name", "tool"),
    [
        ("StackSet-AWSControlTowerBP-BASELINE-ROLES-1a2b", "AWS Control Tower"),
        ("StackSet-Datadog-1a2b", "CloudFormation StackSets"),
        ("amplify-shop-dev-1a2b3~auth", "AWS Amplify"),
        ("Shop~eksctl-shop", None),
        ("my-eksctl-shop", None),
        ("shop-prod", None),
    ],
)
def test_root_name_selects_the_tool_of_a_cloudformation_stack(name: str, tool: str | None) -> None:
    found = find_managing_tool(StackRef(name, REGION, SourceKind.CLOUDFORMATION))
    assert (found and found.name) == tool
    assert find_managing_tool(StackRef(name, REGION, SourceKind.CDKD)) is None


@pytest.mark.release
def test_routine_operations_are_listed_but_are_not_drift(estate: ToolEstate) -> None:
    estate.run_fleet()
    before = estate.response["totals"]["byLevel"]
    assert sum(before.values()) == 40
    estate.run_routine_operations(10)
    assert (estate.run_fleet(), estate.response["totals"]["byLevel"]) == ([], before)
    for stack in (TILL, CLUSTER, NODES, GROUP, BEANSTALK):
        report = load_report(estate, stack)
        assert report.exit_status == 0
        assert {bool(f.suppression and f.suppression.managed_by) for f in report.findings} == {True}
    rows = invoke_cli_without_capsys("status", TILL, "--all", "--json").reports["stacks"]
    assert [row.get("findings") or row.get("suppressed") for row in rows] == [None]
    text = invoke_cli_without_capsys("drift", TILL, *SOURCE)
    assert (text.status, "routine change in a stack managed by the ECS console" in text.out) == (0, True)
    assert "nothing to revert" in invoke_cli_without_capsys("drift", TILL, *SOURCE, "--revert", "-y").out


@pytest.mark.parametrize(
    ("stack", "logical_id", "edit"),
    [
        (TILL, "Service", {"TaskDefinition": build_task_definition("till-2", 2)}),
        (TILL, "Service", {"TaskDefinition": build_task_definition("till", 2).replace(ACCOUNT, "4" * 12)}),
        (TILL, "Service", {"DesiredCount": 0}),
        (CLUSTER, "ControlPlane", {"Version": "1.29"}),
        (CLUSTER, "ControlPlane", {"ResourcesVpcConfig": {"EndpointPublicAccess": True}}),
        (CLUSTER, "ControlPlane", {"Tags": [{"Key": "team", "Value": "other"}]}),
        (BEANSTALK, "Instances", {"MaxSize": 100}),
    ],
)
def test_other_changes_are_drift(estate: ToolEstate, stack: str, logical_id: str, edit: Any) -> None:
    estate.run_routine_operations(1)
    assert estate.scan(stack) == []
    estate.get(stack, logical_id).update(edit)
    (alert,) = estate.scan(stack)
    assert [item["path"].split(".")[0] for item in alert["findings"]] == list(edit)


@table(
    "revision, kinds",
    {
        "role by its ARN": ({"taskRoleArn": f"arn:aws:iam::{ACCOUNT}:role/task"}, []),
        "task role": ({"taskRoleArn": "admin"}, ["drift"]),
        "execution role": ({"executionRoleArn": "admin"}, ["drift"]),
        "repository": ({"containerDefinitions": [{"image": "evil.example.com/till:2"}]}, ["drift"]),
    },
)
def test_release_must_keep_repositories_and_roles(
    estate: ToolEstate, revision: Any, kinds: list[str]
) -> None:
    estate.get_revision(build_task_definition("till", 2)).update(revision)
    assert [alert["kind"] for alert in release(estate, "till", 2)] == kinds


def test_revert_of_the_stack_does_not_roll_back_its_releases(estate: ToolEstate) -> None:
    estate.get_revision(build_task_definition("till", 9))["taskRoleArn"] = "admin"
    estate.resources[get_service_arn("till")]["ClusterArn"] = f"arn:aws:ecs:{REGION}:{ACCOUNT}:cluster/shop"
    release(estate, "till", 9)
    plan = invoke_cli_without_capsys("drift", TILL, *SOURCE, "--revert", "--dry-run")
    assert "later releases do not update it" in " ".join(plan.output.split())


def test_releases_from_an_accepted_repository_are_routine(
    estate: ToolEstate, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    for number in (2, 3):
        containers = [{"image": f"new.example.com/till:{number}"}]
        estate.get_revision(build_task_definition("till", number))["containerDefinitions"] = containers
    (alert,) = release(estate, "till", 2)
    assert "accept it, so that its releases do not alert" in json.dumps(alert)
    options = "--reason", "new registry", "--yes", "--control-bucket", "control"
    assert invoke_cli_without_capsys("accept", alert["findings"][0]["id"], *options).status == 0
    estate.scan(TILL)
    assert "drift" not in [alert["kind"] for alert in release(estate, "till", 3)]


def test_new_repository_alerts_once_and_not_for_each_release(estate: ToolEstate) -> None:
    hosts = {2: "new", 3: "new", 4: "evil"}
    for number, host in hosts.items():
        containers = [{"image": f"{host}.example.com/till:{number}"}]
        estate.get_revision(build_task_definition("till", number))["containerDefinitions"] = containers
    assert [len(release(estate, "till", number)) for number in hosts] == [1, 0, 1]


def delete_declared_revision(estate: ToolEstate, monkeypatch: pytest.MonkeyPatch) -> None:
    describe = estate.get_revision

    def get_revision(arn: str) -> Any:
        if arn.endswith(":1"):
            raise build_client_error("ClientException", message="Unable to describe task definition.")
        return describe(arn)

    monkeypatch.setattr(estate, "get_revision", get_revision)


def test_deleting_the_declared_revision_ends_no_finding(
    estate: ToolEstate, monkeypatch: pytest.MonkeyPatch
) -> None:
    estate.get_revision(build_task_definition("till", 2))["taskRoleArn"] = "admin"
    release(estate, "till", 2)
    delete_declared_revision(estate, monkeypatch)
    assert estate.scan(TILL) == []
    assert load_report(estate, TILL).exit_status == 1


def test_releases_are_compared_with_the_snapshot_once_the_declared_revision_is_deleted(
    estate: ToolEstate, monkeypatch: pytest.MonkeyPatch
) -> None:
    estate.scan(TILL)
    delete_declared_revision(estate, monkeypatch)
    assert release(estate, "till", 2) == release(estate, "till", 3) == []
    assert load_report(estate, TILL).exit_status == 0
    for number in (4, 5):
        containers = [{"image": f"evil.example.com/till:{number}"}]
        estate.get_revision(build_task_definition("till", number))["containerDefinitions"] = containers
    (alert,) = release(estate, "till", 4)
    assert (alert["severity"], "evil.example.com/till" in json.dumps(alert)) == ("high", True)
    assert release(estate, "till", 5) == []
    release(estate, "till", 6)
    assert load_report(estate, TILL).exit_status == 0


def test_unreadable_revision_is_a_gap(estate: ToolEstate, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(estate, "get_revision", Mock(side_effect=build_client_error("AccessDeniedException")))
    release(estate, "till", 2)
    report = load_report(estate, TILL)
    assert (report.findings, report.exit_status) == ([], 2)


@table(
    "declared, live, paths",
    {
        "smaller": ((2, 2, 4), (1, 1, 4), []),
        "no nodes": ((2, 2, 4), (0, 0, 8), ["ScalingConfig.DesiredSize", "ScalingConfig.MinSize"]),
        "no nodes, as the template allows": ((0, 2, 4), (0, 0, 3), []),
        "no nodes allowed": ((0, 2, 4), (0, 0, 0), ["ScalingConfig.MaxSize"]),
    },
)
def test_node_group_may_not_be_stopped(
    estate: ToolEstate, declared: Any, live: Any, paths: list[str]
) -> None:
    names = "MinSize", "DesiredSize", "MaxSize"
    sizes = dict(zip(names, declared, strict=True))
    estate.deploy(NODES, Nodes=("AWS::EKS::Nodegroup", "shop/web", {"ScalingConfig": sizes}))
    estate.get(NODES, "Nodes")["ScalingConfig"] = dict(zip(names, live, strict=True))
    assert sorted(item["path"] for alert in estate.scan(NODES) for item in alert["findings"]) == paths


def test_release_is_drift_in_a_stack_that_no_tool_manages(estate: ToolEstate) -> None:
    estate.deploy("Till", Service=build_service("till"))
    estate.run_routine_operations(1)
    assert [alert["kind"] for alert in estate.scan("Till")] == ["drift"]


def test_routine_change_in_a_nested_stack_is_quiet(estate: ToolEstate) -> None:
    child = estate.deploy(f"{TILL}-Child-1A", Service=build_service("till"))
    estate.api.deploy(TILL, {"Child": (NESTED, child.arn, {})})
    assert release(estate, "till", 2) == []
    assert len(load_report(estate, f"{TILL}~Child").findings) == 1


def test_upgrade_that_only_the_snapshot_shows_is_routine(estate: ToolEstate) -> None:
    nodes = estate.get(NODES, "Nodes")
    nodes |= {"Version": "1.30", "ReleaseVersion": "1.30.4-20241024"}
    estate.scan(NODES)
    nodes |= {"Version": "1.31", "ReleaseVersion": "1.31.2-20241115"}
    assert estate.scan(NODES) == []
    assert {finding.expected_from for finding in load_report(estate, NODES).findings} == {"snapshot"}


def test_critical_change_is_never_routine(estate: ToolEstate, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    rule = 'logical_id = "Service"\npath = "TaskDefinition"\nlevel = "critical"\nreason = "change freeze"'
    estate.objects["ignore.toml"] = f"[[severity]]\n{rule}".encode()
    assert [alert["severity"] for alert in release(estate, "till", 2)] == ["critical"]


def test_finding_of_an_earlier_release_ends_without_an_alert(
    estate: ToolEstate, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as earlier:
        earlier.setattr("driftwarden.core.managed_stacks.TOOLS", ())
        assert len(release(estate, "till", 2)) == 1
    assert (estate.scan(TILL), estate.response["exitStatus"]) == ([], 0)
    (finding,) = json.loads(read_objects(estate, "findings/"))["findings"]
    assert finding["state"] == "resolved"
    assert "a routine change in a stack managed by" in read_objects(estate, "events/")
    assert release(estate, "till", 3) == []


def test_return_to_the_family_ends_the_finding_with_its_reason(estate: ToolEstate) -> None:
    assert [alert["kind"] for alert in release(estate, "other", 1)] == ["drift"]
    (alert,) = release(estate, "till", 2)
    assert alert["kind"] == "resolved"
    assert "A routine change" in estate.messages[-1]["default"]
    assert [alert["kind"] for alert in release(estate, "other", 1)] == ["drift"]


@pytest.mark.parametrize("is_deleted", [False, True])
def test_outputs_name_the_tool_and_offer_no_revert(
    estate: ToolEstate, monkeypatch: pytest.MonkeyPatch, is_deleted: bool
) -> None:
    monkeypatch.setenv("HAS_GATE", "true")
    stack, queue = "StackSet-Jobs-1a2b", build_queue("jobs")
    estate.deploy(stack, Queue=queue)
    estate.resources[queue[1]]["VisibilityTimeout"] = 5
    if is_deleted:
        del estate.resources[queue[1]]
    (alert,) = estate.scan(stack)
    report = load_report(estate, stack)
    commands = (
        ("drift", stack, *SOURCE),
        ("drift", stack, *SOURCE, "--format", "markdown"),
        ("explain", report.findings[0].id),
        ("status",),
        ("status", "--format", "html"),
    )
    for text in (
        json.dumps(alert),
        estate.messages[-1]["default"],
        read_objects(estate, ".html"),
        _format_recommendation(report, report.findings[0]),
        *(invoke_cli_without_capsys(*command).out for command in commands),
    ):
        assert "managed by CloudFormation StackSets" in text
        assert not [offer for offer in ("--revert", "revert request", "REVERT_DRIFT") if offer in text]


def test_own_stack_is_offered_no_command_that_refuses_it(estate: ToolEstate) -> None:
    stack, queue = "Monitoring", build_queue("jobs")
    estate.deploy(stack, Queue=queue)
    estate.api.deploy(stack, {"Queue": queue}, outputs={"DriftwardenDeployment": "Driftwarden"})
    estate.resources[queue[1]]["VisibilityTimeout"] = 5
    (alert,) = estate.scan(stack)
    for text in (
        json.dumps(alert),
        estate.messages[-1]["default"],
        read_objects(estate, ".html"),
        invoke_cli_without_capsys("explain", load_report(estate, stack).findings[0].id).out,
    ):
        assert "never reverts its own stacks" in text
        assert not [offer for offer in ("--revert", "revert request", "driftwarden keep") if offer in text]
