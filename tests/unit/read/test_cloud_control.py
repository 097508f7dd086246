"""Cloud Control reads types without a dedicated reader, and all resources that it provisioned."""

import json

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure, ReadResult, UnsupportedResource
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import read_resource
from driftwarden.read.quotas import RateLimiter
from tests.support.resources.responses import REGION, StubResponses
from tests.support.scanners import make_record

GET = "cloudcontrol:GetResource"
WORKSPACE = "AWS::APS::Workspace"
QUEUE = "AWS::SQS::Queue"


def _read(resource_type: str, provisioned_by: str) -> ReadResult:
    record = make_record(
        resource_type, logical_id="Subject", physical_id="the-id", provisioned_by=provisioned_by
    )
    return read_resource(
        record, ReadAccess(region=REGION, clients=Clients(region=REGION), rate_limiter=RateLimiter()), {}
    )


def _build_response(**properties: object) -> dict[str, object]:
    return {"ResourceDescription": {"Identifier": "the-id", "Properties": json.dumps(properties)}}


@pytest.mark.parametrize(
    ("resource_type", "provisioned_by"), [(WORKSPACE, "sdk"), (WORKSPACE, "cc-api"), (QUEUE, "cc-api")]
)
def test_cloud_control_is_used_for_fallback_and_cc_api_resources(
    responses: StubResponses, resource_type: str, provisioned_by: str
) -> None:
    responses[GET] = _build_response(Alias="metrics")
    assert _read(resource_type, provisioned_by) == LiveResource({"Alias": "metrics"})
    assert responses.get_requests(GET) == [{"TypeName": resource_type, "Identifier": "the-id"}]


def test_tags_are_normalized(responses: StubResponses) -> None:
    tags = [{"Key": "b", "Value": "2"}, {"Key": "aws:cdk:path", "Value": "x"}, {"Key": "a", "Value": "1"}]
    responses[GET] = _build_response(Tags=tags)
    assert _read(WORKSPACE, "cc-api") == LiveResource(
        {"Tags": [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "2"}]}
    )


def test_not_found_means_deleted_only_for_cc_api_resources(responses: StubResponses) -> None:
    responses.add_error(GET, "ResourceNotFoundException")
    assert _read(WORKSPACE, "cc-api") == DeletedResource()
    assert isinstance(_read(WORKSPACE, "sdk"), UnsupportedResource)


def test_invalid_id_is_failure_only_for_cc_api_resources(
    responses: StubResponses,
) -> None:
    responses.add_error(GET, "ValidationException")
    assert isinstance(_read(WORKSPACE, "sdk"), UnsupportedResource)
    assert isinstance(_read(WORKSPACE, "cc-api"), ReadFailure)


@pytest.mark.parametrize("code", ["UnsupportedActionException", "TypeNotFoundException"])
def test_unreadable_type_is_unsupported(responses: StubResponses, code: str) -> None:
    responses.add_error(GET, code)
    assert isinstance(_read(WORKSPACE, "cc-api"), UnsupportedResource)


def test_denied_read_names_action_and_is_never_deletion(responses: StubResponses) -> None:
    responses.add_error(GET, "AccessDeniedException", status=403)
    result = _read(WORKSPACE, "cc-api")
    assert isinstance(result, ReadFailure)
    assert result.action == "cloudformation:GetResource"
    assert '"aps:DescribeWorkspace"' in result.reason


@pytest.mark.parametrize(
    "code", ["ThrottlingException", "HandlerInternalFailureException", "GeneralServiceException"]
)
def test_failing_handler_is_failed_read(responses: StubResponses, code: str) -> None:
    responses.add_error(GET, code)
    result = _read(WORKSPACE, "cc-api")
    assert isinstance(result, ReadFailure)
    assert result.code == code


@pytest.mark.parametrize(
    "response", [{}, {"ResourceDescription": {}}, {"ResourceDescription": {"Properties": "{"}}]
)
def test_response_without_resource_is_failed_read(
    responses: StubResponses, response: dict[str, object]
) -> None:
    responses[GET] = response
    assert isinstance(_read(WORKSPACE, "cc-api"), ReadFailure)


def test_nested_stack_is_never_compared(responses: StubResponses) -> None:
    assert isinstance(_read("AWS::CloudFormation::Stack", "cc-api"), UnsupportedResource)
    assert responses.calls == []


CACHE = "AWS::ElastiCache::ReplicationGroup"
CACHE_ID = {"ReplicationGroupId": "the-id"}
ENCRYPTED = CACHE_ID | {"ReplicationGroupDescription": "Sessions", "TransitEncryptionEnabled": True}
DAX = {"ReplicationFactor": 1, "Description": "Sessions", "NodeType": "dax.t3.small"}


@pytest.mark.parametrize(
    ("resource_type", "declared", "model", "is_complete"),
    [
        pytest.param(CACHE, ENCRYPTED, CACHE_ID, False, id="only the id"),
        pytest.param(CACHE, ENCRYPTED, CACHE_ID | {"Engine": "valkey"}, False, id="a part"),
        pytest.param(CACHE, ENCRYPTED, CACHE_ID | {"ReplicationGroupDescription": "a"}, True, id="a removal"),
        pytest.param(
            CACHE, ENCRYPTED, CACHE_ID | {"TransitEncryptionEnabled": False}, True, id="one omission"
        ),
        pytest.param("AWS::DAX::Cluster", DAX, {"NodeType": "dax.t3.small"}, True, id="never returned"),
        pytest.param(
            "AWS::WAFv2::IPSet",
            {"Addresses": ["10.0.0.0/8"], "Description": "Offices", "IPAddressVersion": "IPV4"},
            {"IPAddressVersion": "IPV4"},
            True,
            id="an emptied list",
        ),
    ],
)
def test_answer_without_a_required_property_is_no_read(
    responses: StubResponses, resource_type, declared, model, is_complete
) -> None:
    responses[GET] = _build_response(**model)
    responses["elasticache:DescribeReplicationGroups"] = {"ReplicationGroups": [{"Status": "modifying"}]}
    record = make_record(resource_type, declared, physical_id="the-id", provisioned_by="cc-api")
    access = ReadAccess(region=REGION, clients=Clients(region=REGION), rate_limiter=RateLimiter())
    result = read_resource(record, access, {})
    if is_complete:
        assert result == LiveResource(model)
    else:
        assert isinstance(result, ReadFailure)
        assert "lacks the required ReplicationGroupDescription" in result.reason
