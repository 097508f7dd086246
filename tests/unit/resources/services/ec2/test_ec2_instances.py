"""EC2 instances and their volumes."""

from typing import Any

import pytest

from driftwarden.core.model import UNKNOWN, DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

ID = "i-0123456789abcdef0"


@pytest.fixture
def instance(responses: StubResponses) -> Any:
    described = {
        "InstanceId": ID,
        "InstanceType": "t3.micro",
        "State": {"Name": "running"},
        "SecurityGroups": [{"GroupId": "sg-2"}, {"GroupId": "sg-1"}],
        "BlockDeviceMappings": [
            {"DeviceName": "/dev/xvda", "Ebs": {"VolumeId": "vol-1", "DeleteOnTermination": True}}
        ],
    }
    responses["ec2:DescribeInstances"] = {"Reservations": [{"Instances": [described]}]}
    responses["ec2:DescribeVolumes"] = {"Volumes": [{"VolumeId": "vol-1", "Size": 8, "VolumeType": "gp3"}]}
    responses["ec2:DescribeInstanceAttribute"] = {"DisableApiTermination": {"Value": False}}
    responses["ec2:DescribeInstanceCreditSpecifications"] = {
        "InstanceCreditSpecifications": [{"CpuCredits": "standard"}]
    }
    return responses


def get_description(instance: Any) -> Any:
    return instance["ec2:DescribeInstances"]["Reservations"][0]["Instances"][0]


def test_reads_volumes_protection_and_credits(instance: Any, read: ResourceReader) -> None:
    get_description(instance).update(
        Placement={"AvailabilityZone": "eu-central-1a", "Tenancy": "default"},
        IamInstanceProfile={"Arn": "arn:aws:iam::111122223333:instance-profile/web"},
        Monitoring={"State": "pending"},
        MetadataOptions={"State": "applied", "HttpTokens": "required"},
    )
    assert read("AWS::EC2::Instance", ID) == LiveResource(
        {
            "InstanceType": "t3.micro",
            "AvailabilityZone": "eu-central-1a",
            "Tenancy": "default",
            "SecurityGroupIds": ["sg-1", "sg-2"],
            "Monitoring": True,
            "MetadataOptions": {"HttpTokens": "required"},
            "IamInstanceProfile": "arn:aws:iam::111122223333:instance-profile/web",
            "BlockDeviceMappings": [
                {
                    "DeviceName": "/dev/xvda",
                    "Ebs": {"DeleteOnTermination": True, "VolumeSize": 8, "VolumeType": "gp3"},
                }
            ],
            "DisableApiTermination": False,
            "CreditSpecification": {"CPUCredits": "standard"},
            "Tags": [],
            "Volumes": [{"Device": "/dev/xvda", "VolumeId": "vol-1"}],
        }
    )


def test_skips_volume_call_without_volumes(instance: Any, read: ResourceReader) -> None:
    get_description(instance)["BlockDeviceMappings"] = []

    result = read("AWS::EC2::Instance", ID)

    assert isinstance(result, LiveResource)
    assert result.properties["BlockDeviceMappings"] == []
    assert instance.get_requests("ec2:DescribeVolumes") == []


@pytest.mark.parametrize("state", ["shutting-down", "terminated"])
def test_terminated_instance_is_deleted(instance: Any, read: ResourceReader, state: str) -> None:
    get_description(instance)["State"] = {"Name": state}

    assert read("AWS::EC2::Instance", ID) == DeletedResource()


def test_an_instance_type_without_credits_has_no_credit_specification(
    instance: Any, read: ResourceReader
) -> None:
    instance.add_error("ec2:DescribeInstanceCreditSpecifications", "InvalidParameterCombination")

    result = read("AWS::EC2::Instance", ID)

    assert isinstance(result, LiveResource)
    assert "CreditSpecification" not in result.properties


@pytest.mark.parametrize(
    "operation",
    ["DescribeVolumes", "DescribeInstanceAttribute", "DescribeInstanceCreditSpecifications"],
)
def test_a_denied_sub_call_is_unreadable_and_names_the_action(
    instance: Any, read: ResourceReader, operation: str
) -> None:
    instance.add_error(f"ec2:{operation}", "UnauthorizedOperation", status=403)

    result = read("AWS::EC2::Instance", ID)

    assert isinstance(result, ReadFailure)
    assert result.action == f"ec2:{operation}"


