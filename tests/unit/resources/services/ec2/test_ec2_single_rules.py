"""Standalone ingress rules and network ACL entries."""

from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.model import (
    DeletedResource,
    LiveResource,
    ReadFailure,
    ResourceState,
    UnsupportedResource,
)
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import read_resource
from driftwarden.read.quotas import RateLimiter
from tests.support.resources.responses import ResourceReader, StubResponses

GROUP = "sg-0123456789abcdef0"
ID = f"{GROUP}|tcp|443|443"
HTTPS = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443}


@pytest.fixture
def group(responses: StubResponses) -> Any:
    https = {
        **HTTPS,
        "IpRanges": [{"CidrIp": "10.0.0.0/8"}, {"CidrIp": "192.168.0.0/16", "Description": "office"}],
        "UserIdGroupPairs": [{"GroupId": "sg-peer", "UserId": "111122223333"}],
    }
    everything = {"IpProtocol": "-1", "IpRanges": [{"CidrIp": "10.1.0.0/16"}]}
    responses["ec2:DescribeSecurityGroups"] = {"SecurityGroups": [{"IpPermissions": [https, everything]}]}
    return responses


def test_reads_declared_rule(group: Any, read: ResourceReader) -> None:
    template = {**HTTPS, "GroupId": GROUP, "CidrIp": "192.168.0.0/16", "Description": "office"}

    assert read("AWS::EC2::SecurityGroupIngress", ID, template) == LiveResource(
        {**HTTPS, "GroupId": GROUP, "CidrIp": "192.168.0.0/16", "Description": "office"}
    )


def test_changed_description_is_not_deletion(group: Any, read: ResourceReader) -> None:
    template = {**HTTPS, "GroupId": GROUP, "CidrIp": "192.168.0.0/16", "Description": "home"}

    result = read("AWS::EC2::SecurityGroupIngress", ID, template)

    assert isinstance(result, LiveResource)
    assert result.properties["Description"] == "office"


def test_the_owner_of_a_peer_need_not_be_declared(group: Any, read: ResourceReader) -> None:
    template = {"IpProtocol": "6", "FromPort": "443", "ToPort": "443", "SourceSecurityGroupId": "sg-peer"}

    assert read("AWS::EC2::SecurityGroupIngress", ID, template) == LiveResource(
        {
            **HTTPS,
            "GroupId": GROUP,
            "SourceSecurityGroupId": "sg-peer",
            "SourceSecurityGroupOwnerId": "111122223333",
        }
    )


def test_a_rule_for_all_protocols_has_no_ports(group: Any, read: ResourceReader) -> None:
    template = {"IpProtocol": -1, "CidrIp": "10.1.0.0/16"}

    assert read("AWS::EC2::SecurityGroupIngress", f"{GROUP}|-1|-1|-1", template) == LiveResource(
        {"GroupId": GROUP, "IpProtocol": "-1", "CidrIp": "10.1.0.0/16"}
    )


@pytest.mark.parametrize(
    ("physical_id", "source"),
    [(ID, "172.16.0.0/12"), (f"{GROUP}|tcp|22|22", "10.0.0.0/8"), (f"{GROUP}|udp|443|443", "10.0.0.0/8")],
)
def test_revoked_rule_is_deleted(group: Any, read: ResourceReader, physical_id: str, source: str) -> None:
    assert (
        read("AWS::EC2::SecurityGroupIngress", physical_id, {**HTTPS, "CidrIp": source}) == DeletedResource()
    )


def test_without_a_template_the_first_rule_with_the_ports_is_read(group: Any, read: ResourceReader) -> None:
    assert read("AWS::EC2::SecurityGroupIngress", ID) == LiveResource(
        {**HTTPS, "GroupId": GROUP, "CidrIp": "10.0.0.0/8"}
    )


@pytest.mark.parametrize(
    ("captured", "found"),
    [
        ({"CidrIp": "192.168.0.0/16"}, "office"),
        ({"SourceSecurityGroupId": "sg-peer", "SourceSecurityGroupOwnerId": "111122223333"}, None),
        ({"CidrIp": "172.16.0.0/12"}, "gone"),
        ({"SourceSecurityGroupId": "sg-other"}, "gone"),
    ],
)
@pytest.mark.parametrize("template", [{}, {"SourceSecurityGroupName": "peers"}])
def test_matches_captured_source_when_template_has_none(
    group: Any, captured: dict[str, str], found: str | None, template: dict[str, str]
) -> None:
    record = ResourceState(
        logical_id="It",
        resource_type="AWS::EC2::SecurityGroupIngress",
        physical_id=ID,
        properties={**HTTPS, "GroupId": GROUP, **template},
        cdkd_capture={**HTTPS, "GroupId": GROUP, **captured},
    )
    access = ReadAccess(region="eu-west-1", clients=Clients(region="eu-west-1"), rate_limiter=RateLimiter())
    result = read_resource(record, access, {})
    if found == "gone":
        assert result == DeletedResource()
        return
    assert isinstance(result, LiveResource)
    assert captured.items() <= result.properties.items()
    assert result.properties.get("Description") == found


