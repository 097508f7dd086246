"""Which security group rules a revert puts back, by who removed them and when CloudTrail shows that."""

import json
from datetime import UTC, datetime, timedelta

import pytest
import time_machine

from driftwarden.core.formatting.timestamps import format_timestamp
from tests.support.clients import get_client
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.cloud import Cloud, find_command, revert_after_prompt
from tests.support.gate.step_functions import ACCOUNT
from tests.support.scan.cloudtrail_records import build_lookup_response, build_record, build_role_session

OFFICE = "10.1.0.0/16"
VENDOR = "203.0.113.0/24"
PUBLIC = "0.0.0.0/0"
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22}


class Group:
    """The stack's group, which admits SSH from `sources`. CloudTrail lists its edits after `deliver`."""

    def __init__(self, cloud: Cloud, monkeypatch, *sources: str) -> None:
        self.ec2 = get_client("ec2")
        self.id = self.ec2.create_security_group(GroupName="ssh", Description="ssh")["GroupId"]
        self.ids = {source: self._authorize(source) for source in sources}
        self.logged, self.delivered = [], []
        rules = [SSH | {"CidrIp": source} for source in sources]
        declared = {"GroupName": "ssh", "GroupDescription": "ssh", "SecurityGroupIngress": rules}
        cloud.cfn.deploy("Shop", {"Group": ("AWS::EC2::SecurityGroup", self.id, declared)})

        respond = cloud.gate.calls.before

        def look_up(operation, arguments):
            response = respond(operation, arguments)
            if operation == "LookupEvents" and "ReadOnly" in str(arguments):
                return build_lookup_response(reversed(self.delivered))
            return response

        monkeypatch.setattr(cloud.gate.calls, "before", look_up)
        assert cloud.scan() == {}

    def _authorize(self, source):
        permissions = [SSH | {"IpRanges": [{"CidrIp": source}]}]
        response = self.ec2.authorize_security_group_ingress(GroupId=self.id, IpPermissions=permissions)
        return response["SecurityGroupRules"][0]["SecurityGroupRuleId"]

    def _log(self, person, operation, request):
        caller = build_role_session("Admin", ACCOUNT, f"{person}@example.com")
        caller["sessionContext"]["attributes"] = {"mfaAuthenticated": "true"}
        details = {"userIdentity": caller, "eventTime": format_timestamp(datetime.now(UTC))}
        self.logged.append(build_record("ec2", operation, request) | details)

    def _describe(self, source):
        return {"groupId": self.id, "ipProtocol": "tcp", "fromPort": 22, "toPort": 22, "cidrIp": source}

    def open(self, source, by):
        self._authorize(source)
        self._log(by, "AuthorizeSecurityGroupIngress", self._describe(source))

    def close(self, source, by):
        self.ec2.revoke_security_group_ingress(GroupId=self.id, CidrIp=source, **SSH)
        self._log(by, "RevokeSecurityGroupIngress", self._describe(source))

    def modify(self, source, by, **changes):
        """Edit a rule in place, as the console does."""
        change = {"SecurityGroupRuleId": self.ids[source], "SecurityGroupRule": SSH | changes}
        self.ec2.modify_security_group_rules(GroupId=self.id, SecurityGroupRules=[change])
        request = {"GroupId": self.id, "SecurityGroupRule": change | {"tag": 1}}
        self._log(by, "ModifySecurityGroupRules", {"ModifySecurityGroupRulesRequest": request})

    def close_by_id(self, source, by):
        self.ec2.revoke_security_group_ingress(GroupId=self.id, SecurityGroupRuleIds=[self.ids[source]])
        ids = {"items": [{"securityGroupRuleId": self.ids[source]}]}
        self._log(by, "RevokeSecurityGroupIngress", {"groupId": self.id, "securityGroupRuleIds": ids})

    def deliver(self):
        self.delivered = list(self.logged)

    def list_sources(self):
        (live,) = self.ec2.describe_security_groups(GroupIds=[self.id])["SecurityGroups"]
        return sorted(item["CidrIp"] for found in live["IpPermissions"] for item in found["IpRanges"])


def replace_vendor(cloud: Cloud, monkeypatch, closer: str) -> tuple[Group, str]:
    """Return a group that Eve has opened, and the id in its alert, which names nobody."""
    group = Group(cloud, monkeypatch, VENDOR)
    group.close(VENDOR, closer)
    group.open(PUBLIC, "eve")
    cloud.scan()
    (opened,) = cloud.get_offered_ids()
    return group, opened


