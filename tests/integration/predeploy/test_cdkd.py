"""The pre-deploy check of cdkd stacks, and how a finding ends when a deploy undoes the edit."""

import json
from copy import deepcopy
from pathlib import Path
from typing import Any

import boto3
import pytest

from driftwarden.core.model import LiveResource
from driftwarden.findings.model.finding import CLOSURE_REASONS, FindingState
from tests.support.cloudformation.assembly import get_verdicts, write_assembly
from tests.support.handlers.scanner import ScannerHarness
from tests.support.handlers.shop_stack import ShopStack, deploy, edit, queue, run, shop

__all__ = ["queue", "shop"]

TIMEOUT = "Orders:VisibilityTimeout"
ACCOUNT_AND_REGION = "123456789012-us-east-1"


def build_template(stack: ShopStack, logical_id: str = "Orders", **properties: Any) -> Any:
    resources = {
        name: {"Type": row["resourceType"], "Properties": deepcopy(row["properties"])}
        for name, row in stack.rows.items()
    }
    resources[logical_id]["Properties"] |= properties
    return {"Resources": resources}


def predict(directory: Path, template: Any, others: Any = None, **options: Any) -> str:
    write_assembly(directory, {**(others or {}), "Shop": template}, **options)
    return get_verdicts(run("predeploy", str(directory), "Shop", "--json"))[TIMEOUT]


def record(stack: ShopStack, **properties: Any) -> None:
    """Record deployed values that the queue does not show, and edit its timeout."""
    stack.rows["Orders"]["properties"] |= properties
    stack.write_state()
    edit(stack, VisibilityTimeout=90)


@pytest.mark.parametrize(
    ("properties", "verdict"),
    [
        ({}, "stays"),
        ({"VisibilityTimeout": 90}, "adopted"),
        ({"VisibilityTimeout": 45}, "overwritten"),
        ({"VisibilityTimeout": "30"}, "overwritten"),
        ({"QueueName": "other"}, "overwritten"),
        ({"Tags": [{"Key": "team", "Value": "orders"}]}, "mayBeOverwritten"),
    ],
)
def test_verdict_follows_the_new_properties(
    queue: ShopStack, tmp_path: Path, properties: Any, verdict: str
) -> None:
    record(queue)
    assert predict(tmp_path, build_template(queue, **properties)) == verdict


