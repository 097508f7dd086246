"""A revert grants no access that only an import declared.

The events have the order and the reasons of published deploy logs. Their properties are written by hand.
"""

import json
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import pytest
from botocore.exceptions import ClientError

from tests.support.cloudformation.account import TRUST, Account
from tests.support.cloudformation.fake import History

ROLE = "AWS::IAM::Role"
POLICIES = "arn:aws:iam::123456789012:policy"
ADMIN, OTHER = f"{POLICIES}/AdministratorAccess", f"{POLICIES}/other"
ADVICE = "To grant the access"
SECRET = "Blue7-Harbor-Quartz-91"
TAG = [{"Key": "team", "Value": "shop"}]


def build_policy(action: str = "s3:*", effect: str = "Allow", **fields: Any) -> dict[str, Any]:
    statement = {"Effect": effect, "Action": action, "Resource": "*", **fields}
    return {"Version": "2012-10-17", "Statement": [statement]}


def build_role(*policies: str, **others: Any) -> dict[str, Any]:
    return {"AssumeRolePolicyDocument": TRUST, "ManagedPolicyArns": list(policies), **others}


@pytest.fixture
def iam(account: Account) -> Any:
    client = account.client("iam")
    account.create_role()
    for arn in (ADMIN, OTHER):
        client.create_policy(PolicyName=arn.rpartition("/")[2], PolicyDocument=json.dumps(build_policy("*")))
    return client


def deploy(account: Account, kind: str, physical_id: str, properties: Any) -> History:
    return History(account.cfn.deploy("Shop", {"It": (kind, physical_id, properties)}))


def revert(account: Account, *options: str) -> str:
    """Name each edit by default, because these reverts restore access."""
    options = options or tuple(f"--only={name.rstrip(':')}" for name in account.find_drift() if "It:" in name)
    result = account.run("drift", "Shop", "--revert", "--yes", *options)
    return " ".join(f"{result.out} {result.err}".split())


def list_attached(iam: Any) -> list[str]:
    return [
        item["PolicyArn"] for item in iam.list_attached_role_policies(RoleName="worker")["AttachedPolicies"]
    ]


CLAIM, NONE = build_role(ADMIN), build_role()
Recorder = Callable[[History], object]
UNDEPLOYED: dict[str, Recorder] = {
    "import": lambda h: h.adopt(CLAIM),
    "import without tagging": lambda h: h.add("IMPORT_COMPLETE", CLAIM),
    "import during an update": lambda h: h.adopt(CLAIM, "UPDATE_COMPLETE"),
    "import event has the live values": lambda h: h.adopt(CLAIM, recorded=NONE),
    "update of a tag": lambda h: h.adopt(CLAIM).update(build_role(ADMIN, Tags=TAG)),
    "update of another element": lambda h: h.adopt(build_role(ADMIN, OTHER)).update(CLAIM),
    "failed update": lambda h: h.adopt(CLAIM).add("UPDATE_FAILED", NONE).roll_back(CLAIM),
    "rollback": lambda h: h.adopt(CLAIM).update(NONE, "UPDATE_COMPLETE_CLEANUP_IN_PROGRESS").roll_back(CLAIM),
    "replacement rolled back": lambda h: h.adopt(CLAIM).replace("older").roll_back(CLAIM),
    "second import": lambda h: h.adopt(NONE, "IMPORT_ROLLBACK_COMPLETE").adopt(CLAIM),
    "created, removed and imported": lambda h: h.create().add("DELETE_SKIPPED").adopt(CLAIM),
    "no properties": lambda h: h.adopt(None).update(CLAIM),
    "latest has no properties": lambda h: h.adopt(CLAIM).update(NONE).update(None),
    "truncated properties": lambda h: h.adopt(NONE).update(CLAIM, ResourceProperties='{"ManagedPol'),
    "NoEcho": lambda h: h.adopt(build_role("****")).update(CLAIM),
    "reference": lambda h: h.adopt(build_role("{{resolve:ssm:policy}}")).update(CLAIM),
    "whole history": lambda h: h.add_status("REVIEW_IN_PROGRESS").adopt(CLAIM),
    "whole history without the resource": lambda h: h.add_status("REVIEW_IN_PROGRESS").row.update(
        ResourceStatus="UPDATE_COMPLETE"
    ),
    "no origin": lambda h: h.update(CLAIM),
}
DEPLOYED: dict[str, Recorder] = {
    "created": lambda h: h.create(),
    "created and updated": lambda h: h.create().update(None),
    "created and rolled back": lambda h: h.create().update(NONE, "UPDATE_FAILED").roll_back(CLAIM),
    "update": lambda h: h.adopt(NONE).update(CLAIM),
    "update and then a tag": lambda h: h.adopt(NONE).update(CLAIM).update(build_role(ADMIN, Tags=TAG)),
    "update and then a rollback": lambda h: h.adopt(NONE).update(CLAIM).add("UPDATE_FAILED").roll_back(CLAIM),
    "removed and added again": lambda h: h.adopt(CLAIM).update(NONE).update(CLAIM),
    "whole history without an import": lambda h: h.add_status("REVIEW_IN_PROGRESS").update(None),
    "replaced": lambda h: h.adopt(CLAIM).replace("older"),
    "update without an origin": lambda h: h.update(NONE).update(CLAIM),
}


