"""Reads and reverts of Elastic IP addresses."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.model import ABSENT, Outcome
from tests.lifecycle.conftest import Life
from tests.lifecycle.requests import a_record, sent


@pytest.fixture
def address(life: Life) -> dict[str, Any]:
    tagged = {"ResourceType": "elastic-ip", "Tags": [{"Key": "team", "Value": "shop"}]}
    found: dict[str, Any] = life.client("ec2").allocate_address(Domain="vpc", TagSpecifications=[tagged])
    life.record("Address", "AWS::EC2::EIP", f"{found['PublicIp']}|{found['AllocationId']}", {"Domain": "vpc"})
    return found


def test_reverts_tags_by_allocation_id(life: Life, address: dict[str, Any]) -> None:
    tag = {"Key": "made", "Value": "by hand"}
    edit = {"Resources": [address["AllocationId"]], "Tags": [tag]}
    calls = life.goes_round("Address", lambda: life.client("ec2").create_tags(**edit), expect=["Tags"])
    assert calls == [("DeleteTags", {"Resources": [address["AllocationId"]], "Tags": [{"Key": "made"}]})]


def test_released_address_is_deleted(life: Life, address: dict[str, Any]) -> None:
    life.client("ec2").release_address(AllocationId=address["AllocationId"])
    (finding,) = life.scan().findings
    assert finding.outcome is Outcome.DELETED


BOUND = {
    "PublicIp": "192.0.2.7",
    "AllocationId": "eipalloc-1",
    "Domain": "vpc",
    "InstanceId": "i-1",
    "AssociationId": "eipassoc-1",
}


def test_reassociates_baseline_instance() -> None:
    record = a_record("AWS::EC2::EIP", "192.0.2.7|eipalloc-1")
    now = {"DescribeAddresses": {"Addresses": [BOUND]}}
    assert sent(record, now, {"InstanceId": "i-2"}) == [
        ("AssociateAddress", {"AllocationId": "eipalloc-1", "InstanceId": "i-2"})
    ]


def test_disassociates_when_baseline_has_no_instance() -> None:
    record = a_record("AWS::EC2::EIP", "192.0.2.7|eipalloc-1")
    now = {"DescribeAddresses": {"Addresses": [BOUND]}}
    assert sent(record, now, {"InstanceId": ABSENT}) == [
        ("DisassociateAddress", {"AssociationId": "eipassoc-1"})
    ]
