"""Cloud Control updates: patches, status polling and unsupported updates."""

import json
from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import UpdateFailed, UpdateNotSupported
from driftwarden.core.model import ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import create_read_context
from driftwarden.read.quotas import RateLimiter
from driftwarden.remediation.write import writes
from driftwarden.remediation.write.sender import LiveSender
from driftwarden.remediation.write.update import UpdateContext
from tests.support.reverts.stubs import NO_DELAYS, Requests

KIND = "AWS::Athena::WorkGroup"
Stubs = tuple[Requests, dict[str, Any]]


def make_progress_event(status: str, **extra: Any) -> dict[str, Any]:
    return {"ProgressEvent": {"OperationStatus": status, "RequestToken": "token", **extra}}


def run_revert(
    live: dict[str, Any], desired: dict[str, Any], kind: str = KIND, physical_id: str = "group"
) -> None:
    clients = Clients(region="eu-west-1")
    record = ResourceState(
        logical_id="Group",
        resource_type=kind,
        physical_id=physical_id,
        properties={"ApiId": "api"},
        provisioned_by="cc-api",
    )
    read_context = create_read_context(
        record, ReadAccess(region="eu-west-1", clients=clients, rate_limiter=RateLimiter()), {}
    )
    update = UpdateContext(
        read_context,
        sender=LiveSender(clients, NO_DELAYS),
        desired={**live, **desired},
        live=live,
        drifted=frozenset(desired),
    )
    writes.apply_update(update)


@pytest.fixture(autouse=True)
def _stub_read(requests: Stubs) -> None:
    stored = {"Name": "a", "State": "DISABLED"}
    requests[1]["GetResource"] = {"ResourceDescription": {"Properties": json.dumps(stored)}}


def test_request_is_polled_until_it_finishes(requests: Stubs) -> None:
    calls, responses = requests
    responses["UpdateResource"] = make_progress_event("IN_PROGRESS")
    responses["GetResourceRequestStatus"] = [
        make_progress_event("IN_PROGRESS"),
        make_progress_event("SUCCESS"),
    ]
    run_revert({"State": "DISABLED"}, {"State": "ENABLED"})
    assert [operation for operation, _ in calls] == [
        "GetResource",
        "UpdateResource",
        "GetResourceRequestStatus",
        "GetResourceRequestStatus",
    ]
    request = calls[1][1]
    assert (request["TypeName"], request["Identifier"]) == (KIND, "group")
    assert json.loads(request["PatchDocument"]) == [{"op": "add", "path": "/State", "value": "ENABLED"}]


@pytest.mark.parametrize("code", ["UnsupportedActionException", "TypeNotFoundException"])
def test_a_type_without_an_update_handler_is_not_updatable(requests: Stubs, code: str) -> None:
    requests[1]["UpdateResource"] = code
    with pytest.raises(UpdateNotSupported):
        run_revert({"State": "DISABLED"}, {"State": "ENABLED"})


def test_an_immediate_refusal_of_a_property_is_not_updatable(requests: Stubs) -> None:
    requests[1]["UpdateResource"] = "NotUpdatableException"
    with pytest.raises(UpdateNotSupported):
        run_revert({"Name": "a"}, {"Name": "b"})


def test_a_property_that_cannot_change_is_not_updatable(requests: Stubs) -> None:
    requests[1]["UpdateResource"] = make_progress_event(
        "FAILED", ErrorCode="NotUpdatable", StatusMessage="createOnly"
    )
    with pytest.raises(UpdateNotSupported, match="createOnly"):
        run_revert({"Name": "a"}, {"Name": "b"})


@pytest.mark.parametrize("status", ["FAILED", "CANCEL_COMPLETE"])
def test_failed_request_reports_the_reason(requests: Stubs, status: str) -> None:
    requests[1]["UpdateResource"] = make_progress_event("PENDING")
    requests[1]["GetResourceRequestStatus"] = make_progress_event(
        status, ErrorCode="InvalidRequest", StatusMessage="too long"
    )
    with pytest.raises(UpdateFailed, match=r"InvalidRequest.*too long") as raised:
        run_revert({"State": "DISABLED"}, {"State": "ENABLED"})
    assert not isinstance(raised.value, UpdateNotSupported)


