"""Accepting drift writes exactly the changed values to the state, and no secrets."""

import json
from dataclasses import replace
from typing import Any

import boto3
import pytest

from driftwarden.core.errors import StateConflict
from driftwarden.core.formatting.paths import format_path
from driftwarden.remediation.accept import AcceptPlan, accept
from driftwarden.remediation.plan.planner import plan_stack
from driftwarden.scan.settings import ScanSettings
from driftwarden.state.lock import LockOperation
from tests.support.reverts.sandbox import ACCOUNT, BUCKET, KEY, REF, REGION, Sandbox

REFERENCE = "{{resolve:secretsmanager:db}}"
SECRET = "tr0ub4dor-and-3"


def sqs() -> Any:
    return boto3.client("sqs", region_name=REGION)


@pytest.fixture
def queue(sandbox: Sandbox) -> str:
    url: str = sqs().create_queue(QueueName="orders", Attributes={"VisibilityTimeout": "60"})["QueueUrl"]
    sandbox.record("Queue", "AWS::SQS::Queue", url, {"VisibilityTimeout": 60})
    return url


def edit(url: str, **attributes: str) -> None:
    sqs().set_queue_attributes(QueueUrl=url, Attributes=attributes)


def put_state(document: dict[str, Any]) -> None:
    body = json.dumps(document).encode()
    boto3.client("s3", region_name=REGION).put_object(Bucket=BUCKET, Key=KEY, Body=body)


def get_plan_paths(plan: AcceptPlan) -> tuple[list[str], list[str]]:
    """(accepted, refused) paths of the only resource."""
    (acceptance,) = plan.acceptances
    return [format_path(finding.path) for finding in acceptance.findings], [
        format_path(change.path) for change, _ in acceptance.refused
    ]


def test_accept_updates_only_the_capture(sandbox: Sandbox, queue: str) -> None:
    edit(queue, VisibilityTimeout="77")
    sandbox.accept()
    row = sandbox.document["resources"]["Queue"]
    assert row["observedProperties"]["VisibilityTimeout"] == 77
    assert row["properties"] == {"VisibilityTimeout": 60}
    assert sandbox.find_drift() == {}


def test_accept_updates_the_template_without_a_capture(sandbox: Sandbox, queue: str) -> None:
    sandbox.record("Queue", "AWS::SQS::Queue", queue, {"VisibilityTimeout": 60}, observed=False)
    edit(queue, VisibilityTimeout="77", DelaySeconds="3")
    sandbox.accept()
    row = sandbox.document["resources"]["Queue"]
    assert row["properties"] == {"VisibilityTimeout": 77}
    assert "observedProperties" not in row


def test_unknown_state_fields_are_preserved(sandbox: Sandbox, queue: str) -> None:
    document = sandbox.document
    document["futureField"] = {"deep": [1, 2.5, None, "ünïcode"]}
    document["resources"]["Queue"]["futureField"] = ["kept"]
    put_state(document)
    edit(queue, VisibilityTimeout="77")
    sandbox.accept()
    after = sandbox.document
    after["resources"]["Queue"]["observedProperties"]["VisibilityTimeout"] = 60
    assert {**after, "lastModified": 0} == {**document, "lastModified": 0}


def test_state_version_is_preserved(sandbox: Sandbox, queue: str) -> None:
    document = sandbox.document
    document["version"] = 5
    put_state(document)
    edit(queue, VisibilityTimeout="77")
    sandbox.accept()
    assert sandbox.document["version"] == 5


def test_a_deploy_between_scan_and_write_stops_the_accept(sandbox: Sandbox, queue: str) -> None:
    edit(queue, VisibilityTimeout="77")
    plan = sandbox.plan_accept()
    document = sandbox.document
    document["outputs"] = {"new": "deploy"}
    put_state(document)
    with pytest.raises(StateConflict):
        accept(sandbox.store, plan, sandbox.redactor)
    assert sandbox.document == document
    with sandbox.store.control.lock(REF, LockOperation.ACCEPT) as lock:
        lock.check(REF)


