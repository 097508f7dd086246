"""`driftwarden permissions STACK --revert`."""

from __future__ import annotations

import json
from typing import Any

from tests.unit.cli.conftest import Run, put_state, queue, record

UNHEARD = {"physicalId": "x", "resourceType": "AWS::Foo::Bar", "properties": {}}


def _statements(done: Any) -> dict[str, list[str]]:
    return {s["Sid"]: s["Action"] for s in json.loads(done.out)["Statement"]}


def test_writes_are_separate_statement(run: Run) -> None:
    put_state("Shop", {"Queue": record(queue("orders"))})
    reads = _statements(run("permissions", "Shop"))
    both = _statements(run("permissions", "Shop", "--revert"))
    assert both["ReadWatchedResources"] == reads["ReadWatchedResources"]
    assert both["RevertWatchedResources"] == ["sqs:SetQueueAttributes", "sqs:TagQueue", "sqs:UntagQueue"]
    assert "RevertWatchedResources" not in reads


def test_warns_about_underivable_actions(run: Run) -> None:
    put_state("Shop", {"X": UNHEARD})
    done = run("permissions", "Shop", "--revert")
    assert _statements(done)["RevertWatchedResources"] == [
        "cloudformation:GetResourceRequestStatus",
        "cloudformation:UpdateResource",
    ]
    assert "add the read and update actions of that service" in done.err
    assert "iam:PassRole" in done.err


def test_includes_cloud_control_handler_reads(run: Run) -> None:
    put_state("Shop", {"X": {**UNHEARD, "resourceType": "AWS::IoT::Authorizer"}})
    done = run("permissions", "Shop")
    reads = _statements(done)["ReadWatchedResources"]
    assert {"cloudformation:GetResource", "iot:DescribeAuthorizer"} <= {*reads}
    assert "Cloud Control" not in done.err


def test_cloud_control_provisioned_resource_needs_cloud_control_actions(run: Run) -> None:
    made = {**record(queue("orders")), "provisionedBy": "cc-api"}
    put_state("Shop", {"Queue": made})
    allowed = _statements(run("permissions", "Shop", "--revert"))
    assert "cloudformation:GetResource" in allowed["ReadWatchedResources"]
    assert "cloudformation:UpdateResource" in allowed["RevertWatchedResources"]


def test_warns_about_cloud_control_update_handler(run: Run) -> None:
    put_state("Shop", {"Acl": {**UNHEARD, "resourceType": "AWS::WAFv2::WebACL"}})
    done = run("permissions", "Shop", "--revert")
    assert "cloudformation:UpdateResource" in _statements(done)["RevertWatchedResources"]
    assert "AWS::WAFv2::WebACL is updated by Cloud Control" in done.err
    assert "updated by Cloud Control" not in run("permissions", "Shop").err
