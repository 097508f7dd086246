"""The `doctor` and `scan` commands, and the discovery of a deployment."""

import io
import json
from datetime import UTC, datetime, timedelta
from typing import Any
from unittest.mock import Mock

import boto3
import pytest
import time_machine
from botocore.stub import Stubber

from driftwarden.aws.clients import Clients
from driftwarden.cli.commands.doctor.responses import check_responses
from driftwarden.cli.commands.doctor.run import run_checks
from driftwarden.cloudtrail.marks import RegionMarks
from driftwarden.core.errors import StateNotFound
from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.deployment.lookup import Deployment, FleetScanTarget, StackScanTarget, find_deployment
from driftwarden.fleet.discovery.inventory import FleetMember, StackInventory
from driftwarden.notifications.digest.state import DigestState
from driftwarden.reports.builder import build_failure_report, build_scan_report
from driftwarden.reports.document import ScanMetadata
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.storage.keys import DIGEST_STATE_KEY, build_latest_key
from driftwarden.storage.s3 import ReportBucket
from tests.support.cli.doctor import INBOX, TOPICS, create_inbox, create_stack, get_subscription
from tests.support.cli.stacks import ACCOUNT, BUCKET, REGION, SECRET, CliRunner, put_state
from tests.support.reports.builders import ScannedResource, make_report, make_resource

pytestmark = pytest.mark.slow

SHOP = StackRef("Shop", REGION, SourceKind.CDKD)
SCANNER = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:scanner"
DIGEST = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:digest"
PAGES = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:pages"
RESPOND = f"arn:aws:states:{REGION}:{ACCOUNT}:stateMachine:Driftwarden-respond"
LAST_SCAN = f"last scan of Shop ({REGION})"


def deploy(description: str = "Driftwarden: test") -> None:
    boto3.client("s3").create_bucket(Bucket="reports")
    topics = {"AlertsTopicArn": {"Ref": "Alerts"}, "AlarmsTopicArn": {"Ref": "Alarms"}}
    create_stack(
        "Driftwarden",
        description,
        ["Alerts", "Alarms"],
        ReportsBucket="reports",
        DigestFunctionArn=DIGEST,
        PageFunctionArn=PAGES,
        RespondStateMachineArn=create_respond_machine(),
        **topics,
    )
    create_inbox()
    for topic in ("Alerts", "Alarms"):
        boto3.client("sns").subscribe(TopicArn=TOPICS + topic, Protocol="sqs", Endpoint=INBOX)
    set_schedule("create_schedule", "ENABLED")
    set_schedule("create_schedule", "ENABLED", "digest", DIGEST)
    set_schedule("create_schedule", "ENABLED", "pages", PAGES)
    target = StackScanTarget(
        name="Shop",
        arn=SCANNER,
        manual_arn=SCANNER,
        interval_minutes=60,
        account=ACCOUNT,
        region=REGION,
        source=SourceKind.CDKD,
        state_bucket=BUCKET,
        state_prefix="cdkd",
    )
    create_stack("Driftwarden-scanners-1", StackScanTarget1=target.model_dump_json())
    put_state("Shop", {})
    store_scan()


def create_respond_machine() -> str:
    definition = {"StartAt": "Done", "States": {"Done": {"Type": "Succeed"}}}
    machine = boto3.client("stepfunctions").create_state_machine(
        name="Driftwarden-respond",
        definition=json.dumps(definition),
        roleArn=f"arn:aws:iam::{ACCOUNT}:role/a",
    )
    return str(machine["stateMachineArn"])


def set_schedule(operation: str, state: str, name: str = "shop", function: str = SCANNER) -> None:
    getattr(boto3.client("scheduler"), operation)(
        Name=name,
        State=state,
        ScheduleExpression="rate(1 hour)",
        FlexibleTimeWindow={"Mode": "OFF"},
        Target={"Arn": function, "RoleArn": f"arn:aws:iam::{ACCOUNT}:role/starter"},
    )


def add_resource(monkeypatch: pytest.MonkeyPatch, type_name: str, physical_id: str) -> None:
    """Make a resource part of the deployment."""
    resources = find_deployment(Clients()).list_resources()
    resources[type_name].append(physical_id)
    monkeypatch.setattr(Deployment, "list_resources", lambda _: resources)


