"""`driftwarden permissions STACK --revert`."""

import json
from typing import Any

from tests.support.cli.stacks import CliRunner, build_queue_state, create_queue, put_state

UNKNOWN_RESOURCE = {"physicalId": "x", "resourceType": "AWS::Foo::Bar", "properties": {}}


def _parse_statements(result: Any) -> dict[str, list[str]]:
    return {s["Sid"]: s["Action"] for s in json.loads(result.out)["Statement"]}


def test_writes_are_separate_statement(run: CliRunner) -> None:
    put_state("Shop", {"Queue": build_queue_state(create_queue("orders"))})
    reads = _parse_statements(run("permissions", "Shop"))
    both = _parse_statements(run("permissions", "Shop", "--revert"))
    assert both["ReadWatchedResources"] == reads["ReadWatchedResources"]
    added = sorted({*both["RevertWatchedResources"]} - {*reads["ReadWatchedResources"]})
    assert added == ["sqs:SetQueueAttributes", "sqs:TagQueue", "sqs:UntagQueue"]
    assert "RevertWatchedResources" not in reads


def test_warns_about_underivable_actions(run: CliRunner) -> None:
    put_state("Shop", {"X": UNKNOWN_RESOURCE})
    result = run("permissions", "Shop", "--revert")
    assert _parse_statements(result)["RevertWatchedResources"] == [
        "cloudformation:GetResourceRequestStatus",
        "cloudformation:UpdateResource",
    ]
    assert "add the read and update actions of that service" in result.err
    assert "iam:PassRole" in result.err


def test_includes_cloud_control_handler_reads(run: CliRunner) -> None:
    put_state("Shop", {"X": {**UNKNOWN_RESOURCE, "resourceType": "AWS::IoT::Authorizer"}})
    result = run("permissions", "Shop")
    reads = _parse_statements(result)["ReadWatchedResources"]
    assert {"cloudformation:GetResource", "iot:DescribeAuthorizer"} <= {*reads}
    assert "Cloud Control" not in result.err


def test_cloud_control_provisioned_resource_needs_cloud_control_actions(run: CliRunner) -> None:
    resource = {**build_queue_state(create_queue("orders")), "provisionedBy": "cc-api"}
    put_state("Shop", {"Queue": resource})
    allowed = _parse_statements(run("permissions", "Shop", "--revert"))
    assert "cloudformation:GetResource" in allowed["ReadWatchedResources"]
    assert "cloudformation:UpdateResource" in allowed["RevertWatchedResources"]


def test_warns_about_cloud_control_update_handler(run: CliRunner) -> None:
    put_state("Shop", {"Acl": {**UNKNOWN_RESOURCE, "resourceType": "AWS::WAFv2::WebACL"}})
    result = run("permissions", "Shop", "--revert")
    assert "cloudformation:UpdateResource" in _parse_statements(result)["RevertWatchedResources"]
    assert "wafv2:UpdateWebACL" in result.err
    assert "wafv2:UpdateWebACL" not in run("permissions", "Shop").err


def test_only_the_revert_of_a_glue_table_needs_credentials_for_its_data(run: CliRunner) -> None:
    table = {**UNKNOWN_RESOURCE, "resourceType": "AWS::Glue::Table", "provisionedBy": "cc-api"}
    put_state("Shop", {"Orders": table})
    scan = run("permissions", "Shop")
    assert "glue:GetTable" in _parse_statements(scan)["ReadWatchedResources"]
    assert "lakeformation:GetDataAccess" not in scan.out + scan.err
    assert "lakeformation:GetDataAccess" in run("permissions", "Shop", "--revert").err
