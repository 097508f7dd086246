"""Cloud Control updates: patches, status polling and unsupported updates."""

from __future__ import annotations

import json
from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import UpdateFailed, UpdateNotSupported
from driftwarden.core.model import ResourceState
from driftwarden.remediation import writes
from driftwarden.remediation.update import UpdateContext
from driftwarden.resources.cloud_control import build_patch
from driftwarden.scan.read.api import create_read_context
from driftwarden.scan.read.context import ReadAccess
from driftwarden.scan.read.quotas import RateLimiter
from tests.unit.remediation.conftest import NO_DELAYS, Requests

KIND = "AWS::Athena::WorkGroup"
Stubs = tuple[Requests, dict[str, Any]]


def make_progress_event(status: str, **extra: Any) -> dict[str, Any]:
    return {"ProgressEvent": {"OperationStatus": status, "RequestToken": "token", **extra}}


def update_workgroup(live: dict[str, Any], desired: dict[str, Any]) -> None:
    clients = Clients(region="eu-west-1")
    record = ResourceState(logical_id="Group", resource_type=KIND, physical_id="group", properties={})
    read_context = create_read_context(
        record, ReadAccess(region="eu-west-1", clients=clients, rate_limiter=RateLimiter()), {}
    )
    update = UpdateContext(
        read_context,
        clients=clients,
        desired={**live, **desired},
        live=live,
        drifted=frozenset(desired),
        timeouts=NO_DELAYS,
    )
    writes.apply_update(update)


@pytest.mark.parametrize(
    ("live", "desired", "expected"),
    [
        ({"A": 1, "B": 2}, {"A": 9, "B": 2}, [{"op": "replace", "path": "/A", "value": 9}]),
        ({"A": {"x": 1, "y": 2}}, {"A": {"x": 1, "y": 3}}, [{"op": "replace", "path": "/A/y", "value": 3}]),
        ({"A": {"x": 1}}, {"A": {"x": 1, "y": 3}}, [{"op": "add", "path": "/A/y", "value": 3}]),
        ({"A": {"x": 1, "y": 2}}, {"A": {"x": 1}}, [{"op": "remove", "path": "/A/y"}]),
        ({}, {"A": [1]}, [{"op": "add", "path": "/A", "value": [1]}]),
        ({"A": [1, 2]}, {"A": [2]}, [{"op": "replace", "path": "/A", "value": [2]}]),
        (
            {"A": {"a/b": 1, "c~d": 1}},
            {"A": {"a/b": 2, "c~d": 2}},
            [
                {"op": "replace", "path": "/A/a~1b", "value": 2},
                {"op": "replace", "path": "/A/c~0d", "value": 2},
            ],
        ),
    ],
)
def test_patch_contains_only_the_difference(
    live: dict[str, Any], desired: dict[str, Any], expected: list[dict[str, Any]]
) -> None:
    assert build_patch(desired, live, frozenset({"A"})) == expected


def test_request_is_polled_until_it_finishes(requests: Stubs) -> None:
    calls, responses = requests
    responses["UpdateResource"] = make_progress_event("IN_PROGRESS")
    responses["GetResourceRequestStatus"] = [
        make_progress_event("IN_PROGRESS"),
        make_progress_event("SUCCESS"),
    ]
    update_workgroup({"State": "DISABLED"}, {"State": "ENABLED"})
    assert [operation for operation, _ in calls] == [
        "UpdateResource",
        "GetResourceRequestStatus",
        "GetResourceRequestStatus",
    ]
    request = calls[0][1]
    assert (request["TypeName"], request["Identifier"]) == (KIND, "group")
    assert json.loads(request["PatchDocument"]) == [{"op": "replace", "path": "/State", "value": "ENABLED"}]


@pytest.mark.parametrize("code", ["UnsupportedActionException", "TypeNotFoundException"])
def test_a_type_without_an_update_handler_is_not_updatable(requests: Stubs, code: str) -> None:
    requests[1]["UpdateResource"] = code
    with pytest.raises(UpdateNotSupported):
        update_workgroup({"State": "DISABLED"}, {"State": "ENABLED"})


def test_a_property_that_cannot_change_is_not_updatable(requests: Stubs) -> None:
    requests[1]["UpdateResource"] = make_progress_event(
        "FAILED", ErrorCode="NotUpdatable", StatusMessage="createOnly"
    )
    with pytest.raises(UpdateNotSupported, match="createOnly"):
        update_workgroup({"Name": "a"}, {"Name": "b"})


@pytest.mark.parametrize("status", ["FAILED", "CANCEL_COMPLETE"])
def test_failed_request_reports_the_reason(requests: Stubs, status: str) -> None:
    requests[1]["UpdateResource"] = make_progress_event("PENDING")
    requests[1]["GetResourceRequestStatus"] = make_progress_event(
        status, ErrorCode="InvalidRequest", StatusMessage="too long"
    )
    with pytest.raises(UpdateFailed, match=r"InvalidRequest.*too long") as raised:
        update_workgroup({"State": "DISABLED"}, {"State": "ENABLED"})
    assert not isinstance(raised.value, UpdateNotSupported)


def test_concurrent_operation_is_retried(requests: Stubs) -> None:
    calls, responses = requests
    responses["UpdateResource"] = ["ConcurrentOperationException", make_progress_event("SUCCESS")]
    update_workgroup({"State": "DISABLED"}, {"State": "ENABLED"})
    assert [operation for operation, _ in calls] == ["UpdateResource", "UpdateResource"]


def test_a_replaced_tag_list_keeps_the_tags_that_aws_wrote(requests: Stubs) -> None:
    calls, responses = requests
    system = {"Key": "aws:cloudformation:stack-name", "Value": "x"}
    stored = {"Tags": [system, {"Key": "team", "Value": "other"}]}
    responses["GetResource"] = {"ResourceDescription": {"Properties": json.dumps(stored)}}
    responses["UpdateResource"] = make_progress_event("SUCCESS")
    declared = {"Key": "team", "Value": "shop"}
    update_workgroup({"Tags": [{"Key": "team", "Value": "other"}]}, {"Tags": [declared]})
    (operation,) = json.loads(calls[-1][1]["PatchDocument"])
    assert operation == {"op": "replace", "path": "/Tags", "value": [system, declared]}
