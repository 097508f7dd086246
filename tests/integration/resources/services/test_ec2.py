"""Reverts of EC2 networking resources and instances."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, Sandbox
from tests.support.scanners import make_record

Calls = list[tuple[str, dict[str, Any]]]

TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]


class Network:
    """A VPC that hosts the resources under test."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.ec2 = sandbox.client("ec2")
        self.vpc = self.ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]

    def create_subnet(self, block: str = "10.0.1.0/24") -> str:
        return str(self.ec2.create_subnet(VpcId=self.vpc, CidrBlock=block)["Subnet"]["SubnetId"])

    def create_internet_gateway(self) -> str:
        return str(self.ec2.create_internet_gateway()["InternetGateway"]["InternetGatewayId"])

    def create_route_table(self) -> str:
        return str(self.ec2.create_route_table(VpcId=self.vpc)["RouteTable"]["RouteTableId"])

    def create_nat_gateway(self, block: str = "10.0.9.0/24") -> str:
        created = self.ec2.create_nat_gateway(SubnetId=self.create_subnet(block), ConnectivityType="private")
        return str(created["NatGateway"]["NatGatewayId"])

    def create_peering(self) -> str:
        other = self.ec2.create_vpc(CidrBlock="10.9.0.0/16")["Vpc"]["VpcId"]
        created = self.ec2.create_vpc_peering_connection(VpcId=self.vpc, PeerVpcId=other)
        return str(created["VpcPeeringConnection"]["VpcPeeringConnectionId"])

    def create_group(self, name: str = "web") -> str:
        return str(self.ec2.create_security_group(GroupName=name, Description="x", VpcId=self.vpc)["GroupId"])

    def tag(self, resource: str, **tags: str) -> None:
        pairs = [{"Key": key, "Value": value} for key, value in tags.items()]
        self.ec2.create_tags(Resources=[resource], Tags=pairs)

    def untag(self, resource: str, key: str) -> None:
        self.ec2.delete_tags(Resources=[resource], Tags=[{"Key": key}])


@pytest.fixture
def network(sandbox: Sandbox) -> Network:
    return Network(sandbox)


def test_reverts_vpc_attributes_individually(network: Network) -> None:
    sandbox, ec2, vpc = network.sandbox, network.ec2, network.vpc
    sandbox.record("Vpc", "AWS::EC2::VPC", vpc, {"CidrBlock": "10.0.0.0/16"})

    def on() -> None:
        ec2.modify_vpc_attribute(VpcId=vpc, EnableDnsHostnames={"Value": True})

    calls = sandbox.assert_round_trip("Vpc", on, expect=["EnableDnsHostnames"])
    assert calls == [("ModifyVpcAttribute", {"VpcId": vpc, "EnableDnsHostnames": {"Value": False}})]

    def disable_dns() -> None:
        ec2.modify_vpc_attribute(VpcId=vpc, EnableDnsSupport={"Value": False})

    sandbox.assert_round_trip("Vpc", disable_dns, expect=["EnableDnsSupport"])


def test_enables_dns_support_before_hostnames(network: Network) -> None:
    sandbox, ec2, vpc = network.sandbox, network.ec2, network.vpc
    ec2.modify_vpc_attribute(VpcId=vpc, EnableDnsHostnames={"Value": True})
    sandbox.record("Vpc", "AWS::EC2::VPC", vpc, {"CidrBlock": "10.0.0.0/16"})

    def disable_dns() -> None:
        ec2.modify_vpc_attribute(VpcId=vpc, EnableDnsHostnames={"Value": False})
        ec2.modify_vpc_attribute(VpcId=vpc, EnableDnsSupport={"Value": False})

    calls = sandbox.assert_round_trip("Vpc", disable_dns, expect=["EnableDnsHostnames", "EnableDnsSupport"])
    assert [sorted(params)[0] for _, params in calls] == ["EnableDnsSupport", "EnableDnsHostnames"]


