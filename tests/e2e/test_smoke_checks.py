"""Each check of the smoke test fails when its assumption is broken.

Where the emulator cannot show both cases, the responses are written after AWS's API reference.
"""

import io
import json
import os
import zipfile
from collections.abc import Iterator
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock
from uuid import uuid4

import pytest
from botocore.credentials import AssumeRoleProvider
from botocore.stub import Stubber

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import ExpectedFrom
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import ResourceState
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.storage.s3 import ReportBucket
from driftwarden_cdk.fleet.definition import FleetMachineProps, build_fleet_definition
from scripts.demo.sample_stack import SampleStack
from scripts.demo.walkthrough import CheckFailed, Inbox
from scripts.emulator.server import ACCOUNT, Emulator
from scripts.polling import poll
from scripts.smoke import samples
from scripts.smoke.checks import deployment, events, messages, reverts, scans, storage, workflows
from scripts.smoke.recording import record_scan
from scripts.smoke.results import Verdict
from scripts.smoke.stacks import Stack

ROLE = f"arn:aws:iam::{ACCOUNT}:role/any"
NOW = datetime.now(UTC)


@pytest.fixture(scope="module")
def emulator() -> Iterator[Emulator]:
    with Emulator(enforce_iam=False) as emulator:
        yield emulator


@pytest.fixture
def clients(emulator: Emulator) -> Iterator[Clients]:
    with emulator.as_environment():
        yield Clients()


@pytest.fixture(scope="module")
def topic(emulator: Emulator) -> str:
    return str(emulator.client("sns").create_topic(Name="alerts")["TopicArn"])


@pytest.fixture(scope="module")
def approvals_topic(emulator: Emulator) -> str:
    return str(emulator.client("sns").create_topic(Name="approvals")["TopicArn"])


@pytest.fixture(scope="module")
def inbox(emulator: Emulator, topic: str, approvals_topic: str) -> Inbox:
    alarms, policy = (
        emulator.client("sns").create_topic(Name="alarms")["TopicArn"],
        "arn:aws:iam::aws:policy/",
    )
    outputs = {"AlertsTopicArn": topic, "AlarmsTopicArn": alarms, "ApprovalsTopicArn": approvals_topic}
    outputs |= {
        f"{name}PolicyArn": f"{policy}ReadOnlyAccess"
        for name in ("Viewer", "Responder", "Requester", "Approver")
    }
    with emulator.as_environment():
        return samples.create_access(Stack(Clients(), "access", print), outputs, "sample")


def create_function(emulator: Emulator, name: str, code: str) -> None:
    with zipfile.ZipFile(archive := io.BytesIO(), "w") as files:
        files.writestr("index.py", code)
    emulator.client("lambda").create_function(
        FunctionName=name,
        Runtime="python3.13",
        Role=ROLE,
        Handler="index.handler",
        Code={"ZipFile": archive.getvalue()},
        LoggingConfig={"LogGroup": name},
    )


@pytest.mark.parametrize(
    ("error", "verdict"),
    [
        ({"errorType": "Runtime.ImportModuleError"}, Verdict.FAILS),
        ({"errorType": "DriftwardenError", "errorMessage": "ImportError at a:1"}, Verdict.FAILS),
        ({"errorType": "Runtime.OutOfMemory"}, Verdict.FAILS),
        ({"errorType": "MemoryError"}, Verdict.FAILS),
        ({"errorMessage": "Task timed out"}, Verdict.FAILS),
        ({"errorType": "UsageError"}, Verdict.HOLDS),
        ({"errorType": "UsageError", "stackTrace": ['File "a.py", line 1, in <module>']}, Verdict.FAILS),
        ({"errorType": "UsageError", "stackTrace": ['File "a.py", line 9, in handler']}, Verdict.HOLDS),
    ],
)
def test_function_must_reach_its_handler(clients: Clients, error: dict[str, Any], verdict: Verdict) -> None:
    with Stubber(clients.long_running_lambda_client()) as stubber:
        stubber.add_response(
            "get_function_configuration", {"Runtime": "python3.13", "Architectures": ["arm64"]}
        )
        payload = io.BytesIO(json.dumps(error).encode())
        stubber.add_response("invoke", {"FunctionError": "Unhandled", "Payload": payload})
        assert deployment.check_functions_start(clients, ["function"]).verdict is verdict