@pytest.mark.parametrize("case", [*UNDEPLOYED, *DEPLOYED])
def test_policy_is_attached_only_if_a_deploy_did_so(account: Account, iam: Any, case: str) -> None:
    (UNDEPLOYED | DEPLOYED)[case](deploy(account, ROLE, "worker", CLAIM))
    output = revert(account)
    assert (list_attached(iam), ADVICE in output) == (([ADMIN], False) if case in DEPLOYED else ([], True))


def test_unreadable_events_refuse_the_grant_and_name_the_action(account: Account, iam: Any) -> None:
    deploy(account, ROLE, "worker", CLAIM).create().update(CLAIM)
    account.cfn.errors["DescribeStackEvents"] = "AccessDenied"
    output = revert(account)
    assert (list_attached(iam), "cloudformation:DescribeStackEvents" in output) == ([], True)


def test_later_events_cannot_hide_an_import(
    account: Account, iam: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("driftwarden.state.cloudformation.history._MAX_EVENTS", 150)
    deploy(account, ROLE, "worker", CLAIM).adopt(CLAIM).add_status(*["UPDATE_COMPLETE"] * 500)
    assert "newest 150 events" in revert(account)
    assert (list_attached(iam), account.cfn.calls.count("DescribeStackEvents")) == ([], 2)


def test_resource_that_was_never_updated_needs_no_events(account: Account, iam: Any) -> None:
    deploy(account, ROLE, "worker", CLAIM)
    revert(account)
    assert (list_attached(iam), "DescribeStackEvents" in account.cfn.calls) == ([ADMIN], False)


def test_writes_that_grant_nothing_need_no_events(account: Account, iam: Any) -> None:
    iam.attach_role_policy(RoleName="worker", PolicyArn=OTHER)
    deploy(account, ROLE, "worker", build_role(Tags=TAG)).adopt(build_role(Tags=TAG))
    revert(account, "--remove-undeclared")
    assert (list_attached(iam), iam.list_role_tags(RoleName="worker")["Tags"]) == ([], TAG)
    assert "DescribeStackEvents" not in account.cfn.calls


def test_policy_beside_a_refused_one_is_removed_only_if_selected_alone(account: Account, iam: Any) -> None:
    iam.attach_role_policy(RoleName="worker", PolicyArn=OTHER)
    deploy(account, ROLE, "worker", CLAIM).adopt(build_role(ADMIN, Description=SECRET)).update(CLAIM)
    assert SECRET not in revert(account, "--remove-undeclared")
    assert list_attached(iam) == [OTHER]
    revert(account, "--only", f"It:ManagedPolicyArns.{OTHER}")
    assert list_attached(iam) == []


def test_tag_that_a_policy_tests_is_not_written(account: Account, iam: Any) -> None:
    document = build_policy(Condition={"StringEquals": {"aws:PrincipalTag/team": "shop"}})
    iam.put_role_policy(RoleName="worker", PolicyName="own", PolicyDocument=json.dumps(document))
    role = build_role(Tags=TAG, Policies=[{"PolicyName": "own", "PolicyDocument": document}])
    deploy(account, ROLE, "worker", role).adopt(role)
    assert ADVICE in revert(account)
    assert iam.list_role_tags(RoleName="worker")["Tags"] == []


def test_snapshot_is_no_evidence(account: Account, iam: Any) -> None:
    account.install_driftwarden()
    iam.attach_role_policy(RoleName="worker", PolicyArn=ADMIN)
    deploy(account, ROLE, "worker", CLAIM).adopt(CLAIM)
    assert account.find_drift() == []
    iam.detach_role_policy(RoleName="worker", PolicyArn=ADMIN)
    assert (ADVICE in revert(account), list_attached(iam)) == (True, [])


def test_denial_that_the_import_omits_is_not_removed(account: Account, iam: Any) -> None:
    denial = json.dumps(build_policy(effect="Deny"))
    iam.put_role_policy(RoleName="worker", PolicyName="limit", PolicyDocument=denial)
    iam.put_role_permissions_boundary(RoleName="worker", PermissionsBoundary=OTHER)
    deploy(account, ROLE, "worker", NONE).adopt(NONE)
    selection = ("--only", "It:Policies.limit", "--only", "It:PermissionsBoundary")
    assert ADVICE in revert(account, "--remove-undeclared", *selection)
    assert iam.list_role_policies(RoleName="worker")["PolicyNames"] == ["limit"]
    assert "PermissionsBoundary" in iam.get_role(RoleName="worker")["Role"]


Grant = tuple[str, str, dict[str, Any], dict[str, Any], Callable[[], Any]]
"""The type, the id, the declared properties, earlier ones that grant less, and a read of what is granted."""


def prepare_trust(account: Account, iam: Any) -> Grant:
    outsider = {
        "Effect": "Allow",
        "Action": "sts:AssumeRole",
        "Principal": {"AWS": "arn:aws:iam::999999999999:root"},
    }
    declared = {"AssumeRolePolicyDocument": TRUST | {"Statement": [*TRUST["Statement"], outsider]}}
    return ROLE, "worker", declared, NONE, lambda: "999999999999" in str(iam.get_role(RoleName="worker"))


def prepare_attachment(account: Account, iam: Any) -> Grant:
    declared = {"PolicyDocument": build_policy("*"), "Roles": ["worker"]}
    return "AWS::IAM::ManagedPolicy", ADMIN, declared, declared | {"Roles": []}, lambda: list_attached(iam)


def prepare_bucket_policy(account: Account, iam: Any) -> Grant:
    s3, fields = account.client("s3"), {"Resource": "arn:aws:s3:::data/*"}
    own, public = (
        build_policy("s3:GetObject", Principal={"AWS": p}, **fields) for p in ("123456789012", "*")
    )
    s3.create_bucket(Bucket="data")
    s3.put_bucket_policy(Bucket="data", Policy=json.dumps(own))
    declared, earlier = ({"Bucket": "data", "PolicyDocument": policy} for policy in (public, own))
    return (
        "AWS::S3::BucketPolicy",
        "data",
        declared,
        earlier,
        lambda: '"*"' in s3.get_bucket_policy(Bucket="data")["Policy"],
    )


def prepare_deleted_policy(account: Account, iam: Any) -> Grant:
    grant, s3 = prepare_bucket_policy(account, iam), account.client("s3")
    s3.delete_bucket_policy(Bucket="data")

    def read() -> Any:
        with suppress(ClientError):
            return grant[-1]()
        return False

    return *grant[:-1], read


def prepare_group(account: Account, iam: Any) -> Grant:
    iam.create_user(UserName="intern")
    iam.create_group(GroupName="admins")
    return (
        "AWS::IAM::User",
        "intern",
        {"Groups": ["admins"]},
        {},
        lambda: iam.get_group(GroupName="admins")["Users"],
    )


def prepare_inline_policy(account: Account, iam: Any) -> Grant:
    declared, earlier = (
        build_role(Policies=[{"PolicyName": "data", "PolicyDocument": build_policy(action)}])
        for action in ("s3:GetObject", "s3:ListBucket")
    )
    return ROLE, "worker", declared, earlier, lambda: iam.list_role_policies(RoleName="worker")["PolicyNames"]


def prepare_rule(account: Account, iam: Any) -> Grant:
    ec2 = account.client("ec2")
    group = ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
    rule = {"IpProtocol": "tcp", "FromPort": "22", "ToPort": "22", "CidrIp": "10.0.0.0/8"}
    earlier = {"GroupDescription": "web"}
    return (
        "AWS::EC2::SecurityGroup",
        group,
        earlier | {"SecurityGroupIngress": [rule]},
        earlier,
        lambda: ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"][0]["IpPermissions"],
    )


@pytest.mark.parametrize("is_updated", [False, True])
@pytest.mark.parametrize(
    "prepare",
    [
        prepare_trust,
        prepare_attachment,
        prepare_deleted_policy,
        prepare_bucket_policy,
        prepare_group,
        prepare_inline_policy,
        prepare_rule,
    ],
)
def test_each_kind_of_grant_needs_an_update(
    account: Account, iam: Any, prepare: Callable[[Account, Any], Grant], is_updated: bool
) -> None:
    kind, physical_id, declared, earlier, read = prepare(account, iam)
    deploy(account, kind, physical_id, declared).adopt(earlier if is_updated else declared).update(declared)
    output = revert(account)
    assert (bool(read()), ADVICE in output) == (is_updated, not is_updated), output


def test_new_description_does_not_confirm_a_rule(account: Account, iam: Any) -> None:
    kind, group, declared, _, read = prepare_rule(account, iam)
    described = {"SecurityGroupIngress": [declared["SecurityGroupIngress"][0] | {"Description": "ssh"}]}
    deploy(account, kind, group, declared).adopt(declared | described).update(declared)
    assert (ADVICE in revert(account), read()) == (True, [])


def test_update_of_one_role_does_not_confirm_another(account: Account, iam: Any) -> None:
    kind, arn, declared, _, read = prepare_attachment(account, iam)
    deploy(account, kind, arn, declared).adopt(declared | {"Roles": ["worker", "other"]}).update(declared)
    assert (ADVICE in revert(account), read()) == (True, [])


def test_equivalent_policy_is_no_update(account: Account, iam: Any) -> None:
    kind, name, declared, _, read = prepare_trust(account, iam)
    earlier = json.loads(json.dumps(declared).replace('"sts:AssumeRole"', '["sts:AssumeRole"]'))
    deploy(account, kind, name, declared).adopt(earlier).update(declared)
    assert (ADVICE in revert(account), read()) == (True, False)


@pytest.mark.parametrize(
    ("block", "is_imported", "is_granted"),
    [("0.0.0.0/0", False, True), ("0.0.0.0/0", True, False), ("10.0.0.0/16", True, True)],
)
def test_attribute_that_an_import_only_declares_is_no_evidence(
    account: Account, iam: Any, block: str, is_imported: bool, is_granted: bool
) -> None:
    kind, group, declared, _, read = prepare_rule(account, iam)
    declared["SecurityGroupIngress"][0]["CidrIp"] = {"Fn::GetAtt": ["Vpc", "CidrBlock"]}
    vpc = account.client("ec2").create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    claim = {"CidrBlock": block}
    stack = account.cfn.deploy("Shop", {"It": (kind, group, declared), "Vpc": ("AWS::EC2::VPC", vpc, claim)})
    if is_imported:
        History(stack, "Vpc").adopt(claim)
    output = revert(account)
    assert (block in str(read()), "imported Vpc" in output) == (is_granted, not is_granted)