def build_request(opened: str, is_for_stack: bool):
    if is_for_stack:
        return {"source": "cloudformation", "removals": True}
    return {"findings": [opened]}


def approve(cloud: Cloud, plan) -> str:
    """Approve and execute a plan, and return how the request ended."""
    cloud.gate.decide(plan, by=plan["name"])
    cloud.gate.execute(plan)
    cloud.gate.verify(plan)
    return cloud.gate.notify(plan)["ending"]


by_closer = pytest.mark.parametrize(("closer", "left"), [("ann", []), ("eve", [VENDOR])])
by_scope = pytest.mark.parametrize("is_for_stack", [False, True])


@by_scope
@by_closer
def test_plan_uses_records_that_no_scan_has_seen(cloud: Cloud, monkeypatch, closer, left, is_for_stack):
    group, opened = replace_vendor(cloud, monkeypatch, closer)
    group.deliver()
    assert approve(cloud, open_request(cloud.gate, **build_request(opened, is_for_stack))) == "reverted"
    assert group.list_sources() == left


@by_scope
@by_closer
@pytest.mark.parametrize("is_scanned", [False, True])
def test_write_uses_records_that_arrive_after_the_request(
    cloud: Cloud, monkeypatch, closer, left, is_for_stack, is_scanned
):
    group, opened = replace_vendor(cloud, monkeypatch, closer)
    plan = open_request(cloud.gate, **build_request(opened, is_for_stack))
    group.deliver()
    if is_scanned:
        cloud.gate.harness.alerts()
        cloud.scan()
    assert (approve(cloud, plan) == "reverted") is bool(left)
    assert group.list_sources() == left
    assert ("another principal removed it" in " ".join(get_last_email(cloud.gate)[1].split())) is (not left)


def test_source_stays_closed_if_the_other_edit_was_undone_by_hand(cloud: Cloud, monkeypatch):
    group, opened = replace_vendor(cloud, monkeypatch, "ann")
    plan = open_request(cloud.gate, findings=[opened])
    group.deliver()
    group.close(PUBLIC, "ann")
    approve(cloud, plan)
    assert group.list_sources() == []


@by_scope
@by_closer
@pytest.mark.parametrize("is_during_prompt", [False, True])
def test_cli_uses_late_records(cloud: Cloud, monkeypatch, closer, left, is_for_stack, is_during_prompt):
    group, opened = replace_vendor(cloud, monkeypatch, closer)
    arguments = ["Shop", "--remove-undeclared"] if is_for_stack else [opened]
    if not is_during_prompt:
        group.deliver()
        arguments.append("--yes")
    revert_after_prompt(monkeypatch, group.deliver, *arguments)
    assert group.list_sources() == left


@pytest.mark.parametrize("is_denied", [False, True])
def test_source_without_an_author_is_restored(cloud: Cloud, monkeypatch, is_denied):
    group, opened = replace_vendor(cloud, monkeypatch, "ann")
    if is_denied:
        group.deliver()
        cloud.gate.calls.fail("LookupEvents", "AccessDeniedException")
    assert approve(cloud, open_request(cloud.gate, findings=[opened])) == "reverted"
    assert group.list_sources() == [VENDOR]


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize(
    "changes",
    [
        {"CidrIpv4": "198.51.100.0/24"},
        {"CidrIpv4": PUBLIC},
        {"CidrIpv4": PUBLIC, "FromPort": 3389, "ToPort": 3389},
    ],
)
def test_rule_that_was_edited_in_place_is_reverted_whole(cloud: Cloud, monkeypatch, changes, is_late):
    group = Group(cloud, monkeypatch, OFFICE)
    group.modify(OFFICE, "tom", **changes)
    if not is_late:
        group.deliver()
    cloud.scan()
    assert approve(cloud, open_request(cloud.gate, findings=cloud.get_offered_ids())) == "reverted"
    assert group.list_sources() == [OFFICE]


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize("close", [Group.close, Group.close_by_id])
def test_edit_in_place_does_not_include_a_rule_that_someone_else_deleted(
    cloud: Cloud, monkeypatch, close, is_late
):
    group = Group(cloud, monkeypatch, OFFICE, VENDOR)
    close(group, VENDOR, "ann")
    group.modify(OFFICE, "eve", CidrIpv4=PUBLIC)
    if not is_late:
        group.deliver()
    cloud.scan()
    group.deliver()
    assert approve(cloud, open_request(cloud.gate, findings=cloud.get_offered_ids())) == "reverted"
    assert group.list_sources() == [OFFICE]