def test_reads_placement_and_options(instance: Any, read: ResourceReader) -> None:
    get_description(instance).update(
        Placement={"Affinity": "host", "HostId": "h-1", "GroupName": ""},
        CpuOptions={"CoreCount": 2, "ThreadsPerCore": 1},
        EnclaveOptions={"Enabled": True},
        HibernationOptions={"Configured": False},
        PrivateDnsNameOptions={"HostnameType": "ip-name", "EnableResourceNameDnsARecord": True},
    )
    live = assert_live(read("AWS::EC2::Instance", ID))

    assert live["Affinity"] == "host" and live["HostId"] == "h-1"
    assert live["CpuOptions"] == {"CoreCount": 2, "ThreadsPerCore": 1}
    assert live["EnclaveOptions"] == {"Enabled": True}
    assert live["HibernationOptions"] == {"Configured": False}
    assert live["PrivateDnsNameOptions"] == {"HostnameType": "ip-name", "EnableResourceNameDnsARecord": True}
    assert "PlacementGroupName" not in live


@pytest.mark.parametrize(
    ("state", "association", "public"),
    [
        ("running", {"IpOwnerId": "amazon", "PublicIp": "203.0.113.7"}, True),
        ("running", {}, False),
        ("running", {"IpOwnerId": "111122223333", "PublicIp": "203.0.113.7"}, UNKNOWN),
        ("stopped", {}, UNKNOWN),
    ],
    ids=["auto-assigned", "none", "elastic-ip", "stopped"],
)
def test_infers_public_ip_setting_only_when_known(
    instance: Any, read: ResourceReader, state: str, association: dict[str, str], public: Any
) -> None:
    interface = {
        "Attachment": {"DeviceIndex": 0, "DeleteOnTermination": True},
        "Groups": [{"GroupId": "sg-1"}],
        "NetworkInterfaceId": "eni-1",
        "PrivateIpAddresses": [{"Primary": True, "PrivateIpAddress": "10.0.0.4"}, {"Primary": False}],
        **({"Association": association} if association else {}),
    }
    get_description(instance).update(State={"Name": state}, NetworkInterfaces=[interface])

    (live,) = assert_live(read("AWS::EC2::Instance", ID))["NetworkInterfaces"]
    assert live["AssociatePublicIpAddress"] is public
    assert (live["DeviceIndex"], live["GroupSet"]) == ("0", ["sg-1"])
    assert live["SecondaryPrivateIpAddressCount"] == 1


def test_reads_attributes_always_and_associations_if_declared(instance: Any, read: ResourceReader) -> None:
    attribute_responses = {
        "disableApiTermination": {"DisableApiTermination": {"Value": False}},
        "userData": {"UserData": {"Value": "ZWNobw=="}},
        "instanceInitiatedShutdownBehavior": {"InstanceInitiatedShutdownBehavior": {"Value": "terminate"}},
    }
    instance["ec2:DescribeInstanceAttribute"] = lambda request: attribute_responses[request["Attribute"]]
    instance["ssm:ListAssociations"] = {"Associations": [{"Name": "Patch", "AssociationId": "a-1"}]}
    instance["ssm:DescribeAssociation"] = {"AssociationDescription": {"Parameters": {"Reboot": ["no"]}}}

    undeclared = assert_live(read("AWS::EC2::Instance", ID))
    assert undeclared["UserData"] == "ZWNobw=="
    assert "SsmAssociations" not in undeclared

    declared = {
        "UserData": "ZWNobyAx",
        "InstanceInitiatedShutdownBehavior": "stop",
        "SsmAssociations": [{"DocumentName": "Patch"}],
    }
    live = assert_live(read("AWS::EC2::Instance", ID, declared))
    assert live["UserData"] == "ZWNobw=="
    assert live["InstanceInitiatedShutdownBehavior"] == "terminate"
    assert live["SsmAssociations"] == [
        {"DocumentName": "Patch", "AssociationParameters": [{"Key": "Reboot", "Value": ["no"]}]}
    ]
