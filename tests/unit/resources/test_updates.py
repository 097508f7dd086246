"""Check that every readable type can be updated, or has a documented reason why not."""

from typing import Final

import pytest

from driftwarden.resources.registry import list_types

NO_UPDATE: Final = {
    "AWS::ApiGateway::Deployment": "an immutable snapshot of an API",
    "AWS::ApiGateway::Resource": "all properties are create-only",
    "AWS::BedrockAgentCore::Browser": "the service has no update operation",
    "AWS::BedrockAgentCore::CodeInterpreter": "the service has no update operation",
    "AWS::CloudFormation::WaitConditionHandle": "a presigned URL without properties",
    "AWS::EC2::SubnetNetworkAclAssociation": "all properties are create-only",
    "AWS::EC2::SubnetRouteTableAssociation": "all properties are create-only",
    "AWS::EC2::VPCGatewayAttachment": "a change requires detaching the gateway",
    "AWS::Glue::SecurityConfiguration": "the service has no update operation",
    "AWS::IAM::UserToGroupAddition": "no handler in Cloud Control, no requests declared",
    "AWS::Kinesis::StreamConsumer": "the service has no update operation",
    "AWS::Lambda::LayerVersion": "a version never changes",
    "AWS::Lambda::Permission": "a change requires replacing the statement",
    "AWS::S3Tables::Namespace": "the service has no update operation",
}


def test_readable_types_are_updatable_or_exempt() -> None:
    without = {spec.name for spec in list_types() if spec.has_reader and not spec.writes}
    assert without == NO_UPDATE.keys()


@pytest.mark.parametrize("name", sorted(NO_UPDATE))
def test_exemption_has_a_reason(name: str) -> None:
    assert " " in NO_UPDATE[name]
