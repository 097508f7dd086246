"""What only a snapshot shows about a launch template."""

import json

import pytest

from driftwarden.core.model import ResourceState
from tests.support.cloudformation.account import STUBS, Account
from tests.support.scan.captures import SOURCES, WatchedResource

TYPE = "AWS::EC2::LaunchTemplate"
DECLARED = {"LaunchTemplateData": {"ImageId": "ami-1"}}


def test_other_default_version_stays_open_after_an_update(
    account: Account, monkeypatch: pytest.MonkeyPatch
) -> None:
    def set_versions(default: int, image: str) -> None:
        model = json.dumps({"LaunchTemplateId": "lt-1", "DefaultVersionNumber": str(default)})
        versions = [{"LaunchTemplateData": {"ImageId": image}}]
        monkeypatch.setitem(STUBS, "GetResource", {"ResourceDescription": {"Properties": model}})
        monkeypatch.setitem(STUBS, "DescribeLaunchTemplateVersions", {"LaunchTemplateVersions": versions})

    account.install_driftwarden()
    account.cfn.deploy("Shop", {"Hosts": (TYPE, "lt-1", DECLARED)})
    set_versions(1, "ami-1")
    assert account.find_drift() == []
    set_versions(2, "ami-1")
    assert account.find_drift() == ["Hosts:DefaultVersion"]
    account.cfn.deploy("Shop", {"Hosts": (TYPE, "lt-1", {"LaunchTemplateData": {"ImageId": "ami-2"}})})
    set_versions(2, "ami-2")
    assert account.find_drift() == ["Hosts:DefaultVersion"]


def watch(source: str, live: dict[str, object]) -> WatchedResource:
    record = ResourceState(
        logical_id="Hosts",
        resource_type=TYPE,
        physical_id="lt-1",
        properties=DECLARED,
        provisioned_by="cc-api",
    )
    resource = WatchedResource(source, record, {})  # cdkd captures only what Cloud Control returns.
    assert resource.scan(live) == []
    return resource


@pytest.mark.parametrize("source", SOURCES)
def test_undeclared_field_of_a_new_version_is_found(source: str) -> None:
    resource = watch(source, dict(DECLARED))
    edited = {"LaunchTemplateData": {"ImageId": "ami-1", "InstanceType": "p5.48xlarge"}}
    assert resource.scan(edited) == ["LaunchTemplateData.InstanceType"]


@pytest.mark.parametrize(
    ("target", "default", "added", "expected"),
    [
        ({}, 3, {}, []),
        ({}, 3, {"KeyName": "mine"}, ["Hosts:LaunchTemplateData.KeyName"]),
        ({}, 2, {}, ["Hosts:DefaultVersion"]),
        ({"SetDefaultVersion": False}, 3, {}, ["Hosts:DefaultVersion"]),
        ({"LaunchTemplateId": "lt-2"}, 1, {}, ["Hosts:LaunchTemplateData.ImageId"]),
    ],
)
def test_distribution_explains_only_the_image_of_the_latest_version(
    account: Account, monkeypatch: pytest.MonkeyPatch, target, default, added, expected
) -> None:
    images = {"Distributions": [{"LaunchTemplateConfigurations": [{"LaunchTemplateId": "lt-1"} | target]}]}

    def set_versions(default: int, latest: int, data: dict[str, str]) -> None:
        model = json.dumps({"DefaultVersionNumber": str(default), "LatestVersionNumber": str(latest)})
        monkeypatch.setitem(STUBS, "GetResource", {"ResourceDescription": {"Properties": model}})
        versions = [{"LaunchTemplateData": data}]
        monkeypatch.setitem(STUBS, "DescribeLaunchTemplateVersions", {"LaunchTemplateVersions": versions})

    account.install_driftwarden()
    account.cfn.deploy(
        "Images", {"Images": ("AWS::ImageBuilder::DistributionConfiguration", "images", images)}
    )
    account.cfn.deploy("Shop", {"Hosts": (TYPE, "lt-1", DECLARED)})
    set_versions(1, 1, {"ImageId": "ami-1"})
    assert account.find_drift() == []
    set_versions(default, 3, {"ImageId": "ami-3"} | added)
    assert account.find_drift() == expected
