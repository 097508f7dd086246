"""Requests by finding id on CloudFormation stacks, with the grants of the default revert role."""

import json
from typing import Any

import boto3
import pytest

from driftwarden.core.errors import GateError, PlanMismatch, UsageError
from tests.support.cloudformation.account import TRUST
from tests.support.cloudformation.fake import History
from tests.support.gate.actions import open_request
from tests.support.gate.admin_roles import ADMIN_ROLES, ORDINARY_ROLES
from tests.support.gate.cloud import BLOCKED, ROLE, Cloud
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import ACCOUNT

SECRET = "Blue7-Harbor-Quartz-91"
FUNCTION = f"arn:aws:lambda:us-east-1:{ACCOUNT}:function:worker"


def allow(action: str, **others: Any) -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, **others}]}


def pick(ids: dict[str, str], word: str) -> list[str]:
    found = [value for name, value in ids.items() if word in name]
    assert found, ids
    return found


@pytest.mark.parametrize("is_declared", [True, False])
def test_public_url_is_closed_and_the_emergency_flag_stays(cloud: Cloud, is_declared: bool) -> None:
    resources = {"Worker": cloud.create_function({"PAUSED": "no"})}
    if is_declared:
        cloud.functions.create_function_url_config(FunctionName="worker", AuthType="AWS_IAM")
        declared = {"TargetFunctionArn": FUNCTION, "AuthType": "AWS_IAM"}
        resources["Url"] = ("AWS::Lambda::Url", FUNCTION, declared)
    cloud.cfn.deploy("Shop", resources)
    cloud.scan()
    cloud.set_variables(PAUSED="yes")
    operation = "update_function_url_config" if is_declared else "create_function_url_config"
    getattr(cloud.functions, operation)(FunctionName="worker", AuthType="NONE")
    writes = cloud.revert(findings=pick(cloud.scan(), "Url"))
    assert writes == ["UpdateFunctionUrlConfig" if is_declared else "DeleteFunctionUrlConfig"]
    assert cloud.get_variables() == {"PAUSED": "yes"}
    written, _, staying = cloud.text.partition("Other drift that stays")
    assert [line for line in written.splitlines() if "PAUSED" in line and "WARNING" not in line] == []
    assert "PAUSED changed from no to yes" in staying


def test_one_variable_is_reverted_and_the_others_stay(cloud: Cloud) -> None:
    cloud.cfn.deploy("Shop", {"Worker": cloud.create_function({"PAUSED": "no", "LEVEL": "info"})})
    cloud.scan()
    cloud.set_variables(PAUSED="yes", LEVEL="debug", EXTRA="1", OTHER="2")
    ids = cloud.scan()
    cloud.revert(findings=pick(ids, "LEVEL"))
    assert cloud.get_variables() == {"PAUSED": "yes", "LEVEL": "info", "EXTRA": "1", "OTHER": "2"}
    cloud.revert(findings=pick(ids, "EXTRA"))
    assert cloud.get_variables() == {"PAUSED": "yes", "LEVEL": "info", "OTHER": "2"}


@pytest.mark.parametrize("write", ["PutRolePolicy", "PutBucketPolicy", "AddPermission"])
def test_deleted_grant_is_restored_by_id_and_not_in_bulk(cloud: Cloud, write: str) -> None:
    if write == "PutRolePolicy":
        document = allow("sqs:SendMessage", Resource="*")
        declared: Any = {"PolicyName": "send", "Roles": [{"Ref": "Target"}], "PolicyDocument": document}
        target, grant = cloud.role, ("AWS::IAM::Policy", "Shop-Grant-1A2B3C4D5E6F", declared)
    elif write == "PutBucketPolicy":
        document = allow("s3:GetObject", Principal={"AWS": ROLE}, Resource="arn:aws:s3:::assets/*")
        declared = {"Bucket": {"Ref": "Target"}, "PolicyDocument": document}
        target, grant = cloud.create_bucket(), ("AWS::S3::BucketPolicy", "assets", declared)
    else:
        declared = {"FunctionName": {"Fn::GetAtt": ["Target", "Arn"]}, "Action": "lambda:InvokeFunction"}
        declared |= {"Principal": "sns.amazonaws.com", "SourceArn": cloud.gate.harness.topic}
        target = cloud.create_function({"A": "b"})
        grant = ("AWS::Lambda::Permission", "Shop-Grant-1A2B3C4D5E6F", declared)
    cloud.cfn.deploy("Shop", {"Target": target, "Grant": grant})
    findings = pick(cloud.scan(), "Grant")
    bulk = cloud.gate.plan(removals=True)
    assert (bulk["outcome"], findings[0] in bulk["why"]) == ("nothingRevertible", True)
    assert cloud.revert(findings=findings) == [write]
    assert (
        json.dumps(declared.get("PolicyDocument", declared.get("SourceArn")), separators=(",", ":"))
        in cloud.text
    )
    (session,) = (params for name, params in cloud.gate.calls.recorded if name == "AssumeRole")
    allowed = [s["Resource"] for s in json.loads(session["Policy"])["Statement"] if write in str(s["Action"])]
    assert {"PutRolePolicy": ROLE, "PutBucketPolicy": ":::assets", "AddPermission": FUNCTION}[write] in str(
        allowed
    )