def test_import_error_on_the_emulator_fails(emulator: Emulator, clients: Clients) -> None:
    create_function(emulator, "incomplete", "import missing_package")
    assert deployment.check_functions_start(clients, ["incomplete"]).verdict is Verdict.FAILS


def test_empty_log_group_fails(emulator: Emulator, clients: Clients) -> None:
    emulator.client("logs").create_log_group(logGroupName="silent")
    create_function(emulator, "silent", "")
    assert deployment.check_log_line(clients, "silent", 0).verdict is Verdict.FAILS


@pytest.mark.parametrize(
    ("name", "missing", "scan", "verdict", "evidence"),
    [
        ("no-regions", "regions", "pass", Verdict.FAILS, "over regions"),
        ("no-stacks", "stacks", "pass", Verdict.FAILS, "over stacks"),
        ("failed", "", "raise OSError('broken')", Verdict.FAILS, "0 scans succeeded"),
        ("skipped", "", "return {'skipped': 'no access'}", Verdict.FAILS, "no access"),
        ("scanned", "", "return {'report': 'key'}", Verdict.HOLDS, "1 scans succeeded"),
    ],
)
def test_maps_must_read_their_files_and_scan_a_stack(
    emulator: Emulator,
    clients: Clients,
    *,
    name: str,
    missing: str,
    scan: str,
    verdict: Verdict,
    evidence: str,
) -> None:
    create_function(emulator, name, f"def handler(event, context): {scan}")
    emulator.client("s3").create_bucket(Bucket=name)
    files = {"regions": {"bucket": name, "key": "stacks", "results": "results"}, "stacks": {"stack": "Shop"}}
    for key in files.keys() - {missing}:
        emulator.client("s3").put_object(Bucket=name, Key=key, Body=json.dumps(files[key]).encode())
    props = FleetMachineProps(
        partition="aws",
        coordinator_arn="",
        scanner_arn=name,
        coordinator_input={},
        fleet="a",
        max_concurrency=1,
    )
    states = {"Scan": build_fleet_definition(props)["States"]["Scan"], "Summarize": {"Type": "Succeed"}}
    client, definition = emulator.client("stepfunctions"), json.dumps({"StartAt": "Scan", "States": states})
    machine = client.create_state_machine(name=name, roleArn=ROLE, definition=definition)["stateMachineArn"]
    found = json.dumps({"discovered": {"bucket": name, "regions": "regions"}})
    arn = client.start_execution(stateMachineArn=machine, input=found)["executionArn"]
    assert poll(lambda: client.describe_execution(executionArn=arn)["status"] == "SUCCEEDED", 60)
    result = workflows.check_maps(clients, arn)
    assert (result.verdict, evidence in result.evidence) == (verdict, True), result


def test_requests_reach_a_subscriber_although_no_email_address_is_confirmed(
    emulator: Emulator, inbox: Inbox, approvals_topic: str
) -> None:
    """Otherwise each request sets off an alarm on AWS. The emulator confirms an address by itself."""
    emulator.client("sns").publish(TopicArn=approvals_topic, Message='{"kind": "approvalRequested"}')
    assert inbox.find(lambda body: body.get("kind") == "approvalRequested", 60)


def test_alarm_and_alert_that_do_not_arrive_fail(emulator: Emulator, clients: Clients, inbox: Inbox) -> None:
    metric = {"Namespace": "a", "MetricName": "b", "Statistic": "Sum", "Period": 60, "EvaluationPeriods": 1}
    emulator.client("cloudwatch").put_metric_alarm(
        AlarmName="silent", Threshold=1, ComparisonOperator="GreaterThanThreshold", **metric
    )
    assert messages.check_alarm(clients, "silent", inbox, 0).verdict is Verdict.FAILS
    with pytest.raises(CheckFailed, match="No alert"):
        messages.receive_alert(inbox, "id", 0)


