"""A person's change of a rule or a policy is scanned when other change events wait."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.schedule import MAX_QUIET_SCANS
from driftwarden.findings.storage.scan_lease import acquire_lease
from driftwarden.storage.s3 import ReportBucket
from tests.support.memory.cloudtrail_fleet import CloudTrailFleet
from tests.support.memory.fixtures import memory_environment  # noqa: F401
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.one_thread import one_thread  # noqa: F401
from tests.support.memory.tool_estate import MemoryAccount, build_security_group
from tests.support.scan.cloudtrail_records import build_record, build_role_session

STACK = StackId(ACCOUNT, "us-east-1", "Shop", SourceKind.CLOUDFORMATION)
GROUP = "sg-0123456789abcdef0"
ANN = build_role_session("Admin", ACCOUNT, "ann@example.com")
TOOL = build_role_session("Tuner", ACCOUNT)
HIGH_PORT = 24
SECRET = "10.77.91.0/24"


class Shop:
    """A fleet whose only stack has a security group."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.account = MemoryAccount(monkeypatch)
        self.fleet = CloudTrailFleet(self.account, monkeypatch, has_events=True)
        self.stack = self.account.deploy("Shop", Group=build_security_group(GROUP))
        assert not self.fleet.run(is_scheduled=True)
        self.wait(1)  # CloudTrail has whole seconds, so an edit must not share one with that scan.

    @property
    def rules(self) -> list[dict[str, Any]]:
        rules: list[dict[str, Any]] = self.account.get("Shop", "Group")["SecurityGroupIngress"]
        return rules

    def log(self, identity: Any, operation: str = "AuthorizeSecurityGroupIngress", **request: Any) -> None:
        record = build_record("ec2", operation, {"groupId": GROUP, **request})
        self.fleet.log_write(record | {"userIdentity": identity})

    def open_port(self, identity: Any, port: int = 22, cidr: str = "0.0.0.0/0") -> None:
        self.rules.append({"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": cidr})
        ranges = {"items": [{"cidrIp": cidr}]}
        item = {"ipProtocol": "tcp", "fromPort": port, "toPort": port, "ipRanges": ranges}
        self.log(identity, ipPermissions={"items": [item]})

    def hold_lease(self, minutes: float) -> None:
        now = datetime.now(UTC)
        bucket = ReportBucket(get_default_clients(), "reports")
        acquire_lease(bucket, STACK, scan_id="other", now=now, expires=now + timedelta(minutes=minutes))

    def wait(self, minutes: float) -> str:
        """Return the text of the alerts."""
        self.fleet.wait_until(datetime.now(UTC) + timedelta(minutes=minutes))
        return "".join(alert["text"] for alert in self.fleet.receive_alerts())

    def start_deploy(self) -> None:
        self.stack.set_status("UPDATE_IN_PROGRESS")

    def write_without_news(self) -> None:
        for _ in range(MAX_QUIET_SCANS):
            self.log(TOOL, "CreateTags")
            assert not self.wait(2)

    def count_scans(self) -> int:
        return self.account.api.calls.count("ListStackResources")


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop(monkeypatch)


@pytest.mark.parametrize("prepare", [Shop.start_deploy, Shop.write_without_news])
@pytest.mark.parametrize(("identity", "is_sent"), [(ANN, True), (TOOL, False)], ids=["person", "tool"])
def test_port_that_a_person_opens_is_sent_at_once(
    shop: Shop, prepare: Any, identity: Any, is_sent: bool
) -> None:
    prepare(shop)
    shop.open_port(identity)
    assert ("ann@example.com" in (text := shop.wait(2)), bool(text)) == (is_sent, is_sent)


def test_lesser_edit_during_a_deploy_is_sent_after_it_with_its_author(shop: Shop) -> None:
    shop.start_deploy()
    shop.open_port(ANN, 8080, "10.1.0.0/16")
    assert not shop.wait(2)
    scans = shop.count_scans()
    assert not shop.wait(3)
    assert shop.count_scans() == scans

    shop.stack.set_status("UPDATE_COMPLETE")
    assert "ann@example.com" in shop.wait(7)


@pytest.mark.parametrize("deploy_minutes", [1, 30])
def test_high_edit_that_is_undone_during_a_deploy_is_sent_once(shop: Shop, deploy_minutes: int) -> None:
    shop.start_deploy()
    shop.open_port(ANN, HIGH_PORT)
    assert not shop.wait(3)
    shop.rules.pop()
    shop.log(ANN, "RevokeSecurityGroupIngress")
    text = shop.wait(deploy_minutes)
    shop.stack.set_status("UPDATE_COMPLETE")
    assert "ann@example.com" in text + shop.wait(35)
    assert not shop.fleet.run(is_scheduled=True)


@pytest.mark.parametrize(
    "identity", [TOOL, ANN | {"invokedBy": "cloudformation.amazonaws.com"}], ids=["tool", "CloudFormation"]
)
def test_step_of_a_deploy_is_not_blamed_on_a_person_who_changed_another_rule(
    shop: Shop, identity: Any
) -> None:
    shop.start_deploy()
    shop.open_port(identity, HIGH_PORT)
    shop.open_port(ANN, 8080, "10.1.0.0/16")
    shop.rules.pop()
    assert not shop.wait(3)
    shop.rules.pop()
    shop.stack.set_status("UPDATE_COMPLETE")
    assert not shop.wait(40)
    assert not shop.fleet.run(is_scheduled=True)


def test_urgent_scan_follows_a_running_one_closely(shop: Shop) -> None:
    shop.hold_lease(1.5)
    shop.open_port(ANN)
    assert not shop.wait(1.5)
    assert shop.wait(1.5)


def test_urgent_scan_is_not_left_to_the_schedule_if_other_scans_keep_running(shop: Shop) -> None:
    shop.open_port(ANN)
    text = ""
    for _ in range(3):
        shop.hold_lease(10)
        text += shop.wait(10)
    assert "ann@example.com" in text


def test_writes_of_a_script_are_merged_and_its_last_one_is_scanned(shop: Shop) -> None:
    def run_script(minutes: int) -> None:
        for _ in range(minutes * 2):
            shop.log(ANN)
            assert not shop.wait(0.5)

    run_script(4)
    scans = shop.count_scans()
    run_script(8)
    assert 3 <= shop.count_scans() - scans <= 5

    shop.open_port(ANN)
    assert "ann@example.com" in shop.wait(5)


def test_write_long_after_a_script_is_not_delayed(shop: Shop) -> None:
    for _ in range(2 * MAX_QUIET_SCANS):
        shop.log(ANN)
        assert not shop.wait(1.5)
    assert not shop.wait(10)
    shop.open_port(ANN)
    assert shop.wait(1.75)


def test_secret_that_the_running_deploy_has_written_is_not_stored(shop: Shop) -> None:
    resource_type, _, properties = build_security_group(GROUP)
    (rule,) = properties["SecurityGroupIngress"]
    declared = {"SecurityGroupIngress": [rule | {"CidrIp": {"Ref": "Key"}}]}
    template = {"Group": (resource_type, GROUP, declared)}
    shop.account.api.deploy("Shop", template, parameters={"Key": "****"}).set_status("UPDATE_IN_PROGRESS")
    shop.account.get("Shop", "Group")["SecurityGroupIngress"][0]["CidrIp"] = SECRET

    shop.open_port(ANN)
    assert "ann@example.com" in shop.wait(2)
    assert SECRET not in str([shop.account.objects, shop.account.messages])