@pytest.mark.parametrize("has_snapshot", [True, False])
def test_omitted_public_access_block_is_restored(cloud: Cloud, has_snapshot: bool) -> None:
    cloud.cfn.deploy("Shop", {"Assets": cloud.create_bucket()})
    if has_snapshot:
        cloud.scan()
    cloud.block_public_access(dict.fromkeys(BLOCKED, False))
    assert cloud.revert(findings=pick(cloud.scan(), "PublicAccess")) == ["PutPublicAccessBlock"]
    assert cloud.get_public_access() == BLOCKED


def test_deleted_public_access_block_is_restored(cloud: Cloud) -> None:
    cloud.cfn.deploy("Shop", {"Assets": cloud.create_bucket()})
    cloud.scan()
    cloud.s3.delete_public_access_block(Bucket="assets")
    assert cloud.revert(findings=pick(cloud.scan(), "PublicAccess")) == ["PutPublicAccessBlock"]
    assert cloud.get_public_access() == BLOCKED


def test_initial_value_is_not_written_by_a_request_without_removals(cloud: Cloud) -> None:
    cloud.cfn.deploy("Shop", {"Assets": cloud.create_bucket()})
    cloud.block_public_access(dict.fromkeys(BLOCKED, False))
    assert cloud.gate.plan()["outcome"] == "nothingRevertible"


def test_captured_number_is_restored(cloud: Cloud) -> None:
    sqs, url = cloud.gate.harness.sqs, cloud.queue[1]
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"MaximumMessageSize": "262144"})
    cloud.cfn.deploy("Shop", {"Orders": cloud.queue})
    cloud.scan()
    sqs.set_queue_attributes(
        QueueUrl=url, Attributes={"MaximumMessageSize": "2048", "VisibilityTimeout": "99"}
    )
    cloud.revert(findings=pick(cloud.scan(), "Maximum"))
    after = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    assert (after["MaximumMessageSize"], after["VisibilityTimeout"]) == ("262144", "99")


def test_value_that_names_a_deleted_resource_is_refused(cloud: Cloud) -> None:
    url = cloud.queue[1]
    function = cloud.create_function({"QUEUE": url}, {"QUEUE": {"Ref": "Orders"}})
    cloud.cfn.deploy("Shop", {"Orders": cloud.queue, "Worker": function})
    cloud.scan()
    cloud.set_variables(QUEUE=cloud.gate.queues["Returns"])
    findings = pick(cloud.scan(), "QUEUE")
    approved = open_request(cloud.gate, findings=findings)
    cloud.gate.decide(approved)
    cloud.gate.harness.sqs.delete_queue(QueueUrl=url)
    assert "refers to Orders, which was deleted" in cloud.gate.plan(findings=findings)["why"]
    cloud.gate.calls.recorded.clear()
    assert cloud.gate.execute(approved)["results"] == {"changedSincePlanned": 1}
    assert cloud.list_writes() == []


def test_id_finds_a_nested_stack(cloud: Cloud) -> None:
    child = cloud.cfn.deploy("Shop-Data-1A2B3C", {"Orders": cloud.queue})
    cloud.cfn.deploy("Shop", {"Data": ("AWS::CloudFormation::Stack", child.arn, {})})
    cloud.gate.drift("Orders")
    assert cloud.revert(findings=pick(cloud.scan(), "Orders")) == ["SetQueueAttributes"]


def test_ended_finding_is_an_error_for_the_requester(cloud: Cloud) -> None:
    cloud.cfn.deploy("Shop", {"Orders": cloud.queue})
    cloud.gate.drift("Orders")
    findings = pick(cloud.scan(), "Orders")
    cloud.gate.drift("Orders", seconds=30)
    with pytest.raises(UsageError, match="the finding has closed"):
        cloud.gate.plan(findings=findings)
    assert cloud.gate.harness.alerts() == []