def test_filter_must_admit_the_alert_and_no_digest(
    emulator: Emulator, clients: Clients, topic: str, inbox: Inbox
) -> None:
    alert, digest = {"kind": "drift"}, {"kind": "digest"}
    for message in (digest, alert):
        emulator.client("sns").publish(TopicArn=topic, Message=json.dumps(message))
    queues = (
        samples.open_inbox(Stack(clients, "access", print), name) for name in ("BodyInbox", "AttributeInbox")
    )
    by_body, by_attribute = queues
    assert messages.check_filter(by_body, alert, 60).verdict is Verdict.HOLDS
    assert "digest passed" in messages.check_filter(inbox, alert, 60).evidence, "It has no filter"
    assert messages.check_filter(by_attribute, alert, 0).verdict is Verdict.FAILS, (
        "The alert has no attribute"
    )


def test_only_the_event_of_the_denied_schedule_counts(emulator: Emulator, clients: Clients) -> None:
    sqs, scheduler = emulator.client("sqs"), emulator.client("scheduler")
    url = sqs.create_queue(QueueName="failures")["QueueUrl"]
    queue = f"arn:aws:sqs:{clients.region}:{ACCOUNT}:failures"
    scheduler.create_schedule(
        Name="deployed",
        State="DISABLED",
        ScheduleExpression="rate(1 hour)",
        FlexibleTimeWindow={"Mode": "OFF"},
        Target={"Arn": queue, "RoleArn": ROLE, "DeadLetterConfig": {"Arn": queue}},
    )
    messages.create_denied_schedule(clients, "denied", "deployed")
    target = scheduler.get_schedule(Name="denied")["Target"]
    assert (target["RoleArn"], target["DeadLetterConfig"]) == (ROLE, {"Arn": queue})

    sqs.send_message(QueueUrl=url, MessageBody='{"Payload": "{}"}')
    assert messages.check_dead_letter(clients, url, "denied", 0).verdict is Verdict.FAILS
    sqs.send_message(QueueUrl=url, MessageBody=json.dumps({"Payload": target["Input"]}))
    assert messages.check_dead_letter(clients, url, "denied", 60).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("name", "is_logged", "key", "verdict"),
    [
        ("logged", True, "key", Verdict.HOLDS),
        ("unlogged", False, "key", Verdict.FAILS),
        ("unencrypted", True, "", Verdict.NOT_CHECKED),
    ],
)
def test_encrypted_log_group_must_have_a_line_of_the_run(
    emulator: Emulator, clients: Clients, *, name: str, is_logged: bool, key: str, verdict: Verdict
) -> None:
    logs, arn = emulator.client("logs"), f"arn:aws:states:{clients.region}:{ACCOUNT}:execution:fleet:smoke"
    options = {}
    if key:
        options["kmsKeyId"] = emulator.client("kms").create_key()["KeyMetadata"]["Arn"]
    logs.create_log_group(logGroupName=name, **options)
    lines = ["Permissions are set correctly", json.dumps({"execution_arn": f"{arn}-other"})]
    if is_logged:
        lines.append(json.dumps({"execution_arn": arn}))
    stream, time = {"logGroupName": name, "logStreamName": "states"}, int(NOW.timestamp() * 1000)
    logs.create_log_stream(**stream)
    logs.put_log_events(**stream, logEvents=[{"timestamp": time, "message": line} for line in lines])
    assert workflows.check_log_line(clients, name, arn, 0).verdict is verdict


def create_bucket(clients: Clients, *, is_locked: bool = True, algorithm: str = "aws:kms") -> ReportBucket:
    bucket = ReportBucket(clients, f"reports-{uuid4()}")
    s3, name = bucket.client, bucket.bucket_params
    s3.create_bucket(**name, ObjectLockEnabledForBucket=True)
    rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": algorithm}}
    s3.put_bucket_encryption(**name, ServerSideEncryptionConfiguration={"Rules": [rule]})
    if is_locked:
        lock = {
            "ObjectLockEnabled": "Enabled",
            "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}},
        }
        s3.put_object_lock_configuration(**name, ObjectLockConfiguration=lock)
    return bucket


@pytest.mark.parametrize(
    ("inner", "is_locked", "verdict"),
    [
        ("run/0/results/id/manifest.json", True, Verdict.HOLDS),
        ("run/0/stacks.jsonl", True, Verdict.FAILS),
        ("other/0/results/id/manifest.json", True, Verdict.FAILS),
        ("run/0/results/id/manifest.json", False, Verdict.NOT_CHECKED),
    ],
)
def test_both_maps_must_write_locked_results(
    clients: Clients, *, inner: str, is_locked: bool, verdict: Verdict
) -> None:
    bucket = create_bucket(clients, is_locked=is_locked)
    for key in ("run/results/id/manifest.json", inner):
        bucket.put(key, b"{}")
    assert storage.check_locked_results(bucket, "run/").verdict is verdict