def test_reverts_map_public_ip_on_launch(network: Network) -> None:
    subnet = network.create_subnet()
    network.sandbox.record("Subnet", "AWS::EC2::Subnet", subnet, {"VpcId": network.vpc})

    def edit() -> None:
        network.ec2.modify_subnet_attribute(SubnetId=subnet, MapPublicIpOnLaunch={"Value": True})

    calls = network.sandbox.assert_round_trip("Subnet", edit, expect=["MapPublicIpOnLaunch"])
    assert calls == [("ModifySubnetAttribute", {"SubnetId": subnet, "MapPublicIpOnLaunch": {"Value": False}})]


FACTORIES: dict[str, Callable[[Network], str]] = {
    "AWS::EC2::InternetGateway": Network.create_internet_gateway,
    "AWS::EC2::NatGateway": Network.create_nat_gateway,
    "AWS::EC2::RouteTable": Network.create_route_table,
    "AWS::EC2::SecurityGroup": Network.create_group,
    "AWS::EC2::Subnet": Network.create_subnet,
    "AWS::EC2::VPC": lambda network: network.vpc,
}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("resource_type", FACTORIES)
def test_sends_only_tag_difference(network: Network, resource_type: str) -> None:
    created = FACTORIES[resource_type](network)
    network.ec2.create_tags(Resources=[created], Tags=TAGS)
    network.sandbox.record("Made", resource_type, created, {"Tags": TAGS})

    def edit() -> None:
        network.tag(created, Stage="test", Owner="me")
        network.untag(created, "Team")

    calls = network.sandbox.assert_round_trip("Made", edit, expect=["Tags"])
    assert calls == [
        ("DeleteTags", {"Resources": [created], "Tags": [{"Key": "Owner"}]}),
        ("CreateTags", {"Resources": [created], "Tags": TAGS}),
    ]


@pytest.mark.parametrize("resource_type", FACTORIES)
def test_removes_undeclared_tags(network: Network, resource_type: str) -> None:
    created = FACTORIES[resource_type](network)
    network.sandbox.record("Made", resource_type, created, {"Tags": []})
    calls = network.sandbox.assert_round_trip(
        "Made", lambda: network.tag(created, Owner="me"), expect=["Tags"]
    )
    assert calls == [("DeleteTags", {"Resources": [created], "Tags": [{"Key": "Owner"}]})]


def create_route(network: Network, *, target: dict[str, str]) -> str:
    table = network.create_route_table()
    network.ec2.create_route(RouteTableId=table, DestinationCidrBlock="10.7.0.0/16", **target)
    template = {"RouteTableId": table, "DestinationCidrBlock": "10.7.0.0/16", **target}
    network.sandbox.record("Route", "AWS::EC2::Route", f"{table}|10.7.0.0/16", template)
    return table


def test_a_route_is_replaced_in_place(network: Network) -> None:
    gateway = network.create_nat_gateway()
    other = network.create_nat_gateway("10.0.10.0/24")
    table = create_route(network, target={"NatGatewayId": gateway})
    route_params = {"RouteTableId": table, "DestinationCidrBlock": "10.7.0.0/16"}

    calls = network.sandbox.assert_round_trip(
        "Route",
        lambda: network.ec2.replace_route(**route_params, NatGatewayId=other),
        expect=["NatGatewayId"],
    )
    assert calls == [("ReplaceRoute", {**route_params, "NatGatewayId": gateway})]


def test_restores_route_target_of_different_type(network: Network) -> None:
    gateway, peering = network.create_nat_gateway(), network.create_peering()
    table = create_route(network, target={"NatGatewayId": gateway})
    route_params = {"RouteTableId": table, "DestinationCidrBlock": "10.7.0.0/16"}
    network.ec2.delete_route(**route_params)
    network.ec2.create_route(**route_params, VpcPeeringConnectionId=peering)
    network.sandbox.clear_calls()

    network.sandbox.revert()

    assert network.sandbox.calls == [("ReplaceRoute", {**route_params, "NatGatewayId": gateway})]


HTTPS = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443}
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22}
ANYWHERE = {"CidrIp": "0.0.0.0/0"}
OFFICE = {"CidrIp": "198.51.100.0/24", "Description": "office"}


