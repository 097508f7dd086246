"""A removal runs only after the put-back that it depends on has succeeded, through the gate and the CLI."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import boto3
import pytest

from driftwarden.cli.main import main
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.gate.actions import approve_and_execute, open_request
from tests.support.gate.harness import GateHarness
from tests.support.reverts.delays import skip_revert_delays

ACCOUNT = "123456789012"
EVERY_WAY = pytest.mark.parametrize(
    "stack", ["gate cdkd", "gate cloudformation", "cli cdkd", "cli cloudformation"], indirect=True
)


def build_policy(action: str, effect: str = "Allow") -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": action, "Resource": "*"}]}


APP, FIX = build_policy("s3:GetObject"), build_policy("s3:Get*")
TRUST = {
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
    ],
}


class Stack:
    """A stack whose resources a test creates in their edited state."""

    def __init__(
        self, gate: GateHarness, monkeypatch: pytest.MonkeyPatch, way: str, read_output: Callable[[], Any]
    ) -> None:
        self.gate, self.iam = gate, boto3.client("iam")
        self.tool, self.source = way.split()
        self.rows: dict[str, dict[str, Any]] = {}
        self._monkeypatch, self._read_output = monkeypatch, read_output

    def declare(self, logical_id: str, kind: str, physical_id: str, **properties: Any) -> None:
        self.rows[logical_id] = {
            "resourceType": f"AWS::{kind}",
            "physicalId": physical_id,
            "properties": properties,
        }

    def add_role(self, name: str, live: dict[str, Any], **declared: Any) -> None:
        self.iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(TRUST))
        for policy, document in live.items():
            self.iam.put_role_policy(RoleName=name, PolicyName=policy, PolicyDocument=json.dumps(document))
        self.declare(name, "IAM::Role", name, RoleName=name, AssumeRolePolicyDocument=TRUST, **declared)

    def declare_policy(self, role: str, document: Any = APP, name: str = "app") -> None:
        self.declare(
            name.title(), "IAM::Policy", name, PolicyName=name, PolicyDocument=document, Roles=[role]
        )
        self.rows[name.title()]["dependencies"] = [role]

    def create_managed_policy(self, name: str, attach_to: str = "") -> str:
        arn: str = self.iam.create_policy(PolicyName=name, PolicyDocument=json.dumps(FIX))["Policy"]["Arn"]
        if attach_to:
            self.iam.attach_role_policy(RoleName=attach_to, PolicyArn=arn)
        return arn

    def list_policies(self, role: str = "Role") -> list[str]:
        attached = self.iam.list_attached_role_policies(RoleName=role)["AttachedPolicies"]
        inline = self.iam.list_role_policies(RoleName=role)["PolicyNames"]
        return sorted([*inline, *(policy["PolicyName"] for policy in attached)])

    def deploy(self) -> list[str]:
        """Store the stack and return the ids of all its findings."""
        s3 = self.gate.harness.s3
        self._monkeypatch.setenv("CDKD_STATE_BUCKET", "state")
        if self.source == "cdkd":
            state = {"version": 8, "stackName": "Shop", "region": "us-east-1", "resources": self.rows}
            s3.put_object(Bucket="state", Key="cdkd/Shop/us-east-1/state.json", Body=json.dumps(state))
        else:
            self._monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/cfn.Shop": {}}))
            s3.create_bucket(Bucket="control")
            self._monkeypatch.setenv("CONTROL_BUCKET", "control")
            s3.delete_object(Bucket="state", Key="cdkd/Shop/us-east-1/state.json")
            FakeCloudFormation(self._monkeypatch).deploy_state("Shop", self.rows)
        rows = map(json.loads, self._drift("--format", "jsonl").splitlines())
        self.findings = [row for row in rows if "id" in row and row.get("path") is not None]
        return [row["id"] for row in self.findings]

    def revert(self, *denied: str) -> str:
        """Revert every finding by name while these operations fail. Return what the user reads."""
        ids = self.deploy()
        for operation in denied:
            self.gate.calls.fail(operation, "AccessDenied")
        if self.tool == "gate":
            approve_and_execute(self.gate, findings=ids)
            return str(self.gate.harness.alerts()[-1]["Message"])
        names = [":".join(filter(None, (row["logicalId"], row["path"]))) for row in self.findings]
        return self._drift("--revert", "--yes", "--remove-undeclared", *(f"--only={name}" for name in names))

    def _drift(self, *options: str) -> str:
        with pytest.raises(SystemExit):
            main(["drift", "Shop", "--source", self.source, "--strict", *options])
        return str(self._read_output().out)


@pytest.fixture
def stack(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch, capsys: Any, request: pytest.FixtureRequest
) -> Stack:
    skip_revert_delays(monkeypatch)
    return Stack(gate, monkeypatch, getattr(request, "param", "gate cloudformation"), capsys.readouterr)


@EVERY_WAY
def test_replacement_stays_if_the_deleted_policy_is_not_put_back(stack: Stack) -> None:
    stack.add_role("Role", {"fix": FIX})
    stack.add_role("Other", {"intruder": FIX})
    stack.declare_policy("Role")
    text = stack.revert("PutRolePolicy")
    assert (stack.list_policies(), stack.list_policies("Other")) == (["fix"], [])
    assert "Policies.fix was kept, because it may replace App, which was not put back" in text
    assert "PutRolePolicy failed with AccessDenied" in text


@pytest.mark.parametrize("stack", ["gate cdkd", "cli cdkd"], indirect=True)
def test_replacement_stays_if_the_put_back_is_refused(stack: Stack) -> None:
    gone = f"arn:aws:iam::{ACCOUNT}:policy/gone"
    stack.add_role("Role", {"fix": FIX}, ManagedPolicyArns=[gone])
    stack.add_role("Other", {"intruder": FIX})
    stack.declare("Gone", "IAM::ManagedPolicy", gone, PolicyDocument=APP)
    stack.revert()
    assert (stack.list_policies(), stack.list_policies("Other")) == (["fix"], [])


def test_failure_in_an_earlier_batch_keeps_the_replacement(
    stack: Stack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("driftwarden.gate.executor.DEFAULT_CONCURRENCY", 1)
    stack.add_role("Role", {"fix": FIX})
    stack.declare_policy("Role", name="worker")
    stack.revert("PutRolePolicy")
    assert stack.list_policies() == ["fix"]


def test_put_back_that_changed_since_the_approval_keeps_the_replacement(stack: Stack) -> None:
    stack.add_role("Role", {"fix": FIX})
    stack.declare_policy("Role")
    plan = open_request(stack.gate, findings=stack.deploy())
    stack.gate.decide(plan)
    stack.iam.put_role_policy(
        RoleName="Role", PolicyName="app", PolicyDocument=json.dumps(build_policy("a:b"))
    )
    assert stack.gate.execute(plan) == {"results": {"changedSincePlanned": 1, "failed": 1}}
    assert stack.list_policies() == ["app", "fix"]


@pytest.mark.parametrize(("denied", "left"), [((), ["app"]), (("PutRolePolicy",), ["fix"])])
def test_managed_policy_is_detached_after_the_inline_one_is_put_back(
    stack: Stack, denied: tuple[str, ...], left: list[str]
) -> None:
    stack.add_role("Role", {}, Policies=[{"PolicyName": "app", "PolicyDocument": APP}])
    stack.create_managed_policy("fix", attach_to="Role")
    assert ("was kept, because it may replace Role.Policies" in stack.revert(*denied)) == bool(denied)
    assert stack.list_policies() == left


@pytest.mark.parametrize(("denied", "left"), [((), ["app"]), (("AttachRolePolicy",), ["fix"])])
def test_replacement_is_removed_after_the_managed_policy_is_attached_again(
    stack: Stack, denied: tuple[str, ...], left: list[str]
) -> None:
    stack.add_role("Role", {"fix": FIX})
    arn = stack.create_managed_policy("app")
    stack.declare("Shared", "IAM::ManagedPolicy", arn, PolicyDocument=FIX, Roles=["Role"])
    stack.revert(*denied)
    assert stack.list_policies() == left


def test_statement_that_moved_to_another_policy_stays(stack: Stack) -> None:
    own = build_policy("logs:PutLogEvents")
    stack.add_role("Role", {"logs": {**own, "Statement": [*own["Statement"], *APP["Statement"]]}})
    stack.declare_policy("Role", own, "logs")
    stack.declare_policy("Role", name="worker")
    stack.gate.calls.fail("PutRolePolicy", "AccessDenied", times=1)
    stack.revert()
    assert "s3:GetObject" in str(stack.iam.get_role_policy(RoleName="Role", PolicyName="logs"))


def test_user_stays_in_the_group_that_replaced_a_policy_but_loses_an_added_key(stack: Stack) -> None:
    iam, declared = stack.iam, [{"PolicyName": "app", "PolicyDocument": APP}]
    iam.create_user(UserName="ann")
    iam.create_group(GroupName="fix")
    iam.add_user_to_group(UserName="ann", GroupName="fix")
    iam.create_access_key(UserName="ann")
    stack.declare("User", "IAM::User", "ann", UserName="ann", Policies=declared)
    stack.revert("PutUserPolicy")
    assert iam.list_groups_for_user(UserName="ann")["Groups"]
    assert iam.list_access_keys(UserName="ann")["AccessKeyMetadata"][0]["Status"] == "Inactive"


def test_grant_stays_if_the_key_policy_is_not_put_back(stack: Stack) -> None:
    kms = boto3.client("kms")
    key = kms.create_key(Policy=json.dumps(build_policy("kms:Describe*")))["KeyMetadata"]["KeyId"]
    kms.create_grant(KeyId=key, GranteePrincipal=f"arn:aws:iam::{ACCOUNT}:role/app", Operations=["Decrypt"])
    stack.declare("Key", "KMS::Key", key, KeyPolicy=build_policy("kms:*"))
    assert "may replace Key.KeyPolicy" in stack.revert("PutKeyPolicy")
    assert kms.list_grants(KeyId=key)["Grants"]


@pytest.mark.parametrize(("denied", "left"), [((), "10.1.0.0/16"), (("CreateRoute",), "10.0.0.0/8")])
def test_added_route_is_removed_after_the_deleted_one_is_put_back(
    stack: Stack, denied: tuple[str, ...], left: str
) -> None:
    ec2 = boto3.client("ec2")
    vpc = ec2.create_vpc(CidrBlock="172.16.0.0/16")["Vpc"]["VpcId"]
    table = ec2.create_route_table(VpcId=vpc)["RouteTable"]["RouteTableId"]
    gateway = ec2.create_internet_gateway()["InternetGateway"]["InternetGatewayId"]
    route = {"RouteTableId": table, "GatewayId": gateway}
    ec2.create_route(**route, DestinationCidrBlock="10.0.0.0/8")
    stack.declare("Table", "EC2::RouteTable", table, VpcId=vpc)
    stack.declare("Way", "EC2::Route", f"{table}|10.1.0.0/16", **route, DestinationCidrBlock="10.1.0.0/16")
    stack.revert(*denied)
    routes = ec2.describe_route_tables(RouteTableIds=[table])["RouteTables"][0]["Routes"]
    assert [item["DestinationCidrBlock"] for item in routes if item.get("GatewayId") == gateway] == [left]


def test_added_authorizer_stays_while_a_route_uses_it(stack: Stack, monkeypatch: pytest.MonkeyPatch) -> None:
    client = boto3.client("apigatewayv2")
    api = client.create_api(Name="shop", ProtocolType="HTTP")["ApiId"]
    common = {"ApiId": api, "AuthorizerType": "REQUEST", "IdentitySource": ["$request.header.Key"]}
    added = client.create_authorizer(Name="fix", AuthorizerPayloadFormatVersion="2.0", **common)[
        "AuthorizerId"
    ]
    route = {"ApiId": api, "RouteKey": "GET /", "AuthorizationType": "CUSTOM"}
    route_id = client.create_route(**route, AuthorizerId=added)["RouteId"]
    stack.declare("Api", "ApiGatewayV2::Api", api, Name="shop", ProtocolType="HTTP")
    stack.declare("Route", "ApiGatewayV2::Route", route_id, **route, AuthorizerId="abc123")
    # moto does not implement this listing.
    responses = {"GetAuthorizers": {"Items": [{"AuthorizerId": added, "Name": "fix"}]}}
    handle = stack.gate.states.handle_request
    monkeypatch.setattr(
        stack.gate.states, "handle_request", lambda name, params: responses.get(name) or handle(name, params)
    )
    assert "may replace Route.AuthorizerId" in stack.revert("UpdateRoute")


class TestUnrelatedFailure:
    def test_added_policy_is_removed_if_a_setting_is_not_reverted(self, stack: Stack) -> None:
        stack.add_role("Role", {"intruder": FIX}, MaxSessionDuration=7200)
        stack.create_managed_policy("admin", attach_to="Role")
        assert json.loads(stack.revert("UpdateRole"))["kind"] == "partiallyReverted"
        assert stack.list_policies() == []

    def test_added_denial_stays_if_a_setting_is_not_reverted(self, stack: Stack) -> None:
        stack.add_role("Role", {"quarantine": build_policy("*", "Deny")}, MaxSessionDuration=7200)
        stack.revert("UpdateRole")
        assert stack.list_policies() == ["quarantine"]

    @pytest.mark.parametrize(
        ("declared", "live"),
        [(APP, {"app": build_policy("*")}), (build_policy("iam:*", "Deny"), {})],
        ids=["widened policy", "deleted denial"],
    )
    def test_added_grant_is_removed_if_no_grant_is_missing(
        self, stack: Stack, declared: Any, live: Any
    ) -> None:
        stack.add_role("Role", {"intruder": FIX, **live})
        stack.declare_policy("Role", declared)
        stack.revert("PutRolePolicy")
        assert stack.list_policies() == [*live]

    def test_added_egress_is_revoked_while_the_replacement_of_an_ingress_rule_stays(
        self, stack: Stack
    ) -> None:
        ec2 = boto3.client("ec2")
        group = ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
        rule = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443}
        added = {"GroupId": group, "IpPermissions": [{**rule, "IpRanges": [{"CidrIp": "10.0.0.0/8"}]}]}
        ec2.authorize_security_group_ingress(**added)
        ec2.authorize_security_group_egress(**added)
        declared = {
            "SecurityGroupIngress": [{**rule, "CidrIp": "10.1.0.0/16"}],
            "SecurityGroupEgress": [{"IpProtocol": "-1", "CidrIp": "0.0.0.0/0"}],
        }
        stack.declare("Group", "EC2::SecurityGroup", group, GroupDescription="web", **declared)
        assert "may replace Group.SecurityGroupIngress" in stack.revert("AuthorizeSecurityGroupIngress")
        (live,) = ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"]
        assert (len(live["IpPermissions"]), len(live["IpPermissionsEgress"])) == (1, 1)