def test_change_that_the_role_may_not_make_is_refused_and_does_not_fail_the_others(cloud: Cloud) -> None:
    cloud.cfn.deploy("Shop", {"Worker": cloud.create_function({"LOG_LEVEL": "b"})})
    other = cloud.iam.create_role(RoleName="other", AssumeRolePolicyDocument=json.dumps(TRUST))["Role"]["Arn"]
    cloud.functions.update_function_configuration(FunctionName="worker", Role=other, Timeout=9)
    cloud.set_variables(LOG_LEVEL="c")
    ids = cloud.scan()
    assert "iam:PassRole" in cloud.gate.plan(findings=pick(ids, "Role"))["why"]
    assert cloud.revert() == ["UpdateFunctionConfiguration"]
    assert cloud.get_variables() == {"LOG_LEVEL": "b"}


@pytest.mark.parametrize("removals", [True, False])
def test_whole_stack_removes_only_if_asked(cloud: Cloud, removals: bool) -> None:
    cloud.cfn.deploy("Shop", {"Worker": cloud.create_function({"LOG_LEVEL": "b"}), "Role": cloud.role})
    cloud.scan()
    cloud.set_variables(LOG_LEVEL="c", TIMEOUT="1")
    document = json.dumps(allow("sqs:SendMessage", Resource="*"))
    cloud.iam.put_role_policy(RoleName="worker", PolicyName="added", PolicyDocument=document)
    assert ("DeleteRolePolicy" in cloud.revert(removals=removals)) is removals
    assert cloud.get_variables() == ({"LOG_LEVEL": "b"} if removals else {"LOG_LEVEL": "b", "TIMEOUT": "1"})
    assert ("Not changed" in cloud.text) is not removals


def test_one_of_two_added_policies_is_removed(cloud: Cloud) -> None:
    cloud.cfn.deploy("Shop", {"Role": cloud.role})
    cloud.scan()
    for name, action in (("admin", "*"), ("hotfix", "sqs:SendMessage")):
        document = json.dumps(allow(action, Resource="*"))
        cloud.iam.put_role_policy(RoleName="worker", PolicyName=name, PolicyDocument=document)
    cloud.revert(findings=pick(cloud.scan(), "admin"))
    assert cloud.iam.list_role_policies(RoleName="worker")["PolicyNames"] == ["hotfix"]


def test_one_of_two_added_rules_is_removed(cloud: Cloud) -> None:
    ec2 = boto3.client("ec2")
    group = ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
    rule = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "10.0.0.0/8"}
    ec2.authorize_security_group_ingress(GroupId=group, **rule)
    declared = {"GroupDescription": "web", "SecurityGroupIngress": [rule]}
    cloud.cfn.deploy("Shop", {"Web": ("AWS::EC2::SecurityGroup", group, declared)})
    cloud.scan()
    for port in (22, 8080):
        opened = {"FromPort": port, "ToPort": port, "CidrIp": "0.0.0.0/0"}
        ec2.authorize_security_group_ingress(GroupId=group, **rule | opened)
    ids = cloud.scan()
    cloud.revert(findings=pick(ids, "22"))
    (after,) = ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"]
    assert {item["FromPort"] for item in after["IpPermissions"]} == {443, 8080}


def test_secret_is_restored_and_never_shown(cloud: Cloud, monkeypatch: pytest.MonkeyPatch) -> None:
    harness = cloud.gate.harness
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    function = cloud.create_function({"PASSWORD": SECRET}, {"PASSWORD": "{{resolve:secretsmanager:db}}"})
    cloud.cfn.deploy("Shop", {"Worker": function})
    cloud.scan()
    cloud.set_variables(PASSWORD=SECRET[::-1], COPY=f"x{SECRET}")
    ids = cloud.scan()
    cloud.revert(findings=list(ids.values()))
    assert cloud.get_variables() == {"PASSWORD": SECRET}
    everything = "".join((*map(harness.body, harness.stored()), cloud.text, harness.log(), harness.printed()))
    assert SECRET not in everything
    assert SECRET[::-1] not in everything


@pytest.fixture
def plan(gate: GateHarness, cloud: Cloud) -> Any:
    """An open request for one finding."""
    cloud.cfn.deploy("Shop", {"Orders": cloud.queue})
    gate.drift("Orders")
    return open_request(gate, findings=[get_id("Orders", stack="cfn.Shop")])


def test_short_plan_id_is_not_replayed(gate: GateHarness, plan: Any) -> None:
    gate.decide(plan)
    gate.execute(plan)
    gate.drift("Orders")
    with pytest.raises(GateError):
        gate.decide(plan, by="d-2")
    gate.execute(plan)
    assert gate.calls.writes == []