def build_permission(ports: dict[str, Any], *ranges: dict[str, str]) -> dict[str, Any]:
    return {**ports, "IpRanges": list(ranges)}


@pytest.fixture
def group(network: Network) -> str:
    """A group that lets in HTTPS from everywhere and SSH from the office."""
    created = network.create_group()
    for rule in (build_permission(HTTPS, ANYWHERE), build_permission(SSH, OFFICE)):
        network.ec2.authorize_security_group_ingress(GroupId=created, IpPermissions=[rule])
    template = {"SecurityGroupIngress": [{**HTTPS, **ANYWHERE}, {**SSH, **OFFICE}], "VpcId": network.vpc}
    network.sandbox.record("Group", "AWS::EC2::SecurityGroup", created, template)
    return created


def list_operations(calls: Calls) -> list[str]:
    return [operation for operation, _ in calls]


def test_an_added_rule_is_revoked_and_nothing_else(network: Network, group: str) -> None:
    rule = build_permission({"IpProtocol": "tcp", "FromPort": 3389, "ToPort": 3389}, ANYWHERE)

    def edit() -> None:
        network.ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[rule])

    calls = network.sandbox.assert_round_trip("Group", edit, expect=["SecurityGroupIngress"])
    assert calls == [("RevokeSecurityGroupIngress", {"GroupId": group, "IpPermissions": [rule]})]


def test_a_removed_rule_is_authorised_and_nothing_else(network: Network, group: str) -> None:
    rule = build_permission(SSH, OFFICE)

    def edit() -> None:
        network.ec2.revoke_security_group_ingress(GroupId=group, IpPermissions=[rule])

    calls = network.sandbox.assert_round_trip("Group", edit, expect=["SecurityGroupIngress"])
    assert calls == [("AuthorizeSecurityGroupIngress", {"GroupId": group, "IpPermissions": [rule]})]


def test_authorizes_before_revoking(network: Network, group: str) -> None:
    def edit() -> None:
        narrow = build_permission(HTTPS, {"CidrIp": "203.0.113.0/24"})
        network.ec2.revoke_security_group_ingress(
            GroupId=group, IpPermissions=[build_permission(HTTPS, ANYWHERE)]
        )
        network.ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[narrow])

    calls = network.sandbox.assert_round_trip("Group", edit, expect=["SecurityGroupIngress"])
    assert list_operations(calls) == ["AuthorizeSecurityGroupIngress", "RevokeSecurityGroupIngress"]


def test_a_description_is_changed_without_touching_access(network: Network, group: str) -> None:
    def edit() -> None:
        other = build_permission(SSH, {"CidrIp": OFFICE["CidrIp"], "Description": "nobody knows"})
        network.ec2.update_security_group_rule_descriptions_ingress(GroupId=group, IpPermissions=[other])

    calls = network.sandbox.assert_round_trip("Group", edit, expect=["SecurityGroupIngress"])
    assert list_operations(calls) == ["UpdateSecurityGroupRuleDescriptionsIngress"]


def test_revokes_added_egress_and_keeps_default_rule(network: Network, group: str) -> None:
    network.sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    rule = build_permission(SSH, OFFICE)

    def edit() -> None:
        network.ec2.authorize_security_group_egress(GroupId=group, IpPermissions=[rule])

    calls = network.sandbox.assert_round_trip("Group", edit, expect=["SecurityGroupEgress"])
    assert calls == [("RevokeSecurityGroupEgress", {"GroupId": group, "IpPermissions": [rule]})]


def test_an_undeclared_egress_list_never_cuts_all_outbound_traffic(network: Network, group: str) -> None:
    network.sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    everything = {"IpProtocol": "-1", "IpRanges": [ANYWHERE]}
    network.ec2.authorize_security_group_egress(
        GroupId=group, IpPermissions=[build_permission(HTTPS, ANYWHERE)]
    )
    network.ec2.revoke_security_group_egress(GroupId=group, IpPermissions=[everything])
    network.sandbox.clear_calls()

    assert network.sandbox.revert() == []

    assert "no egress at all" in network.sandbox.list_refusal_reasons()[0]
    assert network.sandbox.calls == []
    http = build_permission({**HTTPS, "FromPort": 80, "ToPort": 80}, ANYWHERE)
    network.ec2.authorize_security_group_egress(GroupId=group, IpPermissions=[http])
    (reason,) = network.sandbox.list_refusal_reasons()
    assert reason.startswith("the value can be removed alone, but together with the other removals")