def test_concurrent_operation_is_retried(requests: Stubs) -> None:
    calls, responses = requests
    responses["UpdateResource"] = ["ConcurrentOperationException", make_progress_event("SUCCESS")]
    run_revert({"State": "DISABLED"}, {"State": "ENABLED"})
    assert [operation for operation, _ in calls] == ["GetResource", "UpdateResource", "UpdateResource"]


def test_a_replaced_tag_list_keeps_the_tags_that_aws_wrote(requests: Stubs) -> None:
    calls, responses = requests
    system = {"Key": "aws:cloudformation:stack-name", "Value": "x"}
    stored = {"Tags": [system, {"Key": "team", "Value": "other"}]}
    responses["GetResource"] = {"ResourceDescription": {"Properties": json.dumps(stored)}}
    responses["UpdateResource"] = make_progress_event("SUCCESS")
    declared = {"Key": "team", "Value": "shop"}
    run_revert({"Tags": [{"Key": "team", "Value": "other"}]}, {"Tags": [declared]})
    (operation,) = json.loads(calls[-1][1]["PatchDocument"])
    assert operation == {"op": "add", "path": "/Tags", "value": [system, declared]}


@pytest.mark.parametrize(
    ("enabled", "operation"), [(True, "EnableAlarmActions"), (False, "DisableAlarmActions")]
)
def test_property_that_the_handler_ignores_is_sent_to_the_service_last(
    requests: Stubs, enabled: bool, operation: str
) -> None:
    calls, responses = requests
    live = {"ActionsEnabled": not enabled, "AlarmRule": "TRUE"}
    responses["GetResource"] = {"ResourceDescription": {"Properties": json.dumps(live)}}
    responses["UpdateResource"] = make_progress_event("SUCCESS")
    run_revert(
        live, {"ActionsEnabled": enabled, "AlarmRule": "FALSE"}, "AWS::CloudWatch::CompositeAlarm", "a|b"
    )
    assert [step["path"] for step in json.loads(calls[1][1]["PatchDocument"])] == ["/AlarmRule"]
    assert calls[2:] == [(operation, {"AlarmNames": ["a|b"]})]


def test_service_request_that_cannot_follow_an_unfinished_patch_is_a_failure(requests: Stubs) -> None:
    responses = requests[1]
    responses["UpdateResource"] = responses["GetResourceRequestStatus"] = make_progress_event("IN_PROGRESS")
    live, desired = {"ActionsEnabled": False}, {"ActionsEnabled": True, "AlarmRule": "FALSE"}
    with pytest.raises(UpdateFailed, match="EnableAlarmActions was not sent"):
        run_revert(live, desired, "AWS::CloudWatch::CompositeAlarm")


def test_stage_is_updated_through_its_service_with_the_service_id(requests: Stubs) -> None:
    live = {"AutoDeploy": True, "DeploymentId": "d", "Description": "b"}
    run_revert(live, {"Description": "a"}, "AWS::ApiGatewayV2::Stage", "api|$default")
    assert requests[0] == [("UpdateStage", {"ApiId": "api", "StageName": "$default", "Description": "a"})]


def test_user_is_updated_through_iam_so_that_the_password_is_kept(requests: Stubs) -> None:
    live = {"Groups": ["admins"], "LoginProfile": {"PasswordResetRequired": False}}
    run_revert(live, {"Groups": [], "Tags": [{"Key": "a", "Value": "b"}]}, "AWS::IAM::User", "ann")
    assert requests[0] == [
        ("RemoveUserFromGroup", {"UserName": "ann", "GroupName": "admins"}),
        ("TagUser", {"UserName": "ann", "Tags": [{"Key": "a", "Value": "b"}]}),
    ]
