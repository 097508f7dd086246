"""VPCs, subnets, gateways and routes."""

from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure, UnsupportedResource
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import read_resource
from driftwarden.read.quotas import RateLimiter
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live
from tests.support.scanners import make_record

VPC = "vpc-0123456789abcdef0"
TABLE = "rtb-0123456789abcdef0"
TAGS = [{"Key": "team", "Value": "net"}, {"Key": "aws:cloudformation:stack-name", "Value": "s"}]


def stub_vpc_attribute(params: dict[str, Any]) -> dict[str, Any]:
    if params["Attribute"] == "enableDnsHostnames":
        return {"EnableDnsHostnames": {"Value": False}}
    return {"EnableDnsSupport": {"Value": True}}


def test_reads_vpc_dns_attributes_and_user_tags(responses: StubResponses, read: ResourceReader) -> None:
    vpc = {"VpcId": VPC, "CidrBlock": "10.0.0.0/16", "InstanceTenancy": "default", "Tags": TAGS}
    responses["ec2:DescribeVpcs"] = {"Vpcs": [vpc]}
    responses["ec2:DescribeVpcAttribute"] = stub_vpc_attribute

    assert read("AWS::EC2::VPC", VPC) == LiveResource(
        {
            "CidrBlock": "10.0.0.0/16",
            "InstanceTenancy": "default",
            "EnableDnsHostnames": False,
            "EnableDnsSupport": True,
            "Tags": [{"Key": "team", "Value": "net"}],
        }
    )


