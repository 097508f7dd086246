"""Security groups: permissions become flat rules, one per source."""

from typing import Any

from driftwarden.core.model import LiveResource
from tests.support.resources.responses import ResourceReader, StubResponses

GROUP = "sg-0123456789abcdef0"
ALLOW_ALL = {"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}


def build_group_response(**fields: Any) -> dict[str, Any]:
    return {
        "SecurityGroups": [{"GroupId": GROUP, "GroupName": "web", "Description": "web servers", **fields}]
    }


def get_rules(result: Any, direction: str) -> list[dict[str, Any]]:
    assert isinstance(result, LiveResource)
    listed: list[dict[str, Any]] = result.properties[direction]
    return listed


def test_flattens_permission_to_one_rule_per_source(responses: StubResponses, read: ResourceReader) -> None:
    permission = {
        "IpProtocol": "tcp",
        "FromPort": 443,
        "ToPort": 443,
        "PrefixListIds": [{"PrefixListId": "pl-1"}],
        "UserIdGroupPairs": [{"GroupId": "sg-peer", "UserId": "111122223333", "VpcId": "vpc-1"}],
        "Ipv6Ranges": [{"CidrIpv6": "::/0"}],
        "IpRanges": [{"CidrIp": "10.0.0.0/8", "Description": "office"}],
    }
    responses["ec2:DescribeSecurityGroups"] = build_group_response(
        IpPermissions=[permission], IpPermissionsEgress=[permission]
    )
    result = read("AWS::EC2::SecurityGroup", GROUP)

    port = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443}
    assert get_rules(result, "SecurityGroupIngress") == [
        {**port, "CidrIp": "10.0.0.0/8", "Description": "office"},
        {**port, "CidrIpv6": "::/0"},
        {**port, "SourceSecurityGroupId": "sg-peer", "SourceSecurityGroupOwnerId": "111122223333"},
        {**port, "SourcePrefixListId": "pl-1"},
    ]
    assert get_rules(result, "SecurityGroupEgress") == [
        {**port, "CidrIp": "10.0.0.0/8", "Description": "office"},
        {**port, "CidrIpv6": "::/0"},
        {**port, "DestinationSecurityGroupId": "sg-peer"},
        {**port, "DestinationPrefixListId": "pl-1"},
    ]


def test_declared_rules_sort_first_after_normalization(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["ec2:DescribeSecurityGroups"] = build_group_response(
        IpPermissions=[
            {"IpProtocol": "udp", "FromPort": 53, "ToPort": 53, "IpRanges": [{"CidrIp": "10.0.0.0/8"}]},
            {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "IpRanges": [{"CidrIp": "0.0.0.0/0"}]},
            {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "IpRanges": [{"CidrIp": "10.1.0.0/16"}]},
        ]
    )
    declared = {"IpProtocol": "6", "FromPort": "443", "ToPort": "443", "CidrIp": "10.1.2.3/16"}
    result = read("AWS::EC2::SecurityGroup", GROUP, {"SecurityGroupIngress": [declared]})

    assert [r["FromPort"] for r in get_rules(result, "SecurityGroupIngress")] == [443, 53, 22]


def test_reads_default_egress_only_if_egress_is_declared(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["ec2:DescribeSecurityGroups"] = build_group_response(IpPermissionsEgress=[ALLOW_ALL])

    assert get_rules(read("AWS::EC2::SecurityGroup", GROUP), "SecurityGroupEgress") == []
    closed = read("AWS::EC2::SecurityGroup", GROUP, {"SecurityGroupEgress": []})
    assert get_rules(closed, "SecurityGroupEgress") == [{"IpProtocol": "-1", "CidrIp": "0.0.0.0/0"}]


def test_reads_non_default_open_egress(responses: StubResponses, read: ResourceReader) -> None:
    tcp = {"IpProtocol": "tcp", "FromPort": 0, "ToPort": 65535, "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}
    described_as = {"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0", "Description": "mine"}]}
    responses["ec2:DescribeSecurityGroups"] = build_group_response(
        IpPermissionsEgress=[ALLOW_ALL, tcp, described_as]
    )

    assert get_rules(read("AWS::EC2::SecurityGroup", GROUP), "SecurityGroupEgress") == [
        {"IpProtocol": "tcp", "FromPort": 0, "ToPort": 65535, "CidrIp": "0.0.0.0/0"},
        {"IpProtocol": "-1", "CidrIp": "0.0.0.0/0", "Description": "mine"},
    ]


def test_a_group_without_rules_or_tags_has_empty_rule_lists_and_no_tags(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["ec2:DescribeSecurityGroups"] = build_group_response(Tags=[{"Key": "aws:x", "Value": "1"}])

    assert read("AWS::EC2::SecurityGroup", GROUP) == LiveResource(
        {
            "GroupName": "web",
            "GroupDescription": "web servers",
            "SecurityGroupIngress": [],
            "SecurityGroupEgress": [],
        }
    )


def test_a_permission_without_a_source_is_one_rule_without_a_source(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["ec2:DescribeSecurityGroups"] = build_group_response(
        IpPermissions=[{"IpProtocol": "tcp", "FromPort": 80}]
    )

    assert get_rules(read("AWS::EC2::SecurityGroup", GROUP), "SecurityGroupIngress") == [
        {"IpProtocol": "tcp", "FromPort": 80}
    ]
