"""Failure reasons for unsent, malformed and unsupported calls."""

from __future__ import annotations

from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError, EndpointConnectionError, ParamValidationError

from driftwarden.clients import Clients
from driftwarden.model import Live, Record, Unreadable
from driftwarden.read.api import read_record
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access
from driftwarden.trust import DamagedAnswer

QUEUE = Record(logical_id="Queue", resource_type="AWS::SQS::Queue", physical_id="u", properties={})


@pytest.mark.parametrize(
    ("error", "said"),
    [
        (ParamValidationError(report="Invalid"), "invalid physical id, type or name"),
        (
            DamagedAnswer(operation="sqs:GetQueueAttributes", what="an HTML page"),
            "malformed response (an HTML page). Check the endpoint and the proxy.",
        ),
        (EndpointConnectionError(endpoint_url="http://a"), "check the network and the endpoint."),
    ],
)
def test_reason_distinguishes_state_proxy_and_network_errors(
    error: Exception, said: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: Any) -> Any:
        raise error

    monkeypatch.setattr(BaseClient, "_make_api_call", fail)
    access = Access(region="eu-west-1", clients=Clients(region="eu-west-1"), limits=Limits())
    result = read_record(QUEUE, access, {})
    assert isinstance(result, Unreadable)
    assert said in result.reason
    assert result.code == type(error).__name__


def test_unsupported_operation_is_called_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    asked: list[str] = []

    def answer(_: Any, operation: str, params: Any) -> Any:
        asked.append(operation)
        if operation == "DescribeLogGroups":
            return {"logGroups": [{"logGroupName": params["logGroupNamePrefix"], "arn": "arn:a"}]}
        if operation == "ListTagsForResource":
            return {"tags": {}}
        raise ClientError({"Error": {"Code": "UnknownOperationException", "Message": ""}}, operation)

    monkeypatch.setattr(BaseClient, "_make_api_call", answer)
    access = Access(region="eu-west-1", clients=Clients(region="eu-west-1"), limits=Limits())
    for name in ("/a", "/b"):
        group = Record(
            logical_id="Logs", resource_type="AWS::Logs::LogGroup", physical_id=name, properties={}
        )
        result = read_record(group, access, {})
        assert isinstance(result, Live)
        assert result.properties["FieldIndexPolicies"] == []
    assert asked.count("DescribeIndexPolicies") == 1
    assert asked.count("ListTagsForResource") == 2
