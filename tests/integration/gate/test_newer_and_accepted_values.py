"""A revert undoes the edit that was asked for, and leaves what someone else has set or accepted."""

import json
from datetime import timedelta

import pytest
from botocore.client import BaseClient

from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.clients import get_client
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.cloud import Cloud, find_command

OLD, STOLEN, NEW, LATER = (f"planted_{letter}8Hq2ZxV7mN4pR9tK3wYb" for letter in "abcd")
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
READ = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::assets/*"}
DENY = {"Effect": "Deny", "Action": "s3:DeleteBucket", "Resource": "*"}
ADMIN = {"Effect": "Allow", "Action": "*", "Resource": "*"}


def run(*arguments):
    buckets = ("--control-bucket", "control", "--reports-bucket", "reports")
    return invoke_cli_without_capsys(*arguments, *buckets, "--source", "cloudformation")


def revert_stack(*options):
    return run("drift", "Shop", "--revert", "--yes", *options)


def accept(finding, *options):
    options = options or ("--reason", "it must stay")
    buckets = ("--control-bucket", "control", "--reports-bucket", "reports")
    result = invoke_cli_without_capsys("accept", finding, "--yes", *options, *buckets)
    assert result.status == 0, result.output


def deploy_function(cloud: Cloud, **variables):
    cloud.cfn.deploy("Shop", {"Worker": cloud.create_function(variables), "Queue": cloud.queue})
    assert cloud.scan() == {}


def request(cloud: Cloud, ids):
    """Return why a request is refused, or ""."""
    try:
        plan = cloud.gate.plan(findings=ids)
    except Exception as error:
        return str(error)
    return "" if plan["outcome"] == "planned" else plan["why"]


def test_old_command_leaves_a_key_that_was_replaced_since_the_last_scan(cloud: Cloud) -> None:
    deploy_function(cloud, API_KEY=OLD)
    cloud.set_variables(API_KEY=STOLEN)
    ids = list(cloud.scan().values())
    assert request(cloud, ids) == ""

    cloud.set_variables(API_KEY=NEW)
    output = revert_stack("--only", *ids).output
    for text in (request(cloud, ids), " ".join(output.split())):
        assert "edited again since the last scan" in text and "driftwarden scan" in text
        assert "planted" not in text
    assert cloud.get_variables() == {"API_KEY": NEW}


@pytest.mark.parametrize(("minutes", "is_refused"), [(5, False), (45, True)])
def test_intruder_who_keeps_editing_cannot_block_a_request_after_a_scan(
    cloud: Cloud, minutes: int, is_refused: bool
) -> None:
    deploy_function(cloud, API_KEY=OLD)
    cloud.set_variables(API_KEY=STOLEN)
    ids = list(cloud.scan().values())
    cloud.set_variables(API_KEY=NEW)
    cloud.scan()
    clock.advance(timedelta(minutes=minutes))
    cloud.set_variables(API_KEY=LATER)
    assert bool(request(cloud, ids)) is is_refused


def test_plain_value_that_no_scan_has_seen_is_reverted(cloud: Cloud) -> None:
    deploy_function(cloud, MODE="a")
    cloud.set_variables(MODE="b")
    ids = list(cloud.scan().values())
    cloud.set_variables(MODE="c")
    cloud.revert(findings=ids)
    assert cloud.get_variables() == {"MODE": "a"}


def put_policy(cloud: Cloud, name, *statements, role="worker"):
    document = {"Version": "2012-10-17", "Statement": [*statements]}
    cloud.iam.put_role_policy(RoleName=role, PolicyName=name, PolicyDocument=json.dumps(document))
    return document


def get_statements(cloud: Cloud, name, role="worker"):
    return cloud.iam.get_role_policy(RoleName=role, PolicyName=name)["PolicyDocument"]["Statement"]


OUTSIDER = {"AWS": "arn:aws:iam::999988887777:root"}
LEAK = READ | {"Principal": OUTSIDER, "Action": ["s3:GetObject", "s3:PutObject"]}
BLOCK = READ | {"Effect": "Deny", "Principal": OUTSIDER}
DECOY = BLOCK | {"Principal": {"AWS": "arn:aws:iam::111100001111:root"}}


def block_addresses(*addresses):
    return BLOCK | {"Principal": "*", "Condition": {"IpAddress": {"aws:SourceIp": [*addresses]}}}


@pytest.mark.parametrize(
    ("scanned", "live", "is_refused"),
    [
        ([LEAK], [LEAK, BLOCK], True),
        ([LEAK], [LEAK, BLOCK | {"Principal": {"AWS": "arn:aws:iam::999988887777:role/x"}}], True),
        ([LEAK], [LEAK, BLOCK | {"Principal": {"AWS": "arn:aws:iam::123456789012:role/x"}}], True),
        ([LEAK | {"Principal": "*"}], [LEAK | {"Principal": "*"}, DECOY], True),
        ([LEAK, block_addresses("192.0.2.1")], [LEAK, block_addresses("192.0.2.1", "192.0.2.2")], True),
        ([LEAK], [LEAK | {"Action": "s3:*"}, DECOY], False),
        ([LEAK, BLOCK], [LEAK | {"Action": "s3:*"}, BLOCK], False),
    ],
    ids=["one action", "one role", "own role", "public grant", "longer condition", "decoy", "scanned deny"],
)
def test_old_command_leaves_a_new_deny_that_cancels_a_part_of_a_grant(
    cloud: Cloud, scanned, live, is_refused: bool
) -> None:
    def put(*statements):
        document = {"Statement": [READ | {"Principal": {"Service": "logs.amazonaws.com"}}, *statements]}
        cloud.s3.put_bucket_policy(Bucket="assets", Policy=json.dumps(document))
        return document

    bucket = cloud.create_bucket()
    policy = ("AWS::S3::BucketPolicy", "assets", {"Bucket": "assets", "PolicyDocument": put()})
    cloud.cfn.deploy("Shop", {"Bucket": bucket, "Policy": policy})
    assert cloud.scan() == {}
    put(*scanned)
    ids = list(cloud.scan().values())
    put(*live)
    assert ("edited again since the last scan" in request(cloud, ids)) is is_refused
    if is_refused:
        cloud.scan()
    assert request(cloud, ids) == ""


@pytest.mark.parametrize("has_other_id", [False, True])
def test_own_revert_leaves_a_new_deny_beside_an_intruders_grant(cloud: Cloud, has_other_id: bool) -> None:
    cloud.cfn.deploy("Shop", {"Role": cloud.role, "Queue": cloud.queue})
    cloud.scan()
    put_policy(cloud, "added", ADMIN)
    if has_other_id:
        get_client("sqs").set_queue_attributes(QueueUrl=cloud.queue[1], Attributes={"VisibilityTimeout": "9"})
    ids = list(cloud.scan().values())
    put_policy(cloud, "added", ADMIN, DENY)
    result = run("drift", *ids, "--revert", "--yes")
    assert "edited again" in " ".join(result.output.split())
    assert get_statements(cloud, "added") == [ADMIN, DENY]


def test_outcome_reports_a_stack_update_that_overlaps_the_last_write(cloud: Cloud, monkeypatch) -> None:
    cloud.cfn.deploy("Shop", {"Queue": cloud.queue})
    get_client("sqs").set_queue_attributes(QueueUrl=cloud.queue[1], Attributes={"VisibilityTimeout": "90"})
    gate, original = cloud.gate, BaseClient._make_api_call
    plan = open_request(gate, stack="Shop")
    gate.decide(plan)

    def deploy_on_write(client, operation, params):
        if operation == "SetQueueAttributes":
            cloud.cfn.deploy("Shop", {"Queue": cloud.queue})
        return original(client, operation, params)

    monkeypatch.setattr(BaseClient, "_make_api_call", deploy_on_write)
    gate.execute(plan)
    gate.verify(plan)
    assert gate.notify(plan)["ending"] != "reverted"
    assert "a stack update may have overlapped" in " ".join(get_last_email(gate)[1].lower().split())


def test_added_inline_policy_keeps_its_accepted_statements(cloud: Cloud) -> None:
    cloud.cfn.deploy("Shop", {"Role": cloud.role})
    cloud.scan()
    put_policy(cloud, "guard", DENY, READ)
    (finding,) = cloud.scan().values()
    accept(finding)
    put_policy(cloud, "guard", DENY, ADMIN, READ)
    cloud.scan()
    assert cloud.revert(findings=[finding]) == ["PutRolePolicy"]
    assert get_statements(cloud, "guard") == [DENY, READ]


def test_added_bucket_policy_keeps_its_accepted_statements(cloud: Cloud) -> None:
    def put(*statements):
        cloud.s3.put_bucket_policy(Bucket="assets", Policy=json.dumps({"Statement": statements}))

    deny, leak = (
        READ | {"Effect": effect, "Principal": {"AWS": "999988887777"}} for effect in ("Deny", "Allow")
    )
    deny["Action"] = "s3:DeleteObject"
    cloud.cfn.deploy("Shop", {"Bucket": cloud.create_bucket()})
    cloud.scan()
    put(deny)
    accept(*cloud.scan().values())
    put(deny, leak)
    result = revert_stack("--remove-undeclared")
    assert result.status == 0, result.output
    assert json.loads(cloud.s3.get_bucket_policy(Bucket="assets")["Policy"])["Statement"] == [deny]


def test_accepted_statement_of_one_role_stays_and_reaches_no_other_role(cloud: Cloud) -> None:
    cloud.iam.create_role(RoleName="batch", AssumeRolePolicyDocument=json.dumps({"Statement": []}))
    put_policy(cloud, "main", READ, role="batch")
    declared = {
        "PolicyName": "main",
        "Roles": ["worker", "batch"],
        "PolicyDocument": put_policy(cloud, "main", READ),
    }
    cloud.cfn.deploy("Shop", {"Policy": ("AWS::IAM::Policy", "main", declared)})
    cloud.scan()
    put_policy(cloud, "main", READ, DENY)
    accept(*cloud.scan().values())
    put_policy(cloud, "main", READ, DENY, ADMIN)
    cloud.iam.delete_role_policy(RoleName="batch", PolicyName="main")
    cloud.scan()
    for _ in range(2):  # The roles need different documents.
        revert_stack("--only", "Policy:Roles", "--only", "Policy:PolicyDocument")
    assert [get_statements(cloud, "main", role) for role in ("worker", "batch")] == [[READ, DENY], [READ]]


@pytest.mark.parametrize("is_local", [False, True])
def test_accepted_setting_stays_until_its_acceptance_is_withdrawn(
    cloud: Cloud, is_local: bool, tmp_path, monkeypatch
) -> None:
    monkeypatch.chdir(tmp_path)
    kind, url, declared = cloud.queue
    sqs = get_client("sqs")
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"SqsManagedSseEnabled": "true"})
    cloud.cfn.deploy("Shop", {"Queue": (kind, url, declared | {"SqsManagedSseEnabled": True})})
    cloud.scan()
    edit = {"SqsManagedSseEnabled": "false", "KmsMasterKeyId": "alias/jobs", "VisibilityTimeout": "90"}
    sqs.set_queue_attributes(QueueUrl=url, Attributes=edit)
    ids = cloud.scan()
    key = ids["Queue:KmsMasterKeyId"]
    accept(key, "--reason", "we need it", *["--ignore-file", "ignore.toml"] * is_local)

    result = revert_stack()
    live = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    assert (result.status, live["KmsMasterKeyId"], live["VisibilityTimeout"]) == (2, "alias/jobs", "30")
    assert ("To revert both values, first remove" if is_local else f"accept {key} --withdraw") in result.out
    if not is_local:
        assert "--withdraw" in request(cloud, [ids["Queue:SqsManagedSseEnabled"]])
        accept(key, "--withdraw")
        assert request(cloud, [ids["Queue:SqsManagedSseEnabled"]]) == ""


def test_revert_of_a_stack_leaves_a_closed_port_and_a_stopped_schedule_unless_named(cloud: Cloud) -> None:
    ec2, events, sqs = map(get_client, ("ec2", "events", "sqs"))
    group = ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
    events.put_rule(Name="nightly", ScheduleExpression="rate(1 day)", State="DISABLED")
    sqs.set_queue_attributes(QueueUrl=cloud.queue[1], Attributes={"VisibilityTimeout": "90"})
    rules = {"GroupName": "web", "GroupDescription": "web", "SecurityGroupIngress": [SSH]}
    schedule = {"ScheduleExpression": "rate(1 day)", "State": "ENABLED"}
    resources = {
        "Web": ("AWS::EC2::SecurityGroup", group, rules),
        "Nightly": ("AWS::Events::Rule", "nightly", schedule),
    }
    cloud.cfn.deploy("Shop", resources | {"Queue": cloud.queue})

    cloud.gate.calls.recorded.clear()
    assert revert_stack("--only", "Web", "--only", "Nightly").status == 2
    result = revert_stack()
    assert (result.status, cloud.list_writes()) == (2, ["SetQueueAttributes"])

    commands = [line for line in result.out.splitlines() if "--only" in line]
    assert len(commands) == 2
    for command in commands:
        assert invoke_cli_without_capsys(*find_command(command, "drift"), "--yes").status == 0
    assert run("drift", "Shop").status == 0


@pytest.mark.parametrize(
    ("name", "old", "new", "is_restored"),
    [
        ("API_KEY", OLD, NEW, False),
        ("DB_PASSWORD", "planted-Summer1", "planted-Winter2", False),
        ("TENANT", "6f1d2c3b-4a59-4e68-9b7a-0c1d2e3f4a5b", "a9b8c7d6-e5f4-4a3b-8c2d-1e0f9a8b7c6d", True),
    ],
)
def test_revert_of_a_stack_puts_back_no_replaced_credential(
    cloud: Cloud, name: str, old: str, new: str, is_restored: bool
) -> None:
    deploy_function(cloud, **{name: old})
    cloud.set_variables(**{name: new})
    result = revert_stack()
    assert (result.status, cloud.get_variables()[name]) == ((0, old) if is_restored else (2, new))
    assert "planted" not in result.output


@pytest.mark.parametrize(
    ("added", "left"), [(READ | {"Resource": "arn:aws:s3:::assets/a/*"}, ["fix"]), (ADMIN, [])]
)
def test_revert_of_a_stack_does_not_leave_a_role_without_a_policy(cloud: Cloud, added, left) -> None:
    kind, name, declared = cloud.role
    policy = {"PolicyName": "app", "PolicyDocument": {"Statement": [READ]}}
    cloud.cfn.deploy("Shop", {"Role": (kind, name, declared | {"Policies": [policy]})})
    put_policy(cloud, "fix", added)
    assert revert_stack("--remove-undeclared").status == 2
    assert cloud.iam.list_role_policies(RoleName="worker")["PolicyNames"] == left


SECRET_DENY = DENY | {"Condition": {"StringNotEquals": {"aws:Referer": OLD}}}


@pytest.mark.parametrize("is_declared", [False, True])
@pytest.mark.parametrize(
    ("accepted", "edited"),
    [([DENY, READ], [DENY, READ | {"Resource": "*"}]), ([SECRET_DENY], [SECRET_DENY, ADMIN])],
    ids=["edited", "masked"],
)
def test_accepted_statements_that_cannot_be_kept_go_only_if_named_and_with_a_warning(
    cloud: Cloud, accepted, edited, is_declared: bool
) -> None:
    deployed = [READ | {"Action": "s3:GetObjectTagging"}] * is_declared
    resources = {"Role": cloud.role}
    if is_declared:
        document = put_policy(cloud, "main", *deployed)
        declared = {"PolicyName": "main", "Roles": ["worker"], "PolicyDocument": document}
        resources["Policy"] = ("AWS::IAM::Policy", "main", declared)
    cloud.cfn.deploy("Shop", resources)
    cloud.scan()
    put_policy(cloud, "main", *deployed, *accepted)
    (finding,) = cloud.scan().values()
    accept(finding)
    put_policy(cloud, "main", *deployed, *edited)
    cloud.scan()

    result = revert_stack("--remove-undeclared")
    assert get_statements(cloud, "main") == [*deployed, *edited]
    open_request(cloud.gate, findings=[finding])
    email = " ".join(get_last_email(cloud.gate)[1].split())
    assert "the change that was accepted earlier is undone too" in email
    assert "planted" not in email + result.output


@pytest.mark.parametrize("is_declared", [False, True])
def test_gate_keeps_the_statements_that_a_stored_rule_pins(cloud: Cloud, is_declared: bool, tmp_path) -> None:
    deployed = [READ] * is_declared
    resources = {"Role": cloud.role}
    if is_declared:
        document = put_policy(cloud, "main", *deployed)
        declared = {"PolicyName": "main", "Roles": ["worker"], "PolicyDocument": document}
        resources["Policy"] = ("AWS::IAM::Policy", "main", declared)
    cloud.cfn.deploy("Shop", resources)
    cloud.scan()
    put_policy(cloud, "main", *deployed, DENY)
    (finding,) = cloud.scan().values()
    file = tmp_path / "rules.toml"
    accept(finding, "--reason", "it must stay", "--ignore-file", str(file))
    cloud.s3.put_object(Bucket="control", Key="ignore.toml", Body=file.read_bytes())
    put_policy(cloud, "main", *deployed, DENY, ADMIN)
    cloud.scan()
    assert cloud.revert(findings=[finding]) == ["PutRolePolicy"]
    assert get_statements(cloud, "main") == [*deployed, DENY]
