"""A removal runs only after the put-back that it depends on has succeeded, through the gate and the CLI."""

import json
from typing import Any

import boto3
import pytest

from tests.support.gate.actions import open_request
from tests.support.gate.edited_stack import APP, EVERY_WAY, FIX, Stack, build_policy, stack

ACCOUNT = "123456789012"

__all__ = ["stack"]


@EVERY_WAY
def test_replacement_stays_if_the_deleted_policy_is_not_put_back(stack: Stack) -> None:
    stack.add_role("Role", {"fix": FIX})
    stack.add_role("Other", {"intruder": FIX})
    stack.declare_policy("Role")
    text = stack.revert("PutRolePolicy")
    assert (stack.list_policies(), stack.list_policies("Other")) == (["fix"], [])
    assert "Policies.fix was kept, because it may have replaced App, which was not restored" in text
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
    monkeypatch.setattr("driftwarden.gate.executor._BATCH_SIZE", 1)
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
    assert ("was kept, because it may have replaced Role.Policies" in stack.revert(*denied)) == bool(denied)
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
    assert "may have replaced Key.KeyPolicy" in stack.revert("PutKeyPolicy")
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
    assert "may have replaced Route.AuthorizerId" in stack.revert("UpdateRoute")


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
        assert "may have replaced Group.SecurityGroupIngress" in stack.revert("AuthorizeSecurityGroupIngress")
        (live,) = ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"]
        assert (len(live["IpPermissions"]), len(live["IpPermissionsEgress"])) == (1, 1)
