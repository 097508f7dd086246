"""Failure reasons for unsent, malformed and unsupported calls."""

from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import EndpointConnectionError, ParamValidationError

from driftwarden.aws.clients import Clients
from driftwarden.aws.validation.session import MalformedResponseError
from driftwarden.core.model import LiveResource, ReadFailure, ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import read_resource
from driftwarden.read.quotas import RateLimiter
from tests.support.memory.memory_aws import build_client_error

QUEUE = ResourceState(logical_id="Queue", resource_type="AWS::SQS::Queue", physical_id="u", properties={})


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (ParamValidationError(report="Invalid"), "invalid physical id, type or name"),
        (
            MalformedResponseError(operation="sqs:GetQueueAttributes", defect="an HTML page"),
            "malformed response (an HTML page). Check the endpoint and the proxy.",
        ),
        (EndpointConnectionError(endpoint_url="http://a"), "check the network and the endpoint."),
    ],
)
def test_reason_distinguishes_state_proxy_and_network_errors(
    error: Exception, expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: Any) -> Any:
        raise error

    monkeypatch.setattr(BaseClient, "_make_api_call", fail)
    access = ReadAccess(region="eu-west-1", clients=Clients(region="eu-west-1"), rate_limiter=RateLimiter())
    result = read_resource(QUEUE, access, {})
    assert isinstance(result, ReadFailure)
    assert expected in result.reason
    assert result.code == type(error).__name__


def test_unsupported_operation_is_called_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    requested: list[str] = []

    def fake_api_call(_: Any, operation: str, params: Any) -> Any:
        requested.append(operation)
        if operation == "DescribeLogGroups":
            return {"logGroups": [{"logGroupName": params["logGroupNamePrefix"], "arn": "arn:a"}]}
        if operation == "ListTagsForResource":
            return {"tags": {}}
        raise build_client_error("UnknownOperationException", operation, message="")

    monkeypatch.setattr(BaseClient, "_make_api_call", fake_api_call)
    access = ReadAccess(region="eu-west-1", clients=Clients(region="eu-west-1"), rate_limiter=RateLimiter())
    for name in ("/a", "/b"):
        group = ResourceState(
            logical_id="Logs", resource_type="AWS::Logs::LogGroup", physical_id=name, properties={}
        )
        result = read_resource(group, access, {})
        assert isinstance(result, LiveResource)
        assert result.properties["FieldIndexPolicies"] == []
    assert requested.count("DescribeIndexPolicies") == 1
    assert requested.count("ListTagsForResource") == 2
