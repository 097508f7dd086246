"""Network faults may make a resource `notCompared`, but never cause a wrong finding."""

from __future__ import annotations

import json
from typing import Any

import pytest

from driftwarden.errors import DriftwardenError
from driftwarden.model import Finding, Outcome, StackReport
from driftwarden.read import pool
from tests.faults.conftest import BUCKET, Line
from tests.faults.kinds import KINDS, each, numbers, some
from tests.faults.proxy import Answer, Exchange

pytestmark = pytest.mark.e2e

STACK = "Dozen"
STATEMENT = {"Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*"}
ALLOW = {"Version": "2012-10-17", "Statement": [STATEMENT]}
TRUST = {
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}}
    ],
}
PASSING = frozenset({"stale response", "slow drip"})
FOR_GOOD = frozenset({"clock skew", "denied", "expired credentials"})


def rows(line: Line) -> dict[str, dict[str, Any]]:
    """Create resources of twelve types and return their state entries."""
    (queue,) = line.queues("dozen", 1)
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
    made = {
        "Bucket": ("AWS::S3::Bucket", "dozen", {"BucketName": "dozen"}),
        "Group": ("AWS::EC2::SecurityGroup", group, {"GroupDescription": "d"}),
        "Key": ("AWS::KMS::Key", key, {}),
        "Logs": ("AWS::Logs::LogGroup", "dozen", {"LogGroupName": "dozen"}),
        "Network": ("AWS::EC2::VPC", vpc, {"CidrBlock": "10.9.0.0/16"}),
        "Parameter": ("AWS::SSM::Parameter", "dozen", {"Type": "String", "Value": "1"}),
        "Queue": ("AWS::SQS::Queue", queue, {"VisibilityTimeout": 60}),
        "Role": ("AWS::IAM::Role", "dozen", {"AssumeRolePolicyDocument": TRUST}),
        "Rule": ("AWS::Events::Rule", "dozen", {"ScheduleExpression": "rate(1 day)"}),
        "Stream": ("AWS::Kinesis::Stream", "dozen", {"ShardCount": 1}),
        "Table": ("AWS::DynamoDB::Table", "dozen", {"TableName": "dozen"}),
        "Topic": ("AWS::SNS::Topic", topic, {"TopicName": "dozen"}),
    }
    return {
        name: {"resourceType": kind, "physicalId": physical, "properties": properties}
        for name, (kind, physical, properties) in made.items()
    }


@pytest.fixture(scope="package")
def clean() -> dict[str, StackReport]:
    return {}


@pytest.fixture
def dozen(line: Line, clean: dict[str, StackReport]) -> StackReport:
    """The fault-free report on a stack with drifted, deleted and clean resources."""
    if STACK not in clean:
        made = line.captured(rows(line))
        missing = made["Queue"]["physicalId"] + "-gone"
        made["Gone"] = {**made["Queue"], "physicalId": missing}
        line.save(STACK, made)
        line.client("sqs").set_queue_attributes(
            QueueUrl=made["Queue"]["physicalId"], Attributes={"VisibilityTimeout": "77"}
        )
        line.client("iam").delete_role_policy(RoleName="dozen", PolicyName="p")
        line.client("ssm").put_parameter(Name="dozen", Value="2", Type="String", Overwrite=True)
        line.client("logs").put_retention_policy(logGroupName="dozen", retentionInDays=7)
        line.client("events").disable_rule(Name="dozen")
        line.proxy.answers.clear()
        clean[STACK] = line.scan(STACK)
    line.proxy.still = True
    outcomes = [finding.outcome for finding in clean[STACK].findings]
    assert [outcomes.count(o) for o in (Outcome.DRIFTED, Outcome.DELETED, Outcome.CLEAN)] == [5, 1, 7]
    return clean[STACK]


def of_a_resource(exchange: Exchange) -> bool:
    return exchange.service != "sts" and f"/{BUCKET}" not in exchange.path


def wrong(found: StackReport, clean: StackReport) -> list[str]:
    """List unexpected findings, other than `notCompared` ones that name the failed operation."""
    right = {finding.logical_id: finding for finding in clean.findings}
    return [
        f"{f.logical_id}: {f.outcome} {f.reason} {f.changes}"
        for f in found.findings
        if f != right[f.logical_id] and not names_its_operation(f)
    ]