def test_nested_value_is_accepted_in_place(sandbox: Sandbox) -> None:
    policy = {
        "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}]
    }
    url = sqs().create_queue(QueueName="q", Attributes={"Policy": json.dumps(policy)})["QueueUrl"]
    document = {"Version": "2012-10-17", **policy}
    sandbox.record(
        "Policy", "AWS::SQS::QueuePolicy", url, {"Queues": [url], "PolicyDocument": document}, observed=False
    )
    closed = [{**policy["Statement"][0], "Action": "sqs:ReceiveMessage"}]
    edit(url, Policy=json.dumps({"Version": "2012-10-17", "Statement": closed}))
    sandbox.accept()
    assert sandbox.document["resources"]["Policy"]["properties"]["PolicyDocument"]["Statement"] == closed
    assert sandbox.find_drift() == {}


def test_document_recorded_as_a_string_is_replaced(sandbox: Sandbox) -> None:
    policy = {
        "Version": "2012-10-17",
        "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}],
    }
    url = sqs().create_queue(QueueName="q", Attributes={"Policy": json.dumps(policy)})["QueueUrl"]
    text = json.dumps(policy)
    sandbox.record("Policy", "AWS::SQS::QueuePolicy", url, {"PolicyDocument": text}, observed=False)
    edit(url, Policy=text.replace("sqs:SendMessage", "sqs:ReceiveMessage"))
    assert sandbox.find_drift() != {}
    sandbox.accept()
    assert sandbox.find_drift() == {}


def create_topic(sandbox: Sandbox, live: str, recorded: dict[str, Any], **fields: Any) -> None:
    boto3.client("secretsmanager", region_name=REGION).create_secret(Name="db", SecretString=SECRET)
    arn = boto3.client("sns", region_name=REGION).create_topic(
        Name="t", Attributes={"DisplayName": live}, Tags=[{"Key": "team", "Value": "x"}]
    )["TopicArn"]
    sandbox.record("Topic", "AWS::SNS::Topic", arn, recorded, observed=False, **fields)


def test_reference_is_refused_and_the_rest_is_accepted(sandbox: Sandbox) -> None:
    create_topic(sandbox, "stale", {"DisplayName": REFERENCE, "Tags": [{"Key": "team", "Value": "shop"}]})
    assert get_plan_paths(sandbox.plan_accept()) == (["Tags.team"], ["DisplayName"])
    sandbox.accept()
    properties = sandbox.document["resources"]["Topic"]["properties"]
    assert properties == {"DisplayName": REFERENCE, "Tags": [{"Key": "team", "Value": "x"}]}
    assert sandbox.find_drift() == {"Topic": ["DisplayName"]}


def test_deleted_parent_of_a_reference_is_refused(sandbox: Sandbox) -> None:
    create_topic(sandbox, "x", {"ArchivePolicy": {"KEY": REFERENCE}})
    accepted, refused = get_plan_paths(sandbox.plan_accept())
    assert accepted == []
    assert refused[0].startswith("ArchivePolicy")


def test_value_behind_a_recorded_mask_is_not_compared_or_accepted(sandbox: Sandbox) -> None:
    create_topic(sandbox, "real", {"DisplayName": "***"})
    (result,) = sandbox.scan_in_detail().results
    assert ("DisplayName",) in result.resource.unknown_paths
    assert sandbox.plan_accept().acceptances == ()


def test_secret_copied_to_another_property_is_not_stored(sandbox: Sandbox) -> None:
    create_topic(
        sandbox, f"pw {SECRET}", {"DisplayName": "plain", "Tags": [{"Key": "team", "Value": REFERENCE}]}
    )
    accepted, refused = get_plan_paths(sandbox.plan_accept())
    assert accepted == []
    assert set(refused) == {"DisplayName", "Tags.team"}
    sandbox.accept()
    assert SECRET not in json.dumps(sandbox.document)