def test_malformed_id_is_unsupported(responses: StubResponses, read: ResourceReader) -> None:
    assert isinstance(read("AWS::EC2::SecurityGroupIngress", "sgr-1"), UnsupportedResource)


def test_response_without_groups_is_unreadable(responses: StubResponses, read: ResourceReader) -> None:
    responses["ec2:DescribeSecurityGroups"] = {}

    assert isinstance(read("AWS::EC2::SecurityGroupIngress", ID), ReadFailure)


ACL = "acl-0123456789abcdef0"


@pytest.fixture
def acl(responses: StubResponses) -> Any:
    entries = [
        {"RuleNumber": 100, "Egress": True, "Protocol": "-1", "RuleAction": "allow"},
        {
            "RuleNumber": 100,
            "Egress": False,
            "Protocol": "1",
            "RuleAction": "deny",
            "CidrBlock": "10.0.0.0/8",
            "IcmpTypeCode": {"Code": -1, "Type": 8},
        },
    ]
    responses["ec2:DescribeNetworkAcls"] = {"NetworkAcls": [{"VpcId": "vpc-1", "Entries": entries}]}
    return responses


def test_an_acl_entry_is_found_by_number_and_direction(acl: Any, read: ResourceReader) -> None:
    assert read("AWS::EC2::NetworkAclEntry", f"{ACL}|100|true") == LiveResource(
        {"NetworkAclId": ACL, "RuleNumber": 100, "Egress": True, "Protocol": -1, "RuleAction": "allow"}
    )
    assert read("AWS::EC2::NetworkAclEntry", f"{ACL}|100|false") == LiveResource(
        {
            "NetworkAclId": ACL,
            "RuleNumber": 100,
            "Egress": False,
            "Protocol": 1,
            "RuleAction": "deny",
            "CidrBlock": "10.0.0.0/8",
            "Icmp": {"Code": -1, "Type": 8},
            "IcmpTypeCode": {"Code": -1, "Type": 8},
        }
    )
    assert read("AWS::EC2::NetworkAclEntry", f"{ACL}|110|false") == DeletedResource()


def test_reads_acl_vpc_id(acl: Any, read: ResourceReader) -> None:
    assert read("AWS::EC2::NetworkAcl", ACL) == LiveResource({"VpcId": "vpc-1"})


def test_an_acl_association_is_found_in_whichever_acl_lists_it(
    responses: StubResponses, read: ResourceReader
) -> None:
    association = {"NetworkAclAssociationId": "aclassoc-1", "NetworkAclId": ACL, "SubnetId": "subnet-1"}
    responses["ec2:DescribeNetworkAcls"] = {"NetworkAcls": [{}, {"Associations": [association]}]}

    assert read(
        "AWS::EC2::SubnetNetworkAclAssociation", "aclassoc-0", {"SubnetId": "subnet-1"}
    ) == LiveResource({"NetworkAclId": ACL, "SubnetId": "subnet-1"})
    assert (
        read("AWS::EC2::SubnetNetworkAclAssociation", "aclassoc-2", {"SubnetId": "subnet-2"})
        == DeletedResource()
    )


@pytest.mark.parametrize(
    ("live", "peer"),
    [
        ({"CidrIpv6": "::/0"}, {"CidrIpv6": "::/0"}),
        ({"PrefixListId": "pl-1"}, {"DestinationPrefixListId": "pl-1"}),
        ({"ReferencedGroupInfo": {"GroupId": "sg-peer"}}, {"DestinationSecurityGroupId": "sg-peer"}),
    ],
)
def test_read_by_id_returns_each_kind_of_peer(
    responses: StubResponses, read: ResourceReader, live: Any, peer: Any
) -> None:
    rule = {**HTTPS, "GroupId": GROUP, "Description": "office"}
    responses["ec2:DescribeSecurityGroups"] = {"SecurityGroups": [{"GroupId": GROUP}]}
    responses["ec2:DescribeSecurityGroupRules"] = {
        "SecurityGroupRules": [{"SecurityGroupRuleId": "sgr-1", "IsEgress": True, **rule, **live}]
    }

    result = read("AWS::EC2::SecurityGroupEgress", "sgr-1", rule | {"CidrIp": "10.0.0.0/8"})

    assert result == LiveResource(rule | peer)