@pytest.mark.parametrize(("second", "left"), [("tom", [OFFICE]), ("eve", [])])
def test_two_edits_of_one_rule_are_joined_only_for_one_author(cloud: Cloud, monkeypatch, second, left):
    group = Group(cloud, monkeypatch, OFFICE)
    with time_machine.travel(datetime.now(UTC)) as clock:
        for person, source in (("tom", "10.1.1.0/24"), (second, VENDOR)):
            clock.shift(timedelta(minutes=30))
            group.modify(OFFICE, person, CidrIpv4=source)
            group.deliver()
            clock.shift(timedelta(minutes=30))
            cloud.scan()
            clock.shift(timedelta(minutes=30))
            alerts = cloud.alerts
            cloud.scan()
        ids = find_command(alerts, "revert request")[2:-2]
        approve(cloud, open_request(cloud.gate, findings=ids))
    assert group.list_sources() == left


def test_secret_source_is_not_stored_with_the_ids(cloud: Cloud, monkeypatch):
    get_client("secretsmanager").create_secret(Name="vendor", SecretString=VENDOR)
    group = Group(cloud, monkeypatch, OFFICE)
    group.open(VENDOR, "tom")
    secret = SSH | {"CidrIp": "{{resolve:secretsmanager:vendor}}"}
    declared = {
        "GroupName": "ssh",
        "GroupDescription": "ssh",
        "SecurityGroupIngress": [SSH | {"CidrIp": OFFICE}],
    }
    resources = {
        "Group": ("AWS::EC2::SecurityGroup", group.id, declared),
        "Vendor": ("AWS::EC2::SecurityGroupIngress", "sgr-0123456789abcdef0", secret | {"GroupId": group.id}),
    }
    cloud.cfn.deploy("Shop", resources)
    cloud.scan()
    stored = json.dumps(cloud.gate.list_documents("findings"))
    assert group.ids[OFFICE] in stored
    assert "203.0.113" not in stored


def test_group_is_scanned_although_its_ids_cannot_be_read(cloud: Cloud, monkeypatch):
    group = Group(cloud, monkeypatch, OFFICE)
    cloud.gate.calls.fail("DescribeSecurityGroupRules", "UnauthorizedOperation")
    group.close(OFFICE, "ann")
    assert len(cloud.scan()) == 1
    (history,) = cloud.gate.list_documents("findings")
    assert list(history["elementIds"]["Group"].values()) == [group.ids[OFFICE]]


@pytest.mark.parametrize("is_to_internet", [False, True])
def test_replaced_route_is_one_edit_without_a_record(cloud: Cloud, is_to_internet):
    ec2 = get_client("ec2")
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    subnet = ec2.create_subnet(VpcId=vpc, CidrBlock="10.0.0.0/24")["Subnet"]["SubnetId"]
    gateway = ec2.create_internet_gateway()["InternetGateway"]["InternetGatewayId"]
    ec2.attach_internet_gateway(InternetGatewayId=gateway, VpcId=vpc)
    nat = ec2.create_nat_gateway(SubnetId=subnet, ConnectivityType="private")["NatGateway"]["NatGatewayId"]
    table = ec2.create_route_table(VpcId=vpc)["RouteTable"]["RouteTableId"]
    route = {"RouteTableId": table, "DestinationCidrBlock": PUBLIC}
    declared, edited = {"NatGatewayId": nat}, {"GatewayId": gateway}
    if not is_to_internet:
        declared, edited = edited, declared
    ec2.create_route(**route, **declared)
    cloud.cfn.deploy("Shop", {"Route": ("AWS::EC2::Route", f"{table}|{PUBLIC}", route | declared)})
    cloud.scan()
    ec2.delete_route(**route)
    ec2.create_route(**route, **edited)

    ids = cloud.scan().values()
    assert len(ids) == 2
    assert sorted(cloud.get_offered_ids()) == sorted(ids)
    assert ("check with your team first" in " ".join(cloud.alerts.split())) is not is_to_internet
    approve(cloud, open_request(cloud.gate, findings=list(ids)))
    sent = [request for name, request in cloud.gate.calls.recorded if name == "ReplaceRoute"]
    assert sent == [route | declared]