def test_sibling_owned_elements_are_not_accepted(sandbox: Sandbox) -> None:
    iam = boto3.client("iam", region_name=REGION)
    trust = {
        "Version": "2012-10-17",
        "Statement": [
            {"Effect": "Allow", "Principal": {"Service": "ec2.amazonaws.com"}, "Action": "sts:AssumeRole"}
        ],
    }
    document = {
        "Version": "2012-10-17",
        "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}],
    }
    iam.create_role(RoleName="app", AssumeRolePolicyDocument=json.dumps(trust))
    for name in ("own", "sibling"):
        iam.put_role_policy(RoleName="app", PolicyName=name, PolicyDocument=json.dumps(document))
    own = [{"PolicyName": "own", "PolicyDocument": document}]
    sandbox.record(
        "Role", "AWS::IAM::Role", "app", {"AssumeRolePolicyDocument": trust, "Policies": own}, observed=False
    )
    sandbox.record(
        "Policy",
        "AWS::IAM::Policy",
        "Policy",
        {"PolicyName": "sibling", "Roles": ["app"], "PolicyDocument": document},
        observed=False,
    )
    iam.put_role_policy(RoleName="app", PolicyName="hand", PolicyDocument=json.dumps(document))
    sandbox.accept()
    recorded = sandbox.document["resources"]["Role"]["properties"]["Policies"]
    assert sorted(policy["PolicyName"] for policy in recorded) == ["hand", "own"]


def create_state_machine(
    sandbox: Sandbox, template: dict[str, Any], live: dict[str, Any], **fields: Any
) -> str:
    states = boto3.client("stepfunctions", region_name=REGION)
    role = f"arn:aws:iam::{ACCOUNT}:role/orders"
    arn: str = states.create_state_machine(name="orders", definition=json.dumps(live), roleArn=role)[
        "stateMachineArn"
    ]
    properties = {"StateMachineName": "orders", "RoleArn": role, **template}
    sandbox.record("Machine", "AWS::StepFunctions::StateMachine", arn, properties, observed=False, **fields)
    return arn


DEFINITION = {"StartAt": "A", "Comment": "${Password}", "States": {"A": {"Type": "Succeed"}}}


@pytest.mark.parametrize("placeholder", ["***", REFERENCE])
@pytest.mark.parametrize("as_string", [True, False], ids=["text", "object"])
def test_document_with_a_substituted_secret_is_not_stored(
    sandbox: Sandbox, placeholder: str, as_string: bool
) -> None:
    definition = {"DefinitionString": json.dumps(DEFINITION)} if as_string else {"Definition": DEFINITION}
    live = {**DEFINITION, "Comment": SECRET, "TimeoutSeconds": 5, "StartAt": "B"}
    leaves = [["DefinitionSubstitutions", "Password"]] if placeholder == "***" else []
    template = {**definition, "DefinitionSubstitutions": {"Password": placeholder}}
    create_state_machine(sandbox, template, live, noEchoLeaves=leaves)
    before = sandbox.document["resources"]
    assert not any(acceptance.findings for acceptance in sandbox.plan_accept().acceptances)
    sandbox.accept()
    assert SECRET not in json.dumps(sandbox.document)
    assert sandbox.document["resources"] == before


def test_masked_key_matches_case_insensitively(
    sandbox: Sandbox,
) -> None:
    create_topic(sandbox, "x", {"ArchivePolicy": {"key": "***"}}, noEchoLeaves=[["archivePolicy", "KEY"]])
    plan = sandbox.plan_accept()
    assert not any(acceptance.findings for acceptance in plan.acceptances)


@pytest.mark.parametrize("as_string", [True, False], ids=["text", "object"])
def test_document_returned_under_an_alias_is_accepted(sandbox: Sandbox, as_string: bool) -> None:
    recorded = {**DEFINITION, "Comment": "for ${Shop}"}
    live = {**DEFINITION, "Comment": "by hand"}
    definition = {"DefinitionString": json.dumps(recorded)} if as_string else {"Definition": recorded}
    create_state_machine(sandbox, {**definition, "DefinitionSubstitutions": {"Shop": "us"}}, live)
    assert sandbox.find_drift() != {}
    sandbox.accept()
    assert sandbox.find_drift() == {}
    (name,) = definition
    stored = sandbox.document["resources"]["Machine"]["properties"][name]
    assert (json.loads(stored) if isinstance(stored, str) else stored) == live


