"""The tags that an EC2 instance gets from its launch template."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from botocore.client import BaseClient

from tests.support.clients import get_client
from tests.support.cloudformation.account import Account, get_states
from tests.support.memory.memory_aws import build_client_error
from tests.support.resources.responses import StubResponses, responses
from tests.support.reverts.sandbox import Sandbox
from tests.support.scan.stubbed_resource import StubbedResource
from tests.support.scanners import make_record

__all__ = ["responses"]

TYPE = "AWS::EC2::Instance"
SECRET = "quince4lantern"


def build_tags(**tags: str) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in tags.items()]


def build_data(**tags: str) -> dict[str, Any]:
    volume = {"ResourceType": "volume", "Tags": build_tags(disk="fast")}
    return {"TagSpecifications": [volume, {"ResourceType": "instance", "Tags": build_tags(**tags)}]}


class Host:
    """An instance that version 2 of a launch template launched, with the tags `inherited`."""

    def __init__(self, **inherited: str) -> None:
        self.ec2 = get_client("ec2")
        created = self.ec2.create_launch_template(
            LaunchTemplateName="hosts", LaunchTemplateData=build_data(a="1")
        )
        self.template_id = created["LaunchTemplate"]["LaunchTemplateId"]
        self.add_version(**inherited)
        self.source = {"LaunchTemplateId": self.template_id, "Version": "2"}
        launched = self.ec2.run_instances(
            ImageId="ami-12c6146b", MinCount=1, MaxCount=1, LaunchTemplate=self.source
        )
        self.id = launched["Instances"][0]["InstanceId"]

    def add_version(self, **tags: str) -> None:
        self.ec2.create_launch_template_version(
            LaunchTemplateId=self.template_id, LaunchTemplateData=build_data(**tags)
        )

    def declare(self, **tags: str) -> dict[str, Any]:
        """Set the instance's own tags, and return its template properties."""
        if not tags:
            return {"LaunchTemplate": self.source}
        self.tag(**tags)
        return {"LaunchTemplate": self.source, "Tags": build_tags(**tags)}

    def deploy(self, account: Account, **tags: str) -> Any:
        return account.cfn.deploy("Shop", {"Host": (TYPE, self.id, self.declare(**tags))}).template

    def tag(self, **tags: str) -> None:
        self.ec2.create_tags(Resources=[self.id], Tags=build_tags(**tags))

    def untag(self, key: str) -> None:
        self.ec2.delete_tags(Resources=[self.id], Tags=[{"Key": key}])

    def get_tags(self) -> dict[str, str]:
        tags = self.ec2.describe_instances(InstanceIds=[self.id])["Reservations"][0]["Instances"][0]["Tags"]
        return {tag["Key"]: tag["Value"] for tag in tags if not tag["Key"].startswith("aws:")}


def fail_version_reads(monkeypatch: pytest.MonkeyPatch, code: str) -> None:
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        if operation == "DescribeLaunchTemplateVersions":
            raise build_client_error(code, operation, status=400)
        return original(client, operation, params)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)


each_declaration = pytest.mark.parametrize("own", [{}, {"Name": "web"}], ids=["no own tags", "own tags"])


@each_declaration
def test_only_the_tags_of_the_launching_version_are_expected(account: Account, own: dict[str, str]) -> None:
    host = Host(team="shop", tier="web")
    host.deploy(account, **own)
    assert account.find_drift() == []

    host.add_version(team="other", tier="web", admin="yes")
    assert account.find_drift() == []
    host.tag(team="other", admin="yes", disk="fast", a="1")
    assert sorted(account.find_drift()) == [f"Host:Tags.{key}" for key in ("a", "admin", "disk", "team")]


def test_own_tag_and_stack_tag_take_precedence(account: Account) -> None:
    host = Host(team="shop", tier="web")
    account.cfn.deploy("Shop", {"Host": (TYPE, host.id, host.declare(team="own"))}, tags={"tier": "stack"})
    host.tag(tier="stack")
    assert account.find_drift() == []
    host.tag(team="shop", tier="web")
    assert sorted(account.find_drift()) == ["Host:Tags.team", "Host:Tags.tier"]


