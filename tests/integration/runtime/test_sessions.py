"""Session names and policies for cross-account scans."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from driftwarden.aws.clients import EXTERNAL_ID_ENV_VAR, Clients, get_default_clients
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.model import ResourceState
from driftwarden.remediation.permissions.actions import (
    MAX_SESSION_POLICY_CHARS,
    build_read_session_policy,
    list_read_actions,
)
from driftwarden.state.cloudformation.api import STACK_LIST_ACTIONS, STACK_READ_ACTIONS
from runtime.scan_event import ScanEvent
from scan_stack.session import create_resource_clients, create_state_clients
from tests.support.handlers.scanner import ScannerHarness

ROLE = "arn:aws:iam::444455556666:role/driftwarden-reader"
EVENT = ScanEvent.model_validate({"stack": "Shop", "region": "us-east-1", "roleArn": ROLE})
AssumeRoleCalls = list[dict[str, Any]]


@pytest.fixture
def assume_role_calls(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> AssumeRoleCalls:
    """Record the parameters of sts:AssumeRole calls."""
    assert harness
    return _record_assume_role(monkeypatch, lambda _: "")


def _record_assume_role(
    monkeypatch: pytest.MonkeyPatch, get_error_code: Callable[[dict[str, Any]], str]
) -> AssumeRoleCalls:
    requested: AssumeRoleCalls = []
    real = BaseClient._make_api_call

    def call(client: Any, operation: str, parameters: dict[str, Any]) -> Any:
        if operation == "AssumeRole":
            requested.append(parameters)
            if code := get_error_code(parameters):
                raise ClientError({"Error": {"Code": code, "Message": "no"}}, operation)
        return real(client, operation, parameters)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    return requested


def make_resources(*types: str, provisioned_by: str = "sdk") -> list[ResourceState]:
    return [
        ResourceState(
            logical_id=kind, resource_type=kind, physical_id="x", properties={}, provisioned_by=provisioned_by
        )
        for kind in types
    ]


def get_allowed_actions(parameters: dict[str, Any]) -> set[str]:
    (statement,) = json.loads(parameters["Policy"])["Statement"]
    return {*statement["Action"]}


def test_state_and_resource_sessions_are_least_privilege(
    assume_role_calls: AssumeRoleCalls, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(EXTERNAL_ID_ENV_VAR, "watch-42")
    state_clients = create_state_clients(EVENT)
    assert state_clients.account_id
    create_resource_clients(
        EVENT, make_resources("AWS::SQS::Queue", "AWS::CDK::Metadata", "Custom::Thing"), state_clients
    )
    first, second = assume_role_calls
    assert {request["RoleSessionName"] for request in assume_role_calls} == {"driftwarden-scan-Shop"}
    assert {request["ExternalId"] for request in assume_role_calls} == {"watch-42"}
    assert get_allowed_actions(first) == {
        "s3:GetObjectVersion",
        "s3:ListBucketVersions",
        *STACK_READ_ACTIONS,
        *STACK_LIST_ACTIONS,
        "s3:GetObject",
        "s3:ListBucket",
        "s3:GetBucketLocation",
        "kms:Decrypt",
    }
    assert {*list_read_actions(["AWS::SQS::Queue"])} <= get_allowed_actions(second)
    assert not {
        action for action in get_allowed_actions(second) if action.startswith(("s3:", "iam:", "dynamodb:"))
    }


def test_cloud_control_session_allows_handler_services(assume_role_calls: AssumeRoleCalls) -> None:
    state_clients = create_state_clients(EVENT)
    create_resource_clients(EVENT, make_resources("AWS::IoT::Authorizer"), state_clients)
    create_resource_clients(EVENT, make_resources("AWS::SQS::Queue", provisioned_by="cc-api"), state_clients)
    authorizer, queue = map(get_allowed_actions, assume_role_calls)
    assert {"cloudformation:GetResource", "iot:*"} <= authorizer
    assert {"cloudformation:GetResource", "sqs:*"} <= queue
    assert not [action for action in authorizer | queue if action.startswith(("s3:", "iam:"))]


def test_same_account_assumes_no_role(assume_role_calls: AssumeRoleCalls) -> None:
    event = EVENT.model_copy(update={"role_arn": None})
    state_clients = create_state_clients(event)
    assert create_resource_clients(event, make_resources("AWS::SQS::Queue"), state_clients) is state_clients
    assert assume_role_calls == []


def test_same_account_and_region_reuses_default_clients(assume_role_calls: AssumeRoleCalls) -> None:
    own = get_default_clients()
    local_event = EVENT.model_copy(update={"role_arn": None, "region": own.region})
    assert create_state_clients(local_event) is own
    remote = create_state_clients(local_event.model_copy(update={"region": "eu-north-1"}))
    assert remote.region == "eu-north-1"
    assert remote.retrying_client("sqs") is own.retrying_client("sqs", "eu-north-1")
    assert create_state_clients(EVENT) is not own


def test_oversized_policy_falls_back_to_unscoped_session(
    harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert harness
    requested = _record_assume_role(
        monkeypatch, lambda given: "PackedPolicyTooLarge" if "Policy" in given else ""
    )
    clients = create_resource_clients(EVENT, make_resources("AWS::SQS::Queue"), create_state_clients(EVENT))
    assert clients.account_id
    assert ["Policy" in request for request in requested] == [True, False]


def test_assume_role_error_names_role(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    assert harness
    _record_assume_role(monkeypatch, lambda _: "AccessDenied")
    with pytest.raises(ConfigurationError, match=r"role/driftwarden-reader could not be assumed"):
        create_resource_clients(EVENT, make_resources("AWS::SQS::Queue"), create_state_clients(EVENT))


class TestSessionPolicy:
    def test_uses_service_wildcards_when_too_long(self) -> None:
        types = ["AWS::S3::Bucket", "AWS::IAM::Role", "AWS::Lambda::Function", "AWS::EC2::Instance"]
        types += ["AWS::CloudFront::Distribution", "AWS::DynamoDB::Table", "AWS::RDS::DBInstance"]
        types += ["AWS::ECS::Service", "AWS::Logs::LogGroup", "AWS::SNS::Topic", "AWS::SQS::Queue"]
        types += ["AWS::Route53::HostedZone", "AWS::StepFunctions::StateMachine", "AWS::KMS::Key"]
        policy = build_read_session_policy(types)
        assert 0 < len(policy) <= MAX_SESSION_POLICY_CHARS
        actions = get_allowed_actions({"Policy": policy})
        services = {action.partition(":")[0] for action in list_read_actions(types)}
        assert services <= {action.partition(":")[0] for action in actions}
        assert "s3:*" in actions

    def test_allows_attribution_and_security_hub(self) -> None:
        actions = get_allowed_actions({"Policy": build_read_session_policy(["AWS::SQS::Queue"])})
        assert {"cloudtrail:LookupEvents", "securityhub:BatchImportFindings"} <= set(actions)

    def test_is_empty_for_unknown_type(self) -> None:
        assert build_read_session_policy(["AWS::SQS::Queue", "AWS::Unheard::Of"], ["AWS::Unheard::Of"]) == ""


@pytest.mark.usefixtures("harness")
def test_role_is_assumed_in_the_callers_region(monkeypatch: pytest.MonkeyPatch) -> None:
    regions = []
    send = BaseClient._make_api_call

    def call(client: Any, operation: str, parameters: dict[str, Any]) -> Any:
        regions.append((operation, client.meta.region_name))
        return send(client, operation, parameters)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    monkeypatch.setenv("AWS_REGION", "eu-west-1")
    Clients(region="eu-south-1").assume_role(ROLE).retrying_client("sqs").list_queues()
    assert regions == [("AssumeRole", "eu-west-1"), ("ListQueues", "eu-south-1")]