def test_keeps_sibling_owned_rules(network: Network, group: str) -> None:
    ec2, sandbox = network.ec2, network.sandbox
    metrics = {"IpProtocol": "tcp", "FromPort": 9100, "ToPort": 9100, "CidrIp": "10.0.0.0/16"}
    owned = build_permission(
        {k: metrics[k] for k in ("IpProtocol", "FromPort", "ToPort")}, {"CidrIp": "10.0.0.0/16"}
    )
    ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[owned])
    sandbox.record(
        "Rule", "AWS::EC2::SecurityGroupIngress", f"{group}|tcp|9100|9100", {"GroupId": group, **metrics}
    )

    def edit() -> None:
        ec2.revoke_security_group_ingress(GroupId=group, IpPermissions=[build_permission(SSH, OFFICE)])

    calls = sandbox.assert_round_trip("Group", edit, expect=["SecurityGroupIngress"])
    assert list_operations(calls) == ["AuthorizeSecurityGroupIngress"]


def test_a_rule_from_another_group_keeps_its_owner(network: Network) -> None:
    ec2, group, other = network.ec2, network.create_group(), network.create_group("other")
    rule = {**HTTPS, "UserIdGroupPairs": [{"GroupId": other, "UserId": ACCOUNT}]}
    network.sandbox.record("Group", "AWS::EC2::SecurityGroup", group, {"SecurityGroupIngress": []})

    def edit() -> None:
        ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[rule])

    calls = network.sandbox.assert_round_trip("Group", edit, expect=["SecurityGroupIngress"])
    assert calls == [("RevokeSecurityGroupIngress", {"GroupId": group, "IpPermissions": [rule]})]


def test_revoking_rules_warns(network: Network, group: str) -> None:
    rule = build_permission(HTTPS, {"CidrIp": "203.0.113.0/24"})
    network.ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[rule])
    assert "a removed security group rule will fail" in " ".join(network.sandbox.list_warnings())


@pytest.fixture
def ingress(network: Network) -> str:
    """Create a standalone ingress rule and return its group id."""
    group = network.create_group()
    network.ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[build_permission(SSH, OFFICE)])
    template = {"GroupId": group, **SSH, **OFFICE}
    network.sandbox.record("Rule", "AWS::EC2::SecurityGroupIngress", f"{group}|tcp|22|22", template)
    return group


@pytest.mark.parametrize("description", ["nobody knows", None])
def test_updates_standalone_rule_description_in_place(
    network: Network, ingress: str, description: str | None
) -> None:
    def edit() -> None:
        description_field = {"Description": description} if description else {}
        other = build_permission(SSH, {"CidrIp": OFFICE["CidrIp"], **description_field})
        network.ec2.revoke_security_group_ingress(
            GroupId=ingress, IpPermissions=[build_permission(SSH, OFFICE)]
        )
        network.ec2.authorize_security_group_ingress(GroupId=ingress, IpPermissions=[other])

    calls = network.sandbox.assert_round_trip("Rule", edit, expect=["Description"])
    assert calls == [
        (
            "UpdateSecurityGroupRuleDescriptionsIngress",
            {"GroupId": ingress, "IpPermissions": [build_permission(SSH, OFFICE)]},
        )
    ]


def test_refuses_nat_gateway_subnet_change(network: Network) -> None:
    gateway = network.create_nat_gateway()
    network.sandbox.record(
        "Nat", "AWS::EC2::NatGateway", gateway, {"SubnetId": network.create_subnet()}, observed=False
    )
    (refused,) = network.sandbox.plan().refused
    assert refused.kind is RefusalKind.UPDATE_NOT_SUPPORTED
    assert "SubnetId" in refused.reason


