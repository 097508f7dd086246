"""Tests for values that one stack attaches to another stack's resources."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import boto3
import pytest

from driftwarden.cli.output.console import ConsoleOutput
from tests.support.cli.stacks import ACCOUNT, CliRunner, put_state
from tests.support.cloudformation.fake import FakeCloudFormation

REVERT = ("drift", "Shop", "--revert", "--remove-undeclared", "--yes")


def build_policy(action: str = "sqs:SendMessage") -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, "Resource": "*"}]}


def build_row(type_name: str, physical_id: str, **properties: Any) -> dict[str, Any]:
    return {"resourceType": type_name, "physicalId": physical_id, "properties": properties}


@dataclass
class Parent:
    """A resource. `attach(n)` adds an element whose name contains `n`, and returns a row that declares it."""

    row: dict[str, Any]
    attach: Callable[[int], dict[str, Any]]
    read: Callable[[], Any]

    def deploy(self, run: CliRunner) -> None:
        put_state("Shop", {"Parent": self.row})
        put_state(
            "Shop",
            {"Parent": self.row | {"observedProperties": run("explain", "Shop", "Parent", "--json").reports}},
        )


def create_security_group() -> Parent:
    ec2 = boto3.client("ec2")
    group = ec2.create_security_group(GroupName="db", Description="db")["GroupId"]

    def build_rule(port: int) -> dict[str, Any]:
        return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": "10.0.0.0/16"}

    def attach(port: int) -> dict[str, Any]:
        ec2.authorize_security_group_ingress(GroupId=group, **build_rule(port))
        return build_row(
            "AWS::EC2::SecurityGroupIngress", "rule", GroupId=group, Description="edited", **build_rule(port)
        )

    attach(443)
    row = build_row("AWS::EC2::SecurityGroup", group, SecurityGroupIngress=[build_rule(443)])
    return Parent(
        row,
        attach,
        lambda: ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"][0]["IpPermissions"],
    )


def create_user_with_inline_policies() -> Parent:
    iam = boto3.client("iam")
    iam.create_user(UserName="app")

    def attach(number: int) -> dict[str, Any]:
        iam.put_user_policy(
            UserName="app", PolicyName=f"p{number}", PolicyDocument=json.dumps(build_policy())
        )
        return build_row("AWS::IAM::Policy", f"p{number}", PolicyName=f"p{number}", Users=["app"])

    return Parent(
        build_row("AWS::IAM::User", "app"),
        attach,
        lambda: iam.list_user_policies(UserName="app")["PolicyNames"],
    )


def create_user_with_managed_policies() -> Parent:
    iam = boto3.client("iam")
    iam.create_user(UserName="app")

    def attach(number: int) -> dict[str, Any]:
        arn = iam.create_policy(PolicyName=f"p{number}", PolicyDocument=json.dumps(build_policy()))["Policy"][
            "Arn"
        ]
        iam.attach_user_policy(UserName="app", PolicyArn=arn)
        return build_row("AWS::IAM::ManagedPolicy", arn, Users=["app"])

    row = build_row("AWS::IAM::User", "app", ManagedPolicyArns=[attach(1)["physicalId"]])
    return Parent(row, attach, lambda: iam.list_attached_user_policies(UserName="app")["AttachedPolicies"])


def create_user_with_groups() -> Parent:
    iam = boto3.client("iam")
    iam.create_user(UserName="app")

    def attach(number: int) -> dict[str, Any]:
        iam.create_group(GroupName=f"g{number}")
        iam.add_user_to_group(UserName="app", GroupName=f"g{number}")
        return build_row("AWS::IAM::UserToGroupAddition", "addition", GroupName=f"g{number}", Users=["app"])

    def read() -> list[str]:
        return [group["GroupName"] for group in iam.list_groups_for_user(UserName="app")["Groups"]]

    return Parent(build_row("AWS::IAM::User", "app"), attach, read)


def create_bucket() -> Parent:
    s3 = boto3.client("s3")
    s3.create_bucket(Bucket="uploads")

    def read() -> Any:
        return s3.get_bucket_notification_configuration(Bucket="uploads").get("QueueConfigurations", [])

    def attach(number: int) -> dict[str, Any]:
        entry = {"QueueArn": f"arn:aws:sqs:us-east-1:{ACCOUNT}:q{number}", "Events": ["s3:ObjectCreated:*"]}
        live: Any = {"QueueConfigurations": [*read(), {"Id": str(number), **entry}]}
        s3.put_bucket_notification_configuration(Bucket="uploads", NotificationConfiguration=live)
        declared = {"QueueConfigurations": [entry]}
        return build_row(
            "Custom::S3BucketNotifications", "n", BucketName="uploads", NotificationConfiguration=declared
        )

    return Parent(build_row("AWS::S3::Bucket", "uploads"), attach, read)


@pytest.mark.parametrize(
    "create",
    [
        create_security_group,
        create_user_with_inline_policies,
        create_user_with_managed_policies,
        create_user_with_groups,
        create_bucket,
    ],
)
def test_element_of_another_stack_is_quiet_and_survives_a_revert(
    run: CliRunner, create: Callable[[], Parent]
) -> None:
    parent = create()
    parent.deploy(run)
    put_state("Billing", {"Attachment": parent.attach(5432)})
    expected = parent.read()
    assert run("drift", "Shop", "--undeclared", "drift").status == 0
    assert "Declared by stack Billing" in run("explain", "Shop", "Parent", "--verbose").out
    assert "declared by stack Billing" in run("drift", "Shop").out

    parent.attach(2222)
    drifted = json.dumps(run("drift", "Shop", "--undeclared", "drift", "--json").reports[0]["drifted"])
    assert "2222" in drifted
    assert "5432" not in drifted
    # A notification may carry traffic, so it is removed only if its path is selected.
    notifications = ("--only", "Parent:NotificationConfiguration.QueueConfigurations")
    result = run(*REVERT, *(notifications if create is create_bucket else ()))
    assert result.status == 0, result.output
    assert parent.read() == expected


def test_captured_policy_of_another_stack_keeps_its_newer_document(run: CliRunner) -> None:
    parent, iam = create_user_with_inline_policies(), boto3.client("iam")
    put_state("Billing", {"Policy": parent.attach(1)}, region="eu-west-1")
    parent.deploy(run)
    iam.put_user_policy(
        UserName="app", PolicyName="p1", PolicyDocument=json.dumps(build_policy("sns:Publish"))
    )
    assert run("drift", "Shop", "--undeclared", "drift").status == 0
    parent.attach(2)
    assert run(*REVERT).status == 0
    assert parent.read() == ["p1"]
    assert "sns:Publish" in str(iam.get_user_policy(UserName="app", PolicyName="p1"))


@pytest.mark.parametrize(
    ("create", "path"),
    [(create_security_group, "SecurityGroupIngress"), (create_user_with_inline_policies, "Policies")],
)
def test_unknown_ownership_requires_an_explicit_path(
    run: CliRunner, create: Callable[[], Parent], path: str
) -> None:
    parent = create()
    parent.deploy(run)
    parent.attach(2222)
    put_state("Billing", {}, body=b"{")
    (report,) = run("drift", "Shop", "--json").reports
    assert "ownership could not be checked" in json.dumps(report["severities"])
    assert "Billing" in json.dumps(report["warnings"])
    assert "ownership could not be checked" in run(*REVERT, "--dry-run").out
    for selection in ((), ("--only", "Parent")):
        assert run(*REVERT, *selection).status == 2
        assert "2222" in str(parent.read())
    printed = json.loads(run("drift", "Shop", "--format", "jsonl").out)["path"]
    assert printed.startswith(path)
    assert run(*REVERT, "--only", f"Parent:{printed}").status == 0
    assert "2222" not in str(parent.read())


def test_masked_declaration_neither_hides_nor_removes_a_rule(run: CliRunner) -> None:
    parent = create_security_group()
    parent.deploy(run)
    row = parent.attach(5432)
    row["properties"]["CidrIp"] = "{{resolve:secretsmanager:office}}"
    put_state("Billing", {"Rule": row})
    assert run(*REVERT).status == 2
    assert "5432" in str(parent.read())


@pytest.mark.parametrize("body", [b"", b"{"], ids=["declared", "unreadable"])
def test_ownership_is_checked_again_before_writing(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, body: bytes
) -> None:
    parent = create_security_group()
    parent.deploy(run)
    row = parent.attach(5432)

    def deploy_and_confirm(*_: object) -> bool:
        put_state("Billing", {"Rule": row}, body=body)
        return True

    monkeypatch.setattr(ConsoleOutput, "confirm", deploy_and_confirm)
    result = run("drift", "Shop", "--revert")
    assert "5432" in result.out and result.status == 2
    assert ("is now declared by stack Billing" in result.output) == (not body)
    assert "5432" in str(parent.read())


def test_account_wide_setting_is_drift_only_if_no_stack_declares_it(run: CliRunner) -> None:
    gateway, role = boto3.client("apigateway"), f"arn:aws:iam::{ACCOUNT}:role/"
    for stack in ("Shop", "Billing"):
        put_state(
            stack, {"Account": build_row("AWS::ApiGateway::Account", stack, CloudWatchRoleArn=role + stack)}
        )
    gateway.update_account(
        patchOperations=[{"op": "replace", "path": "/cloudwatchRoleArn", "value": f"{role}Billing"}]
    )
    assert run("drift", "--all").status == 0
    run(*REVERT)
    assert gateway.get_account()["cloudwatchRoleArn"] == f"{role}Billing"
    gateway.update_account(
        patchOperations=[{"op": "replace", "path": "/cloudwatchRoleArn", "value": f"{role}Stranger"}]
    )
    assert run("drift", "Shop").status == 1


def test_ignored_undeclared_values_read_no_other_stack(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch
) -> None:
    parent = create_user_with_inline_policies()
    parent.deploy(run)
    parent.attach(1)
    for name in ("find_by_type", "check_unread"):
        monkeypatch.setattr(f"driftwarden.state.ownership.lookup._IndexedStacks.{name}", None)
    assert run("drift", "Shop", "--undeclared", "ignore").status == 0


@pytest.mark.parametrize("declares_rules", [True, False])
def test_captured_rule_of_a_destroyed_stack_is_not_restored(run: CliRunner, *, declares_rules: bool) -> None:
    parent = create_security_group()
    if not declares_rules:
        (own,) = parent.row["properties"].pop("SecurityGroupIngress")
        boto3.client("ec2").revoke_security_group_ingress(GroupId=parent.row["physicalId"], **own)
    rule = parent.attach(5432)["properties"]
    del rule["Description"]
    parent.deploy(run)
    boto3.client("ec2").revoke_security_group_ingress(**rule)
    expected = parent.read()
    assert run("drift", "Shop", "--strict").status == 0
    assert run(*REVERT).status == 0
    parent.attach(2222)
    run(*REVERT, "--strict")
    assert parent.read() == expected


def test_removal_of_an_accepted_attachment_is_drift(run: CliRunner) -> None:
    parent = create_user_with_groups()
    parent.deploy(run)
    parent.attach(1)
    assert run("drift", "Shop", "--strict", "--accept", "--yes").status == 0
    boto3.client("iam").remove_user_from_group(UserName="app", GroupName="g1")
    assert run("drift", "Shop").status == 1


def test_captured_bus_policy_follows_the_statements_of_other_stacks(run: CliRunner) -> None:
    events = boto3.client("events")
    events.create_event_bus(Name="bus")

    def attach(number: int) -> dict[str, Any]:
        grant = {"EventBusName": "bus", "StatementId": f"s{number}", "Principal": str(number) * 12}
        events.put_permission(**grant, Action="events:PutEvents")
        return build_row("AWS::Events::EventBusPolicy", f"bus|s{number}", **grant)

    def read() -> list[str]:
        return [s["Sid"] for s in json.loads(events.describe_event_bus(Name="bus")["Policy"])["Statement"]]

    attach(1)
    Parent(build_row("AWS::Events::EventBus", "bus", Name="bus"), attach, read).deploy(run)
    events.remove_permission(EventBusName="bus", StatementId="s1")
    assert run("drift", "Shop", "--strict").status == 0
    put_state("Billing", {"Grant": attach(2)})
    assert run("drift", "Shop", "--strict").status == 0
    attach(3)
    assert run(*REVERT).status == 0
    assert read() == ["s2"]


def test_captured_rule_of_another_stack_is_no_template_mismatch(run: CliRunner) -> None:
    parent = create_security_group()
    put_state("Billing", {"Rule": parent.attach(5432)})
    parent.deploy(run)
    assert run("drift", "Shop", "--strict").status == 0
    put_state("Billing", {}, body=b"{")
    assert run(*REVERT, "--strict").status == 2
    assert "5432" in str(parent.read())


def build_sdk_row(action: str, **parameters: Any) -> dict[str, Any]:
    return build_row("Custom::AWS", "id", Create=json.dumps({"action": action, "parameters": parameters}))


PORT = {"IpProtocol": "tcp", "FromPort": 5432, "ToPort": 5432}
INGRESS = "AWS::EC2::SecurityGroupIngress"


def test_declared_rule_explains_only_the_same_peer(run: CliRunner) -> None:
    parent = create_security_group()
    parent.row["properties"]["GroupName"] = "db"
    parent.deploy(run)
    group = parent.attach(5432)["properties"]["GroupId"]
    permission = {**PORT, "IpRanges": [{"CidrIp": "10.0.0.0/16"}]}
    for row, status in (
        (build_row(INGRESS, "id", GroupName="db", CidrIp="10.0.0.0/16", **PORT), 0),
        (build_sdk_row("authorizeSecurityGroupIngress", GroupId=group, IpPermissions=[permission]), 0),
        (build_row(INGRESS, "id", GroupId=group, SourceSecurityGroupName="web", **PORT), 1),
        (build_row(INGRESS, "id", GroupId=group, SourceSecurityGroupId=group, **PORT), 1),
    ):
        put_state("Billing", {"Rule": row})
        assert run("drift", "Shop").status == status, row


def test_declared_ports_of_an_all_traffic_rule_are_ignored(run: CliRunner) -> None:
    parent, ports = create_security_group(), {"IpProtocol": "-1", "FromPort": 0, "ToPort": 65535}
    group, ranges = parent.row["physicalId"], [{"CidrIp": "10.1.0.0/16"}]
    permission: Any = {"IpProtocol": "-1", "IpRanges": ranges}
    boto3.client("ec2").authorize_security_group_ingress(GroupId=group, IpPermissions=[permission])
    parent.deploy(run)
    put_state(
        "Billing", {"Rule": build_row(INGRESS, f"{group}|-1|0|65535", GroupId=group, **ports, **ranges[0])}
    )
    result = run("drift", "--all", "--strict")
    assert result.status == 0, result.output


def build_put_policy_row(action: str) -> dict[str, Any]:
    return build_sdk_row(
        "putUserPolicy", UserName="app", PolicyName="p2", PolicyDocument=json.dumps(build_policy(action))
    )


NOTIFICATION = {"QueueArn": f"arn:aws:sqs:us-east-1:{ACCOUNT}:q2", "Events": ["s3:ObjectCreated:*"]}


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("create", "row", "status"),
    [
        (create_user_with_inline_policies, build_row("AWS::IAM::Policy", "p2", Users=["APP"]), 0),
        (create_user_with_inline_policies, build_put_policy_row("sqs:SendMessage"), 0),
        (create_user_with_inline_policies, build_put_policy_row("sns:Publish"), 1),
        (create_user_with_groups, build_sdk_row("AddUserToGroupCommand", UserName="app", GroupName="g2"), 0),
        (create_user_with_groups, build_sdk_row("AddUserToGroupCommand", UserName="ci", GroupName="g2"), 1),
        (
            create_user_with_managed_policies,
            build_sdk_row("attachUserPolicy", UserName="app", PolicyArn=f"arn:aws:iam::{ACCOUNT}:policy/p2"),
            0,
        ),
        (
            create_bucket,
            build_sdk_row(
                "putBucketNotificationConfiguration",
                Bucket="uploads",
                NotificationConfiguration={"QueueConfigurations": [NOTIFICATION]},
            ),
            0,
        ),
    ],
)
def test_global_attachment_is_quiet_only_if_the_declaration_matches(
    run: CliRunner, create: Callable[[], Parent], row: dict[str, Any], status: int
) -> None:
    parent = create()
    parent.deploy(run)
    parent.attach(2)
    put_state("Billing", {"Attachment": row}, region="eu-west-1")
    assert run("drift", "Shop", "--strict").status == status


def create_policy_target(
    kind: str,
) -> tuple[dict[str, Any], dict[str, Any], Callable[[Any], Any], Callable[[], Any]]:
    """Return the rows of a resource and of its policy, and functions that put and get the live document."""
    if kind == "inline":
        iam, parent = boto3.client("iam"), create_user_with_inline_policies()
        return (
            parent.row,
            build_row("AWS::IAM::Policy", "p", PolicyName="p", Users=["app"], PolicyDocument=build_policy()),
            lambda policy: iam.put_user_policy(
                UserName="app", PolicyName="p", PolicyDocument=json.dumps(policy)
            ),
            lambda: iam.get_user_policy(UserName="app", PolicyName="p")["PolicyDocument"],
        )
    s3 = boto3.client("s3")
    return (
        create_bucket().row,
        build_row("AWS::S3::BucketPolicy", "uploads", Bucket="uploads", PolicyDocument=build_policy()),
        lambda policy: s3.put_bucket_policy(Bucket="uploads", Policy=json.dumps(policy)),
        lambda: json.loads(s3.get_bucket_policy(Bucket="uploads")["Policy"]),
    )


@pytest.mark.parametrize("kind", ["inline", "bucket"])
def test_edited_policy_of_another_stack_is_reported_but_never_removed(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    row, policy, put, get = create_policy_target(kind)
    put_state("Shop", {"Parent": row | {"observedProperties": {}}})
    owner = FakeCloudFormation(monkeypatch).deploy_state("Preview", {"Policy": policy})
    put(build_policy())
    assert run("drift", "Shop", "--strict").status == 0
    put(build_policy("sqs:*"))
    owner.set_status("UPDATE_IN_PROGRESS")
    result = run("drift", "Shop", "--strict")
    assert result.status == 1 and "is being deployed" in result.out
    owner.set_status("UPDATE_COMPLETE")
    assert run("drift", "Shop", "--strict").status == 1
    assert "Revert that stack instead" in run(*REVERT, "--strict").output
    assert get() == build_policy("sqs:*")
    run("drift", "Shop", "--strict", "--accept", "--yes")
    assert run("drift", "Shop", "--strict").status == 0


@pytest.mark.parametrize("kind", ["inline", "bucket"])
def test_secret_in_another_stacks_policy_is_not_shown_or_stored(run: CliRunner, kind: str) -> None:
    row, policy, put, _ = create_policy_target(kind)
    policy["properties"]["PolicyDocument"]["Statement"][0]["Resource"] = "***"
    put_state("Shop", {"Parent": row})
    put_state("Preview", {"Policy": policy})
    for action in ("sqs:SendMessage", "sqs:*"):
        live = build_policy(action)
        live["Statement"][0]["Resource"] = "arn:aws:s3:::planted"
        put(live)
        output = run("drift", "Shop", "--json").output + run("drift", "Shop", "--format", "html").output
        assert "Preview" in output and "planted" not in output
    run("drift", "Shop", "--strict", "--accept", "--yes")
    s3, bucket = boto3.client("s3"), f"cdkd-state-{ACCOUNT}"
    for item in s3.list_objects_v2(Bucket=bucket)["Contents"]:
        assert b"planted" not in s3.get_object(Bucket=bucket, Key=item["Key"])["Body"].read()


@pytest.mark.parametrize("kind", ["inline", "bucket"])
def test_policy_with_an_unknown_target_is_not_removed(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    row, policy, put, get = create_policy_target(kind)
    put(build_policy())
    unknown = {"Fn::GetAtt": "Lookup.Name"}
    policy["properties"] |= {"Users": [unknown]} if kind == "inline" else {"Bucket": unknown}
    FakeCloudFormation(monkeypatch).deploy_state("Both", {"Parent": row, "Policy": policy})
    (report,) = run("drift", "Both", "--source", "cloudformation", "--strict", "--json").reports
    assert "ownership could not be checked for Parent" in str(report["warnings"])
    assert "Lookup.Name is unknown" in str(report["warnings"])
    put_state("Shop", {"Parent": row})
    assert run(*REVERT, "--strict").status == 2
    assert get() == build_policy()


def test_widened_grant_of_another_stack_is_drift(run: CliRunner) -> None:
    events = boto3.client("events")
    events.create_event_bus(Name="bus")
    grant = {"EventBusName": "bus", "StatementId": "s", "Principal": "1" * 12, "Action": "events:PutEvents"}
    put_state("Shop", {"Bus": build_row("AWS::Events::EventBus", "bus", Name="bus")})
    put_state("Billing", {"Grant": build_row("AWS::Events::EventBusPolicy", "bus|s", **grant)})
    for principal, status in (("1" * 12, 0), ("*", 1)):
        events.put_permission(**grant | {"Principal": principal})
        assert run("drift", "Shop", "--strict").status == status


def start_deploy(api: FakeCloudFormation, rows: dict[str, Any]) -> None:
    """Start creating a stack. CloudFormation lists a resource only once it has started on it."""
    stack = api.deploy_state("Team", rows)
    stack.set_status("CREATE_IN_PROGRESS")
    stack.rows.clear()


@pytest.mark.parametrize("kind", ["inline", "bucket"])
@pytest.mark.parametrize("is_declared", [True, False])
def test_running_deploy_blocks_only_the_removal_of_what_it_may_declare(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, kind: str, *, is_declared: bool
) -> None:
    row, policy, put, _ = create_policy_target(kind)
    put_state("Shop", {"Parent": row})
    put(build_policy())
    path = json.loads(run("drift", "Shop", "--format", "jsonl").out)["path"]
    if not is_declared:
        policy["properties"] |= {"PolicyName": "other"} if kind == "inline" else {"Bucket": "other"}
    start_deploy(FakeCloudFormation(monkeypatch), {"Policy": policy})
    result = run(*REVERT, "--only", f"Parent:{path}")
    assert (result.status, "Team" in result.output) == ((2, True) if is_declared else (0, False)), (
        result.output
    )
    assert run("drift", "Shop", "--strict").status == int(is_declared)


def test_deploy_that_declares_one_element_does_not_protect_another(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch
) -> None:
    parent = create_user_with_inline_policies()
    put_state("Shop", {"Parent": parent.row})
    parent.attach(2)
    start_deploy(FakeCloudFormation(monkeypatch), {"Policy": parent.attach(1)})
    assert run(*REVERT).status == 2
    assert parent.read() == ["p1"]


@pytest.mark.parametrize(("kind", "status"), [("inline", "FAILED"), ("bucket", "IN_PROGRESS")])
@pytest.mark.parametrize("is_waiting", [True, False])
def test_unfinished_deploy_leaves_only_a_finished_declaration_in_force(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, kind: str, status: str, *, is_waiting: bool
) -> None:
    row, policy, put, _ = create_policy_target(kind)
    put_state("Shop", {"Parent": row})
    put(build_policy())
    pause = build_row("AWS::CloudFormation::WaitCondition", "pause")
    stack = FakeCloudFormation(monkeypatch).deploy_state("Team", {"Policy": policy, "Pause": pause})
    stack.set_status(f"UPDATE_{status}")
    stack.rows["Pause"]["ResourceStatus"] = f"CREATE_{status}"
    stack.template["Resources"]["Policy"]["DependsOn"] = ["Pause"] if is_waiting else []
    assert run("drift", "Shop", "--strict").status == int(is_waiting)


@pytest.mark.parametrize("kind", ["inline", "bucket"])
@pytest.mark.parametrize("owner", ["Shop", "Team"])
def test_failed_resource_explains_nothing_and_its_secret_is_not_shown(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, kind: str, owner: str
) -> None:
    row, policy, put, _ = create_policy_target(kind)
    live = build_policy()
    live["Statement"][0]["Resource"] = "arn:aws:s3:::planted"
    put(live)
    policy["properties"]["PolicyDocument"]["Statement"][0]["Resource"] = "***"
    api = FakeCloudFormation(monkeypatch)
    api.deploy_state("Shop", {"Parent": row})
    stack = api.deploy_state(owner, {"Policy": policy} | ({"Parent": row} if owner == "Shop" else {}))
    stack.rows["Policy"]["ResourceStatus"] = "CREATE_FAILED"
    result = run("drift", "Shop", "--source", "cloudformation", "--strict")
    assert result.status == 1
    assert f"Policy of stack {owner} is CREATE_FAILED" in result.out and "planted" not in result.output


@pytest.mark.parametrize("kind", ["inline", "bucket"])
@pytest.mark.parametrize("action", [{"Fn::GetAtt": "Lookup.Action"}, "***"])
def test_hidden_part_of_a_declaration_does_not_explain_an_edit(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, kind: str, action: Any
) -> None:
    row, policy, put, _ = create_policy_target(kind)
    put_state("Shop", {"Parent": row})
    put(build_policy("*"))
    policy["properties"]["PolicyDocument"] = build_policy(action)
    FakeCloudFormation(monkeypatch).deploy_state("Team", {"Policy": policy})
    result = run("drift", "Shop", "--strict")
    assert result.status == 1 and "contains a secret or an unknown value" in result.out
    assert "stack Team (us-east-1) may declare it" in result.out


def test_rule_with_an_unknown_peer_does_not_explain_a_rule(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch
) -> None:
    parent = create_security_group()
    parent.deploy(run)
    row = parent.attach(5432)
    row["properties"]["CidrIp"] = {"Fn::GetAtt": "Lookup.Range"}
    FakeCloudFormation(monkeypatch).deploy_state("Team", {"Rule": row})
    assert run("drift", "Shop").status == 1
    assert run(*REVERT).status == 2
    assert "5432" in str(parent.read())


def test_policy_of_a_stack_in_another_region_is_expected(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch
) -> None:
    parent = create_user_with_inline_policies()
    put_state("Shop", {"Parent": parent.row})
    FakeCloudFormation(monkeypatch, "eu-west-1").deploy_state("Team", {"Policy": parent.attach(1)})
    assert run("drift", "Shop", "--strict").status == 0
    assert run(*REVERT).status == 0
    assert parent.read() == ["p1"]


def test_value_that_was_accepted_after_the_plan_is_not_called_reverted(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch
) -> None:
    parent = create_security_group()
    parent.deploy(run)
    parent.attach(5432)

    def accept_and_confirm(*_: object) -> bool:
        assert run("drift", "Shop", "--accept", "--yes").status == 0
        return True

    monkeypatch.setattr(ConsoleOutput, "confirm", accept_and_confirm)
    result = run("drift", "Shop", "--revert")
    assert result.status == 2 and "was not reverted: it still has the drifted value" in result.output