def test_removal_is_reported_unless_a_stack_update_made_it(account: Account) -> None:
    account.install_driftwarden()
    host = Host(team="shop", tier="web")
    host.deploy(account, tier="web")
    assert account.find_drift() == []
    host.deploy(account)
    host.untag("tier")
    assert account.find_drift() == []
    host.untag("team")
    assert [account.find_drift(), account.find_drift()] == [["Host:Tags.team"]] * 2


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "code",
    ["InvalidLaunchTemplateId.NotFound", "InvalidLaunchTemplateId.VersionNotFound", "UnauthorizedOperation"],
)
def test_snapshot_knows_the_tags_of_a_version_that_cannot_be_read(
    account: Account, run_scanner: Callable[..., list[Any]], monkeypatch: pytest.MonkeyPatch, code: str
) -> None:
    host = Host(team="shop", tier="web")
    host.deploy(account, Name="web")
    assert run_scanner() == []
    fail_version_reads(monkeypatch, code)
    assert [run_scanner(), run_scanner()] == [[], []]
    host.tag(team="other", admin="yes")
    assert sorted(account.find_drift()) == ["Host:Tags.admin", "Host:Tags.team"]


def test_earlier_false_alarm_stays_quiet_until_the_role_may_read_the_version(
    account: Account, run_scanner: Callable[..., list[Any]]
) -> None:
    Host(team="shop").deploy(account)
    with pytest.MonkeyPatch.context() as patch:
        fail_version_reads(patch, "UnauthorizedOperation")
        assert [alert["kind"] for alert in run_scanner()] == ["drift"]
        assert run_scanner() == []
    assert [alert["kind"] for alert in run_scanner()] == ["resolved"]
    assert get_states(account) == ["resolved"]


def test_temporary_failure_is_no_drift(account: Account, monkeypatch: pytest.MonkeyPatch) -> None:
    Host(team="shop").deploy(account)
    fail_version_reads(monkeypatch, "Unavailable")
    result = account.run("drift", "Shop", "--strict")
    assert (result.status, "DescribeLaunchTemplateVersions failed" in result.output) == (2, True)


@each_declaration
def test_revert_restores_an_inherited_tag_and_removes_none(account: Account, own: dict[str, str]) -> None:
    host = Host(team="shop", tier="web")
    host.deploy(account, **own)
    host.tag(team="other", admin="yes")
    selection = ("--only", "Host:Tags.team", "--only", "Host:Tags.admin")
    result = account.run("drift", "Shop", "--strict", "--revert", "--yes", *selection)
    assert result.status == 0, result.output
    assert host.get_tags() == {"team": "shop", "tier": "web", **own}


@each_declaration
def test_revert_restores_a_removed_tag(account: Account, own: dict[str, str]) -> None:
    account.install_driftwarden()
    host = Host(team="shop", tier="web")
    host.deploy(account, **own)
    assert account.find_drift() == []
    host.untag("team")
    result = account.run("drift", "Shop", "--strict", "--revert", "--yes", "--only", "Host:Tags.team")
    assert result.status == 0, result.output
    assert host.get_tags() == {"team": "shop", "tier": "web", **own}


@each_declaration
@pytest.mark.parametrize("code", ["InvalidLaunchTemplateId.VersionNotFound", "UnauthorizedOperation"])
def test_tag_of_an_unreadable_version_gets_no_revert(
    account: Account,
    run_scanner: Callable[..., list[Any]],
    monkeypatch: pytest.MonkeyPatch,
    own: dict[str, str],
    code: str,
) -> None:
    host = Host(team="shop", tier="web")
    host.deploy(account, **own)
    assert run_scanner() == []
    fail_version_reads(monkeypatch, code)
    host.tag(team="other")
    (alert,) = run_scanner()
    assert [finding["revertible"] for finding in alert["findings"]] == [False]
    result = account.run("drift", "Shop", "--strict", "--revert", "--yes", "--only", "Host:Tags.team")
    assert "may come from the instance's launch template" in " ".join(result.output.split())
    assert host.get_tags() == {"team": "other", "tier": "web", **own}