def test_a_vpc_deleted_between_two_calls_lacks_the_attribute_only(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["ec2:DescribeVpcs"] = {"Vpcs": [{"CidrBlock": "10.0.0.0/16"}]}
    responses.add_error("ec2:DescribeVpcAttribute", "InvalidVpcID.NotFound")

    assert read("AWS::EC2::VPC", VPC) == LiveResource({"CidrBlock": "10.0.0.0/16"})


def test_a_denied_vpc_attribute_is_unreadable_and_names_the_action(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["ec2:DescribeVpcs"] = {"Vpcs": [{"CidrBlock": "10.0.0.0/16"}]}
    responses.add_error("ec2:DescribeVpcAttribute", "UnauthorizedOperation", status=403)

    result = read("AWS::EC2::VPC", VPC)

    assert isinstance(result, ReadFailure)
    assert (result.operation, result.action) == ("ec2:DescribeVpcAttribute", "ec2:DescribeVpcAttribute")


def test_a_throttled_read_is_unreadable(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("ec2:DescribeVpcs", "RequestLimitExceeded", status=503)

    result = read("AWS::EC2::VPC", VPC)

    assert isinstance(result, ReadFailure)
    assert (result.code, result.action) == ("RequestLimitExceeded", "")


@pytest.mark.parametrize(
    ("resource_type", "operation", "code"),
    [
        ("AWS::EC2::VPC", "DescribeVpcs", "InvalidVpcID.NotFound"),
        ("AWS::EC2::Subnet", "DescribeSubnets", "InvalidSubnetID.NotFound"),
        ("AWS::EC2::InternetGateway", "DescribeInternetGateways", "InvalidInternetGatewayID.NotFound"),
        ("AWS::EC2::NatGateway", "DescribeNatGateways", "NatGatewayNotFound"),
        ("AWS::EC2::RouteTable", "DescribeRouteTables", "InvalidRouteTableID.NotFound"),
        ("AWS::EC2::SecurityGroup", "DescribeSecurityGroups", "InvalidGroup.NotFound"),
    ],
)
def test_only_exact_not_found_code_is_deletion(
    responses: StubResponses, read: ResourceReader, resource_type: str, operation: str, code: str
) -> None:
    responses.add_error(f"ec2:{operation}", code)
    assert read(resource_type, "x-1") == DeletedResource()

    responses.add_error(f"ec2:{operation}", "InvalidParameterValue")
    assert isinstance(read(resource_type, "x-1"), ReadFailure)


def test_empty_list_is_deleted_and_missing_list_is_unreadable(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["ec2:DescribeSubnets"] = {"Subnets": []}
    assert read("AWS::EC2::Subnet", "subnet-1") == DeletedResource()

    responses["ec2:DescribeSubnets"] = {}
    result = read("AWS::EC2::Subnet", "subnet-1")
    assert isinstance(result, ReadFailure)
    assert result.empty_response


def test_subnet_omits_missing_fields(responses: StubResponses, read: ResourceReader) -> None:
    responses["ec2:DescribeSubnets"] = {
        "Subnets": [{"VpcId": VPC, "MapPublicIpOnLaunch": False, "Tags": TAGS}]
    }

    assert read("AWS::EC2::Subnet", "subnet-1") == LiveResource(
        {"VpcId": VPC, "MapPublicIpOnLaunch": False, "Tags": [{"Key": "team", "Value": "net"}]}
    )


def test_an_internet_gateway_has_nothing_but_tags(responses: StubResponses, read: ResourceReader) -> None:
    responses["ec2:DescribeInternetGateways"] = {
        "InternetGateways": [{"OwnerId": "111122223333", "Tags": TAGS}]
    }

    assert read("AWS::EC2::InternetGateway", "igw-1") == LiveResource(
        {"Tags": [{"Key": "team", "Value": "net"}]}
    )


@pytest.mark.parametrize(
    ("gateway", "expected"),
    [
        ({"Attachments": [{"VpcId": VPC}]}, LiveResource({"InternetGatewayId": "igw-1", "VpcId": VPC})),
        ({"Attachments": [{"VpcId": "vpc-other"}]}, DeletedResource()),
        ({"Attachments": []}, DeletedResource()),
        ({}, DeletedResource()),
    ],
)
def test_detached_gateway_attachment_is_deleted(
    responses: StubResponses, read: ResourceReader, gateway: dict[str, Any], expected: Any
) -> None:
    responses["ec2:DescribeInternetGateways"] = {"InternetGateways": [gateway]}

    assert read("AWS::EC2::VPCGatewayAttachment", f"igw-1|{VPC}") == expected


@pytest.mark.parametrize("state", ["deleting", "deleted"])
def test_nat_gateway_in_deleted_state_is_deleted(
    responses: StubResponses, read: ResourceReader, state: str
) -> None:
    responses["ec2:DescribeNatGateways"] = {"NatGateways": [{"NatGatewayId": "nat-1", "State": state}]}

    assert read("AWS::EC2::NatGateway", "nat-1") == DeletedResource()


def test_reads_primary_and_secondary_nat_addresses(responses: StubResponses, read: ResourceReader) -> None:
    addresses = [{"AllocationId": "eipalloc-1", "PrivateIp": "10.0.0.4"}, {"AllocationId": "eipalloc-2"}]
    gateway = {
        "State": "available",
        "SubnetId": "subnet-1",
        "ConnectivityType": "public",
        "NatGatewayAddresses": addresses,
    }
    responses["ec2:DescribeNatGateways"] = {"NatGateways": [gateway]}

    assert read("AWS::EC2::NatGateway", "nat-1") == LiveResource(
        {
            "SubnetId": "subnet-1",
            "ConnectivityType": "public",
            "AllocationId": "eipalloc-1",
            "PrivateIpAddress": "10.0.0.4",
            "SecondaryAllocationIds": ["eipalloc-2"],
            "SecondaryPrivateIpAddressCount": 1,
        }
    )


def build_route_table_response(*routes: dict[str, Any]) -> dict[str, Any]:
    local = {"DestinationCidrBlock": "10.0.0.0/16", "GatewayId": "local"}
    return {"RouteTables": [{"RouteTableId": TABLE, "VpcId": VPC, "Routes": [local, *routes]}]}


@pytest.mark.parametrize(
    ("destination", "route", "expected"),
    [
        (
            "0.0.0.0/0",
            {"DestinationCidrBlock": "0.0.0.0/0", "GatewayId": "igw-1"},
            {"DestinationCidrBlock": "0.0.0.0/0", "GatewayId": "igw-1"},
        ),
        (
            "::/0",
            {"DestinationIpv6CidrBlock": "::/0", "EgressOnlyInternetGatewayId": "eigw-1"},
            {"DestinationIpv6CidrBlock": "::/0", "EgressOnlyInternetGatewayId": "eigw-1"},
        ),
        (
            "pl-1",
            {"DestinationPrefixListId": "pl-1", "GatewayId": "vpce-1"},
            {"DestinationPrefixListId": "pl-1", "VpcEndpointId": "vpce-1"},
        ),
    ],
)
def test_a_route_has_its_destination_and_its_target(
    responses: StubResponses,
    read: ResourceReader,
    destination: str,
    route: dict[str, Any],
    expected: dict[str, Any],
) -> None:
    responses["ec2:DescribeRouteTables"] = build_route_table_response(route)

    assert read("AWS::EC2::Route", f"{TABLE}|{destination}") == LiveResource(
        {"RouteTableId": TABLE, **expected}
    )


def test_normalized_route_keeps_template_cidr(responses: StubResponses, read: ResourceReader) -> None:
    responses["ec2:DescribeRouteTables"] = build_route_table_response(
        {"DestinationCidrBlock": "100.68.0.0/18", "NatGatewayId": "nat-1"}
    )

    assert read("AWS::EC2::Route", f"{TABLE}|100.68.0.18/18") == LiveResource(
        {"RouteTableId": TABLE, "DestinationCidrBlock": "100.68.0.18/18", "NatGatewayId": "nat-1"}
    )


def test_unlisted_route_is_deleted(responses: StubResponses, read: ResourceReader) -> None:
    responses["ec2:DescribeRouteTables"] = build_route_table_response()
    assert read("AWS::EC2::Route", f"{TABLE}|0.0.0.0/0") == DeletedResource()

    responses["ec2:DescribeRouteTables"] = {"RouteTables": []}
    assert read("AWS::EC2::Route", f"{TABLE}|0.0.0.0/0") == DeletedResource()


def test_route_id_without_destination_is_unsupported(responses: StubResponses, read: ResourceReader) -> None:
    assert isinstance(read("AWS::EC2::Route", TABLE), UnsupportedResource)
    assert responses.calls == []


def test_a_subnet_association_is_found_although_it_has_a_new_id(
    responses: StubResponses, read: ResourceReader
) -> None:
    association = {"RouteTableAssociationId": "rtbassoc-1", "RouteTableId": TABLE, "SubnetId": "subnet-1"}
    other = {"RouteTableAssociationId": "rtbassoc-2", "RouteTableId": TABLE, "SubnetId": "subnet-2"}
    responses["ec2:DescribeRouteTables"] = {"RouteTables": [{"Associations": [other, association]}]}

    result = read("AWS::EC2::SubnetRouteTableAssociation", "rtbassoc-0", {"SubnetId": "subnet-1"})

    assert result == LiveResource({"SubnetId": "subnet-1", "RouteTableId": TABLE})
    assert (
        read("AWS::EC2::SubnetRouteTableAssociation", "rtbassoc-0", {"SubnetId": "subnet-3"})
        == DeletedResource()
    )


@pytest.mark.parametrize("properties", [{}, {"SubnetId": "****"}])
def test_the_association_of_an_unknown_subnet_is_found_by_its_id(
    responses: StubResponses, read: ResourceReader, properties: dict[str, str]
) -> None:
    main = {"RouteTableAssociationId": "rtbassoc-2", "RouteTableId": TABLE, "Main": True}
    association = {"RouteTableAssociationId": "rtbassoc-1", "RouteTableId": TABLE, "SubnetId": "subnet-1"}
    responses["ec2:DescribeRouteTables"] = {"RouteTables": [{"Associations": [main, association]}]}

    result = read("AWS::EC2::SubnetRouteTableAssociation", "rtbassoc-1", properties)

    assert result == LiveResource({"SubnetId": "subnet-1", "RouteTableId": TABLE})


def test_a_subnet_association_that_cloud_control_cannot_find_is_read_from_ec2(
    responses: StubResponses,
) -> None:
    declared = {"SubnetId": "subnet-1", "RouteTableId": TABLE}
    capture = declared | {"Id": "rtbassoc-0"}
    record = make_record("EC2::SubnetRouteTableAssociation", declared, capture, provisioned_by="cc-api")
    access = ReadAccess(region="us-east-1", clients=Clients(region="us-east-1"), rate_limiter=RateLimiter())
    responses.add_error("cloudcontrol:GetResource", "ResourceNotFoundException")
    responses["ec2:DescribeRouteTables"] = {"RouteTables": [{"Associations": [declared]}]}
    assert read_resource(record, access, {}) == LiveResource(declared)

    responses["ec2:DescribeRouteTables"] = {"RouteTables": []}
    assert read_resource(record, access, {}) == DeletedResource()


def test_a_regional_nat_gateway_shows_its_addresses_by_zone(
    responses: StubResponses, read: ResourceReader
) -> None:
    gateway = {
        "State": "available",
        "VpcId": VPC,
        "AvailabilityMode": "regional",
        "NatGatewayAddresses": [
            {"AllocationId": "eipalloc-1", "AvailabilityZone": "eu-central-1a"},
            {"AllocationId": "eipalloc-2", "AvailabilityZone": "eu-central-1b"},
        ],
    }
    responses["ec2:DescribeNatGateways"] = {"NatGateways": [gateway]}

    live = assert_live(read("AWS::EC2::NatGateway", "nat-1"))
    assert live["AvailabilityZoneAddresses"] == [
        {"AllocationIds": ["eipalloc-1"], "AvailabilityZone": "eu-central-1a"},
        {"AllocationIds": ["eipalloc-2"], "AvailabilityZone": "eu-central-1b"},
    ]
    assert "SecondaryAllocationIds" not in live


def test_a_subnet_shows_the_ipv6_block_in_use(responses: StubResponses, read: ResourceReader) -> None:
    blocks = [
        {"Ipv6CidrBlock": "2001:db8::/64", "Ipv6CidrBlockState": {"State": "disassociated"}},
        {"Ipv6CidrBlock": "2001:db8:1::/64", "Ipv6CidrBlockState": {"State": "associated"}},
    ]
    subnet = {"SubnetId": "subnet-1", "Ipv6CidrBlockAssociationSet": blocks, "EnableDns64": True}
    responses["ec2:DescribeSubnets"] = {"Subnets": [subnet]}

    live = assert_live(read("AWS::EC2::Subnet", "subnet-1"))
    assert (live["Ipv6CidrBlock"], live["EnableDns64"]) == ("2001:db8:1::/64", True)


def test_reads_vpc_encryption_exclusions(responses: StubResponses, read: ResourceReader) -> None:
    exclusions = {"NatGateway": {"State": "enabling"}, "Lambda": {"State": "disabled"}}
    control = {"Mode": "enforce", "State": "available", "ResourceExclusions": exclusions}
    responses["ec2:DescribeVpcs"] = {"Vpcs": [{"VpcId": VPC, "EncryptionControl": control}]}
    responses["ec2:DescribeVpcAttribute"] = {}

    assert assert_live(read("AWS::EC2::VPC", VPC))["VpcEncryptionControl"] == {
        "Mode": "enforce",
        "LambdaExclusion": "disable",
        "NatGatewayExclusion": "enable",
    }