def test_adoption_that_only_cdkd_deploys_as_a_replacement_fails(
    queue: ShopStack, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    row = {"resourceType": "AWS::AppSync::GraphQLApi", "physicalId": "api"}
    queue.rows = {"Api": row | {"properties": {"Visibility": "GLOBAL"}}}
    queue.write_state()
    live = LiveResource({"Visibility": "PRIVATE"})
    monkeypatch.setattr("driftwarden.scan.resource.scanner.run_read", lambda _: live)
    monkeypatch.setattr("driftwarden.scan.resource.scanner.find_parent_type", lambda _: None)
    write_assembly(tmp_path, {"Shop": build_template(queue, "Api", Visibility="PRIVATE")})
    result = run("predeploy", str(tmp_path), "Shop", "--json", "--fail-on", "critical")
    assert (result.status, get_verdicts(result)) == (1, {"Api:Visibility": "replacesResource"})


def test_cdkd_ignores_stack_tags_and_metadata_and_records_the_deletion_policy(
    queue: ShopStack, tmp_path: Path
) -> None:
    record(queue)
    new = build_template(queue)
    new["Resources"]["Orders"] |= {"Metadata": {"note": "new"}, "DeletionPolicy": "Retain"}
    assert predict(tmp_path, new, tags={"team": "orders"}) == "stays"
    assert predict(tmp_path, {"Resources": {}}) == "overwritten"
    queue.rows["Orders"]["deletionPolicy"] = "Retain"
    record(queue)
    assert predict(tmp_path, {"Resources": {}}) == "stays"


def test_parameters_take_their_defaults(queue: ShopStack, tmp_path: Path) -> None:
    record(queue)
    new = build_template(queue, VisibilityTimeout={"Ref": "Seconds"})
    for default, verdict in (
        ({"Default": 30}, "stays"),
        ({"Default": 45}, "overwritten"),
        ({}, "undetermined"),
    ):
        assert predict(tmp_path, new | {"Parameters": {"Seconds": {"Type": "Number", **default}}}) == verdict


def test_number_parameter_is_read_as_cdkd_reads_it(queue: ShopStack, tmp_path: Path) -> None:
    record(queue)
    new = build_template(queue, VisibilityTimeout={"Ref": "Seconds"})
    assert (
        predict(tmp_path, new | {"Parameters": {"Seconds": {"Type": "Number", "Default": "3e1"}}}) == "stays"
    )


def test_references_use_the_state_until_cdkd_replaces_their_target(queue: ShopStack, tmp_path: Path) -> None:
    queue.rows["Api"] = {
        "physicalId": "api",
        "resourceType": "AWS::ApiGateway::RestApi",
        "properties": {"Name": "a"},
    }
    queue.rows["Api"]["attributes"] = {"RootResourceId": "root"}
    properties = {"RestApiId": "api", "ParentId": "root"}
    queue.rows["Path"] = {
        "physicalId": "api|p1",
        "resourceType": "AWS::ApiGateway::Resource",
        "properties": properties,
    }
    record(queue, Note="p1 root us-east-1b")
    zone = {"Fn::Select": [1, {"Fn::GetAZs": ""}]}
    new = build_template(queue, Note={"Fn::Sub": ["${Path} ${Api.RootResourceId} ${Zone}", {"Zone": zone}]})
    new["Resources"]["Api"]["Properties"]["Description"] = "new"
    assert predict(tmp_path, new) == "stays"
    new["Resources"]["Api"]["Properties"]["Name"] = "b"
    assert predict(tmp_path, new) == "mayBeOverwritten"


def test_asset_locations_and_parameters_are_resolved_as_cdkd_does(
    harness: ScannerHarness, queue: ShopStack, tmp_path: Path
) -> None:
    boto3.client("ssm").put_parameter(Name="/key", Value="1.zip", Type="String")
    record(queue, Note="own-assets/1.zip")
    new = build_template(queue, Note=f"cdk-hnb659fds-assets-{ACCOUNT_AND_REGION}/{{{{resolve:ssm:/key}}}}")
    assert predict(tmp_path, new) == "mayBeOverwritten"
    for marker, verdict in (
        ("{", "undetermined"),
        ('{"assetBucket": "own-assets", "containerRepo": "x"}', "stays"),
    ):
        harness.s3.put_object(Bucket="state", Key="cdkd-bootstrap/us-east-1.json", Body=marker)
        assert predict(tmp_path, new) == verdict


@pytest.mark.parametrize(
    "reference",
    [{"Fn::ImportValue": "Size"}, {"Fn::GetStackOutput": {"StackName": "Base", "OutputName": "Size"}}],
)
def test_output_of_another_stack_changes_in_the_same_deploy(
    harness: ScannerHarness, queue: ShopStack, tmp_path: Path, reference: Any
) -> None:
    state = {"version": 8, "resources": {}, "outputs": {"Size": "1"}}
    harness.s3.put_object(Bucket="state", Key="cdkd/Base/us-east-1/state.json", Body=json.dumps(state))
    record(queue, Note="1")
    new = build_template(queue, Note=reference)
    for size, verdict in (("1", "stays"), ("2", "mayBeOverwritten")):
        base = {"Resources": {}, "Outputs": {"Size": {"Value": size, "Export": {"Name": "Size"}}}}
        assert predict(tmp_path, new, {"Base": base}) == verdict
    assert predict(tmp_path, new) == ("undetermined" if "Fn::ImportValue" in reference else "stays")


def test_edit_that_only_the_snapshot_shows_is_checked(queue: ShopStack, tmp_path: Path) -> None:
    edit(queue, DelaySeconds=9)
    deploy(queue)
    for properties, verdict in (
        ({"DelaySeconds": 9}, "adopted"),
        ({"VisibilityTimeout": 1}, "mayBeOverwritten"),
    ):
        write_assembly(tmp_path, {"Shop": build_template(queue, "Orders", **properties)})
        assert get_verdicts(run("predeploy", str(tmp_path), "--json")) == {"Orders:DelaySeconds": verdict}


def test_report_says_that_there_is_no_snapshot(
    queue: ShopStack, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("REPORTS_BUCKET")
    write_assembly(tmp_path, {"Shop": build_template(queue)})
    assert "Without a snapshot" in run("predeploy", str(tmp_path), "--format", "markdown").out


def test_cloudformation_stack_does_not_pass_as_a_new_cdkd_stack(queue: ShopStack, tmp_path: Path) -> None:
    template = {"Resources": {"Topic": {"Type": "AWS::SNS::Topic"}}}
    write_assembly(tmp_path, {"Billing": template})
    assert run("predeploy", str(tmp_path)).status == 0
    boto3.client("cloudformation").create_stack(StackName="Billing", TemplateBody=json.dumps(template))
    result = run("predeploy", str(tmp_path))
    assert (result.status, "--source cloudformation" in result.out) == (2, True)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("live", "declared", "state"),
    [
        (30, {}, "resolved"),
        (30, {"Tags": []}, "overwritten"),
        (45, {"VisibilityTimeout": 45}, "overwritten"),
        (90, {"VisibilityTimeout": 90}, "declared"),
    ],
)
def test_end_of_a_finding_says_whether_a_deploy_undid_the_edit(
    harness: ScannerHarness, queue: ShopStack, live: int, declared: Any, state: str
) -> None:
    edit(queue, VisibilityTimeout=90)
    queue.scan()
    harness.alerts()
    edit(queue, VisibilityTimeout=live)
    deploy(queue, **declared)
    queue.scan()
    (alert,) = harness.alerts()
    mark = "lost in a stack update" if state == "overwritten" else "resolved, was"
    assert f"[ended] Shop us-east-1: {mark}: VisibilityTimeout " in alert["Subject"]
    assert ("a stack update overwrote the edit" in alert["Message"]) == (state == "overwritten")
    assert (
        run("history", "Shop", "--json").reports["events"][-1]["reason"]
        == CLOSURE_REASONS[FindingState(state)]
    )


@pytest.mark.parametrize(
    ("is_derived", "suffix"), [(False, "cdkd"), (True, "2d300264-2aa0-4589-ab27-cd6e9a259f23")]
)
def test_version_16_stack_id_is_derived_from_the_instance_id(
    queue: ShopStack, tmp_path: Path, is_derived: bool, suffix: str
) -> None:
    """Cdkd's own tests pin this pair of ids."""
    queue.fields = {"version": 16, "stackInstanceId": "00000000-0000-4000-8000-000000000000"}
    queue.fields |= {"stackIdFromInstance": True} if is_derived else {}
    record(queue, QueueName=suffix)
    name = {"Fn::Select": [2, {"Fn::Split": ["/", {"Ref": "AWS::StackId"}]}]}
    assert predict(tmp_path, build_template(queue, QueueName=name)) == "stays"


def test_unsettled_property_makes_the_check_incomplete(queue: ShopStack, tmp_path: Path) -> None:
    queue.rows["Orders"]["unsettledProperties"] = ["DelaySeconds"]
    queue.write_state()
    write_assembly(tmp_path, {"Shop": build_template(queue)})
    result = run("predeploy", str(tmp_path), "Shop")
    assert result.status == 2
    assert "operation failed and is unfinished" in result.output


def test_keep_says_what_to_set_in_the_app(queue: ShopStack) -> None:
    record(queue)
    result = run("keep", "Shop")
    assert (result.status, "set VisibilityTimeout to: 90" in result.out) == (0, True)
