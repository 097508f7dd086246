"""Session names and policies for cross-account scans."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from driftwarden.clients import EXTERNAL_ID, Clients
from driftwarden.errors import ConfigurationError
from driftwarden.model import Record
from driftwarden.permissions import MOST_CHARACTERS, read_actions, reading_session
from scan_stack.event import ScanEvent
from scan_stack.session import for_record, for_resources

ROLE = "arn:aws:iam::444455556666:role/driftwarden-reader"
EVENT = ScanEvent.model_validate({"stack": "Shop", "region": "us-east-1", "roleArn": ROLE})
Assumed = list[dict[str, Any]]


@pytest.fixture
def assumed(world: Any, monkeypatch: pytest.MonkeyPatch) -> Assumed:
    """Record the parameters of sts:AssumeRole calls."""
    assert world
    return _recording(monkeypatch, lambda _: "")


def _recording(monkeypatch: pytest.MonkeyPatch, refusal: Callable[[dict[str, Any]], str]) -> Assumed:
    asked: Assumed = []
    real = BaseClient._make_api_call

    def call(client: Any, operation: str, parameters: dict[str, Any]) -> Any:
        if operation == "AssumeRole":
            asked.append(parameters)
            if code := refusal(parameters):
                raise ClientError({"Error": {"Code": code, "Message": "no"}}, operation)
        return real(client, operation, parameters)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    return asked


def resources(*types: str, provisioned_by: str = "sdk") -> list[Record]:
    return [
        Record(
            logical_id=kind, resource_type=kind, physical_id="x", properties={}, provisioned_by=provisioned_by
        )
        for kind in types
    ]


def allowed(parameters: dict[str, Any]) -> set[str]:
    (statement,) = json.loads(parameters["Policy"])["Statement"]
    return {*statement["Action"]}


def test_state_and_resource_sessions_are_least_privilege(
    assumed: Assumed, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(EXTERNAL_ID, "watch-42")
    record = for_record(EVENT)
    assert record.account_id
    for_resources(EVENT, resources("AWS::SQS::Queue", "AWS::CDK::Metadata", "Custom::Thing"), record)
    first, second = assumed
    assert {each["RoleSessionName"] for each in assumed} == {"driftwarden-scan-Shop"}
    assert {each["ExternalId"] for each in assumed} == {"watch-42"}
    assert allowed(first) == {"s3:GetObject", "s3:ListBucket", "s3:GetBucketLocation", "kms:Decrypt"}
    assert {*read_actions(["AWS::SQS::Queue"])} <= allowed(second)
    assert not {action for action in allowed(second) if action.startswith(("s3:", "iam:", "dynamodb:"))}


def test_cloud_control_session_allows_handler_services(assumed: Assumed) -> None:
    record = for_record(EVENT)
    for_resources(EVENT, resources("AWS::IoT::Authorizer"), record)
    for_resources(EVENT, resources("AWS::SQS::Queue", provisioned_by="cc-api"), record)
    authorizer, queue = map(allowed, assumed)
    assert {"cloudformation:GetResource", "iot:*"} <= authorizer
    assert {"cloudformation:GetResource", "sqs:*"} <= queue
    assert not [action for action in authorizer | queue if action.startswith(("s3:", "iam:"))]


def test_same_account_assumes_no_role(assumed: Assumed) -> None:
    event = EVENT.model_copy(update={"role_arn": None})
    record = for_record(event)
    assert for_resources(event, resources("AWS::SQS::Queue"), record) is record
    assert assumed == []


def test_same_account_and_region_reuses_default_clients(assumed: Assumed) -> None:
    own, here = Clients(region=EVENT.region), EVENT.model_copy(update={"role_arn": None})
    assert for_record(here, own) is own
    assert for_record(here.model_copy(update={"region": "eu-north-1"}), own).region == "eu-north-1"
    assert for_record(EVENT, own) is not own


def test_oversized_policy_falls_back_to_unscoped_session(world: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    assert world
    asked = _recording(monkeypatch, lambda given: "PackedPolicyTooLarge" if "Policy" in given else "")
    clients = for_resources(EVENT, resources("AWS::SQS::Queue"), for_record(EVENT))
    assert clients.account_id
    assert ["Policy" in each for each in asked] == [True, False]


def test_assume_role_error_names_role(world: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    assert world
    _recording(monkeypatch, lambda _: "AccessDenied")
    with pytest.raises(ConfigurationError, match=r"role/driftwarden-reader could not be assumed"):
        for_resources(EVENT, resources("AWS::SQS::Queue"), for_record(EVENT))


class TestThePolicy:
    def test_uses_service_wildcards_when_too_long(self) -> None:
        types = ["AWS::S3::Bucket", "AWS::IAM::Role", "AWS::Lambda::Function", "AWS::EC2::Instance"]
        types += ["AWS::CloudFront::Distribution", "AWS::DynamoDB::Table", "AWS::RDS::DBInstance"]
        types += ["AWS::ECS::Service", "AWS::Logs::LogGroup", "AWS::SNS::Topic", "AWS::SQS::Queue"]
        types += ["AWS::Route53::HostedZone", "AWS::StepFunctions::StateMachine", "AWS::KMS::Key"]
        policy = reading_session(types)
        assert 0 < len(policy) <= MOST_CHARACTERS
        named = allowed({"Policy": policy})
        services = {action.partition(":")[0] for action in read_actions(types)}
        assert services <= {action.partition(":")[0] for action in named}
        assert "s3:*" in named

    def test_allows_attribution_and_security_hub(self) -> None:
        named = allowed({"Policy": reading_session(["AWS::SQS::Queue"])})
        assert {"cloudtrail:LookupEvents", "securityhub:BatchImportFindings"} <= set(named)

    def test_is_empty_for_unknown_type(self) -> None:
        assert reading_session(["AWS::SQS::Queue", "AWS::Unheard::Of"], ["AWS::Unheard::Of"]) == ""