def names_its_operation(finding: Finding) -> bool:
    service = finding.resource_type.split("::")[1].lower()
    return (
        finding.outcome is Outcome.NOT_COMPARED
        and not finding.changes
        and f"{service}:" in finding.reason
        and "internal error" not in finding.reason
    )


def lost(found: StackReport) -> list[str]:
    return [f.logical_id for f in found.findings if f.outcome is Outcome.NOT_COMPARED]


@pytest.mark.parametrize("kind", KINDS)
def test_intermittent_faults_cause_no_wrong_finding(kind: str, dozen: StackReport, line: Line) -> None:
    share = 0.03 if kind == "time-out" else 0.15
    line.proxy.plan(some(KINDS[kind], seed=20, share=share, at=of_a_resource))
    found = line.scan(STACK)
    assert line.proxy.met, "no fault was injected"
    assert wrong(found, dozen) == []


@pytest.mark.parametrize("kind", sorted(KINDS.keys() - PASSING - {"time-out"}))
def test_persistent_faults_leave_everything_not_compared(kind: str, dozen: StackReport, line: Line) -> None:
    line.proxy.plan(each(KINDS[kind], at=of_a_resource))
    found = line.scan(STACK)
    assert wrong(found, dozen) == []
    assert len(lost(found)) == len(dozen.findings)


@pytest.mark.parametrize("name", ["expired credentials", "clock skew", "404 in HTML", "throttled"])
def test_reads_before_an_outage_are_kept(
    name: str, dozen: StackReport, line: Line, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Read sequentially, so that some resources finish before the outage.
    monkeypatch.setattr(pool, "THREADS", 1)
    line.proxy.plan(numbers(KINDS[name], *range(25, 1000), at=of_a_resource))
    found = line.scan(STACK)
    assert wrong(found, dozen) == []
    assert 0 < len(lost(found)) < len(dozen.findings)


@pytest.mark.parametrize("name", sorted(KINDS.keys() - PASSING - FOR_GOOD))
def test_transient_fault_is_retried(name: str, dozen: StackReport, line: Line) -> None:
    line.proxy.plan(numbers(KINDS[name], 3, at=of_a_resource))
    found = line.scan(STACK)
    assert len(line.proxy.met) == 1
    assert found.findings == dozen.findings


@pytest.mark.parametrize("at", ["http://nowhere.invalid", "https://127.0.0.1:{port}"], ids=["DNS", "TLS"])
def test_unreachable_service_affects_only_its_resources(
    at: str, dozen: StackReport, line: Line, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("AWS_ENDPOINT_URL_SQS", at.format(port=line.proxy.port))
    found = line.scan(STACK)
    assert wrong(found, dozen) == []
    assert lost(found) == ["Gone", "Queue"]


def one_page_of_two(exchange: Exchange) -> None:
    """Send a complete page that always claims to have a next page."""
    answer = exchange.forward()
    more = b"<IsTruncated>true</IsTruncated><Marker>again</Marker>"
    body = answer.body.replace(b"<IsTruncated>false</IsTruncated>", more)
    assert body != answer.body
    exchange.reply(Answer(status=200, headers=answer.headers, body=body))


def lists_policies(exchange: Exchange) -> bool:
    return exchange.operation == "ListRolePolicies"


def test_repeated_page_token_fails_the_read(dozen: StackReport, line: Line) -> None:
    line.proxy.plan(each(one_page_of_two, lists_policies))
    found = line.scan(STACK)
    assert wrong(found, dozen) == []
    assert lost(found) == ["Role"]


@pytest.mark.parametrize(
    "name", ["reset before the response", "empty", "HTML", "another operation's response"]
)
def test_lost_second_page_fails_the_read(name: str, dozen: StackReport, line: Line) -> None:
    def plan(exchange: Exchange) -> Any:
        if lists_policies(exchange):
            return KINDS[name] if b"Marker" in exchange.body else one_page_of_two
        return None

    line.proxy.plan(plan)
    found = line.scan(STACK)
    assert wrong(found, dozen) == []
    assert lost(found) == ["Role"]


@pytest.mark.parametrize(
    "name", sorted(KINDS.keys() - PASSING - {"time-out", "another operation's response"})
)
def test_unreadable_state_fails_the_scan(name: str, dozen: StackReport, line: Line) -> None:
    line.proxy.plan(each(KINDS[name], lambda exchange: f"/{BUCKET}" in exchange.path))
    with pytest.raises(DriftwardenError, match=f"{STACK}|{BUCKET}"):
        line.scan(STACK)