@pytest.mark.parametrize(
    ("operation", "etag", "evidence"),
    [
        ("PutObject", "", "accepted a write"),
        ("PutObject", '"other"', "refused a write"),
        ("DeleteObject", "", "accepted a deletion"),
        ("DeleteObject", '"other"', "refused a deletion"),
    ],
)
def test_condition_that_is_ignored_or_never_met_fails(
    clients: Clients, operation: str, etag: str, evidence: str
) -> None:
    def replace_condition(params: dict[str, Any], **_: Any) -> None:
        if params.pop("IfMatch", None) and etag:
            params["IfMatch"] = etag

    bucket = create_bucket(clients)
    bucket.client.meta.events.register(f"provide-client-params.s3.{operation}", replace_condition)
    result = storage.check_conditions(bucket)
    assert (result.verdict, evidence in result.evidence) == (Verdict.FAILS, True), result


def test_conditions_without_a_key_prove_nothing(clients: Clients) -> None:
    assert storage.check_conditions(create_bucket(clients, algorithm="AES256")).verdict is Verdict.NOT_CHECKED


def test_history_and_digest_state_must_each_be_replaced(clients: Clients) -> None:
    bucket, verdicts = create_bucket(clients), []
    for key in ("findings/a", "findings/b", "digest/state.json", "digest/state.json", "findings/a"):
        bucket.put(key, b"{}")
        verdicts.append(storage.check_replaced_objects(bucket).verdict)
    assert verdicts == [*[Verdict.FAILS] * 4, Verdict.HOLDS]


def test_only_a_run_with_the_input_of_the_schedule_counts(emulator: Emulator, clients: Clients) -> None:
    client = emulator.client("stepfunctions")
    definition = json.dumps({"StartAt": "End", "States": {"End": {"Type": "Succeed"}}})
    machine = client.create_state_machine(name="fleet", roleArn=ROLE, definition=definition)[
        "stateMachineArn"
    ]
    client.start_execution(stateMachineArn=machine, input="{}")
    assert workflows.check_schedule(clients, machine, 0).verdict is Verdict.FAILS
    client.start_execution(
        stateMachineArn=machine, input=json.dumps({"scheduledTime": format_timestamp(NOW)})
    )
    assert workflows.check_schedule(clients, machine, 0).verdict is Verdict.HOLDS