def test_revert_of_a_declared_tag_keeps_those_of_a_deleted_version(
    account: Account, monkeypatch: pytest.MonkeyPatch
) -> None:
    host = Host(team="shop")
    host.deploy(account, Name="web")
    fail_version_reads(monkeypatch, "InvalidLaunchTemplateId.VersionNotFound")
    host.tag(Name="other")
    account.run("drift", "Shop", "--strict", "--revert", "--yes")
    assert host.get_tags() == {"team": "shop", "Name": "web"}


@each_declaration
def test_cdkd_deletes_only_the_added_tag_after_the_version_is_deleted(
    sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch, own: dict[str, str]
) -> None:
    host = Host(team="shop", tier="web")
    sandbox.record("Host", TYPE, host.id, host.declare(**own))
    fail_version_reads(monkeypatch, "InvalidLaunchTemplateId.VersionNotFound")
    host.tag(team="other", admin="yes")
    sandbox.revert()
    assert host.get_tags().keys() == {"team", "tier", *own}


def test_reference_in_a_launch_template_is_never_resolved(account: Account) -> None:
    account.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    host = Host(note="{{resolve:secretsmanager:db}}")
    host.deploy(account)
    host.tag(note="other")
    result = account.run("drift", "Shop", "--strict", "--revert", "--yes")
    assert SECRET not in f"{result.output} {host.get_tags()}"
    account.run("drift", "Shop", "--strict", "--revert", "--yes", "--only", "Host:Tags.note")
    assert host.get_tags() == {"note": "other"}


@each_declaration
def test_keep_declares_only_the_edited_tags(account: Account, tmp_path: Path, own: dict[str, str]) -> None:
    host = Host(team="shop", tier="web")
    file = tmp_path / "template.json"
    file.write_text(json.dumps(host.deploy(account, **own), indent=2))
    host.tag(team="other", owner="ann")
    result = account.run("keep", "Shop", "--template", str(file), "--write")
    assert result.status == 0, result.output
    tags = json.loads(file.read_text())["Resources"]["Host"]["Properties"]["Tags"]
    assert {tag["Key"]: tag["Value"] for tag in tags} == {"team": "other", "owner": "ann", **own}


@each_declaration
@pytest.mark.parametrize("is_removed", [False, True], ids=["changed", "removed"])
def test_cdkd_reports_and_reverts_only_the_edit(
    sandbox: Sandbox, own: dict[str, str], is_removed: bool
) -> None:
    host = Host(team="shop", tier="web")
    sandbox.record("Host", TYPE, host.id, host.declare(**own))
    assert sandbox.scan().findings == ()
    if is_removed:
        host.untag("team")
    else:
        host.tag(team="other")
    assert [finding.path for finding in sandbox.scan().findings] == [("Tags", "team")]
    sandbox.revert()
    assert host.get_tags() == {"team": "shop", "tier": "web", **own}


def test_instance_that_cloud_control_reads_inherits_too(responses: StubResponses) -> None:
    source = {"aws:ec2launchtemplate:id": "lt-1", "aws:ec2launchtemplate:version": "2"}
    model = {"InstanceId": "i-1", "Tags": build_tags(Name="web", team="shop", admin="yes")}
    instance = {"Tags": build_tags(**source)}
    responses["ec2:DescribeInstances"] = {"Reservations": [{"Instances": [instance]}]}
    responses["cloudcontrol:GetResource"] = {"ResourceDescription": {"Properties": json.dumps(model)}}
    responses["ec2:DescribeLaunchTemplateVersions"] = {
        "LaunchTemplateVersions": [{"LaunchTemplateData": build_data(team="shop")}]
    }
    declared = {"LaunchTemplate": {"LaunchTemplateId": "lt-1"}, "Tags": build_tags(Name="web")}
    record = make_record(TYPE, declared, physical_id="i-1", provisioned_by="cc-api")
    assert list(StubbedResource(responses, "cloudformation", record).scan()) == ["Tags.admin"]