def store_scan(
    *findings: ScannedResource, ref: StackRef = SHOP, hours_ago: int = 0, error: Exception | None = None
) -> None:
    at = datetime.now(UTC) - timedelta(hours=hours_ago)
    scan = ScanMetadata(scan_id="1", account=ACCOUNT, started=at)
    document = (
        build_failure_report(ref, error, scan=scan, finished=at, redactor=Redactor())
        if error
        else build_scan_report(make_report(*findings, ref=ref), scan=scan, finished=at, redactor=Redactor())
    )
    ReportBucket(Clients(), "reports").put(build_latest_key(document.stack_id), document.to_json_bytes())


def get_fixes(run: CliRunner, *arguments: str) -> dict[str, str]:
    """Return the fix of each failed check."""
    result = run("doctor", "--json", *arguments)
    fixes = {check["check"]: check["fix"] for check in result.reports["checks"] if check["status"] == "fail"}
    assert (result.status, result.reports["ok"]) == ((1, False) if fixes else (0, True))
    return fixes


def test_prints_one_line_per_check_and_passes_with_warnings(run: CliRunner) -> None:
    deploy()
    put_state("Preview", {})
    result = run("doctor")
    assert result.status == 0
    statuses = [line.split()[0] for line in result.out.splitlines() if "schemas:" not in line]
    assert (statuses.count("WARN"), set(statuses)) == (1, {"OK", "WARN"})


def test_other_version_is_a_warning(run: CliRunner) -> None:
    deploy("Driftwarden: drift scanner for deployed stacks, version 99.1.0")
    result = run("doctor")
    assert (result.status, result.output.count("has version 99.1.0")) == (0, 1)
    assert "WARN  version: The deployment Driftwarden has version 99.1.0, but this CLI has" in result.out
    assert "To upgrade the CLI, run `" in " ".join(result.out.split())


def test_trail_is_checked_only_if_watch_events_is_on(run: CliRunner, monkeypatch: pytest.MonkeyPatch) -> None:
    deploy()
    assert "CloudTrail trail" not in run("doctor").out

    queue = f"https://sqs.{REGION}.amazonaws.com/{ACCOUNT}/Driftwarden-changes"
    add_resource(monkeypatch, "AWS::SQS::Queue", queue)
    result = run("doctor")
    assert (result.status, "WARN  CloudTrail trail: No trail logs" in result.out) == (0, True)


def test_healthy_stacks_share_one_line(run: CliRunner) -> None:
    deploy()
    store_scan(ref=StackRef("Shop~Child", REGION, SourceKind.CDKD))
    out = run("doctor").out
    assert [line for line in out.splitlines() if "scan" in line] == [
        "OK    last scans of listed stacks: Recent and complete for 2 stacks."
    ]
    assert f"Driftwarden in {REGION} has 1 listed stack." in out


def test_scan_with_drift_and_an_unread_resource_is_not_called_complete(run: CliRunner) -> None:
    deploy()
    queue: dict[str, Any] = {"resource_type": "AWS::SQS::Queue", "physical_id": "queue"}
    store_scan(
        make_resource(logical_id="Gone", outcome=Outcome.DELETED, **queue),
        make_resource(logical_id="Unread", outcome=Outcome.NOT_COMPARED, reason="throttled", **queue),
    )
    out = run("doctor").out
    assert f"WARN  {LAST_SCAN}: " in out
    assert "Recent and complete" not in out


def test_fails_for_a_disabled_digest(run: CliRunner) -> None:
    deploy()
    set_schedule("update_schedule", "DISABLED", "digest", DIGEST)
    assert list(get_fixes(run)) == ["digest"]


@pytest.mark.parametrize(
    ("hours", "problems", "failed"),
    [(25, [], []), (31, [], ["digest"]), (1, ["Publish failed."], ["digest"])],
)
def test_fails_for_a_late_or_failed_digest(
    run: CliRunner, hours: int, problems: list[str], failed: list[str]
) -> None:
    deploy()
    at = datetime.now(UTC) - timedelta(hours=hours)
    state = DigestState(finished_at=at, problems=problems)
    ReportBucket(Clients(), "reports").put(DIGEST_STATE_KEY, state.to_json_bytes())
    assert list(get_fixes(run)) == failed


def test_fails_for_a_deleted_respond_machine(run: CliRunner) -> None:
    deploy()
    boto3.client("stepfunctions").delete_state_machine(stateMachineArn=RESPOND)
    assert get_fixes(run) == {
        "responses in the console": "Restore it with `driftwarden deploy --revert-drift`."
    }


