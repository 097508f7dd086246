"""Network faults may make a resource `notCompared`, but never cause a wrong finding."""

import json
from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.errors import DriftwardenError
from driftwarden.core.findings import Finding, GapCause, ResourceResult, StackReport
from driftwarden.core.model import Outcome
from driftwarden.core.property_paths import is_within
from driftwarden.read import scheduler
from tests.support.faults.harness import BUCKET, FaultHarness
from tests.support.faults.kinds import KINDS, inject_always, inject_at, inject_randomly
from tests.support.faults.proxy import Exchange, ProxyResponse

STACK = "Dozen"
STATEMENT = {"Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*"}
ALLOW = {"Version": "2012-10-17", "Statement": [STATEMENT]}
TRUST = {
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}}
    ],
}
HARMLESS = frozenset({"stale response", "slow drip"})
NOT_RETRYABLE = frozenset({"clock skew", "denied", "expired credentials"})


def create_resources(line: FaultHarness) -> dict[str, dict[str, Any]]:
    """Create resources of twelve types and return their state entries."""
    (queue,) = line.create_queues("dozen", 1)
    topic = line.client("sns").create_topic(Name="dozen")["TopicArn"]
    line.client("dynamodb").create_table(
        TableName="dozen",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    line.client("s3").create_bucket(Bucket="dozen")
    iam = line.client("iam")
    iam.create_role(RoleName="dozen", AssumeRolePolicyDocument=json.dumps(TRUST))
    iam.put_role_policy(RoleName="dozen", PolicyName="p", PolicyDocument=json.dumps(ALLOW))
    line.client("logs").create_log_group(logGroupName="dozen")
    line.client("ssm").put_parameter(Name="dozen", Value="1", Type="String")
    key = line.client("kms").create_key()["KeyMetadata"]["KeyId"]
    ec2 = line.client("ec2")
    vpc = ec2.create_vpc(CidrBlock="10.9.0.0/16")["Vpc"]["VpcId"]
    group = ec2.create_security_group(GroupName="dozen", Description="d", VpcId=vpc)["GroupId"]
    line.client("events").put_rule(Name="dozen", ScheduleExpression="rate(1 day)")
    line.client("kinesis").create_stream(StreamName="dozen", ShardCount=1)
    resources = {
        "Bucket": ("AWS::S3::Bucket", "dozen", {"BucketName": "dozen"}),
        "Group": ("AWS::EC2::SecurityGroup", group, {"GroupDescription": "d"}),
        "Key": ("AWS::KMS::Key", key, {}),
        "Logs": ("AWS::Logs::LogGroup", "dozen", {"LogGroupName": "dozen"}),
        "Network": ("AWS::EC2::VPC", vpc, {"CidrBlock": "10.9.0.0/16"}),
        "Parameter": ("AWS::SSM::Parameter", "dozen", {"Type": "String", "Value": "1"}),
        "Queue": ("AWS::SQS::Queue", queue, {"VisibilityTimeout": 60}),
        "Role": (
            "AWS::IAM::Role",
            "dozen",
            {"AssumeRolePolicyDocument": TRUST, "Policies": [{"PolicyName": "p", "PolicyDocument": ALLOW}]},
        ),
        "Rule": ("AWS::Events::Rule", "dozen", {"ScheduleExpression": "rate(1 day)"}),
        "Stream": ("AWS::Kinesis::Stream", "dozen", {"ShardCount": 1}),
        "Table": ("AWS::DynamoDB::Table", "dozen", {"TableName": "dozen"}),
        "Topic": ("AWS::SNS::Topic", topic, {"TopicName": "dozen"}),
    }
    return {
        name: {"resourceType": kind, "physicalId": physical, "properties": properties}
        for name, (kind, physical, properties) in resources.items()
    }


@pytest.fixture(scope="package")
def report_cache() -> dict[str, StackReport]:
    return {}


@pytest.fixture
def expected_report(harness: FaultHarness, report_cache: dict[str, StackReport]) -> StackReport:
    """The fault-free report on a stack with drifted, deleted and clean resources."""
    if STACK not in report_cache:
        resources = harness.capture_baselines(create_resources(harness))
        missing = resources["Queue"]["physicalId"] + "-gone"
        resources["Gone"] = {**resources["Queue"], "physicalId": missing}
        harness.save_state(STACK, resources)
        harness.client("sqs").set_queue_attributes(
            QueueUrl=resources["Queue"]["physicalId"], Attributes={"VisibilityTimeout": "77"}
        )
        harness.client("iam").delete_role_policy(RoleName="dozen", PolicyName="p")
        harness.client("ssm").put_parameter(Name="dozen", Value="2", Type="String", Overwrite=True)
        harness.client("logs").put_retention_policy(logGroupName="dozen", retentionInDays=7)
        harness.client("events").disable_rule(Name="dozen")
        harness.proxy.responses.clear()
        report_cache[STACK] = harness.scan(STACK)
    harness.proxy.use_cache = True
    outcomes = [resource.outcome for resource in report_cache[STACK].resources]
    assert [outcomes.count(o) for o in (Outcome.DRIFTED, Outcome.DELETED, Outcome.CLEAN)] == [5, 1, 7]
    return report_cache[STACK]


def is_resource_read(exchange: Exchange) -> bool:
    return exchange.service != "sts" and f"/{BUCKET}" not in exchange.path


def find_wrong_findings(report: StackReport, expected_report: StackReport) -> list[str]:
    """List unexpected findings, other than `notCompared` ones that name the failed operation."""
    expected = {resource.logical_id: resource for resource in expected_report.resources}
    wrong = []
    for resource in map(remove_optional_denials, report.resources):
        name = resource.logical_id
        findings = list_findings(report, name)
        is_compared = resource == expected[name] or lacks_only_children(resource, expected[name])
        # After a denied secondary call, the other properties are still compared.
        denied = [gap.path for gap in resource.gaps if gap.fixable and "AccessDenied" in gap.reason]
        readable = [item for item in list_findings(expected_report, name) if not is_within(item.path, denied)]
        is_right = (is_compared or bool(denied)) and findings == readable
        if not is_right and (findings or not names_its_operation(resource)):
            wrong.append(f"{name}: {resource.outcome} {resource.reason} {findings}")
    return wrong


def remove_optional_denials(resource: ResourceResult) -> ResourceResult:
    """A denied optional read adds a gap that is not fixable. It must change nothing else."""
    gaps = [gap for gap in resource.gaps if gap.fixable or "AccessDenied" not in gap.reason]
    return replace(resource, gaps=tuple(gaps))


def list_findings(report: StackReport, logical_id: str) -> list[Finding]:
    return [finding for finding in report.findings if finding.logical_id == logical_id]


def lacks_only_children(resource: ResourceResult, expected: ResourceResult) -> bool:
    """Return whether the resource has its expected outcome, and only a child listing failed."""
    is_incomplete = bool(resource.list_gaps(GapCause.UNLISTED) and resource.cause)
    return is_incomplete and replace(resource, gaps=expected.gaps, cause=None, reason="") == expected


def names_its_operation(resource: ResourceResult) -> bool:
    service = resource.resource_type.split("::")[1].lower()
    return (
        resource.outcome is Outcome.NOT_COMPARED
        and f"{service}:" in resource.reason
        and "internal error" not in resource.reason
    )


def list_not_compared(report: StackReport) -> list[str]:
    return [item.logical_id for item in report.resources if item.outcome is Outcome.NOT_COMPARED]


@pytest.mark.sampled(4)
@pytest.mark.parametrize("kind", KINDS)
def test_intermittent_faults_cause_no_wrong_finding(
    kind: str, expected_report: StackReport, harness: FaultHarness
) -> None:
    share = 0.03 if kind == "time-out" else 0.15
    harness.proxy.set_plan(inject_randomly(KINDS[kind], seed=20, share=share, matches=is_resource_read))
    report = harness.scan(STACK)
    assert harness.proxy.faulted, "no fault was injected"
    assert find_wrong_findings(report, expected_report) == []


def test_denied_optional_read_is_named(expected_report: StackReport, harness: FaultHarness) -> None:
    harness.proxy.set_plan(inject_always(KINDS["denied"], lambda exchange: exchange.path.endswith("?abac")))
    report = harness.scan(STACK)
    (bucket,) = (resource for resource in report.resources if resource.logical_id == "Bucket")
    assert [gap.path for gap in bucket.gaps if "s3:GetBucketAbac" in gap.reason] == [("AbacStatus",)]
    assert find_wrong_findings(report, expected_report) == []


@pytest.mark.sampled(4)
@pytest.mark.parametrize("kind", sorted(KINDS.keys() - HARMLESS - {"time-out"}))
def test_persistent_faults_leave_everything_not_compared(
    kind: str, expected_report: StackReport, harness: FaultHarness
) -> None:
    harness.proxy.set_plan(inject_always(KINDS[kind], matches=is_resource_read))
    report = harness.scan(STACK)
    assert find_wrong_findings(report, expected_report) == []
    assert len(list_not_compared(report)) == len(expected_report.resources)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", ["expired credentials", "clock skew", "404 in HTML", "throttled"])
def test_reads_before_an_outage_are_kept(
    name: str, expected_report: StackReport, harness: FaultHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Read sequentially, so that some resources finish before the outage.
    monkeypatch.setattr(scheduler, "MAX_ACTIVE_THREADS", 1)
    harness.proxy.set_plan(inject_at(KINDS[name], *range(25, 1000), matches=is_resource_read))
    report = harness.scan(STACK)
    assert find_wrong_findings(report, expected_report) == []
    assert 0 < len(list_not_compared(report)) < len(expected_report.resources)


@pytest.mark.sampled(4)
@pytest.mark.parametrize("name", sorted(KINDS.keys() - HARMLESS - NOT_RETRYABLE))
def test_transient_fault_is_retried(name: str, expected_report: StackReport, harness: FaultHarness) -> None:
    harness.proxy.set_plan(inject_at(KINDS[name], 3, matches=is_resource_read))
    report = harness.scan(STACK)
    assert len(harness.proxy.faulted) == 1
    assert (report.findings, report.resources) == (expected_report.findings, expected_report.resources)


@pytest.mark.parametrize("at", ["http://nowhere.invalid", "https://127.0.0.1:{port}"], ids=["DNS", "TLS"])
def test_unreachable_service_affects_only_its_resources(
    at: str, expected_report: StackReport, harness: FaultHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("AWS_ENDPOINT_URL_SQS", at.format(port=harness.proxy.port))
    report = harness.scan(STACK)
    assert find_wrong_findings(report, expected_report) == []
    assert list_not_compared(report) == ["Gone", "Queue"]


def send_page_with_marker(exchange: Exchange) -> None:
    """Send a complete page that always claims to have a next page."""
    response = exchange.forward()
    more = b"<IsTruncated>true</IsTruncated><Marker>again</Marker>"
    body = response.body.replace(b"<IsTruncated>false</IsTruncated>", more)
    assert body != response.body
    exchange.reply(ProxyResponse(status=200, headers=response.headers, body=body))


def lists_policies(exchange: Exchange) -> bool:
    return exchange.operation == "ListRolePolicies"


def test_repeated_page_token_fails_the_read(expected_report: StackReport, harness: FaultHarness) -> None:
    harness.proxy.set_plan(inject_always(send_page_with_marker, lists_policies))
    report = harness.scan(STACK)
    assert find_wrong_findings(report, expected_report) == []
    assert list_not_compared(report) == ["Role"]


@pytest.mark.parametrize(
    "name", ["reset before the response", "empty", "HTML", "another operation's response"]
)
def test_lost_second_page_fails_the_read(
    name: str, expected_report: StackReport, harness: FaultHarness
) -> None:
    def plan(exchange: Exchange) -> Any:
        if lists_policies(exchange):
            return KINDS[name] if b"Marker" in exchange.body else send_page_with_marker
        return None

    harness.proxy.set_plan(plan)
    report = harness.scan(STACK)
    assert find_wrong_findings(report, expected_report) == []
    assert list_not_compared(report) == ["Role"]


@pytest.mark.parametrize(
    "name", sorted(KINDS.keys() - HARMLESS - {"time-out", "another operation's response"})
)
def test_unreadable_state_fails_the_scan(
    name: str, expected_report: StackReport, harness: FaultHarness
) -> None:
    harness.proxy.set_plan(inject_always(KINDS[name], lambda exchange: f"/{BUCKET}" in exchange.path))
    with pytest.raises(DriftwardenError, match=f"{STACK}|{BUCKET}"):
        harness.scan(STACK)