@pytest.fixture
def instance(network: Network) -> str:
    """A recorded instance in a group."""
    image = network.ec2.register_image(Name="ours")["ImageId"]
    created = network.ec2.run_instances(
        ImageId=image,
        MinCount=1,
        MaxCount=1,
        InstanceType="t3.micro",
        SubnetId=network.create_subnet(),
        SecurityGroupIds=[network.create_group()],
        TagSpecifications=[{"ResourceType": "instance", "Tags": TAGS}],
    )["Instances"][0]["InstanceId"]
    network.sandbox.record(
        "Server",
        "AWS::EC2::Instance",
        created,
        {"Tags": TAGS},
        uncaptured=("NetworkInterfaces", "SecurityGroups"),
    )
    return str(created)


@pytest.mark.parametrize(
    ("edit", "path", "expected"),
    [
        (
            {"DisableApiTermination": {"Value": True}},
            "DisableApiTermination",
            {"DisableApiTermination": {"Value": False}},
        ),
        ({"SourceDestCheck": {"Value": False}}, "SourceDestCheck", {"SourceDestCheck": {"Value": True}}),
    ],
)
def test_reverts_instance_attributes_individually(
    network: Network, instance: str, edit: dict[str, Any], path: str, expected: dict[str, Any]
) -> None:
    calls = network.sandbox.assert_round_trip(
        "Server",
        lambda: network.ec2.modify_instance_attribute(InstanceId=instance, **edit),
        expect=[path],
    )
    assert calls == [("ModifyInstanceAttribute", {"InstanceId": instance, **expected})]


def test_reverts_instance_security_groups(network: Network, instance: str) -> None:
    before, other = network.sandbox.read("Server")["SecurityGroupIds"], network.create_group("other")

    def edit() -> None:
        network.ec2.modify_instance_attribute(InstanceId=instance, Groups=[other])

    calls = network.sandbox.assert_round_trip("Server", edit, expect=["SecurityGroupIds"])
    assert calls == [("ModifyInstanceAttribute", {"InstanceId": instance, "Groups": before})]


def test_sends_only_instance_tag_difference(network: Network, instance: str) -> None:
    network.sandbox.assert_round_trip("Server", lambda: network.tag(instance, Owner="me"), expect=["Tags"])
    calls = network.sandbox.assert_round_trip(
        "Server", lambda: network.untag(instance, "Team"), expect=["Tags"]
    )
    assert calls == [("CreateTags", {"Resources": [instance], "Tags": TAGS[1:]})]


def stub_instance(**fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    result = {"InstanceId": "i-1", "State": {"Name": "running"}, **fields}
    record = make_record("EC2::Instance", physical_id="i-1")
    return record, {"DescribeInstances": {"Reservations": [{"Instances": [result]}]}}


def test_only_the_drifted_metadata_option_is_sent() -> None:
    record, responses = stub_instance(
        MetadataOptions={"HttpTokens": "optional", "HttpPutResponseHopLimit": 1}
    )
    desired = {"MetadataOptions": {"HttpTokens": "required", "HttpPutResponseHopLimit": 1}}
    assert capture_writes(record, responses, desired) == [
        ("ModifyInstanceMetadataOptions", {"InstanceId": "i-1", "HttpTokens": "required"})
    ]


def test_reverts_monitoring_and_credits() -> None:
    record, responses = stub_instance(Monitoring={"State": "enabled"})
    desired = {"Monitoring": False, "CreditSpecification": {"CPUCredits": "standard"}}
    credits = {"InstanceId": "i-1", "CpuCredits": "standard"}
    assert capture_writes(record, responses, desired) == [
        ("ModifyInstanceCreditSpecification", {"InstanceCreditSpecifications": [credits]}),
        ("UnmonitorInstances", {"InstanceIds": ["i-1"]}),
    ]


def test_refuses_instance_type_change(network: Network, instance: str) -> None:
    """It would need the instance to be stopped."""
    network.ec2.stop_instances(InstanceIds=[instance])
    network.ec2.modify_instance_attribute(InstanceId=instance, InstanceType={"Value": "t3.large"})
    (refused,) = network.sandbox.plan().refused
    assert refused.kind is RefusalKind.UPDATE_NOT_SUPPORTED