@pytest.mark.usefixtures("aws")
@pytest.mark.parametrize(("error", "status"), [("ResponseRefused", "ok"), ("ResponseFailed", "warn")])
def test_warns_of_a_failed_response_but_not_of_a_refused_one(error: str, status: str) -> None:
    deploy()
    deployment = find_deployment(Clients())
    execution = {
        "executionArn": f"{RESPOND.replace('stateMachine', 'execution')}:1",
        "stateMachineArn": RESPOND,
        "name": "1",
        "status": "FAILED",
        "startDate": datetime(2027, 1, 1, tzinfo=UTC),
    }
    with Stubber(deployment.clients.retrying_client("stepfunctions")) as stubber:
        stubber.add_response("list_executions", {"executions": [execution]})
        stubber.add_response(
            "describe_execution", execution | {"error": error, "input": SECRET, "cause": SECRET}
        )
        (check,) = check_responses(deployment)
    assert check.status == status
    assert SECRET not in f"{check.message} {check.fix}"


def test_fails_for_disabled_pages(run: CliRunner) -> None:
    deploy()
    set_schedule("update_schedule", "DISABLED", "pages", PAGES)
    assert list(get_fixes(run)) == ["pages"]


@pytest.mark.parametrize(("hours", "failed"), [(2, []), (4, ["pages"])])
def test_fails_for_an_old_page(run: CliRunner, hours: int, failed: list[str]) -> None:
    deploy()
    with time_machine.travel(datetime.now(UTC) - timedelta(hours=hours)):
        ReportBucket(Clients(), "reports").put("pages/history.html", b"")
    assert list(get_fixes(run)) == failed


def test_fails_for_a_disabled_or_deleted_schedule(run: CliRunner) -> None:
    deploy()
    set_schedule("update_schedule", "DISABLED")
    assert list(get_fixes(run)) == ["schedules"]
    boto3.client("scheduler").delete_schedule(Name="shop")
    assert list(get_fixes(run)) == ["schedules"]


@pytest.mark.usefixtures("aws")
@pytest.mark.parametrize(("reserved", "status"), [(0, "fail"), (1, "ok"), (None, "ok")])
def test_fails_for_zero_concurrency(
    monkeypatch: pytest.MonkeyPatch, reserved: int | None, status: str
) -> None:
    deploy()
    add_resource(monkeypatch, "AWS::Lambda::Function", "scanner")
    clients = Clients()
    with Stubber(clients.retrying_client("lambda")) as stub:
        response = {} if reserved is None else {"ReservedConcurrentExecutions": reserved}
        stub.add_response("get_function_concurrency", response, {"FunctionName": "scanner"})
        statuses = {check.check: check.status for check in run_checks(clients, "Driftwarden")}
    assert statuses["concurrency"] == status


def test_fails_for_a_missing_or_muted_alarm(run: CliRunner, monkeypatch: pytest.MonkeyPatch) -> None:
    deploy()
    add_resource(monkeypatch, "AWS::CloudWatch::Alarm", "silent")
    assert "--revert-drift" in get_fixes(run)["alarms"]
    alarm = {"AlarmName": "silent", "EvaluationPeriods": 1, "ComparisonOperator": "LessThanThreshold"}
    alarm |= {"Namespace": "a", "MetricName": "b", "Period": 60, "Threshold": 1, "Statistic": "Sum"}
    for is_enabled, topic, failures in (
        (False, "Alarms", ["alarms"]),
        (True, "Other", ["alarms"]),
        (True, "Alarms", []),
    ):
        boto3.client("cloudwatch").put_metric_alarm(
            **alarm, ActionsEnabled=is_enabled, AlarmActions=[TOPICS + topic]
        )
        assert list(get_fixes(run)) == failures


@pytest.mark.parametrize("topic", ["Alerts", "Alarms"])
def test_fails_without_a_subscriber(run: CliRunner, topic: str) -> None:
    deploy()
    boto3.client("sns").unsubscribe(SubscriptionArn=get_subscription(topic))
    assert f"set {topic.lower()[:-1]}_subscriptions" in get_fixes(run)[f"subscriptions to {topic.lower()}"]


@pytest.mark.parametrize(("days", "status"), [(89, "ok"), (92, "warn")])
def test_shows_the_age_of_the_schemas(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, days: int, status: str
) -> None:
    taken = datetime.now(UTC).date() - timedelta(days=days)
    monkeypatch.setattr("driftwarden.cli.commands.doctor.run.get_schema_date", lambda: taken)
    (check,) = (check for check in run("doctor", "--json").reports["checks"] if check["check"] == "schemas")
    assert check["status"] == status
    assert f"schemas of {taken}" in check["message"]


