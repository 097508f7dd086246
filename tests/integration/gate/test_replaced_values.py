"""A stack's revert undoes both halves of a replacement or neither, unless the new value is dangerous."""

import json
import re

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.clients import get_client
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.cloud import Cloud, find_command

OLD, NEW, EVERYONE = "203.0.113.0/24", "198.51.100.0/24", "0.0.0.0/0"
HALF = "may undo only half of an edit"
READ = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::assets/*"}
SEND = {"Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "arn:aws:sqs:us-east-1:123456789012:a"}
LOG = {"Effect": "Allow", "Action": "logs:PutLogEvents", "Resource": "*"}

with_and_without_removals = pytest.mark.parametrize(
    "options", [(), ("--remove-undeclared",)], ids=["declared only", "with removals"]
)


def revert_stack(*options):
    buckets = ("--control-bucket", "control", "--reports-bucket", "reports", "--source", "cloudformation")
    return invoke_cli_without_capsys("drift", "Shop", "--revert", "--yes", *options, *buckets)


def run_only_command(result):
    (line,) = (line for line in result.out.splitlines() if "--only" in line)
    done = invoke_cli_without_capsys(*find_command(line, "drift"), "--yes")
    assert done.status == 0, done.output


def build_rule(port, source):
    first, last = port if isinstance(port, tuple) else (port, port)
    return {"IpProtocol": "tcp", "FromPort": first, "ToPort": last, "CidrIp": source}


class Group:
    """A security group whose rules, each a port and a source, were edited after the first scan."""

    def __init__(self, cloud: Cloud, declared, live, *, is_separate=False):
        self.ec2 = get_client("ec2")
        self.id = self.ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
        properties = {"GroupName": "web", "GroupDescription": "web"}
        resources = {"Web": ("AWS::EC2::SecurityGroup", self.id, properties), "Queue": cloud.queue}
        for rule in declared:
            request = {"GroupId": self.id, **build_rule(*rule)}
            (created,) = self.ec2.authorize_security_group_ingress(**request)["SecurityGroupRules"]
            if is_separate:
                resources["Rule"] = (
                    "AWS::EC2::SecurityGroupIngress",
                    created["SecurityGroupRuleId"],
                    request,
                )
            else:
                properties.setdefault("SecurityGroupIngress", []).append(build_rule(*rule))
        cloud.cfn.deploy("Shop", resources)
        assert cloud.scan() == {}
        for rule in declared:
            self.ec2.revoke_security_group_ingress(GroupId=self.id, **build_rule(*rule))
        for rule in live:
            self.ec2.authorize_security_group_ingress(GroupId=self.id, **build_rule(*rule))
        get_client("sqs").set_queue_attributes(
            QueueUrl=cloud.queue[1], Attributes={"VisibilityTimeout": "90"}
        )

    def list_rules(self):
        (live,) = self.ec2.describe_security_groups(GroupIds=[self.id])["SecurityGroups"]
        rules = live["IpPermissions"]
        return sorted((rule["FromPort"], item["CidrIp"]) for rule in rules for item in rule["IpRanges"])


@pytest.mark.parametrize(
    ("declared", "live", "is_separate"),
    [
        ([(22, OLD)], [(22, NEW)], False),
        ([(22, OLD)], [(22, NEW)], True),
        ([(22, OLD)], [(2222, OLD)], False),
        ([(22, OLD), (443, OLD)], [(22, NEW), (443, NEW)], False),
        ([(22, EVERYONE)], [(22, NEW)], False),
    ],
    ids=["other source", "rule resource", "other port", "two rules", "narrowed"],
)
@with_and_without_removals
def test_replaced_rule_stays_until_one_command_undoes_both_halves(
    cloud: Cloud, declared, live, is_separate: bool, options
) -> None:
    group = Group(cloud, declared, live, is_separate=is_separate)
    result = revert_stack(*options)
    assert (result.status, group.list_rules()) == (2, live), result.output
    assert "SetQueueAttributes" in cloud.list_writes() and HALF not in result.out
    run_only_command(result)
    assert group.list_rules() == declared


@pytest.mark.parametrize(
    ("port", "live", "left"),
    [
        (22, [(22, EVERYONE), (3389, EVERYONE)], []),
        (443, [(443, EVERYONE), (443, NEW)], [(443, NEW)]),
        (443, [(22, NEW)], []),
        (443, [(22, OLD), (22, EVERYONE)], [(22, OLD)]),
    ],
    ids=["critical", "public", "unrelated", "critical beside a stand-in"],
)
@pytest.mark.parametrize("tool", ["cli", "gate"])
def test_intruders_rule_is_removed_and_the_plan_says_what_is_missing(
    cloud: Cloud, tool: str, port: int, live, left
) -> None:
    group = Group(cloud, [(port, OLD), (8, "10.0.0.0/24")], [])
    cloud.scan()  # The rules were found closed before the others were added.
    for rule in live:
        group.ec2.authorize_security_group_ingress(GroupId=group.id, **build_rule(*rule))
    if tool == "cli":
        text = revert_stack().out
    else:
        cloud.revert(stack="Shop")
        text = cloud.text
    text = " ".join(text.split())
    assert group.list_rules() == left
    assert re.search(rf"{HALF}\. What the revert removes .*? may have replaced \S*.*?{OLD}", text), text
    assert ("left with no SecurityGroupIngress" in text) is not bool(left)


@pytest.mark.parametrize(
    ("ports", "added", "is_kept"),
    [
        ((8000, 8100), (8080, NEW), True),
        ((8000, 8100), (8101, NEW), False),
        ((8000, 8100), (8080, EVERYONE), False),
        ((0, 65535), (8080, NEW), False),
    ],
    ids=["inside", "outside", "public", "all ports"],
)
def test_rule_for_a_port_of_a_missing_range_stays(cloud: Cloud, ports, added, is_kept: bool) -> None:
    group = Group(cloud, [(ports, OLD)], [added])
    result = revert_stack()
    assert (added in group.list_rules()) is is_kept, result.output
    if is_kept:
        run_only_command(result)
        assert group.list_rules() == [(ports[0], OLD)]


def test_critical_rule_for_the_same_source_is_removed(cloud: Cloud) -> None:
    group = Group(cloud, [(443, EVERYONE)], [(22, EVERYONE)])
    assert HALF in revert_stack().out
    assert (22, EVERYONE) not in group.list_rules()


def test_named_half_is_reverted_alone(cloud: Cloud) -> None:
    group = Group(cloud, [(22, OLD)], [(22, NEW)])
    (name,) = (name for name in cloud.scan() if NEW in name)
    assert revert_stack("--only", name).status == 0
    assert group.list_rules() == []


def test_gate_leaves_both_halves_until_both_are_requested(cloud: Cloud) -> None:
    group = Group(cloud, [(22, OLD)], [(22, NEW)])
    ids = [finding for name, finding in cloud.scan().items() if name.startswith("Web")]
    assert cloud.revert(stack="Shop") == ["SetQueueAttributes"]
    assert group.list_rules() == [(22, NEW)] and HALF not in cloud.text
    open_request(cloud.gate, findings=ids)
    assert HALF not in get_last_email(cloud.gate)[1]


@pytest.mark.parametrize(
    ("added", "is_kept"),
    [
        (READ, True),
        (READ | {"Resource": "arn:aws:s3:::assets/images/*"}, True),
        (READ | {"Resource": "arn:aws:s3:::assets*"}, True),
        (SEND, False),
    ],
    ids=["moved", "narrower", "wider", "unrelated"],
)
def test_statement_that_moved_to_another_policy_stays(cloud: Cloud, added, is_kept: bool) -> None:
    def put(name, *statements):
        document = {"Version": "2012-10-17", "Statement": [*statements]}
        cloud.iam.put_role_policy(RoleName="worker", PolicyName=name, PolicyDocument=json.dumps(document))
        return "AWS::IAM::Policy", name, {"PolicyName": name, "Roles": ["worker"], "PolicyDocument": document}

    def read(name):
        return cloud.iam.get_role_policy(RoleName="worker", PolicyName=name)["PolicyDocument"]["Statement"]

    cloud.cfn.deploy("Shop", {"Role": cloud.role, "App": put("app", LOG, READ), "Logs": put("logs", LOG)})
    put("app", LOG)
    put("logs", LOG, added)
    result = revert_stack()
    assert (result.status, read("app"), read("logs")) == (2, [LOG], [LOG, *[added] * is_kept])
    run_only_command(result)
    assert (read("app"), read("logs")) == ([LOG, READ], [LOG])


def test_added_variable_is_removed_beside_a_rotated_key(cloud: Cloud) -> None:
    old, new = (f"planted_{letter}8Hq2ZxV7mN4pR9tK3wYb" for letter in "ab")
    cloud.cfn.deploy("Shop", {"Worker": cloud.create_function({"API_KEY": old})})
    cloud.set_variables(API_KEY=new, DEBUG="1")
    result = revert_stack("--remove-undeclared")
    assert cloud.get_variables() == {"API_KEY": new}
    assert HALF not in result.out and "planted" not in result.output


@pytest.mark.parametrize(("name", "is_kept"), [("API_KEY_2", True), ("NODE_OPTIONS", False)])
def test_variable_stays_only_if_it_may_be_a_renamed_one(cloud: Cloud, name: str, is_kept: bool) -> None:
    key = "planted_a8Hq2ZxV7mN4pR9tK3wYb"
    cloud.cfn.deploy("Shop", {"Worker": cloud.create_function({"API_KEY": key, "MODE": "a"})})
    cloud.set_variables(MODE="a", **{name: key if is_kept else "--require /tmp/x.js"})
    result = revert_stack("--remove-undeclared")
    assert (name in cloud.get_variables()) is is_kept, result.output
    assert "planted" not in result.output


@pytest.mark.parametrize("kind", ["route", "acl entry"])
@with_and_without_removals
def test_replaced_child_is_not_left_half_reverted(cloud: Cloud, kind: str, options) -> None:
    ec2 = get_client("ec2")
    vpc = ec2.create_vpc(CidrBlock="172.16.0.0/16")["Vpc"]["VpcId"]
    if kind == "route":
        parent = ec2.create_route_table(VpcId=vpc)["RouteTable"]["RouteTableId"]
        gateway = ec2.create_internet_gateway()["InternetGateway"]["InternetGatewayId"]
        route = {"RouteTableId": parent, "GatewayId": gateway}
        ec2.create_route(**route, DestinationCidrBlock=NEW)
        child = ("AWS::EC2::Route", f"{parent}|{OLD}", route | {"DestinationCidrBlock": OLD})
    else:
        parent = ec2.create_network_acl(VpcId=vpc)["NetworkAcl"]["NetworkAclId"]
        entry = {"NetworkAclId": parent, "Protocol": "-1", "RuleAction": "allow", "Egress": False}
        ec2.create_network_acl_entry(**entry, RuleNumber=110, CidrBlock=NEW)
        child = ("AWS::EC2::NetworkAclEntry", "entry", entry | {"RuleNumber": 100, "CidrBlock": OLD})
    parent_type = "AWS::EC2::RouteTable" if kind == "route" else "AWS::EC2::NetworkAcl"
    cloud.cfn.deploy("Shop", {"Parent": (parent_type, parent, {"VpcId": vpc}), "Child": child})

    def list_ranges():
        if kind == "route":
            live = ec2.describe_route_tables(RouteTableIds=[parent])["RouteTables"]
        else:
            live = ec2.describe_network_acls(NetworkAclIds=[parent])["NetworkAcls"]
        return [source for source in (OLD, NEW) if source in str(live)]

    result = revert_stack(*options)
    assert (result.status, list_ranges()) == (2, [NEW]), result.output
    if kind == "route":  # A deleted network ACL entry cannot be recreated.
        run_only_command(result)
        assert list_ranges() == [OLD]