def test_recordings_ask_for_no_further_mfa_code(
    emulator: Emulator, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    SampleStack("Shop", emulator.client).create()
    role = emulator.client("iam").create_role(RoleName="mfa", AssumeRolePolicyDocument="{}")["Role"]["Arn"]
    (tmp_path / "config").write_text(
        "[profile keys]\naws_access_key_id = test\naws_secret_access_key = test\n"
        f"[default]\nrole_arn = {role}\nsource_profile = keys\nmfa_serial = arn:aws:iam::{ACCOUNT}:mfa/ann\n"
    )
    prompt = Mock(return_value="123456")
    monkeypatch.setattr(
        "botocore.credentials.AssumeRoleProvider", partial(AssumeRoleProvider, prompter=prompt)
    )
    with emulator.as_environment():
        os.environ["AWS_CONFIG_FILE"] = str(tmp_path / "config")
        del os.environ["AWS_ACCESS_KEY_ID"]
        caller = Clients()
        assert "/mfa/" in caller.caller_arn
        assert record_scan(caller, "Shop")["calls"]
    prompt.assert_called_once()


@pytest.mark.parametrize(
    ("resource", "verdict"),
    [
        ({}, Verdict.HOLDS),
        ({"cause": "readFailed", "reason": "denied"}, Verdict.FAILS),
        ({"gaps": [SimpleNamespace(path=(), fixable=True, reason="denied")]}, Verdict.FAILS),
    ],
)
def test_denied_read_of_the_own_stack_fails(resource: dict[str, Any], verdict: Verdict) -> None:
    report: Any = SimpleNamespace(
        **dict.fromkeys(("error", "during_deploy", "exit_status")),
        findings=[],
        warnings=[],
        resources=[
            SimpleNamespace(
                resource_type="AWS::KMS::Key", **{"logical_id": "Key", "cause": None, "gaps": []} | resource
            )
        ],
        summary=SimpleNamespace(checked=1, resources=1),
    )
    assert scans.check_clean_scans([report]).verdict is verdict


def build_scan(*expected_from: ExpectedFrom, gap: str = "") -> Any:
    """Return a report with a finding on a function's tag for each `expected_from`."""
    fields = {"logical_id": "Function", "path": ("Tags", "purpose"), "suppression": None, "kind": "modified"}
    gaps = [SimpleNamespace(path=(), fixable=bool(gap), reason=gap)]
    return SimpleNamespace(
        error=None,
        findings=[
            SimpleNamespace(resource_type="AWS::Lambda::Function", expected_from=item, **fields)
            for item in expected_from
        ],
        resources=[
            SimpleNamespace(
                logical_id="Function", resource_type="AWS::Lambda::Function", cause=None, gaps=gaps
            )
        ],
    )


@pytest.mark.parametrize(
    ("deployed", "own", "verdict"),
    [
        (build_scan(ExpectedFrom.TEMPLATE), build_scan(ExpectedFrom.TEMPLATE), Verdict.HOLDS),
        (build_scan(ExpectedFrom.TEMPLATE), build_scan(), Verdict.FAILS),
        (build_scan(), build_scan(ExpectedFrom.TEMPLATE), Verdict.FAILS),
        (build_scan(ExpectedFrom.SNAPSHOT), build_scan(), Verdict.HOLDS),
        (build_scan(gap="denied"), build_scan(), Verdict.FAILS),
    ],
)
def test_deployed_scan_must_equal_the_callers(deployed: Any, own: Any, verdict: Verdict) -> None:
    assert scans.check_same_scan(deployed, own).verdict is verdict


@pytest.mark.parametrize(
    ("states", "verdict"),
    [
        (["OK", "INSUFFICIENT_DATA"], Verdict.HOLDS),
        (["OK", "ALARM"], Verdict.FAILS),
        (["OK"], Verdict.NOT_CHECKED),
    ],
)
def test_no_alarm_may_go_off_by_accident(clients: Clients, states: list[str], verdict: Verdict) -> None:
    alarms = [{"AlarmName": state, "StateValue": state} for state in states]
    with Stubber(clients.retrying_client("cloudwatch")) as stubber:
        stubber.add_response("describe_alarms", {"MetricAlarms": alarms})
        assert deployment.check_no_alarm(clients, ["first", "second"]).verdict is verdict


@pytest.mark.parametrize(("author", "verdict"), [("", Verdict.HOLDS), ("someone else", Verdict.FAILS)])
def test_event_history_must_name_the_caller(clients: Clients, author: str, verdict: Verdict) -> None:
    record = {
        "eventName": "UpdateRole",
        "eventSource": "iam.amazonaws.com",
        "eventTime": format_timestamp(NOW),
        "requestParameters": {"roleName": "sample"},
        "userIdentity": {"type": "IAMUser", "arn": author or clients.caller_arn},
    }
    role = ResourceState(
        logical_id="Role", resource_type="AWS::IAM::Role", physical_id="sample", properties={}
    )
    with Stubber(clients.retrying_client("cloudtrail")) as stubber:
        for _ in range(2):
            stubber.add_response("lookup_events", {"Events": [{"CloudTrailEvent": json.dumps(record)}]})
        assert (
            events.check_event_history(clients, samples.Edit(role, NOW, Mock()), "UpdateRole", 0).verdict
            is verdict
        )


@pytest.mark.parametrize(
    ("statuses", "live", "verdict"),
    [
        (["reverted"], "ERROR", Verdict.HOLDS),
        (["reverted"], "WARNING", Verdict.FAILS),
        (["failed"], "ERROR", Verdict.FAILS),
        ([], "ERROR", Verdict.FAILS),
    ],
)
def test_revert_must_restore_the_value(statuses: list[str], live: str, verdict: Verdict) -> None:
    results = [
        SimpleNamespace(logical_id="Filter", status=RevertStatus(status), sent=["write"], reason="")
        for status in statuses
    ]
    plan = SimpleNamespace(plan=SimpleNamespace(refused=[]))
    record: Any = SimpleNamespace(plan=plan, outcome=SimpleNamespace(results=results, error="refused"))
    assert reverts.check_reverted(record, "Filter", lambda: live == "ERROR", 0).verdict is verdict


@pytest.mark.parametrize(
    ("output", "verdict"),
    [
        ({"identity": {"requester": "role/ann/1", "approver": "role/bob/1"}}, Verdict.HOLDS),
        ({"identity": {"requester": "role/ann/1", "approver": "role/ann/2"}}, Verdict.FAILS),
        ({"error": {"Error": "IdentityUnknown"}}, Verdict.FAILS),
    ],
)
def test_gate_must_identify_both_roles(output: dict[str, Any], verdict: Verdict) -> None:
    history: list[dict[str, Any]] = [
        {"timestamp": NOW, "stateEnteredEventDetails": {"name": "Identify"}},
        {"timestamp": NOW, "stateExitedEventDetails": {"name": "Identify", "output": json.dumps(output)}},
    ]
    assert workflows.check_identities(history, "ann", "bob").verdict is verdict


@pytest.mark.parametrize(("text", "verdict"), [('{"A":"3"}', Verdict.HOLDS), ('{"A":"1"}', Verdict.FAILS)])
def test_stack_event_must_have_the_new_properties(text: str, verdict: Verdict) -> None:
    event = {"LogicalResourceId": "Log", "ResourceStatus": "UPDATE_COMPLETE", "ResourceProperties": text}
    assert events.check_event_properties([event], "UPDATE_COMPLETE", {"A": "3"}).verdict is verdict


@pytest.mark.parametrize(
    ("reason", "verdict"),
    [
        ("Found overlapping prefixes 'a/' and '' for same action type", Verdict.FAILS),
        ("ann is not authorized to perform: s3:PutLifecycleConfiguration", Verdict.NOT_CHECKED),
        ("Resource creation cancelled", Verdict.NOT_CHECKED),
    ],
)
def test_only_rejected_lifecycle_rules_fail(reason: str, verdict: Verdict) -> None:
    template: Any = {"Resources": {"Reports": {"Properties": {"LifecycleConfiguration": {"Rules": [{}]}}}}}
    event = {"LogicalResourceId": "Reports", "ResourceType": "AWS::S3::Bucket"}
    event |= {"ResourceStatus": "CREATE_FAILED", "ResourceStatusReason": reason}
    assert deployment.check_lifecycle_rules([event], template).verdict is verdict


@pytest.fixture(scope="module")
def code_hash(emulator: Emulator, inbox: Inbox) -> str:
    """The hash of the code that the role `access-release` uploaded to the stack `sample`."""
    with emulator.as_environment():
        sample = samples.Sample(Stack(Clients(), "sample", print))
        sample.create()
        return sample.upload_code("access-release")


@pytest.mark.parametrize(
    ("role", "changes", "verdict"),
    [
        ("access-release", {}, Verdict.HOLDS),
        ("intruder", {}, Verdict.FAILS),
        ("access-release", {"responseElements": {"codeSha256": "other"}}, Verdict.FAILS),
        ("access-release", {"sessionCredentialFromConsole": "true"}, Verdict.FAILS),
    ],
)
def test_code_upload_must_confirm_its_role(
    clients: Clients,
    code_hash: str,
    monkeypatch: pytest.MonkeyPatch,
    *,
    role: str,
    changes: dict[str, Any],
    verdict: Verdict,
) -> None:
    record = {
        "eventName": "UpdateFunctionCode20150331v2",
        "eventSource": "lambda.amazonaws.com",
        "eventTime": format_timestamp(datetime.now(UTC)),
        "requestParameters": {"functionName": "sample"},
        "responseElements": {"codeSha256": code_hash},
        "userIdentity": {
            "type": "AssumedRole",
            "arn": f"arn:aws:sts::{ACCOUNT}:assumed-role/{role}/driftwarden",
            "sessionContext": {"sessionIssuer": {"arn": f"arn:aws:iam::{ACCOUNT}:role/{role}"}},
        },
    }
    page = {"Events": [{"CloudTrailEvent": json.dumps(record | changes)}]}
    monkeypatch.setattr(clients.retrying_client("cloudtrail"), "lookup_events", lambda **_: page)
    result = events.check_author(clients, "sample", code_hash=code_hash, role="access-release", seconds=0)
    assert result.verdict is verdict, result