def test_reports_bad_credentials_and_a_missing_deployment(run: CliRunner) -> None:
    assert list(get_fixes(run, "--profile", "missing")) == ["credentials"]
    assert "--deployment" in get_fixes(run)["deployment"]


def test_reports_missing_state_and_continues_after_a_missing_bucket(run: CliRunner) -> None:
    deploy()
    boto3.client("s3").delete_object(Bucket=BUCKET, Key=f"cdkd/Shop/{REGION}/state.json")
    assert "watched-stacks.toml" in get_fixes(run)["state bucket"]
    boto3.client("s3").delete_bucket(Bucket=BUCKET)
    store_scan(error=StateNotFound("There is no state. Check the name."))
    fixes = get_fixes(run)
    assert "state_bucket" in fixes["state bucket"]
    assert fixes[LAST_SCAN] == "Check the name."


def test_reports_an_overdue_scan(run: CliRunner) -> None:
    deploy()
    store_scan(hours_ago=3)
    assert "schedule is enabled" in get_fixes(run)[LAST_SCAN]


@pytest.mark.parametrize(("code", "denied"), [("AccessDenied", True), ("Throttling", False)])
def test_only_denials_are_missing_permissions(run: CliRunner, code: str, denied: bool) -> None:
    deploy()
    reason = f"sqs:ListQueueTags failed with {code}."
    store_scan(
        make_resource(
            logical_id="Queue",
            resource_type="AWS::SQS::Queue",
            outcome=Outcome.NOT_COMPARED,
            cause=NotComparedCause.READ_FAILED,
            reason=reason,
        )
    )
    assert list(get_fixes(run).values()) == ([f"Queue: {reason}"] if denied else [])


@pytest.mark.usefixtures("aws")
def test_reports_an_unconfirmed_webhook_without_its_secret() -> None:
    deploy()
    clients = Clients()
    pending = {"SubscriptionArn": "PendingConfirmation", "Endpoint": f"https://a:{SECRET}@hook.test/{SECRET}"}
    with Stubber(clients.retrying_client("sns")) as sns:
        for _ in ("Alerts", "Alarms"):
            sns.add_response("list_subscriptions_by_topic", {"Subscriptions": [pending]})
        failures = {check.message for check in run_checks(clients, "Driftwarden") if check.status == "fail"}
    assert failures == {"These subscriptions are not confirmed, so they receive nothing: https://hook.test."}


@pytest.mark.usefixtures("aws")
@pytest.mark.parametrize(
    ("protocol", "endpoint", "is_email"),
    [("email", "ops@example.com", True), ("https", "https://a.test", False)],
)
def test_warns_of_mail_scanners_only_for_an_unconfirmed_email_address(
    protocol: str, endpoint: str, is_email: bool
) -> None:
    deploy()
    clients = Clients()
    pending = {"SubscriptionArn": "PendingConfirmation", "Protocol": protocol, "Endpoint": endpoint}
    with Stubber(clients.retrying_client("sns")) as sns:
        for _ in ("Alerts", "Alarms"):
            sns.add_response("list_subscriptions_by_topic", {"Subscriptions": [pending]})
        (fix,) = {check.fix for check in run_checks(clients, "Driftwarden") if check.status == "fail"}
    assert ("so that a mail scanner cannot unsubscribe" in fix, "SubscribeURL" in fix) == (
        is_email,
        not is_email,
    )


@pytest.mark.usefixtures("aws")
def test_stacks_with_similar_names_are_not_part_of_the_deployment() -> None:
    deploy()
    create_stack("Driftwarden-staging-scanners-1")
    create_stack("Driftwarden-fleets", ReportsBucket="other")
    create_stack("Driftwarden-scanners-2", "Unrelated")
    assert [stack.name for stack in find_deployment(Clients()).dependents] == ["Driftwarden-scanners-1"]


