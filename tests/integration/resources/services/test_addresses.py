"""Reads and reverts of Elastic IP addresses."""

from typing import Any

import pytest

from driftwarden.core.model import ABSENT, Outcome
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import Sandbox
from tests.support.scanners import make_record


@pytest.fixture
def address(sandbox: Sandbox) -> dict[str, Any]:
    tagged = {"ResourceType": "elastic-ip", "Tags": [{"Key": "team", "Value": "shop"}]}
    result: dict[str, Any] = sandbox.client("ec2").allocate_address(Domain="vpc", TagSpecifications=[tagged])
    sandbox.record(
        "Address", "AWS::EC2::EIP", f"{result['PublicIp']}|{result['AllocationId']}", {"Domain": "vpc"}
    )
    return result


def test_reverts_tags_by_allocation_id(sandbox: Sandbox, address: dict[str, Any]) -> None:
    tag = {"Key": "made", "Value": "by hand"}
    edit = {"Resources": [address["AllocationId"]], "Tags": [tag]}
    calls = sandbox.assert_round_trip(
        "Address", lambda: sandbox.client("ec2").create_tags(**edit), expect=["Tags"]
    )
    assert calls == [("DeleteTags", {"Resources": [address["AllocationId"]], "Tags": [{"Key": "made"}]})]


def test_released_address_is_deleted(sandbox: Sandbox, address: dict[str, Any]) -> None:
    sandbox.client("ec2").release_address(AllocationId=address["AllocationId"])
    (resource,) = sandbox.scan().resources
    assert resource.outcome is Outcome.DELETED


ASSOCIATED_ADDRESS = {
    "PublicIp": "192.0.2.7",
    "AllocationId": "eipalloc-1",
    "Domain": "vpc",
    "InstanceId": "i-1",
    "AssociationId": "eipassoc-1",
}


def test_reassociates_baseline_instance() -> None:
    record = make_record("EC2::EIP", physical_id="192.0.2.7|eipalloc-1")
    live_responses = {"DescribeAddresses": {"Addresses": [ASSOCIATED_ADDRESS]}}
    assert capture_writes(record, live_responses, {"InstanceId": "i-2"}) == [
        ("AssociateAddress", {"AllocationId": "eipalloc-1", "InstanceId": "i-2"})
    ]


def test_disassociates_when_baseline_has_no_instance() -> None:
    record = make_record("EC2::EIP", physical_id="192.0.2.7|eipalloc-1")
    live_responses = {"DescribeAddresses": {"Addresses": [ASSOCIATED_ADDRESS]}}
    assert capture_writes(record, live_responses, {"InstanceId": ABSENT}) == [
        ("DisassociateAddress", {"AssociationId": "eipassoc-1"})
    ]