def test_short_plan_id_cannot_be_steered_to_another_plan(gate: GateHarness, plan: Any) -> None:
    (key,) = (key for key in gate.harness.stored() if key.startswith("approvals/"))
    twin = plan["planId"][:12] + "0" * 52
    body = gate.harness.body(key).replace(plan["planId"], twin)
    gate.harness.s3.put_object(Bucket="reports", Key=key.replace(plan["planId"], twin), Body=body)
    with pytest.raises(GateError, match="Several plan ids"):
        gate.decide(plan)
    assert gate.calls.tokens == []


def test_edited_plan_is_not_executed(gate: GateHarness, plan: Any) -> None:
    gate.decide(plan)
    (key,) = (key for key in gate.harness.stored() if key.startswith("plans/"))
    document = gate.harness.report(key)
    document["plan"]["resources"][0]["changes"][0]["to"] = 1
    gate.harness.s3.put_object(Bucket="reports", Key=key, Body=json.dumps(document))
    with pytest.raises(PlanMismatch):
        gate.execute(plan)
    assert gate.calls.writes == []


def test_replacement_of_a_deleted_policy_is_removed_only_by_id_and_last(cloud: Cloud) -> None:
    document = allow("sqs:SendMessage", Resource="*")
    declared = {"PolicyName": "send", "Roles": [{"Ref": "Role"}], "PolicyDocument": document}
    cloud.cfn.deploy(
        "Shop", {"Role": cloud.role, "Grant": ("AWS::IAM::Policy", "Shop-Grant-1A2B3C4D5E6F", declared)}
    )
    cloud.iam.put_role_policy(RoleName="worker", PolicyName="renamed", PolicyDocument=json.dumps(document))
    assert cloud.gate.plan(removals=True)["outcome"] == "nothingRevertible"
    assert cloud.revert(findings=list(cloud.scan().values())) == ["PutRolePolicy", "DeleteRolePolicy"]
    assert cloud.iam.list_role_policies(RoleName="worker")["PolicyNames"] == ["send"]


def test_route_is_put_back_only_after_its_gateway_attachment(cloud: Cloud) -> None:
    ec2 = boto3.client("ec2")
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    gateway = ec2.create_internet_gateway()["InternetGateway"]["InternetGatewayId"]
    table = ec2.create_route_table(VpcId=vpc)["RouteTable"]["RouteTableId"]
    route = {"RouteTableId": table, "DestinationCidrBlock": "0.0.0.0/0", "GatewayId": gateway}
    link = ("AWS::EC2::VPCGatewayAttachment", f"IGW|{vpc}", {"InternetGatewayId": gateway, "VpcId": vpc})
    cloud.cfn.deploy("Shop", {"Default": ("AWS::EC2::Route", f"{table}|0.0.0.0/0", route), "Link": link})
    ids = cloud.scan()
    assert "depends on Link, which was deleted" in cloud.gate.plan(findings=pick(ids, "Default"))["why"]
    assert cloud.revert(findings=list(ids.values())) == ["AttachInternetGateway", "CreateRoute"]


def test_target_of_a_custom_resource_is_reverted_only_by_id(cloud: Cloud) -> None:
    custom = ("Custom::Tune", "tune", {"ServiceToken": "token", "Queue": {"Ref": "Orders"}})
    other = ("AWS::SQS::Queue", cloud.gate.queues["Returns"], {"VisibilityTimeout": 30})
    cloud.cfn.deploy("Shop", {"Orders": cloud.queue, "Returns": other, "Tune": custom})
    cloud.gate.drift()
    findings = pick(cloud.scan(), "Orders")
    cloud.revert(removals=True)
    assert (cloud.gate.live("Orders"), cloud.gate.live("Returns")) == (120, 30)
    cloud.revert(findings=findings)
    assert "custom resource" in cloud.text


def test_bulk_revert_keeps_an_added_denial_beside_a_removed_rule(cloud: Cloud) -> None:
    declared = [{"PolicyName": "own", "PolicyDocument": allow("sqs:SendMessage", Resource="*")}]
    cloud.cfn.deploy("Shop", {"Role": (*cloud.role[:2], cloud.role[2] | {"Policies": declared})})
    for name, effect in (("own", "Allow"), ("quarantine", "Deny"), ("extra", "Allow")):
        document = json.dumps(allow("*", Resource="*", Effect=effect))
        cloud.iam.put_role_policy(RoleName="worker", PolicyName=name, PolicyDocument=document)
    assert sorted(cloud.revert(removals=True)) == ["DeleteRolePolicy", "PutRolePolicy"]
    assert cloud.iam.list_role_policies(RoleName="worker")["PolicyNames"] == ["own", "quarantine"]