def test_aws_region_selects_the_region(run: CliRunner, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_REGION", "eu-west-1")
    assert "region eu-west-1" in run("doctor").out


def test_scan_suggests_a_similar_name(run: CliRunner) -> None:
    deploy()
    assert "Did you mean: Shop?" in run("scan", "Shpo").err


def test_checks_nested_stacks(run: CliRunner) -> None:
    deploy()
    for name in ("Shop~Child", "Unwatched"):
        store_scan(
            ref=StackRef(name, REGION, SourceKind.CDKD),
            error=StateNotFound("There is no state. Check the name."),
        )
    assert list(get_fixes(run)) == [f"last scan of Shop~Child ({REGION})"]


CLEAN_RESPONSE = {
    "report": f"latest/{ACCOUNT}/{REGION}/Shop.json",
    "exitStatus": 0,
    "alerted": False,
    "problems": [],
}


@pytest.mark.parametrize(
    ("body", "status", "expected"),
    [
        (CLEAN_RESPONSE, 0, "no drift"),
        (CLEAN_RESPONSE | {"nested": [{"stack": "Shop~Child", "skipped": "busy"}]}, 2, "Shop~Child: Skipped"),
        (CLEAN_RESPONSE | {"report": "missing"}, 1, "report is unreadable"),
        ({"errorMessage": "timed out"}, 1, "The scan failed: timed out"),
        ({"failed": "StateError: denied"}, 1, "The scan failed: StateError: denied"),
    ],
)
def test_scan_succeeds_only_with_clean_reports(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, body: dict[str, Any], status: int, expected: str
) -> None:
    deploy()
    response = {"Payload": io.StringIO(json.dumps(body)), "FunctionError": body.get("errorMessage")}
    monkeypatch.setattr(Clients, "long_running_lambda_client", lambda *_: Mock(invoke=lambda **_: response))
    result = run("scan")
    assert result.status == status
    assert expected in result.out


def test_lists_unwatched_stacks_of_both_sources(run: CliRunner) -> None:
    deploy()
    put_state("Shop~Inner", {})
    put_state("Preview", {})
    create_stack("Shop")
    expected = f"WARN  stacks not watched: Preview ({REGION}) in cdkd, Shop ({REGION}) in cloudformation. Fix"
    assert expected in run("doctor").out


def test_bootstrap_stacks_are_no_warning(run: CliRunner) -> None:
    deploy()
    create_stack("CDKToolkit")
    create_stack("aws-sam-cli-managed-default")
    assert "OK    stacks not watched" in run("doctor").out
    create_stack("eksctl-shop")
    assert "WARN  stacks not watched: eksctl-shop" in run("doctor").out


def test_excluded_stack_is_no_warning(run: CliRunner) -> None:
    deploy()
    put_state("Preview", {})
    target = FleetScanTarget(
        name="all", arn="machine", manual_arn="machine", scanner_arn="scanner", interval_minutes=60
    )
    create_stack("Driftwarden-fleets", FleetScanTarget1=target.model_dump_json())
    member = FleetMember(
        account=ACCOUNT,
        region=REGION,
        source=SourceKind.CDKD,
        stack="Preview",
        role_arn="",
        state_prefix="cdkd",
    )
    inventory = StackInventory(fleet="all", members=[], excluded=[member])
    ReportBucket(Clients(), "reports").put("fleets/all/inventory.json", inventory.to_json_bytes())
    assert "OK    stacks not watched" in run("doctor").out


@pytest.mark.parametrize("problem", ["", "CloudTrail lookup failed"])
def test_fleet_stack_is_expected_daily_and_unreadable_history_is_named(run: CliRunner, problem: str) -> None:
    deploy()
    target = FleetScanTarget(
        name="all", arn="machine", manual_arn="machine", scanner_arn="scanner", interval_minutes=60
    )
    create_stack("Driftwarden-fleets", FleetScanTarget1=target.model_dump_json())
    member = FleetMember(
        account=ACCOUNT, region=REGION, source=SourceKind.CDKD, stack="Cart", role_arn="", state_prefix="cdkd"
    )
    marks = RegionMarks(account=ACCOUNT, region=REGION, read_until="2026-03-01T00:00:00Z", problem=problem)
    inventory = StackInventory(fleet="all", members=[member], marks=[marks])
    ReportBucket(Clients(), "reports").put("fleets/all/inventory.json", inventory.to_json_bytes())
    store_scan(ref=member.stack_id.ref, hours_ago=20)
    checks = {check["check"]: check for check in run("doctor", "--json").reports["checks"]}
    assert checks["last scans of fleet all"]["status"] == "ok"
    assert ("lookup failed" in json.dumps(checks.get("CloudTrail event history of fleet all"))) is bool(
        problem
    )
