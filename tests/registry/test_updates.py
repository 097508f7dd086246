"""Check that every readable type can be updated, or has a documented reason why not."""

from __future__ import annotations

from typing import Final

import pytest

from driftwarden.resources.registry import list_types

NO_UPDATE: Final = {
    "AWS::ApiGateway::Deployment": "a snapshot of an API: stages point at another one",
    "AWS::ApiGateway::Resource": "all of it is create-only",
    "AWS::BedrockAgentCore::Browser": "the service has no update of it",
    "AWS::BedrockAgentCore::CodeInterpreter": "the service has no update of it",
    "AWS::CloudFormation::WaitConditionHandle": "it is a URL",
    "AWS::EC2::NetworkAclEntry": "Cloud Control cannot read it, no requests declared",
    "AWS::EC2::SubnetNetworkAclAssociation": "all of it is create-only",
    "AWS::EC2::SubnetRouteTableAssociation": "all of it is create-only",
    "AWS::EC2::VPCGatewayAttachment": "to change it is to detach the gateway: a replacement",
    "AWS::Glue::SecurityConfiguration": "the service has no update of it",
    "AWS::IAM::UserToGroupAddition": "no handler in Cloud Control, no requests declared",
    "AWS::Kinesis::StreamConsumer": "the service has no update of it",
    "AWS::Lambda::LayerVersion": "a version never changes",
    "AWS::Lambda::Permission": "a statement is removed and added anew: a replacement",
    "AWS::S3Tables::Namespace": "the service has no update of it",
}


def test_readable_types_are_updatable_or_exempt() -> None:
    without = {spec.name for spec in list_types() if spec.has_reader and not spec.writes}
    assert without == NO_UPDATE.keys()


@pytest.mark.parametrize("name", sorted(NO_UPDATE))
def test_exemption_has_a_reason(name: str) -> None:
    assert " " in NO_UPDATE[name]
