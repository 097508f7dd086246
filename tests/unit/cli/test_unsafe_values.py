"""Ending the finding for an unsafe value that cdkd captured."""

from collections.abc import Callable
from pathlib import Path

import boto3
import pytest

from tests.support.cli.stacks import CliRunner, put_state
from tests.support.reverts.delays import skip_revert_delays

FAIL = ("drift", "Shop", "--undeclared", "drift")
REMOVE = (*FAIL, "--revert", "--remove-undeclared", "-y")


@pytest.fixture
def is_public(run: CliRunner) -> Callable[[], bool]:
    ec2 = boto3.client("ec2")
    declared = {"VpcId": ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"], "CidrBlock": "10.0.0.0/24"}
    subnet = ec2.create_subnet(**declared)["Subnet"]["SubnetId"]
    ec2.modify_subnet_attribute(SubnetId=subnet, MapPublicIpOnLaunch={"Value": True})
    row = {"physicalId": subnet, "resourceType": "AWS::EC2::Subnet", "properties": declared}
    put_state("Shop", {"Hosts": {**row, "observedProperties": {**declared, "MapPublicIpOnLaunch": True}}})
    result = run(*FAIL)
    assert (result.status, "new instances get public addresses" in result.out) == (1, True)
    return lambda: ec2.describe_subnets(SubnetIds=[subnet])["Subnets"][0]["MapPublicIpOnLaunch"]


def test_acceptance_ends_the_finding(run: CliRunner, is_public: Callable[[], bool]) -> None:
    run(*FAIL, "--accept", "-y")
    assert (run(*FAIL).status, is_public()) == (0, True)


def test_removal_ends_the_finding(run: CliRunner, is_public: Callable[[], bool]) -> None:
    result = run(*REMOVE)
    assert (result.status, "1 reverted" in result.output) == (0, True), result.output
    assert (run(*FAIL).status, is_public()) == (0, False)


def test_removal_that_aws_ignores_is_not_called_reverted(
    run: CliRunner, is_public: Callable[[], bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("moto.ec2.models.EC2Backend.modify_subnet_attribute", lambda *_, **__: None)
    skip_revert_delays(monkeypatch)
    result = run(*REMOVE)
    assert is_public()
    assert "0 reverted, 1 applied but not yet confirmed" in result.output


@pytest.mark.usefixtures("is_public")
def test_ignore_rule_ends_the_finding(run: CliRunner, tmp_path: Path) -> None:
    rules = tmp_path / "rules.toml"
    rules.write_text(
        '[[ignore]]\nlogical_id = "Hosts"\npath = "MapPublicIpOnLaunch"\nreason = "public subnet"\n'
    )
    assert run(*FAIL, "--ignore-file", str(rules)).status == 0