def test_unrelated_edit_after_the_request_is_never_undone(cloud: Cloud) -> None:
    gate = cloud.gate
    cloud.cfn.deploy("Shop", {"Worker": cloud.create_function({"PAUSED": "no", "LEVEL": "info"})})
    cloud.set_variables(PAUSED="no", LEVEL="debug")
    plan = open_request(gate, findings=pick(cloud.scan(), "LEVEL"))
    gate.decide(plan)
    cloud.set_variables(PAUSED="yes", LEVEL="debug")
    gate.execute(plan)
    assert cloud.get_variables()["PAUSED"] == "yes"


def test_restored_policy_with_a_secret_is_masked(cloud: Cloud) -> None:
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    condition = {"StringEquals": {"aws:Referer": "{{resolve:secretsmanager:db}}"}}
    document = allow("s3:GetObject", Principal="*", Resource="arn:aws:s3:::assets/*", Condition=condition)
    grant = ("AWS::S3::BucketPolicy", "assets", {"Bucket": "assets", "PolicyDocument": document})
    cloud.cfn.deploy("Shop", {"Assets": cloud.create_bucket(), "Grant": grant})
    cloud.block_public_access({"BlockPublicPolicy": False})  # A referer does not make a policy private.
    cloud.revert(findings=pick(cloud.scan(), "Grant"))
    assert SECRET in cloud.s3.get_bucket_policy(Bucket="assets")["Policy"]
    harness = cloud.gate.harness
    assert "aws:Referer" in cloud.text
    assert SECRET not in "".join((*map(harness.body, harness.stored()), cloud.text, harness.log()))


def test_planner_refuses_exactly_the_administrative_roles(cloud: Cloud) -> None:
    admins, others = ([name.rpartition("/")[2] for name in names] for names in (ADMIN_ROLES, ORDINARY_ROLES))
    resources = {}
    for number, name in enumerate([*admins, *others]):
        cloud.iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(TRUST), Description="edited")
        resources[f"Role{number}"] = (cloud.role[0], name, cloud.role[2] | {"Description": "deployed"})
    cloud.cfn.deploy("Shop", resources)
    cloud.revert()
    reverted = [
        role["RoleName"] for role in cloud.iam.list_roles()["Roles"] if role.get("Description") == "deployed"
    ]
    assert sorted(reverted) == sorted(others)


@pytest.mark.parametrize("kind", ["inline", "managed", "passed"])
def test_planner_refuses_indirect_uses_of_an_administrative_role(cloud: Cloud, kind: str) -> None:
    name = ADMIN_ROLES[0]
    role = cloud.iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(TRUST))["Role"]["Arn"]
    live = json.dumps(allow("s3:*", Resource="*"))
    declared: dict[str, Any] = {"PolicyDocument": allow("s3:GetObject", Resource="*")}
    if kind == "inline":
        cloud.iam.put_role_policy(RoleName=name, PolicyName="p", PolicyDocument=live)
        resource = ("AWS::IAM::Policy", "p", declared | {"PolicyName": "p", "Roles": [name]})
    elif kind == "managed":
        arn = cloud.iam.create_policy(PolicyName="p", PolicyDocument=live)["Policy"]["Arn"]
        cloud.iam.attach_role_policy(RoleName=name, PolicyArn=arn)
        resource = ("AWS::IAM::ManagedPolicy", arn, declared)
    else:
        function = cloud.create_function({"PAUSED": "no"})
        resource = (*function[:2], function[2] | {"Role": role})
    cloud.cfn.deploy("Shop", {"It": resource})
    plan = cloud.gate.plan()
    assert (plan["outcome"], f"administrative role {name}" in plan["why"]) == ("nothingRevertible", True)


def test_planner_and_executor_each_check_that_an_imported_grant_was_deployed(cloud: Cloud) -> None:
    gate, (kind, name, plain) = cloud.gate, cloud.role
    claim = plain | {"Policies": [{"PolicyName": "all", "PolicyDocument": allow("*", Resource="*")}]}
    history = History(cloud.cfn.deploy("Shop", {"It": (kind, name, claim)})).adopt(claim)
    ids = pick(cloud.scan(), "Policies")
    refused = gate.plan(findings=ids)
    assert (refused["outcome"], "To grant the access" in refused["why"]) == ("nothingRevertible", True)
    history.update(plain).update(claim)
    plan = open_request(gate, findings=ids)
    gate.decide(plan)
    history.adopt(claim)
    gate.execute(plan)
    (result,) = gate.list_documents("results")
    assert "CloudFormation imported It" in result["reason"]
    assert cloud.iam.list_role_policies(RoleName=name)["PolicyNames"] == []