def test_revert_plan_warns_if_acceptances_are_unreadable(sandbox: Sandbox) -> None:
    url = sandbox.client("sqs").create_queue(QueueName="jobs", Attributes={"DelaySeconds": "9"})["QueueUrl"]
    sandbox.record("Jobs", "AWS::SQS::Queue", url, {"DelaySeconds": 5}, observed=False)
    state = replace(sandbox.state, acceptances_error="access denied")
    (resource,) = plan_stack(sandbox.scan_in_detail(state)).resources
    assert "may revert a change that was accepted" in resource.warnings[0]


@pytest.mark.parametrize(("observed", "expires"), [(True, ""), (False, "2999-01-31")])
def test_accepted_trigger_does_not_hide_the_loss_of_the_stacks_own(
    sandbox: Sandbox, observed: bool, expires: str
) -> None:
    """An acceptance that expires leaves cdkd's state as it is."""
    s3 = sandbox.client("s3")
    own, added = (
        {"Id": name, "QueueArn": f"arn:aws:sqs:{REGION}:{ACCOUNT}:{name}", "Events": [f"s3:Object{name}:*"]}
        for name in ("Created", "Removed")
    )

    def put_triggers(*triggers: dict[str, Any]) -> None:
        s3.put_bucket_notification_configuration(
            Bucket="files", NotificationConfiguration={"QueueConfigurations": triggers}
        )

    s3.create_bucket(Bucket="files")
    put_triggers(own)
    custom = {
        "BucketName": "files",
        "Managed": True,
        "NotificationConfiguration": {"QueueConfigurations": [own]},
    }
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    sandbox.record("Triggers", "Custom::S3BucketNotifications", "triggers", custom, observed=False)
    sandbox.record("Files", "AWS::S3::Bucket", "files", {"BucketName": "files"}, observed=observed)
    for triggers in ([own, added], [added]):
        put_triggers(*triggers)
        assert sandbox.find_drift().keys() == {"Files"}
        accept(sandbox.store, replace(sandbox.plan_accept(), expires=expires), sandbox.redactor)
        assert sandbox.find_drift() == {}


@pytest.mark.parametrize("observed", [True, False])
def test_accepted_bus_policy_hides_no_later_statement(sandbox: Sandbox, observed: bool) -> None:
    events = sandbox.client("events")

    def allow(account: str) -> None:
        events.put_permission(
            EventBusName="bus", StatementId=account, Principal=account, Action="events:PutEvents"
        )

    events.create_event_bus(Name="bus")
    allow("111122223333")
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    sandbox.record("Bus", "AWS::Events::EventBus", "bus", {"Name": "bus"}, observed=observed)
    for account in ("444455556666", "777788889999"):
        allow(account)
        assert sandbox.find_drift().keys() == {"Bus"}
        sandbox.accept()
        assert sandbox.find_drift() == {}


@pytest.mark.parametrize("expires", ["", "2099-12-31"])
def test_an_acceptance_between_scan_and_write_stops_the_accept(
    sandbox: Sandbox, queue: str, expires: str
) -> None:
    edit(queue, VisibilityTimeout="77")
    plan = sandbox.plan_accept()
    accept(sandbox.store, replace(plan, expires="2099-01-08"), sandbox.redactor)
    document = sandbox.document
    with pytest.raises(StateConflict):
        accept(sandbox.store, replace(plan, expires=expires), sandbox.redactor)
    (entry,) = sandbox.store.control.load_acceptances(REF).resources["Queue"]
    assert (entry.expires, sandbox.document) == ("2099-01-08", document)
